//! A restore by configuration adds the configured admin token, as a bootstrap does.

use std::fs;

use cratekeeper_domain::TokenText;
use cratekeeper_tests::{Setup, path_text};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_adds_only_an_unknown_token_of_an_administrator() {
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, backup) = (cluster.admin(), cluster.scratch.path().join("backup"));
    let request = json!({"name": "leaked", "scopes": ["admin"]});
    let (id, revoked) = admin.create_token("admin", &request).await;
    cluster.cli("token revoke").arg(id).ok().await;
    let publisher = admin.publisher("alice").await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    let new = TokenText::from_random([7; 32]);

    for (login, token, is_admin) in [
        ("admin", new.as_str(), true),
        ("admin", revoked.as_str(), false),
        ("admin", publisher.token(), false),
        ("alice", new.as_str(), false),
    ] {
        super::lose_everything(&mut cluster);
        fs::remove_dir_all(cluster.store()).unwrap();
        fs::write(cluster.scratch.path().join("admin-token"), token).unwrap();
        let node = &mut cluster.nodes[0];
        node.set("cluster.restore_from", path_text(&backup));
        node.set("cluster.admin_login", login);
        node.start_and_wait().await;

        let response = node.client(token).create_account("bob", "reader").await;
        assert_eq!(response.status < 300, is_admin, "{login}: {}", response.text());
        cluster.admin().create_account("carol", "reader").await.expect_success();
    }
}
