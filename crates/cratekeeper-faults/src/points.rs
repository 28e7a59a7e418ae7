//! The points: places where a test can stop the process. The registry must recover from a stop at any of them.

use crate::Named;

/// In the order of a publish, followed by other work of a node.
pub const POINTS: &[Named] = &[
    Named {
        name: "body-spooled",
        sentence: "A publish was received and is not validated yet.",
    },
    Named {
        name: "tarball-before-put",
        sentence: "A publish will probably be accepted, and its tarball is not stored yet.",
    },
    Named {
        name: "tarball-written",
        sentence: "A tarball is synced, and does not have its final name yet.",
    },
    Named {
        name: "tarball-renamed",
        sentence: "A tarball has its final name, and its directories are not synced.",
    },
    Named {
        name: "tarball-put",
        sentence: "A tarball is stored, and no event refers to it.",
    },
    Named {
        name: "decided",
        sentence: "The leader has decided on events and not proposed them.",
    },
    Named {
        name: "committed",
        sentence: "The leader has applied a proposal and not reported it.",
    },
    Named {
        name: "visible-everywhere",
        sentence: "Every ready node has applied the change, and the leader has not answered.",
    },
    Named {
        name: "publish-before-answer",
        sentence: "The node that received the publish knows that it succeeded, and has not answered.",
    },
    Named {
        name: "forward-before-call",
        sentence: "A command is about to be forwarded to the leader.",
    },
    Named {
        name: "forward-received",
        sentence: "The leader has received a forwarded command.",
    },
    Named {
        name: "forward-before-reply",
        sentence: "The leader has executed a forwarded command and not replied.",
    },
    Named {
        name: "forward-answered",
        sentence: "The leader's reply has arrived.",
    },
    Named {
        name: "log-before-write",
        sentence: "Entries are about to be written to the log.",
    },
    Named {
        name: "log-written",
        sentence: "Entries are written to the log and not synced.",
    },
    Named {
        name: "log-before-sync",
        sentence: "The flusher has collected a group and not synced it.",
    },
    Named {
        name: "log-synced",
        sentence: "A group is on disk, and its callers do not know it yet.",
    },
    Named {
        name: "log-sync-told",
        sentence: "All callers of the group were notified.",
    },
    Named {
        name: "vote-before-write",
        sentence: "A vote is about to be written.",
    },
    Named {
        name: "vote-written",
        sentence: "A vote is written and not synced.",
    },
    Named {
        name: "vote-synced",
        sentence: "A vote is on disk and was not sent.",
    },
    Named {
        name: "truncate-before-write",
        sentence: "A conflicting end of the log is about to be cut off.",
    },
    Named {
        name: "truncate-written",
        sentence: "It was cut off, and this is not synced.",
    },
    Named {
        name: "purge-before-write",
        sentence: "The beginning of the log is about to be purged.",
    },
    Named {
        name: "purge-written",
        sentence: "It was purged, and this is not synced.",
    },
    Named {
        name: "apply-before-write",
        sentence: "A batch of entries was folded and not written.",
    },
    Named {
        name: "apply-written",
        sentence: "A batch is written, and caches and waiting requests are not updated.",
    },
    Named {
        name: "apply-before-answers",
        sentence: "Caches and waiting requests are updated, and the callers have no answer.",
    },
    Named {
        name: "snapshot-taken",
        sentence: "The checkpoint of a snapshot exists.",
    },
    Named {
        name: "snapshot-hashed",
        sentence: "Its files are hashed.",
    },
    Named {
        name: "snapshot-described",
        sentence: "Its manifest is written and nothing is synced.",
    },
    Named {
        name: "snapshot-renamed",
        sentence: "It has its final name, and the directory is not synced.",
    },
    Named {
        name: "snapshot-shelved",
        sentence: "It is the newest snapshot, and Raft does not know it yet.",
    },
    Named {
        name: "receive-begun",
        sentence: "A snapshot is about to be received.",
    },
    Named {
        name: "receive-chunk-written",
        sentence: "A piece of it is written.",
    },
    Named {
        name: "receive-file-done",
        sentence: "One of its files is complete, synced and correct.",
    },
    Named {
        name: "receive-finished",
        sentence: "All files have been received.",
    },
    Named {
        name: "install-shelved",
        sentence: "A received snapshot is on the shelf.",
    },
    Named {
        name: "install-linked",
        sentence: "Its files are in the next generation.",
    },
    Named {
        name: "install-checked",
        sentence: "The next generation opens and matches the manifest.",
    },
    Named {
        name: "install-switched",
        sentence: "The next generation is live, and Raft does not know it yet.",
    },
    Named {
        name: "switch-synced",
        sentence: "The next generation is on disk, and CURRENT names the old one.",
    },
    Named {
        name: "switch-written",
        sentence: "CURRENT names the next generation, and memory the old one.",
    },
    Named {
        name: "durable-created",
        sentence: "A small file is written next to the old one.",
    },
    Named {
        name: "durable-synced",
        sentence: "It is on disk, under its temporary name.",
    },
    Named {
        name: "durable-renamed",
        sentence: "It has its final name, and the directory is not synced.",
    },
    Named {
        name: "durable-done",
        sentence: "It has replaced the old one.",
    },
    Named {
        name: "node-named",
        sentence: "NODE contains the node ID of this volume.",
    },
    Named {
        name: "founding-claimed",
        sentence: "The tarball store is claimed, and NODE contains no node ID.",
    },
    Named {
        name: "founding-initialized",
        sentence: "The first membership is in the log, and no event is.",
    },
    Named {
        name: "founding-told",
        sentence: "The founding is an event, and the founder is not admitted.",
    },
    Named {
        name: "join-admitted",
        sentence: "The cluster has admitted this volume, and NODE does not contain its node ID.",
    },
    Named {
        name: "admit-decided",
        sentence: "The leader has assigned a node ID, and the node is not a learner yet.",
    },
    Named {
        name: "membership-before-change",
        sentence: "The leader is about to change the voters.",
    },
    Named {
        name: "membership-changed",
        sentence: "It has changed the voters.",
    },
    Named {
        name: "removal-before-write",
        sentence: "A node knows that it was removed, and NODE does not.",
    },
    Named {
        name: "restore-marked",
        sentence: "RESTORING is written.",
    },
    Named {
        name: "restore-folded",
        sentence: "A backup is replayed next to the live state.",
    },
    Named {
        name: "restore-claimed",
        sentence: "The tarball store belongs to the restored history.",
    },
    Named {
        name: "restore-switched",
        sentence: "The restored state is live, and the log is empty.",
    },
    Named {
        name: "restore-log-begun",
        sentence: "The log starts after the restored state, and NODE contains no node ID.",
    },
    Named {
        name: "rebuild-folded",
        sentence: "All events are replayed next to the live state.",
    },
    Named {
        name: "rebuild-flushed",
        sentence: "They are on disk, and CURRENT names the old generation.",
    },
    Named {
        name: "rows-before-catch-up",
        sentence: "A node has opened its state, and has not added the rows that an older release left out.",
    },
    Named {
        name: "stop-draining",
        sentence: "A node that stops is no longer ready.",
    },
    Named {
        name: "stop-stepped-aside",
        sentence: "It has transferred its leadership.",
    },
    Named {
        name: "stop-raft-stopped",
        sentence: "Its Raft has ended, and the state is not flushed.",
    },
    Named {
        name: "stop-flushed",
        sentence: "Its state is flushed.",
    },
];
