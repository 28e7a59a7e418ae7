//! What a node does besides answering requests, and the state that all handlers share. Start with [`app::App`].

#![forbid(unsafe_code)]

pub mod addresses;
pub mod app;
pub mod audit;
pub mod authentication;
pub mod listen;
pub mod listings;
pub mod recall;
pub mod refusals;
pub mod releases;
pub mod storage;
pub mod tasks;
pub mod webhooks;
