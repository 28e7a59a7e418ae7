//! Everything that is encoded must decode to the same value.

mod samples;

use std::collections::BTreeMap;

use cratekeeper_domain::{
    AccessCommand, AccountCommand, AuditCommand, BeginJob, Checksum, Command, ContentDigest,
    CrateCommand, CrateEvent, Dependency, DependencyKind, DueRelease, Ecosystem, Event,
    IdentityHash, ImageChange, ImageManifest, ImageName, ImportedVersion, InstallationCommand,
    IssueToken, ManifestType, Mark, NameOwner, NewCluster, ObjectId, Owner, OwnershipCommand,
    PackageChange, PackageId, PackedLines, Pattern, PlanPosition, PolicyCommand, PolicyEvent,
    PublicCommand, PublicId, Publish, QuotaLevel, RecordUses, Rejection, RejectionKind,
    ReleaseChange, ReportedVersion, Role, SbomChange, SbomCommand, SbomOrigin, Scope,
    SessionCommand, SessionId, SignIn, StorageCommand, TokenHash, UnusedFile, UpstreamCommand,
    UpstreamCrateId, UsedFile, UsedVersion, VersionFacts,
};
use cratekeeper_wire::{
    EventKind, decode_command, decode_event, decode_image_manifest, decode_rejection,
    encode_command, encode_event, encode_image_manifest, encode_rejection,
};
use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use samples::access::{owners, team, trust};
use samples::image::{manifest, object, tag};
use samples::package::{marked, upload};
use samples::public::fetched;
use samples::{krate, login, token, version};

fn texts() -> impl Strategy<Value = Vec<String>> {
    vec(".{0,8}", 0..4)
}

fn any_dependency() -> impl Strategy<Value = Dependency> {
    let kind = prop::sample::select(vec![
        DependencyKind::Normal,
        DependencyKind::Build,
        DependencyKind::Dev,
    ]);
    let names = (".{0,8}", ".{0,8}", texts(), kind);
    let flags = any::<(bool, bool, bool, Option<bool>)>();
    let optional = (
        option::of(".{0,8}"),
        option::of(".{0,8}"),
        option::of(".{0,8}"),
        option::of(texts()),
        option::of(".{0,8}"),
    );
    (names, flags, optional).prop_map(|(names, flags, optional)| Dependency {
        name: names.0,
        req: names.1,
        features: names.2,
        kind: names.3,
        optional: flags.0,
        default_features: flags.1,
        lib: flags.2,
        public: flags.3,
        target: optional.0,
        registry: optional.1,
        package: optional.2,
        artifact: optional.3,
        bindep_target: optional.4,
    })
}

fn any_facts() -> impl Strategy<Value = VersionFacts> {
    let name = "[A-Za-z][A-Za-z0-9_-]{0,20}";
    let numbers = any::<(u64, u64, u64)>();
    let lists = (vec(any_dependency(), 0..4), btree_map(".{0,8}", texts(), 0..4), texts(), texts());
    (name, numbers, lists, vec(option::of(".{0,8}"), 8)).prop_map(
        |(name, (major, minor, patch), lists, mut optional): (
            _,
            _,
            (_, BTreeMap<_, _>, _, _),
            Vec<_>,
        )| {
            let mut next = || optional.pop().flatten();
            VersionFacts {
                name: krate(&name),
                version: version(&format!("{major}.{minor}.{patch}-rc.1+build")),
                dependencies: lists.0,
                features: lists.1,
                keywords: lists.2,
                categories: lists.3,
                links: next(),
                rust_version: next(),
                description: next(),
                homepage: next(),
                documentation: next(),
                repository: next(),
                license: next(),
                license_file: next(),
            }
        },
    )
}

proptest! {
    #[test]
    fn published_versions_survive_encoding(
        facts in any_facts(),
        checksum: [u8; 32],
        tarball_bytes: u64,
        published_at_ms: Option<u64>,
    ) {
        let checksum = Checksum(checksum);
        let event = Event::from(CrateEvent::VersionPublished {
            facts: Box::new(facts.clone()),
            checksum,
            tarball_bytes,
            published_at_ms,
        });
        let encoded = encode_event(&event);
        let decoded = decode_event(encoded.kind, encoded.schema, &encoded.payload).expect("decodes");
        prop_assert_eq!(decoded, event);
        let imported = published_at_ms.map(|published_at_ms| ImportedVersion {
            published_at_ms,
            owners: vec![Owner::parse("team:platform").expect("an owner")],
        });
        let publish = Publish { facts, checksum, tarball_bytes, imported };
        let both = Command::PublishAll(vec![publish.clone(), publish.clone()]);
        let one = Command::from(CrateCommand::Publish(Box::new(publish)));
        for command in [one, both] {
            let decoded = decode_command(&encode_command(&command)).expect("decodes");
            prop_assert_eq!(decoded, command);
        }
    }

    #[test]
    fn decoding_stored_data_never_panics(bytes in vec(any::<u8>(), 0..64), kind in 0..EventKind::ALL.len()) {
        let (kind, _) = samples::events().swap_remove(kind);
        let _ = decode_event(kind, 1, &bytes);
        let _ = decode_command(&bytes);
        let _ = cratekeeper_wire::decode_record(&bytes);
        let _ = cratekeeper_wire::decode_append(bytes.into());
    }
}

fn survives(command: impl Into<Command>) {
    let command = command.into();
    let decoded = decode_command(&encode_command(&command)).expect("decodes");
    assert_eq!(decoded, command);
}

#[test]
fn every_command_survives_encoding() {
    let of = || (krate("Foo-Bar"), version("1.0.0"));
    let of_crates = [
        {
            let (krate, version) = of();
            CrateCommand::Yank { krate, version }
        },
        {
            let (krate, version) = of();
            CrateCommand::Unyank { krate, version }
        },
        {
            let (krate, version) = of();
            CrateCommand::RemoveVersion { krate, version, reason: "r".to_owned() }
        },
        {
            let (krate, version) = of();
            let docs = samples::docs();
            CrateCommand::StoreDocs { krate, version, docs }
        },
        {
            let (krate, version) = of();
            CrateCommand::RemoveDocs { krate, version }
        },
    ];
    let of_the_installation = [
        InstallationCommand::Found(NewCluster {
            cluster: "c".to_owned(),
            history: "h".to_owned(),
            admin: login("root"),
            token: token(),
            hash: TokenHash([2; 32]),
            feature_level: 2,
        }),
        InstallationCommand::AdmitNode { incarnation: "i".to_owned() },
        InstallationCommand::RaiseFeatureLevel { level: 2 },
        InstallationCommand::RemoveNode { node: 3 },
        InstallationCommand::Administer,
    ];
    let commands = of_crates.map(Command::from).into_iter();
    for command in commands.chain(of_the_installation.map(Command::from)) {
        survives(command);
    }
}

#[test]
fn every_command_about_a_package_survives_encoding() {
    for package in ["Foo-Bar", "image:platform/api", "npm:@acme/ui"] {
        let package = || PackageId::parse(package).expect("an ID");
        for command in [
            OwnershipCommand::AddOwners(owners()),
            OwnershipCommand::RemoveOwners(owners()),
            OwnershipCommand::RequireJobs(true),
        ] {
            survives(command.of(package()));
        }
    }
    let image = |text| ImageName::parse(text).expect("an image name");
    let (digest, blob) = (manifest().digest, ContentDigest::Sha512([7; 64]));
    for change in [
        ImageChange::AddBlob { digest: blob, bytes: 1, object: object() },
        ImageChange::MountBlob { digest: blob, from: image("base") },
        ImageChange::PushManifest {
            manifest: Box::new(manifest()),
            tags: vec![tag("latest"), tag("1.4.0")],
        },
        ImageChange::RemoveTag { tag: tag("latest") },
        ImageChange::RemoveManifest { digest },
        ImageChange::RemoveBlob { digest: blob },
        ImageChange::Block { digest, reason: "SEC-77".to_owned() },
        ImageChange::Unblock { digest, sequence: 7 },
        ImageChange::Clean { blobs: vec![blob, digest] },
    ] {
        survives(change.of(image("platform/api")));
    }
    for change in [
        PackageChange::Publish { upload: Box::new(upload()), tag: Some("latest".to_owned()) },
        PackageChange::Import { uploads: vec![upload(); 2], owners: vec![login("alice").into()] },
        PackageChange::Mark {
            marks: [Mark::Usable, Mark::Yanked, Mark::Removed].map(marked).into(),
            seen: Some(3),
        },
        PackageChange::SetTag { tag: "next".to_owned(), version: Some("2.0.0".to_owned()) },
        PackageChange::SetTag { tag: "next".to_owned(), version: None },
    ] {
        survives(change.of(PackageId::parse("npm:@acme/ui").expect("an ID")));
    }
}

#[test]
fn every_type_of_manifest_survives_encoding() {
    for media_type in ManifestType::ALL {
        let manifest = ImageManifest {
            media_type,
            artifact_type: None,
            subject: None,
            index_blobs: [ContentDigest::Sha256([3; 32])].into(),
            ..manifest()
        };
        let decoded = decode_image_manifest(encode_image_manifest(&manifest));
        assert_eq!(decoded.expect("decodes"), manifest);
    }
}

#[test]
fn every_command_about_an_account_survives_encoding() {
    for command in [
        AccountCommand::CreateAccount {
            login: login("alice"),
            name: Some("A".to_owned()),
            role: Role::Reader,
        },
        AccountCommand::DisableAccount { login: login("alice") },
        AccountCommand::EnableAccount { login: login("alice") },
        AccountCommand::IssueToken(IssueToken {
            login: login("alice"),
            token: token(),
            name: "ci".to_owned(),
            hash: TokenHash([1; 32]),
            scopes: Scope::ALL.to_vec(),
            crates: vec![Pattern::parse("*").expect("a pattern")],
            expires_at_ms: Some(1),
        }),
        AccountCommand::RevokeToken { login: login("alice"), token: token() },
        AccountCommand::SetRole { login: login("alice"), role: Role::Publisher },
        AccountCommand::LinkIdentity { login: login("alice"), identity: IdentityHash([3; 32]) },
        AccountCommand::EndSessions { login: login("alice") },
    ] {
        survives(command);
    }
}

#[test]
fn every_command_about_a_mirrored_crate() {
    let mirrored = || UpstreamCrateId::parse("crates-io/foo-bar").expect("a crate");
    let of_upstreams = [
        UpstreamCommand::RecordIndex {
            krate: mirrored(),
            lines: PackedLines::from_bytes(vec![1, 2, 3]),
            etag: Some("\"abc\"".to_owned()),
            confirmed: [version("1.0.0"), version("0.9.0")].into(),
        },
        UpstreamCommand::AcceptChecksum {
            krate: mirrored(),
            version: version("1.0.0+build"),
            checksum: Checksum([3; 32]),
        },
        UpstreamCommand::RecordLicense {
            krate: mirrored(),
            version: version("1.0.0"),
            checksum: Checksum([3; 32]),
            license: "MIT".to_owned(),
        },
        UpstreamCommand::Import { krate: mirrored(), events: vec![samples::index_read()] },
    ];
    let used = RecordUses(vec![UsedVersion {
        krate: mirrored(),
        version: version("1.0.0"),
        checksum: Checksum([3; 32]),
    }]);
    let commands = of_upstreams.map(Command::from).into_iter();
    for command in commands.chain([used.into()]) {
        survives(command);
    }
}

#[test]
fn every_command_about_the_policy_survives_encoding() {
    for command in [
        PolicyCommand::SetRules {
            contact: "Ask alice.".to_owned(),
            private_names: vec![Pattern::parse("acme-*").expect("a pattern")],
            rules: vec![samples::rule()],
            seen: Some(0),
            removed_denials: None,
        },
        PolicyCommand::SetRules {
            contact: String::new(),
            private_names: Vec::new(),
            rules: Vec::new(),
            seen: None,
            removed_denials: Some(vec!["npm/debug denied".to_owned()]),
        },
        PolicyCommand::ChangeDenials {
            set: vec![samples::rule()],
            removed: vec!["npm/debug denied".to_owned()],
        },
        PolicyCommand::RecordAdvisories {
            changed: vec![samples::advisory()],
            gone: vec!["RUSTSEC-2026-0001".to_owned()],
        },
        PolicyCommand::Import { events: vec![PolicyEvent::RuleSet { rule: samples::rule() }] },
    ] {
        survives(command);
    }
}

#[test]
fn every_command_about_access_survives_encoding() {
    let crates = || Pattern::parse("secret-*").expect("a pattern");
    for command in [
        AccessCommand::SetTeam { team: team(), groups: vec!["rust-dev".to_owned()] },
        AccessCommand::RemoveTeam { team: team() },
        AccessCommand::AddMember { team: team(), login: login("alice") },
        AccessCommand::RemoveMember { team: team(), login: login("alice") },
        AccessCommand::TrustJobs { trust: trust() },
        AccessCommand::DistrustJobs { trust: trust().id },
        AccessCommand::LimitReading { crates: crates(), readers: owners() },
        AccessCommand::OpenReading { crates: crates() },
        AccessCommand::ClaimNamespace { patterns: vec![crates()], owner: NameOwner::Team(team()) },
        AccessCommand::ReleaseNamespace { patterns: vec![crates()] },
        AccessCommand::RequireNamespaces,
        AccessCommand::SetQuota { team: team(), bytes: Some(1) },
        AccessCommand::SetQuota { team: team(), bytes: None },
    ] {
        survives(command);
    }
}

#[test]
fn every_command_about_retention_survives_encoding() {
    let release = || "1.0.0".to_owned();
    let seen = PlanPosition { package: 1, image: 2, rules: 3 };
    let due = || vec![DueRelease { release: release(), rule: "commits".to_owned() }];
    for change in [
        ReleaseChange::Schedule { releases: due(), restorable_days: 30, seen },
        ReleaseChange::Delete { releases: due(), delete_on: 20_008, seen },
        ReleaseChange::Unhide { releases: vec![release()] },
        ReleaseChange::Unschedule { releases: vec![release()] },
        ReleaseChange::Restore { releases: vec![release()] },
        ReleaseChange::Keep { release: release(), reason: Some("runs at a customer".to_owned()) },
    ] {
        survives(change.of(PackageId::parse("npm:@acme/ui").expect("an ID")));
    }

    let (rules, mut summary) = (samples::retention::rules(), samples::retention::summary());
    (summary.scheduled, summary.scheduled_bytes, summary.delete_on) = (6, 7, 20_008);
    survives(StorageCommand::ApplyRules { rules });
    survives(StorageCommand::CompleteRun { summary });
    for level in [QuotaLevel::Normal, QuotaLevel::Warning, QuotaLevel::Full] {
        survives(StorageCommand::ReportQuota {
            team: team(),
            used_bytes: 1,
            quota_bytes: 2,
            level,
        });
    }
}

#[test]
fn every_command_about_audits_survives_encoding() {
    let (list, dismissal) = (samples::audit::list(), samples::audit::dismissal());
    let stores = SbomOrigin::ALL.map(|origin| SbomChange::Store { origin, list });
    let reason = "too large".to_owned();
    for change in stores.into_iter().chain([SbomChange::Fail { reason }]) {
        survives(SbomCommand {
            package: PackageId::parse("npm:@acme/ui").expect("an ID"),
            releases: vec!["1.0.0".to_owned(), "1.1.0".to_owned()],
            change,
        });
    }

    survives(AuditCommand::NameEcosystems(Ecosystem::all().collect()));
    survives(AuditCommand::Dismiss(dismissal.clone()));
    survives(AuditCommand::EndDismissal {
        advisory: dismissal.advisory,
        packages: dismissal.packages,
    });
    survives(AuditCommand::ReportFindings(samples::audit::report()));
    survives(AuditCommand::ReportFindings(Box::default()));
}

#[test]
fn every_command_about_a_public_package_survives_encoding() {
    let package = || PublicId::parse_stored("npm/npm:JSONStream").expect("an ID");
    let object = ObjectId([3; 16]);
    for command in [
        PublicCommand::RecordPublicFiles(vec![UsedFile { package: package(), file: fetched() }]),
        PublicCommand::RecordPublicRemovals {
            package: package(),
            removed: ["1.0.0".to_owned()].into(),
            restored: ["2.0.0".to_owned()].into(),
        },
        PublicCommand::AcceptPublicFile {
            package: package(),
            file: fetched().name,
            checksum: Checksum([2; 32]),
        },
        PublicCommand::RecordPublicReports(vec![ReportedVersion {
            package: package(),
            version: fetched().version,
            advisories: vec!["MAL-2026-1".to_owned()],
            rule: Some("malware".to_owned()),
        }]),
        PublicCommand::CleanPublicFiles(vec![UnusedFile {
            package: package(),
            name: fetched().name,
            object,
        }]),
    ] {
        survives(command);
    }
}

#[test]
fn every_command_about_a_session_survives_encoding() {
    let session = || SessionId::from_random([8; 8]);
    let sign_in = |groups| {
        SessionCommand::SignIn(SignIn {
            session: session(),
            hash: TokenHash([1; 32]),
            expires_at_ms: 1,
            identity: IdentityHash([3; 32]),
            login: login("alice"),
            linked: Some(login("bob")),
            groups,
            role: Some(Role::Admin),
        })
    };
    for command in [
        // No groups are something else than unknown ones.
        sign_in(None),
        sign_in(Some(Vec::new())),
        sign_in(Some(vec!["rust-dev".to_owned()])),
        SessionCommand::BeginJob(BeginJob {
            session: session(),
            hash: TokenHash([1; 32]),
            expires_at_ms: 1,
            issuer: "https://gitlab.example.com".to_owned(),
            claims: trust().claims,
            login: login("alice"),
        }),
        SessionCommand::End { login: login("alice"), session: session() },
    ] {
        survives(command);
    }
}

#[test]
fn every_rejection_survives_encoding() {
    for kind in [
        RejectionKind::Invalid,
        RejectionKind::TooLarge,
        RejectionKind::Unauthenticated,
        RejectionKind::Forbidden,
        RejectionKind::Missing,
        RejectionKind::Conflict,
        RejectionKind::Outdated,
        RejectionKind::NotYet,
    ] {
        let rejection = Rejection::new(kind, "a sentence");
        let decoded = decode_rejection(encode_rejection(&rejection)).expect("decodes");
        assert_eq!(decoded, rejection);
    }
}
