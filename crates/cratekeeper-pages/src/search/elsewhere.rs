//! Packages of upstreams next to the results: those that builds use, and where to look for one that no build has used yet.

use cratekeeper_domain::{Format, PublicId, SearchOrder, UpstreamName};
use maud::{Html, html};

use super::{exact, first_page};
use crate::formats::{large_tile, silent_tile};
use crate::package::onward;
use crate::package_list::Marks;
use crate::rows::Row;
use crate::setup::Install;
use crate::{Frame, ListedPackage, Setup, Usability};

/// What a search knows about upstreams without asking them.
#[derive(Debug, Default)]
pub struct UpstreamMatches {
    /// The public packages with the name that was searched, if builds use them. Each format can have one.
    pub exact: Vec<ListedPackage>,
    /// The same if only an advisory knows it. Malware has many ordinary names, so it comes after the results.
    pub malware: Vec<ListedPackage>,
    /// Other public packages in use whose names contain it.
    pub used: Vec<ListedPackage>,
    /// Address of the list of all such packages, if there are more.
    pub all_used: Option<String>,
    /// The public packages that would have this name. A search does not know whether they exist.
    pub maybe_public: Vec<PublicId>,
    /// The mirror that may have a crate with this name.
    pub maybe_in: Option<UpstreamName>,
    /// Index URL of that upstream, unless it is crates.io.
    pub original_index: Option<String>,
    /// The same instead, if an advisory reports malware in that crate.
    pub malware_in: Option<UpstreamName>,
}

impl UpstreamMatches {
    pub(super) fn has_packages(&self) -> bool {
        let has_malware = !self.malware.is_empty() || self.malware_in.is_some();
        !self.exact.is_empty() || has_malware || !self.used.is_empty()
    }

    pub(super) fn in_use(&self, marks: &Marks) -> Html {
        html! {
            @if !self.used.is_empty() {
                div.card {
                    h2 { "Public packages that builds use" }
                    ul.rows { @for package in &self.used { (package.marked_row(marks)) } }
                    @if let Some(address) = &self.all_used { (onward(address, "More in the cache")) }
                }
            }
        }
    }

    /// Warns of malware that only an advisory knows. Such a crate has no page that a link could lead to.
    pub(super) fn reported(&self, frame: &Frame<'_>, name: &str) -> Html {
        html! {
            @for package in &self.malware { (exact::card(package, frame)) }
            @if let Some(upstream) = &self.malware_in {
                div.card.exact.bad {
                    (large_tile(Format::Crate))
                    div.about {
                        h2 { strong { (name) } " " (Usability::Malware) }
                        p { "An advisory reports malware in this crate of " (upstream) ". Do not install it." }
                    }
                }
            }
        }
    }

    /// Says how to get a package that no build has used yet. The name may not be that of a crate, so only those who look for crates get a command.
    pub(super) fn unused(
        &self,
        frame: &Frame<'_>,
        setup: &Setup,
        name: &str,
        wants_crates: bool,
        has_results: bool,
    ) -> Html {
        match &self.maybe_in {
            // The name is then probably a part of ours, or a typo. Anyone can publish a crate with it.
            Some(upstream) if wants_crates && has_results => unused_notice(name, upstream),
            Some(upstream) if wants_crates => {
                unused_crate(frame, setup, name, upstream, self.original_index.as_deref())
            }
            None if self.maybe_public.is_empty() => Html::default(),
            _ => html! {
                div.card {
                    h2 { "Looking for a public package?" }
                    ul.rows {
                        @for id in &self.maybe_public { (to_public(id)) }
                        @if let Some(upstream) = &self.maybe_in { (to_crate(name, upstream)) }
                    }
                }
            },
        }
    }
}

/// Opening this page asks the upstream, so crawlers must not follow the link.
fn to_public(id: &PublicId) -> Html {
    html! {
        li {
            (silent_tile(id.format()))
            div.about {
                a.name href={ "/upstream/" (id) } rel="nofollow" { "Look it up on " (id.upstream()) }
                p { "See whether it exists, and whether builds can use it" }
            }
        }
    }
}

fn to_crate(name: &str, upstream: &UpstreamName) -> Row {
    Row {
        picture: silent_tile(Format::Crate),
        address: first_page(&format!("{name} format:crate"), SearchOrder::default()),
        name: html! { "Get a crate from " (upstream) },
        text: html! { "It appears here after its first use" },
        ..Row::default()
    }
}

fn unused_crate(
    frame: &Frame<'_>,
    setup: &Setup,
    name: &str,
    upstream: &UpstreamName,
    index: Option<&str>,
) -> Html {
    let install = Install::Mirrored { upstream: upstream.as_str(), index, name, version: None };
    html! { (unused_notice(name, upstream)) (setup.install(frame, &install)) }
}

fn unused_notice(name: &str, upstream: &UpstreamName) -> Html {
    html! {
        div.card {
            h2 { "Looking for “" (name) "” from " (upstream) "?" }
            p {
                "Crates of " (upstream) " appear here when a build uses them for the first time. "
                "Check the spelling first, because attackers publish crates with similar names."
            }
        }
    }
}
