//! The OpenAPI document describes what a node does: every route, every method, and the shape of every response.

mod access;
mod audits;
mod packages;
mod public_bundles;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Answer, Client, Cluster, IdentityProvider, NAMED_URL, NO_TOKEN, Package, Setup, Tar, Upstream,
    WebhookReceiver, complaints, cratekeeper, figure, mirroring_crates, workspace,
};
use reqwest::Method;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn every_operation_matches_the_openapi_document() {
    let upstream = Upstream::start().await;
    let gitlab = IdentityProvider::start().await;
    let receiver = WebhookReceiver::start().await;
    let setup = mirroring_crates(2, &upstream)
        .with_docs_host()
        .set("issuer.gitlab", gitlab.issuer_settings())
        .set("webhook.ci", receiver.settings())
        .set("packages.formats", vec!["image", "npm"]);
    let mut cluster = setup.start().await;
    let document = served(&cluster).await;
    assert_eq!(document, committed(&printed()));
    methods(&cluster, &document).await;

    let mut calls = Calls::new(&cluster, document);
    pages_and_accounts(&mut calls).await;
    crates(&mut calls).await;
    packages::packages(&mut calls).await;
    audits::audits(&mut calls).await;
    access::people(&mut calls).await;
    access::namespaces(&mut calls).await;
    access::jobs(&mut calls, &gitlab, NAMED_URL).await;
    mirrors(&mut calls, &upstream).await;
    public_bundles::public_bundles(&mut calls).await;
    policy(&mut calls).await;
    denials(&mut calls).await;
    retention_rules(&mut calls).await;
    problems(&mut calls, &format!("sparse+{NAMED_URL}/index/")).await;
    removals(&mut calls).await;
    recalls(&mut calls).await;
    withdrawals(&mut calls).await;
    backups(&mut calls).await;
    webhooks(&mut calls).await;
    nodes(&mut calls, &mut cluster).await;
    strangers(&mut calls).await;
    calls.all_were_made();
}

async fn recalls(calls: &mut Calls) {
    for (version, status) in [("gears", 200), ("absent/gears@1.0.0", 400)] {
        let path = format!("/api/v1/recall?version={version}");
        calls.call("get_recall", &path, status, None).await;
        let (path, body) = ("/api/v1/recall/question", json!({"versions": [version]}));
        calls.call("ask_recall", path, status, Some(body)).await;
    }
}

async fn retention_rules(calls: &mut Calls) {
    let rule = json!({"name": "a", "packages": ["npm:*"], "keep": 1, "unused_days": 30});
    let (rules, path) = (json!({"rule": [rule]}), "/api/v1/retention");
    let dry_run = "/api/v1/retention/dry-run?packages=npm:*";
    for (operation, path) in [("try_retention", dry_run), ("apply_retention", path)] {
        calls.call(operation, path, 200, Some(rules.clone())).await;
        calls.call(operation, path, 400, Some(json!({}))).await;
    }
    calls.call("get_retention", path, 200, None).await;
    calls.refused("get_retention", path).await;
}

async fn withdrawals(calls: &mut Calls) {
    let (withdraw, path) = ("withdraw_releases", "/api/v1/recall");
    let releases = json!([{"id": "absent", "version": "1.0.0"}]);
    let body = json!({"id": "1c9d7a20b3e4f561", "action": "yank", "reason": "SEC-77", "releases": releases});
    calls.call(withdraw, path, 200, Some(body)).await;
    calls.refused(withdraw, path).await;
}

/// Returns the document that a node serves. It is the same for every client, and cacheable.
async fn served(cluster: &Cluster) -> Value {
    let anybody = cluster.admin().with_token(NO_TOKEN);
    let answer = anybody.get("/api/openapi.json").await;
    let answer = answer.expect_ok("the document");
    let etag = answer.header("etag").expect("an etag").to_owned();
    let again =
        anybody.try_send(Method::GET, "/api/openapi.json", None, &[("if-none-match", &etag)]).await;
    again.expect("an answer").expect_status(304);
    answer.json()
}

/// Returns the document that the command line prints without a node.
fn printed() -> Value {
    let output = std::process::Command::new(cratekeeper())
        .arg("openapi")
        .output()
        .expect("the binary starts");
    assert!(output.status.success());
    serde_json::from_slice(&output.stdout).expect("it prints JSON")
}

/// Returns `docs/openapi.json`, which must be the same. `BLESS=1` updates it first.
fn committed(printed: &Value) -> Value {
    let file: PathBuf = workspace().join("docs/openapi.json");
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(&file, format!("{printed:#}\n")).expect("docs/ can be written");
    }
    let text = std::fs::read_to_string(&file).unwrap_or_default();
    let committed: Value = serde_json::from_str(&text).unwrap_or_default();
    assert!(
        committed == *printed,
        "docs/openapi.json is not what `cratekeeper openapi` prints; run this test with BLESS=1"
    );
    committed
}

/// The `allow` header of a node lists the methods of a path: those in the document, and HEAD in addition to GET.
async fn methods(cluster: &Cluster, document: &Value) {
    let paths = document["paths"].as_object().expect("paths");
    for (path, item) in paths {
        let mut described: BTreeSet<String> = item
            .as_object()
            .expect("operations")
            .keys()
            .map(|method| method.to_uppercase())
            .collect();
        if described.contains("GET") {
            described.insert("HEAD".to_owned());
        }
        let address = path.replace("{path}", "se/rd/serde").replace(['{', '}'], "");
        let answer = cluster.admin().send(Method::TRACE, &address, None).await;
        answer.expect_status(405);
        let allowed = answer.header("allow").unwrap_or_default();
        let allowed: BTreeSet<String> = allowed.split(',').map(|it| it.trim().to_owned()).collect();
        assert_eq!(allowed, described, "{path}");
    }
}

/// Calls operations and compares the responses with the document.
struct Calls {
    document: Value,
    client: Client,
    /// Statuses seen, by operation.
    seen: BTreeMap<String, BTreeSet<u16>>,
}

impl Calls {
    fn new(cluster: &Cluster, document: Value) -> Calls {
        Calls { document, client: cluster.admin(), seen: BTreeMap::new() }
    }

    /// Calls an operation as the administrator, with a JSON body.
    async fn call(
        &mut self,
        operation: &str,
        path: &str,
        status: u16,
        body: Option<Value>,
    ) -> Answer {
        let body = body.map(|body| Bytes::from(body.to_string()));
        self.call_with(operation, path, status, body, &[]).await
    }

    /// Calls an operation with an unknown token.
    async fn refused(&mut self, operation: &str, path: &str) {
        let stranger = self.client.with_token("ck_unknown");
        let admin = std::mem::replace(&mut self.client, stranger);
        self.call_with(operation, path, 401, None, &[]).await;
        self.client = admin;
    }

    async fn call_with(
        &mut self,
        operation: &str,
        path: &str,
        status: u16,
        body: Option<Bytes>,
        headers: &[(&str, &str)],
    ) -> Answer {
        let (route, method, described) = self.operation(operation);
        assert!(fits(path, &route), "{path} is not {route}");
        let sent = self.client.try_send(method, path, body, headers).await;
        let answer = sent.unwrap_or_else(|error| panic!("{operation} {path}: {error:?}"));
        assert_eq!(answer.status, status, "{operation} {path}: {}", answer.text());
        let responses = &described["responses"];
        let mut response = responses[status.to_string()].clone();
        if let Some(reference) = response["$ref"].as_str() {
            let pointer = reference.trim_start_matches('#').to_owned();
            response = self.document.pointer(&pointer).expect("it exists").clone();
        }
        assert!(response.is_object(), "{operation}: {status} is not described");
        self.compare(operation, &response, &answer);
        let seen = self.seen.entry(operation.to_owned()).or_default();
        seen.insert(status);
        answer
    }

    fn compare(&self, operation: &str, response: &Value, answer: &Answer) {
        for (name, _) in response["headers"].as_object().into_iter().flatten() {
            let there = answer.header(name).is_some();
            assert!(there, "{operation}: the header {name} is missing");
        }
        let contents = response["content"].as_object();
        let Some(contents) = contents.filter(|contents| !contents.is_empty()) else {
            assert!(answer.body.is_empty(), "{operation}: {}", answer.text());
            return;
        };
        let kind = answer.header("content-type").unwrap_or_default();
        let kind = kind.split(';').next().unwrap_or_default();
        let content = contents.get(kind);
        let content = content.unwrap_or_else(|| panic!("{operation}: `{kind}` is not described"));
        if kind == "application/json" {
            let schema = content.get("schema").expect("JSON has a schema");
            let found = complaints(&self.document, schema, &answer.json());
            assert!(found.is_empty(), "{operation}: {found:#?}\n{}", answer.text());
        }
    }

    /// Returns the path, method and description of an operation.
    fn operation(&self, id: &str) -> (String, Method, Value) {
        for (path, item) in self.document["paths"].as_object().expect("paths") {
            for (method, operation) in item.as_object().expect("operations") {
                if operation["operationId"] == id {
                    let method = method.to_uppercase().parse().expect("a method");
                    return (path.clone(), method, operation.clone());
                }
            }
        }
        panic!("there is no operation `{id}`");
    }

    /// Checks that every operation returned a success and, if it can be refused, a refusal.
    fn all_were_made(&self) {
        let mut operations = 0;
        for item in self.document["paths"].as_object().expect("paths").values() {
            for operation in item.as_object().expect("operations").values() {
                let id = operation["operationId"].as_str().expect("an id");
                let seen = self.seen.get(id).unwrap_or_else(|| panic!("{id} was not called"));
                assert!(seen.iter().any(|status| *status < 400), "{id}: {seen:?}");
                let open = operation["security"] == json!([{}]);
                assert!(open || seen.iter().any(|status| *status >= 400), "{id}: {seen:?}");
                operations += 1;
            }
        }
        figure("operations of the API compared with its document", operations);
    }
}

fn fits(path: &str, route: &str) -> bool {
    let path = path.split('?').next().unwrap_or_default();
    // The path of an index file has several segments.
    let (start, is_longer) = match route.strip_suffix("/{path}") {
        Some(start) => (start, true),
        None => (route, false),
    };
    let mut asked = path.split('/');
    let is_described = start.split('/').all(|described| {
        let asked = asked.next();
        asked.is_some_and(|asked| described.starts_with('{') || asked == described)
    });
    is_described && asked.next().is_some() == is_longer
}

async fn pages_and_accounts(calls: &mut Calls) {
    calls.call("get_start_page", "/", 200, None).await;
    calls.call("get_openapi", "/api/openapi.json", 200, None).await;
    calls.call("get_me", "/me", 200, None).await;
    let page = [("accept", "text/html")];
    calls.call_with("get_me", "/me", 200, None, &page).await;
    calls.refused("get_me", "/me").await;

    let alice = json!({"login": "alice", "name": "Alice", "role": "publisher"});
    calls.call("create_account", "/api/v1/accounts", 200, Some(alice)).await;
    let other = json!({"login": "alice", "role": "reader"});
    calls.call("create_account", "/api/v1/accounts", 409, Some(other)).await;
    calls.call("create_account", "/api/v1/accounts", 400, Some(json!({}))).await;
    calls.call("list_accounts", "/api/v1/accounts?limit=1", 200, None).await;
    calls.call("list_accounts", "/api/v1/accounts?limit=x", 400, None).await;
    calls.call("get_account", "/api/v1/accounts/alice", 200, None).await;
    calls.call("get_account", "/api/v1/accounts/bob", 404, None).await;
    calls.call("get_account", "/api/v1/accounts/B%20B", 400, None).await;
    calls.call("disable_account", "/api/v1/accounts/alice", 200, None).await;
    calls.call("disable_account", "/api/v1/accounts/bob", 404, None).await;
    calls.call("enable_account", "/api/v1/accounts/alice/enable", 200, None).await;
    calls.call("enable_account", "/api/v1/accounts/bob/enable", 404, None).await;

    let tokens = "/api/v1/accounts/alice/tokens";
    let new = json!({"name": "ci", "scopes": ["publish-update"], "crates": ["acme-*"], "expires_at": "2099-01-31T00:00:00Z"});
    let issued = calls.call("issue_token", tokens, 200, Some(new)).await.json();
    calls.call("issue_token", tokens, 400, Some(json!({"name": "ci", "scopes": ["x"]}))).await;
    calls.call("list_tokens", tokens, 200, None).await;
    calls.call("list_tokens", "/api/v1/accounts/bob/tokens", 404, None).await;
    let id = format!("/api/v1/tokens/{}", issued["id"].as_str().expect("an id"));
    calls.call("get_token", &id, 200, None).await;
    calls.call("get_token", "/api/v1/tokens/x", 400, None).await;
    calls.call("revoke_token", &id, 200, None).await;
    calls.call("revoke_token", "/api/v1/tokens/0123456789abcdef", 404, None).await;
}

async fn crates(calls: &mut Calls) {
    let publish = "/api/v1/crates/new";
    for package in
        [Package::new("acme", "1.0.0"), Package::new("acme", "1.1.0"), Package::new("new", "1.0.0")]
    {
        let frame = Some(package.frame());
        calls.call_with("publish_version", publish, 200, frame, &[]).await;
    }
    let nonsense = Some(Bytes::from_static(b"\x02\0\0\0{}\0\0\0\0"));
    calls.call_with("publish_version", publish, 400, nonsense, &[]).await;
    let several = ["tubes", "valves"].map(|name| Package::new(name, "1.0.0").frame());
    let cut_off = Some(several[0].slice(..99));
    for (body, status) in [(Some(several.concat().into()), 200), (cut_off, 400)] {
        calls.call_with("publish_versions", "/api/v1/publish", status, body, &[]).await;
    }
    calls.call("get_crate_called_new", publish, 200, None).await;
    calls.call("get_crate", "/api/v1/crates/acme", 200, None).await;
    calls.call("get_crate", "/api/v1/crates/nothing", 404, None).await;
    calls.call("get_version", "/api/v1/crates/acme/1.0.0", 200, None).await;
    calls.call("get_version", "/api/v1/crates/acme/9.0.0", 404, None).await;
    calls.call("search_crates", "/api/v1/crates?q=acme", 200, None).await;
    for (operation, path) in [
        ("list_versions", "versions"),
        ("list_dependencies", "1.0.0/dependencies"),
        ("list_crate_downloads", "downloads"),
        ("list_version_downloads", "1.0.0/downloads"),
        ("list_reverse_dependencies", "reverse_dependencies"),
        ("list_crate_events", "history"),
    ] {
        let of = |name: &str| format!("/api/v1/crates/{name}/{path}");
        calls.call(operation, &of("acme"), 200, None).await;
        calls.call(operation, &of("nothing"), 404, None).await;
    }

    proofs(calls).await;
    documentation(calls).await;
    feeds(calls).await;
    index(calls).await;
    owners_and_yanks(calls).await;
}

async fn documentation(calls: &mut Calls) {
    let page = Tar::new().file("acme/index.html", b"");
    let of = |version: &str| format!("/api/v1/crates/acme/{version}/docs");
    for (version, archive, status) in [
        ("1.0.0", page.clone().tarball(), 200),
        ("1.0.0", page.clone().finish(), 400),
        ("9.0.0", page.tarball(), 404),
    ] {
        let (path, archive) = (of(version), Some(archive.into()));
        let stored = calls.call_with("store_docs", &path, status, archive, &[]);
        stored.await;
    }
    calls.call("remove_docs", &of("1.0.0"), 200, None).await;
    calls.call("remove_docs", &of("9.0.0"), 404, None).await;

    for (version, bytes, status) in
        [("1.0.0", 8_192, 200), ("1.0.0", 8_193, 413), ("9.0.0", 1, 404)]
    {
        let (path, failure) = (of(version) + "/failure", json!({"log": "x".repeat(bytes)}));
        calls.call("report_docs_failure", &path, status, Some(failure)).await;
    }
}

/// Asks for a version in the version log, first without a checkpoint.
async fn proofs(calls: &mut Calls) {
    let (prove, path) = ("prove_versions", "/api/v1/log/proofs");
    let versions = json!([{"name": "acme", "version": "1.0.0"}]);
    let first = json!({"versions": versions});
    let first = calls.call(prove, path, 200, Some(first)).await.json();
    let next = json!({"seen": first["checkpoint"], "versions": versions});
    calls.call(prove, path, 200, Some(next)).await;
    let invalid = json!({"seen": "x", "versions": []});
    calls.call(prove, path, 400, Some(invalid)).await;
}

/// Lists a crate whose only dependency was yanked.
async fn problems(calls: &mut Calls, index: &str) {
    let gears = Package::new("gears", "1.0.0").depends_on("cogs", "1", index);
    for package in [Package::new("cogs", "1.0.0"), gears] {
        calls.client.publish(&package).await.expect_ok(&package.name);
    }
    calls.client.delete("/api/v1/crates/cogs/1.0.0/yank").await.expect_ok("a yank");
    let path = "/api/v1/problems?kind=withdrawn";
    let listed = calls.call("list_problems", path, 200, None).await.json();
    assert_eq!(listed["crates"][0]["name"], "gears", "{listed}");
    calls.call("list_problems", "/api/v1/problems?kind=x", 400, None).await;
}

async fn webhooks(calls: &mut Calls) {
    let list = "/api/v1/webhooks";
    calls.call("list_webhooks", list, 200, None).await;
    calls.refused("list_webhooks", list).await;
    for (webhook, status) in [("ci", 200), ("other", 404)] {
        let path = format!("{list}/{webhook}/test");
        calls.call("test_webhook", &path, status, None).await;
    }
    for (after, status) in [(0, 200), (u64::MAX, 400)] {
        let path = format!("{list}/ci/resend");
        let body = Some(json!({"after": after}));
        calls.call("resend_events", &path, status, body).await;
    }
}

async fn feeds(calls: &mut Calls) {
    let path = "/feed.atom?package=acme";
    let feed = calls.call("get_feed", path, 200, None).await;
    let held = [("if-none-match", feed.header("etag").expect("an etag"))];
    calls.call_with("get_feed", path, 304, None, &held).await;
    for (query, status) in [("package=nothing", 404), ("owner=team:", 400)] {
        let path = format!("/feed.atom?{query}");
        calls.call("get_feed", &path, status, None).await;
    }
}

async fn index(calls: &mut Calls) {
    calls.call("get_index_config", "/index/config.json", 200, None).await;
    calls.call("get_git_refs", "/index/info/refs", 200, None).await;
    let file = calls.call("get_index_file", "/index/ac/me/acme", 200, None).await;
    let held = [("if-none-match", file.header("etag").expect("an etag"))];
    calls.call_with("get_index_file", "/index/ac/me/acme", 304, None, &held).await;
    calls.call("get_index_file", "/index/no/th/nothing", 404, None).await;
    let history = calls.client.history().await;
    let moment = history.last().and_then(|event| event["time"].as_str());
    let moment = moment.expect("a time");
    for (moment, status) in [(moment, 200), ("2999-01-01", 400)] {
        let path = format!("/at/{moment}/index");
        for (operation, file) in
            [("get_past_index_config", "config.json"), ("get_past_index_file", "ac/me/acme")]
        {
            let path = format!("{path}/{file}");
            calls.call(operation, &path, status, None).await;
        }
    }
    calls.call("download_version", "/api/v1/crates/acme/1.0.0/download", 200, None).await;
    calls.call("download_version", "/api/v1/crates/acme/9.0.0/download", 404, None).await;
}

async fn owners_and_yanks(calls: &mut Calls) {
    let owners = "/api/v1/crates/acme/owners";
    calls.call("list_owners", owners, 200, None).await;
    calls.call("list_owners", "/api/v1/crates/nothing/owners", 404, None).await;
    let alice = || Some(json!({"users": ["alice"]}));
    calls.call("add_owners", owners, 200, alice()).await;
    calls.call("add_owners", owners, 404, Some(json!({"users": ["unknown"]}))).await;
    calls.call("remove_owners", owners, 200, None).await;
    calls.call("remove_owners", owners, 200, alice()).await;
    calls.call("remove_owners", owners, 400, alice()).await;
    calls.call("yank_version", "/api/v1/crates/acme/1.1.0/yank", 200, None).await;
    calls.call("yank_version", "/api/v1/crates/acme/9.0.0/yank", 404, None).await;
    calls.call("unyank_version", "/api/v1/crates/acme/1.1.0/unyank", 200, None).await;
    calls.call("unyank_version", "/api/v1/crates/acme/9.0.0/unyank", 404, None).await;
}

async fn mirrors(calls: &mut Calls, upstream: &Upstream) {
    let tarball = upstream.add(&Package::new("mirrored", "1.0.0"));
    let mirror = "/upstream/crates-io";
    for (operation, path) in [
        ("get_mirror_config", "index/config.json"),
        ("get_mirror_git_refs", "index/info/refs"),
        ("get_mirror_file", "index/mi/rr/mirrored"),
        ("download_mirrored_version", "crates/mirrored/1.0.0/download"),
    ] {
        let path = format!("{mirror}/{path}");
        let found = calls.call(operation, &path, 200, None).await;
        if let Some(etag) = found.header("etag") {
            let held = [("if-none-match", etag)];
            calls.call_with(operation, &path, 304, None, &held).await;
        }
    }
    for (moment, status) in [("2020-01-01", 200), ("2999-01-01", 400)] {
        for (operation, file) in
            [("get_past_mirror_config", "config.json"), ("get_past_mirror_file", "mi/rr/mirrored")]
        {
            let path = format!("/at/{moment}{mirror}/index/{file}");
            calls.call(operation, &path, status, None).await;
        }
    }
    for (operation, path) in [
        ("get_mirror_config", "/upstream/none/index/config.json"),
        ("get_mirror_file", "/upstream/crates-io/index/no/th/nothing-here"),
        ("download_mirrored_version", "/upstream/crates-io/crates/mirrored/9.0.0/download"),
    ] {
        calls.call(operation, path, 404, None).await;
    }

    for (operation, path, status) in [
        ("list_upstreams", "", 200),
        ("list_cached_packages", "/packages", 200),
        ("list_cached_packages", "/packages?sort=name", 400),
        ("get_mirror_downloads", "/downloads", 200),
        ("get_mirror_downloads", "/downloads?upstream=absent", 404),
    ] {
        let address = format!("/api/v1/upstreams{path}");
        calls.call(operation, &address, status, None).await;
    }
    for (query, status) in [("", 200), ("?limit=all", 400), ("?upstream=other", 404)] {
        let path = format!("/api/v1/refusals{query}");
        calls.call("list_refusals", &path, status, None).await;
    }
    calls.call("get_setup", "/api/v1/setup", 200, None).await;
    let recorded = "/api/v1/upstreams/crates-io/crates/mirrored";
    for (version, status) in [("1.0.0", 200), ("9.0.0", 404)] {
        let path = format!("{recorded}/{version}");
        calls.call("get_mirrored_version", &path, status, None).await;
    }
    for (version, status) in [("1.0.0", 200), ("1", 404)] {
        let path = format!("{recorded}/{version}/users");
        calls.call("list_version_users", &path, status, None).await;
    }
    let path = format!("{recorded}/1.0.0/checksum");
    let used = Checksum::of(&tarball).to_string();
    let other = "0".repeat(64);
    for (checksum, status) in [(used, 200), (other, 409), ("x".to_owned(), 400)] {
        let body = Some(json!({ "checksum": checksum }));
        calls.call("accept_checksum", &path, status, body).await;
    }
    bundles(calls, &tarball).await;
}

/// Calls what the import and the export of a bundle need. `tarball` is that of the mirrored version.
async fn bundles(calls: &mut Calls, tarball: &Bytes) {
    let stored =
        |version: &str| format!("/api/v1/upstreams/crates-io/crates/mirrored/{version}/tarball");
    for (content, status) in [(tarball.clone(), 200), (Bytes::from_static(b"x"), 400)] {
        let path = stored("1.0.0");
        let content = Some(content);
        calls.call_with("store_tarball", &path, status, content, &[]).await;
    }
    for (version, status) in [("1.0.0", 200), ("9.0.0", 404)] {
        let path = stored(version);
        calls.call("get_stored_tarball", &path, status, None).await;
    }
    let events = "/api/v1/upstreams/events?history=other";
    calls.call("import_events", events, 200, None).await;
    let later = format!("{events}&after=5");
    calls.call("import_events", &later, 409, None).await;
    let invalid = Some(Bytes::from_static(b"\x01\0\0\0x"));
    calls.call_with("import_events", events, 400, invalid, &[]).await;
}

async fn policy(calls: &mut Calls) {
    let path = "/api/v1/policy";
    let shown = calls.call("get_policy", path, 200, None).await;
    calls.refused("get_policy", path).await;
    let rules = json!([
        {"name": "no mirrored", "deny": {"crate": "mirrored", "version": ">=1"}, "until": "2099-01-31"},
        {"name": "young", "hide": {"younger_than": "12h"}, "watch": true},
        {"name": "ours", "allow": {"upstream": "crates-io", "crate": "acme-*"}, "overrides": ["young"], "reason": "a test"},
        {"name": "licenses", "hide": {"license_outside": ["MIT", "Apache-2.0"]}},
    ]);
    let body = json!({"contact": "Ask alice.", "private_names": ["acme-*"], "rule": rules});
    let (replay, replay_path) = ("replay_policy", "/api/v1/policy/replay");
    calls.call(replay, replay_path, 200, Some(body.clone())).await;
    calls.refused(replay, replay_path).await;
    let body = Some(Bytes::from(body.to_string()));
    let etag = shown.header("etag").expect("an etag");
    let seen = [("if-match", etag)];
    // The second call has the tag of a policy that no longer exists.
    for status in [200, 412] {
        let body = body.clone();
        calls.call_with("replace_policy", path, status, body, &seen).await;
    }
    let invalid = Some(json!({"rule": [{"name": "without an effect"}]}));
    calls.call("replace_policy", path, 400, invalid).await;
    // An empty policy would remove all rules.
    let empty = Some(json!({}));
    calls.call("replace_policy", path, 400, empty).await;
    calls.call("get_policy", path, 200, None).await;
    let refused = "/api/v1/upstreams/crates-io/crates/mirrored/1.0.0";
    let explained = calls.call("get_mirrored_version", refused, 200, None).await;
    assert_eq!(explained.json()["rule"], "no mirrored");
}

async fn denials(calls: &mut Calls) {
    let (change, path) = ("change_denials", "/api/v1/policy/denials");
    let versions = Vec::from_iter((0..21).map(|it| format!("crates-io/evil@1.0.{it}")));
    for (status, body) in [
        (400, json!({"versions": versions})),
        (200, json!({"versions": versions, "reason": "a test"})),
        (200, json!({"versions": versions, "undo": true})),
    ] {
        calls.call(change, path, status, Some(body)).await;
    }
    calls.refused(change, path).await;
}

async fn backups(calls: &mut Calls) {
    for (operation, path) in [
        ("get_backup_position", ""),
        ("read_backup_records", "/records"),
        ("check_backup_tarballs", "/tarballs"),
        ("list_backup_metadata", "/metadata"),
    ] {
        let path = format!("/api/v1/backup{path}");
        calls.call(operation, &path, 200, None).await;
        calls.refused(operation, &path).await;
    }
    let operation = "read_backup_package";
    let package = |id: &str| format!("/api/v1/backup/packages/{id}");
    let checksum = Checksum::of(&Package::new("new", "1.0.0").tarball());
    let known = package(&checksum.to_string());
    calls.call(operation, &known, 200, None).await;
    calls.refused(operation, &known).await;
    let unknown = package(&"0".repeat(64));
    calls.call(operation, &unknown, 404, None).await;
    calls.call(operation, &package("new"), 400, None).await;
}

/// Tests removals, the history of all earlier calls, and what a private registry refuses to strangers.
async fn removals(calls: &mut Calls) {
    let why = || Some(json!({"reason": "a test"}));
    calls.call("remove_version", "/api/v1/crates/new/1.0.0", 200, why()).await;
    calls.call("remove_version", "/api/v1/crates/new/9.0.0", 404, why()).await;
    calls.call("remove_version", "/api/v1/crates/acme/1.0.0", 400, None).await;
    calls.call("list_events", "/api/v1/events?limit=1000", 200, None).await;
    calls.call("list_events", "/api/v1/events?after=x", 400, None).await;
    for (operation, path) in
        [("list_events", "/api/v1/events"), ("publish_version", "/api/v1/crates/new")]
    {
        calls.refused(operation, path).await;
    }
}

/// Reading is refused if the operator restricts it.
async fn strangers(calls: &mut Calls) {
    let private = Setup::nodes(1).start().await;
    calls.client = private.admin();
    for (operation, path) in [
        ("search_crates", "/api/v1/crates"),
        ("search_packages", "/api/v1/packages"),
        ("get_index_config", "/index/config.json"),
        ("get_crate_called_new", "/api/v1/crates/new"),
        ("list_refusals", "/api/v1/refusals"),
        ("list_upstreams", "/api/v1/upstreams"),
        ("list_cached_packages", "/api/v1/upstreams/packages"),
        ("get_mirror_downloads", "/api/v1/upstreams/downloads"),
        ("get_setup", "/api/v1/setup"),
    ] {
        calls.refused(operation, path).await;
    }
    let config = calls.call("get_index_config", "/index/config.json", 200, None);
    assert_eq!(config.await.json()["auth-required"], true);
    access::limits(calls).await;
}

async fn nodes(calls: &mut Calls, cluster: &mut Cluster) {
    calls.call("get_cluster", "/api/v1/cluster", 200, None).await;
    calls.refused("get_cluster", "/api/v1/cluster").await;
    let snapshot = "/api/v1/cluster/snapshot";
    calls.call("take_snapshot", snapshot, 200, None).await;
    calls.refused("take_snapshot", snapshot).await;
    calls.call("transfer_leader", "/api/v1/cluster/leader", 200, None).await;
    let unknown_node = json!({"node": 99});
    calls.call("transfer_leader", "/api/v1/cluster/leader", 409, Some(unknown_node)).await;

    let address = {
        let node = cluster.add_node();
        node.set("cluster.peers", toml::Value::Array(Vec::new()));
        node.start();
        node.wait_alive().await;
        node.peer.to_string()
    };
    let invitation = Some(json!({"address": address}));
    let invited = calls.call("invite_node", "/api/v1/cluster/members", 200, invitation).await;
    calls.call("invite_node", "/api/v1/cluster/members", 400, Some(json!({}))).await;
    cluster.wait_voters(3).await;
    let member = format!("/api/v1/cluster/members/{}", invited.json()["node"]);
    calls.call("remove_node", &member, 200, None).await;
    calls.call("remove_node", "/api/v1/cluster/members/x", 400, None).await;
}
