//! Someone on call gets from the start page to the answer of a recall, withdraws the releases, and undoes that.

use cratekeeper_tests::{Client, Cluster, ImageContent, NpmPackage, OsvReport, Visitor};
use serde_json::json;

use super::PAGE_BYTES_MAX;
use super::public::shows;
use super::setup::text_to_copy;
use super::start::page_with;
use crate::recall::{Company, Services};

const RECALL: &str = "/recall?version=npm/debug@4.4.2";
const IMAGE: &str = "/packages/image:shop/api";

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_is_answered_withdrawn_and_undone_on_pages() {
    let services = Services::start().await;
    services.osv.add(OsvReport::malware("MAL-1", "debug", &["4.4.2"]));
    services.osv.add(OsvReport::malware("MAL-2", "cached", &["1.0.0"]));
    let cluster = services.setup(1).start().await;
    let company = Company::with(cluster, services).await;
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    let owner = build_with_malware(&company).await;
    let on_call = Visitor::new(&cluster.public_url).with_token(admin.token());

    let audited = "/recall?version=npm/cached@1.0.0";
    page_with(cluster, admin.token(), "/", &[RECALL, "1 more case"]).await;
    shows(&on_call, "/recall", &[RECALL, audited, "gitlab:shop/batch"]).await;
    shows(&on_call, audited, &["gitlab:shop/web", "named it in an audit"]).await;
    shows(&on_call, "/upstream/npm/debug?version=4.4.2", &[RECALL]).await;
    a_rule_that_ends_is_not_enough(&admin, &on_call).await;
    the_offered_command_stops_downloads(cluster, &on_call).await;
    owners_see_only_their_releases(&on_call.with_token(owner.token())).await;
    a_yank_changes_what_its_form_shows(&company, &on_call).await;
    a_block_is_a_separate_choice(&admin, &on_call).await;
    mistakes_are_explained(&on_call).await;
}

/// Returns a person who has built `@acme/mine` with the malware.
async fn build_with_malware(company: &Company) -> Client {
    let admin = company.cluster.admin();
    admin.set_rules(json!([])).await;
    let audit = json!({"cached": ["1.0.0"]});
    let web = company.job("gitlab:shop/web");
    web.post("/npm/-/npm/v1/security/advisories/bulk", &audit).await.expect_ok("an audit");
    let (api, malware) = (company.job("gitlab:shop/api"), company.public("debug", "4.4.2"));
    admin.publisher("alice").await;
    let token = json!({"name": "npm", "scopes": ["read", "publish-new"], "crates": ["npm:*"]});
    let alice = admin.with_token(&admin.create_token("alice", &token).await.1);
    for (client, name) in [(&api, "@acme/ui"), (&alice, "@acme/mine")] {
        company.download(client, &malware).await;
        client.publish(&NpmPackage::new(name, "1.0.0")).await.expect_ok(name);
    }
    let content = ImageContent::random(&mut fastrand::Rng::with_seed(1), 1, 100);
    api.image("shop/api").push("1.0", &content).await;
    let unknown = NpmPackage::new("@acme/batch", "1.0.0");
    company.job("gitlab:shop/batch").publish(&unknown).await.expect_ok("a release");
    alice
}

async fn a_rule_that_ends_is_not_enough(admin: &Client, on_call: &Visitor) {
    let rule = json!({"name": "for now", "deny": {"package": "npm:debug"}, "until": "2099-01-31"});
    admin.set_rules(json!([rule])).await;
    shows(on_call, RECALL, &["for now", "Stop the downloads"]).await;
    admin.set_rules(json!([])).await;
}

async fn the_offered_command_stops_downloads(cluster: &Cluster, on_call: &Visitor) {
    let parts = [
        "MAL-1",
        "/users/alice",
        "gitlab:shop/api",
        "@acme/ui",
        "@acme/batch",
        "Stop the downloads",
    ];
    let page = shows(on_call, RECALL, &parts).await;
    let command = text_to_copy(&page, "policy deny");
    let arguments: Vec<&str> = command.split(' ').skip(1).collect();
    cluster.cli(&arguments).ok().await;
    cluster.admin().get("/npm/debug/-/debug-4.4.2.tgz").await.expect_status(403);
    assert!(!shows(on_call, RECALL, &[]).await.contains("Stop the downloads"));
}

async fn owners_see_only_their_releases(owner: &Visitor) {
    let page = shows(owner, RECALL, &["@acme/mine", "only the releases of your packages"]).await;
    for hidden in ["@acme/ui", "shop/api", "@acme/batch", "/users/", "confirm="] {
        assert!(!page.contains(hidden), "{hidden} in {page}");
    }
}

async fn a_yank_changes_what_its_form_shows(company: &Company, on_call: &Visitor) {
    let page = shows(on_call, &format!("{RECALL}&confirm=yank"), &["@acme/batch"]).await;
    let form = fields(&page);
    let mut chosen = values(&form, "release");
    chosen.sort_unstable();
    assert_eq!(chosen, ["npm:@acme/mine 1.0.0", "npm:@acme/ui 1.0.0"]);
    let later = NpmPackage::new("@acme/ui", "1.0.1");
    company.job("gitlab:shop/api").publish(&later).await.expect_ok("a later release");

    let foreign = on_call
        .submit_from(Some("https://evil.example"), RECALL, &with_reason(&form, "SEC-77"))
        .await;
    foreign.expect_status(403);
    let refused = on_call.submit(RECALL, &with_reason(&form, " ")).await;
    assert_eq!((refused.status, fields(&refused.text())), (400, form.clone()));
    // Someone who sends the form twice can still undo all of it.
    let mut done = String::new();
    for _ in 0..2 {
        done = send(on_call, &form, "2 releases are yanked.").await;
    }
    let version = |version| format!("/packages/npm:@acme/ui?version={version}");
    shows(on_call, &version("1.0.0"), &["is yanked", "SEC-77"]).await;
    assert!(!shows(on_call, &version("1.0.1"), &[]).await.contains("is yanked"));
    send(on_call, &fields(&done), "2 releases are restored.").await;
    assert!(!shows(on_call, &version("1.0.0"), &[]).await.contains("is yanked"));
}

async fn a_block_is_a_separate_choice(admin: &Client, on_call: &Visitor) {
    let pull = async || admin.image("shop/api").get("manifests/1.0").await.status;
    assert_eq!(pull().await, 200);
    let page =
        shows(on_call, &format!("{RECALL}&confirm=block"), &["Pulled by <b>admin</b>"]).await;
    send(on_call, &fields(&page), "1 release is blocked.").await;
    assert_eq!(pull().await, 403);
    for tab in ["", "?tab=contents"] {
        let page =
            shows(on_call, &format!("{IMAGE}{tab}"), &["This image is blocked", "SEC-77"]).await;
        assert!(!page.contains("docker pull"), "{page}");
    }
    shows(on_call, &format!("{IMAGE}?tab=versions"), &[">blocked<"]).await;
    let page = shows(on_call, &format!("{RECALL}&confirm=unblock"), &[]).await;
    send(on_call, &fields(&page), "1 release is unblocked.").await;
    assert_eq!(pull().await, 200);
    shows(on_call, "/admin/history", &[" blocked sha256:", " unblocked sha256:"]).await;
}

async fn mistakes_are_explained(on_call: &Visitor) {
    let unknown =
        shows(on_call, "/recall?version=npm/debgu@4.4.2", &["notice answer warn", "Not known"])
            .await;
    assert!(!unknown.to_lowercase().contains("no one is affected"), "{unknown}");
    let many = |count| {
        (0..count)
            .map(|it| format!("npm/package-number-{it}@1.0.0"))
            .collect::<Vec<_>>()
            .join("%0D%0A")
    };
    shows(on_call, &format!("/recall?version={}", many(50)), &["Show all 50"]).await;
    for (typed, advice) in [
        (many(200), "cratekeeper recall --file"),
        ("nmp/debug@4.4.2".to_owned(), ">nmp/debug@4.4.2</textarea>"),
    ] {
        let answer = on_call.get(&format!("/recall?version={typed}")).await;
        answer.expect_status(400);
        assert!(answer.text().contains(advice), "{}", answer.text());
    }
}

/// Returns the hidden fields and the chosen releases in the only form that changes something.
fn fields(page: &str) -> Vec<(String, String)> {
    let form = page.split("method=\"post\"").nth(1).expect("a form");
    let inputs = form.split("<input ").skip(1).filter_map(|it| it.split('>').next());
    let sent = inputs.filter(|it| it.contains("type=\"hidden\"") || it.ends_with(" checked"));
    let attribute = |input: &str, name: &str| {
        let value = input.split(&format!("{name}=\"")).nth(1).and_then(|it| it.split('"').next());
        value.expect("a field has a name and a value").to_owned()
    };
    sent.map(|it| (attribute(it, "name"), attribute(it, "value"))).collect()
}

fn values<'a>(form: &'a [(String, String)], name: &str) -> Vec<&'a str> {
    let named = form.iter().filter(|(key, _)| key == name);
    named.map(|(_, value)| value.as_str()).collect()
}

fn with_reason<'a>(form: &'a [(String, String)], reason: &'a str) -> Vec<(&'a str, &'a str)> {
    let fields = form.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    fields.chain([("reason", reason)]).collect()
}

async fn send(on_call: &Visitor, form: &[(String, String)], result: &str) -> String {
    let answer = on_call.submit(RECALL, &with_reason(form, "SEC-77")).await;
    let page = answer.expect_ok(result).text();
    assert!(page.contains(result) && (page.len() as u64) < PAGE_BYTES_MAX, "{page}");
    page
}
