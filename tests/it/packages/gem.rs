//! Ruby gems, with the real `gem` and Bundler: dependencies, platforms, owners, public gems, and what a yank does.

use cratekeeper_tests::{ClientNetwork, Cluster, PackageUser, Setup};
use serde_json::json;

/// A registry that serves gems, and people who use `gem` and `bundle`.
struct Registry {
    cluster: Cluster,
    network: ClientNetwork,
    /// Address of the source.
    url: String,
    token: String,
}

impl Registry {
    /// Returns `None` if Ruby is not installed.
    async fn start(setup: Setup) -> Option<Registry> {
        let cluster = setup.set("packages.formats", vec!["gem"]).start().await;
        let network = ClientNetwork::new(&cluster.scratch, &["gem", "bundle"]).await?;
        let admin = cluster.admin();
        admin.publisher("alice").await;
        let token = json!({"name": "gems", "scopes": cratekeeper_tests::PUBLISHER_SCOPES, "crates": ["gem:*"]});
        let (_, token) = admin.create_token("alice", &token).await;
        Some(Registry {
            network: network.with(&cluster.public_url),
            url: format!("{}/gems", cluster.public_url),
            cluster,
            token,
        })
    }

    /// Returns a user whose gems are in the home directory.
    fn user(&self, name: &str) -> PackageUser {
        let user = self.network.user(name);
        let gems = user.home().join("gems").display().to_string();
        user.with("GEM_HOME", &gems).with("BUNDLE_PATH", &gems).with("URL", &self.url)
    }

    /// Builds a gem and pushes it. `more` are lines of its description.
    async fn push(&self, user: &PackageUser, name: &str, version: &str, more: &str) {
        let description = format!(
            "Gem::Specification.new do |gem|\n\
             gem.name = '{name}'; gem.version = '{version}'; gem.summary = 'Tools of Acme'\n\
             gem.authors = ['Älice']; gem.files = ['lib/{name}.rb']; gem.license = 'MIT'\n\
             gem.homepage = 'https://example.com'\n{more}\nend\n"
        );
        user.write("new/gem.gemspec", description);
        let code = format!("puts \"{name} {version} {}\"\n", more.replace('"', "'"));
        user.write(&format!("new/lib/{name}.rb"), code);
        let push = "cd new; gem build gem.gemspec --output new.gem; gem push --host $URL new.gem";
        let user = user.clone().with("GEM_HOST_API_KEY", &self.token);
        user.ok(push).await.says(&["The gem is published."]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bundler_and_gem_install_from_here() {
    // These clients have no token for reading. Another test gives them one.
    let Some(registry) = Registry::start(Setup::nodes(1).public()).await else {
        return;
    };
    let alice = registry.user("alice");
    registry.push(&alice, "acme_dep", "1.0.1", "").await;
    registry.push(&alice, "acme_dep", "1.0.3", "").await;
    registry.push(&alice, "acme_dep", "2.0.0", "").await;
    let needs = "gem.add_dependency 'acme_dep', '~> 1.0', '>= 1.0.2'";
    registry.push(&alice, "acme-kit", "1.0.0", needs).await;
    let too_new = format!("{needs}; gem.required_ruby_version = '>= 99'");
    registry.push(&alice, "acme-kit", "1.1.0", &too_new).await;
    let linux = format!("{needs}; gem.platform = 'x86_64-linux'");
    registry.push(&alice, "acme-kit", "1.0.0", &linux).await;
    registry.push(&alice, "acme-kit", "1.2.0.rc1", needs).await;

    let user = registry.user("gem");
    user.ok("gem install --no-document --clear-sources --source $URL acme-kit").await;
    let listed = user.ok("gem list").await;
    listed.says(&["acme-kit (1.0.0", "acme_dep (1.0.3)"]);
    let found = user.ok("gem search --clear-sources --source $URL --all acme").await;
    found.says(&["acme-kit (1.1.0, 1.0.0", "acme_dep (2.0.0, 1.0.3, 1.0.1)"]);

    let bundler = registry.user("bundler");
    bundler.write("Gemfile", "source ENV['URL']\ngem 'acme-kit'\n");
    bundler.ok("bundle install; bundle exec ruby -e 'require \"acme-kit\"'").await;
    bundler.ok("grep 'acme_dep (1.0.3)' Gemfile.lock").await;
    registry.push(&alice, "acme_dep", "1.0.4", "").await;
    bundler.ok("bundle update; grep 'acme_dep (1.0.4)' Gemfile.lock").await;
    // Nothing has changed, so no description is downloaded.
    let again = bundler.with("DEBUG_COMPACT_INDEX", "1").ok("bundle update").await;
    again.says(&["skipping updating info for acme-kit since the versions checksum matches"]);

    let host = registry.url.trim_end_matches("/gems");
    let advice = "not of its gems; write `http";
    for install in ["gem install acme_dep --clear-sources --source $URL", "bundle install"] {
        let user = registry.user("mistaken").with("URL", host);
        user.write("Gemfile", "source ENV['URL']\ngem 'acme_dep'\n");
        user.refused(install, &[advice]).await;
    }

    remote_descriptions_are_complete(&registry).await;
    strangers_never_replace_our_gems(&registry, &alice).await;
    rake_releases_a_gem(&registry).await;
    gem_changes_owners_and_keeps_the_token(&registry, &alice).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pushes_of_gems_are_refused_with_a_reason() {
    let Some(registry) = Registry::start(Setup::nodes(1)).await else {
        return;
    };
    let alice = registry.user("alice");
    let publisher = alice.with("GEM_HOST_API_KEY", &registry.token);
    registry.push(&publisher, "acme_kit", "1.1.rc1", "").await;
    let respelled = "cd new; sed -i 's/1.1.rc1/1.01.rc.1/' gem.gemspec; gem build gem.gemspec --output new.gem; gem push --host $URL new.gem";
    let reason = "version 1.1.rc1 of `acme_kit` exists, and for RubyGems it is equal to 1.01.rc.1";
    publisher.refused(respelled, &[reason]).await;
    // As `gem push --attestation` of new releases sends it.
    let attested = "curl --fail-with-body --header \"authorization: $GEM_HOST_API_KEY\" --form gem=@new/new.gem --form attestations=[] $URL/api/v1/gems";
    publisher.refused(attested, &["without `--attestation`"]).await;
}

async fn remote_descriptions_are_complete(registry: &Registry) {
    let user = registry.user("reader");
    let remote = "--remote --clear-sources --source $URL acme-kit";
    let about = user.ok(&format!("gem info {remote}")).await;
    about.says(&["Author: Älice", "Homepage: https://example.com", "Tools of Acme"]);
    let needed = user.ok(&format!("gem dependency {remote}")).await;
    needed.says(&["acme_dep (~> 1.0, >= 1.0.2)"]);
    user.write("Gemfile", "source ENV['URL']\ngem 'acme-kit'\n");
    user.ok("bundle install --full-index; grep 'acme_dep (1.0.4)' Gemfile.lock").await;
}

/// A project uses our gems next to public ones. Strangers have published gems with our names and higher versions.
async fn strangers_never_replace_our_gems(registry: &Registry, alice: &PackageUser) {
    let needs = "gem.add_dependency 'acme_dep'; gem.add_dependency 'colors'";
    registry.push(alice, "acme_tool", "1.0.0", needs).await;
    let user = registry.user("project");
    for (name, version) in [("colors", "1.0.0"), ("acme_dep", "99"), ("acme_tool", "99")] {
        let description = format!(
            "Gem::Specification.new {{ |gem| gem.name = '{name}'; gem.version = '{version}'; gem.summary = 's'; gem.authors = ['Eve'] }}"
        );
        user.write(&format!("public/gems/{name}.gemspec"), description);
    }
    // The command is the one on the page of a gem.
    let add = "bundle add acme_tool --version 1.0.0 --source $URL";
    let prepare = "cd public/gems; for gem in *.gemspec; do gem build $gem; done; cd ~; gem generate_index --directory public; \
                   bundle config set --global mirror.$(ruby -e 'puts Gem::DEFAULT_HOST') file://$HOME/public; bundle init";
    user.ok(prepare).await;
    let ours = "grep 'acme_dep (2.0.0)' Gemfile.lock; grep 'colors (1.0.0)' Gemfile.lock";
    user.ok(&format!("{add}; {ours}")).await;
    // Where MD5 is forbidden, Bundler cannot use the index.
    user.write(
        "no_md5.rb",
        "require 'openssl'\nOpenSSL::Digest.singleton_class.prepend(Module.new { def digest(name, *) = name == 'MD5' ? raise(OpenSSL::Digest::DigestError) : super })\n",
    );
    let strict = user.with("RUBYOPT", "-r./no_md5.rb");
    let install = "rm -r Gemfile.lock gems; bundle install --verbose";
    let installed = strict.ok(&format!("{install}; {ours}")).await;
    installed.says(&["FIPS mode is enabled"]);
}

/// Gems that were made for older releases name only the host in `allowed_push_host`.
async fn rake_releases_a_gem(registry: &Registry) {
    let user = registry.user("releaser");
    let user = user.with("GEM_HOST_API_KEY", &registry.token);
    user.write("acme_app/Rakefile", "require 'bundler/gem_tasks'\n");
    let prepare = "git config --global user.name alice; git config --global user.email alice@example.com; git init --quiet --bare remote; \
                   cd acme_app; git init --quiet; git remote add origin ../remote";
    user.ok(prepare).await;
    let host = registry.url.trim_end_matches("/gems");
    for (version, allowed) in [("1.0.0", host), ("1.1.0", registry.url.as_str())] {
        let description = format!(
            "Gem::Specification.new do |gem|\ngem.name = 'acme_app'; gem.version = '{version}'; gem.summary = 's'; gem.authors = ['Alice']\n\
             gem.metadata['allowed_push_host'] = '{allowed}'\nend\n"
        );
        user.write("acme_app/acme_app.gemspec", description);
        let release = "cd acme_app; git add .; git commit --quiet --message release; rake release";
        user.ok(release).await.says(&["The gem is published."]);
    }
}

async fn gem_changes_owners_and_keeps_the_token(registry: &Registry, alice: &PackageUser) {
    registry.cluster.admin().publisher("bob").await;
    // `gem` reads a password only from a terminal.
    let typed = format!(
        "printf 'alice\\n{}\\n' | script --quiet --return --command 'gem push --host $URL new/new.gem' /dev/null",
        registry.token
    );
    let pushed = alice.ok(&typed).await;
    pushed.says(&["Signed in", "The gem is published."]);
    let owner = "gem owner --host $URL acme_dep";
    alice.ok(owner).await.says(&["- alice"]);
    let added = alice.ok(&format!("{owner} --add bob")).await;
    added.says(&["bob now owns the gem `acme_dep`", "- alice", "- bob"]);
    let removed = alice.ok(&format!("{owner} --remove bob")).await;
    removed.says(&["bob no longer owns the gem `acme_dep`"]);
    assert!(!removed.stdout.contains("- bob"), "{}", removed.stdout);
    alice.refused(&format!("{owner} --add carla"), &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gems_can_need_a_token_and_be_yanked() {
    let Some(registry) = Registry::start(Setup::nodes(1)).await else {
        return;
    };
    let alice = registry.user("alice");
    for version in ["1.0.0", "1.1.0"] {
        registry.push(&alice, "acme_kit", version, "").await;
    }
    let stranger = alice.clone().with("GEM_HOST_API_KEY", "ck_wrong");
    let push = "gem push --host $URL new/new.gem";
    stranger.refused(push, &["token"]).await;

    let password = format!("http://alice:{}@", registry.token);
    let password = registry.url.replace("http://", &password);
    let install = "gem install --no-document --clear-sources --source $URL acme_kit";
    let user = registry.user("gem");
    user.refused(install, &["401"]).await;
    user.with("URL", &password).ok(install).await;

    let bundler = registry.user("bundler");
    bundler.write("Gemfile", "source ENV['URL']\ngem 'acme_kit'\n");
    bundler.refused("bundle install", &["Authentication is required"]).await;
    let configure = format!("bundle config set --local 127.0.0.1 alice:{}", registry.token);
    bundler.ok(&configure).await;
    bundler.ok("bundle install; grep 'acme_kit (1.1.0)' Gemfile.lock").await;

    let yank = "gem yank --host $URL acme_kit --version 1.1.0";
    let unyanked = stranger.run(yank).await;
    unyanked.says(&["token"]);
    let yanked = alice.with("GEM_HOST_API_KEY", &registry.token).ok(yank).await;
    yanked.says(&["Yanked acme_kit 1.1.0."]);
    bundler.ok("rm -r gems; ! bundle install").await;
    bundler.ok("rm Gemfile.lock; bundle install; grep 'acme_kit (1.0.0)' Gemfile.lock").await;
    let unyank = ["package", "unyank", "gem:acme_kit", "1.1.0"];
    registry.cluster.cli(&unyank).ok().await;
    bundler.ok("bundle update; grep 'acme_kit (1.1.0)' Gemfile.lock").await;
}
