//! What npm, pnpm and Yarn send and expect: paths, the document of a package, and publishes that contain the tarball.

mod about;
pub mod audit;
pub mod body;
pub mod document;
pub(crate) mod import;
pub(crate) mod layout;
mod manifest;
mod needs;
mod object;
pub mod path;
pub mod public;
pub mod publication;
pub mod request;
pub(crate) mod requirements;
pub mod search;
pub mod tag;
mod tarball;
pub mod tarball_url;

pub(crate) use needs::needs;

use cratekeeper_domain::{Format, PackageId, Rejection, Version, shown};

/// Returns the ID of the package with this name.
pub fn id(name: &str) -> Result<PackageId, Rejection> {
    PackageId::new(Format::Npm, name)
}

/// Returns the name of a version's only file. Clients that do not read it in the document expect this one.
pub(crate) fn file_name(id: &PackageId, version: &str) -> String {
    tarball_name(id.name(), version)
}

fn tarball_name(name: &str, version: &str) -> String {
    let base = name.rsplit('/').next().unwrap_or_default();
    format!("{base}-{version}.tgz")
}

/// Returns a version in the spelling that clients use: without a `v` or `=`, and without build metadata, which npm ignores.
pub fn clean_version(text: &str) -> Result<String, Rejection> {
    let plain = text.trim().trim_start_matches(['=', 'v', ' ']);
    Ok(Version::parse(plain)?.without_build().to_string())
}

fn not_json(error: &serde_json::Error) -> Rejection {
    Rejection::invalid(format!("invalid request: {}", shown(&error.to_string())))
}
