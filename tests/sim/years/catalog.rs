//! What the company publishes, and the rules that remove it.

use bytes::Bytes;
use cratekeeper_tests::history::HttpRequest;
use cratekeeper_tests::{ImageContent, digest_of};
use serde_json::json;

use super::script::{Script, Step};
use crate::packages::{Download, Kind};
use crate::stage::Stage;
use crate::wire::call;

const IMAGE: &str = "shop/api";
const UNUSED_DAYS: u32 = 7;
/// For releases of Maven. This is longer than the daily records last.
const UNUSED_RELEASE_DAYS: u32 = 120;
const DAYS_BETWEEN_RELEASES: u32 = 10;

/// A version, or an image with its platforms and its signature.
pub(super) struct Build {
    pub(super) package: String,
    /// The version, or the digest.
    pub(super) release: String,
    pub(super) unused_days: u32,
    /// Everything that belongs to it.
    pub(super) downloads: Vec<Download>,
}

pub(super) fn rules(stage: &Stage) -> Script {
    let prereleases = ["npm:*", "pypi:*", "maven:com.acme:nightly", "go:*", "gem:*"];
    let rules = json!({"rule": [
        {"name": "commits", "packages": ["image:*"], "tags": ["git-*"], "keep": 2, "unused_days": UNUSED_DAYS},
        {"name": "nightlies", "packages": prereleases, "keep": 2, "unused_days": UNUSED_DAYS},
        {"name": "releases", "packages": ["maven:com.acme:kit"], "all_versions": true, "keep": 1, "unused_days": UNUSED_RELEASE_DAYS},
    ]});
    let token = stage.traffic.packages.admin_token.lock().clone();
    let request = call("PUT", "/api/v1/retention", &token, Some(&rules));
    let mut script = Script::default();
    script.add(stage.name(0), [Step::Send(request)]);
    script
}

/// Returns the builds of the day with this number, each with the requests that publish it.
pub(super) fn builds(stage: &Stage, number: u32) -> Vec<(Build, Vec<HttpRequest>)> {
    let (hour, minute, second) = (number / 3600, number / 60 % 60, number % 60);
    let commit = format!("0.0.0-20270115{hour:02}{minute:02}{second:02}-{number:012x}");
    let mut versions = vec![
        (Kind::Npm, format!("1.0.0-rc.{number}"), UNUSED_DAYS),
        (Kind::Python, format!("1.0rc{number}"), UNUSED_DAYS),
        (Kind::Snapshot, format!("1.0.{number}"), UNUSED_DAYS),
        (Kind::Go, commit, UNUSED_DAYS),
        (Kind::Gem, format!("1.0.0.rc{number}"), UNUSED_DAYS),
    ];
    if number.is_multiple_of(DAYS_BETWEEN_RELEASES) {
        versions.push((Kind::Maven, format!("1.{number}"), UNUSED_RELEASE_DAYS));
    }

    let token = stage.traffic.packages.token.lock().clone();
    let files = versions.into_iter().filter_map(|(kind, version, unused_days)| {
        let (package, release) = kind.exact(&version)?;
        let mut files = kind.release(&version, 1);
        for request in &mut files.requests {
            request.headers.push(("authorization", token.clone()));
        }
        let build =
            Build { package: package.to_owned(), release, unused_days, downloads: files.downloads };
        Some((build, files.requests))
    });
    [image(stage, number)].into_iter().chain(files).collect()
}

/// All images share their first layer.
fn image(stage: &Stage, number: u32) -> (Build, Vec<HttpRequest>) {
    let config = Bytes::from(format!(r#"{{"os":"linux","number":{number}}}"#));
    let platform = ImageContent::with(vec![config, Bytes::from_static(b"base")]);
    let index = ImageContent::index(vec![platform.clone()]);
    let signature = ImageContent::about(&index, "application/example", &number.to_be_bytes());

    let images = stage.traffic.images.as_ref();
    let token = images.map(|it| it.token.lock().clone()).unwrap_or_default();
    let (mut requests, mut downloads) = (Vec::new(), Vec::new());
    let mut upload = |method, path: &str, kind: &str, body: &Bytes| {
        let mut request = call(method, format!("/v2/{IMAGE}/{path}"), &token, None);
        request.headers.push(("content-type", kind.to_owned()));
        request.body = body.clone();
        requests.push(request);
    };
    for (content, reference) in [
        (&platform, platform.digest()),
        (&index, format!("git-{number}")),
        (&signature, signature.digest()),
    ] {
        let path = format!("manifests/{reference}");
        downloads.push(Download::new(format!("/v2/{IMAGE}/{path}"), &content.manifest));
        for blob in &content.blobs {
            let digest = digest_of(blob);
            let address = format!("blobs/uploads/?digest={digest}");
            upload("POST", &address, "application/octet-stream", blob);
            downloads.push(Download::new(format!("/v2/{IMAGE}/blobs/{digest}"), blob));
        }
        upload("PUT", &path, content.media_type, &content.manifest);
    }

    let build = Build {
        package: format!("image:{IMAGE}"),
        release: index.digest(),
        unused_days: UNUSED_DAYS,
        downloads,
    };
    (build, requests)
}
