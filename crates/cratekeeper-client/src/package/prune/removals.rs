//! Removes what the plans have shown, unless it was used or changed since.

use std::time::Duration;

use anyhow::{Context, bail};
use cratekeeper_api::{ClusterStatus, Package, Removal};
use cratekeeper_domain::{Day, Feature, Format, Mark, Timestamp};
use cratekeeper_formats::retention::prune::PruneDecision;
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::last_uses::LastUses;
use super::plan::Plan;
use super::rule::Rule;
use crate::client::{Api, ApiRejection, Retry, TryAgain, if_found, is_rejected, parse};
use crate::package::read;
use crate::package::removal::Image;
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
    pub(super) async fn carry_out(&mut self, plans: &[Plan]) -> anyhow::Result<()> {
        for plan in plans {
            match plan.id.format() {
                Format::Image => self.remove_manifests(plan).await?,
                _ => self.remove_versions(plan).await?,
            }
        }
        Ok(())
    }

    async fn is_used(&mut self, plan: &Plan, verdict: &PruneDecision) -> anyhow::Result<bool> {
        let names =
            Vec::from_iter(verdict.together.iter().map(|at| plan.releases[*at].name.clone()));
        Ok(self.rule.unpulled.is_some() && self.last_uses.include(plan.id.as_str(), &names).await?)
    }

    async fn remove_manifests(&mut self, plan: &Plan) -> anyhow::Result<()> {
        let mut image = Image::new(&plan.id, &plan.releases, self.api);
        let graph = ManifestGraph::new(&plan.releases);
        for verdict in plan.going() {
            let digest = &plan.releases[verdict.release].name;
            let name = format!("{} {digest}", plan.id);
            let mut is_used = self.is_used(plan, verdict).await?;
            let attached = image.attached_by_tag(verdict.release).await?;
            let reading = read(plan.id.as_str(), Some(("reference", digest.clone())), self.api);
            let Some(answer) = if_found(reading.await)? else { continue };
            let mut now: Package = parse(&answer)?;
            let known = now.manifests.first_mut().context("the registry returned no manifest")?;
            known.referrers.extend(attached);
            if plan.is_overruled(verdict, &graph, known, &now.kept) {
                note(format!("{name} stays, because it was just kept, restored or signed"));
                continue;
            }

            // The node that answers can know a pull since the plan, also without `--unpulled`.
            let planned_on = plan.downloaded_on(verdict);
            is_used |= image.is_needed(verdict.release, known) || known.downloaded_on > planned_on;
            for at in verdict.together.iter().filter(|at| **at != verdict.release) {
                is_used |= image.manifest(*at).await?.and_then(|it| it.downloaded_on) > planned_on;
            }
            if is_used {
                note(format!("{name} stays, because it was just used"));
                continue;
            }

            match image.remove(verdict.release).await {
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

    async fn remove_versions(&mut self, plan: &Plan) -> anyhow::Result<()> {
        let mut current = plan.clone();
        for verdict in plan.going() {
            let version = &plan.releases[verdict.release];
            let name = format!("{} {}", plan.id, version.name);
            let is_used = self.is_used(plan, verdict).await?;

            let attempt = async || self.remove_version(version, &mut current).await;
            let is_removed = !is_used
                && RETRY.run(attempt).await.with_context(|| format!("cannot remove {name}"))?;
            if is_removed {
                self.removed.push(json!({ "package": plan.id.as_str(), "version": version.name }));
            } else {
                note(format!("{name} stays, because it was just used, or its package has changed"));
            }
        }
        Ok(())
    }

    /// Removes a version unless it was used since it was planned, or a change of its package lets it stay. Returns whether it is removed.
    async fn remove_version(
        &self,
        planned: &ReleaseFacts,
        plan: &mut Plan,
    ) -> anyhow::Result<bool> {
        let reference = Some(("reference", planned.name.clone()));
        let package: Package = parse(&read(plan.id.as_str(), reference, self.api).await?)?;
        // Any change can matter, such as a tag, a new platform of a gem, or a yank of the version that was to stay.
        if package.position != plan.position {
            *plan = Plan::read(&plan.id, self.rule, self.api).await?;
        }
        let (Some(known), Some(position)) = (package.versions.first(), plan.position) else {
            bail!("a node of the registry is older than 0.4.0. Run this again after its upgrade");
        };

        // The answer to an earlier attempt may be lost.
        if known.state == Mark::Removed.as_str() {
            return Ok(true);
        }
        if !plan.going().any(|it| plan.releases[it.release].name == planned.name)
            || known.updated_at != Some(Timestamp(planned.published_at_ms))
            || known.downloaded_on > planned.downloaded_on.map(Day)
        {
            return Ok(false);
        }

        let query = [
            ("id", plan.id.to_string()),
            ("version", planned.name.clone()),
            // The leader refuses if the package has changed since.
            ("position", position.to_string()),
        ];
        self.api
            .delete(&["package", "version"])
            .query_pairs(&query)
            .body(&Removal { reason: REASON.to_owned() })
            .await?;
        // The plan still holds if this removal is the only change.
        plan.position = Some(position + 1);
        Ok(true)
    }
}

/// Fails unless versions can be removed safely. A dry run needs neither the right nor the feature level.
pub(super) async fn check_requirements(dry_run: bool, api: &Api) -> anyhow::Result<()> {
    let obstacle = if is_administrator(api).await? {
        let cluster: ClusterStatus = api.get(&["cluster"]).json().await?;
        match Feature::PRUNED_VERSIONS.check(cluster.feature_level) {
            Ok(()) => return Ok(()),
            Err(refusal) => {
                format!("nodes older than 0.4.0 could remove what is in use, so {refusal}")
            }
        }
    } else {
        NEEDS_ADMIN.to_owned()
    };
    if !dry_run {
        bail!("{obstacle}, or add --dry-run");
    }
    note(format!("Without --dry-run, {obstacle}."));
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
