//! Rules decide which versions Bundler chooses, also with its cache, and clients print the rule that refuses a file.

use std::time::Duration;

use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{Client, Gem, GemUpstream, ago, mirroring_gems, wait_until};
use serde_json::json;

use super::{Office, download, installed, versions};

const GEMFILE: &str = "source ENV['URL']\ngem 'left_pad'\n";

fn aged(version: &str, hours: u64) -> Gem {
    let time = ago(Duration::from_secs(hours * 3600));
    Gem::new("left_pad", version).with(|it| it.created_at = time)
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_gems_are_missing_or_name_their_rule() {
    let upstream = GemUpstream::start().await;
    let (old, used) = (aged("1.0", 999), aged("1.1", 48));
    let young = aged("1.2", 0).needs("helper", ">= 0");
    upstream.add(&Gem::new("helper", "1.0"));
    let strict = Gem::new("strict", "1.0").with(|it| it.license = "AGPL-3.0-only".to_owned());
    let built = Gem::new("built", "1.0").with(|it| it.has_extension = true);
    for gem in [&old, &used, &young, &strict, &built] {
        upstream.add(gem);
    }
    let cluster = mirroring_gems(1, &upstream).start().await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    let (admin, user) = (cluster.admin(), office.user("alice", GEMFILE));
    user.ok("bundle install").await;
    assert_eq!(installed(&user).await, ["left_pad-1.1"]);
    // Bundler needs it as soon as the version is old enough, and the upstream can be down then.
    let is_recorded = async || upstream.has_seen("info/helper");
    wait_until("the node reads what 1.2 needs", is_recorded).await;
    let refused = download(&admin, &young).await;
    refused.expect_status(403);
    assert!(refused.text().contains("gems/left_pad@1.2 --rule 'a day old'"));
    admin.recorded("public_file_used", 1).await;

    let week = json!([{"name": "a week old", "hide": {"younger_than": "7d"}}]);
    admin.set_rules(week).await;
    assert_eq!(versions(&admin, "left_pad").await, ["1.0", "1.1"]);
    let rules = json!([
        {"name": "no extensions", "deny": {"install_scripts": true}},
        {"name": "licenses", "deny": {"package": "gem:*", "license_outside": ["MIT"]}},
    ]);
    admin.set_rules(rules).await;
    // The list of all gems is the same as before, and Bundler still notices the version.
    user.ok("bundle update; grep 'left_pad (1.2)' Gemfile.lock").await;

    let bundler = office.user("strict", "source ENV['URL']\ngem 'strict'\n");
    // Bundler wraps its lines.
    let words = ["\"licenses\"", "gems/strict@1.0"];
    bundler.refused("bundle install --retry 0", &words).await;
    let install = "gem install --no-document --clear-sources --source $URL built";
    bundler.refused(install, &["no extensions"]).await;
    assert!(versions(&admin, "built").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn hide_stops_the_first_download_for_what_the_file_reveals() {
    let upstream = GemUpstream::start().await;
    let [used, strict] = ["1.0", "2.0"]
        .map(|version| Gem::new("kit", version).with(|it| it.license = "GPL-3.0-only".to_owned()));
    let (built, free) =
        (Gem::new("kit", "3.0").with(|it| it.has_extension = true), Gem::new("kit", "4.0"));
    for gem in [&used, &strict, &built, &free] {
        upstream.add(gem);
    }
    let mut cluster = mirroring_gems(1, &upstream).start().await;
    let admin = cluster.admin();
    download(&admin, &used).await.expect_status(200);
    admin.recorded("public_file_used", 1).await;

    let scripts = json!({"name": "scripts", "hide": {"install_scripts": true}});
    admin.set_rules(json!([scripts])).await;
    download(&admin, &built).await.expect_status(403);
    let licenses =
        json!({"name": "licenses", "hide": {"upstream": "gems", "license_outside": ["MIT"]}});
    admin.set_rules(json!([scripts, licenses])).await;
    for (gem, status) in [(&strict, 403), (&strict, 403), (&used, 200), (&free, 200)] {
        download(&admin, gem).await.expect_status(status);
    }
    assert_eq!(upstream.count(|path| path.ends_with(".gem")), 4);

    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    assert_eq!(versions(&admin, "kit").await, ["1.0", "4.0"]);
    cluster.cli("policy allow gems/kit@2.0 --rule licenses --reason SEC-1").ok().await;
    download(&admin, &strict).await.expect_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_yanked_platform_is_refused_after_15_minutes() {
    let upstream = GemUpstream::start().await;
    let (plain, java) = (Gem::new("native", "1.0"), Gem::new("native", "1.0-java"));
    upstream.add(&plain);
    upstream.add(&java);
    let setup = mirroring_gems(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let admin = cluster.admin();
    download(&admin, &java).await.expect_ok("a gem");
    upstream.yank(&java);
    let mut minutes = 0;
    wait_until("the version is missing", async || {
        let asked = upstream.count(|path| path == "/info/native");
        revalidate(&admin, "native").await;
        if asked < upstream.count(|path| path == "/info/native") {
            minutes += 8;
            cluster.jump(minutes * MINUTE);
        }
        versions(&admin, "native").await == ["1.0"]
    })
    .await;
    assert!(15 < minutes, "removed after {minutes} minutes");
    download(&admin, &java).await.expect_status(403);
    download(&admin, &plain).await.expect_ok("another platform");
}

/// Requests an `info` as a client that has an older one.
async fn revalidate(client: &Client, name: &str) {
    let (path, headers) = (format!("/gems/info/{name}"), [("if-none-match", "\"0\"")]);
    let answer = client.try_send(reqwest::Method::GET, &path, None, &headers);
    answer.await.expect("the node answers").expect_ok(name);
}
