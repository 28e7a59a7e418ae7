//! The last downloads of a package through any node. Records are up to two minutes behind, so this asks the nodes themselves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::BlockingPool;
use cratekeeper_cluster::{Cluster, LastDownloads, ReadError};
use cratekeeper_domain::PackageId;
use futures::FutureExt;
use time::{Date, OffsetDateTime};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::Downloads;
use super::known::{KnownRecords, Nodes};
use super::record::Counts;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of questions that a node asks the others at the same time. More have to wait.
const QUESTIONS_MAX: usize = 4;
/// Maximum number of answers that a node works on at the same time. Each unpacks parts of records.
const ANSWERS_MAX: usize = 2;

static QUESTIONS: Semaphore = Semaphore::const_new(QUESTIONS_MAX);
static ANSWERS: BlockingPool = BlockingPool::new(ANSWERS_MAX);

/// What the nodes have answered.
#[derive(Default)]
pub struct CollectedDownloads {
    pub versions: LastDownloads,
    pub missing: Vec<MissingNode>,
}

/// A node that has not answered.
pub struct MissingNode {
    pub node: u64,
    /// Its downloads up to this time are included anyway, because it has added them to a record.
    pub known_until_ms: Option<u64>,
}

impl Downloads {
    /// From now on, nodes can ask this one.
    pub fn answer_nodes(self: &Arc<Downloads>, cluster: &Cluster) {
        let shared = Arc::clone(self);
        cluster.answer_last_downloads(Arc::new(move |package: PackageId| {
            let downloads = Arc::clone(&shared);
            ANSWERS
                .run(move || downloads.last_of(&package, downloads.now()))
                .map(|answer| answer.ok()?)
                .boxed()
        }));
    }

    /// Asks all nodes for the versions of a package that were used today or yesterday. The records answer for those that have stopped cleanly.
    pub async fn collect_last(
        &self,
        cluster: &Cluster,
        package: &PackageId,
    ) -> Result<CollectedDownloads, ReadError> {
        let _turn = QUESTIONS.acquire().await;
        // This comes first, so that the answer of this node includes everything up to these times.
        let known = self.known.lock().clone();
        let shared = known.last_shared();
        let nodes = Nodes::of(cluster).await?;
        let mut stopped = Vec::new();
        if !nodes.absent.is_empty()
            && let Ok(Ok((stops, _))) = timeout(ANSWER_TIMEOUT, self.read_stops()).await
        {
            stopped = stops.among(&nodes, &known);
        }

        let answers = cluster.last_downloads(package, &stopped, Instant::now() + ANSWER_TIMEOUT);
        let mut collected = CollectedDownloads::default();
        for (node, answer) in answers.await? {
            match answer {
                Ok(versions) => collected.add(versions),
                Err(_) => {
                    let known_until_ms = shared.get(&node).copied();
                    collected.missing.push(MissingNode { node, known_until_ms });
                }
            }
        }

        // Without the answer of this node, nothing from the records is included.
        if collected.missing.iter().any(|it| it.node == nodes.own) {
            for missing in &mut collected.missing {
                missing.known_until_ms = None;
            }
        }
        Ok(collected)
    }

    /// Returns the versions that this node knows to be used today or yesterday. `None` if it may have forgotten some of its own downloads.
    pub(super) fn last_of(
        &self,
        package: &PackageId,
        now: OffsetDateTime,
    ) -> Option<LastDownloads> {
        let (known, waiting) = self.all_of(package.as_str());
        // After a start, what this node has counted before is only in the records.
        known.shared_at?;
        last_days(package.as_str(), now.date(), &known, &waiting)
    }
}

impl CollectedDownloads {
    fn add(&mut self, versions: LastDownloads) {
        for (version, day) in versions {
            let last = self.versions.entry(version).or_default();
            if *last < day {
                *last = day;
            }
        }
    }
}

fn last_days(
    package: &str,
    today: Date,
    known: &KnownRecords,
    waiting: &[Counts],
) -> Option<LastDownloads> {
    let yesterday = today.previous_day()?;
    let records = known.records().filter(|(day, _)| *day >= yesterday);
    let recorded = records.map(|(day, it)| (day, it.is_complete, it.counts.find(package)));
    let counted = waiting.iter().map(|it| (today, !it.lacks_some, it.of(package)));
    let mut last = BTreeMap::new();
    for (day, is_complete, versions) in recorded.chain(counted) {
        if !is_complete {
            return None;
        }
        last.extend(versions.into_keys().map(|it| (it, day.to_string())));
    }
    Some(last)
}
