//! `/storage`: who uses the space, how fast it grows, and what the retention rules will remove.

mod figures;
mod growth;
mod leaving;
mod problems;
mod quota;
mod rules;
mod team;
#[cfg(test)]
mod tests;

use cratekeeper_api::{NO_TEAM, Usage, UsageLine};
use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Format, PackageId, format_size};
pub(crate) use figures::figures;
pub(crate) use leaving::{COMPUTING, releases, storage_tab};
pub use leaving::{LeavingPackage, LeavingPackages};
use maud::{Html, html};
pub use problems::StorageProblems;
pub use quota::QuotaUse;
pub use rules::RetentionOverview;
pub(crate) use rules::rule_list;
pub use team::TeamStorage;

use crate::addresses::{encode_value, package_page};
use crate::diff::fitting;
use crate::formats::{silent_tile, tile};
use crate::krate::table;
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::words::sentence;
use crate::{Frame, Neighbors};

/// Maximum size of the rows of one table.
const ROWS_BYTES_MAX: usize = 5_000;

#[derive(Debug)]
pub struct StoragePage {
    /// The page is only about this team, or about [`NO_TEAM`].
    pub team: Option<String>,
    /// The page is only about this format.
    pub format: Option<Format>,
    /// Its teams are those on this page.
    pub usage: Usage,
    pub team_pages: Neighbors,
    /// Set if the chosen team has a quota.
    pub quota: Option<QuotaUse>,
    pub leaving: LeavingPackages,
    pub retention: RetentionOverview,
}

/// Returns the address of the page about a team, a format, both or everything.
pub fn storage_address(team: Option<&str>, format: Option<Format>) -> String {
    match (team.map(encode_value), format.map(Format::word)) {
        (None, None) => "/storage".to_owned(),
        (Some(team), None) => format!("/storage?team={team}"),
        (None, Some(format)) => format!("/storage?format={format}"),
        (Some(team), Some(format)) => format!("/storage?team={team}&format={format}"),
    }
}

impl StoragePage {
    /// Numbers of teams, of large packages, and of those that lose versions, on one page.
    pub const TEAMS_MAX: usize = 12;
    pub const PACKAGES_MAX: usize = 10;
    pub const LEAVING_MAX: usize = 6;

    pub fn render(&self, frame: &Frame<'_>) -> String {
        let title = self.title();
        let content = html! {
            div.storage {
                h1 { (title) }
                p.lead { (self.lead(frame)) }
                @if let Some(quota) = &self.quota { (quota.warning(frame, false)) }
                @if !self.usage.known { @for note in &self.usage.notes { p.notice role="status" { (sentence(note)) } } }
                div.pile {
                    @if self.usage.known { (self.summary()) (self.teams()) }
                    (self.leaving.card())
                    @if self.usage.known { (self.packages()) (self.formats()) (self.mirrors()) }
                    (self.retention.card(frame))
                }
            }
        };
        frame.document(&title, &content)
    }

    fn title(&self) -> String {
        let noun = self.format.map(Format::noun);
        match (self.team.as_deref(), noun) {
            (None, None) => "Storage".to_owned(),
            (None, Some(noun)) => format!("Storage of {noun}s"),
            (Some(NO_TEAM), _) => {
                format!("Storage of {}s without a team", noun.unwrap_or("package"))
            }
            (Some(team), None) => format!("Storage of team {team}"),
            (Some(team), Some(noun)) => format!("Storage of team {team}: {noun}s"),
        }
    }

    fn lead(&self, frame: &Frame<'_>) -> Html {
        html! {
            @if frame.administers() { "Who uses the space, and what retention frees. " }
            @else { "The space of the packages that you can see, and what retention frees. " }
            @if self.team.is_some() || self.format.is_some() {
                "See " a href="/storage" { "all storage" }
                @if let Some(team) = self.team.as_ref().filter(|it| *it != NO_TEAM) { ", or " a href={ "/teams/" (team) } { "the team" } }
                "."
            }
        }
    }

    fn summary(&self) -> Html {
        let usage = &self.usage;
        html! {
            section.card {
                h2.hidden { "Total" }
                (figures(&usage.total, &usage.notes, self.retention.has_rules))
                @if let Some(quota) = &self.quota { (quota.outlook(usage.total.growth_bytes)) }
                (growth::chart(&usage.days, self.quota.as_ref().map(|it| it.quota_bytes)))
                @if let Some(store) = &usage.store {
                    p.footnote {
                        "These files need " (format_size(store.bytes)) " in the blob storage, where shared layers count once."
                    }
                }
            }
        }
    }

    fn teams(&self) -> Html {
        if self.team.is_some() {
            return Html::default();
        }
        let rows = self.usage.teams.iter().map(|line| {
            let address = storage_address(Some(&line.name), self.format);
            let name = html! { a.name href=(address) { @if line.name == NO_TEAM { "No team" } @else { (line.name) } } };
            let quota = QuotaUse::of(line).map(|quota| quota.bar());
            self.row(&name, &quota.unwrap_or_default(), line)
        });
        let pages = self.team_pages.render("Larger teams", "Smaller teams");
        self.card("Teams", ["Team", "Quota"], rows.collect(), &pages)
    }

    fn packages(&self) -> Html {
        let rows = self.usage.packages.iter().filter_map(|line| {
            let id = PackageId::parse(&line.name).ok()?;
            let address = match id.format() {
                Format::Crate => package_page(&id),
                _ => storage_tab(&id),
            };
            let name = html! {
                (tile(id.format()))
                span {
                    a.name href=(address) { (cut(id.name(), NAME_BYTES_MAX)) }
                    @if let (Some(team), None) = (&line.team, &self.team) { " " span.version { (team) } }
                }
            };
            Some(self.row(&name, &self.share(line), line))
        });
        let (fitting_rows, _) = fitting(rows.collect(), ROWS_BYTES_MAX);
        let more = html! {
            @if (fitting_rows.len() as u64) < self.usage.package_count {
                p.footnote { "These are the largest of " (grouped(self.usage.package_count)) ". Choose a team or a format to see others." }
            }
        };
        self.card("Largest packages", ["Package", "Share"], fitting_rows, &more)
    }

    fn formats(&self) -> Html {
        if self.format.is_some() {
            return Html::default();
        }
        let rows = self.usage.formats.iter().filter_map(|line| {
            let format = Format::ALL.into_iter().find(|it| it.word() == line.name)?;
            let address = storage_address(self.team.as_deref(), Some(format));
            let name =
                html! { (silent_tile(format)) a.name href=(address) { (format.noun()) "s" } };
            Some(self.row(&name, &self.share(line), line))
        });
        self.card("Formats", ["Format", "Share"], rows.collect(), &Html::default())
    }

    fn mirrors(&self) -> Html {
        let rows = self.usage.mirrors.iter().map(|line| {
            let name = html! { a.name href={ "/mirrors/" (line.name) } { (line.name) } };
            self.row(&name, &self.share(line), line)
        });
        let (fitting_rows, others) = fitting(rows.collect(), ROWS_BYTES_MAX / 2);
        let more = html! {
            p.footnote {
                "Copies of public packages count for no team, and retention rules do not apply to them."
                @if others > 0 { " " code { "cratekeeper usage" } " lists " (others) " more mirrors." }
            }
        };
        self.card("Mirrors", ["Mirror", "Share"], fitting_rows, &more)
    }

    /// Returns a table whose first two columns have these names. Empty without rows.
    fn card(&self, title: &str, first: [&str; 2], rows: Vec<Html>, footer: &Html) -> Html {
        let mut columns = Vec::from(first);
        columns.extend(["Size", "Last 30 days", "Unused for 90 days"]);
        columns.extend(self.retention.has_rules.then_some("Rules will free"));
        html! {
            @if !rows.is_empty() {
                section.card.sheet.sizes { h2 { (title) } (table(title, &columns, &html! { @for row in rows { (row) } })) (footer) }
            }
        }
    }

    fn row(&self, name: &Html, bar: &Html, line: &UsageLine) -> Html {
        let size =
            |bytes: Option<u64>| bytes.filter(|it| *it > 0).map(format_size).unwrap_or_default();
        html! {
            tr {
                th scope="row" { div { (name) } }
                td { (bar) }
                td { (format_size(line.bytes)) }
                td { @if line.growth_bytes != 0 { (figures::change(line.growth_bytes)) } }
                td { (size(line.unused_bytes)) }
                @if self.retention.has_rules { td { (size(line.freed_bytes)) } }
            }
        }
    }

    fn share(&self, line: &UsageLine) -> Html {
        let percent = quota::percent(line.bytes, self.usage.total.bytes);
        html! { div.portion { progress max="100" value=(percent) aria-hidden="true" {} span { (percent) "%" } } }
    }
}
