//! `GET /api/v1/crates?q=…`: the search of `cargo search`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{CratesIoCrate, PageMeta, SearchResults};
use cratekeeper_domain::{CrateName, SearchOrder, SearchQuery};
use cratekeeper_services::app::App;
use http::Uri;

use crate::cargo::crates::crates_io_crate;
use crate::error::ApiError;
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::crates::visible_listed;
use crate::request::paging::{PageParameters, window};
use crate::request::query::parameter;
use crate::request::read_blocking::{not_prepared, read_blocking};

#[derive(utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used; what is malformed is not refused")]
struct SearchParameters {
    /// Words in the name, keywords, categories or description. `-` and `_` are equal, case does not matter, and `parse` also finds `parser`.
    /// If few crates have all words, this also finds those with some of them. If none has, one typo in each word is tolerated. If there is
    /// still no result, this finds names with two typos. At most 8 words are used, with 64 characters each.
    ///
    /// The filters `owner:LOGIN`, `keyword:WORD` and `needs:CRATE` find crates that an account owns, that have a keyword, or whose newest
    /// version depends on a crate. Dev-dependencies do not count. All filters must match.
    q: Option<String>,
    /// `relevance`, `downloads` (most used first), `least-used`, `recent-updates` or `alphabetical`. Default: `relevance`, which also considers
    /// how many crates depend on a crate, and how often it was downloaded in the last 90 days. A crate whose name is the text always comes
    /// first.
    sort: Option<String>,
}

/// Search crates.
///
/// Used by `cargo search`. No search text is invalid.
#[utoipa::path(
    get, path = "/api/v1/crates", operation_id = "search_crates", tag = "crates",
    params(SearchParameters, PageParameters),
    responses(
        (status = 200, description = "The matching crates.", body = SearchResults),
        (status = 403, description = "The token does not allow reading."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn search(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    uri: Uri,
) -> Result<Json<SearchResults>, ApiError> {
    let text = parameter(uri.query(), "q").unwrap_or_default();
    let sort = parameter(uri.query(), "sort").unwrap_or_default();
    let (per_page, page) = window(uri.query());
    let visibility = visibility_for(&app, caller.as_ref());
    let results = read_blocking(&app, move |app| {
        let mut query = SearchQuery::parse(&separate_arguments(&text));
        query.order = SearchOrder::parse(&sort);
        query.downloads = app.downloads.recent();
        let found = app
            .cluster
            .read()
            .search(&query, (page - 1) * per_page, per_page, &visibility)?
            .ok_or_else(not_prepared)?;
        let mut crates = Vec::with_capacity(found.names.len());
        for name in &found.names {
            if let Some(listed) = visible_listed(app, &visibility, &CrateName::parse(name)?)? {
                crates.push(CratesIoCrate {
                    num_versions: listed.version_count,
                    ..crates_io_crate(app, &listed.summary)?
                });
            }
        }
        Ok(SearchResults { crates, meta: PageMeta { total: found.total } })
    });
    Ok(Json(results.await?))
}

/// Puts spaces between the arguments of `cargo search`, which joins them with `+`. A keyword such as `c++` stays as it is.
fn separate_arguments(text: &str) -> String {
    let mut letters = text.chars().peekable();
    let mut separated = String::with_capacity(text.len());
    while let Some(letter) = letters.next() {
        let joins = letter == '+' && letters.peek().is_some_and(|next| next.is_alphanumeric());
        separated.push(if joins { ' ' } else { letter });
    }
    separated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_work_next_to_other_arguments_of_cargo_search() {
        assert_eq!(separate_arguments("json+owner:alice"), "json owner:alice");
        assert_eq!(separate_arguments("keyword:c+++json"), "keyword:c++ json");
        assert_eq!(separate_arguments("json keyword:c++"), "json keyword:c++");
    }
}
