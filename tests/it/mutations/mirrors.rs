//! A mirror whose upstream returns corrupt tarballs and old index files, or wants private crates, and rules that every client must obey.

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{
    Package, Reply, Upstream, mirrored_crate_path, mirrored_index_path, mirroring_crates,
};
use futures::FutureExt;
use serde_json::json;

use super::views::file_never_goes_back;
use super::{Detector, Stage};
use crate::mirror::malware::deleted_malware_is_refused;
use crate::mirror::{
    corrupt_tarballs_never_arrive, denying, one_answer_removes_nothing,
    rules_apply_to_stored_tarballs,
};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "an upstream that returns corrupt and old files",
        scenario: |stage| unreliable_upstream(stage).boxed_local(),
        mutations: &[
            ("mirrored-tarball-unverified", "arrives completely"),
            ("removal-after-one-check", "one answer is enough"),
            ("stored-tarball-without-verdict", "can be downloaded"),
        ],
    },
    Detector {
        name: "an upstream that wants private crates",
        scenario: |stage| curious_upstream(stage).boxed_local(),
        mutations: &[
            ("private-name-sent-upstream", "sees a private name"),
            ("unverified-tarball-mirrored", "a private tarball"),
        ],
    },
    Detector {
        name: "one client, a node that lags, and a rule",
        scenario: |stage| rules_never_go_back(stage).boxed_local(),
        mutations: &[("rules-missing-from-etag", "went back")],
    },
    Detector {
        name: "malware that its registry has deleted",
        scenario: |stage| deleted_malware(stage).boxed_local(),
        mutations: &[("deleted-crates-are-no-malware", "can be downloaded")],
    },
];

async fn unreliable_upstream(stage: Stage) {
    let upstream = Upstream::start().await;
    let cluster = stage.start(mirroring_crates(1, &upstream)).await;
    let client = cluster.admin();
    corrupt_tarballs_never_arrive(&client, &upstream).await;
    one_answer_removes_nothing(&client, &upstream).await;
    rules_apply_to_stored_tarballs(&client, &upstream).await;
}

async fn curious_upstream(stage: Stage) {
    let upstream = Upstream::start().await;
    let cluster = stage.start(mirroring_crates(1, &upstream)).await;
    let client = cluster.admin();
    let secret = Package::new("secret-key", "1.0.0");
    let published = client.publish(&secret).await;
    published.expect_ok("a private crate");
    client.get(&mirrored_index_path("secret-key")).await;
    let requests = upstream.file_requests("secret-key");
    assert_eq!(requests, 0, "the upstream sees a private name");

    // Every lock file with the private crate contains its checksum.
    let decoy = upstream.add(&Package::new("decoy", "1.0.0"));
    let file = upstream
        .file("decoy")
        .replace(&Checksum::of(&decoy).to_string(), &Checksum::of(&secret.tarball()).to_string());
    upstream.write_file("decoy", &file);
    upstream.reply("/crates/decoy/", Reply::status(404));
    let listed = client.get(&mirrored_index_path("decoy")).await;
    listed.expect_ok("an index file");
    let delivered = client.get(&mirrored_crate_path("decoy", "1.0.0")).await;
    assert_ne!(delivered.status, 200, "the mirror delivers a private tarball");
}

async fn rules_never_go_back(stage: Stage) {
    let upstream = Upstream::start().await;
    upstream.add(&Package::new("seen-crate", "1.0.0"));
    let cluster = stage.start(mirroring_crates(3, &upstream)).await;
    let place = cluster.leader().await;
    let (leader, lagging) = (cluster.admin_at(place), (place + 1) % 3);
    let path = mirrored_index_path("seen-crate");
    let client = cluster.admin_at(lagging);
    client.get(&path).await.expect_ok("a read");
    let slow = &cluster.nodes[lagging];
    slow.hold_up("apply-before-write=sleep(400)").await;
    for rules in [denying("seen-crate"), json!([]), denying("seen-crate")] {
        let change = leader.set_rules(rules);
        file_never_goes_back(&cluster, lagging, &path, change).await;
    }
}

async fn deleted_malware(stage: Stage) {
    let upstream = Upstream::start().await;
    let mut cluster = stage.start(mirroring_crates(1, &upstream)).await;
    deleted_malware_is_refused(&mut cluster, &upstream).await;
}
