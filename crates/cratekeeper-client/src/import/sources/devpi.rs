//! Lists an index of devpi with its bases, all indexes of a user, or those of a server. Its own indexes cannot yank files.

use std::collections::{BTreeMap, HashSet, VecDeque};

use anyhow::{Context, bail};
use cratekeeper_domain::{Format, PackageId, Timestamp, shown};
use cratekeeper_formats::public::Algorithm;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::IgnoredAny;
use time::{Date, Month};
use url::Url;

use super::paging::{each, twice};
use super::protocols::{PackageRows, below, folder, list_of};
use super::reader::{JSON, Reader};
use super::{Listing, OldFile, OldPackage, Selection, SkippedItem};

/// All indexes of a server, by names such as `platform/prod`.
type Indexes = BTreeMap<String, Index>;

#[derive(Deserialize)]
struct Wrapped<T> {
    #[serde(rename = "type")]
    kind: String,
    result: T,
}

#[derive(Deserialize)]
struct User {
    #[serde(default)]
    indexes: BTreeMap<String, Index>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Index {
    #[serde(rename = "type")]
    kind: String,
    bases: Vec<String>,
    /// Whether its files can be replaced.
    volatile: bool,
    acl_upload: Vec<String>,
}

#[derive(Deserialize)]
struct Projects {
    projects: Vec<String>,
}

#[derive(Deserialize)]
struct Release {
    requires_python: Option<String>,
    #[serde(rename = "+links", default)]
    links: Vec<Link>,
}

#[derive(Deserialize)]
struct Link {
    rel: String,
    href: String,
    /// Such as `sha256=…`.
    hash_spec: Option<String>,
    #[serde(default)]
    log: Vec<Change>,
}

#[derive(Deserialize)]
struct Change {
    what: String,
    who: Option<String>,
    /// Year, month, day, hour, minute and second, in UTC.
    when: Option<(i32, u8, u8, u8, u8, u8)>,
}

pub(super) async fn list(
    reader: &Reader,
    base: &Url,
    selection: &Selection,
) -> anyhow::Result<Listing> {
    let (root, scope) = locate(reader, base).await?;
    let users: Wrapped<BTreeMap<String, User>> = reader.json(&root).await?;
    let mut indexes = Indexes::new();
    for (user, about) in users.result {
        let named = about.indexes.into_iter();
        indexes.extend(named.map(|(name, index)| (format!("{user}/{name}"), index)));
    }
    let (mut listing, reached) = (Listing::default(), with_bases(&indexes, &scope));
    // Lock files name the index that has a file, which can be a base or a mirror.
    for (name, _) in &reached {
        listing.add_address(Format::Pypi, &url_of(&root, name));
    }
    for (name, index) in selection.choose(reached, |(name, _)| name)? {
        if index.kind == "mirror" {
            let why = "it is a cache of another registry";
            listing.skipped.push(SkippedItem::new(name, why));
            continue;
        }
        let url = url_of(&root, name);
        let projects = async || {
            let listed: Wrapped<Projects> = reader.json(&url).await?;
            Ok(listed.result.projects)
        };
        let what = format!("packages in `{}`", shown(name));
        let names = twice(&what, &reader.changed, projects).await?;
        let found = each(names, async |it| project(reader, &url, index, &it).await).await?;
        listing.add_repository(name, found);
    }
    Ok(listing)
}

/// Returns the root of the server, and what the URL names below it: nothing, a user, or a user and an index.
async fn locate(reader: &Reader, base: &Url) -> anyhow::Result<(Url, Vec<String>)> {
    let is_simple = base.path().ends_with("/+simple/");
    let url = base.join(if is_simple { ".." } else { "." })?;
    let mut without_projects = url.clone();
    without_projects.set_query(Some("no_projects"));
    let about: Wrapped<IgnoredAny> = reader.json(&without_projects).await?;
    let root = url.join(match about.kind.as_str() {
        "list:userconfig" => ".",
        "userconfig" => "..",
        "indexconfig" => "../..",
        _ => bail!("invalid source: expected the URL of a devpi server, of a user, or of an index"),
    })?;
    let rest = url.path().strip_prefix(root.path());
    let encoded = rest.context("invalid path")?.split_terminator('/');
    let parts = encoded.map(|part| percent_decode_str(part).decode_utf8_lossy().into_owned());
    Ok((root, parts.collect()))
}

/// Returns the indexes in the scope, and then their bases, in the order in which devpi searches them.
fn with_bases<'a>(indexes: &'a Indexes, scope: &[String]) -> Vec<(&'a String, &'a Index)> {
    let is_inside = |name: &str| name.split('/').zip(scope).all(|(part, it)| part == it);
    let mut first: Vec<_> = indexes.iter().filter(|(name, _)| is_inside(name)).collect();
    // If a release and a test build have the same name, the release should win.
    first.sort_by_key(|(_, index)| index.volatile);
    let (mut waiting, mut reached) = (VecDeque::from(first), Vec::new());
    let mut seen = HashSet::new();
    while let Some((name, index)) = waiting.pop_front() {
        if seen.insert(name) {
            waiting.extend(index.bases.iter().filter_map(|it| indexes.get_key_value(it)));
            reached.push((name, index));
        }
    }
    reached
}

fn url_of(root: &Url, index: &str) -> Url {
    folder(root, &Vec::from_iter(index.split('/')))
}

async fn project(
    reader: &Reader,
    base: &Url,
    index: &Index,
    name: &str,
) -> anyhow::Result<PackageRows> {
    let mut url = below(base, &[name]);
    url.set_query(Some("ignore_bases"));
    let (id, answer) = match list_of(reader, Format::Pypi, name, &url, JSON).await? {
        Ok(list) => list,
        Err(skipped) => return Ok(skipped.into()),
    };
    let releases: Wrapped<BTreeMap<String, Release>> = reader.parse(&url, &answer)?;
    let mut found = PackageRows::default();
    for (version, release) in &releases.result {
        for link in &release.links {
            let requires_python = release.requires_python.clone().filter(|it| !it.is_empty());
            let file = file(&id, version, link, base);
            found.push(file.map(|file| Some(OldFile { requires_python, ..file? })));
        }
    }
    // Groups and `:ANONYMOUS:` begin with a colon.
    let people = index.acl_upload.iter().filter(|it| !it.starts_with(':'));
    let package = OldPackage { owners: people.cloned().collect(), ..OldPackage::default() };
    found.package = Some((id, package));
    Ok(found)
}

fn file(
    id: &PackageId,
    version: &str,
    link: &Link,
    index: &Url,
) -> Result<Option<OldFile>, SkippedItem> {
    let what = format!("{id} {version}");
    match link.rel.as_str() {
        "releasefile" => {}
        "doczip" => return Err(SkippedItem::new(what, "its documentation is not imported")),
        _ => return Ok(None),
    }
    // devpi names the host of its configuration, which can already lead to the new registry.
    let joined = match link.href.split_once("/+f/") {
        Some((_, path)) => index.join(&format!("+f/{path}")),
        None => index.join(&link.href),
    };
    let url =
        joined.map_err(|_| SkippedItem::failure(what, "one of its files has an invalid URL"))?;
    let encoded = url.path().rsplit('/').next().unwrap_or_default();
    let name = percent_decode_str(encoded).decode_utf8_lossy().into_owned();
    let mut file = OldFile::new(id.clone(), version, &name, url);
    // The first entry stays when a file is pushed to another index.
    if let Some(upload) = link.log.iter().find(|change| change.what == "upload") {
        file.published_ms = upload.unix_ms();
        file.published_by = upload.who.clone();
    }
    let spec = link.hash_spec.as_deref().unwrap_or_default();
    match spec.split_once('=') {
        Some(("sha256", digits)) => file.hashes.add_hex(Algorithm::Sha256, digits),
        Some(("md5", digits)) => file.hashes.add_hex(Algorithm::Md5, digits),
        _ => {}
    }
    Ok(Some(file))
}

impl Change {
    fn unix_ms(&self) -> Option<u64> {
        let (year, month, day, hour, minute, second) = self.when?;
        let date = Date::from_calendar_date(year, Month::try_from(month).ok()?, day).ok()?;
        let time = date.with_hms(hour, minute, second).ok()?.assume_utc();
        (year >= 1970).then(|| Timestamp::from(time).ms())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn bases_follow_their_index_once() {
        let indexes: Indexes = from_value(json!({
            "ci/dev": {"bases": ["web/prod", "gone/index"], "volatile": true},
            "ci/prod": {},
            "root/pypi": {"type": "mirror"},
            "web/prod": {"bases": ["root/pypi", "ci/dev"]},
        }))
        .unwrap();
        let reached = |scope: &str| {
            let scope = Vec::from_iter(scope.split_terminator('/').map(str::to_owned));
            let names = with_bases(&indexes, &scope).into_iter();
            Vec::from_iter(names.map(|(name, _)| name.as_str())).join(" ")
        };
        assert_eq!(reached("ci/dev"), "ci/dev web/prod root/pypi");
        assert_eq!(reached("ci"), "ci/prod ci/dev web/prod root/pypi");
        assert_eq!(reached(""), "ci/prod root/pypi web/prod ci/dev");
    }

    #[test]
    fn a_pushed_file_keeps_its_upload() {
        let link = from_value(json!({
            "rel": "releasefile",
            "href": "https://public.example.com/ci/prod/+f/abc/def/kit-1.0%2Bx.tar.gz",
            "hash_spec": format!("sha256={}", "ab".repeat(32)),
            "log": [
                {"what": "upload", "who": "ci", "when": [1970, 1, 2, 0, 0, 1]},
                {"what": "push", "who": "root", "when": [2026, 1, 1, 0, 0, 0]},
            ],
        }));
        let index = Url::parse("https://old.example.com/ci/prod/").unwrap();
        let id = PackageId::parse("pypi:kit").unwrap();
        let file = file(&id, "1.0+x", &link.unwrap(), &index).unwrap().unwrap();
        assert_eq!(file.name, "kit-1.0+x.tar.gz");
        assert_eq!(file.url.host_str(), Some("old.example.com"));
        assert_eq!(file.published_ms, Some(86_401_000));
        assert_eq!(file.published_by.as_deref(), Some("ci"));
        assert!(file.hashes.sha256().is_some());
    }
}
