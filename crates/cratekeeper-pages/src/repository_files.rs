//! Finds the files to which a readme links. Authors write it for their repository, of which the package contains only a part.

use std::collections::BTreeSet;

use ammonia::Url;
use cratekeeper_formats::contents::readme::LinkBase;
use percent_encoding::percent_decode_str;

use crate::addresses::encode;

/// Stands for the top of the repository while links are resolved, so that none leads above it.
const TOP: &str = "https://repository.invalid/";
/// Maximum length of the repository's address, a revision or a folder. Every link repeats them.
const PART_BYTES_MAX: usize = 200;

/// The files of a package, and their place in its repository.
#[derive(Debug)]
pub struct RepositoryFiles {
    /// Address below which a website shows the repository's files, if that is known. Ends with a slash, like `folder`.
    website: Option<Url>,
    /// That of the package, below [`TOP`].
    folder: Url,
    /// Path of the readme in the package.
    readme: String,
    /// Where the readme was copied from, below [`TOP`].
    original: Option<Url>,
    /// Paths of the files in the package.
    packed: BTreeSet<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Location {
    /// An encoded path in the package.
    Package(String),
    /// An address on the repository's website.
    Website(String),
}

impl RepositoryFiles {
    /// `repository` is its address as the package names it. Without a revision, links lead to the default branch.
    pub fn new(repository: Option<&str>, readme: &str, base: LinkBase) -> Option<RepositoryFiles> {
        let [repository, revision, known_folder, original] = [
            repository,
            base.revision.as_deref(),
            base.folder.as_deref(),
            base.original.as_deref(),
        ]
        .map(|part| part.filter(|it| it.len() <= PART_BYTES_MAX));
        let (website, named_folder) =
            repository.and_then(|it| addresses(it, revision.unwrap_or("HEAD"))).unzip();

        let path = known_folder.or(named_folder.as_deref()).unwrap_or_default();
        let folder = match path.trim_matches('/') {
            "" => Url::parse(TOP).ok()?,
            path => Url::parse(&format!("{TOP}{}/", encode(path))).ok()?,
        };
        let original = original.and_then(|link| folder.join(&encode(link)).ok());
        Some(RepositoryFiles {
            website,
            folder,
            readme: readme.to_owned(),
            original,
            packed: base.paths,
        })
    }

    /// Returns whether the package has a file or folder at this encoded path.
    pub(crate) fn is_packed(&self, path: &str) -> bool {
        let plain = decoded(path);
        let inside = format!("{plain}/");
        let mut after = self.packed.range(inside.clone()..);
        let is_folder = after.next().is_some_and(|next| next.starts_with(&inside));
        plain.is_empty() || is_folder || self.packed.contains(&plain)
    }

    /// Finds the target of a relative link in the package's file with the encoded path `document`.
    pub(crate) fn locate(&self, document: &str, target: &str) -> Option<Location> {
        let origin = match &self.original {
            Some(original) if decoded(document) == self.readme => original.clone(),
            _ => self.folder.join(&format!("./{document}")).ok()?,
        };
        let url = origin.join(target).ok()?;
        if url.path() == origin.path() {
            return Some(Location::Package(document.to_owned()));
        }

        let whole = decoded(url.path()) + "/";
        let inside = whole.strip_prefix(&decoded(self.folder.path()));
        if let Some(path) = inside.map(|it| encode(it.trim_matches('/')))
            && self.is_packed(&path)
        {
            return Some(Location::Package(path));
        }

        let (website, rest) = (self.website.as_ref()?, url.as_str().strip_prefix(TOP)?);
        Some(Location::Website(format!("{website}{rest}")))
    }
}

/// Returns the address below which the website shows files, and the folder in `repository`, as in `…/tree/main/crates/kit`.
fn addresses(repository: &str, revision: &str) -> Option<(Url, String)> {
    let url = Url::parse(repository).ok()?;
    let host = url.host_str().filter(|_| matches!(url.scheme(), "http" | "https"))?;
    let parts = Vec::from_iter(url.path_segments()?.filter(|part| !part.is_empty()));

    let is_called = |names: &[&str]| names.iter().any(|name| host.contains(name));
    let (files, ends): (&str, &[&str]) = match parts[..] {
        _ if is_called(&["gitlab"]) || parts.contains(&"-") => ("-/blob", &["-", "tree", "blob"]),
        // Azure DevOps and Bitbucket Data Center have the revision in the query.
        [.., "_git", _] | ["projects" | "users", _, "repos", ..] | ["scm", _, _] => return None,
        _ if is_called(&["bitbucket.org"]) => ("src", &["src"]),
        _ if is_called(&["gitea", "forgejo", "codeberg"]) => ("src/commit", &["src"]),
        // A company's host rarely names its software. GitLab and Gitea also accept GitHub's addresses.
        _ => ("blob", &["tree", "blob", "src"]),
    };

    // GitLab's groups can be nested.
    let subgroups = parts.get(2..)?.iter().take_while(|part| !ends.contains(part)).count();
    let (project, page) = parts.split_at(if is_called(&["github"]) { 2 } else { 2 + subgroups });
    let folder = match page {
        ["-", _, _, folder @ ..]
        | ["src", "branch" | "tag" | "commit", _, folder @ ..]
        | [_, _, folder @ ..] => decoded(&folder.join("/")),
        _ => String::new(),
    };

    let name = project.join("/");
    let path = format!("/{}/{files}/{}/", name.trim_end_matches(".git"), encode(revision));
    Some((url.join(&path).ok()?, folder))
}

fn decoded(path: &str) -> String {
    percent_decode_str(path).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(repository: &str, folder: Option<&str>, original: Option<&str>) -> RepositoryFiles {
        let base = LinkBase {
            paths: ["README.md", "docs/a b.md", "docs-old"].map(str::to_owned).into(),
            revision: None,
            folder: folder.map(str::to_owned),
            original: original.map(str::to_owned),
        };
        RepositoryFiles::new(Some(repository), "README.md", base).expect("a valid folder")
    }

    #[test]
    fn links_lead_to_the_package_or_else_to_the_repository() {
        let files = files("https://github.com/acme/ui", Some("packages/ui"), Some("../README.md"));
        let inside = |path: &str| Location::Package(path.to_owned());
        let outside =
            |path: &str| Location::Website(format!("https://github.com/acme/ui/blob/HEAD/{path}"));

        for (document, target, expected) in [
            ("docs/README.md", "..", inside("")),
            ("docs/README.md", ".", inside("docs")),
            ("docs/README.md", "a%20b.md", inside("docs/a%20b.md")),
            ("docs/README.md", "/packages/ui/docs-old", inside("docs-old")),
            ("docs/README.md", "../NEWS.md#a", outside("packages/ui/NEWS.md#a")),
            ("docs/README.md", "../../../README.md", outside("README.md")),
            ("docs/README.md", "../../../../../../x", outside("x")),
            ("docs/README.md", "/javascript:alert(1)", outside("javascript:alert(1)")),
            ("README.md", "#usage", inside("README.md")),
            ("README.md", "ui/docs", inside("docs")),
            ("README.md", "docs", outside("packages/docs")),
        ] {
            assert_eq!(files.locate(document, target), Some(expected), "{target}");
        }
        assert_eq!(files.locate("README.md", "javascript:alert(1)"), None);
    }

    #[test]
    fn websites_have_different_addresses_for_files() {
        for (repository, expected) in [
            ("https://github.com/acme/ui.git", "https://github.com/acme/ui/blob/HEAD/x"),
            (
                "https://github.com/acme/ui/tree/main/crates/kit/",
                "https://github.com/acme/ui/blob/HEAD/crates/kit/x",
            ),
            (
                "https://gitlab.example.com/acme/web/ui",
                "https://gitlab.example.com/acme/web/ui/-/blob/HEAD/x",
            ),
            (
                "https://gitlab.com/acme/ui/-/tree/main/kit",
                "https://gitlab.com/acme/ui/-/blob/HEAD/kit/x",
            ),
            ("https://bitbucket.org/acme/ui", "https://bitbucket.org/acme/ui/src/HEAD/x"),
            ("https://codeberg.org/acme/ui", "https://codeberg.org/acme/ui/src/commit/HEAD/x"),
            ("https://git.test:8443/a/b/ui.git", "https://git.test:8443/a/b/ui/blob/HEAD/x"),
            ("https://git.test/a/ui/-/tree/main/kit", "https://git.test/a/ui/-/blob/HEAD/kit/x"),
            ("https://git.test/a/ui/src/branch/main/kit", "https://git.test/a/ui/blob/HEAD/kit/x"),
        ] {
            let found = files(repository, None, None).locate("README.md", "x");
            assert_eq!(found, Some(Location::Website(expected.to_owned())));
        }

        let long = format!("https://git.test/a/{}", "b".repeat(PART_BYTES_MAX));
        for unknown in ["https://dev.azure.com/a/b/_git/ui", "https://github.com/acme", "ui", &long]
        {
            assert_eq!(files(unknown, None, None).locate("README.md", "x"), None, "{unknown}");
        }
    }
}
