//! Feature levels: what a cluster may do only once all its nodes support it. The level is stored in the history and only rises.
//! Until it rises, old and new releases can run together, and a node can return to the old release.

use crate::rejection::Rejection;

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
pub const FEATURE_LEVELS: [FeatureLevel; 26] = [
    FeatureLevel { level: 1, since: "0.1.0", allows: "what the first release knows" },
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
        allows: "container images, and tokens, pipelines and read permissions for them",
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
    FeatureLevel {
        level: 13,
        since: "0.4.0",
        allows: "files of packages and documentation that free their space when they are no longer needed; pruning of prereleases",
    },
    FeatureLevel { level: 14, since: "0.4.0", allows: "public npm packages, and rules about them" },
    FeatureLevel {
        level: 15,
        since: "0.4.0",
        allows: "public Python packages, and rules about them; blocked manifests of images",
    },
    FeatureLevel {
        level: 16,
        since: "0.4.0",
        allows: "public packages of Maven, Go and Ruby, public images, and bundles with public packages",
    },
    FeatureLevel {
        level: 17,
        since: "0.4.0",
        allows: "file packages from another registry, with their dates; npm packages with capital letters",
    },
    FeatureLevel {
        level: 18,
        since: "0.5.0",
        allows: "long lists of denied versions; records of downloads in parts",
    },
    FeatureLevel {
        level: 19,
        since: "0.5.0",
        allows: "retention rules, kept and restored versions, and quotas",
    },
    FeatureLevel {
        level: 20,
        since: "0.5.0",
        allows: "SBOMs, dismissed findings, and tokens with the scope `sbom`",
    },
    FeatureLevel {
        level: 21,
        since: "0.5.0",
        allows: "plain files, and mirrors of system packages and toolchains",
    },
    FeatureLevel {
        level: 22,
        since: "0.6.0",
        allows: "folders inside versions of plain files; changing files of upstreams as objects",
    },
    FeatureLevel {
        level: 23,
        since: "0.6.0",
        allows: "retention rules that mark versions before they delete them",
    },
    FeatureLevel {
        level: 24,
        since: "0.7.0",
        allows: "uploads of documentation that never replace a concurrent one, and CVE IDs and severity rules for crates",
    },
    FeatureLevel {
        level: 25,
        since: "0.7.0",
        allows: "cookies for documentation that cannot be derived from events; events in the bucket",
    },
    FeatureLevel {
        level: 26,
        since: "0.7.0",
        allows: "reads without a quorum; nodes that are cut off stop serving",
    },
];

/// Highest level that this release supports. A cluster founded by it starts at this level.
pub const NEWEST_LEVEL: u32 = FEATURE_LEVELS[FEATURE_LEVELS.len() - 1].level;

/// Level of nodes that do not report a release and level. Only the first release does not report them.
pub const FIRST_LEVEL: FeatureLevel = FEATURE_LEVELS[0];

/// Something that a cluster may do only from a certain level on.
#[derive(Debug, Clone, Copy)]
pub struct Feature {
    /// Lowest level that allows it.
    pub level: u32,
    /// Beginning of the refusal, which continues with "feature level".
    needs: &'static str,
}

/// Every feature, lowest level first.
impl Feature {
    /// Reader nodes, which never vote. An older leader would make them voters.
    pub const READERS: Feature = Feature::at(2, "this needs");

    /// The event `HistoryRestored`. An older node would not know this event.
    pub const RESTORED_HISTORY: Feature = Feature::at(2, "this needs");

    /// The events of mirrored crates and of the policy. An older node would stop at them.
    ///
    /// Release 0.2.0 brings this level, and must know all its events. An event, condition or scope of a later release needs another level.
    pub const MIRRORS: Feature = Feature::at(3, "mirrors need");

    /// Sign-in, teams, trusted jobs and reading limits. An older node would stop at their events, and at the name of their
    /// stream.
    pub const ACCESS: Feature = Feature::at(4, "this needs");

    /// The leader decides whether an administrator may change the members, and the history records it with the author. An
    /// older node would stop at the event `NodeRemoved`, and does not send the caller to the leader.
    pub const MEMBERS: Feature = Feature::at(5, "this needs");

    /// `allow` rules which override only some rules. An older node would stop at them.
    pub const NAMED_OVERRIDES: Feature = Feature::at(5, "exceptions for single rules need");

    /// Tokens without scopes are invitations. To an older leader, they are invalid.
    pub const INVITATIONS: Feature = Feature::at(6, "invitations need");

    /// The crates of a security fix are never too young. An older node would still hide them.
    pub const FIX_PARTS: Feature = Feature::at(6, "this needs");

    /// A node forwards all commands through one stream. An older leader only knows single calls.
    pub const COMMAND_STREAMS: Feature = Feature::at(7, "this needs");

    /// A tarball store has one directory for each first byte of a checksum. An older node does not find these tarballs.
    pub const FLAT_TARBALLS: Feature = Feature::at(7, "this needs");

    /// Events of images, and patterns such as `image:platform/*`. An older node would stop at them.
    pub const IMAGES: Feature = Feature::at(8, "container images need");

    /// File packages, and patterns such as `pypi:acme-*`. An older node would stop at their events.
    pub const FILE_PACKAGES: Feature = Feature::at(9, "packages of this format need");

    /// Versions with the date of another registry. An older node would show the date of the import.
    pub const IMPORTS: Feature = Feature::at(10, "imports from another registry need");

    /// Events of documentation, and the scope `docs`. An older node would stop at them.
    pub const DOCS: Feature = Feature::at(11, "documentation needs");

    /// One command that publishes several crates. An older leader does not know it.
    pub const JOINT_PUBLISHES: Feature =
        Feature::at(11, "publishing several crates in one step needs");

    /// Claims of namespaces. An older node would stop at their events.
    pub const NAMESPACES: Feature = Feature::at(12, "namespaces need");

    /// npm packages without a scope. An older node would stop at their names.
    pub const UNSCOPED_NPM: Feature = Feature::at(12, "npm packages without a scope need");

    /// A job gets its own identity token back when it exchanges one. An older node does not accept it.
    pub const EXCHANGED_TOKENS: Feature = Feature::at(12, "this needs");

    /// The leader gives a time to builds of Maven snapshots that have none. An older leader would never replace their files.
    pub const UNNAMED_BUILDS: Feature =
        Feature::at(12, "snapshots without a time in their names need");

    /// A removed Maven snapshot can be deployed again. An older node would then serve the removed files, too.
    pub const RESTORED_SNAPSHOTS: Feature = Feature::at(12, "this needs");

    /// The scope `read-matching`. An older node would stop at it.
    pub const READ_MATCHING: Feature =
        Feature::at(12, "tokens that can read only some packages need");

    /// Indexes that name blobs. An older node would remove these blobs.
    pub const INDEX_BLOBS: Feature =
        Feature::at(12, "indexes that name layers, such as old caches of BuildKit, need");

    /// Indexes of which an image has only some manifests. An older node would stop at them.
    pub const MISSING_PLATFORMS: Feature = Feature::at(12, "images with missing platforms need");

    /// Files of packages and documentation are objects. An older node would look for them under their checksum, and delete the objects.
    pub const FILE_OBJECTS: Feature = Feature::at(13, "files that can be deleted need");

    /// Old prereleases can be pruned. An older node does not record all their uses, and removes a version even if its package has changed.
    pub const PRUNED_VERSIONS: Feature = Feature::at(13, "pruning packages of this format needs");

    /// Events of public packages, and conditions about them. An older node would stop at them.
    pub const PUBLIC_PACKAGES: Feature = Feature::at(14, "public packages of this format need");

    /// Streams of public Python packages, and rules that name them. An older node would not accept their IDs.
    pub const PUBLIC_PYTHON: Feature = Feature::at(15, "public Python packages need");

    /// The events that block a manifest, and that lift a block. An older node would not know them.
    pub const BLOCKED_MANIFESTS: Feature = Feature::at(15, "blocking an image needs");

    /// Streams of public images and of public packages of Maven, Go and Ruby, and rules that name them. An older node would not accept their IDs.
    pub const ALL_PUBLIC_FORMATS: Feature = Feature::at(16, "public packages of this format need");

    /// Imports of file packages. An older node would not know the command, and would ignore the dates in the events.
    pub const PACKAGE_IMPORTS: Feature = Feature::at(17, "importing packages of this format needs");

    /// Names of npm packages with capital letters. An older node would not accept their IDs.
    pub const CAPITALS_IN_NPM: Feature = Feature::at(17, "npm names with capital letters need");

    /// Denials do not count as exceptions, and change without the rest of the policy. An older leader would refuse
    /// them, or end the denials that a command leaves out.
    pub const MANY_DENIALS: Feature =
        Feature::at(18, "more than 1,000 denials and exceptions need");

    /// Records of who has downloaded what, in parts. An older node would take them for corrupt, and replace them.
    pub const RECORDS_IN_PARTS: Feature = Feature::at(18, "this needs");

    /// Retention rules, keeps and quotas. An older node would stop at their events, and at the name of the stream `storage`.
    pub const RETENTION: Feature = Feature::at(19, "retention and quotas need");

    /// Lists of contents, dismissals, reported findings and the scope `sbom`. An older node would stop at their events and streams.
    pub const SBOMS: Feature = Feature::at(20, "SBOMs and audits need");

    /// Own plain files, those of upstreams, and patterns such as `file:firmware/*`. An older node would not accept their IDs.
    pub const PLAIN_FILES: Feature = Feature::at(21, "plain files need");

    /// Plain files with folders in their names. An older node would take the last folder for the version.
    pub const VERSION_FOLDERS: Feature = Feature::at(22, "folders inside a version need");

    /// Records of changing files that name an object. An older node could not read them, and would delete the objects.
    pub const CHANGING_OBJECTS: Feature = Feature::at(22, "this needs");

    /// Rules mark releases, and delete them later. An older node would stop at these events, and at the restore of a manifest that exists.
    pub const SCHEDULED_DELETIONS: Feature = Feature::at(23, "deletions by retention rules need");

    /// Reports about crates that only OSV denies. An older leader would send no webhook for them.
    pub const OSV_REFUSALS: Feature = Feature::at(22, "this needs");

    /// Documentation that is stored only if the version has none. An older leader would replace it.
    pub const KEPT_DOCS: Feature = Feature::at(24, "this needs");

    /// Other IDs of RustSec's advisories. An older node would ignore them in rules and exceptions, and an older leader would drop them.
    pub const ADVISORY_ALIASES: Feature = Feature::at(24, "this needs");

    /// An older leader would call such a rule invalid, and reject every policy that keeps it.
    pub const CRATE_SEVERITY: Feature = Feature::at(24, "rules with `crate` and `severity` need");

    /// The cookie for documentation needs a proof, so events can be saved in the bucket. An older node accepts the hash that events contain.
    pub const DOCS_PROOF: Feature = Feature::at(25, "saving events in the bucket needs");

    /// The quorum record in blob storage. An older leader writes none, so a partition would look like an outage.
    pub const QUORUM_RECORD: Feature = Feature::at(26, "reads without a quorum need");

    /// Older nodes do not record when tokens are used. Until none is left, no token is called unused.
    pub const TOKEN_USES: Feature = Feature::at(26, "the last uses of tokens need");
}

impl Feature {
    const fn at(level: u32, needs: &'static str) -> Feature {
        Feature { level, needs }
    }

    /// Rejects the feature while the cluster is at a level that does not allow it yet.
    pub fn check(self, level: u32) -> Result<(), Rejection> {
        if self.level <= level {
            return Ok(());
        }
        Err(Rejection::not_yet(format!(
            "{} feature level {}, and the cluster is at level {level}; upgrade all nodes, and remove `cluster.feature_level_max`",
            self.needs, self.level,
        )))
    }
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
