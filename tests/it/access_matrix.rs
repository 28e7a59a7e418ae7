//! Sends every caller to every route and every web page, with public and with restricted reading. Two tables list who may use them; a route or
//! page without a row fails.

mod callers;
mod images;
mod packages;
mod pages;
mod paths;
mod routes;

use std::collections::BTreeSet;

use bytes::Bytes;
use cratekeeper_tests::{Answer, Client, Cluster, Package, Upstream, figure, mirroring_crates};
use reqwest::Method;
use serde_json::Value;

use crate::popular_crates::{THROUGH_ROUTER, make_popular};
use callers::{Caller, callers};
pub(crate) use pages::pages_about_alices;
use routes::{Body, Needs, ROWS, Row};

#[tokio::test(flavor = "multi_thread")]
async fn access_matches_the_table_with_public_reads() {
    let matrix = Matrix::begin("public").await;
    matrix.run().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn access_matches_the_table_with_authenticated_reads() {
    let matrix = Matrix::begin("authenticated").await;
    matrix.run().await;
}

struct Matrix {
    cluster: Cluster,
    /// It stays available for the mirror of the cluster.
    _upstream: Upstream,
    admin: Client,
    closed: bool,
    callers: Vec<Caller>,
    /// ID of a revoked token of alice's. Revoking it again changes nothing.
    revoked: String,
    numbered: u32,
    tried: usize,
    wrong: Vec<String>,
}

impl Matrix {
    async fn begin(read_access: &str) -> Matrix {
        let upstream = Upstream::start().await;
        upstream.add(&Package::new("mirrored", "1.0.0"));
        let setup = mirroring_crates(1, &upstream)
            .set("registry.read_access", read_access)
            .set("packages.formats", vec!["image", "npm", "pypi", "maven", "go", "gem", "file"]);
        let cluster = setup.start().await;
        let admin = cluster.admin();
        let (callers, revoked) = callers(&admin).await;
        let owner = callers.iter().find(|caller| caller.name == "owner");
        let owner = owner.expect("the owner is among the callers");
        let first = Package::new("alices", "1.0.0");
        let published = admin.with_token(&owner.token).publish(&first).await;
        published.expect_ok("the crate that everything is about");
        let body = serde_json::json!({"users": ["dora"]});
        let shared = admin
            .with_token(&owner.token)
            .send(Method::PUT, "/api/v1/crates/alices/owners", Some(body.to_string().into()))
            .await;
        shared.expect_ok("another owner, whose account is disabled next");
        let disabled = admin.delete("/api/v1/accounts/dora").await;
        disabled.expect_ok("disabling an account");
        Matrix {
            cluster,
            _upstream: upstream,
            admin,
            closed: read_access == "authenticated",
            callers,
            revoked,
            numbered: 0,
            tried: 0,
            wrong: Vec::new(),
        }
    }

    async fn run(mut self) {
        let document = self.admin.get("/api/openapi.json").await.json();
        every_route_has_a_row(&document);
        self.downloads_through_router().await;
        for row in &ROWS {
            self.send_all_callers(row, &[]).await;
        }
        self.pages().await;
        self.images().await;
        self.packages().await;
        self.other_methods(&document).await;
        self.ports_stay_apart().await;
        let wrong = &self.wrong;
        assert!(wrong.is_empty(), "{} of {}:\n{}", wrong.len(), self.tried, wrong.join("\n"));
        self.cluster.assert_all_run();
        let access = if self.closed { "closed" } else { "open" };
        figure(&format!("route x role x scope cases, reading {access}"), self.tried);
    }

    /// With tarballs in memory, the table tests the fast path. So this sends the same downloads through the router.
    async fn downloads_through_router(&mut self) {
        for row in ROWS.iter().filter(|row| row.method == "GET" && row.path.ends_with("/download"))
        {
            make_popular(&self.cluster, row.asked).await;
            self.send_all_callers(row, THROUGH_ROUTER).await;
        }
    }

    async fn send_all_callers(&mut self, row: &Row, headers: &[(&str, &str)]) {
        for place in 0..self.callers.len() {
            self.one(row, place, headers).await;
        }
    }

    async fn one(&mut self, row: &Row, place: usize, headers: &[(&str, &str)]) {
        let caller = self.callers[place].clone();
        let path = row.asked.replace("{revoked}", &self.revoked);
        let body = self.body(row);
        let before = self.admin.sequence().await;
        let method = Method::from_bytes(row.method.as_bytes()).expect("a method");
        let client = self.admin.with_token(&caller.token);
        let answer = client.try_send(method, &path, body, headers).await.expect("an answer");
        let what = format!("{} {path} ({:?}) by {}", row.method, row.needs, caller.name);
        self.judge_caching(&what, &path, &answer);
        match row.refused(&caller, self.closed) {
            Some(status) => {
                self.judge_refusal(&what, &path, &caller, &answer, status);
                if self.has_changed(before).await {
                    self.wrong.push(format!("{what}: it changed something"));
                }
            }
            None if row.allowed.contains(&answer.status) => self.tried += 1,
            None => {
                self.tried += 1;
                let (wanted, got) = (row.allowed, answer.status);
                let text = answer.text();
                self.wrong.push(format!("{what}: wanted {wanted:?}, got {got} {text:.300}"));
            }
        }
    }

    /// Returns whether there are new events. Those about earlier downloads do not count, because they follow a moment later.
    async fn has_changed(&self, before: u64) -> bool {
        let path = format!("/api/v1/events?after={before}&limit=500");
        let answer = self.admin.get(&path).await.expect_ok("new events").json();
        let mut events = answer["events"].as_array().expect("a list").iter();
        events.any(|event| event["type"] != "version_used" && event["type"] != "license_read")
    }

    fn body(&mut self, row: &Row) -> Option<Bytes> {
        self.numbered += 1;
        let number = self.numbered;
        match row.body {
            Body::None => None,
            Body::Json(text) => Some(Bytes::from_static(text.as_bytes())),
            Body::NewVersion => Some(Package::new("alices", &format!("1.{number}.0")).frame()),
            Body::NewCrate => Some(Package::new(&format!("fresh-{number}"), "1.0.0").frame()),
        }
    }

    fn judge_refusal(
        &mut self,
        what: &str,
        path: &str,
        caller: &Caller,
        answer: &Answer,
        status: u16,
    ) {
        self.tried += 1;
        if answer.status != status {
            let text = answer.text();
            let got = answer.status;
            self.wrong.push(format!("{what}: wanted {status}, got {got} {text:.300}"));
        }
        let expected = if path.starts_with("/v2") {
            self.judge_codes(what, answer);
            "Bearer realm=\""
        } else {
            self.judge_shape(what, answer);
            if path.starts_with("/feed.atom") { "Basic realm=\"" } else { "Cargo login_url=\"" }
        };
        let challenge = answer.header("www-authenticate");
        let challenged = challenge.is_some_and(|text| text.starts_with(expected));
        if (answer.status == 401) != challenged {
            self.wrong.push(format!("{what}: challenge {challenge:?}"));
        }
        if caller.token.len() > 12 && answer.text().contains(&caller.token) {
            self.wrong.push(format!("{what}: the token is repeated"));
        }
    }

    /// Checks what a cache in front of the nodes may keep. Such caches do not look at the token.
    fn judge_caching(&mut self, what: &str, path: &str, answer: &Answer) {
        let found =
            answer.header("cache-control").unwrap_or_default().trim_end_matches(", no-transform");
        let is_download = path.ends_with("/download");
        let is_right = match path {
            // The same for everyone.
            _ if path.starts_with("/assets/") => true,
            "/api/openapi.json" => found.starts_with("public"),
            _ if path.starts_with("/api/") && !is_download => found == "no-store",
            _ if self.closed => found == "no-store" || found.starts_with("private"),
            _ => !found.is_empty(),
        };
        if !is_right {
            self.wrong.push(format!("{what}: cache-control is `{found}`"));
        }
    }

    /// Checks that a refusal is `{"errors":[{"detail":"…"}]}` and nothing else.
    fn judge_shape(&mut self, what: &str, answer: &Answer) {
        let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let detail = body["errors"][0]["detail"].as_str().unwrap_or_default();
        let shape = serde_json::json!({"errors": [{"detail": detail}]});
        if detail.is_empty() || body != shape {
            self.wrong.push(format!("{what}: not a refusal: {:.300}", answer.text()));
        }
    }

    /// Refusals for clients of images have a code and a message.
    fn judge_codes(&mut self, what: &str, answer: &Answer) {
        let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let error = &body["errors"][0];
        let code = error["code"].as_str().unwrap_or_default();
        if code.is_empty() || !error["message"].is_string() {
            self.wrong.push(format!("{what}: not a refusal: {:.300}", answer.text()));
        }
    }

    /// Methods that the document does not describe are rejected for every caller, before any other check.
    async fn other_methods(&mut self, document: &Value) {
        for (path, item) in document["paths"].as_object().expect("paths") {
            let address = path.replace("{path}", "al/ic/alices").replace("{name}", "alices");
            let address = address.replace("{version}", "1.0.0").replace(['{', '}'], "");
            for method in ["GET", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "LINK"] {
                if item.get(method.to_lowercase()).is_some() {
                    continue;
                }
                for token in [String::new(), self.cluster.admin_token.clone()] {
                    let before = self.admin.sequence().await;
                    let known = Method::from_bytes(method.as_bytes()).expect("a method");
                    let client = self.admin.with_token(&token);
                    let answer = client.send(known, &address, None).await;
                    let what = format!("{method} {address}");
                    self.tried += 1;
                    if answer.status != 405 || self.has_changed(before).await {
                        let got = answer.status;
                        self.wrong.push(format!("{what}: wanted 405, got {got}"));
                    }
                    self.judge_shape(&what, &answer);
                }
            }
        }
    }

    /// The routes of the ops port do not exist on the public port, and vice versa.
    async fn ports_stay_apart(&mut self) {
        let ops = ["/livez", "/readyz", "/metrics", "/drain", "/admin-token", "/version"];
        for (path, method) in ops.iter().flat_map(|path| [(path, "GET"), (path, "POST")]) {
            let method = Method::from_bytes(method.as_bytes()).expect("a method");
            let answer = self.admin.send(method, path, None).await;
            self.tried += 1;
            if answer.status != 404 {
                self.wrong.push(format!("{path}: {} on the public port", answer.status));
            }
        }
        let client = self.cluster.nodes[0].ops_client();
        for row in &ROWS {
            let method = Method::from_bytes(row.method.as_bytes()).expect("a method");
            let path = row.asked.replace("{revoked}", &self.revoked);
            let answer = client.with_token(&self.cluster.admin_token);
            let answer = answer.send(method, &path, None).await;
            self.tried += 1;
            if answer.status != 404 {
                self.wrong.push(format!("{path}: {} on the ops port", answer.status));
            }
        }
    }
}

/// All requests of the table about the crate `alices`: method, path and body. Tests that use them also cover new routes.
pub(crate) fn requests_about_alices() -> Vec<(Method, &'static str, Option<Bytes>)> {
    let rows = ROWS.iter().filter(|row| row.asked.contains("alices"));
    let requests = rows.map(|row| {
        let body = match row.body {
            Body::Json(text) => Some(Bytes::from_static(text.as_bytes())),
            Body::None | Body::NewVersion | Body::NewCrate => None,
        };
        let method = Method::from_bytes(row.method.as_bytes());
        (method.expect("a method"), row.asked, body)
    });
    requests.collect()
}

/// All requests of the table that need a token, whatever its scopes, except those with which administrators look after a node that is alone.
/// Those about a single token are about the one with this ID.
pub(crate) fn requests_with_a_token(id: &str) -> Vec<(Method, String, Option<Bytes>)> {
    let for_operators = ["/api/v1/cluster", "/api/v1/cluster/snapshot"];
    let needs_token = |row: &&Row| {
        !matches!(row.needs, Needs::Nothing | Needs::NothingOrToken)
            && !for_operators.contains(&row.path)
    };
    let requests = ROWS.iter().filter(needs_token).map(|row| {
        let body = match row.body {
            Body::None => None,
            Body::Json(text) => Some(Bytes::from_static(text.as_bytes())),
            Body::NewVersion => Some(Package::new("alices", "1.1.0").frame()),
            Body::NewCrate => Some(Package::new("fresh", "1.0.0").frame()),
        };
        let method = Method::from_bytes(row.method.as_bytes()).expect("a method");
        (method, row.asked.replace("{revoked}", id), body)
    });
    requests.collect()
}

fn every_route_has_a_row(document: &Value) {
    let mut routes = BTreeSet::new();
    for (path, item) in document["paths"].as_object().expect("paths") {
        for method in item.as_object().expect("operations").keys() {
            routes.insert((method.to_uppercase(), path.clone()));
        }
    }
    assert!(routes.len() > 30, "where are the routes? {routes:?}");
    let rows: BTreeSet<(String, String)> =
        ROWS.iter().map(|row| (row.method.to_owned(), row.path.to_owned())).collect();
    let without: Vec<_> = routes.difference(&rows).collect();
    assert!(without.is_empty(), "no row says who may call {without:?}");
    let gone: Vec<_> = rows.difference(&routes).collect();
    assert!(gone.is_empty(), "the table has rows for {gone:?}");
}
