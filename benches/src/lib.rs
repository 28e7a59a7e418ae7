//! Test data for benchmarks: packages to publish, public packages, and synthetic registries.

pub mod package;
pub mod public_files;
pub mod synthetic;
