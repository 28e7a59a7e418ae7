//! Updates of the image and the configuration, and the way back.

use cratekeeper_tests::chart::released_chart;
use cratekeeper_tests::{ImageContent, NpmPackage, Package, Wheel, figure, previous_version};
use rustix::process::Signal;

use crate::harness::{GUIDE, NODES, Pod, Release, Traffic, block, eventually};
use crate::images::VERSION;
use crate::install::add_load_balancer;

/// Retries of the Ingress controller would hide failures.
pub(crate) const NO_RETRIES: &str = "--set ingress.traefikFailover=false";
pub(crate) const UPGRADE_GUIDE: &str = "docs/operate/upgrade.md";

scenario!(
    an_update_fails_no_request,
    "update",
    Mistake {
        file: "templates/_config.tpl",
        right: r#""drain_linger_seconds" .Values.drain.lingerSeconds"#,
        wrong: r#""drain_linger_seconds" 0"#,
        noticed: "requests have failed",
    }
);
async fn an_update_fails_no_request(release: &Release) {
    release.install(NO_RETRIES).await;
    let before = release.pods().await;
    let traffic = Traffic::start(release).await;
    release.upgrade("--set image.tag=rebuilt").await;
    release.rolled_out().await;
    let report = traffic.stop(release).await;
    report.assert_none_failed();
    figure("an update", &report);

    for (old, new) in before.iter().zip(release.pods().await) {
        assert!(old.uid != new.uid && new.restarts == 0, "{new:?}");
        let log = release.log(&new.name).await;
        let is_alarm =
            |line: &&str| line.contains(r#""ERROR""#) || line.contains("refused a connection");
        let alarms: Vec<&str> = log.lines().filter(is_alarm).collect();
        assert!(alarms.is_empty(), "false alarms: {alarms:#?}");
    }
}

scenario!(
    a_pod_is_ready_only_when_the_others_reach_it,
    "slow-dns",
    Mistake {
        file: "templates/_pod.tpl",
        right: r#""path" "/readyz""#,
        wrong: r#""path" "/metrics""#,
        noticed: "is ready, but",
    }
);
/// In this namespace, the other nodes get the old address of a pod for up to 30 s.
async fn a_pod_is_ready_only_when_the_others_reach_it(release: &Release) {
    release.install(NO_RETRIES).await;
    let mut traffic = Traffic::without_clients(release).await;
    let leader = release.leader().await;
    let mut pods = release.pods().await.into_iter();
    let name = pods.rfind(|pod| pod.name != leader.name).expect("a follower").name;

    // While nothing is published, a node has everything without hearing from the leader.
    release
        .run(&format!("kubectl delete pod {name} && kubectl wait --for create pod {name}"))
        .await;
    let waited = eventually("the pod is ready", 120, async || release.pod(&name).await.ready).await;
    let status = release
        .run(&format!("cratekeeper cluster status --output json --server {}", leader.url()))
        .await;
    let status: cratekeeper_api::ClusterStatus = serde_json::from_str(&status).expect("it is JSON");
    let reached = status.members.iter().all(|member| member.ready == Some(true));
    assert!(reached, "{name} is ready, but the leader cannot reach it: {:?}", status.findings);
    figure("a restart while DNS has the old address, s", waited.as_secs());

    traffic.add_all_clients(release);
    traffic.continues(100).await;
    traffic.stop(release).await.assert_none_failed();
}

scenario!(
    a_wrong_setting_stops_only_one_pod,
    "wrong-setting",
    Mistake {
        file: "templates/_pod.tpl",
        right: "  downwardAPI:
    items:
      - path: cratekeeper.toml
        fieldRef:
          apiVersion: v1
          fieldPath: metadata.annotations['cratekeeper/config']",
        wrong: "  configMap: {name: crates-cratekeeper}",
        noticed: "a pod with the old settings can restart",
    }
);
async fn a_wrong_setting_stops_only_one_pod(release: &Release) {
    release.install("").await;
    let traffic = Traffic::start(release).await;
    release.upgrade("--set config.registry.read_acces=anonymous").await;
    let last = format!("{NODES}-2");
    eventually("the log names the mistake", 120, async || {
        let log = release.log(&last).await;
        log.contains(r#"Did you mean "registry.read_access""#)
    })
    .await;
    traffic.continues(50).await;
    traffic.stop(release).await.assert_none_failed();

    // A change of the pod makes the kubelet update its files now, instead of within a minute.
    let first = format!("{NODES}-0");
    release.run(&format!("kubectl annotate pod {first} example.com/touched=yes")).await;
    release.pod(&first).await.signal(Signal::KILL);
    eventually("a pod with the old settings can restart", 60, async || {
        let pod = release.pod(&first).await;
        pod.ready && pod.restarts == 1
    })
    .await;

    release.run("helm rollback crates").await;
    release.rolled_out().await;
}

scenario!(
    new_credentials_for_the_bucket_fail_no_request,
    "credentials",
    Mistake {
        file: "templates/_pod.tpl",
        right: "    secretKeyRef:\n      name: {{ . | quote }}\n      key: {{ $key | quote }}",
        wrong: r#"    secretKeyRef: {name: crates-s3, key: {{ $key | quote }}}
- name: CRATEKEEPER_TARBALLS__ACCESS_KEY_ID
  value: {{ (lookup "v1" "Secret" $.Release.Namespace .).data | default dict | dig $key "" | b64dec | quote }}"#,
        noticed: "rollout status",
    }
);
async fn new_credentials_for_the_bucket_fail_no_request(release: &Release) {
    release.install(NO_RETRIES).await;
    let traffic = Traffic::start(release).await;
    let bucket = &release.terminal.bucket;
    release
        .run(&format!(
            r#"id="GK$(openssl rand -hex 12)" secret="$(openssl rand -hex 32)"
            garage key import --yes "$id" "$secret"
            garage bucket allow --read --write {bucket} --key "$id"
            kubectl create secret generic crates-s3 --from-literal access-key-id="$id" --from-literal secret-access-key="$secret" \
                --dry-run=client --output yaml | kubectl replace --filename -"#
        ))
        .await;
    release.terminal.follow(GUIDE, "rollout restart").await;
    release.run("kubectl rollout status statefulset --timeout 5m").await;
    release
        .run(&format!(r#"garage bucket deny --read --write {bucket} --key "$AWS_ACCESS_KEY_ID""#))
        .await;
    traffic.continues(50).await;
    traffic.stop(release).await.assert_none_failed();
    release.healthy().await;
}

scenario!(
    an_update_with_a_wrong_key_stops_at_the_first_pod,
    "wrong-key",
    Mistake {
        file: "templates/_pod.tpl",
        right: r#""path" "/readyz""#,
        wrong: r#""path" "/metrics""#,
        noticed: "is ready with a wrong key",
    }
);
async fn an_update_with_a_wrong_key_stops_at_the_first_pod(release: &Release) {
    release.install(NO_RETRIES).await;
    let terminal = &release.terminal;
    let others = &release.pods().await[..2];
    let traffic = Traffic::start(release).await;

    // A wrong value: the node signs with the key's ID instead of its secret.
    release.upgrade("--set tarballs.s3.secretAccessKeyKey=access-key-id").await;
    assert_update_stops(release, &traffic, others).await;
    terminal.follow(UPGRADE_GUIDE, "helm rollback crates --namespace").await;
    terminal.follow(UPGRADE_GUIDE, "delete pod").await;
    release.healthy().await;

    // A wrong Secret, which the other pods have mounted, too.
    let mistyped =
        block(GUIDE, "kubectl replace").replace("secret-access-key=…", "secret-access-key=typo");
    release.run(&terminal.adapted(&mistyped)).await;
    terminal.follow(GUIDE, "rollout restart").await;
    assert_update_stops(release, &traffic, others).await;
    terminal.follow(GUIDE, "kubectl replace").await;
    terminal.follow(UPGRADE_GUIDE, "delete pod").await;
    release.healthy().await;

    traffic.continues(50).await;
    let report = traffic.stop(release).await;
    report.assert_none_failed();
    figure("two updates with a wrong key, both undone", &report);
}

/// Panics unless the updated pod stays unready and logs why, while the others keep running.
async fn assert_update_stops(release: &Release, traffic: &Traffic, others: &[Pod]) {
    let (name, fault) = (format!("{NODES}-2"), "this node cannot reach its blob storage");
    eventually("the log names the fault", 120, async || release.log(&name).await.contains(fault))
        .await;

    // About a minute, which is six times `minReadySeconds`.
    for _ in 0..20 {
        traffic.continues(30).await;
        let pod = release.pod(&name).await;
        assert!(!pod.ready, "{name} is ready with a wrong key");
        assert_eq!(pod.restarts, 0, "{pod:?}");
    }
    release.assert_undisturbed(others).await;

    let log = release.terminal.follow(UPGRADE_GUIDE, "crates logs").await;
    let names_cause = |line: &str| line.contains(fault) && line.contains("rejects the signature");
    assert!(log.lines().any(names_cause), "the log does not name the cause: {log}");
}

scenario!(
    the_previous_release_upgrades_and_returns_with_its_packages,
    "upgrade",
    Mistake {
        file: "templates/_pod.tpl",
        right: "cratekeeper/role: {{ .role }}",
        wrong: "cratekeeper.example.com/role: {{ .role }}",
        noticed: "updates to statefulset spec",
    }
);
async fn the_previous_release_upgrades_and_returns_with_its_packages(release: &Release) {
    install_previous_release(release).await;
    let packages = Packages::publish(release).await;
    let level = release.healthy().await.feature_level;
    assert_eq!(level, cratekeeper_domain::OLDEST_LEVEL, "the level of the previous release");
    let secrets = release.generated_secrets().await;
    let traffic = Traffic::start(release).await;
    let runs = async |version: &str| {
        let status = release.rolled_out().await;
        for member in &status.members {
            assert_eq!(member.release.as_deref(), Some(version), "{member:?}");
        }
        packages.assert_unchanged(release).await;
        assert!(release.generated_secrets().await == secrets, "a Secret has changed");
        status.feature_level
    };

    release.upgrade(&format!("--set config.cluster.feature_level_max={level}")).await;
    assert_eq!(runs(VERSION).await, level);
    release.run("helm rollback crates").await;
    assert_eq!(runs(&previous_version()).await, level);
    release.upgrade("").await;
    runs(VERSION).await;
    eventually("the cluster has the newest feature level", 60, async || {
        release.healthy().await.feature_level == cratekeeper_domain::NEWEST_LEVEL
    })
    .await;
    let report = traffic.stop(release).await;
    report.assert_none_failed();
    figure("an upgrade, a rollback and another upgrade", &report);
    release.terminal.follow(GUIDE, "helm test").await;
}

/// The path of the previous release's chart, which has the version of its image.
pub(crate) fn previous_chart(release: &Release) -> String {
    let chart = released_chart(&release.terminal.scratch).expect("the repository has its history");
    chart.display().to_string()
}

/// Uses the values in README.md of that release.
async fn install_previous_release(release: &Release) {
    let install = format!(
        "helm install crates {} --set image.repository=images.example.com/cratekeeper \
            --set replicas=3,peerTls.mode=selfSigned,publicUrl=https://crates.example.com \
            --set tarballs.kind=s3,tarballs.s3.existingSecret=crates-s3 \
            --set tarballs.s3.bucket=crates,tarballs.s3.region=eu-central-1 \
            --set config.registry.read_access=authenticated,backup.eventsInBucket=true \
            --set config.registry.reads_without_quorum_seconds=14400 \
            --set 'config.packages.formats={{npm,pypi,image}}'",
        previous_chart(release)
    );
    release.run(&release.terminal.adapted(&install)).await;
    add_load_balancer(release).await;
    release.installed().await;
}

/// Packages of several formats, a yanked version, and a token of another account.
struct Packages {
    crates: Vec<Package>,
    image: ImageContent,
    token: String,
    /// Paths, and what the previous release has answered.
    answers: Vec<(String, String)>,
}

impl Packages {
    async fn publish(release: &Release) -> Packages {
        let admin = release.public();
        let publisher = admin.publisher("developer").await;
        let version =
            |number: u32| Package::new(&format!("old-{}", number % 10), &format!("1.{number}.0"));
        let crates: Vec<Package> = (0..50).map(version).collect();
        for package in &crates {
            publisher.publish(package).await.expect_ok("a crate");
        }
        publisher.delete("/api/v1/crates/old-0/1.0.0/yank").await.expect_ok("a yank");
        let npm = admin.publish(&NpmPackage::new("@acme/old", "1.0.0")).await;
        assert!(npm.status < 300, "{}", npm.text());
        admin.publish(&Wheel::new("old", "1.0")).await.expect_ok("a wheel");
        let image = ImageContent::random(&mut fastrand::Rng::with_seed(1), 2, 100_000);
        admin.image("old").push("1", &image).await;

        let mut answers = Vec::new();
        for path in
            ["/index/ol/d-/old-0", "/api/v1/crates/old-0/owners", "/npm/@acme/old/-/old-1.0.0.tgz"]
        {
            answers.push((path.to_owned(), publisher.get(path).await.expect_ok(path).text()));
        }
        Packages { crates, image, token: publisher.token().to_owned(), answers }
    }

    async fn assert_unchanged(&self, release: &Release) {
        let publisher = release.public().with_token(&self.token);
        for package in &self.crates {
            release.assert_has(package).await;
        }
        for (path, before) in &self.answers {
            assert_eq!(&publisher.get(path).await.text(), before, "{path}");
        }
        let files = publisher.get("/pypi/simple/old/").await.expect_ok("the wheels").text();
        assert!(files.contains(&Wheel::new("old", "1.0").file_name()), "{files}");
        publisher.image("old").assert_has("1", &self.image).await;
    }
}
