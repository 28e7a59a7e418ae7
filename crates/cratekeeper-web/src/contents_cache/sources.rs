//! Fetches the files of a version whose contents are not in the cache.

use std::sync::Arc;

use cratekeeper_domain::format::without_platform;
use cratekeeper_domain::{
    Format, ImageManifest, ImageName, PackageFile, PackageId, PackageVersion,
};
use cratekeeper_formats::contents::Collector;
use cratekeeper_formats::contents::archives::Archives;
use cratekeeper_formats::contents::changelogs::WithChangelogs;
use cratekeeper_formats::contents::readme::{
    FilePackage, Summary, read_separate_manifest, separate_manifest,
};
use cratekeeper_formats::image::contents::Manifest;
use cratekeeper_formats::krate::inspection::Inspection;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::images::content::read_small;
use cratekeeper_http::limits::IMAGE_CONFIGURATION_BYTES_MAX;
use cratekeeper_pages::{News, NewsScope, Readme, VersionUrl};
use cratekeeper_services::app::App;
use futures::future::BoxFuture;

use super::{Contents, Key, Tarball};
use crate::archive_fetch::Archive;
use crate::archive_fetch::stream::{TURNS, read_stored};

/// The files from which contents are read.
pub(super) enum Source {
    Crate(Tarball),
    Files(Box<Files>),
}

/// The files of a version that say most about it to people.
pub(super) struct Files {
    key: Key,
    format: Format,
    url: VersionUrl,
    manifest: Option<PackageFile>,
    archive: Option<Archive>,
}

impl Source {
    /// Returns `None` if the version has neither a manifest nor an archive.
    pub(super) fn of_files(
        id: &PackageId,
        version: &str,
        known: &PackageVersion,
    ) -> Option<Source> {
        let format = id.format();
        let url = VersionUrl::of_package(id, version);
        let manifest = separate_manifest(format, known).cloned();
        let archives = Archives::of(format, version, known);
        let archive = archives.best().map(Archive::of_file);

        // Versions often have the same archive, but not the same manifest. A version can get its archive after the manifest was read.
        let of_manifest = manifest.as_ref().map(|it| it.checksum);
        let mut checksums = of_manifest.into_iter().chain(archive.map(Archive::checksum));
        let first = checksums.next()?;
        let address = match checksums.next() {
            Some(second) => format!("{} {second}", url.code("")),
            None => url.code(""),
        };
        Some(Source::Files(Box::new(Files {
            key: (address, first),
            format,
            url,
            manifest,
            archive,
        })))
    }

    pub(super) fn key(&self) -> Key {
        match self {
            Source::Crate(tarball) => (tarball.url.code(""), tarball.checksum),
            Source::Files(files) => files.key.clone(),
        }
    }

    /// The future is boxed, because pages that find the contents in the cache never use it.
    pub(super) fn read(self, app: Arc<App>) -> BoxFuture<'static, Result<Contents, ApiError>> {
        Box::pin(async move {
            match self {
                Source::Crate(Tarball { name, checksum, url }) => {
                    let archive = Archive::of_crate(checksum);
                    read_archive(&app, archive, Inspection::new(name), &url, url.version()).await
                }
                Source::Files(files) => files.read(&app).await,
            }
        })
    }
}

impl Files {
    async fn read(&self, app: &App) -> Result<Contents, ApiError> {
        let inside = self.read_archive(app).await?;
        let Some(file) = &self.manifest else {
            return Ok(inside.unwrap_or_else(|| Contents {
                readme: Readme::too_large(None, ""),
                ..Contents::unknown()
            }));
        };

        let (format, url) = (self.format, self.url.clone());
        let news = inside.and_then(|it| it.news);
        let reading = read_stored(app, file.into(), move |manifest| {
            let summary = read_separate_manifest(format, manifest)?;
            Ok(Contents::new(summary, url, |_| news))
        });
        reading.await
    }

    /// Returns `None` if there is no archive that pages can open.
    async fn read_archive(&self, app: &App) -> Result<Option<Contents>, ApiError> {
        let Some(archive) = self.archive else {
            return Ok(None);
        };
        let version = without_platform(self.format, self.url.version());
        match read_archive(app, archive, FilePackage::new(self.format), &self.url, version).await {
            Ok(contents) => Ok(Some(contents)),
            Err(error) if error.is_missing() => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// `version` is spelled as in the changelog.
async fn read_archive(
    app: &App,
    archive: Archive,
    collector: impl Collector<Found = Summary> + Send + 'static,
    url: &VersionUrl,
    version: &str,
) -> Result<Contents, ApiError> {
    let (url, version) = (url.clone(), version.to_owned());

    let reading =
        archive.read(app, WithChangelogs::new(collector), move |(summary, changelogs)| {
            Contents::new(summary, url, |url| {
                News::find(&changelogs, &NewsScope { version, since: None, url: Some(url) })
            })
        });
    reading.await
}

/// Reads a manifest of an image that the visitor can see.
pub(super) async fn read_image(
    app: &App,
    image: &ImageName,
    known: &ImageManifest,
) -> Result<Contents, ApiError> {
    let _turn = TURNS.acquire().await;
    let text = read_small(app, known.object, known.bytes, &known.digest).await?;
    let manifest = Manifest::parse(&text);

    let digest = manifest.configuration_digest();
    let known_blob = match &digest {
        Some(digest) => app.cluster.read().image_blob(image, digest)?,
        None => None,
    };
    let blob = known_blob.filter(|blob| blob.bytes <= IMAGE_CONFIGURATION_BYTES_MAX);
    let configuration = match digest.zip(blob) {
        Some((digest, blob)) => read_small(app, blob.object, blob.bytes, &digest).await?,
        None => Default::default(),
    };

    Ok(Contents::of_image(manifest.contents(&configuration)))
}
