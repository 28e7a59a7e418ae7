//! Public gems: `gem` and Bundler get them from the registry that has the company's own, whatever the public source does. The tests run that one, too.

mod installs;
pub(crate) mod lists;
pub(crate) mod names;
mod refusals;

use cratekeeper_tests::{Answer, Client, ClientNetwork, Cluster, Gem, GemUpstream, PackageUser};
use reqwest::Method;

/// Machines with Ruby, which reach the registry and the public source.
struct Office {
    network: ClientNetwork,
    url: String,
    public_url: String,
}

impl Office {
    /// Returns `None` if Ruby is not installed.
    async fn open(cluster: &Cluster, upstream: &GemUpstream) -> Option<Office> {
        let programs = ["gem", "bundle", "make"];
        let network = ClientNetwork::new(&cluster.scratch, &programs).await?;
        Some(Office {
            network: network.with(&cluster.public_url).with(&upstream.url()),
            url: cluster.url_with_token() + "/gems",
            public_url: upstream.url(),
        })
    }

    /// Returns a user with this `Gemfile`. `$URL` is the registry's source, and `$PUBLIC` the public one.
    fn user(&self, name: &str, gemfile: &str) -> PackageUser {
        let user = self.network.user(name);
        let gems = user.home().join("gems").display().to_string();
        user.write("Gemfile", gemfile);
        user.with("GEM_HOME", &gems)
            .with("BUNDLE_PATH", &gems)
            .with("URL", &self.url)
            .with("PUBLIC", &self.public_url)
    }
}

/// Returns the names of the installed gems with their versions, in order.
async fn installed(user: &PackageUser) -> Vec<String> {
    let command = "find gems -name '*.gemspec' -exec basename {} .gemspec ';' | LC_ALL=C sort";
    let found = user.ok(command).await.stdout;
    found.lines().map(str::to_owned).collect()
}

async fn publish(client: &Client, gem: &Gem) {
    let pushing = client.send(Method::POST, "/gems/api/v1/gems", Some(gem.bytes().into()));
    pushing.await.expect_ok(&gem.name);
}

async fn download(client: &Client, gem: &Gem) -> Answer {
    client.get(&format!("/gems{}", gem.path())).await
}

/// Returns the versions in the `info` of a gem.
async fn versions(client: &Client, name: &str) -> Vec<String> {
    let info = client.get(&format!("/gems/info/{name}")).await;
    let text = info.expect_ok(name).text();
    let lines = text.lines().filter_map(|line| line.split_once(' '));
    lines.map(|(version, _)| version.to_owned()).collect()
}
