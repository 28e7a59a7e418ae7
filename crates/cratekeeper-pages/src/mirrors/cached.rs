//! The public packages that builds use, with a search, and the space that they need.

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Format, format_size};
use maud::{Html, html};

use super::MirrorsPage;
use crate::addresses::encode_value;
use crate::formats::tile;
use crate::moment::day_of;
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::rows::Row;

#[derive(Debug, Default)]
pub struct CachedPackages {
    pub rows: Vec<CachedRow>,
    /// Number of cached packages, regardless of `search`.
    pub total: usize,
    /// What their names must contain.
    pub search: String,
    /// True if the largest comes first, instead of the one that was used last.
    pub is_by_size: bool,
    /// True if more packages match than all pages show.
    pub has_more: bool,
    /// True while the node still collects the list.
    pub is_incomplete: bool,
}

#[derive(Debug, Clone)]
pub struct CachedRow {
    pub format: Format,
    pub upstream: String,
    pub name: String,
    pub bytes: u64,
    /// A time on the day of its last download.
    pub used_ms: u64,
}

impl CachedPackages {
    pub(super) fn card(&self, page: &MirrorsPage, now_ms: u64, onward: &Html) -> Html {
        let bytes = page.shown().iter().filter_map(|it| it.status.stored_bytes).sum();
        html! {
            section.card #cached {
                h2 { "Cached " small { (counted(self.total, "package")) ", " (format_size(bytes)) } }
                @if self.is_incomplete { p.muted role="status" { "This node is still collecting this list. Load this page again in a moment." } }
                @if self.total == 0 {
                    p.muted { "A package appears here after its first download. " a href="/setup" { "Connect a computer" } ", and run a build." }
                } @else {
                    (self.form(&page.address()))
                    @if self.rows.is_empty() { p { "No cached package matches “" (self.search) "”." } }
                    ul.rows { @for row in &self.rows { (row.row(now_ms)) } }
                }
                @if self.has_more { p.muted { "More packages match than these pages can list. Search for a part of the name." } }
                (onward)
            }
        }
    }

    /// Returns the address of this list in an order.
    pub fn address(&self, page: &str, is_by_size: bool) -> String {
        let order = if is_by_size { "size" } else { "used" };
        let search = encode_value(&self.search);
        format!("{page}?tab=cached&name={search}&sort={order}")
    }

    fn form(&self, address: &str) -> Html {
        html! {
            div.choices {
                form.line role="search" aria-label="Cached packages" action=(address) {
                    input type="hidden" name="tab" value="cached";
                    @if self.is_by_size { input type="hidden" name="sort" value="size"; }
                    input type="search" name="name" value=(self.search) placeholder="Part of a name" aria-label="Name of a cached package"
                        autocomplete="off" spellcheck="false";
                    button { "Find" }
                }
                nav aria-label="Order" {
                    @for (is_by_size, name) in [(false, "Last used"), (true, "Largest")] {
                        a href=(self.address(address, is_by_size)) aria-current=[(is_by_size == self.is_by_size).then_some("true")] { (name) }
                    }
                }
            }
        }
    }
}

impl CachedRow {
    pub(crate) fn row(&self, now_ms: u64) -> Row {
        Row {
            picture: tile(self.format),
            address: if self.format.facts().mirrors_paths {
                String::new()
            } else {
                format!("/upstream/{}/{}", self.upstream, self.name)
            },
            name: html! { (cut(&self.name, NAME_BYTES_MAX)) },
            after: html! { span.version { (self.upstream) } },
            text: Html::default(),
            end: html! {
                span.end.cache {
                    span { @if self.bytes == 0 { "not stored" } @else { (format_size(self.bytes)) } }
                    span { span.hidden { "Last used " } (day_of(now_ms, self.used_ms)) }
                }
            },
        }
    }
}

#[cfg(test)]
impl CachedPackages {
    /// The first of 1,204 packages, which was used on the day of `Frame::EXAMPLE`.
    pub(crate) fn example() -> CachedPackages {
        let row = CachedRow {
            format: Format::Npm,
            upstream: "npm".to_owned(),
            name: "is-odd".to_owned(),
            bytes: 12_345,
            used_ms: crate::Frame::EXAMPLE.now_ms,
        };
        CachedPackages { rows: vec![row], total: 1204, ..CachedPackages::default() }
    }
}
