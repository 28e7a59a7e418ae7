//! People leave a team or sign out, and a token expires. From then on, no one must have the rights that this gave them.

use cratekeeper_tests::{IdentityProvider, Setup, signing_in};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::certificates::peer_port_is_closed;
use crate::remembered_passwords::{closed, websites_change_nothing};
use crate::sign_in::{
    expiring_tokens_link_nothing, former_members_publish_nothing, last_group_ends_its_rights,
    sessions_end_on_all_nodes, with_admin_group,
};
use crate::trusted_jobs::exchange::{closed_with_github, reading_jobs_add_no_event};
use crate::trusted_jobs::leavers::{
    closed_with_gitlab, former_owners_change_no_pipeline, personal_repositories_are_refused,
};

pub(super) const DETECTORS: &[Detector] = &[
    Detector {
        name: "a member who is removed during a publish",
        scenario: |stage| removed_member(stage).boxed_local(),
        mutations: &[("teams-not-in-the-read-set", "former member")],
    },
    Detector {
        name: "a copied cookie after the sign-out",
        scenario: |stage| copied_cookie(stage).boxed_local(),
        mutations: &[("session-end-forgotten", "shows the login None")],
    },
    Detector {
        name: "a stranger with a token that expires",
        scenario: |stage| expiring_token(stage).boxed_local(),
        mutations: &[("identity-linked-by-an-expiring-token", "does not expire")],
    },
    Detector {
        name: "a form of another website",
        scenario: |stage| remembered_password(stage).boxed_local(),
        mutations: &[("password-of-a-browser-accepted", "a website can call")],
    },
    Detector {
        name: "jobs that only read",
        scenario: |stage| reading_jobs(stage).boxed_local(),
        mutations: &[("exchange-begins-a-session", "an exchange is an event")],
    },
    Detector {
        name: "a local user of one machine",
        scenario: |stage| sole_member(stage).boxed_local(),
        mutations: &[("sole-member-opens-peer-port", "the peer port is open")],
    },
    Detector {
        name: "a person who leaves the last group",
        scenario: |stage| last_group(stage).boxed_local(),
        mutations: &[("missing-groups-change-nothing", "has kept the role")],
    },
    Detector {
        name: "the repository of a former employee",
        scenario: |stage| personal_repository(stage).boxed_local(),
        mutations: &[("required-claims-of-jobs-ignored", "`required_claims` do not allow")],
    },
    Detector {
        name: "a former owner who widens a pipeline",
        scenario: |stage| former_owner(stage).boxed_local(),
        mutations: &[("former-owner-widens-pipeline", "would gain rights that you lack")],
    },
];

async fn removed_member(stage: Stage) {
    let cluster = stage.start(Setup::nodes(1)).await;
    former_members_publish_nothing(&cluster).await;
}

async fn copied_cookie(stage: Stage) {
    let provider = IdentityProvider::start().await;
    let cluster = stage.start(signing_in(1, &provider)).await;
    sessions_end_on_all_nodes(&cluster, &provider).await;
}

async fn remembered_password(stage: Stage) {
    let cluster = stage.start(closed()).await;
    websites_change_nothing(&cluster).await;
}

async fn expiring_token(stage: Stage) {
    let provider = IdentityProvider::start().await;
    let cluster = stage.start(signing_in(1, &provider)).await;
    cluster.admin().create_account("bob", "publisher").await;
    expiring_tokens_link_nothing(&cluster, &provider).await;
}

async fn reading_jobs(stage: Stage) {
    let github = IdentityProvider::start().await;
    let cluster = stage.start(closed_with_github(3, &github)).await;
    reading_jobs_add_no_event(&cluster, &github).await;
}

async fn sole_member(stage: Stage) {
    peer_port_is_closed(&mut stage.start(Setup::nodes(1)).await.nodes[0]).await;
}

async fn last_group(stage: Stage) {
    let provider = IdentityProvider::start().await;
    last_group_ends_its_rights(&stage.start(with_admin_group(&provider)).await, &provider).await;
}

async fn personal_repository(stage: Stage) {
    let gitlab = IdentityProvider::start().await;
    personal_repositories_are_refused(stage.start(closed_with_gitlab(&gitlab)).await, &gitlab)
        .await;
}

async fn former_owner(stage: Stage) {
    let gitlab = IdentityProvider::start().await;
    former_owners_change_no_pipeline(&stage.start(closed_with_gitlab(&gitlab)).await).await;
}
