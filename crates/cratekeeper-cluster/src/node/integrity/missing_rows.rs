//! Keeps the rows of search, packages, projects, administrators and usage complete. Apply does that, except for what a release without these rows has
//! stored: on this disk before an upgrade, or in a snapshot of a node that is not upgraded yet.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cratekeeper_base::spawn_blocking;
use cratekeeper_faults::point;
use cratekeeper_state::{
    BACKFILLED_PROJECTIONS, Database, Generation, StorageError, catch_up_search,
};
use tokio::time::sleep;

use crate::node::Node;

/// Time between two looks for another generation of the state.
const GENERATION_CHECK_INTERVAL: Duration = Duration::from_millis(300);

/// Runs until the node stops.
pub(crate) async fn keep_complete(node: Arc<Node>) {
    let mut prepared = None;
    while !node.stopping.is_cancelled() {
        let live = node.state.live();
        let number = live.number;
        if prepared != Some(number) {
            let preparing = node.clone();
            match spawn_blocking(move || preparing.complete_rows(&live)).await {
                Ok(Ok(())) => prepared = Some(number),
                Ok(Err(error)) => tracing::error!(%error, "cannot add missing rows; retrying"),
                Err(error) => tracing::error!(%error, "adding missing rows ended unexpectedly"),
            }
        }
        tokio::select! {
            () = node.stopping.cancelled() => {}
            () = sleep(GENERATION_CHECK_INTERVAL) => {}
        }
    }
}

impl Node {
    /// Returns early if the node stops or another generation becomes live. Everything done until then is kept.
    fn complete_rows(&self, live: &Generation) -> Result<(), StorageError> {
        point!("rows-before-catch-up");
        // Search comes first, because it does not work without its rows. Packages are only slower.
        if let Some(time) = self.add_missing(live, catch_up_search)? {
            self.state.search_texts.forget_all();
            tracing::info!(ms = time.as_millis(), "search is ready");
        }
        for rows in &BACKFILLED_PROJECTIONS {
            if let Some(time) = self.add_missing(live, |database| rows.catch_up(database))? {
                tracing::info!(ms = time.as_millis(), "added missing rows of {}", rows.name);
            }
        }
        Ok(())
    }

    /// Returns how long it took, unless nothing was missing.
    fn add_missing(
        &self,
        live: &Generation,
        catch_up: impl Fn(&Database) -> Result<bool, StorageError>,
    ) -> Result<Option<Duration>, StorageError> {
        let began = Instant::now();
        let mut has_added = false;
        while !self.stopping.is_cancelled() && self.state.live().number == live.number {
            let _writing = self.state.writing.lock();
            self.state.hot_rows.clear();
            if !catch_up(live).inspect_err(|error| self.state.note(error))? {
                break;
            }
            has_added = true;
        }
        Ok(has_added.then(|| began.elapsed()))
    }
}
