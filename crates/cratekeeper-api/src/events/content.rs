//! Selects what the API shows of each event.
//!
//! A row has the variant and all of its fields. If the JSON has other names or fields, it follows after `as`.

use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, Checksum, CrateEvent, Event, FindingsEvent,
    IdentityEvent, ImageEvent, InstallationEvent, OwnershipEvent, PackageEvent, PolicyEvent,
    PublicEvent, SbomEvent, SessionEvent, StorageEvent, UpstreamEvent, UseEvent,
};

use super::{EventContent, PackageFile, ToApi};

/// Converts each field with [`ToApi`]. Events that no row can express are match arms after the semicolon.
macro_rules! events {
    (
        $($stream:ident($events:ident) {
            $($kind:ident $fields:tt $(as $name:ident $json:tt)?,)+
        })+;
        $($arms:tt)+
    ) => {
        impl ToApi<EventContent> for Event {
            fn to_api(&self) -> EventContent {
                match self {
                    $($(Event::$stream($events::$kind $fields) => {
                        content!($($name $json)? $kind $fields)
                    })+)+
                    $($arms)+
                }
            }
        }
    };
}

/// Builds the first variant that it is given.
macro_rules! content {
    ($name:ident { $($field:ident $(: $value:expr)?),* $(,)? } $($default:tt)*) => {
        EventContent::$name { $($field: content!(@first $($value,)? $field).to_api()),* }
    };
    (@first $value:expr $(, $default:expr)?) => {
        $value
    };
}

events! {
    Crate(CrateEvent) {
        CrateCreated { name },
        VersionYanked { version },
        VersionUnyanked { version },
        VersionRemoved { version, reason },
        DocsStored { version, docs } as DocsStored {
            version, library: docs.library, pages: docs.pages, static_files: docs.static_files,
        },
        DocsRemoved { version },
    }
    Account(AccountEvent) {
        AccountCreated { login, name, role },
        AccountDisabled {},
        AccountEnabled {},
        // Readers do not need the hash, and it would help to guess the token.
        TokenIssued { token, name, hash: _, scopes, crates, expires_at_ms }
            as TokenIssued { token, name, scopes, crates, expires_at: expires_at_ms },
        TokenRevoked { token },
        IdentityLinked { identity },
        GroupsSeen { groups, role },
        RoleChanged { role },
        SessionsEnded {},
    }
    Installation(InstallationEvent) {
        ClusterFounded { cluster, history },
        NodeAdmitted { node, incarnation },
        FeatureLevelRaised { level },
        HistoryRestored { from_cluster, from_history, sequence, chain, cluster, history }
            as HistoryRestored {
                from_cluster, from_history, sequence, chain: Checksum(*chain), cluster, history,
            },
        NodeRemoved { node },
    }
    Upstream(UpstreamEvent) {
        // Only rules need the times and licenses in `seen`.
        IndexRead { lines, all, gone, etag, seen: _ }
            as IndexRead { all, gone, lines_bytes: lines.as_bytes().len() as u64, etag },
        ChecksumChanged { version, kept, received },
        ChecksumAccepted { version, checksum },
        LicenseRead { version, checksum, license },
    }
    Policy(PolicyEvent) {
        RuleSet { rule },
        RuleRemoved { name },
        ContactSet { contact },
        PrivateNamesSet { patterns },
        AdvisoriesRead { changed, gone },
        BundleImported { history, after, until },
    }
    Use(UseEvent) {
        VersionUsed { version, checksum },
    }
    Access(AccessEvent) {
        TeamCreated { team },
        TeamRemoved { team },
        TeamGroupsSet { team, groups },
        MemberAdded { team, login },
        MemberRemoved { team, login },
        JobsTrusted { trust } as JobsTrusted {
            trust: trust.id,
            login: trust.login,
            issuer: trust.issuer,
            claims: trust.claims,
            scopes: trust.scopes,
            crates: trust.crates,
        },
        JobsDistrusted { trust },
        IdsPinned { trust, ids },
        ReadingLimited { crates, readers },
        ReadingOpened { crates },
        NamespaceClaimed { pattern, owner },
        NamespaceReleased { pattern },
        NamespacesRequired {},
        QuotaSet { team, bytes },
    }
    Identity(IdentityEvent) {
        AccountLinked { login },
    }
    Session(SessionEvent) {
        // The hash is left out, as for tokens.
        SessionBegun { hash: _, expires_at_ms, job }
            as SessionBegun { expires_at: expires_at_ms, job },
        SessionEnded {},
    }
    Ownership(OwnershipEvent) {
        OwnerAdded { owner } as OwnerAdded { login: owner },
        OwnerRemoved { owner } as OwnerRemoved { login: owner },
        OnlyJobsPublish { on },
    }
    Package(PackageEvent) {
        PackageCreated {},
        VersionMarked { version, mark, message },
        DistTagSet { tag, version },
        VersionRetired { version, rule, restorable_until_ms }
            as VersionRetired { version, rule, restorable_until: restorable_until_ms },
        VersionRestored { version },
        VersionExpired { version },
        KeepSet { release, reason },
        DeletionScheduled { releases, deletion } as DeletionScheduled {
            releases,
            rule: deletion.rule,
            scheduled_on: deletion.scheduled_on,
            delete_on: deletion.delete_on,
        },
        DeletionCanceled { releases },
    }
    Image(ImageEvent) {
        BlobAdded { digest, bytes, object },
        ManifestPushed { manifest } as ManifestPushed {
            digest: manifest.digest,
            bytes: manifest.bytes,
            object: manifest.object,
            media_type: manifest.media_type,
            artifact_type: manifest.artifact_type,
            subject: manifest.subject,
            parts: manifest.parts,
            index_blobs: manifest.index_blobs,
        },
        TagSet { tag, digest },
        TagRemoved { tag, digest },
        ManifestRemoved { digest },
        BlobsRemoved { digests },
        ManifestBlocked { digest, reason },
        ManifestUnblocked { digest },
        ManifestRetired { digest, tags, rule, restorable_until_ms }
            as ManifestRetired { digest, tags, rule, restorable_until: restorable_until_ms },
        ManifestRestored { digest, tags },
        ManifestExpired { digest },
    }
    Public(PublicEvent) {
        PublicFileUsed { file },
        PublicFileStored { file },
        PublicFileAccepted { file, checksum },
        PublicVersionRemoved { version },
        PublicVersionRestored { version },
        PublicVersionReported { version, advisories, rule },
    }
    Storage(StorageEvent) {
        RulesApplied { rules },
        RunCompleted { summary } as RunCompleted {
            day: summary.day,
            rules: summary.rules,
            packages: summary.packages,
            restored: summary.restored,
            expired: summary.expired,
            postponed: summary.postponed,
            scheduled: summary.scheduled,
        },
        QuotaLevelChanged { team, used_bytes, quota_bytes, level },
    }
    Sbom(SbomEvent) {
        Stored { release, origin, list } as SbomStored {
            release, origin, checksum: list.checksum, bytes: list.bytes, packages: list.packages,
        },
        Failed { release, reason } as SbomFailed { release, reason },
    }
    Audit(AuditEvent) {
        EcosystemNamed { ecosystem },
        Dismissed { dismissal, as_administrator } as Dismissed {
            advisory: dismissal.advisory,
            packages: dismissal.packages,
            reason: dismissal.reason,
            until: dismissal.until_ms,
            as_administrator,
        },
        DismissalEnded { advisory, packages, author },
    }
    Findings(FindingsEvent) {
        FindingsReported(report) as FindingsReported {
            advisories: report.advisories, ecosystems: report.ecosystems, packages: report.packages,
        },
    };

    Event::Crate(CrateEvent::VersionPublished {
        facts, checksum, tarball_bytes, published_at_ms,
    }) => {
        EventContent::VersionPublished {
            version: facts.version.to_api(),
            checksum: checksum.to_api(),
            tarball_bytes: *tarball_bytes,
            facts: Box::new(facts.to_api()),
            published_at: published_at_ms.to_api(),
        }
    }
    // Dependencies and the like are in the documents for clients.
    Event::Package(PackageEvent::FilesPublished { upload }) => EventContent::FilesPublished {
        version: upload.version.clone(),
        files: Vec::from_iter(
            upload.files.iter().map(|file| PackageFile::new(file, upload.imported.get(&file.name))),
        ),
        description: upload.description.clone(),
        build: (!upload.build.is_empty()).then(|| upload.build.clone()),
    },
}
