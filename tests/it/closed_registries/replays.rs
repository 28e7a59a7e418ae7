//! The requests of real builds in all formats, and refused ones, get the same answers after a restart in an outage, after export and import, and
//! after a restore.

use std::collections::BTreeMap;
use std::time::Duration;

use cratekeeper_tests::{
    Answer, Cargo, Cluster, Gem, NpmPackage, OsvDatabase, OsvReport, Package, Upstream,
    UpstreamFault, Wheel, ago, small_index, wait_until,
};
use futures::{StreamExt, stream};
use toml::Table;

use super::installs::Upstreams;
use super::recorder::{Recorder, Request};
use super::restores::{back_up, restore};
use super::{export, import, offline};

/// Requests about packages of which no file is downloaded, with their status.
const WITHOUT_FILES: [(&str, u16); 11] = [
    // `go list -m all` asks this about modules that are only in the module graph.
    ("/go/example.net/!graph/@v/v0.5.2.info", 200),
    ("/go/example.net/graph/v2/@latest", 200),
    ("/go/example.net/none/@v/list", 404),
    ("/go/example.net/evil/@v/v1.0.0.zip", 403),
    ("/npm/@kit/evil/-/evil-1.0.0.tgz", 403),
    ("/npm/young/-/young-1.0.0.tgz", 403),
    ("/pypi/files/evil/evil-1.0-py3-none-any.whl", 403),
    ("/maven/org/example/evil/1.0/evil-1.0.jar", 403),
    ("/gems/gems/evil-1.0.gem", 403),
    ("/v2/hub/library/evil/manifests/1", 403),
    ("/upstream/crates-io/crates/evil/1.0.0/download", 403),
];

type Answers = BTreeMap<Request, Answer>;

#[tokio::test(flavor = "multi_thread")]
async fn outages_bundles_and_restores_change_no_answer() {
    let (upstreams, crates) = (Upstreams::start().await, Upstream::start().await);
    let (osv, recorder) = (OsvDatabase::start().await, Recorder::start().await);
    add_packages(&upstreams, &crates, &osv);
    let setup = |change: fn(Table) -> Table| {
        upstreams.setup(change).set("upstream.crates-io", change(crates.settings()))
    };
    let name = |cluster: &mut Cluster| cluster.named_url = Some(recorder.url());
    let (mut open, mut closed) = tokio::join!(
        setup(|same| same).set("policy.osv", osv.url()).start_with(name),
        setup(offline).start_with(name),
    );
    let Some(expected) = Box::pin(first_answers(&mut open, &upstreams, &recorder)).await else {
        return;
    };

    open.nodes[0].stop().await;
    drop((crates, osv));
    fail(&upstreams);
    open.nodes[0].start_and_wait().await;
    let mut changes = replay(&open, &expected, "a restart in an outage").await;

    import(&closed, &export(&open, "bundle.tar", 0).await, &[]).await;
    changes += &replay(&closed, &expected, "an import").await;

    for (cluster, what) in
        [(&mut open, "a restore in an outage"), (&mut closed, "an air-gapped restore")]
    {
        back_up(cluster).await;
        restore(cluster).await;
        changes += &replay(cluster, &expected, what).await;
    }
    assert!(changes.is_empty(), "{changes}");
}

fn add_packages(upstreams: &Upstreams, crates: &Upstream, osv: &OsvDatabase) {
    crates.add(&Package::new("frame", "1.0.0"));
    upstreams.go.publish("example.net/Graph", "v0.5.2", &[]);
    upstreams.go.publish("example.net/graph/v2", "v2.0.0", &[]);
    let young = NpmPackage::new("young", "1.0.0");
    upstreams.npm.add_published(&young, &ago(Duration::from_secs(60)));

    crates.add(&Package::new("evil", "1.0.0"));
    upstreams.npm.add(&NpmPackage::new("@kit/evil", "1.0.0"));
    upstreams.pypi.add(&Wheel::new("evil", "1.0"));
    upstreams.maven.publish("org.example:evil:1.0", &[]);
    upstreams.go.publish("example.net/evil", "v1.0.0", &[]);
    upstreams.gems.add(&Gem::new("evil", "1.0"));
    upstreams.hub.add("library/evil", "1", &small_index(2));
    for (ecosystem, name) in [
        ("npm", "@kit/evil"),
        ("PyPI", "evil"),
        ("Maven", "org.example:evil"),
        ("Go", "example.net/evil"),
        ("RubyGems", "evil"),
    ] {
        let report = OsvReport::malware(&format!("MAL-2026-{ecosystem}"), name, &[]);
        osv.add(report.in_ecosystem(ecosystem));
    }
}

fn fail(upstreams: &Upstreams) {
    upstreams.npm.fail(UpstreamFault::Down);
    upstreams.pypi.fail(UpstreamFault::Down);
    upstreams.maven.files.fail(UpstreamFault::Down);
    upstreams.go.files.fail(UpstreamFault::Down);
    upstreams.gems.fail(UpstreamFault::Down);
    upstreams.hub.fail(UpstreamFault::Down);
}

/// Runs the builds. Returns `None` if a client is not installed.
async fn first_answers(
    open: &mut Cluster,
    upstreams: &Upstreams,
    recorder: &Recorder,
) -> Option<Answers> {
    for package in ["crates-io/evil", "hub/library/evil"] {
        open.cli(&["policy", "deny", package, "--reason", "a test"]).ok().await;
    }

    for (path, _) in WITHOUT_FILES {
        let is_ready = async || open.admin().get(path).await.status != 503;
        wait_until("the advisories are read", is_ready).await;
    }

    let node = std::mem::replace(&mut open.public_url, recorder.url());
    let builds = async {
        let index = format!("sparse+{}/upstream/crates-io/index/", recorder.url());
        let cargo = Cargo::replacing_crates_io(&open.scratch, "alice", &index);
        cargo.keep_token(&open.admin_token);
        let project = cargo.library("app", "0.1.0", "frame = \"1\"");
        cargo.ok(&project, &["fetch"]).await;
        upstreams.install(open).await
    };
    let (installed, mut requests) = recorder.record(&node, builds).await;
    installed?;
    open.public_url = node;
    // The answer to a login contains the token, which differs between the registries.
    requests.retain(|request| !request.path.starts_with("/v2/token"));

    for prefix in ["/upstream/", "/npm/", "/pypi/", "/maven/", "/go/", "/gems/", "/v2/hub/"] {
        assert!(
            requests.iter().any(|it| it.path.starts_with(prefix)),
            "no request below {prefix} was recorded"
        );
    }
    for (path, status) in WITHOUT_FILES {
        open.admin().get(path).await.expect_status(status);
        requests.insert(Request::get(path));
    }
    Some(answers(open, requests.iter()).await)
}

async fn answers(cluster: &Cluster, requests: impl Iterator<Item = &Request>) -> Answers {
    let client = cluster.admin();
    let calls = stream::iter(requests).map(async |request| {
        let method = request.method.parse().expect("a method");
        let headers =
            Vec::from_iter(request.headers.iter().map(|(name, value)| (&**name, &**value)));
        let sent = client.try_send(method, &request.path, None, &headers).await;
        (request.clone(), sent.expect("the node answers"))
    });
    calls.buffer_unordered(16).collect().await
}

fn is_same(path: &str, before: &Answer, now: &Answer) -> bool {
    if before.status != now.status {
        return false;
    }

    // Without the upstream, lists omit what is not stored. Only these two have something that the builds have not downloaded.
    if path == "/gems/versions" || path.contains("/maven-help-plugin/maven-metadata.xml") {
        let whole = before.text();
        return path.ends_with(".sha1") || now.text().lines().all(|line| whole.contains(line));
    }
    // An offline mirror explains a 404 in its own words.
    before.body == now.body || before.status == 404
}

/// Returns a paragraph about each answer that has changed.
async fn replay(cluster: &Cluster, expected: &Answers, after: &str) -> String {
    let mut changes = Vec::new();
    for (request, now) in answers(cluster, expected.keys()).await {
        let (before, path) = (&expected[&request], &request.path);
        if !is_same(path, before, &now) {
            let [old, new] = [before, &now]
                .map(|it| format!("{} {:.400}", it.status, it.text().escape_debug().to_string()));
            changes.push(format!("{path} after {after}:\n  {old}\n  {new}\n"));
        }
    }
    changes.concat()
}
