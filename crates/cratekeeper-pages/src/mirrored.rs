//! `/upstream/{upstream}/{name}`: a mirrored crate, with the verdict on each version, and who uses it.

use cratekeeper_domain::{Login, UpstreamCrateId, UpstreamName, Verdict, Version};
use maud::{Markup, PreEscaped, html};

use crate::addresses::account;
use crate::diff::{changes_button, changes_link};
use crate::krate::{dependents_table, table};
use crate::moment::{ago, until};
use crate::setup::copyable;
use crate::words::{counted, plural};
use crate::{DependentRow, Frame, Neighbors, Readme};

/// Maximum number of users that are listed. `cratekeeper upstream users` shows all of them.
const LOGINS_MAX: usize = 20;

#[derive(Debug)]
pub struct MirroredCratePage<'a> {
    pub krate: UpstreamCrateId,
    /// As the upstream spells it.
    pub name: String,
    /// True if the policy keeps clients away from the whole crate.
    pub is_private: bool,
    pub is_on_crates_io: bool,
    /// Newest version that new builds can use.
    pub newest: Option<Version>,
    /// When the upstream published it.
    pub published_at_ms: Option<u64>,
    /// The last version before it that builds here have used, or else the one before it.
    pub previous: Option<Version>,
    /// The highest version, if new builds cannot use it.
    pub held_back: Option<MirroredRow>,
    pub versions: usize,
    pub tab: MirroredTab<'a>,
}

#[derive(Debug)]
pub enum MirroredTab<'a> {
    /// What the mirror has stored.
    Overview(Option<MirroredPackage<'a>>),
    Versions {
        /// Highest version first.
        rows: Vec<MirroredRow>,
        neighbors: Neighbors,
        /// True if the visitor may know who uses the crate.
        shows_logins: bool,
    },
    /// Own crates that need it.
    Dependents {
        rows: Vec<DependentRow>,
        neighbors: Neighbors,
    },
}

/// The pages of a mirrored crate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MirroredPart {
    Readme,
    Versions,
    Dependents,
}

/// The newest version whose tarball is stored.
#[derive(Debug)]
pub struct MirroredPackage<'a> {
    pub version: Version,
    pub readme: &'a Readme,
    pub repository: Option<&'a str>,
    pub documentation: Option<&'a str>,
    pub description: Option<&'a str>,
    pub license: Option<&'a str>,
}

#[derive(Debug)]
pub struct MirroredRow {
    pub version: Version,
    pub published_at_ms: Option<u64>,
    /// Empty if the manifest names none. `None` before the first download.
    pub license: Option<String>,
    /// The upstream yanked the version.
    pub yanked: bool,
    pub verdict: Verdict,
    /// The version with which this one can be compared.
    pub previous: Option<Version>,
    /// Accounts that have downloaded the version.
    pub logins: Vec<Login>,
    /// True if clients without a token have downloaded it, too.
    pub anonymous: bool,
}

/// The command that adds a mirrored crate to a project. cargo needs no registry for crates.io.
pub(crate) fn add_mirrored(name: &str, upstream: &UpstreamName) -> Markup {
    let registry = match upstream.as_str() {
        "crates-io" => String::new(),
        other => format!("--registry {other} "),
    };
    copyable(
        "Add to your project",
        &format!("cargo add {registry}{name}"),
    )
}

/// Links to the pages of a mirrored crate with so many versions.
pub(crate) fn tabs(krate: &UpstreamCrateId, versions: usize, shown: MirroredPart) -> Markup {
    let overview = format!("/upstream/{krate}");
    let current = |part| (part == shown).then_some("page");
    html! {
        nav.tabs aria-label="Crate" {
            a href=(overview) aria-current=[current(MirroredPart::Readme)] { "Readme" }
            a href={ (overview) "?page=1" } aria-current=[current(MirroredPart::Versions)] {
                "Versions " span.count { (versions) }
            }
            a href={ (overview) "?tab=dependents" } aria-current=[current(MirroredPart::Dependents)] { "Dependents" }
        }
    }
}

impl MirroredTab<'_> {
    fn part(&self) -> MirroredPart {
        match self {
            MirroredTab::Overview(_) => MirroredPart::Readme,
            MirroredTab::Versions { .. } => MirroredPart::Versions,
            MirroredTab::Dependents { .. } => MirroredPart::Dependents,
        }
    }
}

impl MirroredCratePage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let upstream = self.krate.upstream();
        let content = html! {
            div.head {
                h1 {
                    (self.name)
                    @if let Some(newest) = &self.newest { " " span.version { (newest) } }
                }
                @if let MirroredTab::Overview(Some(MirroredPackage { description: Some(description), .. })) = &self.tab {
                    p.lead { (description) }
                }
                p.glance {
                    @if let Some(time_ms) = self.published_at_ms { span { strong { (ago(frame.now_ms, time_ms)) } } " " }
                    span { "mirrored from " (upstream) }
                }
                (self.notices(frame.now_ms))
                @if let (Some(newest), Some(previous), false) = (&self.newest, &self.previous, self.is_private) {
                    nav.actions aria-label="Links" { (changes_button(&self.address(), previous, newest)) }
                }
            }
            (tabs(&self.krate, self.versions, self.tab.part()))
            @match &self.tab {
                MirroredTab::Overview(package) => (self.overview(package.as_ref())),
                MirroredTab::Versions { rows, neighbors, shows_logins } => {
                    (self.versions(rows, *shows_logins, frame.now_ms))
                    (neighbors.render("Newer versions", "Older versions"))
                    p.muted { "New builds avoid hidden versions. Denied versions cannot be downloaded." }
                }
                MirroredTab::Dependents { rows, neighbors } => {
                    (self.dependents(rows))
                    (neighbors.render("Previous", "Next"))
                }
            }
        };
        frame.document(&format!("{} from {upstream}", self.name), &content)
    }

    /// Address of the pages that compare versions.
    fn address(&self) -> String {
        format!("/upstream/{}/diff", self.krate)
    }

    fn notices(&self, now_ms: u64) -> Markup {
        html! {
            @if self.is_private {
                p.notice.bad { "This name is private here, so no one can use the crate of " (self.krate.upstream()) "." }
            } @else if let Some(row) = &self.held_back {
                p.notice { "New builds cannot use version " (row.version) ": " (status(row, now_ms)) "." }
            }
        }
    }

    fn versions(&self, rows: &[MirroredRow], shows_logins: bool, now_ms: u64) -> Markup {
        let columns = [
            "Version",
            "Published",
            "License",
            "Status",
            "Used by",
            "Changes",
        ];
        let rows = html! {
            @for row in rows {
                tr {
                    th scope="row" { (row.version) }
                    td { @if let Some(time_ms) = row.published_at_ms { (ago(now_ms, time_ms)) } }
                    td {
                        @match row.license.as_deref() {
                            None => {}
                            Some("") => "none",
                            Some(license) => (license),
                        }
                    }
                    td { (status(row, now_ms)) }
                    td { (users(row, shows_logins)) }
                    td data-column="Changes" { @if let Some(previous) = &row.previous { (changes_link(&self.address(), previous, &row.version)) } }
                }
            }
        };
        table("Versions", &columns, &rows)
    }

    fn dependents(&self, rows: &[DependentRow]) -> Markup {
        let title = format!("Crates that depend on {}", self.name);
        html! {
            @if rows.is_empty() { p { "No crate of this registry depends on " (self.name) "." } }
            @else { (dependents_table(&title, rows)) }
            p.muted { "This list is about the newest version of each crate, without development dependencies." }
        }
    }

    fn overview(&self, package: Option<&MirroredPackage<'_>>) -> Markup {
        let on_crates_io = |page: &str| {
            self.is_on_crates_io
                .then(|| format!("{page}/{}", self.name))
        };
        let documentation = package.and_then(|package| package.documentation.map(str::to_owned));
        html! {
            div.krate {
                @if self.newest.is_some() && !self.is_private {
                    section.install aria-label="Installation" { (add_mirrored(&self.name, self.krate.upstream())) }
                }
                article.readme {
                    @match package.map(|package| package.readme) {
                        Some(Readme::Html(html)) => { (PreEscaped(&**html)) }
                        Some(Readme::Missing) => { p.muted { "This crate has no readme." } }
                        Some(Readme::Later) => { p.muted { "The readme is not ready yet. Reload this page in a moment." } }
                        None => { p.muted { "The readme appears after the first download." } }
                    }
                }
                aside.side aria-label="Facts" {
                    dl.facts {
                        (link("Page on crates.io", on_crates_io("https://crates.io/crates")))
                        (link("Documentation", documentation.or_else(|| on_crates_io("https://docs.rs"))))
                        (link("Repository", package.and_then(|package| package.repository.map(str::to_owned))))
                        @if let Some(package) = package {
                            @if let Some(license) = package.license { div { dt { "License" } dd { (license) } } }
                            @if self.newest.as_ref() != Some(&package.version) {
                                div { dt { "Version of the readme" } dd { (package.version) } }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn link(name: &str, address: Option<String>) -> Markup {
    html! {
        @if let Some(address) = address.filter(|address| address.starts_with("http")) {
            div { dt { (name) } dd { a href=(address) rel="nofollow noopener" { (address.split_once("://").map_or("", |(_scheme, rest)| rest)) } } }
        }
    }
}

fn users(row: &MirroredRow, shows_logins: bool) -> Markup {
    let accounts = row.logins.len();
    let more = accounts.saturating_sub(LOGINS_MAX);
    html! {
        @if shows_logins {
            @for (place, login) in row.logins.iter().take(LOGINS_MAX).enumerate() {
                @if place > 0 { ", " }
                (account(login.as_str()))
            }
            @if more > 0 { " and " (plural(more as u64, "other account", "other accounts")) }
        } @else if accounts > 0 {
            (counted(accounts as u64, "account"))
        }
        @if row.anonymous {
            @if accounts > 0 { ", " }
            "clients without a token"
        }
    }
}

fn status(row: &MirroredRow, now_ms: u64) -> Markup {
    match row.verdict {
        Verdict::Free if row.yanked => html! { span.badge { "yanked" } },
        _ => verdict_status(&row.verdict, now_ms),
    }
}

pub(crate) fn verdict_status(verdict: &Verdict, now_ms: u64) -> Markup {
    let (badge, rule, until_ms) = match verdict {
        Verdict::Free => return html! { span.badge.good { "available" } },
        Verdict::Hidden { rule, until_ms } => (html! { span.badge { "hidden" } }, rule, until_ms),
        Verdict::Denied { rule, until_ms } => {
            (html! { span.badge.bad { "denied" } }, rule, until_ms)
        }
    };
    html! {
        (badge) " by the rule “" (rule) "”"
        @if let Some(time_ms) = until_ms { ", ends " (until(now_ms, *time_ms)) }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{CrateName, DependencyKind};

    use super::*;
    use crate::krate::samples::dependency;

    fn row(text: &str, verdict: Verdict) -> MirroredRow {
        MirroredRow {
            version: Version::parse(text).expect("a version"),
            published_at_ms: None,
            license: Some("MIT".to_owned()),
            yanked: false,
            verdict,
            previous: Version::parse("0.9.0").ok(),
            logins: vec![Login::parse("alice").expect("a login")],
            anonymous: true,
        }
    }

    fn page(tab: MirroredTab<'_>) -> MirroredCratePage<'_> {
        MirroredCratePage {
            krate: UpstreamCrateId::parse("crates-io/serde").expect("a crate"),
            name: "Serde".to_owned(),
            is_private: false,
            is_on_crates_io: true,
            newest: Version::parse("1.2.0").ok(),
            published_at_ms: None,
            previous: Version::parse("1.0.0").ok(),
            held_back: None,
            versions: 12,
            tab,
        }
    }

    fn render(shows_logins: bool, rows: Vec<MirroredRow>) -> String {
        let tab = MirroredTab::Versions {
            rows,
            neighbors: Neighbors::default(),
            shows_logins,
        };
        page(tab).render(&Frame::EXAMPLE)
    }

    #[test]
    fn the_overview_says_how_to_use_the_crate_and_where_it_comes_from() {
        let package = MirroredPackage {
            version: Version::parse("1.1.0").expect("a version"),
            readme: &Readme::Html("<p>A <b>readme</b></p>".into()),
            repository: Some("javascript:alert()"),
            documentation: None,
            description: Some("Serializes"),
            license: Some("MIT"),
        };
        let held_back = Verdict::Hidden {
            rule: "a day old".to_owned(),
            until_ms: None,
        };
        let html = MirroredCratePage {
            held_back: Some(row("2.0.0", held_back)),
            ..page(MirroredTab::Overview(Some(package)))
        };
        let html = html.render(&Frame::EXAMPLE);
        for part in [
            "<code>cargo add Serde</code>",
            "<p>A <b>readme</b></p>",
            r#"<a href="https://crates.io/crates/Serde""#,
            r#"<a href="https://docs.rs/Serde""#,
            "New builds cannot use version 2.0.0: ",
            r#"href="/upstream/crates-io/serde/diff/1.0.0...1.2.0" rel="nofollow">Changes since 1.0.0</a>"#,
            "<dd>1.1.0</dd>",
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
        assert!(!html.contains("javascript"));
    }

    #[test]
    fn own_crates_that_need_it_are_listed() {
        let page = |rows| {
            let neighbors = Neighbors::default();
            page(MirroredTab::Dependents { rows, neighbors }).render(&Frame::EXAMPLE)
        };
        let forge = DependentRow {
            name: CrateName::parse("forge").expect("a name"),
            version: Version::parse("2.0.0").expect("a version"),
            description: None,
            dependency: dependency("serde", DependencyKind::Normal),
            is_behind: true,
            series: Some("1.x".to_owned()),
            owners: Vec::new(),
            dependents: 0,
        };
        let text = page(vec![forge]);
        for part in [
            r#"<a href="/upstream/crates-io/serde?tab=dependents" aria-current="page">Dependents</a>"#,
            r#"<a href="/crates/forge">forge</a>"#,
            "old version</span>",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(page(Vec::new()).contains("No crate of this registry depends on Serde."));
    }

    #[test]
    fn only_some_visitors_see_who_uses_a_version() {
        let rows = || vec![row("1.0.0", Verdict::Free)];
        let text = render(true, rows());
        assert!(text.contains(r#"<a href="/users/alice">alice</a>, clients without a token"#));
        let text = render(false, rows());
        assert!(text.contains("1 account, clients without a token") && !text.contains("alice"));
    }

    #[test]
    fn a_verdict_names_its_rule_and_end() {
        let denied = Verdict::Denied {
            rule: "<malware>".to_owned(),
            until_ms: None,
        };
        let hidden = Verdict::Hidden {
            rule: "a day old".to_owned(),
            until_ms: Some(Frame::EXAMPLE.now_ms + 7_200_000),
        };
        let text = render(false, vec![row("2.0.0", hidden), row("1.0.0", denied)]);
        assert!(text.contains("denied</span> by the rule “&lt;malware&gt;”</td>"));
        assert!(text.contains("hidden</span> by the rule “a day old”, ends <time"));
        assert!(text.contains(">in 2 hours</time>"));
    }

    #[test]
    fn long_lists_of_users_are_shortened() {
        let mut row = row("1.0.0", Verdict::Free);
        row.logins = vec![row.logins[0].clone(); 22];
        let text = render(true, vec![row]);
        assert!(text.contains(" and 2 other accounts, clients without a token"));
    }
}
