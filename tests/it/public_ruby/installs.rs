//! Clients get the same gems through the registry as from the public source, and get them again without it.

use cratekeeper_tests::{Gem, GemUpstream, PackageUser, UpstreamFault, mirroring_gems, wait_until};

use super::{Office, installed, publish};
use crate::without_quorum::{LIMIT_KEY, kill_others, wait_serving_without_quorum};

const GEM_INSTALL: &str =
    "gem install --no-document --clear-sources frame native http-2 fast.json tool modern --source";
const WITH_MIRROR: &str = "bundle config set --global mirror.$PUBLIC $URL";

#[tokio::test(flavor = "multi_thread")]
async fn ruby_clients_install_public_gems() {
    let upstream = GemUpstream::start().await;
    let needed = upstream.add_samples();
    upstream.add(&Gem::new("acme_kit", "99"));
    let setup = mirroring_gems(3, &upstream).balanced();
    let mut cluster = setup.quick_elections().start().await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    let public = format!("source ENV['PUBLIC']\n{needed}");
    let direct = office.user("direct", &public);
    direct.ok("bundle install").await;
    let (expected, lock) = (installed(&direct).await, lock_file(&direct).await);
    assert_eq!(expected.len(), 10, "{expected:?}");
    let by_gem = office.user("direct-gem", "");
    by_gem.ok(&format!("{GEM_INSTALL} $PUBLIC")).await;

    let files = || upstream.count(|path| path.starts_with("/gems/"));
    let (before, leader) = (files(), cluster.leader().await);
    let mirrored = office.user("mirrored", &public);
    let install = format!("{WITH_MIRROR}; bundle install");
    let killing = async {
        let has_begun = async || files() > before;
        wait_until("Bundler needs a file", has_begun).await;
        cluster.nodes[leader].kill();
    };
    tokio::join!(mirrored.ok(&install), killing);
    assert_eq!(installed(&mirrored).await, expected);
    assert_eq!(lock_file(&mirrored).await, lock);
    mirrored.ok("bundle exec tool").await.says(&["tool-1.0"]);

    let admin = cluster.admin();
    admin.recorded("public_file_used", 1).await;
    publish(&admin, &Gem::new("acme_kit", "1.0").needs("frame", ">= 0")).await;
    let own = office.user("own", "source ENV['URL']\ngem 'acme_kit'\n");
    own.ok("bundle install").await;
    let with_own = ["RedCloth-4.3.2", "acme_kit-1.0", "frame-2.0", "left_pad-1.1"];
    assert_eq!(installed(&own).await, with_own);
    // The killed node can have lost some uses, which this records.
    let user = office.user("gem", "");
    user.ok(&format!("{GEM_INSTALL} $URL")).await;
    assert_eq!(installed(&user).await, installed(&by_gem).await);
    let preview = Gem::new("preview", "2.0.0.rc1");
    super::download(&admin, &preview).await.expect_ok("preview");
    admin.recorded("public_file_used", expected.len()).await;
    assert!(!upstream.has_seen("acme"), "{:?}", upstream.requests());

    upstream.fail(UpstreamFault::Down);
    cluster.nodes[leader].start_and_wait().await;
    cluster.wait_converged().await;
    cluster.nodes[(leader + 1) % 3].kill();
    cluster.leader().await;
    let locked = office.user("new-machine", &public);
    locked.write("Gemfile.lock", &lock);
    let frozen = format!("{WITH_MIRROR}; BUNDLE_FROZEN=true bundle install");
    locked.ok(&frozen).await;
    assert_eq!(installed(&locked).await, expected);
    let again = office.user("new-gem", "");
    again.ok(&format!("{GEM_INSTALL} $URL")).await;
    assert_eq!(installed(&again).await, installed(&by_gem).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn bundler_installs_with_an_outdated_cache_without_a_quorum() {
    let upstream = GemUpstream::start().await;
    upstream.add_samples();
    let setup = mirroring_gems(3, &upstream).set(LIMIT_KEY, 7200);
    let mut cluster = setup.quick_elections().start().await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    let (admin, gemfile) = (cluster.admin(), "source ENV['URL']\ngem 'acme_kit'\n");
    publish(&admin, &Gem::new("acme_kit", "1.0")).await;
    let (laptop, colleague) = (office.user("laptop", gemfile), office.user("colleague", gemfile));
    laptop.ok("bundle install").await;

    // The new gem also changes the list of all gems.
    publish(&admin, &Gem::new("acme_log", "1.0")).await;
    publish(&admin, &Gem::new("acme_kit", "1.1").needs("frame", ">= 0")).await;
    colleague.ok("bundle install").await;
    admin.recorded("public_file_used", 3).await;
    cluster.wait_converged().await;
    kill_others(&mut cluster);
    wait_serving_without_quorum(&cluster.nodes[0]).await;

    upstream.fail(UpstreamFault::Down);
    laptop.write("Gemfile.lock", &lock_file(&colleague).await);
    laptop.ok("BUNDLE_FROZEN=true bundle install && bundle clean --force").await;
    assert_eq!(installed(&laptop).await, installed(&colleague).await);
}

async fn lock_file(user: &PackageUser) -> String {
    user.ok("cat Gemfile.lock").await.stdout
}
