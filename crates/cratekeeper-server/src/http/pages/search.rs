//! `/search`: packages that match a query.

mod packages;

use std::sync::Arc;

use axum::response::Response;
use cratekeeper_cluster::{CrateSummary, FoundCrates, VersionSummary};
use cratekeeper_domain::{
    Closeness, CrateName, CrateVerdicts, Format, PackageId, PublicId, SearchOrder, SearchQuery,
    TeamName, UpstreamCrateId, UpstreamName, Visibility,
};
use cratekeeper_pages::{
    CrateList, DownloadCount, ListedCrate, Neighbors, SearchPage, SearchResult, SearchResults,
    search_address, split_format,
};
use http::Uri;

use super::downloads::recent_of_package;
use super::visit::Visit;
use crate::app::App;
use crate::http::cargo::crates::max_version;
use crate::http::cargo::documentation::nearest;
use crate::http::error::ApiError;
use crate::http::limits::SEARCH_RESULTS_MAX;
use crate::http::request::look_through::{look_through, not_prepared};
use crate::http::request::lookup::crates::visible;
use crate::http::request::paging::page_number;
use crate::http::request::query::parameter;
use crate::http::time::now_ms;

pub(super) use packages::count as count_formats;

const RESULTS_PER_PAGE: usize = 20;
/// Number of crates that the page about a missing one suggests.
const SIMILAR_MAX: usize = 3;

pub(crate) async fn search(visit: Visit, uri: Uri) -> Response {
    visit.answer(page(&visit, &uri).await)
}

async fn page(visit: &Visit, uri: &Uri) -> Result<String, ApiError> {
    let app = &visit.app;
    let text = parameter(uri.query(), "q").unwrap_or_default();
    let order = SearchOrder::parse(&parameter(uri.query(), "sort").unwrap_or_default());
    let (format, words) = split_format(&text);
    let mut query = with_mirrored(visit, &words);
    query.order = order;
    query.formats = format.map_or_else(|| packages::served(app), |format| vec![format]);
    let (found, all) = look(visit, query, uri, list_any).await?;
    let results = SearchResults {
        found,
        total: all.total,
        neighbors: neighbors(uri, &search_address(&text, order), all.total),
    };
    let matches = match format {
        None => packages::matches(app, &all),
        Some(_) => packages::count(visit, with_mirrored(visit, &words)).await?,
    };
    let access = app.cluster.access();
    let account = visit.signed_in().map(|visitor| &visitor.account);
    let teams: Vec<&TeamName> = account.map_or_else(Vec::new, |it| access.teams_of(it).collect());
    let unused_in = match format {
        None | Some(Format::Crate) => unused_in(visit, &words, &results)?,
        Some(_) => None,
    };
    let public = match format {
        None | Some(Format::Npm) => public_named(app, &words, &results),
        Some(_) => None,
    };
    let unusable = if all.total == 0 && words.trim().is_empty() {
        packages::unusable(visit, format).await?
    } else {
        Vec::new()
    };
    let page = SearchPage {
        query: &text,
        order,
        results: &results,
        closeness: all.closeness,
        owners: &all.by_owner,
        matches: &matches,
        teams: &teams,
        unused_in: unused_in.as_ref(),
        public: public.as_ref(),
        unusable: &unusable,
    };
    Ok(page.render(&visit.frame()))
}

/// Returns a query that also finds mirrored crates, if the visitor can see them.
fn with_mirrored(visit: &Visit, text: &str) -> SearchQuery {
    let mut query = SearchQuery::parse(text);
    let shows_all_crates = visit.app.visibility(visit.signed_in()).shows_all_crates();
    let mirrors = visit.app.mirrors.all().filter(|_| shows_all_crates);
    query.upstreams = mirrors.map(|mirror| mirror.name.clone()).collect();
    query
}

/// Returns the public package with this name, unless a result has it. This does not check who owns the name, which could reveal a hidden package.
fn public_named(app: &App, name: &str, results: &SearchResults) -> Option<PublicId> {
    let id = app.mirrors.public(Format::Npm)?.id(name)?;
    let is_wanted = |result: &SearchResult| match result {
        SearchResult::Crate(krate) => krate.name == name,
        SearchResult::Package(package) => package.id == *id.package(),
    };
    let is_found = results.neighbors.before.is_some() || results.found.iter().any(is_wanted);
    (!is_found).then_some(id)
}

/// Returns the mirror that may have a crate with this name, although no build has used it yet. This only reads the policy: a search sends no
/// name to an upstream, because it could be that of a private crate.
fn unused_in(
    visit: &Visit,
    name: &str,
    results: &SearchResults,
) -> Result<Option<UpstreamName>, ApiError> {
    let canonical = |name: &str| CrateName::parse(name).ok().map(|name| name.canonical());
    let Some(wanted) = canonical(name) else {
        return Ok(None);
    };
    let is_wanted = |result: &SearchResult| match result {
        SearchResult::Crate(krate) => canonical(&krate.name).as_ref() == Some(&wanted),
        SearchResult::Package(_) => false,
    };
    // A crate with exactly this name is on the first page.
    if results.neighbors.before.is_some() || results.found.iter().any(is_wanted) {
        return Ok(None);
    }
    let app = &visit.app;
    if !app.visibility(visit.signed_in()).shows_all_crates() {
        return Ok(None);
    }
    let (policy, now_ms) = (app.cluster.policy()?, now_ms());
    let mut mirrors = app.mirrors.all().filter(|mirror| !mirror.is_offline());
    let mirror = mirrors.find(|mirror| {
        let krate = mirror.krate(&name.to_ascii_lowercase());
        krate.is_some_and(|krate| !policy.keeps_private(&krate, false, now_ms))
    });
    Ok(mirror.map(|mirror| mirror.name.clone()))
}

/// Returns the crates that match `query`, on the page that `uri` requests, without those that are hidden from the visitor. `address` is that
/// of every page, without the number.
pub(super) async fn find(
    visit: &Visit,
    query: SearchQuery,
    uri: &Uri,
    address: &str,
) -> Result<CrateList, ApiError> {
    let (crates, all) = look(visit, query, uri, list_crate_called).await?;
    Ok(CrateList {
        crates,
        total: all.total,
        neighbors: neighbors(uri, address, all.total),
    })
}

/// Returns what lists show of a package, unless it has become hidden. The name is that in [`FoundCrates`].
type List<T> = fn(&App, &Visibility, &str) -> Result<Option<T>, ApiError>;

/// Searches for the page that `uri` requests.
async fn look<T: Send + 'static>(
    visit: &Visit,
    mut query: SearchQuery,
    uri: &Uri,
    list: List<T>,
) -> Result<(Vec<T>, FoundCrates), ApiError> {
    let app = Arc::clone(&visit.app);
    let visibility = app.visibility(visit.signed_in());
    query.downloads = app.downloads.recent();
    let skip = (page_number(uri.query(), RESULTS_PER_PAGE) - 1) * RESULTS_PER_PAGE;
    let found =
        look_through(move || search_for(&app, &visibility, &query, skip, RESULTS_PER_PAGE, list));
    found.await
}

fn neighbors(uri: &Uri, address: &str, total: usize) -> Neighbors {
    let page = page_number(uri.query(), RESULTS_PER_PAGE);
    let last = total.min(SEARCH_RESULTS_MAX).div_ceil(RESULTS_PER_PAGE);
    Neighbors::numbered(address, page, last.max(1))
}

/// Lets the page about a missing crate suggest others with a similar name.
pub(super) async fn suggest_similar(visit: &Visit, name: &str) {
    let (app, visibility) = (
        Arc::clone(&visit.app),
        visit.app.visibility(visit.signed_in()),
    );
    let query = with_mirrored(visit, name);
    let found = look_through(move || search_crates(&app, &visibility, &query, 0, SIMILAR_MAX));
    // Without them, the page is still useful. Crates that only share a word with the name are not similar.
    if let Ok((similar, found)) = found.await
        && found.closeness != Closeness::SomeWords
    {
        visit.suggest(similar);
    }
}

pub(super) fn search_crates(
    app: &App,
    visibility: &Visibility,
    query: &SearchQuery,
    skip: usize,
    limit: usize,
) -> Result<(Vec<ListedCrate>, FoundCrates), ApiError> {
    search_for(app, visibility, query, skip, limit, list_crate_called)
}

fn search_for<T>(
    app: &App,
    visibility: &Visibility,
    query: &SearchQuery,
    skip: usize,
    limit: usize,
    list: List<T>,
) -> Result<(Vec<T>, FoundCrates), ApiError> {
    let found = app.cluster.search(query, skip, limit, visibility)?;
    let found = found.ok_or_else(not_prepared)?;
    let mut listed = Vec::with_capacity(found.names.len());
    for name in &found.names {
        listed.extend(list(app, visibility, name)?);
    }
    Ok((listed, found))
}

fn list_any(
    app: &App,
    visibility: &Visibility,
    name: &str,
) -> Result<Option<SearchResult>, ApiError> {
    // Only IDs of packages that are not crates contain a colon.
    if name.contains(':') {
        let listed = packages::list(app, visibility, PackageId::parse(name)?)?;
        return Ok(listed.map(SearchResult::Package));
    }
    let listed = list_crate_called(app, visibility, name)?;
    Ok(listed.map(SearchResult::Crate))
}

fn list_crate_called(
    app: &App,
    visibility: &Visibility,
    name: &str,
) -> Result<Option<ListedCrate>, ApiError> {
    match UpstreamCrateId::parse(name) {
        Ok(krate) => list_mirrored(app, krate),
        Err(_) => list_own(app, visibility, name),
    }
}

/// Returns `None` if the crate was hidden, or all its versions were yanked, after the search.
fn list_own(
    app: &App,
    visibility: &Visibility,
    name: &str,
) -> Result<Option<ListedCrate>, ApiError> {
    let Some(krate) = visible(app, visibility, &CrateName::parse(name)?)? else {
        return Ok(None);
    };
    let newest = max_version(&krate.versions);
    let Some(newest) = newest else {
        return Ok(None);
    };
    let listed = list_crate(app, visibility, &krate, newest, newest.published_at_ms)?;
    Ok(Some(ListedCrate {
        downloads: recent_of_package(app, &krate.name.id()),
        ..listed
    }))
}

/// Returns what lists show of a crate and one of its versions.
pub(super) fn list_crate(
    app: &App,
    visibility: &Visibility,
    krate: &CrateSummary,
    version: &VersionSummary,
    time_ms: u64,
) -> Result<ListedCrate, ApiError> {
    let name = krate.name.canonical();
    let facts = app.cluster.version(&name, &version.version)?;
    let (description, keywords, documentation) = facts
        .map(|(_, facts)| (facts.description, facts.keywords, facts.documentation))
        .unwrap_or_default();
    let here = nearest(app, krate, version).map(|(_, address)| address);
    let dependents = app.cluster.count_dependents(&name, visibility)?;
    Ok(ListedCrate {
        name: krate.name.to_string(),
        mirrored: None,
        version: Some(version.version.clone()),
        description,
        keywords,
        documentation: here.or(documentation),
        owners: krate.owners.clone(),
        dependents: dependents.ok_or_else(not_prepared)?,
        downloads: DownloadCount::default(),
        time_ms: Some(time_ms),
    })
}

/// Returns `None` if no one can use the crate, because its name is private here.
fn list_mirrored(app: &App, krate: UpstreamCrateId) -> Result<Option<ListedCrate>, ApiError> {
    let Some(recorded) = app.cluster.upstream_crate(&krate)? else {
        return Ok(None);
    };
    let policy = app.cluster.policy()?;
    let verdicts = CrateVerdicts::new(&krate, &recorded, &policy, now_ms());
    if verdicts.is_private {
        return Ok(None);
    }
    let newest = verdicts.newest_usable().map(|newest| newest.recorded);
    Ok(Some(ListedCrate {
        name: recorded.name().unwrap_or_default().to_owned(),
        version: newest.map(|newest| newest.line.version.clone()),
        description: None,
        keywords: Vec::new(),
        documentation: None,
        owners: Vec::new(),
        dependents: 0,
        downloads: DownloadCount::default(),
        time_ms: newest.and_then(|newest| newest.published_ms),
        mirrored: Some(krate),
    }))
}
