//! Stores and removes the documentation of a version.

use super::objects::must_be_new;
use super::versions::{published_crate, published_version};
use super::{Caller, Decision};
use crate::access::Scope;
use crate::event::CrateEvent;
use crate::krate::{StoredDocs, Version};
use crate::name::CrateName;
use crate::state::View;

/// Callers who could publish the next version may document all others. The scope `docs` is for a program that documents every crate.
pub(super) fn store(
    name: &CrateName,
    version: &Version,
    docs: &StoredDocs,
    keep_existing: bool,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<CrateEvent> {
    let package = name.id();
    let documents_all = caller.may(Scope::Docs, &package).is_ok();
    if !documents_all {
        caller.may(Scope::PublishUpdate, &package)?;
    }
    let krate = published_crate(name, caller, view)?;
    if !documents_all {
        caller.must_own(&krate.name.id(), &krate.ownership)?;
        caller.must_be_a_job(&package, &krate.ownership)?;
    }
    let existing = published_version(krate, version)?;
    if existing.docs.as_ref().is_some_and(|it| it.has_same_content(docs)) {
        return Ok(Vec::new());
    }
    if keep_existing && existing.docs.is_some() {
        return Err(StoredDocs::conflict());
    }
    must_be_new(docs.pages.object, caller.now_ms)?;
    Ok(vec![CrateEvent::DocsStored { version: existing.version.clone(), docs: docs.clone() }])
}

pub(super) fn remove(
    name: &CrateName,
    version: &Version,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<CrateEvent> {
    caller.may(Scope::PublishUpdate, &name.id())?;
    let krate = published_crate(name, caller, view)?;
    caller.must_own(&krate.name.id(), &krate.ownership)?;
    let existing = published_version(krate, version)?;
    if existing.docs.is_none() {
        return Ok(Vec::new());
    }
    let version = existing.version.clone();
    Ok(vec![CrateEvent::DocsRemoved { version }])
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{Registry, krate, login, publish, version};
    use crate::{
        AccountEvent, Actor, Checksum, CrateCommand, OwnershipEvent, Role, Scope, StoredArchive,
        StoredDocs,
    };

    fn registry() -> Registry {
        let mut registry = Registry::with(&[("alice", Role::Publisher), ("root", Role::Admin)]);
        for login in ["bob", "worker"] {
            registry.account(login, Role::Publisher);
        }
        let with = |scopes: &[Scope]| {
            let all = scopes.to_vec();
            move |token: &mut AccountEvent| {
                if let AccountEvent::TokenIssued { scopes, .. } = token {
                    *scopes = all;
                }
            }
        };
        let publishes = [Scope::PublishUpdate, Scope::Read];
        registry.token("alice", "ci", with(&publishes));
        registry.token("bob", "bob's token", with(&publishes));
        registry.token("worker", "worker's token", with(&[Scope::Read, Scope::Docs]));
        registry.ask("alice", publish("foo", "1.0.0+linux", "a"));
        registry
    }

    fn store(text: &str, content: &str) -> CrateCommand {
        upload(text, content, false)
    }

    fn upload(text: &str, content: &str, keep_existing: bool) -> CrateCommand {
        let archive =
            StoredArchive { checksum: Checksum::of(content.as_bytes()), bytes: 1, object: None };
        CrateCommand::StoreDocs {
            krate: krate("foo"),
            version: version(text),
            docs: StoredDocs { library: "foo".to_owned(), pages: archive, static_files: None },
            keep_existing,
        }
    }

    fn remove(text: &str) -> CrateCommand {
        CrateCommand::RemoveDocs { krate: krate("foo"), version: version(text) }
    }

    #[test]
    fn those_who_could_publish_the_next_version_document_the_others() {
        let mut registry = registry();
        assert_snapshot!(registry.ask_with("alice", "ci", store("1.0.0", "a")), @"crate:foo DocsStored 1.0.0+linux");
        assert_snapshot!(registry.ask_with("alice", "ci", store("1.0.0", "a")), @"nothing to do");
        assert_snapshot!(registry.ask_with("alice", "ci", store("1.0.0", "b")), @"crate:foo DocsStored 1.0.0+linux");
        assert_snapshot!(registry.ask_with("alice", "ci", store("2.0.0", "a")), @"Missing: the crate `foo` has no version 2.0.0; check which versions exist");
        assert_snapshot!(registry.ask("bob", store("1.0.0", "c")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
        let only_jobs = OwnershipEvent::OnlyJobsPublish { on: true };
        registry.happened(only_jobs.in_stream(&krate("foo").id()), Actor::default());
        let refused = registry.ask_with("alice", "ci", store("1.0.0", "c"));
        assert!(refused.contains("only pipelines can publish it"), "{refused}");
    }

    #[test]
    fn the_scope_docs_is_enough_to_document_every_crate() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("worker", store("1.0.0", "a")), @"crate:foo DocsStored 1.0.0+linux");
        assert_snapshot!(registry.ask("worker", remove("1.0.0")), @"Forbidden: the token `d320c17c0affc279` of `worker` does not have the scope `publish-update`; use one that has it");
        let next = registry.ask("worker", publish("foo", "1.1.0", "b"));
        assert!(next.starts_with("Forbidden"), "{next}");
        // The token of a former administrator has the scope `admin`, which includes all others.
        let role = Role::Publisher;
        let demoted = AccountEvent::RoleChanged { role }.in_stream(&login("root"));
        registry.happened(demoted, Actor::default());
        let refused = registry.ask("root", store("1.0.0", "b"));
        assert!(refused.starts_with("Forbidden"), "{refused}");
    }

    #[test]
    fn an_upload_can_keep_existing_documentation() {
        let mut registry = registry();
        let add = || upload("1.0.0", "a", true);
        assert_snapshot!(registry.ask("worker", add()), @"crate:foo DocsStored 1.0.0+linux");
        assert_snapshot!(registry.ask("worker", add()), @"nothing to do");
        assert_snapshot!(registry.ask("alice", store("1.0.0", "b")), @"crate:foo DocsStored 1.0.0+linux");
        assert_snapshot!(registry.ask("worker", add()), @"Conflict: this version already has documentation; to replace it, omit `keep_existing`");
    }

    #[test]
    fn documentation_disappears_with_its_version() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", remove("1.0.0")), @"nothing to do");
        registry.ask("alice", store("1.0.0", "a"));
        assert_snapshot!(registry.ask("bob", remove("1.0.0")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
        assert_snapshot!(registry.ask("alice", remove("1.0.0")), @r#"crate:foo DocsRemoved { version: Version(Version { major: 1, minor: 0, patch: 0, build: BuildMetadata("linux") }) }"#);
        registry.ask("alice", store("1.0.0", "a"));
        let removal = CrateCommand::RemoveVersion {
            krate: krate("foo"),
            version: version("1.0.0"),
            reason: String::new(),
        };
        registry.ask("root", removal);
        let foo = registry.view.krate(&krate("foo").canonical());
        let mut versions = foo.expect("it exists").versions.values();
        assert!(versions.all(|version| version.docs.is_none()));
        assert_snapshot!(registry.ask("alice", store("1.0.0", "a")), @"Missing: version 1.0.0 of `foo` was removed by an administrator");
    }
}
