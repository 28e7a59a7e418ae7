//! Reads one package of Gitea. Only its API has dates, people and sizes, and only the protocol of the format has what clients see.

use std::collections::{BTreeSet, HashMap};

use cratekeeper_domain::{Format, PackageId, parse_rfc3339};
use cratekeeper_formats::public::Algorithm;
use serde::Deserialize;
use url::Url;

use crate::import::sources::products::listed_rows;
use crate::import::sources::protocols::{PackageRows, below, is_web, maven, package_id};
use crate::import::sources::reader::{Reader, concerns_one_url};
use crate::import::sources::{Hashes, OldFile, OldPackage, SkippedItem};

/// A row in the list of an owner's packages.
#[derive(Deserialize)]
pub(super) struct Version {
    id: u64,
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) name: String,
    version: String,
    created_at: Option<String>,
    creator: Option<Creator>,
    html_url: Option<String>,
}

#[derive(Deserialize)]
struct Creator {
    /// Negative for deleted users and for Gitea's own jobs.
    id: i64,
    login: String,
}

#[derive(Deserialize)]
struct File {
    name: String,
    /// Older releases write a capital letter.
    #[serde(alias = "Size")]
    size: Option<u64>,
    sha1: Option<String>,
    sha256: Option<String>,
    sha512: Option<String>,
}

pub(super) struct Package<'a> {
    pub(super) format: Format,
    pub(super) name: &'a str,
    pub(super) versions: &'a [Version],
    /// The URL that clients of the format use.
    pub(super) registry: Url,
    /// The URL of the package in the API.
    pub(super) api: Url,
}

impl Version {
    pub(super) fn key(&self) -> String {
        format!("{} {} ({})", self.name, self.version, self.id)
    }

    /// Returns the root of the server in its own configuration.
    pub(super) fn public_root(&self) -> Option<Url> {
        let (owner, _) = self.html_url.as_ref()?.split_once("/-/packages/")?;
        Url::parse(owner).ok()?.join(".").ok().filter(is_web)
    }
}

impl Package<'_> {
    pub(super) async fn read(&self, reader: &Reader) -> anyhow::Result<PackageRows> {
        let mut found = listed_rows(reader, &self.registry, self.format, self.name).await?;
        if found.files.is_empty() && !found.skipped.is_empty() {
            return Ok(found);
        }
        // The API lists the same files again.
        found.skipped.retain(|skipped| skipped.is_failure);
        let listed = found.files.drain(..);
        let required: HashMap<_, _> = listed.map(|it| (it.name, it.requires_python)).collect();
        for version in self.versions {
            self.add_version(&mut found, reader, version).await?;
        }
        for file in &mut found.files {
            file.requires_python = required.get(&file.name).cloned().flatten();
        }
        if let Some(file) = found.files.first() {
            let creators = self.versions.iter().filter_map(|it| it.creator.as_ref());
            let logins = creators.filter(|it| it.id > 0).map(|it| it.login.clone());
            let known = found.package.take().map(|(_, package)| package);
            let package = OldPackage {
                owners: BTreeSet::from_iter(logins).into_iter().collect(),
                ..known.unwrap_or_default()
            };
            found.package = Some((file.package.clone(), package));
        }
        Ok(found)
    }

    async fn add_version(
        &self,
        found: &mut PackageRows,
        reader: &Reader,
        version: &Version,
    ) -> anyhow::Result<()> {
        let url = below(&self.api, &[&version.version, "files"]);
        let what = format!("{}:{} {}", self.format.as_str(), self.name, version.version);
        let listed: Result<Vec<File>, String> = match reader.json_if_found(&url).await {
            Ok(files) => files.ok_or_else(|| "Gitea does not list its files".to_owned()),
            Err(error) if concerns_one_url(&error) => Err(format!("{error:#}")),
            Err(error) => return Err(error),
        };
        let files = listed.unwrap_or_else(|why| {
            found.skipped.push(SkippedItem::failure(what, why));
            Vec::new()
        });
        // A snapshot can get builds for years. They get their own dates with the download.
        let is_snapshot = self.format.is_snapshot(&version.version);
        let created = version.created_at.as_deref().filter(|_| !is_snapshot);
        let dated = |row: OldFile| OldFile {
            published_ms: created.and_then(parse_rfc3339),
            published_by: version.creator.as_ref().map(|it| it.login.clone()),
            ..row
        };
        for file in &files {
            let row = self.row(&version.version, &file.name);
            if let (Format::Go, Ok(Some(zip))) = (self.format, &row) {
                found.files.push(dated(self.go_mod(&zip.package, &zip.version)));
            }
            found.push(row.map(|row| Some(file.describe(dated(row?)))));
        }
        Ok(())
    }

    fn row(&self, version: &str, file: &str) -> Result<Option<OldFile>, SkippedItem> {
        let id = || package_id(self.format, self.name);
        let at = |path: &[&str]| below(&self.registry, path);
        let url = match self.format {
            Format::Npm => at(&[self.name, "-", version, file]),
            Format::Pypi => at(&["files", self.name, version, file]),
            Format::Go => self.in_module(file),
            Format::Maven => return self.maven_row(version, file),
            Format::Gem => return Ok(Some(gem_row(id()?, version, file, at(&["gems", file])))),
            Format::Crate | Format::Image | Format::File => return Ok(None),
        };
        Ok(Some(OldFile::new(id()?, version, file, url)))
    }

    fn maven_row(&self, version: &str, file: &str) -> Result<Option<OldFile>, SkippedItem> {
        if file.starts_with("maven-metadata.xml") {
            return Ok(None);
        }
        let Some((group, artifact)) = coordinates(self.name, version, file) else {
            let what = format!("maven:{} {version} {file}", self.name);
            return Err(SkippedItem::new(what, "its name contains no artifact"));
        };
        // Gitea keeps the first spelling if the capital letters of an artifact change.
        let start = file.get(..artifact.len());
        let spelled = start.filter(|it| it.eq_ignore_ascii_case(artifact));
        let inner = [spelled.unwrap_or(artifact), version, file];
        let path = Vec::from_iter(group.split('.').chain(inner));
        maven::file(&path.join("/"), below(&self.registry, &path))
    }

    /// Gitea stores only the archive. `go.sum` also has the hash of what it serves as `go.mod`, even if the module has none.
    fn go_mod(&self, id: &PackageId, version: &str) -> OldFile {
        let name = format!("{version}.mod");
        OldFile::new(id.clone(), version, &name, self.in_module(&name))
    }

    fn in_module(&self, file: &str) -> Url {
        let path = Vec::from_iter(self.name.split('/').chain(["@v", file]));
        below(&self.registry, &path)
    }
}

impl File {
    fn describe(&self, mut row: OldFile) -> OldFile {
        row.bytes = self.size;
        row.hashes = Hashes::of_hex([
            (Algorithm::Sha256, self.sha256.as_deref()),
            (Algorithm::Sha512, self.sha512.as_deref()),
            (Algorithm::Sha1, self.sha1.as_deref()),
        ]);
        row
    }
}

/// Only the name of the file has the platform, and Gitea writes it without capital letters.
fn gem_row(id: PackageId, version: &str, file: &str, url: Url) -> OldFile {
    let before_platform = id.name().len() + 1 + version.len();
    let platform = file.strip_suffix(".gem").and_then(|it| it.get(before_platform..));
    let version = format!("{version}{}", platform.unwrap_or_default());
    let name = format!("{}-{version}.gem", id.name());
    OldFile::new(id, &version, &name, url)
}

/// Returns the group and the artifact. Older releases join them with a hyphen, so the name of the file must show where the artifact begins.
fn coordinates<'a>(name: &'a str, version: &str, file: &str) -> Option<(&'a str, &'a str)> {
    let number = version.trim_end_matches("SNAPSHOT");
    let mut splits = name.match_indices('-').map(|(at, _)| (&name[..at], &name[at + 1..]));
    let fits = |(_, artifact): &(&str, &str)| file.starts_with(&format!("{artifact}-{number}"));
    name.split_once(':').or_else(|| splits.find(fits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_names_of_maven_packages_are_split_by_their_files() {
        let expected = Some(("com.acme-corp", "kit-core"));
        let file = "kit-core-1.0-20260101.101500-3.jar";
        for name in ["com.acme-corp:kit-core", "com.acme-corp-kit-core"] {
            assert_eq!(coordinates(name, "1.0-SNAPSHOT", file), expected);
        }
        assert_eq!(coordinates("com.acme-kit", "1.0", "README.txt"), None);
    }

    #[test]
    fn gems_keep_capital_letters_and_platforms() {
        let url = Url::parse("https://old.example.com").unwrap();
        let id = PackageId::parse("gem:Kit").unwrap();
        let row = gem_row(id, "1.0.RC1", "kit-1.0.rc1-java.gem", url);
        assert_eq!((&*row.version, &*row.name), ("1.0.RC1-java", "Kit-1.0.RC1-java.gem"));
    }
}
