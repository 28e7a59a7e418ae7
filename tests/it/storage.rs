//! Usage, retention and quotas.

mod rules;
mod usage;
