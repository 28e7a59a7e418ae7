//! Chooses the files of a repository that belong to a module, by the same rules as `go`. Otherwise, the hash in `go.sum` would depend on where the
//! module comes from.

use std::collections::BTreeMap;

use cratekeeper_domain::format::go::version::INCOMPATIBLE;
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Rejection, shown};

use super::file_path::FilePaths;
use super::go_mod::GoMod;

/// What is known about an uploaded archive before any file is copied. All folders here end with a slash, except that of the archive itself, which is
/// empty.
#[derive(Debug, Default)]
pub(super) struct Contents<'a> {
    /// The path of each file, and whether it is a symbolic link. No module contains any.
    pub(super) files: Vec<(&'a str, bool)>,
    /// By folder.
    pub(super) go_mods: BTreeMap<&'a str, GoMod>,
}

/// Returns the folder of a file that describes a module.
pub(super) fn folder_of_go_mod(path: &str) -> Option<&str> {
    let (folder, name) = split(path);
    name.eq_ignore_ascii_case("go.mod").then_some(folder)
}

impl<'a> Contents<'a> {
    /// Returns the path in the archive of each file in the module, by its path there.
    pub(super) fn choose(
        &self,
        module: &str,
        version: &str,
    ) -> Result<BTreeMap<&'a str, &'a str>, Rejection> {
        let found = self.folder_of(module, version)?;
        let folder = match found {
            Some(folder) => folder.to_owned(),
            None => self.folder_without_go_mod(module, version)?,
        };
        let is_new =
            found.and_then(|folder| self.go_mods.get(folder)).is_some_and(GoMod::is_since_1_24);
        let mut known = FilePaths::default();
        let mut chosen = BTreeMap::new();
        let files = self.files.iter().filter(|(_, is_link)| !is_link);
        let inside = files.filter_map(|(source, _)| Some((source.strip_prefix(&folder)?, *source)));
        let own = inside.filter(|(path, _)| {
            !is_vendored(path, is_new)
                && !self.is_in_another_module(&folder, path)
                && *path != ".hg_archival.txt"
        });
        for (path, source) in own.chain(self.license_for(&folder)) {
            if path != "go.mod" && path.eq_ignore_ascii_case("go.mod") {
                return invalid(format!("the archive contains `{path}`; rename it to `go.mod`"));
            }
            known.add(path)?;
            chosen.insert(path, source);
        }
        if chosen.is_empty() {
            return invalid("the archive contains no files of the module");
        }
        Ok(chosen)
    }

    /// Finds the folder whose `go.mod` names the module. So people can upload a whole repository, also for a module in one of its folders.
    fn folder_of(&self, module: &str, version: &str) -> Result<Option<&'a str>, Rejection> {
        let named = self.go_mods.iter().filter(|(_, it)| it.module == module);
        let mut folders: Vec<&str> = named.map(|(folder, _)| *folder).collect();
        folders.sort_by_key(|folder| depth(folder));
        match folders[..] {
            [] => Ok(None),
            [first, second, ..] if depth(first) == depth(second) => invalid(format!(
                "both `{}go.mod` and `{}go.mod` name the module `{module}`; upload only one of these folders",
                shown(first),
                shown(second)
            )),
            [_, ..] if version.ends_with(INCOMPATIBLE) => invalid(format!(
                "invalid version `{version}`: `{module}` has a go.mod, so its path must end with the major version, such as `/v2`"
            )),
            [first, ..] => Ok(Some(first)),
        }
    }

    /// Old modules have no `go.mod`. Then the archive must contain exactly the module.
    fn folder_without_go_mod(&self, module: &str, version: &str) -> Result<String, Rejection> {
        // What `go` keeps in its cache, and other proxies send.
        let packed = format!("{module}@{version}/");
        let common = self.common_folder();
        let folder = if common.starts_with(&packed) { packed } else { String::new() };
        let other = if version.ends_with(INCOMPATIBLE) {
            self.go_mods.get_key_value(folder.as_str())
        } else {
            self.go_mods.iter().min_by_key(|(folder, _)| depth(folder))
        };
        if let Some((folder, other)) = other {
            return invalid(format!(
                "`{}go.mod` names the module `{}`, but the address names `{module}`; correct one of them",
                shown(folder),
                shown(&other.module)
            ));
        }
        let is_major = module.rsplit('/').next().is_some_and(|last| {
            let digits = last.strip_prefix('v').unwrap_or_default();
            digits.parse::<u64>().is_ok()
        });
        if is_major || (folder.is_empty() && !common.is_empty()) {
            return invalid(format!(
                "the archive has no go.mod that names the module `{module}`; add one with `go mod init {module}`"
            ));
        }
        Ok(folder)
    }

    /// A module in a folder of a repository gets the license of the repository, unless it has one.
    fn license_for(&self, folder: &str) -> Option<(&'a str, &'a str)> {
        let repository = self.common_folder();
        let path = |folder: &str| format!("{folder}LICENSE");
        let find = |path: String| self.files.iter().find(|(known, _)| *known == path);
        // `go` also adds none if the own one is a link, which it omits.
        if folder.len() <= repository.len() || find(path(folder)).is_some() {
            return None;
        }
        let (license, is_link) = find(path(repository))?;
        (!is_link).then_some(("LICENSE", *license))
    }

    /// Returns the deepest folder that contains all files. Archives from the page of a repository have one with its name.
    fn common_folder(&self) -> &'a str {
        let mut folders = self.files.iter().map(|(path, _)| split(path).0);
        let mut common = folders.next().unwrap_or_default();
        for folder in folders {
            while !folder.starts_with(common) {
                common = split(&common[..common.len() - 1]).0;
            }
        }
        common
    }

    fn is_in_another_module(&self, folder: &str, path: &str) -> bool {
        let mut folders = path.match_indices('/').map(|(at, _)| &path[..=at]);
        folders.any(|inner| self.go_mods.contains_key(format!("{folder}{inner}").as_str()))
    }
}

/// Returns whether `go` omits a file because it belongs to a vendored package. It has a mistake that `go.sum` files depend on, which only modules
/// for Go 1.24 and later avoid.
fn is_vendored(path: &str, is_since_1_24: bool) -> bool {
    const FOLDER: &str = "/vendor/";
    if is_since_1_24 && path == "vendor/modules.txt" {
        return true;
    }
    let from = if path.starts_with(&FOLDER[1..]) {
        FOLDER.len() - 1
    } else if let Some(at) = path.find(FOLDER) {
        FOLDER.len() + if is_since_1_24 { at } else { 0 }
    } else {
        return false;
    };
    path.as_bytes()[from..].contains(&b'/')
}

/// Returns the folder of a path, and the name.
fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

fn depth(folder: &str) -> usize {
    folder.matches('/').count()
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    const KIT: &str = "example.com/acme/kit";

    /// Builds the contents of an archive. A `go.mod` is written as `folder/go.mod=module`, and a link begins with `->`.
    fn contents<'a>(files: &[&'a str]) -> Contents<'a> {
        let mut contents = Contents::default();
        for file in files {
            let (path, module) = file.split_once('=').unwrap_or((file, ""));
            let link = path.strip_prefix("->");
            contents.files.push((link.unwrap_or(path), link.is_some()));
            if let Some(folder) = folder_of_go_mod(path) {
                let go_mod = GoMod::parse(format!("module {module}").as_bytes());
                contents.go_mods.insert(folder, go_mod);
            }
        }
        contents
    }

    fn chosen(version: &str, files: &[&str]) -> String {
        match contents(files).choose(KIT, version) {
            Ok(chosen) => chosen.into_keys().collect::<Vec<_>>().join(" "),
            Err(refused) => format!("{:?}: {refused}", refused.kind),
        }
    }

    #[test]
    fn other_modules_links_and_vendored_packages_are_omitted() {
        let files = [
            "go.mod=example.com/acme/kit",
            "kit.go",
            "internal/a.go",
            "->latest",
            "tools/go.mod=example.com/acme/kit/tools",
            "tools/sub/a.go",
            "old/Go.Mod=x",
            "vendor/modules.txt",
            "vendor/example.com/a/a.go",
            ".hg_archival.txt",
        ];
        assert_snapshot!(chosen("v1.0.0", &files), @"go.mod internal/a.go kit.go vendor/modules.txt");
    }

    #[test]
    fn a_module_can_be_in_a_folder_of_the_archive() {
        let monorepo = [
            "LICENSE",
            "kit/go.mod=example.com/acme/kit",
            "kit/kit.go",
            "web/go.mod=example.com/acme/web",
            "web/testdata/kit/go.mod=example.com/acme/kit",
        ];
        assert_snapshot!(chosen("v1.0.0", &monorepo), @"LICENSE go.mod kit.go");
        let inside: Vec<String> = monorepo.iter().map(|it| format!("mono-1.0.0/{it}")).collect();
        let inside: Vec<&str> = inside.iter().map(String::as_str).collect();
        assert_eq!(chosen("v1.0.0", &inside), chosen("v1.0.0", &monorepo));
        // `go` omits the license if it is a link, and then uses none.
        let linked = [&monorepo[..], &["->kit/LICENSE"]].concat();
        assert_snapshot!(chosen("v1.0.0", &linked), @"go.mod kit.go");
        let packed = ["example.com/acme/kit@v1.0.0/go.mod=example.com/acme/kit"];
        assert_snapshot!(chosen("v1.0.0", &packed), @"go.mod");
        let twice = ["a/go.mod=example.com/acme/kit", "b/go.mod=example.com/acme/kit"];
        assert_snapshot!(chosen("v1.0.0", &twice), @"Invalid: both `a/go.mod` and `b/go.mod` name the module `example.com/acme/kit`; upload only one of these folders");
    }

    #[test]
    fn only_old_modules_have_no_go_mod() {
        assert_snapshot!(chosen("v2.0.0+incompatible", &["kit.go", "a/b.go", "a/go.mod=x"]), @"kit.go");
        assert_snapshot!(chosen("v1.0.0", &["example.com/acme/kit@v1.0.0/kit.go"]), @"kit.go");
        let license = ["example.com/acme/kit@v1.0.0/a/LICENSE"];
        assert_eq!(chosen("v1.0.0", &license), "a/LICENSE");
        assert_snapshot!(chosen("v1.0.0", &[".hg_archival.txt", "vendor/a/b.go"]), @"Invalid: the archive contains no files of the module");
        assert_snapshot!(chosen("v1.0.0", &["kit-1.0.0/kit.go"]), @"Invalid: the archive has no go.mod that names the module `example.com/acme/kit`; add one with `go mod init example.com/acme/kit`");
        assert_snapshot!(chosen("v1.0.0", &["kit.go", "a/go.mod=example.com/acme/kti"]), @"Invalid: `a/go.mod` names the module `example.com/acme/kti`, but the address names `example.com/acme/kit`; correct one of them");
        assert_snapshot!(chosen("v2.0.0+incompatible", &["go.mod=example.com/acme/kit"]), @"Invalid: invalid version `v2.0.0+incompatible`: `example.com/acme/kit` has a go.mod, so its path must end with the major version, such as `/v2`");
        assert_snapshot!(chosen("v2.0.0+incompatible", &["go.mod=example.com/acme/kit/v2"]), @"Invalid: `go.mod` names the module `example.com/acme/kit/v2`, but the address names `example.com/acme/kit`; correct one of them");
        assert_snapshot!(chosen("v1.0.0", &["GO.MOD=example.com/acme/kit", "kit.go"]), @"Invalid: the archive contains `GO.MOD`; rename it to `go.mod`");
        assert!(contents(&["a.go"]).choose("example.com/a/v2", "v2.0.0").is_err());
    }

    #[test]
    fn vendored_packages_depend_on_the_language_version() {
        for (path, before, since) in [
            ("vendor/modules.txt", false, true),
            ("vendor/a/b.go", true, true),
            ("vendor/a.go", false, false),
            ("pkg/vendor/vendor.go", true, false),
            ("pkg/vendor/foo/foo.go", true, true),
            ("a/vendor/b.go", true, false),
            ("vendors/a/b.go", false, false),
        ] {
            let found = (is_vendored(path, false), is_vendored(path, true));
            assert_eq!(found, (before, since), "{path}");
        }
    }
}
