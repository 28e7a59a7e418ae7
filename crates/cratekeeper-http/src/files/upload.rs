//! Publishes files of packages: receives a file, lets its format validate it, stores it, and executes the command. The format knows what is in the
//! file, and the leader who may publish it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Read, Seek};

use cratekeeper_domain::{
    Checksum, Format, Mark, OtherHashes, Package, PackageChange, PackageFile, PackageId,
    PackagePart, Rejection, Scope, Upload,
};
use cratekeeper_formats::package::ValidatedFile;
use cratekeeper_services::storage::quotas::FullQuota;
use cratekeeper_store::Fingerprint;
use cratekeeper_store::spool::{SpoolReader, SpoolWriter, SpooledFile};
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use super::request::PackageRequest;
use crate::error::{ApiError, ErrorKind};
use crate::limits::PACKAGE_UPLOAD_TIME_MAX;
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::lookup::public_packages::must_leave_public_scope;
use crate::request::lookup::{visible, visible_parts};
use crate::uploads::package_files::{Hashers, in_mib, one_line, small_file, too_large};
use crate::uploads::quotas::{may_be_exempt, refusal, used_up};
use crate::uploads::{Publication, TakenSpace, new_spool, no_disk_access, validate_file};

/// A file that has arrived completely. Nothing about it is validated yet.
pub(crate) struct ReceivedFile {
    file: SpooledFile,
    /// Computed while the file arrived.
    pub hashes: OtherHashes,
    /// In the directory for uploads.
    space: TakenSpace,
}

impl ReceivedFile {
    pub(crate) fn checksum(&self) -> Checksum {
        self.file.checksum
    }
}

/// Fails unless the caller may publish something, so that others do not send a large file without effect. Call this or [`admit`] before [`receive`].
pub(crate) fn admit_any(request: &PackageRequest) -> Result<(), ApiError> {
    let caller = request.caller()?;
    let grant = caller.authenticate()?;
    let may = |scope| grant.has(scope) && caller.account.role.allows(scope);
    if !may(Scope::PublishUpdate) && !may(Scope::PublishNew) {
        caller.require(Scope::PublishUpdate, None)?;
    }
    // The leader compares the patterns of the token with the package in the file.
    Ok(())
}

/// Like [`admit`], but also fails if the quota will refuse a file of this version.
pub(crate) async fn admit_file(
    request: &PackageRequest,
    id: &PackageId,
    version: &str,
    name: Option<&str>,
) -> Result<(), ApiError> {
    let quota = admit(request, id).await?;
    must_fit_quota(request, quota, id, version, name).await
}

/// Fails if this quota, which is used up, will refuse a file of the version.
pub(super) async fn must_fit_quota(
    request: &PackageRequest,
    quota: Option<FullQuota>,
    id: &PackageId,
    version: &str,
    name: Option<&str>,
) -> Result<(), ApiError> {
    let app = &request.app;
    match quota {
        Some(quota) if !may_be_exempt(&app.cluster, id, version, name)? => {
            Err(refusal(app, request.caller()?, &quota).await)
        }
        _ => Ok(()),
    }
}

/// Fails unless the leader would let the caller publish this package. Returns its quota if that is used up.
pub(crate) async fn admit(
    request: &PackageRequest,
    id: &PackageId,
) -> Result<Option<FullQuota>, ApiError> {
    let visibility = visibility_for(&request.app, Some(request.caller()?));
    let known = visible_parts(&request.app, &visibility, id, &[PackagePart::OnlyVersion])?;
    let nothing = Upload {
        version: known.as_deref().map_or(OTHER_VERSION, only_version).to_owned(),
        files: Vec::new(),
        description: String::new(),
        facts: Vec::new(),
        build: String::new(),
        imported: BTreeMap::new(),
    };
    admit_upload(request, id, nothing).await
}

/// Like [`admit`], with what is already known about the upload.
pub(super) async fn admit_upload(
    request: &PackageRequest,
    id: &PackageId,
    expected: Upload,
) -> Result<Option<FullQuota>, ApiError> {
    let caller = request.caller()?;
    let change = PackageChange::Publish { upload: Box::new(expected), tag: None };
    match caller.dry_run(change.of(id.clone())).await {
        Ok(Some(_)) => used_up(&request.app, id).await,
        Err(error) if error.kind() == ErrorKind::Forbidden && may_repeat(request, caller, id)? => {
            Ok(None)
        }
        predicted => predicted.map(|_| None),
    }
}

/// Returns whether the caller has published a file of the package. It may send that again, whoever owns the package now.
fn may_repeat(request: &PackageRequest, caller: &Caller, id: &PackageId) -> Result<bool, ApiError> {
    let may = |scope| caller.require(scope, Some(id)).is_ok();
    if !may(Scope::PublishUpdate) && !may(Scope::PublishNew) {
        return Ok(false);
    }
    let known = visible(&request.app, &visibility_for(&request.app, Some(caller)), id)?;
    let versions = known.iter().flat_map(|package| package.versions.values());
    let mut files = versions.flat_map(|version| version.files.values());
    Ok(files.any(|file| file.published_by.as_ref() == Some(&caller.account.login)))
}

/// No format that [`admit`] is used for has such a version.
const OTHER_VERSION: &str = "~";

/// Returns the version that even a token which may only create packages can complete.
fn only_version(package: &Package) -> &str {
    let mut versions = package.versions.iter();
    match (versions.next(), versions.next()) {
        (Some((version, known)), None) if known.mark != Mark::Removed => version,
        _ => OTHER_VERSION,
    }
}

/// Receives a file. `part` gets each piece of the body, and returns the bytes of the file in it: a form contains other fields, and npm sends
/// base64 in JSON. It can also collect what else the body contains.
pub(crate) async fn receive(
    request: &PackageRequest,
    body: IncomingBody,
    part: impl FnMut(&[u8]) -> Result<Cow<'_, [u8]>, Rejection>,
) -> Result<ReceivedFile, ApiError> {
    receive_with_space(request, body, 1, part).await
}

/// Like [`receive`], with space for several files of the same size.
async fn receive_with_space(
    request: &PackageRequest,
    body: IncomingBody,
    files: u64,
    mut part: impl FnMut(&[u8]) -> Result<Cow<'_, [u8]>, Rejection>,
) -> Result<ReceivedFile, ApiError> {
    let app = &request.app;
    let bytes_max = app.settings.packages.file_bytes_max;
    let mut incoming = body.within(PACKAGE_UPLOAD_TIME_MAX);
    // Even base64 needs only a third more.
    if incoming.claimed_bytes.is_some_and(|it| it / 2 > bytes_max) {
        return Err(too_large(bytes_max));
    }
    if !app.cluster.has_room() {
        return Err(ApiError::disk_full());
    }
    let expected = incoming.claimed_bytes.unwrap_or(bytes_max).min(bytes_max);
    let login = &request.caller()?.account.login;
    let directory = &request.shared.space;
    let mut space = directory.take(login, in_mib(expected.saturating_mul(files))).await?;
    let mut spool = new_spool(app);
    let mut hashers = Hashers::default();
    while let Some(piece) = incoming.next().await? {
        let piece = part(&piece)?;
        if bytes_max < spool.bytes + piece.len() as u64 {
            return Err(too_large(bytes_max));
        }
        hashers.update(&piece);
        spool.write(&piece).await.map_err(no_disk_access)?;
    }
    let file = spool.finish().await.map_err(no_disk_access)?;
    space.keep(in_mib(file.bytes * files));
    Ok(ReceivedFile { file, hashes: hashers.finish(), space })
}

/// Receives an archive, and replaces it by one that `write` creates from it, for formats that store archives in a form of their own.
pub(crate) async fn receive_and_rewrite<T: Send + 'static>(
    request: &PackageRequest,
    body: IncomingBody,
    write: impl FnOnce(&mut SpoolReader, &mut SpoolWriter<'_>) -> Result<T, Rejection> + Send + 'static,
) -> Result<(ReceivedFile, T), ApiError> {
    // Both archives exist for a while. If two uploads had space for one each, they could wait for each other.
    let received = receive_with_space(request, body, 2, |piece| Ok(piece.into())).await?;
    let directory = request.app.settings.spool_dir.clone();
    let ReceivedFile { file, space, .. } = received;
    new_spool(&request.app).must_have_space(file.bytes).await.map_err(no_disk_access)?;

    let writing = validate_file(file, move |reading, _| {
        let mut file = match NamedTempFile::with_prefix_in("upload-", directory) {
            Ok(file) => file,
            Err(error) => return Ok(Err(error)),
        };
        let mut writing = SpoolWriter::to(file.as_file_mut());
        let found = write(reading, &mut writing);
        if let Err(error) = writing.finish() {
            return Ok(Err(error));
        }
        let found = found?;
        // The space is in use until this is done, even if the client disconnects.
        Ok(finish_rewritten(file).map(|(file, hashes)| (file, hashes, found, space)))
    });
    let (former, written) = writing.await?;
    let (file, hashes, found, mut space) = written.map_err(no_disk_access)?;
    drop(former);
    space.keep(in_mib(file.bytes));
    let rewritten = ReceivedFile { file, hashes, space };
    Ok((rewritten, found))
}

fn finish_rewritten(mut file: NamedTempFile) -> io::Result<(SpooledFile, OtherHashes)> {
    let (mut hashers, mut sha256) = (Hashers::default(), Sha256::new());
    let mut fingerprint = Fingerprint::default();
    let mut buffer = vec![0; 64 * 1024];
    file.as_file_mut().rewind()?;
    loop {
        let read = file.as_file_mut().read(&mut buffer)?;
        if read == 0 {
            let checksum = Checksum(sha256.finalize().into());
            let spooled = SpooledFile::of(file.into_temp_path(), checksum, fingerprint);
            return Ok((spooled, hashers.finish()));
        }
        sha256.update(&buffer[..read]);
        hashers.update(&buffer[..read]);
        fingerprint.update(&buffer[..read]);
    }
}

/// Lets the format validate a file, stores it and its small files, and publishes them. Gives a new version this tag. Returns when all ready nodes
/// list the file. Publishing the same files again succeeds.
pub(crate) async fn publish(
    request: &PackageRequest,
    received: ReceivedFile,
    tag: Option<String>,
    validate: impl FnOnce(&mut SpoolReader, u64) -> Result<ValidatedFile, Rejection> + Send + 'static,
) -> Result<(), ApiError> {
    let caller = request.caller()?;
    let ReceivedFile { file, hashes, space } = received;
    let (file, (validated, space)) = validate_file(file, move |reading, bytes| {
        // The space is in use until this is done, even if the client disconnects.
        Ok((validate(reading, bytes)?, space))
    })
    .await?;
    let id = validated.package.clone();
    // For npm, this has happened before the file was received.
    if id.format() != Format::Npm {
        must_leave_public_scope(&request.app, caller, &id).await?;
    }
    let main = PackageFile {
        name: validated.file_name.clone(),
        checksum: file.checksum,
        bytes: file.bytes,
        hashes: id.format().facts().compares_other_hashes.then(|| hashes.into()),
        object: None,
    };
    let more_files = validated.more_files.clone();
    let upload = Box::new(upload_of(validated, main));
    let mut publication = Publication {
        command: PackageChange::Publish { upload, tag }.of(id).into(),
        deletable: vec![file],
        permanent: Vec::new(),
    };
    for small in more_files {
        publication.add(SpooledFile::in_memory(small.content), small.outlives_version);
    }
    let uploads = &request.shared.uploads;
    uploads.publish(&request.app, caller, publication, space).await
}

fn upload_of(validated: ValidatedFile, main: PackageFile) -> Upload {
    let format = validated.package.format();
    let small = validated.more_files.iter().map(|it| small_file(format, it));
    let mut files = vec![main];
    files.extend(small);
    Upload {
        version: validated.version,
        files,
        description: one_line(&validated.description),
        facts: validated.facts,
        build: validated.build,
        imported: BTreeMap::new(),
    }
}
