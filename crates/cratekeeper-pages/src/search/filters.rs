//! Links next to the results that sort a search, narrow it or widen it again.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cratekeeper_domain::{Owner, SearchOrder};
use maud::{Html, html};

use super::query::{ORDERS, split_filters};
use super::{SearchPage, first_page};
use crate::Frame;
use crate::addresses::encode_value;
use crate::package_list::owner_in_words;

/// Number of links in each group.
const FILTERS_MAX: usize = 5;
/// Number of filters in use that get a link.
const IN_USE_MAX: usize = 3;
/// Size of the addresses and texts of one group. Each address repeats the query.
const GROUP_BYTES_MAX: usize = 600;

/// A filter, and the text of the link that adds it.
type Filter = (String, String);

impl SearchPage<'_> {
    /// Returns the column next to the results.
    pub(super) fn filters(&self, frame: &Frame<'_>, has_words: bool) -> Html {
        let found = self.results.packages.iter();
        let owners = most_common(found.clone().flat_map(|it| &it.owners));
        let keywords = most_common(found.flat_map(|it| &it.keywords));
        let keywords = keywords.into_iter();
        let me = frame.visitor.map(|it| (format!("owner:{}", it.login), "Owned by me".to_owned()));
        let teams = self.teams.iter();
        let teams = teams.map(|team| owned_by(&Owner::Team((*team).clone())));
        html! {
            (self.orders(has_words))
            (self.group("Yours", me.into_iter().chain(teams)))
            (self.group("Owner", owners.into_iter().map(owned_by)))
            (self.group("Keyword", keywords.map(|it| (format!("keyword:{it}"), it.clone()))))
        }
    }

    /// Returns a link for each filter of this search that removes it.
    pub(super) fn in_use(&self) -> Html {
        let (filters, _) = split_filters(self.query);
        let without = |filter: &str| {
            let parts = self.query.split_whitespace();
            let rest: Vec<&str> = parts.filter(|part| *part != filter).collect();
            first_page(&rest.join(" "), self.order)
        };
        html! {
            @if !filters.is_empty() {
                ul.tags aria-label="Filters in use" {
                    @for filter in filters.into_iter().take(IN_USE_MAX) {
                        li { a href=(without(filter)) { span.hidden { "Remove " } (filter) span aria-hidden="true" { " ×" } } }
                    }
                }
            }
        }
    }

    /// Returns the address of this search without its filters, if it has words and filters.
    pub(super) fn without_filters(&self) -> Option<String> {
        let (filters, rest) = split_filters(self.query);
        let can_widen = !filters.is_empty() && !rest.is_empty();
        can_widen.then(|| first_page(&rest, self.order))
    }

    /// Explains the filters that people can type.
    pub(super) fn help(&self) -> Html {
        html! {
            details.help {
                summary title="How to search" { span aria-hidden="true" { "?" } span.hidden { "How to search" } }
                div.card {
                    p { "Type words, the name of a package, a person or a team. Add filters to narrow the results:" }
                    dl {
                        dt { code { "owner:alice" } } dd { "packages of an account" }
                        dt { code { "owner:team:web" } } dd { "packages of a team" }
                        @if self.results.matches.has_others() { dt { code { "format:npm" } } dd { "packages of a format" } }
                        dt { code { "keyword:http" } } dd { "crates with a keyword" }
                        dt { code { "needs:serde" } } dd { "crates that depend on it" }
                    }
                    p.muted { "Filters for crates also work in " code { "cargo search" } ". Downloads are those of the last 90 days." }
                }
            }
        }
    }

    /// Returns links that sort the list, with the current order marked.
    fn orders(&self, has_words: bool) -> Html {
        // Without words, nothing but use makes a package relevant.
        let (choice, current) = match (has_words, self.order) {
            (false, SearchOrder::Relevance) => (&ORDERS[1..], SearchOrder::Use),
            (false, order) => (&ORDERS[1..], order),
            (true, order) => (&ORDERS[..], order),
        };
        html! {
            div {
                h2 { "Sort by" }
                @for (order, _, name) in choice {
                    a href=(first_page(self.query, *order)) aria-current=[(*order == current).then_some("true")] { (name) }
                }
            }
        }
    }

    /// Returns links that each add a filter which the search does not have yet.
    fn group(&self, title: &str, filters: impl Iterator<Item = Filter>) -> Html {
        let has = |filter: &str| self.query.split_whitespace().any(|part| part == filter);
        let new = filters.filter(|(filter, _)| !has(filter)).take(FILTERS_MAX);
        let queries = new.map(|(filter, text)| (format!("{} {filter}", self.query.trim()), text));
        let mut bytes = 0;
        let fitting = queries.take_while(|(query, text)| {
            bytes += encode_value(query).len() + text.len();
            bytes <= GROUP_BYTES_MAX
        });
        let links: Vec<_> = fitting.collect();
        html! {
            @if !links.is_empty() {
                div {
                    h2 { (title) }
                    @for (query, text) in links { a href=(first_page(&query, self.order)) { (text) } }
                }
            }
        }
    }
}

fn owned_by(owner: &Owner) -> Filter {
    (format!("owner:{owner}"), owner_in_words(owner))
}

/// Returns the different values, the most common first. Returns none if there is nothing to choose.
fn most_common<T: Ord>(values: impl Iterator<Item = T>) -> Vec<T> {
    let mut counts = BTreeMap::new();
    for value in values {
        *counts.entry(value).or_insert(0_usize) += 1;
    }
    if counts.len() < 2 {
        return Vec::new();
    }
    let mut counted: Vec<(T, usize)> = counts.into_iter().collect();
    // This keeps the order of names where the numbers are equal.
    counted.sort_by_key(|(_, count)| Reverse(*count));
    counted.into_iter().map(|(value, _)| value).collect()
}
