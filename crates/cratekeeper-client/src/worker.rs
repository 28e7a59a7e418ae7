//! What the workers for documentation and for lists of contents share. Both run programs on the files of all authors.

pub(crate) mod confinement;
pub(crate) mod unattended;

use std::path::Path;

use anyhow::{bail, ensure};
use rustix::fs::statvfs;

use crate::client::{Api, Retry, is_temporary};
use crate::print::note;

const FREE_GIB_MIN: u64 = 1;

/// Without a confinement, authors can read the token. So it must allow nothing but reading, and the scope that the worker needs.
pub(crate) async fn must_have_weak_token(api: &Api, needed: &str) -> anyhow::Result<()> {
    if api.token().is_none() {
        return Ok(());
    }
    let me = Retry::FAULTS.run(async || api.me().await).await?;
    let mut scopes = me.token.into_iter().flat_map(|token| token.scopes);
    let allowed = ["read", "read-matching", needed];
    if let Some(scope) = scopes.find(|scope| !allowed.contains(&scope.as_str())) {
        bail!(
            "this token has the scope `{scope}`, which is too much for a program that works with code of all authors. Create one with only the scopes `read` and `{needed}`"
        );
    }
    Ok(())
}

pub(crate) fn must_have_free_space(folder: &Path) -> anyhow::Result<()> {
    let disk = statvfs(folder)?;
    ensure!(
        disk.f_bavail * disk.f_frsize >= FREE_GIB_MIN << 30,
        "less than {FREE_GIB_MIN} GiB of disk space is free at {}. The worker needs more",
        folder.display()
    );
    Ok(())
}

/// Returns the error unless it may pass. Only prints the first of several in a row.
pub(crate) fn tolerate(error: anyhow::Error, is_waiting: &mut bool) -> anyhow::Result<()> {
    if !is_temporary(&error) {
        return Err(error);
    }
    if !*is_waiting {
        note(format!("waiting for the registry: {error:#}"));
    }
    *is_waiting = true;
    Ok(())
}
