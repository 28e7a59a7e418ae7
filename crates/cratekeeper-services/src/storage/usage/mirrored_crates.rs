//! The space of mirrored crates. Their events have no size, so a node asks the store once for each tarball, when someone first wants to know.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::run_in_place;
use cratekeeper_cluster::{ByteHistory, MirrorUsage, MirroredTarball, ReadError};
use cratekeeper_domain::{Checksum, Format, UpstreamName};
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::app::App;

/// How long an answer waits for the store. The measurement continues afterwards.
const WAIT_MAX: Duration = Duration::from_millis(300);

#[derive(Default)]
pub(super) struct TarballSizes {
    /// `None` if the store lacks the tarball.
    known: Mutex<HashMap<Checksum, Option<u64>>>,
    measurement: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Default)]
pub(super) struct CrateMirrors {
    pub(super) mirrors: Vec<MirrorUsage>,
    /// Number of tarballs that are not included yet.
    pub(super) unmeasured: usize,
}

pub(super) async fn crate_mirrors(app: &Arc<App>) -> Result<CrateMirrors, ReadError> {
    let sizes = &app.storage.usage.tarball_sizes;
    let mut tarballs = run_in_place(|| app.cluster.mirrored_tarballs())?;

    let wanted = sizes.to_measure(&tarballs);
    if !wanted.is_empty()
        && let Ok(only_one) = Arc::clone(&sizes.measurement).try_lock_owned()
    {
        let measuring = Arc::clone(app);
        let task = tokio::spawn(async move {
            measure(&measuring, wanted).await;
            drop(only_one);
        });
        let _ = timeout(WAIT_MAX, task).await;
    }

    tarballs.sort_by_key(|tarball| tarball.day);
    Ok(sizes.add_up(&tarballs))
}

async fn measure(app: &App, checksums: Vec<Checksum>) {
    // A bucket lists a whole folder at once.
    for folder in checksums.chunk_by(|a, b| a.0[0] == b.0[0]) {
        match app.store.sizes(folder.to_vec()).await {
            Ok(sizes) => {
                let measured = folder.iter().copied().zip(sizes);
                app.storage.usage.tarball_sizes.known.lock().extend(measured);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot measure mirrored crates");
                return;
            }
        }
    }
}

impl TarballSizes {
    /// Returns them in order. A tarball that was missing is only looked for again together with new ones.
    fn to_measure(&self, tarballs: &[MirroredTarball]) -> Vec<Checksum> {
        let known = self.known.lock();
        let mut wanted: Vec<Checksum> = tarballs.iter().map(|it| it.checksum).collect();
        if wanted.iter().all(|it| known.contains_key(it)) {
            return Vec::new();
        }

        wanted.retain(|it| !matches!(known.get(it), Some(Some(_))));
        wanted.sort_unstable_by_key(|it| it.0);
        wanted
    }

    /// `tarballs` are in the order of their days.
    fn add_up(&self, tarballs: &[MirroredTarball]) -> CrateMirrors {
        let known = self.known.lock();
        let mut histories = BTreeMap::<&UpstreamName, ByteHistory>::new();
        let mut unmeasured = 0;
        for tarball in tarballs {
            let size = known.get(&tarball.checksum).copied();
            unmeasured += usize::from(size.is_none());
            let bytes = size.flatten().unwrap_or(0).cast_signed();
            let history = histories.entry(&tarball.upstream).or_default();
            history.add(tarball.day, bytes);
        }

        let mirrors = histories.into_iter().map(|(upstream, history)| MirrorUsage {
            upstream: upstream.clone(),
            format: Format::Crate,
            history,
        });
        CrateMirrors { mirrors: mirrors.collect(), unmeasured }
    }
}
