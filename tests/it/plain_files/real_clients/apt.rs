//! apt with a signed repository that changes.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use cratekeeper_tests::{
    ClientNetwork, FileServer, PackageUser, Scratch, UpstreamFault, amount, mirroring_files,
    wait_until,
};

use super::{mirror_url, start_private};

const PROGRAMS: [&str; 4] = ["apt-get", "apt-ftparchive", "gpg", "gpg-agent"];
/// The layouts of `apt_repository.sh`. Each has one package with its name.
const LAYOUTS: [&str; 3] = ["detached", "flat", "hashed"];
/// Without this option, apt only warns about most failures.
const UPDATE: &str = "apt-get update --error-on=any";

#[tokio::test(flavor = "multi_thread")]
async fn apt_never_sees_a_mixed_index() {
    let scratch = Scratch::new();
    let Some(unconnected) = ClientNetwork::new(&scratch, &PROGRAMS).await else {
        return;
    };
    let states = amount(3, 30);
    let repository = Repository::build(&unconnected, states).await;
    let upstream = FileServer::serve(&repository.current()).await;
    let (cluster, token) = start_private(mirroring_files(3, &upstream).balanced()).await;
    let network = unconnected.with(&cluster.public_url);
    let url = mirror_url(&cluster, "debian");
    let apt = |name: &str, layouts: &[&str]| repository.client(network.user(name), &url, layouts);
    let with_token = |user| log_in(user, &cluster.public_url, &token);

    apt("stranger", &LAYOUTS).refused(UPDATE, &["401"]).await;
    let returning = with_token(apt("returning", &LAYOUTS));
    let by_hash = with_token(apt("by-hash", &["hashed"]));
    assert_gets(&returning, 1).await;

    for state in 2..=states {
        let signature = "dists/hashed/InRelease";
        let earlier_requests = upstream.count(signature);
        let changing = async {
            let has_begun = async || upstream.count(signature) > earlier_requests;
            wait_until("an update has begun", has_begun).await;
            repository.publish(state);

            let new = with_token(apt(&format!("new-{state}"), &LAYOUTS));
            assert_gets(&new, state).await;
        };
        // Without `by-hash`, an update during the change can fail without a mirror, too. But the next one must succeed.
        tokio::join!(by_hash.ok(UPDATE), returning.run(UPDATE), changing);
        assert_gets(&returning, state).await;
    }

    // This needs the 404 for the missing `InRelease`, too.
    upstream.fail(UpstreamFault::Down);
    assert_gets(&with_token(apt("in-an-outage", &LAYOUTS)), states).await;
}

/// Updates the indexes, and downloads the newest package of each layout.
async fn assert_gets(apt: &PackageUser, state: usize) {
    let names = LAYOUTS.join(" ");
    let commands = format!("{UPDATE} >&2; rm -f *.deb; apt-get download {names} >&2; ls *.deb");
    let expected = LAYOUTS.map(|name| format!("{name}_{state}+dfsg~1_all.deb\n"));
    assert_eq!(apt.ok(&commands).await.stdout, expected.concat());
}

fn log_in(apt: PackageUser, registry: &str, token: &str) -> PackageUser {
    let entry = format!("machine {registry} login job password {token}\n");
    apt.write("etc/apt/auth.conf", entry);
    apt
}

/// The directory with all states of a repository.
struct Repository(PathBuf);

impl Repository {
    /// Builds this number of states, and publishes the first.
    async fn build(network: &ClientNetwork, states: usize) -> Repository {
        let vendor = network.user("vendor").with("STATES", &states.to_string());
        vendor.ok(include_str!("apt_repository.sh")).await;
        let repository = Repository(vendor.home().to_owned());
        repository.publish(1);
        repository
    }

    fn current(&self) -> PathBuf {
        self.0.join("current")
    }

    /// Replaces all files in one step.
    fn publish(&self, state: usize) {
        let next = self.0.join("next");
        symlink(state.to_string(), &next).expect("the directory is writable");
        fs::rename(next, self.current()).expect("the directory is writable");
    }

    /// Makes the home directory the root of apt, whose only sources are these layouts at `url`.
    fn client(&self, user: PackageUser, url: &str, layouts: &[&str]) -> PackageUser {
        let key = self.0.join("key.gpg");
        let sources = layouts.iter().map(|layout| {
            let place = match *layout {
                "flat" => format!("{url}/flat ./"),
                suite => format!("{url} {suite} main"),
            };
            format!("deb [arch=all signed-by={}] {place}\n", key.display())
        });
        user.write("etc/apt/sources.list", sources.collect::<Vec<_>>().concat());

        for directory in
            ["etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/cache/apt", "var/lib/apt"]
        {
            fs::create_dir_all(user.home().join(directory)).expect("the directory is writable");
        }
        let settings = format!(
            "Dir \"{}\";\nDir::State::status \"/dev/null\";\nAPT::Sandbox::User \"root\";\nAcquire::Retries \"0\";\n",
            user.home().display()
        );
        let file = user.write("apt.conf", settings);
        user.with("APT_CONFIG", &file.display().to_string())
    }
}
