//! The one list of event kinds. Their names are stored, sent to other nodes and shown in the API, so they never change.

use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, CrateEvent, Event, FindingsEvent, IdentityEvent,
    ImageEvent, InstallationEvent, OwnershipEvent, PackageEvent, PolicyEvent, PublicEvent,
    SbomEvent, SessionEvent, StorageEvent, UpstreamEvent, UseEvent,
};

/// Defines [`EventKind`]. The compiler rejects a list that lacks an event.
macro_rules! event_kinds {
    ($($stream:ident($events:ident) { $($kind:ident = $name:literal,)+ })+) => {
        /// Kind of an event, without its content.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum EventKind {
            $($($kind,)+)+
        }

        impl EventKind {
            pub const ALL: &'static [EventKind] = &[$($(EventKind::$kind,)+)+];

            pub fn of(event: &Event) -> EventKind {
                match event {
                    $($(Event::$stream($events::$kind { .. }) => EventKind::$kind,)+)+
                }
            }

            pub fn name(self) -> &'static str {
                match self {
                    $($(EventKind::$kind => $name,)+)+
                }
            }

            /// Returns `None` for kinds that only a newer release knows.
            pub fn parse(name: &str) -> Option<EventKind> {
                match name {
                    $($($name => Some(EventKind::$kind),)+)+
                    _ => None,
                }
            }
        }
    };
}

// Kinds of a later feature level come after all others, because the inputs for fuzzing contain the places of kinds in this list.
event_kinds! {
    Crate(CrateEvent) {
        CrateCreated = "crate_created",
        VersionPublished = "version_published",
        VersionYanked = "version_yanked",
        VersionUnyanked = "version_unyanked",
        VersionRemoved = "version_removed",
    }
    Ownership(OwnershipEvent) {
        OwnerAdded = "owner_added",
        OwnerRemoved = "owner_removed",
    }
    Account(AccountEvent) {
        AccountCreated = "account_created",
        AccountDisabled = "account_disabled",
        AccountEnabled = "account_enabled",
        TokenIssued = "token_issued",
        TokenRevoked = "token_revoked",
    }
    Installation(InstallationEvent) {
        ClusterFounded = "cluster_founded",
        NodeAdmitted = "node_admitted",
        FeatureLevelRaised = "feature_level_raised",
        HistoryRestored = "history_restored",
    }
    Upstream(UpstreamEvent) {
        IndexRead = "index_read",
        ChecksumChanged = "checksum_changed",
        ChecksumAccepted = "checksum_accepted",
        LicenseRead = "license_read",
    }
    Policy(PolicyEvent) {
        RuleSet = "rule_set",
        RuleRemoved = "rule_removed",
        ContactSet = "contact_set",
        PrivateNamesSet = "private_names_set",
        AdvisoriesRead = "advisories_read",
        BundleImported = "bundle_imported",
    }
    Use(UseEvent) {
        VersionUsed = "version_used",
    }
    Ownership(OwnershipEvent) {
        OnlyJobsPublish = "only_jobs_publish",
    }
    Account(AccountEvent) {
        IdentityLinked = "identity_linked",
        GroupsSeen = "groups_seen",
        RoleChanged = "role_changed",
        SessionsEnded = "sessions_ended",
    }
    Access(AccessEvent) {
        TeamCreated = "team_created",
        TeamRemoved = "team_removed",
        TeamGroupsSet = "team_groups_set",
        MemberAdded = "member_added",
        MemberRemoved = "member_removed",
        JobsTrusted = "jobs_trusted",
        JobsDistrusted = "jobs_distrusted",
        IdsPinned = "ids_pinned",
        ReadingLimited = "reading_limited",
        ReadingOpened = "reading_opened",
    }
    Identity(IdentityEvent) {
        AccountLinked = "account_linked",
    }
    Session(SessionEvent) {
        SessionBegun = "session_begun",
        SessionEnded = "session_ended",
    }
    Installation(InstallationEvent) {
        NodeRemoved = "node_removed",
    }
    Package(PackageEvent) {
        PackageCreated = "package_created",
    }
    Image(ImageEvent) {
        BlobAdded = "blob_added",
        ManifestPushed = "manifest_pushed",
        TagSet = "tag_set",
        TagRemoved = "tag_removed",
        ManifestRemoved = "manifest_removed",
        BlobsRemoved = "blobs_removed",
    }
    Package(PackageEvent) {
        FilesPublished = "files_published",
        VersionMarked = "version_marked",
        DistTagSet = "dist_tag_set",
    }
    Crate(CrateEvent) {
        DocsStored = "docs_stored",
        DocsRemoved = "docs_removed",
    }
    Access(AccessEvent) {
        NamespaceClaimed = "namespace_claimed",
        NamespaceReleased = "namespace_released",
        NamespacesRequired = "namespaces_required",
    }
    Public(PublicEvent) {
        PublicFileUsed = "public_file_used",
        PublicFileStored = "public_file_stored",
        PublicFileAccepted = "public_file_accepted",
        PublicVersionRemoved = "public_version_removed",
        PublicVersionRestored = "public_version_restored",
        PublicVersionReported = "public_version_reported",
    }
    Image(ImageEvent) {
        ManifestBlocked = "manifest_blocked",
        ManifestUnblocked = "manifest_unblocked",
    }
    Package(PackageEvent) {
        VersionRetired = "version_retired",
        VersionRestored = "version_restored",
        VersionExpired = "version_expired",
        KeepSet = "keep_set",
    }
    Image(ImageEvent) {
        ManifestRetired = "manifest_retired",
        ManifestRestored = "manifest_restored",
        ManifestExpired = "manifest_expired",
    }
    Access(AccessEvent) {
        QuotaSet = "quota_set",
    }
    Storage(StorageEvent) {
        RulesApplied = "rules_applied",
        RunCompleted = "run_completed",
        QuotaLevelChanged = "quota_level_changed",
    }
    Sbom(SbomEvent) {
        Stored = "sbom_stored",
        Failed = "sbom_failed",
    }
    Audit(AuditEvent) {
        EcosystemNamed = "ecosystem_named",
        Dismissed = "dismissed",
        DismissalEnded = "dismissal_ended",
    }
    Findings(FindingsEvent) {
        FindingsReported = "findings_reported",
    }
    Package(PackageEvent) {
        DeletionScheduled = "deletion_scheduled",
        DeletionCanceled = "deletion_canceled",
    }
}
