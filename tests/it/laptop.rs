//! The scenario in `tests/laptop`, on Linux. So a change that breaks it is noticed without Windows or macOS.

use std::path::{Path, PathBuf};

use cratekeeper_tests::{Cli, Company, cratekeeper, workspace};

#[tokio::test(flavor = "multi_thread")]
async fn the_scenario_passes_on_linux() {
    let company = Company::start().await;
    let scratch = company.cluster.scratch.path();

    let scenario = Cli::of(build_scenario(scratch, &[]).await);
    let scenario = company.variables().into_iter().fold(scenario, |cli, it| cli.env(it.0, it.1));
    let files = ["admin-token", "laptop"].map(|name| scratch.join(name));
    scenario.arg(cratekeeper()).arg(Company::URL).args(files).ok().await;
}

pub(crate) async fn build_scenario(folder: &Path, options: &[&str]) -> PathBuf {
    let program = folder.join("scenario.exe");
    let rustc = Cli::of("rustc").args(["--edition=2024", "tests/laptop/main.rs"]).args(options);
    rustc.arg("-o").arg(&program).current_dir(workspace()).ok().await;
    program
}
