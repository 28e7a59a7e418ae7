//! After the import, the old address leads to this registry. Projects keep their lock files and their configuration.

use std::fs;

use cratekeeper_tests::{Cargo, Client, Cluster, NO_TOKEN, Reply, Setup, Upstream};
use http::header::HOST;
use reqwest::Method;
use serde_json::json;

use super::{add, import};

const GIT_INDEX: &str = "https://git.example.com/index";
const ANVILS: &str = "anvils = { version = \"1\", registry = \"mine\" }";

#[tokio::test(flavor = "multi_thread")]
async fn lock_files_survive_the_switch() {
    let upstream = Upstream::start_like_kellnr().await;
    let (old_index, old_url) = (upstream.index(), upstream.url());
    let downloads = format!("{old_url}/api/v1/crates/dl");
    let config = json!({"dl": downloads, "api": old_url, "auth-required": true});
    upstream.reply("/index/config.json", Reply::json(200, &config));
    // At first, cargo has only the token of the old registry.
    let mut cluster = Setup::nodes(1)
        .set("registry.own_index_aliases", vec![old_index.clone(), GIT_INDEX.to_owned()])
        .public()
        .start()
        .await;
    add(&upstream, "zinc", "1.0.0", &[]);
    add(&upstream, "anvils", "1.0.0", &[("zinc", "normal")]);
    let cargo = Cargo::new(&cluster.scratch, "user", &old_index, "old-token");
    let project = cargo.library("app", "0.1.0", ANVILS);
    cargo.ok(&project, &["build"]).await;
    let lock_file = project.join("Cargo.lock");
    let locked = fs::read_to_string(&lock_file).expect("cargo has written it");
    assert!(locked.contains(&old_index), "{locked}");
    let token = cluster.scratch.path().join("old-token");
    fs::write(&token, "old-token").expect("the test's directory is writable");
    let [lock, token] = [&lock_file, &token].map(|path| path.to_str().expect("it is UTF-8"));
    let arguments = [&old_index, lock, "--from-token-file", token];
    let imported = import(&cluster, &arguments).await;
    imported.says(&["locked   2 packages in 1 lock file can be downloaded here"]);
    assert!(imported.success, "{}", imported.stderr);
    let warned = imported.stderr.contains("own_index_aliases");
    assert!(!warned, "the old address works here: {}", imported.stderr);

    // The name of the old host now leads to the node, which has another name itself.
    drop(upstream);
    let node = &mut cluster.nodes[0];
    node.stop().await;
    let address = old_url.trim_start_matches("http://");
    node.http = address.parse().expect("an address");
    node.set("http.listen", address);
    let public_url = old_url.replace("127.0.0.1", "localhost");
    node.set("http.public_url", public_url.clone());
    node.start_and_wait().await;

    // cargo knows the index and its old configuration, but has deleted the tarballs. It still sends the old token.
    for kept in ["cache", "src"] {
        let kept = cargo.home().join("registry").join(kept);
        fs::remove_dir_all(kept).expect("cargo has created it");
    }
    cargo.ok(&project, &["build", "--locked"]).await;
    let locked_from_git = locked.replace(&old_index, &format!("registry+{GIT_INDEX}"));
    a_git_index_can_be_replaced(&cluster, &public_url, &locked_from_git).await;

    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.unset("registry.read_access");
    node.start_and_wait().await;
    cargo.keep_token(&cluster.admin_token);
    cargo.forget();
    cargo.ok(&project, &["build", "--locked"]).await;
    let after = fs::read_to_string(&lock_file).expect("it is still there");
    assert_eq!(after, locked);

    let library = cargo.library("bellows", "1.0.0", ANVILS);
    cargo.ok(&library, &["publish", "--registry", "mine"]).await;
    let line = &cluster.admin().index_lines("bellows").await[0];
    assert!(line["deps"][0]["registry"].is_null(), "{line}");
}

/// The URL of a Git index cannot lead here, so cargo's configuration replaces it. Lock files and manifests stay unchanged.
async fn a_git_index_can_be_replaced(cluster: &Cluster, public_url: &str, locked: &str) {
    let cargo = Cargo::new(&cluster.scratch, "git-user", GIT_INDEX, NO_TOKEN);
    let replacement = format!(
        "[source.old]\nregistry = \"{GIT_INDEX}\"\nreplace-with = \"crates\"\n\
         [registries.crates]\nindex = \"sparse+{public_url}/index/\"\n"
    );
    let config = cargo.home().join("config.toml");
    let earlier = fs::read_to_string(&config).expect("cargo is configured");
    fs::write(&config, earlier + &replacement).expect("it is writable");
    let project = cargo.library("app", "0.1.0", ANVILS);
    let lock_file = project.join("Cargo.lock");
    fs::write(&lock_file, locked).expect("the test's directory is writable");
    cargo.ok(&project, &["build", "--locked"]).await;

    let library = cargo.library("rivets", "1.0.0", ANVILS);
    let manifest = library.join("Cargo.toml");
    let text = fs::read_to_string(&manifest).expect("it was just written");
    let text = text.replace("publish = [\"mine\"]", "publish = [\"mine\", \"crates\"]");
    fs::write(&manifest, text).expect("the test's directory is writable");
    let token = format!("[registries.crates]\ntoken = \"{}\"\n", cluster.admin_token);
    fs::write(cargo.home().join("credentials.toml"), token).expect("it is writable");
    let publish = ["publish", "--registry", "crates", "--no-verify"];
    cargo.ok(&library, &publish).await;
    let line = &cluster.admin().index_lines("rivets").await[0];
    assert!(line["deps"][0]["registry"].is_null(), "{line}");
}

/// The alias is that of Kellnr, whose index has the paths of the API.
pub(crate) async fn an_alias_answers_only_at_its_own_host(cluster: &Cluster) {
    let path = "/api/v1/crates/an/vi/anvils";
    let client: Client = cluster.admin();
    client.publish(&cratekeeper_tests::Package::new("anvils", "1.0.0")).await.expect_ok("anvils");
    let ask = async |host: &str| {
        let headers = [(HOST.as_str(), host)];
        let answer = client.try_send(Method::GET, path, None, &headers).await;
        answer.expect("an answer").status
    };
    assert_eq!(ask("old.example.com").await, 200);
    assert_eq!(ask("OLD.example.com:443").await, 200);
    for host in ["other.example.com", "old.example.com:8000"] {
        assert_eq!(ask(host).await, 404, "another host has the alias, too: {host}");
    }
}

pub(crate) fn with_alias(setup: Setup) -> Setup {
    let alias = "sparse+https://old.example.com/api/v1/crates/".to_owned();
    setup.set("registry.own_index_aliases", vec![alias])
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alias_needs_the_old_host_on_one_node() {
    let cluster = with_alias(Setup::nodes(1)).start().await;
    an_alias_answers_only_at_its_own_host(&cluster).await;
}
