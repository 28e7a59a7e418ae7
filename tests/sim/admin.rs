//! The administrator's host. It sets up the registry, and carries out requests of the harness through the API.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_domain::index_path;
use cratekeeper_tests::Package;
use cratekeeper_tests::history::{Final, HttpAnswer, HttpRequest, LastFile, prepare};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::board::Board;
use crate::images::{Named, pull_everywhere};
use crate::packages::{DOCUMENTED, Download, NAMESPACES, download_everywhere};
use crate::space::{self, Load};
use crate::token_reader::TokenReader;
use crate::traffic::Traffic;
use crate::wire::{ask, call};
use crate::years::{self, Script};

/// Time limit for a publish while one node, perhaps the leader, has a fault.
pub(crate) const REACH_WITHIN: Duration = Duration::from_secs(15);

/// A request of the harness.
#[derive(Debug)]
pub(crate) enum Errand {
    Remove(u64),
    HandOver,
    Snapshot(String),
    /// Check that a publish through each of these nodes succeeds soon, even if another node has a fault.
    Reach(Vec<String>),
    /// Run this client in the background.
    ReadWithToken(Arc<TokenReader>),
    /// Publish at each of these nodes, and check that every other node shows the result.
    Prove(Vec<String>),
    /// Pull all that these images contain from each of these nodes.
    Pull(Vec<String>, BTreeMap<String, Named>),
    /// Download these files from each of these nodes.
    Download(Vec<String>, BTreeSet<Download>),
    /// Deploy the snapshot builds of this day.
    Deploy(Load, u64),
    /// Send the requests of clients.
    Perform(Script),
    /// Collect the final state: the history, and every index file of each of these nodes.
    Collect(Vec<String>),
}

pub(crate) struct Admin {
    pub(crate) board: Arc<Board>,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) token: String,
}

/// The program that runs on the administrator's host.
pub(crate) async fn serve(
    admin: Admin,
    mut errands: mpsc::UnboundedReceiver<Errand>,
) -> turmoil::Result {
    let traffic = admin.traffic.clone();
    let mut attempts = traffic.hosts.iter().cycle();
    let prepared = prepare(&traffic.plan, &admin.token, |request| {
        let host = attempts.next().cloned().unwrap_or_default();
        ask(host, request)
    });
    if let Err(why) = prepared.await {
        admin.board.violation(format!("the accounts cannot be made: {why}"));
        return Ok(());
    }
    let account = json!({"login": "prover", "role": "publisher"});
    admin.insist("POST", "/api/v1/accounts", &account).await;
    let wish = json!({"name": "proof", "scopes": ["publish-new", "publish-update"]});
    let prover = admin.issue(&wish).await;
    if let Some(images) = &traffic.images {
        let scopes = ["publish-new", "publish-update", "yank", "read"];
        let wish = json!({"name": "images", "scopes": scopes, "crates": ["image:*"]});
        *images.token.lock() = admin.issue(&wish).await;
        admin.allow_packages().await;
    }
    traffic.prover.lock().clone_from(&prover);
    admin.board.say("the registry is set up");
    traffic.ready.store(true, Ordering::Relaxed);
    let admin = Arc::new(admin);
    let (chores, mut asked) = mpsc::unbounded_channel();
    let doing = admin.clone();
    // Run chores in a separate task. A chore that still waits for a stopped node must not delay the final proof.
    tokio::spawn(async move {
        while let Some(chore) = asked.recv().await {
            doing.run(chore).await;
        }
    });
    while let Some(errand) = errands.recv().await {
        match errand {
            Errand::Prove(hosts) => admin.prove(&prover, &hosts).await,
            Errand::Collect(hosts) => admin.collect(&hosts).await,
            Errand::Pull(hosts, images) => {
                pull_everywhere(&admin.board, &hosts, &images).await;
            }
            Errand::Download(hosts, files) => {
                download_everywhere(&admin.board, &hosts, &files).await;
            }
            Errand::Deploy(load, day) => space::deploy(&admin.board, &traffic, load, day).await,
            Errand::Perform(script) => years::perform(&admin.board, script).await,
            Errand::Reach(hosts) => {
                for host in hosts {
                    let (admin, prover) = (admin.clone(), prover.clone());
                    tokio::spawn(async move { admin.reach(&prover, &host).await });
                }
            }
            Errand::ReadWithToken(reader) => {
                tokio::spawn(reader.run(admin.board.clone(), prover.clone()));
            }
            chore => chores.send(chore)?,
        }
    }
    Ok(())
}

impl Admin {
    /// Claims the names of file packages, and gives their clients tokens.
    async fn allow_packages(&self) {
        let claim = json!({"owner": "company"});
        for namespace in NAMESPACES {
            let path = format!("/api/v1/namespaces/{namespace}");
            self.insist("PUT", &path, &claim).await;
        }
        let patterns = ["npm:*", "pypi:*", "maven:*", "go:*", "gem:*", DOCUMENTED];
        let scopes = ["publish-new", "publish-update"];
        let wish = json!({"name": "packages", "scopes": scopes, "crates": patterns});
        let (token, packages) = (self.issue(&wish).await, &self.traffic.packages);
        *packages.token.lock() = token;
        packages.admin_token.lock().clone_from(&self.token);
    }

    /// Issues a token of the account `prover`.
    async fn issue(&self, wish: &Value) -> String {
        let issued = self.insist("POST", "/api/v1/accounts/prover/tokens", wish).await;
        let issued: Value = serde_json::from_slice(&issued.body).unwrap_or_default();
        issued["token"].as_str().unwrap_or_default().to_owned()
    }

    /// Repeats a request until it succeeds, or until the registry answers that nothing has to change.
    async fn insist(&self, method: &'static str, path: &str, body: &Value) -> HttpAnswer {
        for host in self.traffic.hosts.iter().cycle() {
            let request = call(method, path, &self.token, Some(body));
            if let Some(answer) = self.said(host, request).await
                && (answer.status < 300 || answer.status == 409)
            {
                return answer;
            }
            sleep(Duration::from_millis(500)).await;
        }
        unreachable!("there is at least one node, and a cycle has no end")
    }

    /// Sends a request once and returns the answer, if there is one. Reports the result to the board in both cases.
    async fn said(&self, host: &str, request: HttpRequest) -> Option<HttpAnswer> {
        let what = format!("administrator: {} {} at {host}", request.method, request.path);
        match ask(host.to_owned(), request).await {
            Ok(answer) => {
                self.board.say(&format!("{what}: {}", answer.status));
                Some(answer)
            }
            Err(why) => {
                self.board.say(&format!("{what}: nothing: {why}"));
                None
            }
        }
    }

    async fn run(&self, errand: Errand) {
        let mut hosts = self.traffic.hosts.clone();
        let (method, path) = match errand {
            Errand::Remove(node) => ("DELETE", format!("/api/v1/cluster/members/{node}")),
            Errand::Snapshot(host) => {
                hosts = vec![host];
                ("POST", "/api/v1/cluster/snapshot".to_owned())
            }
            _ => ("POST", "/api/v1/cluster/leader".to_owned()),
        };
        for host in &hosts {
            let request = call(method, path.clone(), &self.token, None);
            let answer = self.said(host, request).await;
            if answer.is_some_and(|answer| answer.status < 500) {
                return;
            }
        }
    }

    async fn reach(&self, token: &str, host: &str) {
        let mut publish = call("PUT", "/api/v1/crates/new", token, None);
        let krate = format!("reached-{}-{host}", self.board.now().as_secs());
        publish.body = Package::new(&krate, "1.0.0").frame();
        let reaching = self.until_it_succeeds(host, &publish);
        if timeout(REACH_WITHIN, reaching).await.is_err() {
            self.board.violation(format!(
                "liveness: no publish at {host} for {REACH_WITHIN:?}, although at most one other node has a fault"
            ));
        }
    }

    async fn prove(&self, token: &str, hosts: &[String]) {
        for (number, host) in hosts.iter().enumerate() {
            let krate = format!("proof-{number}");
            let mut publish = call("PUT", "/api/v1/crates/new", token, None);
            publish.body = Package::new(&krate, "1.0.0").frame();
            self.until_it_succeeds(host, &publish).await;
            for other in hosts {
                let read = call("GET", format!("/index/{}", index_path(&krate)), &self.token, None);
                self.until_it_succeeds(other, &read).await;
            }
        }
        self.board.count("proven");
    }

    /// Repeats a request until it succeeds. There is no time limit here, because the harness has one.
    async fn until_it_succeeds(&self, host: &str, request: &HttpRequest) {
        loop {
            let answer = self.said(host, request.clone()).await;
            if answer.is_some_and(|answer| answer.status == 200) {
                return;
            }
            sleep(Duration::from_millis(500)).await;
        }
    }

    async fn collect(&self, hosts: &[String]) {
        let Some(events) = self.events(hosts).await else {
            return self.board.violation("the history cannot be read at the end");
        };
        let crates: BTreeSet<String> = events
            .iter()
            .filter_map(|event| event["stream"].as_str()?.strip_prefix("crate:"))
            .map(str::to_owned)
            .collect();
        let mut last = Final::new(events);
        for host in hosts {
            for krate in &crates {
                // Index files are requested by the original spelling of the name, in lower case.
                let name = created_as(&last.events, krate);
                let path = format!("/index/{}", index_path(&name));
                let answer = self.said(host, call("GET", path, &self.token, None)).await;
                let file = match answer {
                    Some(answer) if answer.status == 200 => {
                        Some(LastFile { etag: answer.etag.unwrap_or_default(), bytes: answer.body })
                    }
                    Some(answer) if answer.status == 404 => None,
                    _ => {
                        let what = format!("{host} does not show {name} at the end");
                        return self.board.violation(what);
                    }
                };
                last.file(host, krate, file);
            }
        }
        *self.traffic.last.lock() = Some(last);
    }

    async fn events(&self, hosts: &[String]) -> Option<Vec<Value>> {
        let host = hosts.first()?;
        let mut events: Vec<Value> = Vec::new();
        loop {
            let path = format!("/api/v1/events?after={}&limit=500", events.len());
            let answer = self.said(host, call("GET", path, &self.token, None)).await?;
            let page: Value = serde_json::from_slice(&answer.body).ok()?;
            let more = page["events"].as_array()?.clone();
            if more.is_empty() {
                return Some(events);
            }
            events.extend(more);
        }
    }
}

/// The original spelling of a crate's name, in lower case. It is in the first event of the crate's stream.
fn created_as(events: &[Value], canonical: &str) -> String {
    let stream = format!("crate:{canonical}");
    let created = events.iter().find(|event| event["stream"] == stream.as_str());
    let name = created.and_then(|event| event["content"]["name"].as_str());
    name.unwrap_or(canonical).to_lowercase()
}
