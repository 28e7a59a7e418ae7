//! Addresses of the pages of packages. Webhooks and lists for clients link to them, too.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::format::Format;
use crate::name::PackageId;

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'+')
    .remove(b'@');

/// Returns the address of the page of a package.
pub fn package_page(id: &PackageId) -> String {
    match id.format() {
        Format::Crate => format!("/crates/{id}"),
        _ => format!("/packages/{id}"),
    }
}

/// Returns the address of the page that shows a version, or a tag of an image.
pub fn version_page(id: &PackageId, version: &str) -> String {
    let package = package_page(id);
    match id.format() {
        Format::Crate => format!("{package}/{version}"),
        Format::Image => package,
        _ => format!("{package}?version={}", encode_value(version)),
    }
}

/// Encodes a path for a URL. Slashes still separate its components.
pub fn encode(path: &str) -> String {
    utf8_percent_encode(path, ENCODED).to_string()
}

/// Encodes a value for a query, where `+` is a space.
pub fn encode_value(text: &str) -> String {
    encode(text).replace('+', "%2B")
}
