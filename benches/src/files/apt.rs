//! Compares a full mirror of Debian with apt-cacher-ng. Both are filled from the repository that apt uses on this machine.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::Context;

use crate::Effort;
use crate::node::{Nodes, Setup};
use crate::process::{Process, client_directory, listening, output};
use crate::report::{Demand, Row};

/// What a build image installs. With their dependencies, these are about 200 packages in Debian 12.
const PACKAGES: &str = "build-essential git curl cmake pkg-config python3-venv openssh-client libssl-dev autoconf automake libtool gnupg \
    jq unzip rsync less procps file ca-certificates";
const BASELINE: &str = "apt-cacher-ng";

/// The repository of this machine's release.
struct Repository {
    url: String,
    codename: String,
}

/// An apt with nothing installed, which reads no settings of this machine.
struct Apt {
    root: PathBuf,
}

pub(super) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let (scratch, debian) = (directory.path(), Repository::of_this_machine()?);
    let upstreams = format!("[debian]\nformat = 'file'\nkind = 'apt'\nindex = '{}'\n", debian.url);
    let setup = Setup {
        nodes: 1,
        upstreams: Some(toml::from_str(&upstreams)?),
        is_public: true,
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let node = &nodes.nodes[0];
    let (cacher, cacher_url) = start_cacher(&scratch.join("cacher"), &debian.url).await?;

    let clients = client_directory()?;
    let node_url = format!("http://{}/upstream/debian", node.http);
    let ours = Apt::new(clients.path().join("ours"), &node_url, &debian)?;
    let theirs = Apt::new(clients.path().join("theirs"), &cacher_url, &debian)?;
    // The first download fills the store, and the second one the page cache.
    for apt in [&ours, &theirs, &ours, &theirs] {
        apt.download()?;
    }
    node.process()?.idle().await?;

    let spent = || anyhow::Ok([node.process()?.processor_time()?, cacher.processor_time()?]);
    let before = spent()?;
    let rounds =
        Effort::alternate_for(4 * effort.rounds, || ours.download(), || theirs.download())?;
    let after = spent()?;
    let each_ms =
        |side: usize| (after[side] - before[side]).as_secs_f64() * 1000.0 / rounds.len() as f64;

    let what =
        format!("`apt-get install --download-only` of {} packages", ours.count_downloaded()?);
    let server = "CPU time of the server for one of them";
    let work = [(each_ms(0), each_ms(1))];
    Ok(vec![
        Row::close(&what, BASELINE, &rounds, Demand::AtMost(1.0)),
        Row::paired(server, "ms", BASELINE, &work, Demand::Nothing),
    ])
}

impl Repository {
    fn of_this_machine() -> anyhow::Result<Repository> {
        let mut apt = Command::new("apt-get");
        apt.args(["indextargets", "--format", "$(REPO_URI) $(CODENAME)"])
            .arg("Created-By: Packages");
        let targets = output(&mut apt)?;

        // Updates have names such as `bookworm-security`.
        let mut pairs = targets.lines().filter_map(|line| line.split_once(' '));
        let (url, codename) = pairs
            .find(|(_, codename)| !codename.contains('-'))
            .context("apt knows no repository; run `apt-get update`")?;
        Ok(Repository { url: url.to_owned(), codename: codename.to_owned() })
    }
}

impl Apt {
    /// Reads the index at this URL.
    fn new(root: PathBuf, url: &str, debian: &Repository) -> anyhow::Result<Apt> {
        for folder in [
            "etc/apt/apt.conf.d",
            "etc/apt/preferences.d",
            "var/lib/apt/lists",
            "var/lib/dpkg",
            "var/cache/apt",
        ] {
            std::fs::create_dir_all(root.join(folder))?;
        }
        std::fs::write(root.join("var/lib/dpkg/status"), "")?;
        let source = format!(
            "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {url} {} main\n",
            debian.codename
        );
        std::fs::write(root.join("etc/apt/sources.list"), source)?;
        let settings = format!(
            "Dir \"{}\";\nAcquire::Languages \"none\";\nAPT::Install-Recommends \"false\";\nAPT::Sandbox::User \"root\";\n",
            root.display()
        );
        std::fs::write(root.join("apt.conf"), settings)?;

        let apt = Apt { root };
        output(apt.command().args(["update", "--error-on=any"]))?;
        Ok(apt)
    }

    fn command(&self) -> Command {
        let mut command = Command::new("apt-get");
        command.env_clear().env("PATH", "/usr/bin:/bin");
        command.env("APT_CONFIG", self.root.join("apt.conf"));
        command
    }

    fn archives(&self) -> PathBuf {
        self.root.join("var/cache/apt/archives")
    }

    /// Downloads into an empty cache, and returns the seconds.
    fn download(&self) -> anyhow::Result<f64> {
        // `apt-get clean` would also delete the parsed index, and parsing it would hide any difference between servers.
        if self.archives().exists() {
            std::fs::remove_dir_all(self.archives())?;
        }
        let mut install = self.command();
        install.args(["install", "--download-only", "--yes", "--quiet"]);
        install.args(PACKAGES.split_whitespace());

        let began = Instant::now();
        output(&mut install)?;
        Ok(began.elapsed().as_secs_f64())
    }

    fn count_downloaded(&self) -> anyhow::Result<usize> {
        let paths = std::fs::read_dir(self.archives())?.flatten().map(|it| it.path());
        let packages = paths.filter(|path| path.extension().is_some_and(|it| it == "deb"));
        Ok(packages.count())
    }
}

/// Returns the process, and the URL of its copy of the upstream.
async fn start_cacher(directory: &Path, upstream: &str) -> anyhow::Result<(Process, String)> {
    std::fs::create_dir_all(directory)?;
    let (address, place) = (low_address()?, directory.display().to_string());
    let settings = format!(
        "ForeGround: 1\nBindAddress: {}\nPort: {}\nCacheDir: {place}\nLogDir: {place}\nSocketPath: {place}/socket\n\
         Remap-debian: /debian ; {upstream}\n",
        address.ip(),
        address.port(),
    );
    std::fs::write(directory.join("acng.conf"), settings)?;

    let (program, log) = (Path::new("/usr/sbin/apt-cacher-ng"), directory.join("output"));
    let process = Process::start(program, &["-c", &place], None, &log)?;
    listening(address).await?;
    Ok((process, format!("http://{address}/debian")))
}

/// Returns a free address. apt-cacher-ng 3.7.4 cannot listen on the high ports that Linux would choose.
fn low_address() -> anyhow::Result<SocketAddr> {
    let listener = (20_000..30_000).find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok());
    Ok(listener.context("no port is free")?.local_addr()?)
}
