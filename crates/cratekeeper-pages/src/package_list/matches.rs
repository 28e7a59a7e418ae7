//! The row of formats, each with its number of packages.

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Format, SearchOrder};
use maud::{Html, html};

use crate::formats::silent_tile;
use crate::search::first_page;

/// How many packages of each format match. Contains only the formats of this registry.
#[derive(Debug, Clone)]
pub struct Matches(pub Vec<(Format, usize)>);

impl Matches {
    /// Number of packages of all formats.
    pub fn total(&self) -> usize {
        self.0.iter().map(|(_, count)| count).sum()
    }

    /// True if this registry has more than crates.
    pub(crate) fn has_others(&self) -> bool {
        self.0.len() > 1
    }

    /// Links to the packages of each format that match a query.
    pub(crate) fn links(&self, query: &str) -> Html {
        html! {
            @if self.total() > 0 {
                nav.formats aria-label="Formats" { (self.of_formats(query, SearchOrder::default(), None)) }
            }
        }
    }

    /// The same for the page of a search. Without a `current` format, it shows all of them.
    pub(crate) fn choice(&self, words: &str, order: SearchOrder, current: Option<Format>) -> Html {
        let matching = self.0.iter().filter(|(_, count)| *count > 0).count();
        html! {
            @if matching > 1 || (current.is_some() && self.has_others()) {
                nav.formats aria-label="Formats" {
                    a.all href=(first_page(words, order)) aria-current=[current.is_none().then_some("page")] {
                        "All " (count(self.total()))
                    }
                    (self.of_formats(words, order, current))
                }
            }
        }
    }

    fn of_formats(&self, words: &str, order: SearchOrder, current: Option<Format>) -> Html {
        html! {
            @for (format, matches) in self.0.iter().copied() {
                @let is_current = Some(format) == current;
                @if matches > 0 || is_current {
                    @let query = format!("{words} format:{}", format.word());
                    a href=(first_page(&query, order)) aria-current=[is_current.then_some("page")] {
                        (silent_tile(format)) (format.facts().title) " " (count(matches))
                    }
                }
            }
        }
    }
}

fn count(matches: usize) -> Html {
    html! { span.count { (grouped(matches)) } }
}
