//! A node that stops or pauses loses no download. One that crashes does, however soon it returns.

use cratekeeper_tests::{avoid_midnight, npm_tarball_path, small_image};
use serde_json::json;

use super::calendar::Calendar;
use super::{Company, Services, listed, recall, recall_with_all_nodes, warnings};

const DEBUG: &str = "npm/debug@4.4.2";

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_causes_a_warning_and_a_stop_does_not() {
    let services = Services::start().await;
    let (mut company, calendar) = Calendar::start(services.setup(1), services).await;
    let [debug, other] = [("debug", "4.4.2"), ("ms", "2.1.3")].map(|it| company.public(it.0, it.1));
    let (admin, web) = (company.cluster.admin(), "gitlab:shop/web");
    company.download(&admin, &debug).await;
    company.download(&company.job(web), &other).await;
    let image = company.job(web).image("shop/web");
    image.push("1", &small_image(1)).await;

    company.cluster.nodes[0].stop().await;
    calendar.go_to(&company, 1).await;
    company.cluster.nodes[0].start_and_wait().await;
    assert_eq!(recall(&admin, DEBUG).await["warnings"], json!([]));
    calendar.wait_for_writes(&company, 1).await;

    let (job, path) = (company.job(web), npm_tarball_path(&debug));
    job.get(&path).await.expect_ok(&path);
    job.image("shop/web").push("2", &small_image(2)).await;
    company.cluster.nodes[0].kill();
    company.cluster.nodes[0].start_and_wait().await;
    let answer = recall(&admin, DEBUG).await;
    assert!(warnings(&answer, "node").contains("crashed"), "{answer}");
    let both = [listed(&answer, "releases"), listed(&answer, "unknown")].concat();
    assert_eq!(both.len(), 1, "{answer}");
    assert!(both[0].starts_with("image:shop/web 2 "), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_is_named_if_another_node_reports_a_later_download_first() {
    avoid_midnight().await;
    let services = Services::start().await;
    let company = Company::with(services.setup(3).start().await, services).await;
    let (cluster, debug) = (&company.cluster, company.public("debug", "4.4.2"));
    let leader = cluster.leader().await;
    let (admin, slow) = (cluster.admin_at(leader), &cluster.nodes[(leader + 1) % 3]);
    let (job, path) = (company.job("gitlab:shop/web"), npm_tarball_path(&debug));

    slow.client(job.token()).get(&path).await.expect_ok(&path);
    slow.process().signal("STOP");
    admin.with_token(job.token()).image("shop/web").push("1", &small_image(1)).await;
    admin.get(&path).await.expect_ok(&path);
    admin.recorded("public_file_used", 1).await;
    slow.process().signal("CONT");

    let answer = recall_with_all_nodes(&admin, DEBUG).await;
    assert_eq!(listed(&answer, "releases"), ["image:shop/web 1 same_day"], "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_list_names_what_a_crash_may_have_hidden() {
    avoid_midnight().await;
    let services = Services::start().await;
    let mut company = Company::with(services.setup(1).start().await, services).await;
    let [debug, other] = [("debug", "4.4.2"), ("ms", "2.1.3")].map(|it| company.public(it.0, it.1));
    let web = "gitlab:shop/web";
    company.download(&company.job(web), &other).await;
    company.cluster.nodes[0].stop().await;
    company.cluster.nodes[0].start_and_wait().await;

    // The event of the first download is usually lost, too.
    let (job, path) = (company.job(web), npm_tarball_path(&debug));
    job.get(&path).await.expect_ok(&path);
    job.image("shop/web").push("1", &small_image(1)).await;
    company.cluster.nodes[0].kill();
    company.cluster.nodes[0].start_and_wait().await;

    let unseen = Vec::from_iter((0..40).map(|number| format!("npm/worm-{number}@1.0.0")));
    let with_debug = [&unseen[..], &[DEBUG.to_owned()]].concat();
    for (versions, releases) in [(unseen, 0), (with_debug, 1)] {
        let (path, admin) = ("/api/v1/recall/question", company.cluster.admin());
        let reply = admin.post(path, &json!({"versions": versions})).await;
        let answer = reply.expect_ok(path).json();
        let both = [listed(&answer, "releases"), listed(&answer, "unknown")].concat();
        assert_eq!(both.len(), releases, "{answer}");
    }
}
