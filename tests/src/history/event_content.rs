//! Parses what the API shows of an event. What it does not show is zero or empty here.

use std::error::Error;

use cratekeeper_api::{self as api, EventContent};
use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, Checksum, ContentDigest, CrateEvent, CrateName,
    Dependency, DependencyKind, Dismissal, Ecosystem, Effect, Event, FetchedFile, FileOrigin,
    FindingsEvent, IdentityEvent, IdentityHash, ImageEvent, ImageManifest, InstallationEvent, Job,
    Login, ManifestType, Mark, NameOwner, ObjectId, Owner, OwnershipEvent, PackageEvent,
    PackageFile, PackedLines, Pattern, PolicyEvent, PublicEvent, QuotaLevel, Rejection,
    RetentionRules, Role, Rule, RunSummary, SbomEvent, SbomObject, SbomOrigin, ScheduledDeletion,
    Scope, SessionEvent, StorageEvent, StoredArchive, StoredDocs, Tag, TeamName, TokenHash,
    TokenId, TrustId, TrustedPipeline, Upload, UpstreamEvent, UseEvent, Version, VersionFacts,
    day_of,
};

use super::events::time_ms;

#[expect(clippy::too_many_lines, reason = "one table of events")]
pub(super) fn event_content(content: EventContent) -> Result<Event, Box<dyn Error>> {
    Ok(match content {
        EventContent::CrateCreated { name } => {
            CrateEvent::CrateCreated { name: CrateName::parse(&name)? }.into()
        }
        EventContent::VersionPublished {
            version,
            checksum,
            tarball_bytes,
            facts,
            published_at,
        } => CrateEvent::VersionPublished {
            facts: Box::new(version_facts(&version, *facts)?),
            checksum: Checksum::parse(&checksum)?,
            tarball_bytes,
            published_at_ms: published_at.as_deref().map(time_ms).transpose()?,
        }
        .into(),
        EventContent::VersionYanked { version } => {
            CrateEvent::VersionYanked { version: Version::parse(&version)? }.into()
        }
        EventContent::VersionUnyanked { version } => {
            CrateEvent::VersionUnyanked { version: Version::parse(&version)? }.into()
        }
        EventContent::VersionRemoved { version, reason } => {
            CrateEvent::VersionRemoved { version: Version::parse(&version)?, reason }.into()
        }
        EventContent::OwnerAdded { login } => {
            let owner = Owner::parse(&login)?;
            OwnershipEvent::OwnerAdded { owner }.into()
        }
        EventContent::OwnerRemoved { login } => {
            let owner = Owner::parse(&login)?;
            OwnershipEvent::OwnerRemoved { owner }.into()
        }
        EventContent::OnlyJobsPublish { on } => OwnershipEvent::OnlyJobsPublish { on }.into(),
        EventContent::AccountCreated { login, name, role } => AccountEvent::AccountCreated {
            login: Login::parse(&login)?,
            name,
            role: Role::parse(&role)?,
        }
        .into(),
        EventContent::AccountDisabled {} => AccountEvent::AccountDisabled.into(),
        EventContent::AccountEnabled {} => AccountEvent::AccountEnabled.into(),
        EventContent::TokenIssued { token, name, scopes, crates, expires_at } => {
            AccountEvent::TokenIssued {
                token: TokenId::parse(&token)?,
                name,
                hash: TokenHash([0; 32]),
                scopes: each(&scopes, Scope::parse)?,
                crates: each(&crates, Pattern::parse)?,
                expires_at_ms: expires_at.as_deref().map(time_ms).transpose()?,
            }
            .into()
        }
        EventContent::TokenRevoked { token } => {
            AccountEvent::TokenRevoked { token: TokenId::parse(&token)? }.into()
        }
        EventContent::IdentityLinked { identity } => {
            AccountEvent::IdentityLinked { identity: IdentityHash::parse(&identity)? }.into()
        }
        EventContent::GroupsSeen { groups, role } => {
            AccountEvent::GroupsSeen { groups, role: role.as_deref().map(Role::parse).transpose()? }
                .into()
        }
        EventContent::RoleChanged { role } => {
            AccountEvent::RoleChanged { role: Role::parse(&role)? }.into()
        }
        EventContent::SessionsEnded {} => AccountEvent::SessionsEnded.into(),
        EventContent::ClusterFounded { cluster, history } => {
            InstallationEvent::ClusterFounded { cluster, history }.into()
        }
        EventContent::NodeAdmitted { node, incarnation } => {
            InstallationEvent::NodeAdmitted { node, incarnation }.into()
        }
        EventContent::NodeRemoved { node } => InstallationEvent::NodeRemoved { node }.into(),
        EventContent::FeatureLevelRaised { level } => {
            InstallationEvent::FeatureLevelRaised { level }.into()
        }
        EventContent::HistoryRestored {
            from_cluster,
            from_history,
            sequence,
            chain,
            cluster,
            history,
        } => {
            let mut hash = [0; 32];
            hex::decode_to_slice(chain, &mut hash)?;
            InstallationEvent::HistoryRestored {
                from_cluster,
                from_history,
                sequence,
                chain: hash,
                cluster,
                history,
            }
            .into()
        }
        EventContent::IndexRead { all, gone, lines_bytes: _, etag } => UpstreamEvent::IndexRead {
            lines: PackedLines::default(),
            all,
            gone: each(&gone, Version::parse)?,
            etag,
            seen: Vec::new(),
        }
        .into(),
        EventContent::ChecksumChanged { version, kept, received } => {
            UpstreamEvent::ChecksumChanged {
                version: Version::parse(&version)?,
                kept: Checksum::parse(&kept)?,
                received: Checksum::parse(&received)?,
            }
            .into()
        }
        EventContent::ChecksumAccepted { version, checksum } => UpstreamEvent::ChecksumAccepted {
            version: Version::parse(&version)?,
            checksum: Checksum::parse(&checksum)?,
        }
        .into(),
        EventContent::LicenseRead { version, checksum, license } => UpstreamEvent::LicenseRead {
            version: Version::parse(&version)?,
            checksum: Checksum::parse(&checksum)?,
            license,
        }
        .into(),
        EventContent::VersionUsed { version, checksum } => UseEvent::VersionUsed {
            version: Version::parse(&version)?,
            checksum: Checksum::parse(&checksum)?,
        }
        .into(),
        EventContent::RuleSet { rule } => {
            PolicyEvent::RuleSet { rule: unconditional(rule.name) }.into()
        }
        EventContent::RuleRemoved { name } => PolicyEvent::RuleRemoved { name }.into(),
        EventContent::ContactSet { contact } => PolicyEvent::ContactSet { contact }.into(),
        EventContent::PrivateNamesSet { patterns } => {
            PolicyEvent::PrivateNamesSet { patterns: each(&patterns, Pattern::parse)? }.into()
        }
        EventContent::AdvisoriesRead { changed: _, gone } => {
            PolicyEvent::AdvisoriesRead { changed: Vec::new(), gone }.into()
        }
        EventContent::BundleImported { history, after, until } => {
            PolicyEvent::BundleImported { history, after, until }.into()
        }
        EventContent::TeamCreated { team } => {
            AccessEvent::TeamCreated { team: TeamName::parse(&team)? }.into()
        }
        EventContent::TeamRemoved { team } => {
            AccessEvent::TeamRemoved { team: TeamName::parse(&team)? }.into()
        }
        EventContent::TeamGroupsSet { team, groups } => {
            AccessEvent::TeamGroupsSet { team: TeamName::parse(&team)?, groups }.into()
        }
        EventContent::MemberAdded { team, login } => {
            AccessEvent::MemberAdded { team: TeamName::parse(&team)?, login: Login::parse(&login)? }
                .into()
        }
        EventContent::MemberRemoved { team, login } => AccessEvent::MemberRemoved {
            team: TeamName::parse(&team)?,
            login: Login::parse(&login)?,
        }
        .into(),
        EventContent::JobsTrusted { trust, login, issuer, claims, scopes, crates } => {
            let trust = TrustedPipeline {
                id: TrustId::parse(&trust)?,
                login: Login::parse(&login)?,
                issuer,
                claims,
                scopes: each(&scopes, Scope::parse)?,
                crates: each(&crates, Pattern::parse)?,
            };
            AccessEvent::JobsTrusted { trust }.into()
        }
        EventContent::JobsDistrusted { trust } => {
            AccessEvent::JobsDistrusted { trust: TrustId::parse(&trust)? }.into()
        }
        EventContent::IdsPinned { trust, ids } => {
            AccessEvent::IdsPinned { trust: TrustId::parse(&trust)?, ids }.into()
        }
        EventContent::ReadingLimited { crates, readers } => AccessEvent::ReadingLimited {
            crates: Pattern::parse(&crates)?,
            readers: each(&readers, Owner::parse)?,
        }
        .into(),
        EventContent::ReadingOpened { crates } => {
            AccessEvent::ReadingOpened { crates: Pattern::parse(&crates)? }.into()
        }
        EventContent::NamespaceClaimed { pattern, owner } => AccessEvent::NamespaceClaimed {
            pattern: Pattern::parse(&pattern)?,
            owner: NameOwner::parse(&owner)?,
        }
        .into(),
        EventContent::NamespaceReleased { pattern } => {
            AccessEvent::NamespaceReleased { pattern: Pattern::parse(&pattern)? }.into()
        }
        EventContent::NamespacesRequired {} => AccessEvent::NamespacesRequired.into(),
        EventContent::AccountLinked { login } => {
            IdentityEvent::AccountLinked { login: Login::parse(&login)? }.into()
        }
        EventContent::SessionBegun { expires_at, job } => SessionEvent::SessionBegun {
            hash: TokenHash([0; 32]),
            expires_at_ms: time_ms(&expires_at)?,
            job: job.map(parse_job).transpose()?,
        }
        .into(),
        EventContent::SessionEnded {} => SessionEvent::SessionEnded.into(),
        EventContent::PackageCreated {} => PackageEvent::PackageCreated.into(),
        EventContent::FilesPublished { version, files, description, build } => {
            let upload = Upload {
                imported: files.iter().filter_map(origin).collect::<Result<_, _>>()?,
                version,
                files: files.into_iter().map(package_file).collect::<Result<_, _>>()?,
                description,
                facts: Vec::new(),
                build: build.unwrap_or_default(),
            };
            let upload = Box::new(upload);
            PackageEvent::FilesPublished { upload }.into()
        }
        EventContent::VersionMarked { version, mark, message } => {
            PackageEvent::VersionMarked { version, mark: Mark::parse(&mark)?, message }.into()
        }
        EventContent::PublicFileUsed { file } => {
            PublicEvent::PublicFileUsed { file: fetched_file(file)? }.into()
        }
        EventContent::PublicFileStored { file } => {
            PublicEvent::PublicFileStored { file: fetched_file(file)? }.into()
        }
        EventContent::PublicFileAccepted { file, checksum } => {
            PublicEvent::PublicFileAccepted { file, checksum: Checksum::parse(&checksum)? }.into()
        }
        EventContent::PublicVersionRemoved { version } => {
            PublicEvent::PublicVersionRemoved { version }.into()
        }
        EventContent::PublicVersionRestored { version } => {
            PublicEvent::PublicVersionRestored { version }.into()
        }
        EventContent::PublicVersionReported { version, advisories, rule } => {
            PublicEvent::PublicVersionReported { version, advisories, rule }.into()
        }
        EventContent::DistTagSet { tag, version } => {
            PackageEvent::DistTagSet { tag, version }.into()
        }
        EventContent::DocsStored { version, library, pages, static_files } => {
            CrateEvent::DocsStored {
                version: Version::parse(&version)?,
                docs: StoredDocs {
                    library,
                    pages: stored_archive(&pages)?,
                    static_files: static_files.as_ref().map(stored_archive).transpose()?,
                },
            }
            .into()
        }
        EventContent::DocsRemoved { version } => {
            CrateEvent::DocsRemoved { version: Version::parse(&version)? }.into()
        }
        EventContent::BlobAdded { digest, bytes, object } => ImageEvent::BlobAdded {
            digest: ContentDigest::parse(&digest)?,
            bytes,
            object: ObjectId::parse(&object)?,
        }
        .into(),
        EventContent::ManifestPushed {
            digest,
            bytes,
            object,
            media_type,
            artifact_type,
            subject,
            parts,
            index_blobs,
        } => {
            let manifest = ImageManifest {
                digest: ContentDigest::parse(&digest)?,
                bytes,
                object: ObjectId::parse(&object)?,
                media_type: ManifestType::parse(&media_type)?,
                artifact_type,
                subject: subject.as_deref().map(ContentDigest::parse).transpose()?,
                parts: each(&parts, ContentDigest::parse)?.into_iter().collect(),
                index_blobs: each(&index_blobs, ContentDigest::parse)?.into_iter().collect(),
            };
            let manifest = Box::new(manifest);
            ImageEvent::ManifestPushed { manifest }.into()
        }
        EventContent::TagSet { tag, digest } => {
            ImageEvent::TagSet { tag: Tag::parse(&tag)?, digest: ContentDigest::parse(&digest)? }
                .into()
        }
        EventContent::TagRemoved { tag, digest } => ImageEvent::TagRemoved {
            tag: Tag::parse(&tag)?,
            digest: ContentDigest::parse(&digest)?,
        }
        .into(),
        EventContent::ManifestRemoved { digest } => {
            ImageEvent::ManifestRemoved { digest: ContentDigest::parse(&digest)? }.into()
        }
        EventContent::ManifestBlocked { digest, reason } => {
            ImageEvent::ManifestBlocked { digest: ContentDigest::parse(&digest)?, reason }.into()
        }
        EventContent::ManifestUnblocked { digest } => {
            ImageEvent::ManifestUnblocked { digest: ContentDigest::parse(&digest)? }.into()
        }
        EventContent::BlobsRemoved { digests } => {
            ImageEvent::BlobsRemoved { digests: each(&digests, ContentDigest::parse)? }.into()
        }
        EventContent::VersionRetired { version, rule, restorable_until } => {
            PackageEvent::VersionRetired {
                version,
                rule,
                restorable_until_ms: time_ms(&restorable_until)?,
            }
            .into()
        }
        EventContent::VersionRestored { version } => {
            PackageEvent::VersionRestored { version }.into()
        }
        EventContent::VersionExpired { version } => PackageEvent::VersionExpired { version }.into(),
        EventContent::KeepSet { release, reason } => {
            PackageEvent::KeepSet { release, reason }.into()
        }
        EventContent::DeletionScheduled { releases, rule, scheduled_on, delete_on } => {
            let day = |date: &str| time_ms(&format!("{date}T00:00:00Z")).map(day_of);
            let deletion = ScheduledDeletion {
                rule,
                scheduled_on: day(&scheduled_on)?,
                delete_on: day(&delete_on)?,
            };
            PackageEvent::DeletionScheduled { releases, deletion }.into()
        }
        EventContent::DeletionCanceled { releases } => {
            PackageEvent::DeletionCanceled { releases }.into()
        }
        EventContent::ManifestRetired { digest, tags, rule, restorable_until } => {
            ImageEvent::ManifestRetired {
                digest: ContentDigest::parse(&digest)?,
                tags: each(&tags, Tag::parse)?,
                rule,
                restorable_until_ms: time_ms(&restorable_until)?,
            }
            .into()
        }
        EventContent::ManifestRestored { digest, tags } => ImageEvent::ManifestRestored {
            digest: ContentDigest::parse(&digest)?,
            tags: each(&tags, Tag::parse)?,
        }
        .into(),
        EventContent::ManifestExpired { digest } => {
            ImageEvent::ManifestExpired { digest: ContentDigest::parse(&digest)? }.into()
        }
        EventContent::QuotaSet { team, bytes } => {
            AccessEvent::QuotaSet { team: TeamName::parse(&team)?, bytes }.into()
        }
        // The checkers only ask who has changed the stream `storage`.
        EventContent::RulesApplied { .. } => {
            StorageEvent::RulesApplied { rules: RetentionRules::default() }.into()
        }
        EventContent::RunCompleted { .. } => {
            StorageEvent::RunCompleted { summary: RunSummary::default() }.into()
        }
        EventContent::QuotaLevelChanged { team, used_bytes, quota_bytes, .. } => {
            StorageEvent::QuotaLevelChanged {
                team: TeamName::parse(&team)?,
                used_bytes,
                quota_bytes,
                level: QuotaLevel::default(),
            }
            .into()
        }
        EventContent::SbomStored { release, origin, checksum, bytes, packages } => {
            let named = SbomOrigin::ALL.into_iter().find(|it| it.as_str() == origin);
            Event::Sbom(SbomEvent::Stored {
                release,
                origin: named.ok_or("an unknown origin")?,
                list: SbomObject {
                    object: ObjectId::UNSTORED,
                    checksum: Checksum::parse(&checksum)?,
                    bytes,
                    packages,
                },
            })
        }
        EventContent::SbomFailed { release, reason } => {
            Event::Sbom(SbomEvent::Failed { release, reason })
        }
        EventContent::EcosystemNamed { ecosystem } => Event::Audit(AuditEvent::EcosystemNamed {
            ecosystem: Ecosystem::named(&ecosystem).ok_or("an unknown ecosystem")?,
        }),
        EventContent::Dismissed { advisory, packages, reason, until, as_administrator } => {
            Event::Audit(AuditEvent::Dismissed {
                dismissal: Dismissal {
                    advisory,
                    packages: Pattern::parse(&packages)?,
                    reason,
                    until_ms: time_ms(&until)?,
                },
                as_administrator,
            })
        }
        EventContent::DismissalEnded { advisory, packages, author } => {
            Event::Audit(AuditEvent::DismissalEnded {
                advisory,
                packages: Pattern::parse(&packages)?,
                author: Login::parse(&author)?,
            })
        }
        EventContent::FindingsReported { .. } => {
            Event::Findings(FindingsEvent::FindingsReported(Box::default()))
        }
    })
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

fn package_file(file: api::PackageFile) -> Result<PackageFile, Rejection> {
    Ok(PackageFile {
        name: file.name,
        checksum: Checksum::parse(&file.checksum)?,
        bytes: file.bytes,
        hashes: None,
        object: None,
    })
}

fn fetched_file(file: api::FetchedFile) -> Result<FetchedFile, Rejection> {
    Ok(FetchedFile {
        name: file.name,
        version: file.version,
        checksum: Checksum::parse(&file.checksum)?,
        bytes: file.bytes,
        license: file.license,
        object: file.object.as_deref().map(ObjectId::parse).transpose()?,
    })
}

fn stored_archive(archive: &api::DocsArchive) -> Result<StoredArchive, Rejection> {
    Ok(StoredArchive {
        checksum: Checksum::parse(&archive.checksum)?,
        bytes: archive.bytes,
        object: None,
    })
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

fn parse_job(job: api::Job) -> Result<Job, Rejection> {
    Ok(Job {
        trust: TrustId::parse(&job.trust)?,
        source: job.source,
        commit: job.commit,
        run: job.run,
    })
}

/// Returns a rule with this name. Nothing else of it counts here.
fn unconditional(name: String) -> Rule {
    Rule {
        name,
        effect: Effect::Hide,
        conditions: Vec::new(),
        watch: true,
        overrides: Vec::new(),
        reason: None,
        until_ms: None,
    }
}

fn each<T>(texts: &[String], parse: fn(&str) -> Result<T, Rejection>) -> Result<Vec<T>, Rejection> {
    texts.iter().map(|text| parse(text)).collect()
}
