//! Webhooks: who gets events about packages, and how far they are.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WebhookList {
    /// All webhooks in the configuration of this node, sorted by name.
    pub webhooks: Vec<Webhook>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"name": "ci", "format": "standard", "events": ["version.published"], "packages": ["forge-*"], "owners": [], "sequence": 4711, "waiting": 2, "failing_since": "2026-12-23T04:26:39Z", "problem": "the receiver returned 503 Service Unavailable", "skipped": null}))]
pub struct Webhook {
    pub name: String,
    /// `standard`, `slack` or `teams`.
    pub format: String,
    /// Types of events for this receiver. Empty: all.
    pub events: Vec<String>,
    /// Packages whose events it gets. Empty: all without restricted read permissions.
    pub packages: Vec<String>,
    /// Owners whose packages it follows. Empty: all.
    pub owners: Vec<String>,
    /// The receiver has got all of its events up to this sequence number. Null until the leader has this webhook in its configuration.
    pub sequence: Option<u64>,
    /// Number of later events for this receiver. The list counts up to 1000.
    pub waiting: usize,
    /// Null if the last request has succeeded.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub failing_since: Option<Timestamp>,
    /// Why the last request has failed.
    pub problem: Option<String>,
    /// Null if the receiver lacks nothing.
    pub skipped: Option<SkippedEvents>,
}

/// Events that a receiver did not get. Some of them may not have needed a message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"after": 4711, "events": 3, "reason": "they waited for 3 days"}))]
pub struct SkippedEvents {
    /// Sequence number of the event before the first one. To send them again, resend the events after it.
    pub after: u64,
    /// Number of skipped events.
    pub events: u64,
    /// Why the last one was skipped.
    pub reason: String,
}

/// Result of a test message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"accepted": true, "answer": "the receiver returned 200 OK: ok"}))]
pub struct TestedWebhook {
    /// True if the receiver has accepted the message.
    pub accepted: bool,
    /// What the receiver has returned, or why it did not answer.
    pub answer: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"after": 4711}))]
pub struct ResendEvents {
    /// Send all events after this sequence number. Default: continue with the waiting events now, and not with the next attempt.
    pub after: Option<u64>,
}
