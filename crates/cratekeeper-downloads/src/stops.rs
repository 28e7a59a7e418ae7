//! Which nodes have stopped cleanly, and on which days all had. No one waits for such a node, and such days have no record, but lose no download.
//! It is one object next to the records. If it is lost, every stop looks like a crash.
//!
//! ```text
//! stopped 4 1795262400000
//! paused 20779 20781
//! ```

use std::ops::Range;
use std::time::Duration;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::day_of;
use cratekeeper_store::{RecordStoreError, Stamp};
use tokio::time::sleep;

use super::Downloads;
use super::known::Nodes;
use super::record::WriteTimes;

const NAME: &str = "stops";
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
    /// Returns the stopped nodes with their last writes. One that reaches the leader has started again, even if it cannot write that.
    pub(super) fn among(&self, nodes: &Nodes) -> WriteTimes {
        nodes.absent.iter().filter_map(|node| Some((*node, *self.nodes.get(node)?))).collect()
    }

    /// Notes that this node runs today.
    pub(super) fn add_running(&mut self, nodes: &Nodes, today: u32) {
        // A node with a higher ID may just have joined.
        let is_member =
            |node: &u64| nodes.all.contains(node) || nodes.all.iter().all(|it| it < node);
        self.nodes.retain(|node, _| *node != nodes.own && is_member(node));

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
        Some(stops)
    }
}

impl Downloads {
    /// Makes the others wait for this node again. Unlike sharing, this needs no quorum, because a node also serves downloads without one.
    pub(super) async fn announce_start(&self, cluster: &Cluster) {
        loop {
            if let Ok(Nodes { own, .. }) = Nodes::of(cluster).await
                && self.change_stops(false, |it| it.nodes.retain(|id, _| *id != own)).await.is_ok()
            {
                return;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Call this only if the node has shared all its downloads.
    pub(super) async fn announce_stop(&self) -> anyhow::Result<()> {
        let known = self.known.lock().clone();
        if let Some(nodes) = &known.nodes
            && let Some(written_ms) = known.last_shared().remove(&nodes.own)
        {
            self.change_stops(true, |it| it.add_stopped(nodes, written_ms)).await?;
        }
        Ok(())
    }

    pub(super) async fn read_stops(&self) -> Result<(Stops, Option<Stamp>), RecordStoreError> {
        let (bytes, stamp) = self.records.get(NAME).await?.map(|it| (it.bytes, it.stamp)).unzip();
        Ok((bytes.and_then(|it| Stops::parse(&it)).unwrap_or_default(), stamp))
    }

    /// Returns the new content. Nothing is written after a change that `is_last`, because the tasks of a stopping node run a little longer.
    pub(super) async fn change_stops(
        &self,
        is_last: bool,
        change: impl Fn(&mut Stops),
    ) -> anyhow::Result<Stops> {
        let mut has_stopped = self.has_stopped.lock().await;
        let is_late = *has_stopped;
        *has_stopped |= is_last;

        for _ in 0..ATTEMPTS_MAX {
            let (stored, stamp) = self.read_stops().await?;
            let mut stops = stored.clone();
            change(&mut stops);
            if is_late || stops == stored {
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
