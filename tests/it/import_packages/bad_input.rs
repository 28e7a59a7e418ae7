//! Dry runs, and what wrong arguments and a broken old registry get.

use cratekeeper_tests::{Reply, Setup, Upstream};
use serde_json::json;

use super::stage::{NpmStage, command, package, packages, problems, run, succeeded, write};
use super::{column, ui};
use crate::import::{add, yank};

#[tokio::test(flavor = "multi_thread")]
async fn dry_runs_change_nothing_and_predict_the_import() {
    let stage = NpmStage::start(&["@acme/ui"]).await;
    for version in ["1.1.0", "1.2.0", "1.3.0", "1.0.0"] {
        stage.old.add(&ui(version));
    }
    stage.old.reply_with_tarball(&ui("1.1.0"), Reply::status(404));
    stage.old.reply_with_tarball(&ui("1.2.0"), Reply::body(ui("1.0.0").tarball()));
    stage.old.reply_with_tarball(&ui("1.3.0"), Reply::body("no archive"));
    stage.old.edit("@acme/ui", |document| {
        let dist = &mut document["versions"]["1.3.0"]["dist"];
        *dist = json!({"tarball": dist["tarball"]});
    });
    let admin = stage.cluster.admin();
    let sequence = admin.sequence().await;

    let dry = stage.report(&["--dry-run"]).await;
    let expected =
        ["refused npm:@acme/ui 1.3.0", "lost npm:@acme/ui 1.1.0", "lost npm:@acme/ui 1.2.0"];
    assert_eq!(problems(&dry), expected);
    stage.import(&["--dry-run"]).await.says(&[
        "1 package, 4 versions, 4 files: 1 would be copied, 1 refused, 2 lost there\n",
        "lost there npm:@acme/ui 1.1.0 ui-1.1.0.tgz   the old registry lists it, but does not have it\n",
    ]);
    assert_eq!(stage.report(&["--check"]).await["complete"], false);
    assert_eq!(admin.sequence().await, sequence);

    let real = stage.report(&[]).await;
    assert_eq!((&real["problems"], &real["copied"]), (&dry["problems"], &dry["copied"]));
    let here = package(&stage.cluster, "npm:@acme/ui").await;
    assert_eq!(column(&here, "version"), ["1.0.0"]);

    // What an import must refuse is listed by a check, but does not count.
    stage.old.remove(&ui("1.1.0"));
    stage.old.remove(&ui("1.2.0"));
    stage.old.edit("@acme/ui", |it| it["dist-tags"]["latest"] = "1.0.0".into());
    succeeded(stage.import(&["--check"]).await).says(&["refused    npm:@acme/ui 1.3.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_runs_of_crates_change_nothing() {
    let (old, cluster) = (Upstream::start().await, Setup::nodes(1).start().await);
    add(&old, "anvils", "1.0.0", &[("zinc", "normal")]);
    add(&old, "zinc", "1.0.0", &[]);
    yank(&old, "zinc", "1.0.0", true);
    let (index, sequence) = (old.index(), cluster.admin().sequence().await);
    let dry_run = async || run(command(&cluster, &[&index, "--dry-run"])).await;
    succeeded(dry_run().await)
        .says(&["2 crates, 2 versions: 0 here with the same checksum, 2 would be copied\n"]);

    let broken = cratekeeper_tests::Package::new("broken", "1.0.0");
    old.add_packed(&broken, b"no archive".to_vec(), "2020-01-02T03:04:05Z");
    let refused = dry_run().await;
    assert!(!refused.success);
    refused.says(&["2 would be copied, 1 refused\n", "refused  broken 1.0.0"]);
    assert_eq!(cluster.admin().sequence().await, sequence);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_arguments_and_login_pages_stop_an_import() {
    let stage = NpmStage::start(&["@acme/ui"]).await;
    let (cluster, url) = (&stage.cluster, stage.old.url());
    stage.old.add(&ui("1.0.0"));
    write(cluster, "empty", "\n");
    let (npm, unknown, crates) =
        (format!("npm+{url}"), format!("nuget+{url}"), format!("sparse+{url}/"));
    let ours = cluster.index().replace("sparse+", "npm+").replace("/index/", "/npm/");
    for (arguments, reason) in [
        (&[url.as_str()][..], "expected the kind of a registry and its URL"),
        (&[&unknown], "invalid kind of registry `nuget`"),
        (&[&ours], "already leads to"),
        (&[&npm, "--check", "--dry-run"], "cannot be used with"),
        (&[&npm, "--owner", "team:shop"], "there is no `team:shop` here"),
        (&[&npm, "--names", "empty"], "empty contains no names"),
        (&[&npm, "--from-token-file", "nowhere"], "nowhere"),
        (&[&npm, "package-lock.json"], "package-lock.json"),
        (&[&npm, "--repository", "a"], "Remove `--repository`"),
        (&[&crates, "--repository", "a"], "Remove `--repository`"),
    ] {
        let refused = run(command(cluster, arguments)).await;
        assert!(!refused.success, "{arguments:?}");
        refused.says(&[reason]);
    }

    write(cluster, "publisher-token", cluster.admin().publisher("alice").await.token());
    let refused = stage.import(&["--token-file", "publisher-token"]).await;
    assert!(!refused.success && refused.stdout.is_empty(), "{refused:?}");

    let page = Reply::body("<!DOCTYPE html><html><title>Sign in</title></html>");
    stage.old.reply_with_tarball(&ui("1.0.0"), page.header("content-type", "text/html"));
    let stopped = stage.import(&[]).await;
    assert!(!stopped.success && stopped.stdout.is_empty(), "{stopped:?}");
    stopped.says(&["cannot import npm:@acme/ui 1.0.0", "`--from-token-file`"]);
    assert!(packages(cluster).await.is_empty());

    write(cluster, "names", "@acme/\u{1b}[31mred");
    let unread = stage.import(&[]).await;
    assert!(!unread.success && !unread.stdout.contains('\u{1b}'), "{unread:?}");
}
