//! The space of mirrored crates. A node measures them when someone first wants to know.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{patience, run_in_place};
use cratekeeper_cluster::{ByteHistory, MirrorUsage, MirroredTarball, ReadError};
use cratekeeper_domain::{Checksum, Format, UpstreamName};
use tokio::time::timeout;

use crate::app::App;
use crate::listings::tarball_sizes::TarballSizes;

/// How long an answer waits for the store. The measurement continues afterwards.
const WAIT_MAX: Duration = Duration::from_millis(300);

#[derive(Default)]
pub(super) struct CrateMirrors {
    pub(super) mirrors: Vec<MirrorUsage>,
    /// Number of tarballs that are not included yet.
    pub(super) unmeasured: usize,
}

pub(super) async fn crate_mirrors(app: &Arc<App>) -> Result<CrateMirrors, ReadError> {
    let sizes = &app.listings.tarball_sizes;
    let mut tarballs = run_in_place(|| app.cluster.read().mirrored_tarballs())?;

    // A tarball that was missing is only looked for again together with new ones.
    if tarballs.iter().any(|it| !sizes.is_measured(&it.checksum))
        && let Ok(only_one) = Arc::clone(&app.storage.usage.measurement).try_lock_owned()
    {
        let wanted =
            tarballs.iter().map(|it| it.checksum).filter(|it| sizes.get(it).is_none()).collect();
        let measuring = Arc::clone(app);
        let task = tokio::spawn(async move {
            measure(&measuring, wanted).await;
            drop(only_one);
        });
        let _ = timeout(patience(WAIT_MAX), task).await;
    }

    tarballs.sort_by_key(|tarball| tarball.day);
    Ok(add_up(sizes, &tarballs))
}

async fn measure(app: &App, mut checksums: Vec<Checksum>) {
    checksums.sort_unstable_by_key(|it| it.0);
    // A bucket lists a whole folder at once.
    for folder in checksums.chunk_by(|a, b| a.0[0] == b.0[0]) {
        if let Err(error) = app.listings.tarball_sizes.measure(&app.store, folder.to_vec()).await {
            tracing::warn!(%error, "cannot measure mirrored crates");
            return;
        }
    }
}

/// `tarballs` are in the order of their days.
fn add_up(sizes: &TarballSizes, tarballs: &[MirroredTarball]) -> CrateMirrors {
    let mut histories = BTreeMap::<&UpstreamName, ByteHistory>::new();
    let mut unmeasured = 0;
    for tarball in tarballs {
        unmeasured += usize::from(!sizes.is_measured(&tarball.checksum));
        let bytes = sizes.get(&tarball.checksum).unwrap_or(0).cast_signed();
        histories.entry(&tarball.upstream).or_default().add(tarball.day, bytes);
    }

    let mirrors = histories.into_iter().map(|(upstream, history)| MirrorUsage {
        upstream: upstream.clone(),
        format: Format::Crate,
        history,
    });
    CrateMirrors { mirrors: mirrors.collect(), unmeasured }
}
