//! What cargo's variables and configuration files contain. This is the only search for the names that cargo has for a URL.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::text_file::read_text;

pub(crate) const REGISTRIES: &str = "registries";
pub(crate) const SOURCES: &str = "source";
const PREFIX: &str = "CARGO_REGISTRIES_";
/// Maximum number of files that are read. They can include each other in a cycle.
const FILES_MAX: usize = 200;

#[derive(Clone, Default)]
pub(crate) struct CargoFiles {
    /// Those that are not empty.
    pub(super) variables: BTreeMap<String, String>,
    /// In the order in which cargo prefers them.
    pub(super) configs: Vec<(PathBuf, Json)>,
    pub(super) credentials: Json,
}

/// The URL that one place gives to the name of a registry or a source.
pub(crate) struct Definition<'a> {
    pub(crate) name: String,
    pub(crate) url: &'a str,
    /// `None` for a variable.
    pub(crate) file: Option<&'a Path>,
}

impl CargoFiles {
    /// Reads what cargo would read for this process.
    pub(crate) fn here() -> CargoFiles {
        CargoFiles::at(&env::current_dir().unwrap_or_default())
    }

    /// Reads what cargo would read in this folder.
    pub(crate) fn at(folder: &Path) -> CargoFiles {
        let named = env::var_os("CARGO_HOME").filter(|home| !home.is_empty());
        let home = named.map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(".cargo")));
        CargoFiles::read(Some(folder), home.as_deref()).with_variables()
    }

    /// Reads the files in and above the folder of a project, and those in cargo's home.
    pub(crate) fn read(project: Option<&Path>, home: Option<&Path>) -> CargoFiles {
        let credentials = home.and_then(|home| parse(&file_in(home, "credentials")));
        let mut files =
            CargoFiles { credentials: credentials.unwrap_or_default(), ..CargoFiles::default() };

        let above = project.into_iter().flat_map(Path::ancestors).map(|it| it.join(".cargo"));
        for folder in above.chain(home.map(Path::to_owned)) {
            files.load(file_in(&folder, "config"));
        }
        files
    }

    /// Takes one file with this content, and those that it includes.
    pub(crate) fn from_content(file: &Path, content: Json) -> CargoFiles {
        let mut files = CargoFiles::default();
        files.add(file.to_owned(), content);
        files
    }

    pub(crate) fn with_variables(self) -> CargoFiles {
        let set = env::vars_os().filter(|(_, value)| !value.is_empty());
        let texts = set.filter_map(|(name, value)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        });
        CargoFiles { variables: texts.collect(), ..self }
    }

    /// Adds files that lose against ours. Of two copies of a file, the first stays.
    pub(crate) fn followed_by(mut self, mut others: CargoFiles) -> CargoFiles {
        let real = |file: &PathBuf| file.canonicalize().unwrap_or(file.clone());
        others.configs.retain(|(file, _)| self.configs.iter().all(|it| real(&it.0) != real(file)));
        self.configs.extend(others.configs);
        self
    }

    fn load(&mut self, file: PathBuf) {
        if let Some(content) = parse(&file).filter(|_| self.configs.len() < FILES_MAX) {
            self.add(file, content);
        }
    }

    /// A file wins over those that it includes, and of these, the last one wins.
    fn add(&mut self, file: PathBuf, content: Json) {
        let entries = content["include"].as_array().into_iter().flatten().rev();
        let paths = entries.filter_map(|entry| entry.as_str().or(entry["path"].as_str()));
        let included = Vec::from_iter(paths.map(|path| file.with_file_name(path)));

        self.configs.push((file, content));
        included.into_iter().for_each(|file| self.load(file));
    }

    /// Returns the text that cargo uses for a key.
    pub(crate) fn text(&self, key: &[&str]) -> Option<&str> {
        let passed = self.variables.get(&format!("CARGO_{}", in_variables(&key.join("_"))));
        let mut stored =
            self.configs.iter().map(|(_, it)| key.iter().fold(it, |it, part| &it[part]));
        passed.map(String::as_str).or_else(|| stored.find_map(Json::as_str))
    }

    pub(crate) fn is_offline(&self) -> bool {
        let passed = self.variables.get("CARGO_NET_OFFLINE").map(|it| it == "true");
        let stored = self.configs.iter().find_map(|(_, it)| it["net"]["offline"].as_bool());
        passed.or(stored).unwrap_or(false)
    }

    pub(crate) fn index_of(&self, registry: &str) -> Option<&str> {
        self.text(&[REGISTRIES, registry, "index"])
    }

    /// Returns the name that leads to this index.
    pub(crate) fn name_of(&self, index: &str) -> Option<String> {
        let mut names = self.definitions(REGISTRIES).into_iter().map(|it| it.name);
        names.find(|name| self.index_of(name).is_some_and(|it| is_same_url(it, index)))
    }

    /// Returns all names in [`REGISTRIES`] or [`SOURCES`], in the order in which cargo prefers them.
    pub(crate) fn definitions(&self, table: &str) -> Vec<Definition<'_>> {
        let field = if table == REGISTRIES { "index" } else { "registry" };
        let mut stored = Vec::new();
        for (file, config) in &self.configs {
            for (name, entry) in config[table].as_object().into_iter().flatten() {
                let define = |url| Definition { name: name.clone(), url, file: Some(file) };
                stored.extend(entry[field].as_str().map(define));
            }
        }

        let variables = self.variables.iter().filter(|_| table == REGISTRIES);
        let mut all = Vec::from_iter(variables.filter_map(|(variable, url)| {
            let upper = variable.strip_prefix(PREFIX)?.strip_suffix("_INDEX")?;
            // A variable does not show whether the name has `-` or `_`.
            let spelled = stored.iter().find(|it| is_alike(&it.name, upper));
            let name = spelled.map_or_else(|| upper.to_lowercase(), |it| it.name.clone());
            Some(Definition { name, url, file: None })
        }));
        all.extend(stored);
        all
    }

    /// Returns the places that give this name another URL.
    pub(crate) fn namesakes(&self, table: &str, name: &str, url: &str) -> Vec<Definition<'_>> {
        let mut all = self.definitions(table);
        all.retain(|it| is_alike(&it.name, name) && !is_same_url(it.url, url));
        all
    }

    pub(crate) fn variable(&self, registry: &str, key: &str) -> Option<&str> {
        self.variables.get(&cargo_variable(registry, key)).map(String::as_str)
    }
}

/// Returns the name of the variable for a key of a registry, such as `TOKEN`.
pub(crate) fn cargo_variable(registry: &str, key: &str) -> String {
    format!("{PREFIX}{}_{key}", in_variables(registry))
}

/// Returns whether two names of registries have the same variables.
pub(crate) fn is_alike(name: &str, other: &str) -> bool {
    in_variables(name) == in_variables(other)
}

/// Stricter than `is_same_index`, because cargo treats other spellings of a host or port as another registry.
pub(crate) fn is_same_url(url: &str, other: &str) -> bool {
    url.trim_end_matches('/') == other.trim_end_matches('/')
}

/// cargo prefers the older name, without an extension.
pub(crate) fn file_in(folder: &Path, name: &str) -> PathBuf {
    let older = folder.join(name);
    if older.exists() { older } else { older.with_extension("toml") }
}

/// Returns how a name is written in variables.
pub(super) fn in_variables(name: &str) -> String {
    name.to_uppercase().replace('-', "_")
}

/// cargo reports mistakes in its files.
fn parse(file: &Path) -> Option<Json> {
    toml::from_str(&file.is_file().then(|| read_text(file))?.ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_files_count_in_the_order_of_cargo() {
        let home = tempfile::tempdir().unwrap();
        for (file, text) in [
            (
                "config.toml",
                "include = ['a.toml', { path = 'b.toml' }]\nregistries.x.index = 'own'",
            ),
            ("a.toml", "include = ['a.toml']\nregistries = { y.index = 'a', z.index = 'a' }"),
            ("b.toml", "registries = { x.index = 'b', y.index = 'b' }"),
        ] {
            std::fs::write(home.path().join(file), text).unwrap();
        }

        let files = CargoFiles::read(None, Some(home.path()));
        assert_eq!(["x", "y", "z"].map(|name| files.index_of(name).unwrap()), ["own", "b", "a"]);
        assert_eq!(files.name_of("b").as_deref(), Some("y"));
    }
}
