//! One pass over all packages, one at a time. Almost all releases can be due at first, so it keeps only sums, and the names of versions that go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::on_own_thread;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, PackageId, RetentionRules};
use cratekeeper_downloads::{ExistingReleases, UseKey};
use cratekeeper_formats::retention::{RetentionOutcome, Unit};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::basis::{Action, Basis, Deadline, forecast_ends};
use super::build_times;
use super::dependencies::{Departure, Departures, NEVER, Outlines, Protection};
use super::inventory::Inventory;
use crate::app::App;

/// [`PackageForecast::unused_bytes`] is about this time.
pub const UNUSED_DAYS: u32 = 90;
/// After so many failures, a pass reads no more images from the blob storage. Each can take until a timeout.
const UNREADABLE_IMAGES_MAX: usize = 3;

/// What the rules have marked, or will delete until [`forecast_ends`], unless someone uses it. With proposed rules, it covers all later days, too.
pub struct Forecast {
    pub today: u32,
    /// Images and file packages. For those that are missing, all sums are 0.
    pub packages: BTreeMap<PackageId, PackageForecast>,
    /// The same by the name of the rule, without unused bytes. Only for proposed rules.
    pub by_rule: BTreeMap<(String, PackageId), PackageForecast>,
    /// Sentences about dependencies and images that cannot be read. They name hidden packages, too.
    pub problems: Vec<String>,
    pub(super) proposed: Option<Arc<RetentionRules>>,
    /// The versions that others need for longer than the rules keep them.
    pub(super) holds: Departures,
    pub(super) rules_position: u64,
    /// Sequence of the newest event before the pass.
    pub(super) sequence: u64,
    /// Number of releases that it has read.
    pub(super) releases: usize,
    pub(super) began_at: Instant,
    pub(super) cost: Duration,
}

impl Forecast {
    pub(super) fn holds_of(&self, id: &PackageId) -> &[Departure] {
        self.holds.get(id).map_or(&[], Vec::as_slice)
    }
}

/// An image with its parts and signatures counts as one release here, and so does a version with its platforms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PackageForecast {
    /// Number of releases that go.
    pub leaving: u64,
    /// When the first of them is deleted. Never before today.
    pub first_day: Option<u32>,
    /// Size of what only they name.
    pub freed_bytes: u64,
    /// Size of what no one has used for 90 days.
    pub unused_bytes: u64,
}

impl PackageForecast {
    fn add(&mut self, unit: &LeavingUnit) {
        self.leaving += 1;
        self.first_day = Some(self.first_day.unwrap_or(NEVER).min(unit.deadline.day));
        self.freed_bytes += unit.freed_bytes;
    }
}

/// What the daily run has to do.
#[derive(Default)]
pub(super) struct Work {
    pub(super) steps: BTreeMap<Step, Proposal>,
    pub(super) protection: Protection,
    /// Packages with marks that no longer count.
    pub(super) to_unmark: BTreeSet<PackageId>,
    /// Number and size of the releases that a run has marked today, before it failed.
    pub(super) marked_today: (u64, u64),
}

/// The releases of one package that follow those of all earlier steps: dependents come before their dependencies.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) order: u32,
    pub(super) package: PackageId,
}

/// What the pass has found for a step.
#[derive(Default)]
pub(super) struct Proposal {
    pub(super) releases: usize,
    /// Each ends with a zero byte, because a million strings would need several times the memory.
    versions: String,
}

impl Proposal {
    /// Returns nothing for an image.
    pub(super) fn versions(&self) -> impl Iterator<Item = &str> {
        self.versions.split_terminator('\0')
    }
}

/// Those of one package, by action and order.
type Proposals = BTreeMap<(Action, u32), Proposal>;

/// Releases that go together. For a file package, they are the next `releases` of its departures.
struct LeavingUnit {
    releases: u32,
    deadline: Deadline,
    /// Position in the rules.
    rule: u32,
    freed_bytes: u64,
}

struct Pass<'a> {
    basis: &'a Basis,
    forecast: Forecast,
    work: Work,
    /// Last day of deletion that the forecast covers, unless there is a mark.
    last_day: u32,
    /// Those of file packages, until their dependents are known.
    units: Vec<(PackageId, Vec<LeavingUnit>)>,
    departures: Departures,
}

/// Plans all packages. The caller must have the turn.
pub(super) async fn survey(
    app: &Arc<App>,
    proposed: Option<Arc<RetentionRules>>,
) -> anyhow::Result<(Basis, Arc<Forecast>, Work)> {
    let app = Arc::clone(app);
    let passing = async move {
        let (began_at, sequence) = (Instant::now(), *app.cluster.sequence().borrow());
        let uses = app.downloads.last_uses(&app.cluster).await;
        let basis = Basis::new(&app, uses, proposed);
        let ids = app.cluster.read().package_ids()?.ok_or(ReadError::NotReady)?;

        let mut pass = Pass::new(&app, &basis, began_at, sequence);
        let mut existing = ExistingReleases::new(&basis.uses);
        for format in BTreeSet::from_iter(ids.iter().map(PackageId::format)) {
            let mut outlines = Outlines::new();
            for id in ids.iter().filter(|id| id.format() == format) {
                let mut inventory = Inventory::read(&app, id, &basis)?;
                if pass.forecast.problems.len() < UNREADABLE_IMAGES_MAX
                    && let Err(why) =
                        build_times::add(&app, id, &basis, &mut inventory.releases).await
                {
                    let problem = format!("Nothing of {id} is removed at the moment: {why:#}.");
                    pass.forecast.problems.push(problem);
                }

                existing.add(inventory.use_keys.iter().copied());
                existing.add(inventory.hidden.iter().map(|name| UseKey::new(id, name)));
                pass.add(id, &inventory);
                outlines.extend(inventory.outline.map(|it| (id.clone(), it)));
                // A node that stops can end the pass only here.
                yield_now().await;
            }

            pass.work.protection.postpone(&app, format, outlines, &mut pass.departures).await;
            for (id, units) in std::mem::take(&mut pass.units) {
                pass.add_postponed(id, units);
            }
        }

        if app.cluster.is_leader() {
            app.downloads.forget_all_but(existing);
        }
        let Pass { mut forecast, mut work, .. } = pass;
        forecast.problems.append(&mut work.protection.problems);
        forecast.cost = began_at.elapsed();
        Ok((basis, Arc::new(forecast), work))
    };
    on_own_thread(Box::pin(passing)).await
}

impl<'a> Pass<'a> {
    fn new(app: &App, basis: &'a Basis, began_at: Instant, sequence: u64) -> Pass<'a> {
        Pass {
            basis,
            forecast: Forecast {
                today: basis.uses.today,
                packages: BTreeMap::new(),
                by_rule: BTreeMap::new(),
                problems: Vec::new(),
                proposed: basis.proposed.clone(),
                holds: Departures::new(),
                rules_position: basis.storage.rules_position(),
                sequence,
                releases: 0,
                began_at,
                cost: Duration::ZERO,
            },
            work: Work { protection: Protection::new(sequence), ..Work::default() },
            last_day: match basis.proposed {
                Some(_) => NEVER - 1,
                None => forecast_ends(app, basis.uses.today),
            },
            units: Vec::new(),
            departures: Departures::new(),
        }
    }

    fn add(&mut self, id: &PackageId, inventory: &Inventory) {
        let basis = self.basis;
        let mut planned = basis.plan(id, inventory, &[]);
        self.forecast.releases += inventory.releases.len();
        self.add_unused(id, inventory, &planned);

        let last_day = self.last_day.max(basis.delete_on());
        planned.retain(|(_, deadline)| deadline.is_marked || deadline.day <= last_day);
        let freed = inventory.freed_bytes(&Vec::from_iter(planned.iter().map(|(unit, _)| unit)));
        let (mut units, mut departures) = (Vec::with_capacity(planned.len()), Vec::new());
        let (mut marked, mut proposals) = (0, Proposals::new());
        let is_image = id.format() == Format::Image;
        for ((unit, deadline), freed_bytes) in planned.into_iter().zip(freed) {
            let RetentionOutcome::Goes { rule: name, .. } = unit.fate else {
                continue;
            };
            let releases = unit.releases.len();
            if deadline.is_marked {
                marked += releases;
            }
            if deadline.is_marked && deadline.day == basis.delete_on() {
                self.work.marked_today.0 += releases as u64;
                self.work.marked_today.1 += freed_bytes;
            }

            let position = basis.rules().rules.iter().position(|rule| rule.name == name);
            let rule = position.unwrap_or_default() as u32;
            units.push(LeavingUnit { releases: releases as u32, deadline, rule, freed_bytes });
            if !is_image {
                departures
                    .extend(inventory.names(&unit).map(|it| Departure::new(it, deadline.day)));
            } else if let Some(action) = basis.action(deadline) {
                proposals.entry((action, 0)).or_default().releases += releases;
            }
        }

        if marked < inventory.marks.len() {
            self.work.to_unmark.insert(id.clone());
        }
        if is_image {
            // Nothing depends on an image.
            self.count(id, units, proposals);
        } else if !units.is_empty() {
            departures.shrink_to_fit();
            self.departures.insert(id.clone(), departures);
            self.units.push((id.clone(), units));
        }
    }

    fn add_unused(&mut self, id: &PackageId, inventory: &Inventory, planned: &[(Unit, Deadline)]) {
        let uses = &self.basis.uses;
        let idle_days = |unit: &Unit| uses.today.saturating_sub(unit.used_on.max(uses.known_since));
        let units = planned.iter().map(|(unit, _)| unit);
        let unused = Vec::from_iter(units.filter(|unit| UNUSED_DAYS < idle_days(unit)));
        if !unused.is_empty() {
            let sums = self.forecast.packages.entry(id.clone()).or_default();
            sums.unused_bytes = inventory.freed_bytes(&unused).into_iter().sum();
        }
    }

    /// Takes a whole package at once, because searching for it among all others is slow.
    fn count(&mut self, id: &PackageId, mut units: Vec<LeavingUnit>, proposals: Proposals) {
        for ((action, order), proposal) in proposals {
            self.work.steps.insert(Step { action, order, package: id.clone() }, proposal);
        }

        units.retain(|unit| unit.deadline.is_marked || unit.deadline.day <= self.last_day);
        if units.is_empty() {
            return;
        }
        let sums = self.forecast.packages.entry(id.clone()).or_default();
        for unit in &units {
            sums.add(unit);
            if let Some(proposed) = &self.basis.proposed {
                let key = (proposed.rules[unit.rule as usize].name.clone(), id.clone());
                self.forecast.by_rule.entry(key).or_default().add(unit);
            }
        }
    }

    /// Adds up the versions of a file package that still go, now that their dependents are known.
    fn add_postponed(&mut self, id: PackageId, mut units: Vec<LeavingUnit>) {
        let mut departures = self.departures.remove(&id).unwrap_or_default().into_iter();
        let (mut held, mut proposals) = (Vec::new(), Proposals::new());
        for unit in &mut units {
            let mut deadline = unit.deadline;
            for member in departures.by_ref().take(unit.releases as usize) {
                deadline = self.basis.postponed(deadline, member.day);
                if unit.deadline.day < member.day {
                    held.push(member);
                } else if let Some(action) = self.basis.action(unit.deadline) {
                    let proposal = proposals.entry((action, member.order)).or_default();
                    proposal.releases += 1;
                    proposal.versions.extend([&*member.version, "\0"]);
                }
            }
            if unit.deadline.is_marked && !deadline.is_marked {
                self.work.to_unmark.insert(id.clone());
            }
            unit.deadline = deadline;
        }

        self.count(&id, units, proposals);
        if !held.is_empty() {
            self.forecast.holds.insert(id, held);
        }
    }
}
