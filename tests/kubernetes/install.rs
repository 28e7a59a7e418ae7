//! Installing and uninstalling, with the commands of the guide and the chart's README.

use std::time::Duration;

use cratekeeper_tests::Package;
use tokio::net::TcpStream;

use crate::harness::{GUIDE, Release};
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

    let cargo = release.cargo("developer");
    cargo.ok(&cargo.library("first", "1.0.0", ""), &["publish", "--allow-dirty"]).await;
    let project =
        cargo.library("second", "1.0.0", r#"first = { version = "1", registry = "mine" }"#);
    cargo.ok(&project, &["check"]).await;
    let stranger = release.public().with_token("");
    assert_eq!(stranger.download("first", "1.0.0").await.status, 401);

    release.terminal.follow("docs/operate/upgrade.md", "helm upgrade crates").await;
    release.rolled_out().await;
    release.assert_undisturbed(&pods).await;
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

    release.run("helm uninstall crates --wait --cascade foreground").await;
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
