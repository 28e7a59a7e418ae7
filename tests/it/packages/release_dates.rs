//! Renovate, Dependabot and Bundler wait until a version has a certain age. These are the places where their sources look for its date.

use cratekeeper_tests::{
    Client, FORMATS, ImageContent, sample_id, sample_paths, serving_all_formats,
};
use reqwest::Method;
use time::OffsetDateTime;
use time::format_description::well_known::{Rfc2822, Rfc3339};

const MANIFESTS: &str = "application/vnd.docker.distribution.manifest.v2+json,application/vnd.oci.image.manifest.v1+json,application/json";

#[tokio::test(flavor = "multi_thread")]
async fn programs_find_release_dates_on_one_node() {
    let formats: Vec<&str> = FORMATS.into_iter().chain(["image"]).collect();
    let setup = serving_all_formats(1).set("packages.formats", formats);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for format in FORMATS {
        admin.publish_sample(format, "kit").await.expect_success();
        let id = sample_id(format, "kit");
        let package = admin.get(&format!("/api/v1/package?id={id}")).await;
        let package = package.expect_ok(&id).json();
        let published_at = package["versions"][0]["published_at"].as_str();
        let published_at = OffsetDateTime::parse(published_at.unwrap_or_default(), &Rfc3339);
        let seconds = published_at.expect("a time").unix_timestamp();
        let endings = [".tgz", ".whl", ".pom", ".zip", ".gem", ".bin"];
        let mut paths = sample_paths(format, "kit").into_iter();
        let file = paths.rfind(|path| endings.iter().any(|ending| path.ends_with(ending)));
        files_have_dates(&admin, &file.expect("a file"), seconds).await;
    }
    lists_contain_dates(&admin).await;
    images_have_dates(&admin).await;
}

async fn files_have_dates(admin: &Client, path: &str, published: i64) {
    let ask = async |headers: &[(&str, &str)]| {
        let answer = admin.try_send(Method::GET, path, None, headers).await;
        answer.expect("an answer")
    };
    let whole = ask(&[]).await;
    let date = whole.header("last-modified").expect("a date").to_owned();
    let parsed = OffsetDateTime::parse(&date.replace("GMT", "+0000"), &Rfc2822);
    assert_eq!(parsed.expect("a time").unix_timestamp(), published, "{path}");
    let etag = whole.header("etag").expect("an ETag").to_owned();
    ask(&[("if-none-match", &etag)]).await.expect_status(304);
    // A date has only seconds, so it never decides whether a copy is current.
    for headers in [
        &[("if-modified-since", &*date)][..],
        &[("range", "bytes=1-"), ("if-range", &date)],
        &[("if-none-match", "\"other\""), ("if-modified-since", &date)],
    ] {
        let answer = ask(headers).await;
        assert_eq!((answer.status, &answer.body), (200, &whole.body), "{path}");
    }
}

async fn lists_contain_dates(admin: &Client) {
    let jar = admin.send(Method::PUT, "/maven/com/acme/kit/1.0/kit-1.0.jar", Some("jar".into()));
    jar.await.expect_success();
    let year = OffsetDateTime::now_utc().year();
    for (folder, address, name) in [
        ("/maven/com/acme/kit", "kit/1.0/", "1.0/"),
        ("/maven/com/acme/kit/", "1.0/", "1.0/"),
        ("/maven/com/acme/kit/1.0/", "kit-1.0.jar", "kit-1.0.jar"),
    ] {
        let page = admin.get(folder).await.expect_ok(folder).text();
        let link = format!("<a href=\"{address}\" title=\"{name}\">{name}</a>  {year}-");
        assert!(page.contains(&link), "{page}");
    }
    for missing in ["/maven/com/acme", "/maven/com/acme/kit/2.0/", "/maven/com"] {
        assert_eq!(admin.get(missing).await.status, 404, "{missing}");
    }
    let versions = "/gems/api/v1/versions/acme_kit.json";
    let versions = admin.get(versions).await.expect_ok(versions).json();
    let created_at = versions[0]["created_at"].as_str().expect("a date");
    assert_eq!(versions[0]["number"], "1.0.0");
    let info = admin.get("/gems/info/acme_kit").await.text();
    assert!(info.ends_with(&format!(",created_at:{created_at}\n")), "{info}");
}

async fn images_have_dates(admin: &Client) {
    let image = admin.image("platform/api");
    let content = ImageContent::random(&mut fastrand::Rng::with_seed(1), 1, 100);
    image.push("1.0.0", &content).await;
    let manifest = image.head("manifests/1.0.0").await;
    let date = manifest.header("last-modified").expect("a date");
    let digest = manifest.header("docker-content-digest").expect("a digest");
    let as_blob = format!("blobs/{digest}");
    let accept = [("accept", MANIFESTS)];
    let found = image.send(Method::HEAD, &as_blob, None, &accept).await;
    assert_eq!((found.status, found.header("last-modified")), (200, Some(date)));
    // Clients that push a layer with the same content must not find it.
    image.head(&as_blob).await.expect_status(404);
}
