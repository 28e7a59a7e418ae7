//! Finds out what the pages of packages show from inside of their files: the readme, the license and links. Those of crates are in `inspection.rs`.

use std::collections::BTreeSet;
use std::io::{self, Cursor, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::limits::{
    MANIFEST_BYTES_MAX, POM_BYTES_MAX, PYTHON_METADATA_BYTES_MAX, UNPACKED_BYTES_MAX,
};
use cratekeeper_domain::{Format, PackageFile, PackageId, PackageVersion, Rejection};
use cratekeeper_formats::about::About;
use cratekeeper_formats::archive::zip;
use cratekeeper_formats::maven::completion::is_completion;
use cratekeeper_formats::pypi::readme::Readme as Description;
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_formats::{gem, maven, npm, pypi};
use cratekeeper_pages::{Readme, RepositoryFiles, VersionUrl};
use flate2::read::MultiGzDecoder;

use super::Contents;
use super::tarball::{self, Collector};
use crate::app::App;
use crate::http::error::ApiError;
use crate::http::limits::{README_ARCHIVE_BYTES_MAX, README_BYTES_MAX, README_ZIP_BYTES_MAX};

/// Returns the file of a version that says most about it to people.
pub(super) fn telling_file(format: Format, version: &PackageVersion) -> Option<PackageFile> {
    let mut files = version.files.values().map(|it| &it.file);
    let file = match format {
        Format::Npm | Format::Gem => files.next(),
        // The metadata of a wheel is a small file of its own.
        Format::Pypi => files
            .clone()
            .find(|it| it.name.ends_with(METADATA_ENDING))
            .or_else(|| files.find(|it| it.name.ends_with(".tar.gz"))),
        Format::Go => files.find(|it| it.name.ends_with(".zip")),
        // The newest build of a snapshot is the last.
        Format::Maven => files.rfind(|it| it.name.ends_with(".pom") && !is_completion(&it.name)),
        Format::Crate | Format::Image => None,
    };
    file.cloned()
}

/// Reads this file.
pub(super) async fn read(
    app: &App,
    id: &PackageId,
    version: &str,
    file: &PackageFile,
) -> Result<Contents, ApiError> {
    let (stored, format) = (file.into(), id.format());
    let bytes_max = match format {
        Format::Go => README_ZIP_BYTES_MAX,
        _ => README_ARCHIVE_BYTES_MAX,
    };
    if bytes_max < file.bytes {
        return Ok(found(Readme::too_large(None, ""), About::default()));
    }
    let of_stored = match format {
        Format::Pypi if file.name.ends_with(METADATA_ENDING) => of_python,
        Format::Pypi => return tarball::read(app, stored, PythonSource(None)).await,
        Format::Maven => of_maven,
        Format::Go => of_go,
        Format::Gem => of_gem,
        Format::Npm | Format::Crate | Format::Image => {
            let url = VersionUrl::of_package(id, version);
            return tarball::read(app, stored, NpmPackage::new(url)).await;
        }
    };
    tarball::read_stored(app, stored, of_stored).await
}

fn found(readme: Readme, about: About) -> Contents {
    Contents {
        readme,
        about,
        ..Contents::unknown()
    }
}

/// Rank of a readme in Markdown, which clients prefer.
const MARKDOWN: u8 = 2;

/// The best readme at the top of a package so far. Clients ignore the case of its name.
#[derive(Default)]
struct TopReadme {
    rank: u8,
    path: String,
    content: Vec<u8>,
}

impl TopReadme {
    /// Returns 0 for a file that is no readme.
    fn rank(path: &str) -> u8 {
        match path.to_ascii_lowercase().as_str() {
            "readme.md" | "readme.markdown" => MARKDOWN,
            "readme" | "readme.txt" | "readme.rst" | "readme.rdoc" => 1,
            _ => 0,
        }
    }

    fn add(&mut self, path: &str, content: impl Read) -> io::Result<()> {
        let rank = TopReadme::rank(path);
        if self.rank < rank {
            self.content.clear();
            // One more byte shows that the file is too large.
            let mut content = content.take(README_BYTES_MAX as u64 + 1);
            content.read_to_end(&mut self.content)?;
            (self.rank, self.path) = (rank, path.to_owned());
        }
        Ok(())
    }

    /// `url` is where the other files of the package can be opened, if they can.
    fn finish(&self, url: Option<&VersionUrl>) -> Readme {
        if README_BYTES_MAX < self.content.len() {
            Readme::too_large(url, &self.path)
        } else {
            Readme::new(url, &self.path, &self.content)
        }
    }
}

/// Reads the metadata of a Python package. Relative links in its readme lead to nothing, because authors write them for the repository.
fn of_python(metadata: &mut dyn Read) -> io::Result<Contents> {
    let mut bytes = Vec::new();
    let mut metadata = metadata.take(PYTHON_METADATA_BYTES_MAX);
    metadata.read_to_end(&mut bytes)?;
    let readme = match Description::parse(&bytes) {
        Some(Description { text, file_name }) => Readme::new(None, file_name, text.as_bytes()),
        None => Readme::Missing,
    };
    Ok(found(readme, pypi::about(&bytes)))
}

fn of_maven(pom: &mut dyn Read) -> io::Result<Contents> {
    let mut bytes = Vec::new();
    pom.take(POM_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(found(Readme::Missing, maven::about(&bytes)))
}

/// Reads the archive of a Go module. Its paths begin with that of the module and the version, as in `example.com/kit@v1.0.0/README.md`.
fn of_go(archive: &mut dyn Read) -> io::Result<Contents> {
    let corrupt = |rejection: Rejection| io::Error::other(rejection.sentence);
    let mut bytes = Vec::new();
    archive.read_to_end(&mut bytes)?;
    let archive = zip::open(Cursor::new(bytes), UNPACKED_BYTES_MAX).map_err(corrupt)?;
    let mut readme = TopReadme::default();
    for (path, file) in archive.files.iter() {
        let inside = path.split_once('@').and_then(|(_, it)| it.split_once('/'));
        let (_, name) = inside.unwrap_or_default();
        if TopReadme::rank(name) <= readme.rank {
            continue;
        }
        if (README_BYTES_MAX as u64) < file.bytes {
            return Ok(found(Readme::too_large(None, ""), About::default()));
        }
        let mut content = Vec::new();
        let unpacked = archive.unpack(path, file, &mut content);
        unpacked.map_err(corrupt)?;
        readme.add(name, &content[..])?;
    }
    Ok(found(readme.finish(None), About::default()))
}

/// Reads a gem, which contains its description, and another archive with its files.
fn of_gem(gem: &mut dyn Read) -> io::Result<Contents> {
    let (mut about, mut readme) = (About::default(), TopReadme::default());
    for part in tar::Archive::new(gem).entries()? {
        let part = part?;
        let name = part.path_bytes().into_owned();
        let unpacked = MultiGzDecoder::new(part);
        if name == b"metadata.gz" {
            let mut description = Vec::new();
            let mut unpacked = unpacked.take(MANIFEST_BYTES_MAX);
            unpacked.read_to_end(&mut description)?;
            about = gem::about(&description);
        } else if name == b"data.tar.gz" {
            let mut files = tar::Archive::new(unpacked.take(UNPACKED_BYTES_MAX));
            for file in files.entries()? {
                let file = file?;
                let path = String::from_utf8_lossy(&file.path_bytes()).into_owned();
                if file.header().entry_type().is_file() {
                    readme.add(path.trim_start_matches("./"), file)?;
                }
                if readme.rank == MARKDOWN {
                    break;
                }
            }
        }
    }
    Ok(found(readme.finish(None), about))
}

struct PythonSource(Option<Contents>);

impl Collector for PythonSource {
    type Found = Contents;

    fn file(&mut self, path: &str, _: u64, content: &mut dyn Read) -> io::Result<ControlFlow<()>> {
        if path != "PKG-INFO" {
            return Ok(ControlFlow::Continue(()));
        }
        self.0 = Some(of_python(content)?);
        Ok(ControlFlow::Break(()))
    }

    fn finish(self) -> Contents {
        let missing = || found(Readme::Missing, About::default());
        self.0.unwrap_or_else(missing)
    }
}

struct NpmPackage {
    url: VersionUrl,
    readme: TopReadme,
    /// Content of its `package.json`.
    manifest: Vec<u8>,
    paths: BTreeSet<String>,
}

impl NpmPackage {
    fn new(url: VersionUrl) -> NpmPackage {
        NpmPackage {
            url,
            readme: TopReadme::default(),
            manifest: Vec::new(),
            paths: BTreeSet::new(),
        }
    }
}

impl Collector for NpmPackage {
    type Found = Contents;

    fn file(&mut self, path: &str, _: u64, content: &mut dyn Read) -> io::Result<ControlFlow<()>> {
        self.paths.insert(path.to_owned());
        if path == "package.json" {
            let mut content = content.take(MANIFEST_BYTES_MAX);
            content.read_to_end(&mut self.manifest)?;
        } else {
            self.readme.add(path, content)?;
        }
        Ok(ControlFlow::Continue(()))
    }

    fn finish(self) -> Contents {
        let about = npm::about(&self.manifest);
        let folder = npm::folder(&self.manifest);
        let repository = about.repository.as_deref();
        let files =
            repository.and_then(|it| RepositoryFiles::new(it, None, folder.as_deref(), self.paths));
        let url = self.url.with_repository(files);
        found(self.readme.finish(Some(&url)), about)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tarball::collect_from;
    use super::*;

    fn text(contents: Contents) -> String {
        match contents.readme {
            Readme::Html(html) => html.to_string(),
            other => format!("{other:?}"),
        }
    }

    fn of_npm(files: &[(&str, &[u8])]) -> String {
        let id = PackageId::parse("npm:@acme/ui").expect("an ID");
        let url = VersionUrl::of_package(&id, "1.0.0");
        text(collect_from(files, NpmPackage::new(url)))
    }

    #[test]
    fn npm_packages_have_their_readme_at_the_top() {
        let files = [
            ("docs/README.md", &b"docs"[..]),
            ("README", b"plain"),
            ("Readme.md", b"![logo](img/a&b.png) [more](MORE.md)"),
        ];
        let shown = of_npm(&files);
        for part in [
            r#"src="/packages/npm:@acme/ui?version=1.0.0&amp;file=img/a%26b.png""#,
            r#"href="/packages/npm:@acme/ui?version=1.0.0&amp;file=MORE.md""#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
        assert!(of_npm(&files[..2]).contains("plain"));
        assert_eq!(of_npm(&files[..1]), "Missing");
        let huge = vec![b'a'; README_BYTES_MAX + 1];
        assert!(of_npm(&[("README.md", &huge)]).contains("Open the file"));
    }

    #[test]
    fn other_files_of_the_repository_can_be_opened() {
        let manifest = br#"{"repository":{"url":"github:acme/web","directory":"packages/ui"}}"#;
        let shown = of_npm(&[
            ("package.json", manifest),
            (
                "README.md",
                b"[a](CONTRIBUTING.md) [b](dist/MORE.md) [c](../../README.md) ![d](../../logo.png)",
            ),
            ("logo.png", b""),
            ("dist/MORE.md", b""),
        ]);
        for part in [
            r#"href="https://github.com/acme/web/blob/HEAD/packages/ui/CONTRIBUTING.md""#,
            r#"href="/packages/npm:@acme/ui?version=1.0.0&amp;file=dist/MORE.md""#,
            r#"href="https://github.com/acme/web/blob/HEAD/README.md""#,
            r#"src="/packages/npm:@acme/ui?version=1.0.0&amp;"#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
    }

    #[test]
    fn gems_and_go_modules_have_it_next_to_their_code() {
        let gzip = |bytes: &[u8]| {
            let mut packed = Vec::new();
            let mut encoder = flate2::read::GzEncoder::new(bytes, flate2::Compression::fast());
            encoder
                .read_to_end(&mut packed)
                .expect("memory can be read");
            packed
        };
        let tar = |files: &[(&str, &[u8])]| {
            let mut archive = tar::Builder::new(Vec::new());
            for (path, content) in files {
                let mut header = tar::Header::new_gnu();
                header.set_size(content.len() as u64);
                let appended = archive.append_data(&mut header, path, *content);
                appended.expect("memory can be written");
            }
            archive.into_inner().expect("memory can be written")
        };
        let files = [
            ("lib/README.md", &b"inner"[..]),
            ("README.rdoc", b"= Kit"),
            ("README.md", b"*Kit*"),
        ];
        let of_these = |files: &[(&str, &[u8])]| {
            let description = gzip(b"name: kit\nlicenses:\n- MIT\n");
            let members = [
                ("metadata.gz", description),
                ("data.tar.gz", gzip(&tar(files))),
            ];
            let parts = members
                .each_ref()
                .map(|(name, content)| (*name, &content[..]));
            let gem = of_gem(&mut &tar(&parts)[..]).expect("a gem");
            assert_eq!(gem.about.license.as_deref(), Some("MIT"));
            text(gem)
        };
        assert_eq!(of_these(&files), "<p><em>Kit</em></p>\n");
        assert!(of_these(&files[..2]).contains("= Kit</pre>"));
        assert_eq!(of_these(&files[..1]), "Missing");
    }

    #[test]
    fn python_packages_have_it_in_their_metadata() {
        let metadata = b"Name: kit\nDescription-Content-Type: text/markdown\n\n*Kit* [a](b.md)";
        let source = |files: &[(&str, &[u8])]| text(collect_from(files, PythonSource(None)));
        let shown = "<p><em>Kit</em> <a rel=\"nofollow noopener\">a</a></p>\n";
        assert_eq!(
            source(&[("kit.egg-info/PKG-INFO", b""), ("PKG-INFO", metadata)]),
            shown
        );
        assert_eq!(source(&[("README.md", b"kit")]), "Missing");
    }
}
