//! Requests that name no public package never reach the upstream.

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{NpmPackage, NpmUpstream, mirroring_npm, raw_request};

const INVALID_NAMES: [&str; 15] = [
    "..",
    "%2e%2e",
    "..%2fleft-pad",
    "@types%2f..",
    "@..%2fnode",
    "@types%2f..%2fleft-pad",
    "@types%2fnode%2fmore",
    "@types%2f",
    "@%2fnode",
    "left-pad%00",
    "left-pad%0d%0aaccept:%20none",
    "left-pad%3fwrite=true",
    "left-pad%23part",
    "left%5cpad",
    "left%252dpad",
];
const INVALID_FILES: [&str; 5] = [
    "..",
    "..%2f..%2fleft-pad",
    "left-pad-1.0.0.tgz%00",
    "left-pad-1.0.0.tgz%2f..%2fother.tgz",
    "../../frame/-/frame-1.0.0.tgz",
];

#[tokio::test(flavor = "multi_thread")]
async fn invalid_npm_paths_never_reach_the_upstream() {
    let upstream = NpmUpstream::start().await;
    for name in ["left-pad", "frame", "@types/node"] {
        upstream.add(&NpmPackage::new(name, "1.0.0"));
    }
    let cluster = mirroring_npm(1, &upstream).start().await;
    let too_long = "a".repeat(300);
    let names = INVALID_NAMES.into_iter().chain([too_long.as_str()]);
    let about_names = names.flat_map(|name| {
        [
            format!("/npm/{name}"),
            format!("/npm/{name}/-/file-1.0.0.tgz"),
            format!("/npm/-/package/{name}/dist-tags"),
            format!("/npm/-/npm/v1/attestations/{name}@1.0.0"),
        ]
    });
    let about_files = INVALID_FILES.map(|file| format!("/npm/left-pad/-/{file}"));
    for path in about_names.chain(about_files) {
        let answer = raw_request(cluster.nodes[0].http, "GET", &path, &cluster.admin_token).await;
        assert!(matches!(answer.status(), Some(400 | 404)), "{path}: {}", answer.text);
        assert!(upstream.requests().is_empty(), "{path}: {:?}", upstream.requests());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_for_all_npm_names_get_only_ours() {
    let upstream = NpmUpstream::start().await;
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let cluster = mirroring_npm(1, &upstream).start().await;
    let client = cluster.admin();
    let own = NpmPackage::new("@acme/pad", "1.0.0");
    client.publish(&own).await.expect_ok("an own package");
    Npm.list(&client, "left-pad").await;

    let search = "/npm/-/v1/search?text=pad";
    let found = client.get(search).await.expect_ok(search).text();
    assert!(found.contains("@acme/pad"), "{found}");
    for path in [search, "/npm/", "/npm/-/all"] {
        let answer = client.get(path).await.text();
        assert!(!answer.contains("left-pad"), "{path}: {answer}");
    }
    assert_eq!(upstream.requests().len(), 1, "{:?}", upstream.requests());
}
