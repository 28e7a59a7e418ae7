//! Marks are announced, and owners can cancel them until the day of the deletion.

use std::collections::BTreeSet;
use std::path::PathBuf;

use cratekeeper_tests::{
    Answer, Client, FORMATS, ImageContent, NpmPackage, Setup, WebhookReceiver, objects_in,
    prerelease, sample_id, small_image, small_index, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};
use time::{Date, Duration};

use super::calendar::{Calendar, WAITING_DAYS};
use super::removed_releases::{
    IMAGE, NPM, RULES, hidden_packages_reveal_nothing, readers_learn_the_rule,
};
use crate::packages::prune::finals;

const APP: &str = "npm:@acme/app";
const LIBRARY: &str = "npm:@acme/library";
const OLD: &str = "2.0.0-rc.1";

pub(super) async fn restore(client: &Client, id: &str, reference: &str) -> Answer {
    let path = format!("/api/v1/package/restore?id={id}&version={reference}");
    client.send(Method::POST, &path, None).await
}

fn objects(calendar: &Calendar) -> BTreeSet<PathBuf> {
    objects_in(&calendar.cluster.store())
}

fn signatures(image: &ImageContent) -> [(String, ImageContent); 2] {
    let referrer = ImageContent::about(image, "application/vnd.cncf.notary.signature", b"signed");
    let tag = format!("{}.sig", image.digest().replace(':', "-"));
    [(referrer.digest(), referrer), (tag, small_image(7))]
}

async fn publish_version(client: &Client, format: &str, version: &str) {
    client.must_publish(&sample_id(format, "kit"), version.trim_start_matches('v')).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_cancels_an_announced_deletion() {
    let (everything, team) = (WebhookReceiver::start().await, WebhookReceiver::start().await);
    let mut filtered = team.settings();
    filtered.insert("packages".to_owned(), vec![NPM, IMAGE].into());
    // The sweep deletes as early as it can.
    let setup = Setup::nodes(1)
        .set("images.restorable_days", 0)
        .set("webhook.everything", everything.settings())
        .set("webhook.team", filtered);
    let mut calendar = Calendar::start(setup).await;
    let alice = calendar.publisher("alice").await;
    let needed = publish_all(&calendar, &alice).await;
    calendar.apply(RULES).await;
    calendar.run_after(8).await;

    let day = calendar.today() + Duration::days(WAITING_DAYS);
    commands_show_and_cancel_marks(&calendar, day).await;
    webhooks_get_the_day_and_restores(&everything, &team, day).await;
    calendar.run_after(WAITING_DAYS - 1).await;
    for format in FORMATS {
        restore(&alice, &sample_id(format, "kit"), &prerelease(format, 2)).await.expect_ok(format);
    }
    restore(&alice, LIBRARY, OLD).await.expect_status(403);
    restore(&alice, APP, OLD).await.expect_ok(APP);

    calendar.run_after(1).await;
    calendar.apply("rule = []").await;
    readers_learn_the_rule(&alice, day, "can no longer be restored").await;
    for (package, reference, reason) in [
        (NPM, OLD, "can no longer be restored"),
        (IMAGE, "git-1", "can no longer be restored"),
        (NPM, "9.9.9", "has no version 9.9.9"),
        (IMAGE, "git-9", "has no tag `git-9`"),
    ] {
        let refused = restore(&alice, package, reference).await;
        assert!(refused.text().contains(reason), "{}", refused.text());
    }

    for _ in 0..5 {
        if objects(&calendar) != needed {
            calendar.sweep_after(2).await;
        }
    }
    assert_eq!(objects(&calendar), needed);
    alice.image("shop/api").assert_has("git-2", &small_index(20)).await;
    hidden_packages_reveal_nothing(&calendar).await;
    calendar.cluster.assert_explained().await;
}

/// Returns the objects of everything except the first release of each format.
async fn publish_all(calendar: &Calendar, alice: &Client) -> BTreeSet<PathBuf> {
    let (image, index) = (alice.image("shop/api"), small_index(20));
    for format in FORMATS {
        publish_version(alice, format, &prerelease(format, 1)).await;
    }
    image.push("git-1", &small_index(10)).await;
    let abandoned = objects(calendar);

    for format in FORMATS {
        for version in [finals(format)[0], &prerelease(format, 2), &prerelease(format, 3)] {
            publish_version(alice, format, version).await;
        }
    }
    image.push("git-2", &index).await;
    for (reference, content) in signatures(&index) {
        image.push(&reference, &content).await;
    }
    image.push("git-3", &small_image(30)).await;

    let carol = calendar.publisher("carol").await;
    let old =
        NpmPackage::new("@acme/app", OLD).field("dependencies", json!({"@acme/library": OLD}));
    alice.publish(&old).await.expect_ok(APP);
    alice.must_publish(APP, "2.0.0-rc.2").await;
    for version in [OLD, "2.0.0-rc.2"] {
        carol.must_publish(LIBRARY, version).await;
    }
    &objects(calendar) - &abandoned
}

async fn commands_show_and_cancel_marks(calendar: &Calendar, day: Date) {
    let (cluster, date) = (&calendar.cluster, day.to_string());
    for (package, release) in [(IMAGE, "git-2"), (NPM, "2.0.0-rc.2")] {
        let is_announced = async || {
            let shown = cluster.cli("package show").arg(package).ok().await;
            shown.lines().any(|line| line.starts_with(release) && line.contains(&date))
        };
        assert!(is_announced().await, "{package}");

        let command = ["package", "restore", package, release];
        assert!(
            cluster.cli(&command).ok().await.starts_with(&format!("restored {package} {release}"))
        );
        assert!(!is_announced().await, "{package}");
    }
}

async fn webhooks_get_the_day_and_restores(
    everything: &WebhookReceiver,
    team: &WebhookReceiver,
    day: Date,
) {
    let news = async |receiver: &WebhookReceiver| {
        let is_last = |it: &Value| it["type"] == "version.restored" && it["data"]["name"] == NPM;
        wait_until("the last restore is announced", async || {
            receiver.accepted().iter().any(is_last)
        })
        .await;
        let mut messages = receiver.accepted();
        messages.retain(|it| it["type"] != "version.published");
        messages.dedup();
        messages
    };

    let messages = news(everything).await;
    let subjects = messages.iter().map(|it| json!([it["type"], it["data"]["version"]]));
    let expected = json!([
        ["retention.completed", null],
        ["version.restored", "git-2"],
        ["version.restored", "2.0.0-rc.2"],
    ]);
    assert_eq!(Value::from_iter(subjects), expected);
    assert_eq!(messages[0]["data"]["delete_on"], day.to_string());

    let selected = news(team).await;
    assert_eq!(selected[2..], messages[1..]);
    for (package, versions) in [(IMAGE, ["git-1", "git-2"]), (NPM, [OLD, "2.0.0-rc.2"])] {
        let first = selected.iter().find(|it| it["data"]["name"] == package).expect(package);
        assert_eq!(first["type"], "version.expiring");
        assert_eq!(first["data"]["versions"], json!(versions));
        assert_eq!(first["data"]["delete_on"], day.to_string());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn losing_a_tag_is_a_use_and_ends_no_keep() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let alice = calendar.publisher("alice").await;
    let image = alice.image("shop/api");
    for (number, tags) in
        [(1, "git-1"), (2, "git-2?tag=prod"), (3, "git-3?tag=canary"), (4, "git-4?tag=stable")]
    {
        image.push(tags, &small_image(number)).await;
    }
    for version in ["1.0.0", "2.0.0-beta.1", "2.0.0-rc.0", OLD, "2.0.0-rc.2", "2.0.0-rc.3"] {
        alice.must_publish(NPM, version).await;
    }
    let next = "/npm/-/package/@acme%2fkit/dist-tags/next";
    alice.put_json(next, &json!("2.0.0-rc.2")).await.expect_ok(next);
    for (package, release) in [(IMAGE, "stable"), (NPM, "1.0.0")] {
        calendar
            .cluster
            .cli(&["package", "keep", package, release, "--reason", "at a customer"])
            .ok()
            .await;
    }
    calendar.apply(RULES).await;
    calendar.run_after(7).await;

    image.push("prod?tag=stable", &small_image(5)).await;
    image.push("git-6", &small_image(6)).await;
    calendar.cluster.cli(&["package", "remove", IMAGE, "canary"]).ok().await;
    alice.put_json(next, &json!("2.0.0-rc.3")).await.expect_ok(next);
    restore(&alice, NPM, "2.0.0-rc.0").await.expect_ok("a restore before the mark");
    restore(&calendar.cluster.admin(), NPM, "2.0.0-beta.1")
        .await
        .expect_ok("a restore after the mark");
    calendar.delete_after(1).await;
    assert_eq!(
        calendar.versions(IMAGE).await,
        ["git-2", "git-3", "git-4", "git-6", "prod", "stable"]
    );
    assert_eq!(
        calendar.versions(NPM).await,
        ["1.0.0", "2.0.0-beta.1", "2.0.0-rc.0", "2.0.0-rc.2", "2.0.0-rc.3"]
    );

    for (command, warning) in [
        (
            &["package", "keep", IMAGE, "stable", "--undo"][..],
            format!("{} --undo", small_image(4).digest()),
        ),
        (&["package", "remove", NPM, "1.0.0"], "1.0.0 was kept: at a customer".to_owned()),
    ] {
        let output = calendar.cluster.cli(command).run().await;
        assert!(output.success && output.stderr.contains(&warning), "{}", output.stderr);
    }
}
