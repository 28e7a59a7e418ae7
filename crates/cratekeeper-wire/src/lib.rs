//! Everything that a process sends or stores as bytes: generated code for `proto/`, conversions between protobuf and the domain,
//! and the framing of messages.

// First, because the other modules use its macros.
#[macro_use]
mod conversion;

mod append;
pub mod backup;
pub mod bundle;
pub mod checkpoint;
#[cfg(feature = "grpc")]
mod codec;
mod command;
mod error;
mod event;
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
pub use conversion::Wire;
pub use error::DecodeError;
pub use event::{
    EncodedEvent, EventKind, decode_event, decode_typed_event, encode_event, encode_typed_event,
};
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
