//! Selects what the API shows of each event.

use cratekeeper_api::policy_file::rule_to_api;
use cratekeeper_api::{self as api, EventContent};
use cratekeeper_base::timestamp::rfc3339;
use cratekeeper_domain::{
    AccessEvent, AccountEvent, AuditEvent, CrateEvent, Event, FetchedFile, FindingsEvent,
    IdentityEvent, ImageEvent, InstallationEvent, Job, OwnershipEvent, PackageEvent, Pattern,
    PolicyEvent, PublicEvent, SbomEvent, SessionEvent, StorageEvent, StoredArchive, Tag,
    UpstreamEvent, UseEvent,
};
use cratekeeper_formats::retention::date;

use crate::api::package::versions::file_to_api;
use crate::cargo::facts::facts_to_api;

pub(super) fn event_content(event: &Event) -> EventContent {
    match event {
        Event::Crate(event) => crate_event(event),
        Event::Account(event) => account_event(event),
        Event::Installation(event) => installation_event(event),
        Event::Upstream(event) => upstream_event(event),
        Event::Policy(event) => policy_event(event),
        Event::Use(UseEvent::VersionUsed { version, checksum }) => EventContent::VersionUsed {
            version: version.to_string(),
            checksum: checksum.to_string(),
        },
        Event::Access(event) => access_event(event),
        Event::Identity(IdentityEvent::AccountLinked { login }) => {
            EventContent::AccountLinked { login: login.to_string() }
        }
        Event::Session(event) => session_event(event),
        Event::Ownership(event) => ownership_event(event),
        Event::Package(event) => package_event(event),
        Event::Image(event) => image_event(event),
        Event::Public(event) => public_event(event),
        Event::Storage(event) => storage_event(event),
        Event::Sbom(event) => sbom_event(event),
        Event::Audit(event) => audit_event(event),
        Event::Findings(FindingsEvent::FindingsReported(report)) => {
            EventContent::FindingsReported {
                advisories: report.advisories.clone(),
                ecosystems: Vec::from_iter(
                    report.ecosystems.iter().map(|it| it.as_str().to_owned()),
                ),
                packages: Vec::from_iter(report.packages.iter().map(|it| it.package.to_string())),
            }
        }
    }
}

fn sbom_event(event: &SbomEvent) -> EventContent {
    match event.clone() {
        SbomEvent::Stored { release, origin, list } => EventContent::SbomStored {
            release,
            origin: origin.as_str().to_owned(),
            checksum: list.checksum.to_string(),
            bytes: list.bytes,
            packages: list.packages,
        },
        SbomEvent::Failed { release, reason } => EventContent::SbomFailed { release, reason },
    }
}

fn audit_event(event: &AuditEvent) -> EventContent {
    match event.clone() {
        AuditEvent::EcosystemNamed { ecosystem } => {
            EventContent::EcosystemNamed { ecosystem: ecosystem.as_str().to_owned() }
        }
        AuditEvent::Dismissed { dismissal, as_administrator } => EventContent::Dismissed {
            advisory: dismissal.advisory,
            packages: dismissal.packages.to_string(),
            reason: dismissal.reason,
            until: rfc3339(dismissal.until_ms),
            as_administrator,
        },
        AuditEvent::DismissalEnded { advisory, packages, author } => EventContent::DismissalEnded {
            advisory,
            packages: packages.to_string(),
            author: author.to_string(),
        },
    }
}

fn storage_event(event: &StorageEvent) -> EventContent {
    match event {
        StorageEvent::RulesApplied { rules } => EventContent::RulesApplied { rules: rules.into() },
        StorageEvent::RunCompleted { summary } => {
            let rules = summary.rules.iter().map(|it| api::RuleSummary {
                rule: it.rule.clone(),
                releases: it.releases,
                bytes: it.bytes,
            });
            EventContent::RunCompleted {
                day: date(summary.day),
                rules: rules.collect(),
                packages: summary.packages,
                restored: summary.restored,
                expired: summary.expired,
                postponed: summary.postponed,
                scheduled: summary.scheduled,
            }
        }
        StorageEvent::QuotaLevelChanged { team, used_bytes, quota_bytes, level } => {
            EventContent::QuotaLevelChanged {
                team: team.to_string(),
                used_bytes: *used_bytes,
                quota_bytes: *quota_bytes,
                level: level.as_str().to_owned(),
            }
        }
    }
}

fn public_event(event: &PublicEvent) -> EventContent {
    match event {
        PublicEvent::PublicFileUsed { file } => {
            EventContent::PublicFileUsed { file: fetched_to_api(file) }
        }
        PublicEvent::PublicFileStored { file } => {
            EventContent::PublicFileStored { file: fetched_to_api(file) }
        }
        PublicEvent::PublicFileAccepted { file, checksum } => {
            EventContent::PublicFileAccepted { file: file.clone(), checksum: checksum.to_string() }
        }
        PublicEvent::PublicVersionRemoved { version } => {
            EventContent::PublicVersionRemoved { version: version.clone() }
        }
        PublicEvent::PublicVersionRestored { version } => {
            EventContent::PublicVersionRestored { version: version.clone() }
        }
        PublicEvent::PublicVersionReported { version, advisories, rule } => {
            EventContent::PublicVersionReported {
                version: version.clone(),
                advisories: advisories.clone(),
                rule: rule.clone(),
            }
        }
    }
}

fn fetched_to_api(file: &FetchedFile) -> api::FetchedFile {
    api::FetchedFile {
        name: file.name.clone(),
        version: file.version.clone(),
        checksum: file.checksum.to_string(),
        bytes: file.bytes,
        license: file.license.clone(),
        object: file.object.as_ref().map(ToString::to_string),
    }
}

fn crate_event(event: &CrateEvent) -> EventContent {
    match event {
        CrateEvent::CrateCreated { name } => {
            EventContent::CrateCreated { name: name.as_str().to_owned() }
        }
        CrateEvent::VersionPublished { facts, checksum, tarball_bytes, published_at_ms } => {
            EventContent::VersionPublished {
                version: facts.version.to_string(),
                checksum: checksum.to_string(),
                tarball_bytes: *tarball_bytes,
                facts: Box::new(facts_to_api(facts)),
                published_at: published_at_ms.map(rfc3339),
            }
        }
        CrateEvent::VersionYanked { version } => {
            EventContent::VersionYanked { version: version.to_string() }
        }
        CrateEvent::VersionUnyanked { version } => {
            EventContent::VersionUnyanked { version: version.to_string() }
        }
        CrateEvent::VersionRemoved { version, reason } => {
            EventContent::VersionRemoved { version: version.to_string(), reason: reason.clone() }
        }
        CrateEvent::DocsStored { version, docs } => EventContent::DocsStored {
            version: version.to_string(),
            library: docs.library.clone(),
            pages: archive_to_api(&docs.pages),
            static_files: docs.static_files.as_ref().map(archive_to_api),
        },
        CrateEvent::DocsRemoved { version } => {
            EventContent::DocsRemoved { version: version.to_string() }
        }
    }
}

fn archive_to_api(archive: &StoredArchive) -> api::DocsArchive {
    api::DocsArchive { checksum: archive.checksum.to_string(), bytes: archive.bytes }
}

fn ownership_event(event: &OwnershipEvent) -> EventContent {
    match event {
        OwnershipEvent::OwnerAdded { owner } => {
            EventContent::OwnerAdded { login: owner.to_string() }
        }
        OwnershipEvent::OwnerRemoved { owner } => {
            EventContent::OwnerRemoved { login: owner.to_string() }
        }
        OwnershipEvent::OnlyJobsPublish { on } => EventContent::OnlyJobsPublish { on: *on },
    }
}

fn package_event(event: &PackageEvent) -> EventContent {
    match event {
        PackageEvent::PackageCreated => EventContent::PackageCreated {},
        // Dependencies and the like are in the documents for clients.
        PackageEvent::FilesPublished { upload } => EventContent::FilesPublished {
            version: upload.version.clone(),
            files: (upload.files.iter())
                .map(|file| file_to_api(file, upload.imported.get(&file.name)))
                .collect(),
            description: upload.description.clone(),
            build: (!upload.build.is_empty()).then(|| upload.build.clone()),
        },
        PackageEvent::VersionMarked { version, mark, message } => EventContent::VersionMarked {
            version: version.clone(),
            mark: mark.as_str().to_owned(),
            message: message.clone(),
        },
        PackageEvent::DistTagSet { tag, version } => {
            EventContent::DistTagSet { tag: tag.clone(), version: version.clone() }
        }
        PackageEvent::VersionRetired { version, rule, restorable_until_ms } => {
            EventContent::VersionRetired {
                version: version.clone(),
                rule: rule.clone(),
                restorable_until: rfc3339(*restorable_until_ms),
            }
        }
        PackageEvent::VersionRestored { version } => {
            EventContent::VersionRestored { version: version.clone() }
        }
        PackageEvent::VersionExpired { version } => {
            EventContent::VersionExpired { version: version.clone() }
        }
        PackageEvent::KeepSet { release, reason } => {
            EventContent::KeepSet { release: release.clone(), reason: reason.clone() }
        }
        PackageEvent::DeletionScheduled { releases, deletion } => EventContent::DeletionScheduled {
            releases: releases.clone(),
            rule: deletion.rule.clone(),
            scheduled_on: date(deletion.scheduled_on),
            delete_on: date(deletion.delete_on),
        },
        PackageEvent::DeletionCanceled { releases } => {
            EventContent::DeletionCanceled { releases: releases.clone() }
        }
    }
}

fn account_event(event: &AccountEvent) -> EventContent {
    match event {
        AccountEvent::AccountCreated { login, name, role } => EventContent::AccountCreated {
            login: login.to_string(),
            name: name.clone(),
            role: role.as_str().to_owned(),
        },
        AccountEvent::AccountDisabled => EventContent::AccountDisabled {},
        AccountEvent::AccountEnabled => EventContent::AccountEnabled {},
        AccountEvent::TokenIssued {
            token,
            name,
            // Readers do not need the hash, and it would help to guess the token.
            hash: _,
            scopes,
            crates,
            expires_at_ms,
        } => EventContent::TokenIssued {
            token: token.to_string(),
            name: name.clone(),
            scopes: texts(scopes, |scope| scope.as_str()),
            crates: texts(crates, Pattern::as_str),
            expires_at: expires_at_ms.map(rfc3339),
        },
        AccountEvent::TokenRevoked { token } => {
            EventContent::TokenRevoked { token: token.to_string() }
        }
        AccountEvent::IdentityLinked { identity } => {
            EventContent::IdentityLinked { identity: identity.to_string() }
        }
        AccountEvent::GroupsSeen { groups, role } => EventContent::GroupsSeen {
            groups: groups.clone(),
            role: role.map(|role| role.to_string()),
        },
        AccountEvent::RoleChanged { role } => EventContent::RoleChanged { role: role.to_string() },
        AccountEvent::SessionsEnded => EventContent::SessionsEnded {},
    }
}

fn installation_event(event: &InstallationEvent) -> EventContent {
    match event {
        InstallationEvent::ClusterFounded { cluster, history } => {
            EventContent::ClusterFounded { cluster: cluster.clone(), history: history.clone() }
        }
        InstallationEvent::NodeAdmitted { node, incarnation } => {
            EventContent::NodeAdmitted { node: *node, incarnation: incarnation.clone() }
        }
        InstallationEvent::FeatureLevelRaised { level } => {
            EventContent::FeatureLevelRaised { level: *level }
        }
        InstallationEvent::NodeRemoved { node } => EventContent::NodeRemoved { node: *node },
        InstallationEvent::HistoryRestored {
            from_cluster,
            from_history,
            sequence,
            chain,
            cluster,
            history,
        } => EventContent::HistoryRestored {
            from_cluster: from_cluster.clone(),
            from_history: from_history.clone(),
            sequence: *sequence,
            chain: hex::encode(chain),
            cluster: cluster.clone(),
            history: history.clone(),
        },
    }
}

fn upstream_event(event: &UpstreamEvent) -> EventContent {
    match event {
        UpstreamEvent::IndexRead {
            lines,
            all,
            gone,
            etag,
            // Only rules need these times and licenses.
            seen: _,
        } => EventContent::IndexRead {
            all: *all,
            gone: gone.iter().map(ToString::to_string).collect(),
            lines_bytes: lines.as_bytes().len() as u64,
            etag: etag.clone(),
        },
        UpstreamEvent::ChecksumChanged { version, kept, received } => {
            EventContent::ChecksumChanged {
                version: version.to_string(),
                kept: kept.to_string(),
                received: received.to_string(),
            }
        }
        UpstreamEvent::ChecksumAccepted { version, checksum } => EventContent::ChecksumAccepted {
            version: version.to_string(),
            checksum: checksum.to_string(),
        },
        UpstreamEvent::LicenseRead { version, checksum, license } => EventContent::LicenseRead {
            version: version.to_string(),
            checksum: checksum.to_string(),
            license: license.clone(),
        },
    }
}

fn policy_event(event: &PolicyEvent) -> EventContent {
    match event {
        PolicyEvent::RuleSet { rule } => {
            EventContent::RuleSet { rule: Box::new(rule_to_api(rule)) }
        }
        PolicyEvent::RuleRemoved { name } => EventContent::RuleRemoved { name: name.clone() },
        PolicyEvent::ContactSet { contact } => {
            EventContent::ContactSet { contact: contact.clone() }
        }
        PolicyEvent::PrivateNamesSet { patterns } => {
            EventContent::PrivateNamesSet { patterns: texts(patterns, Pattern::as_str) }
        }
        PolicyEvent::AdvisoriesRead { changed, gone } => EventContent::AdvisoriesRead {
            changed: texts(changed, |advisory| advisory.id.as_str()),
            gone: gone.clone(),
        },
        PolicyEvent::BundleImported { history, after, until } => {
            EventContent::BundleImported { history: history.clone(), after: *after, until: *until }
        }
    }
}

fn access_event(event: &AccessEvent) -> EventContent {
    match event {
        AccessEvent::TeamCreated { team } => EventContent::TeamCreated { team: team.to_string() },
        AccessEvent::TeamRemoved { team } => EventContent::TeamRemoved { team: team.to_string() },
        AccessEvent::TeamGroupsSet { team, groups } => {
            EventContent::TeamGroupsSet { team: team.to_string(), groups: groups.clone() }
        }
        AccessEvent::MemberAdded { team, login } => {
            EventContent::MemberAdded { team: team.to_string(), login: login.to_string() }
        }
        AccessEvent::MemberRemoved { team, login } => {
            EventContent::MemberRemoved { team: team.to_string(), login: login.to_string() }
        }
        AccessEvent::JobsTrusted { trust } => EventContent::JobsTrusted {
            trust: trust.id.to_string(),
            login: trust.login.to_string(),
            issuer: trust.issuer.clone(),
            claims: trust.claims.clone(),
            scopes: texts(&trust.scopes, |scope| scope.as_str()),
            crates: texts(&trust.crates, Pattern::as_str),
        },
        AccessEvent::JobsDistrusted { trust } => {
            EventContent::JobsDistrusted { trust: trust.to_string() }
        }
        AccessEvent::IdsPinned { trust, ids } => {
            EventContent::IdsPinned { trust: trust.to_string(), ids: ids.clone() }
        }
        AccessEvent::ReadingLimited { crates, readers } => EventContent::ReadingLimited {
            crates: crates.to_string(),
            readers: readers.iter().map(ToString::to_string).collect(),
        },
        AccessEvent::ReadingOpened { crates } => {
            EventContent::ReadingOpened { crates: crates.to_string() }
        }
        AccessEvent::NamespaceClaimed { pattern, owner } => EventContent::NamespaceClaimed {
            pattern: pattern.to_string(),
            owner: owner.to_string(),
        },
        AccessEvent::NamespaceReleased { pattern } => {
            EventContent::NamespaceReleased { pattern: pattern.to_string() }
        }
        AccessEvent::NamespacesRequired => EventContent::NamespacesRequired {},
        AccessEvent::QuotaSet { team, bytes } => {
            EventContent::QuotaSet { team: team.to_string(), bytes: *bytes }
        }
    }
}

fn session_event(event: &SessionEvent) -> EventContent {
    match event {
        SessionEvent::SessionBegun {
            // As for tokens.
            hash: _,
            expires_at_ms,
            job,
        } => EventContent::SessionBegun {
            expires_at: rfc3339(*expires_at_ms),
            job: job.as_ref().map(job_to_api),
        },
        SessionEvent::SessionEnded => EventContent::SessionEnded {},
    }
}

fn image_event(event: &ImageEvent) -> EventContent {
    match event {
        ImageEvent::BlobAdded { digest, bytes, object } => EventContent::BlobAdded {
            digest: digest.to_string(),
            bytes: *bytes,
            object: object.to_string(),
        },
        ImageEvent::ManifestPushed { manifest } => EventContent::ManifestPushed {
            digest: manifest.digest.to_string(),
            bytes: manifest.bytes,
            object: manifest.object.to_string(),
            media_type: manifest.media_type.as_str().to_owned(),
            artifact_type: manifest.artifact_type.clone(),
            subject: manifest.subject.as_ref().map(ToString::to_string),
            parts: manifest.parts.iter().map(ToString::to_string).collect(),
            index_blobs: manifest.index_blobs.iter().map(ToString::to_string).collect(),
        },
        ImageEvent::TagSet { tag, digest } => {
            EventContent::TagSet { tag: tag.to_string(), digest: digest.to_string() }
        }
        ImageEvent::TagRemoved { tag, digest } => {
            EventContent::TagRemoved { tag: tag.to_string(), digest: digest.to_string() }
        }
        ImageEvent::ManifestRemoved { digest } => {
            EventContent::ManifestRemoved { digest: digest.to_string() }
        }
        ImageEvent::ManifestBlocked { digest, reason } => {
            EventContent::ManifestBlocked { digest: digest.to_string(), reason: reason.clone() }
        }
        ImageEvent::ManifestUnblocked { digest } => {
            EventContent::ManifestUnblocked { digest: digest.to_string() }
        }
        ImageEvent::BlobsRemoved { digests } => EventContent::BlobsRemoved {
            digests: digests.iter().map(ToString::to_string).collect(),
        },
        ImageEvent::ManifestRetired { digest, tags, rule, restorable_until_ms } => {
            EventContent::ManifestRetired {
                digest: digest.to_string(),
                tags: texts(tags, Tag::as_str),
                rule: rule.clone(),
                restorable_until: rfc3339(*restorable_until_ms),
            }
        }
        ImageEvent::ManifestRestored { digest, tags } => EventContent::ManifestRestored {
            digest: digest.to_string(),
            tags: texts(tags, Tag::as_str),
        },
        ImageEvent::ManifestExpired { digest } => {
            EventContent::ManifestExpired { digest: digest.to_string() }
        }
    }
}

pub(crate) fn job_to_api(job: &Job) -> api::Job {
    api::Job {
        trust: job.trust.to_string(),
        source: job.source.clone(),
        commit: job.commit.clone(),
        run: job.run.clone(),
    }
}

fn texts<T>(values: &[T], text: impl Fn(&T) -> &str) -> Vec<String> {
    values.iter().map(|value| text(value).to_owned()).collect()
}
