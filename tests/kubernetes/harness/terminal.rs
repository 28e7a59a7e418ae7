//! Runs commands as the administrator of the cluster, also those of the documentation.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use cratekeeper_tests::{Outcome, Scratch, workspace};

pub(crate) const GUIDE: &str = "docs/install/kubernetes.md";
pub(crate) const OPERATE: &str = "docs/operate/nodes.md";
pub(crate) const CHART_README: &str = "deploy/helm/cratekeeper/README.md";

/// Only a command that hangs takes longer.
const COMMAND_WITHIN: Duration = Duration::from_secs(900);

/// The block of code on a page that contains `marker`. There must be exactly one.
pub(crate) fn block(page: &str, marker: &str) -> String {
    let text = fs::read_to_string(workspace().join(page)).expect("the page exists");
    let blocks = text.split("```").skip(1).step_by(2);
    let found: Vec<&str> = blocks.filter(|block| block.contains(marker)).collect();
    assert_eq!(found.len(), 1, "blocks of {page} that contain {marker:?}");
    let (_language, code) = found[0].split_once('\n').expect("a block has lines");
    code.trim_end().to_owned()
}

/// A directory with a copy of the chart, and a namespace for `kubectl` and `helm`.
#[derive(Debug)]
pub(crate) struct Terminal {
    pub(crate) namespace: &'static str,
    /// A new one for each run, because a bucket belongs to the first cluster that has used it.
    pub(crate) bucket: String,
    pub(crate) scratch: Scratch,
    opened: Instant,
}

impl Terminal {
    pub(crate) async fn open(namespace: &'static str) -> Terminal {
        // Never the cluster that `kubectl` uses on this machine.
        let ours = std::env::var_os("CLUSTER_STATE").is_some();
        assert!(ours, "these tests need their own cluster: run scripts/prove kubernetes");
        let terminal = Terminal {
            namespace,
            bucket: format!("{namespace}-{:08x}", fastrand::u32(..)),
            scratch: Scratch::named(&format!("kubernetes-{namespace}")),
            opened: Instant::now(),
        };
        let setup = format!(
            r#"cp "$CLUSTER_STATE/admin.conf" "$KUBECONFIG"
            kubectl config set-context --current --namespace {namespace}
            mkdir bin deploy
            cp --recursive "$SOURCES"/deploy/{{helm,container}} deploy"#
        );
        terminal.run(&setup).await;
        terminal
    }

    pub(crate) fn chart(&self) -> PathBuf {
        self.scratch.path().join("deploy/helm/cratekeeper")
    }

    /// The host name that leads to the Ingress controller.
    pub(crate) fn host(&self) -> String {
        format!("{}.example.com", self.namespace)
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.scratch.path().join(file), text).expect("the directory is writable");
    }

    pub(crate) async fn create_bucket(&self, bucket: &str) {
        self.run(&format!(
            r#"garage bucket create {bucket}
            garage bucket allow --read --write {bucket} --key "$AWS_ACCESS_KEY_ID""#
        ))
        .await;
    }

    /// Runs a block of the documentation.
    pub(crate) async fn follow(&self, page: &str, marker: &str) -> String {
        self.run(&self.adapted(&block(page, marker))).await
    }

    /// Fills in what every reader has to. Scenarios run at the same time, so each has its own namespace, host and bucket.
    pub(crate) fn adapted(&self, commands: &str) -> String {
        let Terminal { namespace, bucket, .. } = self;
        let endpoint = "http://s3.example.com:3900";
        let replacements = [
            ("example.org", "example.com".to_owned()),
            ("crates.example.com", self.host()),
            ("namespace crates", format!("namespace {namespace}")),
            ("access-key-id=…", "access-key-id=$AWS_ACCESS_KEY_ID".to_owned()),
            ("secret-access-key=…", "secret-access-key=$AWS_SECRET_ACCESS_KEY".to_owned()),
            ("s3://crates/", format!("s3://{bucket}/")),
            (
                "bucket: crates",
                format!("bucket: {bucket}\n    endpoint: {endpoint}\n    pathStyle: true"),
            ),
            (
                "s3.bucket=crates",
                format!(
                    "s3.bucket={bucket},tarballs.s3.endpoint={endpoint},tarballs.s3.pathStyle=true"
                ),
            ),
        ];
        let replace = |text: String, (from, to): &(&str, String)| text.replace(from, to);
        replacements.iter().fold(commands.to_owned(), replace)
    }

    /// Runs commands and returns their output. Panics if one fails.
    pub(crate) async fn run(&self, commands: &str) -> String {
        let outcome = self.try_run(commands).await;
        assert!(outcome.success, "{commands}\nfailed: {}{}", outcome.stdout, outcome.stderr);
        outcome.stdout.trim().to_owned()
    }

    /// Runs commands, and panics unless they fail with this reason.
    pub(crate) async fn refused(&self, commands: &str, reason: &str) {
        let outcome = self.try_run(commands).await;
        assert!(!outcome.success, "{commands}\nwas not refused");
        outcome.says(&[reason]);
    }

    pub(crate) async fn try_run(&self, commands: &str) -> Outcome {
        self.log(&format!("$ {commands}"));
        let mut shell = tokio::process::Command::from(self.shell(commands));
        let ended = tokio::time::timeout(COMMAND_WITHIN, shell.kill_on_drop(true).output()).await;
        let output = ended.unwrap_or_else(|_| panic!("{commands}\nhangs"));
        let outcome = Outcome::from(output.expect("bash starts"));
        self.log(&format!("{}{}", outcome.stdout, outcome.stderr));
        outcome
    }

    pub(super) fn shell(&self, commands: &str) -> Command {
        let directory = self.scratch.path();
        let path = std::env::var("PATH").expect("there is a PATH");
        let mut shell = Command::new("bash");
        shell
            .args(["-euo", "pipefail", "-c", commands])
            .current_dir(directory)
            .stdin(Stdio::null())
            .env("PATH", format!("{}/bin:{path}", directory.display()))
            .env("HOME", directory)
            .env("SOURCES", workspace())
            .env("KUBECONFIG", directory.join("kubeconfig"))
            .env("CRATEKEEPER_SERVER", format!("https://{}", self.host()))
            .env("CRATEKEEPER_TOKEN_FILE", directory.join("admin-token"));
        shell
    }

    fn log(&self, text: &str) {
        let path = self.scratch.log("terminal");
        let mut file = OpenOptions::new()
            .create(true)
            .append(true)
            .open(path)
            .expect("the directory is writable");
        let seconds = self.opened.elapsed().as_secs();
        writeln!(file, "[{seconds} s] {}", text.trim_end()).expect("the directory is writable");
    }
}
