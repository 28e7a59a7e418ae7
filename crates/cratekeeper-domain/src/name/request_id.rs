//! IDs of requests.

/// Identifies one client request. Stays the same through retries and forwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RequestId(pub [u8; 16]);
