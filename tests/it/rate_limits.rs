//! Rate limits for each client. There are none by default, and cargo prints a readable message when one is reached.

use cratekeeper_tests::{Client, Cluster, NO_TOKEN, Package, Setup};
use reqwest::Method;

const CRATE: &str = "/index/ac/me/acme";

#[tokio::test(flavor = "multi_thread")]
async fn rate_limits_are_disabled_by_default() {
    let cluster = Setup::nodes(1).start().await;
    let admin = cluster.admin();
    admin.publish(&Package::new("acme", "1.0.0")).await.expect_ok("a publish");
    // More requests than the default burst of any limit.
    for _ in 0..1200 {
        admin.get(CRATE).await.expect_ok("an index file");
    }
    assert!(!metrics(&cluster).await.contains("cratekeeper_rate_limited_requests_total"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_limited_client_learns_when_to_retry() {
    // Clients without a token are limited by their address.
    let cluster = Setup::nodes(1)
        .set("http.rate_limit_per_second", 1)
        .set("http.rate_limit_burst", 60)
        .public()
        .start()
        .await;
    let first = cluster.admin().publisher("first").await;
    let second = cluster.admin().publisher("second").await;

    let refused = exhaust(&first).await;
    assert_eq!(refused.header("retry-after"), Some("10"));
    let detail = refused.detail();
    assert!(detail.contains("this token") && detail.contains("10 seconds"), "{detail}");
    second.get("/index/config.json").await.expect_ok("another token's request");

    uploading(&cluster, &first).await;

    let stranger = cluster.admin().with_token(NO_TOKEN);
    let refused = exhaust(&stranger).await;
    assert!(refused.detail().contains("127.0.0.1"), "{}", refused.detail());
    // Invalid tokens and forged addresses do not get their own bucket.
    let made_up = cluster.admin().with_token("ck_made_up");
    let asks = async || made_up.get("/index/config.json").await.status;
    assert!(is_limited(asks).await, "an invalid token has its own limit");
    let claims = [("x-forwarded-for", "192.0.2.1"), ("forwarded", "for=192.0.2.1")];
    let asks = async || {
        let sent = stranger.try_send(Method::GET, "/index/config.json", None, &claims);
        sent.await.expect("an answer").status
    };
    assert!(is_limited(asks).await, "a forged address has its own limit");

    assert!(cluster.nodes[0].ready().await, "probes are never limited");
    let metrics = metrics(&cluster).await;
    assert!(
        metrics.contains("cratekeeper_rate_limited_requests_total{client=\"token\"}"),
        "{metrics}"
    );
    assert!(
        metrics.contains("cratekeeper_rate_limited_requests_total{client=\"address\"}"),
        "{metrics}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn trusted_proxies_can_identify_their_clients() {
    // Only clients without a token are limited by their address.
    let cluster = Setup::nodes(1)
        .set("http.rate_limit_per_second", 1)
        .set("http.rate_limit_burst", 20)
        .set("http.trusted_proxies", toml::Value::Array(vec!["127.0.0.0/8".into()]))
        .public()
        .start()
        .await;
    let anybody = cluster.admin().with_token(NO_TOKEN);
    let asks = async |address: &str| {
        let headers = [("x-forwarded-for", address)];
        let sent = anybody.try_send(Method::GET, "/index/config.json", None, &headers).await;
        sent.expect("an answer").status
    };
    for _ in 0..60 {
        asks("192.0.2.1").await;
    }
    assert!(is_limited(async || asks("192.0.2.1").await).await);
    assert_eq!(asks("192.0.2.2").await, 200);
    assert!(
        is_limited(async || asks("192.0.2.9, 192.0.2.1").await).await,
        "what the client claims does not count"
    );
    assert!(cluster.nodes[0].said().contains("client=192.0.2.2"));
}

/// Returns whether a request gets 429. The bucket gains a request each second, so one of several may get through.
async fn is_limited(asks: impl AsyncFn() -> u16) -> bool {
    for _ in 0..3 {
        if asks().await == 429 {
            return true;
        }
    }
    false
}

/// The node reads a rejected upload to its end, so that cargo can read the refusal.
async fn uploading(cluster: &Cluster, publisher: &Client) {
    let cargo = cluster.cargo("uploading");
    cargo.keep_token(publisher.token());
    // The bucket may gain a request while cargo packs, so one of several versions may get through.
    for patch in 0..5 {
        let place = cargo.library("large", &format!("1.0.{patch}"), "");
        std::fs::write(place.join("src/noise.bin"), noise(3 << 20)).expect("it is writable");
        let busy = {
            let publisher = publisher.clone();
            tokio::spawn(async move {
                loop {
                    publisher.get("/index/config.json").await;
                }
            })
        };
        let publish = ["publish", "--no-verify", "--registry", "mine"];
        let outcome = cargo.run(&place, &publish).await;
        busy.abort();
        if !outcome.success {
            outcome.says(&["429 Too Many Requests", "this token", "try again in 10 seconds"]);
            return;
        }
    }
    panic!("five uploads were not over the limit");
}

/// A build that reaches the limit waits as long as the node asks it to, and succeeds.
#[tokio::test(flavor = "multi_thread")]
async fn cargo_succeeds_in_spite_of_a_rate_limit() {
    let cluster = Setup::nodes(1)
        .set("http.rate_limit_per_second", 3)
        .set("http.rate_limit_burst", 40)
        .start()
        .await;
    let publisher = cluster.admin().publisher("diligent").await;
    let mut dependencies = String::new();
    for number in 0..30 {
        let name = format!("acme-{number}");
        let answer = publisher.publish(&Package::new(&name, "1.0.0")).await;
        answer.expect_ok("a publish");
        dependencies.push_str(&format!("{name} = {{ version = \"1\", registry = \"mine\" }}\n"));
    }
    let cargo = cluster.cargo("patient");
    let place = cargo.library("patient", "1.0.0", &dependencies);
    cargo.ok(&place, &["fetch"]).await;
    assert!(metrics(&cluster).await.contains("cratekeeper_rate_limited_requests_total"));
}

/// Sends requests until one is refused. Returns the refusal.
async fn exhaust(client: &Client) -> cratekeeper_tests::Answer {
    for _ in 0..200 {
        let answer = client.get("/index/config.json").await;
        if answer.status == 429 {
            return answer;
        }
        answer.expect_ok("below the limit");
    }
    panic!("two hundred requests were not over the limit");
}

async fn metrics(cluster: &Cluster) -> String {
    let ops = Client::new(&format!("http://{}", cluster.nodes[0].ops), NO_TOKEN);
    ops.get("/metrics").await.text()
}

/// Returns bytes that do not compress.
fn noise(length: usize) -> Vec<u8> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut bytes = Vec::with_capacity(length);
    while bytes.len() < length {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        bytes.extend_from_slice(&state.to_le_bytes());
    }
    bytes
}
