//! Sample events: one of every kind with every field set, and arbitrary ones for round trips.

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod image;
pub(crate) mod package;
pub(crate) mod public;
pub(crate) mod retention;

use std::collections::BTreeMap;

use cratekeeper_domain::{
    AccountEvent, Advisory, AdvisoryKind, AdvisoryPattern, Checksum, Condition, CrateEvent,
    CrateName, Dependency, DependencyKind, Effect, Event, FirstSeen, InstallationEvent, Login,
    OwnershipEvent, PackedLines, Pattern, PolicyEvent, Requirement, Role, Rule, Scope,
    StoredArchive, StoredDocs, TokenHash, TokenId, UpstreamEvent, UpstreamName, UseEvent, Version,
    VersionFacts,
};

pub(crate) fn login(text: &str) -> Login {
    Login::parse(text).expect("a login")
}

pub(crate) fn krate(text: &str) -> CrateName {
    CrateName::parse(text).expect("a crate name")
}

pub(crate) fn version(text: &str) -> Version {
    Version::parse(text).expect("a version")
}

pub(crate) fn token() -> TokenId {
    TokenId::from_random([1, 2, 3, 4, 5, 6, 7, 8])
}

pub(crate) fn dependency() -> Dependency {
    Dependency {
        name: "json".to_owned(),
        req: "^1.0".to_owned(),
        features: vec!["std".to_owned(), "alloc".to_owned()],
        optional: true,
        default_features: true,
        target: Some("cfg(unix)".to_owned()),
        kind: DependencyKind::Build,
        registry: Some("https://github.com/rust-lang/crates.io-index".to_owned()),
        package: Some("serde_json".to_owned()),
        public: Some(true),
        artifact: Some(vec!["bin".to_owned()]),
        bindep_target: Some("target".to_owned()),
        lib: true,
    }
}

pub(crate) fn facts() -> VersionFacts {
    let text = |text: &str| Some(text.to_owned());
    let features = [
        ("default".to_owned(), vec!["std".to_owned()]),
        ("std".to_owned(), vec!["json?/std".to_owned()]),
    ];
    VersionFacts {
        name: krate("Foo-Bar"),
        version: version("1.2.3-rc.1+linux"),
        dependencies: vec![dependency()],
        features: BTreeMap::from(features),
        links: text("z"),
        rust_version: text("1.70"),
        description: text("what it does"),
        homepage: text("https://example.com/"),
        documentation: text("https://example.com/docs"),
        repository: text("https://example.com/repository"),
        license: text("MIT"),
        license_file: text("LICENSE"),
        keywords: vec!["one".to_owned(), "two".to_owned()],
        categories: vec!["three".to_owned()],
    }
}

pub(crate) fn docs() -> StoredDocs {
    StoredDocs {
        library: "foo_bar".to_owned(),
        pages: StoredArchive { checksum: Checksum([0xab; 32]), bytes: 12_345, object: None },
        static_files: Some(StoredArchive {
            checksum: Checksum([0xcd; 32]),
            bytes: 1_600_000,
            object: None,
        }),
    }
}

fn token_issued() -> AccountEvent {
    AccountEvent::TokenIssued {
        token: token(),
        name: "ci".to_owned(),
        hash: TokenHash([0xcd; 32]),
        scopes: Scope::OF_ADMINISTRATORS.to_vec(),
        crates: vec![Pattern::parse("foo-*").expect("a pattern")],
        expires_at_ms: Some(1_800_000_000_000),
    }
}

/// Index lines as zstd has compressed them. A later release of zstd may compress the same lines to other bytes.
const PACKED_LINES: &str = "\
    28b52ffd60b500050300c285131970895a0c258a47a9f8561d28d62e0400f027b7dee5012a149a861d097076\
    66148f6e21118e68b264e27a1c7c35358754744dc871a5d9e4b806027c0d8a5c9f05ecc63729e29a61d0b82a\
    b9ec0404001252d0c018853031ca93253928";

pub(crate) fn index_read() -> UpstreamEvent {
    UpstreamEvent::IndexRead {
        lines: PackedLines::from_bytes(hex::decode(PACKED_LINES).expect("hex")),
        all: true,
        gone: vec![version("0.9.0"), version("1.0.0-rc.1")],
        etag: Some("\"abc\"".to_owned()),
        seen: vec![FirstSeen {
            version: version("1.0.0"),
            published_ms: Some(1_800_000_000_000),
            yanked_ms: Some(1_800_000_000_001),
            license: Some("MIT".to_owned()),
        }],
    }
}

/// A rule with every condition.
pub(crate) fn rule() -> Rule {
    let advisory = |text| Condition::Advisory(AdvisoryPattern::parse(text).expect("an advisory"));
    Rule {
        name: "a rule".to_owned(),
        effect: Effect::Deny,
        conditions: vec![
            Condition::Upstream(UpstreamName::parse("crates-io").expect("a name")),
            Condition::Crate(Pattern::parse("foo-*").expect("a pattern")),
            Condition::Version(Requirement::parse(">=1.2, <2").expect("a requirement")),
            Condition::YoungerThan(86_400_000),
            Condition::RemovedUpstream,
            advisory("malicious"),
            advisory("RUSTSEC-2026-0260"),
            Condition::LicenseOutside(vec!["MIT".to_owned(), "Apache-2.0".to_owned()]),
        ],
        watch: true,
        overrides: Vec::new(),
        reason: Some("a reason".to_owned()),
        until_ms: Some(1_800_000_000_000),
    }
}

pub(crate) fn advisory() -> Advisory {
    let requirement = |text| Requirement::parse(text).expect("a requirement");
    Advisory {
        id: "RUSTSEC-2026-0260".to_owned(),
        package: krate("Foo-Bar").canonical(),
        kind: AdvisoryKind::Malicious,
        patched: vec![requirement(">=1.2.3"), requirement("^1.1.5")],
        unaffected: vec![requirement("<1.0.0")],
        severity: None,
        reported_s: 0,
        aliases: Vec::new(),
    }
}

/// Each event has the name of its fixture.
#[expect(clippy::too_many_lines, reason = "one table of events")]
pub(crate) fn events() -> Vec<(&'static str, Event)> {
    let version = version("1.2.3");
    let mut events = vec![
        ("crate_created", CrateEvent::CrateCreated { name: krate("Foo-Bar") }.into()),
        (
            "version_published",
            CrateEvent::VersionPublished {
                facts: Box::new(facts()),
                checksum: Checksum([0xab; 32]),
                tarball_bytes: 12_345,
                published_at_ms: None,
            }
            .into(),
        ),
        ("version_yanked", CrateEvent::VersionYanked { version: version.clone() }.into()),
        ("version_unyanked", CrateEvent::VersionUnyanked { version: version.clone() }.into()),
        (
            "version_removed",
            CrateEvent::VersionRemoved {
                version: version.clone(),
                reason: "a secret in it".to_owned(),
            }
            .into(),
        ),
        ("owner_added", OwnershipEvent::OwnerAdded { owner: login("bob").into() }.into()),
        ("owner_removed", OwnershipEvent::OwnerRemoved { owner: login("bob").into() }.into()),
        (
            "account_created",
            AccountEvent::AccountCreated {
                login: login("alice"),
                name: Some("Alice".to_owned()),
                role: Role::Publisher,
            }
            .into(),
        ),
        ("account_disabled", AccountEvent::AccountDisabled.into()),
        ("account_enabled", AccountEvent::AccountEnabled.into()),
        ("token_issued", token_issued().into()),
        ("token_revoked", AccountEvent::TokenRevoked { token: token() }.into()),
        (
            "cluster_founded",
            InstallationEvent::ClusterFounded {
                cluster: "c1".to_owned(),
                history: "h1".to_owned(),
            }
            .into(),
        ),
        (
            "node_admitted",
            InstallationEvent::NodeAdmitted { node: 3, incarnation: "volume".to_owned() }.into(),
        ),
        ("feature_level_raised", InstallationEvent::FeatureLevelRaised { level: 2 }.into()),
        (
            "history_restored",
            InstallationEvent::HistoryRestored {
                from_cluster: "c1".to_owned(),
                from_history: "h1".to_owned(),
                sequence: 300,
                chain: [7; 32],
                cluster: "c2".to_owned(),
                history: "h2".to_owned(),
            }
            .into(),
        ),
        ("index_read", index_read().into()),
        (
            "checksum_changed",
            UpstreamEvent::ChecksumChanged {
                version: version.clone(),
                kept: Checksum([0xab; 32]),
                received: Checksum([0xcd; 32]),
            }
            .into(),
        ),
        (
            "checksum_accepted",
            UpstreamEvent::ChecksumAccepted {
                version: version.clone(),
                checksum: Checksum([0xab; 32]),
            }
            .into(),
        ),
        (
            "license_read",
            UpstreamEvent::LicenseRead {
                version: version.clone(),
                checksum: Checksum([0xab; 32]),
                license: "MIT OR Apache-2.0".to_owned(),
            }
            .into(),
        ),
        ("rule_set", PolicyEvent::RuleSet { rule: rule() }.into()),
        ("rule_removed", PolicyEvent::RuleRemoved { name: "a rule".to_owned() }.into()),
        ("contact_set", PolicyEvent::ContactSet { contact: "Ask alice.".to_owned() }.into()),
        (
            "private_names_set",
            PolicyEvent::PrivateNamesSet {
                patterns: vec![Pattern::parse("acme-*").expect("a pattern")],
            }
            .into(),
        ),
        (
            "advisories_read",
            PolicyEvent::AdvisoriesRead {
                changed: vec![advisory()],
                gone: vec!["RUSTSEC-2026-0001".to_owned()],
            }
            .into(),
        ),
        (
            "bundle_imported",
            PolicyEvent::BundleImported { history: "h1".to_owned(), after: 300, until: 5000 }
                .into(),
        ),
        (
            "version_used",
            UseEvent::VersionUsed { version: version.clone(), checksum: Checksum([0xab; 32]) }
                .into(),
        ),
    ];
    events.extend(access::events());
    let removed = InstallationEvent::NodeRemoved { node: 3 };
    events.push(("node_removed", removed.into()));
    events.extend(image::events());
    events.extend(package::events());
    let stored = CrateEvent::DocsStored { version: version.clone(), docs: docs() };
    events.push(("docs_stored", stored.into()));
    events.push(("docs_removed", CrateEvent::DocsRemoved { version }.into()));
    events.extend(access::of_namespaces());
    events.extend(public::events());
    events.extend(image::of_blocks());
    events.extend(retention::events());
    events.extend(audit::events());
    events.extend(retention::of_marks());
    events
}
