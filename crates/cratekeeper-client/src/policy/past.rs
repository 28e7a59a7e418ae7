//! Prints what new rules would have done in the past.

use cratekeeper_api::{LeftOut, Past, PastAttack, PastRule};
use cratekeeper_domain::Timestamp;
use cratekeeper_domain::words::{counted, grouped};

use crate::print::{line, note};

/// Maximum number of stopped attacks, of other attacks, and of projects for each rule. `--output json` has more.
const ATTACKS_MAX: usize = 10;
const PROJECTS_MAX: usize = 3;

pub(super) fn print(past: &Past) {
    for text in lines(past) {
        line(text);
    }
    for warning in &past.warnings {
        note(format!("warning: {warning}"));
    }
}

fn lines(past: &Past) -> Vec<String> {
    if past.rules.is_empty() {
        let text = "no new or changed rule hides or denies versions, so there is nothing to try on the past";
        return vec![text.to_owned()];
    }
    let day = past.since.day();
    let mut lines = vec![String::new(), format!("Since {day}:")];
    for rule in &past.rules {
        lines.push(summary(rule, past));
        let (stopped, others): (Vec<_>, Vec<_>) =
            rule.attacks.iter().partition(|it| it.outcome == "stopped");
        lines.extend(attack_lines(&stopped, rule.stopped, "stopped"));
        lines.extend(attack_lines(
            &others,
            past.attacks.saturating_sub(rule.stopped),
            "not stopped",
        ));
        let verb = if rule.refused == 0 { "delayed" } else { "affected" };
        lines.extend(rule.projects.iter().take(PROJECTS_MAX).map(|project| {
            let (share, updates) =
                (share(project.affected, project.updates), counted(project.updates, "update"));
            format!("  {verb} most: {}, {share} of its {updates}", project.name)
        }));
    }
    lines.extend(left_out(&past.left_out));
    if past.attacks > 0 {
        lines.push("An attack counts as stopped only if the rule lasts until the version is known to be malware or removed.".to_owned());
    }
    lines
}

fn summary(rule: &PastRule, past: &Past) -> String {
    let updates = counted(past.updates, "update");
    let delayed = rule.median_delay_seconds.map(|seconds| {
        let (share, median) = (share(rule.delayed, past.updates), duration(seconds));
        format!("delayed {share} of {updates} by {median} in the median")
    });
    let refused = share(rule.refused, past.updates);
    let cost = match delayed {
        None if rule.refused == 0 => format!("delayed 0 of {updates}"),
        None => format!("refused {refused} of {updates} permanently"),
        Some(delayed) if rule.refused == 0 => delayed,
        Some(delayed) => format!("{delayed}, and refused {refused} permanently"),
    };
    let watch = if rule.watch { " (without `watch`)" } else { "" };
    let (name, stopped, attacks) = (&rule.name, grouped(rule.stopped), grouped(past.attacks));
    format!("{name}{watch}: would have stopped {stopped} of {attacks} attacks, and {cost}")
}

fn attack_lines(attacks: &[&PastAttack], total: usize, label: &str) -> Vec<String> {
    let first = attacks.iter().take(ATTACKS_MAX);
    let mut lines = Vec::from_iter(first.map(|it| format!("  {label}: {}", attack(it))));
    if lines.len() < total {
        lines.push(format!("  {label}: {} more", grouped(total - lines.len())));
    }
    lines
}

fn attack(attack: &PastAttack) -> String {
    let PastAttack { upstream, name, version, .. } = attack;
    let by = match attack.first_used_by.as_slice() {
        [] => String::new(),
        [project] => format!(" by {project}"),
        projects => format!(" by one of {}", projects.join(", ")),
    };
    let age = match attack.published_at.and_then(|at| between(at, attack.first_used_at)) {
        Some(age) => format!("{age} after its publication"),
        None => "at an unknown age".to_owned(),
    };
    let early = attack.allowed_at.and_then(|at| between(at, attack.known_at));
    let reason = match (attack.outcome.as_str(), early) {
        ("missed", _) => ". The rule allows it".to_owned(),
        ("already_refused", _) => ". The current rules refuse it, too".to_owned(),
        ("delayed", Some(early)) => format!(". The delay ends {early} too early"),
        ("delayed", None) => ". No rule refuses it after the delay".to_owned(),
        _ => String::new(),
    };
    format!("{upstream}/{name} {version}, first used{by} {age}{reason}")
}

fn left_out(left_out: &LeftOut) -> Option<String> {
    let reasons = [
        (left_out.before_mirror, "from before the mirror began"),
        (left_out.imported, "from imports"),
        (left_out.without_time, "without a time of publication"),
        (left_out.unread, "whose documents were not read"),
    ];
    let some = reasons.iter().filter(|(count, _)| *count > 0);
    let parts =
        Vec::from_iter(some.map(|(count, why)| format!("{} {why}", counted(*count, "version"))));
    (!parts.is_empty()).then(|| format!("Left out: {}.", parts.join(", ")))
}

/// Returns `None` if the first time is the later one.
fn between(earlier: Timestamp, later: Timestamp) -> Option<String> {
    Some(duration(later.ms().checked_sub(earlier.ms())? / 1000))
}

fn duration(seconds: u64) -> String {
    let tenths = |unit: u64, name: &str| match (seconds * 10 + unit / 2) / unit {
        10 => format!("1 {name}"),
        count if count.is_multiple_of(10) => format!("{} {name}s", count / 10),
        count => format!("{}.{} {name}s", count / 10, count % 10),
    };
    match seconds {
        0..60 => "less than a minute".to_owned(),
        60..120 => "1 minute".to_owned(),
        120..3600 => format!("{} minutes", seconds / 60),
        3600..86_400 => tenths(3600, "hour"),
        86_400.. => tenths(86_400, "day"),
    }
}

/// Never rounds to none or to all.
fn share(part: usize, all: usize) -> String {
    match (part * 100 + all / 2).checked_div(all).unwrap_or(0) {
        0 if part > 0 => "less than 1 %".to_owned(),
        100 if part < all => "99 %".to_owned(),
        percent => format!("{percent} %"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_rule_has_its_attacks_and_its_costs() {
        let attack = |outcome: &str, allowed_at: Option<&str>| json!({"upstream": "npm", "name": "debug", "version": "4.4.2", "outcome": outcome, "published_at": "2026-09-08T13:14:00Z", "first_used_at": "2026-09-08T13:40:00Z", "first_used_by": ["gitlab:shop/api"], "known_at": "2026-09-08T15:14:00Z", "allowed_at": allowed_at});
        let past = json!({
            "since": "2026-06-01T00:00:00Z", "updates": 5947, "attacks": 1, "warnings": [],
            "left_out": {"before_mirror": 1500, "imported": 0, "without_time": 1, "unread": 0},
            "rules": [
                {"name": "a week old", "watch": false, "stopped": 1, "attacks": [attack("stopped", None)], "delayed": 2855, "median_delay_seconds": 337_000, "refused": 0,
                 "projects": [{"name": "gitlab:shop/web", "updates": 1000, "affected": 840}]},
                {"name": "an hour old", "watch": true, "stopped": 0, "attacks": [attack("delayed", Some("2026-09-08T14:14:00Z"))], "delayed": 3, "median_delay_seconds": 600, "refused": 0, "projects": []},
                {"name": "no scripts", "watch": false, "stopped": 0, "attacks": [attack("missed", None)], "delayed": 0, "refused": 5946, "projects": []},
            ],
        });
        let text = lines(&serde_json::from_value(past).unwrap()).join("\n");
        insta::assert_snapshot!(text.trim(), @r"
        Since 2026-06-01:
        a week old: would have stopped 1 of 1 attacks, and delayed 48 % of 5,947 updates by 3.9 days in the median
          stopped: npm/debug 4.4.2, first used by gitlab:shop/api 26 minutes after its publication
          delayed most: gitlab:shop/web, 84 % of its 1,000 updates
        an hour old (without `watch`): would have stopped 0 of 1 attacks, and delayed less than 1 % of 5,947 updates by 10 minutes in the median
          not stopped: npm/debug 4.4.2, first used by gitlab:shop/api 26 minutes after its publication. The delay ends 1 hour too early
        no scripts: would have stopped 0 of 1 attacks, and refused 99 % of 5,947 updates permanently
          not stopped: npm/debug 4.4.2, first used by gitlab:shop/api 26 minutes after its publication. The rule allows it
        Left out: 1,500 versions from before the mirror began, 1 version without a time of publication.
        An attack counts as stopped only if the rule lasts until the version is known to be malware or removed.
        ");
    }
}
