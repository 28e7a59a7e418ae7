//! What the registry answers to programs over HTTP, with one folder for each kind of client. `routes` lists the handlers, and only `error`
//! chooses a status.

#![forbid(unsafe_code)]

pub mod api;
pub mod cargo;
pub mod error;
pub mod files;
pub mod images;
pub mod limits;
pub mod mirror;
pub mod request;
pub mod response;
pub mod routes;
pub mod schema;
pub mod time;
pub mod uploads;
