//! Python packages: real clients through several nodes, a public index for all other names, and versions that are yanked.

mod real_clients;
mod uploads;

use cratekeeper_tests::{Client, ClientNetwork, Cluster, PackageUser, pages};

pub(crate) use real_clients::{a_node_without_a_majority_does_not_redirect, with_public_index};
pub(crate) use uploads::wheels_keep_their_name_and_content;

/// Adds a user of pip and others. In commands, `$URL` is that of the registry, and `$INDEX` that of the index with a token.
fn python_user(
    network: &ClientNetwork,
    who: &str,
    cluster: &Cluster,
    client: &Client,
) -> PackageUser {
    let (url, token) = (&cluster.public_url, client.token());
    let host = url.trim_start_matches("http://");
    let index = format!("http://{who}:{token}@{host}/pypi/simple/");
    let user = network.user(who);
    user.with("URL", url)
        .with("CRATEKEEPER_SERVER", url)
        .with("TOKEN", token)
        .with("INDEX", &index)
        // The configuration of this machine names another index.
        .with("PIP_CONFIG_FILE", "/dev/null")
        .with("PIP_DISABLE_PIP_VERSION_CHECK", "1")
        .with("UV_NO_CONFIG", "1")
        .with("UV_DEFAULT_INDEX", &index)
}

/// Returns the commands on the page about Python packages that need real clients, as someone runs them from the first to the last.
fn commands_on_page() -> String {
    let blocks = blocks_on_page("the tests of real clients run this");
    assert_eq!(blocks.len(), 3, "publish, use with uv, use with pip");
    blocks.join("\n")
}

/// Returns the command on the same page with which uv prints the URL of the public index.
fn public_index_on_page() -> String {
    let blocks = blocks_on_page("the tests of real clients run what is in the brackets");
    let [start] = blocks.as_slice() else {
        panic!("the registry is started once: {blocks:?}");
    };
    let command = start.split_once("\"$(").and_then(|(_, rest)| rest.split_once(")\""));
    command.expect("brackets").0.to_owned()
}

/// Returns the commands on the same page that store a token for a registry at `localhost`.
fn login_on_page() -> String {
    let blocks = blocks_on_page("the tests of real clients run this with a closed registry");
    assert_eq!(blocks.len(), 1, "the token is stored once");
    blocks.concat().replace("crates.example.com", "localhost")
}

/// Returns the blocks of the page that have this reason why its own test does not run them.
fn blocks_on_page(reason: &str) -> Vec<String> {
    let pages = pages();
    let page = pages.iter().find(|page| page.path == "docs/formats/python.md");
    let blocks = page.expect("there is a page").blocks.iter();
    let blocks = blocks.filter(|block| block.not_run.as_deref() == Some(reason));
    blocks.map(|block| block.commands.clone()).collect()
}
