//! One node with a fault, or one bad entry, must not stop the cluster.

use cratekeeper_tests::Setup;
use futures::FutureExt;

use super::Detector;
use crate::bad_updates;
use crate::giving_way::{Site, lose_large_packets, refuse_the_leader, start_in_networks};
use crate::single_faults::{hang_a_voter, hang_the_leader, setup, spoil_entries};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a leader whose checkpoint hangs",
        scenario: |stage| stage.start(setup()).then(hang_the_leader).boxed_local(),
        mutations: &[("stalled-leader-keeps-leading", "another node leads")],
    },
    Detector {
        name: "a leader that loses the bucket",
        scenario: |stage| {
            let setup = Setup::nodes(3).mutated(stage.mutation);
            Site::start(stage.scratch, setup).then(refuse_the_leader).boxed_local()
        },
        mutations: &[("lost-bucket-ignored", "the leader gives way")],
    },
    Detector {
        name: "an update with a wrong key",
        scenario: |stage| {
            Box::pin(async move {
                let (setup, s3) = bad_updates::setup(&stage.scratch).await;
                bad_updates::mistype_the_key(stage.start(setup).await, s3).await;
            })
        },
        mutations: &[("starting-node-not-held", "a node without the bucket is ready")],
    },
    Detector {
        name: "a leader whose large packets are lost",
        scenario: |stage| {
            let setup = Setup::nodes(3).mutated(stage.mutation);
            start_in_networks(stage.scratch, setup).then(lose_large_packets).boxed_local()
        },
        mutations: &[("stuck-leader-sends-heartbeats", "the leader gives way")],
    },
    Detector {
        name: "a voter that cannot sync",
        scenario: |stage| stage.start(setup()).then(hang_a_voter).boxed_local(),
        mutations: &[("syncs-not-watched", "the status names the disk")],
    },
    Detector {
        name: "entries that cannot be applied",
        scenario: |stage| stage.start(setup()).then(spoil_entries).boxed_local(),
        mutations: &[("entry-not-checked", "a bad entry was not refused")],
    },
];
