//! `/crates/{name}/downloads`, as a page and as a file.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;

use axum::extract::Path;
use axum::response::Response;
use cratekeeper_cluster::{CrateSummary, VersionSummary};
use cratekeeper_domain::Login;
use cratekeeper_downloads::{AccountDownloads, Accounts, PackageDownloads};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::read_access;
use cratekeeper_http::response::csv;
use cratekeeper_pages::{CrateDownloadsPage, DownloadCount, DownloadedVersion, KnownAccounts};
use cratekeeper_services::app::{App, ReadAccess};

use super::{OpenCrate, find, mark_of};
use crate::downloads::{begin_ms, chart};
use crate::list_parts::part_that_fits;
use crate::visit::Visit;

/// Maximum number of accounts that the page names for each version. Thousands of pipelines can use the same one.
const ACCOUNTS_MAX: usize = 100;

pub(super) async fn show(visit: Visit, Path(name): Path<String>) -> Response {
    visit.answer(page(&visit, &name).await)
}

pub(super) async fn download(visit: Visit, Path(name): Path<String>) -> Response {
    visit.respond(file(&visit, &name).await)
}

async fn page(visit: &Visit, name: &str) -> Result<String, ApiError> {
    let OpenCrate { krate, head, .. } = OpenCrate::load(visit, name, None).await?;
    let known = known_accounts(&visit.app, &krate, head.manages);
    let id = krate.name.id();
    let reading = visit.read(move |app, _| {
        let downloads = app.downloads.of(&id);
        let shown = (known == KnownAccounts::Shown).then(|| app.downloads.accounts_of(&id));
        Ok((downloads, shown.unwrap_or_default()))
    });
    let (downloads, accounts) = reading.await?;
    let all = rows(&krate.versions, &downloads, &accounts);
    let (versions, neighbors) = part_that_fits(all, &visit.uri, row_bytes);
    let recent = downloads.recent();
    let page = CrateDownloadsPage {
        head,
        recent: DownloadCount { known: recent.all, lacks_some: downloads.lacks_some },
        by_pipelines: recent.by_jobs,
        chart: chart(&downloads),
        versions,
        neighbors,
        accounts: known,
    };
    Ok(page.render(&visit.frame()))
}

fn known_accounts(app: &App, krate: &CrateSummary, manages: bool) -> KnownAccounts {
    match read_access(app, &krate.name.id()) {
        ReadAccess::Public => KnownAccounts::NotRecorded,
        ReadAccess::Authenticated if manages => KnownAccounts::Shown,
        ReadAccess::Authenticated => KnownAccounts::Hidden,
    }
}

/// Returns the versions with downloads in the last 90 days, highest first.
fn rows(
    versions: &[VersionSummary],
    downloads: &PackageDownloads,
    accounts: &Accounts,
) -> Vec<DownloadedVersion> {
    let mut rows = Vec::with_capacity(downloads.versions.len());
    for (text, days) in &downloads.versions {
        let Some((version, (last, _))) = find(versions, text).zip(days.last_key_value()) else {
            continue;
        };
        let count = downloads.recent_of(text);
        let (users, by_others) = latest(accounts.get(text), count.all);
        let row = DownloadedVersion {
            version: version.version.to_string(),
            mark: mark_of(version),
            count: count.all,
            by_pipelines: count.by_jobs,
            last_ms: begin_ms(*last),
            accounts: users,
            by_others,
        };
        rows.push((&version.version, row));
    }
    rows.sort_by_key(|(version, _)| Reverse(*version));
    rows.into_iter().map(|(_, row)| row).collect()
}

/// Returns about twice the size of a row, because the chart needs half of the page.
fn row_bytes(row: &DownloadedVersion) -> usize {
    let logins = row.accounts.iter().map(|(login, _)| login.as_str().len());
    2 * (300 + 2 * row.version.len() + logins.map(|bytes| 40 + 2 * bytes).sum::<usize>())
}

/// Returns the accounts with the latest downloads, each with the beginning of that day. Then follows how many of `all` downloads others made.
fn latest(
    accounts: Option<&BTreeMap<Login, AccountDownloads>>,
    all: u64,
) -> (Vec<(Login, u64)>, u64) {
    let mut accounts: Vec<_> = accounts.into_iter().flatten().collect();
    accounts.sort_by_key(|(_, account)| Reverse(account.last));
    accounts.truncate(ACCOUNTS_MAX);
    let known: u64 = accounts.iter().map(|(_, account)| account.count).sum();
    let accounts = accounts.into_iter();
    let accounts = accounts.map(|(login, account)| (login.clone(), begin_ms(account.last)));
    (accounts.collect(), all.saturating_sub(known))
}

/// Returns the downloads of each day and version as a table for spreadsheets, oldest first.
async fn file(visit: &Visit, name: &str) -> Result<Response, ApiError> {
    let OpenCrate { krate, .. } = OpenCrate::load(visit, name, None).await?;
    let id = krate.name.id();
    let downloads = visit.read(move |app, _| Ok(app.downloads.of(&id))).await?;
    let versions = downloads.versions.iter();
    let mut counts: Vec<_> = versions
        .flat_map(|(version, days)| days.iter().map(move |(day, count)| (day, version, count)))
        .collect();
    counts.sort_by_key(|(day, _, _)| **day);
    let mut rows = "day,version,downloads,by pipelines\r\n".to_owned();
    for (day, version, count) in counts {
        // Numbers need no quotes, and no version is a formula.
        let _ = write!(rows, "{day},{version},{},{}\r\n", count.all, count.by_jobs);
    }
    Ok(csv::file(&format!("downloads-of-{}", krate.name), rows))
}

#[cfg(test)]
mod tests {
    use time::macros::date;

    use super::*;

    #[test]
    fn the_page_stays_small_with_thousands_of_accounts() {
        let accounts = (0..3000).map(|number| {
            let login = Login::parse(&format!("ci-{number:04}")).expect("a login");
            // The last one has come back today.
            let last = if number == 2999 { date!(2026 - 11 - 21) } else { date!(2026 - 11 - 20) };
            (login, AccountDownloads { last, count: 2 })
        });
        let (shown, by_others) = latest(Some(&accounts.collect()), 6010);
        assert_eq!((shown.len(), by_others), (ACCOUNTS_MAX, 5810));
        assert_eq!(shown[0].0.as_str(), "ci-2999");
    }
}
