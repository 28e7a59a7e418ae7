//! Jobs use real clients, and keep their caches. None of them reports what it has built.

use std::fs;
use std::time::Duration;

use cratekeeper_tests::{
    Cargo, ClientNetwork, MavenRepository, NpmPackage, Package, PackageUser, Upstream, ago,
    installed_plugins, npm_tarball_path,
};
use serde_json::{Value, json};

use super::calendar::{Calendar, wait_for_record};
use super::{Company, Services, listed, recall};
use crate::public::clients::{Office, copy_app, write_app};

const API: &str = "gitlab:shop/api";
const TOOL: &str = "github:shop/tool";
const BUILDAH: &str = "buildah --root $HOME/images --runroot $HOME/run --storage-driver vfs";

/// Gives the next job of a project the home of the last one, and a new token.
pub(super) fn npm_job(
    company: &Company,
    office: &Office,
    home: &str,
    project: &str,
) -> PackageUser {
    let token = company.job(project).token().to_owned();
    let host = company.cluster.public_url.trim_start_matches("http://");
    let job = office.user(home, &token);
    job.with("TOKEN", &token).with("HOST", host)
}

/// Copies the folder `app` onto a base, and pushes the result. The base is `scratch`, or one of our images.
pub(super) async fn build_image(job: &PackageUser, base: &str, image: &str) {
    let from = match base {
        "scratch" => base.to_owned(),
        _ => format!("$HOST/{base}"),
    };
    let login = "--tls-verify=false --creds job:$TOKEN";
    job.ok(&format!(
        "echo {image} > app/release
        container=$({BUILDAH} from --quiet {login} {from})
        {BUILDAH} copy $container app /app
        {BUILDAH} commit --quiet --rm $container $HOST/{image}
        {BUILDAH} push --quiet {login} $HOST/{image}"
    ))
    .await;
}

async fn release_app(company: &Company, office: &Office, project: &str, version: &str) {
    let (_, name) = project.split_once(':').expect("a project has an issuer");
    let job = npm_job(company, office, name, project);
    job.ok("cd app && npm install --prefer-offline").await;
    build_image(&job, "scratch", &format!("{name}:{version}")).await;
}

async fn release_crate(company: &Company, version: &str) {
    let (cluster, job) = (&company.cluster, company.job(TOOL));
    let cargo = Cargo::new(&cluster.scratch, "tool", &cluster.index(), job.token());
    let mirror = format!("sparse+{}/upstream/crates-io/index/", cluster.public_url);
    for (file, more) in [
        (
            "config.toml",
            format!(
                "[source.crates-io]\nreplace-with = 'mirror'\n[registries.mirror]\nindex = '{mirror}'\n"
            ),
        ),
        ("credentials.toml", format!("[registries.mirror]\ntoken = '{}'\n", job.token())),
    ] {
        let path = cargo.home().join(file);
        let text = fs::read_to_string(&path).expect("cargo has this file");
        fs::write(path, format!("{text}\n{more}")).expect("it is writable");
    }
    let project = cargo.library("tool", version, "harmful = '1'");
    cargo.ok(&project, &["fetch"]).await;
    let publish = ["publish", "--no-verify", "--registry", "mine"];
    cargo.ok(&project, &publish).await;
}

/// Returns the days on which the only project in an answer has downloaded the version.
fn days_of(answer: &Value) -> [&Value; 2] {
    ["first_day", "last_day"].map(|field| &answer["users"][0][field])
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recall_finds_releases_of_jobs_with_warm_caches() {
    let (services, crates) = (Services::start().await, Upstream::start().await);
    crates.add(&Package::new("harmful", "1.0.0"));
    let setup = services.setup(3).balanced().quick_elections();
    let mirroring = setup.set("upstream.crates-io", crates.settings());
    let (mut company, calendar) = Calendar::start(mirroring, services).await;
    let Some(office) = Office::open_with(&company.cluster, &["npm", "buildah"]).await else {
        return;
    };
    let debug = company.public("debug", "4.4.2");
    company.public("ms", "2.1.3");
    let web = "gitlab:shop/web";
    for (project, home, name) in [(API, "shop/api", "debug"), (web, "shop/web", "ms")] {
        let job = npm_job(&company, &office, home, project);
        write_app(&job, &json!({name: "*"}));
        release_app(&company, &office, project, "1.0").await;
    }
    release_crate(&company, "1.0.0").await;

    calendar.go_to(&company, 1).await;
    wait_for_record(&company, API, "npm/debug@4.4.2").await;
    wait_for_record(&company, TOOL, "crates-io/harmful@1.0.0").await;
    wait_for_record(&company, web, "npm/ms@2.1.3").await;
    let leader = company.cluster.leader().await;
    company.cluster.nodes[leader].kill();
    company.cluster.leader().await;
    for project in [API, web] {
        release_app(&company, &office, project, "1.1").await;
    }
    release_crate(&company, "1.1.0").await;

    let running = company.cluster.admins();
    let late = running[0].with_token(company.job("github:shop/late").token());
    late.get(&npm_tarball_path(&debug)).await.expect_ok("a file");
    let images = recall(&running[1], "npm/debug@4.4.2").await;
    assert_eq!(images["projects"], json!(["github:shop/late", API]));
    assert_eq!(images["people"], json!([]), "all jobs have one account");
    let expected = ["image:shop/api 1.0 same_day", "image:shop/api 1.1 earlier"];
    assert_eq!(listed(&images, "releases"), expected, "{images}");

    let libraries = recall(&running[0], "crates-io/harmful@1.0.0").await;
    let expected_libraries = ["tool 1.0.0 same_day", "tool 1.1.0 earlier"];
    assert_eq!(listed(&libraries, "releases"), expected_libraries);
    assert_eq!(libraries["projects"], json!([TOOL]));
    let first = json!(calendar.date(0));
    assert_eq!(days_of(&libraries), [&first, &first], "the cache was warm");
    assert_eq!(libraries["releases"][0]["library"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_audit_shows_what_a_cache_hides() {
    let services = Services::start().await;
    let setup = services.setup(3).balanced();
    let (company, _calendar) = Calendar::start(setup, services).await;
    let Some(office) = Office::open_with(&company.cluster, &["npm"]).await else {
        return;
    };
    company.public("debug", "4.4.2");
    let author = npm_job(&company, &office, "author", API);
    write_app(&author, &json!({"debug": "4.4.2"}));
    author.ok("cd app && npm install --package-lock-only").await;
    copy_app(&author, &npm_job(&company, &office, "runner", API)).await;
    for (project, name) in [(API, "@acme/api"), ("github:shop/web", "@acme/web")] {
        let job = npm_job(&company, &office, "runner", project);
        let commands = format!("cd app; npm ci --audit; npm pkg set name={name}; npm publish");
        job.ok(&commands).await;
    }

    let admin = company.cluster.admin();
    let answer = recall(&admin, "npm/debug@4.4.2").await;
    let both = ["npm:@acme/api 1.0.0 same_day", "npm:@acme/web 1.0.0 same_day"];
    assert_eq!(listed(&answer, "releases"), both, "{answer}");
    let users = answer["users"].as_array().expect("a list");
    let audited = users.iter().filter(|user| user["downloaded"] == false);
    let names: Vec<&Value> = audited.map(|user| &user["name"]).collect();
    assert_eq!(names, ["github:shop/web"]);

    let week = "rule = [{ name = 'a week old', hide = { younger_than = '1w' } }]";
    company.cluster.apply_policy(week, &[]).await;
    let young = NpmPackage::new("debug", "4.4.3");
    let an_hour_ago = ago(Duration::from_secs(3600));
    company.services.npm.add_published(&young, &an_hour_ago);
    let (job, claimed) = (company.job(API), json!({"debug": ["4.4.3"]}));
    let audit = "/npm/-/npm/v1/security/advisories/bulk";
    job.post(audit, &claimed).await.expect_ok("an audit");
    assert_eq!(recall(&admin, "npm/debug@4.4.3").await["projects"][0], API);
    job.get(&npm_tarball_path(&young)).await.expect_status(403);
}

/// Deploys an artifact of `com.acme`, which can need `kit`.
async fn deploy(company: &Company, network: &ClientNetwork, name: &str, version: &str) {
    let (url, job) = (&company.cluster.public_url, network.user(name));
    let token = company.job(&format!("gitlab:shop/{name}")).token().to_owned();
    job.write(".m2/settings.xml", format!(
        "<settings><servers><server><id>acme</id><username>job</username><password>{token}</password></server></servers>
        <mirrors><mirror><id>acme</id><mirrorOf>*</mirrorOf><url>{url}/maven/</url></mirror></mirrors></settings>"
    ));
    let kit = "<dependency><groupId>com.acme</groupId><artifactId>kit</artifactId><version>1.0.0</version></dependency>";
    let needs = if name == "kit" { "" } else { kit };
    let pom = include_str!("../packages/maven/pom.xml")
        .replace(">kit<", &format!(">{name}<"))
        .replace(">1.0.0<", &format!(">{version}<"))
        .replace("<dependencies>", &format!("<dependencies>{needs}"));
    job.write("pom.xml", pom);
    job.write("src/main/java/Main.java", "class Main {}");
    job.ok(&format!(
        "MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn --batch-mode --quiet -Duser.home=$HOME -s .m2/settings.xml -Dmaven.repo.local=$HOME/cache deploy -DaltDeploymentRepository=acme::default::{url}/maven/"
    ))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn maven_releases_of_jobs_with_warm_caches_are_found() {
    let services = Services::start().await;
    let plugins = MavenRepository::start(&[installed_plugins()]).await;
    let setup = services.setup(3).balanced();
    let with_plugins = setup.set("packages.maven_fallback", plugins.url());
    let (mut company, calendar) = Calendar::start(with_plugins, services).await;
    let cluster = &company.cluster;
    let programs = ["mvn", "mvn4"];
    let Some(closed) = ClientNetwork::new(&cluster.scratch, &programs).await else {
        return;
    };
    let network = closed.with(&cluster.public_url).with(&plugins.url());
    deploy(&company, &network, "kit", "1.0.0").await;
    deploy(&company, &network, "billing", "1.0.0").await;
    calendar.go_to(&company, 1).await;
    company.cluster.nodes[0].stop().await;
    company.cluster.leader().await;
    deploy(&company, &network, "billing", "1.1.0").await;

    let answer = recall(&company.cluster.admin(), "maven:com.acme:kit@1.0.0").await;
    let expected = [
        "maven:com.acme:billing 1.0.0 same_day",
        "maven:com.acme:billing 1.1.0 earlier",
        "maven:com.acme:kit 1.0.0 recalled",
    ];
    assert_eq!(listed(&answer, "releases"), expected, "{answer}");
}
