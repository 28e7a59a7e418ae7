//! The parts of a day. Each is a record of its own, so a question about one package reads only a sixteenth of all downloads.

use std::collections::BTreeSet;
use std::fmt;

use cratekeeper_domain::{Checksum, split_at_upstream};

/// Stored records depend on this number, and on the hash in [`Part::of`].
const PACKAGE_PARTS: u8 = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// Everything with this hash.
    Packages(u8),
    /// Our own images. A recall asks who has pulled thousands of them.
    Images,
    /// Who had anything from which [source](source_of). The other parts repeat this.
    Sources,
}

pub(crate) type Parts = BTreeSet<Part>;

impl Part {
    /// Returns the part with the downloads of a package. The name of its upstream does not count, because an operator can change it.
    pub fn of(id: &str) -> Part {
        if id.starts_with("image:") {
            return Part::Images;
        }
        let name = split_at_upstream(id).map_or(id, |(_, name)| name);
        Part::Packages(Checksum::of(name.as_bytes()).0[0] % PACKAGE_PARTS)
    }

    /// Returns the parts in which the packages of upstreams can be.
    pub fn all_packages() -> Parts {
        (0..PACKAGE_PARTS).map(Part::Packages).collect()
    }

    pub(super) fn parse(word: &str) -> Option<Part> {
        match word {
            "images" => Some(Part::Images),
            "sources" => Some(Part::Sources),
            number => number.parse().ok().filter(|hash| *hash < PACKAGE_PARTS).map(Part::Packages),
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Part::Packages(hash) => write!(f, "{hash:02}"),
            Part::Images => f.write_str("images"),
            Part::Sources => f.write_str("sources"),
        }
    }
}

/// Returns the prefix of an ID that decides which settings a client needs.
pub(super) fn source_of(id: &str) -> &str {
    if id.starts_with("go:") {
        let second_slash = id.match_indices('/').nth(1);
        return second_slash.map_or(id, |(end, _)| &id[..end]);
    }
    let end = if id.starts_with("npm:@") { id.find('/') } else { id.find([':', '/']) };
    end.map_or("", |end| &id[..=end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_with_the_same_settings_have_the_same_source() {
        for (id, source) in [
            ("anvils", ""),
            ("image:platform/api", "image:"),
            ("npm:@acme/ui", "npm:@acme/"),
            ("npm:acme-ui", "npm:"),
            ("go:example.com/acme/kit/v2", "go:example.com/acme"),
            ("go:example.com/kit", "go:example.com/kit"),
            ("crates-io/serde", "crates-io/"),
            ("npm/@types/node", "npm/"),
        ] {
            assert_eq!(source_of(id), source, "{id}");
        }
    }

    #[test]
    fn a_package_stays_in_its_part_forever() {
        for (id, part) in [
            ("npm/react", "07"),
            ("renamed/react", "07"),
            ("npm/@types/node", "01"),
            ("npm:@acme/ui", "00"),
            ("image:shop/api", "images"),
        ] {
            assert_eq!(Part::of(id).to_string(), part, "{id}");
        }
    }
}
