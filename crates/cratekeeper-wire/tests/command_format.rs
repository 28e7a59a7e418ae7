//! Nodes of different releases forward commands to each other, so the bytes of a command must never change.

#[expect(dead_code, reason = "commands need only the parts of the sample events")]
mod samples;

use cratekeeper_domain::{
    AccessCommand, AccountCommand, Advisory, AuditCommand, BeginJob, Checksum, Command,
    ContentDigest, CrateCommand, DueRelease, Ecosystem, Effect, FileOrigin, IdentityHash,
    ImageChange, ImageManifest, ImageName, ImportedVersion, InstallationCommand, IssueToken, Mark,
    NameOwner, NewCluster, ObjectId, OwnershipCommand, PackageChange, PackageId, PackedLines,
    Pattern, PlanPosition, PolicyCommand, PolicyEvent, PublicCommand, PublicId, Publish,
    QuotaLevel, RecordUses, ReleaseChange, ReportedVersion, Role, Rule, SbomChange, SbomCommand,
    SbomOrigin, Scope, SessionCommand, SessionId, Severity, SignIn, StorageCommand, TokenHash,
    UnusedFile, UpstreamCommand, UpstreamCrateId, UsedFile, UsedVersion,
};
use cratekeeper_wire::{decode_command, encode_command, pb};
use prost::Message;
use samples::access::{owners, team, trust};
use samples::image::{manifest, object, tag};
use samples::package::{marked, upload};
use samples::public::fetched;
use samples::{krate, login, token, version};

/// One line for each sample, in their order. To add a line, copy it from the failure message.
const FROZEN: &str = include_str!("fixtures/commands.txt");

#[test]
fn the_encoding_of_commands_never_changes() {
    let mut frozen = FROZEN.lines();
    for (number, command) in (1..).zip(commands()) {
        let bytes = encode_command(&command);
        let line = format!("{} {}", oneof_name(&bytes), hex::encode(&bytes));
        assert_eq!(frozen.next().unwrap_or_default(), line, "line {number} of commands.txt");
        assert_eq!(decode_command(&bytes).expect("decodes"), command);
    }
    assert_eq!(frozen.next(), None);
}

#[test]
fn each_command_has_a_sample() {
    let proto = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto");
    let compiled =
        protox::compile(["cratekeeper/peer/v1/command.proto"], [proto]).expect("compiles");
    let mut messages = compiled.file.iter().flat_map(|file| &file.message_type);
    let command = messages.find(|message| message.name() == "Command").expect("the message");
    for field in &command.field {
        let start = format!("{} ", field.name().replace('_', ""));
        let is_frozen = FROZEN.lines().any(|line| line.to_lowercase().starts_with(&start));
        assert!(is_frozen, "the command `{}` has no sample", field.name());
    }
}

fn oneof_name(bytes: &[u8]) -> String {
    let oneof = pb::peer::Command::decode(bytes).expect("decodes").command.expect("a command");
    format!("{oneof:?}").chars().take_while(char::is_ascii_alphanumeric).collect()
}

struct Samples(Vec<Command>);

impl Samples {
    fn add(&mut self, command: impl Into<Command>) {
        self.0.push(command.into());
    }
}

fn commands() -> Vec<Command> {
    let mut all = Samples(Vec::new());
    of_crates(&mut all);
    of_the_installation(&mut all);
    of_packages(&mut all);
    of_accounts(&mut all);
    of_mirrored_crates(&mut all);
    of_the_policy(&mut all);
    of_access(&mut all);
    of_retention(&mut all);
    of_audits(&mut all);
    of_public_packages(&mut all);
    of_sessions(&mut all);
    with_other_options(&mut all);
    all.0
}

fn of_crates(all: &mut Samples) {
    let plain = Publish {
        facts: samples::facts(),
        checksum: Checksum([1; 32]),
        tarball_bytes: 2,
        imported: None,
    };
    let origin = ImportedVersion { published_at_ms: 3, owners: owners() };
    let imported = Publish { imported: Some(origin), ..plain.clone() };
    all.add(Command::PublishAll(vec![plain.clone(), imported]));

    let name = || krate("Foo-Bar");
    for command in [
        CrateCommand::Publish(Box::new(plain)),
        CrateCommand::Yank { krate: name(), version: version("1.0.0") },
        CrateCommand::Unyank { krate: name(), version: version("1.0.0") },
        CrateCommand::RemoveVersion {
            krate: name(),
            version: version("1.0.0"),
            reason: "r".to_owned(),
        },
        CrateCommand::StoreDocs {
            krate: name(),
            version: version("1.0.0"),
            docs: samples::docs(),
            keep_existing: false,
        },
        CrateCommand::RemoveDocs { krate: name(), version: version("1.0.0") },
    ] {
        all.add(command);
    }
}

fn of_the_installation(all: &mut Samples) {
    for command in [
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
    ] {
        all.add(command);
    }
}

fn of_packages(all: &mut Samples) {
    for package in ["Foo-Bar", "image:platform/api", "npm:@acme/ui"] {
        let package = || PackageId::parse(package).expect("an ID");
        for command in [
            OwnershipCommand::AddOwners(owners()),
            OwnershipCommand::RemoveOwners(owners()),
            OwnershipCommand::RequireJobs(true),
        ] {
            all.add(command.of(package()));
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
        all.add(change.of(image("platform/api")));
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
        all.add(change.of(PackageId::parse("npm:@acme/ui").expect("an ID")));
    }
}

fn of_accounts(all: &mut Samples) {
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
        all.add(command);
    }
}

fn of_mirrored_crates(all: &mut Samples) {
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
        all.add(command);
    }
}

fn of_the_policy(all: &mut Samples) {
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
        all.add(command);
    }
}

fn of_access(all: &mut Samples) {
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
        all.add(command);
    }
}

fn of_retention(all: &mut Samples) {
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
        all.add(change.of(PackageId::parse("npm:@acme/ui").expect("an ID")));
    }

    let (rules, mut summary) = (samples::retention::rules(), samples::retention::summary());
    (summary.scheduled, summary.scheduled_bytes, summary.delete_on) = (6, 7, 20_008);
    all.add(StorageCommand::ApplyRules { rules });
    all.add(StorageCommand::CompleteRun { summary });
    for level in [QuotaLevel::Normal, QuotaLevel::Warning, QuotaLevel::Full] {
        all.add(StorageCommand::ReportQuota { team: team(), used_bytes: 1, quota_bytes: 2, level });
    }
}

fn of_audits(all: &mut Samples) {
    let (list, dismissal) = (samples::audit::list(), samples::audit::dismissal());
    let stores = SbomOrigin::ALL.map(|origin| SbomChange::Store { origin, list });
    let reason = "too large".to_owned();
    for change in stores.into_iter().chain([SbomChange::Fail { reason }]) {
        all.add(SbomCommand {
            package: PackageId::parse("npm:@acme/ui").expect("an ID"),
            releases: vec!["1.0.0".to_owned(), "1.1.0".to_owned()],
            change,
        });
    }

    all.add(AuditCommand::NameEcosystems(Ecosystem::all().collect()));
    all.add(AuditCommand::Dismiss(dismissal.clone()));
    all.add(AuditCommand::EndDismissal {
        advisory: dismissal.advisory,
        packages: dismissal.packages,
    });
    all.add(AuditCommand::ReportFindings(samples::audit::report()));
    all.add(AuditCommand::ReportFindings(Box::default()));
}

fn of_public_packages(all: &mut Samples) {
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
        all.add(command);
    }
}

fn of_sessions(all: &mut Samples) {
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
        all.add(command);
    }
}

/// Optional fields that the other samples set are absent here, and the reverse.
fn with_other_options(all: &mut Samples) {
    all.add(AccountCommand::CreateAccount { login: login("bob"), name: None, role: Role::Admin });
    all.add(AccountCommand::IssueToken(IssueToken {
        login: login("bob"),
        token: token(),
        name: "ci".to_owned(),
        hash: TokenHash([1; 32]),
        scopes: Vec::new(),
        crates: Vec::new(),
        expires_at_ms: None,
    }));
    all.add(SessionCommand::SignIn(SignIn {
        session: SessionId::from_random([8; 8]),
        hash: TokenHash([1; 32]),
        expires_at_ms: 2,
        identity: IdentityHash([3; 32]),
        login: login("bob"),
        linked: None,
        groups: None,
        role: None,
    }));

    all.add(UpstreamCommand::RecordIndex {
        krate: UpstreamCrateId::parse("crates-io/foo").expect("a crate"),
        lines: PackedLines::default(),
        etag: None,
        confirmed: [].into(),
    });
    all.add(PolicyCommand::SetRules {
        contact: String::new(),
        private_names: Vec::new(),
        rules: vec![Rule { effect: Effect::Hide, reason: None, until_ms: None, ..samples::rule() }],
        seen: Some(1),
        removed_denials: Some(Vec::new()),
    });
    let rated = Advisory { severity: Some(Severity::High), reported_s: 1, ..samples::advisory() };
    all.add(PolicyCommand::RecordAdvisories { changed: vec![rated], gone: Vec::new() });
    all.add(PublicCommand::RecordPublicReports(vec![ReportedVersion {
        package: PublicId::parse_stored("npm/npm:debug").expect("an ID"),
        version: "1.0.0".to_owned(),
        advisories: Vec::new(),
        rule: None,
    }]));

    let package = || PackageId::parse("npm:@acme/ui").expect("an ID");
    let mut imported = Box::new(upload());
    let origin =
        FileOrigin { published_at_ms: 1, published_by: "bob".to_owned(), used_on_ms: Some(2) };
    imported.imported.insert(imported.files[0].name.clone(), origin);
    imported.files[0].object = Some(object());
    all.add(PackageChange::Publish { upload: imported, tag: None }.of(package()));
    all.add(PackageChange::Mark { marks: Vec::new(), seen: None }.of(package()));
    all.add(ReleaseChange::Keep { release: "1.0.0".to_owned(), reason: None }.of(package()));

    let bare = Box::new(ImageManifest {
        artifact_type: None,
        subject: None,
        index_blobs: [ContentDigest::Sha256([3; 32])].into(),
        ..manifest()
    });
    let image = ImageName::parse("base").expect("an image name");
    all.add(ImageChange::PushManifest { manifest: bare, tags: Vec::new() }.of(image));
    all.add(CrateCommand::StoreDocs {
        krate: krate("Foo-Bar"),
        version: version("1.0.0"),
        docs: samples::docs(),
        keep_existing: true,
    });
}
