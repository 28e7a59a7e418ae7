//! `eval "$(cratekeeper env)"` connects a job with its identity token, or stops it.

use std::fs;

use cratekeeper_tests::{
    ClientNetwork, Package, PackageUser, Reply, ScriptedServer, Upstream, cratekeeper,
};
use serde_json::json;

use crate::public::clients::{installed, write_app};
use crate::recall::{Company, Services, recall_with_all_nodes};

const ONE_LINE: &str = r#"eval "$($CRATEKEEPER env)""#;
const NPM_INSTALL: &str = "cd app && npm install --no-audit";

/// Returns a job that knows only the program and the registry.
fn job(network: &ClientNetwork, name: &str, url: &str) -> PackageUser {
    let user = network.user(name);
    let temporary = user.home().with_extension("tmp");
    fs::create_dir(&temporary).expect("the test's directory is writable");
    user.with("CRATEKEEPER", &cratekeeper().display().to_string())
        .with("CRATEKEEPER_SERVER", url)
        .with("TMPDIR", &temporary.display().to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_needs_one_line() {
    let (services, crates) = (Services::start().await, Upstream::start().await);
    crates.add(&Package::new("harmful", "1.0.0"));
    let setup = services.setup(1);
    let cluster = setup.set("upstream.crates-io", crates.settings());
    let mut company = Company::with(cluster.start().await, services).await;
    let (cluster, url) = (&company.cluster, &company.cluster.public_url);
    let Some(empty) = ClientNetwork::new(&cluster.scratch, &["npm", "cargo"]).await else {
        return;
    };
    let network = empty.with(url);
    company.public("debug", "4.4.2");

    build_on_gitlab(&company, &network).await;
    let network = build_on_github(&company, network).await;
    for (version, projects) in [
        ("crates-io/harmful@1.0.0", json!(["gitlab:shop/api"])),
        ("npm/debug@4.4.2", json!(["github:shop/web"])),
    ] {
        let answer = recall_with_all_nodes(&cluster.admin(), version).await;
        assert_eq!(answer["projects"], projects, "{answer}");
    }

    let job = job(&network, "failing", url);
    let _network = mistakes_stop_the_job(&job, network).await;
    company.cluster.nodes[0].kill();
    assert_stops(&job, "env", "cannot reach the registry").await;
}

/// Asserts that a script ends at the one line, with and without `set -e`, and leaves no file.
async fn assert_stops(job: &PackageUser, arguments: &str, reason: &str) {
    for option in ["-e", "+e"] {
        let script = format!(r#"set {option}; eval "$($CRATEKEEPER {arguments})"; touch built"#);
        job.refused(&script, &[reason]).await;
    }
    job.ok(r#"test -z "$(ls -A; ls -A "$TMPDIR")""#).await;
}

/// The user's settings and caches apply, and stay as they are.
async fn build_on_gitlab(company: &Company, network: &ClientNetwork) {
    let token = company.job("gitlab:shop/api").token().to_owned();
    let home = std::env::var("HOME").unwrap_or_default();
    let rustup = std::env::var("RUSTUP_HOME").unwrap_or(format!("{home}/.rustup"));
    let cargo_home = network.user("gitlab").home().join("cargo");
    let job = job(network, "gitlab", &company.cluster.public_url)
        .with("CRATEKEEPER_TOKEN", &token)
        .with("RUSTUP_HOME", &rustup)
        .with("CARGO_HOME", &cargo_home.display().to_string());

    let settings = "# Mine.\n[alias]\nget = 'fetch'\n";
    let config = job.write("cargo/config.toml", settings);
    job.write("cargo/registry/CACHEDIR.TAG", "");
    job.write("app/src/lib.rs", "");
    let manifest = "[package]\nname = 'app'\n[dependencies]\nharmful = '1'\n[workspace]\n";
    job.write("app/Cargo.toml", manifest);

    let files = "find . -type f ! -path './cargo/cratekeeper/*' | sort";
    job.ok(&format!(
        r#"before="$({files})"; {ONE_LINE}; test "$before" = "$({files})"
        cd app && cargo get && ls ../cargo/registry/cache/*/harmful-1.0.0.crate"#
    ))
    .await;
    assert_eq!(fs::read_to_string(config).expect("it exists"), settings);
}

/// A later step gets the variables, which win over the registry that the project names.
async fn build_on_github(company: &Company, network: ClientNetwork) -> ClientNetwork {
    let url = &company.cluster.public_url;
    let answer = json!({"value": company.job("github:shop/web").token()});
    let github = ScriptedServer::start(move |_| Some(Reply::json(200, &answer))).await;
    let network = network.with(&github.url());
    let service = format!("{}/token?api-version=2.0", github.url());
    let job = job(&network, "github", url)
        .with("ACTIONS_ID_TOKEN_REQUEST_URL", &service)
        .with("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "of-runner")
        .with("GITHUB_ENV", "variables");
    let file = job.write("variables", "EARLIER=1\n");

    let printed = job.ok("$CRATEKEEPER env --shell github").await.stdout;
    let audience = url.replace(':', "%3A").replace('/', "%2F");
    let asked = github.tokens_for(&format!("?api-version=2.0&audience={audience}"));
    assert_eq!(asked, [Some("Bearer of-runner".to_owned())]);
    let masked = printed.strip_prefix("::add-mask::").expect("a mask");
    assert!(masked.starts_with("ck_job_"), "it is exchanged: {masked}");

    let variables = fs::read_to_string(file).expect("it exists");
    assert!(variables.starts_with("EARLIER=1\n"), "{variables}");
    assert!(variables.contains(&format!("\nCRATEKEEPER_TOKEN={masked}")));
    let pairs = variables.lines().filter_map(|line| line.split_once('='));
    let step = pairs.fold(job, |step, (name, value)| step.with(name, value));
    write_app(&step, &json!({"debug": "*"}));
    step.write("app/.npmrc", format!("registry={}/\n", github.url()));
    step.ok(NPM_INSTALL).await;
    assert_eq!(installed(&step, "debug"), "4.4.2");
    network
}

async fn mistakes_stop_the_job(job: &PackageUser, network: ClientNetwork) -> ClientNetwork {
    let code = "';touch broken;'$(touch broken)";
    let names = json!({"registry": code, "needs_token": false, "formats": ["crate"], "public_formats": [], "upstreams": [], "namespaces": [], "is_admin": false});
    let hostile = ScriptedServer::start(move |_| Some(Reply::json(200, &names))).await;
    let network = network.with(&hostile.url());
    let elsewhere = format!("env --server {}", hostile.url());

    for (arguments, reason) in [
        ("env", "token"),
        (elsewhere.as_str(), "invalid registry name"),
        ("env --shell fish", "invalid value"),
        ("--wrong env", "unexpected argument"),
    ] {
        assert_stops(job, arguments, reason).await;
    }

    // A person keeps their shell.
    let typed = format!("sh +m -ic '{ONE_LINE}; echo status $?'");
    job.ok(&typed).await.says(&["status 1"]);
    network
}
