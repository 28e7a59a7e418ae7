//! Follows the files that syft would miss through the layers: Rust programs, and hard links. It follows those like symbolic ones, which lead nowhere if a later
//! layer deletes their target.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use anyhow::bail;

use super::programs::can_be_program;

/// Endings of the files that describe a package. uv and pnpm link them to their caches.
const DESCRIPTIONS: [&str; 4] = ["/package.json", "/METADATA", "/PKG-INFO", ".jar"];
/// Longer paths are ignored, which limits the memory.
const PATH_BYTES_MAX: usize = 512;

#[derive(Default)]
pub(super) struct MissedFiles {
    layer: usize,
    /// The target of each link, and its layer.
    links: BTreeMap<PathBuf, (PathBuf, usize)>,
    /// The layer of each file with Rust code, and its target if it is a link.
    programs: BTreeMap<PathBuf, (usize, Option<PathBuf>)>,
    /// The last layer that has deleted each path.
    deleted: BTreeMap<PathBuf, usize>,
}

impl MissedFiles {
    pub(super) fn start_layer(&mut self) {
        self.layer += 1;
    }

    /// Adds an entry of the current layer. Only hard links have a `target`.
    pub(super) fn add(&mut self, name: &Path, target: Option<&Path>) {
        let Some(path) = normalized(name) else {
            return;
        };
        self.links.remove(&path);
        self.programs.remove(&path);

        let file_name = path.file_name().unwrap_or_default().to_string_lossy();
        if let Some(rest) = file_name.strip_prefix(".wh.") {
            // This name empties its folder.
            let deleted = if rest == ".wh..opq" { "" } else { rest };
            (self.deleted).insert(path.with_file_name(deleted), self.layer);
        } else if let Some(original) = target.and_then(normalized) {
            // Cargo links each program to `deps`, which a later layer often deletes.
            if self.programs.contains_key(&original) {
                self.programs.insert(path.clone(), (self.layer, Some(original.clone())));
            }
            let text = path.to_string_lossy();
            if DESCRIPTIONS.iter().any(|ending| text.ends_with(ending)) {
                self.links.insert(path.clone(), (original, self.layer));
            }
        }
    }

    /// Notes that the last entry has Rust code. A library counts, too, because a program can be a link to it.
    pub(super) fn add_program(&mut self, name: &Path) {
        self.programs.extend(normalized(name).map(|path| (path, (self.layer, None))));
    }

    /// Returns the absolute paths of the Rust programs that no layer has deleted or replaced. A link counts only in place of its target.
    pub(super) fn programs(&self) -> Vec<String> {
        let exists = |path: &PathBuf| {
            can_be_program(path)
                && self.programs.get(path).is_some_and(|it| !self.is_deleted(path, it.0))
        };
        let left = self
            .programs
            .iter()
            .filter(|(path, (_, target))| exists(path) && !target.as_ref().is_some_and(exists));
        left.map(|(path, _)| format!("/{}", path.display())).collect()
    }

    /// Fails if a link has outlasted its target.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        for (link, (target, layer)) in &self.links {
            if self.is_deleted(target, *layer) && !self.is_deleted(link, *layer) {
                bail!(
                    "syft misses hard links to files that a later layer deletes. Delete caches in the step that fills them. One such link is /{}",
                    link.display()
                );
            }
        }
        Ok(())
    }

    fn is_deleted(&self, path: &Path, after: usize) -> bool {
        let mut layers = path.ancestors().filter_map(|it| self.deleted.get(it));
        layers.any(|layer| *layer > after)
    }
}

fn normalized(path: &Path) -> Option<PathBuf> {
    let names = (path.components()).filter(|it| matches!(it, Component::Normal(_)));
    (path.as_os_str().len() <= PATH_BYTES_MAX).then(|| names.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINK: &str = "./venv/six-1.dist-info/METADATA";

    fn is_complete_after(layer: &[&str]) -> bool {
        let mut links = MissedFiles::default();
        links.start_layer();
        links.add(Path::new("root/.wh..wh..opq"), None);
        links.add(Path::new(LINK), Some(Path::new("root/.cache/METADATA")));

        links.start_layer();
        for name in layer {
            links.add(Path::new(name), None);
        }
        links.check().is_ok()
    }

    #[test]
    fn only_links_that_outlast_their_target_are_missed() {
        assert!(is_complete_after(&[]));
        assert!(!is_complete_after(&["root/.wh..cache"]));
        assert!(!is_complete_after(&["./root/.wh..wh..opq"]));
        assert!(is_complete_after(&["root/.wh..cache", ".wh.venv"]));
        assert!(is_complete_after(&["root/.wh..cache", LINK]));
    }
}
