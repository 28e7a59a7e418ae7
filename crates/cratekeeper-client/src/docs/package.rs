//! What cargo knows about a package: its library, the settings for its documentation, and its dependencies.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_domain::CrateName;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cargo::Cargo;
use super::toolchain::Toolchain;

/// Kinds of targets that are programs.
const PROGRAMS: [&str; 5] = ["bin", "example", "test", "bench", "custom-build"];

/// The output of `cargo metadata`.
#[derive(Deserialize)]
pub(super) struct Metadata {
    pub(super) packages: Vec<ListedPackage>,
    resolve: Option<Resolve>,
    pub(super) workspace_root: PathBuf,
}

#[derive(Deserialize)]
pub(super) struct ListedPackage {
    id: String,
    pub(super) name: String,
    pub(super) version: String,
    source: Option<String>,
    pub(super) manifest_path: PathBuf,
    /// Registries to which it may be published. `None` means any.
    pub(super) publish: Option<Vec<String>>,
    targets: Vec<Target>,
    /// `[package.metadata]`
    metadata: Option<Value>,
}

#[derive(Deserialize)]
struct Target {
    kind: Vec<String>,
    name: String,
}

#[derive(Deserialize)]
struct Resolve {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
struct Node {
    id: String,
    dependencies: Vec<String>,
}

/// A package with a library.
pub(super) struct Package {
    id: String,
    pub(super) manifest: PathBuf,
    /// Name of the library in Rust, and of its folder in the documentation.
    pub(super) library: String,
    settings: Settings,
}

/// `[package.metadata.docs.rs]`, as far as it makes sense with a stable compiler and a single target.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
struct Settings {
    features: Vec<String>,
    all_features: bool,
    no_default_features: bool,
    default_target: Option<String>,
    targets: Vec<String>,
    rustdoc_args: Vec<String>,
}

/// The package of a library, for the links in the documentation.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Dependency {
    package: String,
    version: String,
    /// Index URL. `None` for packages in folders, such as members of the same workspace.
    registry: Option<String>,
}

impl Package {
    pub(super) async fn read(manifest: &Path, cargo: &Cargo) -> anyhow::Result<Package> {
        let manifest = &dunce::canonicalize(manifest)?;
        let metadata = cargo.metadata(manifest, &["--no-deps".to_owned()]).await?;
        Package::find(&metadata, manifest)
    }

    /// Finds the package with this manifest in the output of `cargo metadata`.
    pub(super) fn find(metadata: &[u8], manifest: &Path) -> anyhow::Result<Package> {
        let metadata: Metadata = parse(metadata)?;
        let mut packages = metadata.packages.into_iter();
        let package = packages.find(|package| package.manifest_path == *manifest);
        let package = package.context("the tarball contains no package")?;
        let library = package.library();
        let library = library.with_context(|| {
            format!("`{}` has no library, so it has no documentation", package.name)
        })?;
        let settings = Settings::read(package.metadata.as_ref())
            .context("invalid `[package.metadata.docs.rs]` in `Cargo.toml`")?;
        Ok(Package { library, settings, id: package.id, manifest: package.manifest_path })
    }

    /// Returns the features for commands of cargo.
    pub(super) fn features(&self) -> Vec<String> {
        let settings = &self.settings;
        let mut arguments = Vec::new();
        if settings.all_features {
            arguments.push("--all-features".to_owned());
        }
        if settings.no_default_features {
            arguments.push("--no-default-features".to_owned());
        }
        if !settings.features.is_empty() {
            arguments.push(format!("--features={}", settings.features.join(",")));
        }
        arguments
    }

    /// Returns the target that docs.rs would show first, unless it is the host.
    pub(super) fn target(&self, toolchain: &Toolchain) -> Option<&str> {
        let Settings { default_target, targets, .. } = &self.settings;
        let target = default_target.as_ref().or(targets.first())?;
        Some(target.as_str()).filter(|target| *target != toolchain.host)
    }

    /// Returns the arguments for rustdoc, which often need a nightly compiler. So do crates with `--cfg docsrs`.
    pub(super) fn rustdoc_arguments(&self, toolchain: &Toolchain) -> Vec<String> {
        if !toolchain.is_nightly {
            return Vec::new();
        }
        let unstable = ["-Zunstable-options", "--cfg=docsrs"].map(str::to_owned);
        let own = self.settings.rustdoc_args.iter().cloned();
        unstable.into_iter().chain(own).collect()
    }

    /// Downloads the dependencies for all installed targets. Returns them by the names of their libraries.
    pub(super) async fn resolve(
        &self,
        toolchain: &Toolchain,
        cargo: &Cargo,
    ) -> anyhow::Result<BTreeMap<String, Dependency>> {
        let mut arguments = self.features();
        let targets = toolchain.targets.iter();
        arguments.extend(targets.map(|target| format!("--filter-platform={target}")));
        let metadata = cargo.metadata(&self.manifest, &arguments).await?;
        Ok(parse(&metadata)?.dependencies(self))
    }
}

pub(super) fn parse(metadata: &[u8]) -> anyhow::Result<Metadata> {
    serde_json::from_slice(metadata).context("cannot read the output of `cargo metadata`")
}

impl Metadata {
    /// Returns the library of a package and all that it uses, directly or not. Of two versions, the one with fewer steps between them counts.
    fn dependencies(&self, package: &Package) -> BTreeMap<String, Dependency> {
        let packages = self.packages.iter().map(|listed| (&*listed.id, listed));
        let packages: BTreeMap<&str, &ListedPackage> = packages.collect();
        let nodes = self.resolve.iter().flat_map(|resolve| &resolve.nodes);
        let nodes: BTreeMap<&str, &Node> = nodes.map(|node| (&*node.id, node)).collect();
        let mut found = BTreeMap::new();
        let mut seen = BTreeSet::from([&*package.id]);
        let mut next = VecDeque::from([&*package.id]);
        while let Some(id) = next.pop_front() {
            let dependencies = nodes.get(id).into_iter().flat_map(|node| &node.dependencies);
            next.extend(dependencies.map(|id| &**id).filter(|id| seen.insert(*id)));
            if let Some(listed) = packages.get(id)
                && let (Some(library), Some(dependency)) = (listed.library(), listed.dependency())
            {
                found.entry(library).or_insert(dependency);
            }
        }
        found
    }
}

impl ListedPackage {
    pub(super) fn library(&self) -> Option<String> {
        let is_program = |kind: &String| PROGRAMS.contains(&&**kind);
        let mut targets = self.targets.iter();
        let library = targets.find(|target| !target.kind.iter().any(is_program))?;
        Some(library.name.replace('-', "_"))
    }

    /// Returns `None` for packages that no registry has, such as those of a Git repository.
    fn dependency(&self) -> Option<Dependency> {
        let source = self.source.as_deref();
        if source.is_some_and(|source| source.starts_with("git+")) {
            return None;
        }
        CrateName::parse(&self.name).ok()?;
        let index = source.map(|source| source.strip_prefix("registry+").unwrap_or(source));
        Some(Dependency {
            package: self.name.clone(),
            version: self.version.clone(),
            registry: index.map(str::to_owned),
        })
    }
}

impl Settings {
    /// The table can also be `[package.metadata."docs.rs"]`.
    fn read(metadata: Option<&Value>) -> anyhow::Result<Settings> {
        let metadata = metadata.unwrap_or(&Value::Null);
        let tables = [&metadata["docs"]["rs"], &metadata["docs.rs"]];
        let Some(table) = tables.into_iter().find(|table| !table.is_null()) else {
            return Ok(Settings::default());
        };
        Ok(Settings::deserialize(table)?)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const OWN: &str = "sparse+https://crates.example.com/index/";

    fn listed(id: &str, name: &str, source: Option<&str>) -> Value {
        let library = name.replace('-', "_");
        json!({
            "id": id, "name": name, "version": id.split('@').nth(1), "source": source, "manifest_path": "/Cargo.toml",
            "metadata": null,
            "targets": [{"kind": ["bin"], "name": "tool"}, {"kind": ["proc-macro"], "name": library}],
        })
    }

    #[test]
    fn links_lead_to_the_nearest_version_of_a_library() {
        let crates_io = "registry+https://github.com/rust-lang/crates.io-index";
        let metadata = json!({
            "workspace_root": "/",
            "packages": [
                listed("anvils@1.0.0", "anvils", None),
                listed("forge-metal@2.0.0", "forge-metal", Some(OWN)),
                listed("forge-metal@1.0.0", "forge-metal", Some(OWN)),
                listed("serde@1.0.0", "serde", Some(crates_io)),
                listed("ore@1.0.0", "ore", Some("git+https://git.example.com/ore#0123")),
            ],
            "resolve": {"nodes": [
                {"id": "anvils@1.0.0", "dependencies": ["serde@1.0.0", "ore@1.0.0", "forge-metal@2.0.0"]},
                {"id": "serde@1.0.0", "dependencies": ["forge-metal@1.0.0"]},
            ]},
        });
        let metadata = parse(metadata.to_string().as_bytes()).expect("metadata");
        let package = Package {
            id: "anvils@1.0.0".to_owned(),
            manifest: PathBuf::new(),
            library: "anvils".to_owned(),
            settings: Settings::default(),
        };
        let found = serde_json::to_value(metadata.dependencies(&package)).expect("JSON");
        let crates_io = "https://github.com/rust-lang/crates.io-index";
        let wanted = json!({
            "anvils": {"package": "anvils", "version": "1.0.0", "registry": null},
            "forge_metal": {"package": "forge-metal", "version": "2.0.0", "registry": OWN},
            "serde": {"package": "serde", "version": "1.0.0", "registry": crates_io},
        });
        assert_eq!(found, wanted);
    }

    #[test]
    fn settings_for_docs_rs_apply() {
        let table = json!({"features": ["a", "b"], "no-default-features": true, "targets": ["wasm32-unknown-unknown"], "rustc-args": ["-g"]});
        for metadata in [json!({"docs": {"rs": table}, "other": 1}), json!({"docs.rs": table})] {
            let settings = Settings::read(Some(&metadata)).expect("valid settings");
            assert_eq!(settings.features, ["a", "b"]);
            assert!(settings.no_default_features && !settings.all_features);
            assert_eq!(settings.targets, ["wasm32-unknown-unknown"]);
        }
        let wrong = json!({"docs": {"rs": {"features": "a"}}});
        assert!(Settings::read(Some(&wrong)).is_err());
        assert!(Settings::read(None).is_ok());
    }
}
