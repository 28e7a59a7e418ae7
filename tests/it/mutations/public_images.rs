//! Public images, with many clients at the same time, and with an upstream that moves a tag.

use cratekeeper_tests::{ImageUpstream, SweptCluster, mirroring_images};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::public_images::moves::{
    other_tags_end_no_wait, with_rolling_tags, withdrawn_digests_are_skipped,
};
use crate::public_images::requests::clients_share_requests;
use crate::public_images::tags::a_young_manifest_waits;

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "eight clients that pull a new public image",
        scenario: |stage| eight_clients(stage).boxed_local(),
        mutations: &[("image-token-for-each-request", "tokens are not shared")],
    },
    Detector {
        name: "a public tag that moves",
        scenario: |stage| moved_tag(stage).boxed_local(),
        mutations: &[("tag-follows-the-upstream", "lets a manifest pass")],
    },
    Detector {
        name: "an attack on several public tags",
        scenario: |stage| attacked_tags(stage).boxed_local(),
        mutations: &[
            ("tag-has-the-age-of-its-digest", "another tag ends the wait"),
            ("tag-accepts-withdrawn-digests", "serves a withdrawn digest"),
        ],
    },
];

async fn eight_clients(stage: Stage) {
    let upstream = ImageUpstream::start().await;
    let cluster = stage.start(mirroring_images(1, &upstream)).await;
    clients_share_requests(&cluster, &upstream).await;
}

async fn attacked_tags(stage: Stage) {
    let upstream = ImageUpstream::start().await;
    let setup = with_rolling_tags(&upstream).mutated(stage.mutation);
    let mut registry = SweptCluster::start(setup, stage.scratch).await;
    other_tags_end_no_wait(&mut registry.cluster, &upstream).await;
    withdrawn_digests_are_skipped(&mut registry, &upstream).await;
}

async fn moved_tag(stage: Stage) {
    let upstream = ImageUpstream::start().await;
    let mut cluster = stage.start(mirroring_images(1, &upstream)).await;
    a_young_manifest_waits(&mut cluster, &upstream).await;
}
