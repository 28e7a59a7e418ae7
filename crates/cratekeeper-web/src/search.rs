//! `/search`: packages, people and teams that match a query.

mod elsewhere;
mod exact;
mod listed;
mod lists;
mod people;

use axum::response::Response;
use cratekeeper_domain::{
    Closeness, SearchOrder, SearchQuery, SearchedTexts, TeamName, searched_name,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::paging::page_number;
use cratekeeper_pages::{
    Frame, PackageList, SearchPage, UpstreamMatches, limit_query, search_address, split_format,
};
pub(super) use elsewhere::list_cached;
pub(super) use listed::list_own;
use lists::{PACKAGES_PER_PAGE, page_of, unusable};
pub(super) use lists::{find, list_packages, served};

use super::audit::audit_listed;
use super::setup;
use super::visit::Visit;

/// Number of packages that the page about a missing one suggests.
const SIMILAR_MAX: usize = 3;

pub(crate) async fn search(visit: Visit) -> Response {
    visit.answer(Box::pin(page(&visit)).await)
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    let typed = visit.parameter("q").unwrap_or_default();
    let text = limit_query(&typed);
    let order = SearchOrder::parse(&visit.parameter("sort").unwrap_or_default());
    let (format, words) = split_format(text);
    let (address, number) =
        (search_address(text, order), page_number(visit.uri.query(), PACKAGES_PER_PAGE));
    let mut query = with_mirrored(visit, &people::with_team_prefix(&words));
    query.order = order;
    let named = query.owners.clone();
    let mut found = page_of(visit, query, format, number).await?;
    let (closeness, owned) = (found.closeness, std::mem::take(&mut found.by_owner));
    let mut results = found.into_list(&address, number);
    let mut has_command = false;
    for package in results.exact_matches(text) {
        exact::complete(visit, package).await?;
        has_command = true;
    }
    // This comes last, because a card can be about another version than its row.
    audit_listed(visit, &mut results.packages, has_command).await;
    let mut owners = match (format, number) {
        (None, 1) => people::find(visit, &named, &owned)?,
        _ => Vec::new(),
    };
    if results.total == 0 {
        people::add_most_used(visit, &mut owners).await?;
    }
    let mut elsewhere = if number == 1 && !words.is_empty() {
        let is_found = !owners.is_empty() || has_name(&results, &words);
        elsewhere::find(visit, &words, format, is_found).await?
    } else {
        UpstreamMatches::default()
    };
    if number == 1 {
        elsewhere::add_cached(visit, &words, format, &results, &mut elsewhere).await?;
    }
    let unusable = if results.total == 0 && words.is_empty() {
        unusable(visit, format).await?
    } else {
        Vec::new()
    };
    let setup = if format.is_some() && words.is_empty() {
        setup::with_examples(visit).await
    } else {
        setup::of(visit)
    };
    let access = visit.app.cluster.access();
    let account = visit.signed_in().map(|visitor| &visitor.account);
    let teams: Vec<&TeamName> = account.map_or_else(Vec::new, |it| access.teams_of(it).collect());
    let page = SearchPage {
        query: text,
        order,
        results: &results,
        closeness,
        owners: &owners,
        teams: &teams,
        elsewhere: &elsewhere,
        unusable: &unusable,
        setup,
    };
    Ok(page.render(&Frame { search: text, here: &format!("{address}{number}"), ..visit.frame() }))
}

fn has_name(results: &PackageList, name: &str) -> bool {
    results.packages.iter().any(|it| it.is_called(name))
}

/// Returns a query that also finds mirrored crates, if the visitor can see them.
fn with_mirrored(visit: &Visit, text: &str) -> SearchQuery {
    let mut query = SearchQuery::parse(text);
    let shows_all_crates = visit.visibility().shows_all_crates();
    let mirrors = visit.app.mirrors.all().filter(|_| shows_all_crates);
    query.upstreams = mirrors.map(|mirror| mirror.name.clone()).collect();
    query
}

/// Lets the page about a missing package suggest others with a similar name, of all formats.
pub(super) async fn suggest_similar(visit: &Visit, name: &str) {
    let query = with_mirrored(visit, name);
    let looking = visit.read(move |app, visibility| {
        let mut found = list_packages(app, visibility, query.clone(), 0, SIMILAR_MAX)?;
        // Packages that only share a word with the name are not similar.
        if found.closeness == Closeness::SomeWords {
            found.packages.retain(|it| is_similar(&query, &it.name));
        }
        Ok(found.packages)
    });
    // Without them, the page is still useful.
    if let Ok(similar) = looking.await {
        visit.suggest(similar);
    }
}

fn is_similar(query: &SearchQuery, name: &str) -> bool {
    let texts =
        SearchedTexts { name: &searched_name(name), keywords: "", categories: "", description: "" };
    query.compare(&texts, Closeness::SimilarName).is_some()
}
