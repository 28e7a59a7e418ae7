//! The message `version.refused` names projects and releases, but only those that its receiver may see.

use std::fs;
use std::process::Command;

use cratekeeper_tests::{
    NpmPackage, Reply, WebhookReceiver, npm_tarball_path, small_image, wait_for,
};
use futures::{StreamExt, stream};
use serde_json::{Value, json};

use super::{Company, Services};

/// A worm has infected this many versions of this many packages.
const WORM: [usize; 2] = [25, 40];

async fn deny(company: &Company, packages: &[&str]) {
    let rule = |name| json!({"name": name, "deny": {"package": format!("npm:{name}")}});
    company.cluster.admin().set_rules(packages.iter().map(rule).collect()).await;
}

async fn hide(company: &Company, image: &str) {
    let path = format!("/api/v1/limits/image:{}", image.replace('/', "%2F"));
    let limit = company.cluster.admin().put_json(&path, &json!({"readers": []})).await;
    limit.expect_ok(&path);
}

/// Waits for an accepted message with this text.
async fn message(receiver: &WebhookReceiver, text: &str) -> Value {
    wait_for(&format!("a message about {text}"), async || {
        let mut all = receiver.accepted().into_iter();
        all.find(|message| message.to_string().contains(text))
    })
    .await
}

fn releases(message: &Value) -> Vec<&str> {
    let listed = message["data"]["recall"]["releases"].as_array().into_iter();
    let mut ids = Vec::from_iter(listed.flatten().filter_map(|it| it["id"].as_str()));
    ids.sort_unstable();
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_names_the_projects_and_releases_that_a_receiver_may_see() {
    let services = Services::start().await;
    let mut setup = services.setup(1);
    let mut receivers = Vec::new();
    for (name, key, value) in [
        ("all", "format", toml::Value::from("standard")),
        ("chat", "format", "slack".into()),
        ("some", "packages", vec!["npm:debug", "image:shop/secret"].into()),
        ("team", "owners", vec!["team:other"].into()),
        ("late", "format", "standard".into()),
    ] {
        let receiver = WebhookReceiver::start().await;
        let mut settings = receiver.settings();
        settings.insert("events".to_owned(), vec!["version.refused"].into());
        settings.insert(key.to_owned(), value);
        setup = setup.set(&format!("webhook.{name}"), settings);
        receivers.push(receiver);
    }
    let [all, chat, some, team, late] = &receivers[..] else {
        panic!("there are five receivers");
    };
    let company = Company::with(setup.start().await, services).await;
    let (job, debug) = (company.job("gitlab:shop/api"), company.public("debug", "4.4.2"));
    company.download(&job, &debug).await;
    for (seed, image) in (1..).zip(["shop/api", "shop/secret", "shop/later"]) {
        job.image(image).push("1.0", &small_image(seed)).await;
    }
    let batch = company.job("github:shop/batch").image("shop/batch");
    batch.push("2.1", &small_image(9)).await;
    hide(&company, "shop/secret").await;
    late.reply(Some(Reply::status(503).header("retry-after", "1")));
    deny(&company, &["debug"]).await;

    let full = message(all, "debug").await;
    let (data, recall) = (&full["data"], &full["data"]["recall"]);
    assert_eq!(data["refused"][0]["logins"], json!(["gitlab:shop/api"]));
    assert_eq!(recall["projects"], json!(["gitlab:shop/api"]), "{full:#}");
    assert_eq!(releases(&full), ["image:shop/api", "image:shop/later"]);
    assert_eq!([&recall["releases_total"], &recall["unknown_total"]], [2, 1], "{full:#}");
    let page = "/recall?version=npm%2Fdebug%404.4.2";
    assert_eq!(recall["url"], format!("{}{page}", company.cluster.public_url));
    let text = message(chat, "debug").await["text"].to_string();
    for part in
        ["Projects: gitlab:shop/api", "|image:shop/api 1.0>", "may also be affected: 1.", page]
    {
        assert!(text.contains(part), "{part} in {text}");
    }
    assert!(!text.contains("secret") && !full.to_string().contains("secret"));
    assert_eq!(releases(&message(some, "debug").await), ["image:shop/secret"]);
    assert_eq!(message(team, "debug").await["data"]["recall"]["releases_total"], 0);

    wait_for("an attempt", async || late.messages().pop()).await;
    hide(&company, "shop/later").await;
    late.reply(None);
    assert_eq!(releases(&message(late, "debug").await), ["image:shop/api"]);

    a_worm_causes_one_short_message(&company, [all, chat]).await;
    a_hanging_store_holds_no_message(&company, all).await;
}

async fn a_worm_causes_one_short_message(company: &Company, [all, chat]: [&WebhookReceiver; 2]) {
    let [versions, packages] = WORM;
    let infect =
        |number| company.public(&format!("worm-{}", number % packages), &format!("1.0.{number}"));
    let infected: Vec<NpmPackage> = (0..versions * packages).map(infect).collect();
    let jobs =
        Vec::from_iter((0..30).map(|number| company.job(&format!("gitlab:shop/app-{number}"))));
    let downloads = stream::iter(infected.iter().zip(jobs.iter().cycle()));
    let downloading = downloads.for_each_concurrent(8, async |(package, job)| {
        job.get(&npm_tarball_path(package)).await.expect_ok("a file");
    });
    downloading.await;
    company.cluster.admin().recorded("public_file_used", infected.len() + 1).await;
    deny(company, &["worm-*"]).await;
    let worm = message(all, "worm-").await;
    let (data, bytes) = (&worm["data"], worm.to_string().len());
    assert_eq!([&data["total"], &data["recall"]["projects_total"]], [1000, 30], "{worm:#}");
    assert!(bytes < 8000, "{bytes}");
    let text = message(chat, "worm-").await["text"].to_string();
    assert!(text.contains("and 990 more") && text.len() < 4000, "{text}");
    assert_eq!([all, chat].map(|it| it.accepted().len()), [2, 2]);
}

async fn a_hanging_store_holds_no_message(company: &Company, receiver: &WebhookReceiver) {
    let (job, chalk) = (company.job("gitlab:shop/api"), company.public("chalk", "5.6.1"));
    company.download(&job, &chalk).await;
    let records = company.cluster.scratch.path().join("tarballs/downloaded-by");
    // Reading a pipe without a writer never ends.
    for place in 0..=90 {
        let (pipe, record) = (records.with_file_name("pipe"), records.join(format!("{place:02}")));
        if record.exists() {
            let made = Command::new("mkfifo").arg(&pipe).status();
            assert!(made.is_ok_and(|status| status.success()));
            fs::rename(pipe, record).expect("the test's directory is writable");
        }
    }
    deny(company, &["chalk"]).await;
    let short = message(receiver, "chalk").await;
    let recall = &short["data"]["recall"];
    assert_eq!(short["data"]["total"], 1);
    assert!(recall.get("projects").is_none(), "{short:#}");
    assert!(recall["not_known"].to_string().contains("could not look up"), "{short:#}");
}
