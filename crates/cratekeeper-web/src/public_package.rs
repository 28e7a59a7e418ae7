//! `/upstream/{upstream}/{name}`: the pages of a mirrored crate or a public package. Viewing them is not a use, and fetches no tarball.
//!
//! `crate_listing` and `package_listing` each produce a [`Listing`], from which the tabs take their data. The HTML is in the module
//! `public_package` of `cratekeeper-pages`.

mod crate_listing;
mod dependents;
pub(super) mod diff;
pub(super) mod listing;
mod overview;
mod package_listing;
mod users;

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{MirroredId, MirroredPage, MirroredRow, MirroredTab, Neighbors};
use listing::{Listing, rows_max};
use serde::Deserialize;
pub(super) use users::sees_names;

use super::list_parts::part_at;
use super::search::suggest_similar;
use super::visit::Visit;

/// Number of files on a page.
const FILES_MAX: usize = 30;

#[derive(Deserialize)]
pub(super) struct PublicPath {
    upstream: String,
    /// As in `/upstream/npm/@types/node`.
    scope: Option<String>,
    name: String,
    /// As in `/upstream/hub/library/nginx`, and in Go modules.
    rest: Option<String>,
}

pub(super) async fn show(visit: Visit, Path(path): Path<PublicPath>) -> Response {
    let name = match (path.scope, path.rest) {
        (Some(scope), _) => format!("@{scope}/{}", path.name),
        (None, Some(rest)) => format!("{}/{rest}", path.name),
        (None, None) => path.name,
    };
    let upstream = path.upstream;

    let page = Box::pin(page(&visit, &upstream, &name)).await;
    let is_crate = visit.app.mirrors.public_named(&upstream).is_none();
    if is_crate && page.as_ref().is_err_and(ApiError::is_missing) {
        suggest_similar(&visit, &name).await;
    }
    visit.answer(page)
}

async fn page(visit: &Visit, upstream: &str, name: &str) -> Result<String, ApiError> {
    let typed = visit.parameter("version").unwrap_or_default();
    let asked = Some(typed.trim().to_owned()).filter(|it| !it.is_empty());
    let for_users = visit.parameter("tab").as_deref() == Some("users") && sees_names(visit);
    let listing = match visit.app.mirrors.public_named(upstream) {
        Some(mirror) => {
            package_listing::listing(visit, mirror, name, asked.clone(), for_users).await?
        }
        None => crate_listing::listing(visit, upstream, name, asked.clone()).await?,
    };
    let head = listing.head();

    let tab = match (visit.parameter("tab").as_deref(), &listing.id) {
        (Some("versions"), _) => {
            let (rows, neighbors) = part(visit, &listing, "versions", |_| true);
            MirroredTab::Versions { rows, neighbors }
        }
        (Some("files"), _) if head.has_files() => {
            let address = head.files_address() + "&page=";
            let number = visit.parameter("page").unwrap_or_default();
            let (rows, neighbors) = part_at(listing.files, &address, &number, FILES_MAX);
            MirroredTab::Files { rows, neighbors }
        }
        _ if for_users => {
            // The records have the spelling of the upstream.
            let shown = asked.as_ref().and(listing.shown.as_ref());
            let only = shown.map(|row| row.version.clone()).or(asked);
            MirroredTab::Users(users::list(visit, &listing, only).await)
        }
        (Some("users"), _) => {
            let (rows, neighbors) = part(visit, &listing, "users", |row| row.in_use);
            MirroredTab::UsedVersions { rows, neighbors }
        }
        (Some("dependents"), MirroredId::Crate(krate)) => {
            dependents::list(visit, krate, &listing).await?
        }
        _ => {
            return Ok(overview::page(visit, listing, head, asked).await);
        }
    };
    Ok(MirroredPage { head, tab }.render(&visit.frame()))
}

/// Returns the part of the wanted versions that the address selects.
fn part(
    visit: &Visit,
    listing: &Listing,
    tab: &str,
    is_wanted: fn(&MirroredRow) -> bool,
) -> (Vec<MirroredRow>, Neighbors) {
    let all: Vec<&MirroredRow> = listing.rows.iter().filter(|it| is_wanted(it)).collect();
    let rows_max = rows_max(all.iter().map(|row| row.version.as_str()));
    let address = format!("/upstream/{}?tab={tab}&page=", listing.id);
    let number = visit.parameter("page").unwrap_or_default();
    let (rows, neighbors) = part_at(all, &address, &number, rows_max);
    let rows = rows
        .into_iter()
        .map(|row| MirroredRow { previous: listing.previous(row, |_| true), ..row.clone() });
    (rows.collect(), neighbors)
}
