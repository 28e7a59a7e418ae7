//! Reads a lock file of another client than cargo, together with the files that it includes.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, anyhow, ensure};
use cratekeeper_formats::lock_file::{LockFile, Reader};

use crate::text_file::read_text;

pub(crate) fn read_with_includes(first: &Path, read: Reader) -> anyhow::Result<LockFile> {
    let mut all = LockFile::default();
    let (mut waiting, mut seen) = (vec![first.to_owned()], BTreeSet::new());
    while let Some(path) = waiting.pop() {
        // Files can include each other.
        if !seen.insert(path.canonicalize().unwrap_or_else(|_| path.clone())) {
            continue;
        }

        let shown = path.display();
        let text = read_text(&path).map_err(|error| anyhow!("cannot read {shown}: {error}"))?;
        // Old editors of macOS end lines with only a carriage return.
        let lines = text.replace("\r\n", "\n").replace('\r', "\n");
        let file = read(&lines).with_context(|| format!("invalid lock file {shown}"))?;

        for included in &file.includes {
            ensure!(
                !included.contains("://"),
                "cannot read {shown}: it includes a URL. Download that file, and include the copy"
            );
            waiting.push(path.with_file_name("").join(included));
        }
        all.packages.extend(file.packages);
        all.from_elsewhere.extend(file.from_elsewhere);
        all.others.extend(file.others);
        all.is_partial |= file.is_partial;
        all.pins.extend(file.pins);
        all.indexes.extend(file.indexes);
    }
    Ok(all)
}
