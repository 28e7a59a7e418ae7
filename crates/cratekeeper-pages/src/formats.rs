//! Names and tiles of formats.

use cratekeeper_domain::Format;
use maud::{Html, html};

/// Returns the tile of a format. Screen readers say what it stands for, such as "npm package".
pub(crate) fn tile(format: Format) -> Html {
    html! { span class={ "tile is-" (format.word()) } role="img" aria-label=(format.noun()) title=(format.noun()) { (format.facts().letters) } }
}

/// Returns the tile for the head of a page.
pub(crate) fn large_tile(format: Format) -> Html {
    html! { span class={ "tile large is-" (format.word()) } role="img" aria-label=(format.noun()) title=(format.noun()) { (format.facts().letters) } }
}

/// Returns the tile next to a text that names the format. Screen readers skip it.
pub(crate) fn silent_tile(format: Format) -> Html {
    html! { span class={ "tile is-" (format.word()) } aria-hidden="true" { (format.facts().letters) } }
}
