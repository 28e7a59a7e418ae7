//! The structs and enums that only commands contain ⇄ protobuf.

use cratekeeper_domain::{
    BeginJob, Dismissal, DueRelease, ImportedVersion, IssueToken, NewCluster, PlanPosition,
    Publish, ReleaseChange, ReportedVersion, SbomChange, SbomOrigin, SignIn, UnusedFile, UsedFile,
    UsedVersion, VersionMark,
};

use crate::pb::event;
use crate::pb::peer::command as pb;
use crate::pb::peer::command::change_releases::Change as ReleaseOneof;
use crate::pb::peer::command::change_sboms::Change as SbomOneof;
use crate::{DecodeError, Wire};

// Packages

message! { Publish = pb::Publish { facts, checksum, tarball_bytes, imported } }
message! { ImportedVersion = pb::ImportedVersion { published_at_ms, owners } }
message! { VersionMark = event::VersionMarked { version, mark, message } }

oneof! { SbomChange = SbomOneof {
    Store { origin: SbomOrigin::Worker, list } = OfWorker(list),
    Store { origin: SbomOrigin::Publisher, list } = OfPublisher(list),
    Fail { reason } = Failure(reason),
} }

// Access

message! { IssueToken = pb::IssueToken { login, token, name, hash, scopes, crates, expires_at_ms } }
message! { BeginJob = pb::BeginJob { session, hash, expires_at_ms, issuer, claims, login } }
message! { SignIn = pb::SignIn {
    session, hash, expires_at_ms, identity, login, linked, groups, role,
} }

wire! { Vec<String> => pb::Groups,
    |names| pb::Groups { names: names.clone() },
    |groups, _| Ok(groups.names),
}

// Mirrors

message! { UsedVersion = pb::UsedVersion { krate, version, checksum } }
message! { UsedFile = pb::UsedFile { package, file } }
message! { UnusedFile = pb::UnusedFile { package, name, object } }
message! { ReportedVersion = pb::ReportedVersion { package, version, advisories, rule } }

// Retention

message! { DueRelease = pb::DueRelease { release, rule } }
message! { PlanPosition = pb::PlanPosition { package, image, rules } }

oneof! { ReleaseChange = ReleaseOneof {
    Schedule { releases, restorable_days, seen }
        = Schedule(pb::ScheduleDeletions { releases, restorable_days, seen }),
    Delete { releases, delete_on, seen } = Delete(pb::DeleteReleases { releases, delete_on, seen }),
    Unhide { releases } = Unhide(pb::Releases { releases }),
    Unschedule { releases } = Unschedule(pb::Releases { releases }),
    Restore { releases } = Restore(pb::Releases { releases }),
    Keep { release, reason } = Keep(event::KeepSet { release, reason }),
} }

impl Wire<pb::Found> for NewCluster {
    fn to_wire(&self) -> pb::Found {
        let NewCluster { cluster, history, admin, token, hash, feature_level } = self;
        convert_variables!(to_wire cluster, history, admin, token, hash);
        pb::Found { cluster, history, admin, token, hash, feature_level: Some(*feature_level) }
    }

    fn from_wire(found: pb::Found, _: &'static str) -> Result<Self, DecodeError> {
        let pb::Found { cluster, history, admin, token, hash, feature_level } = found;
        convert_variables!(from_wire admin, token, hash);
        let feature_level = feature_level.unwrap_or_default();
        Ok(NewCluster { cluster, history, admin, token, hash, feature_level })
    }
}

/// The command reuses the message of its event. The leader fills in `as_administrator`.
impl Wire<event::Dismissed> for Dismissal {
    fn to_wire(&self) -> event::Dismissed {
        let Dismissal { advisory, packages, reason, until_ms } = self;
        convert_variables!(to_wire advisory, packages, reason, until_ms);
        event::Dismissed { advisory, packages, reason, until_ms, as_administrator: false }
    }

    fn from_wire(wire: event::Dismissed, _: &'static str) -> Result<Self, DecodeError> {
        let event::Dismissed { advisory, packages, reason, until_ms, as_administrator: _ } = wire;
        convert_variables!(from_wire packages);
        Ok(Dismissal { advisory, packages, reason, until_ms })
    }
}
