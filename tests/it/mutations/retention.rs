//! Retention rules while days pass. They remove nothing that is in use, and what they remove can be restored until its deadline.

use cratekeeper_tests::Setup;
use futures::FutureExt;

use super::{Detector, Stage};
use crate::storage::calendar::Calendar;
use crate::storage::mishaps::{
    a_wrong_clock_ends_no_deadline, eve_of_removals, sweeps_spare_what_can_be_restored,
    the_run_waits_for_a_frozen_node,
};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a download that only a frozen node knows",
        scenario: |stage| frozen_node(stage).boxed_local(),
        mutations: &[("retention-ignores-a-node", "a version in use is removed")],
    },
    Detector {
        name: "a restore after several sweeps",
        scenario: |stage| sweeps(stage).boxed_local(),
        mutations: &[(
            "sweep-deletes-restorable-files",
            "the file of a restorable version is deleted",
        )],
    },
    Detector {
        name: "a restore under a leader that is a year ahead",
        scenario: |stage| wrong_clock(stage).boxed_local(),
        mutations: &[(
            "retention-trusts-the-clock-of-the-leader",
            "a version is gone before its deadline",
        )],
    },
];

async fn prepared(stage: Stage, nodes: usize) -> Calendar {
    let calendar =
        eve_of_removals(Setup::nodes(nodes).mutated(stage.mutation), stage.scratch).await;
    calendar.expect("scripts/setup installs libfaketime")
}

async fn frozen_node(stage: Stage) {
    the_run_waits_for_a_frozen_node(&mut prepared(stage, 3).await).await;
}

async fn sweeps(stage: Stage) {
    let mut calendar = prepared(stage, 1).await;
    calendar.run_after(1).await;
    sweeps_spare_what_can_be_restored(&mut calendar).await;
}

async fn wrong_clock(stage: Stage) {
    let mut calendar = prepared(stage, 3).await;
    calendar.run_after(1).await;
    a_wrong_clock_ends_no_deadline(&mut calendar).await;
}
