//! The structs inside of events ⇄ protobuf. Commands and rows contain the same messages.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Actor, Advisory, AffectedPackage, Claims, Condition, Dependency, Effect, FetchedFile,
    FileOrigin, FindingsReport, FirstSeen, ImageManifest, Job, OtherHashes, PackageFile,
    ReportSubject, RetentionRule, RetentionRules, Rule, RuleSummary, RunSummary, SbomObject,
    ScheduledDeletion, StoredArchive, StoredDocs, TrustedPipeline, Upload, VersionFacts,
};

use crate::pb::event as pb;
use crate::pb::event::condition::Condition as ConditionOneof;
use crate::{DecodeError, Wire};

// Crates

message! { VersionFacts = pb::VersionFacts {
    name, version, dependencies, features, links, rust_version, description, homepage,
    documentation, repository, license, license_file, keywords, categories,
} }
message! { Dependency = pb::Dependency {
    name, req, features, optional, default_features, target, kind, registry, package, public,
    artifact, bindep_target, lib,
} }
message! { StoredDocs = pb::StoredDocs { library, pages, static_files } }
message! { StoredArchive = pb::StoredArchive { checksum, bytes, object } }

wire! { BTreeMap<String, Vec<String>> => Vec<pb::Feature>,
    |map| map.clone().into_iter().map(|(name, values)| pb::Feature { name, values }).collect(),
    |features, _| Ok(features.into_iter().map(|it| (it.name, it.values)).collect()),
}

wire! { Vec<String> => pb::Artifact,
    |kinds| pb::Artifact { kinds: kinds.clone() },
    |artifact, _| Ok(artifact.kinds),
}

// Images and file packages

message! { ImageManifest = pb::ImageManifest {
    digest, bytes, object, media_type, artifact_type, subject, parts, index_blobs,
} }
message! { Upload = pb::FilesPublished { version, files, description, facts, build, imported } }
message! { PackageFile = pb::PackageFile { name, checksum, bytes, hashes, object } }
message! { OtherHashes = pb::OtherHashes { md5, sha1, sha512 } }

wire! { BTreeMap<String, FileOrigin> => Vec<pb::FileOrigin>,
    |origins| Vec::from_iter(origins.iter().map(|(name, origin)| {
        let FileOrigin { published_at_ms, published_by, used_on_ms } = origin.clone();
        pb::FileOrigin { name: name.clone(), published_at_ms, published_by, used_on_ms }
    })),
    |origins, _| Ok(Self::from_iter(origins.into_iter().map(|origin| {
        let pb::FileOrigin { name, published_at_ms, published_by, used_on_ms } = origin;
        (name, FileOrigin { published_at_ms, published_by, used_on_ms })
    }))),
}

// Access

message! { Actor = pb::Actor { login, token, session } }
message! { TrustedPipeline = pb::Trust { id, login, issuer, claims, scopes, crates } }
message! { Job = pb::Job { trust, source, commit, run } }

// In order of name, because equal claims must have equal bytes.
wire! { Claims => Vec<pb::Claim>,
    |claims| claims.clone().into_iter().map(|(name, value)| pb::Claim { name, value }).collect(),
    |claims, _| Ok(claims.into_iter().map(|claim| (claim.name, claim.value)).collect()),
}

// Retention

message! { RetentionRules = pb::RulesApplied { ignore_downloads_by, rules } }
message! { RetentionRule { name, packages, versions, tags, untagged, keep, unused_days }
    = pb::RetentionRule {
        name, packages, all_versions: versions, tags, untagged, keep, unused_days,
    }
}
message! { RunSummary = pb::RunCompleted {
    day, rules, packages, restored, expired, postponed, scheduled, scheduled_bytes, delete_on,
} }
message! { RuleSummary = pb::RuleSummary { rule, releases, bytes } }
message! { ScheduledDeletion = pb::ScheduledDeletion { rule, scheduled_on, delete_on } }

// Audits

message! { SbomObject = pb::SbomObject { object, checksum, bytes, packages } }
message! { FindingsReport = pb::FindingsReported { advisories, ecosystems, subject, packages } }
message! { ReportSubject = pb::ReportSubject { advisory, severity, component, fixed_in } }
message! { AffectedPackage = pb::AffectedPackage { package, releases, advisories } }

// Mirrors and their policy

message! { FetchedFile = pb::FetchedFile { name, version, checksum, bytes, license, object } }
message! { FirstSeen = pb::FirstSeen { version, published_ms, yanked_ms, license } }
message! { Advisory = pb::Advisory {
    id, package, kind, patched, unaffected, severity, reported_s, aliases,
} }

oneof! { Condition = ConditionOneof {
    Upstream(name) = Upstream(name),
    Crate(pattern) = Krate(pattern),
    Version(requirement) = Version(requirement),
    YoungerThan(age_ms) = YoungerThanMs(age_ms),
    RemovedUpstream {} = RemovedUpstream(pb::RemovedUpstream {}),
    Advisory(pattern) = Advisory(pattern),
    LicenseOutside(names) = LicenseOutside(pb::Licenses { names }),
    Package(pattern) = Package(pattern),
    ExactVersion(version) = ExactVersion(version),
    PythonVersion(range) = PythonVersion(range),
    VersionRange(range) = VersionRange(range),
    NewPackage(age_ms) = NewPackageMs(age_ms),
    InstallScripts {} = InstallScripts(pb::InstallScripts {}),
    ProvenanceDropped {} = ProvenanceDropped(pb::ProvenanceDropped {}),
    Severity(least) = Severity(least),
} }

wire! { Condition => pb::Condition,
    |condition| pb::Condition { condition: condition.to_wire() },
    |wire, _| Self::from_wire(wire.condition, "condition"),
}

required! { Rule = pb::Rule }

impl Wire<pb::Rule> for Rule {
    fn to_wire(&self) -> pb::Rule {
        let Rule { name, effect, conditions, watch, overrides, reason, until_ms } = self;
        let effect = i32::from(match effect {
            Effect::Allow if !overrides.is_empty() => pb::Effect::AllowNamed,
            Effect::Allow => pb::Effect::Allow,
            Effect::Deny => pb::Effect::Deny,
            Effect::Hide => pb::Effect::Hide,
        });
        convert_variables!(to_wire name, conditions, watch, overrides, reason, until_ms);
        pb::Rule { name, effect, conditions, watch, overrides, reason, until_ms }
    }

    fn from_wire(rule: pb::Rule, _: &'static str) -> Result<Self, DecodeError> {
        let pb::Rule { name, effect, conditions, watch, overrides, reason, until_ms } = rule;
        let effect = match pb::Effect::try_from(effect) {
            // An exception must never turn into one that allows everything.
            Ok(pb::Effect::Allow) if overrides.is_empty() => Effect::Allow,
            Ok(pb::Effect::AllowNamed) if !overrides.is_empty() => Effect::Allow,
            Ok(pb::Effect::Deny) => Effect::Deny,
            Ok(pb::Effect::Hide) => Effect::Hide,
            Ok(pb::Effect::Unspecified | pb::Effect::Allow | pb::Effect::AllowNamed) | Err(_) => {
                return Err(DecodeError::Field("effect"));
            }
        };
        let conditions = Wire::from_wire(conditions, "conditions")?;
        Ok(Rule { name, effect, conditions, watch, overrides, reason, until_ms })
    }
}
