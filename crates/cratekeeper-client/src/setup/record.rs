//! What `setup` has changed, for `--undo`. It contains the old files with their tokens, so only the user can read it.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use cratekeeper_domain::words::counted;
use cratekeeper_formats::client_settings::Setting;
use cratekeeper_formats::settings_editor::{Change, Editor, NamedUrls, Syntax};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::draft::{Draft, ensure_writable};
use crate::client::StoredLogin;
use crate::print::line;
use crate::user_settings::{Access, Locations, cause, encode, read, resolve, write_atomically};

pub(crate) struct Record {
    path: PathBuf,
    /// Oldest first. Each run changes the files as the one before has left them.
    runs: Vec<Run>,
}

/// The changes for one registry. If the next run is for the same one, it replaces them.
#[derive(Clone, Serialize, Deserialize)]
struct Run {
    /// `None` in a record of 0.5.0.
    url: Option<String>,
    /// The login for this registry, while that of a trial takes its place.
    login: Option<StoredLogin>,
    files: BTreeMap<PathBuf, ChangedFile>,
}

#[derive(Clone, Serialize, Deserialize)]
struct ChangedFile {
    syntax: Syntax,
    /// The file without our changes. `None` if it did not exist.
    original: Option<String>,
    /// Its permissions on Unix.
    mode: Option<u32>,
    /// Checksum of what we have written. `original` counts only as long as the file has it.
    sha256: String,
    changes: Vec<Change>,
    /// The folders that were created for the file, beginning with the deepest.
    new_folders: Vec<PathBuf>,
}

impl Record {
    pub(crate) fn read(locations: &Locations) -> anyhow::Result<Record> {
        let path = resolve(&locations.setup_record());
        let runs = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(anyhow!(error)),
            Ok(bytes) => serde_json::from_slice(&bytes)
                // 0.5.0 has recorded only the files.
                .or_else(|_| {
                    serde_json::from_slice(&bytes)
                        .map(|files| vec![Run { url: None, login: None, files }])
                })
                // The complete error could quote a token.
                .map_err(|_| {
                    anyhow!("it is corrupt. Delete it; `--undo` then forgets the earlier runs")
                }),
        };
        Ok(Record { runs: runs.with_context(|| format!("cannot read {}", path.display()))?, path })
    }

    /// Makes the last run one for this registry. Returns the name of another registry that was connected until now.
    pub(super) fn begin(&mut self, url: &str) -> Option<String> {
        self.runs.retain(|run| !run.files.is_empty());
        let other =
            self.runs.last().filter(|run| !run.is_for(url)).map(|run| run.name().to_owned());
        let files = self.runs.pop_if(|_| other.is_none()).map(|run| run.files).unwrap_or_default();
        self.runs.push(Run { url: Some(url.to_owned()), login: None, files });
        other
    }

    /// Keeps a replaced login for `--undo`, if clients are connected to its registry.
    pub(crate) fn keep_login(mut self, login: &StoredLogin) -> anyhow::Result<()> {
        let Some(run) = self.runs.iter_mut().rfind(|run| run.is_for(&login.server)) else {
            return Ok(());
        };
        run.login = Some(login.clone());
        self.save()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn has(&self, file: &Path) -> bool {
        self.runs.iter().any(|run| run.files.contains_key(file))
    }

    /// Reads a file, and takes earlier runs out of it, so that no outdated setting stays.
    pub(super) fn draft(&self, path: PathBuf, syntax: Syntax) -> anyhow::Result<Draft> {
        let (last, others) = self.runs.split_last().context("no run has begun")?;
        let open = |text: &Option<String>| {
            Editor::new(syntax, text.as_deref().unwrap_or_default(), Vec::new()).map_err(cause)
        };

        let stored = read(&path)?;
        let earlier = last.files.get(&path);
        let original = match (earlier, &stored) {
            (Some(earlier), Some(text)) => earlier.without_changes(text, &last.urls())?.0,
            _ => stored.clone(),
        };
        let mut editor = open(&original)?;
        for other in others.iter().rev().filter_map(|run| run.files.get(&path)) {
            editor.suspend(&other.changes).map_err(cause)?;
        }

        Ok(Draft {
            earlier_keys: earlier
                .iter()
                .flat_map(|it| &it.changes)
                .map(|it| it.key.clone())
                .collect(),
            shown: open(&stored)?,
            is_changed: false,
            has_token: false,
            path,
            stored,
            original,
            editor,
        })
    }

    /// Records a change, and then makes it. After a crash between both, `--undo` finds nothing to take back.
    pub(super) fn write_file(&mut self, draft: &Draft) -> anyhow::Result<()> {
        let Draft { path, stored, editor, .. } = draft;
        ensure!(read(path)? == *stored, "another program has just changed it");

        let earlier = self.runs.last().and_then(|run| run.files.get(path)).cloned();
        let (mode, new_folders) = match (&earlier, stored) {
            (Some(known), Some(text)) => {
                (known.mode.filter(|_| checksum(text) == known.sha256), known.new_folders.clone())
            }
            _ => {
                let missing = path.ancestors().skip(1).take_while(|it| !it.exists());
                (mode_of(path), missing.map(Path::to_owned).collect())
            }
        };
        // Maven and Podman reject an empty file.
        let text = match (editor.syntax(), editor.text()) {
            (Syntax::Maven, "") => "<settings>\n</settings>\n",
            (Syntax::Json, "") => "{}\n",
            (_, text) => text,
        };
        let changed = ChangedFile {
            syntax: editor.syntax(),
            sha256: checksum(text),
            changes: editor.changes().to_vec(),
            original: draft.original.clone(),
            mode,
            new_folders,
        };
        self.set(path, Some(changed))?;

        let access = if draft.has_token { Access::Private } else { Access::Unchanged };
        let written = write_atomically(path, &encode(text), access);
        if written.is_err() {
            self.set(path, earlier)?;
        }
        Ok(written?)
    }

    /// Changes tokens in a TOML file as if the run for this registry had written them, so that `--undo` leaves none behind.
    pub(super) fn amend_tokens(
        mut self,
        url: &str,
        file: &Path,
        settings: &[Setting],
    ) -> anyhow::Result<()> {
        let path = resolve(file);
        ensure_writable(&path)?;
        let text = read(&path)?.unwrap_or_default();
        let mut runs = self.runs.iter_mut().rev().filter(|run| run.is_for(url));
        let recorded = runs.find_map(|run| run.files.get_mut(&path));

        let changes = recorded.as_ref().map(|it| it.changes.clone()).unwrap_or_default();
        let mut editor = Editor::new(Syntax::Toml, &text, changes).map_err(cause)?;
        for setting in settings {
            editor.apply(setting).map_err(cause)?;
        }
        write_atomically(&path, &encode(editor.text()), Access::Private)?;

        let Some(changed) = recorded else { return Ok(()) };
        changed.changes = editor.changes().to_vec();
        if changed.sha256 == checksum(&text) {
            changed.sha256 = checksum(editor.text());
        }
        self.save()
    }

    /// Takes the last run back. A file that cannot be restored stays in the record, for the next attempt.
    pub(super) fn undo(mut self, locations: &Locations) -> anyhow::Result<()> {
        let Some(run) = self.runs.last().cloned() else {
            line("Nothing to undo.");
            return Ok(());
        };
        line(format!("Disconnecting this computer from {}", run.name()));

        let urls = run.urls();
        // One restored file could give a token to the URL in another one.
        for (path, changed) in &run.files {
            changed.check(path, &urls).with_context(|| {
                format!("cannot restore {}, so nothing was changed", locations.shown(path))
            })?;
        }
        for (path, changed) in &run.files {
            let shown = locations.shown(path);
            match changed.restore(path, &shown, &urls) {
                Ok(()) => self.set(path, None)?,
                Err(error) => line(format!("Cannot restore {shown}: {error:#}.")),
            }
        }

        let mut folders = Vec::from_iter(run.files.values().flat_map(|it| &it.new_folders));
        folders.sort();
        for folder in folders.into_iter().rev() {
            // It stays unless it is empty.
            let _ = fs::remove_dir(folder);
        }
        let left = self.runs.pop().map_or(0, |run| run.files.len());
        ensure!(
            left == 0,
            "cannot restore {}. Correct the cause, and run `cratekeeper setup --undo` again",
            counted(left, "file")
        );

        line(
            "Lock files that npm, Yarn 1 or uv have written since then still name this registry. Restore them, or create them again.",
        );
        self.resume_after(&run)
    }

    /// Returns to the login of the registry that clients use again.
    fn resume_after(&mut self, undone: &Run) -> anyhow::Result<()> {
        let Some(earlier) = self.runs.last_mut() else {
            return Ok(());
        };
        line(format!(
            "Your clients use {} again. Another `--undo` would disconnect that, too.",
            earlier.name()
        ));

        let current = StoredLogin::find().ok().flatten();
        if let (Some(login), Ok(file)) = (earlier.login.take(), StoredLogin::file())
            && current.is_none_or(|it| undone.is_for(&it.server))
        {
            login.write(&file)?;
            line(format!(
                "You are logged in to {} again, so `logout` would revoke that token.",
                login.server
            ));
        }
        self.save()
    }

    /// Changes an entry of the last run, and saves the record.
    fn set(&mut self, file: &Path, changed: Option<ChangedFile>) -> anyhow::Result<()> {
        let files = &mut self.runs.last_mut().context("no run has begun")?.files;
        match changed {
            Some(changed) => files.insert(file.to_owned(), changed),
            None => files.remove(file),
        };
        self.save()
    }

    pub(super) fn save(&self) -> anyhow::Result<()> {
        let saved = if self.runs.iter().all(|run| run.files.is_empty()) {
            fs::remove_file(&self.path)
        } else {
            write_atomically(&self.path, &serde_json::to_vec(&self.runs)?, Access::Private)
        };
        saved.with_context(|| format!("cannot write {}", self.path.display()))
    }
}

impl Run {
    fn name(&self) -> &str {
        self.url.as_deref().unwrap_or("the registry of an earlier `setup`")
    }

    fn is_for(&self, url: &str) -> bool {
        if let Some(own) = &self.url {
            return own == url;
        }
        let prefix = format!("{url}/");
        let changes = self.files.values().flat_map(|file| &file.changes);
        changes.filter_map(|it| it.new.as_ref()?.as_str()).any(|value| value.contains(&prefix))
    }

    fn urls(&self) -> NamedUrls {
        let mut urls = NamedUrls::default();
        for (path, file) in &self.files {
            // Whoever needs a file reports its errors.
            if let Ok(Some(text)) = read(path)
                && let Ok(editor) = Editor::new(file.syntax, &text, file.changes.clone())
            {
                urls.add(&editor);
            }
        }
        urls
    }
}

impl ChangedFile {
    /// Returns the file without our changes, and the keys that stay because the user has changed them.
    fn without_changes(
        &self,
        text: &str,
        urls: &NamedUrls,
    ) -> anyhow::Result<(Option<String>, Vec<Vec<String>>)> {
        let has_its_urls =
            self.changes.iter().all(|change| urls.returns_for(change) != Some(false));
        if checksum(text) == self.sha256 && has_its_urls {
            return Ok((self.original.clone(), Vec::new()));
        }
        let mut editor = Editor::new(self.syntax, text, self.changes.clone()).map_err(cause)?;
        let kept = editor.undo(urls).map_err(cause)?;
        let is_needed = self.original.is_some() || !editor.text().trim().is_empty();
        Ok((is_needed.then(|| editor.text().to_owned()), kept))
    }

    fn check(&self, path: &Path, urls: &NamedUrls) -> anyhow::Result<()> {
        let Some(text) = read(path)? else { return Ok(()) };
        self.without_changes(&text, urls)?;
        ensure_writable(path)
    }

    fn restore(&self, path: &Path, shown: &str, urls: &NamedUrls) -> anyhow::Result<()> {
        let Some(text) = read(path)? else {
            line(format!("{shown} no longer exists."));
            return Ok(());
        };
        let (restored, kept) = self.without_changes(&text, urls)?;
        // The file may have moved to the user's dotfiles since. Removing only the link would leave the token there.
        let Some(new) = restored.or_else(|| path.is_symlink().then(String::new)) else {
            fs::remove_file(path)?;
            line(format!("Removed {shown}."));
            return Ok(());
        };

        write_atomically(path, &encode(&new), Access::Unchanged)?;
        // After later edits, the file may contain other tokens, so it stays private.
        #[cfg(unix)]
        if let Some(mode) = self.mode.filter(|_| checksum(&text) == self.sha256) {
            fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode))?;
        }
        line(format!("Restored {shown}."));
        for key in kept {
            match key.join(".").as_str() {
                "" => line("  It stays, because you have changed it. It may contain your token."),
                name => line(format!("  `{name}` stays, because of your later edit.")),
            }
        }
        Ok(())
    }
}

fn checksum(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}

#[cfg(unix)]
fn mode_of(path: &Path) -> Option<u32> {
    use std::os::unix::fs::MetadataExt;

    Some(fs::metadata(path).ok()?.mode())
}

#[cfg(not(unix))]
fn mode_of(_: &Path) -> Option<u32> {
    None
}
