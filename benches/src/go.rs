//! Compares a full mirror of public Go modules with goproxy. Both are filled from the proxy that `go` uses on this machine.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::Context;

use super::Effort;
use super::node::{Nodes, Setup};
use super::process::{Process, client_directory, free_address, listening, output, tool};
use super::report::{Demand, Row};

const PROJECT: &str = "github.com/gin-gonic/gin@v1.10.0";
const MIB: f64 = 1024.0 * 1024.0;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let setting = |name: &str| output(Command::new("go").args(["env", name]));
    let (proxies, database) = (setting("GOPROXY")?, setting("GOSUMDB")?);
    let public = proxies.trim().split([',', '|']).next().unwrap_or_default();
    let upstreams = format!(
        "[go]\nformat = 'go'\nindex = '{public}'\nchecksum_database = '{}'\n",
        database.trim()
    );
    let setup = Setup {
        nodes: 1,
        formats: &["go"],
        upstreams: Some(toml::from_str(&upstreams)?),
        is_public: true,
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let node = &nodes.nodes[0];
    let (goproxy, theirs) = start_goproxy(scratch, public).await?;
    let client = client_directory()?;
    let (ours, project) = (format!("http://{}/go", node.http), project(client.path(), public)?);
    let seconds = |proxy: &str| download(&project, proxy);
    // The first download fills the store, and the second one fills the memory cache.
    for proxy in [&ours, &theirs, &ours, &theirs] {
        seconds(proxy)?;
    }
    node.process()?.idle().await?;
    let spent = || anyhow::Ok([node.process()?.processor_time()?, goproxy.processor_time()?]);
    let before = spent()?;
    let mut rounds = Vec::new();
    // A download is short, so there is time for more rounds.
    for _ in 0..3 {
        rounds.extend(effort.alternate(|| seconds(&ours), || seconds(&theirs))?);
    }
    let after = spent()?;
    let each_ms =
        |side: usize| (after[side] - before[side]).as_secs_f64() * 1000.0 / rounds.len() as f64;
    let work = [(each_ms(0), each_ms(1))];
    let memory = [(node.process()?.memory()?.0 / MIB, goproxy.memory()?.0 / MIB)];
    let what = "`go mod download` of a web framework, without cache";
    let server = "CPU time of the server for one of them";
    let afterwards = "memory after these downloads";
    Ok(vec![
        Row::close(what, "goproxy", &rounds, Demand::AtMost(1.0)),
        replay(effort, &project, &ours, &theirs)?,
        Row::paired(server, "ms", "goproxy", &work, Demand::Nothing),
        Row::paired(afterwards, "MiB", "goproxy", &memory, Demand::Nothing),
    ])
}

/// Requests the files of the last download with curl. `go` spends nearly all of its time on unpacking, which hides any difference between servers.
fn replay(effort: &Effort, project: &Path, ours: &str, theirs: &str) -> anyhow::Result<Row> {
    let mut find = Command::new("find");
    find.arg(project.join("modules/cache/download")).args([
        "-regex",
        r".*/@v/.*\.\(info\|mod\|zip\)",
        "-printf",
        "%P\n",
    ]);
    let paths = output(&mut find)?;
    let milliseconds = |proxy: &str| {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--show-error", "--fail", "--fail-early"]);
        for path in paths.lines() {
            curl.args(["--output", "/dev/null", &format!("{proxy}/{path}")]);
        }
        let began = Instant::now();
        output(&mut curl)?;
        Ok(began.elapsed().as_secs_f64() * 1000.0)
    };
    let rounds = effort.alternate(|| milliseconds(ours), || milliseconds(theirs))?;
    let what = format!("its {} requests, with curl", paths.lines().count());
    Ok(Row::paired(what, "ms", "goproxy", &rounds, Demand::Nothing))
}

/// Returns the process and its URL.
async fn start_goproxy(scratch: &Path, upstream: &str) -> anyhow::Result<(Process, String)> {
    let address = free_address()?;
    let arguments = [
        format!("GOPROXY={upstream}"),
        "GOVCS=*:off".to_owned(),
        tool("goproxy")?.display().to_string(),
        "server".to_owned(),
        format!("--address={address}"),
        format!("--cacher-dir={}", scratch.join("goproxy").display()),
    ];
    let log = scratch.join("goproxy.log");
    let process = Process::start(Path::new("env"), &arguments, None, &log)?;
    listening(address).await?;
    Ok((process, format!("http://{address}")))
}

/// Returns a directory with the `go.mod` and the `go.sum` of the project.
fn project(scratch: &Path, proxy: &str) -> anyhow::Result<PathBuf> {
    let project = scratch.join("project");
    std::fs::create_dir(&project)?;
    let json = output(go(&project, proxy).args(["mod", "download", "-json", PROJECT]))?;
    let module: serde_json::Value = serde_json::from_str(&json)?;
    let source = Path::new(module["Dir"].as_str().context("go names the directory")?);
    for file in ["go.mod", "go.sum"] {
        std::fs::write(project.join(file), std::fs::read(source.join(file))?)?;
    }
    Ok(project)
}

/// Downloads into an empty module cache, and returns the seconds.
fn download(project: &Path, proxy: &str) -> anyhow::Result<f64> {
    std::fs::remove_dir_all(project.join("modules"))?;
    let began = Instant::now();
    output(go(project, proxy).args(["mod", "download"]))?;
    Ok(began.elapsed().as_secs_f64())
}

fn go(project: &Path, proxy: &str) -> Command {
    let mut go = Command::new("go");
    go.current_dir(project)
        .env("GOMODCACHE", project.join("modules"))
        .env("GOPROXY", proxy)
        .env("GOFLAGS", "-mod=mod -modcacherw")
        .env("GOTOOLCHAIN", "local")
        .env("GOVCS", "*:off");
    go
}
