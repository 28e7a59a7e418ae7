//! The daily build. It uses the newest public versions that the rules allow, and publishes a crate, an image, and a nightly in each other format.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use bytes::Bytes;
use cratekeeper_domain::ObjectId;
use cratekeeper_tests::{
    Cargo, FORMATS, ImageContent, TestPackage, cyclonedx, kit_address, mirrored_index_path,
    prerelease, sample_id, small_image, wait_until,
};
use reqwest::Method;

use super::company::{Company, REPLICA};
use super::world::{DEPENDENCY, public_paths, version_of};
use super::{DELIVERY, MALWARE};

pub(super) const CRATE: &str = "anvils";
pub(super) const IMAGE: &str = "image:acme/kit";
pub(super) const KIT: &str = "npm:@acme/kit";
pub(super) const IMAGE_NAME: &str = "acme/kit";

pub(super) struct Build {
    /// A project of cargo, with its lock file.
    project: PathBuf,
    /// The path and content of each download, as the lock files of other clients would pin them.
    files: Vec<(String, Bytes)>,
    pub(super) image: ImageContent,
    /// What the build has added to the bucket.
    pub(super) objects: BTreeSet<ObjectId>,
}

/// A release that retention may delete.
pub(super) struct Nightly {
    pub(super) id: String,
    pub(super) version: String,
    pub(super) path: String,
}

pub(super) fn nightlies(day: u8) -> Vec<Nightly> {
    let mut all = Vec::from(FORMATS.map(|format| {
        let version = match format {
            "go" => format!("v1.0.1-0.202612221015{day:02}-abcdef1234{day:02}"),
            _ => prerelease(format, day),
        };
        Nightly { id: sample_id(format, "kit"), path: kit_address(format, &version), version }
    }));
    let path = format!("/v2/{IMAGE_NAME}/manifests/git-{day}");
    all.push(Nightly { id: IMAGE.to_owned(), version: format!("git-{day}"), path });
    all
}

pub(super) async fn build_and_publish(company: &mut Company) {
    let (day, alice) = (company.today, &company.staff.alice);
    let project = build_with_cargo(company).await;
    let mut files = download(company, public_paths(day)).await;
    if day + 1 == MALWARE {
        // The recall needs these downloads, and Garage can lose one node's record of them after a jump of the clocks.
        for node in company.at_each_node(alice) {
            for path in public_paths(day) {
                node.get(&path).await.expect_status(200);
            }
        }
    }

    let (before, image) = (objects(company).await, small_image(day.into()));
    for Nightly { id, version, .. } in nightlies(day) {
        if id == IMAGE {
            alice.image(IMAGE_NAME).push(&version, &image).await;
        } else {
            let code = format!("code of day {day}");
            let package = TestPackage::with_code(&id, version.trim_start_matches('v'), &code);
            alice.publish(&package).await.expect_success();
        }
    }
    let added = &objects(company).await - &before;

    let sbom = cyclonedx(&[&format!("pkg:npm/{DEPENDENCY}@{}", version_of(day))]);
    let file = project.join("kit.cdx.json");
    fs::write(&file, sbom.to_string()).expect("it is writable");
    company.cli(&format!("sbom upload {KIT}@{}", prerelease("npm", day))).arg(file).ok().await;

    files.extend(download(company, nightlies(day).into_iter().map(|it| it.path)).await);
    company.builds.insert(day, Build { project, files, image, objects: added });
}

async fn download(
    company: &Company,
    paths: impl IntoIterator<Item = String>,
) -> Vec<(String, Bytes)> {
    let mut files = Vec::new();
    for path in paths {
        let content = company.staff.alice.get(&path).await.expect_ok("today's build").body;
        files.push((path, content));
    }
    files
}

/// Returns all objects in the bucket that garbage collection may delete.
pub(super) async fn objects(company: &Company) -> BTreeSet<ObjectId> {
    BTreeSet::from_iter(company.bucket.list_objects(None).await.expect("a list"))
}

async fn build_with_cargo(company: &Company) -> PathBuf {
    let (day, index) = (company.today, mirrored_index_path(DEPENDENCY));
    let (version, too_young) = (version_of(day), version_of(day + 1));
    // An index file stays fresh for five real minutes, except for a client that already has it.
    // Through nginx, the ETag would always come from another node, which can run another release.
    let alice = company.cluster.nodes[0].client(company.staff.alice.token());
    wait_until("the mirror knows the newest public version", async || {
        let known = alice.get(&index).await.expect_ok("the mirror");
        let headers = [("if-none-match", known.header("etag").expect("an ETag"))];
        alice.try_send(Method::GET, &index, None, &headers).await.expect("an answer");
        known.text().contains(&too_young)
    })
    .await;
    company.cluster.wait_converged().await;

    let cargo = cargo_without_cache(company);
    let library = cargo.library(CRATE, &version, "");
    cargo.ok(&library, &["publish", "--registry", "mine", "--no-verify"]).await;

    let needs = format!("{DEPENDENCY} = '1'\n{CRATE} = {{ version = '1', registry = 'mine' }}");
    let project = cargo.library(&format!("app-{day}"), "1.0.0", &needs);
    let built = cargo.ok(&project, &["build"]).await;
    for name in [DEPENDENCY, CRATE] {
        built.says(&[&format!("Compiling {name} v{version}")]);
    }
    project
}

/// Alice's cargo, which gets public crates from the mirror.
fn cargo_without_cache(company: &Company) -> Cargo {
    let (cluster, token) = (&company.cluster, company.staff.alice.token());
    let cargo = Cargo::new(&cluster.scratch, "alice", &cluster.index(), token);
    let index = format!("sparse+{}/upstream/crates-io/index/", cluster.public_url);
    let source = format!("index = '{index}'\n[source.crates-io]\nreplace-with = 'mirror'");
    for (name, lines) in
        [("config.toml", source), ("credentials.toml", format!("token = '{token}'"))]
    {
        let file = cargo.home().join(name);
        let before = fs::read_to_string(&file).expect("the harness has written it");
        fs::write(file, format!("{before}[registries.mirror]\n{lines}\n")).expect("it is writable");
    }
    cargo.forget();
    cargo
}

/// Repeats yesterday's build and the customer's. No one uses the others again.
pub(super) async fn earlier_builds_work_unless_refused(company: &Company) {
    for (&day, build) in company.builds.range(..company.today) {
        if day == DELIVERY || day + 1 == company.today {
            repeat(company, day, build).await;
        }
    }

    for node in company.at_each_node(&company.staff.alice) {
        for (&day, &reason) in &company.refusals {
            for path in public_paths(day) {
                let refusal = node.get(&path).await;
                refusal.expect_status(403);
                assert!(refusal.text().contains(reason), "{path}: {}", refusal.text());
            }
        }
    }
}

pub(super) async fn the_customers_crates_still_build(company: &Company) {
    let project = &company.builds[&DELIVERY].project;
    cargo_without_cache(company).ok(project, &["build", "--locked"]).await;
}

async fn repeat(company: &Company, day: u8, build: &Build) {
    let (cargo, alice) = (cargo_without_cache(company), &company.staff.alice);
    let (command, mut files) = (["build", "--locked"], build.files.clone());
    if let Some(&reason) = company.refusals.get(&day) {
        cargo.refused(&build.project, &command).await.says(&[reason]);
        files.retain(|(path, _)| !public_paths(day).contains(path));
    } else {
        cargo.ok(&build.project, &command).await;
    }

    // The customer uses only the replica, so retention must learn of these downloads from there.
    let replica = company.cluster.nodes[REPLICA].client(alice.token());
    let client = if day == DELIVERY { &replica } else { alice };
    for (path, content) in files {
        let download = client.get(&path).await.expect_ok(&format!("the build of day {day}"));
        assert!(download.body == content, "{path} has changed since day {day}");
    }
    client.image(IMAGE_NAME).assert_has(&format!("git-{day}"), &build.image).await;
}
