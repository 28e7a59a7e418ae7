//! Builds the previous release from this repository's history, for tests in which both releases run together.
//!
//! The old sources stay unchanged, but the old manifests are merged with today's. Thus libraries have the same version and features as in the
//! build of the tests, and are not compiled a second time. Only those that the release pins, or needs in an incompatible version, keep their old one.
//! [`shipped_release`] keeps all of them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Instant;

use parking_lot::Mutex;
use semver::{Op, VersionReq};
use toml::{Table, Value};

use crate::binary::{build_command, target_dir, tools, work_dir, workspace};
use crate::cluster::Setup;
use crate::node::Node;
use crate::scratch::figure;
use crate::skip::require;

const DEPENDENCIES: [&str; 3] = ["dependencies", "dev-dependencies", "build-dependencies"];
const LEVEL_MAX: &str = "cluster.feature_level_max";

/// The libraries with which the release is built.
#[derive(Clone, Copy)]
enum Libraries {
    Current,
    /// Those of its own `Cargo.lock`.
    Locked,
}

/// The binary of the previous release. If the history is not available, skips the test and returns `None`.
pub fn previous_release() -> Option<&'static Path> {
    static BUILT: OnceLock<Option<PathBuf>> = OnceLock::new();
    let built = BUILT.get_or_init(|| build(Libraries::Current));
    require("git-history", built.as_deref())
}

/// Like [`previous_release`], but built from its own `Cargo.lock`. That takes as long as a first start.
pub fn shipped_release() -> Option<PathBuf> {
    require("git-history", build(Libraries::Locked))
}

/// The version of the previous release, such as `0.7.0`.
pub fn previous_version() -> String {
    version_and_commit().0
}

/// The commit of the previous release.
pub fn previous_commit() -> String {
    version_and_commit().1
}

fn version_and_commit() -> (String, String) {
    let line = fs::read_to_string(workspace().join("tests/previous-release"));
    let line = line.expect("the file names the release");
    let (version, commit) = line.trim().split_once(' ').expect("a version and a commit");
    (version.to_owned(), commit.to_owned())
}

impl Setup {
    /// Lets the previous release store data as it does at this feature level. Returns `None` like [`previous_release`].
    pub fn at_old_level(self, level: u32) -> Option<Setup> {
        Some(self.binary(previous_release()?).set(LEVEL_MAX, level))
    }
}

impl Node {
    /// Ends [`Setup::at_old_level`], from the next start on.
    pub fn use_this_release(&mut self) {
        self.use_binary(None);
        self.unset(LEVEL_MAX);
    }

    /// Restarts the only node of a cluster with this release.
    pub async fn upgrade(&mut self) {
        self.stop().await;
        self.use_this_release();
        self.start_and_wait().await;
    }
}

/// Builds the release only once. Its binary is kept with the tools, so it outlasts `cargo clean` and changes of today's libraries.
fn build(libraries: Libraries) -> Option<PathBuf> {
    static BUILDING: Mutex<()> = Mutex::new(());
    let _building = BUILDING.lock();
    let (version, commit) = version_and_commit();
    let binary = match libraries {
        Libraries::Current => format!("cratekeeper-{}", &commit[..7]),
        Libraries::Locked => format!("cratekeeper-{}-locked", &commit[..7]),
    };
    let kept = tools().join("releases").join(&binary);
    if kept.exists() {
        return Some(kept);
    }

    let began = Instant::now();
    let sources = work_dir().join("older").join(&commit);
    extract(&commit, &sources)?;
    let built = match libraries {
        Libraries::Current => compile_with_current_libraries(&sources, &binary),
        Libraries::Locked => compile_locked(&sources),
    };
    figure(&format!("building release {version}, s"), began.elapsed().as_secs());

    // An interrupted copy must not look like a kept program.
    let unfinished = kept.with_extension("unfinished");
    fs::create_dir_all(tools().join("releases")).expect("the tools are writable");
    fs::copy(built, &unfinished).expect("cargo has built it");
    fs::rename(unfinished, &kept).expect("the tools are writable");
    Some(kept)
}

/// Returns `None` if the clone lacks the commit.
fn extract(commit: &str, to: &Path) -> Option<()> {
    let known = Command::new("git")
        .current_dir(workspace())
        .args(["cat-file", "-e", &format!("{commit}^{{commit}}")])
        .stderr(Stdio::null())
        .status();
    if !known.is_ok_and(|status| status.success()) {
        return None;
    }
    let _ = fs::remove_dir_all(to);
    fs::create_dir_all(to).expect("the build directory is writable");
    let archive = to.join("sources.tar");
    let archived = Command::new("git")
        .current_dir(workspace())
        .args(["archive", "--output"])
        .arg(&archive)
        .arg(commit)
        .status();
    assert!(archived.is_ok_and(|status| status.success()), "git archive");
    let file = fs::File::open(&archive).expect("git wrote the archive");
    tar::Archive::new(file).unpack(to).expect("git wrote a tar");
    fs::remove_file(archive).expect("the build directory is writable");
    Some(())
}

/// It has a target directory of its own, because its program would replace today's.
fn compile_locked(sources: &Path) -> PathBuf {
    let target = sources.with_file_name("locked");
    let mut command = cargo_build(sources);
    command.args(["--locked", "--bin", "cratekeeper", "--target-dir"]).arg(&target);
    compile(command.env("CARGO_INCREMENTAL", "0").env("CARGO_PROFILE_DEV_DEBUG", "false"));
    target.join("debug/cratekeeper")
}

fn compile_with_current_libraries(sources: &Path, binary: &str) -> PathBuf {
    join_manifests(sources, binary);
    fs::copy(workspace().join("Cargo.lock"), sources.join("Cargo.lock"))
        .expect("the sources can be completed");

    // The old tests are not run. Their manifest is needed only to request the same features as today's tests.
    for stub in ["tests/src/lib.rs", "tests/it/main.rs"] {
        let stub = sources.join(stub);
        let folder = stub.parent().expect("it is in a directory");
        fs::remove_dir_all(folder).and_then(|()| fs::create_dir(folder)).expect("writable");
        fs::write(stub, "//! Nothing.\n").expect("the build directory is writable");
    }

    let mut command = cargo_build(sources);
    // The value of this variable becomes a part of the file names of our own crates, and `env` only runs the compiler. With a path that
    // belongs to this release, cargo can never take its crates for those of another release with the same version, or for today's.
    let compiler = sources.join("env");
    if !compiler.exists() {
        std::os::unix::fs::symlink("/usr/bin/env", &compiler).expect("the sources are writable");
    }
    command.env("RUSTC_WORKSPACE_WRAPPER", compiler);
    // With the empty test, cargo selects the same features as for tests.
    compile(command.args(["--workspace", "--test", "it", "--bin", binary]));
    target_dir().join("debug").join(binary)
}

fn cargo_build(sources: &Path) -> Command {
    let mut command = build_command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(["build", "--manifest-path"]).arg(sources.join("Cargo.toml"));
    command
}

fn compile(command: &mut Command) {
    let output = command.output().expect("cargo starts");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "the previous release:\n{said}");
    let compiled = said.lines().filter(|line| line.contains("Compiling"));
    figure("packages compiled for the previous release", compiled.count());
}

fn join_manifests(sources: &Path, binary: &str) {
    let root = Path::new("Cargo.toml");
    let (mut old, new) = (read(&sources.join(root)), read(&workspace().join(root)));
    let dependencies = |manifest: &Table| -> Table {
        let tables = manifest["workspace"]["dependencies"].as_table();
        tables.cloned().expect("a table of dependencies")
    };
    let updated = updated_libraries(&dependencies(&old), &dependencies(&new));
    let joined = join(dependencies(&old), &dependencies(&new));
    old["workspace"]["dependencies"] = joined.into();
    // Without the benchmarks.
    old["workspace"]["members"] = vec!["crates/*", "tests"].into();
    old.extend(new.get("profile").map(|profile| ("profile".to_owned(), profile.clone())));
    // No one edits or debugs these crates, and they compile faster without the data for that.
    let profile = old["profile"]["dev"].as_table_mut().expect("a profile");
    profile.extend(["debug", "incremental"].map(|key| (key.to_owned(), false.into())));
    // Optimizing the old crates would take longer than the few tests that run them.
    let optimized = profile["package"].as_table_mut().expect("a table");
    optimized.retain(|name, _| !name.starts_with("cratekeeper-"));
    write(&sources.join(root), &old);

    let old_crates = crates(sources);
    let new_crates = crates(&workspace());
    let new_crates = new_crates.iter().filter(|name| !old_crates.contains(name));
    let new_crates: Vec<Table> =
        new_crates.map(|name| read(&workspace().join(name).join("Cargo.toml"))).collect();
    for package in old_crates.iter().chain([&PathBuf::from("tests")]) {
        let manifest = package.join("Cargo.toml");
        let mut old = read(&sources.join(&manifest));
        let today = workspace().join(&manifest);
        if today.exists() {
            let mut new = read(&today);
            if package == Path::new("tests") {
                // Libraries of crates that did not exist yet turn on features of others.
                for new_crate in &new_crates {
                    require_dependencies(&mut new, new_crate);
                }
            }
            for kind in DEPENDENCIES {
                let of = |manifest: &Table| manifest.get(kind).and_then(Value::as_table).cloned();
                let joined = join(of(&old).unwrap_or_default(), &of(&new).unwrap_or_default());
                old.insert(kind.to_owned(), joined.into());
            }
        }
        if package == Path::new("tests") {
            // Remove the programs of the old tests, and features that refer to old dependencies.
            old.remove("bin");
            old.remove("features");
            use_updated_libraries(&mut old, "dependencies", &updated);
        } else if package.ends_with("cratekeeper-server") {
            use_updated_libraries(&mut old, "dev-dependencies", &updated);
        }
        let programs = old.get_mut("bin").and_then(Value::as_array_mut);
        for program in programs.into_iter().flatten() {
            program["name"] = binary.into();
        }
        write(&sources.join(manifest), &old);
    }
}

/// Returns today's versions of the libraries that the release needs in an incompatible one. Pinned versions may exclude each other.
fn updated_libraries(old: &Table, new: &Table) -> Table {
    let mut updated = new.clone();
    updated.retain(|name, today| {
        let today = series(&detailed(today));
        old.get(name).is_some_and(|before| series(&detailed(before)) != today)
            && today.is_some_and(|it| !it.starts_with('='))
    });
    updated
}

/// Gives the empty tests today's versions. They turn on features of shared libraries, which would otherwise be compiled again with all their users.
fn use_updated_libraries(manifest: &mut Table, kind: &str, updated: &Table) {
    let dependencies = manifest[kind].as_table_mut().expect("a table of dependencies");
    for (name, today) in updated {
        let mut renamed = detailed(today);
        renamed.entry("package").or_insert_with(|| name.as_str().into());
        dependencies.remove(name);
        dependencies.insert(format!("{name}-today"), renamed.into());
    }
}

/// Returns the directories of our crates, such as `crates/cratekeeper-wire`.
fn crates(root: &Path) -> Vec<PathBuf> {
    let crates = fs::read_dir(root.join("crates")).expect("the sources have crates");
    let names = crates.map(|entry| entry.expect("it is readable").file_name());
    names.map(|name| Path::new("crates").join(name)).collect()
}

/// Adds the dependencies of `other` to those of `manifest`.
fn require_dependencies(manifest: &mut Table, other: &Table) {
    let dependencies = |manifest: &Table| {
        let table = manifest.get("dependencies").and_then(Value::as_table);
        table.cloned().unwrap_or_default()
    };
    let joined = join(dependencies(manifest), &dependencies(other));
    manifest.insert("dependencies".to_owned(), joined.into());
}

/// Merges the dependencies. If both releases have a dependency in compatible versions, today's is used, with the features of both. Our own crates
/// stay as they were, and nothing that was required becomes optional.
fn join(mut old: Table, new: &Table) -> Table {
    for (name, today) in new {
        if name.starts_with("cratekeeper-") {
            continue;
        }
        let mut today = detailed(today);
        let features = |dependency: &Table| -> Vec<Value> {
            let features = dependency.get("features").and_then(Value::as_array);
            features.cloned().unwrap_or_default()
        };
        if let Some(before) = old.get(name).map(detailed) {
            if series(&before) != series(&today) {
                // The old code may not compile with the other version.
                continue;
            }
            let mut all = features(&today);
            all.extend(features(&before));
            all.dedup();
            today.insert("features".to_owned(), all.into());
            for restriction in ["default-features", "optional"] {
                if !before.contains_key(restriction) {
                    today.remove(restriction);
                }
            }
        }
        old.insert(name.clone(), today.into());
    }
    old
}

/// Returns what compatible versions share: `0.6` for `0.6.4`, and `1` for `1.2`. A pinned version is compatible with no other.
fn series(dependency: &Table) -> Option<String> {
    let requirement = dependency.get("version")?.as_str()?;
    let requirement = VersionReq::parse(requirement).ok()?;
    let first = requirement.comparators.first()?;
    Some(match (first.op, first.major) {
        (Op::Exact, _) => first.to_string(),
        (_, 0) => format!("0.{}", first.minor?),
        (_, major) => major.to_string(),
    })
}

fn detailed(dependency: &Value) -> Table {
    match dependency {
        Value::Table(table) => table.clone(),
        version => Table::from_iter([("version".to_owned(), version.clone())]),
    }
}

fn read(manifest: &Path) -> Table {
    let text = fs::read_to_string(manifest).expect("a manifest can be read");
    text.parse().expect("a manifest is TOML")
}

fn write(manifest: &Path, content: &Table) {
    let text = toml::to_string(content).expect("a manifest is TOML");
    fs::write(manifest, text).expect("the build directory is writable");
}
