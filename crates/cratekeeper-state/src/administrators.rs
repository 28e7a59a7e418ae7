//! The rows that name every account that has ever been an administrator, so that no one folds all accounts to find them.

use cratekeeper_domain::{AccountEvent, Event, Login, Role, StreamId};

use super::backfill::BackfilledProjection;
use super::database::Database;
use super::error::StorageError;
use super::families::{Family, META_ADMINISTRATORS, administrator};
use super::origin::Origin;
use super::staged::StagedWrites;
use super::values::stored;

pub(super) const ROWS: BackfilledProjection =
    BackfilledProjection { name: "administrators", cursor: META_ADMINISTRATORS, project };

fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    _: &Origin<'_>,
) -> Result<(), StorageError> {
    if let (StreamId::Account(login), Event::Account(change)) = (stream, event)
        && given_role(change) == Some(Role::Admin)
    {
        staged.put(Family::Meta, &administrator(login.as_str()), Vec::new());
    }
    Ok(())
}

fn given_role(event: &AccountEvent) -> Option<Role> {
    match event {
        AccountEvent::AccountCreated { role, .. } | AccountEvent::RoleChanged { role } => {
            Some(*role)
        }
        AccountEvent::GroupsSeen { role, .. } => *role,
        AccountEvent::AccountDisabled
        | AccountEvent::AccountEnabled
        | AccountEvent::TokenIssued { .. }
        | AccountEvent::TokenRevoked { .. }
        | AccountEvent::IdentityLinked { .. }
        | AccountEvent::SessionsEnded => None,
    }
}

/// Returns the logins in order. `None` if rows are missing.
pub fn logins(database: &Database) -> Result<Option<Vec<Login>>, StorageError> {
    if !ROWS.is_complete(database)? {
        return Ok(None);
    }

    let all = administrator("");
    let mut logins = Vec::new();
    for item in database.scan(Family::Meta, &all, &all)? {
        let (key, _) = item?;
        let text = String::from_utf8_lossy(&key[all.len()..]);
        logins.push(stored(Login::parse(&text))?);
    }
    Ok(Some(logins))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Actor, NEWEST_LEVEL};

    use super::*;
    use crate::test_events::store_events;

    fn store(database: &Database, name: &str, event: AccountEvent) {
        let stream = StreamId::Account(Login::parse(name).unwrap());
        let events = vec![(stream, Event::Account(event))];
        store_events(database, events, Actor::default(), 1, NEWEST_LEVEL);
    }

    fn named(database: &Database) -> Option<String> {
        let found = logins(database).unwrap()?;
        Some(Vec::from_iter(found.iter().map(Login::as_str)).join(" "))
    }

    #[test]
    fn every_way_to_the_role_counts_also_in_the_events_of_an_older_release() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(&directory.path().join("state")).unwrap();
        let created = |name: &str, role| AccountEvent::AccountCreated {
            login: Login::parse(name).unwrap(),
            name: None,
            role,
        };
        store(&database, "root", created("root", Role::Admin));
        for name in ["alice", "bob", "carol"] {
            store(&database, name, created(name, Role::Publisher));
        }
        let role = Role::Admin;
        store(&database, "carol", AccountEvent::RoleChanged { role });
        assert_eq!(named(&database).unwrap(), "carol root");

        let mut staged = StagedWrites::new(&database);
        for key in [META_ADMINISTRATORS, &administrator("carol")] {
            staged.delete(Family::Meta, key);
        }
        staged.write().unwrap();
        let seen = AccountEvent::GroupsSeen { groups: Vec::new(), role: Some(role) };
        store(&database, "alice", seen);
        assert_eq!(named(&database), None);

        while ROWS.catch_up(&database).unwrap() {}
        assert_eq!(named(&database).unwrap(), "alice carol root");
    }
}
