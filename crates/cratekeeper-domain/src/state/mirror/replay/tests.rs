//! Tests of the calculation, with crates. `tests/it/recall/past.rs` compares all formats with a real mirror.

use super::*;
use crate::limits::DAY_MS;
use crate::test_registry::{crate_condition, krate, rule, version};
use crate::{
    Actor, Advisory, AdvisoryKind, AdvisoryPattern, Condition, Event, Login, PackedLines,
    PolicyEvent, RecordedEvent, RequestId, Requirement, StreamId, UpstreamCrate, UpstreamEvent,
    parse_upstream_file,
};

const HOUR_MS: u64 = DAY_MS / 24;
/// `foo` 1.2.0 is published at this time, and first downloaded an hour later.
const PUBLISHED_MS: u64 = 20_000 * DAY_MS;

/// The events about `foo`, each so many hours after its publication.
#[derive(Default)]
struct Past {
    policy: PolicyHistory,
    history: CrateHistory,
    recorded: Option<UpstreamCrate>,
}

fn at(hours: u64) -> u64 {
    PUBLISHED_MS + hours * HOUR_MS
}

fn recorded(hours: u64, event: Event) -> RecordedEvent {
    RecordedEvent {
        sequence: 1,
        stream: StreamId::Policy,
        position: 1,
        time_ms: at(hours),
        actor: Actor::default(),
        request: RequestId([0; 16]),
        event,
    }
}

fn policy(rules: &[Rule]) -> Policy {
    let mut policy = Policy::default();
    policy.rules = rules.iter().map(|it| (it.name.clone(), it.clone())).collect();
    policy
}

fn wait(hours: u64) -> Rule {
    rule("a wait", Effect::Hide, &[Condition::YoungerThan(hours * HOUR_MS)])
}

fn malware() -> Rule {
    let malicious = AdvisoryPattern::Kind(AdvisoryKind::Malicious);
    rule("malware", Effect::Deny, &[Condition::Advisory(malicious)])
}

impl Past {
    fn new() -> Past {
        Past::default().read(0, false, None)
    }

    fn read(mut self, hours: u64, is_gone: bool, login: Option<&str>) -> Past {
        let cksum = "ab".repeat(32);
        let line = format!(
            r#"{{"name":"foo","vers":"1.2.0","cksum":"{cksum}","pubtime":"2024-10-04T00:00:00Z"}}"#
        );
        let lines = parse_upstream_file(line.as_bytes(), "foo").unwrap();
        let read = UpstreamEvent::IndexRead {
            lines: PackedLines::pack(&lines).unwrap(),
            all: true,
            gone: Vec::from_iter(is_gone.then(|| version("1.2.0"))),
            etag: None,
            seen: Vec::new(),
        };
        UpstreamCrate::fold(&mut self.recorded, &read);
        let mut event = recorded(hours, Event::Upstream(read));
        event.actor.login = login.map(|it| Login::parse(it).unwrap());
        self.history.fold(&event);
        self
    }

    fn advise(mut self, hours: u64, kind: AdvisoryKind, patched: &str) -> Past {
        let changed = vec![Advisory {
            id: "A-1".to_owned(),
            package: krate("foo").canonical(),
            kind,
            patched: vec![Requirement::parse(patched).unwrap()],
            unaffected: Vec::new(),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        }];
        let gone = Vec::new();
        let event = PolicyEvent::AdvisoriesRead { changed, gone };
        self.policy.fold(&recorded(hours, Event::Policy(event)));
        self
    }

    /// Returns what the first of the changed rules would have done.
    fn replay(&self, current: &[Rule], new: &[Rule]) -> String {
        let (current, new) = (policy(current), policy(new));
        let mut replay = Replay::new(&current, &new).unwrap();
        let id = UpstreamCrateId::parse("crates-io/foo").unwrap();
        let known = &self.recorded.as_ref().unwrap().versions[&version("1.2.0")];
        let origin = VersionOrigin { used_ms: at(1), mirror_began_ms: at(0) };
        replay.add_crate(&id, known, origin, (&self.policy, &self.history));
        let cost = replay.cost(0);
        match (replay.attacks.first().map(|it| it.outcomes[0]), cost.median_delay_ms) {
            (Some(AttackOutcome::Delayed { until_ms }), _) => {
                format!("attack after {} h", (until_ms - at(0)) / HOUR_MS)
            }
            (Some(outcome), _) => format!("{outcome:?}"),
            (None, Some(delay_ms)) => format!("delayed by {} h", delay_ms / HOUR_MS),
            (None, None) if cost.refused > 0 => "refused".to_owned(),
            (None, None) if replay.imported > 0 => "imported".to_owned(),
            (None, None) => "free".to_owned(),
        }
    }
}

#[test]
fn an_attack_is_stopped_only_if_the_rule_lasts_until_it_is_known() {
    let past = Past::new().advise(10, AdvisoryKind::Malicious, ">=2");
    let with = |hours| past.replay(&[malware()], &[malware(), wait(hours)]);
    assert_eq!([1, 9, 10].map(with), ["Missed", "attack after 9 h", "Stopped"]);
    assert_eq!(past.replay(&[], &[malware()]), "Missed");
    assert_eq!(past.replay(&[], &[wait(24)]), "attack after 24 h");
    assert_eq!(past.replay(&[wait(2)], &[malware(), wait(24)]), "AlreadyRefused");
    let known = Past::new().advise(0, AdvisoryKind::Malicious, ">=2");
    assert_eq!(known.replay(&[], &[malware()]), "Stopped");
    let corrected = past.advise(12, AdvisoryKind::Malicious, ">=1.1");
    assert_eq!(corrected.replay(&[], &[malware()]), "free");
}

#[test]
fn a_removal_counts_from_its_time_on_unless_the_version_has_returned() {
    let removed = [rule("removed", Effect::Deny, &[Condition::RemovedUpstream])];
    let with = |past: &Past, hours| past.replay(&removed, &[removed[0].clone(), wait(hours)]);
    let gone = Past::new().read(5, true, None).read(30, true, None);
    assert_eq!(gone.replay(&[], &removed), "Missed");
    assert_eq!(with(&gone, 6), "Stopped");
    let returned = gone.read(40, false, None);
    assert_eq!(with(&returned, 6), "delayed by 5 h");
    assert_eq!(with(&returned.read(50, true, None), 6), "attack after 6 h");
}

#[test]
fn a_security_fix_ends_a_delay_when_it_becomes_known() {
    let fixed_at = |hours| {
        let past = Past::new().advise(hours, AdvisoryKind::Vulnerable, ">=1.2.0");
        past.replay(&[], &[wait(24)])
    };
    assert_eq!([0, 4, 30].map(fixed_at), ["free", "delayed by 3 h", "delayed by 23 h"]);
}

#[test]
fn only_what_a_rule_adds_is_its_cost() {
    let past = Past::new();
    let mut deny = rule("a", Effect::Deny, &[crate_condition("foo")]);
    let other = rule("a", Effect::Deny, &[crate_condition("bar")]);
    let allow = rule("b", Effect::Allow, &[crate_condition("foo")]);
    assert_eq!(past.replay(&[], &[deny.clone()]), "refused");
    assert_eq!(past.replay(&[], &[other]), "free");
    assert_eq!(past.replay(&[], &[deny.clone(), allow]), "free");
    assert_eq!(past.replay(&[wait(2)], &[wait(24)]), "free");
    deny.until_ms = Some(at(3));
    assert_eq!(past.replay(&[], &[deny]), "delayed by 2 h");
    let imported = past.read(1, false, Some("root"));
    assert_eq!(imported.replay(&[], &[wait(24)]), "imported");
}

#[test]
fn a_longer_delay_does_not_stop_an_attack_either() {
    let past = Past::new().advise(10, AdvisoryKind::Malicious, ">=2");
    let mut longer = wait(48);
    longer.name = "b wait".to_owned();
    assert_eq!(past.replay(&[], &[wait(24), longer]), "attack after 24 h");
}

#[test]
fn a_denial_after_an_attack_does_not_change_its_outcome() {
    let past = Past::new().advise(10, AdvisoryKind::Malicious, ">=2");
    let name = "crates-io/foo@1.2.0 denied";
    let denial = rule(name, Effect::Deny, &[crate_condition("foo")]);
    let current = [malware(), denial.clone()];
    let new = [malware(), denial, wait(24)];
    assert_eq!(past.replay(&current, &new), "Stopped");
}
