//! Pages about one crate. This file has what they share: the head with its tabs, and tables.

mod code;
mod dependencies;
mod dependents;
mod downloads;
mod history;
mod logged;
mod overview;
mod problems;
#[cfg(test)]
pub(crate) mod samples;
mod used_by;
mod versions;

use std::collections::BTreeSet;

use cratekeeper_domain::{CrateName, Job, Login, Owner, Version};
use maud::{Markup, html};

use crate::addresses::account;
use crate::diff::changes_button;
use crate::moment::ago;
use crate::owners::first_owners;
use crate::pipelines::run;
use crate::{DownloadCount, Frame, VersionUrl};

pub use code::{CodePage, FileContent, ListedFile, PackageEntry};
pub(crate) use dependencies::details;
pub use dependencies::{DependenciesPage, DependencyRow};
pub(crate) use dependents::dependents_table;
pub use dependents::{DependentRow, DependentsPage};
pub use downloads::{CrateDownloadsPage, DownloadedVersion, KnownAccounts};
pub(crate) use history::event_details;
pub use history::{CrateHistoryPage, EventRow};
pub use logged::LoggedVersion;
pub use overview::CratePage;
pub use problems::Problems;
pub(crate) use problems::in_words;
pub use used_by::UsedBy;
pub use versions::{VersionRow, VersionsPage};

/// Number of readers that the banner of a crate with a reading limit names.
const READERS_NAMED_MAX: usize = 10;

/// What every page about a crate begins with.
#[derive(Debug, Clone)]
pub struct CrateHead {
    pub name: CrateName,
    /// Version that the page shows.
    pub version: Version,
    pub description: Option<String>,
    pub published_at_ms: u64,
    pub published_by: Option<Login>,
    /// The job that has published the version, if a pipeline did.
    pub job: Option<Job>,
    /// An expression, or the path of a file in the package.
    pub license: Option<License>,
    pub rust_version: Option<String>,
    /// In this registry, or else where the manifest says.
    pub documentation: Option<String>,
    /// Set if that documentation is about another version.
    pub documented: Option<Version>,
    pub repository: Option<String>,
    /// Those of all versions in the last 90 days.
    pub downloads: DownloadCount,
    /// The version before it, which can be compared with it.
    pub previous: Option<Version>,
    pub yanked: bool,
    /// Reason, if an administrator removed the version.
    pub removal: Option<String>,
    /// Newest version that cargo can use. `None` if all are yanked or removed.
    pub newest: Option<Version>,
    /// A yanked version that would otherwise be the newest one.
    pub yanked_newest: Option<Version>,
    /// The newest versions that cargo can use, highest first.
    pub choice: Vec<Version>,
    /// Numbers for the tabs.
    pub versions: usize,
    pub dependencies: usize,
    /// Unknown while the node still prepares search.
    pub dependents: Option<usize>,
    /// Who can read the crate, apart from owners and administrators. `None` without a reading limit.
    pub readers: Option<BTreeSet<Owner>>,
    /// True if the visitor may change the crate.
    pub manages: bool,
    /// Known problems of the version.
    pub problems: Problems,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum License {
    Expression(String),
    /// Path in the package.
    File(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CrateTab {
    Readme,
    Versions,
    Dependencies,
    Dependents,
    Downloads,
    Code,
    History,
    Settings,
}

impl CrateHead {
    /// Returns everything above the content of a page.
    pub(crate) fn render(&self, frame: &Frame<'_>, tab: CrateTab) -> Markup {
        html! {
            div.head {
                div.title { h1 { (self.name) } " " (self.version_menu(tab)) }
                @if let Some(description) = &self.description { p.lead { (description) } }
                (self.glance(frame.now_ms))
                (self.notices())
                // The other pages about a version mark what has a problem.
                @if tab == CrateTab::Readme { (self.problems.notice()) }
                (self.actions())
            }
            (self.tabs(tab))
        }
    }

    /// True if cargo chooses this version when it is not given one.
    fn is_newest(&self) -> bool {
        self.newest.as_ref() == Some(&self.version)
    }

    /// Shows the version. If there are others, they can be chosen on every page that is about a version.
    fn version_menu(&self, tab: CrateTab) -> Markup {
        if self.versions < 2 {
            return html! { span.version { (self.version) } };
        }
        let page = match tab {
            CrateTab::Dependencies => "/dependencies",
            CrateTab::Code => "/code",
            _ => "",
        };
        html! {
            details.menu {
                summary { span.hidden { "Version " } (self.version) }
                nav aria-label="Versions" {
                    @for version in &self.choice {
                        a href={ "/crates/" (self.name) "/" (version) (page) } aria-current=[(*version == self.version).then_some("true")] {
                            (version)
                        }
                    }
                    a href={ "/crates/" (self.name) "/versions" } { "All versions" }
                }
            }
        }
    }

    /// Answers in one line what people ask first.
    fn glance(&self, now_ms: u64) -> Markup {
        html! {
            p.glance {
                (published(now_ms, self.published_at_ms, self.published_by.as_ref(), self.job.as_ref()))
                @match &self.license {
                    Some(License::Expression(license)) => { " " span { (license) } }
                    Some(License::File(path)) => { " " (self.license_file(path)) }
                    None => {}
                }
                @if let Some(rust) = &self.rust_version { " " span { "Rust " (rust) } }
                (self.downloads.at_a_glance())
                @if let Some(problems) = self.problems.in_line(now_ms) { " " span { (problems) } }
                @if let (Some(newest), false) = (&self.newest, self.is_newest()) {
                    " " a href={ "/crates/" (self.name) } { "Current version: " (newest) }
                }
                @if let (Some(yanked), true) = (&self.yanked_newest, self.is_newest()) {
                    " " a href={ "/crates/" (self.name) "/" (yanked) } { (yanked) " is yanked" }
                }
            }
        }
    }

    fn license_file(&self, path: &str) -> Markup {
        let address = VersionUrl::new(&self.name, &self.version).code(path);
        html! {
            @if self.removal.is_none() { a href=(address) { (path) } }
            @else { span { (path) } }
        }
    }

    /// Returns what people open next.
    fn actions(&self) -> Markup {
        let comparisons = format!("/crates/{}/diff", self.name);
        html! {
            @if self.documentation.is_some() || self.repository.is_some() || self.previous.is_some() {
                nav.actions aria-label="Links" {
                    @if let Some(address) = &self.documentation {
                        a.button.main href=(address) { "Documentation" @if let Some(version) = &self.documented { " of " (version) } }
                    }
                    @if let Some(address) = &self.repository { a.button href=(address) { "Repository" } }
                    @if let Some(previous) = &self.previous { (changes_button(&comparisons, previous, &self.version)) }
                }
            }
        }
    }

    fn notices(&self) -> Markup {
        html! {
            @if let Some(reason) = &self.removal {
                p.notice.bad {
                    "An administrator removed version " (self.version) ", so it cannot be downloaded."
                    @if !reason.is_empty() { " Reason: " (reason) }
                }
            } @else if self.yanked && self.newest.is_some() {
                p.notice.bad {
                    "Version " (self.version) " is yanked: cargo uses it only where a lock file already contains it."
                }
            }
            @if self.newest.is_none() {
                p.notice.bad { "All versions of this crate are yanked or removed, so new projects cannot use it." }
            }
            @if let Some(readers) = &self.readers {
                (readers_notice(readers, "crate"))
            }
        }
    }

    fn tabs(&self, current: CrateTab) -> Markup {
        let krate = format!("/crates/{}", self.name);
        let version = format!("{krate}/{}", self.version);
        let readme = if self.is_newest() { &krate } else { &version };
        let tab = |tab: CrateTab, name: &str, address: &str, count: Option<usize>| {
            html! {
                a href=(address) aria-current=[(tab == current).then_some("page")] {
                    (name)
                    @if let Some(count) = count { " " span.count { (count) } }
                }
            }
        };
        html! {
            nav.tabs aria-label="Crate" {
                (tab(CrateTab::Readme, "Readme", readme, None))
                (tab(CrateTab::Versions, "Versions", &format!("{krate}/versions"), Some(self.versions)))
                (tab(CrateTab::Dependencies, "Dependencies", &format!("{version}/dependencies"), Some(self.dependencies)))
                (tab(CrateTab::Dependents, "Dependents", &format!("{krate}/reverse_dependencies"), self.dependents))
                (tab(CrateTab::Downloads, "Downloads", &format!("{krate}/downloads"), None))
                @if self.removal.is_none() { (tab(CrateTab::Code, "Code", &format!("{version}/code"), None)) }
                (tab(CrateTab::History, "History", &format!("{krate}/history"), None))
                @if self.manages { (tab(CrateTab::Settings, "Settings", &format!("{krate}/settings"), None)) }
            }
        }
    }
}

/// Says who can read a package with a reading limit.
pub(crate) fn readers_notice(readers: &BTreeSet<Owner>, what: &str) -> Markup {
    html! {
        p.notice {
            @if readers.is_empty() { "Only its owners and administrators can see this " (what) "." }
            @else {
                "Only its owners, administrators and these readers can see this " (what) ": "
                (first_owners(readers, READERS_NAMED_MAX)) "."
            }
        }
    }
}

/// Names who has published a version: `alice`, or `gitlab.acme.anvils, job 4711, commit 1a2b3c`.
pub(crate) fn publisher(login: &Login, job: Option<&Job>) -> Markup {
    html! {
        (account(login.as_str()))
        @if let Some(run) = job.and_then(run) { ", " (run) }
    }
}

/// Says when and by whom something was published, as the first part of the line below a title.
pub(crate) fn published(
    now_ms: u64,
    time_ms: u64,
    login: Option<&Login>,
    job: Option<&Job>,
) -> Markup {
    html! {
        span {
            strong { (ago(now_ms, time_ms)) }
            @if let Some(login) = login { " by " (publisher(login, job)) }
        }
    }
}

/// A table that scrolls sideways on a narrow screen. `label` is its name for screen readers.
pub(crate) fn table(label: &str, columns: &[&str], rows: &Markup) -> Markup {
    html! {
        div.scroll tabindex="0" role="region" aria-label=(label) {
            table {
                thead { tr { @for column in columns { th scope="col" { (column) } } } }
                tbody { (rows) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::samples::{head, job, login, version};
    use super::*;
    use crate::samples::owners;

    fn render(head: &CrateHead) -> String {
        head.render(&Frame::EXAMPLE, CrateTab::Readme).into_string()
    }

    #[test]
    fn tabs_have_counts_and_only_owners_see_settings() {
        let text = render(&head());
        assert!(text.contains(r#"<a href="/crates/anvils" aria-current="page">Readme</a>"#));
        assert!(text.contains(r#"Versions <span class="count">12</span>"#));
        let older = r#"<a href="/crates/anvils/1.1.0">1.1.0</a>"#;
        assert!(text.contains(older), "{text}");
        assert!(text.contains(r#"href="/crates/anvils/1.2.0/dependencies">"#));
        assert!(!text.contains("/settings"));
        let owned = CrateHead {
            manages: true,
            ..head()
        };
        assert!(render(&owned).contains(r#"<a href="/crates/anvils/settings">Settings</a>"#));
    }

    #[test]
    fn an_older_version_keeps_its_address_and_links_to_the_current_one() {
        let text = render(&CrateHead {
            version: version("1.0.0+linux"),
            ..head()
        });
        assert!(text.contains(r#"<a href="/crates/anvils/1.0.0+linux" aria-current="page">"#));
        assert!(text.contains(r#"<a href="/crates/anvils">Current version: 1.2.0</a>"#));
        assert!(!render(&head()).contains("Current version"));
    }

    #[test]
    fn the_current_version_says_which_newer_one_is_yanked() {
        let text = render(&CrateHead {
            yanked_newest: Some(version("1.3.0")),
            ..head()
        });
        assert!(
            text.contains(r#"<a href="/crates/anvils/1.3.0">1.3.0 is yanked</a>"#),
            "{text}"
        );
    }

    #[test]
    fn a_removed_version_shows_the_reason_and_no_code() {
        let text = render(&CrateHead {
            removal: Some("it contained a <key>".to_owned()),
            newest: None,
            ..head()
        });
        assert!(text.contains("Reason: it contained a &lt;key&gt;"));
        assert!(text.contains("All versions of this crate are yanked or removed"));
        assert!(!text.contains("/code"));
    }

    #[test]
    fn a_version_of_a_pipeline_names_the_job() {
        let text = render(&CrateHead {
            published_by: Some(login("gitlab.acme.anvils")),
            job: Some(job()),
            ..head()
        });
        let by = r#"</strong> by <a href="/users/gitlab.acme.anvils">gitlab.acme.anvils</a>, job 4711, commit 1a2b3c</span>"#;
        assert!(text.contains(by), "{text}");
    }

    #[test]
    fn the_head_answers_the_first_questions() {
        let text = render(&CrateHead {
            license: Some(License::Expression("MIT OR Apache-2.0".to_owned())),
            rust_version: Some("1.85".to_owned()),
            documentation: Some("https://docs.example.com/anvils".to_owned()),
            repository: Some("https://git.example.com/anvils".to_owned()),
            downloads: DownloadCount {
                known: 1204,
                lacks_some: false,
            },
            problems: Problems {
                found: Vec::new(),
                checked_ms: Some(Frame::EXAMPLE.now_ms),
            },
            ..head()
        });
        for part in [
            "<span>MIT OR Apache-2.0</span> <span>Rust 1.85</span> <span>1,204 downloads in 90 days</span> <span>No known problems",
            r#"<a class="button main" href="https://docs.example.com/anvils">Documentation</a>"#,
            r#"<a class="button" href="https://git.example.com/anvils">Repository</a>"#,
            r#"href="/crates/anvils/diff/1.1.0...1.2.0" rel="nofollow">Changes since 1.1.0</a>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        let documented_before = render(&CrateHead {
            documentation: Some("/docs/anvils/1.1.0/anvils/".to_owned()),
            documented: Some(version("1.1.0")),
            ..head()
        });
        assert!(documented_before.contains(">Documentation of 1.1.0</a>"));
        let file = |removal: Option<&str>| {
            let license = License::File("LICENSE.txt".to_owned());
            render(&CrateHead {
                license: Some(license),
                removal: removal.map(str::to_owned),
                ..head()
            })
        };
        let link = r#"<a href="/crates/anvils/1.2.0/code/LICENSE.txt">LICENSE.txt</a>"#;
        assert!(file(None).contains(link) && !file(Some("")).contains(link));
    }

    #[test]
    fn a_reading_limit_names_the_readers() {
        let with = |readers: &[&str]| {
            render(&CrateHead {
                readers: Some(owners(readers)),
                ..head()
            })
        };
        assert!(with(&[]).contains("Only its owners and administrators can see this crate."));
        assert!(with(&["alice", "team:crypto"]).contains(
            r#"these readers can see this crate: <a href="/users/alice">alice</a>, <a href="/teams/crypto">team:crypto</a>."#
        ));
        assert!(!render(&head()).contains("can see this crate"));
    }
}
