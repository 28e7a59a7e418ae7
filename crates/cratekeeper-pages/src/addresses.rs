//! Addresses of pages and files.

use std::fmt::Write;
use std::sync::Arc;

use cratekeeper_domain::{CrateName, Format, PackageId, TeamName, UpstreamCrateId, Version};
use maud::{Markup, html};

use crate::repository_files::RepositoryFiles;

/// Address of a version's pages, such as `/crates/anvils/1.2.0`.
#[derive(Debug, Clone)]
pub struct VersionUrl {
    version: String,
    site: Site,
    /// Where readmes find files that the package does not contain.
    pub(crate) repository: Option<Arc<RepositoryFiles>>,
}

#[derive(Debug, Clone, Copy)]
enum Site {
    Crates,
    /// For crates of crates.io. It has one page for each of their files.
    DocsRs,
    /// Files of file packages have no pages, but they can be opened.
    Packages,
}

impl VersionUrl {
    pub fn new(name: &CrateName, version: &Version) -> VersionUrl {
        VersionUrl {
            version: format!("/crates/{name}/{version}"),
            site: Site::Crates,
            repository: None,
        }
    }

    pub fn on_docs_rs(name: &CrateName, version: &Version) -> VersionUrl {
        VersionUrl {
            version: format!("https://docs.rs/crate/{name}/{version}"),
            site: Site::DocsRs,
            repository: None,
        }
    }

    /// For a file package.
    pub fn of_package(id: &PackageId, version: &str) -> VersionUrl {
        VersionUrl {
            version: format!("/packages/{id}?version={}", encode_value(version)),
            site: Site::Packages,
            repository: None,
        }
    }

    #[must_use]
    pub fn with_repository(self, files: Option<RepositoryFiles>) -> VersionUrl {
        VersionUrl {
            repository: files.map(Arc::new),
            ..self
        }
    }

    /// Returns the address of the page for a file or folder. The path of the whole package is empty.
    pub fn code(&self, path: &str) -> String {
        self.join("code", &encode(path))
    }

    /// Returns the address of the file itself.
    pub fn file(&self, path: &str) -> String {
        self.join("files", &encode(path))
    }

    /// Returns the address of the tarball, for people who are signed in.
    pub(crate) fn package(&self) -> String {
        self.join("download", "")
    }

    /// Appends a path that is already encoded.
    pub(crate) fn join(&self, pages: &str, encoded_path: &str) -> String {
        let version = &self.version;
        let pages = match self.site {
            Site::Crates => pages,
            Site::DocsRs => "source",
            Site::Packages => {
                // These have a meaning in a query.
                let path = encoded_path.replace('&', "%26").replace('+', "%2B");
                return format!("{version}&file={path}");
            }
        };
        match encoded_path {
            "" => format!("{version}/{pages}"),
            path => format!("{version}/{pages}/{path}"),
        }
    }
}

/// Links to the page of an account.
pub(crate) fn account(login: &str) -> Markup {
    html! { a href={ "/users/" (login) } { (login) } }
}

/// Links to the page of a team.
pub(crate) fn team(name: &TeamName) -> Markup {
    html! { a href={ "/teams/" (name) } { (name) } }
}

/// Links to the pages of several teams.
pub(crate) fn teams(names: &[&TeamName]) -> Markup {
    html! {
        @for (place, name) in names.iter().enumerate() {
            @if place > 0 { ", " }
            (team(name))
        }
    }
}

/// Links to the page of a package. Names of crates need no explanation.
pub(crate) fn package(id: &PackageId) -> Markup {
    match id.format() {
        Format::Crate => html! { a href={ "/crates/" (id) } { (id) } },
        format => html! {
            "the " (format.noun()) " " a href={ "/packages/" (id) } { (id.name()) }
        },
    }
}

/// Returns the address of the page of a package.
pub fn package_page(id: &PackageId) -> String {
    match id.format() {
        Format::Crate => format!("/crates/{id}"),
        _ => format!("/packages/{id}"),
    }
}

/// Returns the address of the page that shows a version, or a tag of an image.
pub fn version_page(id: &PackageId, version: &str) -> String {
    let package = package_page(id);
    match id.format() {
        Format::Crate => format!("{package}/{version}"),
        Format::Image => package,
        _ => format!("{package}?version={}", encode_value(version)),
    }
}

/// Returns the address of its settings.
pub(crate) fn package_settings(id: &PackageId) -> String {
    match id.format() {
        Format::Crate => format!("/crates/{id}/settings"),
        _ => format!("/packages/{id}?tab=settings"),
    }
}

/// Links to the page of a mirrored crate.
pub(crate) fn mirrored(krate: &UpstreamCrateId) -> Markup {
    html! { a href={ "/upstream/" (krate) } { (krate.lower_name()) } }
}

/// Encodes a path for a URL. Slashes still separate its components.
pub(crate) fn encode(path: &str) -> String {
    let mut encoded = String::with_capacity(path.len());
    for byte in path.bytes() {
        if byte.is_ascii_alphanumeric() || b"/-._~+@".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

/// Encodes a value for a query, where `+` is a space.
pub(crate) fn encode_value(text: &str) -> String {
    encode(text).replace('+', "%2B")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_encoded() {
        let name = CrateName::parse("anvils").expect("a name");
        let version = Version::parse("1.2.0+x").expect("a version");
        let url = VersionUrl::new(&name, &version);
        assert_eq!(url.code(""), "/crates/anvils/1.2.0+x/code");
        assert_eq!(
            url.file("a b/100%?#ü.png"),
            "/crates/anvils/1.2.0+x/files/a%20b/100%25%3F%23%C3%BC.png"
        );
        let url = VersionUrl::on_docs_rs(&name, &version);
        assert_eq!(
            url.file("logo.png"),
            "https://docs.rs/crate/anvils/1.2.0+x/source/logo.png"
        );
        let id = PackageId::parse("npm:@acme/ui").expect("an ID");
        let url = VersionUrl::of_package(&id, "1.2.0");
        assert_eq!(
            url.join("files", "a&b+c/d.png"),
            "/packages/npm:@acme/ui?version=1.2.0&file=a%26b%2Bc/d.png"
        );
        assert_eq!(encode_value("c++ & iron"), "c%2B%2B%20%26%20iron");
    }
}
