//! A token goes only to the registry that has issued it.

use cratekeeper_tests::{NpmUpstream, Package, PypiUpstream, Reply, ScriptedServer, Wheel};
use serde_json::json;

use super::{ENV, SETUP, UNDO, cargo_registry, closed, connect, user_of, write_crate};

const KIT: &str = "kit = { version = '1', registry = 'crates' }";

/// Starts a server that asks every client for its token.
async fn stranger() -> ScriptedServer {
    ScriptedServer::start(|_| Some(Reply::json(401, &json!({})))).await
}

fn received(server: &ScriptedServer) -> Vec<String> {
    let requests = server.tokens_for("/");
    assert!(!requests.is_empty());
    let mut tokens = Vec::from_iter(requests.into_iter().flatten());
    tokens.dedup();
    tokens
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_tells_two_registries_with_one_name_apart() {
    let (cluster, other) = tokio::join!(closed().start(), stranger());
    cluster.admin().publish(&Package::new("kit", "1.0.0")).await.expect_ok("a crate");
    let Some(connected) = connect(&cluster, &["cargo"]).await else { return };
    let network = connected.with(&other.url());
    let user = user_of(&network, "a name with spaces", &cluster);
    for (project, url) in [("ours", cluster.public_url.clone()), ("theirs", other.url())] {
        write_crate(&user, project, KIT);
        user.write(&format!("{project}/.cargo/config.toml"), cargo_registry("crates", &url));
    }

    user.ok(&format!("cd ours; {ENV}; cargo fetch")).await;
    let conflict = "it has another URL in ~/theirs/.cargo/config.toml";
    user.refused(&format!("cd theirs; {ENV}; cargo fetch"), &[conflict, "no token found"]).await;

    user.write(".cargo/config.toml", cargo_registry("crates", &other.url()));
    user.write(".cargo/credentials.toml", "[registries.crates]\ntoken = 'first'\n");
    user.refused(&format!("CARGO_REGISTRIES_CRATES_TOKEN=first {SETUP} cargo"), &["Unset it"])
        .await;
    user.ok(&format!(r#"mkdir bin; ln -s "$PROGRAM" bin; PATH="$HOME/bin:$PATH" {SETUP} cargo"#))
        .await;
    user.refused("cd theirs; cargo fetch", &["no token found"]).await;
    assert_eq!(received(&other), [""; 0]);

    let login = "cargo login --registry crates";
    user.refused(&format!("cd theirs; echo second | {login}; cargo fetch"), &["401"]).await;
    user.ok("cd ours; export CARGO_REGISTRIES_CRATES_TOKEN=first; cargo update; env -u CRATEKEEPER_TOKEN $PROGRAM account list").await;
    user.refused("cd ours; cargo logout --registry crates; cargo update", &["no token found"])
        .await;
    user.ok(&format!("cd ours; echo $CRATEKEEPER_TOKEN | {login}; cargo update")).await;

    let renew = "cd theirs; echo $CRATEKEEPER_TOKEN | $PROGRAM login; cargo fetch";
    user.refused(renew, &["cargo now uses it", "401"]).await;

    user.refused(&format!("{UNDO}; cd theirs; cargo fetch"), &["401"]).await;
    assert_eq!(received(&other), ["second", "first"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn python_and_yarn_send_no_token_to_another_server() {
    let (python, npm, other) =
        tokio::join!(PypiUpstream::like_public(), NpmUpstream::like_public(), stranger());
    python.add(&Wheel::new("pad", "1.0"));
    let cluster = closed()
        .set("packages.formats", vec!["npm", "pypi"])
        .set("upstream.pypi", python.settings())
        .set("upstream.npm", npm.settings())
        .start()
        .await;
    let programs = ["pip", "uv", "yarn4"];
    let Some(connected) = connect(&cluster, &programs).await else { return };
    let network = connected.with(&other.url());
    let url = other.url();

    for (name, connect) in [("job", ENV), ("laptop", &format!("{SETUP} pip,uv"))] {
        let user = user_of(&network, name, &cluster);
        user.write(
            "pyproject.toml",
            "project = { name = 'app', version = '1', dependencies = ['pad'] }",
        );
        user.ok(&format!(
            "{connect}; uv lock; if grep -F $CRATEKEEPER_TOKEN uv.lock; then false; fi
            uv pip install --target lib --default-index {url}/uv/ pad || true
            pip download --disable-pip-version-check --no-input --extra-index-url {url}/pip/ pad"
        ))
        .await;
    }
    assert_eq!(received(&other), [""; 0]);

    let user = user_of(&network, "yarn", &cluster);
    user.write(".yarnrc.yml", format!("npmRegistryServer: {url}\nnpmAuthToken: theirs\n"));
    let login = "echo $CRATEKEEPER_TOKEN | $PROGRAM login; unset CRATEKEEPER_TOKEN";
    let shown = user.ok(&format!("{login}; {ENV}; yarn4 config get npmRegistryServer")).await;
    shown.says(&["Yarn is not connected", &url]);
}
