//! What a recall shows to administrators, to tokens with the scope `policy`, and to owners.

use cratekeeper_tests::{Client, NO_TOKEN, small_image};
use serde_json::{Value, json};

use super::images::on_top_of;
use super::{Company, Services, listed, recall, warnings};

const DEBUG: &str = "npm/debug@4.4.2";

async fn account(admin: &Client, login: &str, token: &Value) -> Client {
    admin.create_account(login, "publisher").await;
    admin.with_token(&admin.create_token(login, token).await.1)
}

/// Returns an answer in which the name of a package is replaced.
async fn without_name(client: &Client, name: &str) -> String {
    let answer = recall(client, &format!("image:shop/{name}@1")).await;
    answer.to_string().replace(name, "NAME")
}

fn assert_lacks(answer: &Value, words: &[&str]) {
    let text = answer.to_string();
    for word in words {
        assert!(!text.contains(word), "{word} in {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn recalls_respect_reading_limits() {
    let services = Services::start().await;
    let company = Company::with(services.setup(1).start().await, services).await;
    let admin = company.cluster.admin();
    let publishing = ["read", "publish-new", "publish-update"];
    let of_images = json!({"name": "images", "scopes": publishing, "crates": ["image:*"]});
    let alice = account(&admin, "alice", &of_images).await;
    let bob = account(&admin, "bob", &of_images).await;
    let (debug, job) = (company.public("debug", "4.4.2"), company.job("gitlab:shop/vault"));
    company.download(&job, &debug).await;
    company.download(&bob, &debug).await;
    let secret = small_image(1);
    job.image("shop/secret").push("1", &secret).await;
    bob.image("bobs/tool").push("1", &small_image(2)).await;
    let app = on_top_of(&secret, 3, 1);
    alice.image("alices/app").push("1", &app).await;
    bob.image("alices/app").assert_has("1", &app).await;
    let (limit, readers) = ("/api/v1/limits/image:shop%2Fsecret", json!({"readers": []}));
    admin.put_json(limit, &readers).await.expect_ok(limit);

    let complete = recall(&admin, DEBUG).await;
    let all = [
        "image:alices/app 1 built_on",
        "image:bobs/tool 1 same_day",
        "image:shop/secret 1 same_day",
    ];
    assert_eq!(listed(&complete, "releases"), all, "{complete}");
    assert_eq!(complete["releases"][0]["through"], "image:shop/secret@1");
    assert_eq!(complete["releases"][0]["pulled_by"][0]["name"], "bob");
    assert_eq!(complete["warnings"], json!([]));

    let scopes = json!({"name": "on call", "scopes": ["policy"]});
    let security = account(&admin, "security", &scopes).await;
    let limited = recall(&security, DEBUG).await;
    assert_eq!(listed(&limited, "releases"), all[..2], "{limited}");
    assert_eq!(limited["people"], json!(["bob"]));
    assert!(warnings(&limited, "limited").contains("left out"));
    assert_lacks(&limited, &["secret", "3 releases"]);

    let own = recall(&alice, DEBUG).await;
    assert_eq!(listed(&own, "releases"), all[..1], "{own}");
    assert!(warnings(&own, "limited").contains("your packages"));
    assert_lacks(&own, &["secret", "vault", "bob", "2 releases"]);
    let of_job = recall(&job, DEBUG).await;
    assert_eq!(listed(&of_job, "releases"), all[2..], "{of_job}");
    assert_eq!(of_job["projects"], json!(["gitlab:shop/vault"]));
    assert_lacks(&of_job, &["alice", "bob"]);

    for client in [&alice, &security] {
        let hidden = without_name(client, "secret").await;
        assert_eq!(hidden, without_name(client, "absent").await);
    }
    let path = format!("/api/v1/recall?version={DEBUG}");
    admin.with_token(NO_TOKEN).get(&path).await.expect_status(401);
}
