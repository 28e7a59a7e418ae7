//! Packages that people publish and remove while days pass. The sweep deletes nothing that a client or a young backup needs.

use cratekeeper_tests::{Setup, SweptCluster, serving_all_formats};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::packages::space::{
    a_late_event_counts, only_unused_files_are_deleted, restorable_for_a_day,
};
use crate::public::history::only_replaceable_unused_files_are_cleaned;

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "packages of all formats while days pass",
        scenario: |stage| days_pass(stage).boxed_local(),
        mutations: &[("sweep-ignores-a-format", "a file in use is deleted")],
    },
    Detector {
        name: "a file that is named only between two sweeps",
        scenario: |stage| late_event(stage).boxed_local(),
        mutations: &[("sweep-ignores-late-events", "a new backup lacks a file")],
    },
    Detector {
        name: "public files while days pass",
        scenario: |stage| cleaning(stage).boxed_local(),
        mutations: &[("cleaning-ignores-a-missing-day", "a file that may be in use is cleaned")],
    },
];

async fn with_clocks(stage: Stage, setup: Setup) -> SweptCluster {
    SweptCluster::start(setup.mutated(stage.mutation), stage.scratch).await
}

async fn days_pass(stage: Stage) {
    let setup = serving_all_formats(1).with_docs_host();
    only_unused_files_are_deleted(&with_clocks(stage, setup).await).await;
}

async fn late_event(stage: Stage) {
    a_late_event_counts(&with_clocks(stage, restorable_for_a_day()).await).await;
}

async fn cleaning(Stage { scratch, mutation }: Stage) {
    only_replaceable_unused_files_are_cleaned(scratch, |setup| setup.mutated(mutation)).await;
}
