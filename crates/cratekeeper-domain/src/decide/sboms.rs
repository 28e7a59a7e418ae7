//! Stores the lists of contents of releases, and records failures of the worker.

use std::collections::BTreeSet;

use super::objects::must_be_new;
use super::ownership::existing;
use super::{Caller, Decision};
use crate::access::Scope;
use crate::audit::SbomOrigin;
use crate::command::{SbomChange, SbomCommand};
use crate::event::{Event, SbomEvent};
use crate::image::ContentDigest;
use crate::krate::Version;
use crate::limits::{REASON_CHARS_MAX, RELEASES_PER_COMMAND_MAX};
use crate::name::{PackageId, StreamId};
use crate::rejection::{Rejection, invalid, missing, shown};
use crate::state::View;

pub(super) fn decide(
    command: &SbomCommand,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    let id = &command.package;
    let origin = match command.change {
        SbomChange::Store { origin, .. } => origin,
        SbomChange::Fail { .. } => SbomOrigin::Worker,
    };
    must_be_allowed(origin, id, caller, view)?;
    if !(1..=RELEASES_PER_COMMAND_MAX).contains(&command.releases.len()) {
        return invalid(format!(
            "invalid number of releases: {}, expected 1 to {RELEASES_PER_COMMAND_MAX}",
            command.releases.len()
        ));
    }

    let mut events = Vec::new();
    for release in BTreeSet::from_iter(command.releases.iter().cloned()) {
        if !is_available(id, &release, view) {
            return missing(format!(
                "{} has no release `{}`; check which ones exist",
                id.in_words(),
                shown(&release)
            ));
        }
        let known = view.sboms.get(&release).and_then(|it| it.of(origin));
        match (&command.change, known) {
            (SbomChange::Store { list, .. }, Some(old)) if old.list.checksum == list.checksum => {}
            (&SbomChange::Store { list, .. }, _) => {
                must_be_new(Some(list.object), caller.now_ms)?;
                events.push(SbomEvent::Stored { release, origin, list });
            }
            (SbomChange::Fail { .. }, Some(_)) => {}
            (SbomChange::Fail { reason }, None) => {
                let reason = one_line(reason);
                events.push(SbomEvent::Failed { release, reason });
            }
        }
    }
    Ok(events.into_iter().map(|it| it.in_stream(id)).collect())
}

fn must_be_allowed(
    origin: SbomOrigin,
    id: &PackageId,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    match origin {
        SbomOrigin::Worker => {
            caller.may(Scope::Sbom, id)?;
            caller.may(Scope::Read, id)?;
            if id.image().is_none() {
                return invalid("the worker lists only images; use `cratekeeper sbom upload`");
            }
            existing(id, caller, view).map(drop)
        }
        SbomOrigin::Publisher => {
            caller.may(Scope::PublishUpdate, id)?;
            let (published, ownership) = existing(id, caller, view)?;
            caller.must_own(&published, ownership)?;
            caller.must_be_a_job(&published, ownership)
        }
    }
}

/// Accepts only the spelling that was published. A list under another one would outlast the removal of its release.
fn is_available(id: &PackageId, release: &str, view: &View) -> bool {
    if let StreamId::Crate(name) = id.stream() {
        let find = |it: Version| view.krate(&name)?.versions.get(&it.without_build());
        let known = Version::parse(release).ok().and_then(find);
        return known.is_some_and(|it| it.removal.is_none() && it.version.to_string() == release);
    }
    if id.image().is_some() {
        let digest = ContentDigest::parse(release);
        return digest
            .is_ok_and(|it| it.to_string() == release && view.image.releases.contains_key(&it));
    }
    let package = view.package(id);
    package.is_some_and(|it| it.available(release).is_some())
}

/// The reason can quote the image. A refusal would leave audits waiting for the worker.
fn one_line(reason: &str) -> String {
    let chars = reason.trim().chars().take(REASON_CHARS_MAX);
    chars.map(|c| if c.is_control() { ' ' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{NOW_MS, Registry, krate, login, publish, token, version};
    use crate::{
        AccessEvent, AccountCommand, AccountEvent, Actor, Checksum, Command, CrateCommand,
        ImageChange, ImageEvent, ImageManifest, ImageName, IssueToken, ManifestType, ObjectId,
        OwnershipEvent, PackageEvent, Pattern, Role, SbomObject, TokenHash,
    };

    const API: &str = "image:shop/api";

    fn digest(number: u8) -> ContentDigest {
        ContentDigest::Sha256([number; 32])
    }

    fn image() -> ImageName {
        ImageName::parse("shop/api").unwrap()
    }

    fn push(registry: &mut Registry, number: u8) {
        let manifest = Box::new(ImageManifest {
            digest: digest(number),
            bytes: 1,
            object: ObjectId([number; 16]),
            media_type: ManifestType::OciManifest,
            artifact_type: None,
            subject: None,
            parts: BTreeSet::new(),
            index_blobs: BTreeSet::new(),
        });
        let pushed = ImageEvent::ManifestPushed { manifest };
        registry.happened(pushed.in_stream(&image()), Actor::default());
    }

    /// alice owns the crate `Foo`. The image has two manifests.
    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.ask("alice", publish("Foo", "1.0.0+linux", "a"));
        registry.account("worker", Role::Publisher);
        for (owner, name, held) in [
            ("worker", "worker's token", [Scope::Read, Scope::Sbom]),
            ("alice", "ci", [Scope::Read, Scope::PublishUpdate]),
        ] {
            registry.token(owner, name, |token| {
                if let AccountEvent::TokenIssued { scopes, .. } = token {
                    *scopes = held.into();
                }
            });
        }
        let created = PackageEvent::PackageCreated.in_stream(&image().id());
        registry.happened(created, Actor::default());
        push(&mut registry, 1);
        push(&mut registry, 2);
        registry
    }

    fn store(origin: SbomOrigin, content: u8) -> SbomChange {
        let mut object = [content; 16];
        object[..6].copy_from_slice(&NOW_MS.to_be_bytes()[2..]);
        let list = SbomObject {
            object: ObjectId(object),
            checksum: Checksum([content; 32]),
            bytes: 1,
            packages: 1,
        };
        SbomChange::Store { origin, list }
    }

    fn of_image(numbers: &[u8], change: SbomChange) -> SbomCommand {
        SbomCommand {
            package: PackageId::parse(API).unwrap(),
            releases: numbers.iter().map(|it| digest(*it).to_string()).collect(),
            change,
        }
    }

    fn of_crate(release: &str, origin: SbomOrigin) -> SbomCommand {
        SbomCommand {
            package: krate("Foo").id(),
            releases: vec![release.to_owned()],
            change: store(origin, 1),
        }
    }

    #[test]
    fn whoever_may_publish_a_release_stores_its_list() {
        let mut registry = registry();
        let list = |release| of_crate(release, SbomOrigin::Publisher);
        for other in ["bob", "worker"] {
            assert!(registry.ask(other, list("1.0.0+linux")).starts_with("Forbidden"));
        }
        assert_snapshot!(registry.ask("alice", list("1.0.0")), @"Missing: the crate `Foo` has no release `1.0.0`; check which ones exist");
        assert_snapshot!(registry.ask("alice", list("1.0.0+linux")), @"sbom:foo Stored 1.0.0+linux publisher");
        assert_snapshot!(registry.ask("alice", list("1.0.0+linux")), @"nothing to do");

        let removal = CrateCommand::RemoveVersion {
            krate: krate("foo"),
            version: version("1.0.0"),
            reason: String::new(),
        };
        registry.ask("root", removal);
        assert!(registry.ask("alice", list("1.0.0+linux")).starts_with("Missing"));
        let only_jobs = OwnershipEvent::OnlyJobsPublish { on: true };
        registry.happened(only_jobs.in_stream(&krate("foo").id()), Actor::default());
        assert!(registry.ask("alice", list("1.0.0+linux")).contains("only pipelines"));
    }

    #[test]
    fn the_worker_lists_only_images_that_it_can_read() {
        let mut registry = registry();
        let list = |numbers: &[u8]| of_image(numbers, store(SbomOrigin::Worker, 1));
        assert!(registry.ask_with("alice", "ci", list(&[1])).contains("the scope `sbom`"));
        assert_snapshot!(registry.ask("worker", of_crate("1.0.0+linux", SbomOrigin::Worker)), @"Invalid: the worker lists only images; use `cratekeeper sbom upload`");
        assert_snapshot!(registry.ask("worker", list(&[])), @"Invalid: invalid number of releases: 0, expected 1 to 500");
        assert!(registry.ask("worker", list(&[1, 3])).starts_with("Missing"));
        assert_snapshot!(registry.ask("worker", list(&[1, 1])), @"sbom:image:shop/api Stored sha256:0101 worker");
        assert_snapshot!(registry.ask("worker", list(&[1, 2])), @"sbom:image:shop/api Stored sha256:0202 worker");

        let limit = AccessEvent::ReadingLimited {
            crates: Pattern::parse(API).unwrap(),
            readers: vec![login("alice").into()],
        };
        registry.happened(limit.in_stream(), Actor::default());
        assert_snapshot!(registry.ask("worker", list(&[1])), @"Missing: there is no image `shop/api` in this registry; check the spelling");
    }

    #[test]
    fn only_a_list_of_the_worker_prevents_its_failure() {
        let mut registry = registry();
        let fail = || of_image(&[1], SbomChange::Fail { reason: "too\nlarge".to_owned() });
        assert_snapshot!(registry.ask("root", of_image(&[1], store(SbomOrigin::Publisher, 1))), @"sbom:image:shop/api Stored sha256:0101 publisher");
        assert_snapshot!(registry.ask("worker", fail()), @"sbom:image:shop/api Failed sha256:0101 too large");
        assert_snapshot!(registry.ask("worker", of_image(&[1], store(SbomOrigin::Worker, 1))), @"sbom:image:shop/api Stored sha256:0101 worker");
        assert_snapshot!(registry.ask("worker", fail()), @"nothing to do");
    }

    #[test]
    fn a_digest_that_is_pushed_again_needs_a_new_object() {
        let mut registry = registry();
        let list = || Command::from(of_image(&[1], store(SbomOrigin::Worker, 1)));
        let mut repeated = list();
        repeated.put_in_object(Checksum([1; 32]), ObjectId::UNSTORED);
        registry.ask("worker", list());
        assert_snapshot!(registry.ask("worker", repeated.clone()), @"nothing to do");

        let removal = ImageChange::RemoveManifest { digest: digest(1) };
        assert!(registry.ask("root", removal.of(image())).contains("ManifestRemoved"));
        push(&mut registry, 1);
        assert!(registry.ask("worker", repeated).starts_with("Outdated"));
        assert!(registry.ask("worker", list()).contains("Stored"));
    }

    #[test]
    fn only_administrators_grant_the_scope() {
        let mut registry = registry();
        let issue = Command::from(AccountCommand::IssueToken(IssueToken {
            login: login("worker"),
            token: token("new"),
            name: "new".to_owned(),
            hash: TokenHash([7; 32]),
            scopes: vec![Scope::Sbom],
            crates: vec![Pattern::parse("image:*").unwrap()],
            expires_at_ms: None,
        }));
        assert_snapshot!(registry.ask("worker", issue.clone()), @"Forbidden: only administrators can grant the scope `sbom`; ask one of them");
        assert!(registry.ask("root", issue).contains("TokenIssued"));
    }
}
