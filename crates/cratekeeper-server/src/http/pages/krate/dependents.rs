//! `/crates/{name}/reverse_dependencies`, as a page and as a file.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::Dependent;
use cratekeeper_domain::{CanonicalName, Version};
use cratekeeper_pages::{DependentRow, DependentsPage, Neighbors};
use http::Uri;

use super::OpenCrate;
use super::used_by::{excludes, series};
use crate::app::App;
use crate::http::cargo::dependencies::use_by;
use crate::http::error::ApiError;
use crate::http::limits::SEARCH_RESULTS_MAX;
use crate::http::pages::list_parts::part_at;
use crate::http::pages::visit::Visit;
use crate::http::request::look_through::{look_through, not_prepared};
use crate::http::request::query::parameter;
use crate::http::response::csv;

/// With more dependents, the page does not say how many are behind, because it would have to read the manifests of all.
const COMPARED_MAX: usize = 1000;
/// Number of dependents on a page. Their descriptions need space.
const ROWS_MAX: usize = 40;

/// The crate on which the others depend.
struct Used {
    name: CanonicalName,
    newest: Option<Version>,
    /// All usable versions, newest first.
    versions: Vec<Version>,
}

/// One page of the dependents of a crate.
struct Part {
    rows: Vec<DependentRow>,
    total: usize,
    behind: Option<usize>,
    series: Vec<(String, usize)>,
    neighbors: Neighbors,
}

pub(super) async fn list(visit: Visit, Path(name): Path<String>, uri: Uri) -> Response {
    visit.answer(page(&visit, &name, &uri).await)
}

pub(super) async fn download(visit: Visit, Path(name): Path<String>, uri: Uri) -> Response {
    let sent = file(&visit, &name, &uri).await;
    sent.unwrap_or_else(|error| visit.answer(Err(error)))
}

async fn page(visit: &Visit, name: &str, uri: &Uri) -> Result<String, ApiError> {
    let open = OpenCrate::load(visit, name, None).await?;
    let only_behind = wants_only_behind(uri);
    let here = uri.clone();
    let reading = read(visit, &open, move |app, used, all| {
        part(all, &here, only_behind, |some| rows(app, used, some))
    });
    let part = reading.await?;
    let page = DependentsPage {
        head: open.head,
        dependents: part.rows,
        total: part.total,
        behind: part.behind,
        only_behind,
        series: part.series,
        neighbors: part.neighbors,
    };
    Ok(page.render(&visit.frame()))
}

/// Returns all dependents as a table for spreadsheets.
async fn file(visit: &Visit, name: &str, uri: &Uri) -> Result<Response, ApiError> {
    let open = OpenCrate::load(visit, name, None).await?;
    let only_behind = wants_only_behind(uri);
    let reading = read(visit, &open, move |app, used, mut all| {
        all.truncate(SEARCH_RESULTS_MAX);
        let rows = rows(app, used, all)?;
        let wanted = rows.iter().filter(|row| row.is_behind || !only_behind);
        Ok(COLUMNS.to_owned() + &wanted.map(line).collect::<String>())
    });
    let name = format!("dependents-of-{}", open.krate.name);
    Ok(csv::file(&name, reading.await?))
}

fn wants_only_behind(uri: &Uri) -> bool {
    parameter(uri.query(), "show").as_deref() == Some("behind")
}

/// Finds the dependents that the visitor can see, the most used first, and lets `use_them` turn them into what is sent.
async fn read<T: Send + 'static>(
    visit: &Visit,
    open: &OpenCrate,
    use_them: impl FnOnce(&App, &Used, Vec<Dependent>) -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let app = Arc::clone(&visit.app);
    let visibility = app.visibility(visit.signed_in());
    let versions = open.krate.versions.iter();
    let usable = versions.filter(|one| !one.yanked && !one.removed);
    let mut used = Used {
        name: open.krate.name.canonical(),
        newest: open.head.newest.clone(),
        versions: usable.map(|one| one.version.clone()).collect(),
    };
    let reading = look_through(move || {
        used.versions
            .sort_by(|one, other| other.rank().cmp(&one.rank()));
        let all = app.cluster.dependents(&used.name, None, &visibility)?;
        use_them(&app, &used, all.ok_or_else(not_prepared)?)
    });
    reading.await
}

fn part(
    all: Vec<Dependent>,
    uri: &Uri,
    only_behind: bool,
    read: impl Fn(Vec<Dependent>) -> Result<Vec<DependentRow>, ApiError>,
) -> Result<Part, ApiError> {
    let total = all.len();
    let filter = if only_behind { "show=behind&" } else { "" };
    let address = format!("{}?{filter}page=", uri.path());
    let number = parameter(uri.query(), "page").unwrap_or_default();
    if total > COMPARED_MAX {
        let (dependents, neighbors) = part_at(all, &address, &number, ROWS_MAX);
        return Ok(Part {
            rows: read(dependents)?,
            total,
            behind: None,
            series: Vec::new(),
            neighbors,
        });
    }
    let mut rows = read(all)?;
    let behind = rows.iter().filter(|row| row.is_behind).count();
    let series = count_series(&rows);
    rows.retain(|row| row.is_behind || !only_behind);
    let (rows, neighbors) = part_at(rows, &address, &number, ROWS_MAX);
    Ok(Part {
        rows,
        total,
        behind: Some(behind),
        series,
        neighbors,
    })
}

/// Returns how many dependents use each series of versions, the most common ones first.
fn count_series(rows: &[DependentRow]) -> Vec<(String, usize)> {
    let mut counts = BTreeMap::new();
    for series in rows.iter().filter_map(|row| row.series.as_ref()) {
        *counts.entry(series.clone()).or_insert(0_usize) += 1;
    }
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| Reverse(*count));
    counts
}

fn rows(app: &App, used: &Used, dependents: Vec<Dependent>) -> Result<Vec<DependentRow>, ApiError> {
    let mut rows = Vec::with_capacity(dependents.len());
    // Most dependents have one of a few requirements.
    let mut known = HashMap::new();
    for dependent in dependents {
        let Some((_, facts, dependency)) = use_by(app, &dependent, &used.name)? else {
            continue;
        };
        let requirement = dependency.req.clone();
        let used_series = known
            .entry(requirement)
            .or_insert_with_key(|it| series(it, &used.versions));
        rows.push(DependentRow {
            name: dependent.name,
            version: dependent.version,
            description: facts.description,
            is_behind: excludes(&dependency.req, used.newest.as_ref()),
            series: used_series.clone(),
            dependency,
            owners: dependent.owners.into_iter().collect(),
            dependents: dependent.dependents,
        });
    }
    Ok(rows)
}

/// The first line of the file.
const COLUMNS: &str =
    "crate,version,description,requires,kind,uses,can use newest,owners,dependents\r\n";

fn line(row: &DependentRow) -> String {
    let owners: Vec<String> = row.owners.iter().map(ToString::to_string).collect();
    csv::row([
        row.name.as_str(),
        &row.version.to_string(),
        row.description.as_deref().unwrap_or_default(),
        &row.dependency.req,
        row.dependency.kind.as_str(),
        row.series.as_deref().unwrap_or_default(),
        if row.is_behind { "no" } else { "yes" },
        &owners.join(" "),
        &row.dependents.to_string(),
    ])
}
