//! Records which files of public packages are in use, where they are stored, and which versions their upstream has removed.

use std::collections::{BTreeMap, BTreeSet};

use super::{Context, Decision};
use crate::checksum::Checksum;
use crate::command::{PublicCommand, ReportedVersion};
use crate::event::{Event, PublicEvent};
use crate::limits::{
    LICENSE_CHARS_MAX, PUBLIC_FILE_NAME_CHARS_MAX, PUBLIC_REMOVALS_PER_COMMAND_MAX, is_line,
};
use crate::mirror::{FetchedFile, UnusedFile, UsedFile};
use crate::name::{PublicId, StreamId};
use crate::rejection::{forbidden, missing, shown};
use crate::state::{Policy, PublicFile, View};

pub(super) fn decide(command: &PublicCommand, context: Context<'_>) -> Decision<(StreamId, Event)> {
    let Context { actor, view, now_ms, .. } = context;
    match (command, &actor.login) {
        (PublicCommand::AcceptPublicFile { package, file, checksum }, _) => {
            context.caller()?.may_administer()?;
            accept(package, file, *checksum, view)
        }
        (_, Some(login)) => forbidden(format!(
            "`{login}` cannot do this: only the cluster itself can record public packages"
        )),
        (PublicCommand::RecordPublicFiles(files), None) => Ok(record_files(files, view, now_ms)),
        (PublicCommand::RecordPublicRemovals { package, removed, restored }, None) => {
            record_removals(package, removed, restored, view)
        }
        (PublicCommand::CleanPublicFiles(files), None) => {
            Ok(files.iter().filter_map(|it| clean(it, view)).collect())
        }
        (PublicCommand::RecordPublicReports(versions), None) => {
            Ok(versions.iter().filter_map(|it| report(it, view)).collect())
        }
    }
}

/// A node asks the upstream only for public names, but this one may have been published or claimed since then.
fn is_public(id: &PublicId, view: &View) -> bool {
    if id.package().is_upstream_path() {
        return true;
    }
    let own = view.package(id.package());
    let is_available = own.is_some_and(|own| own.available_versions() > 0);
    let leaves = |policy: &Policy| {
        view.access().leaves_to_public(id.package(), policy, own.is_some(), is_available)
    };
    view.policy().map_or_else(|| leaves(&Policy::default()), leaves)
}

/// Returns whether the name of a file or a version can be part of a key and of a line in the log.
fn is_name(text: &str) -> bool {
    !text.is_empty() && is_line(text, PUBLIC_FILE_NAME_CHARS_MAX)
}

fn recorded<'a>(package: &PublicId, name: &str, view: &'a View) -> Option<&'a PublicFile> {
    view.public(package)?.files.get(name)
}

fn record_files(files: &[UsedFile], view: &View, now_ms: u64) -> Vec<(StreamId, Event)> {
    // A command can name a file twice: first for its use, and then with its object.
    let mut decided: BTreeMap<(&PublicId, &str), FetchedFile> = BTreeMap::new();
    let mut events = Vec::new();
    for used in files {
        let (package, name) = (&used.package, used.file.name.as_str());
        if !(is_name(name) && is_name(&used.file.version) && is_public(package, view)) {
            continue;
        }
        let earlier = decided.get(&(package, name)).cloned();
        let known = earlier.or_else(|| recorded(package, name, view).map(PublicFile::fetched));
        let file = recordable(&used.file, now_ms);
        let event = match known {
            None => PublicEvent::PublicFileUsed { file: file.clone() },
            Some(known) if gives_object(&known, &file) && has_new_date(package, &known) => {
                PublicEvent::PublicFileStored { file: file.clone() }
            }
            Some(known) if gives_object(&known, &file) => {
                // The version stays in use, even if the upstream now lists the file with another one.
                let file = FetchedFile { version: known.version, ..file.clone() };
                PublicEvent::PublicFileStored { file }
            }
            Some(_) => continue,
        };
        events.push(event.in_stream(package));
        decided.insert((package, name), file);
    }
    events
}

/// Leaves out what no event may contain. The sweep may already have counted an old object as one without a name.
fn recordable(file: &FetchedFile, now_ms: u64) -> FetchedFile {
    let license = Some(&file.license).filter(|it| is_line(it, LICENSE_CHARS_MAX));
    FetchedFile {
        license: license.cloned().unwrap_or_default(),
        object: file.object.filter(|object| object.is_recent(now_ms)),
        ..file.clone()
    }
}

/// Several nodes can fetch a file at the same time. The first object stays, and the sweep deletes the others.
fn gives_object(known: &FetchedFile, file: &FetchedFile) -> bool {
    known.checksum == file.checksum && known.object.is_none() && file.object.is_some()
}

/// The version of a plain file is its date, which changes with the content that an administrator has accepted.
fn has_new_date(package: &PublicId, known: &FetchedFile) -> bool {
    package.format().facts().mirrors_paths && known.bytes == 0
}

fn record_removals(
    package: &PublicId,
    removed: &BTreeSet<String>,
    restored: &BTreeSet<String>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    if !is_public(package, view) {
        return forbidden(format!(
            "cannot record versions of `{package}`: its name is private here"
        ));
    }
    let known = view.public(package);
    let is_removed = |version: &str| known.is_some_and(|it| it.removed.contains(version));
    let gone = removed.difference(restored).filter(|it| is_name(it) && !is_removed(it));
    let back = restored.iter().filter(|it| is_removed(it));
    let events = gone
        .cloned()
        .map(|version| PublicEvent::PublicVersionRemoved { version })
        .chain(back.cloned().map(|version| PublicEvent::PublicVersionRestored { version }))
        .take(PUBLIC_REMOVALS_PER_COMMAND_MAX);
    Ok(events.map(|event| event.in_stream(package)).collect())
}

fn accept(
    package: &PublicId,
    name: &str,
    checksum: Checksum,
    view: &View,
) -> Decision<(StreamId, Event)> {
    let Some(known) = recorded(package, name, view) else {
        return missing(format!(
            "the file `{}` of `{package}` is not recorded here; check the spelling",
            shown(name)
        ));
    };
    if known.checksum == checksum {
        return Ok(Vec::new());
    }
    let file = name.to_owned();
    Ok(vec![PublicEvent::PublicFileAccepted { file, checksum }.in_stream(package)])
}

fn clean(unused: &UnusedFile, view: &View) -> Option<(StreamId, Event)> {
    let known = recorded(&unused.package, &unused.name, view)?;
    let file = FetchedFile { object: None, ..known.fetched() };
    (known.object == Some(unused.object))
        .then(|| PublicEvent::PublicFileStored { file }.in_stream(&unused.package))
}

fn report(reported: &ReportedVersion, view: &View) -> Option<(StreamId, Event)> {
    let (known, version) = (view.public(&reported.package)?, &reported.version);
    let mut advisories = reported.advisories.iter();
    let is_news = known.used_versions().contains(version.as_str())
        && advisories.any(|id| !known.has_report(version, id));
    let event = PublicEvent::PublicVersionReported {
        version: version.clone(),
        advisories: reported.advisories.clone(),
        rule: reported.rule.clone(),
    };
    is_news.then(|| event.in_stream(&reported.package))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::event::Actor;
    use crate::limits::UPLOAD_LASTS_MS;
    use crate::test_registry::{NOW_MS, Registry};
    use crate::{AccessCommand, Command, NameOwner, ObjectId, PackageEvent, Pattern, Role};

    const FILE: &str = "1.0.0.tgz";

    fn id(name: &str) -> PublicId {
        PublicId::parse_stored(&format!("npm/npm:{name}")).unwrap()
    }

    fn object(number: u8) -> ObjectId {
        let mut bytes = [number; 16];
        bytes[..6].copy_from_slice(&NOW_MS.to_be_bytes()[2..]);
        ObjectId(bytes)
    }

    fn used(name: &str, content: &str, number: Option<u8>) -> UsedFile {
        let file = FetchedFile {
            name: FILE.to_owned(),
            version: "1.0.0".to_owned(),
            checksum: Checksum::of(content.as_bytes()),
            bytes: content.len() as u64,
            license: "MIT".to_owned(),
            object: number.map(object),
        };
        UsedFile { package: id(name), file }
    }

    fn record<const N: usize>(registry: &mut Registry, files: [UsedFile; N]) -> String {
        registry.ask_itself(PublicCommand::RecordPublicFiles(files.into()))
    }

    fn removals(name: &str, removed: &[&str], restored: &[&str]) -> PublicCommand {
        let set = |versions: &[&str]| versions.iter().map(ToString::to_string).collect();
        PublicCommand::RecordPublicRemovals {
            package: id(name),
            removed: set(removed),
            restored: set(restored),
        }
    }

    fn accepting(name: &str, content: &str) -> PublicCommand {
        PublicCommand::AcceptPublicFile {
            package: id(name),
            file: FILE.to_owned(),
            checksum: Checksum::of(content.as_bytes()),
        }
    }

    fn cleaning(number: u8) -> PublicCommand {
        let (package, name) = (id("pad"), FILE.to_owned());
        PublicCommand::CleanPublicFiles(vec![UnusedFile { package, name, object: object(number) }])
    }

    #[test]
    fn a_file_keeps_its_first_content_and_its_first_object() {
        let mut registry = Registry::with(&[]);
        let numbers = [None, Some(1), Some(2)];
        assert_snapshot!(record(&mut registry, numbers.map(|it| used("pad", "a", it))), @r"
        public:npm/npm:pad PublicFileUsed 1.0.0.tgz without an object
        public:npm/npm:pad PublicFileStored 1.0.0.tgz in object 1
        ");
        let again = [used("pad", "a", None), used("pad", "a", Some(3)), used("pad", "b", Some(4))];
        assert_snapshot!(record(&mut registry, again), @"nothing to do");
    }

    #[test]
    fn a_cleaned_file_stays_in_use_and_gets_only_the_same_content() {
        let mut registry = Registry::with(&[]);
        record(&mut registry, [used("pad", "a", Some(1))]);
        registry.now_ms += 1;
        assert_snapshot!(registry.ask_itself(cleaning(1)), @"public:npm/npm:pad PublicFileStored 1.0.0.tgz without an object");
        assert_snapshot!(record(&mut registry, [used("pad", "b", Some(2))]), @"nothing to do");
        assert_snapshot!(record(&mut registry, [used("pad", "a", Some(3))]), @"public:npm/npm:pad PublicFileStored 1.0.0.tgz in object 3");
        assert_snapshot!(registry.ask_itself(cleaning(1)), @"nothing to do");
        let package = registry.view.public(&id("pad")).unwrap();
        assert_eq!(package.used_versions(), ["1.0.0"].into());
        let file = &package.files[FILE];
        assert_eq!((file.first_used_ms, file.changed_ms), (NOW_MS, NOW_MS + 1));
    }

    #[test]
    fn a_plain_file_gets_a_new_date_only_with_accepted_content() {
        let mut registry = Registry::with(&[("root", Role::Admin)]);
        let claim = AccessCommand::ClaimNamespace {
            patterns: vec![Pattern::parse("file:*").unwrap()],
            owner: NameOwner::Company,
        };
        assert!(registry.ask("root", claim).contains("NamespaceClaimed"));
        let package = PublicId::parse_stored("debian/file:pool/a.deb").unwrap();
        let date_after = |registry: &mut Registry, content, number, date: &str| {
            let mut fetched = used("pad", content, number);
            (fetched.package, fetched.file.version) = (package.clone(), date.to_owned());
            record(registry, [fetched]);
            registry.view.public(&package).unwrap().files[FILE].version.clone()
        };
        assert_eq!(date_after(&mut registry, "a", None, "1.0"), "1.0");
        assert_eq!(date_after(&mut registry, "a", Some(1), "2.0"), "1.0");

        let accept = PublicCommand::AcceptPublicFile {
            package: package.clone(),
            file: FILE.to_owned(),
            checksum: Checksum::of(b"b"),
        };
        registry.ask("root", accept);
        assert_eq!(date_after(&mut registry, "b", Some(2), "3.0"), "3.0");
    }

    #[test]
    fn the_use_of_a_plain_file_reads_only_valid_streams() {
        let package = PublicId::parse_stored("debian/file:pool/a.deb").unwrap();
        let stream = StreamId::Public(package.clone());
        let file = used("pad", "a", None).file;
        let command =
            Command::from(PublicCommand::RecordPublicFiles(vec![UsedFile { package, file }]));
        let reads = command.reads(&Actor::default());
        assert!(reads.contains(&stream));
        for read in reads {
            assert_eq!(StreamId::parse(&read.to_string()), Ok(read));
        }
    }

    #[test]
    fn an_object_that_the_sweep_may_delete_gets_no_name() {
        let mut registry = Registry::with(&[]);
        registry.now_ms += UPLOAD_LASTS_MS + 1;
        let late = || [used("pad", "a", Some(1))];
        assert_snapshot!(record(&mut registry, late()), @"public:npm/npm:pad PublicFileUsed 1.0.0.tgz without an object");
        assert_snapshot!(record(&mut registry, late()), @"nothing to do");
    }

    #[test]
    fn private_and_invalid_names_are_left_out() {
        let mut registry = Registry::with(&[("root", Role::Admin)]);
        let patterns = vec![Pattern::parse("npm:@acme/*").unwrap()];
        registry.ask("root", AccessCommand::ClaimNamespace { patterns, owner: NameOwner::Company });
        registry.happened(
            PackageEvent::PackageCreated.in_stream(id("own").package()),
            Actor::default(),
        );
        let mut invalid = used("pad", "a", None);
        invalid.file.name.push('\0');
        let [claimed, own, spelled, public] =
            ["@acme/ui", "own", "OWN", "pad"].map(|name| used(name, "a", None));
        assert_snapshot!(record(&mut registry, [claimed, own, spelled, invalid, public]), @"public:npm/npm:pad PublicFileUsed 1.0.0.tgz without an object");
        assert_snapshot!(registry.ask_itself(removals("own", &["1.0.0"], &[])), @"Forbidden: cannot record versions of `npm/own`: its name is private here");
    }

    #[test]
    fn only_changes_of_removals_are_recorded() {
        let mut registry = Registry::with(&[]);
        assert_snapshot!(registry.ask_itself(removals("pad", &["1"], &["2"])), @r#"public:npm/npm:pad PublicVersionRemoved { version: "1" }"#);
        assert_snapshot!(registry.ask_itself(removals("pad", &["1"], &[])), @"nothing to do");
        assert_snapshot!(registry.ask_itself(removals("pad", &[], &["1"])), @r#"public:npm/npm:pad PublicVersionRestored { version: "1" }"#);
        assert!(registry.view.public(&id("pad")).unwrap().removed.is_empty());
    }

    #[test]
    fn each_advisory_of_a_version_in_use_is_recorded_once() {
        let mut registry = Registry::with(&[]);
        record(&mut registry, [used("pad", "a", None)]);
        let mut is_recorded = |version: &str, advisories: &[&str]| {
            let reported = ReportedVersion {
                package: id("pad"),
                version: version.to_owned(),
                advisories: advisories.iter().map(ToString::to_string).collect(),
                rule: None,
            };
            let events = registry.ask_itself(PublicCommand::RecordPublicReports(vec![reported]));
            events.contains("PublicVersionReported")
        };
        assert!(!is_recorded("2.0.0", &["MAL-1"]));
        assert!(is_recorded("1.0.0", &["MAL-1"]));
        assert!(!is_recorded("1.0.0", &["MAL-1"]));
        assert!(is_recorded("1.0.0", &["GHSA-1", "MAL-1"]));
        // A new leader can have an older list.
        assert!(!is_recorded("1.0.0", &["MAL-1"]));
    }

    #[test]
    fn only_administrators_accept_other_content() {
        let mut registry = Registry::with(&[("root", Role::Admin), ("alice", Role::Publisher)]);
        record(&mut registry, [used("pad", "a", Some(1))]);
        assert!(registry.ask("alice", accepting("pad", "b")).starts_with("Forbidden"));
        assert!(registry.ask_itself(accepting("pad", "b")).starts_with("Unauthenticated"));
        assert_snapshot!(registry.ask("root", accepting("other", "b")), @"Missing: the file `1.0.0.tgz` of `npm/other` is not recorded here; check the spelling");
        assert_snapshot!(registry.ask("root", accepting("pad", "b")), @"public:npm/npm:pad PublicFileAccepted 1.0.0.tgz");
        assert_snapshot!(registry.ask("root", accepting("pad", "b")), @"nothing to do");
        let both = [used("pad", "a", Some(2)), used("pad", "b", Some(3))];
        assert_snapshot!(record(&mut registry, both), @"public:npm/npm:pad PublicFileStored 1.0.0.tgz in object 3");
    }

    #[test]
    fn each_file_of_a_python_version_is_recorded() {
        let package = PublicId::parse_stored("pypi/pypi:torch").unwrap();
        let files = ["any".to_owned(), "manylinux_2_17.".repeat(14)].map(|platform| {
            let file = FetchedFile {
                name: format!("torch-1!2.0+cpu-py3-none-{platform}.whl"),
                version: "1!2.0+cpu".to_owned(),
                ..used("pad", &platform, None).file
            };
            let package = package.clone();
            UsedFile { package, file }
        });
        let command = Command::from(PublicCommand::RecordPublicFiles(files.into()));
        let mut registry = Registry::with(&[]);
        registry.ask_itself(command);
        let recorded = registry.view.public(&package).unwrap();
        assert_eq!(recorded.files.len(), 2);
        assert_eq!(recorded.used_versions(), ["1!2.0+cpu"].into());
    }

    #[test]
    fn files_of_maven_go_ruby_and_images_are_recorded() {
        let digest = format!("sha512:{}", "a".repeat(128));
        let commit = "v0.0.0-20260101000000-abcdef123456";
        for (stored, version, name) in [
            ("maven/maven:org.example:Kit", "1.0", format!("1.0/Kit-1.0-{}.jar", "a".repeat(243))),
            ("go/go:example.net/Kit", commit, format!("{commit}.zip")),
            ("gems/gem:Kit", "1.0-java", "Kit-1.0-java.gem".to_owned()),
            ("hub/image:library/kit", digest.as_str(), digest.clone()),
        ] {
            let (package, version) = (PublicId::parse_stored(stored).unwrap(), version.to_owned());
            let file = FetchedFile { name, version, ..used("pad", "a", None).file };
            let command =
                Command::from(PublicCommand::RecordPublicFiles(vec![UsedFile { package, file }]));
            assert!(Registry::with(&[]).ask_itself(command).contains("PublicFileUsed"), "{stored}");
        }
    }

    #[test]
    fn only_the_cluster_records() {
        let mut registry = Registry::with(&[("root", Role::Admin)]);
        let files = PublicCommand::RecordPublicFiles(vec![used("pad", "a", None)]);
        for command in [files, removals("pad", &["1"], &[]), cleaning(1)].map(Command::from) {
            assert!(registry.ask("root", command).starts_with("Forbidden"));
        }
    }
}
