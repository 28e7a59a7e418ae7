//! Watches the free space on the disk of the data directory, and keeps an idle disk busy enough to notice a stall.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{Command, CrateCommand, ImageChange, PackageChange, UpstreamCommand};

use crate::certificates::first_expiry_ms;
use crate::disk_condition::DiskCondition;
use crate::disk_space::{Room, look};
use crate::node::ticker::Ticker;
use crate::node::{JoinedNode, Node};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const CHECKS_PER_PROBE: u64 = 20;

impl Node {
    pub(crate) fn room(&self) -> Room {
        *self.room.borrow()
    }

    pub(crate) fn disk(&self) -> DiskCondition {
        DiskCondition::of(self.room(), self.writes.longest_wait())
    }

    /// Called on the leader. True if too few voters have space for log entries, whoever leads.
    pub(crate) fn is_quorum_full(&self, member: &JoinedNode) -> bool {
        let is_full = |voter: u64| {
            if voter == member.identity.node {
                return self.room() == Room::Full;
            }
            member.peers.get(voter).is_some_and(|peer| peer.report.disk == DiskCondition::Full)
        };
        let voters = member.voters();
        voters.iter().filter(|voter| !is_full(**voter)).count() <= voters.len() / 2
    }

    async fn look_for_room(self: &Arc<Node>, probes: bool) -> (Room, Option<u64>) {
        let (node, before) = (self.clone(), self.room());
        let looking = spawn_blocking(move || {
            let _pending = node.writes.begin();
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

    /// Sends no message either.
    pub(crate) fn report_cached_crates(&self, cached: u64, missing: u64) {
        self.reports.send_if_modified(|report| {
            (report.cached_crates, report.missing_crates) = (Some(cached), Some(missing));
            false
        });
    }
}

pub(crate) async fn watch_room(node: Arc<Node>) {
    let mut ticker = Ticker::new(CHECK_INTERVAL, &node.stopping);
    let mut round = 0_u64;
    while ticker.tick().await {
        round += 1;
        let before = node.room();
        let probes = round.is_multiple_of(CHECKS_PER_PROBE) && !cfg!(feature = "simulation");
        let (room, free_disk_bytes) = node.look_for_room(probes).await;
        node.report_resources(free_disk_bytes);
        if room != before {
            let reserve = node.options.disk_reserve_bytes;
            if room < before {
                tracing::error!(?room, reserve, "low disk space in the data directory");
            } else {
                tracing::info!(?room, "free disk space increased");
            }
            node.room.send_replace(room);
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

/// The free space that the leader needs for a command. Deletions, revocations and other small changes may use the reserve.
pub(crate) fn room_for(command: &Command) -> Room {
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
