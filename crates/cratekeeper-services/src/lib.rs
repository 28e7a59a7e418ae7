//! What a node does besides answering requests, and the state that all handlers share. Start with [`app::App`].

#![forbid(unsafe_code)]

pub mod app;
pub mod audit;
pub mod backup;
pub mod cached_packages;
pub mod compute;
pub mod docs_url;
pub mod existing_objects;
pub mod in_use;
pub mod issuers;
pub mod listen;
pub mod listings;
pub mod needs;
pub mod new_versions;
pub mod old_tokens;
pub mod other_urls;
mod own_thread;
pub mod platforms;
pub mod problems;
pub mod quotas;
pub mod recall;
pub mod refusals;
pub mod retention;
pub mod retired_tags;
pub mod running_requests;
pub mod sbom_objects;
pub mod sbom_queue;
pub mod sbom_workers;
pub mod sboms;
pub mod sign_in;
pub mod tasks;
pub mod usage;
pub mod webhooks;
