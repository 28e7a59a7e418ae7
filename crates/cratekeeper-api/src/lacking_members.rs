//! The members that have not confirmed a revocation, a denial or a removal.

/// Response header with their names, URL-encoded and separated by commas. It is absent if all members have the change.
pub const HEADER: &str = "cratekeeper-lacking-members";

/// Returns the warning for a value of [`HEADER`].
pub fn warning(members: &str) -> String {
    format!(
        "These nodes have not confirmed the change: {}. Until they catch up, they may serve reads without it. \
         If it is urgent, have them stopped or taken out of the load balancer.",
        members.replace(',', ", ")
    )
}
