//! Tokens leave no trace. The test sends them in every place where a client might put them. Afterward, no file of the cluster, log,
//! metric, event or backup contains them.

use std::collections::BTreeSet;
use std::fs;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_tests::{Client, Package, Setup, figure, files_below, raw_request};
use serde_json::json;

/// The search must find this text. Otherwise the search itself does not work.
const CONTROL: &str = "canary-login";

#[tokio::test(flavor = "multi_thread")]
async fn tokens_never_appear_in_files_logs_or_responses() {
    let setup = Setup::nodes(3).set("log.level", "debug,openraft=info");
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let owner = admin.publisher(CONTROL).await;
    let canaries = [owner.token().to_owned(), cluster.admin_token.clone()];
    traffic(&cluster.nodes[0].http.to_string(), &admin, &owner).await;
    for node in 0..3 {
        let taken = cluster.admin_at(node);
        taken.post("/api/v1/cluster/snapshot", &json!({})).await;
    }
    let backup = cluster.scratch.path().join("backup");
    let place = backup.display().to_string();
    cluster.cli("backup create --to").arg(&place).ok().await;
    cluster.wait_converged().await;

    let mut responses = vec![admin.get("/api/v1/cluster").await.text()];
    responses.push(format!("{:?}", admin.history().await));
    responses.push(admin.get("/api/v1/accounts").await.text());
    responses.push(admin.get(&format!("/api/v1/accounts/{CONTROL}/tokens")).await.text());
    for node in &cluster.nodes {
        responses.push(node.metrics().await);
    }
    for (text, canary) in
        responses.iter().flat_map(|text| canaries.iter().map(move |one| (text, one)))
    {
        assert!(!text.contains(canary), "a token was leaked: {text:.300}");
    }

    let mut files = BTreeSet::new();
    files_below(cluster.scratch.path(), &mut files);
    let (mut bytes, mut controls) = (0, 0);
    for path in &files {
        // The test itself wrote the administrator's token to this file for the nodes.
        if path.ends_with("admin-token") {
            continue;
        }
        let mut content = fs::read(path).unwrap_or_default();
        if path.extension().is_some_and(|extension| extension == "ckseg") {
            content = zstd::decode_all(content.as_slice()).expect("a segment unpacks");
        }
        bytes += content.len();
        controls += usize::from(contains(&content, CONTROL));
        for canary in &canaries {
            // Search without the check suffix, which is not secret.
            let secret = &canary[..canary.len() - 6];
            assert!(!contains(&content, secret), "a token is in {}", path.display());
        }
    }
    assert!(controls >= 4, "the search finds only {controls} files with the control");
    figure("files searched for tokens", files.len());
    figure("MiB searched for tokens", bytes >> 20);
}

/// Sends tokens correctly, and in every place where clients put them by mistake.
async fn traffic(address: &str, admin: &Client, owner: &Client) {
    let package = Package::new("canaries", "1.0.0");
    owner.publish(&package).await.expect_ok("a publish");
    let token = owner.token();
    let address = address.parse().expect("an address");
    for authorization in [
        token.to_owned(),
        format!("Bearer {token}"),
        format!("Token {token}"),
        format!("{token}x"),
        format!("Basic {token}"),
        format!("Basic {}", BASE64_STANDARD.encode(format!("{token}:"))),
        format!("Basic {}", BASE64_STANDARD.encode(format!("{token}:wrong"))),
    ] {
        raw_request(address, "GET", "/me", &authorization).await;
        raw_request(address, "DELETE", "/api/v1/crates/canaries/1.0.0/yank", &authorization).await;
    }
    for target in [
        format!("/api/v1/crates?q={token}"),
        format!("/api/v1/crates/{token}"),
        format!("/index/ck/_x/{token}"),
        format!("/api/v1/tokens/{token}"),
        format!("/api/v1/accounts/{token}"),
        format!("/api/v1/accounts/{token}/tokens"),
        format!("/me?token={token}"),
        format!("/{token}"),
    ] {
        for method in ["GET", "DELETE"] {
            raw_request(address, method, &target, admin.token()).await;
        }
    }
    for header in
        ["x-request-id", "x-forwarded-for", "user-agent", "traceparent", "cookie", "referer"]
    {
        let sent = admin.try_send(reqwest::Method::GET, "/me", None, &[(header, token)]).await;
        assert!(sent.is_ok(), "{header}");
    }
    let misplaced = json!({"login": token, "role": token, "name": "n"});
    admin.post("/api/v1/accounts", &misplaced).await;
    let misplaced = json!({"name": "n", "scopes": [token], "crates": [token]});
    admin.post("/api/v1/accounts/admin/tokens", &misplaced).await;
}

fn contains(content: &[u8], text: &str) -> bool {
    let text = text.as_bytes();
    content.windows(text.len()).any(|window| window == text)
}
