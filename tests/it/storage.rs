//! Usage, retention and quotas.

mod rules;
