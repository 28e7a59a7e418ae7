//! Gems with a file for each platform.

use cratekeeper_tests::Gem;

use super::{Old, Registry};

fn old(version: &str, gem: &Gem) -> Old {
    let name = format!("{}-{version}.gem", gem.name);
    // Gitea writes them like this.
    Old::new(&format!("gem:{}", gem.name), version).file(&name.to_lowercase(), gem.bytes())
}

#[tokio::test(flavor = "multi_thread")]
async fn bundler_chooses_among_the_platforms_of_an_imported_gem() {
    let registry = Registry::start().await;
    let native = format!("1.0.0-{}-linux", std::env::consts::ARCH);
    for version in ["1.0.0-java", &native, "1.0.0"] {
        let gem = Gem::new("AcmeKit", version).needs("acme_dep", ">= 1");
        registry.import(&old(version, &gem)).await;
    }
    registry.import(&old("1.0", &Gem::new("acme_dep", "1.0"))).await;
    let other = registry.try_import(&old("2.0", &Gem::new("acme_dep", "1.0"))).await;
    assert!(other.detail().contains("it contains version 1.0"), "{}", other.text());

    let Some(network) = registry.network(&["bundle"]).await else {
        return;
    };
    let user = network.user("alice").with("BUNDLE_PATH", "gems");
    user.write(
        "Gemfile",
        format!("source '{}/gems'\ngem 'AcmeKit'\n", registry.cluster.url_with_token()),
    );
    let run = user.ok("bundle install; bundle exec ruby -e 'require \"AcmeKit\"'").await;
    run.says(&[&format!("AcmeKit-{native}"), "acme_dep 1.0"]);
}
