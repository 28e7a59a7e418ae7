//! Lists JFrog Artifactory, through its REST API and its query language AQL.

use anyhow::{bail, ensure};
use cratekeeper_domain::{Format, PackageId, UNNAMED_BUILD, parse_rfc3339};
use cratekeeper_formats::public::Algorithm;
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};
use url::Url;

use super::paging::{Next, Page, Position, all_pages, each};
use super::products::{Repository, RepositoryFile, Role, is_archive, rows, select};
use super::protocols::{below, folder};
use super::reader::{Reader, status};
use super::{Hashes, Listing, Selection};

/// Artifactory can have a lower limit, so only an empty page is the last one. It removes the files that a token cannot read after it has cut the
/// page, so a small page could be empty in the middle of the list.
const PAGE_ROWS: usize = 100_000;
const ORDER: &str = r#".sort({"$asc":["path","name"]})"#;
/// People who are not administrators must ask for the first three. With a field of the statistics, AQL would ignore the order and the offset.
const FIELDS: &str = r#""repo","path","name","size","created","created_by","modified","sha256","actual_sha1","actual_md5""#;
/// What people who are not administrators get instead of a login.
const HIDDEN_LOGIN: &str = "unknown";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Listed {
    key: String,
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    package_type: String,
}

#[derive(Deserialize)]
struct Configuration {
    repositories: Option<Vec<String>>,
}

/// Its `range.total` counts only the rows of this page.
#[derive(Deserialize)]
struct Results {
    results: Vec<Item>,
}

#[derive(Deserialize)]
struct Item {
    /// The folder, or `.` for the root.
    path: String,
    name: String,
    /// A number, but a string in the documentation.
    #[serde(default)]
    size: Value,
    created: Option<String>,
    created_by: Option<String>,
    modified: Option<String>,
    sha256: Option<String>,
    actual_sha1: Option<String>,
    actual_md5: Option<String>,
}

pub(super) async fn list(
    reader: &Reader,
    base: &Url,
    selection: &Selection,
) -> anyhow::Result<Listing> {
    ensure!(
        reader.has_token(),
        "Artifactory lists files only for people who have signed in. Name a file with an access token in `--from-token-file`"
    );
    let (root, listed) = find_root(reader, base).await?;
    let all = each(listed, async |it: Listed| describe(reader, &root, it).await).await?;
    let address = |format: Format, name: &str| match format.facts().artifactory_types {
        [kind, ..] if !matches!(format, Format::Maven | Format::File) => {
            folder(&root, &["api", kind, name])
        }
        _ => folder(&root, &[name]),
    };
    let mut listing = Listing::default();
    for (name, format) in select(&all, selection, address, &mut listing)? {
        let mut items = items(reader, &root, name).await?;
        items.retain(|file| is_archive(format, &file.path));
        let complete =
            async |file: RepositoryFile| with_details(reader, &root, (name, format), file).await;
        let (files, place) = (each(items, complete).await?, address(format, name));
        let found = rows(reader, (name, format), &place, files).await?;
        listing.add_repository(name, found);
    }
    Ok(listing)
}

/// Artifactory is usually below `/artifactory/`, which people often leave out.
async fn find_root(reader: &Reader, base: &Url) -> anyhow::Result<(Url, Vec<Listed>)> {
    let usual = (base.path() == "/").then(|| folder(base, &["artifactory"]));
    for root in usual.into_iter().chain([base.clone()]) {
        let url = below(&root, &["api", "repositories"]);
        if let Some(listed) = reader.json_if_found(&url).await? {
            return Ok((root, listed));
        }
    }
    bail!(
        "there is no Artifactory at {base}. Use the URL before `/api/`, and choose repositories with `--repository`"
    )
}

async fn describe(reader: &Reader, root: &Url, listed: Listed) -> anyhow::Result<Repository> {
    let kind = listed.package_type.to_ascii_lowercase();
    let is_meant = |format: &Format| format.facts().artifactory_types.contains(&kind.as_str());
    let format = Format::ALL.into_iter().find(is_meant).ok_or(kind);
    let role = match listed.kind.to_ascii_lowercase().as_str() {
        "virtual" if format.is_ok() => Role::Group(members(reader, root, &listed.key).await?),
        "local" | "federated" => Role::Own,
        _ => Role::Cache,
    };
    let name = listed.key;
    Ok(Repository { name, format, role })
}

/// The free edition refuses this call.
async fn members(reader: &Reader, root: &Url, key: &str) -> anyhow::Result<Option<Vec<String>>> {
    let url = below(root, &["api", "repositories", key]);
    match reader.json_if_found::<Configuration>(&url).await {
        Err(error) if status(&error).is_some_and(|it| it.is_client_error()) => Ok(None),
        answer => Ok(answer?.and_then(|it| it.repositories)),
    }
}

async fn items(
    reader: &Reader,
    root: &Url,
    repository: &str,
) -> anyhow::Result<Vec<RepositoryFile>> {
    match items_by(reader, root, repository, ORDER).await {
        // The free edition refuses to sort. If its order changes between two pages, a row repeats, and a check fails.
        Err(error) if status(&error) == Some(StatusCode::BAD_REQUEST) => {
            items_by(reader, root, repository, "").await
        }
        answer => answer,
    }
}

async fn items_by(
    reader: &Reader,
    root: &Url,
    repository: &str,
    order: &str,
) -> anyhow::Result<Vec<RepositoryFile>> {
    let url = below(root, &["api", "search", "aql"]);
    let place = folder(root, &[repository]);
    let criteria = json!({"repo": repository, "type": "file"});
    let page = async |Position { offset, .. }: Position| {
        let query = format!(
            "items.find({criteria}).include({FIELDS}){order}.offset({offset}).limit({PAGE_ROWS})"
        );
        let Results { results } = reader.post_json(&url, query).await?;
        Ok(Page {
            rows: results.into_iter().map(|it| it.stored(&place)).collect(),
            total: None,
            next: Next::More,
        })
    };
    // Files that the token cannot read count for the offset, so rows repeat.
    let what = format!(
        "the files in `{}` (the token must be able to read all of them)",
        repository.escape_debug()
    );
    let path = |file: &RepositoryFile| file.path.clone();
    all_pages(&what, &reader.changed, path, page).await
}

impl Item {
    fn stored(self, place: &Url) -> RepositoryFile {
        let hashes = Hashes::of_hex([
            (Algorithm::Sha256, self.sha256.as_deref()),
            (Algorithm::Sha1, self.actual_sha1.as_deref()),
            (Algorithm::Md5, self.actual_md5.as_deref()),
        ]);
        let folders = self.path.split('/').filter(|part| *part != ".");
        let parts: Vec<&str> = folders.chain([self.name.as_str()]).collect();
        let mut url = below(place, &parts);
        // Otherwise, a dry run would be the last use of all files.
        url.set_query(Some("skipUpdateStats=true"));
        let written_size = self.size.as_str().and_then(|text| text.parse().ok());
        // An overwritten file keeps `created`, but this registry replaces that of a snapshot only with a newer one.
        let is_replaceable =
            self.path.ends_with(UNNAMED_BUILD) && self.name.contains(UNNAMED_BUILD);
        let date = self.modified.filter(|_| is_replaceable).or(self.created);
        RepositoryFile {
            path: parts.join("/"),
            url,
            package: None,
            hashes,
            bytes: self.size.as_u64().or(written_size),
            created_ms: date.as_deref().and_then(parse_rfc3339),
            created_by: self.created_by.filter(|login| login != HIDDEN_LOGIN),
            used_ms: None,
        }
    }
}

/// Adds the last use of a file, and its package.
async fn with_details(
    reader: &Reader,
    root: &Url,
    (repository, format): (&str, Format),
    mut file: RepositoryFile,
) -> anyhow::Result<RepositoryFile> {
    let storage = folder(root, &["api", "storage", repository]);
    let place = below(&storage, &Vec::from_iter(file.path.split('/')));
    let ask = async |query: &str| {
        let mut url = place.clone();
        url.set_query(Some(query));
        let answer = reader.json_if_found::<Value>(&url).await;
        answer.map(Option::unwrap_or_default)
    };
    // It is 0 for a file that no one has downloaded.
    let used_ms = ask("stats").await?["lastDownloaded"].as_u64();
    file.used_ms = used_ms.filter(|time_ms| *time_ms > 0);
    file.package = match (format, file.path.split_once("/-/")) {
        (Format::Npm, Some((name, _))) if PackageId::new(format, name).is_ok() => {
            Some(name.to_owned())
        }
        // People can put archives at any path. Artifactory reads the name in them.
        (Format::Npm | Format::Pypi, _) => {
            let key = format!("{}.name", format.as_str());
            let answer = ask(&format!("properties={key}")).await?;
            answer["properties"][&key][0].as_str().map(str::to_owned)
        }
        _ => None,
    };
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overwritten_snapshot_has_the_date_of_its_content() {
        let place = Url::parse("https://old.example.com/maven/").unwrap();
        for (version, expected_ms) in [("1", 1000), ("1-SNAPSHOT", 2000)] {
            let row = json!({
                "path": format!("com/acme/kit/{version}"),
                "name": format!("kit-{version}.jar"),
                "created": "1970-01-01T00:00:01Z",
                "modified": "1970-01-01T00:00:02Z",
            });
            let item: Item = serde_json::from_value(row).unwrap();
            assert_eq!(item.stored(&place).created_ms, Some(expected_ms));
        }
    }
}
