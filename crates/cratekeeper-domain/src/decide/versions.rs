//! Yanks and removes versions. Yanking hides a version from new dependency resolutions; an administrator can remove a version permanently.

use super::{Caller, Decision};
use crate::access::Scope;
use crate::event::CrateEvent;
use crate::krate::Version;
use crate::limits::REASON_CHARS_MAX;
use crate::name::CrateName;
use crate::rejection::{Rejection, invalid, missing};
use crate::state::{Krate, PublishedVersion, View};

/// Yanks a version, or undoes that. Only owners can, except that the author of the last change can always retry it.
pub(super) fn set_yanked(
    name: &CrateName,
    version: &Version,
    yanked: bool,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<CrateEvent> {
    caller.may(Scope::Yank, &name.id())?;
    let krate = published_crate(name, caller, view)?;

    let is_retry = published_version(krate, version)
        .is_ok_and(|it| it.yanked == yanked && caller.has_made(it.marked_by.as_ref()));
    if !is_retry {
        caller.must_own(&krate.name.id(), &krate.ownership)?;
    }

    // The event names the version as it was published, even if the request has other build metadata.
    let published = published_version(krate, version)?;
    let version = published.version.clone();
    Ok(match (published.yanked, yanked) {
        (false, true) => vec![CrateEvent::VersionYanked { version }],
        (true, false) => vec![CrateEvent::VersionUnyanked { version }],
        (false, false) | (true, true) => Vec::new(),
    })
}

/// Removes a version permanently. Its number stays taken.
pub(super) fn remove(
    name: &CrateName,
    version: &Version,
    reason: &str,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<CrateEvent> {
    caller.may(Scope::Admin, &name.id())?;
    if reason.chars().count() > REASON_CHARS_MAX {
        return invalid(format!("the reason is too long: maximum {REASON_CHARS_MAX} characters"));
    }

    let krate = published_crate(name, caller, view)?;
    if krate.version(version).is_some_and(|existing| existing.removal.is_some()) {
        return Ok(Vec::new());
    }
    let version = published_version(krate, version)?.version.clone();
    Ok(vec![CrateEvent::VersionRemoved { version, reason: reason.to_owned() }])
}

/// Returns the crate, whichever spelling of its name is used. A crate that a reading limit hides from the caller seems to be missing.
pub(super) fn published_crate<'a>(
    name: &CrateName,
    caller: &Caller<'_>,
    view: &'a View,
) -> Result<&'a Krate, Rejection> {
    match view.krate(&name.canonical()) {
        Some(krate) if !caller.cannot_see(&name.id(), &krate.ownership.owners) => Ok(krate),
        _ => missing(format!("there is no crate `{name}` in this registry; check the spelling")),
    }
}

/// Returns the version, which may be yanked. A removed one counts as missing.
pub(super) fn published_version<'a>(
    krate: &'a Krate,
    version: &Version,
) -> Result<&'a PublishedVersion, Rejection> {
    let name = &krate.name;
    match krate.version(version) {
        None => missing(format!(
            "the crate `{name}` has no version {version}; check which versions exist"
        )),
        Some(existing) if existing.removal.is_some() => {
            missing(format!("version {version} of `{name}` was removed by an administrator"))
        }
        Some(existing) => Ok(existing),
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::CrateCommand;
    use crate::test_registry::{Registry, krate, publish, version};

    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.ask("alice", publish("foo", "1.0.0+linux", "a"));
        registry
    }

    fn yank(text: &str) -> CrateCommand {
        let (krate, version) = (krate("foo"), version(text));
        CrateCommand::Yank { krate, version }
    }

    fn unyank(text: &str) -> CrateCommand {
        let (krate, version) = (krate("foo"), version(text));
        CrateCommand::Unyank { krate, version }
    }

    fn remove(text: &str, reason: &str) -> CrateCommand {
        CrateCommand::RemoveVersion {
            krate: krate("foo"),
            version: version(text),
            reason: reason.to_owned(),
        }
    }

    #[test]
    fn an_owner_yanks_and_unyanks() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", unyank("1.0.0")), @"nothing to do");
        assert_snapshot!(registry.ask("alice", yank("1.0.0")), @r#"crate:foo VersionYanked { version: Version(Version { major: 1, minor: 0, patch: 0, build: BuildMetadata("linux") }) }"#);
        assert_snapshot!(registry.ask("alice", yank("1.0.0+linux")), @"nothing to do");
        assert_snapshot!(registry.ask("root", unyank("1.0.0")), @r#"crate:foo VersionUnyanked { version: Version(Version { major: 1, minor: 0, patch: 0, build: BuildMetadata("linux") }) }"#);
    }

    #[test]
    fn strangers_cannot_yank_or_unyank() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("bob", yank("1.0.0")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
        assert_snapshot!(registry.ask("bob", unyank("1.0.0")), @"Forbidden: the crate `foo` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob foo`");
    }

    #[test]
    fn what_does_not_exist_cannot_be_yanked() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", yank("2.0.0")), @"Missing: the crate `foo` has no version 2.0.0; check which versions exist");
        let (krate, version) = (krate("bar"), version("1.0.0"));
        assert_snapshot!(registry.ask("alice", CrateCommand::Yank { krate, version }), @"Missing: there is no crate `bar` in this registry; check the spelling");
    }

    #[test]
    fn administrators_remove_versions_permanently() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", remove("1.0.0", "mine")), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", remove("2.0.0", "gone")), @"Missing: the crate `foo` has no version 2.0.0; check which versions exist");
        assert_snapshot!(registry.ask("root", remove("1.0.0", &"x".repeat(1_001))), @"Invalid: the reason is too long: maximum 1000 characters");
        assert_snapshot!(registry.ask("root", remove("1.0.0", "a secret in it")), @r#"crate:foo VersionRemoved { version: Version(Version { major: 1, minor: 0, patch: 0, build: BuildMetadata("linux") }), reason: "a secret in it" }"#);
        assert_snapshot!(registry.ask("root", remove("1.0.0", "a secret in it")), @"nothing to do");
        assert_snapshot!(registry.ask("alice", yank("1.0.0")), @"Missing: version 1.0.0 of `foo` was removed by an administrator");
    }
}
