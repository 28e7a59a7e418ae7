//! What a version of a package needs, and how that has changed since the version before.

use std::collections::BTreeSet;

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{
    CRATES_IO, Dependency, DependencyKind, NeededPackage, PackageId, PackageNeeds, Problem,
    PublicId, UpstreamCrateId,
};
use maud::{Html, html};

use super::cells::{nothing, requirement, shorten};
use super::{PackageHead, PackageTab};
use crate::addresses::package_page;
use crate::html_size::HtmlSize;
use crate::krate::{explanation, marks, table};
use crate::{Frame, Neighbors};

/// Number of packages that are named as no longer needed.
const DROPPED_MAX: usize = 10;
/// Publishers can write anything into names and conditions.
const TEXT_CHARS_MAX: usize = 250;

#[derive(Debug)]
pub struct DependenciesPage {
    pub head: PackageHead,
    /// Everything that the version needs.
    pub needs: PackageNeeds,
    /// The packages on this page, sorted by kind.
    pub rows: Vec<DependencyRow>,
    /// What the previous version needed.
    pub before: Option<PackageNeeds>,
    pub neighbors: Neighbors,
}

#[derive(Debug)]
pub struct DependencyRow {
    pub need: NeededPackage,
    pub kind: DependencyKind,
    pub source: DependencySource,
    pub problem: Option<Problem>,
}

/// Where a dependency comes from.
#[derive(Debug)]
pub enum DependencySource {
    Here(PackageId),
    /// A crate about which this registry has a page.
    Mirrored(UpstreamCrateId),
    /// A package that a mirror of this registry serves.
    Public(PublicId),
    /// The index of another registry of crates.
    Index(String),
    /// Only crates name their registry. A package that the visitor cannot see looks like one of another registry.
    Unknown,
}

/// Describes a dependency of a crate like one of any package.
pub fn need_of_crate(dependency: &Dependency) -> NeededPackage {
    let mut conditions = details(dependency);
    if dependency.package.is_some() {
        conditions.insert(0, format!("as {}", dependency.name));
    }
    NeededPackage {
        name: dependency.crate_name().to_owned(),
        versions: dependency.req.clone(),
        condition: conditions.join(", "),
    }
}

/// Describes everything but the requirement, such as `optional`, `with derive`.
pub(crate) fn details(dependency: &Dependency) -> Vec<String> {
    let mut details = Vec::new();
    if dependency.optional {
        details.push("optional".to_owned());
    }
    if let Some(target) = &dependency.target {
        details.push(format!("only for {target}"));
    }
    if !dependency.default_features {
        details.push("without default features".to_owned());
    }
    if !dependency.features.is_empty() {
        details.push(format!("with {}", dependency.features.join(", ")));
    }
    details
}

impl DependenciesPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let head = &self.head;
        let body = html! {
            div.pile {
                @if self.rows.is_empty() {
                    (nothing(&html! { p { (head.id.name()) @if let Some(version) = head.version() { " " (version) } " has no dependencies." } }))
                }
                @for rows in self.rows.chunk_by(|one, next| one.kind == next.kind) { (self.section(rows)) }
            }
            (self.notes())
            (self.neighbors.render("Previous", "Next"))
        };
        head.document(frame, PackageTab::Dependencies, &body)
    }

    fn previous(&self) -> Option<(&String, &PackageNeeds)> {
        self.head.previous.as_ref().zip(self.before.as_ref())
    }

    /// Shows dependencies of the same kind.
    fn section(&self, rows: &[DependencyRow]) -> Html {
        let title = match rows.first().map(|row| row.kind) {
            Some(DependencyKind::Build) => "Build dependencies",
            Some(DependencyKind::Dev) => "Development dependencies",
            Some(DependencyKind::Normal) | None => "Dependencies",
        };
        let rows = html! { @for row in rows { (row.render(self.previous())) } };
        html! {
            section.card.sheet.needs {
                h2 { (title) }
                (table(title, &["Package", "Requires", "From", "Details"], &rows))
            }
        }
    }

    /// Says what is not in the tables: the version of the language, and packages that are no longer needed.
    fn notes(&self) -> Html {
        let short = |text: &String| shorten(text, TEXT_CHARS_MAX);
        let mut notes = Vec::new();
        let language = self.needs.language.as_ref();
        notes.extend(language.map(|it| format!("This version needs {}.", short(it))));
        if let Some((version, before)) = self.previous() {
            let other = before.language.as_ref().filter(|old| Some(*old) != language);
            notes.extend(other.map(|old| format!("Version {version} needed {}.", short(old))));
            let mut dropped: BTreeSet<&String> =
                before.packages.iter().map(|it| &it.name).collect();
            for package in &self.needs.packages {
                dropped.remove(&package.name);
            }
            if !dropped.is_empty() {
                let named = dropped.iter().take(DROPPED_MAX).map(|it| it.as_str());
                let mut named = short(&named.collect::<Vec<_>>().join(", "));
                if let others @ 1.. = dropped.len().saturating_sub(DROPPED_MAX) {
                    named = format!("{named} and {}", counted(others, "other"));
                }
                notes.push(format!("Not needed any more since {version}: {named}."));
            } else if self.needs == *before && !self.rows.is_empty() {
                notes.push(format!("Version {version} needed the same."));
            }
        }
        html! { @if !notes.is_empty() { p.footnote { (notes.join(" ")) } } }
    }
}

impl DependencyRow {
    /// Returns about how many bytes the row of this package needs on a page.
    pub fn bytes(need: &NeededPackage, problem: Option<&Problem>) -> usize {
        let texts = html! {
            (shorten(&need.condition, TEXT_CHARS_MAX)) (requirement(&need.versions))
            @if let Some(problem) = problem { (explanation(problem)) }
        };
        300 + texts.bytes() + 2 * html! { (shorten(&need.name, TEXT_CHARS_MAX)) }.bytes()
    }

    fn render(&self, previous: Option<(&String, &PackageNeeds)>) -> Html {
        let name = shorten(&self.need.name, TEXT_CHARS_MAX);
        let (address, from) = match &self.source {
            DependencySource::Here(id) => (Some(package_page(id)), "this registry"),
            DependencySource::Mirrored(krate) => (Some(format!("/upstream/{krate}")), "the mirror"),
            DependencySource::Public(id) => (Some(format!("/upstream/{id}")), "the mirror"),
            DependencySource::Index(index) if index == CRATES_IO => {
                (Some(format!("https://crates.io/crates/{name}")), "crates.io")
            }
            DependencySource::Index(index) => (None, index.as_str()),
            DependencySource::Unknown => (None, ""),
        };
        html! {
            tr {
                th scope="row" {
                    @if let Some(address) = address { a.name href=(address) { (name) } } @else { (name) }
                    (marks(self.problem.as_slice()))
                }
                td {
                    (requirement(&self.need.versions))
                    @if let Some((version, before)) = previous { (change(&self.need, version, before)) }
                }
                td data-column="from" { (shorten(from, TEXT_CHARS_MAX)) }
                td {
                    (shorten(&self.need.condition, TEXT_CHARS_MAX))
                    @if let Some(problem) = &self.problem { div { (explanation(problem)) } }
                }
            }
        }
    }
}

/// Says whether a package is new, or which versions were required before.
fn change(package: &NeededPackage, version: &str, before: &PackageNeeds) -> Html {
    let mut same = before.packages.iter().filter(|it| it.name == package.name);
    let old = same.clone().next();
    // A package can be required several times, under different conditions.
    let is_same = same.any(|old| old.versions == package.versions);
    let version = shorten(version, 20);
    html! {
        @match old {
            _ if is_same => {}
            None => { " " span.badge { "new" } }
            Some(old) if old.versions.is_empty() => { " " small { "any version in " (version) } }
            Some(old) => { " " small { (shorten(&old.versions, 30)) " in " (version) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Fault;

    use super::*;
    use crate::krate::samples::dependency;

    fn needs(language: &str, packages: &[(&str, &str)]) -> PackageNeeds {
        let packages = packages.iter().map(|(name, versions)| NeededPackage {
            name: (*name).to_owned(),
            versions: (*versions).to_owned(),
            condition: String::new(),
        });
        PackageNeeds { language: Some(language.to_owned()), packages: packages.collect() }
    }

    fn page(needs: PackageNeeds, before: Option<PackageNeeds>) -> DependenciesPage {
        let rows = needs.packages.iter().map(|need| DependencyRow {
            need: need.clone(),
            kind: DependencyKind::Normal,
            source: DependencySource::Unknown,
            problem: None,
        });
        DependenciesPage {
            head: PackageHead::example("anvils"),
            rows: rows.collect(),
            needs,
            before,
            neighbors: Neighbors::default(),
        }
    }

    #[test]
    fn dependencies_show_their_kind_source_and_problem() {
        let public = Dependency {
            package: Some("serde".to_owned()),
            optional: true,
            default_features: false,
            features: vec!["derive".to_owned(), "std".to_owned()],
            target: Some("cfg(unix)".to_owned()),
            ..dependency("data", DependencyKind::Normal)
        };
        let all = [("iron", "^1"), ("", ""), ("tokio", "^1"), ("other", "")];
        let mut page = page(needs("Rust 1.85", &all), None);
        let mirrored = UpstreamCrateId::parse("crates-io/tokio").expect("an ID");
        page.rows[0].source = DependencySource::Here(PackageId::parse("iron").expect("an ID"));
        page.rows[0].problem = Some(Problem::new(None, Fault::Withdrawn));
        page.rows[1].need = need_of_crate(&public);
        page.rows[1].source = DependencySource::Index(CRATES_IO.to_owned());
        page.rows[2].source = DependencySource::Mirrored(mirrored);
        page.rows[3].kind = DependencyKind::Dev;
        let text = page.render(&Frame::EXAMPLE);
        for part in [
            r#"href="/crates/iron">iron</a> <span class="badge bad">yanked dependency</span>"#,
            "<div>All versions that match are yanked or removed.</div>",
            r#"/crates/serde">serde</a></th>"#,
            "<td>as data, optional, only for cfg(unix), without default features, with derive, std</td>",
            r#"href="/upstream/crates-io/tokio">tokio</a></th>"#,
            "<h2>Development dependencies</h2>",
            r#"<th scope="row">other</th>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("Build dependencies"));
    }

    #[test]
    fn changes_since_the_version_before_are_marked() {
        let before = needs("Node.js >=18", &[("a", "1"), ("b", "1"), ("c", "")]);
        let after = needs("Node.js >=20", &[("a", "2"), ("b", "1"), ("d", "1")]);
        let text = page(after.clone(), Some(before)).render(&Frame::EXAMPLE);
        for part in [
            "<code>2</code> <small>1 in 1.1.0</small>",
            r#"<code>1</code> <span class="badge">new</span>"#,
            "Not needed any more since 1.1.0: c.",
            "Version 1.1.0 needed Node.js &gt;=18.",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert_eq!(text.matches(" in 1.1.0<").count(), 1, "{text}");
        let same = page(after.clone(), Some(after)).render(&Frame::EXAMPLE);
        assert!(same.contains("Version 1.1.0 needed the same."), "{same}");
        let none = page(PackageNeeds::default(), None).render(&Frame::EXAMPLE);
        assert!(none.contains("anvils 1.2.0 has no dependencies."));
    }
}
