//! Reads without a quorum end in time. The simulation checks this, because real nodes would have to wait for each limit.

use cratekeeper_tests::mutated_simulate;
use futures::FutureExt;
use tokio::process::Command;

use super::Detector;

pub(super) const SIMULATED: &str = "simulated losses of the quorum";

pub(super) const DETECTORS: &[Detector] = &[Detector {
    name: SIMULATED,
    scenario: |stage| lose_the_quorum(stage.mutation).boxed_local(),
    mutations: &[
        ("reads-without-quorum-never-end", "which exceeds the limit"),
        ("restart-renews-reads-without-quorum", "which exceeds the limit"),
        ("quorum-record-ignored", "although it is only cut off"),
    ],
}];

/// Each seed loses the quorum once, for a different cause. The first one also restarts the survivors.
async fn lose_the_quorum(mutation: Option<&'static str>) {
    for seed in ["1", "2", "3"] {
        let mut command = Command::new(mutated_simulate());
        command.args(["--seed", seed, "--hours", "0.01", "--fault", "lost quorum"]);
        if let Some(mutation) = mutation {
            command.args(["--mutation", mutation]);
        }

        let output = command.kill_on_drop(true).output().await.expect("the simulation starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    }
}
