//! Compares a full mirror of public Maven artifacts with the static file server from which it has got them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use super::Effort;
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::process::{client_directory, output, tools};
use super::report::{Demand, Row};

const POM: &str = include_str!("../../tests/projects/maven/spring-boot/pom.xml");
const APP: &str = include_str!("../../tests/projects/maven/spring-boot/src/main/java/App.java");

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let root = public_copy()?;
    let nginx = Nginx::start(scratch, &root, &Certificate::write(scratch)?, None, None).await?;
    let public = format!("http://{}/", nginx.http);
    let upstreams = format!("[maven]\nformat = 'maven'\nindex = '{public}'\n");
    let setup = Setup {
        nodes: 1,
        formats: &["maven"],
        upstreams: Some(toml::from_str(&upstreams)?),
        is_public: true,
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let mirror = format!("http://{}/maven/", nodes.nodes[0].http);
    let project = client_directory()?;
    let seconds = |url: &str| verify(project.path(), Some(url));
    let filling = [(seconds(&mirror)?, seconds(&public)?)];
    // The second build fills the memory cache.
    seconds(&mirror)?;
    nodes.nodes[0].process()?.idle().await?;
    let rounds = effort.alternate(|| seconds(&mirror), || seconds(&public))?;
    let what = "first `mvn verify` of a Spring Boot app";
    let while_filling = format!("{what}, while the mirror is empty");
    Ok(vec![
        Row::close(what, "nginx", &rounds, Demand::AtMost(1.0)),
        Row::paired(while_filling, "s", "nginx", &filling, Demand::Nothing),
    ])
}

/// Returns the files that the app needs, with their checksums. They come once from Maven Central.
fn public_copy() -> anyhow::Result<PathBuf> {
    let copy = tools()?.join("public-maven");
    if !copy.exists() {
        let project = tempfile::tempdir_in(tools()?)?;
        let repository = project.path().join("repository");
        verify(project.path(), None)?;
        // nginx sends these times, and the mirror would refuse young versions.
        let touch = ["-exec", "touch", "--date=2020-01-01", "{}", "+"];
        output(Command::new("find").arg(&repository).args(touch))?;
        std::fs::rename(repository, &copy)?;
    }
    Ok(copy)
}

/// Builds the app with an empty local repository, and returns the seconds.
fn verify(project: &Path, mirror: Option<&str>) -> anyhow::Result<f64> {
    let sources = project.join("src/main/java");
    std::fs::create_dir_all(&sources)?;
    std::fs::write(sources.join("App.java"), APP)?;
    std::fs::write(project.join("pom.xml"), POM)?;
    let mirrors = mirror.map_or_else(String::new, |url| {
        format!("<mirror><id>only</id><mirrorOf>*</mirrorOf><url>{url}</url></mirror>")
    });
    let settings = format!("<settings><mirrors>{mirrors}</mirrors></settings>");
    std::fs::write(project.join("settings.xml"), settings)?;
    let mut remove = Command::new("rm");
    remove.args(["-rf", "repository", "target"]);
    output(remove.current_dir(project))?;
    // `scripts/setup` installs this one if the machine's Maven is too old.
    let installed = tools()?.join("clients/bin/mvn");
    let mut build = Command::new(if installed.exists() { installed } else { "mvn".into() });
    build
        .current_dir(project)
        .args(["--batch-mode", "--quiet", "--strict-checksums"])
        .args(["--settings", "settings.xml", "verify"])
        .arg("-Dmaven.repo.local=repository");
    let began = Instant::now();
    output(&mut build)?;
    Ok(began.elapsed().as_secs_f64())
}
