//! Administrators create teams, choose their groups, and add members.

use std::collections::BTreeSet;

use super::accounts::must_be_usable;
use super::{Caller, Decision};
use crate::event::AccessEvent;
use crate::limits::{GROUP_CHARS_MAX, TEAM_GROUPS_MAX, TEAM_MEMBERS_MAX, TEAMS_MAX, is_line};
use crate::name::{Login, TeamName};
use crate::rejection::{Rejection, conflict, invalid, missing, shown};
use crate::state::{Access, Team, View};

/// Creates the team unless it exists, and replaces its groups.
pub(super) fn set(
    name: &TeamName,
    groups: &[String],
    caller: &Caller<'_>,
) -> Decision<AccessEvent> {
    caller.may_administer()?;
    validate_groups(groups)?;
    let access = caller.access;
    let mut events = Vec::new();
    let known = access.teams.get(name);
    if known.is_none() {
        if access.removed_teams.contains(name) {
            return conflict(format!(
                "the team `{name}` was removed, and its name cannot be used again, because crates may still name it; choose another one"
            ));
        }
        if access.teams.len() >= TEAMS_MAX {
            return invalid(format!("there are already {TEAMS_MAX} teams; remove some first"));
        }
        events.push(AccessEvent::TeamCreated { team: name.clone() });
    }
    let groups: BTreeSet<&String> = groups.iter().collect();
    let before: BTreeSet<&String> =
        known.map(|team| team.groups.iter().collect()).unwrap_or_default();
    if groups != before {
        events.push(AccessEvent::TeamGroupsSet {
            team: name.clone(),
            groups: groups.into_iter().cloned().collect(),
        });
    }
    Ok(events)
}

fn validate_groups(groups: &[String]) -> Result<(), Rejection> {
    if groups.len() > TEAM_GROUPS_MAX {
        return invalid(format!("too many groups: {}, maximum {TEAM_GROUPS_MAX}", groups.len()));
    }
    let fits = |group: &&String| !group.is_empty() && is_line(group, GROUP_CHARS_MAX);
    match groups.iter().find(|group| !fits(group)) {
        Some(odd) => invalid(format!(
            "invalid group `{}`: expected a single line of 1 to {GROUP_CHARS_MAX} characters",
            shown(odd),
        )),
        None => Ok(()),
    }
}

pub(super) fn remove(name: &TeamName, caller: &Caller<'_>) -> Decision<AccessEvent> {
    caller.may_administer()?;
    if caller.access.removed_teams.contains(name) {
        return Ok(Vec::new());
    }
    existing(name, caller.access)?;
    Ok(vec![AccessEvent::TeamRemoved { team: name.clone() }])
}

pub(super) fn add_member(
    name: &TeamName,
    login: &Login,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<AccessEvent> {
    caller.may_administer()?;
    let members = &existing(name, caller.access)?.members;
    if members.contains_key(login) {
        return Ok(Vec::new());
    }
    if members.len() >= TEAM_MEMBERS_MAX {
        return invalid(format!(
            "the team `{name}` already has {TEAM_MEMBERS_MAX} members; give it a group of the sign-in provider instead"
        ));
    }
    must_be_usable(login, caller, view)?;
    Ok(vec![AccessEvent::MemberAdded { team: name.clone(), login: login.clone() }])
}

pub(super) fn remove_member(
    name: &TeamName,
    login: &Login,
    caller: &Caller<'_>,
) -> Decision<AccessEvent> {
    caller.may_administer()?;
    if existing(name, caller.access)?.members.contains_key(login) {
        return Ok(vec![AccessEvent::MemberRemoved { team: name.clone(), login: login.clone() }]);
    }
    invalid(format!(
        "no administrator has added `{login}` to the team `{name}`; members from groups leave the team when they leave the group"
    ))
}

pub(super) fn set_quota(
    name: &TeamName,
    bytes: Option<u64>,
    caller: &Caller<'_>,
) -> Decision<AccessEvent> {
    caller.may_administer()?;
    if existing(name, caller.access)?.quota_bytes == bytes {
        return Ok(Vec::new());
    }
    if bytes == Some(0) {
        return invalid(format!(
            "invalid quota: expected more than 0 bytes. To remove the quota, run `cratekeeper team quota {name} none`"
        ));
    }
    let team = name.clone();
    Ok(vec![AccessEvent::QuotaSet { team, bytes }])
}

pub(super) fn existing<'a>(name: &TeamName, access: &'a Access) -> Result<&'a Team, Rejection> {
    match access.teams.get(name) {
        Some(team) => Ok(team),
        None => missing(format!("there is no team `{name}`; an administrator can create it")),
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::test_registry::{Registry, krate, login, publish, team};
    use crate::{AccessCommand, Owner, OwnershipCommand};

    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        registry.ask("alice", publish("foo", "1.0.0", "a"));
        registry.ask("root", set("platform", &["rust-dev"]));
        registry
    }

    fn set(name: &str, groups: &[&str]) -> AccessCommand {
        AccessCommand::SetTeam {
            team: team(name),
            groups: groups.iter().map(|&group| group.to_owned()).collect(),
        }
    }

    fn member(name: &str) -> (AccessCommand, AccessCommand) {
        let (team, login) = (team("platform"), login(name));
        let add = AccessCommand::AddMember { team: team.clone(), login: login.clone() };
        (add, AccessCommand::RemoveMember { team, login })
    }

    #[test]
    fn administrators_change_teams() {
        let mut registry = registry();
        assert_snapshot!(registry.ask("alice", set("mine", &[])), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", set("platform", &["rust-dev"])), @"nothing to do");
        assert_snapshot!(registry.ask("root", set("platform", &["b", "a"])), @r#"access TeamGroupsSet { team: TeamName("platform"), groups: ["a", "b"] }"#);
        assert_snapshot!(registry.ask("root", set("platform", &[""])), @"Invalid: invalid group ``: expected a single line of 1 to 256 characters");
        let (add, remove) = member("bob");
        assert_snapshot!(registry.ask("root", add.clone()), @r#"access MemberAdded { team: TeamName("platform"), login: Login("bob") }"#);
        assert_snapshot!(registry.ask("root", add), @"nothing to do");
        assert_snapshot!(registry.ask("root", remove.clone()), @r#"access MemberRemoved { team: TeamName("platform"), login: Login("bob") }"#);
        assert_snapshot!(registry.ask("root", remove), @"Invalid: no administrator has added `bob` to the team `platform`; members from groups leave the team when they leave the group");
        assert_snapshot!(registry.ask("root", member("eve").0), @"Missing: there is no account `eve`; an administrator can create it");
    }

    #[test]
    fn the_name_of_a_removed_team_is_never_free_again() {
        let mut registry = registry();
        let remove = AccessCommand::RemoveTeam { team: team("platform") };
        assert_snapshot!(registry.ask("root", remove.clone()), @r#"access TeamRemoved { team: TeamName("platform") }"#);
        assert_snapshot!(registry.ask("root", remove), @"nothing to do");
        assert_snapshot!(registry.ask("root", set("platform", &[])), @"Conflict: the team `platform` was removed, and its name cannot be used again, because crates may still name it; choose another one");
    }

    #[test]
    fn members_have_all_rights_of_an_owner() {
        let mut registry = registry();
        let owner = |name: &str| vec![Owner::parse(name).unwrap()];
        let add = |name: &str| OwnershipCommand::AddOwners(owner(name)).of_crate(&krate("foo"));
        assert_snapshot!(registry.ask("alice", add("team:missing")), @"Missing: there is no team `missing`; an administrator can create it");
        assert_snapshot!(registry.ask("alice", add("team:platform")), @r#"crate:foo OwnerAdded { owner: Team(TeamName("platform")) }"#);
        assert_snapshot!(registry.ask("bob", publish("foo", "1.1.0", "b")), @"Forbidden: the crate `foo` is owned by alice and team:platform; ask one of them or an administrator to run `cargo owner --registry crates --add bob foo`");
        let (join, leave) = member("bob");
        registry.ask("root", join);
        assert_snapshot!(registry.ask("bob", publish("foo", "1.1.0", "b")), @"crate:foo VersionPublished 1.1.0");
        let remove = OwnershipCommand::RemoveOwners(owner("alice")).of_crate(&krate("foo"));
        assert_snapshot!(registry.ask("bob", remove), @r#"crate:foo OwnerRemoved { owner: Account(Login("alice")) }"#);
        registry.ask("root", leave);
        assert_snapshot!(registry.ask("bob", publish("foo", "1.2.0", "c")), @"Forbidden: the crate `foo` is owned by team:platform; ask one of them or an administrator to run `cargo owner --registry crates --add bob foo`");
    }
}
