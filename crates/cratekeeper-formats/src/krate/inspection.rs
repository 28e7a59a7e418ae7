//! Finds the readme and the programs of a crate.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::CrateName;
use cratekeeper_domain::limits::MANIFEST_BYTES_MAX;
use serde::Deserialize;

use super::manifest::{Manifest, shared_readme};
use crate::about::About;
use crate::contents::Collector;
use crate::contents::readme::{LinkBase, RawReadme, Summary, read_readme};

/// Maximum size of the files that are kept until the manifest arrives and names the readme. Few files precede it, because cargo sorts them.
const EARLY_BYTES_MAX: usize = 4 * 1024 * 1024;

pub struct Inspection {
    name: CrateName,
    manifest: Option<Manifest>,
    /// Files that may be the readme, by path.
    files: HashMap<String, Vec<u8>>,
    file_bytes: usize,
    /// True if cargo finds a library by its path.
    finds_library: bool,
    /// Programs that cargo finds by their path.
    programs: BTreeSet<String>,
    paths: BTreeSet<String>,
    /// The commit from which the crate was published.
    commit: Commit,
    shared_readme: Option<String>,
}

/// What cargo writes to `.cargo_vcs_info.json`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Commit {
    git: Git,
    /// Folder of the crate in the repository.
    path_in_vcs: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Git {
    sha1: Option<String>,
}

impl Inspection {
    pub fn new(name: CrateName) -> Inspection {
        Inspection {
            name,
            manifest: None,
            files: HashMap::new(),
            file_bytes: 0,
            finds_library: false,
            programs: BTreeSet::new(),
            paths: BTreeSet::new(),
            commit: Commit::default(),
            shared_readme: None,
        }
    }

    fn may_be_readme(&self, path: &str) -> bool {
        match &self.manifest {
            Some(manifest) => manifest.readmes.iter().any(|readme| readme == path),
            None => self.file_bytes < EARLY_BYTES_MAX,
        }
    }

    /// Returns the name of a program that cargo finds at this path.
    fn program(&self, path: &str) -> Option<String> {
        if path == "src/main.rs" {
            return Some(self.name.to_string());
        }
        let file = path.strip_prefix("src/bin/")?;
        let name = file.strip_suffix("/main.rs").or_else(|| file.strip_suffix(".rs"))?;
        (!name.contains('/')).then(|| name.to_owned())
    }
}

impl Collector for Inspection {
    type Found = Summary;

    fn file(
        &mut self,
        path: &str,
        _bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>> {
        self.finds_library |= path == "src/lib.rs";
        self.paths.insert(path.to_owned());
        if path == "Cargo.toml" {
            let mut text = String::new();
            content.take(MANIFEST_BYTES_MAX).read_to_string(&mut text)?;
            self.manifest = Some(Manifest::parse(&text));
        } else if path == "Cargo.toml.orig" {
            let mut bytes = Vec::new();
            content.take(MANIFEST_BYTES_MAX).read_to_end(&mut bytes)?;
            self.shared_readme = shared_readme(&String::from_utf8_lossy(&bytes));
        } else if path == ".cargo_vcs_info.json" {
            let content = content.take(MANIFEST_BYTES_MAX);
            self.commit = serde_json::from_reader(content).unwrap_or_default();
        } else if let Some(program) = self.program(path) {
            self.programs.insert(program);
        } else if self.may_be_readme(path) {
            let bytes = read_readme(content)?;
            self.file_bytes += bytes.len();
            self.files.insert(path.to_owned(), bytes);
        }
        Ok(ControlFlow::Continue(()))
    }

    fn finish(mut self) -> Summary {
        let manifest = self.manifest.unwrap_or_else(|| Manifest::parse(""));
        let Commit { git, path_in_vcs } = self.commit;
        let link_base = LinkBase {
            // Without the commit, its folder is unknown, too.
            folder: git.sha1.is_some().then_some(path_in_vcs),
            revision: git.sha1,
            original: self.shared_readme,
            paths: self.paths,
        };
        let mut readmes = manifest.readmes.iter();
        let first_found = readmes.find_map(|path| self.files.remove_entry(path));

        let programs = if manifest.programs.is_empty() && manifest.finds_programs {
            self.programs.into_iter().collect()
        } else {
            manifest.programs
        };
        Summary {
            readme: first_found.map(|(path, content)| RawReadme::of_file(path, content, link_base)),
            has_library: manifest.names_library || self.finds_library,
            programs,
            description: manifest.description,
            about: About {
                repository: manifest.repository,
                documentation: manifest.documentation,
                ..About::default()
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contents::packing::tests::collect_from;
    use crate::contents::readme::tests::text;

    fn inspect(files: &[(&str, &[u8])]) -> Summary {
        let name = CrateName::parse("anvils").expect("a name");
        collect_from(files, Inspection::new(name))
    }

    fn readme(manifest: &str, files: &[(&str, &[u8])]) -> String {
        let manifest = ("Cargo.toml", manifest.as_bytes());
        let after = text(&inspect(&[&[manifest], files].concat()));
        let before = text(&inspect(&[files, &[manifest]].concat()));
        assert_eq!(after, before, "the order of the files does not matter");
        after
    }

    #[test]
    fn the_manifest_names_the_readme() {
        let files = [
            (".github/README.md", &b"hidden"[..]),
            ("README.txt", b"text"),
            ("docs/README.md", b"docs"),
        ];
        let named = |path: &str| readme(&format!("[package]\nreadme = {path}"), &files);
        assert_eq!(named("'docs/README.md'"), "docs/README.md: docs");
        assert_eq!(named("'./.github/README.md'"), ".github/README.md: hidden");
        assert_eq!(named("'absent.md'"), "missing");
        assert_eq!(named("false"), "missing");
        assert!(named("true").contains("text"));
        assert!(readme("[package]", &files).contains("text"));
    }

    #[test]
    fn packages_without_a_library_are_recognized() {
        let has_library = |manifest: &str, path: &str| {
            let files = [("Cargo.toml", manifest.as_bytes()), (path, &b""[..])];
            inspect(&files).has_library
        };
        assert!(has_library("[package]", "src/lib.rs"));
        assert!(has_library("[package]\n[lib]\npath = 'anvils.rs'", "anvils.rs"));
        assert!(!has_library("[package]", "src/main.rs"));
    }

    #[test]
    fn programs_are_found_as_cargo_finds_them() {
        let programs = |manifest: &str| {
            let files: [(&str, &[u8]); 5] = [
                ("Cargo.toml", manifest.as_bytes()),
                ("src/main.rs", b""),
                ("src/bin/forge.rs", b""),
                ("src/bin/hammer/main.rs", b""),
                ("src/bin/hammer/head.rs", b""),
            ];
            inspect(&files).programs.join(" ")
        };
        assert_eq!(programs("[package]"), "anvils forge hammer");
        assert_eq!(programs("[package]\nautobins = false"), "");
        let named = "[package]\n[[bin]]\nname = 'smith'\npath = 'src/main.rs'";
        assert_eq!(programs(named), "smith");
    }
}
