//! Reads the packages in a `Cargo.lock` of any version.

use std::collections::{HashMap, HashSet};

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection, is_crates_io, mirror_at};
use serde::Deserialize;

use crate::sbom::{Component, Sbom, UncheckedReason};

/// The part of a `Cargo.lock` that names packages.
#[derive(Deserialize)]
struct LockFile {
    #[serde(default)]
    package: Vec<LockedPackage>,
    /// The project itself, in the oldest files.
    root: Option<LockedPackage>,
    /// Contains the checksums if cargo 1.40 or older has written the file.
    #[serde(default)]
    metadata: toml::Table,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize)]
pub struct LockedPackage {
    pub name: String,
    pub version: String,
    /// Missing for packages in the project's own directories.
    pub source: Option<String>,
    pub checksum: Option<String>,
    /// Names, each with version and source if several packages have the same.
    #[serde(default)]
    dependencies: Vec<String>,
}

impl LockedPackage {
    /// Returns the index URL of the registry that the package comes from.
    pub fn index(&self) -> Option<&str> {
        let source = self.source.as_deref()?;
        let is_sparse = source.starts_with("sparse+");
        source.strip_prefix("registry+").or(is_sparse.then_some(source))
    }

    /// Returns the packages that this one depends on. `all` are those of the same lock file.
    pub fn dependencies<'a>(
        &'a self,
        all: &'a [LockedPackage],
    ) -> impl Iterator<Item = Result<&'a LockedPackage, Rejection>> {
        let found = move |text: &String| {
            let mut namesakes = all.iter().filter(|package| text.starts_with(&package.name));
            let missing = || format!("{} needs `{text}`, which is missing", self.name);
            namesakes
                .find(|it| it.spellings().contains(text))
                .ok_or_else(|| Rejection::invalid(missing()))
        };
        self.dependencies.iter().map(found)
    }

    fn is_public(&self) -> bool {
        self.index().is_some_and(|index| is_crates_io(index) || mirror_at(index).is_some())
    }

    /// Returns the texts by which other packages can depend on this one.
    fn spellings(&self) -> [String; 3] {
        let LockedPackage { name, version, .. } = self;
        // Only the package itself names the commit.
        let source = self.source.as_deref().and_then(|it| it.split('#').next()).unwrap_or_default();
        [name.clone(), format!("{name} {version}"), format!("{name} {version} ({source})")]
    }
}

pub fn packages_in(text: &str) -> Result<Vec<LockedPackage>, Rejection> {
    let reject = |error: toml::de::Error| Rejection::invalid(error.to_string());
    let table: toml::Table = toml::from_str(text).map_err(reject)?;
    let is = |key: &str, kind: fn(&toml::Value) -> bool| table.get(key).is_some_and(kind);
    // Without this check, the `Cargo.toml` of a workspace would look like a lock file without packages.
    let has_packages = is("package", toml::Value::is_array) || is("root", toml::Value::is_table);
    if !has_packages && !is("version", toml::Value::is_integer) {
        return invalid("expected a `Cargo.lock`, which `cargo generate-lockfile` creates");
    }

    let file: LockFile = table.try_into().map_err(reject)?;
    let mut packages = file.package;
    packages.extend(file.root);
    for package in packages.iter_mut().filter(|it| it.checksum.is_none()) {
        let source = package.source.as_deref().unwrap_or_default();
        let key = format!("checksum {} {} ({source})", package.name, package.version);
        let checksum = file.metadata.get(&key).and_then(toml::Value::as_str);
        package.checksum = checksum.map(str::to_owned);
    }
    Ok(packages)
}

/// Lists the packages of one lock file. A patch counts as the public crate that it replaces.
pub fn to_sbom(packages: &[LockedPackage]) -> Sbom {
    let patches = find_patches(packages);
    let mut sbom = Sbom::default();
    for package in packages {
        let LockedPackage { name, version, .. } = package;
        let is_public = package.is_public() || patches.contains(package);
        if is_public || package.index().is_some() {
            sbom.add(Component { is_public, ..Component::of(Format::Crate, name, version) }, []);
            continue;
        }

        sbom.add_local_crate(name, version);
        // Unlike a directory of the project, a Git repository is usually the work of others.
        if package.source.is_some() {
            sbom.add(Component::without_url(name, version, UncheckedReason::NoRegistry), []);
        }
    }
    sbom
}

/// Returns the packages from directories and Git that a public crate needs, also through each other. Only `[patch]` can cause that.
fn find_patches(packages: &[LockedPackage]) -> HashSet<&LockedPackage> {
    let mut candidates = HashMap::<String, Vec<&LockedPackage>>::new();
    for package in packages.iter().filter(|it| it.index().is_none()) {
        for spelling in package.spellings() {
            candidates.entry(spelling).or_default().push(package);
        }
    }

    let mut patches = HashSet::new();
    let mut dependents = Vec::from_iter(packages.iter().filter(|it| it.is_public()));
    while let Some(dependent) = dependents.pop() {
        let needed = dependent.dependencies.iter().filter_map(|text| candidates.remove(text));
        dependents.extend(needed.flatten().filter(|package| patches.insert(*package)));
    }
    patches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_lock_files_have_checksums_too() {
        let url = "registry+https://old.example.com/index";
        let package =
            format!("[[package]]\nname = \"anvils\"\nversion = \"1.0.0\"\nsource = \"{url}\"\n");
        let old = format!("{package}[metadata]\n\"checksum anvils 1.0.0 ({url})\" = \"ab\"\n");
        let new = format!("{package}checksum = \"ab\"\n");
        let new = packages_in(&new).expect("a lock file");
        assert_eq!(new[0].checksum.as_deref(), Some("ab"));
        assert_eq!(packages_in(&old).expect("an old lock file"), new);
    }

    #[test]
    fn only_what_a_public_crate_needs_is_a_patch() {
        let text = "root = { name = 'app', version = '1.0.0', dependencies = ['kit 2.0.0'] }
            package = [
                { name = 'web', version = '1.0.0', source = 'sparse+https://a.example/upstream/crates-io/index/', dependencies = ['kit 1.0.0 (git+https://b.example)'] },
                { name = 'kit', version = '1.0.0', source = 'git+https://b.example#01', dependencies = ['macros'] },
                { name = 'kit', version = '2.0.0' },
                { name = 'macros', version = '1.0.0', dependencies = ['macros'] },
            ]";
        let list = to_sbom(&packages_in(text).unwrap());
        let label = |it: &Component| format!("{} {}", it.name, it.version);

        let public = Vec::from_iter(list.components().filter(|it| it.is_public).map(label));
        assert_eq!(public, ["kit 1.0.0", "macros 1.0.0", "web 1.0.0"]);
        assert_eq!(
            Vec::from_iter(list.local_crates().iter().map(label)),
            ["app 1.0.0", "kit 2.0.0"]
        );
        assert_eq!(crate::sbom::read(&list.to_cyclonedx(None)).unwrap(), list);
        assert_eq!(Sbom::from_stored(&list.clone().into_stored().unwrap()).unwrap(), list);
    }
}
