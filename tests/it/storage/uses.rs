//! Which requests count as a use of a release, and which steps of an operator leave the uses known.

use cratekeeper_tests::{
    Client, Setup, cyclonedx, kit_address, prerelease, sample_id, serving_all_formats, small_image,
    wait_for, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::calendar::Calendar;

const KIT: &str = "npm:@acme/kit";

async fn last_downloads(client: &Client, id: &str) -> Value {
    let path = format!("/api/v1/package/last-downloads?id={id}");
    client.get(&path).await.expect_ok(&path).json()
}

/// Waits until no node is missing, and returns the versions that were used lately.
async fn used(client: &Client, id: &str) -> Vec<String> {
    wait_for("the downloads of all nodes", async || {
        let answer = last_downloads(client, id).await;
        let versions = answer["versions"].as_object()?.keys().cloned().collect();
        (answer["missing_nodes"] == json!([])).then_some(versions)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn descriptions_and_audits_are_uses_unless_the_account_is_ignored() {
    let cluster = serving_all_formats(1).start().await;
    let admin = cluster.admin();
    let scanner = admin.publisher_of_everything("scanner").await;
    let rules = json!({"ignore_downloads_by": ["scanner"], "rule": []});
    admin.put_json("/api/v1/retention", &rules).await.expect_ok("the rules");

    for (format, pattern, expected) in [
        ("npm", "/npm/@acme%2fkit/VERSION", "1.0.0"),
        ("go", "/go/example.com/acme/kit/@v/vVERSION.info", "v1.0.0"),
        ("gem", "/gems/quick/Marshal.4.8/acme_kit-VERSION.gemspec.rz", "1.0.0"),
        ("file", "/files/acme/kit/VERSION/SHA256SUMS", "1.0.0"),
    ] {
        let kit = sample_id(format, "kit");
        for (client, version) in [(&admin, "1.0.0"), (&scanner, "1.1.0")] {
            admin.must_publish(&kit, version).await;
            let path = pattern.replace("VERSION", version);
            client.get(&path).await.expect_ok(&path);
        }
        assert_eq!(used(&admin, &kit).await, [expected], "{kit}");
    }

    let (module, commit) = (sample_id("go", "kit"), prerelease("go", 1));
    admin.must_publish(&module, &commit[1..]).await;
    admin.get("/go/example.com/acme/kit/@v/abcdef123451.info").await.expect_ok("a commit");
    assert_eq!(used(&admin, &module).await, ["v1.0.0", &commit]);

    admin.must_publish("anvils", "1.0.0").await;
    for (client, locked, listed) in [(&admin, "2.0.0", "2.1.0"), (&scanner, "3.0.0", "3.1.0")] {
        admin.must_publish(KIT, locked).await;
        let audit = json!({"@acme/kit": [locked, "9.9.9"]});
        let answer = client.post("/npm/-/npm/v1/security/advisories/bulk", &audit).await;
        assert_eq!(answer.status, 403, "there are no advisories");

        admin.must_publish(KIT, listed).await;
        let component = json!({"name": "kit", "purl": format!("pkg:npm/%40acme/kit@{listed}")});
        let krate = json!({"name": "anvils", "purl": "pkg:cargo/anvils@1.0.0"});
        let list = json!({"bomFormat": "CycloneDX", "specVersion": "1.5", "components": [component, krate]});
        client.post("/api/v1/audit", &list).await.expect_ok("an audit");
    }
    assert_eq!(used(&admin, KIT).await, ["1.0.0", "2.0.0", "2.1.0"]);
    assert!(used(&admin, "anvils").await.is_empty(), "its spellings could fill the record");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_uploaded_list_and_a_pull_by_ci_are_uses() {
    let calendar = Calendar::start(Setup::nodes(1)).await;
    let (cluster, admin) = (&calendar.cluster, calendar.cluster.admin());
    for id in [KIT, "npm:@acme/app"] {
        admin.must_publish(id, "1.0.0").await;
    }
    let path = "/api/v1/package/sbom?id=npm:@acme/app&version=1.0.0";
    admin.put_json(path, &cyclonedx(&["pkg:npm/%40acme/kit@1.0.0"])).await.expect_ok(path);
    assert_eq!(used(&admin, KIT).await, ["1.0.0"]);

    admin.image("base").push("1", &small_image(1)).await;
    calendar.publisher("ci").await;
    for (name, more, uses) in [("worker", "", 0), ("job", " --scope publish-update", 1)] {
        let line = format!("token create ci --name {name} --scope read --scope sbom{more}");
        let created = cluster.cli(&line).succeeds().await;
        assert_eq!(created.stderr.contains("retention ignores its pulls"), uses == 0);
        admin
            .with_token(created.stdout.trim())
            .image("base")
            .get("manifests/1")
            .await
            .expect_ok(name);
        assert_eq!(used(&admin, "image:base").await.len(), uses, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scan_displaces_no_image_that_pods_run() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let image = calendar.cluster.admin().image("shop/api");
    for number in 10..22 {
        image.push(&format!("git-{number}"), &small_image(number)).await;
    }
    let rule =
        r#"{ name = "git", packages = ["image:*"], tags = "git-*", keep = 3, unused = "7d" }"#;
    calendar.apply(&format!("rule = [{rule}]")).await;
    for pulled in [12..13, 10..22] {
        for number in pulled {
            image.get(&format!("manifests/git-{number}")).await.expect_ok("a pull");
        }
        calendar.pass_days(1).await;
    }

    calendar.delete_after(8).await;
    assert_eq!(image.tags(None).await, ["git-12", "git-19", "git-20", "git-21"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn pushes_displace_no_image_that_pods_run() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let image = calendar.cluster.admin().image("shop/api");
    for number in 0..5 {
        image.push(&format!("git-{number}"), &small_image(number)).await;
    }
    let rule =
        r#"{ name = "git", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" }"#;
    calendar.apply(&format!("rule = [{rule}]")).await;
    for tags in [&["git-0", "git-1"][..], &["git-2"]] {
        for tag in tags {
            image.get(&format!("manifests/{tag}")).await.expect_ok(tag);
        }
        calendar.pass_days(1).await;
    }

    // Some pods return to an image that containerd still has. CI checks a tag before it pushes, and repeats a push.
    for tag in ["git-0", "git-3"] {
        image.head(&format!("manifests/{tag}")).await.expect_ok(tag);
    }
    image.push_manifest("git-4", &small_image(4)).await.expect_status(201);
    image.push("git-5", &small_image(5)).await;
    let cosign = [("user-agent", "cosign/v2.4.1")];
    image
        .send(Method::GET, "manifests/git-5", None, &cosign)
        .await
        .expect_ok("cosign reads what it signs");

    calendar.delete_after(8).await;
    assert_eq!(image.tags(None).await, ["git-0", "git-2", "git-5"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_replica_that_has_stopped_cleanly_is_not_waited_for() {
    let mut calendar = with_nightlies(7).await;
    let (admin, cluster) = (calendar.cluster.admin(), &mut calendar.cluster);
    cluster.add_reader();
    cluster.add_clock(1, calendar.ahead.whole_seconds());
    cluster.nodes[1].start();
    cluster.wait_members(1, 1).await;
    calendar.run_after(8).await;

    let [first, last] = [1, 3].map(|number| prerelease("npm", number));
    calendar.cluster.admin_at(1).get(&kit_address("npm", &first)).await.expect_ok(&first);
    calendar.cluster.nodes[1].stop().await;
    calendar.run_after(8).await;
    assert_eq!(calendar.versions(KIT).await, [first, last]);

    calendar.cluster.nodes[1].start_and_wait().await;
    used(&calendar.cluster.admin_at(1), KIT).await;
    calendar.cluster.nodes[1].kill();
    calendar.pass_days(1).await;
    wait_until("the crashed replica is waited for", async || {
        admin.get("/api/v1/retention").await.text().contains("node 2 has not shared")
    })
    .await;
    assert_eq!(last_downloads(&admin, KIT).await["missing_nodes"][0]["node"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn harmless_steps_restart_no_rule() {
    let mut calendar = with_nightlies(30).await;
    calendar.publisher("scanner").await;
    calendar.pass_days(10).await;
    for text in [&rules("scanner", 30), "rule = []", &rules("scanner", 30)] {
        calendar.apply(text).await;
    }

    // No node runs on days 11 and 12, so versions are due on day 33 instead of 31.
    calendar.cluster.nodes[0].stop().await;
    calendar.jump(3);
    calendar.cluster.nodes[0].start_and_wait().await;
    used(&calendar.cluster.admin(), KIT).await;
    for (days, marked) in [(19, 0), (1, 2)] {
        calendar.run_after(days).await;
        assert_eq!(calendar.marked(KIT).await.len(), marked);
    }

    calendar.apply(&rules("other", 30)).await;
    calendar.run_after(20).await;
    assert_eq!(calendar.versions(KIT).await.len(), 3);
    assert!(calendar.marked(KIT).await.is_empty(), "the scanner may have used them");
}

fn rules(ignored: &str, days: u32) -> String {
    let rule = format!(r#"{{ name = "rc", packages = ["npm:*"], keep = 1, unused = "{days}d" }}"#);
    format!("ignore_downloads_by = [\"{ignored}\"]\nrule = [{rule}]")
}

/// Returns a registry with three versions, whose rules ignore a login that does not exist.
async fn with_nightlies(unused_days: u32) -> Calendar {
    let calendar = Calendar::start(Setup::nodes(1)).await;
    for number in 1..=3 {
        calendar.cluster.admin().must_publish(KIT, &prerelease("npm", number)).await;
    }
    calendar.apply(&rules("misspelled", unused_days)).await;
    calendar
}
