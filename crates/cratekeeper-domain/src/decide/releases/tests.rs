//! Tests of the decisions about retention and quotas.

use insta::assert_snapshot;

use crate::limits::{DAY_MS, KEEPS_MAX};
use crate::test_registry::{Registry, login, team};
use crate::{
    AccessCommand, AccountEvent, Checksum, Command, ContentDigest, DueRelease, Event, ImageChange,
    ImageEvent, ImageManifest, ImageName, ManifestType, Mark, ObjectId, PackageChange,
    PackageEvent, PackageFile, PackageId, PackageVersion, Pattern, PlanPosition, QuotaLevel,
    ReleaseChange, RetentionRule, RetentionRules, Role, RunSummary, Scope, StorageCommand, Tag,
    Upload, VersionMark, VersionSelection, day_of,
};

const UI: &str = "npm:@acme/ui";
const KIT: &str = "maven:com.acme:kit";
const API: &str = "image:shop/api";

fn id(text: &str) -> PackageId {
    PackageId::parse(text).unwrap()
}

fn patterns(texts: &[&str]) -> Vec<Pattern> {
    texts.iter().map(|it| Pattern::parse(it).unwrap()).collect()
}

fn rules() -> RetentionRules {
    RetentionRules {
        ignore_downloads_by: vec![login("scanner")],
        rules: vec![RetentionRule {
            name: "old".to_owned(),
            packages: patterns(&["npm:*", "maven:*", "image:*"]),
            versions: VersionSelection::Prereleases,
            tags: vec!["git-*".to_owned()],
            untagged: false,
            keep: 1,
            unused_days: 7,
        }],
    }
}

/// Has rules, and everyone has a token for all packages.
fn registry() -> Registry {
    let mut registry = Registry::with_three_accounts();
    registry.open_namespaces(&["npm:@acme", "maven:com.acme"]);
    for (login, role) in
        [("alice", Role::Publisher), ("bob", Role::Publisher), ("root", Role::Admin)]
    {
        registry.token(login, &format!("{login}'s all"), |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                *scopes = Scope::ALL.into_iter().filter(|it| role.allows(*it)).collect();
                *crates = patterns(&["npm:*", "maven:*", "image:*"]);
            }
        });
    }
    let applied = registry.ask("root", StorageCommand::ApplyRules { rules: rules() });
    assert_eq!(applied, "storage RulesApplied");
    registry
}

fn ask(registry: &mut Registry, login: &str, command: impl Into<Command>) -> String {
    registry.ask_with(login, &format!("{login}'s all"), command)
}

fn publish(registry: &mut Registry, package: &str, version: &str) -> String {
    let upload = Box::new(Upload {
        version: version.to_owned(),
        files: vec![PackageFile {
            name: format!("{version}.tgz"),
            checksum: Checksum::of(version.as_bytes()),
            bytes: 1,
            hashes: None,
            object: None,
        }],
        description: String::new(),
        facts: Vec::new(),
        build: String::new(),
        imported: [].into(),
    });
    ask(registry, "alice", PackageChange::Publish { upload, tag: None }.of(id(package)))
}

fn mark(registry: &mut Registry, login: &str, mark: Mark) -> String {
    let marks =
        vec![VersionMark { version: "1.0.0".to_owned(), mark, message: "leaks".to_owned() }];
    ask(registry, login, PackageChange::Mark { marks, seen: None }.of(id(UI)))
}

fn version(registry: &Registry) -> &PackageVersion {
    &registry.view.package(&id(UI)).unwrap().versions["1.0.0"]
}

fn seen(registry: &Registry, package: &str) -> PlanPosition {
    let of_image = |it: &&Event| package == API && matches!(it, Event::Image(_));
    PlanPosition {
        package: registry.view.package(&id(package)).unwrap().position,
        image: registry.history.iter().filter(of_image).count() as u64,
        rules: registry.view.storage().unwrap().rules_position(),
    }
}

fn texts(releases: &[&str]) -> Vec<String> {
    releases.iter().map(|it| (*it).to_owned()).collect()
}

fn due(releases: &[&str]) -> Vec<DueRelease> {
    let by_rule = |release| DueRelease { release, rule: "old".to_owned() };
    texts(releases).into_iter().map(by_rule).collect()
}

/// Returns the command for marks whose day is today.
fn deletion(registry: &Registry, package: &str, releases: &[&str]) -> Command {
    let (delete_on, seen) = (day_of(registry.now_ms), seen(registry, package));
    ReleaseChange::Delete { releases: due(releases), delete_on, seen }.of(id(package)).into()
}

fn delete(registry: &mut Registry, package: &str, releases: &[&str]) -> String {
    let command = deletion(registry, package, releases);
    registry.ask_itself(command)
}

/// Adds the event of release 0.5.0.
fn hide(registry: &mut Registry, package: &str, release: &str, tags: &[&str]) {
    let (rule, restorable_until_ms) = ("old".to_owned(), registry.now_ms + 7 * DAY_MS);
    let event = if let Some(image) = id(package).image() {
        let digest = ContentDigest::parse(release).unwrap();
        let tags = tags.iter().map(|it| Tag::parse(it).unwrap()).collect();
        ImageEvent::ManifestRetired { digest, tags, rule, restorable_until_ms }.in_stream(&image)
    } else {
        let version = release.to_owned();
        PackageEvent::VersionRetired { version, rule, restorable_until_ms }.in_stream(&id(package))
    };
    registry.happened(event, crate::Actor::default());
}

fn unhide(registry: &mut Registry, package: &str, releases: &[&str]) -> String {
    registry.ask_itself(ReleaseChange::Unhide { releases: texts(releases) }.of(id(package)))
}

fn restore(registry: &mut Registry, login: &str, package: &str, releases: &[&str]) -> String {
    let releases = texts(releases);
    ask(registry, login, ReleaseChange::Restore { releases }.of(id(package)))
}

fn keep(registry: &mut Registry, login: &str, release: &str, reason: Option<&str>) -> String {
    let (release, reason) = (release.to_owned(), reason.map(str::to_owned));
    ask(registry, login, ReleaseChange::Keep { release, reason }.of(id(UI)))
}

#[test]
fn only_administrators_apply_rules_and_only_valid_ones() {
    let mut registry = registry();
    let apply = |change: fn(&mut RetentionRule)| {
        let mut rules = rules();
        change(&mut rules.rules[0]);
        StorageCommand::ApplyRules { rules }
    };
    assert!(registry.ask("alice", apply(|_| {})).starts_with("Forbidden"));
    assert!(registry.ask_itself(apply(|_| {})).starts_with("Unauthenticated"));
    assert_eq!(registry.ask("root", apply(|_| {})), "nothing to do");

    let mistakes: [fn(&mut RetentionRule); 9] = [
        |it| it.keep = 0,
        |it| it.unused_days = 6,
        |it| it.untagged = true,
        |it| it.tags = vec!["**".to_owned()],
        |it| it.versions = VersionSelection::All,
        |it| it.tags.clear(),
        |it| it.packages = patterns(&["npm:*"]),
        |it| it.packages = patterns(&["*"]),
        |it| it.name = "a\nb".to_owned(),
    ];
    let refusals = mistakes.map(|it| registry.ask("root", apply(it)));
    assert_snapshot!(refusals.join("\n"), @r#"
    Invalid: rule 1: invalid `keep` 0: expected at least 1
    Invalid: rule 1: invalid `unused`: expected 7 to 36500 days, not 6
    Invalid: rule 1: `untagged = true` can remove releases, so `unused` must be at least 90 days, not 7
    Invalid: rule 1: `tags = "*"` can remove releases, so `unused` must be at least 90 days, not 7
    Invalid: rule 1: `versions = "all"` can remove releases, so `unused` must be at least 90 days, not 7
    Invalid: rule 1: a rule for images needs `tags` or `untagged = true`; add one of them, such as `tags = "git-*"`
    Invalid: rule 1: `tags` applies only to images; remove it, or add `image:…` to `packages`
    Invalid: rule 1: `*` matches crates, and crates always stay; begin the pattern with another format, as in `npm:*`
    Invalid: rule 1: invalid rule name `a\nb`: expected 1 to 50 letters, digits, spaces and `. _ - / : @`
    "#);
}

#[test]
fn rules_have_distinct_names_and_a_limit() {
    let mut many = rules();
    many.rules = vec![many.rules[0].clone(); 101];
    assert_eq!(many.check().unwrap_err().rule, Some(1));
    for (number, rule) in many.rules.iter_mut().enumerate() {
        rule.name = number.to_string();
    }
    assert_eq!(many.check().unwrap_err().rule, Some(100));
}

#[test]
fn the_end_of_the_rules_stops_plans_and_makes_ignored_downloads_unknown() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    let planned = deletion(&registry, UI, &["1.0.0"]);
    assert!(registry.view.storage().unwrap().unignored_at_ms.is_empty());

    let rules = RetentionRules::default();
    registry.ask("root", StorageCommand::ApplyRules { rules });
    assert_eq!(
        registry.view.storage().unwrap().unignored_at_ms.values().next(),
        Some(&registry.now_ms)
    );
    assert!(registry.ask_itself(planned).starts_with("Outdated"));
    assert_snapshot!(delete(&mut registry, UI, &["1.0.0"]), @"Conflict: no retention rule matches npm:@acme/ui");
}

#[test]
fn only_the_cluster_deletes_and_never_what_an_owner_keeps() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    let planned = deletion(&registry, UI, &["1.0.0"]);
    assert!(ask(&mut registry, "root", planned.clone()).starts_with("Forbidden"));

    assert!(keep(&mut registry, "bob", "1.0.0", Some("mine")).starts_with("Forbidden"));
    assert!(keep(&mut registry, "alice", "2.0.0", Some("soon")).starts_with("Missing"));
    assert!(keep(&mut registry, "alice", "1.0.0", Some(" ")).starts_with("Invalid"));
    assert!(keep(&mut registry, "alice", "1.0.0", Some("in use")).contains("KeepSet"));
    assert_eq!(keep(&mut registry, "alice", "1.0.0", Some("in use")), "nothing to do");
    assert!(registry.ask_itself(planned).starts_with("Outdated"));
    assert_snapshot!(delete(&mut registry, UI, &["1.0.0"]), @"Conflict: an owner keeps npm:@acme/ui 1.0.0");

    keep(&mut registry, "alice", "1.0.0", None);
    assert!(delete(&mut registry, UI, &["1.0.0"]).contains("VersionRetired"));
}

#[test]
fn keeps_have_a_limit() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    for number in 0..KEEPS_MAX {
        let (release, reason) = (format!("0.0.{number}"), Some("in use".to_owned()));
        let kept = PackageEvent::KeepSet { release, reason };
        registry.happened(kept.in_stream(&id(UI)), crate::Actor::default());
    }
    assert!(keep(&mut registry, "alice", "1.0.0", Some("too")).contains("which is the maximum"));
}

#[test]
fn a_restored_version_has_the_yank_that_it_got_in_the_meantime() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    hide(&mut registry, UI, "1.0.0", &[]);
    assert_snapshot!(publish(&mut registry, UI, "1.0.0"), @"Conflict: npm:@acme/ui 1.0.0 was removed by the retention rule `old` on 2025-11-21; until 2025-11-28, an owner can run `cratekeeper package restore npm:@acme/ui 1.0.0`");
    assert!(mark(&mut registry, "alice", Mark::Yanked).contains("VersionMarked"));
    assert_eq!(mark(&mut registry, "alice", Mark::Yanked), "nothing to do");
    assert_eq!(version(&registry).mark, Mark::Removed);

    registry.now_ms += 100 * DAY_MS;
    assert!(restore(&mut registry, "bob", UI, &["1.0.0"]).starts_with("Forbidden"));
    assert!(restore(&mut registry, "alice", UI, &["1.0.0"]).contains("VersionRestored"));
    assert_eq!(restore(&mut registry, "alice", UI, &["1.0.0"]), "nothing to do");
    let back = version(&registry);
    assert_eq!((back.mark, back.message.as_str(), back.files.len()), (Mark::Yanked, "leaks", 1));
    assert_eq!(back.restored_at_ms, Some(registry.now_ms));
}

#[test]
fn a_hidden_version_returns_with_the_mark_that_a_run_gives() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    let (releases, seen) = (due(&["1.0.0"]), seen(&registry, UI));
    let marked = registry
        .ask_itself(ReleaseChange::Schedule { releases, restorable_days: 0, seen }.of(id(UI)));
    assert!(marked.contains("scheduled_on: 20413, delete_on: 20421"), "{marked}");
    assert_eq!(unhide(&mut registry, UI, &["1.0.0"]), "nothing to do");

    hide(&mut registry, UI, "1.0.0", &[]);
    registry.now_ms += 100 * DAY_MS;
    assert!(unhide(&mut registry, UI, &["1.0.0"]).starts_with(&marked));
    assert_eq!(version(&registry).mark, Mark::Usable);
}

#[test]
fn a_hidden_package_with_a_public_name_neither_returns_nor_expires() {
    use crate::{AccessCommand, NameOwner, Pattern};

    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    hide(&mut registry, UI, "1.0.0", &[]);
    let patterns = vec![Pattern::parse(UI).unwrap()];
    registry.ask("root", AccessCommand::ClaimNamespace { patterns, owner: NameOwner::Public });

    registry.now_ms += 100 * DAY_MS;
    assert_eq!(unhide(&mut registry, UI, &["1.0.0"]), "nothing to do");
}

#[test]
fn a_version_is_deleted_only_on_its_day_and_then_for_good() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    let unschedule = ReleaseChange::Unschedule { releases: texts(&["1.0.0"]) }.of(id(UI));
    let outdated = deletion(&registry, UI, &["1.0.0"]);
    assert!(ask(&mut registry, "bob", unschedule.clone()).starts_with("Forbidden"));
    assert!(ask(&mut registry, "alice", unschedule.clone()).contains("VersionRestored"));
    assert!(registry.ask_itself(outdated).starts_with("Outdated"));

    let planned = deletion(&registry, UI, &["1.0.0"]);
    registry.now_ms = registry.now_ms / DAY_MS * DAY_MS - 1;
    assert_snapshot!(registry.ask_itself(planned.clone()), @"Conflict: cannot delete these versions of npm:@acme/ui before 2025-11-21");

    registry.now_ms += 1;
    assert!(registry.ask_itself(planned).contains("VersionExpired"));
    assert!(ask(&mut registry, "alice", unschedule).starts_with("Missing"));
    assert!(version(&registry).is_gone());
    assert_snapshot!(restore(&mut registry, "alice", UI, &["1.0.0"]), @"Missing: npm:@acme/ui 1.0.0 was removed by the retention rule `old` on 2025-11-21, and can no longer be restored; use another version");
    assert!(publish(&mut registry, UI, "1.0.0").starts_with("Conflict"));
}

#[test]
fn a_removal_by_an_administrator_is_final_for_a_retired_version() {
    let mut registry = registry();
    publish(&mut registry, UI, "1.0.0");
    hide(&mut registry, UI, "1.0.0", &[]);
    assert!(mark(&mut registry, "root", Mark::Removed).contains("VersionMarked"));
    assert_snapshot!(restore(&mut registry, "alice", UI, &["1.0.0"]), @"Missing: version 1.0.0 of `@acme/ui` was removed by an administrator");
}

#[test]
fn a_restore_never_replaces_a_snapshot_that_was_deployed_again() {
    let mut registry = registry();
    publish(&mut registry, KIT, "1.0-SNAPSHOT");
    hide(&mut registry, KIT, "1.0-SNAPSHOT", &[]);
    assert_snapshot!(publish(&mut registry, KIT, "1.0-SNAPSHOT"), @r#"
    package:maven:com.acme:kit VersionExpired { version: "1.0-SNAPSHOT" }
    package:maven:com.acme:kit VersionMarked { version: "1.0-SNAPSHOT", mark: Usable, message: "" }
    package:maven:com.acme:kit FilesPublished 1.0-SNAPSHOT [1.0-SNAPSHOT.tgz]
    "#);
    assert_eq!(restore(&mut registry, "alice", KIT, &["1.0-SNAPSHOT"]), "nothing to do");
}

fn digest(number: u8) -> ContentDigest {
    ContentDigest::Sha256([number; 32])
}

fn object(registry: &Registry) -> ObjectId {
    let mut id = [0; 16];
    id[..6].copy_from_slice(&registry.now_ms.to_be_bytes()[2..]);
    ObjectId(id)
}

fn change(registry: &mut Registry, login: &str, change: ImageChange) -> String {
    ask(registry, login, change.of(ImageName::parse("shop/api").unwrap()))
}

/// Manifest 2 names blob 1. All others are indexes that name manifest 2.
fn push(registry: &mut Registry, number: u8, tags: &[&str]) -> String {
    let (media_type, part) = match number {
        2 => (ManifestType::OciManifest, 1),
        _ => (ManifestType::OciIndex, 2),
    };
    let manifest = Box::new(ImageManifest {
        digest: digest(number),
        bytes: 1,
        object: object(registry),
        media_type,
        artifact_type: None,
        subject: None,
        parts: [digest(part)].into(),
        index_blobs: [].into(),
    });
    let tags = tags.iter().map(|it| Tag::parse(it).unwrap()).collect();
    change(registry, "alice", ImageChange::PushManifest { manifest, tags })
}

/// Also returns the digests of the platform and of its index, which has two tags.
fn with_image() -> (Registry, String, String) {
    let mut registry = registry();
    let blob = ImageChange::AddBlob { digest: digest(1), bytes: 1, object: object(&registry) };
    change(&mut registry, "alice", blob);
    push(&mut registry, 2, &[]);
    push(&mut registry, 3, &["git-1", "git-2"]);
    (registry, digest(2).to_string(), digest(3).to_string())
}

#[test]
fn an_index_goes_and_returns_only_with_its_platforms() {
    let (mut registry, platform, index) = with_image();
    assert!(delete(&mut registry, API, &[&platform]).ends_with("several platforms that stays"));
    hide(&mut registry, API, &platform, &[]);
    hide(&mut registry, API, &index, &["git-1", "git-2"]);
    assert!(restore(&mut registry, "alice", API, &[&index]).contains("no longer has its platform"));

    assert_snapshot!(restore(&mut registry, "alice", API, &[&platform]), @"image:shop/api ManifestRestored 0202 []");
    push(&mut registry, 4, &["git-2"]);
    assert_snapshot!(restore(&mut registry, "alice", API, &[&index, &platform]), @"image:shop/api ManifestRestored 0303 [git-1]");
}

#[test]
fn a_retired_manifest_holds_its_blobs_until_it_expires() {
    let (mut registry, platform, index) = with_image();
    hide(&mut registry, API, &platform, &[]);
    hide(&mut registry, API, &index, &["git-1", "git-2"]);
    registry.now_ms += 9 * DAY_MS;
    let clean =
        ImageChange::Clean { blobs: vec![digest(1)] }.of(ImageName::parse("shop/api").unwrap());
    let again = ImageChange::AddBlob { digest: digest(1), bytes: 1, object: object(&registry) };
    assert_eq!(registry.ask_itself(clean.clone()), "nothing to do");
    assert_eq!(change(&mut registry, "alice", again), "nothing to do");
    assert!(
        change(&mut registry, "alice", ImageChange::RemoveBlob { digest: digest(1) })
            .starts_with("Invalid")
    );

    unhide(&mut registry, API, &[&index, &platform]);
    assert_snapshot!(delete(&mut registry, API, &[&index, &platform]), @r"
    image:shop/api ManifestRetired 0202 []
    image:shop/api ManifestRetired 0303 [git-1 git-2]
    image:shop/api ManifestExpired 0202
    image:shop/api ManifestExpired 0303
    ");
    assert!(
        restore(&mut registry, "alice", API, &[&platform]).contains("can no longer be restored")
    );
    registry.now_ms += DAY_MS;
    assert_snapshot!(registry.ask_itself(clean), @"image:shop/api BlobsRemoved 0101");
}

#[test]
fn a_retired_manifest_can_be_pushed_blocked_and_removed() {
    let (mut registry, _, index) = with_image();
    hide(&mut registry, API, &index, &["git-1", "git-2"]);
    let tag = Tag::parse("git-1").unwrap();
    assert_snapshot!(change(&mut registry, "alice", ImageChange::RemoveTag { tag }), @"image:shop/api TagRemoved git-1 0303");
    assert_snapshot!(push(&mut registry, 3, &["git-3"]), @r"
    image:shop/api ManifestRestored 0303 [git-2]
    image:shop/api TagSet git-3 0303
    ");

    hide(&mut registry, API, &index, &["git-2", "git-3"]);
    let (digest, reason) = (digest(3), "malware".to_owned());
    assert_snapshot!(change(&mut registry, "root", ImageChange::Block { digest, reason }), @"image:shop/api ManifestBlocked 0303 malware");
    assert_snapshot!(change(&mut registry, "alice", ImageChange::RemoveManifest { digest }), @"image:shop/api ManifestRemoved 0303");
    assert!(restore(&mut registry, "alice", API, &[&index]).starts_with("Missing"));
}

#[test]
fn administrators_set_quotas_and_the_cluster_reports_each_change_once() {
    let mut registry = registry();
    let quota = |bytes| AccessCommand::SetQuota { team: team("web"), bytes };
    assert!(registry.ask("root", quota(Some(1))).starts_with("Missing"));
    registry.ask("root", AccessCommand::SetTeam { team: team("web"), groups: Vec::new() });
    assert!(registry.ask("alice", quota(Some(1))).starts_with("Forbidden"));
    assert!(registry.ask("root", quota(Some(0))).starts_with("Invalid"));
    assert!(registry.ask("root", quota(Some(10))).contains("QuotaSet"));
    assert_eq!(registry.ask("root", quota(Some(10))), "nothing to do");

    let report = StorageCommand::ReportQuota {
        team: team("web"),
        used_bytes: 9,
        quota_bytes: 10,
        level: QuotaLevel::Warning,
    };
    let summary = RunSummary::default();
    for command in [report, StorageCommand::CompleteRun { summary }] {
        assert!(registry.ask("root", command.clone()).starts_with("Forbidden"));
        assert!(registry.ask_itself(command.clone()).starts_with("storage "));
        assert_eq!(registry.ask_itself(command), "nothing to do");
    }
}
