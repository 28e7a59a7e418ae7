//! Lists, the API and pages show the dates of the old registry, and nothing announces an old version. Copies of the registry agree.

use cratekeeper_tests::{
    Client, Cluster, NpmPackage, TestPackage, WebhookReceiver, Wheel, objects_in,
    serving_all_formats, wait_until, zip,
};
use reqwest::Method;
use serde_json::{Value, json};

use super::{Old, package, pom, text};

const UI: &str = "npm:@acme/ui";

/// What clients read, and a part that shows the old date.
const LISTS: [(&str, &str); 7] = [
    ("/npm/@acme%2fui", r#""1.0.0":"2019-05-06T07:08:09"#),
    ("/npm/@acme%2fui", r#""created":"2019-05-06T07:08:09"#),
    ("/pypi/simple/acme-kit/", "2020-02-03T10:15:00"),
    ("/pypi/simple/acme-kit/", "2021-03-04T00:00:00"),
    ("/maven/com/acme/kit/maven-metadata.xml", "<lastUpdated>20200203101500<"),
    ("/go/example.com/acme/kit/@v/v1.0.0.info", "2020-02-03T10:15:00Z"),
    ("/gems/info/acme_kit", "created_at:2020-02-03T10:15:00Z"),
];

/// The older version of the npm package comes last.
fn versions() -> [Old; 6] {
    let wheel = Wheel::new("acme-kit", "1.0");
    let source = wheel.source_archive();
    let module = "module example.com/acme/kit\n";
    let go_zip = zip(&[("example.com/acme/kit@v1.0.0/go.mod", module)]);
    [
        Old::npm("@acme/ui", "2.0.0").with(|origin| {
            origin.published_by = Some("<b>admin</b>".to_owned());
            origin.used_on = Some("2024-01-02".to_owned());
        }),
        Old::npm("@acme/ui", "1.0.0").at("2019-05-06T07:08:09Z"),
        Old::new("pypi:acme-kit", "1.0")
            .file(&source.name, &source.bytes)
            .file(&wheel.file_name(), wheel.bytes())
            .at("2021-03-04T00:00:00Z"),
        Old::new("maven:com.acme:kit", "1.0")
            .file("kit-1.0.pom", pom("kit", "1.0"))
            .file("kit-1.0.jar", vec![7; 200_000]),
        Old::new("go:example.com/acme/kit", "v1.0.0")
            .file("v1.0.0.zip", go_zip)
            .file("v1.0.0.mod", module),
        Old::new("gem:acme_kit", "1.0.0")
            .file("acme_kit-1.0.0.gem", TestPackage::sample("gem", "kit").gem()),
    ]
}

async fn list(client: &Client, path: &str) -> String {
    let json = [("accept", "application/vnd.pypi.simple.v1+json")];
    let answer = client.try_send(Method::GET, path, None, &json).await;
    answer.expect("the node answers").expect_ok(path).text()
}

pub(crate) async fn lists_have_the_old_dates(cluster: &Cluster) {
    let admin = cluster.admin();
    for old in versions() {
        old.import(&admin).await;
    }
    for (path, part) in LISTS {
        let list = list(&admin, path).await;
        assert!(list.contains(part), "the old date is lost: {path} {list}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_versions_are_as_old_as_they_were_there() {
    let receiver = WebhookReceiver::start().await;
    let setup = serving_all_formats(1).set("webhook.ci", receiver.settings());
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    lists_have_the_old_dates(&cluster).await;
    let (sequence, objects) = (admin.sequence().await, objects_in(&cluster.store()));
    for old in versions() {
        assert_eq!(old.import(&admin).await, json!([]), "{}", old.id);
    }
    assert_eq!(admin.sequence().await, sequence);
    assert_eq!(objects_in(&cluster.store()), objects);
    let history = admin.history().await;
    let uploads = history.iter().filter(|it| it["type"] == "files_published");
    assert_eq!(uploads.count(), versions().len(), "one event for each");

    the_api_and_pages_show_the_origin(&cluster).await;
    only_new_versions_are_news(&admin, &receiver).await;
    a_backup_keeps_everything(&mut cluster).await;
}

async fn the_api_and_pages_show_the_origin(cluster: &Cluster) {
    let admin = cluster.admin();
    let ui = package(&admin, UI).await;
    assert_eq!(ui["created_at"], "2019-05-06T07:08:09Z");
    let newest = &ui["versions"][0];
    assert_eq!(newest["version"], "2.0.0");
    assert_eq!(newest["published_by"], Value::Null);
    assert_eq!(newest["downloaded_on"], "2024-01-02");
    assert!(newest["imported_at"].as_str() > Some("2025"), "{newest}");
    let origin = json!({"published_at": "2020-02-03T10:15:00Z", "published_by": "<b>admin</b>", "used_on": "2024-01-02"});
    assert_eq!(newest["files"][0]["imported"], origin);
    assert_eq!(newest_version(&admin).await, "2.0.0");

    let visitor = cluster.visitor();
    let by = "in another registry, by “<bdi>&lt;b&gt;admin&lt;/b&gt;</bdi>”";
    for (tab, part) in [("versions", by), ("history", "from another registry")] {
        let path = format!("/packages/{UI}?tab={tab}");
        let page = visitor.get(&path).await.expect_ok(&path).text();
        assert!(page.contains(part), "{page}");
    }
    let shown = cluster.cli("package show").arg(UI).ok().await;
    assert!(shown.contains(r#"imported: "<b>admin</b>""#), "{shown}");
}

async fn newest_version(admin: &Client) -> Value {
    let found = admin.get("/api/v1/packages?q=format:npm").await;
    found.expect_ok("a search").json()["packages"][0]["newest_version"].take()
}

/// An administrator can also set the marks and tags that an import brings.
async fn only_new_versions_are_news(admin: &Client, receiver: &WebhookReceiver) {
    let mark = async |old: &Old, yanked: bool, message: &str| {
        let body = json!({"yanked": yanked, "message": message}).to_string();
        let path = old.path();
        admin.send(Method::PATCH, &path, Some(body.into())).await.expect_ok("a mark");
    };
    let marked = Old::npm("@acme/ui", "1.1.0");
    marked.import(admin).await;
    mark(&marked, false, "use 2.0.0").await;
    mark(&marked, true, "").await;
    let (tag, version) = ("/npm/-/package/@acme%2fui/dist-tags/old", json!("1.0.0"));
    admin.put_json(tag, &version).await.expect_ok("a tag");
    let new = NpmPackage::new("@acme/ui", "3.0.0");
    admin.publish(&new).await.expect_ok("a new version");
    let late = Old::npm("@acme/ui", "2.1.0").at("2022-01-01T00:00:00Z");
    late.import(admin).await;
    assert_eq!(newest_version(admin).await, "3.0.0");
    // No import does this.
    mark(&marked, false, "").await;
    let (path, own) = ("/maven/com/acme/kit/2.0/kit-2.0.pom", pom("kit", "2.0"));
    admin.send(Method::PUT, path, Some(own.into())).await.expect_status(201);
    let mixed = Old::new("maven:com.acme:kit", "2.0").file("kit-2.0.jar", "classes");
    mixed.import(admin).await;
    mark(&mixed, true, "broken").await;

    let types = || Vec::from_iter(receiver.accepted().iter().map(|it| it["type"].clone()));
    wait_until("the yank arrives", async || types().contains(&json!("version.yanked"))).await;
    let accepted = receiver.accepted();
    assert_eq!(accepted[0]["data"]["version"], "3.0.0", "{accepted:?}");
    assert_eq!(accepted[1]["type"], "version.unyanked", "{accepted:?}");
    let feed = text(admin, "/feed.atom").await;
    assert!(feed.contains("3.0.0") && !feed.contains("2.1.0"), "{feed}");
}

/// Returns the lists and a large file.
async fn everything(client: &Client) -> Vec<String> {
    let mut found = vec![text(client, "/maven/com/acme/kit/1.0/kit-1.0.jar").await];
    for (path, _) in LISTS {
        found.push(list(client, path).await);
    }
    let ui = package(client, UI).await;
    let versions = ui["versions"].as_array().expect("versions").iter();
    found.extend(versions.map(|it| format!("{} {}", it["files"], it["imported_at"])));
    found
}

async fn a_backup_keeps_everything(cluster: &mut Cluster) {
    let admin = cluster.admin();
    let before = everything(&admin).await;
    let directory = cluster.scratch.path().join("backup");
    let place = directory.to_str().expect("a test's path is UTF-8");
    let created = cluster.cli("backup create --to").arg(place).ok().await;
    assert!(created.contains(" 0 missing"), "{created}");
    cluster.nodes[0].stop().await;
    cluster.nodes[0].verify_derived_data("a rebuild").await;
    cluster.lose_and_restore(place).await;
    cluster.nodes[0].start_and_wait().await;
    assert!(everything(&admin).await == before, "a restore has lost some");
}

#[tokio::test(flavor = "multi_thread")]
async fn imports_reach_every_node() {
    let mut cluster = serving_all_formats(1).set("cluster.keep_entries", 0).start().await;
    let admin = cluster.admin();
    lists_have_the_old_dates(&cluster).await;
    let seen = cluster.applied(0).await;
    // The snapshot must contain more than that.
    admin.create_account("bob", "publisher").await;
    cluster.purge_beyond(seen).await;
    cluster.add_node().start();
    cluster.wait_voters(2).await;
    let follower = cluster.admin_at(1 - cluster.leader().await);
    Old::npm("@acme/ui", "1.5.0").import(&follower).await;
    cluster.wait_converged().await;
    let joined = everything(&cluster.admin_at(1)).await;
    assert!(joined == everything(&admin).await, "the nodes differ");
}
