//! The shape of the repository itself: which crate may use which, what files are called and how they begin.

mod builds;
mod domain_layers;
mod first_start;
mod guides;
mod manual;
mod names;
mod test_runs;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use cargo_metadata::{DependencyKind, MetadataCommand};
use cratekeeper_tests::workspace;

/// Who may depend on whom, without the prefix `cratekeeper-`. The tests may use anything.
const MAY_USE: [(&str, &str); 21] = [
    ("faults", ""),
    ("domain", ""),
    ("base", "domain faults"),
    ("api", "base domain"),
    ("formats", "api domain"),
    ("identity", "base domain"),
    ("wire", "domain"),
    ("pages", "api domain formats"),
    ("store", "base domain faults"),
    ("upstream", "base domain faults"),
    ("state", "base domain faults wire"),
    // No other crate may use the state, because only the cluster knows whether it is current.
    ("cluster", "base domain faults state wire"),
    ("client", "api base domain faults formats wire upstream"),
    ("downloads", "base cluster domain faults store"),
    ("mirror", "api base cluster domain downloads faults formats store upstream wire"),
    // Backups read the history of a running registry through the client.
    ("backup", "api base client cluster domain downloads faults formats mirror store wire"),
    ("services", "api base cluster domain downloads faults formats identity mirror store upstream"),
    (
        "http",
        "api backup base cluster domain downloads faults formats identity mirror services store upstream wire",
    ),
    (
        "web",
        "api backup base cluster domain downloads faults formats http identity mirror pages services store wire",
    ),
    (
        "node",
        "api backup base client cluster domain downloads faults formats http identity mirror services store upstream web wire",
    ),
    ("server", "client node"),
];

/// Written by a program, see `cratekeeper-wire`.
const GENERATED: &str = "cratekeeper-wire/src/generated";

/// They look at the others from outside, and nothing is built on them.
const OUTSIDE: [&str; 2] = ["cratekeeper-bench", "cratekeeper-tests"];

/// Crates that only some of ours may name.
const ONLY_IN: [(&str, &[&str]); 17] = [
    ("fail", &["cratekeeper-faults"]),
    ("openraft", &["cratekeeper-cluster"]),
    ("rocksdb", &["cratekeeper-state", "cratekeeper-cluster"]),
    // The generated client and server are part of what is said between nodes.
    ("tonic", &["cratekeeper-wire", "cratekeeper-cluster"]),
    ("prost", &["cratekeeper-wire", "cratekeeper-state", "cratekeeper-cluster"]),
    ("aws-sdk-s3", &["cratekeeper-store"]),
    ("aws-config", &["cratekeeper-store"]),
    // The command line calls the API of our own registry. All requests to other registries come from `cratekeeper-upstream`, and those to
    // issuers of identity tokens from `cratekeeper-identity`.
    (
        "reqwest",
        &[
            "cratekeeper-backup",
            "cratekeeper-client",
            "cratekeeper-identity",
            "cratekeeper-node",
            "cratekeeper-services",
            "cratekeeper-upstream",
        ],
    ),
    ("jsonwebtoken", &["cratekeeper-identity"]),
    ("oauth2", &["cratekeeper-identity"]),
    ("crates-index", &["cratekeeper-upstream"]),
    ("axum", &["cratekeeper-http", "cratekeeper-node", "cratekeeper-services", "cratekeeper-web"]),
    ("clap", &["cratekeeper-backup", "cratekeeper-client", "cratekeeper-node"]),
    ("config", &["cratekeeper-node"]),
    // Only one crate writes HTML.
    ("ammonia", &["cratekeeper-pages"]),
    ("maud", &["cratekeeper-pages"]),
    ("pulldown-cmark", &["cratekeeper-pages"]),
];

const NOT_IN_THE_DOMAIN: [&str; 9] =
    ["tokio", "prost", "rocksdb", "axum", "reqwest", "getrandom", "rand", "openraft", "tonic"];

const FORBIDDEN_NAMES: [&str; 10] = [
    "common", "util", "utils", "helpers", "types", "core", "manager", "provider", "handler",
    "wrapper",
];

#[test]
fn crates_use_only_what_lies_below_them() {
    let answer = MetadataCommand::new().current_dir(workspace()).no_deps().exec();
    let metadata = answer.expect("cargo metadata works");
    for package in metadata.packages {
        let name = package.name.as_str();
        if OUTSIDE.contains(&name) {
            continue;
        }
        let place = MAY_USE.iter().find(|(user, _)| name == format!("cratekeeper-{user}"));
        let (_, allowed) =
            place.unwrap_or_else(|| panic!("{name}: a crate without a place in the layout"));
        for dependency in &package.dependencies {
            // These belong to the integration tests.
            if name == "cratekeeper-server" && dependency.kind == DependencyKind::Development {
                continue;
            }
            let used = dependency.name.as_str();
            if let Some(ours) = used.strip_prefix("cratekeeper-") {
                assert!(allowed.split(' ').any(|it| it == ours), "{name} must not use {used}");
            }
            let only = ONLY_IN.iter().find(|(one, _)| *one == used);
            if let (Some((_, owners)), DependencyKind::Normal) = (only, dependency.kind) {
                assert!(owners.contains(&name), "only {owners:?} may use {used}, not {name}");
            }
            let normal = dependency.kind == DependencyKind::Normal;
            let outside = name == "cratekeeper-domain" && NOT_IN_THE_DOMAIN.contains(&used);
            assert!(!(normal && outside), "the domain must not use {used}");
        }
    }
}

/// Cargo reads the manifests of all members, also to build only the program.
#[test]
fn the_build_of_the_image_sees_the_whole_workspace() {
    let allowed = read(&workspace().join(".dockerignore"));
    let manifest: toml::Table = read(&workspace().join("Cargo.toml")).parse().expect("TOML");
    let members = manifest["workspace"]["members"].as_array();
    for member in members.expect("a list") {
        let folder = member.as_str().expect("a path").trim_end_matches("/*");
        let line = format!("!/{folder}");
        assert!(allowed.lines().any(|it| it == line), "add `{line}`");
    }
}

/// The modules of a folder from top to bottom. Each uses only those on later lines.
struct Layers {
    folder: &'static str,
    lines: &'static [&'static str],
    /// Modules that still use one above them. This list may only shrink.
    upward: &'static [(&'static str, &'static str)],
}

const CLUSTER_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-cluster/src",
    lines: &[
        "simulation",
        "leader_task",
        "cluster",
        "read",
        "node",
        "peer",
        "node_file raft",
        "snapshot",
        "delays raft_types serving",
        "api fitness net",
        "condition",
        "disk_condition read_lease",
        "certificates clock cookie_key disk_space identity",
        "running_time simulated_calls simulated_disk",
    ],
    upward: &[],
};

const PEER_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-cluster/src/peer",
    lines: &[
        "server",
        "admission execution",
        "downloads forward probes slow_disks",
        "client",
        "append commands forward_encoding snapshot",
        "dial host peers",
        "accept",
        "tls",
        "connection encoding identity newest_vote refusals reports tls_faults trace",
    ],
    upward: &[],
};

const CLIENT_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-client/src",
    lines: &[
        "program",
        "cli",
        "credential_provider login",
        "environment events import owners policy publish setup trust",
        "accounts audit cluster docs file limit namespace ops package recall retention sbom smoke team tokens upstreams usage verify webhook whoami",
        "cargo_connection",
        "probes user_settings version_list worker",
        "backup_api node print",
        "global",
        "client",
        "release_name sbom_files",
        "lock_file",
        "expiry passwords release signals terminal text_file typed",
    ],
    upward: &[],
};

const NODE_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-node/src",
    lines: &[
        "cli",
        "dev simulation",
        "serve",
        "routes",
        "certificates observe openapi",
        "config",
        "secret_file",
    ],
    // The document of the API is one of the routes that it describes.
    upward: &[("openapi", "routes")],
};

const SERVICES_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-services/src",
    lines: &[
        "app",
        "storage webhooks",
        "listings recall",
        "audit",
        "authentication listen refusals",
        "addresses releases tasks",
    ],
    // `App` contains their state, and their work needs `App`.
    upward: &[
        ("audit", "app"),
        ("listings", "app"),
        ("recall", "app"),
        ("storage", "app"),
        ("webhooks", "app"),
    ],
};

const AUDIT_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-services/src/audit",
    lines: &[
        "report sboms",
        "problems unchecked",
        "verdict",
        "dismissals expected lists refusals sentences",
        "findings gaps own",
    ],
    upward: &[],
};

const STORAGE_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-services/src/storage",
    lines: &["quotas", "usage", "retention", "existing_objects"],
    upward: &[],
};

const HTTP_LAYERS: Layers = Layers {
    folder: "crates/cratekeeper-http/src",
    lines: &[
        "routes",
        "files images",
        "api",
        "mirror",
        "cargo",
        "uploads",
        "response",
        "request",
        "error",
        "limits schema time",
    ],
    upward: &[],
};

#[test]
fn modules_of_the_cluster_use_only_those_below_them() {
    CLUSTER_LAYERS.assert_kept();
    PEER_LAYERS.assert_kept();
}

#[test]
fn modules_of_the_client_use_only_those_below_them() {
    CLIENT_LAYERS.assert_kept();
}

#[test]
fn modules_of_the_node_use_only_those_below_them() {
    NODE_LAYERS.assert_kept();
    SERVICES_LAYERS.assert_kept();
    AUDIT_LAYERS.assert_kept();
    STORAGE_LAYERS.assert_kept();
    HTTP_LAYERS.assert_kept();
}

impl Layers {
    fn assert_kept(&self) {
        let root = workspace().join(self.folder);
        let mut files = Vec::new();
        collect(&root, &mut files);
        let mut unused = self.upward.to_vec();
        for file in files {
            let path = file.strip_prefix(&root).expect("it is below");
            let top = path.iter().next().expect("a file has a path");
            let own = top.to_str().expect("a name").trim_end_matches(".rs");
            // Tests may use everything.
            if path.to_string_lossy().contains("_tests") || ["lib", "main"].contains(&own) {
                continue;
            }
            let layer = self.of(own).unwrap_or_else(|| {
                panic!("add `{own}` to the layers of {} in this file", self.folder)
            });
            for used in self.used_in(&read(&file), path.components().count()) {
                let edge = (own, used.as_str());
                unused.retain(|known| *known != edge);
                let is_below = self.of(&used).is_none_or(|other| other > layer);
                assert!(
                    is_below || used == own || self.upward.contains(&edge),
                    "{} uses `{used}`, which does not lie below `{own}`",
                    path.display()
                );
            }
        }
        assert!(unused.is_empty(), "remove {unused:?} from `upward`");
    }

    fn of(&self, module: &str) -> Option<usize> {
        let mut lines = self.lines.iter().map(|line| line.split(' '));
        lines.position(|mut line| line.any(|name| name == module))
    }

    /// Returns what a file imports from the folder, without its tests. Its path below the folder has `depth` parts.
    fn used_in(&self, text: &str, depth: usize) -> Vec<String> {
        let before_tests = text.split("#[cfg(test)]\nmod tests").next();
        let code = without_comments(before_tests.unwrap_or_default());
        let relative = "super::".repeat(depth);
        let (_, module) = self.folder.split_once("/src").expect("it has sources");
        let absolute = format!("crate{}::", module.replace('/', "::"));
        let names = modules_after(&absolute, &code).chain(modules_after(&relative, &code));
        names.map(str::to_owned).collect()
    }
}

/// Comments may refer to every module.
fn without_comments(code: &str) -> String {
    let lines = code.lines();
    let code: Vec<&str> = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
    code.join("\n")
}

/// Returns the names that follow `prefix`, alone or in braces.
fn modules_after<'a>(prefix: &'a str, code: &'a str) -> impl Iterator<Item = &'a str> {
    code.split(prefix).skip(1).flat_map(|path| {
        let end = if path.starts_with('{') {
            path.find('}')
        } else {
            path.find(|c: char| !c.is_alphanumeric() && c != '_')
        };
        let names = path[..end.unwrap_or(path.len())].trim_start_matches('{');
        names.split(',').map(|name| name.trim().split("::").next().unwrap_or_default())
    })
}

#[test]
fn every_source_file_starts_with_its_purpose() {
    for path in sources() {
        let text = read(&path);
        assert!(text.starts_with("//!"), "{} does not open with //!", path.display());
    }
}

#[test]
fn no_file_has_a_vague_name() {
    for path in sources() {
        let name = path.file_stem().and_then(|stem| stem.to_str()).expect("a source has a name");
        assert!(!FORBIDDEN_NAMES.contains(&name), "{}", path.display());
        let vague = name.ends_with("_data") || name.ends_with("_info");
        assert!(!vague, "{}", path.display());
    }
}

#[test]
fn every_mutation_fits_the_code() {
    let patches = fs::read_dir(workspace().join("tests/mutations")).expect("the mutations");
    for patch in patches.flatten() {
        // `scripts/refresh-mutations` finds a patch by the path of its source file.
        let text = read(&patch.path());
        let source = text.lines().next().unwrap_or_default();
        let name = source
            .trim_start_matches("--- a/crates/cratekeeper-")
            .trim_end_matches(".rs")
            .replacen("src/", "", 1)
            .replace('/', "-");
        assert_eq!(patch.file_name(), *format!("{name}.patch"), "rename it");
        // The same options as in `scripts/build-mutated`.
        let tried = Command::new("patch")
            .args(["--dry-run", "--force", "--strip=1", "--fuzz=0", "--input"])
            .arg(patch.path())
            .current_dir(workspace())
            .output()
            .expect("patch starts");
        assert!(
            tried.status.success(),
            "{} does not apply; run scripts/refresh-mutations\n{}",
            patch.path().display(),
            String::from_utf8_lossy(&tried.stdout)
        );
    }
}

#[test]
fn comments_contain_no_open_tasks() {
    let marks = [["TO", "DO"].concat(), ["FIX", "ME"].concat(), ["XX", "X"].concat()];
    for path in sources() {
        let text = read(&path);
        for mark in &marks {
            assert!(!text.contains(mark.as_str()), "{} says {mark}", path.display());
        }
    }
}

#[test]
fn the_pages_for_contributors_name_what_exists() {
    let page = read(&workspace().join("ARCHITECTURE.md"));
    for (name, _) in MAY_USE {
        assert!(
            page.contains(&format!("cratekeeper-{name}")),
            "ARCHITECTURE.md does not mention {name}"
        );
    }
    let mut pages = vec![workspace().join("ARCHITECTURE.md"), workspace().join("CONTRIBUTING.md")];
    let design = fs::read_dir(workspace().join("docs/design")).expect("the design pages");
    pages.extend(design.flatten().map(|entry| entry.path()));
    for name in pages {
        let page = read(&name);
        // Every second piece lies between backticks.
        let quoted = page.split('`').skip(1).step_by(2);
        for path in quoted.filter(|text| is_path(text)) {
            let name = name.display();
            assert!(exists(path), "{name} names {path}, which does not exist");
        }
    }
}

/// Does this read as a path in the repository: a place in one of its directories, or a source file?
fn is_path(text: &str) -> bool {
    let plain =
        text.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));
    let roots = ["crates/", "proto/", "scripts/", "tests/", "deploy/", ".ci/"];
    plain && (roots.iter().any(|root| text.starts_with(root)) || text.ends_with(".rs"))
}

/// From the root, or (for source files) below any crate.
fn exists(path: &str) -> bool {
    let anywhere = || sources().iter().any(|source| source.ends_with(path));
    workspace().join(path).exists() || anywhere()
}

fn sources() -> Vec<PathBuf> {
    let mut found = Vec::new();
    for directory in ["crates", "tests"] {
        collect(&workspace().join(directory), &mut found);
    }
    assert!(found.len() > 20, "where are the sources? {found:?}");
    found
}

fn collect(directory: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(directory).expect("a directory of the repository").flatten() {
        let path = entry.path();
        if path.ends_with(GENERATED) {
            continue;
        }
        if path.is_dir() {
            collect(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
