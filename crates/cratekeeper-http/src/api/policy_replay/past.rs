//! The answer to `since`: what new rules would have done in the past, and what that result lacks.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use cratekeeper_api::policy_file::parse_age;
use cratekeeper_api::{LeftOut, Past, PastAttack, PastProject, PastRule};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AttackOutcome, Day, Policy, Rejection, Replay, ReplayedAttack, ReplayedVersion, Timestamp,
    shown,
};
use cratekeeper_downloads::{FirstDays, RECORDED_DAYS};
use cratekeeper_services::app::App;
use tokio::runtime::Handle;

use super::first_downloads::FirstDownloads;
use crate::error::ApiError;

/// Maximum numbers for each rule: of stopped attacks and of others, of projects, and of the first users of an attack.
const ATTACKS_MAX: usize = 100;
const PROJECTS_MAX: usize = 10;
const FIRST_USERS_MAX: usize = 5;

/// Parses a day, a time or an age.
pub(super) fn parse_since(text: &str, now_ms: u64) -> Result<u64, Rejection> {
    let invalid = |expected: &str| {
        let sentence = format!("invalid `since` `{}`: expected {expected}", shown(text));
        Rejection::invalid(sentence)
    };
    let since_ms = text
        .parse()
        .or_else(|_| text.parse().map(Day::start))
        .map(Timestamp::ms)
        .or_else(|_| parse_age(text).map(|age_ms| now_ms.saturating_sub(age_ms)))
        .map_err(|_| invalid("a day such as `2026-06-01`, or an age such as `30d`"))?;
    if now_ms < since_ms {
        return Err(invalid("a time in the past. Days begin at midnight UTC"));
    }
    Ok(since_ms)
}

/// Blocks for up to a minute.
pub(super) fn replay(
    app: &App,
    [current, new]: [&Arc<Policy>; 2],
    period: Range<u64>,
) -> Result<Past, ApiError> {
    let mut replay = Replay::new(current, new)?;
    let downloads = FirstDownloads::find(app, period.clone())?;
    let age_ms_max = current.age_ms_max().max(new.age_ms_max());
    downloads.add_crates(&mut replay, age_ms_max.unwrap_or_default())?;
    let unread = downloads.add_packages(&mut replay, new)?;
    replay.attacks.sort_by_key(|it| it.version.used_ms);
    let since_ms = downloads.began_ms().unwrap_or_default().max(period.start);
    let mut warnings = Vec::from_iter(late_beginning(downloads.began_ms(), period.start));
    warnings.extend(missing_advisories(app, current, &downloads));
    if unread > 0 {
        let text = "some documents could not be read, or not in time, so attacks can be missing. Try again: the node continues with those that it has not read";
        warnings.push(text.to_owned());
    }
    let days = first_days(app, &replay, since_ms..period.end, &mut warnings);
    let rules = (0..replay.rules.len()).map(|rule| rule_to_api(&replay, rule, &days));
    Ok(Past {
        since: Timestamp(since_ms),
        updates: replay.updates.len(),
        attacks: replay.attacks.len(),
        rules: rules.collect(),
        left_out: LeftOut {
            before_mirror: replay.before_mirror,
            imported: replay.imported,
            without_time: replay.without_time,
            unread,
        },
        warnings,
    })
}

fn late_beginning(began_ms: Option<u64>, asked_ms: u64) -> Option<String> {
    let Some(began_ms) = began_ms else {
        return Some("no one has downloaded a mirrored version yet".to_owned());
    };
    (asked_ms < began_ms).then(|| {
        let day = Timestamp(began_ms).day();
        format!("the first download from a mirror was on {day}, so the result begins with that day")
    })
}

fn missing_advisories(
    app: &App,
    policy: &Policy,
    downloads: &FirstDownloads<'_>,
) -> Option<String> {
    let packages = downloads.packages.iter().map(|(id, _)| id.package().format());
    let unknown = packages.filter(|format| app.mirrors.osv.lacks_list(*format));
    let mut formats: BTreeSet<&str> = unknown.map(|format| format.as_str()).collect();
    if downloads.has_crates() && policy.advisories.is_empty() {
        formats.insert("crates");
    }
    (!formats.is_empty()).then(|| {
        let names = Vec::from_iter(formats).join(" and ");
        format!("the registry has no advisories for {names}, so only removed versions count as attacks there")
    })
}

/// Finds the projects of the versions whose first download is recent enough for the records.
fn first_days(
    app: &App,
    replay: &Replay<'_>,
    period: Range<u64>,
    warnings: &mut Vec<String>,
) -> FirstDays {
    let today = period.end / DAY_MS;
    let days = u32::try_from(today.saturating_sub(period.start / DAY_MS)).unwrap_or(u32::MAX);
    let is_recorded =
        |it: &&ReplayedVersion| today <= it.used_ms / DAY_MS + u64::from(RECORDED_DAYS);
    let updates = replay.updates.iter().map(|it| &it.version);
    let all = updates.chain(replay.attacks.iter().map(|it| &it.version));
    let mut versions = all.filter(is_recorded).map(|it| (&*it.package, &*it.version)).peekable();
    if replay.rules.is_empty() || versions.peek().is_none() {
        return FirstDays::default();
    }
    let searching = app.downloaded_by.first_days(versions, days.min(RECORDED_DAYS));
    let (found, coverage) = Handle::current().block_on(searching);
    if RECORDED_DAYS < days {
        warnings.push(format!("the numbers of projects cover only the last {RECORDED_DAYS} days"));
    }
    if let Some(day) = coverage.missing_day() {
        warnings.push(format!("the downloads of {day} are not completely known, so the numbers of projects can be wrong"));
    }
    if found.is_cut {
        warnings.push(
            "there are too many downloads for the numbers of projects. Choose a shorter period"
                .to_owned(),
        );
    }
    found
}

fn rule_to_api(replay: &Replay<'_>, rule: usize, days: &FirstDays) -> PastRule {
    let is_stopped = |it: &&ReplayedAttack| it.outcomes[rule] == AttackOutcome::Stopped;
    let (stopped, others): (Vec<_>, Vec<_>) = replay.attacks.iter().partition(is_stopped);
    let listed = [&stopped, &others].map(|attacks| attacks.iter().take(ATTACKS_MAX));
    let attacks = listed.into_iter().flatten();
    let costs = replay.costs_by_project(rule, |version| downloads(days, version));
    let projects = costs.into_iter().take(PROJECTS_MAX).map(|it| PastProject {
        name: it.project.to_owned(),
        updates: it.updates,
        affected: it.affected,
    });
    let cost = replay.cost(rule);
    PastRule {
        name: replay.rules[rule].name.clone(),
        watch: replay.rules[rule].watch,
        stopped: stopped.len(),
        attacks: attacks.map(|it| attack_to_api(it, rule, days)).collect(),
        delayed: cost.delayed,
        median_delay_seconds: cost.median_delay_ms.map(|delay_ms| delay_ms / 1000),
        refused: cost.refused,
        projects: projects.collect(),
    }
}

/// Returns the projects that have a version, each with the beginning of the day of its first download.
fn downloads<'a>(
    days: &'a FirstDays,
    version: &ReplayedVersion,
) -> impl Iterator<Item = (&'a str, u64)> + use<'a> {
    let found = days.of(&version.package, &version.version);
    found.map(|(project, day)| (project, Day::from(day).start().ms()))
}

fn attack_to_api(attack: &ReplayedAttack, rule: usize, days: &FirstDays) -> PastAttack {
    let version = &attack.version;
    let (upstream, name) = version.package.split_once('/').unwrap_or_default();
    let first = downloads(days, version).filter(|(_, day_ms)| *day_ms <= version.used_ms);
    let projects: BTreeSet<&str> = first.map(|(project, _)| project).collect();
    let (outcome, allowed_ms) = match attack.outcomes[rule] {
        AttackOutcome::Stopped => ("stopped", None),
        AttackOutcome::Delayed { until_ms } => ("delayed", Some(until_ms)),
        AttackOutcome::Missed => ("missed", None),
        AttackOutcome::AlreadyRefused => ("already_refused", None),
    };
    PastAttack {
        upstream: upstream.to_owned(),
        name: name.to_owned(),
        version: version.version.clone(),
        outcome: outcome.to_owned(),
        published_at: attack.published_ms.map(Timestamp),
        first_used_at: Timestamp(version.used_ms),
        first_used_by: projects.into_iter().take(FIRST_USERS_MAX).map(str::to_owned).collect(),
        known_at: Timestamp(attack.known_ms),
        allowed_at: allowed_ms.map(Timestamp),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_past_begins_with_a_day_a_time_or_an_age() {
        let now_ms = "2026-12-02T06:00:00Z".parse::<Timestamp>().unwrap().ms();
        let since = |text| parse_since(text, now_ms).map(|ms| Timestamp(ms).to_string());
        assert_eq!(since("2026-12-02").unwrap(), "2026-12-02T00:00:00Z");
        assert_eq!(since("2026-12-01T13:00:00+01:00").unwrap(), "2026-12-01T12:00:00Z");
        assert_eq!(since("30d").unwrap(), "2026-11-02T06:00:00Z");
        assert_eq!(since("9999w").unwrap(), "1970-01-01T00:00:00Z");
        for invalid in ["", "30", "-1d", "0d", "2026-02-30", "2026-12-03", "June"] {
            assert!(since(invalid).is_err(), "{invalid}");
        }
    }
}
