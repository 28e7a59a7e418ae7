//! What the tables on the tabs of a package share.

use cratekeeper_domain::Mark;
use maud::{Html, html};

use super::PackageHead;
use crate::addresses::version_page;

/// Requirements can be whole addresses.
const REQUIREMENT_CHARS_MAX: usize = 80;

/// Links to a version, and says whether it can be used.
pub(crate) fn version_with_state(head: &PackageHead, version: &str, mark: Mark) -> Html {
    html! {
        a.name href=(version_page(&head.id, version)) { (version) }
        @match mark {
            Mark::Removed => { " " span.badge.bad { "removed" } }
            Mark::Yanked => { " " span.badge.bad { "yanked" } }
            Mark::Usable => { @if head.newest.as_deref() == Some(version) { " " span.badge.good { "current" } } }
        }
    }
}

/// Shows the versions that a package accepts, as its format writes them.
pub(super) fn requirement(versions: &str) -> Html {
    html! { @if !versions.is_empty() { code { (shorten(versions, REQUIREMENT_CHARS_MAX)) } } }
}

/// Takes the place of a table without rows.
pub(crate) fn nothing(message: &Html) -> Html {
    html! { div.card.nothing { (message) } }
}

pub(super) fn shorten(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
