//! Removes what the plans have shown, unless it was used or changed since.

use std::collections::{BTreeSet, HashMap};
use std::slice::from_ref;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_api::{Keep, Manifest, Package, PrunedRelease, Removal};
use cratekeeper_domain::{Format, Mark};
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::last_uses::LastUses;
use super::plan::Plan;
use super::rule::Rule;
use crate::client::{Api, ApiRejection, Retry, TryAgain, if_found, is_rejected, parse};
use crate::package::read;
use crate::package::removal::Image;
use crate::package::versions::note_inner_packages;
use crate::print::note;

const NEEDS_ADMIN: &str =
    "only administrators can remove versions: use a token with the scope `admin`";
/// The history keeps it, and some clients show it.
const REASON: &str = "old prerelease, removed by `cratekeeper package prune`";
/// Each publish to the package makes an attempt fail, and so can an upgrade of the registry.
const RETRY: Retry = Retry {
    attempts_max: 10,
    delay: Duration::from_secs(1),
    is_temporary: |error| {
        error.is::<TryAgain>() || is_rejected(error, &[StatusCode::PRECONDITION_FAILED])
    },
};

pub(super) struct Removals<'a> {
    pub(super) api: &'a Api,
    pub(super) rule: &'a Rule,
    pub(super) last_uses: LastUses<'a>,
    /// As in the output.
    pub(super) removed: Vec<Value>,
    /// Number of images whose removal the registry has refused.
    pub(super) failed: usize,
}

impl Removals<'_> {
    /// Dependents go first, so that one which stays after all still has what it needs.
    pub(super) async fn carry_out(&mut self, plans: &[Plan]) -> anyhow::Result<()> {
        let mut current = plans.to_vec();
        let orders = BTreeSet::from_iter(plans.iter().flat_map(Plan::going).map(|it| it.order));
        for order in &orders {
            let mut is_complete = true;
            for (plan, current) in plans.iter().zip(&mut current) {
                match plan.id.format() {
                    Format::Image => self.remove_manifests(plan).await?,
                    _ => is_complete &= self.remove_versions(plan, *order, current).await?,
                }
            }
            if !is_complete && orders.last() != Some(order) {
                note("The other versions stay, because those above may need them. Run this again");
                break;
            }
        }
        Ok(())
    }

    async fn is_used(&mut self, plan: &Plan, planned: &PrunedRelease) -> anyhow::Result<bool> {
        Ok(self.rule.unpulled.is_some()
            && self.last_uses.include(plan.id.as_str(), &planned.together).await?)
    }

    async fn remove_manifests(&mut self, plan: &Plan) -> anyhow::Result<()> {
        let mut image = Image::new(&plan.id, &plan.manifests, self.api);
        let graph = ManifestGraph::new(&plan.manifests);
        let positions: HashMap<_, _> = plan.manifests.iter().map(|it| &it.name).zip(0..).collect();
        for planned in plan.going() {
            let (digest, planned_on) = (&planned.release, planned.downloaded_on);
            let Some(&at) = positions.get(digest) else { continue };
            let name = format!("{} {digest}", plan.id);
            let mut is_used = self.is_used(plan, planned).await?;
            let attached = image.attached_by_tag(at).await?;
            let reading = read(plan.id.as_str(), Some(("reference", digest.clone())), self.api);
            let Some(answer) = if_found(reading.await)? else { continue };
            let mut now: Package = parse(&answer)?;
            let known = now.manifests.first_mut().context("the registry returned no manifest")?;
            known.referrers.extend(attached);
            if is_overruled(&plan.manifests[at], &graph.with_belongings(at), known, &now.kept) {
                note(format!("{name} stays, because it was just kept, restored or signed"));
                continue;
            }

            // The node that answers can know a pull since the plan, also without `--unpulled`.
            is_used |= image.is_needed(at, known) || known.downloaded_on > planned_on;
            for part in planned.together.iter().skip(1).filter_map(|it| positions.get(it)) {
                is_used |=
                    image.manifest(*part).await?.and_then(|it| it.downloaded_on) > planned_on;
            }
            if is_used {
                note(format!("{name} stays, because it was just used"));
                continue;
            }

            match image.remove(at).await {
                Ok(digests) => self.removed.extend(digests.into_iter().map(Value::from)),
                // The caller may own only some of the images.
                Err(error) if error.is::<ApiRejection>() => {
                    note(format!("{name}: {error:#}"));
                    self.failed += 1;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Removes the versions with this order. Returns whether all of them are gone.
    async fn remove_versions(
        &mut self,
        plan: &Plan,
        order: u32,
        current: &mut Plan,
    ) -> anyhow::Result<bool> {
        let mut is_complete = true;
        for planned in plan.going().filter(|it| it.order == order) {
            let name = format!("{} {}", plan.id, planned.release);
            let is_used = self.is_used(plan, planned).await?;

            let attempt = async || self.remove_version(planned, current).await;
            let is_removed = !is_used
                && RETRY.run(attempt).await.with_context(|| format!("cannot remove {name}"))?;
            if is_removed {
                self.removed
                    .push(json!({ "package": plan.id.as_str(), "version": planned.release }));
                if plan.id.format() == Format::File {
                    note_inner_packages(plan.id.as_str(), from_ref(&planned.release), self.api)
                        .await;
                }
            } else {
                note(format!("{name} stays, because it was just used, or its package has changed"));
                is_complete = false;
            }
        }
        Ok(is_complete)
    }

    /// Removes a version unless it was used since it was planned, or a change of its package lets it stay. Returns whether it is removed.
    async fn remove_version(
        &self,
        planned: &PrunedRelease,
        plan: &mut Plan,
    ) -> anyhow::Result<bool> {
        let reference = Some(("reference", planned.release.clone()));
        let package: Package = parse(&read(plan.id.as_str(), reference, self.api).await?)?;
        // Any change can matter, such as a tag, a new platform of a gem, or a yank of the version that was to stay.
        if package.position != Some(plan.position) {
            *plan = Plan::read(&plan.id, self.rule, self.api).await?;
        }
        let known = package.versions.first().context("the registry returned no version")?;

        // The answer to an earlier attempt may be lost.
        if known.state == Mark::Removed.as_str() {
            return Ok(true);
        }
        if !plan.going().any(|it| it.release == planned.release)
            || known.updated_at != Some(planned.published_at)
            || known.downloaded_on > planned.downloaded_on
        {
            return Ok(false);
        }

        let query = [
            ("id", plan.id.to_string()),
            ("version", planned.release.clone()),
            // The leader refuses if the package has changed since.
            ("position", plan.position.to_string()),
        ];
        self.api
            .delete(&["package", "version"])
            .query_pairs(&query)
            .body(&Removal { reason: REASON.to_owned() })
            .await?;
        // The plan still holds if this removal is the only change.
        plan.position += 1;
        Ok(true)
    }
}

/// Returns whether someone has kept, restored or signed an image since it was `listed`. The registry would still remove it.
fn is_overruled(
    listed: &ReleaseFacts,
    whole: &[&ReleaseFacts],
    now: &Manifest,
    kept: &[Keep],
) -> bool {
    let is_planned = |digest: &String| whole.iter().any(|it| it.name == *digest);
    kept.iter().any(|keep| is_planned(&keep.release))
        || now.restored_at.map(|time| time.day().0) > listed.restored_on
        || !now.referrers.iter().all(is_planned)
}

/// Fails unless the caller may remove versions. A dry run only warns.
pub(super) async fn check_requirements(dry_run: bool, api: &Api) -> anyhow::Result<()> {
    if !is_administrator(api).await? {
        ensure!(dry_run, "{NEEDS_ADMIN}, or add --dry-run");
        note(format!("Without --dry-run, {NEEDS_ADMIN}."));
    }
    Ok(())
}

/// The list of accounts needs the same right as a removal.
async fn is_administrator(api: &Api) -> anyhow::Result<bool> {
    let refusals = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
    match api.get(&["accounts"]).query("limit", 1).await {
        Ok(_) => Ok(true),
        Err(error) if is_rejected(&error, &refusals) => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Timestamp;

    use super::*;

    #[test]
    fn a_later_keep_restore_or_signature_overrules_the_plan() {
        let [old, signature] = ["old", "signature"]
            .map(|name| ReleaseFacts { name: name.to_owned(), ..ReleaseFacts::default() });
        for (kept, referrer, restored_at, stays) in [
            ("other", "signature", None, false),
            ("old", "signature", None, true),
            ("signature", "signature", None, true),
            ("other", "new", None, true),
            ("other", "signature", Some(Timestamp(1)), true),
        ] {
            let now = Manifest {
                digest: old.name.clone(),
                media_type: String::new(),
                artifact_type: None,
                tags: Vec::new(),
                total_bytes: None,
                platforms: Vec::new(),
                indexes: 0,
                subject: None,
                referrers: vec![referrer.to_owned()],
                pushed_by: None,
                pushed_at: Timestamp(0),
                restored_at,
                downloads: 0,
                pipeline_downloads: 0,
                downloaded_on: None,
            };
            let keep = Keep {
                release: kept.to_owned(),
                reason: String::new(),
                kept_by: None,
                kept_at: Timestamp(1),
            };
            assert_eq!(
                is_overruled(&old, &[&old, &signature], &now, &[keep]),
                stays,
                "{kept} {referrer}"
            );
        }
    }
}
