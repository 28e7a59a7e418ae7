//! The machines pull their images through the registry that runs on them, as in `docs/formats/kubernetes-images.md`, and then all of them restart.

use cratekeeper_tests::figure;
use serde_json::json;

use super::{MACHINES, power};
use crate::harness::{Release, block, eventually};

const PAGE: &str = "docs/formats/kubernetes-images.md";
/// The hosts in the names of the application's image and of the registry's own. The office has both images.
const PUBLIC: &str = "public.example.com";
const VENDOR: &str = "vendor.example.com";
/// A `hosts.toml` that does not lead to the release.
const DIRECT: &str = r#"[host."http://images.example.com"]"#;
/// The nodes reach their upstream on a port of its own, so that it can be closed for them alone.
const UPSTREAM_PORT: &str =
    "PREROUTING --destination 10.210.0.1 --protocol tcp --dport 5000 --jump REDIRECT --to-ports 80";

const APPLICATION: &str = "
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: app}
spec:
  selector: {matchLabels: {app.kubernetes.io/component: app}}
  template:
    metadata: {labels: {app.kubernetes.io/component: app}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: app
          image: public.example.com/library/app:1
          imagePullPolicy: Always
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
";

scenario!(
    a_cluster_that_pulls_through_its_registry_can_restart,
    "restart",
    Mistake {
        file: "values.yaml",
        right: "pullPolicy: IfNotPresent",
        wrong: "pullPolicy: Always",
        noticed: "everything runs with the images on the machines",
    }
);
async fn a_cluster_that_pulls_through_its_registry_can_restart(release: &Release) {
    let through_itself = install(release).await;
    set_hosts(release, &MACHINES, PUBLIC, &through_itself).await;
    start_application(release).await;

    let close = format!("iptables --table nat --delete {UPSTREAM_PORT}");
    release.run(&close).await;
    restart(release, Images::Deleted).await;
    everything_runs(release, "without images and without the upstream").await;
    open_upstream(release).await;

    save_image(release).await;
    set_hosts(release, &MACHINES, VENDOR, &through_itself).await;
    restart(release, Images::Kept).await;
    everything_runs(release, "with the images on the machines").await;

    restart(release, Images::Deleted).await;
    eventually("all pods wait for their images", 180, async || {
        let listed = release.run("kubectl get pods --no-headers").await;
        listed.lines().filter(|it| it.contains("ImagePull")).count() == 6
    })
    .await;
    let import = block(PAGE, "images import");
    let on_first = format!(
        r#". "$SOURCES/tests/kubernetes/cluster/lib.sh"; on m1 env --chdir "$PWD" {}"#,
        import.trim()
    );
    release.run(&on_first).await;
    set_hosts(release, &["m2"], VENDOR, DIRECT).await;
    everything_runs(release, "after the way out").await;
}

/// Returns the `hosts.toml` that leads to the release.
async fn install(release: &Release) -> String {
    open_upstream(release).await;
    set_hosts(release, &MACHINES, VENDOR, DIRECT).await;
    let values = block(PAGE, "upstreams:")
        .replace("https://registry.example.net", "http://images.example.com:5000")
        .replace("images.example.net", &format!("{PUBLIC}, {VENDOR}"));
    release.terminal.write("images.yaml", &values);
    let forget = "kubectl delete priorityclass registry --ignore-not-found";
    release.run(forget).await;
    release.terminal.follow(PAGE, "create priorityclass").await;
    let flags = format!(
        "--values images.yaml --set priorityClassName=registry,image.repository={VENDOR}/cratekeeper"
    );
    release.install(&flags).await;
    let notes = release.run("helm get notes crates").await;
    assert!(notes.contains("its own image"), "no warning: {notes}");

    let wanted = json!({"name": "machines", "scopes": ["read"]});
    let (_, token) = release.internal().create_token("admin", &wanted).await;
    let file = release.terminal.adapted(&block(PAGE, "[header]"));
    file.replace("TOKEN", &token)
}

async fn open_upstream(release: &Release) {
    let rule = |action| format!("iptables --table nat --{action} {UPSTREAM_PORT}");
    let open = format!("{} || {}", rule("check"), rule("append"));
    release.run(&open).await;
}

async fn set_hosts(release: &Release, machines: &[&str], host: &str, text: &str) {
    release.terminal.write("hosts.toml", text);
    for machine in machines {
        let file = format!("$CLUSTER_STATE/machines/{machine}/registries/{host}/hosts.toml");
        let copy = format!(r#"install -D --mode 600 hosts.toml "{file}""#);
        release.run(&copy).await;
    }
}

async fn start_application(release: &Release) {
    release.terminal.write("app.yaml", APPLICATION);
    let commands = r#"
        container=$(buildah from scratch)
        buildah copy $container "$CLUSTER_STATE/pause/pause" app.yaml /
        buildah config --entrypoint '["/pause"]' $container
        buildah commit --quiet --rm $container app
        buildah push --quiet --tls-verify=false --creds "admin:$(cat "$CLUSTER_STATE/images/admin-token")" \
            app docker://images.example.com/library/app:1
        kubectl apply --filename app.yaml"#;
    release.run(commands).await;
    everything_runs(release, "for the first time").await;
    // The image has a manifest, a configuration and one layer.
    eventually("the image is recorded", 60, async || {
        let events = release.internal().history().await;
        let uses = events.iter().filter(|it| it["type"] == "public_file_used");
        uses.count() >= 3
    })
    .await;
}

async fn save_image(release: &Release) {
    let commands = release.terminal.adapted(&block(PAGE, "skopeo copy"));
    let plain = commands.replace("skopeo copy", "skopeo copy --src-tls-verify=false");
    release.run(&plain).await;
}

#[derive(PartialEq)]
enum Images {
    Kept,
    Deleted,
}

/// Replaces all pods while the machines are off, so that none has its earlier status.
async fn restart(release: &Release, images: Images) {
    for machine in MACHINES {
        power(release, "off", machine).await;
    }
    let replace = "kubectl delete pods --all --force --grace-period 0";
    release.run(replace).await;
    if images == Images::Deleted {
        let delete = r#"rm -rf "$CLUSTER_STATE"/machines/m[123]/lib/containerd"#;
        release.run(delete).await;
    }
    for machine in MACHINES {
        power(release, "on", machine).await;
    }
}

async fn everything_runs(release: &Release, when: &str) {
    let what = format!("everything runs {when}");
    let took = eventually(&what, 360, async || {
        let all = [release.pods().await, release.pods_of("app").await].concat();
        all.iter().filter(|pod| pod.ready).count() == 6
    })
    .await;
    release.healthy().await;
    figure(&format!("{what}, s"), took.as_secs());
}
