//! The answer to who uses the space, for the API and the pages. Every sum contains only what the asker may read.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_api::{self as api, NO_TEAM, StoreTotal, UsageDay, UsageLine};
use cratekeeper_base::run_in_place;
use cratekeeper_cluster::{ByteHistory, MirrorUsage, PackageUsage, ReadError};
use cratekeeper_domain::{Day, Format, Pattern, TeamName, Visibility, day_of};
use cratekeeper_downloads::LastUses;
use futures::FutureExt;
use futures::future::BoxFuture;

use super::counting_team;
use super::mirrored_crates::{CrateMirrors, crate_mirrors};
use crate::app::App;
use crate::storage::retention::{self, Forecast, UNUSED_DAYS};

const GROWTH_DAYS: u32 = 30;

const CATCHING_UP: &str = "Usage is not known yet: this node still reads its history after an upgrade. Try again in a few minutes.";
const NO_FORECAST: &str = "What the rules would free, and what is unused, is still being computed. Try again in a minute.";

pub struct UsageQuestion {
    pub visibility: Visibility,
    pub is_administrator: bool,
    /// A name, or [`NO_TEAM`].
    pub team: Option<String>,
    pub format: Option<Format>,
    pub packages: Option<Pattern>,
    /// Maximum number of packages to list.
    pub limit: usize,
}

impl UsageQuestion {
    fn selects(&self, package: &PackageUsage) -> bool {
        let id = &package.id;
        self.format.is_none_or(|format| format == id.format())
            && self.packages.as_ref().is_none_or(|it| it.matches(id))
            && !self.visibility.hides(id, &package.owners)
    }

    fn selects_team(&self, name: &str) -> bool {
        self.team.as_ref().is_none_or(|team| team == name)
    }

    /// The sum of a mirror includes packages that a credential with patterns cannot read.
    fn selects_mirrors_of(&self, format: Format) -> bool {
        self.team.is_none()
            && self.packages.is_none()
            && self.format.is_none_or(|it| it == format)
            && self.visibility.patterns().is_empty()
    }

    fn selects_whole_teams(&self) -> bool {
        self.format.is_none() && self.packages.is_none()
    }
}

/// Waits at most half a second for what is computed in the background.
pub fn report(
    app: &Arc<App>,
    question: UsageQuestion,
) -> BoxFuture<'_, Result<api::Usage, ReadError>> {
    async move {
        if !app.cluster.read().knows_usage()? {
            return Ok(api::Usage { notes: vec![CATCHING_UP.to_owned()], ..api::Usage::default() });
        }

        let measuring = async {
            if question.selects_mirrors_of(Format::Crate) {
                crate_mirrors(app).await
            } else {
                Ok(CrateMirrors::default())
            }
        };
        let (forecast, measured) = tokio::join!(retention::forecast(app), measuring);
        run_in_place(|| answer(app, &question, forecast.as_deref(), measured?))
    }
    .boxed()
}

fn answer(
    app: &App,
    question: &UsageQuestion,
    forecast: Option<&Forecast>,
    crates: CrateMirrors,
) -> Result<api::Usage, ReadError> {
    let mut sums = Sums::new(day_of(app.cluster.time_ms()), forecast);
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    for package in candidates(app, question)? {
        let team = counting_team(&package, &access, &policy).map(TeamName::as_str);
        if question.selects_team(team.unwrap_or(NO_TEAM)) && question.selects(&package) {
            sums.add_package(&package, team);
        }
    }
    for (name, team) in &access.teams {
        let is_selected = question.selects_whole_teams() && question.selects_team(name.as_str());
        if is_selected && team.quota_bytes.is_some() {
            line_in(&mut sums.teams, name.as_str(), &sums.empty).quota_bytes = team.quota_bytes;
        }
    }
    for mirror in app.cluster.read().usage_of_mirrors()?.iter().chain(&crates.mirrors) {
        if question.selects_mirrors_of(mirror.format) {
            sums.add_mirror(mirror);
        }
    }

    let is_everything = question.selects_whole_teams() && question.team.is_none();
    let store = (question.is_administrator && is_everything)
        .then(|| store_total(app, &crates, sums.today))
        .transpose()?;

    let mut notes = Vec::from_iter(forecast.is_none().then(|| NO_FORECAST.to_owned()));
    if crates.unmeasured > 0 {
        notes.push(format!(
            "The sums lack mirrored crates that are still being measured: {}. Try again in a minute.",
            crates.unmeasured
        ));
    }
    if !sums.packages.is_empty() {
        notes.extend(about_unused(app, sums.today));
    }

    let usage = sums.into_usage(question.limit);
    if usage.teams.iter().any(|team| team.quota_bytes.is_some()) {
        notes.push(api::WAYS_TO_FREE_SPACE.to_owned());
    }
    Ok(api::Usage { store, notes, ..usage })
}

/// Explains why nothing is unused, if downloads are not known for long enough.
fn about_unused(app: &App, today: u32) -> Option<String> {
    let LastUses { known_since, gap, .. } = app.downloads.recording(&app.cluster);
    let first_day = known_since.saturating_add(UNUSED_DAYS + 1);
    (today < first_day).then(|| {
        let (first, since) = (Day(first_day), Day(known_since));
        format!("Nothing counts as unused before {first}. Everything counts as used on {since}, because {gap}.")
    })
}

/// Anyone can open the page of a package, so the question about one package must not read the rows of all.
fn candidates(app: &App, question: &UsageQuestion) -> Result<Vec<PackageUsage>, ReadError> {
    if let Some(id) = question.packages.as_ref().and_then(Pattern::package)
        && let Some(package) = app.cluster.read().package_usage(&id)?
        && question.selects(&package)
    {
        return Ok(vec![package]);
    }
    app.cluster.read().usage_of_packages()
}

fn store_total(app: &App, crates: &CrateMirrors, today: u32) -> Result<StoreTotal, ReadError> {
    let store = app.cluster.read().store_usage()?;
    let mut sum = line_of(&store.live, today);
    for mirror in &crates.mirrors {
        add(&mut sum, &line_of(&mirror.history, today));
    }
    Ok(StoreTotal {
        bytes: sum.bytes,
        growth_bytes: sum.growth_bytes,
        restorable_bytes: store.retired.now(),
    })
}

type Lines = BTreeMap<String, UsageLine>;

struct Sums<'a> {
    today: u32,
    forecast: Option<&'a Forecast>,
    /// A sum of no packages.
    empty: UsageLine,
    total: UsageLine,
    days: Vec<(u32, u64)>,
    teams: Lines,
    formats: Lines,
    mirrors: Lines,
    packages: Vec<UsageLine>,
}

impl<'a> Sums<'a> {
    fn new(today: u32, forecast: Option<&'a Forecast>) -> Sums<'a> {
        let empty = UsageLine {
            freed_bytes: forecast.map(|_| 0),
            unused_bytes: forecast.map(|_| 0),
            ..UsageLine::default()
        };
        Sums {
            today,
            forecast,
            total: UsageLine { name: "total".to_owned(), ..empty.clone() },
            empty,
            days: ByteHistory::known_days(today).map(|day| (day, 0)).collect(),
            teams: Lines::new(),
            formats: Lines::new(),
            mirrors: Lines::new(),
            packages: Vec::new(),
        }
    }

    fn add_package(&mut self, package: &PackageUsage, team: Option<&str>) {
        let (id, bytes) = (&package.id, package.history.now());
        let planned = self.forecast.map(|it| it.packages.get(id).copied().unwrap_or_default());
        // The forecast can be older than the last removal.
        let line = UsageLine {
            name: id.to_string(),
            freed_bytes: planned.map(|it| it.freed_bytes.min(bytes)),
            unused_bytes: planned.map(|it| it.unused_bytes.min(bytes)),
            team: team.map(str::to_owned),
            ..line_of(&package.history, self.today)
        };

        add(line_in(&mut self.teams, team.unwrap_or(NO_TEAM), &self.empty), &line);
        add(line_in(&mut self.formats, id.format().word(), &self.empty), &line);
        self.add_to_total(&line, &package.history);
        self.packages.push(line);
    }

    fn add_mirror(&mut self, mirror: &MirrorUsage) {
        let (name, line) = (mirror.upstream.as_str(), line_of(&mirror.history, self.today));
        add(line_in(&mut self.mirrors, name, &UsageLine::default()), &line);
        self.add_to_total(&line, &mirror.history);
    }

    fn add_to_total(&mut self, line: &UsageLine, history: &ByteHistory) {
        add(&mut self.total, line);
        for (day, bytes) in &mut self.days {
            // After a clock was ahead, events have later days.
            *bytes += if *day == self.today { line.bytes } else { history.on(*day) };
        }
    }

    fn into_usage(self, limit: usize) -> api::Usage {
        let before_the_first = self.days.iter().take_while(|(_, bytes)| *bytes == 0).count();
        let first = before_the_first.min(self.days.len().saturating_sub(GROWTH_DAYS as usize));
        let days = self.days[first.saturating_sub(1)..].iter();
        let dated = days.map(|(day, bytes)| UsageDay { date: Day(*day), bytes: *bytes });

        let mut packages = largest_first(self.packages);
        let package_count = packages.len() as u64;
        packages.truncate(limit);
        api::Usage {
            known: true,
            total: self.total,
            teams: largest_first(self.teams.into_values().collect()),
            formats: largest_first(self.formats.into_values().collect()),
            mirrors: largest_first(self.mirrors.into_values().collect()),
            packages,
            package_count,
            days: dated.collect(),
            ..api::Usage::default()
        }
    }
}

fn line_of(history: &ByteHistory, today: u32) -> UsageLine {
    let (bytes, before) = (history.now(), history.on(today.saturating_sub(GROWTH_DAYS)));
    UsageLine {
        bytes,
        growth_bytes: bytes.cast_signed() - before.cast_signed(),
        ..UsageLine::default()
    }
}

fn line_in<'a>(lines: &'a mut Lines, name: &str, empty: &UsageLine) -> &'a mut UsageLine {
    lines
        .entry(name.to_owned())
        .or_insert_with(|| UsageLine { name: name.to_owned(), ..empty.clone() })
}

fn add(sum: &mut UsageLine, line: &UsageLine) {
    let plus = |sum: Option<u64>, part: Option<u64>| Some(sum? + part.unwrap_or(0));
    sum.bytes += line.bytes;
    sum.growth_bytes += line.growth_bytes;
    sum.freed_bytes = plus(sum.freed_bytes, line.freed_bytes);
    sum.unused_bytes = plus(sum.unused_bytes, line.unused_bytes);
}

fn largest_first(mut lines: Vec<UsageLine>) -> Vec<UsageLine> {
    lines.sort_by_key(|line| Reverse(line.bytes));
    lines
}
