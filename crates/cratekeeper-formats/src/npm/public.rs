//! Documents of public packages: reads them as an upstream sends them, merges newer ones, and renders what our clients get.
//!
//! A document can have thousands of versions and many megabytes. So its parts stay text that is borrowed from it, and rendering copies them.

mod document;
mod entry;
mod fields;
mod hashes;
mod kind;
mod latest;
mod manifest;
mod merge;
mod render;
mod tags;
#[cfg(test)]
mod test_documents;

pub use document::{PublicDocument, read};
pub use kind::Kind;
pub(crate) use latest::latest;
pub use merge::{accept, merge};
pub use render::{render, render_tags, render_version};
