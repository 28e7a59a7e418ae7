//! Usage, retention and quotas.

pub(crate) mod calendar;
mod dependencies;
pub(crate) mod mishaps;
mod pages;
mod removed_releases;
mod restores;
mod retention;
mod rules;
mod usage;
mod uses;
