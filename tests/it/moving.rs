//! A company leaves a real registry of another maker. After the switch of the host name, its projects install without a change.

mod company;
mod content;
mod projects;

use std::fs;

use cratekeeper_tests::{NpmPackage, NpmUpstream, OldProduct, Outcome, Setup, mirroring_npm};

use self::company::{Company, Plan};
use self::projects::Paths;

/// Maven 4 is installed together with the plugins of both versions.
const FOR_MAVEN: [&str; 2] = ["mvn4", "javac"];

fn serving(formats: &[&str]) -> Setup {
    Setup::nodes(1).set("packages.formats", formats.to_vec())
}

fn assert_change_is_found(check: &Outcome, file: &str) {
    assert!(!check.success, "{}", check.stdout);
    check.says(&["changed", file]);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_lock_files_install_after_the_switch_from_verdaccio() {
    let plan = Plan {
        product: OldProduct::Verdaccio,
        source: "npm+OLD/",
        paths: Paths { npm: "/", ..Paths::default() },
        projects: projects::javascript(&["@acme/ui", "AcmeStream", "docs", "is-odd", "ms"]),
        programs: &[],
    };
    let public = NpmUpstream::start().await;
    let Some(mut company) = Company::start(plan, mirroring_npm(1, &public)).await else {
        return;
    };
    // Verdaccio has the same bytes as the upstream, so the mirror serves this one.
    let copy = NpmPackage::new("is-odd", "3.0.1");
    public.add(&copy);
    let mut packages = content::npm_packages();
    // `/docs` is also a path of this registry.
    let odd = ["AcmeStream", "docs"].map(|name| NpmPackage::new(name, "0.3.0"));
    packages.extend(odd.into_iter().chain([copy]).map(|it| (it, "latest")));
    let alice = company.user("alice");
    content::publish_npm(&alice, &packages).await;
    content::publish_ms(&alice).await;
    alice.ok("npm deprecate acme-log@1.0.0 'leaks sockets'").await;
    company.create_projects().await;

    let claimed = company.claim_names().await;
    assert_eq!(claimed, ["npm:AcmeStream", "npm:acme-log", "npm:docs", "npm:ms"]);
    company.move_in().await;
    company.switch();
    company.install_projects().await;
    assert!(public.has_seen("is-odd-3.0.1.tgz"));
    let views = "npm view acme-log@1.0.0 deprecated; npm view @acme/ui dist-tags.next";
    let viewed = company.user("bob").ok(views).await;
    assert_eq!(viewed.stdout, "leaks sockets\n2.0.0-beta.1\n");
    alice.write("new.tgz", NpmPackage::new("acme-log", "1.2.0").tarball());
    alice.refused("npm publish new.tgz", &["E401"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_lock_files_install_after_the_switch_from_devpi() {
    let plan = Plan {
        product: OldProduct::Devpi,
        source: "devpi+OLD/alice/prod",
        paths: Paths { simple: "/alice/prod/+simple/", ..Paths::default() },
        projects: projects::python(),
        programs: &["twine", "curl"],
    };
    let Some(mut company) = Company::start(plan, serving(&["pypi"])).await else {
        return;
    };
    let alice = company.user("alice");
    let [tools, own @ ..] = content::python_packages();
    // Lock files name the base, and not the index of the project.
    content::publish_python(&alice, "/alice/base/", &[tools]).await;
    content::publish_python(&alice, "/alice/prod/", &own).await;
    let legacy = content::publish_old_python_files(&alice, "/alice/prod/").await;
    company.create_projects().await;

    company.claim_names().await;
    company.move_in().await;
    let changed = content::kit_wheel().source("VERSION = 'changed'");
    let file = changed.file_name();
    content::publish_python(&alice, "/alice/prod/", &[changed]).await;
    assert_change_is_found(&company.check().await, &file);
    company.switch();
    company.install_projects().await;
    let list = alice.ok("curl --fail -sS ${SIMPLE}acme-legacy/").await;
    list.says(&[&legacy]);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_lock_files_install_after_the_switch_from_nginx() {
    let plan = Plan {
        product: OldProduct::Nginx,
        source: "maven+OLD/maven/",
        paths: Paths { maven: "/maven/", ..Paths::default() },
        projects: vec![projects::maven()],
        programs: &FOR_MAVEN,
    };
    let Some(mut company) = Company::start(plan, serving(&["maven"])).await else {
        return;
    };
    let (alice, folder) = (company.user("alice"), company.old.directory().join("files/maven"));
    content::deploy_maven(&alice).await;
    content::copy_commons_codec(&alice, &folder).await;
    company.create_projects().await;

    assert_eq!(company.claim_names().await, ["maven:commons-codec"]);
    company.move_in().await;
    // Its size and its checksum files stay the same.
    let jar = folder.join("com/acme/kit/1.0.0/kit-1.0.0.jar");
    let mut bytes = fs::read(&jar).expect("Maven has deployed it");
    bytes[100] ^= 1;
    fs::write(&jar, bytes).expect("the test's directory is writable");
    assert_change_is_found(&company.check().await, "kit-1.0.0.jar");
    company.switch();
    company.install_projects().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_lock_files_install_after_the_switch_from_gitea() {
    let mut all = projects::javascript(&["@acme/ui"]);
    all.extend(projects::python());
    all.extend([projects::maven(), projects::ruby(), projects::go()]);
    let plan = Plan {
        product: OldProduct::Gitea,
        source: "gitea+OLD/",
        paths: Paths {
            npm: "/api/packages/acme/npm/",
            simple: "/api/packages/acme/pypi/simple/",
            maven: "/api/packages/acme/maven",
            gems: "/api/packages/acme/rubygems",
            // `go` sends no password without TLS.
            go: "/api/packages/alice/go",
        },
        projects: all,
        programs: &["twine", "gem", "curl", FOR_MAVEN[0], FOR_MAVEN[1]],
    };
    let setup = serving(&["npm", "pypi", "maven", "gem", "go"]);
    let Some(mut company) = Company::start(plan, setup).await else {
        return;
    };
    let alice = company.user("alice");
    content::publish_npm(&alice, &content::npm_packages()).await;
    content::age_versions(&alice, company.old.directory()).await;
    content::publish_python(&alice, "/api/packages/acme/pypi", &content::python_packages()).await;
    content::deploy_maven(&alice).await;
    content::push_gems(&alice).await;
    content::upload_go_modules(&alice).await;
    company.create_projects().await;

    assert_eq!(company.claim_names().await, ["npm:acme-log"]);
    company.move_in().await;
    company.switch();
    company.install_projects().await;
}
