//! Accepts the file with which an upstream has replaced that of a public package.

use cratekeeper_domain::{PublicCommand, Rejection, RejectionKind, shown};

use crate::app::App;
use crate::http::error::ApiError;
use crate::http::request::caller::Caller;
use crate::http::schema::MirroredVersionPath;
use crate::mirror::public::PublicMirror;

/// `expected` is the hash that the administrator has checked, or empty for whatever the upstream has now. It is safe to repeat this after a
/// failure.
pub(super) async fn accept(
    app: &App,
    caller: &Caller,
    mirror: &PublicMirror,
    path: &MirroredVersionPath,
    expected: &str,
) -> Result<(), ApiError> {
    let id = mirror.id(&path.name).ok_or_else(|| {
        ApiError::missing(format!(
            "there is no public package `{}`",
            shown(&path.name)
        ))
    })?;
    let current = mirror.current_file(&id, &path.version).await?;
    let (integrity, checksum) = (current.integrity.to_string(), current.checksum);
    if !["", &integrity, &checksum.to_string()].contains(&expected) {
        let sentence = format!(
            "cannot accept `{}`: the upstream now has the file {integrity}. Check that one, and then try again",
            shown(expected)
        );
        return Err(Rejection::new(RejectionKind::Conflict, sentence).into());
    }
    // Otherwise, the first use of the old file could be recorded afterwards.
    mirror.files.record_waiting().await?;
    let documents = &mirror.documents;
    documents
        .accept(&id, &path.version, current.integrity)
        .await?;
    let recorded = app.cluster.public_file(&id, &current.name)?;
    if let Some(old) = recorded.filter(|it| it.checksum != checksum) {
        let command = PublicCommand::AcceptPublicFile {
            package: id.clone(),
            file: current.name,
            checksum,
        };
        caller.execute(command).await?;
        if old.object.is_some() {
            mirror.files.has_cleaned(old.bytes);
        }
    }
    Ok(())
}
