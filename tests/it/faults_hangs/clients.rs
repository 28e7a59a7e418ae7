//! The columns of the table: what clients try through the balancer, without retries.

use std::cell::Cell;
use std::time::Duration;

use cratekeeper_tests::{Cargo, Client, Package, Visitor, mirrored_crate_path, wait_until};
use futures::future::join_all;
use reqwest::Method;

use super::site::Site;
use crate::popular_crates::too_large_for_memory;

pub(super) const COLUMNS: [&str; 5] =
    ["builds", "uncached files", "publishing", "new public crates", "sign-in"];
/// Less than a node waits for a disk, so a download that has waited for one fails.
const DOWNLOAD_WITHIN: Duration = Duration::from_secs(9);

pub(super) struct Clients {
    http: Client,
    builder: Cargo,
    publisher: Cargo,
    names: Cell<usize>,
}

impl Clients {
    /// Publishes the crate that builds need, and lets each node cache it.
    pub(super) async fn prepare(site: &Site) -> Clients {
        let cluster = &site.cluster;
        let clients = Clients {
            http: cluster.admin(),
            builder: cluster.cargo("builder"),
            publisher: cluster.cargo("publisher"),
            names: Cell::new(0),
        };

        let name = clients.new_name();
        clients.http.publish(&too_large_for_memory(&name, "1.0.0")).await.expect_ok(&name);
        for place in 0..cluster.nodes.len() {
            cluster.admin_at(place).download(&name, "1.0.0").await.expect_ok(&name);
        }
        let dependency = format!(r#"{name} = {{ version = "1", registry = "mine" }}"#);
        clients.builder.library("app", "1.0.0", &dependency);
        clients
    }

    fn new_name(&self) -> String {
        format!("crate{}", self.names.replace(self.names.get() + 1))
    }

    /// Publishes a crate, and returns its name.
    pub(super) async fn new_crate(&self) -> String {
        let name = self.new_name();
        self.http.publish(&Package::new(&name, "1.0.0")).await.expect_ok(&name);
        name
    }

    /// Runs cargo forever, whatever its results are.
    pub(super) async fn keep_working(&self) {
        let mut turns = tokio::time::interval(Duration::from_secs(2));
        loop {
            let _ = tokio::join!(turns.tick(), self.fetch(), self.publish());
        }
    }

    pub(super) async fn wait_for_recovery(&self, site: &Site) {
        for place in 0..site.cluster.nodes.len() {
            let (client, package) =
                (site.cluster.admin_at(place), Package::new(&self.new_name(), "1.0.0"));
            wait_until("each node publishes again", async || {
                client.publish(&package).await.status == 200
            })
            .await;
        }
        wait_until("builds work again", async || self.fetch().await.is_ok()).await;
    }

    pub(super) async fn try_all(
        &self,
        site: &Site,
        uncached: &str,
    ) -> [Result<(), String>; COLUMNS.len()] {
        let public = Package::new(&self.new_name(), "1.0.0");
        site.upstream.add(&public);
        let impatient = self.http.clone().with_timeout(DOWNLOAD_WITHIN);

        let results = tokio::join!(
            self.fetch(),
            download(&impatient, format!("/api/v1/crates/{uncached}/1.0.0/download")),
            self.publish(),
            download(&self.http, mirrored_crate_path(&public.name, "1.0.0")),
            sign_in(site),
        );
        results.into()
    }

    async fn fetch(&self) -> Result<(), String> {
        self.builder.forget();
        run(&self.builder, "app", &["fetch"]).await
    }

    async fn publish(&self) -> Result<(), String> {
        let name = self.new_name();
        // With these, its log entry needs several packets.
        let features: Vec<String> =
            (0..100).map(|it| format!("optional-feature-{it} = []")).collect();
        self.publisher.library(&name, "1.0.0", &format!("[features]\n{}", features.join("\n")));
        run(&self.publisher, &name, &["publish", "--no-verify", "--allow-dirty"]).await
    }
}

async fn run(cargo: &Cargo, project: &str, command: &[&str]) -> Result<(), String> {
    let arguments = [command, &["--config", "net.retry=0"]].concat();
    let outcome = cargo.run(&cargo.place(project), &arguments).await;
    outcome.success.then_some(()).ok_or(outcome.stderr)
}

/// Sends several requests, which the balancer spreads over its nodes.
async fn download(client: &Client, path: String) -> Result<(), String> {
    for sent in join_all((0..6).map(|_| client.try_send(Method::GET, &path, None, &[]))).await {
        let answer = sent.map_err(|error| format!("{error:?}"))?;
        if answer.status != 200 {
            return Err(format!("{} {}", answer.status, answer.text()));
        }
    }
    Ok(())
}

async fn sign_in(site: &Site) -> Result<(), String> {
    let visitor = Visitor::new(&site.cluster.public_url);
    let mut page = "/login?to=/me".to_owned();
    while page != "/me" {
        let answer = visitor.get(&page).await;
        page = answer.header("location").ok_or(format!("{page}: {}", answer.status))?.to_owned();
    }
    Ok(())
}
