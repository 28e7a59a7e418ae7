//! Usage, retention and quotas.

mod pages;
mod rules;
mod usage;
