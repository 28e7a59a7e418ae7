//! Feature levels of the cluster. The leader raises the level once every member supports a higher one. Older releases are then refused.

use std::sync::Arc;

use cratekeeper_domain::{FIRST_LEVEL, InstallationCommand, NEWEST_LEVEL};
use cratekeeper_wire::pb::peer as pb;

use crate::RELEASE;
use crate::api::{NodeOptions, StartError};
use crate::node::Node;
use crate::node::corruption::while_starting;
use crate::peer::About;
use crate::store::{State, StorageError, too_new};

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
    let known = join.feature_level_max.unwrap_or(FIRST_LEVEL.level);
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

    pub(crate) fn about(&self) -> About {
        About {
            release: RELEASE.to_owned(),
            feature_level_max: highest_supported(&self.options),
            name: Some(self.options.name.clone()),
            config_hash: Some(self.options.config_hash.clone()),
        }
    }

    /// Called on the leader. Raises the feature level to the highest one that all members support. All of them must be connected.
    pub(crate) async fn raise_feature_level(self: &Arc<Node>) {
        let Some(member) = self.member().filter(|member| member.leads()) else {
            return;
        };
        let Ok(now @ 1..) = self.feature_level() else {
            return;
        };
        let mut all = highest_supported(&self.options);
        for (node, _) in member.members() {
            if node == member.identity.node {
                continue;
            }
            // A node that is not connected may come back with an older release.
            let Some(about) = member.peers.about(node) else {
                return;
            };
            all = all.min(about.feature_level_max);
        }
        if all <= now {
            return;
        }
        let raise = InstallationCommand::RaiseFeatureLevel { level: all };
        match self.execute_for_the_cluster(raise).await {
            Ok(()) => tracing::info!(
                from = now,
                to = all,
                "feature level raised; older releases can no longer start"
            ),
            Err(error) => {
                tracing::warn!(%error, "cannot raise the feature level; retrying");
            }
        }
    }
}
