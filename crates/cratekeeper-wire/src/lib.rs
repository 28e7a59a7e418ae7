//! Everything that a process sends or stores as bytes: generated code for `proto/`, conversions between protobuf and the domain,
//! and the framing of messages.

mod append;
pub mod backup;
pub mod bundle;
pub mod checkpoint;
#[cfg(feature = "grpc")]
mod codec;
mod command;
mod error;
mod event;
mod event_kind;
mod facts;
mod hash;
mod hash_tree;
mod log_entry;
mod record;
mod rejection;
mod scalar;

pub use append::{Append, decode_actor, decode_append, encode_actor, encode_append};
#[cfg(feature = "grpc")]
pub use codec::CheckedCodec;
pub use command::{decode_command, encode_command};
pub use error::DecodeError;
pub use event::audit::{decode_sbom_object, encode_sbom_object};
pub use event::docs::{decode_docs, encode_docs};
pub use event::image::{decode_image_manifest, encode_image_manifest};
pub use event::package::{
    decode_deletion, decode_package_file, encode_deletion, encode_package_file,
};
pub use event::public::{decode_fetched_file, encode_fetched_file};
pub use event::{EncodedEvent, decode_event, decode_typed_event, encode_event, encode_typed_event};
pub use event_kind::EventKind;
pub use hash::{CHAIN_START, chain_hash, leaf_hash};
pub use hash_tree::{HashTree, TreeHead};
pub use log_entry::{LogEntry, LoggedJob};
pub use record::{decode_record, record_bytes};
pub use rejection::{decode_rejection, encode_rejection};

/// Generated from `proto/`. After a change there, run `cargo test -p cratekeeper-wire` to regenerate it. The modules mirror the
/// protobuf packages, because generated code refers to other packages by relative paths.
#[expect(clippy::all, clippy::allow_attributes, clippy::too_many_lines, reason = "generated code")]
#[cfg_attr(feature = "grpc", expect(unused_qualifications, reason = "generated code"))]
pub mod pb {
    pub mod event {
        pub mod v1 {
            include!("generated/event.rs");
        }
        pub use v1::*;
    }
    pub mod peer {
        pub mod v1 {
            include!("generated/peer.rs");
        }
        pub use v1::*;
    }
    pub mod state {
        pub mod v1 {
            include!("generated/state.rs");
        }
        pub use v1::*;
    }
}
