//! The results of a search: crates and packages of other formats.

use cratekeeper_domain::{Owner, PackageId};
use maud::{Markup, html};

use crate::crate_list;
use crate::moment::ago;
use crate::owners::first_owners;
use crate::{DownloadCount, ListedCrate, Neighbors};

/// Of packages with many owners, only some are listed.
const OWNERS_MAX: usize = 3;

/// One page of the results, best matches first.
#[derive(Debug)]
pub struct SearchResults {
    pub found: Vec<SearchResult>,
    /// Number of results on all pages.
    pub total: usize,
    pub neighbors: Neighbors,
}

#[derive(Debug)]
pub enum SearchResult {
    Crate(ListedCrate),
    Package(ListedPackage),
}

/// An image or a file package.
#[derive(Debug)]
pub struct ListedPackage {
    pub id: PackageId,
    /// The newest usable version, or the newest tag of an image, and when it was published.
    pub newest: Option<(String, u64)>,
    pub description: String,
    pub owners: Vec<Owner>,
    /// Downloads in the last 90 days.
    pub downloads: DownloadCount,
}

impl SearchResults {
    pub(super) fn render(&self, now_ms: u64) -> Markup {
        html! {
            @if self.found.is_empty() { p { "There are no results on this page." } }
            ul.cards {
                @for result in &self.found {
                    li {
                        @match result {
                            SearchResult::Crate(krate) => { (crate_list::card(krate, now_ms)) }
                            SearchResult::Package(package) => { (card(package, now_ms)) }
                        }
                    }
                }
            }
            (self.neighbors.render("Previous", "Next"))
        }
    }
}

impl SearchResult {
    pub(super) fn owners(&self) -> &[Owner] {
        match self {
            SearchResult::Crate(krate) => &krate.owners,
            SearchResult::Package(package) => &package.owners,
        }
    }

    pub(super) fn keywords(&self) -> &[String] {
        match self {
            SearchResult::Crate(krate) => &krate.keywords,
            SearchResult::Package(_) => &[],
        }
    }
}

fn card(package: &ListedPackage, now_ms: u64) -> Markup {
    html! {
        h3.item { a.name href={ "/packages/" (package.id) } { (package.id.name()) } }
        @if let Some((version, _)) = &package.newest { " " span.version { (version) } }
        " " span.badge { (package.id.format().noun()) }
        @if !package.description.is_empty() { p { (package.description) } }
        div.more {
            @if let Some((_, published_ms)) = &package.newest { (ago(now_ms, *published_ms)) }
            @if package.downloads.known > 0 { " " span { (package.downloads.recent_in_words()) } }
            @if !package.owners.is_empty() { " " span { "Owned by " (first_owners(&package.owners, OWNERS_MAX)) } }
        }
    }
}
