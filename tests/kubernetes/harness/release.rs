//! One release of the chart, in a namespace of its own.

use std::collections::BTreeSet;
use std::fs;

use cratekeeper_api::{ClusterStatus, Member};
use cratekeeper_tests::{Cargo, Client, NO_TOKEN, Package};
use reqwest::Method;

use super::{CHART_README, GUIDE, Pod, Terminal, block, eventually};

/// The name of the StatefulSet and the Service.
pub(crate) const NODES: &str = "crates-cratekeeper";
/// Changes the values that follow it, and keeps all others.
pub(crate) const UPGRADE: &str =
    "helm upgrade crates ./deploy/helm/cratekeeper --reset-then-reuse-values";

#[derive(Debug)]
pub(crate) struct Release {
    pub(crate) terminal: Terminal,
    kubernetes: Client,
}

impl Release {
    /// Creates the bucket, the namespace and the Secret. Pods must comply with the strictest security standard.
    pub(crate) async fn prepare(namespace: &'static str) -> Release {
        let terminal = Terminal::open(namespace).await;

        let setup = format!(
            "kubectl delete namespace {namespace} --ignore-not-found
            kubectl wait --for condition=Ready nodes --all --timeout 2m"
        );
        terminal.run(&setup).await;
        terminal.create_bucket(&terminal.bucket).await;
        terminal.follow(GUIDE, "kubectl create namespace").await;
        let label = format!(
            "kubectl label namespace {namespace} pod-security.kubernetes.io/enforce=restricted"
        );
        terminal.run(&label).await;
        Release { terminal, kubernetes: Client::new("http://127.0.0.1:8001", NO_TOKEN) }
    }

    pub(crate) async fn run(&self, commands: &str) -> String {
        self.terminal.run(commands).await
    }

    /// The commands with which the guide installs three nodes. They end with `helm install`.
    pub(crate) fn install_commands(&self) -> String {
        self.terminal.adapted(&block(GUIDE, "helm install crates"))
    }

    /// Installs three nodes with the values of the guide and these flags, and waits until clients can use them.
    pub(crate) async fn install(&self, flags: &str) {
        self.begin_install(flags).await;
        self.installed().await;
    }

    /// Like `install`, but it does not wait.
    pub(crate) async fn begin_install(&self, flags: &str) {
        self.run(&format!("{} {flags}", self.install_commands())).await;
    }

    /// Installs one node that keeps its packages on its volume, as the chart's README does. Clients use its Service.
    pub(crate) async fn install_one_node(&self) {
        let commands = block(CHART_README, "cratekeeper \\\n  --set publicUrl");
        self.run(&self.terminal.adapted(&commands)).await;
        self.read_token().await;
        self.rolled_out().await;
    }

    /// Waits until the release is healthy, and the Ingress has its certificate.
    pub(crate) async fn installed(&self) {
        self.read_token().await;
        self.reachable().await;
    }

    /// Like `installed`, for an administrator who already has the token.
    pub(crate) async fn reachable(&self) {
        self.rolled_out().await;
        let public = self.public();
        eventually("the Ingress answers with a trusted certificate", 60, async || {
            let answer = public.try_send(Method::GET, "/index/config.json", None, &[]).await;
            answer.is_ok_and(|answer| answer.status == 200)
        })
        .await;
    }

    /// Runs the command that `helm install` has printed.
    pub(crate) async fn read_token(&self) {
        self.run(r#"eval "$(helm get notes crates | grep --after-context 1 'get secret')" > admin-token"#).await;
    }

    /// Like `read_token`, for manifests that Helm has only rendered.
    pub(crate) async fn read_token_from_secret(&self) {
        let get =
            format!("kubectl get secret {NODES}-admin-token --output jsonpath={{.data.token}}");
        self.run(&format!("{get} | base64 --decode > admin-token")).await;
    }

    /// The IDs and the content of the three Secrets that the chart generates.
    pub(crate) async fn generated_secrets(&self) -> String {
        let fields = "{.items[*].metadata.uid} {.items[*].data}";
        let names = format!("{NODES}-{{admin-token,peer-self-ca,peer-self-tls}}");
        self.run(&format!("kubectl get secrets {names} --output 'jsonpath={fields}'")).await
    }

    /// Changes values, and keeps all others. It does not wait.
    pub(crate) async fn upgrade(&self, flags: &str) {
        self.run(&format!("{UPGRADE} {flags}")).await;
    }

    /// Waits until all pods have the newest values, and the cluster is healthy.
    pub(crate) async fn rolled_out(&self) -> ClusterStatus {
        self.run("kubectl rollout status statefulset --timeout 5m").await;
        self.healthy().await
    }

    /// Waits until each pod is a member, and nothing is wrong.
    pub(crate) async fn healthy(&self) -> ClusterStatus {
        let mut status = None;
        eventually("the cluster is healthy", 120, async || {
            let pods = self.pods().await;
            status = self.try_status().await;
            status.as_ref().is_some_and(|status| {
                let complete =
                    status.members.len() == pods.len() && pods.iter().all(|pod| pod.ready);
                complete && status.health == "healthy"
            })
        })
        .await;
        status.expect("it is healthy")
    }

    pub(crate) async fn try_status(&self) -> Option<ClusterStatus> {
        // With a new connection, because the pod of the last one can be gone.
        let answer = self.internal().try_send(Method::GET, "/api/v1/cluster", None, &[]).await;
        serde_json::from_slice(&answer.ok()?.body).ok()
    }

    /// The member in this pod, once the cluster is healthy.
    pub(crate) async fn member(&self, pod: &str) -> Member {
        let mut members = self.healthy().await.members.into_iter();
        members.find(|member| member.name == pod).expect("each pod is a member")
    }

    pub(crate) async fn leader(&self) -> Pod {
        let mut members = self.healthy().await.members.into_iter();
        let leader = members.find(|member| member.leader);
        self.pod(&leader.expect("a healthy cluster has a leader").name).await
    }

    /// The pods of voters and readers, sorted by name.
    pub(crate) async fn pods(&self) -> Vec<Pod> {
        self.pods_of("node").await
    }

    pub(crate) async fn pods_of(&self, component: &str) -> Vec<Pod> {
        let namespace = self.terminal.namespace;
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods?labelSelector=app.kubernetes.io/component={component}"
        );
        let list = self.kubernetes.get(&path).await.expect_ok("the pods").json();
        let items = list["items"].as_array().expect("a list has items");
        items.iter().map(Pod::from_object).collect()
    }

    pub(crate) async fn pod(&self, name: &str) -> Pod {
        let found = self.pods().await.into_iter().find(|pod| pod.name == name);
        found.unwrap_or_else(|| panic!("there is no pod {name}"))
    }

    /// What `kubectl logs` shows, or the reason why there is no log yet.
    pub(crate) async fn log(&self, pod: &str) -> String {
        let path = format!("/api/v1/namespaces/{}/pods/{pod}/log", self.terminal.namespace);
        self.kubernetes.get(&path).await.text()
    }

    /// Panics unless each of the three nodes has a machine of its own.
    pub(crate) async fn assert_apart(&self) {
        let pods = self.pods().await;
        let machines: BTreeSet<&str> = pods.iter().map(|pod| &*pod.machine).collect();
        assert_eq!(machines.len(), 3, "nodes share a machine: {pods:?}");
    }

    /// Panics if one of these pods was replaced, or has restarted its container.
    pub(crate) async fn assert_undisturbed(&self, before: &[Pod]) {
        let now = self.pods().await;
        for pod in before {
            let same = now.iter().any(|it| it.uid == pod.uid && it.restarts == pod.restarts);
            assert!(same, "{} has restarted", pod.name);
        }
    }

    pub(crate) fn token(&self) -> String {
        let file = self.terminal.scratch.path().join("admin-token");
        fs::read_to_string(file).expect("the token was read")
    }

    /// An administrator who uses the Ingress.
    pub(crate) fn public(&self) -> Client {
        self.client_of(&self.terminal.host())
    }

    pub(crate) fn client_of(&self, host: &str) -> Client {
        let authority = fs::read_to_string("/etc/ssl/certs/ca-certificates.crt");
        Client::trusting(
            &format!("https://{host}"),
            &self.token(),
            &authority.expect("the office has one"),
        )
    }

    /// An administrator who uses the Service.
    pub(crate) fn internal(&self) -> Client {
        Client::new(&self.url_of(NODES), &self.token())
    }

    pub(crate) fn url_of(&self, service: &str) -> String {
        format!("http://{service}.{}.svc.cluster.local", self.terminal.namespace)
    }

    /// Cargo with the administrator's token. Its registry `mine` is this one.
    pub(crate) fn cargo(&self, who: &str) -> Cargo {
        let index = format!("sparse+https://{}/index/", self.terminal.host());
        Cargo::new(&self.terminal.scratch, who, &index, &self.token())
    }

    pub(crate) async fn publish(&self, package: &Package) {
        self.internal().publish(package).await.expect_ok("a publish");
    }

    /// Panics unless the index has this version, and its tarball can be downloaded.
    pub(crate) async fn assert_has(&self, package: &Package) {
        let Package { name, version, .. } = package;
        let client = self.internal();
        let lines = client.index_lines(name).await;
        assert!(lines.iter().any(|line| line["vers"] == **version), "{name} {version} is lost");
        let download = client.download(name, version).await.expect_ok("a download");
        assert!(download.body == package.tarball(), "{name} {version} has changed");
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        let collect_logs = r#"
            kubectl get events --sort-by .lastTimestamp > logs/events.log
            kubectl get pods --output wide > logs/pods.log
            for pod in $(kubectl get pods --output name); do kubectl logs "$pod" &> "logs/${pod#pod/}.log" || true; done"#;
        if std::thread::panicking() {
            let _ = self.terminal.shell(collect_logs).output();
        }
        // Nodes that stop together would wait for each other. The next scenario needs all machines.
        let namespace = self.terminal.namespace;
        let remove = format!(
            "kubectl delete statefulsets,deployments,cronjobs --all --cascade=orphan
            kubectl delete pods --all --grace-period 1 --wait=false
            kubectl delete namespace {namespace} --wait=false
            for machine in m1 m2 m3; do \"$SOURCES\"/tests/kubernetes/cluster/power on $machine; done
            kubectl uncordon m1 m2 m3"
        );
        let removed = self.terminal.shell(&remove).output();
        let is_gone = removed.as_ref().is_ok_and(|output| output.status.success());
        assert!(is_gone || std::thread::panicking(), "{removed:?}");
    }
}
