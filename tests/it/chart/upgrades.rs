//! Upgrades of an installed chart: what they preserve, what restarts pods, and what is refused before anything changes.

use std::os::unix::fs::symlink;

use cratekeeper_domain::TokenText;
use cratekeeper_tests::Scratch;
use cratekeeper_tests::chart::{
    Helm, KubeApi, Rendering, Workload, as_pod_sees_it, chart_directory, released_chart, scenarios,
};
use serde_json::{Value, json};

use super::{NAME, THREE};

/// Returns the part of a StatefulSet that Kubernetes never allows to change, and the pod template.
fn set_of(rendering: &Rendering) -> (Value, Value) {
    parts_of(rendering.get("StatefulSet", NAME))
}

fn parts_of(set: &Value) -> (Value, Value) {
    let mut spec = set["spec"].clone();
    let template = spec["template"].take();
    for changeable in [
        "template",
        "replicas",
        "updateStrategy",
        "minReadySeconds",
        "persistentVolumeClaimRetentionPolicy",
    ] {
        spec.as_object_mut().expect("a spec").remove(changeable);
    }
    (spec, template)
}

#[test]
fn changed_values_restart_the_pods_only_if_necessary() {
    /// Each row is `(--set …, whether it restarts the pods)`.
    const CHANGES: [(&str, bool); 14] = [
        ("replicas=5", false),
        ("restore.from=s3://backups/crates", false),
        ("persistence.retention.whenScaled=Delete", false),
        ("update.partition=2", false),
        ("service.type=LoadBalancer", false),
        ("metrics.serviceMonitor.enabled=true", false),
        ("networkPolicy.enabled=false", false),
        ("commonAnnotations.a=b", false),
        ("log.level=debug", true),
        ("config.registry.require_license=true", true),
        ("image.tag=next", true),
        ("commonLabels.team=platform", true),
        ("resources.limits.memory=4Gi", true),
        ("publicUrl=https://crates.example.org", true),
    ];
    for helm in Helm::installed() {
        let (fixed, pods) = set_of(&helm.rendered(None, &THREE));
        for (change, rolls) in CHANGES {
            let more = [THREE.as_slice(), &["--set", change]].concat();
            let (fixed_then, pods_then) = set_of(&helm.rendered(None, &more));
            assert_eq!(fixed_then, fixed, "{change}");
            assert_eq!(pods_then != pods, rolls, "does {change} roll the pods?");
        }
        // The immutable part is the same for a single node, so scaling up keeps its volume claim.
        let (alone, _) = set_of(&helm.rendered(None, &[]));
        assert_eq!(alone, fixed);
    }
}

/// Renders an upgrade of the release that `api` returns.
fn upgraded(helm: &Helm, api: &KubeApi, more: &[&str]) -> Result<Rendering, String> {
    helm.template(None, &[&api.flags(), more].concat())
}

#[test]
fn the_first_token_and_the_authority_survive_upgrades() {
    for helm in Helm::installed() {
        let api = KubeApi::start();
        let first = upgraded(&helm, &api, &THREE).expect("the first installation");
        let token = first.secret(&format!("{NAME}-admin-token"));
        let text = String::from_utf8(token["token"].clone()).expect("a token is text");
        TokenText::parse(&text).expect("the server takes the token that the chart makes");

        api.install(&first);
        let again = upgraded(&helm, &api, &THREE).expect("an upgrade");
        for secret in ["admin-token", "peer-self-ca", "peer-self-tls"] {
            let name = format!("{NAME}-{secret}");
            assert_eq!(first.secret(&name), again.secret(&name), "{secret}");
        }

        // An additional DNS name requires a new certificate from the same authority.
        let name = ["--set", "peerTls.extraDnsNames={node.example.org}"];
        let renamed = upgraded(&helm, &api, &[&THREE[..], &name].concat()).expect("an upgrade");
        let (ca, tls) = (format!("{NAME}-peer-self-ca"), format!("{NAME}-peer-self-tls"));
        assert_eq!(first.secret(&ca), renamed.secret(&ca));
        assert_eq!(first.secret(&tls)["ca.crt"], renamed.secret(&tls)["ca.crt"]);
        assert_ne!(first.secret(&tls)["tls.crt"], renamed.secret(&tls)["tls.crt"]);
    }
}

#[test]
fn scaling_down_is_refused_with_instructions() {
    for helm in Helm::installed() {
        let api = KubeApi::start();
        let three = upgraded(&helm, &api, &THREE).expect("the first installation");
        api.install(&three);
        let one = [&THREE[..], &["--set", "replicas=1"]].concat();
        let refusal = upgraded(&helm, &api, &one).expect_err("two nodes would keep their votes");
        for words in [
            "cannot go from 3 to 1 yet",
            "cratekeeper cluster remove",
            "--set replicas=1 --set allowScaleDown=true",
        ] {
            assert!(refusal.contains(words), "{refusal}");
        }
        let allowed = [&one[..], &["--set", "allowScaleDown=true"]].concat();
        let allowed = upgraded(&helm, &api, &allowed).expect("it is said to be safe");
        assert_eq!(allowed.get("StatefulSet", NAME)["spec"]["replicas"], 1);
        let more = [&THREE[..], &["--set", "replicas=5"]].concat();
        upgraded(&helm, &api, &more).expect("growing needs no leave");
    }
}

#[test]
fn updates_that_would_cost_the_majority_are_refused() {
    let image = [&THREE[..], &["--set", "image.tag=next"]].concat();
    for helm in Helm::installed() {
        let api = KubeApi::start();
        api.install(&upgraded(&helm, &api, &THREE).expect("the first installation"));
        upgraded(&helm, &api, &image).expect("all nodes are ready");

        api.change("StatefulSet", NAME, "/status/readyReplicas", json!(2));
        let refusal = upgraded(&helm, &api, &image).expect_err("one would be left");
        assert!(refusal.contains("only 2 of 3 nodes are ready"), "{refusal}");
        let allowed = ["--set", "allowInterruption=true"];
        upgraded(&helm, &api, &[&image[..], &allowed].concat()).expect("it is allowed");
        let service = ["--set", "service.type=NodePort"];
        upgraded(&helm, &api, &[&THREE[..], &service].concat()).expect("no pod restarts");

        // The first pod with a wrong value does not start. This upgrade repairs it.
        api.change("StatefulSet", NAME, "/status/updateRevision", json!("2"));
        upgraded(&helm, &api, &image).expect("a correction");
    }
}

/// Puts `--set` before each value.
fn set(values: &[&'static str]) -> Vec<&'static str> {
    values.iter().flat_map(|value| ["--set", value]).collect()
}

#[test]
fn upgrades_that_would_lose_data_are_refused() {
    /// Each row is `(--set …, part of the error message)`, for a release without values.
    const REFUSED: [(&[&str], &str); 12] = [
        (
            &["nameOverride=registry"],
            "--set nameOverride=cratekeeper --set fullnameOverride=crates-cratekeeper",
        ),
        (&["fullnameOverride=registry"], "would replace it with an empty one"),
        (
            &["fullnameOverride=crates-cratekeeper", "nameOverride=registry"],
            "would replace it with an empty one",
        ),
        (&["cluster.id=registry"], "keep it with --set cluster.id=crates-cratekeeper"),
        (&["persistence.enabled=false"], "persistence.enabled: it cannot change to false"),
        (&["persistence.size=20Gi"], "have a size of 10Gi"),
        (&["persistence.storageClass=fast"], "persistence.storageClass"),
        (&["persistence.storageClass=-"], "persistence.storageClass"),
        (&["rescue.to=/backups", "rescue.nodes={crates-cratekeeper-0}"], "use `helm template`"),
        (&["persistence.accessModes={ReadWriteOncePod}"], "persistence.accessModes"),
        (
            &["persistence.annotations.a=b", "persistence.size=9Gi"],
            "persistence.size, persistence.annotations",
        ),
        (
            &["service.type=LoadBalancer", "service.loadBalancerClass=b"],
            "service.loadBalancerClass",
        ),
    ];
    for helm in Helm::installed() {
        let api = KubeApi::start();
        let first = ["--set", "service.type=LoadBalancer"];
        api.install(&upgraded(&helm, &api, &first).expect("the first installation"));
        for (values, words) in REFUSED {
            let refusal = upgraded(&helm, &api, &set(values)).expect_err(words);
            assert!(refusal.contains(words), "{values:?}: {refusal}");
            helm.rendered(None, &set(values));
        }
        // Different values with the same meaning as those of the release.
        for values in [
            "fullnameOverride=crates-cratekeeper",
            "cluster.id=crates-cratekeeper",
            "persistence.size=10240Mi",
            "persistence.retention.whenDeleted=Delete",
        ] {
            upgraded(&helm, &api, &["--set", values]).expect(values);
        }
        // The chart's README says in "Larger volumes" that the claims may change once the StatefulSet is deleted.
        api.remove("StatefulSet", NAME);
        upgraded(&helm, &api, &["--set", "persistence.size=20Gi"]).expect("a new StatefulSet");
    }
}

#[test]
fn pods_keep_their_configuration_until_they_are_updated() {
    for helm in Helm::installed() {
        let scratch = Scratch::new();
        let before = helm.rendered(None, &[]);
        let after = helm.rendered(None, &["--set", "config.registry.wrong=true"]);
        let mut pods = Workload::all(&before).into_iter();
        let old = pods.find(Workload::runs_nodes).expect("nodes");
        let seen = |release: &Rendering, name: &str| {
            let root = scratch.path().join(name);
            as_pod_sees_it(release, &old, "a-pod", &root, &|_, _| Vec::new());
            let file = root.join("etc/cratekeeper/cratekeeper.toml");
            std::fs::read_to_string(file).expect("the configuration")
        };
        assert_eq!(seen(&after, "after"), seen(&before, "before"));
    }
}

#[test]
fn upgrading_the_released_chart_keeps_all_data() {
    let scratch = Scratch::new();
    let Some(released) = released_chart(&scratch) else {
        return;
    };
    for helm in Helm::installed() {
        for scenario in scenarios() {
            let values = released.join(format!("ci/{}-values.yaml", scenario.name));
            let api = KubeApi::start();
            let before = helm
                .template_of(&released, Some(&values), &api.flags())
                .expect("the released chart renders");
            api.install(&before);
            let after = helm
                .template(Some(&values), &api.flags())
                .unwrap_or_else(|refusal| panic!("{}: {refusal}", scenario.name));
            for document in &before.documents {
                let (kind, name) = (&document.kind, &document.name);
                let there = after.find(kind, name);
                let there = there.unwrap_or_else(|| panic!("{kind}/{name} would be deleted"));
                match kind.as_str() {
                    "StatefulSet" => {
                        let (fixed, _) = parts_of(&there.value);
                        assert_eq!(fixed, parts_of(&document.value).0, "{name}");
                    }
                    "Secret" => assert_eq!(after.secret(name), before.secret(name), "{name}"),
                    _ => {}
                }
            }
        }
    }
}

#[test]
fn peer_certificates_can_switch_to_cert_manager_and_back() {
    let issued = [&THREE[..], &["--set", "peerTls.mode=certManager"]].concat();
    for helm in Helm::installed() {
        let api = KubeApi::start();
        api.install(&upgraded(&helm, &api, &issued).expect("certificates by cert-manager"));
        let own = upgraded(&helm, &api, &THREE).expect("certificates by the chart");
        assert_eq!(api.conflicts(&own), Vec::<String>::new());

        // Helm's uninstall also leaves the Secrets of cert-manager.
        api.uninstall();
        let own = upgraded(&helm, &api, &THREE).expect("another installation");
        assert_eq!(api.conflicts(&own), Vec::<String>::new());

        api.install(&own);
        let back = upgraded(&helm, &api, &issued).expect("certificates by cert-manager");
        for certificate in back.of_kind("Certificate") {
            let secret = certificate.value["spec"]["secretName"].as_str();
            let secret = own.find("Secret", secret.expect("a name"));
            assert!(secret.is_none(), "{} would be overwritten", certificate.name);
        }
    }
}

#[test]
fn autoscaling_starts_with_the_current_read_replicas() {
    let readers = format!("{NAME}-readers");
    let fixed = set(&["readReplicas.enabled=true", "readReplicas.replicas=4"]);
    let fixed = [&THREE[..], &fixed].concat();
    let scaled = [&fixed[..], &["--set", "readReplicas.autoscaling.enabled=true"]].concat();
    for helm in Helm::installed() {
        let api = KubeApi::start();
        api.install(&upgraded(&helm, &api, &fixed).expect("four read replicas"));
        let first = upgraded(&helm, &api, &scaled).expect("autoscaling");
        assert_eq!(first.get("StatefulSet", &readers)["spec"]["replicas"], 4);

        api.install(&first);
        api.change("StatefulSet", &readers, "/spec/replicas", json!(7));
        let later = upgraded(&helm, &api, &scaled).expect("an upgrade");
        assert_eq!(later.get("StatefulSet", &readers)["spec"]["replicas"], 7);
    }
}

#[test]
fn an_upgrade_starts_all_nodes_that_were_scaled_to_zero() {
    let readers = format!("{NAME}-readers");
    let fixed = set(&["readReplicas.enabled=true", "readReplicas.replicas=4"]);
    let fixed = [&THREE[..], &fixed].concat();
    let newer = set(&["readReplicas.autoscaling.enabled=true", "image.tag=newer"]);
    let newer = [&fixed[..], &newer].concat();
    for helm in Helm::installed() {
        let api = KubeApi::start();
        api.install(&upgraded(&helm, &api, &fixed).expect("four read replicas"));
        for name in [NAME, readers.as_str()] {
            api.change("StatefulSet", name, "/spec/replicas", json!(0));
        }

        let started = upgraded(&helm, &api, &newer).expect("an upgrade");
        assert_eq!(started.get("StatefulSet", NAME)["spec"]["replicas"], 3);
        assert_eq!(started.get("StatefulSet", &readers)["spec"]["replicas"], 2);
    }
}

#[test]
fn static_volumes_keep_their_storage_class() {
    const CLASS: &str = "/spec/volumeClaimTemplates/0/spec/storageClassName";
    let values = set(&["persistence.storageClass=-"]);
    for helm in Helm::installed() {
        let api = KubeApi::start();
        api.install(&helm.rendered(None, &values));
        // The chart of 0.6.0 wrote the second one.
        for class in [json!(""), json!("-")] {
            api.change("StatefulSet", NAME, CLASS, class.clone());
            let after = upgraded(&helm, &api, &values).unwrap();
            assert_eq!(after.get("StatefulSet", NAME).pointer(CLASS), Some(&class));
        }
    }
}

/// `--reuse-values` replaces the defaults of the new chart with those of the installed one.
#[test]
fn the_chart_renders_with_the_defaults_of_the_released_one() {
    let scratch = Scratch::new();
    let Some(released) = released_chart(&scratch) else {
        return;
    };
    let mixed = scratch.path().join("mixed");
    std::fs::create_dir(&mixed).unwrap();
    symlink(released.join("values.yaml"), mixed.join("values.yaml")).unwrap();
    for part in ["Chart.yaml", "files", "templates", "values.schema.json"] {
        symlink(chart_directory().join(part), mixed.join(part)).unwrap();
    }

    let values = released.join("ci/everything-values.yaml");
    for helm in Helm::installed() {
        for more in [Vec::new(), set(&["trustedCa.secret=ca", "proxy.url=http://proxy"])] {
            let reused = helm.template_of(&mixed, Some(&values), &more).unwrap();
            let old_defaults = set(&[
                "podAntiAffinity=soft",
                "backup.eventsInBucket=false",
                "backup.bucketPackages=false",
            ]);
            let reset = helm.rendered(Some(&values), &[more, old_defaults].concat());
            assert_eq!(reused.get("StatefulSet", "crates"), reset.get("StatefulSet", "crates"));
        }
    }
}
