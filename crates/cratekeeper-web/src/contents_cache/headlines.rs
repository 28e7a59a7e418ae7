//! The first lines of the news of several versions, for a page that must not wait for the store.

use std::sync::Arc;

use cratekeeper_domain::{Format, PackageId, PackagePart, Version, Visibility};
use cratekeeper_http::limits::{HEADLINE_PAUSE, HEADLINE_WAIT_MAX, HEADLINES_MAX};
use cratekeeper_http::request::lookup::crates::tarball;
use cratekeeper_http::request::lookup::package_parts;
use cratekeeper_pages::VersionUrl;
use cratekeeper_services::app::App;
use futures::future::join_all;

use super::sources::Source;
use super::{Contents, Inspector, Tarball, wait};

impl Inspector {
    /// Returns one plain line for each of the first versions, as far as it is known in time. The others are read in the background.
    pub(crate) async fn headlines(
        self: &Arc<Self>,
        app: &Arc<App>,
        visibility: &Visibility,
        versions: &[(PackageId, String)],
    ) -> Vec<Option<String>> {
        let mut waiting = Vec::new();
        for (id, version) in versions.iter().take(HEADLINES_MAX) {
            waiting.push(self.headline(app, source(app, visibility, id, version)));
        }
        let mut lines = join_all(waiting).await;
        lines.resize(versions.len(), None);
        lines
    }

    async fn headline(self: &Arc<Self>, app: &Arc<App>, source: Option<Source>) -> Option<String> {
        let contents = self.find_briefly(app, source?).await?;
        Some(contents.news.as_ref()?.headline()?.to_owned())
    }

    /// Only the page that starts to read an archive waits for it.
    async fn find_briefly(
        self: &Arc<Self>,
        app: &Arc<App>,
        source: Source,
    ) -> Option<Arc<Contents>> {
        let key = source.key();
        {
            let state = self.state.lock();
            let kept = state.get(&key);
            let has_failed = state.failed_at.is_some_and(|at| at.elapsed() < HEADLINE_PAUSE);
            let is_busy = state.reading.len() >= HEADLINES_MAX || state.reading.contains_key(&key);
            if kept.is_some() || has_failed || is_busy {
                return kept;
            }
        }
        let reading = self.read(key, source.read(Arc::clone(app)))?;
        wait(reading, HEADLINE_WAIT_MAX).await
    }
}

/// Returns `None` unless the visitor can download the version.
fn source(app: &App, visibility: &Visibility, id: &PackageId, version: &str) -> Option<Source> {
    // An image has no changelog.
    if id.format() == Format::Image {
        return None;
    }
    if id.format() == Format::Crate {
        let found = tarball(app, visibility, id.name(), version).ok()?;
        return Some(Source::Crate(Tarball {
            url: VersionUrl::new(&found.name, &Version::parse(version).ok()?),
            name: found.name,
            checksum: found.checksum,
        }));
    }

    let known = package_parts(app, visibility, id, &[PackagePart::Version(version)]).ok()?;
    Source::of_files(id, version, known.available(version)?)
}
