//! Our own calls, which the command line and scripts use: packages of all formats, accounts and their rights, the history, mirrors and their policy,
//! backups, webhooks, and the members of the cluster.

pub mod accounts;
pub mod actors;
pub mod backup;
pub(crate) mod bundle;
pub mod cluster;
pub(crate) mod crate_history;
pub mod event_json;
pub mod events;
pub(crate) mod import;
pub mod mirror_usage;
pub(crate) mod mirrored_tarball;
pub(crate) mod namespaces;
pub mod new_trust;
pub mod package;
pub(crate) mod policy;
mod policy_body;
pub(crate) mod policy_denials;
pub(crate) mod policy_replay;
pub(crate) mod problems;
pub(crate) mod proofs;
mod public_checksum;
mod public_version;
pub mod reading_limits;
pub mod recall;
pub mod refusals;
mod refused_parts;
pub(crate) mod retention;
pub(crate) mod setup;
pub mod teams;
pub mod tokens;
pub mod trusts;
pub mod upstreams;
pub mod usage;
pub(crate) mod version_users;
pub mod webhooks;
pub mod withdrawal;
