//! Names and tiles of formats.

use cratekeeper_domain::Format;
use maud::{Markup, html};

/// Returns the name of a format in a list of formats.
pub(crate) fn title_of(format: Format) -> &'static str {
    match format {
        Format::Crate => "Crates",
        Format::Image => "Images",
        Format::Npm => "npm",
        Format::Pypi => "Python",
        Format::Maven => "Maven",
        Format::Go => "Go",
        Format::Gem => "Ruby",
    }
}

/// Returns the tile of a format. Screen readers say what it stands for, such as "npm package".
pub(crate) fn tile(format: Format) -> Markup {
    html! { span class={ "tile is-" (format.word()) } role="img" aria-label=(format.noun()) title=(format.noun()) { (letters(format)) } }
}

/// Returns the tile for the head of a page.
pub(crate) fn large_tile(format: Format) -> Markup {
    html! { span class={ "tile large is-" (format.word()) } role="img" aria-label=(format.noun()) title=(format.noun()) { (letters(format)) } }
}

/// Returns the tile next to a text that names the format. Screen readers skip it.
pub(crate) fn silent_tile(format: Format) -> Markup {
    html! { span class={ "tile is-" (format.word()) } aria-hidden="true" { (letters(format)) } }
}

fn letters(format: Format) -> &'static str {
    match format {
        Format::Crate => "rs",
        Format::Image => "oci",
        Format::Npm => "js",
        Format::Pypi => "py",
        Format::Maven => "mvn",
        Format::Go => "go",
        Format::Gem => "rb",
    }
}
