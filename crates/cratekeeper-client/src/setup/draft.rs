//! A settings file with changes that are not written yet, and the checks that protect it.

use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use cratekeeper_formats::settings_editor::Editor;
use serde_json::Value as Json;

use crate::user_settings::{Locations, resolve};

/// Files at the root of a project.
const PROJECT_FILES: [&str; 8] = [
    ".git",
    "Cargo.toml",
    "package.json",
    "pyproject.toml",
    "pom.xml",
    "gradlew",
    "go.mod",
    "Gemfile",
];

#[derive(Clone)]
pub(super) struct Draft {
    /// The file itself, never a link to it.
    pub(super) path: PathBuf,
    /// `None` if the file does not exist.
    pub(super) stored: Option<String>,
    /// The file without the changes of the last run, if that was for the same registry.
    pub(super) original: Option<String>,
    /// The keys that this last run has changed.
    pub(super) earlier_keys: Vec<Vec<String>>,
    /// The original with the new changes.
    pub(super) editor: Editor,
    /// The file as far as the plan has shown it.
    pub(super) shown: Editor,
    pub(super) is_changed: bool,
    /// True if the file has the token afterwards.
    pub(super) has_token: bool,
}

/// A key that gets another value.
pub(super) struct Difference {
    pub(super) key: Vec<String>,
    pub(super) old: Option<Json>,
    pub(super) new: Option<Json>,
    /// True if the old value is the user's, or that of another registry.
    pub(super) is_conflict: bool,
}

impl Draft {
    /// Returns what has changed since the last call.
    pub(super) fn take_differences(&mut self) -> Vec<Difference> {
        let changes = self.editor.changes();
        let mut differences: Vec<Difference> = Vec::new();
        for key in changes.iter().map(|change| &change.key).chain(&self.earlier_keys) {
            // The keys of a table are listed one by one, so that a token among them stays hidden.
            let [old, new] = [&self.shown, &self.editor]
                .map(|file| file.get(key).filter(|value| !value.is_object()).cloned());
            let is_listed = differences.iter().any(|listed| listed.key == *key);
            if !is_listed && !self.editor.syntax().is_same(old.as_ref(), new.as_ref()) {
                let is_conflict =
                    changes.iter().any(|it| it.is_conflict && it.key == *key && it.old == old);
                differences.push(Difference { key: key.clone(), old, new, is_conflict });
            }
        }

        self.shown = self.editor.clone();
        self.is_changed |= !differences.is_empty();
        differences
    }
}

/// A rename would replace a read-only file without an error, and root can write to any file.
pub(super) fn ensure_writable(path: &Path) -> anyhow::Result<()> {
    if let Ok(metadata) = fs::metadata(path) {
        ensure!(!metadata.permissions().readonly(), "it is read-only");
        OpenOptions::new().append(true).open(path)?;
    }
    let mut folders = path.ancestors().skip(1);
    let folder = folders.find(|it| it.exists()).unwrap_or(path);
    tempfile::tempfile_in(folder).context("its folder is read-only")?;
    Ok(())
}

/// Fails if a variable such as `CARGO_HOME` has moved a file into the current project.
pub(super) fn ensure_outside_of_project(path: &Path, locations: &Locations) -> anyhow::Result<()> {
    let (current, home) = (resolve(&std::env::current_dir()?), resolve(locations.home()));
    // A link to the file does not count: it usually leads to a repository of dotfiles, about which the plan warns.
    let folder = resolve(path.parent().unwrap_or(path));
    let is_of_user = |root: &Path| {
        let below_home = path.strip_prefix(locations.home());
        home.starts_with(root) || below_home.is_ok_and(|it| it.to_string_lossy().starts_with('.'))
    };
    let is_project = |root: &Path| PROJECT_FILES.iter().any(|name| root.join(name).exists());
    let mut roots = current.ancestors().filter(|root| folder.starts_with(root));
    ensure!(
        !roots.any(|root| is_project(root) && !is_of_user(root)),
        "it is in this project, where a token could be committed. In a CI job, use `cratekeeper env`"
    );
    Ok(())
}
