//! Audits of images that were only partly checked, and verdicts that disagree.

use cratekeeper_tests::{OsvDatabase, Setup};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::audit::Registry;
use crate::audit::gaps::each_platform_needs_a_list;
use crate::audit::verdicts::all_places_agree;

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "an audit of an index with a list for one of two platforms",
        scenario: |stage| audit_an_index(stage).boxed_local(),
        mutations: &[("audit-skips-unlisted-platforms", "a gap is lost")],
    },
    Detector {
        name: "the verdicts of audits, pages and recalls",
        scenario: |stage| {
            async move { all_places_agree(1, |setup| stage.start(setup)).await }.boxed_local()
        },
        mutations: &[
            ("pages-call-gaps-clean", "wrong verdict in the search"),
            ("overview-skips-dependencies", "wrong verdict in the overview"),
            ("recall-skips-listed-malware", "wrong verdict in the recall"),
        ],
    },
];

async fn audit_an_index(stage: Stage) {
    let osv = OsvDatabase::start().await;
    let setup = Setup::nodes(1).set("packages.formats", vec!["image"]).set("policy.osv", osv.url());
    let cluster = stage.start(setup).await;
    each_platform_needs_a_list(&Registry { cluster, osv }).await;
}
