//! What team leads and people on call do: invite a colleague, let CI publish, check the cluster, and read the history.

use cratekeeper_tests::{
    Client, IdentityProvider, NO_TOKEN, Package, Scratch, Setup, Visitor, gitlab_job, wait_until,
};
use reqwest::Method;
use serde_json::json;

use super::PAGE_BYTES_MAX;

const SETTINGS: &str = "/crates/anvils/settings";

#[tokio::test(flavor = "multi_thread")]
async fn a_team_lead_invites_and_lets_ci_publish_on_one_node() {
    let gitlab = IdentityProvider::start().await;
    let setup = Setup::nodes(1).set("issuer.gitlab", gitlab.issuer_settings());
    // Visitors without an account must not learn who the administrators are.
    let cluster = setup.public().start().await;
    let admin = cluster.admin();
    let mona = admin.publisher("mona").await;
    mona.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let chief = cluster.visitor();
    let lead = chief.with_token(mona.token());
    only_people_who_can_invite_are_named(&admin, &chief, &lead).await;
    errors_name_the_fields(&admin, &lead, &gitlab).await;
    let token = gitlab.job_token(gitlab_job(&gitlab, "acme/anvils"), &cluster.public_url);
    let next = Package::new("anvils", "1.1.0");
    admin.with_token(&token).publish(&next).await.expect_ok("a version from the pipeline");
    the_history_has_groups_and_days(&chief).await;
    long_lists_stay_small(&admin, &chief).await;
}

async fn page(visitor: &Visitor, path: &str) -> String {
    visitor.get(path).await.expect_ok(path).text()
}

async fn send(visitor: &Visitor, path: &str, form: &[(&str, &str)]) {
    visitor.submit(path, form).await.expect_status(303);
}

async fn only_people_who_can_invite_are_named(admin: &Client, chief: &Visitor, lead: &Visitor) {
    for login in ["bot", "carl", "chris", "cleo"] {
        admin.create_account(login, "admin").await.expect_ok(login);
        // No one can use the account of cleo.
        if login != "cleo" {
            let token = json!({"name": "tests", "scopes": ["admin"]});
            admin.create_token(login, &token).await;
        }
    }
    let bot = json!({"login": "bot", "issuer": "gitlab", "claims": {"project_path": "acme/bot"}});
    admin.trust(bot).await;
    send(chief, "/admin/accounts/carl", &[("change", "disable")]).await;
    for team in ["apps", "web"] {
        send(chief, "/teams", &[("name", team)]).await;
    }
    send(chief, "/teams/web", &[("change", "add-member"), ("login", "mona")]).await;

    let ask = "Ask <strong>admin</strong> or <strong>chris</strong> to invite someone.";
    let teams = page(lead, "/teams").await;
    assert!(teams.contains(ask), "{teams}");
    let (own, others) = teams.split_once("Other teams").expect("two lists");
    assert!(own.contains("/teams/web") && others.contains("/teams/apps"));
    assert!(page(lead, "/teams/web").await.contains(ask));
    let anyone = lead.with_token(NO_TOKEN);
    assert!(!page(&anyone, "/teams/web").await.contains("chris"));
    assert!(page(chief, "/teams/web").await.contains("<option selected>web<"));
    send(chief, "/admin/accounts/chris", &[("change", "disable")]).await;
    assert!(!page(lead, "/teams").await.contains("chris"));
}

async fn errors_name_the_fields(admin: &Client, lead: &Visitor, gitlab: &IdentityProvider) {
    let project = json!({"login": "gitlab.acme.anvils", "issuer": "gitlab", "crates": ["tongs"],
        "claims": {"project_path": "acme/anvils"}, "any_branch": true});
    admin.trust(project).await;
    let issuer = gitlab.url();
    let form = |repository, file, any_branch| {
        [
            ("change", "trust"),
            ("issuer", issuer.as_str()),
            ("repository", repository),
            ("file", file),
            ("any_branch", any_branch),
        ]
    };
    let same = "enter <code>*</code> under “Workflow or file”, and turn on “Any branch”.";
    for (fields, advice) in [
        (form("anvils", "*", ""), "“Repository” needs"),
        (form("https://example.com/acme/anvils", "*", ""), "is not on"),
        (form("acme/anvils", "", ""), "“Workflow or file” needs"),
        (form("acme/anvils", "*.yml", ""), "“Workflow or file” needs"),
        (form("acme/anvils", ".gitlab-ci.yml", ""), same),
    ] {
        let refused = lead.submit(SETTINGS, &fields).await.text();
        assert!(refused.contains(advice) && refused.contains("Add pipeline"), "{refused}");
    }
    let pasted = format!("{issuer}/acme/anvils.git");
    send(lead, SETTINGS, &form(&pasted, "*", "on")).await;
    let settings = page(lead, SETTINGS).await;
    for part in [
        "<strong>acme/anvils</strong>",
        "<strong>any branch</strong>",
        "as gitlab.acme.anvils: read, publish-update",
        "id_tokens:",
        "cargo publish --registry",
    ] {
        assert!(settings.contains(part), "{part}: {settings}");
    }
}

async fn the_history_has_groups_and_days(chief: &Visitor) {
    for (query, releases, teams) in [
        ("when=week", true, true),
        ("type=releases&when=week", true, false),
        ("type=changes&when=week", true, true),
        ("type=rights", false, true),
        ("type=version_published", true, false),
        ("to=2020-01-01", false, false),
    ] {
        let history = page(chief, &format!("/admin/history?{query}")).await;
        assert_eq!(history.contains("anvils 1.1.0"), releases, "{query}");
        assert_eq!(history.contains("/teams/web"), teams, "{query}");
    }
}

async fn long_lists_stay_small(admin: &Client, chief: &Visitor) {
    let long = |number: usize| format!("a{number:063}");
    let groups: Vec<String> = (0..200).map(|number| format!("{number:0256}")).collect();
    let team = format!("/teams/{}", long(0));
    for number in 0..41 {
        let name = long(number);
        admin.create_account(&name, "publisher").await.expect_ok(&name);
        send(chief, "/teams", &[("name", &name)]).await;
        send(chief, &team, &[("change", "add-member"), ("login", &name)]).await;
    }
    let body = json!({ "groups": groups }).to_string();
    let changed = admin.send(Method::PUT, &format!("/api/v1{team}"), Some(body.into())).await;
    changed.expect_ok("many groups");
    let reason = json!({ "reason": "<".repeat(1_000) }).to_string();
    for minor in 2..8 {
        let version = format!("1.{minor}.0");
        admin.publish(&Package::new("anvils", &version)).await.expect_ok(&version);
        let path = format!("/api/v1/crates/anvils/{version}");
        let removed = admin.send(Method::DELETE, &path, Some(reason.clone().into())).await;
        removed.expect_ok("a long reason");
    }
    let owners = Vec::from_iter((0..41).map(long)).join(" ");
    send(chief, SETTINGS, &[("change", "add-owner"), ("owner", &owners)]).await;
    for number in 0..20 {
        let claims = json!({"project_path": format!("acme/{number}"), "ref": groups[0], "sha": groups[1], "pipeline_id": groups[2]});
        admin.trust(json!({"login": long(0), "issuer": "gitlab", "claims": claims})).await;
        let krate = long(number);
        admin.publish(&Package::new(&krate, "1.0.0")).await.expect_ok(&krate);
        let settings = format!("/crates/{krate}/settings");
        send(chief, &settings, &[("change", "add-owner"), ("owner", &owners)]).await;
    }
    let account = format!("/admin/accounts/{}", long(0));
    let rights = page(chief, &account).await;
    assert!(rights.contains("More packages") && rights.contains("all pipelines of this account"));
    for path in
        ["/teams", &team, "/admin/accounts", "/admin/history", "/admin/trusts", &account, SETTINGS]
    {
        let bytes = page(chief, path).await.len() as u64;
        assert!(bytes <= PAGE_BYTES_MAX, "{path} has {bytes} bytes");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_header_follows_the_state_of_the_cluster() {
    let scratch = Scratch::new();
    let backups = scratch.path().join("backups");
    let setup = Setup::nodes(3).set("backup.to", backups.to_str().expect("UTF-8"));
    let mut cluster = setup.set("backup.every", "1s").quick_elections().start_in(scratch).await;
    let admin = cluster.visitor();
    let wait_for = async |words: &str| {
        let state = format!("Cluster: {words}<");
        let is_shown = async || admin.get("/").await.text().contains(&state);
        wait_until(words, is_shown).await;
    };
    wait_for("Healthy").await;
    let anyone = cluster.reading_visitor().await;
    assert!(!page(&anyone, "/").await.contains("Healthy"));
    assert!(page(&admin, "/admin/cluster").await.contains("gauge"));
    cluster.nodes[2].kill();
    wait_for(&format!("{} is down", cluster.nodes[2].name)).await;
}
