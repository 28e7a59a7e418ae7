//! What will happen to each release of one package, and why.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{on_own_thread, run_in_place};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Format, PackageId, day_of};
use cratekeeper_formats::retention::{self as planner, Unit};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::Semaphore;

use super::basis::{Basis, Deadline};
use super::build_times;
use super::dependencies::{Departure, NEVER, Release};
use super::forecasts::last_forecast;
use super::inventory::Inventory;
use super::survey::Forecast;
use crate::app::App;

/// Maximum number of packages that are planned for people at the same time. Each needs a thread, and all its releases in memory.
const PLANS_MAX: usize = 2;
/// Pages must work without the blob storage.
const BUILD_TIMES_WITHIN: Duration = Duration::from_secs(1);

static PLANS: Semaphore = Semaphore::const_new(PLANS_MAX);

/// A version with its platforms, or a manifest with its parts and signatures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedRelease {
    /// The version, or the digest.
    pub release: String,
    pub tags: Vec<String>,
    /// Includes layers that other manifests name, too.
    pub bytes: u64,
    /// Last day on which it was published, downloaded or restored.
    pub used_on: u32,
    pub fate: PlannedOutcome,
    /// Whether it has a mark that still counts, as far as this node knows.
    pub is_marked: bool,
    /// Itself, and all that goes with it.
    pub members: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PlannedOutcome {
    /// It is deleted, unless someone uses it before. The day is never in the past.
    Goes { day: u32, rule: String },
    /// The reason continues "stays, because it".
    Stays(String),
    /// A release that stays needs it. The reader may have no right to see that one.
    NeededBy(Arc<Release>),
}

/// Plans a package as it is now, newest release first. The forecast adds what others need, and its proposed rules, if it has some.
///
/// Returns `None` while this node still builds its rows, as after an upgrade. Any release may then have a mark.
pub fn plan<'a>(
    app: &'a Arc<App>,
    id: &'a PackageId,
    forecast: Option<Arc<Forecast>>,
) -> BoxFuture<'a, anyhow::Result<Option<Vec<PlannedRelease>>>> {
    async move {
        if id.format() == Format::Crate {
            return Ok(Some(Vec::new()));
        }
        let (node, package) = (Arc::clone(app), id.clone());
        let planning = async move {
            let uses = node.downloads.last_uses_of(&node.cluster, &package);
            let proposed = forecast.as_ref().and_then(|it| it.proposed.clone());
            let basis = Basis::new(&node, uses, proposed);
            let mut inventory = Inventory::read(&node, &package, &basis)?;
            let reading = build_times::add(&node, &package, &basis, &mut inventory.releases);
            let _ = tokio::time::timeout(BUILD_TIMES_WITHIN, reading).await;

            let holds = forecast.as_ref().map(|it| it.holds_of(&package));
            Ok(releases(&package, &inventory, &basis, holds.unwrap_or_default()))
        };
        if_ready(plan_with_permit(&PLANS, planning.boxed()).await)
    }
    .boxed()
}

/// Plans on a thread of its own. Holds a permit until the work has ended, even if no one waits for that anymore.
pub(super) async fn plan_with_permit<T: Send + 'static>(
    permits: &'static Semaphore,
    planning: BoxFuture<'static, anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let permit = permits.acquire().await;
    on_own_thread(planning.inspect(move |_| drop(permit)).boxed()).await
}

/// Returns the day of deletion and the rule for each release whose mark still counts. Starts no pass. `None` means the same as for [`plan`].
pub async fn scheduled_deletions(
    app: &Arc<App>,
    id: &PackageId,
) -> anyhow::Result<Option<BTreeMap<String, (u32, String)>>> {
    if id.format() == Format::Crate {
        return Ok(Some(BTreeMap::new()));
    }
    let Some(marks) = if_ready(run_in_place(|| Ok(app.cluster.read().release_marks(id)?)))? else {
        return Ok(None);
    };
    if marks.scheduled.is_empty() {
        return Ok(Some(BTreeMap::new()));
    }

    let forecast = last_forecast(app).filter(|it| it.today == day_of(app.cluster.time_ms()));
    let Some(all) = plan(app, id, forecast).await? else { return Ok(None) };
    let mut scheduled = BTreeMap::new();
    for planned in all.into_iter().filter(|it| it.is_marked) {
        if let PlannedOutcome::Goes { day, rule } = planned.fate {
            scheduled.extend(planned.members.into_iter().map(|name| (name, (day, rule.clone()))));
        }
    }
    Ok(Some(scheduled))
}

fn if_ready<T>(read: anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    match read {
        Err(error) if matches!(error.downcast_ref(), Some(ReadError::NotReady)) => Ok(None),
        other => other.map(Some),
    }
}

fn releases(
    id: &PackageId,
    inventory: &Inventory,
    basis: &Basis,
    holds: &[Departure],
) -> Vec<PlannedRelease> {
    let held: BTreeMap<&str, &Departure> = holds.iter().map(|it| (&*it.version, it)).collect();
    let mut units = basis.plan(id, inventory, holds);
    units.sort_by_key(|(unit, _)| Reverse(inventory.releases[unit.releases[0]].published_at_ms));

    let describe = |(unit, deadline): (Unit, Deadline)| {
        let hold = inventory.names(&unit).filter_map(|it| held.get(it)).max_by_key(|it| it.day);
        let first = &inventory.releases[unit.releases[0]];
        PlannedRelease {
            release: first.name.clone(),
            tags: first.tags.iter().map(|tag| tag.name.clone()).collect(),
            bytes: inventory.bytes(&unit.releases),
            used_on: unit.used_on,
            fate: fate(unit.fate, deadline.day, hold.and_then(|it| it.held_by.clone())),
            is_marked: deadline.is_marked,
            members: inventory.names(&unit).map(str::to_owned).collect(),
        }
    };
    units.into_iter().map(describe).collect()
}

fn fate(
    by_rules: planner::RetentionOutcome,
    day: u32,
    held_by: Option<Arc<Release>>,
) -> PlannedOutcome {
    match (by_rules, held_by) {
        (planner::RetentionOutcome::Stays(reason), _) => PlannedOutcome::Stays(reason.to_string()),
        (planner::RetentionOutcome::Goes { rule, .. }, _) if day < NEVER => {
            PlannedOutcome::Goes { day, rule: rule.to_owned() }
        }
        (_, Some(dependent)) => PlannedOutcome::NeededBy(dependent),
        (_, None) => {
            PlannedOutcome::Stays("may be needed by a version that cannot be read".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_rows_make_marks_unknown() {
        assert_eq!(if_ready(Ok(0)).unwrap(), Some(0));
        assert_eq!(if_ready::<u8>(Err(ReadError::NotReady.into())).unwrap(), None);
        assert!(if_ready::<u8>(Err(anyhow::anyhow!("a row is corrupt"))).is_err());
    }
}
