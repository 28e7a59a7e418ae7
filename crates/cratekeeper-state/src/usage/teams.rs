//! Which owning teams a package can count for. That depends on who has added them, and on what this account was at that time. So these rows
//! follow members, groups and administrators themselves.

use bytes::Bytes;
use cratekeeper_domain::{AccessEvent, AccountEvent, Login, Owner, OwnershipEvent, Role, TeamName};
use cratekeeper_wire::pb::state::{UsageAccountRow, UsageRow};
use prost::Message;

use super::ledger::row_at;
use crate::error::StorageError;
use crate::families::{Family, named};
use crate::staged::StagedWrites;

pub(super) fn follow_owners(
    staged: &mut StagedWrites<'_>,
    package: &[u8],
    event: &OwnershipEvent,
    author: &str,
) -> Result<(), StorageError> {
    let Some(mut row) = staged.get_message::<UsageRow>(Family::Meta, package)? else {
        return Ok(());
    };

    match event {
        OwnershipEvent::OwnerAdded { owner } => {
            row.owners.push(owner.to_string());
            if let Owner::Team(team) = owner
                && speaks_for(staged, author, team)?
            {
                row.teams.push(team.to_string());
            }
        }
        OwnershipEvent::OwnerRemoved { owner } => {
            let removed = owner.to_string();
            row.owners.retain(|known| *known != removed);
            if let Owner::Team(team) = owner {
                row.teams.retain(|known| known != team.as_str());
            }
        }
        OwnershipEvent::OnlyJobsPublish { .. } => return Ok(()),
    }
    staged.put(Family::Meta, package, row.encode_to_vec());
    Ok(())
}

/// Returns whether the account is a member of the team, or an administrator.
fn speaks_for(
    staged: &StagedWrites<'_>,
    login: &str,
    team: &TeamName,
) -> Result<bool, StorageError> {
    let account: UsageAccountRow = row_at(staged, &account_key(login))?;
    let is_member = staged.get(Family::Meta, &member_key(team, login))?.is_some();

    let joined = staged.get(Family::Meta, &groups_key(team))?;
    let mut groups = joined.iter().flat_map(|it| it.split(|byte| *byte == 0));
    let is_in_group = groups.any(|group| account.groups.iter().any(|it| it.as_bytes() == group));

    Ok(account.is_administrator || account.is_administrator_by_group || is_member || is_in_group)
}

/// Like the fold of an account.
pub(super) fn follow_account(
    staged: &mut StagedWrites<'_>,
    login: &Login,
    event: &AccountEvent,
) -> Result<(), StorageError> {
    let key = account_key(login.as_str());
    let mut row: UsageAccountRow = row_at(staged, &key)?;

    match event {
        AccountEvent::AccountCreated { role, .. } | AccountEvent::RoleChanged { role } => {
            row.is_administrator = *role == Role::Admin;
        }
        AccountEvent::GroupsSeen { groups, role } => {
            row.groups.clone_from(groups);
            row.is_administrator_by_group = *role == Some(Role::Admin);
        }
        AccountEvent::IdentityLinked { identity } => {
            if !row.identity.is_empty() && row.identity[..] != identity.0 {
                (row.groups, row.is_administrator_by_group) = (Vec::new(), false);
            }
            row.identity = Bytes::copy_from_slice(&identity.0);
        }
        AccountEvent::AccountDisabled
        | AccountEvent::AccountEnabled
        | AccountEvent::TokenIssued { .. }
        | AccountEvent::TokenRevoked { .. }
        | AccountEvent::SessionsEnded => return Ok(()),
    }
    staged.put(Family::Meta, &key, row.encode_to_vec());
    Ok(())
}

/// The rows of a removed team can stay, because its name is never used again.
pub(super) fn follow_access(staged: &mut StagedWrites<'_>, event: &AccessEvent) {
    match event {
        AccessEvent::MemberAdded { team, login } => {
            staged.put(Family::Meta, &member_key(team, login.as_str()), Vec::new());
        }
        AccessEvent::MemberRemoved { team, login } => {
            staged.delete(Family::Meta, &member_key(team, login.as_str()));
        }
        AccessEvent::TeamGroupsSet { team, groups } => {
            let joined = groups.join("\0").into_bytes();
            staged.put(Family::Meta, &groups_key(team), joined);
        }
        _ => {}
    }
}

fn account_key(login: &str) -> Vec<u8> {
    named("usage-account", login)
}

fn member_key(team: &TeamName, login: &str) -> Vec<u8> {
    named("usage-member", format_args!("{team}\0{login}"))
}

fn groups_key(team: &TeamName) -> Vec<u8> {
    named("usage-groups", team.as_str())
}
