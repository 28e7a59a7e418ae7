//! What clients of images and file packages send, as pure functions with one folder for each format. They know paths, documents and headers, but
//! neither accounts nor the store. The folder `docs` is for the documentation of crates.

pub mod about;
pub mod archive;
pub mod client_settings;
pub mod contents;
pub mod docs;
pub mod gem;
pub mod go;
pub mod image;
pub mod import;
pub mod krate;
pub mod lock_file;
pub mod maven;
pub mod needs;
pub mod npm;
pub mod package;
pub mod paths;
pub mod plain;
pub mod public;
pub mod pypi;
pub mod requirements;
pub mod retention;
pub mod sbom;
pub mod settings_editor;
pub mod wildcard;
