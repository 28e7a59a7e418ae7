//! Reads the packages in a `Cargo.lock`.

mod includes;
mod place;

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use serde::Deserialize;

pub(super) use self::includes::read_by_name;
pub(super) use self::place::lock_file_here;
use crate::text_file::read_text;

/// The part of a `Cargo.lock` that names packages.
#[derive(Deserialize)]
struct LockFile {
    #[serde(default)]
    package: Vec<LockedPackage>,
    /// Contains the checksums if cargo 1.40 or older has written the file.
    #[serde(default)]
    metadata: toml::Table,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(super) struct LockedPackage {
    pub(super) name: String,
    pub(super) version: String,
    /// Missing for packages in the project's own directories.
    pub(super) source: Option<String>,
    pub(super) checksum: Option<String>,
    /// Names, each with version and source if several packages have the same.
    #[serde(default)]
    dependencies: Vec<String>,
}

impl LockedPackage {
    /// Returns the index URL of the registry that the package comes from.
    pub(super) fn index(&self) -> Option<&str> {
        let source = self.source.as_deref()?;
        let is_sparse = source.starts_with("sparse+");
        source.strip_prefix("registry+").or(is_sparse.then_some(source))
    }

    /// Returns the packages that this one depends on. `all` are those of the same lock file.
    pub(super) fn dependencies<'a>(
        &'a self,
        all: &'a [LockedPackage],
    ) -> impl Iterator<Item = anyhow::Result<&'a LockedPackage>> {
        let found = move |text: &String| {
            let found = all.iter().find(|package| package.is_called(text));
            found.with_context(|| format!("{} needs `{text}`, which is missing", self.name))
        };
        self.dependencies.iter().map(found)
    }

    /// `text` is a name, perhaps with a version, perhaps with a source in parentheses.
    fn is_called(&self, text: &str) -> bool {
        let mut words = text.splitn(3, ' ');
        let (name, version, source) = (words.next(), words.next(), words.next());
        // Only the package itself names the commit.
        let own_source = self.source.as_deref().unwrap_or_default();
        let own_source = own_source.split('#').next();
        name == Some(self.name.as_str())
            && version.is_none_or(|version| version == self.version)
            && source.is_none_or(|source| Some(source.trim_matches(['(', ')'])) == own_source)
    }
}

pub(super) fn read_lock_file(path: &Path) -> anyhow::Result<Vec<LockedPackage>> {
    let text = read_text(path).map_err(|error| {
        let advice = match error.kind() {
            ErrorKind::NotFound => ". `cargo generate-lockfile` creates it",
            _ => "",
        };
        anyhow!("cannot read {}: {error}{advice}", path.display())
    })?;
    packages_in(&text).with_context(|| format!("invalid lock file {}", path.display()))
}

pub(super) fn packages_in(text: &str) -> anyhow::Result<Vec<LockedPackage>> {
    let table: toml::Table = toml::from_str(text)?;
    let is = |key: &str, kind: fn(&toml::Value) -> bool| table.get(key).is_some_and(kind);
    // Without this check, the `Cargo.toml` of a workspace would look like a lock file without packages.
    ensure!(
        is("package", toml::Value::is_array) || is("version", toml::Value::is_integer),
        "expected a `Cargo.lock`, which `cargo generate-lockfile` creates"
    );
    let file: LockFile = table.try_into()?;
    let mut packages = file.package;
    for package in packages.iter_mut().filter(|it| it.checksum.is_none()) {
        let source = package.source.as_deref().unwrap_or_default();
        let key = format!("checksum {} {} ({source})", package.name, package.version);
        let checksum = file.metadata.get(&key).and_then(toml::Value::as_str);
        package.checksum = checksum.map(str::to_owned);
    }
    Ok(packages)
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
}
