//! Single requests of npm's clients and of update bots: one version, other addresses of the registry, scopes of tokens, and errors.

use cratekeeper_tests::{Answer, Client, Cluster, NpmPackage, PUBLISHER_SCOPES, serving_npm};
use reqwest::Method;
use serde_json::{Value, json};

const UI: &str = "/npm/@acme%2fui";
/// Another name of the node, as in a container network.
const OTHER_HOST: &str = "registry:8080";

#[tokio::test(flavor = "multi_thread")]
async fn requests_for_npm_packages_get_exact_answers() {
    let setup = serving_npm(1).set("http.other_urls", vec![format!("http://{OTHER_HOST}")]);
    let cluster = setup.start().await;
    let alice = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    for version in ["1.0.0", "1.1.0"] {
        let package = NpmPackage::new("@acme/ui", version);
        alice.publish(&package).await.expect_ok(version);
    }
    versions_and_tags_have_addresses(&alice).await;
    clients_find_tarballs_where_they_have_asked(&cluster, &alice).await;
    a_repeated_publish_sets_no_tag_silently(&alice).await;
    warnings_need_only_the_right_to_yank(&cluster, &alice).await;
    the_search_shows_what_clients_install(&alice).await;
    provenance_is_not_dropped_silently(&alice).await;
    packages_can_export_thousands_of_files(&alice).await;
    mistakes_in_settings_are_explained(&cluster, &alice).await;
    names_without_a_scope_need_a_claim(&cluster).await;
    packages_without_versions_are_explained(&alice).await;
}

async fn versions_and_tags_have_addresses(alice: &Client) {
    for (path, version) in [
        ("/npm/@acme%2fui/latest", "1.1.0"),
        ("/npm/@acme/ui/latest", "1.1.0"),
        ("/npm/@acme%2Fui/v1.0.0", "1.0.0"),
    ] {
        let found = alice.get(path).await.expect_ok(path).json();
        assert_eq!(found["version"], version, "{path}");
        assert_eq!(found["_id"], format!("@acme/ui@{version}"));
        assert!(found["dist"]["integrity"].is_string(), "{found}");
    }
    let missing = alice.get("/npm/@acme%2fui/next").await;
    assert_refused(&missing, 404, "has no version or tag `next`");
}

async fn clients_find_tarballs_where_they_have_asked(cluster: &Cluster, alice: &Client) {
    let own = cluster.public_url.clone();
    for (host, url) in [
        (OTHER_HOST, format!("http://{OTHER_HOST}")),
        ("evil.example", own.clone()),
        (own.trim_start_matches("http://"), own.clone()),
    ] {
        let headers = [("host", host)];
        let ask = async |path: &str| {
            let answer = alice.try_send(Method::GET, path, None, &headers).await;
            answer.expect("an answer")
        };
        let document = ask(UI).await;
        document.expect_status(200);
        let tarball = &document.json()["versions"]["1.0.0"]["dist"]["tarball"];
        assert_eq!(*tarball, format!("{url}/npm/@acme/ui/-/ui-1.0.0.tgz"));
        let config = ask("/index/config.json").await.json();
        assert_eq!(config["dl"], format!("{url}/api/v1/crates"));
        assert_eq!(config["api"], url);
    }
}

async fn a_repeated_publish_sets_no_tag_silently(alice: &Client) {
    let mut publish = NpmPackage::new("@acme/ui", "1.0.0").request();
    alice.put_json(UI, &publish).await.expect_ok("the tag of a newer version");
    publish["dist-tags"] = json!({"stable": "1.0.0"});
    let refused = alice.put_json(UI, &publish).await;
    assert_refused(&refused, 409, "npm dist-tag add @acme/ui@1.0.0 stable");
}

/// Not all clients say in a header that they send a warning.
async fn warnings_need_only_the_right_to_yank(cluster: &Cluster, alice: &Client) {
    let admin = cluster.admin();
    let token = json!({"name": "warnings", "scopes": ["read", "yank"], "crates": ["npm:@acme/*"]});
    let (_, token) = admin.create_token("alice", &token).await;
    let yanker = admin.with_token(&token);
    let document = alice.get(&format!("{UI}?write=true")).await;
    let mut document = document.expect_ok("the document").json();
    document["versions"]["1.0.0"]["deprecated"] = "use 1.1".into();
    let warned = yanker.put_json(UI, &document).await;
    warned.expect_ok("a warning");
    let warned = alice.get("/npm/@acme/ui/1.0.0").await.json();
    assert_eq!(warned["deprecated"], "use 1.1");
    let next = NpmPackage::new("@acme/ui", "2.0.0");
    let refused = yanker.publish(&next).await;
    assert_refused(&refused, 403, "does not have the scope `publish-update`");

    let reading = json!({"name": "reads", "scopes": ["read"], "crates": ["npm:@acme/*"]});
    let (_, secret) = admin.create_token("alice", &reading).await;
    let reader = admin.with_token(&secret);
    let (body, headers) = (document.to_string(), [("npm-command", "deprecate")]);
    let warning = reader.try_send(Method::PUT, UI, Some(body.into()), &headers);
    let answer = warning.await.expect("an answer");
    assert_refused(&answer, 403, "does not have the scope `yank`");
}

async fn the_search_shows_what_clients_install(alice: &Client) {
    for (version, tag) in [("1.0.0", "latest"), ("2.0.0-rc.1", "next")] {
        let mut publish = NpmPackage::new("@acme/charts", version).request();
        publish["dist-tags"] = json!({tag: version});
        alice.put_json("/npm/@acme%2fcharts", &publish).await.expect_ok(version);
    }
    let found = alice.get("/npm/-/v1/search?text=charts").await;
    let results = found.expect_ok("a search").json();
    assert_eq!(results["objects"][0]["package"]["version"], "1.0.0");
}

async fn provenance_is_not_dropped_silently(alice: &Client) {
    let path = "/npm/@acme%2fsigned";
    let mut publish = NpmPackage::new("@acme/signed", "1.0.0").request();
    let plain = alice.put_json(path, &publish).await.expect_ok("a publish");
    assert_eq!(plain.header("npm-notice"), None);
    publish["_attachments"]["@acme/signed-1.0.0.sigstore"] = json!({"data": "{}"});
    let signed = alice.put_json(path, &publish).await.expect_ok("a publish");
    let notice = signed.header("npm-notice").unwrap_or_default();
    assert!(notice.contains("without its provenance"), "{notice}");
}

async fn packages_can_export_thousands_of_files(alice: &Client) {
    let icons = (0..20_000).map(|icon| (format!("./icons/{icon}"), format!("./{icon}.js")));
    let package = NpmPackage::new("@acme/icons", "1.0.0").field("exports", Value::from_iter(icons));
    alice.publish(&package).await.expect_ok("many exports");
}

async fn mistakes_in_settings_are_explained(cluster: &Cluster, alice: &Client) {
    let url = &cluster.public_url;
    for (path, advice) in [
        ("/npm/is-odd", format!("`@acme:registry={url}/npm/`")),
        ("/npm/is-odd/latest", format!("`@acme:registry={url}/npm/`")),
        ("/npm/@types%2fnode", format!("`@acme:registry={url}/npm/`")),
        ("/npm/JSONStream", format!("`@acme:registry={url}/npm/`")),
        ("/@acme%2fui", format!("write `{url}/npm/`")),
        ("/-/whoami", format!("write `{url}/npm/`")),
        ("/maven/com/acme", "add `maven` to `packages.formats`".to_owned()),
    ] {
        assert_refused(&alice.get(path).await, 404, &advice);
    }
    // Only the headers show that this is not an address of the registry itself.
    let headers = [("npm-command", "install")];
    let refused = alice.try_send(Method::GET, "/is-odd", None, &headers).await;
    let refused = refused.expect("an answer");
    assert_refused(&refused, 404, &format!("write `{url}/npm/`"));
    let refused = alice.with_token("${NPM_TOKEN}").get(UI).await;
    assert_refused(&refused, 401, "the variable `${NPM_TOKEN}` is not set");
    let notice = refused.header("npm-notice").unwrap_or_default();
    assert!(notice.contains("`${NPM_TOKEN}`"), "{notice}");
    // After `Basic`, npm advises to reset a password at the public registry.
    let challenge = refused.header("www-authenticate").unwrap_or_default();
    assert!(challenge.starts_with("Bearer "), "{challenge}");
}

async fn names_without_a_scope_need_a_claim(cluster: &Cluster) {
    let admin = cluster.admin();
    let token = json!({"name": "all", "scopes": PUBLISHER_SCOPES, "crates": ["npm:*"]});
    let (_, token) = admin.create_token("alice", &token).await;
    let alice = admin.with_token(&token);
    let package = NpmPackage::new("acme-ui", "1.0.0");
    let claim = ["namespace", "claim", "npm:acme-ui"];
    let refused = alice.publish(&package).await;
    let advice = format!("run `cratekeeper {}`", claim.join(" "));
    assert_refused(&refused, 403, &advice);
    cluster.cli(&claim).ok().await;
    alice.publish(&package).await.expect_ok("a package");
    let found = alice.get("/npm/acme-ui/latest").await.expect_ok("it");
    let tarball = found.json()["dist"]["tarball"].clone();
    let path = "/npm/acme-ui/-/acme-ui-1.0.0.tgz";
    assert_eq!(tarball, format!("{}{path}", cluster.public_url));
    assert_eq!(alice.get(path).await.expect_ok(path).body, package.tarball());
}

async fn packages_without_versions_are_explained(alice: &Client) {
    let document = alice.get(&format!("{UI}?write=true")).await.json();
    let revision = document["_rev"].as_str().expect("a revision");
    alice.delete(&format!("{UI}/-rev/{revision}")).await.expect_ok("a yank of all versions");
    let missing = alice.get("/npm/@acme/ui/latest").await;
    let text = "the npm package `@acme/ui` has no version that you can install";
    assert_refused(&missing, 404, text);
    // npm and pnpm say that the package was unpublished, and pnpm still finds the age of what is in its lock file.
    let document = alice.get(UI).await.expect_ok("the document").json();
    assert_eq!(document["versions"], json!({}));
    let times = &document["time"];
    assert_eq!(times["unpublished"]["versions"], json!(["1.0.0", "1.1.0"]));
    assert!(times["unpublished"]["time"].is_string() && times["1.0.0"].is_string());
    let tarball = format!("{UI}/-/ui-1.0.0.tgz");
    alice.get(&tarball).await.expect_ok("for lock files");
}

fn assert_refused(answer: &Answer, status: u16, part: &str) {
    let text = answer.text();
    assert_eq!(answer.status, status, "{text}");
    let body: Value = serde_json::from_str(&text).unwrap_or_default();
    // npm shows this field, and the clients of Maven the whole text.
    let shown = body["error"].as_str().unwrap_or(&text);
    assert!(shown.contains(part), "{part} in {shown}");
}
