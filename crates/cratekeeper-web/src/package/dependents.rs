//! The dependents of a crate or a file package, as a page and as a file.

use std::collections::BTreeMap;

use axum::response::Response;
use cratekeeper_domain::{DependencyKind, Fit, Format, Owner, PackageId, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::SEARCH_RESULTS_MAX;
use cratekeeper_http::request::lookup::owners;
use cratekeeper_http::request::query::parameter;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_http::response::csv;
use cratekeeper_pages::{DependentRow, DependentsPage, PackageHead, Usage};
use cratekeeper_services::app::App;
use http::Uri;

use super::usage::{User, choices, counted, rows, users};
use crate::list_parts::part_that_fits;
use crate::visit::Visit;

/// With more dependents, the page does not say how many are behind, because it would have to read the requirements of all.
const COMPARED_MAX: usize = 1000;
/// Size of a row that is not read yet, if its texts are long.
const UNREAD_ROW_BYTES: usize = 1000;
/// The first line of the file, after the name of its first column.
const COLUMNS: &str = "version,description,requires,kind,uses,can use newest,owners,dependents\r\n";

/// What the page and the file read from.
struct Reader<'a> {
    app: &'a App,
    visibility: &'a Visibility,
    id: &'a PackageId,
}

pub(crate) async fn page(visit: &Visit, head: PackageHead) -> Result<String, ApiError> {
    let uri = visit.uri.clone();
    let reading = visit.read(move |app, visibility| {
        let reader = Reader { app, visibility, id: &head.id };
        let users = reader.users()?;
        let is_compared = users.len() <= COMPARED_MAX;
        let only_behind = is_compared && wants_only_behind(&uri);
        let (usage, to_ask, (rows, neighbors)) = if is_compared {
            let (mut rows, usage) = reader.read(users)?;
            let to_ask = to_ask(&rows);
            rows.retain(|row| row.fit.is_behind() || !only_behind);
            (usage, to_ask, part_that_fits(rows, &uri, DependentRow::bytes))
        } else {
            let usage = Usage::not_compared(counted(&users));
            let (part, neighbors) = part_that_fits(users, &uri, |_| UNREAD_ROW_BYTES);
            (usage, BTreeMap::new(), (reader.read(part)?.0, neighbors))
        };
        Ok(DependentsPage { head, usage, to_ask, rows, only_behind, neighbors })
    });
    Ok(reading.await?.render(&visit.frame()))
}

/// Returns all dependents as a table for spreadsheets.
pub(crate) async fn file(visit: &Visit, id: &PackageId) -> Result<Response, ApiError> {
    let package = id.clone();
    let only_behind = wants_only_behind(&visit.uri);
    let reading = visit.read(move |app, visibility| {
        let reader = Reader { app, visibility, id: &package };
        let mut users = reader.users()?;
        users.truncate(SEARCH_RESULTS_MAX);
        let rows = reader.read(users)?.0.into_iter();
        let wanted = rows.filter(|row| row.fit.is_behind() || !only_behind);
        Ok(wanted.map(line).collect::<String>())
    });
    let first = match id.format() {
        Format::Crate => "crate",
        _ => "package",
    };
    let name = id.name().trim_start_matches('@');
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
    let table = format!("{first},{COLUMNS}{}", reading.await?);
    Ok(csv::file(&format!("dependents-of-{name}"), table))
}

fn wants_only_behind(uri: &Uri) -> bool {
    parameter(uri.query(), "show").as_deref() == Some("behind")
}

impl Reader<'_> {
    /// Unlike a card, this page waits until the node has read all packages.
    fn users(&self) -> Result<Vec<User>, ApiError> {
        if self.id.format() != Format::Crate {
            self.app.listings.known_needs.catch_up(&self.app.cluster)?;
        }
        users(self.app, self.visibility, self.id)?.ok_or_else(not_prepared)
    }

    fn read(&self, users: Vec<User>) -> Result<(Vec<DependentRow>, Usage), ApiError> {
        let mut choices = choices(self.app, self.visibility, self.id)?;
        let mut rows = rows(self.app, self.id, users, &mut choices)?;
        for row in rows.iter_mut().filter(|it| it.id.format() != Format::Crate) {
            let found = owners(self.app, self.visibility, &row.id)?;
            row.owners.extend(found.unwrap_or_default());
        }
        let usage = Usage::of(&rows, choices.newest());
        Ok((rows, usage))
    }
}

/// Counts for each owner the dependents that are behind.
fn to_ask(rows: &[DependentRow]) -> BTreeMap<Owner, usize> {
    let is_asked = |row: &&DependentRow| row.fit.is_behind() && row.kind != DependencyKind::Dev;
    let mut counts = BTreeMap::new();
    for owner in rows.iter().filter(is_asked).flat_map(|row| &row.owners) {
        *counts.entry(owner.clone()).or_default() += 1;
    }
    counts
}

fn line(row: DependentRow) -> String {
    let owners: Vec<String> = row.owners.iter().map(ToString::to_string).collect();
    let (uses, can_use_newest) = match &row.fit {
        Fit::Newest(line) => (line.as_str(), "yes"),
        Fit::Later(line) => (line.as_str(), "later"),
        Fit::Older(line) => (line.as_str(), "no"),
        Fit::Nothing => ("", "no"),
        Fit::Unknown => ("", "unknown"),
    };
    csv::row([
        // The name `@acme/ui` alone would look like a formula, and get an apostrophe.
        row.id.as_str(),
        &row.version,
        &row.description,
        &row.requirement,
        row.kind.as_str(),
        uses,
        can_use_newest,
        &owners.join(" "),
        &row.dependents.map(|it| it.to_string()).unwrap_or_default(),
    ])
}
