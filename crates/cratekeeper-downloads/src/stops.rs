//! Which nodes have stopped cleanly, and on which days all had. No one waits for such a node, and such days have no record, but lose no download.
//! It is one object next to the records. If it is lost, every stop looks like a crash.
//!
//! ```text
//! stopped 4 1795262400000
//! paused 20779 20781
//! ```

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::day_of;
use cratekeeper_store::{RecordStoreError, Stamp};
use tokio::time::sleep;

use super::Downloads;
use super::known::{KnownRecords, Nodes};
use super::record::{Counts, WriteTimes};

const NAME: &str = "stops";
/// File in the data directory with the last day on which this node has shared.
const DAY_FILE: &str = "downloads-shared-on";
/// End of a pause until a node shares again.
const OPEN: u32 = u32::MAX;
const PAUSES_MAX: usize = 1000;
/// Many replicas can stop at the same time, and only one of them succeeds in each round.
const ATTEMPTS_MAX: usize = 20;
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Stops {
    /// The last write of each stopped node, which has all its downloads.
    nodes: WriteTimes,
    pub(super) pauses: Vec<Range<u32>>,
}

impl Stops {
    /// Returns the stopped nodes whose last write is known. One that reaches the leader has started again, even if it cannot write that.
    pub(super) fn among(&self, nodes: &Nodes, known: &KnownRecords) -> Vec<u64> {
        let has_stopped =
            |node: &u64| self.nodes.get(node).is_some_and(|at_ms| known.includes(*node, *at_ms));
        nodes.absent.iter().copied().filter(has_stopped).collect()
    }

    /// Notes that this node runs today, and has last run on the day `shared_on`.
    fn add_running(&mut self, nodes: &Nodes, shared_on: Option<u32>, today: u32) {
        // A node with a higher ID may just have joined.
        let is_member =
            |node: &u64| nodes.all.contains(node) || nodes.all.iter().all(|it| it < node);
        self.nodes.retain(|node, _| *node != nodes.own && is_member(node));

        // If this node ran during a pause, the store is an older copy, and these days are lost. A new node may have ended that pause already.
        self.pauses.retain(|pause| shared_on.is_none_or(|day| !pause.contains(&day)));
        for pause in &mut self.pauses {
            // A pause contains today if a clock that was ahead has ended it.
            if pause.end == OPEN || pause.contains(&today) {
                pause.end = today;
            }
        }
        self.pauses.retain(|pause| !pause.is_empty());
        self.pauses.sort_by_key(|pause| pause.start);
        self.pauses.drain(..self.pauses.len().saturating_sub(PAUSES_MAX));
    }

    /// Notes that this node stops. The last one begins a pause.
    fn add_stopped(&mut self, nodes: &Nodes, written_ms: u64) {
        self.nodes.insert(nodes.own, written_ms);
        if nodes.all.iter().all(|node| self.nodes.contains_key(node)) {
            let last_ms = self.nodes.values().copied().fold(written_ms, u64::max);
            self.pauses.retain(|pause| pause.end != OPEN);
            self.pauses.push(day_of(last_ms) + 1..OPEN);
        }
    }

    fn render(&self) -> String {
        let nodes = self.nodes.iter().map(|(node, at_ms)| format!("stopped {node} {at_ms}\n"));
        let pauses = self.pauses.iter().map(|it| format!("paused {} {}\n", it.start, it.end));
        nodes.chain(pauses).collect()
    }

    /// Returns `None` if the object is corrupt.
    fn parse(object: &[u8]) -> Option<Stops> {
        let mut stops = Stops::default();
        for line in str::from_utf8(object).ok()?.lines() {
            match Vec::from_iter(line.split(' '))[..] {
                ["stopped", node, at_ms] => {
                    stops.nodes.insert(node.parse().ok()?, at_ms.parse().ok()?);
                }
                ["paused", start, end] => stops.pauses.push(start.parse().ok()?..end.parse().ok()?),
                _ => return None,
            }
        }
        stops.pauses.iter().all(|pause| pause.start <= pause.end).then_some(stops)
    }
}

/// Returns the last day on which this node has shared before its start.
pub(super) fn read_shared_on(data_dir: &Path) -> Option<u32> {
    fs::read_to_string(data_dir.join(DAY_FILE)).ok()?.parse().ok()
}

impl Downloads {
    /// Makes the others wait for this node again. Unlike sharing, this needs no quorum, because a node also serves downloads without one.
    pub(super) async fn announce_start(&self, cluster: &Cluster) {
        loop {
            if let Ok(Nodes { own, .. }) = Nodes::of(cluster).await
                && self.change_stops(|it| it.nodes.retain(|id, _| *id != own)).await.is_ok()
            {
                return;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Ends a pause, and returns the new content.
    pub(super) async fn note_running(&self, nodes: &Nodes, today: u32) -> anyhow::Result<Stops> {
        let shared_on = *self.shared_on.lock();
        let stops = self.change_stops(|it| it.add_running(nodes, shared_on, today)).await?;

        if let Some(data_dir) = &self.data_dir
            && shared_on != Some(today)
        {
            let file = data_dir.join(DAY_FILE);
            match spawn_blocking(move || fs::write(file, today.to_string())).await? {
                Ok(()) => *self.shared_on.lock() = Some(today),
                Err(error) => {
                    tracing::warn!(%error, "cannot save the day on which this node has shared its downloads");
                }
            }
        }
        Ok(stops)
    }

    /// Lets the others stop waiting for this node. Call this only after its listener and [`Downloads::keep_sharing`] have ended.
    pub async fn announce_stop(&self) -> anyhow::Result<()> {
        let (known, waiting) = self.all(Counts::clone);
        if waiting.iter().all(Counts::is_empty)
            && let Some(nodes) = &known.nodes
            && let Some(written_ms) = known.last_shared().remove(&nodes.own)
        {
            self.change_stops(|it| it.add_stopped(nodes, written_ms)).await?;
        }
        Ok(())
    }

    pub(super) async fn read_stops(&self) -> Result<(Stops, Option<Stamp>), RecordStoreError> {
        let (bytes, stamp) = self.records.get(NAME).await?.map(|it| (it.bytes, it.stamp)).unzip();
        Ok((bytes.and_then(|it| Stops::parse(&it)).unwrap_or_default(), stamp))
    }

    /// Returns the new content.
    async fn change_stops(&self, change: impl Fn(&mut Stops)) -> anyhow::Result<Stops> {
        for _ in 0..ATTEMPTS_MAX {
            let (stored, stamp) = self.read_stops().await?;
            let mut stops = stored.clone();
            change(&mut stops);
            if stops == stored {
                return Ok(stops);
            }
            match self.records.replace(NAME, stops.render().into(), stamp.as_ref()).await {
                Ok(_) => return Ok(stops),
                Err(RecordStoreError::Changed(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        anyhow::bail!("other nodes keep changing the list of stopped nodes")
    }
}

#[cfg(test)]
mod tests {
    use super::{Nodes, OPEN, Stops};

    #[test]
    fn a_pause_in_which_a_node_ran_is_dropped_even_after_its_end() {
        let nodes = Nodes::default();
        let mut stops = Stops { pauses: vec![2..4, 10..OPEN], ..Stops::default() };
        for shared_on in [None, Some(9), Some(20)] {
            stops.add_running(&nodes, shared_on, 20);
            assert_eq!(stops.pauses, [2..4, 10..20]);
        }

        stops.add_running(&nodes, Some(19), 20);
        assert_eq!(stops.render(), "paused 2 4\n");
    }

    #[test]
    fn a_pause_that_ends_before_its_start_is_corrupt() {
        assert!(Stops::parse(b"paused 20779 20781\n").is_some());
        assert!(Stops::parse(b"paused 20781 20779\n").is_none());
    }
}
