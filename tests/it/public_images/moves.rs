//! Each move of a tag has a waiting period of its own, and the digest must still be there at its end.

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Cluster, ImageContent, ImageUpstream, Scratch, Setup, SweptCluster, mirroring_images,
    small_image, wait_until,
};

/// One node, for which all tags `nightly` are rolling.
pub(crate) fn with_rolling_tags(upstream: &ImageUpstream) -> Setup {
    let mut settings = upstream.settings();
    settings.insert("rolling_tags".to_owned(), vec!["*:nightly"].into());
    mirroring_images(1, upstream).set("upstream.hub", settings)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tag_gets_only_digests_that_stayed_there_for_a_day() {
    let upstream = ImageUpstream::start().await;
    let mut registry = SweptCluster::start(with_rolling_tags(&upstream), Scratch::new()).await;
    other_tags_end_no_wait(&mut registry.cluster, &upstream).await;
    withdrawn_digests_are_skipped(&mut registry, &upstream).await;
    a_rare_job_gets_new_digests(&mut registry, &upstream).await;
    a_wrong_clock_prolongs_no_wait(&mut registry, &upstream).await;
}

pub(crate) async fn other_tags_end_no_wait(cluster: &mut Cluster, upstream: &ImageUpstream) {
    let (old, bad) = (small_image(1), small_image(2));
    visit(cluster, upstream, &["early:1", "late:1"], &old).await;
    restart(cluster).await;
    let both_orders = ["early:latest", "early:1", "late:1", "late:latest"];
    visit(cluster, upstream, &both_orders, &bad).await;

    for name in ["early:1", "late:1"] {
        assert_eq!(
            resolve(cluster, name).await,
            Ok(old.digest()),
            "another tag ends the wait of {name}"
        );
    }
    let early = cluster.admin().image("hub/library/early");
    early.assert_has("latest", &bad).await;
    assert_eq!(resolve(cluster, "late:latest").await, Err(403));
    let held = early.head("manifests/1").await;
    let warning = held.header("warning").unwrap_or_default();
    assert!(warning.contains("a day old") && warning.contains(&bad.digest()), "{warning}");

    // The new digest is in use, but that does not make it a replacement for a denied one.
    let earlier = format!("hub/library/early@{}", old.digest());
    cluster.cli(&["policy", "deny", &earlier, "--reason", "SEC-1"]).ok().await;
    assert_eq!(resolve(cluster, "early:1").await, Err(403));
    cluster.cli("policy allow hub/library/early:1 --reason SEC-2").ok().await;
    wait_for(cluster, "early:1", &bad).await;
}

pub(crate) async fn withdrawn_digests_are_skipped(
    registry: &mut SweptCluster,
    upstream: &ImageUpstream,
) {
    let [old, bad, clean] = [1, 2, 3].map(small_image);
    let all = ["web:busy", "web:quiet", "web:reverted", "web:deleted", "web:nightly"];
    visit(&registry.cluster, upstream, &all, &old).await;
    restart(&mut registry.cluster).await;
    visit(&registry.cluster, upstream, &all, &bad).await;
    visit(&registry.cluster, upstream, &["web:new"], &bad).await;

    registry.jump(6 * HOUR);
    restart(&mut registry.cluster).await;
    let cluster = &registry.cluster;
    visit(cluster, upstream, &["web:busy", "web:nightly", "web:new"], &clean).await;
    visit(cluster, upstream, &["web:reverted"], &old).await;
    upstream.remove_tag("library/web", "deleted");

    // No request has shown the mirror when the digest left `quiet`.
    upstream.add("library/web", "quiet", &clean);
    registry.jump(DAY + HOUR);
    visit(cluster, upstream, &["web:quiet"], &clean).await;
    for name in &all[..4] {
        assert_eq!(
            resolve(cluster, name).await,
            Ok(old.digest()),
            "{name} serves a withdrawn digest"
        );
    }
    assert_eq!(resolve(cluster, "web:new").await, Err(403));
    wait_for(cluster, "web:nightly", &bad).await;
    let is_logged = async || cluster.nodes[0].said().contains("add it to `rolling_tags`");
    wait_until("the log reports the skipped digest", is_logged).await;

    registry.jump(DAY + 7 * HOUR);
    for name in ["web:busy", "web:nightly", "web:new"] {
        wait_for(cluster, name, &clean).await;
    }
}

/// The tag moves between all pulls of this job, and the node restarts.
async fn a_rare_job_gets_new_digests(registry: &mut SweptCluster, upstream: &ImageUpstream) {
    let [first, second, third] = [1, 2, 3].map(small_image);
    visit(&registry.cluster, upstream, &["rare:1"], &first).await;
    restart(&mut registry.cluster).await;
    visit(&registry.cluster, upstream, &["rare:1"], &second).await;
    wait_for(&registry.cluster, "rare:1", &first).await;

    restart(&mut registry.cluster).await;
    let checks = || {
        let mut requests = upstream.requests();
        requests.retain(|it| {
            it.path.ends_with("rare/manifests/1") && it.headers.contains_key("authorization")
        });
        requests.len()
    };
    let before = checks();
    registry.jump(3 * DAY);
    wait_until("the node confirms the tag", async || checks() > before).await;
    upstream.add("library/rare", "1", &third);
    wait_for(&registry.cluster, "rare:1", &second).await;
}

async fn a_wrong_clock_prolongs_no_wait(registry: &mut SweptCluster, upstream: &ImageUpstream) {
    let (old, new) = (small_image(1), small_image(2));
    visit(&registry.cluster, upstream, &["clock:1"], &old).await;
    restart(&mut registry.cluster).await;
    let cluster = &registry.cluster;
    registry.jump(20 * DAY);
    visit(cluster, upstream, &["clock:1"], &new).await;

    registry.jump(3 * DAY);
    assert_eq!(resolve(cluster, "clock:1").await, Ok(old.digest()));
    registry.jump(4 * DAY + HOUR);
    wait_for(cluster, "clock:1", &new).await;
}

/// A node checks a tag every five minutes, and after its start.
pub(super) async fn restart(cluster: &mut Cluster) {
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
}

/// Moves each `IMAGE:TAG` at the upstream, and requests it until the mirror has recorded that.
async fn visit(
    cluster: &Cluster,
    upstream: &ImageUpstream,
    names: &[&str],
    content: &ImageContent,
) {
    for name in names {
        let (image, tag) = name.split_once(':').expect("IMAGE:TAG");
        upstream.add(&format!("library/{image}"), tag, content);
        let explain = ["policy", "explain", &format!("hub/library/{name}")];
        wait_until(&format!("the mirror sees the move of {name}"), async || {
            resolve(cluster, name).await == Ok(content.digest())
                || cluster.cli(&explain).ok().await.contains(&content.digest())
        })
        .await;
    }
}

pub(super) async fn wait_for(cluster: &Cluster, name: &str, content: &ImageContent) {
    let has_moved = async || resolve(cluster, name).await == Ok(content.digest());
    wait_until(&format!("{name} gets its digest"), has_moved).await;
}

/// Returns the digest of `IMAGE:TAG`, or the status of the failure.
pub(super) async fn resolve(cluster: &Cluster, name: &str) -> Result<String, u16> {
    let (image, tag) = name.split_once(':').expect("IMAGE:TAG");
    let client = cluster.admin().image(&format!("hub/library/{image}"));
    let answer = client.head(&format!("manifests/{tag}")).await;
    let digest = answer.header("docker-content-digest");
    digest.map(str::to_owned).ok_or(answer.status)
}
