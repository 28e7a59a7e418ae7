//! `/crates/{name}/downloads`: the downloads of the last 90 days by version. If a crate needs a token, its owners see who uses which version.

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Login, Mark};
use maud::{Html, html};

use super::table;
use crate::addresses::account;
use crate::moment::day_of;
use crate::package::{PackageHead, PackageTab, nothing, version_with_state};
use crate::{DownloadCount, DownloadsChart, Frame, Neighbors};

/// Number of accounts that are visible before the visitor opens the list.
const ACCOUNTS_FIRST: usize = 5;

#[derive(Debug)]
pub struct CrateDownloadsPage {
    pub head: PackageHead,
    pub recent: DownloadCount,
    /// Those of pipelines.
    pub by_pipelines: u64,
    pub chart: DownloadsChart,
    /// Highest version first.
    pub versions: Vec<DownloadedVersion>,
    pub neighbors: Neighbors,
    pub accounts: KnownAccounts,
}

/// Whether the page names accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownAccounts {
    Shown,
    /// Only those who manage the crate may see them.
    Hidden,
    /// Everyone can read the crate, often without a token.
    NotRecorded,
}

/// A version with downloads in the last 90 days.
#[derive(Debug)]
pub struct DownloadedVersion {
    pub version: String,
    pub mark: Mark,
    pub count: u64,
    /// Those of pipelines.
    pub by_pipelines: u64,
    /// Beginning of the day of the last download.
    pub last_ms: u64,
    /// Who has downloaded it, and the beginning of the day on which each account last did. The latest comes first.
    pub accounts: Vec<(Login, u64)>,
    /// Downloads by accounts that are not in this list, because there are too many, or because they were not recorded.
    pub by_others: u64,
}

impl CrateDownloadsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let name = self.head.id.name();
        let none = html! {
            @if self.recent.lacks_some { p { "No downloads are known, but some from the last 90 days may be missing." } }
            @else { p { "No one has downloaded " (name) " in the last 90 days." } }
        };
        let body = html! {
            @if self.versions.is_empty() { (nothing(&none)) }
            @else {
                div.pile {
                    section.card {
                        h2 { (self.recent.recent_in_words()) }
                        @if self.by_pipelines > 0 { p.muted { "Pipelines made " (grouped(self.by_pipelines)) " of them." } }
                        (self.chart.render())
                    }
                    div.card.sheet {
                        div.toolbar { h2 { "By version" } a href={ "/crates/" (name) "/downloads.csv" } { "Download each day as CSV" } }
                        (self.table(frame.now_ms))
                    }
                }
                (self.neighbors.render("Newer versions", "Older versions"))
                (self.explain_accounts())
            }
        };
        self.head.document(frame, PackageTab::Downloads, &body)
    }

    fn table(&self, now_ms: u64) -> Html {
        let mut columns = vec!["Version", "Downloads", "By pipelines", "Last download"];
        if self.accounts == KnownAccounts::Shown {
            columns.push("Last downloaded by");
        }
        let rows = html! { @for version in &self.versions { (self.row(version, now_ms)) } };
        table("Downloads by version", &columns, &rows)
    }

    fn row(&self, row: &DownloadedVersion, now_ms: u64) -> Html {
        html! {
            tr {
                th scope="row" { (version_with_state(&self.head, &row.version, row.mark)) }
                td data-column="Downloads" { (grouped(row.count)) }
                td data-column="By pipelines" { @if row.by_pipelines > 0 { (grouped(row.by_pipelines)) } }
                td data-column="Last" { (day_of(now_ms, row.last_ms)) }
                @if self.accounts == KnownAccounts::Shown { td { (accounts(row, now_ms)) } }
            }
        }
    }

    fn explain_accounts(&self) -> Html {
        html! {
            @match self.accounts {
                KnownAccounts::Shown => p.footnote { "Only owners and administrators see accounts. The registry keeps them for 90 days." },
                KnownAccounts::NotRecorded if self.head.manages => p.footnote {
                    "Everyone can read this crate, so the registry does not record who downloads it."
                },
                KnownAccounts::NotRecorded | KnownAccounts::Hidden => {}
            }
        }
    }
}

/// Names accounts with the day of their last download: `alice (today), bob (Nov 3, 2026)`. The list is closed after the first ones.
fn accounts(row: &DownloadedVersion, now_ms: u64) -> Html {
    let (first, others) = row.accounts.split_at(row.accounts.len().min(ACCOUNTS_FIRST));
    let list = |accounts: &[(Login, u64)]| {
        html! {
            @for (place, (login, last_ms)) in accounts.iter().enumerate() {
                @if place > 0 { ", " }
                (account(login.as_str())) " (" (day_of(now_ms, *last_ms)) ")"
            }
        }
    };
    html! {
        (list(first))
        @if !others.is_empty() { details { summary { (others.len()) " more" } (list(others)) } }
        @if row.by_others > 0 { div.muted { "Other accounts: " (grouped(row.by_others)) } }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::limits::DAY_MS;

    use super::super::samples::{head, login};
    use super::*;
    use crate::DownloadsLayer;

    const NOW_MS: u64 = Frame::EXAMPLE.now_ms;

    fn render(accounts: KnownAccounts, manages: bool) -> String {
        let users = (0..7).map(|number| (login(&format!("user-{number}")), NOW_MS - DAY_MS));
        let page = CrateDownloadsPage {
            head: PackageHead { manages, ..head() },
            recent: DownloadCount { known: 1204, lacks_some: true },
            by_pipelines: 1100,
            chart: DownloadsChart {
                today_ms: NOW_MS,
                layers: vec![DownloadsLayer {
                    name: "1.2.0".to_owned(),
                    is_rest: false,
                    days: vec![1204],
                }],
            },
            versions: vec![DownloadedVersion {
                version: "1.2.0".to_owned(),
                mark: Mark::Usable,
                count: 1204,
                by_pipelines: 1100,
                last_ms: NOW_MS,
                accounts: users.collect(),
                by_others: 1190,
            }],
            neighbors: Neighbors::default(),
            accounts,
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn owners_see_who_uses_which_version() {
        let text = render(KnownAccounts::Shown, true);
        for part in [
            "<h2>1,204+ downloads in 90 days</h2>",
            "Pipelines made 1,100 of them.",
            r#"<td data-column="Last">today</td>"#,
            r#"<a href="/users/user-0">user-0</a> (Nov 20, 2026), <a href="/users/user-1">"#,
            "<summary>2 more</summary>",
            "Other accounts: 1,190<",
            r#"href="/crates/anvils/downloads.csv""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn a_crate_is_only_unused_if_no_record_is_missing() {
        for (lacks_some, expected) in [(true, "may be missing"), (false, "No one has downloaded")] {
            let page = CrateDownloadsPage {
                head: head(),
                recent: DownloadCount { known: 0, lacks_some },
                by_pipelines: 0,
                chart: DownloadsChart::default(),
                versions: Vec::new(),
                neighbors: Neighbors::default(),
                accounts: KnownAccounts::Hidden,
            };
            let text = page.render(&Frame::EXAMPLE);
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn others_see_only_numbers() {
        for (accounts, manages) in [
            (KnownAccounts::Hidden, false),
            (KnownAccounts::NotRecorded, false),
            (KnownAccounts::NotRecorded, true),
        ] {
            let text = render(accounts, manages);
            assert!(!text.contains("user-") && text.contains("1,204"), "{text}");
            assert_eq!(text.contains("does not record who"), manages);
        }
    }
}
