//! `/search`: packages, people and teams that match a query.

mod elsewhere;
mod exact;
mod filters;
mod people;
mod query;
#[cfg(test)]
mod tests;

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Closeness, Format, PackageId, SearchOrder, TeamName};
pub use elsewhere::UpstreamMatches;
use maud::{Html, html};
pub use people::FoundOwner;
pub(crate) use query::first_page;
use query::split_filters;
pub use query::{limit_query, search_address, split_format};

use crate::package_list::{Marks, marked_rows};
use crate::{Frame, ListedPackage, PackageList, PackageOrigin, Setup};

#[derive(Debug)]
pub struct SearchPage<'a> {
    /// The query as the visitor wrote it. Without one, all packages are listed.
    pub query: &'a str,
    pub order: SearchOrder,
    /// Its numbers are those of all formats, even if the query asks for one.
    pub results: &'a PackageList,
    /// How closely the results match.
    pub closeness: Closeness,
    /// The account and the team with the name in the query.
    pub owners: &'a [FoundOwner],
    /// Teams of the visitor.
    pub teams: &'a [&'a TeamName],
    pub elsewhere: &'a UpstreamMatches,
    /// If the page lists all packages and there are none: those without a version that can be used.
    pub unusable: &'a [PackageId],
    pub setup: Setup,
}

impl SearchPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (format, rest) = split_format(self.query);
        let (_, words) = split_filters(&rest);
        let (title, marks) = (self.title(format, &rest), Marks::new(&words));
        let has_filters = self.results.total > 1 && !self.has_typos();
        let wants_crates = format == Some(Format::Crate) || !self.results.matches.has_others();
        let content = html! {
            (self.results.matches.choice(&rest, self.order, format))
            div.results.filtered[has_filters] {
                div.summary {
                    h1 { (title) }
                    (self.in_use())
                    @if has_filters { a.to-filters href="#filters" { "Sort, filter" } }
                    (self.help())
                }
                div.pile {
                    @if let Some(format) = self.listed_format() { (self.setup.above_list(frame, format)) }
                    (people::card(self.owners, frame.now_ms))
                    (self.packages(frame, &marks))
                    (self.elsewhere.in_use(&marks))
                    (self.elsewhere.reported(frame, &rest))
                    @if self.results.total == 0 && !self.has_other_results() { (self.nothing(&rest)) }
                    (self.elsewhere.unused(frame, &self.setup, &rest, wants_crates, self.results.total > 0))
                }
                @if has_filters { aside #filters aria-label="Order and filters" { (self.filters(frame, !words.is_empty())) } }
            }
        };
        frame.document_with_search(&title, "Find a package, a team or a person", &content)
    }

    /// Returns a format of this registry if the page begins the list of all its packages.
    fn listed_format(&self) -> Option<Format> {
        let (format, rest) = split_format(self.query);
        let is_served = self.results.matches.0.iter().any(|it| Some(it.0) == format);
        format.filter(|_| is_served && rest.is_empty() && self.results.neighbors.before.is_none())
    }

    fn title(&self, format: Option<Format>, words: &str) -> String {
        let noun = match format {
            Some(format) => format.noun(),
            None if self.results.matches.has_others() => "package",
            None => Format::Crate.noun(),
        };
        match (words, self.results.total) {
            ("", 0) if !self.unusable.is_empty() => format!("No {noun} can be used"),
            ("", 0) if self.has_other_results() => format!("All {noun}s in use are public"),
            ("", 0) => format!("There are no {noun}s yet"),
            ("", _) => format!("All {noun}s"),
            _ if self.has_other_results() => format!("Results for “{words}”"),
            (_, 0) => format!("No {noun} matches “{words}”"),
            _ if self.has_typos() => format!("No {noun} matches “{words}”"),
            _ if self.closeness == Closeness::SomeWords => format!("Results for “{words}”"),
            (_, 1) => format!("1 {noun} matches “{words}”"),
            (_, total) => format!("{} {noun}s match “{words}”", grouped(total)),
        }
    }

    /// True if the search has found something that the number of results does not include.
    fn has_other_results(&self) -> bool {
        !self.owners.is_empty() || self.elsewhere.has_packages()
    }

    /// Returns whether the results match only because typos are tolerated.
    fn has_typos(&self) -> bool {
        let closeness = matches!(self.closeness, Closeness::Typos | Closeness::SimilarName);
        closeness && self.results.total > 0
    }

    /// Returns the cards of packages with exactly this name, and then the list of the others.
    fn packages(&self, frame: &Frame<'_>, marks: &Marks) -> Html {
        let (all, neighbors) = (&self.results.packages, &self.results.neighbors);
        let (exact, others) = all.split_at(self.results.count_exact(self.query));
        html! {
            @for package in exact.iter().chain(&self.elsewhere.exact) { (exact::card(package, frame)) }
            @if !others.is_empty() {
                div.card.found {
                    @if self.has_typos() && self.has_other_results() { h2 { "Packages with a similar name" } }
                    @else if self.has_typos() { h2 { "Did you mean one of these?" } }
                    @else { h2.hidden { "Results" } }
                    @if self.closeness == Closeness::SomeWords { p.muted { "The first results have most of these words." } }
                    (marked_rows(others, marks, frame.now_ms))
                }
            }
            @if all.is_empty() && self.results.total > 0 { p { "There are no results on this page." } }
            (neighbors.render("Previous", "Next"))
        }
    }

    /// Says what to do without results.
    fn nothing(&self, words: &str) -> Html {
        let elsewhere = self.results.matches.total();
        html! {
            @if !self.unusable.is_empty() {
                // Their owners need them, to restore a version or to publish a new one.
                div.card {
                    h2 { "These packages have no version that can be used" }
                    ul.rows { @for id in self.unusable { (ListedPackage::new(PackageOrigin::Own(id.clone())).row()) } }
                }
            } @else if !words.is_empty() {
                p.muted {
                    "Check the spelling, or use other words. A search looks at names, keywords, categories and descriptions."
                    @if let Some(address) = self.without_filters() { " Or " a href=(address) { "search without filters" } "." }
                    @else if elsewhere > 0 { " Or " a href=(first_page(words, self.order)) { "search all formats" } "." }
                }
            } @else if self.listed_format().is_none() {
                p { a href="/setup" { "Set up your computer" } " to publish the first one." }
            }
        }
    }
}
