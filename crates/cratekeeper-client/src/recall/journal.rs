//! The list of a withdrawal. It is on disk before the first change, so it names every release that may have changed. The history knows which ones did.
//! Lines are only ever added.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use cratekeeper_api::{NamedRelease, Recall};
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{Checksum, WithdrawalId};
use serde::{Deserialize, Serialize};

use super::RecallArguments;
use crate::text_file::read_text;

/// Longer versions are not part of the name of the file.
const NAME_CHARS_MAX: usize = 100;

/// One line of the list. Deleting it keeps the release from being restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    /// As people know it, such as `image:shop/api 1.0`.
    pub(super) name: String,
    pub(super) release: NamedRelease,
    pub(super) withdrawal: String,
}

/// Returns the file of a recall. The same question always has the same one, so that a repetition continues it.
pub(super) fn path(recall: &Recall, arguments: &RecallArguments) -> PathBuf {
    if let Some(chosen) = &arguments.list {
        return chosen.clone();
    }
    let is_only_malware = arguments.versions.is_empty() && arguments.file.is_none();
    let subject = match (&arguments.since, &recall.version) {
        // More malware can become known before the repetition.
        (Some(day), _) if is_only_malware => format!("malware-since-{day}"),
        (_, Some(version)) if version.len() <= NAME_CHARS_MAX => version.clone(),
        _ => {
            let names: BTreeSet<String> =
                recall.versions.iter().map(|it| it.name() + " ").collect();
            let hash = Checksum::of(String::from_iter(names).as_bytes());
            format!("versions-{:.8}", hash.to_string())
        }
    };
    let words = subject.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '.');
    let plain: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    PathBuf::from(format!("recall-{}.jsonl", plain.join("-")))
}

pub(super) fn read(file: &Path) -> anyhow::Result<Vec<Entry>> {
    let text = read_text(file).with_context(|| format!("cannot read {}", file.display()))?;
    entries(&text, file)
}

/// Adds releases with their names to the list, and returns their entries once they are on disk.
pub(super) fn add(
    file: &Path,
    releases: impl IntoIterator<Item = (String, NamedRelease)>,
) -> anyhow::Result<Vec<Entry>> {
    let failed = || {
        let shown = file.display();
        format!(
            "cannot write the list {shown}, so nothing was changed. Choose another file with `--list`"
        )
    };
    let text = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        read => read.with_context(failed)?,
    };
    let earlier = entries(&text, file).with_context(failed)?;
    let withdrawal = match earlier.last() {
        Some(entry) => entry.withdrawal.clone(),
        None => WithdrawalId(random_bytes()).to_string(),
    };
    let continued = earlier.iter().filter(|it| it.withdrawal == withdrawal);
    let listed: BTreeSet<&NamedRelease> = continued.map(|it| &it.release).collect();
    let (mut wanted, mut lines) = (Vec::new(), String::new());
    if !text.is_empty() && !text.ends_with('\n') {
        lines.push('\n');
    }
    for (name, release) in releases {
        let entry = Entry { name, release, withdrawal: withdrawal.clone() };
        if !listed.contains(&entry.release) {
            lines.push_str(&serde_json::to_string(&entry)?);
            lines.push('\n');
        }
        wanted.push(entry);
    }
    append(file, &lines).with_context(failed)?;
    Ok(wanted)
}

fn append(path: &Path, lines: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    file.write_all(lines.as_bytes())?;
    file.sync_all()?;
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
}

fn entries(text: &str, file: &Path) -> anyhow::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        match serde_json::from_str::<Entry>(line) {
            Ok(entry) if WithdrawalId::parse(&entry.withdrawal).is_ok() => entries.push(entry),
            // A run that could not finish its line has changed nothing.
            Err(error) if error.is_eof() => {}
            _ => bail!(
                "invalid line {number} of {}: expected a list that `recall --yank` or `--block` has written",
                file.display()
            ),
        }
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn release(version: &str) -> (String, NamedRelease) {
        let (id, version) = ("anvils".to_owned(), version.to_owned());
        (version.clone(), NamedRelease { id, version })
    }

    #[test]
    fn a_list_survives_a_write_that_ended_anywhere() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("list");
        let first = add(&file, [release("1.0.0")]).unwrap();
        let length = std::fs::read(&file).unwrap().len();
        let both = add(&file, [release("1.0.0"), release("2.0.0")]).unwrap();
        assert_eq!(first[0], both[0]);
        let complete = std::fs::read(&file).unwrap();
        for end in length..=complete.len() {
            std::fs::write(&file, &complete[..end]).unwrap();
            add(&file, [release("2.0.0")]).unwrap();
            assert_eq!(read(&file).unwrap(), both, "{end}");
        }
    }

    #[test]
    fn another_file_is_never_changed() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("versions.txt");
        std::fs::write(&file, "npm/debug@4.4.2").unwrap();
        assert!(add(&file, [release("1.0.0")]).is_err());
        assert_eq!(std::fs::read(&file).unwrap(), b"npm/debug@4.4.2");
    }
}
