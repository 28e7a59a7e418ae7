//! Turns the files that a product stores into rows. Only the lists of npm and Python know yanks, tags and dependencies, so these are read, too.

use std::collections::BTreeMap;

use cratekeeper_domain::{Format, PackageId, Timestamp};
use percent_encoding::percent_decode_str;
use url::Url;

use crate::import::sources::paging::each;
use crate::import::sources::protocols::{self, PackageRows, folder};
use crate::import::sources::reader::Reader;
use crate::import::sources::{Hashes, OldFile, SkippedItem};

/// A file in a repository.
pub(in crate::import::sources) struct RepositoryFile {
    /// Without a slash at its beginning.
    pub(in crate::import::sources) path: String,
    pub(in crate::import::sources) url: Url,
    /// The name of its package. Only npm and Python need it.
    pub(in crate::import::sources) package: Option<String>,
    pub(in crate::import::sources) hashes: Hashes,
    pub(in crate::import::sources) bytes: Option<u64>,
    pub(in crate::import::sources) created_ms: Option<u64>,
    pub(in crate::import::sources) created_by: Option<String>,
    pub(in crate::import::sources) used_ms: Option<u64>,
}

/// Returns whether clients install a file. Products keep their own lists in the same repository.
pub(in crate::import::sources) fn is_archive(format: Format, path: &str) -> bool {
    let ends_with = |endings: &[&str]| endings.iter().any(|it| path.ends_with(it));
    match format {
        // It has no lists, so people have uploaded every file.
        Format::File => true,
        _ if path.starts_with('.') => false,
        Format::Npm => ends_with(&[".tgz"]),
        Format::Gem => ends_with(&[".gem"]),
        Format::Go => ends_with(&[".zip", ".mod"]),
        Format::Pypi => !ends_with(&[".asc", ".metadata"]),
        Format::Maven => !ends_with(&[".md5", ".sha1", ".sha256", ".sha512"]),
        Format::Crate | Format::Image => false,
    }
}

/// `address` is where clients reach the repository.
pub(in crate::import::sources) async fn rows(
    reader: &Reader,
    (name, format): (&str, Format),
    address: &Url,
    files: Vec<RepositoryFile>,
) -> anyhow::Result<Vec<PackageRows>> {
    let mut by_path = PackageRows::default();
    let mut packages = BTreeMap::<PackageId, Vec<RepositoryFile>>::new();
    for file in files {
        let (path, url) = (file.path.as_str(), file.url.clone());
        let mut row = match format {
            Format::Maven => protocols::maven::file(path, url),
            Format::Go => protocols::go::file(path, url),
            Format::Gem => protocols::gem::file(path, url),
            Format::File => protocols::plain::file(name, path, url).map(Some),
            Format::Crate | Format::Image => Ok(None),
            Format::Npm | Format::Pypi => match file.id(format) {
                Ok(id) => {
                    packages.entry(id).or_default().push(file);
                    continue;
                }
                Err(why) => Err(match &file.package {
                    Some(package) => {
                        SkippedItem::new(format!("{}:{package}", format.as_str()), why)
                    }
                    None => SkippedItem::new(format!("{name}/{path}"), why),
                }),
            },
        };
        if let Ok(Some(row)) = &mut row {
            file.complete(row);
        }
        by_path.push(row);
    }
    let read = async |(id, files): (PackageId, Vec<RepositoryFile>)| {
        read_package(reader, address, &id, &files).await
    };
    let listed = each(packages, read).await?;
    Ok([by_path].into_iter().chain(listed).collect())
}

/// Returns what clients see of a package in its list. `address` is where they reach the repository.
pub(in crate::import::sources) async fn listed_rows(
    reader: &Reader,
    address: &Url,
    format: Format,
    name: &str,
) -> anyhow::Result<PackageRows> {
    match format {
        Format::Npm => protocols::npm::read(reader, address, name).await,
        Format::Pypi => protocols::python::read(reader, &folder(address, &["simple"]), name).await,
        // The paths of their files say everything.
        Format::Crate | Format::Image | Format::Maven | Format::Go | Format::Gem | Format::File => {
            Ok(PackageRows::default())
        }
    }
}

async fn read_package(
    reader: &Reader,
    address: &Url,
    id: &PackageId,
    files: &[RepositoryFile],
) -> anyhow::Result<PackageRows> {
    let mut found = listed_rows(reader, address, id.format(), id.name()).await?;
    let by_name = BTreeMap::from_iter(files.iter().map(|file| (file.name(), file)));
    let by_path = BTreeMap::from_iter(files.iter().map(|file| (file.path.as_str(), file)));
    let mut unlisted = by_name.clone();
    for row in &mut found.files {
        // Several folders can have a file with this name. Clients get the one to which the list links.
        let link = percent_decode_str(row.url.path()).decode_utf8_lossy();
        let mut endings = link.match_indices('/').map(|(at, _)| &link[at + 1..]);
        let linked = endings.find_map(|path| by_path.get(path));
        // npm's tarballs can have any name in the repository, but its document has the usual one.
        let ending = format!("-{}.tgz", row.version);
        let renamed = || files.iter().find(|file| file.path.ends_with(&ending));
        let named = linked.or(by_name.get(row.name.as_str())).copied();
        if let Some(file) = named.or_else(renamed) {
            file.complete(row);
            unlisted.remove(file.name());
        }
    }
    for (name, file) in unlisted {
        let explains = |it: &SkippedItem| it.is_failure || it.file.as_deref() == Some(name);
        if !found.skipped.iter().any(explains) {
            let why = "it is stored, but the list of its package lacks it. Rebuild the index of the repository there";
            found.skipped.push(SkippedItem::failure(&file.path, why));
        }
    }
    Ok(found)
}

impl RepositoryFile {
    fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    fn id(&self, format: Format) -> Result<PackageId, String> {
        let name = self.package.as_deref();
        let known = name.ok_or("the old registry does not say to which package it belongs")?;
        PackageId::new(format, known).map_err(|rejection| rejection.sentence)
    }

    /// What clients have seen in a list counts first.
    fn complete(&self, row: &mut OldFile) {
        // Lists can name another host of the product, to which the token is not sent.
        row.url = self.url.clone();
        self.hashes.all().iter().for_each(|it| row.hashes.add(*it));
        row.bytes = row.bytes.or(self.bytes);
        row.published_ms = row.published_ms.or(self.created_ms);
        row.published_by = self.created_by.clone().or(row.published_by.take());
        row.used_on = self.used_ms.map(|ms| Timestamp(ms).day());
    }
}
