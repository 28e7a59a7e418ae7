//! The name of a release on the command line, such as `acme-kit@1.4.0`.

use std::fmt;
use std::str::FromStr;

use cratekeeper_domain::PackageId;

const ADVICE: &str = "Write a release like `acme-kit@1.4.0`, `image:shop/api@1.4` or `npm:@acme/app@1.4.0`, without the registry's host";

/// A package, and its version, tag or digest.
#[derive(Debug, Clone)]
pub(crate) struct ReleaseName {
    pub(crate) package: PackageId,
    pub(crate) version: String,
}

impl ReleaseName {
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        let id = self.package.to_string();
        vec![("id", id), ("version", self.version.clone())]
    }
}

impl FromStr for ReleaseName {
    type Err = String;

    fn from_str(text: &str) -> Result<ReleaseName, String> {
        let (id, version) = split(text.trim()).ok_or_else(|| {
            format!("expected a package, `@` and a version, tag or digest. {ADVICE}")
        })?;
        Ok(ReleaseName {
            package: PackageId::parse(id).map_err(|error| format!("{error}. {ADVICE}"))?,
            version: version.to_owned(),
        })
    }
}

impl fmt::Display for ReleaseName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.package, self.version)
    }
}

/// Also accepts an image's tag after a colon. As in Docker, a digest overrides that tag.
pub(crate) fn split(text: &str) -> Option<(&str, &str)> {
    match split_at_last(text, '@') {
        Some((id, digest)) if digest.contains(':') => {
            Some((split_tag(id).map_or(id, |(image, _)| image), digest))
        }
        Some(parts) => Some(parts),
        None => split_tag(text),
    }
}

fn split_tag(text: &str) -> Option<(&str, &str)> {
    split_at_last(text, ':').filter(|(id, _)| id.starts_with("image:"))
}

/// The `@` of an npm scope and the colon of a port come before a slash, so they do not count.
fn split_at_last(text: &str, separator: char) -> Option<(&str, &str)> {
    let parts = text.rsplit_once(separator);
    parts.filter(|(start, end)| !start.ends_with(':') && !end.is_empty() && !end.contains('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_can_follow_a_colon() {
        for (typed, parts) in [
            ("image:shop/api:1.4", Some(("image:shop/api", "1.4"))),
            ("image:api:1.4@sha256:ab", Some(("image:api", "sha256:ab"))),
            ("npm:@acme/app@1.4.0", Some(("npm:@acme/app", "1.4.0"))),
            ("npm:@acme/app", None),
            ("npm:@acme", None),
            ("image:api", None),
            ("image:host:5000/api", None),
            ("maven:com.acme:app", None),
        ] {
            assert_eq!(split(typed), parts, "{typed}");
        }
    }
}
