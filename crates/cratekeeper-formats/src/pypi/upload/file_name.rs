//! Names of wheels and source archives. Clients find out the package, its version and the supported systems from them.

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, PackageId, PythonVersion, Rejection, shown};

use crate::pypi::metadata::Metadata;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Wheel,
    /// A source archive, as before 2016 also on Windows.
    Zip,
    TarGz,
}

impl Kind {
    fn ending(self) -> &'static str {
        match self {
            Kind::Wheel => ".whl",
            Kind::Zip => ".zip",
            Kind::TarGz => ".tar.gz",
        }
    }

    pub(super) fn of(file_name: &str) -> Result<Kind, Rejection> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.+!".contains(c);
        let mut kinds = [Kind::Wheel, Kind::Zip, Kind::TarGz].into_iter();
        let kind = kinds.find(|kind| file_name.ends_with(kind.ending()));
        match kind {
            Some(kind) if file_name.chars().all(is_plain) => Ok(kind),
            _ => invalid(format!(
                "cannot publish `{}`: expected a wheel, such as `acme_kit-1.0-py3-none-any.whl`, or a source archive, such as `acme_kit-1.0.tar.gz`",
                shown(file_name)
            )),
        }
    }
}

/// Checks that the name means the package and the version in the metadata.
pub(super) fn check(file_name: &str, kind: Kind, metadata: &Metadata) -> Result<(), Rejection> {
    let stem = &file_name[..file_name.len() - kind.ending().len()];
    let is_valid = match kind {
        Kind::Wheel => is_wheel(stem, metadata),
        // Both the name and the version can contain hyphens.
        Kind::Zip | Kind::TarGz => stem
            .match_indices('-')
            .any(|(place, _)| is_about(&stem[..place], &stem[place + 1..], metadata)),
    };
    if is_valid {
        return Ok(());
    }
    let Metadata { package, version, .. } = metadata;
    let name = package.name().replace('-', "_");
    let tags = if kind == Kind::Wheel { "-py3-none-any" } else { "" };
    invalid(format!(
        "the file name `{}` does not match its metadata: expected one such as `{name}-{version}{tags}{}`",
        shown(file_name),
        kind.ending()
    ))
}

/// `{name}-{version}[-{build}]-{python}-{abi}-{platform}`.
fn is_wheel(stem: &str, metadata: &Metadata) -> bool {
    let parts: Vec<&str> = stem.split('-').collect();
    let (name, version, tags) = match parts[..] {
        [name, version, build, ref tags @ ..]
            if tags.len() == 3 && build.starts_with(|c: char| c.is_ascii_digit()) =>
        {
            (name, version, tags)
        }
        [name, version, ref tags @ ..] if tags.len() == 3 => (name, version, tags),
        _ => return false,
    };
    // In wheels, an underscore replaces the hyphen of a version.
    !tags.contains(&"") && is_about(name, &version.replace('_', "-"), metadata)
}

fn is_about(name: &str, version: &str, metadata: &Metadata) -> bool {
    PackageId::new(Format::Pypi, name).is_ok_and(|it| it == metadata.package)
        && PythonVersion::parse(version).is_ok_and(|it| it == metadata.version)
}
