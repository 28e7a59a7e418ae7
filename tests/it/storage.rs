//! Usage, retention and quotas.

pub(crate) mod calendar;
mod dependencies;
mod folders;
pub(crate) mod mishaps;
mod pages;
pub(crate) mod promise;
mod quotas;
mod removed_releases;
mod restores;
mod retention;
mod rules;
mod usage;
mod uses;
