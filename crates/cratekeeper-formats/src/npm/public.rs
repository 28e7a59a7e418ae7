//! Documents of public packages: reads them as an upstream sends them, merges newer ones, and renders what our clients get.
//!
//! A document can have thousands of versions and many megabytes. So its parts stay text that is borrowed from it, and rendering copies them.

mod document;
mod entry;
mod fields;
mod integrity;
mod kind;
mod manifest;
mod merge;
mod render;
mod standing;
#[cfg(test)]
mod test_documents;
mod versions;

pub use document::{PublicDocument, read};
pub use integrity::{Integrity, IntegrityCheck};
pub use kind::Kind;
pub use merge::{Merged, accept, merge};
pub use render::{render, render_tags, render_version};
pub use standing::{Standing, Standings};
pub use versions::{ChangedFile, PublicVersion, PublicVersions};
