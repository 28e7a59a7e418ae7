//! IDs of sessions.

use crate::name::hex_id::hex_id;

hex_id!(
    /// Public ID of a session. The first half is the time of its beginning, so the newest sessions of an account are easy to find.
    SessionId,
    "invalid session ID: expected 16 lowercase hex digits"
);

impl SessionId {
    /// `distinct` separates sessions of one account that begin in the same second.
    pub fn begun_at(time_ms: u64, distinct: [u8; 4]) -> SessionId {
        let seconds = u32::try_from(time_ms / 1000).unwrap_or(u32::MAX);
        let mut bytes = [0; 8];
        bytes[..4].copy_from_slice(&seconds.to_be_bytes());
        bytes[4..].copy_from_slice(&distinct);
        SessionId::from_random(bytes)
    }

    /// Returns the time in the ID.
    pub(crate) fn time_ms(&self) -> u64 {
        let seconds = u32::from_str_radix(&self.as_str()[..8], 16);
        u64::from(seconds.unwrap_or_default()) * 1000
    }
}
