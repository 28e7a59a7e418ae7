//! Retention rules while days pass. They delete nothing that is in use or needed, and nothing before its day.

use cratekeeper_tests::Setup;
use futures::FutureExt;

use super::{Detector, Stage};
use crate::storage::calendar::Calendar;
use crate::storage::mishaps::{
    a_wrong_clock_ends_no_deadline, before_deletions, the_run_waits_for_a_frozen_node,
};
use crate::storage::promise::{FEW_ROUNDS, check_promise};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a download that only a frozen node knows",
        scenario: |stage| frozen_node(stage).boxed_local(),
        mutations: &[("retention-ignores-a-node", "a version in use is removed")],
    },
    Detector {
        name: "generated weeks of retention",
        scenario: |stage| {
            check_promise(Setup::nodes(1).mutated(stage.mutation), stage.scratch, FEW_ROUNDS)
                .boxed_local()
        },
        mutations: &[
            ("retention-trusts-old-marks", "a requested version is deleted"),
            ("retention-ignores-dependents", "a needed version is deleted"),
        ],
    },
    Detector {
        name: "marked versions under a leader that is a day ahead",
        scenario: |stage| wrong_clock(stage).boxed_local(),
        mutations: &[(
            "retention-trusts-the-clock-of-the-leader",
            "a version is gone before its deadline",
        )],
    },
];

async fn prepared(stage: Stage, days: i64) -> Calendar {
    before_deletions(Setup::nodes(3).mutated(stage.mutation), stage.scratch, days).await
}

async fn frozen_node(stage: Stage) {
    the_run_waits_for_a_frozen_node(&mut prepared(stage, 1).await).await;
}

async fn wrong_clock(stage: Stage) {
    a_wrong_clock_ends_no_deadline(&mut prepared(stage, 2).await).await;
}
