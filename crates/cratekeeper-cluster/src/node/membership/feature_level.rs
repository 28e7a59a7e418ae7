//! Feature levels of the cluster. The leader raises the level once every member supports a higher one. Older releases are then refused.
//! Below `OLDEST_LEVEL`, the cluster only raises its level; see `older_releases.rs`.

use std::sync::Arc;

use cratekeeper_domain::{InstallationCommand, NEWEST_LEVEL, OLDEST_LEVEL};
use cratekeeper_state::{State, StorageError, too_new};
use cratekeeper_wire::pb::peer as pb;

use crate::RELEASE;
use crate::api::{NodeOptions, StartError};
use crate::node::integrity::corruption::while_starting;
use crate::node::{JoinedNode, Node};
use crate::peer::About;

/// Highest level that this node supports: the newest one it knows, unless the operator has set a lower maximum.
pub(crate) fn highest_supported(options: &NodeOptions) -> u32 {
    options.feature_level_max.map_or(NEWEST_LEVEL, |max| max.min(NEWEST_LEVEL))
}

/// Refuses to start if this release is too old for the level in force. Call this before anything else reads the state.
pub(crate) fn check(state: &State, options: &NodeOptions) -> Result<(), StartError> {
    let level = state
        .feature_level()
        .map_err(|error| while_starting(&options.data_dir, "read the feature level", error))?;
    if level > NEWEST_LEVEL {
        return Err(StartError::Refused(too_new(level)));
    }
    if highest_supported(options) < level {
        tracing::warn!(
            level,
            "cluster.feature_level_max is below the current feature level, which is never lowered; remove the setting"
        );
    }
    Ok(())
}

/// Why a node that asks to join cannot be a member of a cluster at `level`.
pub(crate) fn refusal(join: &pb::JoinRequest, level: u32) -> Option<String> {
    let (known, level) = (join.feature_level_max(), level.max(OLDEST_LEVEL));
    (known < level).then(|| {
        format!(
            "the node {} (release {}) knows feature levels up to {known}, and this cluster is at level {level}, which never goes back: start it with release {RELEASE}",
            join.name, join.release
        )
    })
}

impl Node {
    /// Feature level in force, as applied on this node. 0 before the founding.
    pub(crate) fn feature_level(&self) -> Result<u32, StorageError> {
        self.state.feature_level()
    }

    /// False before the founding, while old events are replayed, and until an upgrade has raised the level. This node is then not ready.
    pub(crate) fn has_supported_level(&self) -> bool {
        self.feature_level().is_ok_and(|level| OLDEST_LEVEL <= level)
    }

    pub(crate) fn about(&self) -> About {
        About {
            release: RELEASE.to_owned(),
            feature_level_max: highest_supported(&self.options),
            name: self.options.name.clone(),
            config_hash: Some(self.options.config_hash.clone()),
        }
    }

    /// Called on the leader. A quorum is enough for `OLDEST_LEVEL`, because below it, no one could remove a member that is gone.
    pub(crate) async fn raise_feature_level(self: &Arc<Node>) {
        let Some(member) = self.member().filter(|member| member.leads()) else {
            return;
        };
        let Ok(now @ 1..) = self.feature_level() else {
            return;
        };
        let level = self.level_of_all(member).unwrap_or_default().max(OLDEST_LEVEL);
        if level <= now {
            return;
        }

        let raise = InstallationCommand::RaiseFeatureLevel { level };
        match self.execute_for_the_cluster(raise).await {
            Ok(()) => tracing::info!(
                from = now,
                to = level,
                "feature level raised; older releases can no longer start"
            ),
            Err(error) => {
                tracing::warn!(%error, "cannot raise the feature level; retrying");
            }
        }
    }

    /// Returns the highest level that all members support. `None` while one is not connected, because it may return with an older release.
    fn level_of_all(&self, member: &JoinedNode) -> Option<u32> {
        member.others().into_iter().try_fold(highest_supported(&self.options), |all, (node, _)| {
            Some(all.min(member.peers.about(node)?.feature_level_max))
        })
    }
}
