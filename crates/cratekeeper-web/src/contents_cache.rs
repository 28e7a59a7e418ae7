//! Keeps the readmes and news of recently shown versions in memory, as HTML. [`cratekeeper_formats::contents`] reads them out of archives.

mod conversion;
mod headlines;
mod sources;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{
    Checksum, CrateName, ImageContents, ImageManifest, ImageName, PackageId, PackageVersion,
};
use cratekeeper_formats::about::About;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::images::content::cache_key;
use cratekeeper_http::limits::{README_WAIT_MAX, READMES_WAITING_MAX};
use cratekeeper_pages::{News, Readme, VersionUrl};
use cratekeeper_services::app::App;
use parking_lot::Mutex;
use sources::{Source, read_image};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::Instrument;

/// What the overview of a version shows from inside of its files.
pub(crate) struct Contents {
    pub(crate) readme: Readme,
    /// What its changelog says about the version.
    pub(crate) news: Option<News>,
    /// False if other crates cannot depend on the package.
    pub(crate) has_library: bool,
    /// Names of the programs that `cargo install` builds.
    pub(crate) programs: Vec<String>,
    pub(crate) description: Option<String>,
    /// License and links.
    pub(crate) about: About,
    /// Only for a manifest of an image.
    pub(crate) image: Option<Arc<ImageContents>>,
}

/// The tarball of a version.
pub(crate) struct Tarball {
    pub(crate) name: CrateName,
    pub(crate) checksum: Checksum,
    /// Where its files have pages.
    pub(crate) url: VersionUrl,
}

/// Where the links of a readme lead, and the file with the readme. A mirrored crate can have the same tarball as a private one, and its page must not
/// lead to that. The file alone finds the entry in the cache, so that its removal does, too.
type Key = (String, Checksum);

/// `None` until the tarball was read.
type Reading = watch::Receiver<Option<Arc<Contents>>>;

/// Reads the contents of packages, and keeps those that were shown last.
#[derive(Default)]
pub(crate) struct Inspector {
    state: Mutex<State>,
}

struct State {
    cache: SizedCache<Checksum, (Arc<str>, Arc<Contents>)>,
    reading: HashMap<Key, Reading>,
    /// When something could last not be read.
    failed_at: Option<Instant>,
}

impl Default for State {
    fn default() -> State {
        State { cache: SizedCache::new(memory::READMES), reading: HashMap::new(), failed_at: None }
    }
}

impl State {
    fn get(&self, (address, checksum): &Key) -> Option<Arc<Contents>> {
        let (known, contents) = self.cache.get(checksum)?;
        (*known == **address).then_some(contents)
    }
}

impl Inspector {
    /// Returns the contents of a version. If this takes too long, the page is sent without them, and the next one has them.
    pub(crate) async fn contents(
        self: &Arc<Self>,
        app: &Arc<App>,
        tarball: Tarball,
    ) -> Arc<Contents> {
        let source = Source::Crate(tarball);
        self.find(source.key(), source.read(Arc::clone(app))).await
    }

    /// Like [`Inspector::contents`], for a file package. `None` if none of its files says anything.
    pub(crate) async fn contents_of_file_package(
        self: &Arc<Self>,
        app: &Arc<App>,
        id: &PackageId,
        version: &str,
        known: &PackageVersion,
    ) -> Option<Arc<Contents>> {
        let source = Source::of_files(id, version, known)?;
        Some(self.find(source.key(), source.read(Arc::clone(app))).await)
    }

    /// Like [`Inspector::contents`], for a manifest of an image.
    pub(crate) async fn contents_of_image(
        self: &Arc<Self>,
        app: &Arc<App>,
        image: &ImageName,
        manifest: ImageManifest,
    ) -> Arc<Contents> {
        let digest = manifest.digest;
        let key = (digest.to_string(), cache_key(&digest));
        let (app, image) = (Arc::clone(app), image.clone());
        let reading = async move { read_image(&app, &image, &manifest).await };
        self.find(key, reading).await
    }

    /// Drops what was read from this file.
    pub(crate) fn remove(&self, checksum: &Checksum) {
        self.state.lock().cache.remove(checksum);
    }

    pub(crate) fn clear(&self) {
        self.state.lock().cache.clear();
    }

    async fn find(
        self: &Arc<Self>,
        key: Key,
        reading: impl Future<Output = Result<Contents, ApiError>> + Send + 'static,
    ) -> Arc<Contents> {
        let kept = self.state.lock().get(&key);
        if let Some(contents) = kept {
            count("cached");
            return contents;
        }
        let contents = match self.read(key, reading) {
            Some(reading) => wait(reading, README_WAIT_MAX).await,
            None => None,
        };
        count(match contents.as_ref().map(|contents| &contents.readme) {
            Some(Readme::Later) => "failed",
            Some(Readme::Html(_) | Readme::Missing) => "read",
            None => "late",
        });
        contents.unwrap_or_else(|| Arc::new(Contents::unknown()))
    }

    /// Starts to read the tarball, unless another page has done so. Returns `None` if too many tarballs are waiting.
    fn read(
        self: &Arc<Self>,
        key: Key,
        work: impl Future<Output = Result<Contents, ApiError>> + Send + 'static,
    ) -> Option<Reading> {
        let mut state = self.state.lock();
        if let Some(reading) = state.reading.get(&key) {
            return Some(reading.clone());
        }
        if state.reading.len() >= READMES_WAITING_MAX {
            return None;
        }
        let (sender, reading) = watch::channel(None);
        state.reading.insert(key.clone(), reading.clone());
        let inspector = Arc::clone(self);
        let work = async move {
            sender.send_replace(Some(inspector.finish(key, work.await)));
        };
        tokio::spawn(work.in_current_span());
        Some(reading)
    }

    /// Keeps the contents, or logs why there are none. The next page then tries again.
    fn finish(&self, key: Key, read: Result<Contents, ApiError>) -> Arc<Contents> {
        let mut state = self.state.lock();
        state.reading.remove(&key);
        match read {
            Ok(contents) => {
                let contents = Arc::new(contents);
                let (address, checksum) = key;
                let entry = (address.into(), Arc::clone(&contents));
                state.cache.insert(checksum, entry, contents.text_bytes());
                contents
            }
            Err(error) => {
                state.failed_at = Some(Instant::now());
                let (address, checksum) = &key;
                tracing::error!(address, %checksum, error = error.described(), "cannot show what a package contains");
                Arc::new(Contents::unknown())
            }
        }
    }
}

impl Contents {
    fn unknown() -> Contents {
        Contents {
            readme: Readme::Later,
            news: None,
            has_library: true,
            programs: Vec::new(),
            description: None,
            about: About::default(),
            image: None,
        }
    }

    fn text_bytes(&self) -> usize {
        let readme = match &self.readme {
            Readme::Html(html) => html.len(),
            Readme::Missing | Readme::Later => 0,
        };
        let about = &self.about;
        let optional = [
            &self.description,
            &about.license,
            &about.homepage,
            &about.repository,
            &about.documentation,
        ];
        let texts = optional.into_iter().flatten().chain(&self.programs);
        let image = self.image.as_ref().map_or(0, |image| image.bytes());
        let news = self.news.as_ref().map_or(0, News::bytes);
        readme + image + news + texts.map(String::len).sum::<usize>()
    }
}

/// Returns the contents, or `None` if reading them takes too long.
async fn wait(mut reading: Reading, time_max: Duration) -> Option<Arc<Contents>> {
    let read = timeout(time_max, reading.wait_for(Option::is_some)).await;
    read.ok()?.ok()?.clone()
}

fn count(outcome: &'static str) {
    metrics::counter!("cratekeeper_readmes_total", "outcome" => outcome).increment(1);
}
