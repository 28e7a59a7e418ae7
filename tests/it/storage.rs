//! Usage, retention and quotas.

pub(crate) mod calendar;
mod dependencies;
mod pages;
mod removed_releases;
mod restores;
mod retention;
mod rules;
mod usage;
