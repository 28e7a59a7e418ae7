//! Reads a lock file of another client than cargo, together with the files that it includes.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, anyhow, bail, ensure};
use cratekeeper_formats::lock_file::{LockFile, reader};

use crate::text_file::read_text;

/// Names and endings of files that people take for a list of everything that a build needs, and what to do instead.
const INCOMPLETE: [(&str, &str); 10] = [
    ("package.json", "Name the lock file next to it, such as `package-lock.json`"),
    ("bun.lockb", "`bun install --save-text-lockfile` writes `bun.lock`. Name that"),
    ("pyproject.toml", "Name the lock file next to it, such as `uv.lock`"),
    ("Cargo.toml", "Name `Cargo.lock`, which `cargo generate-lockfile` creates"),
    ("go.mod", "Name `go.sum`"),
    ("Gemfile", "Name `Gemfile.lock`"),
    (
        "pom.xml",
        "For an audit, name the SBOM of the CycloneDX plugin. To fill a mirror, build the project once through the registry with an empty local repository, as with `mvn verify -Dmaven.repo.local=\"$(mktemp -d)\"`",
    ),
    ("build.gradle", GRADLE_ADVICE),
    ("build.gradle.kts", GRADLE_ADVICE),
    (".lockfile", GRADLE_ADVICE),
];
const GRADLE_ADVICE: &str = "`gradle --write-verification-metadata sha256 build` writes `gradle/verification-metadata.xml`. Name that";

/// Returns `None` if its name is not that of such a lock file.
pub(crate) fn read_by_name(first: &Path) -> anyhow::Result<Option<LockFile>> {
    let name = first.file_name().unwrap_or_default().to_string_lossy();
    let fits =
        |it: &str| name.eq_ignore_ascii_case(it) || (it.starts_with('.') && name.ends_with(it));
    if let Some((_, advice)) = INCOMPLETE.iter().find(|it| fits(it.0)) {
        let shown = first.display();
        bail!(
            "cannot use {shown}, because it does not list all files that a build needs. {advice}"
        );
    }
    let Some(read) = reader(&name) else {
        return Ok(None);
    };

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
    Ok(Some(all))
}
