//! People leave a team or sign out, and a token expires. From then on, no one must have the rights that this gave them.

use cratekeeper_tests::{IdentityProvider, Setup, signing_in};
use futures::FutureExt;

use super::{Detector, Stage};
use crate::remembered_passwords::{closed, websites_change_nothing};
use crate::sign_in::{
    expiring_tokens_link_nothing, former_members_publish_nothing, sessions_end_on_all_nodes,
};
use crate::trusted_jobs::exchange::{closed_with_github, reading_jobs_add_no_event};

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
