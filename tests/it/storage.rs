//! Usage, retention and quotas.

pub(crate) mod calendar;
mod pages;
mod restores;
mod retention;
mod rules;
mod usage;
