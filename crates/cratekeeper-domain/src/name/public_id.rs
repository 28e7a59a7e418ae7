//! IDs of public packages: file packages and images that come from an upstream, such as `npm/react` and `hub/library/nginx`. Crates have [`UpstreamCrateId`](crate::UpstreamCrateId).

use crate::format::{Format, plain};
use crate::name::package_id::PackageId;
use crate::name::upstream_name::UpstreamName;
use crate::rejection::{Rejection, invalid, shown};

/// A package of an upstream. People write it without the format, because each upstream has only one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PublicId {
    upstream: UpstreamName,
    name: String,
    package: PackageId,
}

impl PublicId {
    /// Old names of npm packages have capital letters, and `JSONStream` is not `jsonstream`. So these keep their spelling. All spellings of a
    /// Python name are one package (PEP 503). The name of an image is that at its upstream, such as `library/nginx`. That of a plain file is its
    /// path, in any spelling.
    pub fn new(upstream: UpstreamName, format: Format, name: &str) -> Result<PublicId, Rejection> {
        if !format.can_be_public() {
            return invalid(format!(
                "the upstream `{upstream}` cannot have public packages of the format `{}`",
                format.word()
            ));
        }
        if format.facts().mirrors_paths {
            let path = plain::canonical_path(name)?;
            return Ok(PublicId {
                upstream,
                package: PackageId::of_upstream_path(format, &path),
                name: path,
            });
        }

        let package = match format {
            Format::Npm => PackageId::new(format, &name.to_ascii_lowercase())?,
            Format::Image => PackageId::new(format, &format!("{upstream}/{name}"))?,
            _ => PackageId::new(format, name)?,
        };
        let spelling = match format {
            Format::Npm | Format::Image => name,
            _ => package.name(),
        };
        Ok(PublicId { upstream, name: spelling.to_owned(), package })
    }

    /// Parses what [`PublicId::stored`] returns.
    pub fn parse_stored(text: &str) -> Result<PublicId, Rejection> {
        let Some((upstream, id)) = text.split_once('/') else {
            return invalid(format!(
                "invalid public package `{}`: expected something like `npm/npm:react`",
                shown(text),
            ));
        };
        let (format, name) = Format::split(id)?;
        PublicId::new(UpstreamName::parse(upstream)?, format, name)
    }

    /// Returns the form for events and streams, such as `npm/npm:react`. It has the format, because the history must not depend on the configuration.
    pub fn stored(&self) -> String {
        let format = self.format().as_str();
        format!("{}/{format}:{}", self.upstream, self.name)
    }

    pub fn upstream(&self) -> &UpstreamName {
        &self.upstream
    }

    pub fn format(&self) -> Format {
        self.package.format()
    }

    /// Returns the name as the upstream spells it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the ID with which namespaces, patterns and own packages are compared. That of an npm package has no capital letters, and that
    /// of an image begins with the name of its upstream, as in `image:hub/library/nginx`. That of a plain file begins with a slash, as in
    /// `file:/pool/a.deb`, and cannot be parsed.
    pub fn package(&self) -> &PackageId {
        &self.package
    }
}

impl std::fmt::Display for PublicId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.upstream, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn npm(name: &str) -> Result<PublicId, Rejection> {
        PublicId::new(UpstreamName::parse("public")?, Format::Npm, name)
    }

    #[test]
    fn capital_letters_make_another_public_package_with_the_same_owner() {
        let (old, new) = (npm("JSONStream").unwrap(), npm("jsonstream").unwrap());
        assert_ne!(old, new);
        assert_eq!(old.package(), new.package());
        assert_eq!(old.to_string(), "public/JSONStream");
    }

    #[test]
    fn all_spellings_of_a_python_name_are_one_package() {
        let python = |name| PublicId::new(UpstreamName::parse("pypi")?, Format::Pypi, name);
        for name in ["zope.interface", "Zope_Interface", "zope-._interface"] {
            let id = python(name).unwrap();
            assert_eq!(id.stored(), "pypi/pypi:zope-interface");
            assert_eq!(PublicId::parse_stored(&id.stored()), Ok(id));
        }
        for name in ["", "..", "a/b", "-a", "a%2f", "@a/b", "ä"] {
            assert!(python(name).is_err(), "{name}");
        }
    }

    #[test]
    fn the_later_formats_keep_their_spelling() {
        for (stored, typed, package) in [
            (
                "maven/maven:org.HdrHistogram:Kit",
                "maven/org.HdrHistogram:Kit",
                "maven:org.HdrHistogram:Kit",
            ),
            ("go/go:example.net/Kit/v2", "go/example.net/Kit/v2", "go:example.net/Kit/v2"),
            ("gems/gem:RedCloth", "gems/RedCloth", "gem:RedCloth"),
            ("hub/image:library/nginx", "hub/library/nginx", "image:hub/library/nginx"),
        ] {
            let id = PublicId::parse_stored(stored).unwrap();
            assert_eq!((&*id.stored(), &*id.to_string()), (stored, typed));
            assert_eq!(id.package().as_str(), package);
        }
        for stored in [
            "a/maven:kit",
            "a/maven:..:kit",
            "a/go:example.net/..",
            "a/gem:a/b",
            "a/image:",
            "a/image:A",
            "a/kit",
        ] {
            assert!(PublicId::parse_stored(stored).is_err(), "{stored}");
        }
    }

    #[test]
    fn no_own_package_has_the_id_of_a_path() {
        let id = PublicId::parse_stored("debian/file:./pool/b_1:2%2bc.deb").unwrap();
        assert_eq!(id.stored(), "debian/file:pool/b_1%3A2+c.deb");
        assert_eq!(id.package().as_str(), "file:/pool/b_1%3A2+c.deb");
        assert_eq!(PublicId::parse_stored(&id.stored()), Ok(id));

        let short = PublicId::parse_stored("debian/file:pump").unwrap();
        assert!(short.package().is_upstream_path());
        assert!(PackageId::parse(short.package().as_str()).is_err());
    }

    #[test]
    fn the_stored_form_has_the_format() {
        let id = npm("@types/node").unwrap();
        assert_eq!(id.stored(), "public/npm:@types/node");
        assert_eq!(PublicId::parse_stored(&id.stored()), Ok(id));
        assert!(PublicId::parse_stored("public/react").is_err());
    }

    #[test]
    fn no_name_leads_to_another_path() {
        for name in ["", "..", "a/b", "@a/..", "@a/b/c", "a%00", "a?b", "a b", "-"] {
            assert!(npm(name).is_err(), "{name}");
        }
    }
}
