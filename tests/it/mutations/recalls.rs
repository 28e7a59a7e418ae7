//! Recalls in a company whose projects share an account, with a missing record, an image on top of another or an old token.

use futures::FutureExt;

use super::{Detector, Stage};
use crate::recall::traces::releases_are_traced;
use crate::recall::unnamed::an_old_token_leaves_doubt;
use crate::recall::{Company, Services};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a recall of a version that one of two projects has",
        scenario: |stage| trace(stage).boxed_local(),
        mutations: &[
            ("jobs-count-for-their-account", "a project is lost"),
            ("recall-omits-the-newest-day", "a download is lost"),
            ("missing-day-is-no-download", "a gap is lost"),
            ("layers-compared-in-order", "a base is lost"),
        ],
    },
    Detector {
        name: "a recall of a version that a job got with an old token",
        scenario: |stage| trust_clients_without_a_name(stage).boxed_local(),
        mutations: &[("trust-clients-without-a-name", "a client without a name is lost")],
    },
];

async fn trace(stage: Stage) {
    let services = Services::start().await;
    let cluster = stage.start(services.setup(1)).await;
    releases_are_traced(&Company::with(cluster, services).await).await;
}

async fn trust_clients_without_a_name(stage: Stage) {
    an_old_token_leaves_doubt(async |setup| stage.start(setup).await).await;
}
