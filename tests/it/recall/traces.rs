//! What a recall makes of typos, of audits, of recalled images, and of records, nodes and stores that are missing.

use std::fs;

use cratekeeper_tests::{Client, ImageContent, OsvReport, avoid_midnight, small_image, wait_for};
use serde_json::{Value, json};
use time::{Duration, OffsetDateTime};

use super::images::on_top_of;
use super::{Company, Services, listed, recall, warnings};

const DEBUG: &str = "npm/debug@4.4.2";

/// Writes a record for the day before yesterday, so that the one of yesterday is missing. It has the format of release 0.4.0.
fn write_old_record(company: &Company, lines: &str) -> String {
    let day = OffsetDateTime::now_utc().date() - Duration::days(2);
    let text = format!("{day} 1=0-86400\n{lines}\n");
    let name = format!("tarballs/downloaded-by/{:02}", day.to_julian_day() % 91);
    let packed = zstd::encode_all(text.as_bytes(), 1).expect("it can be packed");
    fs::write(company.cluster.scratch.path().join(name), packed).expect("it can be written");
    (day + Duration::days(1)).to_string()
}

pub(crate) async fn releases_are_traced(company: &Company) {
    let (api, web) = (company.job("gitlab:shop/api"), company.job("github:shop/web"));
    let (debug, other) = (company.public("debug", "4.4.2"), company.public("ms", "2.1.3"));
    company.download(&api, &debug).await;
    company.download(&web, &other).await;
    let base = small_image(1);
    api.image("shop/api").push("1", &base).await;
    web.image("shop/web").push("1", &small_image(2)).await;
    let index = ImageContent::index(vec![on_top_of(&base, 3, 12)]);
    web.image("shop/plugin").push("1", &index).await;

    let admin = company.cluster.admin_at(company.cluster.nodes.len() - 1);
    let answer = recall(&admin, DEBUG).await;
    let projects = &answer["projects"];
    assert_eq!(*projects, json!(["gitlab:shop/api"]), "a download is lost");
    let named = listed(&answer, "releases");
    let has = |release: &str| named.iter().any(|it| it == release);
    assert!(has("image:shop/api 1 same_day"), "a project is lost");
    assert!(has("image:shop/plugin 1 index"), "a base is lost");
    assert_eq!((named.len(), &answer["unknown"]), (3, &json!([])));

    let audits = "npm/debug 4.4.2 gitlab:shop/old?\nnpm/evil 1.0.0 gitlab:shop/old?";
    let missing = write_old_record(company, audits);
    let incomplete = recall(&admin, DEBUG).await;
    let unknown = ["image:shop/web 1 missing_records"];
    assert_eq!(listed(&incomplete, "unknown"), unknown, "a gap is lost");
    let days = incomplete["missing_days"].as_array().expect("a list");
    assert!(days.contains(&json!(missing)), "{incomplete}");
    assert_eq!(incomplete["users"][1]["downloaded"], false, "{incomplete}");
}

async fn ask(client: &Client, question: Value) -> Value {
    let path = "/api/v1/recall/question";
    client.post(path, &question).await.expect_ok(path).json()
}

async fn mistakes_are_named(admin: &Client) {
    for typo in ["npm/debug@4.4.20", "npm/debgu", "image:shop/api@2", "debug"] {
        let answer = recall(admin, typo).await;
        let warning = warnings(&answer, "unknown_version");
        assert!(warning.contains(typo), "{answer}");
    }
    for (text, expected) in [
        ("nmp/debug@4.4.2", "unknown upstream `nmp`"),
        ("npm/debug@^4", "expected one exact version"),
        ("image:shop/api:1", "invalid"),
        ("", "empty"),
    ] {
        let path = "/api/v1/recall/question";
        let refused = admin.post(path, &json!({"versions": [text]})).await;
        assert_eq!(refused.status, 400, "{text}");
        assert!(refused.text().contains(expected), "{}", refused.text());
    }
}

async fn all_kinds_of_questions_are_answered(company: &Company) {
    let admin = company.cluster.admin();
    let of_image = listed(&recall(&admin, "image:shop/api@1").await, "releases");
    assert_eq!(of_image[0], "image:shop/api 1 recalled");
    assert_eq!(of_image[2], "image:shop/plugin 1 index");

    let unused = (1..10_000).map(|number| format!("npm/worm-{number}@1.0.0"));
    let versions = Vec::from_iter(unused.chain(["npm/debug".to_owned()]));
    let of_worm = ask(&admin, json!({"versions": versions})).await;
    assert_eq!(of_worm["versions"][0]["id"], "npm/debug");
    assert_eq!(listed(&of_worm, "releases").len(), 3);

    let since = (OffsetDateTime::now_utc().date() - Duration::days(2)).to_string();
    let of_malware = wait_for("the node knows the malware", async || {
        let answer = ask(&admin, json!({"malware_since": since})).await;
        (answer["version"] == "npm/evil@1.0.0").then_some(answer)
    });
    let text = of_malware.await["versions"][0]["text"].to_string();
    for part in ["is malware (MAL-2026-1)", "all its versions", "elsewhere"] {
        assert!(text.contains(part), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_names_what_it_knows_and_what_it_lacks() {
    avoid_midnight().await;
    let services = Services::start().await;
    let report = OsvReport::malware("MAL-2026-1", "evil", &[]);
    services.osv.add(report);
    let cluster = services.setup(3).quick_elections().start().await;
    let mut company = Company::with(cluster, services).await;
    releases_are_traced(&company).await;
    mistakes_are_named(&company.cluster.admin()).await;
    all_kinds_of_questions_are_answered(&company).await;

    let admin = company.cluster.admin_at(0);
    company.cluster.nodes[1].kill();
    company.cluster.nodes[2].kill();
    let alone = recall(&admin, DEBUG).await;
    assert_eq!(listed(&alone, "releases").len(), 3, "{alone}");
    assert!(warnings(&alone, "node").contains("has not answered"));
    assert!(!warnings(&alone, "no_majority").is_empty(), "{alone}");

    let records = company.cluster.store();
    fs::rename(&records, records.with_extension("away")).expect("it can be moved");
    let blind = recall(&admin, DEBUG).await;
    assert!(warnings(&blind, "missing_day").contains("from the store"));
    let both = [listed(&blind, "releases"), listed(&blind, "unknown")];
    assert_eq!(both.concat().len(), 4, "{blind}");
}
