//! Patterns of package IDs, which limit tokens, trusted pipelines, readers and rules.

use crate::format::{Format, names, plain};
use crate::macros::text_name;
use crate::name::crate_name::CrateName;
use crate::name::image_name::ImageName;
use crate::name::package_id::{PackageId, canonical_text, one_spelling};
use crate::rejection::{Rejection, invalid, shown};

/// An ID, or the beginning of one followed by `*`. `anvils-*` matches only crates, and `image:platform/*` only images. Compared in canonical
/// form. `file:/pool/*` matches only files of upstreams, `file:firmware/*` only own ones, and `file:*` both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern(String);

text_name!(Pattern);

impl Pattern {
    /// The pattern that matches every crate.
    pub fn all_crates() -> Pattern {
        Pattern("*".to_owned())
    }

    pub fn parse(text: &str) -> Result<Pattern, Rejection> {
        let (format, name) = Format::split(text)?;
        if format.facts().mirrors_paths && name.starts_with('/') {
            let path = plain::canonical_pattern(name)?;
            return Ok(Pattern(format!("{}:/{path}", format.as_str())));
        }

        let is_valid = match (format, name.strip_suffix('*')) {
            (_, Some("")) => true,
            (Format::Crate, prefix) => CrateName::parse(prefix.unwrap_or(name)).is_ok(),
            (Format::Image, None) => ImageName::parse(name).is_ok(),
            (Format::Image, Some(prefix)) => ImageName::can_begin_with(prefix),
            (_, None) => PackageId::parse(text).is_ok(),
            (_, Some(prefix)) => {
                let prefix = names::canonical(format, prefix);
                names::can_begin_with(format, &prefix)
            }
        };
        match format {
            _ if is_valid => Ok(Pattern(text.to_owned())),
            Format::Crate if text.contains(['/', '.']) => invalid(format!(
                "invalid crate pattern `{}`: expected a crate name. Other packages begin with their format, such as `npm:@acme/ui` or `image:platform/*`",
                shown(text),
            )),
            Format::Crate => invalid(format!(
                "invalid crate pattern `{}`: expected a crate name, or the start of one followed by `*`",
                shown(text),
            )),
            _ => invalid(format!(
                "invalid {} pattern `{}`: expected a name such as `{}`, or the start of one followed by `*`",
                format.as_str(),
                shown(text),
                format.example(),
            )),
        }
    }

    /// Returns whether the pattern limits a token or pipeline to packages that include this one. `*` means all crates. No other format is
    /// included, because credentials were issued with it before there were others.
    pub fn matches(&self, id: &PackageId) -> bool {
        self.includes(&id.canonical())
    }

    /// Returns whether the pattern can match several names, such as `acme-*`.
    pub(crate) fn is_prefix(&self) -> bool {
        self.0.ends_with('*')
    }

    /// Returns whether a pattern of plain files can match those of an upstream.
    pub(crate) fn includes_upstream_paths(&self) -> bool {
        self.0.contains(":/") || self.0.ends_with(":*")
    }

    pub fn is_for_crates(&self) -> bool {
        !self.0.contains(':')
    }

    pub fn format(&self) -> Format {
        Format::split(&self.0).map_or(Format::Crate, |(format, _)| format)
    }

    /// Returns the ID of the only package that the pattern matches.
    pub fn package(&self) -> Option<PackageId> {
        PackageId::parse(&self.0).ok()
    }

    /// Returns whether this pattern matches every name that `other` matches.
    pub fn covers(&self, other: &Pattern) -> bool {
        match other.0.strip_suffix('*') {
            Some(prefix) => self.0.ends_with('*') && self.includes(prefix),
            None => self.includes(&other.0),
        }
    }

    /// Equal for patterns that match the same names.
    pub fn canonical(&self) -> String {
        canonical_text(&self.0).into_owned()
    }

    /// Rejects a pattern for the files of upstreams where only own packages count, so that it does not seem to protect them.
    pub(crate) fn must_name_own_packages(&self) -> Result<(), Rejection> {
        if !self.0.contains(":/") {
            return Ok(());
        }
        invalid(format!(
            "invalid pattern `{self}`: read permissions and namespaces do not apply to the files of upstreams. For your own packages, remove the first slash"
        ))
    }

    /// Returns whether all names that it matches begin with this text, in any spelling.
    pub fn begins_with(&self, text: &str) -> bool {
        self.one_spelling().starts_with(&one_spelling(text))
    }

    /// Equal for patterns that match names which people could confuse.
    pub(crate) fn one_spelling(&self) -> String {
        one_spelling(&self.0)
    }

    /// Returns whether the pattern matches this ID or one that people could confuse with it, in the spelling that all of these share.
    pub(crate) fn is_for_name(&self, spelling: &str) -> bool {
        if self.is_for_crates() == spelling.contains(':') {
            return false;
        }
        match self.0.strip_suffix('*') {
            Some(prefix) => spelling.starts_with(&one_spelling(prefix)),
            None => spelling == one_spelling(&self.0),
        }
    }

    /// Returns whether the pattern matches this name of a crate, in any spelling, or this ID of an image or a file package.
    pub(crate) fn includes(&self, name: &str) -> bool {
        if self.is_for_crates() == name.contains(':') {
            return false;
        }
        let name = canonical_text(name);
        match self.0.strip_suffix('*') {
            Some(prefix) => name.starts_with(&*canonical_text(prefix)),
            None => name == canonical_text(&self.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn pattern(text: &str) -> Pattern {
        Pattern::parse(text).unwrap()
    }

    fn id(text: &str) -> PackageId {
        PackageId::parse(text).unwrap()
    }

    #[test]
    fn crate_patterns_match_canonical_names() {
        assert!(pattern("Foo-Bar").matches(&id("foo_bar")));
        assert!(!pattern("foo").matches(&id("foo_bar")));
        assert!(pattern("foo-*").matches(&id("Foo_bar")));
        assert!(!pattern("foo-*").matches(&id("foo")));
        assert!(pattern("*").matches(&id("anything")));
        assert_snapshot!(Pattern::parse("@acme/ui").unwrap_err(), @"invalid crate pattern `@acme/ui`: expected a crate name. Other packages begin with their format, such as `npm:@acme/ui` or `image:platform/*`");
        assert_snapshot!(Pattern::parse("a*b").unwrap_err(), @"invalid crate pattern `a*b`: expected a crate name, or the start of one followed by `*`");
    }

    #[test]
    fn a_pattern_matches_only_packages_of_its_format() {
        let api = id("image:platform/api");
        for wide in ["image:platform/api", "image:platform/*", "image:*"] {
            assert!(pattern(wide).matches(&api), "{wide}");
        }
        for other in ["*", "image*", "platform*", "image:platform/a", "image:other/*"] {
            assert!(!pattern(other).matches(&api), "{other}");
        }
        assert!(!pattern("image:*").matches(&id("image")));
        assert!(!pattern("image:a-*").matches(&id("image:a_b")));
        assert_eq!(pattern("image:a/b").package(), Some(id("image:a/b")));
        assert_eq!(pattern("image:a/*").package(), None);
        assert_snapshot!(Pattern::parse("image:A").unwrap_err(), @"invalid image pattern `image:A`: expected a name such as `image:platform/api`, or the start of one followed by `*`");
        assert!(Pattern::parse("nuget:*").is_err());
    }

    #[test]
    fn patterns_accept_every_spelling_of_python_names() {
        let kit = id("pypi:acme-kit");
        for text in ["pypi:Acme_Kit", "pypi:ACME.*", "pypi:*"] {
            assert!(pattern(text).matches(&kit), "{text}");
        }
        assert!(pattern("maven:com.acme*").matches(&id("maven:com.acme:kit")));
        assert!(!pattern("npm:@acme/*").matches(&id("npm:@acme-labs/ui")));
        assert_eq!(pattern("pypi:Acme_*").canonical(), "pypi:acme-*");
        assert_snapshot!(Pattern::parse("npm:@UI/*").unwrap_err(), @"invalid npm pattern `npm:@UI/*`: expected a name such as `npm:@acme/ui`, or the start of one followed by `*`");
    }

    #[test]
    fn a_slash_separates_paths_of_upstreams_from_own_names() {
        let public = crate::PublicId::parse_stored("debian/file:pool/b_1%3a2.deb").unwrap();
        let own = id("file:pool/b");
        for (text, matches_public, matches_own) in [
            ("file:*", true, true),
            ("file:/*", true, false),
            ("file:/pool/*", true, false),
            ("file:/./pool/b_1:*", true, false),
            ("file:/pool/b_1:2.deb", true, false),
            ("file:/poo/*", false, false),
            ("file:/pool/b", false, false),
            ("file:pool/*", false, true),
        ] {
            let parsed = pattern(text);
            assert_eq!(parsed.matches(public.package()), matches_public, "{text}");
            assert_eq!(parsed.matches(&own), matches_own, "{text}");
            assert_eq!(pattern(parsed.as_str()), parsed);
        }
        assert!(Pattern::parse("file:/pool/*/a.deb").is_err());
    }

    #[test]
    fn a_crate_pattern_covers_narrower_patterns() {
        let covers = |wide, narrow| pattern(wide).covers(&pattern(narrow));
        assert!(covers("*", "*"));
        assert!(covers("*", "foo"));
        assert!(covers("foo-*", "Foo_bar*"));
        assert!(covers("foo", "FOO"));
        assert!(!covers("foo", "foo*"));
        assert!(!covers("foo-*", "foo*"));
        assert!(!covers("foo-*", "*"));
        assert!(covers("image:*", "image:a/*"));
        assert!(!covers("*", "image:a"));
        assert!(!covers("*", "image:*"));
        assert!(!covers("image:*", "*"));
    }
}
