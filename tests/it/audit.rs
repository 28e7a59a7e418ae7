//! Lists of contents, and the vulnerabilities that they reveal. The tests run their own OSV database.

mod advisories;
mod command_and_pages;
mod crates;
pub(crate) mod findings;
pub(crate) mod gaps;
mod guide;
mod inputs;
mod list_objects;
mod malware;
mod osv_scanner;
mod overview;
mod own_sbom;
mod programs;
mod real_tools;
mod recalls;
mod surveys;
mod uploads;
pub(crate) mod verdicts;
mod worker;

use std::fs;
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Cli, Client, Cluster, ImageContent, NpmPackage, OsvDatabase, OsvReport, Outcome, Setup, Tar,
    cyclonedx, digest_of, gzip, wait_for, wait_until,
};
use serde_json::{Value, json};
use tokio::process::Command;

/// Time after which [`Registry::add_advisory`] tries another leader. A node reads the database within half a second after it gets leadership.
const LEADERSHIP_TIME: Duration = Duration::from_secs(2);

/// A cluster that serves all formats, mirrors none, and reads its advisories from `osv`.
pub(crate) struct Registry {
    pub(crate) cluster: Cluster,
    /// Nodes read npm when they start, and other ecosystems when a list first names them. After that, use [`Registry::add_advisory`].
    pub(crate) osv: OsvDatabase,
}

impl Registry {
    pub(crate) async fn start(nodes: usize) -> Registry {
        Registry::start_with(Setup::nodes(nodes)).await
    }

    pub(crate) async fn start_with(setup: Setup) -> Registry {
        Registry::start_on(setup, OsvDatabase::start().await).await
    }

    pub(crate) async fn start_on(setup: Setup, osv: OsvDatabase) -> Registry {
        let formats = vec!["image", "npm", "pypi", "maven", "go", "gem"];
        let complete = setup.set("packages.formats", formats).set("policy.osv", osv.url());
        let cluster = complete.start().await;
        Registry { cluster, osv }
    }

    /// Adds a report, and waits until all nodes find the advisory `id` in the package with this URL. The leader would read it only after minutes,
    /// so this transfers leadership, or restarts a single node.
    pub(crate) async fn add_advisory(&mut self, report: OsvReport, id: &str, url: &str) {
        self.osv.add(report);
        if let [only] = &mut self.cluster.nodes[..] {
            only.stop().await;
            only.start_and_wait().await;
        }

        let (cluster, list) = (&self.cluster, cyclonedx(&[url]));
        for place in 0..cluster.nodes.len() {
            let mut transferred: Option<Instant> = None;
            wait_until(&format!("node {place} has {id}"), async || {
                let admin = cluster.admin_at(place);
                let answer = admin.post("/api/v1/audit?all=true", &list).await;
                let is_found = answer.status == 200 && answer.text().contains(id);
                if !is_found && transferred.is_none_or(|at| at.elapsed() > LEADERSHIP_TIME) {
                    let step = usize::from(cluster.leader().await == place);
                    let next = (place + step) % cluster.nodes.len();
                    cluster.transfer_leader(next).await;
                    transferred = Some(Instant::now());
                }
                is_found
            })
            .await;
        }
    }

    /// Pushes an image or an index to a name such as `shop/api`, and waits until all nodes have it.
    pub(crate) async fn push(&self, name: &str, tag: &str, image: &ImageContent) {
        self.cluster.admin().image(name).push(tag, image).await;
        self.cluster.wait_converged().await;
    }

    /// Publishes an npm package, and waits until all nodes have it.
    pub(crate) async fn publish(&self, name: &str, version: &str) {
        let package = NpmPackage::new(name, version);
        let answer = self.cluster.admin().publish(&package).await;
        answer.expect_ok(name);
        self.cluster.wait_converged().await;
    }

    /// Uploads the publisher's list for a release such as `image:shop/api@1.4`, and waits until all nodes have its event.
    pub(crate) async fn upload(&self, release: &str, list: &Value) {
        let file = self.write("uploaded.cdx.json", &list.to_string());
        self.succeeds(&["sbom", "upload", release, &file]).await;
        self.cluster.wait_converged().await;
    }

    /// Stores a list as the worker does, for one platform of an image such as `shop/api`. Waits until all nodes have its event.
    pub(crate) async fn store_as_worker(&self, name: &str, image: &ImageContent, list: &Value) {
        let admin = self.cluster.admin();
        // Only the first call creates the account.
        admin.create_account("lister", "publisher").await;
        let token =
            json!({"name": format!("worker-{}", fastrand::u64(..)), "scopes": ["sbom", "read"]});
        let worker = admin.with_token(&admin.create_token("lister", &token).await.1);

        let digest = image.digest();
        let path = format!("/api/v1/sbom/result?id=image:{name}&version={digest}");
        worker.put_json(&path, list).await.expect_ok(&path);
        self.cluster.wait_converged().await;
    }

    /// Writes a file to the directory in which commands run. Returns its name.
    pub(crate) fn write(&self, name: &str, text: &str) -> String {
        let path = self.cluster.scratch.path().join(name);
        fs::write(path, text).expect("the test's directory is writable");
        name.to_owned()
    }

    /// Returns the CLI for one node, in the test's directory.
    pub(crate) fn command(&self, node: usize, token: &str, arguments: &[&str]) -> Command {
        let directory = self.cluster.scratch.path();
        Cli::new(arguments)
            .env("HOME", directory)
            .login(&self.cluster.nodes[node].url(), token)
            .current_dir(directory)
            .into_command()
    }

    /// Runs the CLI as an administrator, against the last node.
    pub(crate) async fn run(&self, arguments: &[&str]) -> Outcome {
        let last = self.cluster.nodes.len() - 1;
        let mut command = self.command(last, &self.cluster.admin_token, arguments);
        command.output().await.expect("the binary starts").into()
    }

    /// Like [`Registry::run`], for a command that must succeed. Returns its standard output.
    pub(crate) async fn succeeds(&self, arguments: &[&str]) -> String {
        let outcome = self.run(arguments).await;
        let Outcome { stdout, stderr, .. } = &outcome;
        assert!(outcome.success, "{arguments:?}: {stdout}{stderr}");
        outcome.stdout
    }
}

/// Returns the audit of a release with its folded findings, once no gap is pending.
pub(crate) async fn settled_audit(client: &Client, id: &str, version: &str) -> Value {
    let path = format!("/api/v1/package/audit?id={id}&version={version}&all=true");
    wait_for(&format!("nothing is pending in {path}"), async || {
        let report = client.get(&path).await.expect_ok(&path).json();
        let mut gaps = report["gaps"].as_array().expect("a list").iter();
        gaps.all(|gap| gap["pending"] == false).then_some(report)
    })
    .await
}

/// Returns an image with one layer, from the paths and contents of its files. [`ImageContent::index`] joins images to an index.
pub(crate) fn image_of(files: &[(&str, &str)]) -> ImageContent {
    let add = |tar: Tar, (path, text): &(&str, &str)| tar.file(path, text.as_bytes());
    image_of_layers(&[files.iter().fold(Tar::new(), add).finish()])
}

/// Returns an image whose layers are these uncompressed tar archives.
pub(crate) fn image_of_layers(layers: &[Vec<u8>]) -> ImageContent {
    let digests = Vec::from_iter(layers.iter().map(|layer| digest_of(layer)));
    let config = json!({
        "architecture": "amd64",
        "os": "linux",
        "rootfs": {"type": "layers", "diff_ids": digests},
    });
    let mut blobs = vec![config.to_string().into()];
    blobs.extend(layers.iter().map(|layer| gzip(layer).into()));
    ImageContent::with(blobs)
}
