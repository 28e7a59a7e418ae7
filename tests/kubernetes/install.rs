//! Installing and uninstalling, with the commands of the guide and both READMEs.

use std::time::Duration;

use cratekeeper_tests::Package;
use tokio::net::TcpStream;

use crate::harness::{CHART_README, GUIDE, NODES, Release, Traffic, block};
use crate::images::VERSION;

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

    release.terminal.follow("docs/operate/upgrade.md", "helm upgrade crates").await;
    release.rolled_out().await;
    release.assert_undisturbed(&pods).await;
}

async fn use_private_registry(release: &Release) {
    let cargo = release.cargo("developer");
    cargo.ok(&cargo.library("first", "1.0.0", ""), &["publish", "--allow-dirty"]).await;
    let project =
        cargo.library("second", "1.0.0", r#"first = { version = "1", registry = "mine" }"#);
    cargo.ok(&project, &["check"]).await;
    let stranger = release.public().with_token("");
    assert_eq!(stranger.download("first", "1.0.0").await.status, 401, "a download without a token");
}

scenario!(
    the_readme_installs_a_registry_that_cargo_can_use,
    "readme",
    Mistake {
        file: "templates/_config.tpl",
        right: "$keys := .Values.config -}}",
        wrong: "$keys := .Values.configuration -}}",
        noticed: "a download without a token",
    }
);
async fn the_readme_installs_a_registry_that_cargo_can_use(release: &Release) {
    install_from_readme(release, "").await;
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

    let load_balancer = format!(
        "kubectl create ingress own --class traefik --rule '{}/*={NODES}:80,tls=own-tls' \
            --annotation cert-manager.io/cluster-issuer=letsencrypt",
        terminal.host()
    );
    release.run(&load_balancer).await;
    release.installed().await;
    assert_eq!(release.pods().await.len(), 3);
}

scenario!(
    rendered_manifests_install_and_update_a_registry,
    "rendered",
    Mistake {
        file: "templates/secrets.yaml",
        right: "if not .Values.admin.existingSecret",
        wrong: "if not .Values.admin.existingsecret",
        noticed: "each sync changes the manifests",
    }
);
/// Like Argo CD, this renders the chart without access to the cluster, and ignores the hooks for tests and rollbacks.
async fn rendered_manifests_install_and_update_a_registry(release: &Release) {
    release.terminal.follow(CHART_README, "--show-only templates/secrets.yaml").await;
    release.terminal.follow(CHART_README, "create secret generic crates-admin").await;
    let template = release.install_commands().replace("helm install", "helm template --no-hooks");
    let sync = async |flags: &str| {
        let commands = format!(
            "{template} --set admin.existingSecret=crates-admin {flags} > manifests.yaml
            kubectl apply --filename manifests.yaml"
        );
        release.run(&commands).await;
        release.run("sha256sum manifests.yaml").await
    };

    let first = sync("").await;
    assert_eq!(sync("").await, first, "each sync changes the manifests");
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
