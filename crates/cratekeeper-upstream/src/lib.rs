//! Requests to other registries, the upstreams of the mirror, and for advisories about their packages. No other crate sends such
//! requests. This crate does not decide what clients see: it returns the bytes of an upstream, or a [`Fault`].

mod addresses;
mod advisories;
mod audience;
mod body;
mod catalog;
mod checksum_database;
mod client;
mod config_json;
mod connections;
mod documents;
mod downloads;
mod encoding;
mod fault;
mod health;
mod hosts;
mod images;
mod index;
mod meaning;
mod old_registry;
mod options;
mod osv;
mod plain_files;
mod probes;
mod public_files;
mod room;
mod share;
mod slots;
mod tarball;
#[cfg(test)]
mod test_upstream;

pub use addresses::{ConfiguredResolver, is_public as is_public_address};
pub use advisories::AdvisorySource;
pub use audience::Audience;
pub use body::DocumentBody;
pub use catalog::FoundCrates;
pub use checksum_database::ChecksumDatabase;
pub use client::Upstream;
pub use documents::DocumentAnswer;
pub use fault::{Fault, Postponement};
pub use health::{Health, retry_after};
pub use images::ImageManifest;
pub use index::{IndexAnswer, unpack_index_file};
pub use meaning::FILE_HEAD_TIMEOUT;
pub use old_registry::{OldRequest, OldResponse};
pub use options::{InvalidOption, Options, format_words};
pub use osv::{OsvReading, OsvSource, OsvStamp};
pub use plain_files::{FileKind, PlainAnswer, Validators};
pub use probes::{ProbeResponse, Tail};
pub use public_files::FilePart;
pub use share::Fit;
pub use tarball::{TarballStream, Transfer};
