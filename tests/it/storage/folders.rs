//! What lies below a version of plain files shares its fate, even if it is a package of its own.

use cratekeeper_tests::{Client, Setup};
use reqwest::Method;

use super::calendar::Calendar;

async fn upload(client: &Client, path: &str) {
    client
        .send(Method::PUT, &format!("/files/{path}"), Some("content".into()))
        .await
        .expect_status(201);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_stays_whole() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let admin = calendar.cluster.admin();
    let mut paths = Vec::new();
    for build in ["app/510", "app/511", "app/512", "app/513", "app/514", "bare/7"] {
        paths.extend((build != "bare/7").then(|| format!("{build}/notes.txt")));
        paths.extend(["linux", "macos", "windows"].map(|it| format!("{build}/{it}/app")));
    }
    paths.push("cli/1.4.0/notes.txt".to_owned());
    paths.extend(["20.04", "22.04", "24.04"].map(|it| format!("cli/1.4.0/ubuntu/{it}/cli")));
    for path in &paths {
        upload(&admin, path).await;
    }
    for kept in ["file:app 512", "file:app/513 windows"] {
        calendar.cluster.cli(&format!("package keep {kept} --reason needed")).ok().await;
    }
    calendar.apply("rule = [{ name = 'old', packages = ['file:*'], versions = 'all', keep = 1, unused = '90d' }]").await;

    calendar.pass_days(80).await;
    admin.get("/files/app/511/macos/app").await.expect_ok("a download");
    calendar.delete_after(12).await;
    calendar.delete_after(1).await;

    let mut deleted = Vec::new();
    for path in paths {
        deleted.extend((admin.get(&format!("/files/{path}")).await.status != 200).then_some(path));
    }
    assert_eq!(deleted, ["app/510/notes.txt", "app/510/linux/app", "app/510/macos/app"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_covers_the_folders_of_a_version() {
    let setup = Setup::nodes(1).set("registry.read_access", "authenticated");
    let calendar = Calendar::start(setup).await;
    let (admin, bob) = (calendar.cluster.admin(), calendar.publisher("bob").await);
    for path in [
        "cli/1.4.0/notes.txt",
        "cli/1.5.0/notes.txt",
        "cli/1.4.0/ubuntu/22.04/cli",
        "app/512/linux/app",
    ] {
        upload(&admin, path).await;
    }
    for path in ["/files/cli/1.4.0/ubuntu/22.04/cli", "/files/app/512/linux/app"] {
        bob.get(path).await.expect_ok(path);
    }

    for (asked, has_it) in
        [("cli@1.4.0", true), ("cli", true), ("app@512", true), ("cli@1.5.0", false)]
    {
        let answer =
            admin.get(&format!("/api/v1/recall?version=file:{asked}")).await.expect_ok(asked);
        assert_eq!(answer.text().contains("\"bob\""), has_it, "{asked}: {}", answer.text());
    }
}
