//! IDs of trusted pipelines.

use crate::name::hex_id::hex_id;

hex_id!(
    /// Public ID of a trusted pipeline.
    TrustId,
    "invalid ID of a trusted pipeline: expected 16 lowercase hex digits; list the pipelines to see their IDs"
);
