//! Installing and uninstalling, with the commands of the guide and both READMEs.

use std::time::Duration;

use cratekeeper_tests::{Cargo, NO_TOKEN, Package};
use tokio::net::TcpStream;

use crate::harness::{GUIDE, NODES, Release, Traffic, block, eventually};
use crate::images::VERSION;

pub(crate) const CHART: &str = "deploy/helm/cratekeeper";

scenario!(
    the_guide_installs_a_registry_that_cargo_can_use,
    "guide",
    Mistake {
        file: "templates/ingress.yaml",
        right: "{{- with .tls }}",
        wrong: "{{- with .TLS }}",
        noticed: "the Ingress answers with a trusted certificate",
    }
);
async fn the_guide_installs_a_registry_that_cargo_can_use(release: &Release) {
    release.install("").await;
    release.terminal.follow(GUIDE, "helm test").await;
    assert_eq!(release.terminal.follow(GUIDE, "echo works").await, "works");
    let pods = release.pods().await;
    release.assert_apart().await;
    use_private_registry(release).await;

    release.terminal.follow("docs/operate/upgrade.md", "sh\nhelm upgrade crates").await;
    release.rolled_out().await;
    release.assert_undisturbed(&pods).await;
}

async fn use_private_registry(release: &Release) {
    let cargo = release.cargo("developer");
    cargo.ok(&cargo.library("first", "1.0.0", ""), &["publish", "--allow-dirty"]).await;
    let project =
        cargo.library("second", "1.0.0", r#"first = { version = "1", registry = "mine" }"#);
    cargo.ok(&project, &["check"]).await;

    let index = format!("sparse+https://{}/index/", release.terminal.host());
    let anonymous = Cargo::new(&release.terminal.scratch, "stranger", &index, NO_TOKEN);
    let own =
        anonymous.library("third", "1.0.0", r#"first = { version = "1", registry = "mine" }"#);
    for command in [&["check"][..], &["publish", "--allow-dirty", "--no-verify"]] {
        let outcome = anonymous.run(&own, command).await;
        assert!(!outcome.success, "cargo {command:?} works without a token");
        outcome.says(&["token"]);
    }
    let stranger = release.public().with_token("");
    assert_eq!(stranger.download("first", "1.0.0").await.status, 401, "a download without a token");
}

scenario!(
    the_readme_installs_a_registry_that_cargo_can_use,
    "readme",
    Mistake {
        file: "templates/_modes.tpl",
        right: "ternary 1 3",
        wrong: "ternary 1 1",
        noticed: "the number of nodes",
    }
);
async fn the_readme_installs_a_registry_that_cargo_can_use(release: &Release) {
    install_from_readme(release, "").await;
    release.assert_apart().await;
    let members = release.healthy().await.members;
    assert!(members.iter().all(|it| it.certificate_expires_at.is_some()), "no mutual TLS");
    use_private_registry(release).await;
}

/// Deletes the namespace, and follows README.md with these additional flags. Skips its two commands of Docker, which need public
/// images. `images` has pushed that tag.
pub(crate) async fn install_from_readme(release: &Release, flags: &str) {
    let terminal = &release.terminal;
    release.run(&format!("kubectl delete namespace {}", terminal.namespace)).await;
    let preparation = terminal
        .adapted(&block("README.md", "kubectl create namespace"))
        .replace("=KEY_ID", "=$AWS_ACCESS_KEY_ID")
        .replace("=SECRET", "=$AWS_SECRET_ACCESS_KEY");
    release.run(&format!("docker() {{ :; }}\n{preparation}")).await;
    let install = format!("{} {flags}", block("README.md", "helm install crates"));
    release.run(&terminal.adapted(&install)).await;
    add_load_balancer(release).await;
    release.installed().await;
    assert_eq!(release.pods().await.len(), 3, "the number of nodes");
}

/// README.md leaves it to the reader.
pub(crate) async fn add_load_balancer(release: &Release) {
    let load_balancer = format!(
        "kubectl create ingress own --class traefik --rule '{}/*={NODES}:80,tls=own-tls' \
            --annotation cert-manager.io/cluster-issuer=letsencrypt",
        release.terminal.host()
    );
    release.run(&load_balancer).await;
}

/// Runs the chart's hook Job like Argo CD, and returns its log.
pub(crate) async fn run_sync_hook(release: &Release, values: &str) -> String {
    let commands = format!(
        "helm template crates {CHART} {values} --show-only templates/sync-hook.yaml > hook.yaml
        kubectl create --filename hook.yaml >&2"
    );
    release.run(&commands).await;
    eventually("the Job has ended", 180, async || {
        let conditions =
            "kubectl get jobs --output 'jsonpath={.items[*].status.conditions[*].type}'";
        release.run(conditions).await.split(' ').any(|it| ["Complete", "Failed"].contains(&it))
    })
    .await;

    let log = release.run("kubectl logs --selector app.kubernetes.io/component=sync").await;
    release.run("kubectl delete --filename hook.yaml --cascade=foreground").await;
    log
}

scenario!(
    rendered_manifests_install_and_update_a_registry,
    "rendered",
    Mistake {
        file: "templates/secrets.yaml",
        right: r#"(include "cratekeeper.hasClusterAccess" .)"#,
        wrong: "true",
        noticed: "each sync changes the manifests",
    }
);
/// Like Argo CD, this renders the chart without access to the cluster, and runs its Job before each sync.
async fn rendered_manifests_install_and_update_a_registry(release: &Release) {
    release.run(&release.install_commands().replace("helm install", "helm template")).await;
    let sync = async |flags: &str| {
        let values = format!("--values values.yaml --set peerTls.mode= {flags}");
        run_sync_hook(release, &values).await;
        let commands = format!(
            "helm template crates {CHART} {values} --no-hooks > manifests.yaml
            kubectl apply --filename manifests.yaml"
        );
        release.run(&commands).await;
        release.run("sha256sum manifests.yaml").await
    };

    let first = sync("").await;
    let secrets = release.generated_secrets().await;
    assert_eq!(sync("").await, first, "each sync changes the manifests");
    release.read_token_from_secret().await;
    release.reachable().await;
    use_private_registry(release).await;

    let before = release.pods().await;
    let traffic = Traffic::start(release).await;
    sync("--set image.tag=rebuilt").await;
    release.rolled_out().await;
    traffic.stop(release).await.assert_none_failed();
    for (old, new) in before.iter().zip(release.pods().await) {
        assert_ne!(old.uid, new.uid, "{} was not updated", new.name);
    }
    assert!(release.generated_secrets().await == secrets, "a sync has changed a Secret");
}

scenario!(
    strangers_reach_only_the_port_for_clients,
    "policy",
    Mistake {
        file: "templates/networkpolicy.yaml",
        right: "      from:\n        - podSelector:\n            matchLabels:\n              {{- $nodes | nindent 14 }}\n",
        wrong: "",
        noticed: "strangers and port 8081",
    }
);
async fn strangers_reach_only_the_port_for_clients(release: &Release) {
    let image = format!("images.example.com/cratekeeper:{VERSION}");
    let stranger = "kubectl --namespace default";
    release
        .run(&format!(
            "{stranger} delete pod stranger --ignore-not-found
        {stranger} run stranger --image {image} -- dev"
        ))
        .await;
    release.install("").await;
    let node = release.leader().await.address;
    for (port, open) in [(8080, true), (8081, false), (9090, false)] {
        let connecting = TcpStream::connect((&*node, port));
        let connected = tokio::time::timeout(Duration::from_secs(5), connecting).await;
        assert_eq!(matches!(connected, Ok(Ok(_))), open, "strangers and port {port}");

        let ask = format!(
            "{stranger} exec stranger -- cratekeeper healthcheck --ops http://{node}:{port}"
        );
        let said = release.terminal.try_run(&ask).await.stderr;
        assert_eq!(
            said.contains("Connection refused"),
            !open,
            "other pods and port {port}: {said}"
        );
    }
    release.run(&format!("{stranger} delete pod stranger --wait=false")).await;
}

scenario!(
    one_node_keeps_its_crates_when_it_is_uninstalled,
    "one-node",
    Mistake {
        file: "values.yaml",
        right: "whenDeleted: Retain",
        wrong: "whenDeleted: Delete",
        noticed: "precious 1.0.0 is lost",
    }
);
async fn one_node_keeps_its_crates_when_it_is_uninstalled(release: &Release) {
    release.install_one_node().await;
    release.run("helm test crates --logs").await;
    let (package, token) = (Package::new("precious", "1.0.0"), release.token());
    release.publish(&package).await;

    // Helm 4's default way to wait has races with foreground deletion: helm/helm#31766.
    release.run("helm uninstall crates --wait=legacy --cascade foreground").await;
    release.install_one_node().await;
    release.assert_has(&package).await;
    assert!(release.token() == token, "the first token has changed");
}

scenario!(
    three_nodes_return_after_an_uninstall_with_helm_3,
    "reinstall",
    Mistake {
        file: "templates/secrets.yaml",
        right: r#"(dict "helm.sh/resource-policy" "keep")"#,
        wrong: "dict",
        noticed: "the first token has changed",
    }
);
/// Without cert-manager, so the chart must also keep the authority of the nodes.
async fn three_nodes_return_after_an_uninstall_with_helm_3(release: &Release) {
    let tools = std::env::var("CRATEKEEPER_TOOLS").expect("the cluster has tools");
    release.run(&format!("ln -s '{tools}/bin/helm' bin/helm")).await;
    assert!(release.run("helm version --short").await.starts_with("v3"));
    let certificate =
        format!("cratekeeper certs new --dir certs --name own --host {}", release.terminal.host());
    release
        .run(&format!(
            r#"mkdir certs && cp "$CLUSTER_STATE"/ca{{,-key}}.pem certs && {certificate}
            cp certs/own.pem fullchain.pem && cp certs/own-key.pem key.pem"#
        ))
        .await;
    release.terminal.follow(GUIDE, "create secret tls").await;
    let flags = "--set peerTls.mode=selfSigned --set ingress.annotations=null";
    release.install(flags).await;
    let (package, token) = (Package::new("precious", "1.0.0"), release.token());
    release.publish(&package).await;
    let before = release.healthy().await;

    release.run("helm uninstall crates && kubectl wait --for delete pods --all --timeout 5m").await;
    release.begin_install(flags).await;
    release.read_token().await;
    assert!(release.token() == token, "the first token has changed");
    release.installed().await;
    assert_eq!(release.healthy().await.history, before.history);
    release.assert_has(&package).await;
}
