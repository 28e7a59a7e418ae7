//! Accepts the files with which an upstream has replaced those of a public package.

use cratekeeper_domain::{Format, PublicCommand, PublicId, Rejection, shown};
use cratekeeper_mirror::public::{CurrentFile, PublicMirror};
use cratekeeper_services::app::App;

use super::public_version::spelling;
use crate::error::ApiError;
use crate::request::caller::Caller;
use crate::schema::MirroredVersionPath;

/// `expected` is the hash of the file that the administrator has checked, or empty for whatever the upstream has now. It is safe to repeat this after a
/// failure.
pub(super) async fn accept(
    app: &App,
    caller: &Caller,
    mirror: &PublicMirror,
    path: &MirroredVersionPath,
    expected: &str,
) -> Result<(), ApiError> {
    let id = mirror.typed_id(&path.name).ok_or_else(|| {
        ApiError::missing(format!("there is no public package `{}`", shown(&path.name)))
    })?;
    let version = match id.format() {
        // A path has only one file.
        Format::File => String::new(),
        _ => spelling(app, mirror, &id, &path.version).await?,
    };
    let current = mirror.current_files(&id, &version).await?;
    let is_meant = |file: &&CurrentFile| {
        ["", &file.integrity.to_string(), &file.checksum.to_string()].contains(&expected)
    };
    if !expected.is_empty() && !current.iter().any(|file| is_meant(&file)) {
        return Err(other_files(expected, &current).into());
    }
    // Otherwise, the first use of an old file could be recorded afterwards.
    mirror.files.record_waiting().await?;
    for file in current.iter().filter(is_meant) {
        accept_file(app, caller, mirror, &id, file).await?;
    }
    Ok(())
}

fn other_files(expected: &str, current: &[CurrentFile]) -> Rejection {
    let changed = current.iter().find(|file| file.is_changed);
    let now = match (current, changed) {
        ([only], _) => format!("the upstream now has the file {}. Check that one", only.integrity),
        (_, Some(file)) => {
            format!("the upstream now has {} for {}. Check that one", file.integrity, file.name)
        }
        (_, None) => "the upstream has no such file in this version. Check the hash".to_owned(),
    };
    let sentence = format!("cannot accept `{}`: {now}, and then try again", shown(expected));
    Rejection::conflict(sentence)
}

async fn accept_file(
    app: &App,
    caller: &Caller,
    mirror: &PublicMirror,
    id: &PublicId,
    file: &CurrentFile,
) -> Result<(), ApiError> {
    if file.is_mislabeled {
        mirror.correct_hash(id, file).await?;
    }
    if file.is_changed {
        let documents = &mirror.documents;
        documents.accept(id, &file.name, file.integrity).await?;
    }
    let recorded = app.cluster.read().public_file(id, &file.name)?;
    if let Some(old) = recorded.filter(|it| it.checksum != file.checksum) {
        let command = PublicCommand::AcceptPublicFile {
            package: id.clone(),
            file: file.name.clone(),
            checksum: file.checksum,
        };
        caller.execute(command).await?;
        if old.object.is_some() {
            mirror.files.has_cleaned(old.bytes);
        }
    }
    Ok(())
}
