//! Packages of other languages: outdated and repeated requests, hidden packages, a node that lacks the others, and a store that has lost a file.

use cratekeeper_tests::{
    PypiFeatures, PypiUpstream, Setup, Wheel, serving_all_formats, serving_everything, serving_npm,
    serving_python,
};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::frozen::opening::files_of_0_3_0_keep_their_content;
use crate::packages::all_formats::no_one_finds_hidden_packages;
use crate::packages::{
    a_lost_file_is_named, a_lost_machine_gets_its_packages_back,
    a_node_without_a_majority_does_not_redirect, outdated_documents_change_nothing,
    wheels_keep_their_name_and_content, with_public_index,
};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "two wheels with one file name",
        scenario: |stage| two_wheels(stage).boxed_local(),
        mutations: &[
            ("python-names-not-normalized", "another spelling"),
            ("package-file-replaced", "other content"),
            ("file-names-compared-exactly", "under a new name"),
        ],
    },
    Detector {
        name: "a file that an older release has stored",
        scenario: |stage| incomplete_rows(stage).boxed_local(),
        mutations: &[("decision-from-incomplete-rows", "there is no Maven artifact")],
    },
    Detector {
        name: "old and incomplete documents of npm",
        scenario: |stage| old_documents(stage).boxed_local(),
        mutations: &[
            ("npm-revision-ignored", "an outdated document"),
            ("missing-versions-yank-all", "a change of owners"),
        ],
    },
    Detector {
        name: "a client that looks for hidden packages",
        scenario: |stage| hidden_packages(stage).boxed_local(),
        mutations: &[
            ("hidden-gems-listed", "/gems/versions"),
            ("limited-token-reads-everything", "GET /npm/"),
        ],
    },
    Detector {
        name: "a Python package that only the lost nodes may know",
        scenario: |stage| lost_majority(stage).boxed_local(),
        mutations: &[("redirect-without-a-barrier", "without a majority")],
    },
    Detector {
        name: "a backup after a file was lost",
        scenario: |stage| lost_file(stage).boxed_local(),
        mutations: &[("package-files-not-checked", "is not named")],
    },
    Detector {
        name: "a machine that is lost with all its packages",
        scenario: |stage| lost_machine(stage).boxed_local(),
        mutations: &[("new-packages-not-backed-up", "missing, also from the backup")],
    },
];

async fn two_wheels(stage: Stage) {
    let cluster = stage.start(serving_python(1)).await;
    let kit = Wheel::new("Acme.Kit", "1.0");
    wheels_keep_their_name_and_content(&cluster.admin(), &kit).await;
}

async fn incomplete_rows(stage: Stage) {
    files_of_0_3_0_keep_their_content(Setup::nodes(3).mutated(stage.mutation), stage.scratch).await;
}

async fn old_documents(stage: Stage) {
    let cluster = stage.start(serving_npm(1)).await;
    outdated_documents_change_nothing(&cluster).await;
}

async fn hidden_packages(stage: Stage) {
    let setup = serving_all_formats(1);
    let cluster = stage.start(setup).await;
    no_one_finds_hidden_packages(&cluster).await;
}

async fn lost_majority(stage: Stage) {
    let public = PypiUpstream::start_with(PypiFeatures::NONE).await;
    let mut cluster = stage.start(with_public_index(2, &public).public()).await;
    let admin = cluster.admin();
    a_node_without_a_majority_does_not_redirect(&mut cluster, &admin).await;
}

async fn lost_machine(stage: Stage) {
    let mut cluster = stage.start(serving_everything().with_docs_host()).await;
    a_lost_machine_gets_its_packages_back(&mut cluster).await;
}

async fn lost_file(stage: Stage) {
    let cluster = stage.start(serving_python(1)).await;
    let published = cluster.admin().publish_sample("pypi", "kit").await;
    published.expect_ok("a package");
    let place = cluster.scratch.path().join("backup");
    let place = place.to_str().expect("a test's path is UTF-8");
    // Otherwise, the attempt to copy the file finds the loss, too.
    let create = ["backup", "create", "--without-packages", "--to", place];
    a_lost_file_is_named(&cluster, &create).await;
}
