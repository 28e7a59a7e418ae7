//! Converts events and the values in them to the types of the API. This is not their stored form.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    Actor, Advisory, AffectedPackage, Checksum, Claims, ContentDigest, CrateName, Day, Dependency,
    DependencyKind, Ecosystem, FetchedFile, FileOrigin, IdentityHash, Job, Login, ManifestType,
    Mark, NameOwner, ObjectId, Owner, PackageFile, Pattern, QuotaLevel, RecordedEvent,
    RetentionRules, Role, Rule, RuleSummary, SbomOrigin, Scope, SessionId, StoredArchive, Tag,
    TeamName, Timestamp, TokenId, TrustId, Version, VersionFacts,
};

use crate as api;
use crate::policy_file::rule_to_api;

/// A domain type that the API shows as `J`. `TokenHash` must never implement it, so that no response can contain one.
pub trait ToApi<J> {
    fn to_api(&self) -> J;
}

impl<J, T: ToApi<J>> ToApi<Vec<J>> for Vec<T> {
    fn to_api(&self) -> Vec<J> {
        self.iter().map(T::to_api).collect()
    }
}

impl<J, T: ToApi<J>> ToApi<Vec<J>> for BTreeSet<T> {
    fn to_api(&self) -> Vec<J> {
        self.iter().map(T::to_api).collect()
    }
}

impl<J, T: ToApi<J>> ToApi<Option<J>> for Option<T> {
    fn to_api(&self) -> Option<J> {
        self.as_ref().map(T::to_api)
    }
}

/// Implements [`ToApi`] with an expression.
macro_rules! to_api {
    ($($domain:ty),+ => $json:ty, |$value:ident| $convert:expr) => {$(
        impl ToApi<$json> for $domain {
            fn to_api(&self) -> $json {
                let $value = self;
                $convert
            }
        }
    )+};
}

/// Implements [`ToApi`] for a struct, of which the API shows these fields under the same names.
macro_rules! object {
    ($domain:ty => $json:ident { $($field:ident),+ $(,)? }) => {
        to_api! { $domain => api::$json, |value| api::$json { $($field: value.$field.to_api()),+ } }
    };
}

to_api! { bool, u32, u64, String => Self, |value| value.to_owned() }
to_api! { Claims, BTreeMap<String, Vec<String>> => Self, |map| map.clone() }
to_api! { u64 => Timestamp, |time_ms| Timestamp(*time_ms) }
to_api! { u32 => Day, |day| Day(*day) }
to_api! {
    Checksum, ContentDigest, CrateName, IdentityHash, Login, NameOwner, ObjectId, Owner, Pattern,
    SessionId, Tag, TeamName, TokenId, TrustId, Version => String,
    |name| name.to_string()
}
to_api! { Ecosystem, ManifestType, Mark, QuotaLevel, Role, SbomOrigin, Scope => String,
    |variant| variant.as_str().to_owned()
}
to_api! { Advisory => String, |advisory| advisory.id.clone() }
to_api! { AffectedPackage => String, |affected| affected.package.to_string() }
to_api! { RetentionRules => api::RetentionRules, |rules| rules.into() }
to_api! { Rule => Box<api::Rule>, |rule| Box::new(rule_to_api(rule)) }

object! { Actor => Actor { login, token, session } }
object! { FetchedFile => FetchedFile { name, version, checksum, bytes, license, object } }
object! { Job => Job { trust, source, commit, run } }
object! { RuleSummary => RuleSummary { rule, releases, bytes } }
object! { StoredArchive => DocsArchive { checksum, bytes } }
object! { VersionFacts => Facts {
    name, description, homepage, documentation, repository, license, license_file, keywords,
    categories, features, links, rust_version, dependencies,
} }

impl ToApi<api::Event> for RecordedEvent {
    fn to_api(&self) -> api::Event {
        api::Event {
            sequence: self.sequence,
            stream: self.stream.to_string(),
            position: self.position,
            time: Timestamp(self.time_ms),
            actor: self.actor.to_api(),
            request: format!("{:032x}", u128::from_be_bytes(self.request.0)),
            content: self.event.to_api(),
        }
    }
}

impl ToApi<api::Dependency> for Dependency {
    fn to_api(&self) -> api::Dependency {
        api::Dependency {
            name: self.name.clone(),
            crate_id: self.crate_name().to_owned(),
            req: self.req.clone(),
            features: self.features.clone(),
            optional: self.optional,
            default_features: self.default_features,
            target: self.target.clone(),
            kind: match self.kind {
                DependencyKind::Normal => api::DependencyKind::Normal,
                DependencyKind::Build => api::DependencyKind::Build,
                DependencyKind::Dev => api::DependencyKind::Dev,
            },
            registry: self.registry.clone(),
            package: self.package.clone(),
            public: self.public,
            artifact: self.artifact.clone(),
            bindep_target: self.bindep_target.clone(),
            lib: self.lib,
        }
    }
}

impl api::PackageFile {
    /// Only an imported file has an origin.
    pub fn new(file: &PackageFile, origin: Option<&FileOrigin>) -> Self {
        Self {
            name: file.name.clone(),
            checksum: file.checksum.to_string(),
            bytes: file.bytes,
            imported: origin.map(|origin| api::FileOrigin {
                published_at: Some(Timestamp(origin.published_at_ms).to_string()),
                published_by: Some(origin.published_by.clone()).filter(|name| !name.is_empty()),
                used_on: origin.used_on(),
            }),
        }
    }
}
