//! Decisions while permissions change, leaders change or there is no majority. The history must follow the rules. It contains every
//! acknowledged change exactly once, and no refused change.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cratekeeper_tests::lab::{self, Cut};
use cratekeeper_tests::{
    Client, Cluster, Package, Setup, Workload, assert_nothing_lost, wait_for_within,
    wait_until_within,
};
use futures::FutureExt;
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{Detector, Stage, agree};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "tokens revoked under load",
        scenario: |stage| revoked_under_load(stage).boxed_local(),
        mutations: &[
            ("position-check-skipped", "revoked"),
            ("caller-not-in-the-read-set", "revoked"),
            ("conflict-told-as-success", "acknowledged"),
        ],
    },
    Detector {
        name: "a leader that ends before it replies",
        scenario: |stage| ends_before_the_reply(stage).boxed_local(),
        mutations: &[("unknown-told-as-refused", "complaint")],
    },
    Detector {
        name: "a yank undone before it is answered",
        scenario: |stage| undone_before_the_reply(stage).boxed_local(),
        mutations: &[("request-done-twice", "yanked again")],
    },
    Detector {
        name: "a leader that does not know it was deposed",
        scenario: |stage| stale_leader(stage).boxed_local(),
        mutations: &[
            ("settled-without-read-index", "acknowledged before"),
            ("read-index-without-a-majority", "acknowledged before"),
        ],
    },
    Detector {
        name: "a publish while the leader has no majority",
        scenario: |stage| no_majority(stage).boxed_local(),
        mutations: &[("forward-without-a-deadline", "kept waiting")],
    },
    Detector {
        name: "many clients of one follower",
        scenario: |stage| many_at_a_follower(stage).boxed_local(),
        mutations: &[("answers-in-order-of-requests", "does not show")],
    },
];

const ROUNDS: usize = 8;
const CLIENTS: usize = 4;

/// The responses to one client, by name and version.
#[derive(Default)]
struct Responses {
    acknowledged: Vec<(String, String)>,
    refused: Vec<(String, String)>,
}

async fn revoked_under_load(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(1)).await;
    let admin = cluster.admin();
    // The delay is long enough for another change between a decision and its append, in every round.
    cluster.nodes[0].hold_up("decided=sleep(10)").await;
    admin.create_account("busy", "publisher").await;
    let scopes = json!({"name": "load", "scopes": ["publish-new", "publish-update"]});
    let mut responses = Responses::default();
    for round in 0..ROUNDS {
        let (id, token) = admin.create_token("busy", &scopes).await;
        let clients = (0..CLIENTS).map(|number| {
            let name = format!("round-{round}-{number}");
            tokio::spawn(publish_until_refused(admin.with_token(&token), name))
        });
        let clients: Vec<_> = clients.collect();
        // The account changes in the meantime, so that some decisions are based on outdated state.
        for _ in 0..5 {
            admin.create_token("busy", &scopes).await;
        }
        let path = format!("/api/v1/tokens/{id}");
        admin.delete(&path).await.expect_status(200);
        for client in clients {
            let one = client.await.expect("a client ends without a complaint");
            responses.acknowledged.extend(one.acknowledged);
            responses.refused.extend(one.refused);
        }
    }
    let history = agree(&mut cluster).await;
    check(&history, &responses);
}

async fn publish_until_refused(client: Client, name: String) -> Responses {
    let mut responses = Responses::default();
    for minor in 0..500 {
        let version = format!("1.{minor}.0");
        let package = Package::new(&name, &version);
        let answer = client.publish(&package).await;
        let publish = (name.clone(), version);
        match answer.status {
            200 => responses.acknowledged.push(publish),
            401 => {
                responses.refused.push(publish);
                return responses;
            }
            503 => {}
            status => panic!("{status}: {}", answer.text()),
        }
    }
    panic!("a revoked token can still publish");
}

/// Replays the history. No revoked token may have made a change, and the clients must have received correct responses.
fn check(history: &[Value], responses: &Responses) {
    let mut revoked = BTreeSet::new();
    let mut published: BTreeMap<(String, String), usize> = BTreeMap::new();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for event in history {
        let token = text(&event["actor"]["token"]);
        assert!(
            token.is_empty() || !revoked.contains(&token),
            "with a token that was revoked before: {event}"
        );
        match event["type"].as_str() {
            Some("token_revoked") => {
                revoked.insert(text(&event["content"]["token"]));
            }
            Some("version_published") => {
                let name = text(&event["stream"]).replace("crate:", "").replace('_', "-");
                let version = text(&event["content"]["version"]);
                *published.entry((name, version)).or_default() += 1;
            }
            _ => {}
        }
    }
    for publish in &responses.acknowledged {
        let times = published.get(publish).copied().unwrap_or(0);
        assert_eq!(times, 1, "{publish:?} was acknowledged, and is there so often");
    }
    for publish in &responses.refused {
        assert!(!published.contains_key(publish), "{publish:?} was refused");
    }
}

async fn ends_before_the_reply(stage: Stage) {
    let mut cluster = stage.start(Setup::nodes(3).balanced()).await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 4);
    workload.progress(10).await;
    let leader = cluster.leader().await;
    cluster.nodes[leader].abort_at("forward-before-reply").await;
    wait_until_within("it replies", Duration::from_secs(60), async || {
        cluster.nodes[leader].exited().is_some()
    })
    .await;
    cluster.nodes[leader].kill();
    cluster.nodes[leader].disarm().await;
    cluster.nodes[leader].start_and_wait().await;
    workload.progress(20).await;
    let acknowledged = workload.finish().await;
    agree(&mut cluster).await;
    assert_nothing_lost(&cluster, &acknowledged).await;
}

/// The leader executes a forwarded request, but transfers leadership before it replies. The follower has to retry.
async fn undone_before_the_reply(stage: Stage) {
    let cluster = stage.start(Setup::nodes(3)).await;
    let leader = cluster.leader().await;
    let asked = cluster.admin_at((leader + 1) % 3);
    let undoing = cluster.admin_at(leader);
    undoing.publish(&Package::new("wavering", "1.0.0")).await.expect_ok("a publish");
    cluster.nodes[leader].hold_up("forward-before-reply=1*sleep(3000)").await;
    let yanked = async || undoing.index_lines("wavering").await[0]["yanked"] == json!(true);
    let yank = asked.delete("/api/v1/crates/wavering/1.0.0/yank");
    let undo = async {
        wait_until_within("the yank", Duration::from_secs(10), async || yanked().await).await;
        let path = "/api/v1/crates/wavering/1.0.0/unyank";
        undoing.send(Method::PUT, path, None).await.expect_ok("its undoing");
        cluster.transfer_leader((leader + 2) % 3).await;
    };
    let (answer, ()) = tokio::join!(yank, undo);
    answer.expect_ok("the yank, asked for again by the node");
    assert!(!yanked().await, "what was undone is yanked again");
}

/// Publishes of the same crate take turns on the leader, so those of other crates are answered earlier.
async fn many_at_a_follower(stage: Stage) {
    let cluster = stage.start(Setup::nodes(3)).await;
    let leader = cluster.leader().await;
    let client = cluster.admin_at((leader + 1) % 3);
    let publish = async |name: String, version: String| {
        client.publish(&Package::new(&name, &version)).await.expect_ok("a publish");
    };
    publish("shared".to_owned(), "1.0.0".to_owned()).await;
    for round in 1..=ROUNDS {
        let shared = (0..ROUNDS).map(async |nth| {
            let version = format!("{round}.{nth}.1");
            publish("shared".to_owned(), version.clone()).await;
            let lines = client.index_lines("shared").await;
            let is_there = lines.iter().any(|line| line["vers"] == version.as_str());
            assert!(is_there, "the index does not show shared {version}");
        });
        let others = (0..ROUNDS).map(|nth| publish(format!("other-{nth}"), format!("{round}.0.0")));
        tokio::join!(join_all(shared), join_all(others));
    }
}

/// The leader is cut off from the other nodes, so it does not notice that one of them leads.
async fn stale_leader(stage: Stage) {
    let setup = Setup::nodes(3).in_networks(lab::bridge().expect("faults can be injected"));
    let cluster = stage.start(setup.set("http.publish_deadline_seconds", 5)).await;
    let leader = cluster.leader().await;
    let admin = cluster.admin_at(leader);
    let (owner, other) = (admin.publisher("owner").await, admin.publisher("other").await);
    owner.publish(&Package::new("shared", "1.0.0")).await.expect_ok("the first publish");
    // The node accepts this request before the cut, and executes it afterwards.
    admin.create_account("third", "publisher").await;
    let late = json!({"users": ["third"]}).to_string();
    let mut begun = begin(&cluster, leader, other.token(), late.len()).await;
    let network = |offset: usize| cluster.nodes[(leader + offset) % 3].network();
    let _cut = Cut::between(&[network(0)], &[network(1), network(2)]);
    let next = another_leader(&cluster, leader).await;

    let there = cluster.admin_at(next);
    let path = "/api/v1/crates/shared/owners";
    let body = json!({"users": ["other"]}).to_string();
    let added = there.with_token(owner.token());
    added.send(Method::PUT, path, Some(body.into())).await.expect_ok("another owner");
    let scopes = json!({"name": "fresh", "scopes": ["publish-update"]});
    let (_, fresh) = there.create_token("other", &scopes).await;
    begun.write_all(late.as_bytes()).await.expect("it reads");

    // A barrier waits until the node has caught up with the leader. The node looks up an unknown token after a barrier, but does not
    // check a yank in advance like that.
    let (yanking, publishing) = (admin.with_token(other.token()), admin.with_token(&fresh));
    let package = Package::new("shared", "1.2.0");
    let (yanked, published) = tokio::join!(
        yanking.delete("/api/v1/crates/shared/1.0.0/yank"),
        publishing.publish(&package),
    );
    let mut late = String::new();
    begun.read_to_string(&mut late).await.expect("it answers");
    let late = late.strip_prefix("HTTP/1.1 ").unwrap_or(&late).to_owned();
    let others = [yanked, published].map(|answer| format!("{} {}", answer.status, answer.text()));
    for answer in others.into_iter().chain([late]) {
        assert!(
            answer.starts_with("200 ") || answer.starts_with("503 "),
            "a right that was acknowledged before is denied: {answer}"
        );
    }
}

/// Sends the head of a request that adds an owner of the crate `shared`, and waits until the node asks for its body.
async fn begin(cluster: &Cluster, place: usize, token: &str, body_bytes: usize) -> TcpStream {
    let connection = TcpStream::connect(cluster.nodes[place].http).await;
    let mut connection = connection.expect("it listens");
    let head = format!(
        "PUT /api/v1/crates/shared/owners HTTP/1.1\r\nhost: x\r\nconnection: close\r\nexpect: 100-continue\r\nauthorization: {token}\r\ncontent-type: application/json\r\ncontent-length: {body_bytes}\r\n\r\n"
    );
    let written = connection.write_all(head.as_bytes()).await;
    written.expect("it reads");

    let mut interim = *b"HTTP/1.1 100 Continue\r\n\r\n";
    connection.read_exact(&mut interim).await.expect("it answers");
    assert!(interim.starts_with(b"HTTP/1.1 100"), "{}", interim.escape_ascii());
    connection
}

/// Returns the new leader as reported by the other nodes.
async fn another_leader(cluster: &Cluster, former: usize) -> usize {
    wait_for_within("another leader", Duration::from_secs(60), async || {
        for place in (0..3).filter(|place| *place != former) {
            let metric = cluster.nodes[place].metric("cratekeeper_raft_is_leader");
            if metric.await == Some(1.0) {
                return Some(place);
            }
        }
        None
    })
    .await
}

/// One of three nodes is dead and the log of another one is slow. There is no majority, and clients must get an error in time.
async fn no_majority(stage: Stage) {
    let setup = Setup::nodes(3).set("http.publish_deadline_seconds", 3);
    let mut cluster = stage.start(setup).await;
    let leader = cluster.leader().await;
    let (slow, dead) = ((leader + 1) % 3, (leader + 2) % 3);
    let publisher = cluster.admin_at(slow).publisher("steady").await;
    cluster.nodes[dead].kill();
    cluster.nodes[slow].hold_up("log-before-sync=sleep(20000)").await;
    let package = Package::new("waited-for", "1.0.0");
    let patient = tokio::time::timeout(Duration::from_secs(12), publisher.publish(&package));
    patient.await.expect("a client is kept waiting").expect_status(503);
    cluster.nodes[slow].disarm().await;
    cluster.nodes[dead].start_and_wait().await;
    // The result of the first attempt was unknown, so the client retries.
    publisher.publish(&package).await.expect_ok("the same again");
}
