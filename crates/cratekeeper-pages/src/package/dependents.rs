//! The packages of a registry whose newest version needs this one, and who has not moved to its newest version yet.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{DependencyKind, Fit, Format, Owner, PackageId};
use maud::{Html, html};

use super::cells::{nothing, requirement, shorten};
use super::{PackageHead, PackageTab, Usage};
use crate::addresses::package_page;
use crate::html_size::HtmlSize;
use crate::krate::table;
use crate::owners::owner;
use crate::words::with_commas;
use crate::{Frame, Neighbors};

/// Of packages with many owners, only some are listed.
const OWNERS_MAX: usize = 3;
/// Number of owners that the summary names.
const ASKED_MAX: usize = 8;
const DESCRIPTION_CHARS_MAX: usize = 100;
const CONDITION_CHARS_MAX: usize = 40;

#[derive(Debug)]
pub struct DependentsPage {
    pub head: PackageHead,
    /// About the dependents on all pages.
    pub usage: Usage,
    /// Owners of the dependents that are behind, each with the number of these.
    pub to_ask: BTreeMap<Owner, usize>,
    pub rows: Vec<DependentRow>,
    /// True if only those are listed that are behind.
    pub only_behind: bool,
    pub neighbors: Neighbors,
}

#[derive(Debug)]
pub struct DependentRow {
    pub id: PackageId,
    /// Its newest version, which has the dependency.
    pub version: String,
    pub description: String,
    /// The versions that it accepts, as its format writes them.
    pub requirement: String,
    /// When it needs the package, such as `optional`.
    pub condition: String,
    pub kind: DependencyKind,
    pub fit: Fit,
    pub owners: Vec<Owner>,
    /// Number of packages that depend on it. Only known for crates.
    pub dependents: Option<u32>,
}

/// Returns the address of the page with the dependents of a package.
pub fn dependents_address(id: &PackageId, only_behind: bool) -> String {
    address(id, only_behind, false)
}

fn address(id: &PackageId, only_behind: bool, is_file: bool) -> String {
    let (path, separator) = match (id.format(), is_file) {
        (Format::Crate, false) => ("/reverse_dependencies", "?"),
        (Format::Crate, true) => ("/reverse_dependencies.csv", "?"),
        (_, false) => ("?tab=dependents", "&"),
        (_, true) => ("?tab=dependents&as=csv", "&"),
    };
    let filter = only_behind.then(|| format!("{separator}show=behind"));
    format!("{}{path}{}", package_page(id), filter.unwrap_or_default())
}

impl DependentsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let id = &self.head.id;
        let body = if self.rows.is_empty() && self.usage.total == 0 {
            nothing(
                &html! { p { "No " (id.format().noun()) " of this registry depends on " (id.name()) "." } },
            )
        } else {
            html! {
                div.pile {
                    @if self.usage.total > 0 { (self.summary()) }
                    div.card.sheet {
                        (self.toolbar())
                        @if !self.rows.is_empty() { (dependents_table("Dependents", &self.rows)) }
                    }
                }
                (self.neighbors.render("Previous", "Next"))
                (self.footnote())
            }
        };
        self.head.document(frame, PackageTab::Dependents, &body)
    }

    fn summary(&self) -> Html {
        let mut to_ask: Vec<(&Owner, &usize)> = self.to_ask.iter().collect();
        to_ask.sort_by_key(|(_, count)| Reverse(**count));
        let others = to_ask.len().saturating_sub(ASKED_MAX);
        html! {
            section.card.adoption {
                div { h2 { (self.usage.verdict(self.head.id.format())) } (self.usage.bar()) }
                @if !to_ask.is_empty() {
                    div {
                        h3 { "Owners to ask" }
                        ul.asked {
                            @for (one, count) in to_ask.into_iter().take(ASKED_MAX) {
                                li { (owner(one)) " " small { (counted(*count, "package")) } }
                            }
                            @if others > 0 { li { small { "and " (others) " more" } } }
                        }
                    }
                }
            }
        }
    }

    fn toolbar(&self) -> Html {
        let id = &self.head.id;
        let Usage { total, behind, .. } = self.usage;
        let choice = |only_behind: bool, text: &str, count: usize| {
            let current = (only_behind == self.only_behind).then_some("true");
            html! { a href=(dependents_address(id, only_behind)) aria-current=[current] { (text) " " span.count { (count) } } }
        };
        html! {
            div.toolbar {
                @if self.only_behind || (0 < behind && behind < total) {
                    nav aria-label="Which dependents" { (choice(false, "All", total)) (choice(true, "Behind", behind)) }
                } @else { h2 { "Dependents" } }
                a href=(address(id, self.only_behind, true)) { "Download as CSV" }
            }
        }
    }

    fn footnote(&self) -> Html {
        let format = self.head.id.format();
        html! {
            p.footnote {
                "This list is about what the " (if format == Format::Crate { "newest" } else { "last published" }) " version of each package requires. "
                @if format.facts().requires_one_version { "Another dependency of a project can select a different version." }
                @else { "A lock file can still contain an older version." }
                @if self.rows.iter().any(|row| row.kind == DependencyKind::Dev) { " Development dependencies are listed, but not counted." }
                @if self.rows.iter().any(|row| row.fit == Fit::Unknown) {
                    @match format {
                        Format::Maven => " A version is unknown if it comes from a parent POM or a BOM.",
                        _ => " A version is unknown if a package names something else than a range, such as a tag or a URL.",
                    }
                }
            }
        }
    }
}

pub(crate) fn dependents_table(title: &str, dependents: &[DependentRow]) -> Html {
    let mut columns = vec!["Package", "Requires", "Gets", "Owners"];
    let has_counts = dependents.iter().any(|row| row.dependents > Some(0));
    columns.extend(has_counts.then_some("Used by"));
    let rows = html! { @for row in dependents { (row.render(has_counts)) } };
    html! { div.dependents { (table(title, &columns, &rows)) } }
}

impl DependentRow {
    /// Returns how many bytes the row needs on a page.
    pub fn bytes(&self) -> usize {
        self.render(true).bytes()
    }

    fn render(&self, has_counts: bool) -> Html {
        let others = self.owners.len().saturating_sub(OWNERS_MAX);
        html! {
            tr {
                th scope="row" {
                    a.name href=(package_page(&self.id)) { (self.id.name()) } " " span.version { (self.version) }
                    @if !self.description.is_empty() { small { (shorten(&self.description, DESCRIPTION_CHARS_MAX)) } }
                }
                td {
                    (requirement(&self.requirement))
                    @match self.kind {
                        DependencyKind::Build => { " " small { "build" } }
                        DependencyKind::Dev => { " " small { "development" } }
                        DependencyKind::Normal if self.condition.is_empty() => {}
                        DependencyKind::Normal => { " " small { (shorten(&self.condition, CONDITION_CHARS_MAX)) } }
                    }
                }
                td data-column="gets" {
                    @match &self.fit {
                        Fit::Newest(_) => { span.state.good { "the newest" } }
                        Fit::Later(_) => { "a later version" }
                        Fit::Older(line) => { span.state.warn { "old " (line) } }
                        Fit::Nothing => { span.state.bad { "no usable version" } }
                        Fit::Unknown => { span.muted { "an unknown version" } }
                    }
                }
                td.owners data-column="Owners:" {
                    (with_commas(self.owners.iter().take(OWNERS_MAX).map(|one| html! { span { (one) } })))
                    @if others > 0 { " and " (others) " more" }
                }
                @if has_counts { td data-column="Used by" { @if let Some(count @ 1..) = self.dependents { (count) } } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::login;

    impl DependentRow {
        pub(crate) fn example(id: &str, fit: Fit) -> DependentRow {
            DependentRow {
                id: PackageId::parse(id).expect("an ID"),
                version: "2.0.0".to_owned(),
                description: "Makes <things>".to_owned(),
                requirement: "^1.4".to_owned(),
                condition: "optional".to_owned(),
                kind: DependencyKind::Normal,
                fit,
                owners: vec![login("alice").into()],
                dependents: Some(2),
            }
        }
    }

    fn render(id: &str, rows: Vec<DependentRow>) -> String {
        let page = DependentsPage {
            head: PackageHead::example(id),
            usage: Usage::of(&rows, Some("2.0.0")),
            to_ask: [(login("bob").into(), 2)].into(),
            rows,
            only_behind: false,
            neighbors: Neighbors::default(),
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn dependents_show_what_they_get_and_whom_to_ask() {
        let fits = [Fit::Older("1.x".to_owned()), Fit::Nothing, Fit::Unknown];
        let rows = fits.map(|fit| DependentRow::example("npm:@acme/app", fit));
        let text = render("npm:@acme/ui", rows.into());
        for part in [
            "<h2>2 of 3 packages cannot use version 2.0.0 yet.</h2>",
            r#"<a href="/users/bob">bob</a> <small>2 packages</small>"#,
            r#"href="/packages/npm:@acme/app">@acme/app</a> <span class="version">2.0.0</span><small>Makes &lt;things&gt;"#,
            "<code>^1.4</code> <small>optional</small>",
            "old 1.x</span>",
            "no usable version</span>",
            "<span>alice</span>",
            "A version is unknown if",
            r#"href="/packages/npm:@acme/ui?tab=dependents&amp;show=behind""#,
            r#"href="/packages/npm:@acme/ui?tab=dependents&amp;as=csv""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        let none = render("anvils", Vec::new());
        assert!(none.contains("No crate of this registry depends on anvils."));
    }

    #[test]
    fn development_dependencies_are_listed_but_not_counted() {
        let tests = DependentRow {
            kind: DependencyKind::Dev,
            ..DependentRow::example("forge", Fit::Nothing)
        };
        let text = render("anvils", vec![tests]);
        assert!(text.contains("<small>development</small>") && !text.contains("cannot use"));
        assert!(text.contains(r#"href="/crates/anvils/reverse_dependencies.csv">"#));
    }
}
