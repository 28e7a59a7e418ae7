//! Finds out what was downloaded through any node since a plan was made. The plan itself lacks up to two minutes of the other nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::ensure;
use cratekeeper_api::{LastDownloads, MissingNode};
use cratekeeper_domain::Timestamp;
use tokio::time::{Instant, sleep};

use crate::client::{Api, TryAgain};
use crate::print::note;

/// Removals from the same package share an answer for this long.
const ANSWER_VALID_FOR: Duration = Duration::from_secs(1);
const ASK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct LastUses<'a> {
    api: &'a Api,
    wait: Duration,
    /// When the registry was first asked, by its clock. The plan is older.
    planned_at: Option<Timestamp>,
    answer: Option<Answer>,
}

struct Answer {
    package: String,
    used: BTreeSet<String>,
    at: Instant,
}

impl<'a> LastUses<'a> {
    pub(super) fn new(api: &'a Api, wait: Duration) -> LastUses<'a> {
        LastUses { api, wait, planned_at: None, answer: None }
    }

    /// Returns whether one of these versions or digests was used today or yesterday, which every `--unpulled` includes. Fails if the downloads of a node up to
    /// the time of the plan remain unknown.
    pub(super) async fn include(&mut self, package: &str, any: &[String]) -> anyhow::Result<bool> {
        let is_valid = |it: &Answer| it.package == package && it.at.elapsed() < ANSWER_VALID_FOR;
        let answer = match self.answer.take().filter(is_valid) {
            Some(answer) => answer,
            None => Answer {
                package: package.to_owned(),
                used: self.wait_for_nodes(package).await?,
                at: Instant::now(),
            },
        };
        let is_used = any.iter().any(|it| answer.used.contains(it));
        self.answer = Some(answer);
        Ok(is_used)
    }

    async fn wait_for_nodes(&mut self, package: &str) -> anyhow::Result<BTreeSet<String>> {
        let deadline = Instant::now() + self.wait;
        let (mut used, mut announced) = (BTreeSet::new(), false);
        loop {
            let asking = self.api.get(&["package", "last-downloads"]).query("id", package);
            let awaited = match asking.json().await {
                Ok(answer) => self.read(answer, &mut used),
                Err(error) if error.is::<TryAgain>() => vec![format!("the registry ({error})")],
                Err(error) => return Err(error),
            };
            if awaited.is_empty() {
                return Ok(used);
            }
            let (names, seconds) = (awaited.join(", "), self.wait.as_secs());
            ensure!(
                Instant::now() < deadline,
                "cannot get the last downloads of {names} within {seconds} s, so everything else stays. Check `cratekeeper cluster status`, and run this again"
            );
            if !announced {
                note(format!("waiting up to {seconds} s for the last downloads of {names}"));
                announced = true;
            }
            sleep(ASK_INTERVAL).await;
        }
    }

    /// Adds the versions of an answer to `used`, and describes the nodes that are still missing.
    fn read(&mut self, answer: LastDownloads, used: &mut BTreeSet<String>) -> Vec<String> {
        let planned_at = *self.planned_at.get_or_insert(answer.asked_at);
        used.extend(answer.versions.into_keys());
        awaited(&answer.missing_nodes, planned_at)
    }
}

/// Describes the nodes whose downloads up to this time are not known.
fn awaited(missing: &[MissingNode], planned_at: Timestamp) -> Vec<String> {
    let is_behind = |node: &&MissingNode| node.known_until < Some(planned_at);
    let describe = |it: &MissingNode| format!("node {} (no answer)", it.node);
    missing.iter().filter(is_behind).map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_node_is_awaited_until_it_has_shared_after_the_plan() {
        let node = |node, known_until: Option<&str>| MissingNode {
            node,
            has_older_release: false,
            known_until: known_until.map(|time| time.parse().unwrap()),
        };
        let missing = [
            node(1, None),
            node(2, Some("2026-11-21T12:00:00Z")),
            node(3, Some("2026-11-21T12:00:01Z")),
        ];
        let planned_at = "2026-11-21T12:00:00.5Z".parse().unwrap();
        assert_eq!(awaited(&missing, planned_at), ["node 1 (no answer)", "node 2 (no answer)"]);
    }
}
