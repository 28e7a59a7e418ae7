//! `/mirrors` and `/mirrors/{upstream}`: collects the answers about mirrors from the functions of the API, which decide who sees what.

mod cached;
mod refusals;
mod rules;
mod upstreams;

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::get;
use cached::used_last;
pub(super) use cached::used_last_in;
use cratekeeper_domain::Format;
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_pages::{MirrorsOverview, MirrorsPage, MirrorsTab, Neighbors, mirrors_address};
use cratekeeper_services::app::App;
pub(super) use refusals::stored_versions;
pub(crate) use rules::RuleAuthors;

use super::PageState;
use super::list_parts::part_at;
use super::public_package::sees_names;
use super::visit::Visit;

/// Numbers of refusals, cached packages and rules on the overview, and on a page of their tabs.
const REFUSALS_MAX: [usize; 2] = [4, 15];
const CACHED_MAX: [usize; 2] = [6, 40];
const RULES_MAX: [usize; 2] = [8, 25];

pub(super) fn routes() -> Router<Arc<PageState>> {
    Router::new()
        .route("/mirrors", get(show))
        .route("/mirrors/{upstream}", get(show))
        .route("/policy", get(lead_to_rules))
        .route("/upstream", get(lead_to_all))
        .route("/upstream/{upstream}", get(lead_to_one))
}

async fn show(visit: Visit, upstream: Option<Path<String>>) -> Response {
    visit.answer(Box::pin(page(&visit, upstream.as_deref().map(String::as_str))).await)
}

/// `/upstream`. People get there when they shorten the address of a public package.
async fn lead_to_all(visit: Visit) -> Response {
    visit.respond(see_other(&mirrors_address(None)))
}

/// `/upstream/{upstream}`.
async fn lead_to_one(visit: Visit, Path(upstream): Path<String>) -> Response {
    visit.respond(match format_of(&visit.app, &upstream) {
        Some(_) => see_other(&mirrors_address(Some(&upstream))),
        None => Err(no_such_upstream()),
    })
}

/// `/policy`.
async fn lead_to_rules(visit: Visit) -> Response {
    visit.respond(see_other("/mirrors?tab=rules"))
}

async fn page(visit: &Visit, upstream: Option<&str>) -> Result<String, ApiError> {
    let sees_details = sees_names(visit);
    let upstreams = upstreams::list(&visit.app, sees_details);
    let named = |name| upstreams.iter().find(|it| it.status.name == name).cloned();
    let chosen = upstream.map(|name| named(name).ok_or_else(no_such_upstream));

    let page = MirrorsPage {
        chosen: chosen.transpose()?,
        tab: tab(visit, upstream).await?,
        upstreams,
        sees_details,
    };
    Ok(page.render(&visit.frame()))
}

async fn tab(visit: &Visit, upstream: Option<&str>) -> Result<MirrorsTab, ApiError> {
    let address = mirrors_address(upstream);
    let part = |address: String, rows_max: [usize; 2]| Part {
        address: address + "&page=",
        number: visit.parameter("page").unwrap_or_default(),
        rows_max: rows_max[1],
    };

    Ok(match visit.parameter("tab").as_deref() {
        Some("refusals") => {
            let part = part(address + "?tab=refusals", REFUSALS_MAX);
            let (refusals, neighbors) = refusals::list(visit, upstream, &part).await?;
            MirrorsTab::Refusals(refusals, neighbors)
        }
        Some("cached") => {
            let mut cached = cached::search(visit, upstream).await?;
            let part = part(cached.address(&address, cached.is_by_size), CACHED_MAX);
            let (rows, neighbors) = part.of(cached.rows);
            cached.rows = rows;
            MirrorsTab::Cached(cached, neighbors)
        }
        Some("rules") => {
            let part = part(address + "?tab=rules", RULES_MAX);
            let (rules, neighbors) = rules::list(visit, upstream, part).await?;
            MirrorsTab::Rules(rules, neighbors)
        }
        _ => {
            let first_refusals = Part::first(REFUSALS_MAX[0]);
            let (refusals, cached, downloads, rules) = tokio::join!(
                refusals::list(visit, upstream, &first_refusals),
                used_last(visit, upstream, CACHED_MAX[0]),
                upstreams::downloads(visit, upstream),
                rules::list(visit, upstream, Part::first(RULES_MAX[0])),
            );
            MirrorsTab::Overview(Box::new(MirrorsOverview {
                refusals: refusals?.0,
                cached: cached?,
                downloads,
                rules: rules?.0,
            }))
        }
    })
}

/// The part of a long list that a page shows.
struct Part {
    /// Address of every part, without its number.
    address: String,
    number: String,
    rows_max: usize,
}

impl Part {
    fn first(rows_max: usize) -> Part {
        Part { address: String::new(), number: String::new(), rows_max }
    }

    fn of<T>(&self, all: Vec<T>) -> (Vec<T>, Neighbors) {
        part_at(all, &self.address, &self.number, self.rows_max)
    }
}

/// Returns `None` if the registry has no such upstream.
fn format_of(app: &App, upstream: &str) -> Option<Format> {
    let public = app.mirrors.public_named(upstream);
    let of_crates = app.mirrors.get(upstream).map(|_| Format::Crate);
    public.map(|mirror| mirror.upstream.format()).or(of_crates)
}

fn no_such_upstream() -> ApiError {
    ApiError::missing("this registry has no such upstream. The page Mirrors lists all of them")
}
