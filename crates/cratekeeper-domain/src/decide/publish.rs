//! Checks whether the caller may publish a version.

use std::collections::BTreeSet;

use super::new_names::{must_be_ours, owners_of_new};
use super::ownership::{each_once, must_be_usable};
use super::{Caller, Decision, Settings, all_in};
use crate::access::Scope;
use crate::command::Publish;
use crate::event::{CrateEvent, Event, OwnershipEvent};
use crate::name::{CrateName, Owner, PackageId, StreamId};
use crate::rejection::{Rejection, conflict, invalid, reject_versions};
use crate::state::{Krate, View};

/// Publishes all versions or none. The rejection has a line for each version that cannot be published.
pub(super) fn publish_all(
    versions: &[Publish],
    caller: &Caller<'_>,
    view: &View,
    settings: &Settings,
) -> Decision<(StreamId, Event)> {
    // Otherwise, every line would contain this.
    caller.authenticate()?;
    let mut view = view.clone();
    // They can depend on each other.
    for name in versions.iter().map(|it| &it.facts.name) {
        let known = view.known_crates.entry(name.canonical());
        known.or_insert_with(|| name.clone());
    }
    let (mut events, mut rejected) = (Vec::new(), Vec::new());
    let mut crates = BTreeSet::new();
    for version in versions {
        let name = &version.facts.name;
        let decided = if crates.insert(name.canonical()) {
            publish(version, caller, &view, settings)
        } else {
            invalid(
                "the request contains another version of this crate; publish one after the other",
            )
        };
        match decided {
            Ok(new) => events.extend(all_in(&name.id(), new)),
            Err(rejection) => {
                rejected.push((format!("{name} {}", version.facts.version), rejection))
            }
        }
    }
    reject_versions(&rejected)?;
    Ok(events)
}

pub(super) fn publish(
    publish: &Publish,
    caller: &Caller<'_>,
    view: &View,
    settings: &Settings,
) -> Decision<Event> {
    let name = &publish.facts.name;
    let imported = publish.imported.as_ref();
    if imported.is_some() {
        caller.may_administer()?;
    }
    let published = CrateEvent::VersionPublished {
        facts: Box::new(publish.facts.clone()),
        checksum: publish.checksum,
        tarball_bytes: publish.tarball_bytes,
        // The clock of the other registry may be ahead.
        published_at_ms: imported.map(|it| it.published_at_ms.min(caller.now_ms)),
    };
    let events = match view.krate(&name.canonical()) {
        None => {
            caller.may(Scope::PublishNew, &name.id())?;
            if imported.is_none() {
                name.refuse_reserved(&[])?;
            }
            let owners = imported.map_or(&[][..], |it| &it.owners);
            let mut owners = first_owners(&name.id(), owners, caller, view)?.into_iter();
            let mut events = vec![CrateEvent::CrateCreated { name: name.clone() }.into()];
            events.extend(owners.next());
            // The first version has the same position in all crates.
            events.push(published.into());
            events.extend(owners);
            events
        }
        Some(krate) => {
            if publish_next(publish, krate, caller, view)? {
                return Ok(Vec::new());
            }
            must_be_ours(&name.id(), view)?;
            vec![published.into()]
        }
    };
    if settings.require_known_dependencies {
        refuse_unknown_dependencies(publish, view)?;
    }
    Ok(events)
}

/// Returns the owners of a new crate: those that an import names, or else those of its namespace, or the caller.
fn first_owners(
    krate: &PackageId,
    named: &[Owner],
    caller: &Caller<'_>,
    view: &View,
) -> Result<Vec<Event>, Rejection> {
    if named.is_empty() {
        let owners = owners_of_new(krate, caller, view)?.into_iter();
        return Ok(owners.map(Event::from).collect());
    }
    must_be_ours(krate, view)?;
    let owners = each_once(named)?.into_iter().map(|owner| {
        must_be_usable(owner, caller, view)?;
        let owner = owner.clone();
        Ok(OwnershipEvent::OwnerAdded { owner }.into())
    });
    owners.collect()
}

/// Returns whether this exact version is already published.
fn publish_next(
    publish: &Publish,
    krate: &Krate,
    caller: &Caller<'_>,
    view: &View,
) -> Result<bool, Rejection> {
    let (name, version) = (&publish.facts.name, &publish.facts.version);
    let package = name.id();
    if caller.cannot_see(&package, &krate.ownership.owners) {
        caller.may(Scope::PublishNew, &package)?;
        // Who could not create the crate does not learn whether it exists.
        owners_of_new(&package, caller, view)?;
        return conflict(format!("the name `{name}` is already taken; choose another one"));
    }
    let existing = krate.versions.get(&version.without_build());
    let same = existing.is_some_and(|existing| {
        existing.checksum == publish.checksum
            && existing.version == *version
            && existing.removal.is_none()
    });
    let update = caller.may(Scope::PublishUpdate, &package);
    if same {
        // A client may repeat the request that created the crate, so a token that may only create crates must pass here.
        update.or_else(|_| caller.may(Scope::PublishNew, &package))?;
    } else {
        update?;
    }
    if krate.name != *name {
        return conflict(format!(
            "the name `{name}` conflicts with the crate `{}`: names that differ only in case, `-` and `_` count as the same; use that spelling or another name",
            krate.name,
        ));
    }
    if same && caller.has_made(existing.and_then(|it| it.published_by.as_ref())) {
        return Ok(true);
    }
    caller.must_own(&package, &krate.ownership)?;
    caller.must_be_a_job(&package, &krate.ownership)?;
    match existing {
        None => Ok(false),
        Some(_) if same => Ok(true),
        Some(existing) if existing.removal.is_some() => conflict(format!(
            "version {} of `{name}` was removed by an administrator and can never be published again; publish another version",
            existing.version,
        )),
        Some(existing) if existing.version != *version => conflict(format!(
            "version {version} of `{name}` differs only in build metadata from the published {}; publish another version",
            existing.version,
        )),
        Some(existing) => conflict(format!(
            "version {version} of `{name}` is already published with different content (SHA-256 {}); published versions cannot change, so publish another version",
            existing.checksum,
        )),
    }
}

fn refuse_unknown_dependencies(publish: &Publish, view: &View) -> Result<(), Rejection> {
    for dependency in &publish.facts.dependencies {
        if !dependency.must_exist_here() {
            continue;
        }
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
