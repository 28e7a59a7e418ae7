//! Commands ⇄ protobuf. A node that does not lead forwards commands to the leader.

mod parts;

use bytes::Bytes;
use cratekeeper_domain::{
    AccessCommand, AccountCommand, AuditCommand, Command, CrateCommand, Event, ImageChange,
    ImageCommand, InstallationCommand, OwnershipCommand, PackageChange, PackageCommand,
    PolicyCommand, PublicCommand, RecordUses, ReleaseCommand, SbomCommand, SessionCommand,
    StorageCommand, StreamId, UpstreamCommand,
};
use prost::Message;

use crate::pb::peer::command::{self as pb, Command as Oneof};
use crate::pb::{event, peer};
use crate::{DecodeError, Wire};

/// An encoded `cratekeeper.peer.v1.Command`.
pub fn encode_command(command: &Command) -> Bytes {
    peer::Command { command: command.to_wire() }.encode_to_vec().into()
}

/// A command that this release does not know counts as missing. Its sender runs a newer release, and can retry once this node is upgraded.
pub fn decode_command(bytes: &[u8]) -> Result<Command, DecodeError> {
    Command::from_wire(peer::Command::decode(bytes)?.command, "command")
}

// Many commands contain the same messages as the events that they cause.
oneof! {
    Command = Oneof {
        Crate(CrateCommand::Publish(publish)) = Publish(publish),
        Crate(CrateCommand::Yank { krate, version }) = Yank(pb::VersionOfCrate { krate, version }),
        Crate(CrateCommand::Unyank { krate, version })
            = Unyank(pb::VersionOfCrate { krate, version }),
        Crate(CrateCommand::RemoveVersion { krate, version, reason })
            = RemoveVersion(pb::RemoveVersion { krate, version, reason }),
        Crate(CrateCommand::StoreDocs { krate, version, docs, keep_existing })
            = StoreDocs(pb::StoreDocs { krate, version, docs, keep_existing }),
        Crate(CrateCommand::RemoveDocs { krate, version })
            = RemoveDocs(pb::VersionOfCrate { krate, version }),
        PublishAll(versions) = PublishAll(pb::PublishAll { versions }),

        Ownership(krate, OwnershipCommand::AddOwners(logins))
            = AddOwners(pb::Owners { krate, logins }),
        Ownership(krate, OwnershipCommand::RemoveOwners(logins))
            = RemoveOwners(pb::Owners { krate, logins }),
        Ownership(krate, OwnershipCommand::RequireJobs(on))
            = RequireJobs(pb::RequireJobs { krate, on }),

        Image(ImageCommand { image, change: ImageChange::AddBlob { digest, bytes, object } })
            = AddBlob(pb::AddBlob {
                image, blob: Some(event::BlobAdded { digest, bytes, object }),
            }),
        Image(ImageCommand { image, change: ImageChange::MountBlob { digest, from } })
            = MountBlob(pb::MountBlob { image, digest, from }),
        Image(ImageCommand { image, change: ImageChange::PushManifest { manifest, tags } })
            = PushManifest(pb::PushManifest { image, manifest, tags }),
        Image(ImageCommand { image, change: ImageChange::RemoveTag { tag } })
            = RemoveTag(pb::RemoveTag { image, tag }),
        Image(ImageCommand { image, change: ImageChange::RemoveManifest { digest } })
            = RemoveManifest(pb::PartOfImage { image, digest }),
        Image(ImageCommand { image, change: ImageChange::RemoveBlob { digest } })
            = RemoveBlob(pb::PartOfImage { image, digest }),
        Image(ImageCommand { image, change: ImageChange::Clean { blobs } })
            = CleanImage(pb::CleanImage { image, blobs }),
        Image(ImageCommand { image, change: ImageChange::Block { digest, reason } })
            = BlockManifest(pb::BlockManifest { image, digest, reason }),
        Image(ImageCommand { image, change: ImageChange::Unblock { digest, sequence } })
            = UnblockManifest(pb::UnblockManifest { image, digest, sequence }),

        Package(PackageCommand { package, change: PackageChange::Publish { upload, tag } })
            = PublishFiles(pb::PublishFiles { package, upload, tag }),
        Package(PackageCommand { package, change: PackageChange::Import { uploads, owners } })
            = ImportFiles(pb::ImportFiles { package, uploads, owners }),
        Package(PackageCommand { package, change: PackageChange::Mark { marks, seen } })
            = MarkVersions(pb::MarkVersions { package, marks, seen }),
        Package(PackageCommand { package, change: PackageChange::SetTag { tag, version } })
            = SetDistTag(pb::SetDistTag { package, set: Some(event::DistTagSet { tag, version }) }),

        Account(AccountCommand::CreateAccount { login, name, role })
            = CreateAccount(pb::CreateAccount { login, name, role }),
        Account(AccountCommand::DisableAccount { login }) = DisableAccount(login),
        Account(AccountCommand::EnableAccount { login }) = EnableAccount(login),
        Account(AccountCommand::IssueToken(issue)) = IssueToken(issue),
        Account(AccountCommand::RevokeToken { login, token })
            = RevokeToken(pb::RevokeToken { login, token }),
        Account(AccountCommand::SetRole { login, role }) = SetRole(pb::SetRole { login, role }),
        Account(AccountCommand::LinkIdentity { login, identity })
            = LinkIdentity(pb::LinkIdentity { login, identity }),
        Account(AccountCommand::EndSessions { login }) = EndSessions(login),

        Access(AccessCommand::SetTeam { team, groups })
            = SetTeam(event::TeamGroupsSet { team, groups }),
        Access(AccessCommand::RemoveTeam { team }) = RemoveTeam(team),
        Access(AccessCommand::AddMember { team, login })
            = AddMember(event::MemberAdded { team, login }),
        Access(AccessCommand::RemoveMember { team, login })
            = RemoveMember(event::MemberRemoved { team, login }),
        Access(AccessCommand::TrustJobs { trust }) = TrustJobs(trust),
        Access(AccessCommand::DistrustJobs { trust }) = DistrustJobs(trust),
        Access(AccessCommand::LimitReading { crates, readers })
            = LimitReading(event::ReadingLimited { crates, readers }),
        Access(AccessCommand::OpenReading { crates }) = OpenReading(crates),
        Access(AccessCommand::ClaimNamespace { patterns, owner })
            = ClaimNamespace(pb::ClaimNamespace { patterns, owner }),
        Access(AccessCommand::ReleaseNamespace { patterns })
            = ReleaseNamespace(pb::ReleaseNamespace { patterns }),
        Access(AccessCommand::RequireNamespaces) = RequireNamespaces(pb::RequireNamespaces {}),
        Access(AccessCommand::SetQuota { team, bytes }) = SetQuota(event::QuotaSet { team, bytes }),

        Session(SessionCommand::SignIn(sign_in)) = SignIn(sign_in),
        Session(SessionCommand::BeginJob(begin)) = BeginJob(begin),
        Session(SessionCommand::End { login, session })
            = EndSession(pb::EndSession { login, session }),

        Installation(InstallationCommand::Found(cluster)) = Found(cluster),
        Installation(InstallationCommand::AdmitNode { incarnation }) = AdmitNode(incarnation),
        Installation(InstallationCommand::RaiseFeatureLevel { level }) = RaiseFeatureLevel(level),
        Installation(InstallationCommand::RemoveNode { node }) = RemoveNode(node),
        Installation(InstallationCommand::Administer) = Administer(pb::Administer {}),

        Upstream(UpstreamCommand::RecordIndex { krate, lines, etag, confirmed })
            = RecordIndex(pb::RecordIndex { krate, lines, etag, confirmed }),
        Upstream(UpstreamCommand::AcceptChecksum { krate, version, checksum })
            = AcceptChecksum(pb::AcceptChecksum { krate, version, checksum }),
        Upstream(UpstreamCommand::RecordLicense { krate, version, checksum, license })
            = RecordLicense(pb::RecordLicense {
                krate, read: Some(event::LicenseRead { version, checksum, license }),
            }),
        Use(RecordUses(versions)) = RecordUses(pb::RecordUses { versions }),

        Policy(PolicyCommand::ChangeDenials { set, removed })
            = ChangeDenials(pb::ChangeDenials { set, removed }),
        Policy(PolicyCommand::RecordAdvisories { changed, gone })
            = RecordAdvisories(event::AdvisoriesRead { changed, gone }),

        Public(PublicCommand::RecordPublicFiles(files))
            = RecordPublicFiles(pb::RecordPublicFiles { files }),
        Public(PublicCommand::RecordPublicRemovals { package, removed, restored })
            = RecordPublicRemovals(pb::RecordPublicRemovals { package, removed, restored }),
        Public(PublicCommand::AcceptPublicFile { package, file, checksum })
            = AcceptPublicFile(pb::AcceptPublicFile { package, file, checksum }),
        Public(PublicCommand::CleanPublicFiles(files))
            = CleanPublicFiles(pb::CleanPublicFiles { files }),
        Public(PublicCommand::RecordPublicReports(versions))
            = RecordPublicReports(pb::RecordPublicReports { versions }),

        Storage(StorageCommand::ApplyRules { rules }) = ApplyRules(rules),
        Storage(StorageCommand::CompleteRun { summary }) = CompleteRun(summary),
        Storage(StorageCommand::ReportQuota { team, used_bytes, quota_bytes, level })
            = ReportQuota(event::QuotaLevelChanged { team, used_bytes, quota_bytes, level }),
        Release(ReleaseCommand { package, change })
            = ChangeReleases(pb::ChangeReleases { package, change }),

        Audit(AuditCommand::NameEcosystems(ecosystems))
            = NameEcosystems(pb::NameEcosystems { ecosystems }),
        Audit(AuditCommand::Dismiss(dismissal)) = Dismiss(dismissal),
        Audit(AuditCommand::ReportFindings(report)) = ReportFindings(report),
        Sbom(SbomCommand { package, releases, change })
            = ChangeSboms(pb::ChangeSboms { package, releases, change }),
    }

    encode {
        Self::Upstream(UpstreamCommand::Import { krate, events }) => {
            encode_import(&StreamId::Upstream(krate.clone()), events)
        }
        Self::Policy(PolicyCommand::Import { events }) => encode_import(&StreamId::Policy, events),
        Self::Policy(PolicyCommand::SetRules {
            contact, private_names, rules, seen, removed_denials,
        }) => Oneof::SetRules(pb::SetRules {
            contact: contact.clone(),
            private_names: private_names.to_wire(),
            rules: rules.to_wire(),
            seen: *seen,
            keeps_denials: removed_denials.is_some(),
            removed_denials: removed_denials.clone().unwrap_or_default(),
        }),
        // The leader fills in the author.
        Self::Audit(AuditCommand::EndDismissal { advisory, packages }) => {
            convert_variables!(to_wire advisory, packages);
            Oneof::EndDismissal(event::DismissalEnded { advisory, packages, author: String::new() })
        }
    }

    decode {
        Oneof::Import(import) => decode_import(import)?,
        Oneof::SetRules(set) => Self::Policy(PolicyCommand::SetRules {
            contact: set.contact,
            private_names: Wire::from_wire(set.private_names, "private_names")?,
            rules: Wire::from_wire(set.rules, "rules")?,
            seen: set.seen,
            removed_denials: set.keeps_denials.then_some(set.removed_denials),
        }),
        Oneof::EndDismissal(event::DismissalEnded { advisory, packages, author: _ }) => {
            convert_variables!(from_wire packages);
            Self::Audit(AuditCommand::EndDismissal { advisory, packages })
        }

        // The rows of these commands match only if the nested message is present.
        Oneof::AddBlob(_) => return Err(DecodeError::Field("blob")),
        Oneof::SetDistTag(_) => return Err(DecodeError::Field("set")),
        Oneof::RecordLicense(_) => return Err(DecodeError::Field("read")),
    }
}

fn encode_import<E: Clone + Into<Event>>(stream: &StreamId, events: &[E]) -> Oneof {
    let events = events.iter().map(|event| Event::to_wire(&event.clone().into())).collect();
    Oneof::Import(pb::Import { stream: stream.to_string(), events })
}

fn decode_import(import: pb::Import) -> Result<Command, DecodeError> {
    let events = Wire::from_wire(import.events, "events")?;
    Command::import(StreamId::parse(&import.stream)?, events).ok_or(DecodeError::Field("events"))
}
