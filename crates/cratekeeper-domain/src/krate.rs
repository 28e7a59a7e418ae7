//! What cargo sends and reads: versions, manifests, tarballs and index lines.

mod imported_version;
mod index_line;
pub(crate) mod licenses;
pub(crate) mod manifest;
mod publish_frame;
pub(crate) mod requirement;
mod stored_docs;
mod tarball;
mod version;
mod version_facts;

pub use imported_version::ImportedVersion;
pub use index_line::{mark_index_line, render_index_line};
pub use manifest::{
    CRATES_IO, Rules, ValidatedUpload, is_crates_io, is_same_index, mirror_at, validate_packed,
    validate_upload,
};
pub use publish_frame::PublishFrame;
pub use requirement::Requirement;
pub use stored_docs::{StoredArchive, StoredDocs};
pub use tarball::{BoundedReader, leads_out, read_raw_entries, validate_mirrored_tarball};
pub use version::Version;
pub use version_facts::{Dependency, DependencyKind, VersionFacts};
