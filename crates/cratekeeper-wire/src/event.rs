//! Domain events ⇄ the payloads that are stored forever.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod docs;
pub(crate) mod image;
mod ownership;
pub(crate) mod package;
pub(crate) mod policy;
pub(crate) mod public;
mod session;
pub(crate) mod storage;
pub(crate) mod upstream;
mod uses;

use bytes::Bytes;
use cratekeeper_domain::{
    AccountEvent, Checksum, CrateEvent, CrateName, Event, FindingsEvent, IdentityHash,
    InstallationEvent, Login, TokenHash, TokenId, Version,
};
use prost::Message;

use crate::facts::{decode_facts, encode_facts};
use crate::pb::event as pb;
use crate::scalar::{
    bytes, decode_patterns, decode_role, decode_scopes, encode_patterns, encode_role, encode_scopes,
};
use crate::{DecodeError, EventKind};

/// An event as stored. `kind` and `schema` together determine how to read `payload`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncodedEvent {
    pub kind: &'static str,
    pub schema: u32,
    pub payload: Bytes,
}

/// Schema version of all events. None has changed its schema so far.
const SCHEMA: u32 = 1;

/// Deterministic: equal events are encoded as equal bytes.
pub fn encode_event(event: &Event) -> EncodedEvent {
    let payload = match event {
        Event::Crate(event) => encode_crate_event(event),
        Event::Account(event) => encode_account_event(event),
        Event::Installation(event) => encode_installation_event(event),
        Event::Upstream(event) => upstream::encode(event),
        Event::Policy(event) => policy::encode(event),
        Event::Use(event) => uses::encode(event),
        Event::Access(event) => access::encode(event),
        Event::Identity(event) => session::encode_identity_event(event),
        Event::Session(event) => session::encode(event),
        Event::Ownership(event) => ownership::encode(event),
        Event::Package(event) => package::encode(event),
        Event::Image(event) => image::encode(event),
        Event::Public(event) => public::encode(event),
        Event::Storage(event) => storage::encode(event),
        Event::Sbom(event) => audit::encode_sbom_event(event),
        Event::Audit(event) => audit::encode(event),
        Event::Findings(FindingsEvent::FindingsReported(report)) => {
            audit::encode_report(report).encode_to_vec()
        }
    };
    EncodedEvent { kind: EventKind::of(event).name(), schema: SCHEMA, payload: payload.into() }
}

fn encode_crate_event(event: &CrateEvent) -> Vec<u8> {
    match event {
        CrateEvent::CrateCreated { name } => {
            let name = name.to_string();
            pb::CrateCreated { name }.encode_to_vec()
        }
        CrateEvent::VersionPublished { facts, checksum, tarball_bytes, published_at_ms } => {
            pb::VersionPublished {
                facts: Some(encode_facts(facts)),
                checksum: Bytes::copy_from_slice(&checksum.0),
                tarball_bytes: *tarball_bytes,
                published_at_ms: *published_at_ms,
            }
            .encode_to_vec()
        }
        CrateEvent::VersionYanked { version } => {
            let version = version.to_string();
            pb::VersionYanked { version }.encode_to_vec()
        }
        CrateEvent::VersionUnyanked { version } => {
            let version = version.to_string();
            pb::VersionUnyanked { version }.encode_to_vec()
        }
        CrateEvent::VersionRemoved { version, reason } => {
            pb::VersionRemoved { version: version.to_string(), reason: reason.clone() }
                .encode_to_vec()
        }
        CrateEvent::DocsStored { version, docs } => docs::encode_stored(version, docs),
        CrateEvent::DocsRemoved { version } => {
            let version = version.to_string();
            pb::DocsRemoved { version }.encode_to_vec()
        }
    }
}

fn encode_account_event(event: &AccountEvent) -> Vec<u8> {
    match event {
        AccountEvent::AccountCreated { login, name, role } => pb::AccountCreated {
            login: login.to_string(),
            name: name.clone(),
            role: encode_role(*role),
        }
        .encode_to_vec(),
        AccountEvent::AccountDisabled => pb::AccountDisabled {}.encode_to_vec(),
        AccountEvent::AccountEnabled => pb::AccountEnabled {}.encode_to_vec(),
        AccountEvent::TokenIssued { token, name, hash, scopes, crates, expires_at_ms } => {
            pb::TokenIssued {
                token: token.to_string(),
                name: name.clone(),
                hash: Bytes::copy_from_slice(&hash.0),
                scopes: encode_scopes(scopes),
                crates: encode_patterns(crates),
                expires_at_ms: *expires_at_ms,
            }
            .encode_to_vec()
        }
        AccountEvent::TokenRevoked { token } => {
            let token = token.to_string();
            pb::TokenRevoked { token }.encode_to_vec()
        }
        AccountEvent::IdentityLinked { identity } => {
            let identity = Bytes::copy_from_slice(&identity.0);
            pb::IdentityLinked { identity }.encode_to_vec()
        }
        AccountEvent::GroupsSeen { groups, role } => {
            pb::GroupsSeen { groups: groups.clone(), role: role.map(encode_role) }.encode_to_vec()
        }
        AccountEvent::RoleChanged { role } => {
            let role = encode_role(*role);
            pb::RoleChanged { role }.encode_to_vec()
        }
        AccountEvent::SessionsEnded => pb::SessionsEnded {}.encode_to_vec(),
    }
}

fn encode_installation_event(event: &InstallationEvent) -> Vec<u8> {
    match event {
        InstallationEvent::ClusterFounded { cluster, history } => {
            pb::ClusterFounded { cluster: cluster.clone(), history: history.clone() }
                .encode_to_vec()
        }
        InstallationEvent::NodeAdmitted { node, incarnation } => {
            pb::NodeAdmitted { node: *node, incarnation: incarnation.clone() }.encode_to_vec()
        }
        InstallationEvent::FeatureLevelRaised { level } => {
            pb::FeatureLevelRaised { level: *level }.encode_to_vec()
        }
        InstallationEvent::NodeRemoved { node } => pb::NodeRemoved { node: *node }.encode_to_vec(),
        InstallationEvent::HistoryRestored {
            from_cluster,
            from_history,
            sequence,
            chain,
            cluster,
            history,
        } => pb::HistoryRestored {
            from_cluster: from_cluster.clone(),
            from_history: from_history.clone(),
            sequence: *sequence,
            chain: Bytes::copy_from_slice(chain),
            cluster: cluster.clone(),
            history: history.clone(),
        }
        .encode_to_vec(),
    }
}

/// Fails with `UnknownEvent` if this release does not know the kind or schema. The node must then stop, not skip the event.
pub fn decode_event(kind: &str, schema: u32, payload: &[u8]) -> Result<Event, DecodeError> {
    match EventKind::parse(kind) {
        Some(kind) if schema == SCHEMA => decode_payload(kind, payload),
        _ => Err(DecodeError::UnknownEvent { kind: kind.to_owned(), schema }),
    }
}

#[expect(clippy::too_many_lines, reason = "one line for each kind")]
fn decode_payload(kind: EventKind, payload: &[u8]) -> Result<Event, DecodeError> {
    Ok(match kind {
        EventKind::CrateCreated => crate_created(payload)?.into(),
        EventKind::VersionPublished => version_published(payload)?.into(),
        EventKind::VersionYanked => version_yanked(payload)?.into(),
        EventKind::VersionUnyanked => version_unyanked(payload)?.into(),
        EventKind::VersionRemoved => version_removed(payload)?.into(),
        EventKind::OwnerAdded => ownership::owner_added(payload)?.into(),
        EventKind::OwnerRemoved => ownership::owner_removed(payload)?.into(),
        EventKind::AccountCreated => account_created(payload)?.into(),
        EventKind::AccountDisabled => account_disabled(payload)?.into(),
        EventKind::AccountEnabled => account_enabled(payload)?.into(),
        EventKind::TokenIssued => token_issued(payload)?.into(),
        EventKind::TokenRevoked => token_revoked(payload)?.into(),
        EventKind::ClusterFounded => cluster_founded(payload)?.into(),
        EventKind::NodeAdmitted => node_admitted(payload)?.into(),
        EventKind::FeatureLevelRaised => feature_level_raised(payload)?.into(),
        EventKind::HistoryRestored => history_restored(payload)?.into(),
        EventKind::NodeRemoved => node_removed(payload)?.into(),
        EventKind::IndexRead => upstream::index_read(payload)?.into(),
        EventKind::ChecksumChanged => upstream::checksum_changed(payload)?.into(),
        EventKind::ChecksumAccepted => upstream::checksum_accepted(payload)?.into(),
        EventKind::LicenseRead => upstream::license_read(payload)?.into(),
        EventKind::RuleSet => policy::rule_set(payload)?.into(),
        EventKind::RuleRemoved => policy::rule_removed(payload)?.into(),
        EventKind::ContactSet => policy::contact_set(payload)?.into(),
        EventKind::PrivateNamesSet => policy::private_names_set(payload)?.into(),
        EventKind::AdvisoriesRead => policy::advisories_read(payload)?.into(),
        EventKind::BundleImported => policy::bundle_imported(payload)?.into(),
        EventKind::VersionUsed => uses::version_used(payload)?.into(),
        EventKind::OnlyJobsPublish => ownership::only_jobs_publish(payload)?.into(),
        EventKind::IdentityLinked => identity_linked(payload)?.into(),
        EventKind::GroupsSeen => groups_seen(payload)?.into(),
        EventKind::RoleChanged => role_changed(payload)?.into(),
        EventKind::SessionsEnded => sessions_ended(payload)?.into(),
        EventKind::TeamCreated => access::team_created(payload)?.into(),
        EventKind::TeamRemoved => access::team_removed(payload)?.into(),
        EventKind::TeamGroupsSet => access::team_groups_set(payload)?.into(),
        EventKind::MemberAdded => access::member_added(payload)?.into(),
        EventKind::MemberRemoved => access::member_removed(payload)?.into(),
        EventKind::JobsTrusted => access::jobs_trusted(payload)?.into(),
        EventKind::JobsDistrusted => access::jobs_distrusted(payload)?.into(),
        EventKind::IdsPinned => access::ids_pinned(payload)?.into(),
        EventKind::ReadingLimited => access::reading_limited(payload)?.into(),
        EventKind::ReadingOpened => access::reading_opened(payload)?.into(),
        EventKind::NamespaceClaimed => access::namespace_claimed(payload)?.into(),
        EventKind::NamespaceReleased => access::namespace_released(payload)?.into(),
        EventKind::NamespacesRequired => access::namespaces_required(payload)?.into(),
        EventKind::AccountLinked => session::account_linked(payload)?.into(),
        EventKind::SessionBegun => session::session_begun(payload)?.into(),
        EventKind::SessionEnded => session::session_ended(payload)?.into(),
        EventKind::PackageCreated => package::package_created(payload)?.into(),
        EventKind::BlobAdded => image::blob_added(payload)?.into(),
        EventKind::ManifestPushed => image::manifest_pushed(payload)?.into(),
        EventKind::TagSet => image::tag_set(payload)?.into(),
        EventKind::TagRemoved => image::tag_removed(payload)?.into(),
        EventKind::ManifestRemoved => image::manifest_removed(payload)?.into(),
        EventKind::BlobsRemoved => image::blobs_removed(payload)?.into(),
        EventKind::FilesPublished => package::files_published(payload)?.into(),
        EventKind::VersionMarked => package::version_marked(payload)?.into(),
        EventKind::DistTagSet => package::dist_tag_set(payload)?.into(),
        EventKind::DocsStored => docs::docs_stored(payload)?.into(),
        EventKind::DocsRemoved => docs::docs_removed(payload)?.into(),
        EventKind::PublicFileUsed => public::file_used(payload)?.into(),
        EventKind::PublicFileStored => public::file_stored(payload)?.into(),
        EventKind::PublicFileAccepted => public::file_accepted(payload)?.into(),
        EventKind::PublicVersionRemoved => public::version_removed(payload)?.into(),
        EventKind::PublicVersionRestored => public::version_restored(payload)?.into(),
        EventKind::PublicVersionReported => public::version_reported(payload)?.into(),
        EventKind::ManifestBlocked => image::manifest_blocked(payload)?.into(),
        EventKind::ManifestUnblocked => image::manifest_unblocked(payload)?.into(),
        EventKind::VersionRetired => package::version_retired(payload)?.into(),
        EventKind::VersionRestored => package::version_restored(payload)?.into(),
        EventKind::VersionExpired => package::version_expired(payload)?.into(),
        EventKind::KeepSet => package::keep_set(payload)?.into(),
        EventKind::DeletionScheduled => package::deletion_scheduled(payload)?.into(),
        EventKind::DeletionCanceled => package::deletion_canceled(payload)?.into(),
        EventKind::ManifestRetired => image::manifest_retired(payload)?.into(),
        EventKind::ManifestRestored => image::manifest_restored(payload)?.into(),
        EventKind::ManifestExpired => image::manifest_expired(payload)?.into(),
        EventKind::QuotaSet => access::quota_set(payload)?.into(),
        EventKind::RulesApplied => storage::rules_applied(payload)?.into(),
        EventKind::RunCompleted => storage::run_completed(payload)?.into(),
        EventKind::QuotaLevelChanged => storage::quota_level_changed(payload)?.into(),
        EventKind::Stored => Event::Sbom(audit::sbom_stored(payload)?),
        EventKind::Failed => Event::Sbom(audit::sbom_failed(payload)?),
        EventKind::EcosystemNamed => Event::Audit(audit::ecosystem_named(payload)?),
        EventKind::Dismissed => Event::Audit(audit::dismissed(payload)?),
        EventKind::DismissalEnded => Event::Audit(audit::dismissal_ended(payload)?),
        EventKind::FindingsReported => Event::Findings(audit::findings_reported(payload)?),
    })
}

fn crate_created(payload: &[u8]) -> Result<CrateEvent, DecodeError> {
    let name = CrateName::parse(&pb::CrateCreated::decode(payload)?.name)?;
    Ok(CrateEvent::CrateCreated { name })
}

fn version_published(payload: &[u8]) -> Result<CrateEvent, DecodeError> {
    let payload = pb::VersionPublished::decode(payload)?;
    Ok(CrateEvent::VersionPublished {
        facts: Box::new(decode_facts(payload.facts)?),
        checksum: Checksum(bytes(&payload.checksum, "checksum")?),
        tarball_bytes: payload.tarball_bytes,
        published_at_ms: payload.published_at_ms,
    })
}

fn version_yanked(payload: &[u8]) -> Result<CrateEvent, DecodeError> {
    let version = Version::parse(&pb::VersionYanked::decode(payload)?.version)?;
    Ok(CrateEvent::VersionYanked { version })
}

fn version_unyanked(payload: &[u8]) -> Result<CrateEvent, DecodeError> {
    let version = Version::parse(&pb::VersionUnyanked::decode(payload)?.version)?;
    Ok(CrateEvent::VersionUnyanked { version })
}

fn version_removed(payload: &[u8]) -> Result<CrateEvent, DecodeError> {
    let pb::VersionRemoved { version, reason } = pb::VersionRemoved::decode(payload)?;
    let version = Version::parse(&version)?;
    Ok(CrateEvent::VersionRemoved { version, reason })
}

fn account_created(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let payload = pb::AccountCreated::decode(payload)?;
    Ok(AccountEvent::AccountCreated {
        login: Login::parse(&payload.login)?,
        name: payload.name,
        role: decode_role(payload.role)?,
    })
}

fn account_disabled(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    pb::AccountDisabled::decode(payload)?;
    Ok(AccountEvent::AccountDisabled)
}

fn account_enabled(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    pb::AccountEnabled::decode(payload)?;
    Ok(AccountEvent::AccountEnabled)
}

fn token_issued(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let payload = pb::TokenIssued::decode(payload)?;
    Ok(AccountEvent::TokenIssued {
        token: TokenId::parse(&payload.token)?,
        name: payload.name,
        hash: TokenHash(bytes(&payload.hash, "hash")?),
        scopes: decode_scopes(&payload.scopes)?,
        crates: decode_patterns(&payload.crates)?,
        expires_at_ms: payload.expires_at_ms,
    })
}

fn identity_linked(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let payload = pb::IdentityLinked::decode(payload)?;
    let identity = IdentityHash(bytes(&payload.identity, "identity")?);
    Ok(AccountEvent::IdentityLinked { identity })
}

fn groups_seen(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let pb::GroupsSeen { groups, role } = pb::GroupsSeen::decode(payload)?;
    let role = role.map(decode_role).transpose()?;
    Ok(AccountEvent::GroupsSeen { groups, role })
}

fn role_changed(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let role = decode_role(pb::RoleChanged::decode(payload)?.role)?;
    Ok(AccountEvent::RoleChanged { role })
}

fn sessions_ended(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    pb::SessionsEnded::decode(payload)?;
    Ok(AccountEvent::SessionsEnded)
}

fn token_revoked(payload: &[u8]) -> Result<AccountEvent, DecodeError> {
    let token = TokenId::parse(&pb::TokenRevoked::decode(payload)?.token)?;
    Ok(AccountEvent::TokenRevoked { token })
}

fn feature_level_raised(payload: &[u8]) -> Result<InstallationEvent, DecodeError> {
    let level = pb::FeatureLevelRaised::decode(payload)?.level;
    Ok(InstallationEvent::FeatureLevelRaised { level })
}

fn node_removed(payload: &[u8]) -> Result<InstallationEvent, DecodeError> {
    let node = pb::NodeRemoved::decode(payload)?.node;
    Ok(InstallationEvent::NodeRemoved { node })
}

fn cluster_founded(payload: &[u8]) -> Result<InstallationEvent, DecodeError> {
    let pb::ClusterFounded { cluster, history } = pb::ClusterFounded::decode(payload)?;
    Ok(InstallationEvent::ClusterFounded { cluster, history })
}

fn node_admitted(payload: &[u8]) -> Result<InstallationEvent, DecodeError> {
    let pb::NodeAdmitted { node, incarnation } = pb::NodeAdmitted::decode(payload)?;
    Ok(InstallationEvent::NodeAdmitted { node, incarnation })
}

fn history_restored(payload: &[u8]) -> Result<InstallationEvent, DecodeError> {
    let payload = pb::HistoryRestored::decode(payload)?;
    Ok(InstallationEvent::HistoryRestored {
        from_cluster: payload.from_cluster,
        from_history: payload.from_history,
        sequence: payload.sequence,
        chain: bytes(&payload.chain, "chain")?,
        cluster: payload.cluster,
        history: payload.history,
    })
}

/// Encodes an event with its kind and schema in one message, for responses between nodes.
pub fn encode_typed_event(event: &Event) -> Bytes {
    typed_event(event).encode_to_vec().into()
}

pub(crate) fn typed_event(event: &Event) -> pb::TypedEvent {
    let encoded = encode_event(event);
    pb::TypedEvent {
        kind: encoded.kind.to_owned(),
        schema: encoded.schema,
        payload: encoded.payload,
    }
}

pub fn decode_typed_event(bytes: &[u8]) -> Result<Event, DecodeError> {
    let event = pb::TypedEvent::decode(bytes)?;
    decode_event(&event.kind, event.schema, &event.payload)
}
