//! Watches the disk of the data directory. A node whose disk is almost full or has stalled leaves its clients and its leadership to the
//! others, but only if they are better off.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{Command, CrateCommand, ImageChange, PackageChange, UpstreamCommand};
use futures::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use crate::certificates::first_expiry_ms;
use crate::disk_condition::DiskCondition;
use crate::disk_space::{Room, look};
use crate::node::{JoinedNode, Node};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const CHECKS_PER_PROBE: u64 = 20;
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    /// Called on the leader. True if too few voters have space for log entries, whoever leads.
    pub(crate) fn is_quorum_full(&self, member: &JoinedNode) -> bool {
        let is_full = |voter: u64| {
            if voter == member.identity.node {
                return self.health.room() == Room::Full;
            }
            member.peers.get(voter).is_some_and(|peer| peer.report.disk == DiskCondition::Full)
        };
        let voters = member.voters();
        voters.iter().filter(|voter| !is_full(**voter)).count() <= voters.len() / 2
    }

    /// True if another voter is ready and has a working or better disk, so it could lead instead.
    pub(crate) fn could_hand_over(&self, member: &JoinedNode) -> bool {
        let (me, disk) = (member.identity.node, self.health.disk());
        let others = member.voters().into_iter().filter(|voter| *voter != me);
        !self.is_quorum_full(member)
            && others.filter_map(|voter| member.peers.get(voter)).any(|peer| {
                peer.connected && peer.report.ready && peer.report.disk.can_replace(disk)
            })
    }

    /// True if the other voters can do the work of this node. It asks each of them, because the Raft of this node may be waiting for the disk.
    async fn has_replacements(&self, member: &JoinedNode, disk: DiskCondition) -> bool {
        let (voters, deadline) = (member.voters(), Instant::now() + PEER_TIMEOUT);
        let mut others = member.others();
        others.retain(|(node, _)| voters.contains(node));

        let asking = others.iter().map(|(node, at)| member.network.status(*node, at, deadline));
        let answers = join_all(asking).await.into_iter().flatten();
        let reports = answers
            .filter_map(|status| status.members.into_iter().find(|it| it.node == status.node));
        // A node that drains waits for this one. So it votes, but it takes no clients.
        let (ready, draining): (Vec<_>, Vec<_>) = reports
            .filter(|it| (it.ready == Some(true) || it.draining) && it.disk.can_replace(disk))
            .partition(|it| !it.draining);
        // A node that is only low on space still votes.
        !ready.is_empty()
            && (disk == DiskCondition::Low || ready.len() + draining.len() > voters.len() / 2)
    }

    async fn look_for_room(self: &Arc<Node>, probes: bool) -> (Room, Option<u64>) {
        let (node, before) = (self.clone(), self.health.room());
        let looking = spawn_blocking(move || {
            let _pending = node.health.writes.begin();
            if probes && let Err(error) = probe(&node.options.data_dir.join("raftlog")) {
                tracing::debug!(%error, "cannot probe the disk");
            }
            look(&node.options.data_dir, node.options.disk_reserve_bytes, before)
        });
        looking.await.unwrap_or((before, None))
    }

    /// Reports the free disk space and the expiry of certificates to the leader. This sends no message, because the next sign of life
    /// contains both.
    fn report_resources(&self, free_disk_bytes: Option<u64>) {
        self.reports.send_if_modified(|report| {
            report.free_disk_bytes = free_disk_bytes;
            report.certificate_expires_at_ms = first_expiry_ms();
            false
        });
    }
}

pub(crate) async fn watch_room(node: Arc<Node>) {
    let mut ticks = interval(CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for round in 1_u64.. {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let before = node.health.room();
        let probes = round % CHECKS_PER_PROBE == 0 && !cfg!(feature = "simulation");
        let (room, free_disk_bytes) = node.look_for_room(probes).await;
        node.report_resources(free_disk_bytes);
        if room != before {
            let reserve = node.options.disk_reserve_bytes;
            if room < before {
                tracing::error!(?room, reserve, "low disk space in the data directory");
            } else {
                tracing::info!(?room, "free disk space increased");
            }
            node.health.note_room(room);
            node.report();
        }
    }
}

/// Syncs a change that needs no space. Otherwise, an idle node would notice a stall only when the cluster needs its vote.
fn probe(directory: &Path) -> io::Result<()> {
    let directory = File::open(directory)?;
    directory.set_modified(SystemTime::now())?;
    directory.sync_all()
}

/// Has a task of its own, because it must not touch the disk.
pub(crate) async fn give_way(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let mut was_stalled = false;
    while timeout(CHECK_INTERVAL, node.stopping.cancelled()).await.is_err() {
        let disk = node.health.disk();
        let is_stalled = disk == DiskCondition::Stalled;
        match (std::mem::replace(&mut was_stalled, is_stalled), is_stalled) {
            (false, true) => tracing::error!("the disk of the data directory has stalled"),
            (true, false) => tracing::info!("the disk of the data directory works again"),
            _ => {}
        }

        let has_problem = disk.problem().is_some();
        // After a pause of the process, a stall ends at once.
        let is_replaceable =
            has_problem && node.has_replacements(member, disk).await && node.health.disk() == disk;
        node.health.note_replaceable(is_replaceable);

        // A node that only lacks space can still vote for its successor.
        let steps_aside = if is_stalled { is_replaceable } else { has_problem };
        if steps_aside && member.leads() && node.could_hand_over(member) {
            let deadline = Instant::now() + PEER_TIMEOUT;
            if let Err(error) = node.step_aside(deadline).await {
                tracing::warn!(%error, ?disk, "cannot leave the leadership to a node with a better disk");
            }
        }
    }
}

/// The free space that the leader needs for a command. Deletions, revocations and other small changes may use the reserve.
pub(super) fn room_for(command: &Command) -> Room {
    let adds_packages = match command {
        Command::Crate(CrateCommand::Publish(_) | CrateCommand::StoreDocs { .. })
        | Command::PublishAll(_)
        | Command::Upstream(UpstreamCommand::RecordIndex { .. } | UpstreamCommand::Import { .. })
        | Command::Sbom(_) => true,
        Command::Image(it) => matches!(
            it.change,
            ImageChange::AddBlob { .. }
                | ImageChange::MountBlob { .. }
                | ImageChange::PushManifest { .. }
        ),
        Command::Package(it) => {
            matches!(it.change, PackageChange::Publish { .. } | PackageChange::Import { .. })
        }
        _ => false,
    };
    if adds_packages { Room::Enough } else { Room::Low }
}
