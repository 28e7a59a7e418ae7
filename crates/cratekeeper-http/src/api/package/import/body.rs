//! Receives the body of an import: the length of its JSON, the JSON, and the files whose sizes and checksums that announces.

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_api::{ImportedFile, VersionImport};
use cratekeeper_domain::limits::{IMPORT_BYTES_MAX, IMPORT_FILES_MAX, IMPORT_JSON_BYTES_MAX};
use cratekeeper_domain::{Checksum, OtherHashes, Rejection, shown};
use cratekeeper_services::app::App;
use cratekeeper_store::spool::SpooledFile;

use crate::error::ApiError;
use crate::limits::PACKAGE_UPLOAD_TIME_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::Caller;
use crate::uploads::package_files::{Hashers, too_large};
use crate::uploads::{StreamedFile, UploadSpace, new_spool, no_disk_access};

pub(super) struct ImportBody<'a> {
    app: &'a Arc<App>,
    incoming: IncomingBody,
    /// What has arrived, and was not taken yet.
    rest: Bytes,
}

/// A file with the announced size and checksum.
pub(super) struct ArrivedFile {
    pub(super) content: SpooledFile,
    pub(super) hashes: OtherHashes,
}

impl<'a> ImportBody<'a> {
    pub(super) fn new(app: &'a Arc<App>, body: IncomingBody) -> ImportBody<'a> {
        ImportBody { app, incoming: body.within(PACKAGE_UPLOAD_TIME_MAX), rest: Bytes::new() }
    }

    pub(super) async fn json(&mut self) -> Result<VersionImport, ApiError> {
        let mut length = [0; 4];
        length.copy_from_slice(&self.whole(4, "the length of its JSON").await?);
        let bytes = u64::from(u32::from_le_bytes(length));
        if (IMPORT_JSON_BYTES_MAX as u64) < bytes {
            return Err(too_much(format!(
                "the JSON is too large: {bytes} bytes, maximum {IMPORT_JSON_BYTES_MAX}"
            )));
        }
        parse_json(&self.whole(bytes, "its JSON").await?)
    }

    /// Returns the size of all files. Rejects too many or too large ones.
    pub(super) fn announced_bytes(&self, files: &[ImportedFile]) -> Result<u64, ApiError> {
        let file_bytes_max = self.app.settings.packages.file_bytes_max;
        if files.iter().any(|file| file_bytes_max < file.bytes) {
            return Err(too_large(file_bytes_max));
        }
        let bytes_max = file_bytes_max.max(IMPORT_BYTES_MAX);
        let bytes = files.iter().map(|file| file.bytes).fold(0, u64::saturating_add);
        if IMPORT_FILES_MAX < files.len() || bytes_max < bytes {
            return Err(too_much(format!(
                "one request can contain at most {IMPORT_FILES_MAX} files and {bytes_max} bytes; send the other files of the version in further requests"
            )));
        }
        Ok(bytes)
    }

    pub(super) async fn files(
        mut self,
        announced: &[ImportedFile],
    ) -> Result<Vec<ArrivedFile>, ApiError> {
        if !self.app.cluster.has_room() {
            return Err(ApiError::disk_full());
        }
        let mut files = Vec::new();
        for file in announced {
            files.push(self.file(file).await?);
        }
        self.must_end().await?;
        Ok(files)
    }

    /// Passes the only file of the request to the store while it arrives.
    pub(super) async fn stream(
        mut self,
        announced: &ImportedFile,
        directory: &UploadSpace,
        caller: &Caller,
    ) -> Result<StreamedFile, ApiError> {
        let name = format!("`{}`", shown(&announced.name));
        let mut file = StreamedFile::begin(self.app, directory, caller, announced.bytes).await?;
        while file.bytes < announced.bytes {
            let piece = self.piece(announced.bytes - file.bytes, &name).await?;
            file.write(piece).await?;
        }
        must_match(announced, file.checksum())?;
        self.must_end().await?;
        Ok(file)
    }

    async fn must_end(&mut self) -> Result<(), ApiError> {
        if self.has_more().await? {
            return Err(ApiError::invalid(
                "the request contains data after its last file; check the sizes in its JSON",
            ));
        }
        Ok(())
    }

    async fn file(&mut self, announced: &ImportedFile) -> Result<ArrivedFile, ApiError> {
        let name = format!("`{}`", shown(&announced.name));
        let mut spool = new_spool(self.app);
        let mut hashers = Hashers::default();
        while spool.bytes < announced.bytes {
            let piece = self.piece(announced.bytes - spool.bytes, &name).await?;
            hashers.update(&piece);
            spool.write(&piece).await.map_err(no_disk_access)?;
        }
        let content = spool.finish().await.map_err(no_disk_access)?;
        must_match(announced, content.checksum)?;
        let hashes = hashers.finish();
        Ok(ArrivedFile { content, hashes })
    }

    /// Reads exactly this many bytes into memory.
    async fn whole(&mut self, bytes: u64, what: &str) -> Result<Vec<u8>, ApiError> {
        let mut whole = Vec::new();
        while (whole.len() as u64) < bytes {
            let missing = bytes - whole.len() as u64;
            whole.extend_from_slice(&self.piece(missing, what).await?);
        }
        Ok(whole)
    }

    /// Returns at least one of the `missing` bytes.
    async fn piece(&mut self, missing: u64, what: &str) -> Result<Bytes, ApiError> {
        if !self.has_more().await? {
            return Err(ApiError::invalid(format!(
                "the request ended too early: {missing} bytes of {what} are missing; try again"
            )));
        }
        let wanted = usize::try_from(missing).unwrap_or(usize::MAX);
        Ok(self.rest.split_to(wanted.min(self.rest.len())))
    }

    async fn has_more(&mut self) -> Result<bool, ApiError> {
        while self.rest.is_empty() {
            match self.incoming.next().await? {
                Some(piece) => self.rest = piece,
                None => return Ok(false),
            }
        }
        Ok(true)
    }
}

fn must_match(announced: &ImportedFile, checksum: Checksum) -> Result<(), ApiError> {
    if announced.checksum.eq_ignore_ascii_case(&checksum.to_string()) {
        return Ok(());
    }
    Err(ApiError::invalid(format!(
        "`{}` has the checksum {checksum}, but the JSON contains `{}`; send it again",
        shown(&announced.name),
        shown(&announced.checksum)
    )))
}

fn too_much(sentence: String) -> ApiError {
    Rejection::too_large(sentence).into()
}
