//! Parses what the API shows of an event. What it does not show is zero or empty here.

use cratekeeper_api::{self as api, EventContent};
use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, CrateEvent, CrateName, Dependency, DependencyKind,
    Dismissal, Event, FileOrigin, FindingsEvent, IdentityEvent, ImageEvent, ImageManifest,
    InstallationEvent, ObjectId, OwnershipEvent, PackageEvent, PackedLines, PolicyEvent,
    PublicEvent, QuotaLevel, Rejection, RetentionRules, RunSummary, SbomEvent, SbomObject,
    ScheduledDeletion, SessionEvent, StorageEvent, StoredDocs, TokenHash, TrustedPipeline, Upload,
    UpstreamEvent, UseEvent, Version, VersionFacts,
};

use super::from_api::{ParseResult, ToDomain};

/// A row has the fields with equal names, and at most one that is renamed. Other events are match arms after the semicolon.
macro_rules! events {
    (
        $($stream:ident($events:ident) {
            $($kind:ident { $($field:ident),* } $(with $json:ident as $renamed:ident)?,)+
        })+;
        $($arms:tt)+
    ) => {
        pub(super) fn event_content(content: EventContent) -> ParseResult<Event> {
            Ok(match content {
                $($(EventContent::$kind { $($field,)* $($json)? } => Event::$stream($events::$kind {
                    $($field: $field.to_domain()?,)*
                    $($renamed: $json.to_domain()?)?
                }),)+)+
                $($arms)+
            })
        }
    };
}

events! {
    Crate(CrateEvent) {
        CrateCreated { name },
        VersionYanked { version },
        VersionUnyanked { version },
        VersionRemoved { version, reason },
        DocsRemoved { version },
    }
    Account(AccountEvent) {
        AccountCreated { login, name, role },
        AccountDisabled {},
        AccountEnabled {},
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
        HistoryRestored { from_cluster, from_history, sequence, chain, cluster, history },
        NodeRemoved { node },
    }
    Upstream(UpstreamEvent) {
        ChecksumChanged { version, kept, received },
        ChecksumAccepted { version, checksum },
        LicenseRead { version, checksum, license },
    }
    Policy(PolicyEvent) {
        RuleSet { rule },
        RuleRemoved { name },
        ContactSet { contact },
        PrivateNamesSet { patterns },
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
        SessionEnded {},
    }
    Ownership(OwnershipEvent) {
        OwnerAdded {} with login as owner,
        OwnerRemoved {} with login as owner,
        OnlyJobsPublish { on },
    }
    Package(PackageEvent) {
        PackageCreated {},
        VersionMarked { version, mark, message },
        DistTagSet { tag, version },
        VersionRetired { version, rule } with restorable_until as restorable_until_ms,
        VersionRestored { version },
        VersionExpired { version },
        KeepSet { release, reason },
        DeletionCanceled { releases },
    }
    Image(ImageEvent) {
        BlobAdded { digest, bytes, object },
        TagSet { tag, digest },
        TagRemoved { tag, digest },
        ManifestRemoved { digest },
        BlobsRemoved { digests },
        ManifestBlocked { digest, reason },
        ManifestUnblocked { digest },
        ManifestRetired { digest, tags, rule } with restorable_until as restorable_until_ms,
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
    Audit(AuditEvent) {
        EcosystemNamed { ecosystem },
        DismissalEnded { advisory, packages, author },
    };

    EventContent::VersionPublished { version, checksum, tarball_bytes, facts, published_at } => {
        Event::Crate(CrateEvent::VersionPublished {
            facts: Box::new(version_facts(&version, *facts)?),
            checksum: checksum.to_domain()?,
            tarball_bytes,
            published_at_ms: published_at.to_domain()?,
        })
    }
    EventContent::DocsStored { version, library, pages, static_files } => {
        let pages = pages.to_domain()?;
        let docs = StoredDocs { library, pages, static_files: static_files.to_domain()? };
        Event::Crate(CrateEvent::DocsStored { version: version.to_domain()?, docs })
    }
    EventContent::TokenIssued { token, name, scopes, crates, expires_at } => {
        Event::Account(AccountEvent::TokenIssued {
            token: token.to_domain()?,
            name,
            hash: TokenHash([0; 32]),
            scopes: scopes.to_domain()?,
            crates: crates.to_domain()?,
            expires_at_ms: expires_at.to_domain()?,
        })
    }
    EventContent::IndexRead { all, gone, lines_bytes: _, etag } => {
        let lines = PackedLines::default();
        let gone = gone.to_domain()?;
        Event::Upstream(UpstreamEvent::IndexRead { lines, all, gone, etag, seen: Vec::new() })
    }
    EventContent::AdvisoriesRead { changed: _, gone } => {
        Event::Policy(PolicyEvent::AdvisoriesRead { changed: Vec::new(), gone })
    }
    EventContent::JobsTrusted { trust, login, issuer, claims, scopes, crates } => {
        let trust = TrustedPipeline {
            id: trust.to_domain()?,
            login: login.to_domain()?,
            issuer,
            claims,
            scopes: scopes.to_domain()?,
            crates: crates.to_domain()?,
        };
        Event::Access(AccessEvent::JobsTrusted { trust })
    }
    EventContent::SessionBegun { expires_at, job } => Event::Session(SessionEvent::SessionBegun {
        hash: TokenHash([0; 32]),
        expires_at_ms: expires_at.ms(),
        job: job.to_domain()?,
    }),
    EventContent::FilesPublished { version, files, description, build } => {
        let upload = Box::new(Upload {
            imported: files.iter().filter_map(origin).collect::<Result<_, _>>()?,
            version,
            files: files.to_domain()?,
            description,
            facts: Vec::new(),
            build: build.unwrap_or_default(),
        });
        Event::Package(PackageEvent::FilesPublished { upload })
    }
    EventContent::DeletionScheduled { releases, rule, scheduled_on, delete_on } => {
        let deletion =
            ScheduledDeletion { rule, scheduled_on: scheduled_on.0, delete_on: delete_on.0 };
        Event::Package(PackageEvent::DeletionScheduled { releases, deletion })
    }
    EventContent::ManifestPushed {
        digest, bytes, object, media_type, artifact_type, subject, parts, index_blobs,
    } => {
        let manifest = Box::new(ImageManifest {
            digest: digest.to_domain()?,
            bytes,
            object: object.to_domain()?,
            media_type: media_type.to_domain()?,
            artifact_type,
            subject: subject.to_domain()?,
            parts: parts.to_domain()?,
            index_blobs: index_blobs.to_domain()?,
        });
        Event::Image(ImageEvent::ManifestPushed { manifest })
    }
    // The checkers only ask who has changed the stream `storage`.
    EventContent::RulesApplied { .. } => {
        Event::Storage(StorageEvent::RulesApplied { rules: RetentionRules::default() })
    }
    EventContent::RunCompleted { .. } => {
        Event::Storage(StorageEvent::RunCompleted { summary: RunSummary::default() })
    }
    EventContent::QuotaLevelChanged { team, used_bytes, quota_bytes, .. } => {
        let level = QuotaLevel::default();
        let team = team.to_domain()?;
        Event::Storage(StorageEvent::QuotaLevelChanged { team, used_bytes, quota_bytes, level })
    }
    EventContent::SbomStored { release, origin, checksum, bytes, packages } => {
        let checksum = checksum.to_domain()?;
        let list = SbomObject { object: ObjectId::UNSTORED, checksum, bytes, packages };
        Event::Sbom(SbomEvent::Stored { release, origin: origin.to_domain()?, list })
    }
    EventContent::SbomFailed { release, reason } => {
        Event::Sbom(SbomEvent::Failed { release, reason })
    }
    EventContent::Dismissed { advisory, packages, reason, until, as_administrator } => {
        let dismissal =
            Dismissal { advisory, packages: packages.to_domain()?, reason, until_ms: until.ms() };
        Event::Audit(AuditEvent::Dismissed { dismissal, as_administrator })
    }
    EventContent::FindingsReported { .. } => {
        Event::Findings(FindingsEvent::FindingsReported(Box::default()))
    }
}

fn origin(file: &api::PackageFile) -> Option<Result<(String, FileOrigin), Rejection>> {
    let sent = file.imported.as_ref()?;
    let origin = FileOrigin::parse(
        sent.published_at.as_deref(),
        sent.published_by.as_deref(),
        sent.used_on.as_deref(),
    );
    Some(origin.map(|origin| (file.name.clone(), origin)))
}

fn version_facts(version: &str, facts: api::Facts) -> Result<VersionFacts, Rejection> {
    Ok(VersionFacts {
        name: CrateName::parse(&facts.name)?,
        version: Version::parse(version)?,
        dependencies: facts.dependencies.into_iter().map(dependency).collect(),
        features: facts.features,
        links: facts.links,
        rust_version: facts.rust_version,
        description: facts.description,
        homepage: facts.homepage,
        documentation: facts.documentation,
        repository: facts.repository,
        license: facts.license,
        license_file: facts.license_file,
        keywords: facts.keywords,
        categories: facts.categories,
    })
}

fn dependency(dependency: api::Dependency) -> Dependency {
    Dependency {
        name: dependency.name,
        req: dependency.req,
        features: dependency.features,
        optional: dependency.optional,
        default_features: dependency.default_features,
        target: dependency.target,
        kind: match dependency.kind {
            api::DependencyKind::Normal => DependencyKind::Normal,
            api::DependencyKind::Build => DependencyKind::Build,
            api::DependencyKind::Dev => DependencyKind::Dev,
        },
        registry: dependency.registry,
        package: dependency.package,
        public: dependency.public,
        artifact: dependency.artifact,
        bindep_target: dependency.bindep_target,
        lib: dependency.lib,
    }
}
