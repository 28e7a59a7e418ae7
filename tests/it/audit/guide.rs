//! A team follows `docs/supply-chain/sboms.md`, word for word, with the real worker.

use std::process::Stdio;

use cratekeeper_tests::{OsvDatabase, OsvReport, Outcome, Setup, cratekeeper, pages};
use serde_json::json;
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::worker::{has_syft, syft_folder};
use super::{Registry, image_of};

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_leads_from_a_push_to_the_upgrade() {
    if !has_syft() {
        return;
    }
    let osv = OsvDatabase::start().await;
    let advisory = OsvReport::vulnerability("GHSA-35jh-r3h4-6jhm", "lodash", "4.17.21", "HIGH");
    osv.add(advisory.field("aliases", json!(["CVE-2021-23337"])));
    let registry = Registry::start_on(Setup::nodes(1), osv).await;
    let admin = registry.cluster.admin();
    let [token, work, job, check, dismiss, watch] = steps();
    let run = async |token: &str, step: &str| -> Outcome {
        shell(&registry, token, step).output().await.unwrap().into()
    };
    let passes = async |token: &str, step: &str| {
        let Outcome { success, stdout, stderr } = run(token, step).await;
        assert!(success, "{step}{stdout}{stderr}");
        stdout
    };

    passes(admin.token(), &token).await;
    let mut starting = shell(&registry, "", &format!("exec {}", work.trim()));
    let mut worker = starting.stdout(Stdio::piped()).spawn().unwrap();
    // It prints its first line when audits know that it runs.
    worker.stdout.as_mut().unwrap().read_u8().await.unwrap();

    build(&registry, "4.17.15").await;
    admin.create_account("ci", "publisher").await;
    registry.succeeds(&["team", "create", "shop"]).await;
    for owner in ["ci", "team:shop"] {
        registry.succeeds(&["owner", "add", "image:shop/api", owner]).await;
    }
    let wanted =
        json!({"name": "ci", "scopes": ["read", "publish-update"], "crates": ["image:shop/*"]});
    let (_, ci) = admin.create_token("ci", &wanted).await;
    for step in [&job, &check] {
        let Outcome { success, stdout, stderr } = run(&ci, step).await;
        let is_named = stdout.contains("4.17.21") && stdout.contains("CVE-2021-23337");
        assert!(!success && is_named, "{step}{stdout}{stderr}");
        assert!(!stdout.contains("Not checked"), "{stdout}");
    }
    let watched = passes(admin.token(), &watch).await;
    assert!(watched.contains("image:shop/api"), "{watched}");

    build(&registry, "4.17.21").await;
    passes(&ci, &check).await;
    passes(&ci, &job).await;

    build(&registry, "4.17.15").await;
    passes(admin.token(), &dismiss).await;
    passes(&ci, &job).await;
}

fn steps() -> [String; 6] {
    let page = (pages().into_iter()).find(|it| it.path == "docs/supply-chain/sboms.md");
    let blocks = page.expect("there is a page").blocks.into_iter();
    let commands: Vec<String> = blocks.map(|block| block.commands).collect();
    commands.try_into().expect("six blocks")
}

/// Writes a lock file with this version of lodash, and pushes an image that contains it.
async fn build(registry: &Registry, version: &str) {
    let lodash = json!({"name": "lodash", "version": version}).to_string();
    let url = format!("{}/npm/lodash/-/lodash-{version}.tgz", registry.cluster.public_url);
    let packages = json!({"": {}, "node_modules/lodash": {"version": version, "resolved": url}});
    let lock = json!({"lockfileVersion": 3, "packages": packages});
    registry.write("package-lock.json", &lock.to_string());
    let image = image_of(&[("app/node_modules/lodash/package.json", &lodash)]);
    registry.push("shop/api", "1.4", &image).await;
}

fn shell(registry: &Registry, token: &str, step: &str) -> Command {
    let programs = [cratekeeper().with_file_name(""), syft_folder()];
    let directory = registry.cluster.scratch.path();
    let mut command = Command::new("/bin/sh");
    command
        .args(["-ec", step])
        .env_clear()
        .env("PATH", std::env::join_paths(programs).expect("plain paths"))
        .env("HOME", directory)
        .env("CRATEKEEPER_SERVER", registry.cluster.nodes[0].url())
        .env("CRATEKEEPER_TOKEN", token)
        .current_dir(directory)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    command
}
