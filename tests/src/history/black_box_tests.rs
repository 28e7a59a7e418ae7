//! What the black-box checker must find, what it must accept, and that a saved history is the same after it is read back.

use super::black_box::black_box;
use super::journal::{read_journal, write_journal};
use super::last::Final;
use super::record::{Call, History, Outcome, Reply};
use super::reference::{Story, actor};
use super::verdict::HistoryReport;

const STEPS: u64 = 100_000;

/// alice publishes three versions and yanks one. bob is not an owner, so his call is refused.
fn story() -> Story {
    let mut story = Story::of(&["alice", "bob"]);
    story.publish("alice", "acme", "1.0.0");
    story.publish("alice", "acme", "1.1.0");
    story.publish("bob", "acme", "1.2.0");
    story.publish("alice", "acme", "1.1.0");
    story.yank("alice", "acme", "1.0.0");
    story.publish("alice", "acme", "1.3.0");
    story
}

fn check(change: impl FnOnce(&mut History, &mut Final)) -> HistoryReport {
    let story = story();
    let (mut history, mut last) = (story.history, story.registry.last());
    change(&mut history, &mut last);
    black_box(&history, &last, STEPS)
}

fn refused(status: u16) -> Outcome {
    Outcome::Refused { status, detail: "others own it".to_owned() }
}

#[track_caller]
fn assert_impossible(verdict: &HistoryReport) {
    let found = &verdict.violations[..];
    assert!(
        matches!(found, [one] if one.contains("explains the responses to clients")),
        "{verdict:?}"
    );
}

#[test]
fn the_history_of_a_correct_registry_is_linearizable() {
    let verdict = check(|_, _| {});
    assert!(verdict.is_sound(), "{}", verdict.complaints());
    assert_eq!(verdict.linearizable_crates, 1);
}

#[test]
fn a_lost_acknowledged_change_is_detected() {
    // Show the index file from before the last publish.
    assert_impossible(&check(|_, last| {
        let (etag, bytes) = story().registry.krate_files("acme")[2].clone();
        for node in ["node-1", "node-2"] {
            let file = super::last::LastFile { etag: etag.clone(), bytes: bytes.clone() };
            last.file(node, "acme", Some(file));
        }
    }));
}

#[test]
fn a_version_with_two_contents_is_detected() {
    assert_impossible(&check(|history, _| {
        history.operations[3].outcome = Outcome::Ok(Reply::Done);
    }));
}

#[test]
fn a_refused_change_that_took_effect_is_detected() {
    assert_impossible(&check(|history, _| {
        history.operations[5].outcome = refused(409);
    }));
}

#[test]
fn a_yank_that_disappeared_is_detected() {
    assert_impossible(&check(|_, last| {
        for node in &mut last.nodes {
            for file in node.files.values_mut().flatten() {
                let text = String::from_utf8_lossy(&file.bytes);
                let text = text.replace("\"yanked\":true", "\"yanked\":false");
                file.bytes = text.into();
            }
        }
    }));
}

#[test]
fn a_change_before_the_crate_existed_is_detected() {
    assert_impossible(&check(|history, _| {
        let yank = &mut history.operations[4];
        (yank.invoked_ns, yank.returned_ns) = (0, Some(1));
    }));
}

#[test]
fn a_change_by_an_unauthorized_account_is_detected() {
    let stranger = |history: &mut History| {
        history.operations[4].actor = Some(actor("bob"));
    };
    assert_impossible(&check(|history, _| stranger(history)));
    let administrator = check(|history, _| {
        stranger(history);
        history.administrators.insert("bob".to_owned());
        history.operations.remove(2);
    });
    assert!(administrator.is_sound(), "{}", administrator.complaints());
}

#[test]
fn a_call_without_an_answer_may_have_taken_effect() {
    let unanswered = |place: usize| {
        move |history: &mut History, _: &mut Final| {
            let operation = &mut history.operations[place];
            operation.returned_ns = None;
            operation.outcome = Outcome::Unknown { why: "reset".to_owned() };
        }
    };
    for place in 0..6 {
        let verdict = check(unanswered(place));
        assert!(verdict.is_sound(), "{place}: {}", verdict.complaints());
    }
    let never = check(|history, _| {
        let mut yank = history.operations[4].clone();
        yank.call = Call::Yank { krate: "acme".to_owned(), version: "1.1.0".to_owned() };
        history.operations.push(yank);
        unanswered(6)(history, &mut Final::default());
    });
    assert!(never.is_sound(), "{}", never.complaints());
}

#[test]
fn a_history_that_is_too_long_to_check_is_undecided() {
    let story = story();
    let (mut history, last) = (story.history, story.registry.last());
    let short = black_box(&history, &last, 3);
    assert!(!short.is_sound() && short.violations.is_empty());
    assert!(short.undecided[0].contains("was not found in 3 steps"));
    let yank = history.operations[4].clone();
    history.operations.extend(std::iter::repeat_n(yank, 600));
    let long = black_box(&history, &last, STEPS);
    assert!(long.undecided[0].contains("at most 600 can be searched"));
}

#[test]
fn a_saved_history_is_read_back_unchanged() {
    let mut story = story();
    story.read("acme", None);
    story.history.administrators.insert("root".to_owned());
    story.history.faults.push(super::record::Fault {
        kind: "kill leader".to_owned(),
        target: "node-1".to_owned(),
        at_ns: 7,
    });
    story.history.operations[0].outcome = Outcome::Unknown { why: "reset".to_owned() };
    let (history, last) = (story.history, story.registry.last());
    let path = std::env::temp_dir().join(format!("history-{}.jsonl", std::process::id()));
    write_journal(&path, &history, &last).expect("the temporary directory is writable");
    let again = read_journal(&path).expect("what was just written");
    std::fs::remove_file(&path).expect("what was just written");
    assert_eq!(again, (history, last));
}

#[test]
fn the_gap_after_a_kill_is_the_longest_one_around_it() {
    let mut history = story().history;
    let times = [1, 2, 9, 10, 30];
    for (operation, at) in history.operations.iter_mut().zip(times) {
        operation.call = Call::Publish {
            krate: "acme".to_owned(),
            version: "1.0.0".to_owned(),
            checksum: String::new(),
        };
        operation.outcome = Outcome::Ok(Reply::Done);
        operation.returned_ns = Some(at);
    }
    history.operations.truncate(times.len());
    for at_ns in [3, 11] {
        history.faults.push(super::record::Fault {
            kind: "kill leader".to_owned(),
            target: "node-1".to_owned(),
            at_ns,
        });
    }
    assert_eq!(history.publish_gaps_after("kill leader", 5), [7, 20]);
    assert!(history.publish_gaps_after("stop", 5).is_empty());
}
