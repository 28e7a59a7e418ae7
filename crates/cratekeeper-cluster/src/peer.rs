//! Communication between nodes, over gRPC. Each layer uses only those below it:
//!
//! 1. `server` answers calls, with `admission` for joining nodes and `execution` for forwarded commands.
//! 2. `forward`, `downloads`, `probes` and `slow_disks` make the calls that are not openraft's own.
//! 3. `client` is openraft's network.
//! 4. `append`, `commands` and `snapshot` are the three kinds of streams. `forward_encoding` has the messages of forwarded calls.
//! 5. `host` is what the service needs from this node, and `peers` what a leader knows about the others.
//! 6. The rest encodes Raft's messages, and opens and secures connections.

mod accept;
mod admission;
mod append;
mod client;
mod commands;
mod connection;
mod dial;
mod downloads;
mod encoding;
mod execution;
mod forward;
mod forward_encoding;
mod host;
mod identity;
mod newest_vote;
mod peers;
#[cfg(test)]
mod peers_tests;
mod probes;
mod refusals;
mod reports;
mod server;
mod slow_disks;
mod snapshot;
mod tls;
mod tls_faults;
#[cfg(test)]
mod tls_tests;
mod trace;

pub(crate) use client::PeerNetwork;
pub(crate) use dial::{Dialer, HelloError, MESSAGE_BYTES_MAX};
pub(crate) use host::{
    Answer, CallError, Change, Confirmation, JoinAnswer, MemberState, NoQuorum, PeerHost,
    PeerRequests, ReadIndex,
};
pub(crate) use newest_vote::NewestVote;
pub(crate) use peers::Peers;
pub(crate) use reports::{About, AppliedReport};
pub(crate) use server::{BoundPeer, bind};
pub(crate) use slow_disks::EarlyVote;
pub(crate) use tls::PeerCertificates;
pub use tls::check_peer_certificate;
