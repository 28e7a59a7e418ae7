//! The people of the company, their tokens, and the packages that only administrators may see.

use cratekeeper_tests::{
    Client, FORMATS, Package, Visitor, sample_id, sample_paths, small_image, wait_until,
};
use serde_json::json;

use super::calendar::Calendar;
use super::company::Company;
use super::{DEPARTURE, INTERNSHIP_ENDS};

/// The name of a hidden package in each format.
const HIDDEN: &str = "merger";
/// The page repeats the query, so that is only a part of the name.
const SEARCH: &str = "/search?q=merg";
const LISTS: [&str; 6] = [
    "/api/v1/packages",
    "/api/v1/crates?q=merger",
    "/npm/-/v1/search?text=acme",
    "/pypi/simple/",
    "/gems/names",
    "/v2/_catalog",
];

pub(super) struct Staff {
    /// Runs the daily build.
    pub(super) alice: Client,
    /// Works in the team `labs`.
    pub(super) bob: Client,
    intern: Client,
    leaver: Client,
    leavers_token_id: String,
}

impl Staff {
    pub(super) async fn hire(admin: &Client, calendar: &Calendar) -> Staff {
        for login in ["intern", "leaver"] {
            admin.create_account(login, "publisher").await.expect_success();
        }
        let mut token = json!({"name": "laptop", "scopes": ["read"], "crates": ["npm:*"]});
        let (leavers_token_id, permanent) = admin.create_token("leaver", &token).await;
        token["expires_at"] =
            format!("{}T00:00:00Z", calendar.midnight(INTERNSHIP_ENDS).date()).into();
        let (_, expiring) = admin.create_token("intern", &token).await;

        Staff {
            alice: admin.publisher_of_everything("alice").await,
            bob: admin.publisher_of_everything("bob").await,
            intern: admin.with_token(&expiring),
            leaver: admin.with_token(&permanent),
            leavers_token_id,
        }
    }
}

pub(super) async fn publish_secrets(admin: &Client) {
    for format in FORMATS {
        admin.hide(&sample_id(format, HIDDEN)).await;
        admin.publish_sample(format, HIDDEN).await.expect_success();
    }
    admin.hide(HIDDEN).await;
    admin.publish(&Package::new(HIDDEN, "1.0.0")).await.expect_success();
    admin.hide(&format!("image:acme/{HIDDEN}")).await;
    admin.image(&format!("acme/{HIDDEN}")).push("1.0.0", &small_image(0)).await;
}

pub(super) async fn revoke_the_leavers_token(company: &Company) {
    company.cli("token revoke").arg(&company.staff.leavers_token_id).ok().await;
}

pub(super) async fn tokens_work_until_they_end(company: &Company) {
    let Staff { intern, leaver, .. } = &company.staff;
    for (person, end) in [(intern, INTERNSHIP_ENDS), (leaver, DEPARTURE)] {
        for node in company.at_each_node(person) {
            let answer = node.get("/npm/@acme%2fkit").await;
            answer.expect_status(if company.today < end { 200 } else { 401 });
        }
    }
}

/// The administrator always asks first, which fills the caches and shows that there is something to hide.
pub(super) async fn hidden_packages_stay_hidden(company: &Company) {
    let mut paths = FORMATS.map(|format| sample_paths(format, HIDDEN)).concat();
    // A client drops its token if a node redirects it to nginx.
    paths.retain(|path| !path.contains("/latest/"));
    paths.push(format!("/index/me/rg/{HIDDEN}"));
    paths.push(format!("/api/v1/crates/{HIDDEN}/1.0.0/download"));
    paths.push(format!("/v2/acme/{HIDDEN}/manifests/1.0.0"));

    for admin in company.cluster.admins() {
        let bob = admin.with_token(company.staff.bob.token());
        for path in &paths {
            admin.get(path).await.expect_status(200);
            bob.get(path).await.expect_status(404);
        }
        for path in LISTS {
            let listed = format!("{path} lists the hidden package for administrators");
            wait_until(&listed, async || admin.get(path).await.text().contains(HIDDEN)).await;
            let list = bob.get(path).await.expect_ok("a list").text();
            assert!(!list.contains(HIDDEN), "{path}: {list}");
        }
    }

    // Both must ask the same node to share its caches. The nodes take turns.
    let nodes = Vec::from_iter(company.cluster.nodes.iter().filter(|node| node.running()));
    let visitor = Visitor::new(&nodes[usize::from(company.today) % nodes.len()].url());
    let admin = visitor.with_token(&company.cluster.admin_token);
    let bob = visitor.with_token(company.staff.bob.token());
    wait_until("administrators find the hidden packages", async || {
        admin.get(SEARCH).await.text().contains(HIDDEN)
    })
    .await;
    for path in ["/", SEARCH, "/storage", "/vulnerabilities"] {
        admin.get(path).await.expect_status(200);
        let page = bob.get(path).await.expect_ok("a page").text();
        assert!(!page.contains(HIDDEN), "{path}: {page}");
    }
    for message in company.world.receiver.accepted() {
        assert!(!message.to_string().contains(HIDDEN), "{message}");
    }
}
