//! Reads advisories from a directory, an archive, or the URL of an archive. They must be in the layout of the RustSec database.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_base::{CaCertificates, spawn_blocking};
use cratekeeper_domain::AdvisoryList;
use cratekeeper_domain::limits::{ADVISORIES_MAX, ADVISORY_FILE_BYTES_MAX};
use futures::future::BoxFuture;
use reqwest::StatusCode;
use reqwest::header::HeaderMap;
use tokio::time::timeout;
use url::Url;

use crate::client::Upstream;
use crate::fault::Fault;
use crate::index::receive;
use crate::meaning::Resource;
use crate::options::{InvalidOption, Options, has_credentials};

/// Maximum size of a downloaded archive. That of the RustSec database has about one MB.
const DOWNLOAD_BYTES_MAX: usize = 64 << 20;
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(120);

/// Where advisories come from. Cheap to clone.
#[derive(Clone)]
pub struct AdvisorySource(Place);

#[derive(Clone)]
pub(crate) enum Place {
    Path(PathBuf),
    /// The client sends requests only to its host, and to public hosts to which that one redirects.
    Url(Url, Upstream),
}

impl Place {
    /// `expected` describes valid texts for the error message.
    pub(crate) fn new(
        text: &str,
        contact: &str,
        trusted: &CaCertificates,
        expected: &str,
    ) -> Result<Place, InvalidOption> {
        let text = text.trim();
        let path = Path::new(text);
        if path.is_absolute() {
            return Ok(Place::Path(path.to_owned()));
        }
        let is_valid =
            |url: &Url| matches!(url.scheme(), "http" | "https") && !has_credentials(url);
        let parsed = Url::parse(text).ok().filter(is_valid);
        let url = parsed.ok_or_else(|| {
            let problem = format!("invalid source of advisories {text:?}: expected {expected}");
            InvalidOption::new("advisories", problem)
        })?;
        let index = format!("sparse+{}/", url.origin().ascii_serialization());
        let host = Upstream::new(&Options {
            ca_certificates: trusted.clone(),
            ..Options::for_crates(&index, contact)
        })?;
        Ok(Place::Url(url, host))
    }
}

impl AdvisorySource {
    /// Validates what the operator wrote. `contact` says how the operator of another host can reach ours.
    pub fn new(
        text: &str,
        contact: &str,
        trusted: &CaCertificates,
    ) -> Result<AdvisorySource, InvalidOption> {
        let expected = "an absolute path, or the URL of a .tar.gz archive without a password";
        Place::new(text, contact, trusted, expected).map(AdvisorySource)
    }

    /// Reads all advisories. Fails if there are none, because then the source is probably wrong.
    pub fn read(&self) -> BoxFuture<'_, Result<AdvisoryList, Fault>> {
        Box::pin(async move {
            let list = match &self.0 {
                Place::Path(path) => {
                    let (place, path) = (path.display().to_string(), path.clone());
                    spawn_blocking(move || read_path(&path).map_err(|it| not_read(&place, &it)))
                        .await??
                }
                Place::Url(url, host) => {
                    let (place, archive) = (shown(url), download(url, host).await?);
                    let read = move || read_archive(&*archive).map_err(|it| not_read(&place, &it));
                    spawn_blocking(read).await??
                }
            };
            match list.len() {
                0 => Err(Fault::Unusable(
                    "there are no advisories: expected files like `crates/foo/RUSTSEC-2026-0001.md`"
                        .to_owned(),
                )),
                1..=ADVISORIES_MAX => Ok(list),
                _ => Err(Fault::Unusable(format!(
                    "there are more than {ADVISORIES_MAX} advisories"
                ))),
            }
        })
    }
}

fn not_read(place: &str, error: &io::Error) -> Fault {
    Fault::Unusable(format!("cannot read the advisories in {place}: {error}"))
}

/// Returns the URL without its query, which can contain a secret.
pub(crate) fn shown(url: &Url) -> String {
    let mut url = url.clone();
    url.set_query(None);
    url.into()
}

async fn download(url: &Url, host: &Upstream) -> Result<Vec<u8>, Fault> {
    let mut answer = host.get(Resource::File, url.clone(), HeaderMap::new()).await?;
    let status = answer.response.status();
    if status != StatusCode::OK {
        let url = shown(url);
        return Err(Fault::Unusable(format!("{url} returned {status} instead of an archive")));
    }
    let receiving = receive(&mut answer.response, DOWNLOAD_BYTES_MAX);
    let archive = timeout(DOWNLOAD_TIMEOUT, receiving)
        .await
        .map_err(|_| host.note_failure(format!("no complete archive within {DOWNLOAD_TIMEOUT:?}")))?
        .map_err(|error| host.note_failure(error.without_url()))?;
    host.note_answer();
    archive.ok_or_else(|| {
        Fault::Unusable(format!("the archive has more than {DOWNLOAD_BYTES_MAX} bytes"))
    })
}

fn read_archive(archive: impl io::BufRead) -> io::Result<AdvisoryList> {
    let mut list = AdvisoryList::default();
    list.add_archive(archive)?;
    Ok(list)
}

fn read_path(path: &Path) -> io::Result<AdvisoryList> {
    if !path.is_dir() {
        return read_archive(BufReader::new(File::open(path)?));
    }
    let mut list = AdvisoryList::default();
    for package in fs::read_dir(path.join("crates"))? {
        let package = package?.path();
        if !package.is_dir() {
            continue;
        }
        for file in fs::read_dir(package)? {
            let path = file?.path();
            if let Some(id) = AdvisoryList::id_at(&path.to_string_lossy()) {
                let mut text = Vec::new();
                let file = File::open(&path)?;
                file.take(ADVISORY_FILE_BYTES_MAX).read_to_end(&mut text)?;
                list.add(id, &text);
            }
        }
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream};

    const ADVISORY: &str =
        "```toml\n[advisory]\nid = \"A-1\"\npackage = \"foo\"\n[versions]\npatched = []\n```\n";

    fn source(text: &str) -> Result<AdvisorySource, InvalidOption> {
        AdvisorySource::new(text, "platform@example.com", &CaCertificates::default())
    }

    async fn refused(source: &AdvisorySource) -> String {
        let Err(fault) = source.read().await else {
            panic!("it was read");
        };
        fault.to_string()
    }

    #[tokio::test]
    async fn a_directory_needs_the_layout_of_rustsec() {
        let scratch = tempfile::tempdir().unwrap();
        let source = source(scratch.path().to_str().unwrap()).unwrap();
        assert!(refused(&source).await.contains("No such file"));
        let crates = scratch.path().join("crates");
        fs::create_dir_all(crates.join("foo")).unwrap();
        assert_snapshot!(refused(&source).await, @"there are no advisories: expected files like `crates/foo/RUSTSEC-2026-0001.md`");
        fs::write(crates.join("foo/A-1.md"), ADVISORY).unwrap();
        fs::write(crates.join("README.md"), "").unwrap();
        let list = source.read().await.unwrap();
        assert_eq!((list.len(), list.invalid.len()), (1, 0));
    }

    #[tokio::test]
    async fn an_archive_can_come_from_another_host() {
        let host = TestUpstream::start(|_| Reply::new(404, "")).await;
        let url = format!("{}/archive/main.tar.gz", host.url());
        let source = source(&format!("{url}?token=secret")).unwrap();
        let expected = format!("{url} returned 404 Not Found instead of an archive");
        assert_eq!(refused(&source).await, expected);
        host.answer(|_| Reply::new(200, "<html>"));
        assert!(refused(&source).await.contains("cannot read the advisories"));
        let request = &host.requests()[0];
        assert!(request.starts_with("GET /archive/main.tar.gz?token=secret "));
        assert!(request.contains("(platform@example.com)"), "{request}");
    }

    #[test]
    fn a_source_is_a_path_or_a_url() {
        let refused = |text: &str| source(text).err().map(|error| error.to_string());
        assert_eq!(refused("/srv/advisory-db"), None);
        assert_eq!(refused("https://example.com/db.tar.gz"), None);
        assert_snapshot!(refused("advisory-db").unwrap(), @r#"invalid source of advisories "advisory-db": expected an absolute path, or the URL of a .tar.gz archive without a password"#);
        assert!(refused("https://me:secret@example.com/db.tar.gz").is_some());
    }
}
