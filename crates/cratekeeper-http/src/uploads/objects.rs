//! Stores the files of file packages, documentation and lists of contents as objects, and executes the command that names them.
//!
//! A repeated upload stores nothing, except to repair a file. Its command names [`ObjectId::UNSTORED`], so the leader can only confirm that it knows the
//! files. It never names an existing object, which may have lost its name since.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_cluster::DryRunEvents;
use cratekeeper_domain::{
    Checksum, Command, CrateCommand, CrateEvent, Event, ObjectId, PackageCommand, PackageEvent,
    PackagePart, SbomChange, SbomCommand, StreamId, Upload,
};
use cratekeeper_services::app::App;
use cratekeeper_store::spool::{NotWritten, SpooledFile};
use cratekeeper_store::{StoredFile, new_object_id};
use tracing::Instrument;

use super::quotas::admit_events;
use super::{Uploads, no_disk_access};
use crate::error::ApiError;
use crate::request::caller::Caller;

/// Validated files, and the command that publishes them.
pub struct Publication {
    /// Names no objects yet.
    pub command: Command,
    /// Files that the sweep deletes when nothing names them anymore.
    pub deletable: Vec<SpooledFile>,
    /// Files that are stored under their checksum, and never deleted.
    pub permanent: Vec<SpooledFile>,
}

impl Publication {
    /// Adds a file. `outlives_version` is true if the registry still reads it after its version was removed.
    pub fn add(&mut self, file: SpooledFile, outlives_version: bool) {
        if outlives_version {
            self.permanent.push(file);
        } else {
            self.deletable.push(file);
        }
    }
}

impl Uploads {
    /// Returns when the files are published. This continues if the client stops waiting for a slow store, and keeps what is held for the upload.
    /// Otherwise, each retry would have to begin again.
    pub async fn publish(
        &self,
        app: &Arc<App>,
        caller: &Caller,
        publication: Publication,
        held: impl Send + 'static,
    ) -> Result<(), ApiError> {
        let content = publication.deletable.first().map(|file| file.checksum);
        // After another upload of the same bytes, this one is a repetition.
        let turn = self.publications.of(content).lock_owned().await;
        let (uploads, app, caller) = (self.clone(), Arc::clone(app), caller.clone());
        let publishing = async move {
            let published = publish(&uploads, &app, &caller, publication).await;
            drop((held, turn));
            published
        };
        tokio::spawn(publishing.in_current_span()).await?
    }
}

async fn publish(
    uploads: &Uploads,
    app: &Arc<App>,
    caller: &Caller,
    publication: Publication,
) -> Result<(), ApiError> {
    let Publication { mut command, mut deletable, permanent } = publication;
    // Check first whether the leader would reject this, so that no unused file is stored.
    let predicted = caller.dry_run(command.clone()).await?;
    admit_events(app, caller, &predicted).await?;
    // Files with the same content share an object.
    let mut contents = BTreeSet::new();
    deletable.retain(|file| contents.insert(file.checksum.0));
    let (known, new): (Vec<SpooledFile>, Vec<SpooledFile>) =
        deletable.into_iter().partition(|file| is_known(&predicted, file.checksum));

    // If only some of the files fit, those would stay behind.
    app.store.must_have_space(permanent.iter().chain(&new).map(|file| file.bytes).sum()).await?;

    // Store the files first. A file without an event only wastes space, but an event without its file would be a broken version.
    for file in permanent {
        uploads.store(&app.store, file, ()).await?;
    }
    write_all(app, &mut command, &new).await?;
    if !known.is_empty() {
        let mut repeated = command.clone();
        for file in &known {
            repair(app, &command, file).await?;
            repeated.put_in_object(file.checksum, ObjectId::UNSTORED);
        }
        match caller.execute(repeated).await {
            // The known files were removed or replaced in the meantime.
            Err(error) if error.is_outdated() => {}
            executed => return executed.map(drop),
        }
    }
    write_all(app, &mut command, &known).await?;
    caller.execute(command).await.map(drop)
}

/// Returns whether a dry run shows that the package has this content already.
pub(super) fn is_known(predicted: &DryRunEvents, checksum: Checksum) -> bool {
    let adds_it = |(_, event): &(StreamId, Event)| adds(event, checksum);
    predicted.as_ref().is_some_and(|it| !it.iter().any(adds_it))
}

/// Returns whether an event adds a file with this content.
fn adds(event: &Event, checksum: Checksum) -> bool {
    match event {
        Event::Package(PackageEvent::FilesPublished { upload }) => {
            upload.files.iter().any(|file| file.checksum == checksum)
        }
        Event::Crate(CrateEvent::DocsStored { .. }) | Event::Sbom(_) => true,
        _ => false,
    }
}

/// Writes each file to a new object, and lets the command name that.
async fn write_all(
    app: &App,
    command: &mut Command,
    files: &[SpooledFile],
) -> Result<(), ApiError> {
    for file in files {
        let object = new_object_id();
        write(app, object, file).await?;
        command.put_in_object(file.checksum, object);
    }
    Ok(())
}

/// Stores a known file again if the store has lost it, or has other bytes.
async fn repair(app: &App, command: &Command, file: &SpooledFile) -> Result<(), ApiError> {
    let Some(known) = known_file(app, command, file.checksum)? else {
        return Ok(());
    };
    let (store, checksum, bytes) = (&app.store, file.checksum, file.bytes);
    let Some(object) = known.object() else {
        return Ok(store.put(&checksum, file.source.clone(), bytes).await?);
    };
    if !store.has_intact_object(&object, checksum, bytes).await? {
        write(app, object, file).await?;
        tracing::warn!(%object, %checksum, "repaired a missing or corrupt object with an upload of the same file");
    }
    Ok(())
}

/// Returns the published file with this checksum that the command repeats.
pub(super) fn known_file(
    app: &App,
    command: &Command,
    checksum: Checksum,
) -> Result<Option<StoredFile>, ApiError> {
    Ok(match command {
        Command::Crate(CrateCommand::StoreDocs { krate, version, .. }) => {
            let docs = app.cluster.read().docs(&krate.canonical(), version)?;
            docs.map(|docs| docs.pages).filter(|it| it.checksum == checksum).map(Into::into)
        }
        Command::Sbom(SbomCommand {
            package,
            releases,
            change: SbomChange::Store { origin, .. },
        }) => {
            let release = releases.first().map_or("", String::as_str);
            let list = app.cluster.read().sboms(package, release)?.of(*origin).map(|it| it.list);
            list.filter(|it| it.checksum == checksum).map(Into::into)
        }
        Command::Package(PackageCommand { package: id, change }) => {
            let has_it = |it: &&Upload| it.files.iter().any(|file| file.checksum == checksum);
            let Some(upload) = change.uploads().iter().find(has_it) else {
                return Ok(None);
            };
            let parts = [PackagePart::Version(&upload.version)];
            let package = app.cluster.read().package_parts(id, &parts)?.unwrap_or_default();
            let versions = package.equal_versions(id.format(), &upload.version);
            let files = versions.iter().flat_map(|(_, known)| known.files.values());
            let equal = files.filter(|it| it.file.checksum == checksum);
            let is_sent = |name: &str| upload.files.iter().any(|file| file.name == name);
            // A known file can have another spelling, or the name of the newest build.
            let closest = equal.max_by_key(|it| (is_sent(&it.file.name), it.sequence));
            closest.map(|known| StoredFile::from(&known.file))
        }
        _ => None,
    })
}

async fn write(app: &App, object: ObjectId, file: &SpooledFile) -> Result<(), ApiError> {
    file.write_as(object, &app.store, &app.settings.spool_dir).await.map_err(|error| match error {
        NotWritten::Disk(error) => no_disk_access(error),
        NotWritten::Store(error) => error.into(),
    })
}
