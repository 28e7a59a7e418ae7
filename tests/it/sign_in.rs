//! People sign in with a provider, which the tests run, too. Teams own crates.

mod across_nodes;
mod another_provider;
mod careers;
mod forged_links;
mod groups;
mod id_tokens;
mod logins;
mod outages;
mod public_providers;
mod sign_out;
mod suspended_tokens;
mod teams;
mod token_policy;
mod token_uses;

use std::time::Duration;

use cratekeeper_tests::{Answer, Cluster, Visitor, wait_until_within, within};

pub(crate) use groups::{last_group_ends_its_rights, with_admin_group};
pub(crate) use logins::expiring_tokens_link_nothing;
pub(crate) use sign_out::sessions_end_on_all_nodes;
pub(crate) use teams::former_members_publish_nothing;

/// All nodes accept a new session, and reject one that has ended, within this time.
const SESSION_TIMEOUT: Duration = Duration::from_secs(1);

/// Checks the answer to the last step of a sign-in that must succeed.
fn assert_signed_in(answer: &Answer) {
    answer.expect_status(303);
    assert_eq!(answer.target(), "/me");
}

/// Returns the link to the provider on a page.
fn link_to_provider(page: &str) -> String {
    let mut links = page.split("href=\"").filter_map(|rest| rest.split_once('"'));
    let link = links.find(|(link, _)| link.contains("/authorize?"));
    let (link, _) = link.expect("a link to the provider");
    link.replace("&amp;", "&")
}

/// Checks that a page explains why something is impossible.
fn assert_refused(answer: &Answer, status: u16, message: &str) {
    let page = answer.text();
    assert_eq!(answer.status, status, "{message}: {page}");
    let page = page.replace("<code>", "`").replace("</code>", "`");
    // On pages, messages begin with a capital letter.
    assert!(page.contains(&message[1..]), "{message}: {page}");
}

/// Waits until all running nodes show that this account is signed in, or none.
async fn wait_for_login(cluster: &Cluster, device: &Visitor, login: Option<&str>) {
    for node in cluster.nodes.iter().filter(|node| node.running()) {
        let what = format!("{} shows the login {login:?}", node.name);
        wait_until_within(&what, within(SESSION_TIMEOUT), async || {
            device.login_at(&node.url()).await.as_deref() == login
        })
        .await;
    }
}
