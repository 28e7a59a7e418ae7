//! What requests of all formats share: the caller and its rights, the client's address, the query, and the body.

pub(crate) mod authorization;
pub mod body;
pub mod browser;
pub mod caller;
pub(crate) mod client_address;
pub mod confirmed;
pub mod contact;
pub mod cookies;
pub(crate) mod credential;
mod docs_cookie;
pub mod downloader;
pub mod extractors;
pub mod job;
pub mod lacking_members;
pub mod lookup;
pub mod old_address;
pub mod owners;
pub mod paging;
pub(crate) mod prefetch;
pub(crate) mod probe;
pub mod query;
pub mod rate_limit;
pub mod read_blocking;
pub(crate) mod reading;
pub(crate) mod refusal;
pub(crate) mod trace;
pub(crate) mod unread;
