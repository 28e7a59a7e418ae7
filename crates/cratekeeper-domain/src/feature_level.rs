//! Feature levels: what a cluster may do only once all its nodes support it. The level is stored in the history and only rises.
//! Until it rises, old and new releases can run together, and a node can return to the old release.

use crate::{Rejection, RejectionKind};

/// A level and what it allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeatureLevel {
    pub level: u32,
    /// First release that supports this level.
    pub since: &'static str,
    /// What a node of an older release would not understand.
    pub allows: &'static str,
}

/// Every level that this release supports, lowest first.
pub const FEATURE_LEVELS: [FeatureLevel; 12] = [
    FeatureLevel {
        level: 1,
        since: "0.1.0",
        allows: "what the first release knows",
    },
    FeatureLevel {
        level: 2,
        since: "0.2.0",
        allows: "read replicas in the membership; a history that was restored from a backup",
    },
    FeatureLevel {
        level: 3,
        since: "0.2.0",
        allows: "events of mirrored crates and of the policy for them; tokens with the scope `policy`",
    },
    FeatureLevel {
        level: 4,
        since: "0.2.0",
        allows: "sign-in with a provider, teams, trusted jobs, and limits on who can read a crate",
    },
    FeatureLevel {
        level: 5,
        since: "0.3.0",
        allows: "exceptions for single rules, and changes of members with their author",
    },
    FeatureLevel {
        level: 6,
        since: "0.3.0",
        allows: "invitations, and security fixes whose parts are never too young",
    },
    FeatureLevel {
        level: 7,
        since: "0.3.0",
        allows: "one stream for all commands that a node forwards, and fewer directories for tarballs",
    },
    FeatureLevel {
        level: 8,
        since: "0.3.0",
        allows: "container images, and tokens, pipelines and reading limits for them",
    },
    FeatureLevel {
        level: 9,
        since: "0.3.0",
        allows: "packages of Python, npm, Maven, Go and Ruby",
    },
    FeatureLevel {
        level: 10,
        since: "0.3.0",
        allows: "crates from another registry, with their dates",
    },
    FeatureLevel {
        level: 11,
        since: "0.3.0",
        allows: "documentation of crates, and several crates in one publish",
    },
    FeatureLevel {
        level: 12,
        since: "0.4.0",
        allows: "namespaces, which decide who can create a package; npm packages without a scope; tokens that read only some packages; tokens that jobs exchange without an event; Maven snapshots whose builds get their time from the leader; indexes of images that name layers or lack platforms",
    },
];

/// Level that allows reader nodes, which never vote. An older leader would make them voters.
pub const READERS_LEVEL: u32 = 2;

/// Level that allows the event `HistoryRestored`. An older node would not know this event.
pub const RESTORED_LEVEL: u32 = 2;

/// Level that allows the events of mirrored crates and of the policy. An older node would stop at them.
///
/// Release 0.2.0 brings this level, and must know all its events. An event, condition or scope of a later release needs another level.
pub const MIRROR_LEVEL: u32 = 3;

/// Level that allows sign-in, teams, trusted jobs and reading limits. An older node would stop at their events, and at the name of their
/// stream.
pub const ACCESS_LEVEL: u32 = 4;

/// Level from which on the leader decides whether an administrator may change the members, and the history records it with the author. An
/// older node would stop at the event `NodeRemoved`, and does not send the caller to the leader.
pub const MEMBERS_LEVEL: u32 = 5;

/// Level that allows `allow` rules which override only some rules. An older node would stop at them.
const NAMED_OVERRIDES_LEVEL: u32 = 5;

/// Level from which on tokens without scopes are invitations. To an older leader, they are invalid.
const INVITATIONS_LEVEL: u32 = 6;

/// Level from which on the crates of a security fix are never too young. An older node would still hide them.
pub const FIX_PARTS_LEVEL: u32 = 6;

/// Level from which on a node forwards all commands through one stream. An older leader only knows single calls.
pub const COMMAND_STREAMS_LEVEL: u32 = 7;

/// Level from which on a tarball store has one directory for each first byte of a checksum. An older node does not find these tarballs.
pub const FLAT_TARBALLS_LEVEL: u32 = 7;

/// Level that allows events of images, and patterns such as `image:platform/*`. An older node would stop at them.
pub const IMAGES_LEVEL: u32 = 8;

/// Level that allows packages of other languages, and patterns such as `pypi:acme-*`. An older node would stop at their events.
pub const PACKAGES_LEVEL: u32 = 9;

/// Level that allows versions with the date of another registry. An older node would show the date of the import.
pub const IMPORTS_LEVEL: u32 = 10;

/// Level that allows events of documentation, and the scope `docs`. An older node would stop at them.
pub const DOCS_LEVEL: u32 = 11;

/// Level that allows one command to publish several crates. An older leader does not know it.
pub const JOINT_PUBLISHES_LEVEL: u32 = 11;

/// Level that allows claims of namespaces. An older node would stop at their events.
pub const NAMES_LEVEL: u32 = 12;

/// Level from which on a job gets its own identity token back when it exchanges one. An older node does not accept it.
pub const EXCHANGED_TOKENS_LEVEL: u32 = 12;

/// Level from which on the leader gives a time to builds of Maven snapshots that have none. An older leader would never replace their files.
const UNNAMED_BUILDS_LEVEL: u32 = 12;

/// Level from which on a removed Maven snapshot can be deployed again. An older node would then serve the removed files, too.
pub(crate) const RESTORED_SNAPSHOTS_LEVEL: u32 = 12;

/// Level that allows the scope `read-matching`. An older node would stop at it.
const READ_MATCHING_LEVEL: u32 = 12;

/// Level that allows indexes that name blobs. An older node would remove these blobs.
const INDEX_BLOBS_LEVEL: u32 = 12;

/// Level that allows indexes of which an image has only some manifests. An older node would stop at them.
const MISSING_PLATFORMS_LEVEL: u32 = 12;

/// Highest level that this release supports. A cluster founded by it starts at this level.
pub const NEWEST_LEVEL: u32 = FEATURE_LEVELS[FEATURE_LEVELS.len() - 1].level;

/// Level of nodes that do not report a release and level. Only the first release does not report them.
pub const FIRST_LEVEL: FeatureLevel = FEATURE_LEVELS[0];

/// Rejects everything about mirrors while the cluster is at a level that does not allow them yet.
pub fn check_mirror_level(level: u32) -> Result<(), Rejection> {
    check_level("mirrors need", MIRROR_LEVEL, level)
}

/// Rejects sign-in, teams, trusted pipelines and reading limits while the cluster is at a level that does not allow them yet.
pub fn check_access_level(level: u32) -> Result<(), Rejection> {
    check_level("this needs", ACCESS_LEVEL, level)
}

/// Rejects changes of members by administrators while the cluster is at a level that does not record them yet.
pub fn check_members_level(level: u32) -> Result<(), Rejection> {
    check_level("this needs", MEMBERS_LEVEL, level)
}

/// Rejects images while the cluster is at a level that does not allow them yet.
pub fn check_images_level(level: u32) -> Result<(), Rejection> {
    check_level("container images need", IMAGES_LEVEL, level)
}

/// Rejects packages of other languages while the cluster is at a level that does not allow them yet.
pub(crate) fn check_packages_level(level: u32) -> Result<(), Rejection> {
    check_level("packages of this format need", PACKAGES_LEVEL, level)
}

/// Rejects versions with the date of another registry while the cluster is at a level that does not allow them yet.
pub(crate) fn check_imports_level(level: u32) -> Result<(), Rejection> {
    check_level("imports from another registry need", IMPORTS_LEVEL, level)
}

/// Rejects publishes of several crates while the cluster is at a level at which a leader may not know them.
pub fn check_joint_publishes_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "publishing several crates in one step needs",
        JOINT_PUBLISHES_LEVEL,
        level,
    )
}

/// Rejects documentation, and the scope for it, while the cluster is at a level that does not allow them yet.
pub fn check_docs_level(level: u32) -> Result<(), Rejection> {
    check_level("documentation needs", DOCS_LEVEL, level)
}

/// Rejects claims of namespaces while the cluster is at a level that does not allow them yet.
pub fn check_names_level(level: u32) -> Result<(), Rejection> {
    check_level("namespaces need", NAMES_LEVEL, level)
}

/// Rejects npm names without a scope while the cluster is at a level at which nodes may stop at them.
pub(crate) fn check_unscoped_level(level: u32) -> Result<(), Rejection> {
    check_level("npm packages without a scope need", NAMES_LEVEL, level)
}

/// Rejects files of Maven snapshots without a time while the cluster is at a level at which a leader may not give them one.
pub(crate) fn check_unnamed_builds_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "snapshots without a time in their names need",
        UNNAMED_BUILDS_LEVEL,
        level,
    )
}

/// Rejects credentials that can read only some packages while the cluster is at a level that does not allow them yet.
pub(crate) fn check_read_matching_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "tokens that can read only some packages need",
        READ_MATCHING_LEVEL,
        level,
    )
}

/// Rejects indexes that name blobs while the cluster is at a level that does not allow them yet.
pub(crate) fn check_index_blobs_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "indexes that name layers, such as old caches of BuildKit, need",
        INDEX_BLOBS_LEVEL,
        level,
    )
}

/// Rejects indexes with missing manifests while the cluster is at a level that does not allow them yet.
pub(crate) fn check_missing_platforms_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "images with missing platforms need",
        MISSING_PLATFORMS_LEVEL,
        level,
    )
}

/// Rejects invitations while the cluster is at a level at which a leader may not know them.
pub(crate) fn check_invitations_level(level: u32) -> Result<(), Rejection> {
    check_level("invitations need", INVITATIONS_LEVEL, level)
}

/// Rejects exceptions that name a rule while the cluster is at a level that does not allow them yet.
pub(crate) fn check_named_overrides_level(level: u32) -> Result<(), Rejection> {
    check_level(
        "exceptions for single rules need",
        NAMED_OVERRIDES_LEVEL,
        level,
    )
}

fn check_level(what: &str, needed: u32, level: u32) -> Result<(), Rejection> {
    if needed <= level {
        return Ok(());
    }
    Err(Rejection::new(
        RejectionKind::NotYet,
        format!(
            "{what} feature level {needed}, and the cluster is at level {level}; upgrade all nodes, and remove `cluster.feature_level_max`"
        ),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_count_up_from_one() {
        let levels: Vec<u32> = FEATURE_LEVELS.iter().map(|known| known.level).collect();
        assert_eq!(levels, (1..=NEWEST_LEVEL).collect::<Vec<_>>());
    }
}
