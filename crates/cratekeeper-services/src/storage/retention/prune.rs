//! Plans `package prune`. Its options are a rule that applies immediately, so it spares what stored rules spare.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_api::{PrunePlan, PrunedPackage, PrunedRelease};
use cratekeeper_domain::format::prerelease::Prerelease;
use cratekeeper_domain::{
    Day, Format, PackageId, RetentionRule, RetentionRules, Timestamp, Visibility,
};
use cratekeeper_formats::retention::{ReleaseFacts, RetentionOutcome, StayReason, Unit, plan};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::Semaphore;
use tokio::task::yield_now;

use super::basis::Basis;
use super::build_times;
use super::dependencies::{Departure, Departures, NEVER, Outlines, Protection};
use super::inventory::Inventory;
use super::package_plan::plan_with_permit;
use crate::app::App;

const SEE_FORCE: &str = "(see --force)";
const NOT_KNOWN: &str = "its last downloads are not known at the moment";

/// A prune can read all packages of a format, so pages must not wait for it.
static PRUNES: Semaphore = Semaphore::const_new(2);

pub struct PruneRequest {
    /// They have one format, and the caller can see them.
    pub packages: Vec<PackageId>,
    pub visibility: Visibility,
    pub rule: RetentionRule,
    /// Whether uses within the rule's `unused_days` count.
    pub spares_used: bool,
    /// Whether the newest prerelease stays in a package that has no usable release.
    pub spares_last: bool,
    /// Spares only what the options say, and what owners keep.
    pub is_forced: bool,
    pub releases_max: usize,
}

struct Pruning<'a> {
    app: &'a App,
    basis: Basis,
    request: PruneRequest,
}

/// Returns `None` if the packages have too many releases.
pub fn prune_plan(
    app: &Arc<App>,
    request: PruneRequest,
) -> BoxFuture<'static, anyhow::Result<Option<PrunePlan>>> {
    let app = Arc::clone(app);
    let planning = async move {
        let uses = match &request.packages[..] {
            [only] => app.downloads.last_uses_of(&app.cluster, only),
            _ => app.downloads.last_uses(&app.cluster).await,
        };
        let stored = app.cluster.storage().rules().clone();
        let rules = RetentionRules { rules: vec![request.rule.clone()], ..stored };
        let basis = Basis::new(&app, uses, Some(Arc::new(rules)));
        Pruning { app: &app, basis, request }.plan().await
    };
    plan_with_permit(&PRUNES, planning.boxed()).boxed()
}

impl Pruning<'_> {
    async fn plan(&self) -> anyhow::Result<Option<PrunePlan>> {
        let (mut packages, mut releases) = (Vec::new(), 0);
        let (mut outlines, mut departures) = (Outlines::new(), Departures::new());
        for id in &self.request.packages {
            let mut inventory = Inventory::read(self.app, id, &self.basis)?;
            releases += inventory.releases.len();
            if releases > self.request.releases_max {
                return Ok(None);
            }
            if self.request.is_forced {
                inventory.releases.iter_mut().for_each(|it| drop_safeguards(id.format(), it));
            } else {
                build_times::add(self.app, id, &self.basis, &mut inventory.releases).await?;
            }

            let package = self.of_package(id, &inventory);
            if let Some(outline) = inventory.outline.filter(|_| !self.request.is_forced) {
                let going = package.releases.iter().filter(|it| it.stays.is_none());
                let today = self.basis.uses.today;
                departures.insert(
                    id.clone(),
                    going.map(|it| Departure::new(&it.release, today)).collect(),
                );
                outlines.insert(id.clone(), outline);
            }
            packages.push(package);
            yield_now().await;
        }

        if let Some(format) = departures.keys().next().map(PackageId::format) {
            // A reason that names `--force` would be bad advice during an outage.
            Protection::new(0).try_postpone(self.app, format, outlines, &mut departures).await?;
        }
        for (id, package) in self.request.packages.iter().zip(&mut packages) {
            self.spare_needed(package, &departures.remove(id).unwrap_or_default())?;
        }
        Ok(Some(PrunePlan { packages }))
    }

    fn of_package(&self, id: &PackageId, inventory: &Inventory) -> PrunedPackage {
        let (all, is_image) = (&inventory.releases, id.format() == Format::Image);
        let is_usable =
            |it: &ReleaseFacts| !it.is_withdrawn && Prerelease::of(id, &it.name).is_none();
        let mut rules = [self.request.rule.clone()];
        if self.request.spares_last && !is_image && !all.iter().any(is_usable) {
            rules[0].keep = 1;
        }

        let mut releases = Vec::new();
        for unit in plan(id, all, &rules, 0, &self.basis.uses.pauses) {
            let stays = self.reason(id, &unit, all);
            let last_pull = unit.releases.iter().filter_map(|at| all[*at].downloaded_on).max();
            let shown = if is_image { &unit.releases[..1] } else { &unit.releases[..] };
            releases.extend(shown.iter().map(|at| &all[*at]).map(|release| PrunedRelease {
                release: release.name.clone(),
                tags: release.tag_names(),
                together: inventory.names(&unit).map(str::to_owned).collect(),
                published_at: Timestamp(release.published_at_ms),
                downloaded_on: if is_image { last_pull } else { release.downloaded_on }.map(Day),
                stays: stays.clone(),
                order: 0,
            }));
        }
        releases.sort_by_key(|it| Reverse(it.published_at));
        PrunedPackage { id: id.as_str().to_owned(), position: inventory.seen.package, releases }
    }

    /// Returns why a unit stays.
    fn reason(&self, id: &PackageId, unit: &Unit, all: &[ReleaseFacts]) -> Option<String> {
        let (first, uses) = (&all[unit.releases[0]], &self.basis.uses);
        let day = match unit.fate {
            RetentionOutcome::Stays(reason) => return Some(explain(id.format(), first, reason)),
            RetentionOutcome::Goes { day, .. } if self.request.spares_used => day,
            RetentionOutcome::Goes { .. } => {
                let spares_pulled = id.format() == Format::Image && self.request.rule.keep > 0;
                let is_unknown = spares_pulled && !self.request.is_forced && uses.unknown.is_some();
                return is_unknown.then(|| NOT_KNOWN.to_owned());
            }
        };

        if uses.today < day {
            let verb = match first.downloaded_on == Some(unit.used_on) {
                true => "downloaded",
                false if Timestamp(first.published_at_ms).day() == Day(unit.used_on) => "published",
                false => "used, restored or untagged",
            };
            Some(format!("was {verb} on {}", Day(unit.used_on)))
        } else if uses.unknown.is_some() {
            Some(NOT_KNOWN.to_owned())
        } else {
            let is_unknown = uses.today <= uses.known_since + self.request.rule.unused_days;
            is_unknown
                .then(|| format!("downloads before {} are not known", Day(uses.known_since + 1)))
        }
    }

    fn spare_needed(
        &self,
        package: &mut PrunedPackage,
        departures: &[Departure],
    ) -> anyhow::Result<()> {
        let by_version: HashMap<_, _> = departures.iter().map(|it| (&*it.version, it)).collect();
        for release in &mut package.releases {
            let members = release.together.iter().filter_map(|it| by_version.get(it.as_str()));
            let Some(last) = members.max_by_key(|it| (it.day, it.order)) else { continue };
            release.order = last.order;
            release.stays = match &last.held_by {
                _ if last.day < NEVER => None,
                Some(by)
                    if self
                        .app
                        .cluster
                        .can_see_package(&self.request.visibility, &by.package)? =>
                {
                    Some(format!("is needed by {} {} {SEE_FORCE}", by.package, by.version))
                }
                _ => Some(format!("may be needed by another package {SEE_FORCE}")),
            };
        }
        Ok(())
    }
}

fn drop_safeguards(format: Format, release: &mut ReleaseFacts) {
    release.is_expendable = true;
    (release.pulled_on, release.pulled_alone_on, release.folder_of) = (None, None, None);
    // For versions, this includes the uses of their folders.
    if format == Format::Image {
        release.restored_on = None;
    }
}

/// Words a reason for someone who has typed options instead of a rule.
fn explain(format: Format, release: &ReleaseFacts, reason: StayReason) -> String {
    let first_tag = release.tags.first().map(|it| it.name.as_str());
    match (format, reason, first_tag) {
        (Format::Image, StayReason::NoRule, None) => "has no tag (see --untagged)".to_owned(),
        (Format::Image, StayReason::NoRule, Some(tag))
        | (Format::Image, StayReason::Tag(tag), _) => {
            if tag == "latest" && !release.is_expendable {
                return format!("has the tag `latest` {SEE_FORCE}");
            }
            format!("`{tag}` does not match --tags")
        }
        (Format::Maven, StayReason::NoRule, _) => "is not a snapshot".to_owned(),
        (Format::Go, StayReason::NoRule, _) => "has a tag".to_owned(),
        (_, StayReason::NoRule, _) => "is not a prerelease".to_owned(),
        (_, StayReason::Newest(_), _) => "is one of the newest".to_owned(),
        (_, StayReason::PulledLast(_), _) => format!("is one of those pulled last {SEE_FORCE}"),
        (_, StayReason::Highest | StayReason::FolderOf(_) | StayReason::UnknownSubject, _) => {
            format!("{reason} {SEE_FORCE}")
        }
        _ => reason.to_string(),
    }
}
