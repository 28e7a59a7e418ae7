//! For each rule of the witness checker there is a history here that only this rule rejects.

use serde_json::{Value, json};

use super::last::Final;
use super::record::{Call, History, Outcome, Reply};
use super::reference::{Story, actor, time, token_of};
use super::verdict::HistoryReport;
use super::witness::{Promises, witness};

/// A correct history: alice creates `acme` and adds bob as an owner, both write, and there are reads.
fn good() -> Story {
    let mut story = Story::of(&["alice", "bob", "carol"]);
    story.read("acme", None);
    story.publish("alice", "acme", "1.0.0");
    story.publish("bob", "acme", "1.1.0");
    let bob = || Call::AddOwner { krate: "acme".to_owned(), login: "bob".to_owned() };
    story.tell(Some(actor("alice")), bob());
    story.tell(Some(actor("alice")), bob());
    story.publish("bob", "acme", "1.1.0");
    story.publish_content("bob", "acme", "1.2.0", "same");
    story.publish_content("alice", "acme", "1.2.0", "same");
    story.publish("alice", "acme", "1.2.0");
    story.yank("alice", "acme", "1.0.0");
    story.yank("bob", "acme", "1.0.0");
    story.unyank("bob", "acme", "1.0.0");
    story.yank("bob", "acme", "9.9.9");
    let first = story.registry.krate_files("acme")[0].0.clone();
    story.read("acme", Some(first));
    let newest = story.registry.krate_files("acme").pop().expect("a file").0;
    story.read("acme", Some(newest));
    let krate = "acme".to_owned();
    for call in [
        Call::ListOwners { krate: krate.clone() },
        Call::Download { krate: krate.clone(), version: "1.0.0".to_owned() },
        Call::ReadHistory { after: 3 },
    ] {
        story.tell(None, call);
    }
    let login = "alice".to_owned();
    let remove = Call::RemoveOwner { krate, login };
    story.tell(Some(actor("bob")), remove.clone());
    story.tell(Some(actor("bob")), remove);
    story.publish("alice", "acme", "1.3.0");
    story
}

/// The checker's verdict on a history after `change`.
fn check(story: Story, change: impl FnOnce(&mut History, &mut Final)) -> HistoryReport {
    check_with(story, Promises::ALWAYS, change)
}

fn check_with(
    story: Story,
    promises: Promises,
    change: impl FnOnce(&mut History, &mut Final),
) -> HistoryReport {
    let (mut history, mut last) = (story.history, story.registry.last());
    change(&mut history, &mut last);
    witness(&history, &last, promises)
}

#[track_caller]
fn assert_reports(verdict: &HistoryReport, phrase: &str) {
    let found = verdict.violations.iter().any(|one| one.contains(phrase));
    assert!(found, "no violation contains `{phrase}`: {:#?}", verdict.violations);
}

fn refused(status: u16) -> Outcome {
    Outcome::Refused { status, detail: String::new() }
}

fn unknown() -> Outcome {
    Outcome::Unknown { why: "reset".to_owned() }
}

/// The index of the last event of that type.
fn event(last: &Final, kind: &str) -> usize {
    let place = last.events.iter().rposition(|event| event["type"] == kind);
    place.expect("an event of that type")
}

/// Appends a copy of the event at `place`, with the next sequence and position, and with the ID `request` if there is one.
fn again(last: &mut Final, place: usize, request: Option<Value>) {
    let mut event = last.events[place].clone();
    let sequence = last.events.len() as u64 + 1;
    let same = |other: &&Value| other["stream"] == event["stream"];
    let position = last.events.iter().filter(same).count() + 1;
    event["sequence"] = sequence.into();
    event["position"] = position.into();
    event["time"] = time(sequence).into();
    event["request"] = request.unwrap_or(event["request"].clone());
    last.events.push(event);
    // These tests do not check what nodes show at the end.
    last.nodes.clear();
}

fn other_request() -> Option<Value> {
    Some("ff".repeat(16).into())
}

#[test]
fn a_correct_history_is_accepted_and_counted() {
    let verdict = check(good(), |_, _| {});
    assert_eq!(verdict.violations, Vec::<String>::new());
    assert_eq!(verdict.operations(), good().history.operations.len());
    assert_eq!((verdict.unknown, verdict.stale_reads), (0, 0));
}

#[test]
fn histories_can_be_checked_without_request_ids() {
    let verdict = check(good(), |history, _| {
        for operation in &mut history.operations {
            operation.request = None;
        }
    });
    assert_eq!(verdict.violations, Vec::<String>::new());
}

#[test]
fn gaps_and_steps_back_in_a_history_are_detected() {
    let hole = check(good(), |_, last| drop(last.events.remove(8)));
    assert_reports(&hole, "event 10 stands where event 9 belongs");
    let position = check(good(), |_, last| last.events[9]["position"] = 99.into());
    assert_reports(&position, "event 10 has position 99 in crate:acme, where 4 belongs");
    let time_back = check(good(), |_, last| last.events[9]["time"] = time(1).into());
    assert_reports(&time_back, "time goes back at event 10");
    let unread = check(good(), |_, last| last.events[9]["type"] = "x".into());
    assert_reports(&unread, "an event that cannot be read (unknown variant `x`");
}

#[test]
fn every_acknowledged_change_must_be_stored_exactly_once() {
    let lost = check(good(), |_, last| {
        let publish = event(last, "version_published");
        last.events.truncate(publish);
    });
    assert_reports(&lost, "it was acknowledged, and the history does not have it");
    let half = check(good(), |_, last| {
        let first = |event: &Value| event["type"] == "version_published";
        let first = last.events.iter().position(first).expect("a publish");
        last.events[first]["request"] = other_request().expect("an id");
    });
    assert_reports(&half, "no event says what was asked for");
    let twice = check(good(), |_, last| again(last, event(last, "version_yanked"), None));
    assert_reports(&twice, "it happened 2 times");
    let published_twice = check(good(), |_, last| {
        again(last, event(last, "version_published"), None);
    });
    assert_reports(&published_twice, "version 1.2.0 was published already, as event");
    let other_bytes = check(good(), |_, last| {
        let publish = event(last, "version_published");
        last.events[publish]["content"]["checksum"] = "ab".repeat(32).into();
    });
    assert_reports(&other_bytes, "says something else");
    let other_author = check(good(), |_, last| {
        let unyank = event(last, "version_unyanked");
        let alice = json!({"login": "alice", "token": token_of("alice")});
        last.events[unyank]["actor"] = alice;
    });
    assert_reports(&other_author, "names another author");
}

#[test]
fn a_refusal_must_be_justified_and_have_no_effect() {
    let present = check(good(), |history, _| {
        let publish = &mut history.operations[1];
        publish.outcome = refused(409);
    });
    assert_reports(&present, "it was refused, and event");
    let present = check(good(), |history, _| {
        let publish = &mut history.operations[1];
        publish.outcome = refused(409);
        publish.request = None;
    });
    assert_reports(&present, "was never requested, or only later: Crate(VersionPublished");
    let publish = || Call::Publish {
        krate: "acme".to_owned(),
        version: "7.0.0".to_owned(),
        checksum: "ab".repeat(32),
    };
    let (krate, version) = ("acme".to_owned(), "1.0.0".to_owned());
    let (carol, bob) = ("carol".to_owned(), token_of("bob"));
    for (call, status) in [
        (publish(), 401),
        (publish(), 403),
        (publish(), 409),
        (Call::Yank { krate: krate.clone(), version }, 404),
        (Call::AddOwner { krate, login: carol }, 404),
        (Call::RevokeToken { token: bob }, 404),
    ] {
        let mut story = good();
        story.claim(Some(actor("bob")), call, refused(status));
        let wrong = check(story, |_, _| {});
        assert_reports(&wrong, "at no moment from event");
        assert_eq!(wrong.violations.len(), 1, "{:?}", wrong.violations);
    }
    let mut story = Story::of(&["alice", "bob"]);
    story.publish("alice", "acme", "1.0.0");
    let (krate, login) = ("acme".to_owned(), "bob".to_owned());
    let add = Call::AddOwner { krate: krate.clone(), login: login.clone() };
    story.tell(Some(actor("alice")), add);
    let remove = Call::RemoveOwner { krate, login };
    story.claim(Some(actor("alice")), remove, refused(400));
    assert_reports(&check(story, |_, _| {}), "at no moment from event");
}

#[test]
fn an_acknowledged_no_op_must_have_been_true_at_the_time() {
    let done = || Outcome::Ok(Reply::Done);
    let (krate, version) = ("acme".to_owned(), "1.0.0".to_owned());
    let mut story = good();
    let yank = Call::Yank { krate, version };
    story.claim(Some(actor("bob")), yank, done());
    assert_reports(&check(story, |_, _| {}), "at no moment from event");
    // alice is not an owner any more, but her publish of an existing version is acknowledged.
    let mut story = good();
    let place = story.publish_content("alice", "acme", "1.2.0", "same");
    let not_hers = check(story, |history, _| {
        history.operations[place].outcome = Outcome::Ok(Reply::Done);
    });
    assert_reports(&not_hers, "at no moment from event");
    let mut story = good();
    let (krate, login) = ("acme".to_owned(), "carol".to_owned());
    let remove = Call::RemoveOwner { krate, login };
    let place = story.claim(Some(actor("bob")), remove, done());
    story.history.operations[place].request = Some("ee".repeat(16));
    assert_reports(&check(story, |_, _| {}), "no event has its request");
}

#[test]
fn the_history_must_keep_the_order_of_responses() {
    let reordered = check(good(), |history, _| {
        let times = |place: usize| {
            let operation = &history.operations[place];
            (operation.invoked_ns, operation.returned_ns)
        };
        let (early, late) = (times(9), times(11));
        for (place, times) in [(9, late), (11, early)] {
            let operation = &mut history.operations[place];
            (operation.invoked_ns, operation.returned_ns) = times;
        }
    });
    assert_reports(&reordered, "comes before event");
    // A client reads a version before anyone requests its publication.
    let future = check(good(), |history, _| {
        let late = history.operations[1].returned_ns;
        let read = &mut history.operations[14];
        read.invoked_ns = 1;
        read.returned_ns = Some(2);
        assert!(late > Some(2));
    });
    assert_reports(&future, "comes before event");
}

#[test]
fn an_unknown_outcome_may_cause_at_most_one_event() {
    let unknown_yank = |story: &mut Story, request: bool| {
        let place = story.yank("bob", "acme", "1.2.0");
        let operation = &mut story.history.operations[place];
        operation.outcome = unknown();
        operation.returned_ns = None;
        if !request {
            operation.request = None;
        }
        place
    };
    for request in [true, false] {
        let mut story = good();
        unknown_yank(&mut story, request);
        let once = check(story, |_, _| {});
        assert_eq!(once.violations, Vec::<String>::new());
        assert_eq!(once.unknown, 1);
        let mut story = good();
        let place = unknown_yank(&mut story, request);
        let never = check(story, |history, last| {
            history.operations[place].request = None;
            last.events.pop();
            last.nodes.clear();
        });
        assert_eq!(never.violations, Vec::<String>::new());
    }
    let mut story = good();
    unknown_yank(&mut story, false);
    story.unyank("bob", "acme", "1.2.0");
    let twice = check(story, |_, last| {
        again(last, event(last, "version_yanked"), other_request());
    });
    assert_reports(&twice, "was never requested, or only later: Crate(VersionYanked");
    let mut story = good();
    let place = unknown_yank(&mut story, false);
    story.unyank("bob", "acme", "1.2.0");
    let early = check(story, |history, _| {
        history.operations[place].invoked_ns = u64::MAX;
    });
    assert_reports(&early, "was never requested, or only later: Crate(VersionYanked");
}

#[test]
fn an_event_without_a_request_is_detected() {
    let invented = check(good(), |_, last| {
        again(last, event(last, "version_yanked"), other_request());
        let event = last.events.last_mut().expect("just made");
        event["content"]["version"] = "1.2.0".into();
        event["actor"] = json!({"login": "bob", "token": token_of("bob")});
    });
    assert_reports(&invented, "was never requested, or only later: Crate(VersionYanked");
    assert_eq!(invented.violations.len(), 1, "{:?}", invented.violations);
}

#[test]
fn an_index_file_must_match_the_events_up_to_its_etag() {
    let bodies = |history: &mut History| {
        for operation in &mut history.operations {
            if let Outcome::Ok(Reply::File { body, .. }) = &mut operation.outcome {
                "0".repeat(32).clone_into(body);
            }
        }
    };
    let other = check(good(), |history, _| bodies(history));
    assert_reports(&other, "is not what the events up to it say");
    let etag = |etag: &'static str| {
        move |history: &mut History, _: &mut Final| {
            for operation in &mut history.operations {
                if let Outcome::Ok(Reply::File { etag: shown, .. }) = &mut operation.outcome {
                    etag.clone_into(shown);
                }
            }
        }
    };
    let nothing = check(good(), etag("\"2-ab\""));
    assert_reports(&nothing, "no event at the position of \"2-ab\" changed the file");
    let without = check(good(), etag("\"ab\""));
    assert_reports(&without, "has no position");
    let mut story = good();
    let mut etags = story.registry.krate_files("acme").into_iter();
    let newest = etags.next_back().expect("a file").0;
    let place = story.read("acme", None);
    let two = check(story, |history, _| {
        let Outcome::Ok(Reply::File { etag, .. }) = &mut history.operations[place].outcome else {
            panic!("it read a file");
        };
        *etag = format!("{}-00\"", newest.split('-').next().expect("a position"));
    });
    assert_reports(&two, "are both said of one file");
}

#[test]
fn clients_must_never_get_an_older_file_than_their_etag() {
    let mut story = good();
    let files = story.registry.krate_files("acme");
    let newest = files.last().expect("a file").0.clone();
    let place = story.read("acme", None);
    let older = check(story, |history, _| {
        let operation = &mut history.operations[place];
        let krate = "acme".to_owned();
        let etag = Some(newest);
        operation.call = Call::ReadIndex { krate, etag };
        let (etag, bytes) = files[1].clone();
        let body = super::journal::digest(&bytes);
        operation.outcome = Outcome::Ok(Reply::File { etag, body });
    });
    assert_reports(&older, "and got position");
    let newest = || good().registry.krate_files("acme").pop().expect("a file").0;
    let read = |outcome: Reply| {
        let mut story = good();
        let (krate, etag) = ("acme".to_owned(), Some(newest()));
        story.claim(None, Call::ReadIndex { krate, etag }, Outcome::Ok(outcome));
        check(story, |_, _| {})
    };
    assert_reports(&read(Reply::NoFile), "which was never without a file since");
    let etag = good().registry.krate_files("acme")[0].0.clone();
    assert_reports(&read(Reply::Unchanged { etag }), "304 names");
    assert_reports(&read(Reply::Done), "is no answer to a read of the index");
}

#[test]
fn stale_reads_are_counted_and_fail_only_strict_checks() {
    let stale = || {
        let mut story = good();
        let (etag, bytes) = story.registry.krate_files("acme")[0].clone();
        let body = super::journal::digest(&bytes);
        let (krate, reply) = ("acme".to_owned(), Reply::File { etag, body });
        let call = Call::ReadIndex { krate, etag: None };
        story.claim(None, call, Outcome::Ok(reply));
        story
    };
    let verdict = check(stale(), |_, _| {});
    assert_eq!((verdict.violations.len(), verdict.stale_reads), (0, 1));
    let at_once = Promises { visible_after_ns: Some(0), ..Promises::ALWAYS };
    assert_reports(&check_with(stale(), at_once, |_, _| {}), "is not shown");
    assert!(check_with(good(), at_once, |_, _| {}).is_sound());
}

#[test]
fn downloads_and_lists_must_match_the_history() {
    let (krate, version) = ("acme".to_owned(), "1.0.0".to_owned());
    let claim = |by: Option<super::record::Actor>, call: Call, reply: Reply| {
        let mut story = good();
        story.claim(by, call, Outcome::Ok(reply));
        check(story, |_, _| {})
    };
    let checksum = "ab".repeat(32);
    let download =
        |version: &str| Call::Download { krate: "acme".to_owned(), version: version.to_owned() };
    let tarball = || Reply::Tarball { checksum: checksum.clone() };
    assert_reports(&claim(None, download(&version), tarball()), "bytes with the checksum abab");
    assert_reports(&claim(None, download("8.0.0"), tarball()), "was never published");
    let logins = ["carol".to_owned()].into();
    let owners = claim(None, Call::ListOwners { krate }, Reply::Owners { logins });
    assert_reports(&owners, "it never had the owners");
    let page = Reply::Events { count: 1, last: 3, digest: "00".to_owned() };
    let page = claim(None, Call::ReadHistory { after: 2 }, page);
    assert_reports(&page, "1 events from 3 to 3 are not those of the history");
    let mut stranger = actor("bob");
    "00".repeat(8).clone_into(&mut stranger.token);
    let stranger = claim(Some(stranger), Call::ReadWithToken, Reply::Done);
    assert_reports(&stranger, "was never issued");
}

#[test]
fn every_change_needs_an_authorized_author() {
    let by = |login: Value, token: Value| {
        check(good(), |_, last| {
            let publish = event(last, "owner_removed");
            last.events[publish]["actor"] = json!({"login": login, "token": token});
        })
    };
    let carol = by("carol".into(), token_of("carol").into());
    assert_reports(&carol, "`carol` does not own the package");
    assert_reports(&by("bob".into(), token_of("carol").into()), "`bob` has no token");
    assert_reports(&by("eve".into(), token_of("eve").into()), "there is no account `eve`");
    assert_reports(&by(Value::Null, Value::Null), "it has no author");
    let token = |field: &'static str, value: Value| {
        check(good(), |_, last| {
            let issued = |event: &&mut Value| {
                event["type"] == "token_issued" && event["stream"] == "account:bob"
            };
            let issued = last.events.iter_mut().find(issued).expect("bob's token");
            issued["content"][field] = value;
        })
    };
    assert_reports(&token("scopes", json!(["yank"])), "does not have the scope `publish-update`");
    assert_reports(&token("crates", json!(["other-*"])), "is not for this package");
    assert_reports(&token("expires_at", time(1).into()), "had expired");
    let disabled = check(good(), |_, last| {
        let unyank = event(last, "version_unyanked");
        last.events.truncate(unyank);
        let created = last.events.iter().position(|event| event["stream"] == "account:bob");
        again(last, created.expect("bob's account"), other_request());
        let event = last.events.last_mut().expect("just made");
        event["type"] = "account_disabled".into();
        event["actor"] = json!({"login": null, "token": null});
        let unyank = good().registry.events[unyank].clone();
        last.events.push(unyank);
        let sequence = last.events.len() as u64;
        let event = last.events.last_mut().expect("just made");
        event["sequence"] = sequence.into();
        event["time"] = time(sequence).into();
    });
    assert_reports(&disabled, "the account `bob` is disabled");
    let orphan = check(good(), |_, last| {
        let removed = event(last, "owner_removed");
        again(last, removed, None);
        last.events.last_mut().expect("just made")["content"]["login"] = "bob".into();
    });
    assert_reports(&orphan, "the package is left without an owner");
    let foreign = check(good(), |_, last| {
        let created = last.events.iter().position(|event| event["stream"] == "account:bob");
        let created = created.expect("bob's account");
        let carol = json!({"login": "carol", "token": token_of("carol")});
        again(last, created, other_request());
        let event = last.events.last_mut().expect("just made");
        event["type"] = "account_disabled".into();
        event["actor"] = carol;
    });
    assert_reports(&foreign, "`carol` may not do that to account:bob");
}

#[test]
fn changes_to_missing_versions_are_detected() {
    let changed = |kind: &'static str, version: &'static str| {
        check(good(), |_, last| {
            let place = event(last, "version_unyanked");
            again(last, place, other_request());
            let event = last.events.last_mut().expect("just made");
            event["type"] = kind.into();
            event["content"]["version"] = version.into();
        })
    };
    assert_reports(&changed("version_unyanked", "1.0.0"), "the version is not yanked");
    assert_reports(&changed("version_yanked", "8.0.0"), "version 8.0.0 was never published");
    let resurrected = check(good(), |_, last| {
        let place = event(last, "version_unyanked");
        for kind in ["version_removed", "version_yanked"] {
            again(last, place, other_request());
            let event = last.events.last_mut().expect("just made");
            event["type"] = kind.into();
            event["content"]["reason"] = "a key".into();
        }
    });
    assert_reports(&resurrected, "version 1.0.0 was removed");
}

#[test]
fn use_of_a_revoked_token_is_detected() {
    let revoked = || {
        let mut story = good();
        let token = token_of("bob");
        story.tell(Some(actor("bob")), Call::RevokeToken { token });
        story
    };
    let mut story = revoked();
    story.publish("bob", "acme", "5.0.0");
    story.claim(Some(actor("bob")), Call::ReadWithToken, Outcome::Ok(Reply::Done));
    story.wait_ms(1100);
    story.claim(Some(actor("bob")), Call::ReadWithToken, refused(401));
    assert_eq!(check(story, |_, _| {}).violations, Vec::<String>::new());
    let mut story = revoked();
    story.wait_ms(1100);
    story.claim(Some(actor("bob")), Call::ReadWithToken, Outcome::Ok(Reply::Done));
    assert_reports(&check(story, |_, _| {}), "had been revoked for too long");
    let authored = check(revoked(), |_, last| {
        again(last, event(last, "version_yanked"), other_request());
        let event = last.events.last_mut().expect("just made");
        event["actor"] = json!({"login": "bob", "token": token_of("bob")});
    });
    assert_reports(&authored, "of `bob` was revoked before");
    let lost = check(revoked(), |_, last| drop(last.events.pop()));
    assert_reports(&lost, "at no moment from event");
    let mut story = good();
    let place = story.tell(
        Some(actor("bob")),
        Call::IssueToken { login: "bob".to_owned(), name: "spare".to_owned() },
    );
    let lost = check(story, |history, last| {
        last.events.pop();
        history.operations[place].request = None;
    });
    assert_reports(&lost, "was ever issued");
}

#[test]
fn every_node_must_end_with_the_newest_index_file() {
    let old = check(good(), |_, last| {
        let (etag, bytes) = good().registry.krate_files("acme")[0].clone();
        last.file("node-2", "acme", Some(super::last::LastFile { etag, bytes }));
    });
    assert_reports(&old, "at the end, node-2 of acme: it shows");
    let none = check(good(), |_, last| last.file("node-1", "acme", None));
    assert_reports(&none, "at the end, node-1 of acme: it shows no file");
}
