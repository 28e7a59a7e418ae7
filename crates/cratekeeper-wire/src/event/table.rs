//! The one table of events. Their names are stored, sent to other nodes and shown in the API, so they never change.
//!
//! A row has the variant, its name and its fields. If the protobuf message differs from the variant, it follows after `as`.

use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, CrateEvent, Dismissal, Event, FindingsEvent,
    IdentityEvent, ImageEvent, InstallationEvent, OwnershipEvent, PackageEvent, PolicyEvent,
    PublicEvent, SbomEvent, SessionEvent, StorageEvent, UpstreamEvent, UseEvent,
};
use prost::Message;

use crate::pb::event as pb;
use crate::{DecodeError, Wire};

/// Defines [`EventKind`], the encoder and the decoder. The compiler rejects a table that lacks an event or a field.
macro_rules! events {
    ($($stream:ident($events:ident) {
        $($kind:ident = $name:literal $shape:tt $(as $message:ident $pb_shape:tt)?,)+
    })+) => {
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

        pub(super) fn encode_payload(event: &Event) -> Vec<u8> {
            match event {
                $($(Event::$stream($events::$kind $shape) => {
                    convert_variables!(to_wire $shape);
                    payload!(encode $($message $pb_shape)? $kind $shape)
                })+)+
            }
        }

        pub(super) fn decode_payload(kind: EventKind, bytes: &[u8]) -> Result<Event, DecodeError> {
            // With a function for each kind, unoptimized builds need only a small stack frame.
            let decode: fn(&[u8]) -> Result<Event, DecodeError> = match kind {
                $($(EventKind::$kind => |bytes| {
                    payload!(decode bytes $($message $pb_shape)? $kind $shape);
                    convert_variables!(from_wire $shape);
                    Ok(Event::$stream($events::$kind $shape))
                },)+)+
            };
            decode(bytes)
        }
    };
}

/// Encodes or decodes the first message that it is given. In `Message(variable)`, the variable is the entire message.
macro_rules! payload {
    (encode $message:ident($entire:ident) $($default:tt)*) => {
        pb::$message::encode_to_vec(&$entire)
    };
    (encode $message:ident $shape:tt $($default:tt)*) => {
        pb::$message::encode_to_vec(&pb::$message $shape)
    };
    (decode $bytes:ident $message:ident($entire:ident) $($default:tt)*) => {
        let $entire = pb::$message::decode($bytes)?;
    };
    (decode $bytes:ident $message:ident $shape:tt $($default:tt)*) => {
        let pb::$message $shape = pb::$message::decode($bytes)?;
    };
}

// Kinds of a later feature level come after all others, because the inputs for fuzzing contain the places of kinds in this list.
events! {
    Crate(CrateEvent) {
        CrateCreated = "crate_created" { name },
        VersionPublished = "version_published" { facts, checksum, tarball_bytes, published_at_ms },
        VersionYanked = "version_yanked" { version },
        VersionUnyanked = "version_unyanked" { version },
        VersionRemoved = "version_removed" { version, reason },
    }
    Ownership(OwnershipEvent) {
        OwnerAdded = "owner_added" { owner } as OwnerAdded { login: owner },
        OwnerRemoved = "owner_removed" { owner } as OwnerRemoved { login: owner },
    }
    Account(AccountEvent) {
        AccountCreated = "account_created" { login, name, role },
        AccountDisabled = "account_disabled" {},
        AccountEnabled = "account_enabled" {},
        TokenIssued = "token_issued" { token, name, hash, scopes, crates, expires_at_ms },
        TokenRevoked = "token_revoked" { token },
    }
    Installation(InstallationEvent) {
        ClusterFounded = "cluster_founded" { cluster, history },
        NodeAdmitted = "node_admitted" { node, incarnation },
        FeatureLevelRaised = "feature_level_raised" { level },
        HistoryRestored = "history_restored" {
            from_cluster, from_history, sequence, chain, cluster, history,
        },
    }
    Upstream(UpstreamEvent) {
        IndexRead = "index_read" { lines, all, gone, etag, seen },
        ChecksumChanged = "checksum_changed" { version, kept, received },
        ChecksumAccepted = "checksum_accepted" { version, checksum },
        LicenseRead = "license_read" { version, checksum, license },
    }
    Policy(PolicyEvent) {
        RuleSet = "rule_set" { rule },
        RuleRemoved = "rule_removed" { name },
        ContactSet = "contact_set" { contact },
        PrivateNamesSet = "private_names_set" { patterns },
        AdvisoriesRead = "advisories_read" { changed, gone },
        BundleImported = "bundle_imported" { history, after, until },
    }
    Use(UseEvent) {
        VersionUsed = "version_used" { version, checksum },
    }
    Ownership(OwnershipEvent) {
        OnlyJobsPublish = "only_jobs_publish" { on },
    }
    Account(AccountEvent) {
        IdentityLinked = "identity_linked" { identity },
        GroupsSeen = "groups_seen" { groups, role },
        RoleChanged = "role_changed" { role },
        SessionsEnded = "sessions_ended" {},
    }
    Access(AccessEvent) {
        TeamCreated = "team_created" { team },
        TeamRemoved = "team_removed" { team },
        TeamGroupsSet = "team_groups_set" { team, groups },
        MemberAdded = "member_added" { team, login },
        MemberRemoved = "member_removed" { team, login },
        JobsTrusted = "jobs_trusted" { trust },
        JobsDistrusted = "jobs_distrusted" { trust },
        IdsPinned = "ids_pinned" { trust, ids },
        ReadingLimited = "reading_limited" { crates, readers },
        ReadingOpened = "reading_opened" { crates },
    }
    Identity(IdentityEvent) {
        AccountLinked = "account_linked" { login },
    }
    Session(SessionEvent) {
        SessionBegun = "session_begun" { hash, expires_at_ms, job },
        SessionEnded = "session_ended" {},
    }
    Installation(InstallationEvent) {
        NodeRemoved = "node_removed" { node },
    }
    Package(PackageEvent) {
        PackageCreated = "package_created" {},
    }
    Image(ImageEvent) {
        BlobAdded = "blob_added" { digest, bytes, object },
        ManifestPushed = "manifest_pushed" { manifest },
        TagSet = "tag_set" { tag, digest },
        TagRemoved = "tag_removed" { tag, digest },
        ManifestRemoved = "manifest_removed" { digest },
        BlobsRemoved = "blobs_removed" { digests },
    }
    Package(PackageEvent) {
        FilesPublished = "files_published" { upload } as FilesPublished(upload),
        VersionMarked = "version_marked" { version, mark, message },
        DistTagSet = "dist_tag_set" { tag, version },
    }
    Crate(CrateEvent) {
        DocsStored = "docs_stored" { version, docs },
        DocsRemoved = "docs_removed" { version },
    }
    Access(AccessEvent) {
        NamespaceClaimed = "namespace_claimed" { pattern, owner },
        NamespaceReleased = "namespace_released" { pattern },
        NamespacesRequired = "namespaces_required" {},
    }
    Public(PublicEvent) {
        PublicFileUsed = "public_file_used" { file },
        PublicFileStored = "public_file_stored" { file },
        PublicFileAccepted = "public_file_accepted" { file, checksum },
        PublicVersionRemoved = "public_version_removed" { version },
        PublicVersionRestored = "public_version_restored" { version },
        PublicVersionReported = "public_version_reported" { version, advisories, rule },
    }
    Image(ImageEvent) {
        ManifestBlocked = "manifest_blocked" { digest, reason },
        ManifestUnblocked = "manifest_unblocked" { digest },
    }
    Package(PackageEvent) {
        VersionRetired = "version_retired" { version, rule, restorable_until_ms },
        VersionRestored = "version_restored" { version },
        VersionExpired = "version_expired" { version },
        KeepSet = "keep_set" { release, reason },
    }
    Image(ImageEvent) {
        ManifestRetired = "manifest_retired" { digest, tags, rule, restorable_until_ms },
        ManifestRestored = "manifest_restored" { digest, tags },
        ManifestExpired = "manifest_expired" { digest },
    }
    Access(AccessEvent) {
        QuotaSet = "quota_set" { team, bytes },
    }
    Storage(StorageEvent) {
        RulesApplied = "rules_applied" { rules } as RulesApplied(rules),
        RunCompleted = "run_completed" { summary } as RunCompleted(summary),
        QuotaLevelChanged = "quota_level_changed" { team, used_bytes, quota_bytes, level },
    }
    Sbom(SbomEvent) {
        Stored = "sbom_stored" { release, origin, list }
            as SbomStored { release, by_worker: origin, list },
        Failed = "sbom_failed" { release, reason } as SbomFailed { release, reason },
    }
    Audit(AuditEvent) {
        EcosystemNamed = "ecosystem_named" { ecosystem },
        Dismissed = "dismissed" {
            dismissal: Dismissal { advisory, packages, reason, until_ms }, as_administrator,
        } as Dismissed { advisory, packages, reason, until_ms, as_administrator },
        DismissalEnded = "dismissal_ended" { advisory, packages, author },
    }
    Findings(FindingsEvent) {
        FindingsReported = "findings_reported" (report) as FindingsReported(report),
    }
    Package(PackageEvent) {
        DeletionScheduled = "deletion_scheduled" { releases, deletion },
        DeletionCanceled = "deletion_canceled" { releases },
    }
}
