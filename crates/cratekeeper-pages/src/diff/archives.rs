//! Says which archive of a version is compared. A wheel or a JAR can contain other code than the sources next to it.

use cratekeeper_domain::words::grouped;
use maud::{Html, html};

use super::address::DiffAddress;
use super::fitting;
use crate::words::with_commas;

/// Maximum size of the links to other archives.
const LINKS_BYTES_MAX: usize = 2_000;

/// The names of the archives of the version that a comparison leads to. Empty for a crate.
#[derive(Debug, Default)]
pub struct ComparedArchives {
    pub shown: String,
    /// True if the address names it.
    pub is_chosen: bool,
    pub others: Vec<String>,
}

impl ComparedArchives {
    /// `versions` is the address of the comparison without an archive.
    pub(super) fn notice(&self, versions: &DiffAddress) -> Html {
        let link = |name: &String| html! { a href=(versions.in_archive(name).0) rel="nofollow" { (name) } };
        let (links, more) = fitting(self.others.iter().map(link).collect(), LINKS_BYTES_MAX);
        html! {
            @if !self.others.is_empty() {
                p.notice.archives {
                    "This page compares only " b { (self.shown) } ". Other archives of this version can contain other code: "
                    (with_commas(links))
                    @if more > 0 { " and " (grouped(more)) " more" }
                    "."
                }
            }
        }
    }
}
