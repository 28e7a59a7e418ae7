//! Gaps in the configuration through which bad packages can reach builds. Only administrators see them.

use std::collections::BTreeSet;

use cratekeeper_domain::words::counted;
use maud::{Html, html};

use crate::html_size::HtmlSize;

/// Maximum size of the names in one notice, in bytes.
const NAMES_BYTES_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub struct Gaps {
    /// True if the node mirrors public packages, but has no source of advisories about them.
    pub lacks_osv: bool,
    /// Upstreams of public packages whose malware no rule refuses.
    pub unprotected: Vec<String>,
    /// npm scopes that are ours only because they contain a package, such as `npm:@types`.
    pub unclaimed_scopes: BTreeSet<String>,
    /// Own packages without a namespace. An upstream would be asked for new names like theirs.
    pub unclaimed_packages: Vec<String>,
    /// Upstreams of images that serve nothing, because own images begin with their names.
    pub shadowed: Vec<String>,
}

impl Gaps {
    /// Returns a card. Empty if there is no gap.
    pub(super) fn card(&self) -> Html {
        let gaps = html! { (self.malware()) (self.names()) };
        html! {
            @if !gaps.is_empty() {
                section.card #gaps { h2 { "Gaps in the protection" } ul { (gaps) } }
            }
        }
    }

    /// Says why builds can download known malware.
    fn malware(&self) -> Html {
        html! {
            @if self.lacks_osv {
                li {
                    strong.state.bad { "This node learns of no malware in public packages." }
                    " Set " code { "policy.osv" } " in the configuration of all nodes."
                }
            }
            @for upstream in &self.unprotected {
                li {
                    strong.state.bad { "No rule refuses malware from the upstream " (upstream) "." } " Add "
                    code { "{ name = \"malware from " (upstream) "\", deny = { upstream = \"" (upstream) "\", advisory = \"malicious\" } }" }
                    " with " code { "cratekeeper policy apply" } "."
                }
            }
        }
    }

    fn names(&self) -> Html {
        let first = self.unclaimed_packages.first().and_then(|it| it.split_once(':'));
        let (format, _) = first.unwrap_or_default();
        let beginning = match format {
            "maven" => "GROUP:",
            "go" => "DOMAIN/COMPANY/",
            _ => "PREFIX-",
        };
        html! {
            @if !self.unclaimed_scopes.is_empty() {
                li {
                    strong { "Every publisher can create packages in these npm scopes" } ", only because they contain one already: "
                    (first_names(self.unclaimed_scopes.iter(), "other scope"))
                    br;
                    "If a scope belongs to your company, run " code { "cratekeeper namespace claim npm:@SCOPE" }
                    ". If it is public, claim your packages in it, and then the scope with " code { "--public" } "."
                }
            }
            @if !self.unclaimed_packages.is_empty() {
                li {
                    strong { "These packages have no namespace" } ", so builds look for new packages with similar names in the public registry: "
                    (first_names(self.unclaimed_packages.iter(), "other package"))
                    br;
                    "A stranger could register such a name first. Claim the beginnings that belong to your company, and try it first: "
                    code { "cratekeeper namespace claim '" (format) ":" (beginning) "*' --dry-run" }
                }
            }
            @for upstream in &self.shadowed {
                li {
                    strong { "The upstream " (upstream) " serves no public images" } ", because images of this registry begin with "
                    code { (upstream) "/" } ". Rename the upstream in the configuration of all nodes."
                }
            }
        }
    }
}

fn first_names<'a>(names: impl ExactSizeIterator<Item = &'a String>, others: &str) -> Html {
    let (total, mut bytes) = (names.len(), 0);
    let fitting = names.take_while(|name| {
        bytes += name.len();
        bytes <= NAMES_BYTES_MAX
    });
    let shown: Vec<&String> = fitting.collect();
    html! {
        @for name in &shown { code { (name) } " " }
        @if shown.len() < total { "and " (counted((total - shown.len()) as u64, others)) }
    }
}
