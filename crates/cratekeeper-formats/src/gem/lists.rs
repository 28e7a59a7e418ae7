//! Lists of all gems in the binary format of Ruby, for `gem search`, `gem outdated` and `gem update`.

use std::cmp::Ordering;
use std::io::{self, Write};

use flate2::Compression;
use flate2::write::GzEncoder;

use super::marshal::{VERSION, array, object, text};

/// Returns the file with this name, if there is one. `index` contains a [`line`](super::index::line) for each gem.
pub fn list(name: &str, index: &str) -> Option<io::Result<Vec<u8>>> {
    let gems = index.lines().filter_map(|line| {
        let (name, rest) = line.split_once(' ')?;
        Some((name, rest.split(' ').next()?.split(',').map(split)))
    });
    let mut found = Vec::new();
    for (gem, versions) in gems {
        let versions = versions
            .filter(|(version, _)| is_prerelease(version) == (name == "prerelease_specs.4.8.gz"));
        let mut versions: Vec<_> = versions.collect();
        match name {
            "specs.4.8.gz" | "prerelease_specs.4.8.gz" => {}
            "latest_specs.4.8.gz" => {
                // Of each platform, the highest version.
                versions.sort_by(|(left, on), (right, other)| {
                    on.cmp(other).then_with(|| compare(right, left))
                });
                versions.dedup_by_key(|(_, platform)| *platform);
            }
            _ => return None,
        }
        let entry = |(version, platform): (&str, &str)| {
            let version = object("Gem::Version", &[&text(version)]);
            array(&[&text(gem), &version, &text(platform)])
        };
        found.extend(versions.into_iter().map(entry));
    }
    let found: Vec<&[u8]> = found.iter().map(Vec::as_slice).collect();
    Some(packed(&array(&found)))
}

fn packed(value: &[u8]) -> io::Result<Vec<u8>> {
    let mut packed = GzEncoder::new(Vec::new(), Compression::default());
    packed.write_all(VERSION)?;
    packed.write_all(value)?;
    packed.finish()
}

/// Splits a version into its number and its platform.
pub(crate) fn split(version: &str) -> (&str, &str) {
    version.split_once('-').unwrap_or((version, "ruby"))
}

pub(crate) fn is_prerelease(version: &str) -> bool {
    version.contains(|c: char| c.is_ascii_alphabetic())
}

/// Compares versions as RubyGems does: `1.0.rc1` is before `1`, which equals `1.0`.
pub(crate) fn compare(left: &str, right: &str) -> Ordering {
    let (mut left, mut right) = (segments(left), segments(right));
    loop {
        let (ours, theirs) = match (left.next(), right.next()) {
            (None, None) => return Ordering::Equal,
            (ours, theirs) => (ours.unwrap_or("0"), theirs.unwrap_or("0")),
        };
        let order = match (number(ours), number(theirs)) {
            (Some(ours), Some(theirs)) => ours.len().cmp(&theirs.len()).then(ours.cmp(theirs)),
            (None, None) => ours.cmp(theirs),
            (Some(_), None) => Ordering::Greater,
            (None, Some(_)) => Ordering::Less,
        };
        if order.is_ne() {
            return order;
        }
    }
}

/// Splits `2.rc10` into `2`, `rc` and `10`.
fn segments(version: &str) -> impl Iterator<Item = &str> {
    let parts = version.as_bytes().chunk_by(|left, right| {
        left.is_ascii_digit() == right.is_ascii_digit() && *left != b'.' && *right != b'.'
    });
    let parts = parts.filter(|part| *part != b".");
    parts.filter_map(|part| std::str::from_utf8(part).ok())
}

/// Returns the digits of a number without zeros at its beginning.
fn number(segment: &str) -> Option<&str> {
    let is_number = segment.starts_with(|c: char| c.is_ascii_digit());
    is_number.then(|| segment.trim_start_matches('0'))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    const INDEX: &str = "a 1.9.0,1.10.0,1.10.0-java,2.0.0.rc1 00\nb 1.0 00\n";

    /// Returns which of these texts the list contains.
    fn found(name: &str, texts: &[&str]) -> Vec<bool> {
        let list = list(name, INDEX).unwrap().unwrap();
        let mut unpacked = Vec::new();
        let mut reader = flate2::read::GzDecoder::new(&list[..]);
        reader.read_to_end(&mut unpacked).unwrap();
        let contains = |text: &&str| {
            let text = super::text(text);
            unpacked.windows(text.len()).any(|it| it == text)
        };
        texts.iter().map(contains).collect()
    }

    #[test]
    fn each_list_contains_other_versions() {
        let texts = ["1.9.0", "1.10.0", "java", "2.0.0.rc1", "b"];
        let all = found("specs.4.8.gz", &texts);
        assert_eq!(all, [true, true, true, false, true]);
        let latest = found("latest_specs.4.8.gz", &texts);
        assert_eq!(latest, [false, true, true, false, true]);
        let prerelease = found("prerelease_specs.4.8.gz", &texts);
        assert_eq!(prerelease, [false, false, false, true, false]);
        assert!(list("other.gz", INDEX).is_none());
    }

    #[test]
    fn versions_are_compared_as_by_rubygems() {
        let ordered = [
            "0.9", "1.0.a", "1.0.b1", "1.0.b2", "1.0.b10", "1", "1.0.1", "1.2", "1.10",
        ];
        for pair in ordered.windows(2) {
            assert_eq!(compare(pair[0], pair[1]), Ordering::Less, "{pair:?}");
            assert_eq!(compare(pair[1], pair[0]), Ordering::Greater, "{pair:?}");
        }
        assert_eq!(compare("1", "1.0.0"), Ordering::Equal);
    }
}
