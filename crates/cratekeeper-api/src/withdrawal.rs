//! Withdrawing the releases that a recall has found, and restoring them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Releases to withdraw or restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"id": "1c9d7a20b3e4f561", "action": "yank", "reason": "SEC-77", "releases": [{"id": "npm:@acme/ui", "version": "1.0.0"}]}))]
pub struct Withdrawal {
    /// 16 hex digits that the client chooses at random. Store them before the first request: they are needed to continue, and to undo.
    pub id: String,
    pub action: WithdrawalAction,
    /// One line that clients show. Required for `yank` and `block`.
    #[serde(default)]
    pub reason: String,
    /// Up to 1,000.
    pub releases: Vec<NamedRelease>,
}

/// `yank` never changes images, and `block` nothing else. `undo` restores the releases whose last change came from the same withdrawal. `unblock`
/// lifts any block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WithdrawalAction {
    Yank,
    Block,
    Undo,
    Unblock,
}

impl WithdrawalAction {
    /// Returns its name in addresses and forms.
    pub fn word(self) -> &'static str {
        match self {
            WithdrawalAction::Yank => "yank",
            WithdrawalAction::Block => "block",
            WithdrawalAction::Unblock => "unblock",
            WithdrawalAction::Undo => "undo",
        }
    }

    pub fn result(self) -> &'static str {
        match self {
            WithdrawalAction::Yank => "yanked",
            WithdrawalAction::Block => "blocked",
            WithdrawalAction::Unblock => "unblocked",
            WithdrawalAction::Undo => "restored",
        }
    }

    pub fn withdraws(self) -> bool {
        matches!(self, WithdrawalAction::Yank | WithdrawalAction::Block)
    }
}

/// A version of a package, or a manifest of an image.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedRelease {
    /// Such as `anvils`, `npm:@acme/ui` or `image:shop/api`.
    pub id: String,
    /// For an image, its digest, because tags move. Only `unblock` also accepts a tag.
    pub version: String,
}

/// What has happened to each release.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct WithdrawalReport {
    /// In the order of the request, without repetitions.
    pub releases: Vec<ReleaseReport>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReleaseReport {
    pub id: String,
    pub version: String,
    pub outcome: ReleaseOutcome,
    /// What the change means for clients, or why there was none.
    pub detail: String,
}

/// `changed_earlier`: an earlier request of the same withdrawal has changed it. `unchanged`: there was nothing to do, and `undo` will not change it
/// either. `impossible`: it is not as requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReleaseOutcome {
    Changed,
    ChangedEarlier,
    Unchanged,
    Impossible,
}
