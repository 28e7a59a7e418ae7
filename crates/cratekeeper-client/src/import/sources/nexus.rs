//! Lists Sonatype Nexus Repository 3, through its REST API.

use anyhow::Context;
use cratekeeper_domain::{Format, parse_rfc3339};
use cratekeeper_formats::public::Algorithm;
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use super::paging::{Next, Page, Position, all_pages};
use super::products::{Repository, RepositoryFile, Role, is_archive, rows, select};
use super::protocols::{below, folder};
use super::reader::{Reader, status};
use super::{Hashes, Listing, Selection};

const ALGORITHMS: [(&str, Algorithm); 4] = [
    ("sha512", Algorithm::Sha512),
    ("sha256", Algorithm::Sha256),
    ("sha1", Algorithm::Sha1),
    ("md5", Algorithm::Md5),
];

#[derive(Deserialize)]
struct Listed {
    name: String,
    format: String,
    #[serde(rename = "type")]
    kind: String,
    /// Only in the settings.
    group: Option<Group>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Group {
    member_names: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Assets {
    /// Not structs, because many releases write `blobCreated` or `lastDownloaded` twice. The last one counts.
    items: Vec<Value>,
    continuation_token: Option<String>,
}

pub(super) async fn list(
    reader: &Reader,
    base: &Url,
    selection: &Selection,
) -> anyhow::Result<Listing> {
    let all = repositories(reader, base).await?;
    let address = |_: Format, name: &str| folder(base, &["repository", name]);
    let mut listing = Listing::default();
    for (name, format) in select(&all, selection, address, &mut listing)? {
        let place = address(format, name);
        let mut files = assets(reader, base, name, &place).await?;
        files.retain(|file| is_archive(format, &file.path) && !is_list(format, &file.path));
        for file in &mut files {
            file.package = package_of(format, &file.path).map(str::to_owned);
        }
        let listed = rows(reader, (name, format), &place, files).await?;
        listing.add_repository(name, listed);
    }
    Ok(listing)
}

fn api(base: &Url, call: &str) -> Url {
    below(base, &["service", "rest", "v1", call])
}

async fn repositories(reader: &Reader, base: &Url) -> anyhow::Result<Vec<Repository>> {
    let found: Option<Vec<Listed>> = reader.json_if_found(&api(base, "repositories")).await?;
    let listed = found.with_context(|| {
        format!(
            "there is no Nexus 3 at {base}. Use the URL before `/repository/`, and choose repositories with `--repository`"
        )
    })?;
    // Only those who may read the configuration of a group see its members.
    let settings: Vec<Listed> = match reader.json_if_found(&api(base, "repositorySettings")).await {
        Err(error) if status(&error).is_some_and(|it| it.is_client_error()) => Vec::new(),
        answer => answer?.unwrap_or_default(),
    };
    let members = |name: &str| {
        let group = settings.iter().find(|it| it.name == name)?.group.as_ref()?;
        Some(group.member_names.clone())
    };
    let described = listed.into_iter().map(|it| Repository {
        format: Format::ALL
            .into_iter()
            .find(|format| format.facts().nexus_type == Some(&it.format))
            .ok_or(it.format),
        role: match it.kind.as_str() {
            "group" => Role::Group(members(&it.name)),
            "proxy" => Role::Cache,
            _ => Role::Own,
        },
        name: it.name,
    });
    Ok(described.collect())
}

async fn assets(
    reader: &Reader,
    base: &Url,
    repository: &str,
    place: &Url,
) -> anyhow::Result<Vec<RepositoryFile>> {
    let page = async |position: Position| {
        let mut url = api(base, "assets");
        url.query_pairs_mut()
            .append_pair("repository", repository)
            .extend_pairs(position.token.map(|token| ("continuationToken", token)));
        let assets: Assets = reader.json(&url).await?;
        let files = assets.items.iter().map(|asset| stored(asset, place));
        Ok(Page {
            rows: files.collect::<anyhow::Result<_>>()?,
            total: None,
            next: assets.continuation_token.map_or(Next::End, Next::Token),
        })
    };
    let what = format!("the files in `{}`", repository.escape_debug());
    let path = |file: &RepositoryFile| file.path.clone();
    all_pages(&what, &reader.changed, path, page).await
}

fn stored(asset: &Value, place: &Url) -> anyhow::Result<RepositoryFile> {
    let written = asset["path"].as_str();
    // It begins with a slash since Nexus keeps its data in SQL.
    let path = written.map(|path| path.trim_start_matches('/'));
    let known = path.context("Nexus lists an asset without a path")?;
    let listed = ALGORITHMS.map(|(key, algorithm)| (algorithm, asset["checksum"][key].as_str()));
    let time = |key: &str| asset[key].as_str().and_then(parse_rfc3339);
    Ok(RepositoryFile {
        path: known.to_owned(),
        url: below(place, &Vec::from_iter(known.split('/'))),
        package: None,
        hashes: Hashes::of_hex(listed),
        // Nexus writes 0 if it does not know the size.
        bytes: asset["fileSize"].as_u64().filter(|bytes| *bytes > 0),
        created_ms: time("blobCreated").or(time("lastModified")),
        created_by: asset["uploader"].as_str().map(str::to_owned),
        used_ms: time("lastDownloaded"),
    })
}

/// Lists are assets, too, such as npm's document for the name `a.tgz`.
fn is_list(format: Format, path: &str) -> bool {
    match format {
        Format::Npm => !path.contains("/-/"),
        Format::Pypi => path.starts_with("simple/"),
        _ => false,
    }
}

/// Paths are `NAME/-/FILE` for npm, and `packages/NAME/VERSION/FILE` for Python.
fn package_of(format: Format, path: &str) -> Option<&str> {
    match format {
        Format::Npm => Some(path.split_once("/-/")?.0),
        Format::Pypi => path.strip_prefix("packages/")?.split('/').next(),
        _ => None,
    }
}
