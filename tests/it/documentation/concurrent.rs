//! The worker and a release job upload documentation of the same version.

use cratekeeper_tests::{Answer, Client, Package, Setup, Tar};
use reqwest::Method;

const AS_WORKER: &str = "?keep_existing=true";

#[tokio::test(flavor = "multi_thread")]
async fn a_release_job_wins_against_a_concurrent_worker() {
    let cluster = Setup::nodes(2).with_docs_host().start().await;
    for round in 0..10 {
        let (job, worker) = (cluster.admin_at(round % 2), cluster.admin_at(1 - round % 2));
        let version = format!("1.0.{round}");
        job.publish(&Package::new("kit", &version)).await.expect_ok(&version);

        let (of_job, of_worker) = tokio::join!(
            upload(&job, &version, "", "job"),
            upload(&worker, &version, AS_WORKER, "worker")
        );
        of_job.expect_status(200);
        assert!([200, 409].contains(&of_worker.status), "{}", of_worker.text());
        assert_eq!(job.get(&format!("/docs/kit/{version}/kit/index.html")).await.text(), "job");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worker_keeps_existing_and_removed_documentation() {
    let cluster = Setup::nodes(1).with_docs_host().start().await;
    let admin = cluster.admin();
    admin.publish(&Package::new("kit", "1.0.0")).await.expect_ok("a crate");
    for (query, page, status) in [
        (AS_WORKER, "a", 200),
        ("", "b", 200),
        (AS_WORKER, "c", 409),
        ("?keep_existing=1", "d", 400),
    ] {
        upload(&admin, "1.0.0", query, page).await.expect_status(status);
    }

    // A removal concerns only its version, however that is spelled, and only the worker.
    admin.publish(&Package::new("kit", "1.1.0")).await.expect_ok("another version");
    admin.delete("/api/v1/crates/kit/1.0.0/docs").await.expect_ok("a removal");
    upload(&admin, "1.1.0", AS_WORKER, "e").await.expect_status(200);
    upload(&admin, "1.0.0+linux", AS_WORKER, "e").await.expect_status(409);
    upload(&admin, "1.0.0", "", "e").await.expect_status(200);
}

async fn upload(client: &Client, version: &str, query: &str, page: &str) -> Answer {
    let archive = Tar::new().file("kit/index.html", page.as_bytes()).tarball();
    let path = format!("/api/v1/crates/kit/{version}/docs{query}");
    client.send(Method::PUT, &path, Some(archive.into())).await
}
