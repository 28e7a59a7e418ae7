//! Compares two tarballs of the same version. Even if nothing has changed, their bytes can differ: they name the commit, and the versions in the
//! lock file.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use anyhow::Context;
use cratekeeper_domain::Checksum;
use flate2::read::GzDecoder;
use toml::{Table, Value};

/// Files that cargo adds, and that change although the crate stays the same.
const IGNORED: [&str; 2] = [".cargo_vcs_info.json", "Cargo.lock"];
const MANIFEST: &str = "Cargo.toml";
/// Maximum size of an unpacked tarball.
const UNPACKED_BYTES_MAX: u64 = 1 << 30;
/// Tables and keys that versions of cargo write differently into the manifest. They follow from the other files.
const TARGETS: [&str; 5] = ["lib", "bin", "example", "test", "bench"];
const TARGET_KEYS: [&str; 7] =
    ["autobenches", "autobins", "autoexamples", "autolib", "autotests", "build", "readme"];

/// Returns the files that differ, such as `src/lib.rs (changed)`.
pub(super) fn differences(packed: &[u8], published: &[u8]) -> anyhow::Result<Vec<String>> {
    let packed = Contents::read(packed).context("cannot read the tarball of cargo")?;
    let published = Contents::read(published).context("cannot read the published tarball")?;

    let mut changes = Vec::new();
    if packed.manifest != published.manifest {
        changes.push(format!("{MANIFEST} (changed)"));
    }
    for path in BTreeSet::from_iter(packed.files.keys().chain(published.files.keys())) {
        let change = match (published.files.get(path), packed.files.get(path)) {
            (old, new) if old == new => continue,
            (None, _) => "new",
            (_, None) => "removed",
            (Some(old), Some(new)) if old.without_returns == new.without_returns => {
                if new.exact == new.without_returns {
                    "CRLF only in the registry"
                } else {
                    "CRLF only here"
                }
            }
            _ => "changed",
        };
        // cargo packs the user's manifest under this name.
        let name = String::from_utf8_lossy(path).replace("Cargo.toml.orig", MANIFEST);
        let described = format!("{} ({change})", name.escape_debug());
        if changes.first() != Some(&described) {
            changes.push(described);
        }
    }
    Ok(changes)
}

struct Contents {
    /// By their paths in the package.
    files: BTreeMap<Vec<u8>, Checksums>,
    manifest: Option<Table>,
}

#[derive(PartialEq)]
struct Checksums {
    exact: Checksum,
    /// On Windows, Git adds a carriage return to each line.
    without_returns: Checksum,
}

impl Contents {
    fn read(tarball: &[u8]) -> anyhow::Result<Contents> {
        let unpacked = GzDecoder::new(tarball).take(UNPACKED_BYTES_MAX);
        let mut archive = tar::Archive::new(unpacked);
        let (mut files, mut manifest) = (BTreeMap::new(), None);
        for entry in archive.entries()? {
            let mut entry = entry?;
            let path = entry.path_bytes().into_owned();
            // All files are in a folder with the name and version.
            let path = path.splitn(2, |byte| *byte == b'/').nth(1);
            let path = path.unwrap_or_default().to_vec();
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            if path == MANIFEST.as_bytes() {
                manifest = Some(without_targets(&String::from_utf8(content)?)?);
            } else if !IGNORED.iter().any(|name| path == name.as_bytes()) {
                let exact = Checksum::of(&content);
                content.retain(|byte| *byte != b'\r');
                files.insert(path, Checksums { exact, without_returns: Checksum::of(&content) });
            }
        }
        Ok(Contents { files, manifest })
    }
}

fn without_targets(manifest: &str) -> anyhow::Result<Table> {
    let mut manifest: Table = toml::from_str(manifest)?;
    for name in TARGETS {
        manifest.remove(name);
    }
    if let Some(Value::Table(package)) = manifest.get_mut("package") {
        for key in TARGET_KEYS {
            package.remove(key);
        }
    }
    Ok(manifest)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn tarball(files: &[(&str, &str)]) -> Vec<u8> {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for (path, content) in files {
            let mut header = tar::Header::new_gnu();
            header.set_size(content.len() as u64);
            let path = format!("foo-1.0.0/{path}");
            let added = archive.append_data(&mut header, path, content.as_bytes());
            added.expect("a file");
        }
        let packed = archive.into_inner().and_then(GzEncoder::finish);
        packed.expect("a tarball")
    }

    #[test]
    fn line_endings_are_named_as_the_difference() {
        let [packed, published] = ["a\r\n", "a\n"].map(|text| tarball(&[("a.rs", text)]));
        assert_eq!(differences(&packed, &published).unwrap(), ["a.rs (CRLF only here)"]);
        assert_eq!(differences(&published, &packed).unwrap(), ["a.rs (CRLF only in the registry)"]);
    }

    #[test]
    fn commits_lock_files_and_versions_of_cargo_make_no_difference() {
        let published = tarball(&[
            ("Cargo.toml", "[package]\nname = \"foo\"\n[dependencies]\nbar = \"1\"\n"),
            ("Cargo.lock", "old"),
            (".cargo_vcs_info.json", "old"),
            ("src/lib.rs", "//! One."),
        ]);
        let manifest = "# By cargo.\n[package]\nautolib = false\nname = \"foo\"\n[lib]\nname = \"foo\"\n[dependencies]\nbar = \"1\"\n";
        let with = |manifest: &str, path: &str, text: &str| {
            let packed = tarball(&[(path, text), ("Cargo.toml", manifest)]);
            differences(&packed, &published).expect("readable").join(", ")
        };
        assert_eq!(with(manifest, "src/lib.rs", "//! One."), "");
        assert_eq!(with(manifest, "src/lib.rs", "//! Two."), "src/lib.rs (changed)");
        assert_eq!(
            with(manifest, "src/main.rs", "//! One."),
            "src/lib.rs (removed), src/main.rs (new)"
        );
        let other = manifest.replace("bar = \"1\"", "bar = \"2\"");
        assert_eq!(with(&other, "src/lib.rs", "//! One."), "Cargo.toml (changed)");
    }
}
