//! Images contain the layers of their base, so a recall follows them.

use cratekeeper_tests::{ImageContent, PackageUser, small_image};
use serde_json::json;

use super::builds::{build_image, npm_job};
use super::calendar::Calendar;
use super::{Company, Services, listed, recall};
use crate::public::clients::{Office, write_app};

#[tokio::test(flavor = "multi_thread")]
async fn images_on_affected_images_are_found() {
    let services = Services::start().await;
    let setup = services.setup(3).balanced();
    let (company, _calendar) = Calendar::start(setup, services).await;
    let Some(office) = Office::open_with(&company.cluster, &["npm", "buildah"]).await else {
        return;
    };
    company.public("debug", "4.4.2");
    let job_of = |name: &str| -> PackageUser {
        let job = npm_job(&company, &office, name, &format!("gitlab:shop/{name}"));
        write_app(&job, &json!({"debug": "4.4.2"}));
        job
    };
    let base = job_of("base");
    base.ok("cd app && npm install").await;
    build_image(&base, "scratch", "shop/base:1").await;
    build_image(&job_of("jobs"), "shop/base:1", "shop/jobs:1").await;
    build_image(&job_of("nightly"), "shop/jobs:1", "shop/nightly:1").await;
    build_image(&job_of("static"), "scratch", "shop/static:1").await;

    let answer = recall(&company.cluster.admin(), "npm/debug@4.4.2").await;
    let expected = [
        "image:shop/base 1 same_day",
        "image:shop/jobs 1 built_on",
        "image:shop/nightly 1 built_on",
    ];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
    assert_eq!(answer["releases"][1]["through"], "image:shop/base@1");
    let pulled = &answer["releases"][0]["pulled_by"];
    assert_eq!(pulled[0]["name"], "gitlab:shop/jobs");
    assert_eq!(listed(&answer, "unknown"), ["image:shop/static 1 no_downloads"]);
}

/// Returns an image with the layers of a base, and these many new ones.
pub(super) fn on_top_of(base: &ImageContent, seed: u64, layers: usize) -> ImageContent {
    let mut blobs = ImageContent::random(&mut fastrand::Rng::with_seed(seed), layers, 100).blobs;
    blobs.splice(1..1, base.blobs[1..].iter().cloned());
    ImageContent::with(blobs)
}

#[tokio::test(flavor = "multi_thread")]
async fn old_layers_are_never_suspicious() {
    let services = Services::start().await;
    let (company, calendar) = Calendar::start(services.setup(3), services).await;
    let (debug, other) = (company.public("debug", "4.4.2"), company.public("ms", "2.1.3"));
    let (api, web) = ("gitlab:shop/api", "gitlab:shop/web");
    let push = async |project: &str, name: &str, image: &ImageContent| {
        company.job(project).image(name).push("1", image).await;
    };
    let debian = small_image(1);
    push(web, "shop/debian", &debian).await;

    calendar.go_to(&company, 1).await;
    company.download(&company.job(api), &debug).await;
    company.download(&company.job(web), &other).await;
    push(api, "shop/copy", &debian).await;
    let affected = on_top_of(&debian, 2, 1);
    push(api, "shop/api", &affected).await;
    push(web, "shop/web", &on_top_of(&debian, 3, 1)).await;
    // With so many layers, those of the base are not the first in the order of digests.
    push(web, "shop/plugin", &on_top_of(&affected, 4, 12)).await;

    let answer = recall(&company.cluster.admin_at(2), "npm/debug@4.4.2").await;
    let expected = ["image:shop/api 1 same_day", "image:shop/plugin 1 built_on"];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
    assert_eq!(answer["unknown"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_change_of_an_issuer_hides_an_image() {
    let services = Services::start().await;
    let cluster = services.setup(1).start().await;
    let mut company = Company::with(cluster, services).await;
    let (admin, job) = (company.cluster.admin(), company.job("gitlab:shop/api"));
    company.download(&job, &company.public("debug", "4.4.2")).await;
    job.image("shop/api").push("1", &small_image(1)).await;
    let other = company.public("ms", "2.1.3");

    let Services { gitlab, github, .. } = &company.services;
    let (ours, theirs) = (gitlab.issuer_settings(), github.issuer_settings());
    for (issuers, list, reason) in [
        (vec![("ci", &ours)], "releases", "same_day"),
        (vec![("ci", &ours), ("gitlab", &theirs)], "unknown", "other_issuer"),
        (vec![("gitlab", &theirs)], "unknown", "no_project"),
    ] {
        let node = &mut company.cluster.nodes[0];
        node.stop().await;
        for key in ["issuer.ci", "issuer.github", "issuer.gitlab"] {
            node.unset(key);
        }
        for (name, settings) in issuers {
            node.set(&format!("issuer.{name}"), settings.clone());
        }
        node.start_and_wait().await;
        if reason == "same_day" {
            // Under its new name, the project seems to have only harmless packages.
            company.download(&company.job("gitlab:shop/api"), &other).await;
        }
        let answer = recall(&admin, "npm/debug@4.4.2").await;
        let expected = [format!("image:shop/api 1 {reason}")];
        assert_eq!(listed(&answer, list), expected, "{answer}");
    }
}
