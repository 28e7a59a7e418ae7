//! The operations about packages of all formats.

use cratekeeper_tests::{ImageContent, NpmPackage, cyclonedx};
use serde_json::json;

use super::Calls;
use crate::imported_versions::Old;

const PATH: &str = "/api/v1/package";

pub(super) async fn packages(calls: &mut Calls) {
    let content = ImageContent::random(&mut fastrand::Rng::with_seed(1), 1, 100);
    let image = calls.client.image("platform/api");
    image.push("1.0.0", &content).await;
    image.assert_has("1.0.0", &content).await;
    calls.call("search_packages", "/api/v1/packages?q=api", 200, None).await;

    let id = "id=image:platform/api";
    for (operation, path) in [
        ("get_package", format!("{PATH}?{id}")),
        ("get_package", format!("{PATH}?{id}&reference=1.0.0")),
        ("list_package_owners", format!("{PATH}/owners?{id}")),
        ("list_package_events", format!("{PATH}/history?{id}")),
        ("get_last_downloads", format!("{PATH}/last-downloads?{id}")),
    ] {
        calls.call(operation, &path, 200, None).await;
        let missing = path.replace("platform/api", "none");
        calls.call(operation, &missing, 404, None).await;
        calls.call(operation, &path.replace(id, ""), 400, None).await;
    }
    calls.call("plan_pruning", &format!("{PATH}/prune-plan?{id}&keep=1"), 200, None).await;
    calls.call("plan_pruning", &format!("{PATH}/prune-plan"), 400, None).await;
    let settings = |on: bool| Some(json!({"trustpub_only": on}));
    let path = format!("{PATH}?{id}");
    calls.call("change_package", &path, 200, settings(false)).await;
    calls.call("change_package", &path, 400, settings(true)).await;

    versions(calls).await;
    imports(calls).await;
    sbom_worker(calls, &content).await;

    let owners = format!("{PATH}/owners?{id}");
    for (operation, login, status) in [
        ("add_package_owners", "alice", 200),
        ("add_package_owners", "unknown", 404),
        ("remove_package_owners", "alice", 200),
        ("remove_package_owners", "alice", 400),
    ] {
        let body = Some(json!({"users": [login]}));
        calls.call(operation, &owners, status, body).await;
    }
}

/// Images have no versions, and only they have manifests.
async fn versions(calls: &mut Calls) {
    let package = NpmPackage::new("@acme/ui", "1.0.0");
    let published = calls.client.publish(&package).await;
    published.expect_ok("a package");
    let id = "id=npm:@acme/ui";
    for path in [format!("{PATH}?{id}"), format!("{PATH}?{id}&reference=1.0.0")] {
        calls.call("get_package", &path, 200, None).await;
    }
    for (name, status) in [("&name=ui-1.0.0.tgz", 200), ("&name=none", 404), ("", 400)] {
        let path = format!("{PATH}/file?{id}&version=1.0.0{name}");
        calls.call("get_package_file", &path, status, None).await;
    }
    let sbom = format!("{PATH}/sbom?{id}&version=1.0.0");
    let list = |components: usize| {
        Some(
            json!({"bomFormat": "CycloneDX", "components": vec![json!({"name": "a"}); components]}),
        )
    };
    calls.call("get_sbom", &sbom, 404, None).await;
    for (status, body) in [(400, None), (200, list(1)), (200, list(2))] {
        calls.call("store_sbom", &sbom, status, body).await;
    }
    calls.call("get_sbom", &sbom, 200, None).await;
    for (operation, path, body) in [
        ("keep_release", "keep", Some(json!({"reason": "in use"}))),
        ("stop_keeping_release", "keep", None),
        ("restore_release", "restore", None),
    ] {
        let known = format!("{PATH}/{path}?{id}&version=1.0.0");
        calls.call(operation, &known, 200, body.clone()).await;
        let unknown = known.replace("@acme/ui", "@acme/none");
        calls.call(operation, &unknown, 404, body).await;
    }
    let version = format!("{PATH}/version?{id}&version=1.0.0");
    let yanked = || Some(json!({"yanked": true, "message": "leaks sockets"}));
    let reason = || Some(json!({"reason": "It contained a key."}));
    let outdated = format!("{version}&position=1");
    calls.call("remove_package_version", &outdated, 412, reason()).await;
    let missing = version.replace("1.0.0", "2.0.0");
    for (path, status) in [(&version, 200), (&missing, 404)] {
        calls.call("change_package_version", path, status, yanked()).await;
        calls.call("remove_package_version", path, status, reason()).await;
    }
    let image = version.replace("npm:@acme/ui", "image:platform/api");
    for (operation, body) in
        [("change_package_version", yanked()), ("remove_package_version", reason())]
    {
        calls.call(operation, &image, 400, body).await;
    }
}

async fn sbom_worker(calls: &mut Calls, image: &ImageContent) {
    for (operation, path) in
        [("get_sbom_queue", "/api/v1/sbom/queue"), ("send_sbom_heartbeat", "/api/v1/sbom/worker")]
    {
        calls.call(operation, path, 200, None).await;
        calls.refused(operation, path).await;
    }
    for (operation, end, body) in [
        ("put_sbom_failure", "failure", json!({"reason": "too large"})),
        ("put_sbom_result", "result", cyclonedx(&[])),
    ] {
        for (name, status) in [("platform/api", 200), ("none", 404)] {
            let path = format!("/api/v1/sbom/{end}?id=image:{name}&version={}", image.digest());
            calls.call(operation, &path, status, Some(body.clone())).await;
        }
    }
}

async fn imports(calls: &mut Calls) {
    let old = Old::npm("@acme/old", "1.0.0");
    for (body, status) in [(old.body(), 200), (Vec::new(), 400)] {
        let (operation, body) = ("import_package_version", Some(body.into()));
        calls.call_with(operation, &old.path(), status, body, &[]).await;
    }
    let path = format!("{PATH}?id={}", old.id);
    calls.call("get_package", &path, 200, None).await;
    for (id, status) in [("npm:@acme/Old", 200), ("anvils", 400)] {
        let path = format!("{PATH}/import?id={id}");
        calls.call("check_package_import", &path, status, None).await;
    }
}
