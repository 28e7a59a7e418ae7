//! Crates that a node sends from memory, before its router sees the request.

use cratekeeper_tests::{Upstream, mirroring_crates};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::popular_crates::rights_and_rules_apply;

pub(super) const DETECTORS: &[Detector] = &[Detector {
    name: "rights and rules that change while crates are popular",
    scenario: |stage| changes(stage).boxed_local(),
    mutations: &[
        ("memory-skips-read-permissions", "a hidden crate comes from memory"),
        ("memory-skips-removals", "a removed crate comes from memory"),
        ("memory-skips-denials", "a denied crate comes from memory"),
    ],
}];

async fn changes(stage: Stage) {
    let upstream = Upstream::start().await;
    rights_and_rules_apply(&stage.start(mirroring_crates(1, &upstream)).await, &upstream).await;
}
