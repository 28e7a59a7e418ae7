//! `/admin/problems` and `/me/problems`: crates whose newest version has a known problem.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{Fault, FaultyCrate, Owner, Problem};
use maud::{Markup, html};

use crate::krate::{in_words, table};
use crate::moment::day_of;
use crate::owners::first_owners;
use crate::words::counted;
use crate::{Frame, Neighbors};

/// Number of problems that a row explains. The page of the crate has the others.
const PROBLEMS_SHOWN_MAX: usize = 3;
/// Of crates with many owners, only some are listed.
const OWNERS_MAX: usize = 3;
/// Number of packages without a namespace that are listed.
const UNCLAIMED_MAX: usize = 50;

#[derive(Debug)]
pub struct FaultyCratesPage<'a> {
    /// Address of this page without its filter.
    pub address: &'a str,
    /// True if the page shows only crates of the visitor.
    pub is_own: bool,
    /// Only problems of this kind are listed. Empty for all kinds.
    pub kind: &'a str,
    /// Number of crates with each kind of problem, in the order of [`Fault::KINDS`].
    pub counts: [usize; Fault::KINDS.len()],
    /// Number of crates with any problem.
    pub total: usize,
    /// Each with its owners.
    pub crates: &'a [(Arc<FaultyCrate>, Vec<Owner>)],
    pub neighbors: Neighbors,
    /// Time of the newest advisory. `None` if this registry does not know which crates are vulnerable.
    pub advisories_ms: Option<u64>,
    /// True if publishers can create packages that clients would prefer to public ones.
    pub lacks_namespaces: bool,
    /// True if the node mirrors public packages, but has no source of advisories about them.
    pub lacks_osv: bool,
    /// Upstreams of public packages whose malware no rule refuses.
    pub unprotected: Vec<String>,
    /// npm scopes that are ours only because they contain a package, such as `npm:@types`.
    pub unclaimed_scopes: BTreeSet<String>,
    /// Own packages without a namespace. An upstream would be asked for new names like theirs.
    pub unclaimed_packages: Vec<String>,
}

impl FaultyCratesPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let title = if self.is_own {
            "Problems of your crates"
        } else {
            "Problems"
        };
        let rows = html! { @for (krate, owners) in self.crates { (self.row(krate, owners)) } };
        let content = html! {
            h1 { (title) }
            (self.malware())
            @if self.lacks_namespaces {
                p.notice.bad role="alert" {
                    "Every publisher can replace a public Python, npm, Maven, Go or Ruby package in everyone’s builds, by creating one with its name. To end that, run "
                    code { "cratekeeper namespace require --dry-run" } ", claim the names of your company, and run "
                    code { "cratekeeper namespace require" } "."
                }
            }
            @if !self.unclaimed_scopes.is_empty() {
                p.notice {
                    "Every publisher can create packages in these npm scopes, only because they contain one already: "
                    @for scope in &self.unclaimed_scopes { code { (scope) } " " }
                    br;
                    "If a scope belongs to your company, run " code { "cratekeeper namespace claim npm:@SCOPE" }
                    ". If it is public, claim your packages in it, and then the scope with " code { "--public" } "."
                }
            }
            @if !self.unclaimed_packages.is_empty() { (self.unclaimed()) }
            p {
                "Crates are listed here if their newest version has a known problem, or needs something that has one. "
                @if let Some(time_ms) = self.advisories_ms { "The newest advisory is from " (day_of(frame.now_ms, time_ms)) "." }
            }
            @if self.advisories_ms.is_none() {
                p.notice {
                    "Vulnerabilities are missing here. To find them, the registry needs a mirror of crates.io, and "
                    code { "policy.advisories" } " in the configuration."
                }
            }
            @if self.total > 0 { (self.kinds()) }
            @if self.crates.is_empty() { p { "There are no such crates." } }
            @else { (table(title, &["Crate", "Problem", "Owners"], &rows)) }
            (self.neighbors.render("Previous", "Next"))
        };
        frame.document(title, &content)
    }

    /// Says why builds can download known malware.
    fn malware(&self) -> Markup {
        html! {
            @if self.lacks_osv {
                p.notice.bad role="alert" {
                    "This node learns of no malware in public packages. Set " code { "policy.osv" } " in the configuration of all nodes."
                }
            }
            @for upstream in &self.unprotected {
                p.notice.bad role="alert" {
                    "No rule refuses malware from the upstream " code { (upstream) } ". Add "
                    code { "{ name = \"malware from " (upstream) "\", deny = { upstream = \"" (upstream) "\", advisory = \"malicious\" } }" }
                    " with " code { "cratekeeper policy apply" } "."
                }
            }
        }
    }

    fn unclaimed(&self) -> Markup {
        let more = self.unclaimed_packages.len().saturating_sub(UNCLAIMED_MAX);
        html! {
            p.notice {
                "These packages have no namespace, so builds look for new packages with similar names in the public registry: "
                @for id in self.unclaimed_packages.iter().take(UNCLAIMED_MAX) { code { (id) } " " }
                @if more > 0 { "and " (counted(more as u64, "other package")) }
                br;
                "A stranger could register such a name first. Claim the beginnings that belong to your company, and try it first: "
                code { "cratekeeper namespace claim 'npm:PREFIX-*' --dry-run" }
            }
        }
    }

    /// Links to each kind of problem that some crate has.
    fn kinds(&self) -> Markup {
        let names = [
            "Vulnerable",
            "Yanked dependencies",
            "Licenses",
            "Other rules",
        ];
        let current = |kind: &str| (kind == self.kind).then_some("true");
        html! {
            nav.orders aria-label="Kind of problem" {
                a href=(self.address) aria-current=[current("")] { "All " (self.total) }
                @for ((kind, name), count) in Fault::KINDS.iter().zip(names).zip(self.counts) {
                    @if count > 0 {
                        " " a href={ (self.address) "?kind=" (kind) } aria-current=[current(kind)] { (name) " " (count) }
                    }
                }
            }
        }
    }

    fn row(&self, krate: &FaultyCrate, owners: &[Owner]) -> Markup {
        let is_shown =
            |problem: &&Problem| self.kind.is_empty() || problem.fault.kind() == self.kind;
        let problems: Vec<&Problem> = krate.problems.iter().filter(is_shown).collect();
        let more = problems.len().saturating_sub(PROBLEMS_SHOWN_MAX);
        html! {
            tr {
                th scope="row" {
                    a href={ "/crates/" (krate.name) "/" (krate.version) "/dependencies" } { (krate.name) }
                    " " span.version { (krate.version) }
                }
                td {
                    @for problem in problems.iter().take(PROBLEMS_SHOWN_MAX) { div { (in_words(problem)) } }
                    @if more > 0 { div { "And " (counted(more as u64, "other problem")) "." } }
                }
                td { (first_owners(owners, OWNERS_MAX)) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{CrateName, Version};

    use super::*;
    use crate::samples::login;

    fn render(kind: &str, advisories_ms: Option<u64>) -> String {
        let vulnerable = Fault::Vulnerable(vec!["RUSTSEC-2026-0001".to_owned()]);
        let license = Fault::License {
            license: "GPL-3.0-only".to_owned(),
            rule: "<licenses>".to_owned(),
        };
        let krate = FaultyCrate {
            name: CrateName::parse("anvils").expect("a name"),
            version: Version::parse("1.2.0").expect("a version"),
            problems: [vulnerable, license]
                .map(|fault| Problem::new(None, fault))
                .into(),
        };
        let page = FaultyCratesPage {
            address: "/admin/problems",
            is_own: false,
            kind,
            counts: [1, 0, 1, 0],
            total: 1,
            crates: &[(Arc::new(krate), vec![login("alice").into()])],
            neighbors: Neighbors::default(),
            advisories_ms,
            lacks_namespaces: false,
            lacks_osv: false,
            unprotected: Vec::new(),
            unclaimed_scopes: BTreeSet::new(),
            unclaimed_packages: Vec::new(),
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn problems_can_be_filtered_by_kind() {
        let now_ms = Frame::EXAMPLE.now_ms;
        let all = render("", Some(now_ms));
        for part in [
            r#"<a href="/admin/problems" aria-current="true">All 1</a>"#,
            r#"<a href="/admin/problems?kind=license">Licenses 1</a>"#,
            r#"<a href="/crates/anvils/1.2.0/dependencies">anvils</a>"#,
            "The newest advisory is from today.",
            "RUSTSEC-2026-0001</a>.</div>",
            "The rule “&lt;licenses&gt;” does not allow",
            r#"<a href="/users/alice">alice</a>"#,
        ] {
            assert!(all.contains(part), "{part}: {all}");
        }
        assert!(!all.contains("Yanked dependencies") && !all.contains("policy.advisories"));
        let licenses = render("license", Some(now_ms));
        assert!(licenses.contains("GPL-3.0-only") && !licenses.contains("RUSTSEC"));
    }

    #[test]
    fn without_advisories_the_list_says_what_is_missing() {
        assert!(render("", None).contains("Vulnerabilities are missing here."));
    }
}
