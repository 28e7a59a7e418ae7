//! Founds the cluster, admits and removes nodes, and raises the feature level.

use super::{Context, Decision};
use crate::access::{Role, Scope, TokenHash};
use crate::command::{InstallationCommand, NewCluster};
use crate::event::{AccessEvent, AccountEvent, Event, InstallationEvent};
use crate::feature_level::{NEWEST_LEVEL, OLDEST_LEVEL};
use crate::limits::INCARNATION_CHARS_MAX;
use crate::name::{Login, StreamId, TokenId};
use crate::rejection::{Rejection, conflict, invalid, missing};
use crate::state::{Account, AdmittedNode, Installation, View};

pub(super) fn decide(
    command: &InstallationCommand,
    context: Context<'_>,
) -> Decision<(StreamId, Event)> {
    match command {
        InstallationCommand::Found(_) | InstallationCommand::RaiseFeatureLevel { .. } => {
            context.only_cluster_can("bootstrap a cluster and raise the feature level")?;
        }
        // The cluster itself also admits nodes that ask to join, and removes those whose volume was replaced.
        InstallationCommand::AdmitNode { .. } | InstallationCommand::RemoveNode { .. }
            if context.is_cluster() => {}
        _ => context.caller()?.may_administer()?,
    }

    let view = context.view;
    match command {
        InstallationCommand::Found(found) => match view.installation() {
            None => Ok(first_events(found)),
            Some(installation)
                if installation.cluster == found.cluster
                    && installation.history == found.history =>
            {
                Ok(Vec::new())
            }
            Some(installation) => conflict(format!(
                "the cluster `{}` already exists here; start with an empty data directory to bootstrap another one",
                installation.cluster,
            )),
        },
        InstallationCommand::AdmitNode { incarnation } => {
            let installation = founded(view)?;
            if !context.is_cluster() && installation.nodes.is_empty() {
                return conflict("the cluster is still being bootstrapped; try again in a moment");
            }
            admit(incarnation, installation)
        }
        InstallationCommand::RaiseFeatureLevel { level } => raise(*level, founded(view)?),
        InstallationCommand::RemoveNode { node } => remove(*node, founded(view)?),
        InstallationCommand::Administer => Ok(Vec::new()),
    }
}

fn founded(view: &View) -> Result<&Installation, Rejection> {
    match view.installation() {
        Some(installation) => Ok(installation),
        None => conflict("the cluster is not bootstrapped yet"),
    }
}

fn first_events(found: &NewCluster) -> Vec<(StreamId, Event)> {
    let founded = InstallationEvent::ClusterFounded {
        cluster: found.cluster.clone(),
        history: found.history.clone(),
    };
    let raised = InstallationEvent::FeatureLevelRaised { level: found.feature_level };
    let created =
        AccountEvent::AccountCreated { login: found.admin.clone(), name: None, role: Role::Admin };
    let issued = AccountEvent::TokenIssued {
        token: found.token.clone(),
        name: "founding".to_owned(),
        hash: found.hash,
        scopes: Scope::OF_ADMINISTRATORS.to_vec(),
        crates: Vec::new(),
        expires_at_ms: None,
    };
    vec![
        founded.in_stream(),
        raised.in_stream(),
        created.in_stream(&found.admin),
        issued.in_stream(&found.admin),
        AccessEvent::NamespacesRequired.in_stream(),
    ]
}

fn raise(level: u32, installation: &Installation) -> Decision<(StreamId, Event)> {
    let now = installation.feature_level;
    if level > NEWEST_LEVEL {
        return conflict(format!(
            "the leader's release does not support feature level {level}, only levels up to {NEWEST_LEVEL}"
        ));
    }
    if level < now {
        return conflict(format!("the feature level is {now} and cannot be lowered to {level}"));
    }
    Ok(if level == now {
        Vec::new()
    } else {
        vec![InstallationEvent::FeatureLevelRaised { level }.in_stream()]
    })
}

/// Returns the events that turn a history restored from a backup into a new history on the volume `incarnation`, and the ID of its first
/// node, which the old history never used. They raise an older feature level to [`OLDEST_LEVEL`]. `restored` is the event `HistoryRestored`.
pub fn continue_restored_history(
    installation: &Installation,
    restored: InstallationEvent,
    incarnation: &str,
) -> (u64, Vec<(StreamId, Event)>) {
    let mut facts = Vec::new();
    if installation.feature_level < OLDEST_LEVEL {
        facts.push(InstallationEvent::FeatureLevelRaised { level: OLDEST_LEVEL });
    }
    facts.push(restored);
    let node = next_node(installation);
    facts.push(InstallationEvent::NodeAdmitted { node, incarnation: incarnation.to_owned() });
    let facts = facts.into_iter().map(InstallationEvent::in_stream);
    (node, facts.collect())
}

/// Returns an ID that was never assigned before.
fn next_node(installation: &Installation) -> u64 {
    let highest = installation.nodes.iter().map(|node| node.node).max();
    highest.unwrap_or(0) + 1
}

/// Issues a new token to an enabled administrator after a restore, for when all other tokens were lost with the old cluster.
pub fn issue_after_restore(
    account: Option<&Account>,
    login: &Login,
    token: TokenId,
    hash: TokenHash,
) -> Result<(StreamId, Event), Rejection> {
    if !account.is_some_and(|account| account.role == Role::Admin && !account.disabled) {
        return missing(format!(
            "`{login}` is not an active administrator in this history; name one that is"
        ));
    }
    let issued = AccountEvent::TokenIssued {
        token,
        name: "restored".to_owned(),
        hash,
        scopes: Scope::OF_ADMINISTRATORS.to_vec(),
        crates: Vec::new(),
        expires_at_ms: None,
    };
    Ok(issued.in_stream(login))
}

fn admit(incarnation: &str, installation: &Installation) -> Decision<(StreamId, Event)> {
    if incarnation.is_empty() || incarnation.len() > INCARNATION_CHARS_MAX {
        return invalid(format!(
            "a node's incarnation must have 1 to {INCARNATION_CHARS_MAX} characters"
        ));
    }
    let same = |node: &AdmittedNode| node.incarnation == incarnation;
    if installation.nodes.iter().any(same) {
        return Ok(Vec::new());
    }
    let admitted = InstallationEvent::NodeAdmitted {
        node: next_node(installation),
        incarnation: incarnation.to_owned(),
    };
    Ok(vec![admitted.in_stream()])
}

fn remove(node: u64, installation: &Installation) -> Decision<(StreamId, Event)> {
    match installation.nodes.iter().find(|it| it.node == node) {
        None => missing(format!(
            "there is no node {node}; `cratekeeper cluster status` lists the members"
        )),
        Some(admitted) if admitted.removed => Ok(Vec::new()),
        Some(_) => Ok(vec![InstallationEvent::NodeRemoved { node }.in_stream()]),
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::continue_restored_history;
    use crate::test_registry::{Registry, login, token};
    use crate::{
        AdmittedNode, Installation, InstallationCommand, InstallationEvent, NewCluster,
        OLDEST_LEVEL, Role, TokenHash,
    };

    fn found(cluster: &str) -> InstallationCommand {
        InstallationCommand::Found(NewCluster {
            cluster: cluster.to_owned(),
            history: "h1".to_owned(),
            admin: login("root"),
            token: token("root's token"),
            hash: TokenHash([1; 32]),
            feature_level: 1,
        })
    }

    fn admit(incarnation: &str) -> InstallationCommand {
        InstallationCommand::AdmitNode { incarnation: incarnation.to_owned() }
    }

    #[test]
    fn a_cluster_is_founded_once() {
        let mut registry = Registry::with(&[]);
        assert_snapshot!(registry.ask_itself(admit("a")), @"Conflict: the cluster is not bootstrapped yet");
        assert_snapshot!(registry.ask_itself(found("one")), @r#"
        installation ClusterFounded { cluster: "one", history: "h1" }
        installation FeatureLevelRaised { level: 1 }
        account:root AccountCreated { login: Login("root"), name: None, role: Admin }
        account:root TokenIssued `founding` [publish-new publish-update yank change-owners read admin] []
        access NamespacesRequired
        "#);
        assert_snapshot!(registry.ask_itself(found("one")), @"nothing to do");
        assert_snapshot!(registry.ask_itself(found("two")), @"Conflict: the cluster `one` already exists here; start with an empty data directory to bootstrap another one");
    }

    #[test]
    fn node_ids_count_up_and_belong_to_one_volume() {
        let mut registry = Registry::with(&[]);
        registry.ask_itself(found("one"));
        assert_snapshot!(registry.ask_itself(admit("a")), @r#"installation NodeAdmitted { node: 1, incarnation: "a" }"#);
        assert_snapshot!(registry.ask_itself(admit("b")), @r#"installation NodeAdmitted { node: 2, incarnation: "b" }"#);
        assert_snapshot!(registry.ask_itself(admit("a")), @"nothing to do");
        assert_snapshot!(registry.ask_itself(admit("")), @"Invalid: a node's incarnation must have 1 to 128 characters");
    }

    #[test]
    fn the_feature_level_only_rises() {
        let mut registry = Registry::with(&[]);
        registry.ask_itself(found("one"));
        let raise = |level| InstallationCommand::RaiseFeatureLevel { level };
        assert_snapshot!(registry.ask_itself(raise(2)), @"installation FeatureLevelRaised { level: 2 }");
        assert_snapshot!(registry.ask_itself(raise(2)), @"nothing to do");
        assert_snapshot!(registry.ask_itself(raise(1)), @"Conflict: the feature level is 2 and cannot be lowered to 1");
        assert_snapshot!(registry.ask_itself(raise(99)), @"Conflict: the leader's release does not support feature level 99, only levels up to 26");
    }

    #[test]
    fn a_restored_history_continues_with_a_new_node_id() {
        let installation = |feature_level| Installation {
            cluster: "one".to_owned(),
            history: "h1".to_owned(),
            nodes: vec![AdmittedNode { node: 3, incarnation: "a".to_owned(), removed: false }],
            feature_level,
        };
        let restored = InstallationEvent::HistoryRestored {
            from_cluster: "one".to_owned(),
            from_history: "h1".to_owned(),
            sequence: 9,
            chain: [7; 32],
            cluster: "two".to_owned(),
            history: "h2".to_owned(),
        };
        let raised = InstallationEvent::FeatureLevelRaised { level: OLDEST_LEVEL };
        let admitted = InstallationEvent::NodeAdmitted { node: 4, incarnation: "b".to_owned() };
        let (node, facts) = continue_restored_history(&installation(1), restored.clone(), "b");
        assert_eq!(node, 4);
        assert_eq!(facts, [raised, restored.clone(), admitted].map(InstallationEvent::in_stream));
        let (_, facts) = continue_restored_history(&installation(OLDEST_LEVEL), restored, "b");
        assert_eq!(facts.len(), 2, "a level never goes back");
    }

    #[test]
    fn clients_cannot_found_clusters_or_raise_the_level() {
        let mut registry = Registry::with(&[("root", Role::Admin)]);
        assert_snapshot!(registry.ask("root", found("mine")), @"Forbidden: `root` cannot do this: only the cluster itself can bootstrap a cluster and raise the feature level");
        let raise = InstallationCommand::RaiseFeatureLevel { level: 2 };
        assert_snapshot!(registry.ask("root", raise), @"Forbidden: `root` cannot do this: only the cluster itself can bootstrap a cluster and raise the feature level");
    }

    #[test]
    fn only_administrators_and_the_cluster_itself_change_members() {
        let mut registry = Registry::with(&[("root", Role::Admin), ("alice", Role::Publisher)]);
        registry.ask_itself(found("one"));
        let remove = |node| InstallationCommand::RemoveNode { node };
        for command in [admit("a"), remove(1), InstallationCommand::Administer] {
            let said = registry.ask("alice", command);
            assert!(said.starts_with("Forbidden: "), "{said}");
        }
        assert_snapshot!(registry.ask("root", admit("b")), @"Conflict: the cluster is still being bootstrapped; try again in a moment");
        registry.ask_itself(admit("a"));
        assert_snapshot!(registry.ask("root", admit("b")), @r#"installation NodeAdmitted { node: 2, incarnation: "b" }"#);
        assert_snapshot!(registry.ask("root", InstallationCommand::Administer), @"nothing to do");
        assert_snapshot!(registry.ask_itself(InstallationCommand::Administer), @"Unauthenticated: this needs an account; log in with a token");
        assert_snapshot!(registry.ask("root", remove(3)), @"Missing: there is no node 3; `cratekeeper cluster status` lists the members");
        assert_snapshot!(registry.ask("root", remove(2)), @"installation NodeRemoved { node: 2 }");
        assert_snapshot!(registry.ask_itself(remove(2)), @"nothing to do");
        // Its ID is never used again.
        assert_snapshot!(registry.ask_itself(admit("c")), @r#"installation NodeAdmitted { node: 3, incarnation: "c" }"#);
    }
}
