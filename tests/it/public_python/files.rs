//! The files of public Python packages: each is verified, stored, accepted and cleaned on its own, and clients can read parts of it.

use std::fs;

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{
    Answer, Client, PypiFeatures, PypiUpstream, PythonFile, Scratch, SweptCluster, UpstreamFault,
    Wheel, checked_list, files_beginning_with, mirroring_python, record_quiet_day, wait_until,
};
use reqwest::Method;
use serde_json::json;
use time::{Duration, OffsetDateTime, Time};

use super::{entry, use_file};

const WINDOWS: &str = "cp312-cp312-win_amd64";
const STORED_BYTES: &str = "cratekeeper_upstream_stored_bytes{upstream=\"pypi\"}";

/// Returns a wheel of more than 2 MiB. Its download begins before it is verified.
pub(super) fn large(name: &str) -> PythonFile {
    (&large_wheel(name)).into()
}

pub(super) fn large_wheel(name: &str) -> Wheel {
    let mut random = fastrand::Rng::with_seed(1);
    let noise: String = (0..3_000_000).map(|_| random.alphanumeric()).collect();
    Wheel::new(name, "1.0").source(&noise)
}

/// Returns two wheels and the source archive of one version.
fn release(wheel: &Wheel) -> [PythonFile; 3] {
    let other = wheel.clone().tag(WINDOWS);
    [wheel.into(), (&other).into(), wheel.source_archive()]
}

pub(super) fn path(file: &PythonFile) -> String {
    format!("/pypi/files/{}/{}", file.package, file.name)
}

pub(super) async fn get_with(client: &Client, path: &str, headers: &[(&str, &str)]) -> Answer {
    let answer = client.try_send(Method::GET, path, None, headers).await;
    answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
}

async fn assert_arrives(client: &Client, file: &PythonFile) {
    let answer = client.get(&path(file)).await.expect_ok(&file.name);
    assert!(answer.body == file.bytes, "{} has other bytes", file.name);
}

async fn assert_parts_arrive(client: &Client, file: &PythonFile) {
    let size = file.bytes.len();
    for (range, part) in [
        ("bytes=-100", size - 100..size),
        ("bytes=0-0", 0..1),
        ("bytes=70001-1500000", 70_001..1_500_001),
        ("bytes=5-", 5..size),
    ] {
        let answer = get_with(client, &path(file), &[("range", range)]).await;
        let sent = format!("bytes {}-{}/{size}", part.start, part.end - 1);
        assert_eq!(answer.header("content-range"), Some(&*sent), "{range}");
        assert!(answer.status == 206 && answer.body == file.bytes[part]);
    }
    get_with(client, &path(file), &[("range", "bytes=99999999-")]).await.expect_status(416);
    let other = [("range", "bytes=0-0"), ("if-range", "\"other\"")];
    assert!(get_with(client, &path(file), &other).await.body == file.bytes);
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_can_read_parts_of_new_and_stored_wheels() {
    let (upstream, wheel) = (PypiUpstream::start().await, large("wide"));
    upstream.add(&wheel);
    let cluster = mirroring_python(1, &upstream).start().await;
    let client = cluster.admin();

    let head = client.send(Method::HEAD, &path(&wheel), None).await;
    let (length, etag) = (wheel.bytes.len().to_string(), format!("\"{}\"", wheel.sha256()));
    assert_eq!(head.header("content-length"), Some(&*length));
    assert_eq!(head.header("accept-ranges"), Some("bytes"));
    assert_eq!(head.header("etag"), Some(&*etag));
    assert_eq!(upstream.file_requests(), 0);

    // Even a part at the beginning waits for the verification.
    upstream.fail(UpstreamFault::WrongFiles);
    let (address, first) = (path(&wheel), [("range", "bytes=0-99")]);
    let wrong = client.try_send(Method::GET, &address, None, &first).await;
    assert!(!wrong.is_ok_and(|answer| answer.status != 502));
    upstream.recover();
    let before = upstream.file_requests();
    wait_until("the failed fetch has ended", async || {
        let answer = client.try_send(Method::GET, &address, None, &first).await;
        answer.is_ok_and(|it| it.status == 206)
    })
    .await;
    assert_parts_arrive(&client, &wheel).await;
    use_file(&cluster, &wheel).await;
    assert_parts_arrive(&client, &wheel).await;
    assert_eq!(upstream.file_requests(), before + 1);

    let [object] = &files_beginning_with(&cluster.store(), &wheel.bytes)[..] else {
        panic!("the wheel is stored once");
    };
    fs::remove_file(object).expect("the store is writable");
    assert_parts_arrive(&client, &wheel).await;
    wait_until("the object is back", async || object.exists()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_file_of_a_version_is_stored_and_accepted_on_its_own() {
    let upstream = PypiUpstream::start().await;
    let wheel = Wheel::new("tool", "1.0");
    let files = release(&wheel);
    let bytes: usize = files.iter().map(|file| upstream.add(file).len()).sum();
    let cluster = mirroring_python(1, &upstream).start().await;
    let admin = cluster.admin();
    for file in &files {
        use_file(&cluster, file).await;
    }
    let stored = cluster.nodes[0].metric(STORED_BYTES).await;
    assert_eq!(stored, Some(bytes as f64));

    let changed = release(&wheel.source("X = 2\n"));
    for file in &changed {
        upstream.add(file);
    }
    checked_list(&admin, &upstream, "tool").await;
    let accept = async |checksum: &str| {
        let address = "/api/v1/upstreams/pypi/crates/tool/1.0.0/checksum";
        admin.put_json(address, &json!({"checksum": checksum})).await.status
    };
    assert_eq!(accept(&files[1].sha256()).await, 409);
    for _ in ["once", "again"] {
        assert_eq!(accept(&changed[1].sha256()).await, 200);
    }
    for file in [&files[0], &changed[1], &files[2]] {
        assert_arrives(&admin, file).await;
        let listed = Python.list(&admin, "tool").await;
        assert_eq!(entry(&listed, file)["hashes"]["sha256"], file.sha256());
    }
    cluster.cli("upstream accept pypi/tool@1.0").ok().await;
    for file in &changed {
        assert_arrives(&admin, file).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cleaning_keeps_the_wheel_that_the_upstream_has_deleted() {
    let upstream = PypiUpstream::start().await;
    let mut settings = upstream.settings();
    settings.insert("unused_days".to_owned(), 2.into());
    let setup = mirroring_python(1, &upstream)
        .set("upstream.pypi", settings)
        .set("images.restorable_days", 0);
    let registry = SweptCluster::start(setup, Scratch::new()).await;
    let files = release(&Wheel::new("tool", "1.0"));
    for file in &files {
        upstream.add(file);
    }
    for file in &files {
        use_file(&registry.cluster, file).await;
    }
    upstream.remove_file(&files[1]);

    // At noon, no day ends during the test.
    let now = OffsetDateTime::now_utc();
    let noon = now.replace_time(Time::MIDNIGHT) + Duration::hours(10 * 24 + 12);
    for days in -3..=0 {
        record_quiet_day(&registry.store(), noon.date() + Duration::days(days));
    }
    registry.clean_after((noon - now).whole_seconds()).await;
    let stored = registry.cluster.nodes[0].metric(STORED_BYTES).await;
    assert_eq!(stored, Some(files[1].bytes.len() as f64));
    for hours in [26, 52, 78] {
        let later = noon - now + Duration::hours(hours);
        registry.sweep_after(later.whole_seconds()).await;
    }
    let kept = files.each_ref().map(|it| files_beginning_with(&registry.store(), &it.bytes).len());
    assert_eq!(kept, [0, 1, 0]);

    // The next cleaning may be running, and asks for the deleted wheel again.
    let fetches = || {
        let requests = upstream.requests();
        [&files[0], &files[2]].map(|file| {
            let paths = requests.iter().map(|request| &request.path);
            paths.filter(|path| path.ends_with(&file.name)).count()
        })
    };
    let before = fetches();
    for file in &files {
        assert_arrives(&registry.admin, file).await;
    }
    assert_eq!(fetches(), before.map(|count| count + 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_host_of_the_files_never_gets_the_token() {
    let features = PypiFeatures { second_host: false, ..PypiFeatures::ALL };
    let (upstream, scratch) = (PypiUpstream::start_with(features).await, Scratch::new());
    let wheel = PythonFile::from(&Wheel::new("tool", "1.0"));
    upstream.add(&wheel);
    // As its own proxy, the upstream also gets the requests for this host.
    let url = upstream.file_url(&wheel).replace(&upstream.url(), "http://files.test");
    upstream.edit_file(&wheel, |entry| entry["url"] = url.into());
    let token_file = scratch.path().join("upstream-token");
    fs::write(&token_file, "secret").expect("the directory is writable");
    let mut settings = upstream.settings();
    settings.insert("index".to_owned(), format!("{}/simple", upstream.url()).into());
    settings.insert("proxy".to_owned(), upstream.url().into());
    settings.insert("token_file".to_owned(), token_file.display().to_string().into());
    let setup = mirroring_python(1, &upstream).set("upstream.pypi", settings);
    let cluster = setup.start_in(scratch).await;

    let metadata = format!("{}.metadata", path(&wheel));
    cluster.admin().get(&metadata).await.expect_ok(&metadata);
    assert_arrives(&cluster.admin(), &wheel).await;
    for request in upstream.requests() {
        let has_token = request.headers.contains_key("authorization");
        assert_eq!(has_token, request.path.starts_with("/simple/"), "{request:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_download_reveals_the_license_before_it_arrives() {
    let upstream = PypiUpstream::start().await;
    let licensed = |name, license| Wheel::new(name, "1.0").field("License-Expression", license);
    let [free, _, free_source] = release(&licensed("free", "MIT"));
    let [strict, _, strict_source] = release(&licensed("strict", "AGPL-3.0-only"));
    for file in [&free, &free_source, &strict, &strict_source] {
        upstream.add(file);
    }
    let cluster = mirroring_python(1, &upstream).start().await;
    let admin = cluster.admin();
    let deny = json!({"package": "pypi:*", "license_outside": ["MIT"]});
    admin.set_rules(json!([{"name": "licenses", "deny": deny}])).await;

    for file in [&free_source, &free] {
        assert_arrives(&admin, file).await;
    }
    for file in [&strict, &strict, &strict_source] {
        let refused = admin.get(&path(file)).await;
        assert_eq!(refused.status, 403, "{}", file.name);
        assert!(refused.text().contains("licenses"), "{}", refused.text());
    }
}
