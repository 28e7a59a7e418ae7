//! Administrators limit who can read crates.

use std::collections::BTreeSet;

use super::ownership::must_be_usable;
use super::version_folders::must_not_expose;
use super::{Caller, Decision};
use crate::event::AccessEvent;
use crate::limits::{READERS_MAX, READING_LIMITS_MAX};
use crate::name::{Owner, Pattern};
use crate::rejection::invalid;
use crate::state::{ReadingLimit, View};

/// Replaces the readers of crates that match exactly this pattern. Without any, only owners and administrators can read them.
pub(super) fn limit(
    crates: &Pattern,
    readers: &[Owner],
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccessEvent> {
    caller.may_administer()?;
    crates.must_name_own_packages()?;
    if readers.len() > READERS_MAX {
        return invalid(format!(
            "too many readers: {}, maximum {READERS_MAX}; use a team",
            readers.len()
        ));
    }
    for reader in readers {
        must_be_usable(reader, caller, view)?;
    }
    let limits = &caller.access.limits;
    let known = limits.get(crates);
    if known.is_none() && limits.values().count() >= READING_LIMITS_MAX {
        return invalid(format!(
            "there are already {READING_LIMITS_MAX} read permissions; use prefixes such as `secret-*`"
        ));
    }
    let readers = BTreeSet::from_iter(readers.iter().cloned());
    if known.is_some_and(|known| known.readers == readers) {
        return Ok(Vec::new());
    }
    must_not_expose(ReadingLimit { crates: crates.clone(), readers: readers.clone() }, view)?;
    Ok(vec![AccessEvent::ReadingLimited {
        crates: crates.clone(),
        readers: readers.into_iter().collect(),
    }])
}

pub(super) fn open(crates: &Pattern, caller: &Caller<'_>) -> Decision<AccessEvent> {
    caller.may_administer()?;
    let is_limited = caller.access.limits.get(crates).is_some();
    let opened = is_limited.then(|| AccessEvent::ReadingOpened { crates: crates.clone() });
    Ok(opened.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{Registry, krate, publish, version};
    use crate::{AccessCommand, CrateCommand, Owner, PackageId, Pattern};

    fn limit(crates: &str, readers: &[&str]) -> AccessCommand {
        let readers = readers.iter().map(|reader| Owner::parse(reader).unwrap());
        AccessCommand::LimitReading {
            crates: Pattern::parse(crates).unwrap(),
            readers: readers.collect(),
        }
    }

    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.ask("alice", publish("secret-key", "1.0.0", "a"));
        registry
    }

    #[test]
    fn hidden_crates_seem_to_be_missing() {
        let mut registry = registry();
        let yank = || CrateCommand::Yank { krate: krate("secret-key"), version: version("1.0.0") };
        assert_snapshot!(registry.ask("root", limit("secret-*", &[])), @r#"access ReadingLimited { crates: Pattern("secret-*"), readers: [] }"#);
        assert_snapshot!(registry.ask("root", limit("Secret_*", &[])), @"nothing to do");
        assert_snapshot!(registry.ask("bob", yank()), @"Missing: there is no crate `secret-key` in this registry; check the spelling");
        assert_snapshot!(registry.ask("bob", publish("secret-key", "2.0.0", "b")), @"Conflict: the name `secret-key` is already taken; choose another one");
        // The longest pattern decides.
        registry.ask("root", limit("secret-key", &["bob"]));
        assert_snapshot!(registry.ask("bob", yank()), @"Forbidden: the crate `secret-key` is owned by alice; ask them or an administrator to run `cargo owner --registry crates --add bob secret-key`");
        assert_snapshot!(registry.ask("alice", yank()), @"crate:secret_key VersionYanked { version: Version(Version { major: 1, minor: 0, patch: 0 }) }");
    }

    #[test]
    fn a_limit_of_plain_files_covers_all_spellings_but_no_upstream() {
        let mut registry = registry();
        registry.ask("root", limit("file:Top_secret/*", &[]));
        for id in ["file:Top_secret/a", "file:top-secret/b"] {
            let package = PackageId::parse(id).unwrap();
            assert!(registry.view.access().limit_of(&package).is_some(), "{id}");
        }

        let refused = registry.ask("root", limit("file:/pool/*", &[]));
        assert!(refused.starts_with("Invalid:"), "{refused}");
    }

    #[test]
    fn administrators_set_and_remove_limits() {
        let mut registry = registry();
        let open = AccessCommand::OpenReading { crates: Pattern::parse("secret-*").unwrap() };
        assert_snapshot!(registry.ask("alice", limit("secret-*", &[])), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", limit("secret-*", &["team:crypto"])), @"Missing: there is no team `crypto`; an administrator can create it");
        assert_snapshot!(registry.ask("root", open.clone()), @"nothing to do");
        registry.ask("root", limit("secret-*", &["bob"]));
        assert_snapshot!(registry.ask("root", open), @r#"access ReadingOpened { crates: Pattern("secret-*") }"#);
    }
}
