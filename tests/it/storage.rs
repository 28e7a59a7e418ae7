//! Usage, retention and quotas.
