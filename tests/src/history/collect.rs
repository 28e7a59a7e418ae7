//! Collects the final state of real nodes once they agree, and prints what a test reports about a history.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::Value;

use super::judge::assert_sound_in;
use super::last::{Final, LastFile};
use super::record::{History, canonical};
use super::traffic::kinds;
use super::verdict::HistoryReport;
use super::witness::Promises;
use crate::client::{Client, index_path};
use crate::cluster::Cluster;
use crate::scratch::{Scratch, figure};

/// Waits until all running nodes have the same history. Returns it, with each node's index files of the crates in `history`.
pub async fn collect(cluster: &Cluster, history: &History) -> Final {
    let events = cluster.one_history().await;
    let running = cluster.nodes.iter().enumerate().filter(|(_, node)| node.running());
    let clients = running.map(|(place, node)| (node.name.clone(), cluster.admin_at(place)));
    collect_from(events, &clients.collect::<Vec<_>>(), history).await
}

/// Like [`collect`], for a caller that has already made sure that the nodes agree on `events`.
pub async fn collect_from(
    events: Vec<Value>,
    nodes: &[(String, Client)],
    history: &History,
) -> Final {
    let mut last = Final::new(events);
    let changes = history.operations.iter().filter(|one| one.call.mutates());
    // Another spelling of a crate's name finds no index file, which reveals nothing about the crate.
    let mut names: BTreeMap<String, String> = changes
        .filter_map(|one| one.call.krate())
        .map(|krate| (canonical(krate), krate.to_owned()))
        .collect();
    for event in &last.events {
        if let ("crate_created", Some(name)) =
            (event["type"].as_str().unwrap_or_default(), event["content"]["name"].as_str())
        {
            names.entry(canonical(name)).and_modify(|known| name.clone_into(known));
        }
    }
    for (node, client) in nodes {
        for name in names.values() {
            let answer = client.get(&index_path(name)).await;
            let file = (answer.status != 404).then(|| {
                let answer = answer.expect_ok(name);
                let etag = answer.header("etag").expect("a file has an ETag").to_owned();
                let bytes = Bytes::clone(&answer.body);
                LastFile { etag, bytes }
            });
            last.file(node, name, file);
        }
    }
    last
}

/// Panics unless both checkers find the history sound, and prints how much they checked. `what` names the test in the figures.
pub fn assert_sound(
    what: &str,
    scratch: &Scratch,
    history: &History,
    last: &Final,
    promises: Promises,
) -> HistoryReport {
    let verdict = assert_sound_in(scratch.path(), history, last, promises);
    figure(&format!("operations checked, {what}"), verdict.operations());
    figure(&format!("operations by kind, {what}"), kinds(&verdict.checked));
    figure(&format!("unknown outcomes, {what}"), verdict.unknown);
    figure(
        &format!("crates found linearizable without sequences, {what}"),
        verdict.linearizable_crates,
    );
    figure(&format!("plain index reads of the past, {what}"), verdict.stale_reads);
    figure(&format!("violations, {what}"), verdict.violations.len());
    verdict
}
