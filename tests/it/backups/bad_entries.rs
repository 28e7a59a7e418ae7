//! The manual's procedure for a log entry that stops all nodes.

use std::fs;

use cratekeeper_tests::{
    Cli, Node, Outcome, Package, Setup, cratekeeper, pages, path_text, wait_until,
};

/// Runs a block of the manual as on the machine of this node.
async fn run_block(node: &Node, block: &str) -> Outcome {
    let script = block
        .replace("/etc/cratekeeper/cratekeeper.toml", "\"$2\"")
        .replace("/var/lib/cratekeeper", "\"$1\"")
        .replace("/srv/backup", "\"$1\".backup")
        .replace("cratekeeper ", "\"$0\" ");
    let mut bash = Cli::of("bash").into_command();
    bash.args([
        "-ec",
        &script,
        path_text(&cratekeeper()),
        path_text(&node.directory),
        path_text(node.config()),
    ]);
    bash.output().await.expect("bash starts").into()
}

fn blocks() -> [String; 3] {
    let commands: Vec<String> = (pages().into_iter().flat_map(|page| page.blocks))
        .filter(|block| block.not_run.as_ref().is_some_and(|why| why.contains("bad_entries.rs")))
        .map(|block| block.commands)
        .collect();
    commands.try_into().expect("the section has three blocks")
}

#[tokio::test(flavor = "multi_thread")]
async fn every_acknowledged_change_is_recovered_after_a_bad_entry() {
    let mut cluster = Setup::nodes(3).faulty().quick_elections().start().await;
    let leader = cluster.leader().await;
    let admin = cluster.admin_at(leader);
    for name in ["first", "second", "third"] {
        admin.publish(&Package::new(name, "1.0.0")).await.expect_ok("a publish");
    }
    let acknowledged = admin.history().await;

    cluster.nodes[leader].hold_up("entry-checked=1*return").await;
    let spoiled = Package::new("spoiled", "1.0.0");
    let answer = admin.try_publish(spoiled.frame()).await;
    assert!(!answer.is_ok_and(|answer| answer.status == 200));
    wait_until("the leader stops", async || cluster.nodes[leader].exited().is_some()).await;
    let log = cluster.nodes[leader].said();
    assert!(log.contains("Recover from an entry that cannot be applied"), "{log}");
    let (_, rest) = log.split_once("cannot apply log entry ").expect("the error names the entry");
    let index: String = rest.chars().take_while(char::is_ascii_digit).collect();

    let [back_up, restore, move_away] = blocks();
    for node in &mut cluster.nodes {
        // The acknowledged entries are now only in the log, as if they had been in the batch that failed.
        node.cut_power();
        node.disarm().await;
        let mark = node.directory.join("DAMAGED");
        assert!(!mark.exists());
        // Release 0.5.0 did this.
        fs::write(mark, "the state store is corrupt: a log entry\n").expect("it is writable");
    }
    let mut candidates = Vec::new();
    for (place, node) in cluster.nodes.iter().enumerate() {
        let Outcome { success, stderr, .. } = run_block(node, &back_up).await;
        let has_entry = stderr.contains(&format!("this program cannot apply log entry {index}:"));
        assert_eq!(success, !has_entry, "{stderr}");
        assert_eq!(stderr.matches("missing: ").count(), usize::from(has_entry), "{stderr}");
        candidates.extend(has_entry.then_some(place));
    }

    let chosen = *candidates.last().expect("a quorum has the entry");
    let peer = cluster.nodes[chosen].peer.to_string();
    let restored = run_block(&cluster.nodes[chosen], &restore).await;
    assert!(restored.success, "{}", restored.stderr);
    cluster.nodes[chosen].start_and_wait().await;
    for node in cluster.nodes.iter_mut().filter(|node| !node.running()) {
        assert!(run_block(node, &move_away).await.success);
        node.set("cluster.start", "join");
        node.set("cluster.peers", vec![peer.clone()]);
        node.start();
    }

    cluster.wait_voters(3).await;
    assert_eq!(cluster.one_history().await[..acknowledged.len()], acknowledged);
    admin.download("third", "1.0.0").await.expect_ok("a download");
    assert!(admin.index_lines("spoiled").await.is_empty());
    admin.publish(&spoiled).await.expect_ok("the same publish without the defect");
}
