//! IDs of packages: `anvils` is a crate, `image:platform/api` a container image, and `pypi:acme-kit` a Python package. Rules about owners,
//! readers and tokens use only the ID.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

use crate::format::{Format, names, npm, split_at_colon};
use crate::macros::text_name;
use crate::name::crate_name::{CanonicalName, CrateName, canonicalize};
use crate::name::image_name::ImageName;
use crate::name::team_name::TeamName;
use crate::rejection::{Rejection, invalid, shown};

/// Returns the form of an ID, a pattern or the beginning of an ID that is the same for all of its spellings.
pub(crate) fn canonical_text(text: &str) -> Cow<'_, str> {
    match Format::split(text) {
        Ok((Format::Crate, name)) => canonicalize(name).into(),
        Ok((format, name)) => match names::canonical(format, name) {
            Cow::Borrowed(_) => text.into(),
            Cow::Owned(name) => format!("{}:{name}", format.as_str()).into(),
        },
        Err(_) => text.into(),
    }
}

/// Returns the form of an ID or a pattern that is the same for all names that people could confuse. They differ only in case, or in `-` and `_`.
pub(crate) fn one_spelling(text: &str) -> String {
    let canonical = canonical_text(text);
    match Format::split(text) {
        Ok((format, name)) => names::without_confusable(format, name, &canonical),
        Err(_) => canonical.into_owned(),
    }
}

/// The ID of a crate is its name, in the spelling that messages about it must show. IDs are equal if their canonical forms are.
#[derive(Debug, Clone)]
pub struct PackageId(String);

text_name!(PackageId);

impl PackageId {
    pub fn parse(text: &str) -> Result<PackageId, Rejection> {
        let (format, name) = Format::split(text)?;
        PackageId::new(format, name)
    }

    /// Returns the ID of the package that has this name in its format.
    pub fn new(format: Format, name: &str) -> Result<PackageId, Rejection> {
        if format == Format::Crate {
            return Ok(CrateName::parse(name)?.id());
        }
        if format == Format::Image {
            return Ok(ImageName::parse(name)?.id());
        }

        let canonical = names::canonical(format, name);
        if names::is_valid(format, &canonical) {
            return Ok(PackageId(format!("{}:{canonical}", format.as_str())));
        }

        let (noun, name) = (format.noun(), shown(&canonical));
        invalid(format!(
            "invalid name `{name}` of a{} {noun}: expected a name such as `{}`",
            an(noun),
            name_of(format.example()),
        ))
    }

    /// Returns what patterns are compared with for the canonical path of an upstream's file. No own package can have this ID, because
    /// [`PackageId::new`] rejects the slash at its beginning.
    pub(super) fn of_upstream_path(format: Format, path: &str) -> PackageId {
        PackageId(format!("{}:/{path}", format.as_str()))
    }

    /// Returns whether this stands for the file of an upstream, as `file:/pool/a.deb` does. Such a name is always public.
    pub fn is_upstream_path(&self) -> bool {
        self.name().starts_with('/')
    }

    pub fn format(&self) -> Format {
        // An ID has a valid format, because only the functions here create one.
        Format::split(&self.0).map_or(Format::Crate, |(format, _)| format)
    }

    /// Returns the ID without its format.
    pub fn name(&self) -> &str {
        name_of(&self.0)
    }

    /// Only names of crates have several spellings. Those of Python packages are stored in one.
    pub(crate) fn canonical(&self) -> Cow<'_, str> {
        match split_at_colon(&self.0) {
            None => canonicalize(&self.0).into(),
            Some(_) => self.0.as_str().into(),
        }
    }

    /// Returns a text that is the same for all IDs that people could confuse.
    pub fn one_spelling(&self) -> String {
        one_spelling(&self.0)
    }

    /// Returns whether only an import can create a package with this name.
    pub fn needs_import(&self) -> bool {
        npm::is_old_npm(self.format(), self.name())
    }

    pub fn image(&self) -> Option<ImageName> {
        match self.format() {
            Format::Image => ImageName::parse(self.name()).ok(),
            _ => None,
        }
    }

    /// Returns how the IDs of all packages in its npm scope begin, such as `npm:@acme/`.
    pub fn npm_scope(&self) -> Option<&str> {
        let slash = self.0.find('/').filter(|_| self.format() == Format::Npm)?;
        Some(&self.0[..=slash])
    }

    /// Returns the team whose members alone can create the package, if there is such a team: `platform` for `image:platform/api` and
    /// `npm:@platform/ui`.
    pub fn team(&self) -> Option<TeamName> {
        let group = match self.format() {
            Format::Image => self.name().split_once('/')?.0,
            Format::Npm => self.name().strip_prefix('@')?.split_once('/')?.0,
            // Whoever creates `platform` or `Platform/a` would also get names below `platform/`.
            Format::File => &self.name().split('/').next()?.to_ascii_lowercase(),
            _ => return None,
        };
        TeamName::parse(group).ok()
    }

    /// ``the crate `anvils` `` or ``the image `platform/api` ``.
    pub fn in_words(&self) -> String {
        format!("the {} `{}`", self.format().noun(), self.name())
    }
}

fn name_of(id: &str) -> &str {
    split_at_colon(id).map_or(id, |(_, name)| name)
}

/// Returns what follows `a` in the article of this noun.
fn an(noun: &str) -> &'static str {
    if noun.starts_with("npm") { "n" } else { "" }
}

impl PartialEq for PackageId {
    fn eq(&self, other: &PackageId) -> bool {
        self.canonical() == other.canonical()
    }
}

impl Eq for PackageId {}

impl PartialOrd for PackageId {
    fn partial_cmp(&self, other: &PackageId) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for PackageId {
    fn cmp(&self, other: &PackageId) -> Ordering {
        self.canonical().cmp(&other.canonical())
    }
}

impl Hash for PackageId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.canonical().hash(state);
    }
}

impl CrateName {
    pub fn id(&self) -> PackageId {
        PackageId(self.to_string())
    }
}

impl CanonicalName {
    pub fn id(&self) -> PackageId {
        PackageId(self.to_string())
    }
}

impl ImageName {
    pub fn id(&self) -> PackageId {
        PackageId(format!("image:{self}"))
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::StreamId;

    #[test]
    fn only_crates_have_no_prefix() {
        for (text, format, name) in [
            ("Foo-Bar", Format::Crate, "Foo-Bar"),
            ("image:platform/api", Format::Image, "platform/api"),
            ("maven:com.acme:kit", Format::Maven, "com.acme:kit"),
        ] {
            let id = PackageId::parse(text).unwrap();
            assert_eq!((id.format(), id.name(), id.as_str()), (format, name, text));
        }
        for format in Format::ALL {
            let id = PackageId::parse(format.example()).unwrap();
            assert_eq!((id.format(), id.as_str()), (format, format.example()));
        }
        assert_snapshot!(PackageId::parse("nuget:x").unwrap_err(), @"invalid package format `nuget`: expected `image:`, `npm:`, `pypi:`, `maven:`, `go:`, `gem:`, `file:`, or only a name for a crate");
        assert_snapshot!(PackageId::parse("npm:@Left/pad").unwrap_err(), @"invalid name `@Left/pad` of an npm package: expected a name such as `@acme/ui`");
        assert_snapshot!(PackageId::parse("maven:kit").unwrap_err(), @"invalid name `kit` of a Maven artifact: expected a name such as `com.acme:kit`");
        assert!(PackageId::parse("image:").is_err());
        assert!(PackageId::parse("platform/api").is_err());
    }

    #[test]
    fn ids_of_crates_are_equal_in_every_spelling() {
        let id = |text| PackageId::parse(text).unwrap();
        assert_eq!(id("Foo-Bar"), id("foo_bar"));
        assert_ne!(id("image:foo-bar"), id("image:foo_bar"));
        assert_ne!(id("image:foo"), id("foo"));
        assert_eq!(id("pypi:Acme_Kit").as_str(), "pypi:acme-kit");
        assert_eq!(id("Foo-Bar").stream().to_string(), "crate:foo_bar");
        let of_image = id("image:a/b").streams();
        let streams: Vec<String> = of_image.iter().map(StreamId::to_string).collect();
        assert_eq!(streams, ["package:image:a/b", "image:a/b"]);
        let stream = id("npm:@a/b").stream();
        assert_eq!(StreamId::parse(&stream.to_string()), Ok(stream));
    }
}
