//! Addresses of pages and files.

use std::fmt::Write;
use std::sync::Arc;

pub(crate) use cratekeeper_domain::page_address::{
    encode, encode_value, package_page, version_page,
};
use cratekeeper_domain::{CrateName, Format, PackageId, TeamName, UpstreamCrateId, Version};
use maud::{Html, html};

use crate::repository_files::RepositoryFiles;
use crate::words::with_commas;

/// Address of a version's pages, such as `/crates/anvils/1.2.0`.
#[derive(Debug, Clone)]
pub struct VersionUrl {
    address: String,
    version: String,
    site: Site,
    /// Name of the archive with the files, if it is not the one that pages choose.
    archive: Option<String>,
    /// Where readmes find files that the package does not contain.
    pub(crate) repository: Option<Arc<RepositoryFiles>>,
}

#[derive(Debug, Clone, Copy)]
enum Site {
    Crates,
    /// For crates of crates.io. It has one page for each of their files.
    DocsRs,
    /// Names of file packages can contain slashes, so the path of a file is in the query.
    Packages,
}

impl VersionUrl {
    pub fn new(name: &CrateName, version: &Version) -> VersionUrl {
        VersionUrl::at(Site::Crates, format!("/crates/{name}/{version}"), version)
    }

    pub fn on_docs_rs(name: &CrateName, version: &Version) -> VersionUrl {
        let address = format!("https://docs.rs/crate/{name}/{version}");
        VersionUrl::at(Site::DocsRs, address, version)
    }

    /// For a file package.
    pub fn of_package(id: &PackageId, version: &str) -> VersionUrl {
        VersionUrl::at(Site::Packages, version_page(id, version), version)
    }

    fn at(site: Site, address: String, version: impl ToString) -> VersionUrl {
        VersionUrl { address, version: version.to_string(), site, archive: None, repository: None }
    }

    #[must_use]
    pub fn with_repository(self, files: Option<RepositoryFiles>) -> VersionUrl {
        VersionUrl { repository: files.map(Arc::new), ..self }
    }

    /// Leads to the files in one of several archives of a version, such as a wheel.
    #[must_use]
    pub fn in_archive(self, name: &str) -> VersionUrl {
        VersionUrl { archive: Some(name.to_owned()), ..self }
    }

    pub fn version(&self) -> &str {
        &self.version
    }

    /// Returns the address of the page for a file or folder. The path of the whole package is empty.
    pub fn code(&self, path: &str) -> String {
        self.join("code", &encode(path))
    }

    /// Returns the address of the file itself.
    pub fn file(&self, path: &str) -> String {
        self.join("files", &encode(path))
    }

    /// Returns the address of a file that clients get, for people who are signed in. A crate has only one.
    pub(crate) fn download(&self, name: &str) -> String {
        match self.site {
            Site::Packages => format!("{}&download={}", self.address, encode_value(name)),
            Site::Crates | Site::DocsRs => self.join("download", ""),
        }
    }

    /// Appends a path that is already encoded.
    pub(crate) fn join(&self, pages: &str, encoded_path: &str) -> String {
        let address = &self.address;
        let pages = match self.site {
            Site::Crates => pages,
            Site::DocsRs => "source",
            Site::Packages => return self.with_query(pages == "code", encoded_path),
        };
        match encoded_path {
            "" => format!("{address}/{pages}"),
            path => format!("{address}/{pages}/{path}"),
        }
    }

    fn with_query(&self, is_page: bool, encoded_path: &str) -> String {
        let (mut address, key) = if is_page {
            (self.address.replacen('?', "?tab=files&", 1), "path")
        } else {
            (self.address.clone(), "file")
        };
        if let Some(archive) = &self.archive {
            let _ = write!(address, "&archive={}", encode_value(archive));
        }
        if !encoded_path.is_empty() {
            // These have a meaning in a query.
            let path = encoded_path.replace('&', "%26").replace('+', "%2B");
            let _ = write!(address, "&{key}={path}");
        }
        address
    }
}

/// Links to the page of an account.
pub(crate) fn account(login: &str) -> Html {
    html! { a href={ "/users/" (login) } { (login) } }
}

/// Links to the page of a team.
pub(crate) fn team(name: &TeamName) -> Html {
    html! { a href={ "/teams/" (name) } { (name) } }
}

/// Links to the pages of several teams.
pub(crate) fn teams(names: &[&TeamName]) -> Html {
    with_commas(names.iter().map(|name| team(name)))
}

/// Links to the page of a package. Names of crates need no explanation.
pub(crate) fn package(id: &PackageId) -> Html {
    match id.format() {
        Format::Crate => html! { a href={ "/crates/" (id) } { (id) } },
        format => html! {
            "the " (format.noun()) " " a href={ "/packages/" (id) } { (id.name()) }
        },
    }
}

/// Returns the address of the changes between two versions. Without `from`, the page chooses the version before `to`.
pub fn changes_page(id: &PackageId, from: Option<&str>, to: &str) -> String {
    let package = package_page(id);
    match (id.format(), from) {
        (Format::Crate, Some(from)) => format!("{package}/diff/{from}...{to}"),
        (Format::Crate, None) => format!("{package}/diff/{to}"),
        (_, from) => {
            let from = from.map(|from| format!("&from={}", encode_value(from)));
            let (from, to) = (from.unwrap_or_default(), encode_value(to));
            format!("{package}?tab=changes{from}&version={to}")
        }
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
pub(crate) fn mirrored(krate: &UpstreamCrateId) -> Html {
    html! { a href={ "/upstream/" (krate) } { (krate.lower_name()) } }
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
        assert_eq!(url.file("logo.png"), "https://docs.rs/crate/anvils/1.2.0+x/source/logo.png");
        let id = PackageId::parse("npm:@acme/ui").expect("an ID");
        let url = VersionUrl::of_package(&id, "1.2.0");
        assert_eq!(
            url.join("files", "a&b+c/d.png"),
            "/packages/npm:@acme/ui?version=1.2.0&file=a%26b%2Bc/d.png"
        );
        assert_eq!(
            url.in_archive("a+b.tgz").code("c d"),
            "/packages/npm:@acme/ui?tab=files&version=1.2.0&archive=a%2Bb.tgz&path=c%20d"
        );
        assert_eq!(encode_value("c++ & iron"), "c%2B%2B%20%26%20iron");
    }
}
