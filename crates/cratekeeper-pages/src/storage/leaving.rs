//! The packages from which retention rules will soon remove something.

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Day, Format, PackageId, format_size};
use maud::{Html, html};

use crate::Neighbors;
use crate::addresses::package_page;
use crate::formats::tile;
use crate::moment::date;
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::rows::Row;

/// Takes the place of a forecast, so that no one concludes that nothing will be removed.
pub(crate) const COMPUTING: &str = "The registry is still computing what the retention rules will remove. Load this page again in a minute.";

#[derive(Debug, Default)]
pub struct LeavingPackages {
    /// Those on this page, the earliest first.
    pub packages: Vec<LeavingPackage>,
    pub total: usize,
    pub neighbors: Neighbors,
    /// True if there are rules, but no forecast yet.
    pub is_computing: bool,
}

#[derive(Debug)]
pub struct LeavingPackage {
    pub id: PackageId,
    pub releases: u64,
    pub first_day: u32,
    pub freed_bytes: u64,
    /// Names of the rules for this package.
    pub rules: Vec<String>,
}

/// Returns the address of the tab Storage of an image or a file package.
pub(crate) fn storage_tab(id: &PackageId) -> String {
    format!("{}?tab=storage", package_page(id))
}

/// Returns `1 image`, or `1,204 versions`.
pub(crate) fn releases(format: Format, count: u64) -> String {
    let noun = match format {
        Format::Image => "image",
        _ => "version",
    };
    counted(count, noun)
}

impl LeavingPackages {
    /// Empty if nothing will be removed.
    pub(super) fn card(&self) -> Html {
        html! {
            @if self.is_computing || self.total > 0 {
                section.card.leaving #leaving {
                    h2 {
                        "Will be deleted soon"
                        @if self.total > 0 { " " small { (counted(self.total, "package")) } }
                    }
                    (self.list())
                    (self.neighbors.render("Earlier", "Later"))
                }
            }
        }
    }

    pub(super) fn list(&self) -> Html {
        html! {
            @if self.is_computing { p.muted role="status" { (COMPUTING) } }
            @else {
                p.footnote { "A version stays if someone downloads it before its day. Owners can also open a package and choose " strong { "Keep" } "." }
                ul.rows { @for package in &self.packages { (package.row()) } }
            }
        }
    }
}

impl LeavingPackage {
    fn row(&self) -> Row {
        let format = self.id.format();
        Row {
            picture: tile(format),
            address: storage_tab(&self.id),
            name: html! { (cut(self.id.name(), NAME_BYTES_MAX)) },
            text: html! {
                (releases(format, self.releases)) ", starting " (date(Day(self.first_day))) ". "
                @if self.rules.len() == 1 { "Rule: " } @else { "Rules: " } (cut(&self.rules.join(", "), NAME_BYTES_MAX))
            },
            end: html! { span.end { (format_size(self.freed_bytes)) } },
            ..Row::default()
        }
    }
}
