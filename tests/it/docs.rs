//! Every command in the documentation runs as written against real nodes, or the page states why it is not run.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use cratekeeper_tests::{
    Block, Client, Company, NO_TOKEN, Page, Process, Scratch, Setup, Stage, cratekeeper, figure,
    free_port, installed_tool, pages, released_pages, require_tools, shared_go_cache, test_name,
    wait_for, workspace,
};
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use serde_json::Value;

/// A reader's own cargo configuration, which the pages must not change. Its last line has no line break.
const READERS_CONFIG: &str =
    "[registry]\nglobal-credential-providers = [\"cargo:token\"]\n\n[net]\nretry = 3";

/// Issuers whose jobs the pages trust. The node does not contact them before it gets a token.
const ISSUERS: [&str; 5] = [
    "issuer.github.required_claims=repository_owner=acme",
    "issuer.github.url=https://token.actions.githubusercontent.com",
    "issuer.gitlab.url=https://gitlab.example.com",
    "issuer.jenkins.url=https://jenkins.example.com/oidc",
    "issuer.kubernetes.url=https://kubernetes.default.svc.cluster.local",
];

/// Prevents that commands silently go untested when pages move or are rewritten.
const EXECUTED_BLOCKS_MIN: usize = 99;

/// Time limit for all commands of one page.
const PAGE_WITHIN: Duration = Duration::from_secs(400);

#[tokio::test(flavor = "multi_thread")]
async fn every_command_in_the_documentation_works() {
    let (mut run, mut not_run) = (0, 0);
    for page in pages() {
        for block in &page.blocks {
            match &block.not_run {
                Some(why) => {
                    assert!(why.len() > 10, "{}:{}: say why", page.path, block.line);
                    not_run += 1;
                }
                None if block.prepares => {}
                None => run += 1,
            }
        }
        if page.stage != Stage::Company && page.blocks.iter().any(|block| block.not_run.is_none()) {
            run_page(&page).await;
        }
    }
    assert!(run >= EXECUTED_BLOCKS_MIN, "only {run} blocks of commands were run");
    figure("blocks of commands in the documentation, run", run);
    figure("the same, not run for a reason that is given", not_run);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_for_cargo_works_in_a_company() {
    let mut guides = pages();
    for page in guides.iter().filter(|it| it.path.starts_with("docs/cargo/")) {
        assert!(
            page.stage == Stage::Company || page.blocks.is_empty(),
            "the stage of {}",
            page.path
        );
    }

    guides.retain(|page| page.stage == Stage::Company);
    stream::iter(&guides).for_each_concurrent(2, run_page).await;
}

/// These recipes need a CI system, so no test runs them.
#[test]
fn recipes_for_jobs_also_pass_the_token_to_the_mirror() {
    for page in pages() {
        let text = fs::read_to_string(workspace().join(&page.path)).expect("the page");
        let is_recipe =
            |it: &&str| ["yaml", "groovy", "dockerfile"].iter().any(|name| it.starts_with(name));

        for recipe in text.split("```").filter(is_recipe) {
            let names = |registry: &str| recipe.contains(&format!("CARGO_REGISTRIES_{registry}_"));
            assert_eq!(names("CRATES"), names("CRATES_MIRROR"), "{}: {recipe}", page.path);
        }
    }
}

/// People have copied these commands into their scripts.
#[tokio::test(flavor = "multi_thread")]
async fn released_commands_still_work() {
    let Some(released) = released_pages() else {
        return;
    };
    let mut run = 0;
    for page in released {
        let is_run = |block: &&Block| block.not_run.is_none() && !block.prepares;
        let blocks = page.blocks.iter().filter(is_run).count();
        if blocks == 0 {
            continue;
        }
        run_page(&page).await;
        run += blocks;
    }
    assert!(run > 40, "where are the commands? {run} blocks");
    figure("blocks of commands of the previous release, run", run);
}

#[test]
fn every_test_in_the_table_of_threats_exists() {
    let page = fs::read_to_string(workspace().join("docs/design/threats.md")).expect("the page");
    let (_, table) =
        page.split_once("| threat | protection | test |").expect("the page has the table");
    let mut sources = String::new();
    for directory in ["crates", "tests"] {
        read_sources(&workspace().join(directory), &mut sources);
    }
    let functions =
        BTreeSet::from_iter(sources.split("fn ").filter_map(|it| Some(it.split_once('(')?.0)));

    let mut named = 0;
    for row in table.lines().filter(|line| line.starts_with("| ")) {
        let tests = row.rsplit('|').nth(1).expect("a row has three cells");
        let tests: Vec<&str> = tests.split('`').skip(1).step_by(2).collect();
        assert!(!tests.is_empty(), "no test for {row}");
        for test in &tests {
            assert!(functions.contains(test), "there is no test `{test}`");
        }
        named += 1;
    }
    assert!(named > 25, "where is the table? {named} rows");
    figure("threats with a control and a test", named);
}

fn read_sources(directory: &Path, sources: &mut String) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            read_sources(&path, sources);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            sources.push_str(&fs::read_to_string(&path).expect("a source is text"));
        }
    }
}

/// Many pages have the same commands as in the previous release. If both tests run, the one that reaches such a page first checks it.
fn is_first_run(page: &Page) -> bool {
    static STARTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let blocks = page.blocks.iter().filter(|block| block.not_run.is_none());
    let commands = Vec::from_iter(blocks.map(|block| &block.commands));
    STARTED.lock().insert(format!("{:?} {commands:?}", page.stage))
}

/// Returns the programs of a page that `scripts/setup` cannot install on every machine.
fn tools_of(page: &Page) -> Vec<&'static str> {
    let script = page.script();
    let is_called = |tool: &&str| script.split([' ', '\n', '(']).any(|word| word == *tool);
    ["go", "helm"].into_iter().filter(is_called).collect()
}

/// Runs a page in an empty directory with an empty home. `cratekeeper` is the binary under test, and `deploy` and `docs` are those of the
/// workspace.
async fn run_page(page: &Page) {
    if !require_tools(&tools_of(page)) || !is_first_run(page) {
        return;
    }

    let scratch =
        Scratch::named(&format!("{}-{}", test_name(), page.path.replace(['/', '.'], "-")));
    let place = scratch.path().join("place");
    let programs = scratch.path().join("bin");
    for directory in [&place, &programs, &scratch.path().join("home")] {
        fs::create_dir_all(directory).expect("the test's directory is writable");
    }
    let built = scratch.path().join("home/.cache/cratekeeper/target/debug");
    // After `scripts/run` the binary exists only in the build directory. For all other pages, the reader has installed it.
    let installed = if page.path == "README.md" { &built } else { &programs };
    fs::create_dir_all(installed).expect("the test's directory is writable");
    symlink(cratekeeper(), installed.join("cratekeeper")).expect("it is writable");
    let cargo = scratch.path().join("home/.cargo");
    fs::create_dir_all(&cargo).expect("the test's directory is writable");
    fs::write(cargo.join("config.toml"), READERS_CONFIG).expect("it is writable");
    symlink(workspace().join("deploy"), place.join("deploy")).expect("it is writable");
    fake_install(&programs);

    match page.stage {
        Stage::Nothing => run_script(page, page.script(), &scratch).await,
        Stage::Nodes(nodes) => {
            let stage = Running::start(&scratch, &place, nodes, page).await;
            let script = page
                .script()
                .replace(Company::URL, &stage.url)
                .replace("http://127.0.0.1:9090", &stage.ops)
                .replace("127.0.0.1:8080", stage.url.trim_start_matches("http://"));
            run_script(page, script, &scratch).await;
        }
        Stage::Company => run_in_company(page, scratch).await,
    }
}

async fn run_in_company(page: &Page, scratch: Scratch) {
    let company = Company::start_in(scratch, Setup::nodes(1), |_| {}).await;
    let home = company.cluster.scratch.path();
    fs::copy(home.join("admin-token"), home.join("place/admin-token")).expect("it is writable");
    // A global credential provider would hide a recipe that names none.
    fs::write(home.join("home/.cargo/config.toml"), "[net]\nretry = 0").expect("it is writable");

    let exports =
        company.variables().into_iter().map(|(name, value)| format!("export {name}='{value}'\n"));
    run_script(page, exports.chain([page.script()]).collect(), &company.cluster.scratch).await;

    assert_eq!(company.proxy.blocked_hosts(), [""; 0], "{} bypasses the mirror", page.path);
}

async fn run_script(page: &Page, mut script: String, scratch: &Scratch) {
    let place = scratch.path().join("place");
    // The test uses its own directory in place of the system's directories.
    for system in ["/etc/cratekeeper", "/var/lib/cratekeeper", "/srv/backup"] {
        script = script.replace(system, &format!("{}{system}", place.display()));
    }
    let file = scratch.path().join("commands.sh");
    fs::write(&file, script).expect("it is writable");
    let (success, said) = bash(scratch, &place, &file).await;
    assert!(success, "{} does not work as it stands:\n{said}", page.path);
}

/// `helm install` and `helm upgrade` need a Kubernetes cluster. Here they render the chart with the same values and refusals.
fn fake_install(programs: &Path) {
    let Some(helm) = installed_tool("helm") else { return };
    let script = format!(
        "#!/bin/sh\nverb=$1; shift\ncase $verb in install|upgrade) verb=template ;; esac\n\
         exec '{}' \"$verb\" \"$@\"\n",
        helm.display()
    );
    let text = programs.join("helm.txt");
    fs::write(&text, script).expect("it is writable");
    // A file that this process writes cannot be executed while a child of another test has inherited it.
    let copied =
        std::process::Command::new("install").arg(text).arg(programs.join("helm")).status();
    assert!(copied.expect("install starts").success());
}

/// Runs a script in `place`, with the folders `home` and `bin` of the scratch directory.
pub(crate) async fn bash(scratch: &Scratch, place: &Path, file: &Path) -> (bool, String) {
    let home = scratch.path().join("home");
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    let path = format!("{}:{}", scratch.path().join("bin").display(), variable("PATH"));
    let output = tokio::process::Command::new("bash")
        .arg(file)
        .current_dir(place)
        .env_clear()
        .env("PATH", path)
        .env("HOME", &home)
        .env("RUSTUP_HOME", rustup_home())
        .env("RUSTUP_TOOLCHAIN", variable("RUSTUP_TOOLCHAIN"))
        .env("CARGO_HOME", home.join(".cargo"))
        .env("CARGO_TARGET_DIR", scratch.path().join("target"))
        .env("CARGO_TERM_COLOR", "never")
        .envs(shared_go_cache())
        // Maven ends before Java's optimizing compiler pays off.
        .env("MAVEN_OPTS", "-XX:TieredStopAtLevel=1")
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(PAGE_WITHIN, output).await;
    let output = output.expect("the commands of a page end").expect("bash starts");
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&said).into_owned())
}

pub(crate) fn rustup_home() -> String {
    std::env::var("RUSTUP_HOME")
        .unwrap_or_else(|_| format!("{}/.rustup", std::env::var("HOME").unwrap_or_default()))
}

/// `cratekeeper dev`, run in the page's directory as a reader would run it.
struct Running {
    url: String,
    /// Ops address of the first node.
    ops: String,
    _process: Process,
}

impl Running {
    async fn start(scratch: &Scratch, place: &Path, nodes: usize, page: &Page) -> Running {
        let address = format!("127.0.0.1:{}", free_port());
        let data = place.join("cratekeeper-data");
        let mut arguments = vec![
            "dev".to_owned(),
            "--nodes".to_owned(),
            nodes.to_string(),
            "--http".to_owned(),
            address.clone(),
            "--data-dir".to_owned(),
            data.display().to_string(),
        ];
        arguments.extend(ISSUERS.map(|issuer| format!("--set={issuer}")));
        // Other pages need no lists of their images.
        if !page.path.ends_with("sboms.md") && !page.path.ends_with("vulnerabilities.md") {
            arguments.push("--no-sbom-worker".to_owned());
        }
        let log = scratch.log("dev");
        let mut process = Process::start("dev", &cratekeeper(), arguments, &log);
        let ops = wait_for("the stage is ready", async || {
            if let Some(status) = process.exited() {
                let said = fs::read_to_string(&log).unwrap_or_default();
                panic!("`cratekeeper dev` ended ({status}): {said}");
            }
            let nodes: Value =
                serde_json::from_slice(&fs::read(data.join("nodes.json")).ok()?).ok()?;
            let mut all = Vec::new();
            for node in nodes.as_array()? {
                node["pid"].as_u64()?;
                let ops = format!("http://{}", node["ops"].as_str()?);
                let probe = Client::new(&ops, NO_TOKEN);
                let answer = probe.try_send(reqwest::Method::GET, "/readyz", None, &[]);
                if answer.await.ok()?.status != 200 {
                    return None;
                }
                all.push(ops);
            }
            all.into_iter().next()
        })
        .await;
        fs::copy(data.join("admin-token"), place.join("admin-token")).expect("dev wrote it");
        Running { url: format!("http://{address}"), ops, _process: process }
    }
}
