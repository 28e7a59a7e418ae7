//! Builds for files of Maven snapshots that arrive under the plain name, such as `kit-1.0-SNAPSHOT.jar`. Maven and Gradle choose a time and a number
//! for each deployment, but sbt and scripts do not. The leader chooses them, because only it knows which file came before, through any node.

use time::OffsetDateTime;
use time::macros::format_description;

use super::Caller;
use crate::event::{PackageEvent, Upload};
use crate::format::UNNAMED_BUILD;
use crate::name::PackageId;
use crate::package::{Mark, PackageFile};
use crate::state::PackageVersion;
use crate::timestamp::Timestamp;

/// After this pause, a file belongs to another deployment.
const PAUSE_MS_MAX: u64 = 10 * 60 * 1000;

/// For this long, a client or a proxy may send the last file again. The rest of the pause is left for the next file.
const RETRY_MS_MAX: u64 = PAUSE_MS_MAX / 2;

/// Returns the events that make a removed snapshot usable again. Its removal only removed the builds that existed. If a rule has removed those, that
/// becomes final, because a restore must not replace the new build.
pub(super) fn restored(
    id: &PackageId,
    version: &str,
    known: Option<&PackageVersion>,
) -> Vec<PackageEvent> {
    let Some(removed) = known.filter(|it| it.mark == Mark::Removed && id.is_snapshot(version))
    else {
        return Vec::new();
    };

    let mut events = Vec::new();
    if removed.retirement.is_some() {
        let version = version.to_owned();
        events.push(PackageEvent::VersionExpired { version });
    }
    events.push(PackageEvent::VersionMarked {
        version: version.to_owned(),
        mark: Mark::Usable,
        message: String::new(),
    });
    events
}

/// Gives the upload a build, and adds that to the names of its files. Files that arrive one after the other get a common build. The next one begins with
/// a file that this build already has, because clients choose the files of one build together. A retry must not begin one: that build would get the POM
/// of the next deployment, and clients would use the JAR of the previous one.
pub(super) fn with_build(
    upload: Upload,
    known: Option<&PackageVersion>,
    caller: &Caller<'_>,
) -> Upload {
    if upload.build != UNNAMED_BUILD {
        return upload;
    }
    let base = upload.version.strip_suffix(UNNAMED_BUILD).unwrap_or(&upload.version);
    let renamed = |file: &PackageFile, build: &str| {
        let version = format!("{base}{build}");
        file.name.replacen(&upload.version, &version, 1)
    };
    let files = known.iter().flat_map(|known| known.files.values());
    let built = files.filter(|file| !file.build.is_empty());
    let newest = built.clone().max_by_key(|file| file.sequence);
    let continued = newest.filter(|newest| {
        let is_within = |ms| caller.now_ms < newest.published_at_ms.saturating_add(ms);
        let has = |file| {
            let name = renamed(file, &newest.build);
            known.is_some_and(|known| known.files.contains_key(&name))
        };
        // A POM often stays the same, so it can also begin the next deployment.
        let is_retry = |file: &PackageFile| {
            is_within(RETRY_MS_MAX)
                && file.checksum == newest.file.checksum
                && renamed(file, &newest.build) == newest.file.name
                && file.name.rsplit('.').next() != Some("pom")
        };
        is_within(PAUSE_MS_MAX)
            && known.is_some_and(|known| known.mark != Mark::Removed)
            && newest.published_by.as_ref() == Some(&caller.account.login)
            && upload.files.iter().all(|file| !has(file) || is_retry(file))
    });
    let build = continued.map_or_else(
        || {
            let numbers = built.filter_map(|file| number(&file.build));
            let number = numbers.max().unwrap_or_default().saturating_add(1);
            format!("{}-{number}", time(caller.now_ms))
        },
        |newest| newest.build.clone(),
    );
    let files =
        upload.files.iter().map(|file| PackageFile { name: renamed(file, &build), ..file.clone() });
    Upload { files: files.collect(), build, ..upload }
}

fn number(build: &str) -> Option<u64> {
    build.rsplit_once('-')?.1.parse().ok()
}

/// Formats a time like `20261222.101500`.
fn time(time_ms: u64) -> String {
    let format = format_description!("[year][month][day].[hour][minute][second]");
    OffsetDateTime::from(Timestamp(time_ms)).format(format).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_registry::Registry;
    use crate::{
        AccountEvent, Checksum, PackageChange, PackageCommand, Pattern, Role, Scope, VersionMark,
    };

    const KIT: &str = "maven:com.acme:kit";

    fn registry() -> Registry {
        let mut registry = Registry::with(&[
            ("alice", Role::Publisher),
            ("ci", Role::Publisher),
            ("root", Role::Admin),
        ]);
        registry.open_namespaces(&["maven:com.acme"]);
        for login in ["alice", "ci"] {
            registry.token(login, &format!("{login}'s all"), |token| {
                if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                    *scopes = vec![Scope::PublishNew, Scope::PublishUpdate];
                    *crates = vec![Pattern::parse("maven:*").unwrap()];
                }
            });
        }
        registry
    }

    fn id() -> PackageId {
        PackageId::parse(KIT).unwrap()
    }

    fn publish(ending: &str, content: &str) -> PackageCommand {
        let file = PackageFile {
            name: format!("kit-1.0-SNAPSHOT{ending}"),
            checksum: Checksum::of(content.as_bytes()),
            bytes: 1,
            hashes: None,
            object: None,
        };
        let upload = Box::new(Upload {
            version: "1.0-SNAPSHOT".to_owned(),
            files: vec![file],
            description: String::new(),
            facts: Vec::new(),
            build: UNNAMED_BUILD.to_owned(),
            imported: [].into(),
        });
        PackageChange::Publish { upload, tag: None }.of(id())
    }

    /// Returns the name of the file, without the time.
    fn send(registry: &mut Registry, login: &str, ending: &str, content: &str) -> String {
        let answer = registry.ask_with(login, &format!("{login}'s all"), publish(ending, content));
        let name = answer.rsplit_once("[kit-1.0-").expect("a file").1;
        let (time, rest) = name.split_once('-').expect("a number");
        assert_eq!(time.len(), "20261222.101500".len(), "{answer}");
        rest.trim_end_matches([']', '\n']).to_owned()
    }

    #[test]
    fn the_files_of_a_deployment_get_a_common_build() {
        let mut registry = registry();
        for build in 1..=3 {
            // A POM often stays the same.
            for (ending, content) in [(".pom", 0), (".jar", build), ("-sources.jar", build)] {
                let name = send(&mut registry, "alice", ending, &content.to_string());
                assert_eq!(name, format!("{build}{ending}"));
            }
        }
        let owners = vec![crate::test_registry::login("ci").into()];
        registry.ask("root", crate::OwnershipCommand::AddOwners(owners).of(id()));
        assert_eq!(send(&mut registry, "ci", "-linux.jar", ""), "4-linux.jar");
        registry.now_ms += PAUSE_MS_MAX;
        assert_eq!(send(&mut registry, "ci", "-macos.jar", ""), "5-macos.jar");
    }

    #[test]
    fn a_removed_snapshot_can_be_deployed_again() {
        let mut registry = registry();
        assert_eq!(send(&mut registry, "alice", ".jar", "secret"), "1.jar");
        let marks = vec![VersionMark {
            version: "1.0-SNAPSHOT".to_owned(),
            mark: Mark::Removed,
            message: "contains a password".to_owned(),
        }];
        registry.ask("root", PackageChange::Mark { marks, seen: None }.of(id()));
        assert_eq!(send(&mut registry, "alice", ".jar", "clean"), "2.jar");
        let known = registry.view.package(&id()).unwrap();
        let known = known.available("1.0-SNAPSHOT").unwrap();
        assert_eq!((known.files.len(), &*known.message), (1, ""));
    }
}
