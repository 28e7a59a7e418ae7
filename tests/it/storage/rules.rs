//! `cratekeeper retention apply` and `show`: what they print, who may run them, and that a mistake changes nothing.

use bytes::Bytes;
use cratekeeper_tests::{
    Cluster, ImageContent, Outcome, Setup, avoid_midnight, objects_in, small_image,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::calendar::Calendar;

const PATH: &str = "/api/v1/retention";
const RULES: &str = r#"ignore_downloads_by = ["scanner"]
rule = [
  { name = "commits", packages = ["image:*"], tags = ["git-*"], keep = 1, unused = "30d" },
  { name = "nightlies", packages = ["npm:*"], versions = "prereleases", keep = 1, unused = "7d" },
  { name = "typo", packages = ["npm:@amce/*"], versions = "all", keep = 50, unused = "1y" },
]
"#;
const LAYER_BYTES: u64 = 50_000;

async fn start() -> Cluster {
    let setup = Setup::nodes(1).set("packages.formats", vec!["image", "npm"]);
    setup.start().await
}

async fn apply(cluster: &Cluster, content: impl AsRef<[u8]>, options: &[&str]) -> Outcome {
    let file = cluster.scratch.path().join("rules.toml");
    std::fs::write(&file, content).expect("it is writable");
    cluster.faulty_cli("retention apply").arg(file).args(options).run().await
}

/// Returns all output of a command that must succeed.
async fn applied(cluster: &Cluster, content: impl AsRef<[u8]>, options: &[&str]) -> String {
    let outcome = apply(cluster, content, options).await;
    assert!(outcome.success, "{}", outcome.stderr);
    outcome.stdout + &outcome.stderr
}

fn assert_has(text: &str, pieces: &[&str]) {
    for piece in pieces {
        assert!(text.contains(piece), "`{piece}` is not in:\n{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_can_be_applied_shown_and_ended() {
    let cluster = start().await;
    cluster.admin().must_publish("npm:@acme/ui", "1.0.0").await;
    let show = async || cluster.cli("retention show").ok().await;
    assert_has(&show().await, &["rule = []\n# No one has applied rules"]);

    let first = applied(&cluster, RULES, &[]).await;
    let expected = [
        "applied 3 rules",
        "New and changed rules mark nothing before 2",
        "and delete nothing before 2",
        "`typo` overlaps `nightlies`",
        "`keep` is 50, and `unused` is 365 days",
        "a Helm chart does not keep",
        "`commits` on 2",
        "no account `scanner`",
        "ignored only from now on",
        "`typo` matches no package",
        "running pods pull nothing",
        "from a cache",
    ];
    assert_has(&first, &expected);
    assert!(!first.contains("`nightlies` matches no"), "{first}");

    // PowerShell saves the output of a command like this.
    let shown = show().await;
    assert_has(&shown, &[RULES, "# Applied at "]);
    let windows = format!("\u{feff}{}", shown.replace('\n', "\r\n"));
    let utf_16 = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));
    for content in [windows.as_bytes(), &utf_16] {
        assert_has(&applied(&cluster, content, &[]).await, &["already the same"]);
    }

    let ended = applied(&cluster, "rule = []", &[]).await;
    assert_has(&ended, &["retention has ended", "marked for deletion stay"]);
    assert!(!ended.contains("count again"), "{ended}");
    assert!(show().await.starts_with("rule = []\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn mistakes_and_other_accounts_change_no_rule() {
    let cluster = start().await;
    applied(&cluster, RULES, &[]).await;

    for (content, expected) in [
        (String::new(), "write `rule = []`"),
        (RULES.replace("keep = 50", "kep = 50"), "line 5: unknown key `kep`"),
        (RULES.replace("keep = 50", "keep = 0"), "line 5: invalid `keep`"),
        (RULES.replace("1y", "30d"), "line 5: `versions = \"all\"` can remove"),
        (RULES.replace("30d", "1m"), "line 3: invalid `unused`"),
        (RULES.replace("\"typo\"", "“typo”"), "curly quotes"),
        (RULES.replace("npm:*", "*"), "line 4: `*` matches crates"),
        ("\0\0".to_owned(), "it is not text"),
        ("#".repeat(5 << 20), "it is larger than 4 MiB"),
    ] {
        let outcome = apply(&cluster, content, &[]).await;
        assert!(!outcome.success, "{expected}");
        assert_has(&outcome.stderr, &[expected]);
    }

    let admin = cluster.admin();
    let alice = admin.publisher("alice").await;
    let short = json!({"name": "a", "packages": ["npm:*"], "keep": 1, "unused_days": 6});
    for (client, body, status) in [
        (&admin, json!({}), 400),
        (&admin, json!({"rule": [], "rules": []}), 400),
        (&admin, json!({"rule": [short]}), 400),
        (&alice, json!({"rule": []}), 403),
    ] {
        let sent = client.send(Method::PUT, PATH, Some(body.to_string().into())).await;
        assert_eq!(sent.status, status, "{body}");
        let tried = client.post(&format!("{PATH}/dry-run"), &body).await;
        assert_eq!(tried.status, status, "{body}");
    }
    alice.get(PATH).await.expect_status(403);
    assert_has(&cluster.cli("retention show").ok().await, &[RULES]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_shows_what_goes_and_why_the_rest_stays() {
    let cluster = start().await;
    let admin = cluster.admin();
    for version in ["1.0.0", "2.0.0-a", "2.0.0-b", "2.0.0-c"] {
        admin.must_publish("npm:@acme/ui", version).await;
    }
    let layer = |byte| Bytes::from(vec![byte; LAYER_BYTES as usize]);
    let image = admin.image("shop/api");
    for (tag, own) in [("git-1", 1), ("git-2", 2)] {
        image.push(tag, &ImageContent::with(vec![layer(0), layer(own)])).await;
    }

    let outcome = apply(&cluster, RULES, &["--dry-run", "--output", "json"]).await;
    assert!(outcome.success, "{}", outcome.stderr);
    let plan: Value = serde_json::from_str(&outcome.stdout).expect("JSON");
    let counts = [0, 1, 2].map(|rule| plan["rules"][rule]["releases"].as_u64());
    assert_eq!(counts, [1, 2, 0].map(Some), "{plan:#}");
    // The newest image still needs the shared layer.
    let largest = &plan["packages"][0];
    assert_eq!(largest["package"], "image:shop/api", "{plan:#}");
    let freed_bytes = largest["freed_bytes"].as_u64().expect("a number");
    assert_eq!(freed_bytes / LAYER_BYTES, 1, "{plan:#}");
    assert!(largest["first_on"].as_str() > plan["rules"][1]["first_on"].as_str());

    let text = applied(&cluster, RULES, &["--dry-run", "--package", "npm:@acme/*"]).await;
    for (release, result) in [
        (" 1.0.0 ", "stays: matches no rule"),
        (" 2.0.0-a ", "goes on 2"),
        (" 2.0.0-c ", "stays: "),
    ] {
        let row = text.lines().find(|line| line.contains(release));
        assert!(row.is_some_and(|it| it.contains(result)), "{text}");
    }
    assert_has(&text, &["Nothing was changed", "`typo` matches no package"]);
    assert_eq!(admin.get(PATH).await.json()["applied_at"], Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_hold_releases_and_the_newest_builds_but_no_scanned_images() {
    let cluster = start().await;
    let admin = cluster.admin();
    let built = |day: usize| {
        let configuration = json!({"created": format!("2024-05-{day:02}T10:00:00.5+02:00")});
        ImageContent::with(vec![configuration.to_string().into()])
    };
    // A migration copies tags in the order of the alphabet.
    for (tag, day) in [("0b", 9), ("3c", 2), ("f3", 1)] {
        admin.image("moved").push(tag, &built(day)).await;
        admin.image("moved-index").push(tag, &ImageContent::index(vec![built(day)])).await;
    }
    for (tag, day) in ["latest", "v1.3", "1.4", "20261230.4", "3f2a9c1"].into_iter().zip(1..) {
        admin.image("tags").push(tag, &built(day)).await;
    }
    avoid_midnight().await;
    let scanned = admin.image("scanned");
    for day in 1..=10 {
        scanned.push(&format!("s{day}"), &built(day)).await;
        scanned.get(&format!("manifests/s{day}")).await.expect_ok("a scan");
    }

    let staying = async |keys: &str| {
        let rule = format!(
            "[rule]\nname = 'a'\npackages = 'image:*'\ntags = '*'\nkeep = 1\nunused = '90d'\n{keys}"
        );
        let text = applied(&cluster, rule, &["--dry-run", "--package", "image:*"]).await;
        assert_eq!(text.contains("leaves tags that look like"), keys.is_empty(), "{text}");
        let rows = text.lines().filter(|row| row.contains("stays: "));
        let mut tags = Vec::from_iter(rows.filter_map(|row| row.split_whitespace().nth(2)));
        tags.sort_unstable();
        tags.join(" ")
    };
    assert_eq!(staying("").await, "0b 0b 1.4 3f2a9c1 f3 f3 latest s10 v1.3");
    assert_eq!(staying("versions = 'all'").await, "0b 0b 1.4 3f2a9c1 f3 f3 latest s10");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unavailable_configuration_stops_only_the_removals_of_its_image() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let admin = calendar.cluster.admin();
    for name in ["failing", "moved"] {
        for (tag, day) in [("git-0", "09"), ("git-3", "02"), ("git-f", "unknown")] {
            let text = json!({"created": format!("2024-05-{day}T10:00:00Z"), "author": name});
            admin.image(name).push(tag, &ImageContent::with(vec![text.to_string().into()])).await;
        }
    }
    let store = calendar.cluster.store();
    for path in objects_in(&store).iter().map(|it| store.join("images").join(it)) {
        if std::fs::read_to_string(&path).unwrap().contains("failing") {
            // Not even root can read a link to itself.
            std::fs::remove_file(&path).unwrap();
            std::os::unix::fs::symlink(&path, &path).unwrap();
        }
    }

    calendar.apply(RULES).await;
    calendar.delete_after(31).await;
    assert_eq!(calendar.versions("image:moved").await, ["git-0", "git-f"]);
    assert_eq!(calendar.versions("image:failing").await.len(), 3);
    admin.page("/packages/image:failing?tab=storage").await.expect_ok("the page");
    let shown = calendar.cluster.cli("retention show").ok().await;
    assert_has(&shown, &["Nothing of image:failing is removed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_leaves_what_an_owner_keeps() {
    let cluster = start().await;
    let image = cluster.admin().image("shop/api");
    image.push("git-1", &small_image(1)).await;
    cluster.admin().must_publish("npm:@acme/ui", "2.0.0-a").await;
    cluster.admin().must_publish("npm:@acme/ui", "1.0.0").await;

    for (id, release) in [("image:shop/api", "git-1"), ("npm:@acme/ui", "2.0.0-a")] {
        cluster.cli(&["package", "keep", id, release, "--reason", "a demo"]).ok().await;
        let pruned = cluster.cli(&["package", "prune", id, "--keep", "0"]).ok().await;
        assert_has(&pruned, &["stays: is kept by an owner: a demo", "s: 0\n"]);
    }

    let removed = cluster.faulty_cli("package remove image:shop/api git-1").run().await;
    assert_has(&removed.stderr, &["which an owner kept: a demo"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_on_snapshot_builds_is_named_where_it_matters() {
    let cluster = Calendar::start(Setup::nodes(1)).await.cluster;
    let (admin, limit) = (cluster.admin(), "only the newest 30 builds");
    admin.must_publish("maven:com.acme:kit", "1-SNAPSHOT").await;

    let kept =
        cluster.cli("package keep maven:com.acme:kit 1-SNAPSHOT --reason pinned").succeeds().await;
    assert_has(&kept.stderr, &[limit]);
    let old = admin.get("/maven/com/acme/kit/1-SNAPSHOT/kit-1-20200101.000000-1.jar").await;
    assert_has(&old.text(), &[limit]);
}
