//! One request with files of a version. They wait in temporary files, so that their size does not matter for memory.

use std::fs::File;
use std::io;
use std::path::PathBuf;

use bytes::Bytes;
use cratekeeper_api::{FileOrigin, ImportedFile, VersionImport};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::{IMPORT_BYTES_MAX, IMPORT_FILES_MAX};
use cratekeeper_domain::{PackageId, Timestamp};
use cratekeeper_formats::import::{self, OldContent};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::Body;
use tokio_util::io::ReaderStream;

use super::catalog::OldVersion;
use crate::client::{Api, LARGE_UPLOAD_TIMEOUT};
use crate::import::faults::refusal;
use crate::import::sources::{DownloadedFile, OldFile};

/// Maximum number of files in a request. A dry run opens those of all its requests at the same time, and many systems allow only 1,024.
const FILES_MAX: usize = 100;
const _: () = assert!(FILES_MAX <= IMPORT_FILES_MAX);
const PIECE_BYTES: usize = 256 << 10;

pub(super) struct Transfer<'a> {
    pub(super) id: &'a PackageId,
    pub(super) version: &'a OldVersion,
    pub(super) files: Vec<VerifiedFile<'a>>,
}

/// A file that has the hashes which the old registry lists.
pub(super) struct VerifiedFile<'a> {
    /// Its name here.
    pub(super) name: &'a str,
    pub(super) old: &'a OldFile,
    pub(super) content: DownloadedFile,
}

impl<'a> Transfer<'a> {
    pub(super) fn new(id: &'a PackageId, version: &'a OldVersion) -> Transfer<'a> {
        let files = Vec::new();
        Transfer { id, version, files }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.files.iter().map(|it| it.content.bytes).sum()
    }

    /// The node streams a file that it never opens, and accepts only one of these in a request.
    pub(super) fn is_full(&self) -> bool {
        let is_streamed = self.id.format().facts().is_opaque;
        self.files.len() == if is_streamed { 1 } else { FILES_MAX }
    }

    pub(super) fn has_space_for(&self, bytes: u64) -> bool {
        self.files.is_empty() || self.bytes() + bytes <= IMPORT_BYTES_MAX
    }

    /// Returns the reason if this registry refuses the files. A new package gets these `owners`.
    pub(super) async fn upload(
        &self,
        api: &Api,
        owners: Vec<String>,
    ) -> anyhow::Result<Option<String>> {
        let document = self.version.document.as_deref().map(serde_json::from_str);
        let request = VersionImport {
            files: self.files.iter().map(VerifiedFile::described).collect(),
            document: document.transpose()?,
            owners,
        };
        let head = Bytes::from(request.head()?);
        refusal(async || {
            let body = body(head.clone(), self.paths());
            api.put(&["package", "version"])
                .query("id", self.id)
                .query("version", &self.version.version)
                .upload(body)
                .timeout(LARGE_UPLOAD_TIMEOUT)
                .await
        })
        .await
    }

    /// Returns the reason if this registry would refuse the files. Runs the same code as a node, but does not know its limits.
    pub(super) async fn validate(&self) -> anyhow::Result<Option<String>> {
        let (package, version) = (self.id.clone(), self.version.version.clone());
        let (document, paths) = (self.version.document.clone(), self.paths());
        let files = Vec::from_iter(self.files.iter().map(VerifiedFile::described));
        let validating = spawn_blocking(move || {
            let opened = files.iter().zip(paths).map(|(file, path)| {
                Ok(OldContent {
                    name: &file.name,
                    requires_python: file.requires_python.as_deref(),
                    content: File::open(path)?,
                })
            });
            let mut contents = opened.collect::<io::Result<Vec<_>>>()?;
            let old = import::OldVersion {
                package: &package,
                version: &version,
                document: document.as_deref(),
            };
            let validated = import::validate(&old, &mut contents);
            anyhow::Ok(validated.err().map(|rejection| rejection.sentence))
        });
        validating.await?
    }

    fn paths(&self) -> Vec<PathBuf> {
        self.files.iter().map(|it| it.content.path.to_path_buf()).collect()
    }
}

fn body(head: Bytes, paths: Vec<PathBuf>) -> Body {
    let files = stream::iter(paths).then(tokio::fs::File::open);
    let contents = files.map_ok(|file| ReaderStream::with_capacity(file, PIECE_BYTES));
    Body::wrap_stream(stream::iter([Ok(head)]).chain(contents.try_flatten()))
}

impl VerifiedFile<'_> {
    pub(super) fn published_ms(&self) -> Option<u64> {
        self.old.published_ms.or(self.content.modified_ms)
    }

    fn described(&self) -> ImportedFile {
        ImportedFile {
            name: self.name.to_owned(),
            checksum: self.content.sha256.to_string(),
            bytes: self.content.bytes,
            requires_python: self.old.requires_python.clone(),
            origin: FileOrigin {
                published_at: self.published_ms().map(|ms| Timestamp(ms).to_string()),
                published_by: self.old.published_by.clone(),
                used_on: self.old.used_on.map(|day| day.to_string()),
            },
        }
    }
}
