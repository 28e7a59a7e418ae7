//! Imports from another registry: their order, their completeness, and the old token. Then the old address.

use cratekeeper_tests::{Setup, serving_all_formats};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::import::{
    an_alias_answers_only_at_its_own_host, build_dependencies_are_imported_first,
    every_page_of_the_search_is_read, later_yanks_are_imported, namesakes_stay_apart,
    the_old_token_stays_with_the_old_registry, with_alias,
};
use crate::imported_versions::lists_have_the_old_dates;

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "an import from another registry",
        scenario: |stage| imported(stage).boxed_local(),
        mutations: &[
            ("import-without-build-dependencies", "a build dependency came too late"),
            ("import-of-one-page", "not all pages were read"),
            ("yanks-imported-once", "the yank is missing here"),
            ("import-into-namesakes", "another crate got a version"),
            ("token-follows-redirects", "the token was sent to the target of a redirect"),
        ],
    },
    Detector {
        name: "imported versions of file packages",
        scenario: |stage| dated(stage).boxed_local(),
        mutations: &[("import-without-dates", "the old date is lost")],
    },
    Detector {
        name: "requests to the address of an old registry",
        scenario: |stage| aliased(stage).boxed_local(),
        mutations: &[("alias-at-every-host", "another host has the alias, too")],
    },
];

async fn imported(stage: Stage) {
    let cluster = stage.start(Setup::nodes(1)).await;
    build_dependencies_are_imported_first(&cluster).await;
    later_yanks_are_imported(&cluster).await;
    namesakes_stay_apart(&cluster).await;
    the_old_token_stays_with_the_old_registry(&cluster).await;
    every_page_of_the_search_is_read(&cluster).await;
}

async fn dated(stage: Stage) {
    let cluster = stage.start(serving_all_formats(1)).await;
    lists_have_the_old_dates(&cluster).await;
}

async fn aliased(stage: Stage) {
    let cluster = stage.start(with_alias(Setup::nodes(1))).await;
    an_alias_answers_only_at_its_own_host(&cluster).await;
}
