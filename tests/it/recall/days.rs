//! What a recall concludes as days pass, and how it says what it does not know.

use cratekeeper_tests::{NO_TOKEN, small_image};
use serde_json::json;

use super::calendar::{Calendar, wait_for_record};
use super::{Services, listed, recall, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn an_update_ends_the_suspicion() {
    let services = Services::start().await;
    let (company, calendar) = Calendar::start(services.setup(3), services).await;
    let [old, new] = ["4.21.0", "4.21.2"].map(|version| company.public("express", version));
    let project = "github:shop/api";
    let release = async |tag: &str, seed| {
        let image = company.job(project).image("shop/api");
        image.push(tag, &small_image(seed)).await;
    };
    release("0.9", 9).await;
    calendar.go_to(&company, 1).await;
    company.download(&company.job(project), &old).await;
    release("1.0", 10).await;
    calendar.go_to(&company, 2).await;
    wait_for_record(&company, project, "npm/express@4.21.0").await;
    company.download(&company.job(project), &new).await;
    release("1.1", 11).await;

    let admin = company.cluster.admin_at(2);
    let before = recall(&admin, "npm/express@4.21.0").await;
    assert_eq!(listed(&before, "releases"), ["image:shop/api 1.0 same_day"]);
    // Another branch can still have the old version.
    let unknown = ["image:shop/api 1.1 other_version"];
    assert_eq!(listed(&before, "unknown"), unknown);
    let after = recall(&admin, "npm/express@4.21.2").await;
    assert_eq!(listed(&after, "releases"), ["image:shop/api 1.1 same_day"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_never_claims_that_no_one_is_affected() {
    let services = Services::start().await;
    // The last download has no token.
    let open = services.setup(3).public();
    let (company, calendar) = Calendar::start(open, services).await;
    let (debug, other) = (company.public("debug", "4.4.2"), company.public("ms", "2.1.3"));
    let admin = company.cluster.admin_at(1);
    let unused = company.cluster.cli("recall npm/debug@4.4.2").ok().await;
    let since = format!("since {}", calendar.date(0));
    assert!(unused.contains(&since), "{unused}");
    assert!(!unused.to_lowercase().contains("no one"), "{unused}");

    let (web, batch) = ("gitlab:shop/web", "gitlab:shop/batch");
    company.download(&company.job("gitlab:shop/api"), &debug).await;
    company.download(&company.job(web), &other).await;
    let pushed = company.job(batch).image("shop/batch");
    pushed.push("2.1", &small_image(1)).await;
    let silent = recall(&admin, "npm/debug@4.4.2").await;
    let unknown = ["image:shop/batch 2.1 no_downloads"];
    assert_eq!(listed(&silent, "unknown"), unknown, "{silent}");
    assert_eq!(warnings(&silent, "everyone_reads"), "", "all had a name");

    calendar.go_to(&company, 2).await;
    wait_for_record(&company, web, "npm/ms@2.1.3").await;
    company.download(&company.job(web), &other).await;
    let after_gap = company.job(web).image("shop/web");
    after_gap.push("3.0", &small_image(2)).await;
    let incomplete = recall(&admin, "npm/debug@4.4.2").await;
    assert_eq!(incomplete["releases"], json!([]));
    let missing = calendar.date(1);
    assert!(warnings(&incomplete, "missing_day").contains(&missing));
    let both = [unknown[0], "image:shop/web 3.0 missing_records"];
    assert_eq!(listed(&incomplete, "unknown"), both, "{incomplete}");

    company.download(&admin.with_token(NO_TOKEN), &debug).await;
    let anonymous = recall(&admin, "npm/debug@4.4.2").await;
    assert!(warnings(&anonymous, "everyone_reads").contains("cargo"));
    let text = company.cluster.cli("recall npm/debug@4.4.2").ok().await;
    for part in ["Not known: 2 releases", &missing, "without a name"] {
        assert!(text.contains(part), "{part} in {text}");
    }
}
