//! Tests of sessions, of the stream `access` and of reading limits, each with a real node.

use std::time::Duration;

use cratekeeper_domain::{
    AccessCommand, Actor, CanonicalName, Checksum, Command, CrateCommand, CrateName, Credential,
    DependencyKind, IdentityHash, Pattern, Publish, Role, SearchQuery, SessionCommand, SessionId,
    SignIn, TokenHash, Version, VersionFacts, Visibility,
};
use cratekeeper_state::Database;
use tokio::time::Instant;

use crate::clock::now_ms;
use crate::cluster_tests::{Place, administrator, login, until};
use crate::restore_tests::{dependency, facts_of};
use crate::{Cluster, ExecuteError, Request, rebuild};

const TIMEOUT: Duration = Duration::from_secs(30);
const HOUR_MS: u64 = 60 * 60 * 1000;

fn canonical(text: &str) -> CanonicalName {
    CanonicalName::parse(text).expect("a canonical name")
}

pub(crate) async fn execute(
    node: &Cluster,
    actor: &Actor,
    command: impl Into<Command>,
) -> Result<(), ExecuteError> {
    let request = Request::new(actor.clone(), command);
    node.execute(request, Instant::now() + TIMEOUT).await?;
    Ok(())
}

/// Signs a person in, as if that had happened at `begun_ms`. The hash of the session consists of `number`.
pub(crate) async fn sign_in(node: &Cluster, name: &str, number: u8, begun_ms: u64) -> Actor {
    let identity = IdentityHash::of("https://login.example.com", name);
    let session = SessionId::begun_at(begun_ms, [number; 4]);
    let command = SessionCommand::SignIn(SignIn {
        session: session.clone(),
        hash: TokenHash([number; 32]),
        expires_at_ms: now_ms() + HOUR_MS,
        identity,
        login: login(name),
        linked: node.read().linked_account(&identity).expect("reads"),
        groups: None,
        role: Some(Role::Publisher),
    });
    let actor = Actor { login: Some(login(name)), token: None, session: Some(session) };
    execute(node, &actor, command).await.expect("signed in");
    actor
}

pub(crate) async fn publish(
    node: &Cluster,
    actor: &Actor,
    name: &str,
    needs: &[&str],
) -> Result<(), ExecuteError> {
    let needs = needs.iter();
    let dependencies = needs.map(|name| dependency(name, DependencyKind::Normal));
    let publish = Publish {
        facts: VersionFacts {
            dependencies: dependencies.collect(),
            ..facts_of(CrateName::parse(name).expect("a name"))
        },
        checksum: Checksum([1; 32]),
        tarball_bytes: 1,
        imported: None,
    };
    execute(node, actor, CrateCommand::Publish(Box::new(publish))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_are_found_by_hash_and_by_time() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let now = now_ms();
    let first = sign_in(&node, "alice", 1, now - HOUR_MS).await;
    let second = sign_in(&node, "alice", 2, now).await;
    let found = |since_ms| -> Vec<SessionId> {
        let sessions = node.read().sessions(&login("alice"), since_ms).expect("reads");
        sessions.iter().map(|session| session.id.clone()).collect()
    };
    let ids = [&first, &second].map(|actor| actor.session.clone().expect("a session"));
    assert_eq!(found(0), ids);
    assert_eq!(found(now), ids[1..]);
    assert!(node.read().sessions(&login("al"), 0).expect("reads").is_empty());

    let has_ended = || {
        let presented = node.read().token(&TokenHash([1; 32])).expect("reads");
        match presented.expect("the session exists").credential {
            Credential::Session(session) if session.id == ids[0] => session.ended,
            other => panic!("another session or a token: {other:?}"),
        }
    };
    assert!(!has_ended());
    let end = SessionCommand::End { login: login("alice"), session: ids[0].clone() };
    execute(&node, &second, end).await.expect("ended");
    assert!(has_ended());

    publish(&node, &second, "anvil", &[]).await.expect("stored");
    let version = Version::parse("1.0.0").expect("a version");
    let published = node.read().version(&canonical("anvil"), &version).expect("reads");
    let (summary, _) = published.expect("it was just published");
    assert_eq!(summary.published_in, second.session);
    a_rebuild_finds_no_difference(&place, node).await;
}

async fn a_rebuild_finds_no_difference(place: &Place, node: Cluster) {
    node.shutdown().await;
    drop(node);
    let state = place.data_dir(0).join("state/gen-000001");
    until(|| Database::open(&state).is_ok()).await;
    let rebuilt = rebuild(&place.data_dir(0), false, &mut |_, _| ()).expect("folds");
    assert_eq!(rebuilt.differences, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_crates_look_like_missing_ones() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let alice = sign_in(&node, "alice", 1, now_ms()).await;
    let bob = sign_in(&node, "bob", 2, now_ms()).await;
    let published = publish(&node, &alice, "forge", &[]).await;
    published.expect("published");
    let published = publish(&node, &alice, "anvil-x", &["forge"]).await;
    published.expect("published");
    let published = publish(&node, &alice, "bellows", &[]).await;
    published.expect("published");
    let limit = AccessCommand::LimitReading {
        crates: Pattern::parse("anvil-*").expect("a pattern"),
        readers: Vec::new(),
    };
    let limited = execute(&node, &administrator(), limit).await;
    limited.expect("limited");

    // The first crate by name, the first one in a search and the number of all that it finds, and the number of dependents.
    let seen_by = |name: &str| {
        let account = node.read().account(&login(name)).expect("reads");
        let visibility = Visibility::new(node.access(), account);
        let first = node.read().crates(None, 1, &visibility).expect("reads");
        let found = node
            .read()
            .search(&SearchQuery::parse(""), 0, 1, &visibility)
            .expect("reads")
            .expect("search is prepared");
        let dependents = node.read().count_dependents(&canonical("forge"), &visibility);
        (format!("{}, {} of {}", first[0], found.names[0], found.total), dependents.expect("reads"))
    };
    // Hidden crates must not change the order of the others.
    let expected = |seen: &str, dependents| (seen.to_owned(), Some(dependents));
    assert_eq!(seen_by("alice"), expected("anvil-x, forge of 3", 1));
    assert_eq!(seen_by("bob"), expected("bellows, bellows of 2", 0));

    let refusal = async |needed: &str| {
        let refused = publish(&node, &bob, "hammer", &[needed])
            .await
            .expect_err("bob cannot see this dependency");
        refused.to_string().replace(needed, "it")
    };
    assert_eq!(refusal("anvil-x").await, refusal("missing").await);
    let accepted = publish(&node, &alice, "hammer", &["anvil-x"]).await;
    accepted.expect("alice can see it");
}
