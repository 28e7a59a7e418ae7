//! What responses of all formats share: the envelope, headers for caches, compression, and metrics.

pub mod attachment;
pub mod caching;
pub mod compressed;
pub mod csv;
pub mod deadline;
pub mod envelope;
pub mod etag;
pub mod file;
mod header;
pub mod held;
mod length;
pub(crate) mod measure;
pub mod owners;
pub(crate) mod package_requests;
pub mod protocol;
pub(crate) mod ranges;
pub mod tarball;
pub mod text;

pub use header::set_header;

/// Enough for a file and the headers that all responses get, so that their map never grows.
pub(crate) const HEADERS_CAPACITY: usize = 12;
