//! Accounts, jobs and packages for the tests of all pages.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    Access, Account, ContentDigest, CrateName, ImageManifest, Job, Login, ManifestType, ObjectId,
    Owner, Pattern, ReadingLimit, Role, Team, TeamName, Token, TrustId, Version, VersionFacts,
};

/// An account that has never signed in, with these tokens.
pub(crate) fn account(login: &str, role: Role, tokens: &[Token]) -> Account {
    let tokens = tokens.iter().map(|token| (token.id.clone(), token.clone()));
    Account {
        id: 1,
        login: self::login(login),
        name: None,
        role,
        own_role: role,
        group_role: None,
        disabled: false,
        created_at_ms: 0,
        tokens: tokens.collect(),
        identity: None,
        groups: BTreeSet::new(),
        signed_in_at_ms: None,
        sessions_ended_at: 0,
        sessions_ended_at_ms: 0,
        demoted_at_ms: None,
    }
}

/// A registry with one team.
pub(crate) fn with_team(team: &str, members: &[&str]) -> Access {
    let members = members.iter().map(|member| (login(member), 0));
    let team = (
        self::team(team),
        Team {
            id: 7,
            created_at_ms: 0,
            groups: BTreeSet::new(),
            members: members.collect(),
            quota_bytes: None,
        },
    );
    Access { teams: BTreeMap::from([team]), ..Access::default() }
}

/// Lets only these read the crates that match `crates`.
pub(crate) fn limit(access: &mut Access, crates: &str, readers: &[&str]) {
    let limit = ReadingLimit {
        crates: Pattern::parse(crates).expect("a pattern"),
        readers: owners(readers),
    };
    access.limits.insert(limit);
}

pub(crate) fn owners(texts: &[&str]) -> BTreeSet<Owner> {
    let owners = texts.iter().map(|text| Owner::parse(text));
    owners.collect::<Result<_, _>>().expect("owners")
}

/// What a small crate says about itself.
pub(crate) fn facts(name: &str, version: &str) -> VersionFacts {
    let version = Version::parse(version).expect("a version");
    VersionFacts::new(CrateName::parse(name).expect("a name"), version)
}

/// A manifest whose only part has the same digest.
pub(crate) fn manifest(digest: ContentDigest) -> ImageManifest {
    ImageManifest {
        digest,
        bytes: 700,
        object: ObjectId([1; 16]),
        media_type: ManifestType::OciManifest,
        artifact_type: None,
        subject: None,
        parts: [digest].into(),
        index_blobs: [].into(),
    }
}

/// The run of a pipeline.
pub(crate) fn job() -> Job {
    Job {
        trust: TrustId::from_random([7; 8]),
        source: Some("acme/anvils".to_owned()),
        commit: Some("1a2b3c".to_owned()),
        run: Some("4711".to_owned()),
    }
}

pub(crate) fn login(text: &str) -> Login {
    Login::parse(text).expect("a login")
}

pub(crate) fn team(text: &str) -> TeamName {
    TeamName::parse(text).expect("a team")
}
