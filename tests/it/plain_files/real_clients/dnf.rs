//! dnf with a repository that changes.

use cratekeeper_tests::{
    ClientNetwork, FileServer, PackageUser, Scratch, UpstreamFault, serving_files,
};

use super::{mirror_url, start_private};

const PROGRAMS: [&str; 3] = ["dnf", "rpmbuild", "createrepo_c"];
const INSTALL: &str = "dnf --assumeyes --noplugins --config=$HOME/dnf.conf --installroot=$HOME/root --releasever=1 \
    --setopt=reposdir=$HOME/repositories --refresh --best install pump >&2; cat root/opt/pump";

#[tokio::test(flavor = "multi_thread")]
async fn dnf_installs_the_newest_package_also_in_an_outage() {
    let scratch = Scratch::new();
    let Some(unconnected) = ClientNetwork::new(&scratch, &PROGRAMS).await else {
        return;
    };
    let vendor = unconnected.user("vendor");
    let upstream = FileServer::serve(&vendor.home().join("repository")).await;
    let setup = serving_files(1).set("upstream.fedora", upstream.settings(Some("rpm")));
    let (cluster, token) = start_private(setup).await;
    let network = unconnected.with(&cluster.public_url);
    let url = mirror_url(&cluster, "fedora");
    let dnf = |name: &str| configure(network.user(name), &url, &token);

    let returning = dnf("returning");
    for version in ["1", "2"] {
        let releasing = vendor.clone().with("VERSION", version);
        releasing.ok(include_str!("rpm_repository.sh")).await;
        assert_eq!(returning.ok(INSTALL).await.stdout.trim(), version);
    }
    // No log or cache would carry the token into a layer.
    returning.ok("! grep -rF $DNF_VAR_token .").await;

    upstream.fail(UpstreamFault::Down);
    assert_eq!(dnf("in-an-outage").ok(INSTALL).await.stdout, "2\n");
}

/// Passes the token as the guide does.
fn configure(user: PackageUser, url: &str, token: &str) -> PackageUser {
    user.write("dnf.conf", "[main]\n");
    let repository = format!("[mirror]\nbaseurl={url}/\nusername=job\npassword=$token\n");
    user.write("repositories/mirror.repo", repository);
    user.with("DNF_VAR_token", token)
}
