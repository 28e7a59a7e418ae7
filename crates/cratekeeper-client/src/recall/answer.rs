//! The answer to a recall as text. What must be done first is at the top, and what is not known is at the end, where a long table cannot hide it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cratekeeper_api::{Recall, RecalledRelease, VersionUser};
use cratekeeper_base::now_ms;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Day, Timestamp};

use super::RecallArguments;
use super::words::{harmless, minute, release_name, say, short_version, user_name};
use crate::print::table;

/// Without `--all`, longer lists are shortened.
const VERSIONS_MAX: usize = 10;
const RELEASES_MAX: usize = 40;
const PULLS_MAX: usize = 20;

/// Lists of names continue on the next line after this many characters.
const NAMES_WIDTH: usize = 100;

pub(super) fn print(recall: &Recall, arguments: &RecallArguments) {
    let all = arguments.all;
    print_versions(recall, all);
    print_users(recall);
    print_releases("RELEASE", &recall.releases, all);
    print_pulls(&recall.releases, all);
    if recall.releases.iter().any(|it| it.library) {
        say(
            "A library was only built with it: its users choose their own versions. That matters for malware, not for vulnerabilities.",
        );
    }
    let lists_unknown = arguments.unknown || arguments.include_unknown;
    if lists_unknown {
        print_releases("NOT KNOWN", &recall.unknown, all);
    }
    say("");
    // A short table is its own summary.
    if recall.releases.is_empty() || recall.releases.len() > RELEASES_MAX {
        say(&recall.summary);
    }
    print_unknown(recall, lists_unknown);
}

fn print_versions(recall: &Recall, all: bool) {
    let shown = if all { usize::MAX } else { VERSIONS_MAX };
    for version in recall.versions.iter().take(shown) {
        say(&version.text);
    }
    let rest = recall.versions.get(shown..).unwrap_or_default();
    if !rest.is_empty() {
        let used = rest.iter().filter(|it| it.used).count();
        let more = counted(rest.len(), "more version");
        say(format!("{more}, {used} of them with a known download. `--all` lists them."));
    }
}

fn print_users(recall: &Recall) {
    if recall.users.is_empty() {
        return;
    }
    let since = recall.first_download.map(minute);
    let since = since.map(|it| format!(" since {it}")).unwrap_or_default();
    let is_malware = recall.versions.iter().any(|it| it.malware && it.used);
    let replace = if is_malware { "Replace" } else { "If it is malware, replace" };
    say("");
    say(format!("{replace} the secrets of those who have downloaded it{since}:"));

    let names = |kind: &str| {
        let users = recall.users.iter().filter(|it| it.kind == kind);
        let name = |user: &VersionUser| {
            let evidence = if user.downloaded { "" } else { " (audit)" };
            format!("{}{evidence}", user_name(user))
        };
        users.map(name).collect::<Vec<_>>()
    };
    print_names("projects", &names("project"));
    print_names("people", &names("person"));
    if recall.users.iter().any(|it| it.name.is_none()) {
        print_names("others", &["clients without a name".to_owned()]);
    }
    if recall.users.iter().any(|it| !it.downloaded) {
        say("  (audit): npm has reported it as installed, probably from a cache");
    }
}

fn print_names(label: &str, names: &[String]) {
    let mut lines: Vec<String> = Vec::new();
    for name in names {
        match lines.last_mut() {
            Some(line) if line.len() + name.len() < NAMES_WIDTH => {
                line.push_str(", ");
                line.push_str(name);
            }
            _ => lines.push(name.clone()),
        }
    }
    for (number, line) in lines.iter().enumerate() {
        let start = if number == 0 { label } else { "" };
        let end = if number + 1 < lines.len() { "," } else { "" };
        say(format!("  {start:<8}  {line}{end}"));
    }
}

/// A long table has one row for each package.
fn print_releases(heading: &str, releases: &[RecalledRelease], all: bool) {
    if releases.is_empty() {
        return;
    }
    let is_long = !all && releases.len() > RELEASES_MAX;
    let groups = releases.chunk_by(|one, next| is_long && one.id == next.id);
    let rows: Vec<[String; 2]> = groups.filter_map(row).collect();
    let is_shortened = rows.len() < releases.len();
    say("");
    table([heading, "WHY"], rows);
    if is_shortened {
        say("Each row has the reason for its newest release. `--all` lists every release.");
    }
}

fn row(releases: &[RecalledRelease]) -> Option<[String; 2]> {
    let (oldest, newest) = (releases.first()?, releases.last()?);
    let name = release_name(oldest);
    let cell = match (releases.len(), state(oldest)) {
        (1, None) => name,
        (1, Some(state)) => format!("{name} ({state})"),
        (count, _) => {
            let withdrawn = match releases.iter().filter_map(state).count() {
                0 => String::new(),
                withdrawn => format!(", {withdrawn} withdrawn"),
            };
            let last = short_version(newest);
            format!("{name} to {last} ({count} releases{withdrawn})")
        }
    };
    Some([harmless(&cell), harmless(&newest.why)])
}

pub(super) fn state(release: &RecalledRelease) -> Option<&'static str> {
    let states = [
        (release.removed && !release.restorable, "removed"),
        (release.blocked, "blocked"),
        (release.yanked, "yanked"),
        (release.restorable, "restorable"),
    ];
    states.into_iter().find(|it| it.0).map(|it| it.1)
}

fn print_pulls(releases: &[RecalledRelease], all: bool) {
    let pulls = pulls(releases, Day(0));
    let shown = if all { usize::MAX } else { PULLS_MAX };
    pulls.iter().take(shown).for_each(say);
    if pulls.len() > shown {
        let more = counted(pulls.len() - shown, "more client");
        say(format!("Earlier pulls come from {more}. `--all` lists them."));
    }
}

/// Returns one sentence for each client that has pulled one of the images on the day `since` or later, the most recent first.
pub(super) fn pulls<'a>(
    releases: impl IntoIterator<Item = &'a RecalledRelease>,
    since: Day,
) -> Vec<String> {
    let mut clients: BTreeMap<&str, Vec<(Day, &RecalledRelease)>> = BTreeMap::new();
    for release in releases {
        let users = release.pulled_by.iter();
        for user in users.filter(|it| it.last_day >= since) {
            let pulled = clients.entry(user_name(user)).or_default();
            pulled.push((user.last_day, release));
        }
    }
    let today = Timestamp(now_ms()).day();
    let sentences = clients.iter().filter_map(|(client, pulled)| {
        let (day, release) = *pulled.iter().max_by_key(|it| it.0)?;
        let when = if day == today { "today".to_owned() } else { format!("on {day}") };
        let others = match pulled.len() - 1 {
            0 => String::new(),
            more => format!(", and {}", counted(more, "more image")),
        };
        let name = release_name(release);
        Some((day, format!("{client} has pulled {name} {when}{others}")))
    });
    let mut by_day: Vec<(Day, String)> = sentences.collect();
    by_day.sort_by_key(|it| Reverse(it.0));
    by_day.into_iter().map(|it| it.1).collect()
}

fn print_unknown(recall: &Recall, is_listed: bool) {
    let more = usize::try_from(recall.more_unknown).unwrap_or(usize::MAX);
    let count = recall.unknown.len().saturating_add(more);
    if count > 0 {
        let advice = if is_listed { "" } else { " `--unknown` lists them." };
        let releases = counted(count, "release");
        say(format!("Not known: {releases} may also contain it.{advice}"));
    }
    say(match &recall.recorded_since {
        Some(day) => format!(
            "Not known: downloads before {day}, and copies from shared caches or other registries."
        ),
        None => "Not known: who has downloaded it, because nothing is recorded yet.".to_owned(),
    });
    for warning in &recall.warnings {
        say(format!("Warning: {}", warning.text));
    }
}
