//! IDs of tokens.

use crate::name::hex_id::hex_id;

hex_id!(
    /// Public ID of a token, chosen at random by the issuer.
    TokenId,
    "invalid token ID: expected 16 lowercase hex digits; list the account's tokens to see their IDs"
);
