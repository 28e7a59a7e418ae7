//! Finds the readme, the license and the links of a file package. `krate/inspection.rs` finds those of a crate.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::limits::{MANIFEST_BYTES_MAX, POM_BYTES_MAX, README_BYTES_MAX};
use cratekeeper_domain::{Format, PackageFile, PackageVersion};

use super::Collector;
use super::layout::Layout;
use crate::about::About;

/// What a version says about itself to people.
pub struct Summary {
    pub readme: Option<RawReadme>,
    pub about: About,
    /// Only for a crate.
    pub description: Option<String>,
    /// False if other crates cannot depend on the package.
    pub has_library: bool,
    /// Names of the programs that `cargo install` builds.
    pub programs: Vec<String>,
}

/// A readme as its author wrote it.
pub struct RawReadme {
    /// Its extension names the markup language.
    pub path: String,
    /// `None` if it is too large.
    pub content: Option<Vec<u8>>,
    /// `None` if relative links lead to nothing.
    pub link_base: Option<LinkBase>,
}

/// Where the relative links of a readme lead: to the files of the package, or else into its repository.
#[derive(Default)]
pub struct LinkBase {
    pub paths: BTreeSet<String>,
    /// The commit from which the package was published.
    pub revision: Option<String>,
    /// Folder of the package in the repository.
    pub folder: Option<String>,
    /// Link from that folder to the original of a readme that was copied into the package, such as `../README.md`.
    pub original: Option<String>,
}

impl RawReadme {
    /// `content` is the result of [`read_readme`].
    pub(crate) fn of_file(path: String, content: Vec<u8>, link_base: LinkBase) -> RawReadme {
        RawReadme {
            path,
            content: (content.len() <= README_BYTES_MAX).then_some(content),
            link_base: Some(link_base),
        }
    }
}

/// Reads one byte more than the limit, which shows that a file is too large.
pub(crate) fn read_readme(file: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    file.take(README_BYTES_MAX as u64 + 1).read_to_end(&mut content)?;
    Ok(content)
}

/// Returns the manifest of a version if that is a file of its own: a POM, or the metadata of a wheel.
pub fn separate_manifest(format: Format, version: &PackageVersion) -> Option<&PackageFile> {
    (Layout::of(format).separate_manifest)(version)
}

/// Reads the file that [`separate_manifest`] has chosen.
pub fn read_separate_manifest(format: Format, manifest: &mut dyn Read) -> io::Result<Summary> {
    let mut package = FilePackage::new(format);
    manifest.take(POM_BYTES_MAX).read_to_end(&mut package.manifest)?;
    Ok(package.finish())
}

/// Collects the summary of a file package from its archive.
pub struct FilePackage {
    layout: &'static Layout,
    /// Path and content of the best readme at the top of the package so far.
    top_readme: Option<(String, Vec<u8>)>,
    manifest: Vec<u8>,
    paths: BTreeSet<String>,
}

impl FilePackage {
    pub fn new(format: Format) -> FilePackage {
        FilePackage {
            layout: Layout::of(format),
            top_readme: None,
            manifest: Vec::new(),
            paths: BTreeSet::new(),
        }
    }
}

impl Collector for FilePackage {
    type Found = Summary;

    fn file(&mut self, path: &str, _: u64, content: &mut dyn Read) -> io::Result<ControlFlow<()>> {
        self.paths.insert(path.to_owned());

        let best_rank = self.top_readme.as_ref().map_or(0, |(best, _)| rank(best));
        if (self.layout.is_manifest)(path) {
            self.description(content)?;
        } else if best_rank < rank(path) {
            self.top_readme = Some((path.to_owned(), read_readme(content)?));
        }
        Ok(ControlFlow::Continue(()))
    }

    fn description(&mut self, content: &mut dyn Read) -> io::Result<()> {
        self.manifest.clear();
        content.take(MANIFEST_BYTES_MAX).read_to_end(&mut self.manifest)?;
        Ok(())
    }

    fn finish(self) -> Summary {
        let link_base = LinkBase { paths: self.paths, ..LinkBase::default() };
        let top =
            self.top_readme.map(|(path, content)| RawReadme::of_file(path, content, link_base));

        Summary {
            readme: (self.layout.readme)(&self.manifest, top),
            about: (self.layout.about)(&self.manifest),
            description: None,
            has_library: true,
            programs: Vec::new(),
        }
    }
}

/// Returns 0 for a file that is not a readme. Clients prefer Markdown, and ignore the case of the name.
fn rank(path: &str) -> u8 {
    match path.to_ascii_lowercase().as_str() {
        "readme.md" | "readme.markdown" => 2,
        "readme" | "readme.txt" | "readme.rst" | "readme.rdoc" => 1,
        _ => 0,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Describes the readme by its path and its content.
    pub(crate) fn text(summary: &Summary) -> String {
        let Some(RawReadme { path, content, .. }) = &summary.readme else {
            return "missing".to_owned();
        };
        let bytes = content.as_deref().unwrap_or(b"too large");
        format!("{path}: {}", String::from_utf8_lossy(bytes))
    }
}
