//! Decides whether a version of a crate is published. Its tarball is already validated and stored.
//!
//! A published version never changes. Publishing the same bytes again succeeds without an event, so clients can safely retry.

use std::collections::BTreeSet;

use super::new_names::{must_be_ours, owners_of_new};
use super::ownership::{each_once, must_be_usable};
use super::{Caller, Decision, all_in};
use crate::access::Scope;
use crate::command::Publish;
use crate::event::{CrateEvent, Event, OwnershipEvent};
use crate::krate::VersionFacts;
use crate::name::{CrateName, StreamId};
use crate::rejection::{Rejection, conflict, invalid, reject_versions};
use crate::state::{Krate, PublishedVersion, View};

/// Publishes all versions or none. The rejection has a line for each version that cannot be published.
pub(super) fn publish_all(
    requests: &[Publish],
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    // Report an invalid credential once, and not for each version.
    caller.authenticate()?;

    // The versions can depend on each other, so all of their crates count as known.
    let mut view = view.clone();
    for name in requests.iter().map(|request| &request.facts.name) {
        view.known_crates.entry(name.canonical()).or_insert_with(|| name.clone());
    }

    let mut crates = BTreeSet::new();
    let mut events = Vec::new();
    let mut rejections = Vec::new();
    for request in requests {
        let VersionFacts { name, version, .. } = &request.facts;
        let decision = if crates.insert(name.canonical()) {
            publish(request, caller, &view)
        } else {
            invalid(
                "the request contains another version of this crate; publish one after the other",
            )
        };
        match decision {
            Ok(new_events) => events.extend(new_events),
            Err(rejection) => rejections.push((format!("{name} {version}"), rejection)),
        }
    }

    reject_versions(&rejections)?;
    Ok(events)
}

/// Publishes one version, and creates its crate if that is new.
pub(super) fn publish(
    request: &Publish,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    if request.imported.is_some() {
        caller.may_administer()?;
    }

    let name = &request.facts.name;
    let events = match view.krate(&name.canonical()) {
        None => create_crate(request, caller, view)?,
        Some(krate) => add_version(request, krate, caller, view)?,
    };

    // A retry has no events, and succeeds even if this rule was turned on in the meantime.
    if caller.settings.require_known_dependencies && !events.is_empty() {
        must_know_dependencies(&request.facts, view)?;
    }
    Ok(all_in(&name.id(), events))
}

fn create_crate(request: &Publish, caller: &Caller<'_>, view: &View) -> Decision<Event> {
    let name = &request.facts.name;
    caller.may(Scope::PublishNew, &name.id())?;
    if request.imported.is_none() {
        name.refuse_reserved(&[])?;
    }

    // Further owners follow the version, so that the first version has the same position in the streams of all crates.
    let mut owners = first_owners(request, caller, view)?.into_iter().map(Event::from);
    let mut events = vec![CrateEvent::CrateCreated { name: name.clone() }.into()];
    events.extend(owners.next());
    events.push(version_published(request, caller.now_ms));
    events.extend(owners);
    Ok(events)
}

/// Returns the owners of a new crate: those that an import names, or else those of its namespace, or the caller.
fn first_owners(request: &Publish, caller: &Caller<'_>, view: &View) -> Decision<OwnershipEvent> {
    let package = request.facts.name.id();
    let Some(import) = request.imported.as_ref().filter(|import| !import.owners.is_empty()) else {
        return owners_of_new(&package, caller, view);
    };

    must_be_ours(&package, view)?;
    let mut events = Vec::new();
    for owner in each_once(&import.owners)? {
        must_be_usable(owner, caller, view)?;
        events.push(OwnershipEvent::OwnerAdded { owner: owner.clone() });
    }
    Ok(events)
}

/// Adds a version to an existing crate. Permissions are checked first, so that a conflict reveals nothing to strangers.
fn add_version(
    request: &Publish,
    krate: &Krate,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<Event> {
    let name = &request.facts.name;
    let package = name.id();
    if caller.cannot_see(&package, &krate.ownership.owners) {
        // Only a caller who could have created the crate learns that it exists.
        caller.may(Scope::PublishNew, &package)?;
        owners_of_new(&package, caller, view)?;
        return conflict(format!("the name `{name}` is already taken; choose another one"));
    }

    let existing = krate.version(&request.facts.version);
    let identical = existing.filter(|existing| must_be_identical(request, existing).is_ok());
    match caller.may(Scope::PublishUpdate, &package) {
        // A client may repeat the request that created the crate, so a token that may only create crates must pass here.
        Err(_) if identical.is_some() => caller.may(Scope::PublishNew, &package)?,
        permission => permission?,
    }
    if krate.name != *name {
        return conflict(format!(
            "the name `{name}` conflicts with the crate `{}`: names that differ only in case, `-` and `_` count as the same; use that spelling or another name",
            krate.name,
        ));
    }

    let is_retry = identical.is_some_and(|version| caller.has_made(version.published_by.as_ref()));
    if !is_retry {
        caller.must_own(&package, &krate.ownership)?;
        caller.must_be_a_job(&package, &krate.ownership)?;
    }

    if let Some(existing) = existing {
        must_be_identical(request, existing)?;
        return Ok(Vec::new());
    }
    must_be_ours(&package, view)?;
    Ok(vec![version_published(request, caller.now_ms)])
}

/// Rejects a request for an existing version number, unless it would change nothing.
fn must_be_identical(request: &Publish, existing: &PublishedVersion) -> Result<(), Rejection> {
    let VersionFacts { name, version, .. } = &request.facts;
    if existing.removal.is_some() {
        return conflict(format!(
            "version {} of `{name}` was removed by an administrator and can never be published again; publish another version",
            existing.version,
        ));
    }
    if existing.version != *version {
        return conflict(format!(
            "version {version} of `{name}` differs only in build metadata from the published {}; publish another version",
            existing.version,
        ));
    }
    if existing.checksum != request.checksum {
        return conflict(format!(
            "version {version} of `{name}` is already published with different content (SHA-256 {}); published versions cannot change, so publish another version",
            existing.checksum,
        ));
    }
    Ok(())
}

fn version_published(request: &Publish, now_ms: u64) -> Event {
    Event::Crate(CrateEvent::VersionPublished {
        facts: Box::new(request.facts.clone()),
        checksum: request.checksum,
        tarball_bytes: request.tarball_bytes,
        // The clock of the other registry may be ahead.
        published_at_ms: request.imported.as_ref().map(|import| import.published_at_ms.min(now_ms)),
    })
}

/// Rejects a version that no one could build, because this registry lacks one of its dependencies.
fn must_know_dependencies(facts: &VersionFacts, view: &View) -> Result<(), Rejection> {
    for dependency in facts.dependencies.iter().filter(|it| it.must_exist_here()) {
        let name = CrateName::parse(dependency.crate_name())?;
        match view.known_crates.get(&name.canonical()) {
            Some(known) if *known == name => {}
            Some(known) => {
                return invalid(format!(
                    "the dependency `{name}` is spelled `{known}` in this registry; correct it in Cargo.toml"
                ));
            }
            None => {
                return invalid(format!(
                    "the dependency `{name}` is not in this registry; publish it first, or leave out its `registry` if it is on crates.io"
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{
        Registry, dependency, facts, krate, login, publish, publish_facts, version,
    };
    use crate::{
        AccountCommand, AccountEvent, Command, CrateCommand, DependencyKind, ImportedVersion,
        Owner, Pattern, Publish, Role, Scope,
    };

    fn registry() -> Registry {
        Registry::with(&[
            ("alice", Role::Publisher),
            ("bob", Role::Publisher),
            ("root", Role::Admin),
            ("rita", Role::Reader),
        ])
    }

    #[test]
    fn the_first_publisher_becomes_the_owner() {
        assert_snapshot!(registry().ask("alice", publish("Foo-Bar", "1.0.0", "a")), @r#"
        crate:foo_bar CrateCreated { name: CrateName("Foo-Bar") }
        crate:foo_bar OwnerAdded { owner: Account(Login("alice")) }
        crate:foo_bar VersionPublished 1.0.0
        "#);
    }

    #[test]
    fn only_owners_and_administrators_publish_new_versions() {
        let mut registry = registry();
        registry.ask("alice", publish("foo", "1.0.0", "a"));
        assert_snapshot!(registry.ask("alice", publish("foo", "1.1.0", "b")), @"crate:foo VersionPublished 1.1.0");
        assert_snapshot!(registry.ask("bob", publish("foo", "1.2.0", "c")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
        assert_snapshot!(registry.ask("root", publish("foo", "1.2.0", "c")), @"crate:foo VersionPublished 1.2.0");
        assert_snapshot!(registry.ask("rita", publish("foo", "1.3.0", "d")), @"Forbidden: the account `rita` has the role reader, which does not allow `publish-update`; ask an administrator");
    }

    #[test]
    fn administrators_choose_the_owners_of_imported_crates() {
        let mut registry = registry();
        let import_as = |name: &str, version: &str, owners: &[&str]| {
            let mut command = publish(name, version, version);
            if let Command::Crate(CrateCommand::Publish(publish)) = &mut command {
                let owners = owners.iter().map(|owner| Owner::parse(owner).unwrap());
                publish.imported =
                    Some(ImportedVersion { published_at_ms: 1, owners: owners.collect() });
            }
            command
        };
        let import = |version: &str, owners: &[&str]| import_as("foo", version, owners);
        assert_snapshot!(registry.ask("alice", import("1.0.0", &[])), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", import("1.0.0", &["carol"])), @"Missing: there is no account `carol`; an administrator can create it");
        assert_snapshot!(registry.ask("root", import("1.0.0", &["bob"])), @r#"
        crate:foo CrateCreated { name: CrateName("foo") }
        crate:foo OwnerAdded { owner: Account(Login("bob")) }
        crate:foo VersionPublished 1.0.0
        "#);
        assert_snapshot!(registry.ask("root", import("1.1.0", &["alice"])), @"crate:foo VersionPublished 1.1.0");
        // The other registry may have accepted a name that no new crate should have.
        assert_snapshot!(registry.ask("root", import_as("core", "1.0.0", &["bob"])), @r#"
        crate:core CrateCreated { name: CrateName("core") }
        crate:core OwnerAdded { owner: Account(Login("bob")) }
        crate:core VersionPublished 1.0.0
        "#);
    }

    #[test]
    fn a_version_can_be_published_again_only_unchanged() {
        let mut registry = registry();
        registry.ask("alice", publish("foo", "1.0.0", "a"));
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "a")), @"nothing to do");
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "b")), @"Conflict: version 1.0.0 of `foo` is already published with different content (SHA-256 ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb); published versions cannot change, so publish another version");
        assert_snapshot!(registry.ask("bob", publish("foo", "1.0.0", "a")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0+build", "a")), @"Conflict: version 1.0.0+build of `foo` differs only in build metadata from the published 1.0.0; publish another version");
    }

    #[test]
    fn yanked_and_removed_versions_cannot_be_reused() {
        let mut registry = registry();
        registry.ask("alice", publish("foo", "1.0.0", "a"));
        let (krate, version) = (krate("foo"), version("1.0.0"));
        let yank = CrateCommand::Yank { krate: krate.clone(), version: version.clone() };
        registry.ask("alice", yank);
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "a")), @"nothing to do");
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "b")), @"Conflict: version 1.0.0 of `foo` is already published with different content (SHA-256 ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb); published versions cannot change, so publish another version");
        let reason = String::new();
        registry.ask("root", CrateCommand::RemoveVersion { krate, version, reason });
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "a")), @"Conflict: version 1.0.0 of `foo` was removed by an administrator and can never be published again; publish another version");
    }

    #[test]
    fn names_that_differ_only_in_case_or_dashes_conflict() {
        let mut registry = registry();
        registry.ask("alice", publish("foo_bar", "1.0.0", "a"));
        assert_snapshot!(registry.ask("alice", publish("Foo-Bar", "1.1.0", "b")), @"Conflict: the name `Foo-Bar` conflicts with the crate `foo_bar`: names that differ only in case, `-` and `_` count as the same; use that spelling or another name");
    }

    #[test]
    fn reserved_names_are_refused() {
        assert_snapshot!(registry().ask("root", publish("std", "1.0.0", "a")), @"Invalid: the crate name `std` is reserved: the Rust toolchain contains a crate with that name; choose another name");
        assert_snapshot!(registry().ask("root", publish("Proc-Macro", "1.0.0", "a")), @"Invalid: the crate name `Proc-Macro` is reserved: the Rust toolchain contains a crate with that name; choose another name");
        assert_snapshot!(registry().ask("root", publish("nul", "1.0.0", "a")), @"Invalid: the crate name `nul` is reserved: Windows uses that name for a device and cannot unpack the crate; choose another name");
    }

    #[test]
    fn scopes_and_crate_patterns_limit_a_token() {
        let mut registry = registry();
        registry.ask("alice", publish("foo", "1.0.0", "a"));
        registry.token("alice", "new", |token| {
            if let AccountEvent::TokenIssued { scopes, .. } = token {
                *scopes = vec![Scope::PublishNew];
            }
        });
        registry.token("alice", "team", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                *scopes = vec![Scope::PublishNew, Scope::PublishUpdate];
                *crates = vec![Pattern::parse("team-*").unwrap()];
            }
        });
        assert_snapshot!(registry.ask_with("alice", "new", publish("foo", "1.1.0", "b")), @"Forbidden: the token `11507a0e2f5e69d5` of `alice` does not have the scope `publish-update`; use one that has it");
        assert_snapshot!(registry.ask_with("alice", "new", publish("foo", "1.0.0", "a")), @"nothing to do");
        assert_snapshot!(registry.ask_with("alice", "team", publish("foo", "1.1.0", "b")), @"Forbidden: the token `ca8b22d0db83a22d` of `alice` is not valid for the crate `foo`; use one whose crate patterns match it");
        assert_snapshot!(registry.ask_with("alice", "team", publish("team_x", "1.0.0", "b")), @r#"
        crate:team_x CrateCreated { name: CrateName("team_x") }
        crate:team_x OwnerAdded { owner: Account(Login("alice")) }
        crate:team_x VersionPublished 1.0.0
        "#);
        assert_snapshot!(registry.ask_with("alice", "no such", publish("foo", "1.1.0", "b")), @"Unauthenticated: `alice` has no token `6ca085ba66502d36`; log in with a valid token");
    }

    #[test]
    fn dependencies_on_this_registry_must_exist_in_that_spelling() {
        let mut registry = registry();
        registry.ask("alice", publish("left-pad", "1.0.0", "a"));
        let on = |name: &str, kind| {
            let mut facts = facts("foo", "1.0.0");
            facts.dependencies.push(dependency(name));
            facts.dependencies[0].kind = kind;
            publish_facts(facts, "b")
        };
        let normal = DependencyKind::Normal;
        assert_snapshot!(registry.ask("alice", on("right-pad", normal)), @"Invalid: the dependency `right-pad` is not in this registry; publish it first, or leave out its `registry` if it is on crates.io");
        assert_snapshot!(registry.ask("alice", on("left_pad", normal)), @"Invalid: the dependency `left_pad` is spelled `left-pad` in this registry; correct it in Cargo.toml");
        assert_snapshot!(registry.ask("alice", on("right-pad", DependencyKind::Dev)), @r#"
        crate:foo CrateCreated { name: CrateName("foo") }
        crate:foo OwnerAdded { owner: Account(Login("alice")) }
        crate:foo VersionPublished 1.0.0
        "#);
        registry.settings.require_known_dependencies = false;
        let mut next = facts("foo", "2.0.0");
        next.dependencies.push(dependency("right-pad"));
        assert_snapshot!(registry.ask("alice", publish_facts(next, "c")), @"crate:foo VersionPublished 2.0.0");
    }

    /// A version 2.0.0 whose tarball contains its name.
    fn version_of(name: &str, dependencies: &[&str]) -> Publish {
        let mut facts = facts(name, "2.0.0");
        facts.dependencies = dependencies.iter().map(|name| dependency(name)).collect();
        match publish_facts(facts, name) {
            Command::Crate(CrateCommand::Publish(publish)) => *publish,
            other => panic!("not a publish: {other:?}"),
        }
    }

    #[test]
    fn crates_that_depend_on_each_other_are_published_in_one_step() {
        let mut registry = registry();
        registry.ask("alice", publish("base", "1.0.0", "a"));
        let app = version_of("app", &["base", "Net-Kit"]);
        let release = || {
            let others = [version_of("Net-Kit", &["base"]), version_of("base", &[])];
            Command::PublishAll([vec![app.clone()], others.into()].concat())
        };
        assert_snapshot!(registry.ask("alice", release()), @r#"
        crate:app CrateCreated { name: CrateName("app") }
        crate:app OwnerAdded { owner: Account(Login("alice")) }
        crate:app VersionPublished 2.0.0
        crate:net_kit CrateCreated { name: CrateName("Net-Kit") }
        crate:net_kit OwnerAdded { owner: Account(Login("alice")) }
        crate:net_kit VersionPublished 2.0.0
        crate:base VersionPublished 2.0.0
        "#);
        assert_snapshot!(registry.ask("alice", release()), @"nothing to do");
        let rest = Command::PublishAll(vec![app, version_of("tool", &["app"])]);
        assert_snapshot!(registry.ask("alice", rest), @r#"
        crate:tool CrateCreated { name: CrateName("tool") }
        crate:tool OwnerAdded { owner: Account(Login("alice")) }
        crate:tool VersionPublished 2.0.0
        "#);
    }

    #[test]
    fn a_joint_publish_names_every_version_that_is_rejected() {
        let mut registry = registry();
        registry.ask("bob", publish("base", "1.0.0", "a"));
        let versions = [
            version_of("app", &["base"]),
            version_of("base", &[]),
            version_of("tool", &["app", "left-pad"]),
            version_of("App", &[]),
        ];
        let release = Command::PublishAll(versions.into());
        assert_snapshot!(registry.ask("alice", release.clone()), @r"
        Forbidden: base 2.0.0: the crate `base` is owned by bob; ask them or an administrator to run `cargo owner --registry crates --add alice base`
        tool 2.0.0: the dependency `left-pad` is not in this registry; publish it first, or leave out its `registry` if it is on crates.io
        App 2.0.0: the request contains another version of this crate; publish one after the other
        ");
        assert_snapshot!(registry.ask_with("alice", "no such", release), @"Unauthenticated: `alice` has no token `6ca085ba66502d36`; log in with a valid token");
        let app = version_of("app", &[]);
        assert_snapshot!(registry.ask("rita", Command::PublishAll(vec![app])), @"Forbidden: app 2.0.0: the account `rita` has the role reader, which does not allow `publish-new`; ask an administrator");
    }

    #[test]
    fn a_disabled_account_cannot_publish() {
        let mut registry = registry();
        registry.ask("root", AccountCommand::DisableAccount { login: login("alice") });
        assert_snapshot!(registry.ask("alice", publish("foo", "1.0.0", "a")), @"Forbidden: the account `alice` is disabled; ask an administrator to enable it");
        assert_snapshot!(registry.ask("eve", publish("foo", "1.0.0", "a")), @"Unauthenticated: there is no account `eve`; log in with another token");
        assert_snapshot!(registry.ask_itself(publish("foo", "1.0.0", "a")), @"Unauthenticated: this needs an account; log in with a token");
    }
}
