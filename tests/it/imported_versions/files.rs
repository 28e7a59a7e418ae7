//! Versions gain files, but no file changes. A request has all of its effect, or none.

use cratekeeper_domain::limits::{IMPORT_FILES_MAX, SNAPSHOT_BUILDS_MAX};
use cratekeeper_tests::{Client, Cluster, objects_in, serving_all_formats};
use reqwest::Method;
use serde_json::json;

use super::{Old, must_be_refusal, package, pom, text};

const KIT: &str = "maven:com.acme:kit";
const SNAPSHOT: &str = "2.0-SNAPSHOT";

#[tokio::test(flavor = "multi_thread")]
async fn an_import_adds_files_and_changes_none() {
    let setup = serving_all_formats(1).set("packages.file_bytes_max", 2 << 20);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    bad_requests_store_nothing(&cluster).await;
    a_version_gains_files(&cluster).await;
    the_newest_build_stays_the_newest(&admin).await;
    deployments_outlast_older_builds(&admin).await;
    a_snapshot_without_builds_follows_the_old_registry(&admin).await;
    removed_versions_stay_removed(&admin).await;
}

fn release() -> Old {
    Old::new(KIT, "1.0").file("kit-1.0.pom", pom("kit", "1.0"))
}

async fn bad_requests_store_nothing(cluster: &Cluster) {
    let admin = cluster.admin();
    let sequence = admin.sequence().await;
    let (path, body) = (release().path(), release().body());
    for (sent, status, part) in [
        (Vec::new(), 400, "the length of its JSON"),
        (body[..9].to_vec(), 400, "of its JSON are missing"),
        (body[..body.len() - 2].to_vec(), 400, "2 bytes of `kit-1.0"),
        ([&body[..], b"x"].concat(), 400, "after its last file"),
        (vec![255; 4], 413, "the JSON is too large"),
        (b"\x01\0\0\0{".to_vec(), 400, "JSON"),
    ] {
        let answer = admin.send(Method::PUT, &path, Some(sent.into())).await;
        must_be_refusal(&answer, status, part);
    }
    let changed = |change: fn(&mut Old)| {
        let mut old = release();
        change(&mut old);
        old
    };
    let many = (0..IMPORT_FILES_MAX).fold(release(), |old, _| old.file("kit-1.0.jar", ""));
    let large = changed(|old| old.import.files[0].bytes = u64::MAX);
    let unknown_owner = changed(|old| old.import.owners = vec!["stranger".to_owned()]);
    for (old, status, part) in [
        (changed(|old| old.content[1] ^= 1), 400, "has the checksum"),
        (large, 413, "packages.file_bytes_max"),
        (many, 413, "further requests"),
        (unknown_owner, 404, "stranger"),
        (release().at("yesterday"), 400, "invalid time"),
        (release().file("../kit-1.0.jar", "x"), 400, "cannot import"),
        (release().file("kit-1.0.pom", "x"), 400, "cannot import"),
        (Old::new(KIT, "1.0"), 400, "without files"),
        (Old::new("anvils", "1.0.0"), 400, "with this call"),
    ] {
        old.must_be_refused(&admin, status, part).await;
    }
    assert_eq!(admin.sequence().await, sequence);
    assert_eq!(objects_in(&cluster.store()).len(), 0);
}

async fn a_version_gains_files(cluster: &Cluster) {
    let admin = cluster.admin();
    let first = release().file("kit-1.0.jar", "classes");
    first.import(&admin).await;
    let sources = |old: Old| old.file("kit-1.0-sources.jar", "sources");
    let other = sources(release()).file("kit-1.0.jar", "other classes");
    let part = "kit-1.0.jar exists with different content";
    other.must_be_refused(&admin, 409, part).await;
    let more = sources(first).at("2999-01-01T00:00:00Z");
    assert_eq!(more.import(&admin).await, json!(["kit-1.0-sources.jar"]));
    assert_eq!(objects_in(&cluster.store()).len(), 3);
    let version = &package(&admin, KIT).await["versions"][0];
    assert_eq!(version["published_at"], "2020-02-03T10:15:00Z");
    assert!(version["updated_at"].as_str() < Some("2999"), "{version}");
    let jar = text(&admin, "/maven/com/acme/kit/1.0/kit-1.0.jar").await;
    assert_eq!(jar, "classes");
}

/// All files have the same date, as after a copy of their folder.
fn builds(numbers: impl IntoIterator<Item = usize>) -> Old {
    let add = |old: Old, number| {
        let stem = format!("kit-2.0-20200101.10{number:02}00-{number}");
        old.file(&format!("{stem}.pom"), pom("kit", SNAPSHOT))
            .file(&format!("{stem}.jar"), format!("build {number}"))
    };
    numbers.into_iter().fold(Old::new(KIT, SNAPSHOT), add)
}

async fn the_newest_build_stays_the_newest(admin: &Client) {
    let path = "/maven/com/acme/kit/2.0-SNAPSHOT/maven-metadata.xml";
    builds([40]).import(admin).await;
    let older = builds(1..40);
    let added = older.import(admin).await;
    let files = added.as_array().expect("names").len();
    assert_eq!(files, 2 * (SNAPSHOT_BUILDS_MAX - 1));
    let list = text(admin, path).await;
    assert!(list.contains("<buildNumber>40<"), "{list}");
    assert_eq!(older.import(admin).await, json!([]));
    for (number, status) in [(40, 200), (11, 200), (10, 404)] {
        let jar = format!("kit-2.0-20200101.10{number}00-{number}.jar");
        let answer = admin.get(&path.replace("maven-metadata.xml", &jar)).await;
        assert_eq!(answer.status, status, "{jar}");
    }
    builds([41]).import(admin).await;
    let list = text(admin, path).await;
    assert!(list.contains("<buildNumber>41<"), "{list}");
}

async fn deployments_outlast_older_builds(admin: &Client) {
    let version = "4.0-SNAPSHOT";
    let folder = format!("/maven/com/acme/kit/{version}");
    let deploy = async |number: usize| {
        let stem = format!("{folder}/kit-4.0-20240101.10000{number}-{number}");
        for (extension, content) in [("jar", "classes".to_owned()), ("pom", pom("kit", version))] {
            let path = format!("{stem}.{extension}");
            admin.send(Method::PUT, &path, Some(content.into())).await.expect_status(201);
        }
        format!("{stem}.jar")
    };
    let add = |old: Old, build: String| {
        old.file(&format!("kit-4.0-{build}.pom"), pom("kit", version))
            .file(&format!("kit-4.0-{build}.jar"), "old")
    };
    let first = deploy(1).await;
    let older = (10..40).map(|number| format!("20200101.10{number}00-{number}"));
    older.fold(Old::new(KIT, version), add).import(admin).await;
    let wrong_clock = add(Old::new(KIT, version), "20990101.100000-40".to_owned());
    wrong_clock.import(admin).await;
    deploy(2).await;
    assert_eq!(text(admin, &first).await, "classes");
    let list = text(admin, &format!("{folder}/maven-metadata.xml")).await;
    assert!(list.contains("<buildNumber>2<"), "{list}");
}

async fn a_snapshot_without_builds_follows_the_old_registry(admin: &Client) {
    let name = "kit-3.0-SNAPSHOT.jar";
    let with = |content| Old::new(KIT, "3.0-SNAPSHOT").file(name, content);
    with("first").import(admin).await;
    let part = "different content";
    with("second").must_be_refused(admin, 409, part).await;
    let later = with("second").at("2021-01-01T00:00:00Z");
    assert_eq!(later.import(admin).await, json!([name]));
    let path = format!("/maven/com/acme/kit/3.0-SNAPSHOT/{name}");
    assert_eq!(text(admin, &path).await, "second");
}

async fn removed_versions_stay_removed(admin: &Client) {
    for old in [release(), builds([42])] {
        let reason = Some(json!({"reason": "leaks a key"}).to_string().into());
        admin.send(Method::DELETE, &old.path(), reason).await.expect_ok("a removal");
        old.must_be_refused(admin, 409, "was removed").await;
    }
}
