//! The rows that show which project has published what, so that a recall reads no events.

use std::collections::HashMap;
use std::ops::ControlFlow;

use cratekeeper_domain::{
    AccessEvent, ArtifactKind, CrateEvent, Event, ImageEvent, ImageManifest, Login, PackageEvent,
    PackageId, Publisher, Release, ReleaseContent, SessionEvent, SessionId, StreamId,
};
use cratekeeper_wire::pb::state::ProjectReleaseRow;
use prost::Message;

use super::backfill::BackfilledProjection;
use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::{
    Family, META_PROJECTS, PROJECT_RELEASES, numbered, prefix, project_blob, project_issuer,
    project_release,
};
use super::origin::Origin;
use super::staged::StagedWrites;
use super::values::{decode_into, number, recorded, stored};

pub(super) const ROWS: BackfilledProjection =
    BackfilledProjection { name: "projects", cursor: META_PROJECTS, project };

fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    author: &Origin<'_>,
) -> Result<(), StorageError> {
    let (package, mut row) = match (stream, event) {
        (_, Event::Access(AccessEvent::JobsTrusted { trust })) => {
            let issuer = trust.issuer.clone().into_bytes();
            staged.put(Family::Meta, &project_issuer(&trust.id), issuer);
            return Ok(());
        }
        (_, Event::Image(ImageEvent::BlobAdded { digest, .. })) => {
            let key = project_blob(digest);
            if staged.get(Family::Meta, &key)?.is_none() {
                staged.put(Family::Meta, &key, author.time_ms.to_be_bytes().to_vec());
            }
            return Ok(());
        }
        (_, Event::Crate(CrateEvent::VersionPublished { facts, published_at_ms, .. })) => {
            let mut row = new_row(facts.version.to_string(), author);
            if let Some(time_ms) = published_at_ms {
                // The account has only imported it.
                (row.made_ms, row.login) = (*time_ms, String::new());
            }
            (facts.name.id(), row)
        }
        (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload })) => {
            let mut row = new_row(upload.version.clone(), author);
            if let Some(time_ms) = upload.imported.values().map(|it| it.published_at_ms).max() {
                (row.made_ms, row.login) = (time_ms, String::new());
            }
            (id.clone(), row)
        }
        // Signatures and lists of components are no releases.
        (StreamId::Image(image), Event::Image(ImageEvent::ManifestPushed { manifest }))
            if manifest.subject.is_none() =>
        {
            (image.id(), image_row(staged, manifest, author)?)
        }
        _ => return Ok(()),
    };
    row.package = package.to_string();
    if !row.login.is_empty() && !author.session.is_empty() {
        (row.issuer, row.source) = job_of(staged, author)?.unwrap_or_default();
    }
    let key = project_release(author.time_ms, author.sequence);
    staged.put(Family::Meta, &key, row.encode_to_vec());
    Ok(())
}

fn new_row(version: String, author: &Origin<'_>) -> ProjectReleaseRow {
    ProjectReleaseRow {
        version,
        published_ms: author.time_ms,
        made_ms: author.time_ms,
        login: author.login.to_owned(),
        ..ProjectReleaseRow::default()
    }
}

fn image_row(
    staged: &StagedWrites<'_>,
    manifest: &ImageManifest,
    author: &Origin<'_>,
) -> Result<ProjectReleaseRow, StorageError> {
    let mut row = new_row(manifest.digest.to_string(), author);
    if !manifest.manifests().is_empty() {
        let named = manifest.manifests().iter();
        row.manifests = named.map(ReleaseContent::fingerprint).collect();
        return Ok(row);
    }
    let all = manifest.blobs().iter();
    let blobs = all.filter(|blob| !ReleaseContent::is_empty_layer(blob));
    let mut times = Vec::new();
    for blob in blobs.clone() {
        let known = staged.get(Family::Meta, &project_blob(blob))?;
        times.push(known.map_or(Ok(author.time_ms), |it| number(Family::Meta, &it))?);
    }
    if manifest.kind() == ArtifactKind::Container {
        row.made_ms = ReleaseContent::layers_since_ms(times);
        row.parts = blobs.map(ReleaseContent::fingerprint).collect();
        row.parts.sort_unstable();
    } else {
        row.made_ms = times.into_iter().max().unwrap_or_default();
    }
    Ok(row)
}

/// Returns the issuer and the source of the job that has the session of the author.
fn job_of(
    staged: &StagedWrites<'_>,
    author: &Origin<'_>,
) -> Result<Option<(String, String)>, StorageError> {
    let login = stored(Login::parse(author.login))?;
    let stream = StreamId::Session(login, stored(SessionId::parse(author.session))?);
    let Some(first) = staged.get(Family::Streams, &numbered(&stream.to_string(), 1))? else {
        return Ok(None);
    };
    let sequence = number(Family::Streams, &first)?;
    let record = staged.get(Family::Events, &first)?;
    let begun = recorded(&record.ok_or_else(|| missing_event(sequence))?)?;
    let Event::Session(SessionEvent::SessionBegun { job: Some(job), .. }) = begun.event else {
        return Ok(None);
    };
    let issuer = staged.get(Family::Meta, &project_issuer(&job.trust))?;
    let url = String::from_utf8_lossy(&issuer.unwrap_or_default()).into_owned();
    Ok(job.source.map(|source| (url, source)))
}

/// See `ReadView::visit_releases`. Returns false if rows are missing.
pub fn visit_releases(
    database: &Database,
    since_ms: u64,
    name_project: &dyn Fn(&str, &str) -> Option<String>,
    visit: &mut dyn FnMut(Release<'_>) -> ControlFlow<()>,
) -> Result<bool, StorageError> {
    if !ROWS.is_complete(database)? {
        return Ok(false);
    }

    // There can be millions of rows, so only new packages and publishers allocate memory.
    let (mut row, mut author) = (ProjectReleaseRow::default(), String::new());
    let (mut packages, mut publishers) = (HashMap::new(), HashMap::new());
    let mut rows = database.rows(Family::Meta, &prefix(PROJECT_RELEASES))?;
    while let Some(bytes) = rows.value() {
        decode_into(Family::Meta, bytes, &mut row)?;
        author.clear();
        author.extend([&*row.login, " ", &row.issuer, " ", &row.source]);
        let package = match packages.get(&row.package) {
            Some(known) => known,
            None => &*packages
                .entry(row.package.clone())
                .or_insert(stored(PackageId::parse(&row.package))?),
        };
        let publisher = match publishers.get(&author) {
            Some(known) => known,
            None => &*publishers.entry(author.clone()).or_insert(publisher_of(&row, name_project)),
        };
        if row.published_ms < since_ms || visit(release_of(&row, package, publisher)).is_break() {
            break;
        }
        rows.next();
    }
    let status = rows.status();
    status.inspect_err(|error| database.failures().note(error))?;
    Ok(true)
}

fn publisher_of(
    row: &ProjectReleaseRow,
    name_project: &dyn Fn(&str, &str) -> Option<String>,
) -> Publisher {
    if !row.source.is_empty() {
        name_project(&row.issuer, &row.source).map_or(Publisher::Unknown, Publisher::Project)
    } else if row.login.is_empty() {
        Publisher::Unknown
    } else {
        Publisher::Login(row.login.clone())
    }
}

fn release_of<'a>(
    row: &'a ProjectReleaseRow,
    package: &'a PackageId,
    publisher: &'a Publisher,
) -> Release<'a> {
    let content = if !row.manifests.is_empty() {
        ReleaseContent::Index(&row.manifests)
    } else if row.parts.is_empty() {
        ReleaseContent::Files
    } else {
        ReleaseContent::Container(&row.parts)
    };
    Release {
        package,
        version: &row.version,
        published_ms: row.published_ms,
        made_ms: row.made_ms,
        publisher,
        content,
    }
}
