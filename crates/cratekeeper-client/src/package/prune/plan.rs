//! Gets the plans from the registry, and shows them.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_api::{PrunePlan, PrunedPackage, PrunedRelease};
use cratekeeper_domain::{Format, ImageName, PackageId, Pattern};
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::rule::Rule;
use crate::client::{Api, Retry};
use crate::package::listing;
use crate::print::{commas, or_dash, table};

/// Length of `sha256:` and 12 digits, with which people can recognize a manifest.
const DIGEST_SHOWN_CHARS: usize = 19;
/// The first plan for a format reads the dependencies of all its versions.
const PLANNING_TIMEOUT: Duration = Duration::from_secs(10 * 60);

#[derive(Clone)]
pub(super) struct Plan {
    pub(super) id: PackageId,
    pub(super) position: u64,
    /// The newest comes first.
    pub(super) releases: Vec<PrunedRelease>,
    /// All manifests of an image, as they were before the plan.
    pub(super) manifests: Vec<ReleaseFacts>,
}

/// One page of the names of images, as the OCI distribution API lists them.
#[derive(Deserialize)]
struct ImageCatalog {
    repositories: Vec<String>,
}

impl Plan {
    /// Returns the plans for all packages that match. File packages share one request, because they can depend on each other.
    pub(super) async fn read_all(
        pattern: &Pattern,
        rule: &Rule,
        api: &Api,
    ) -> anyhow::Result<Vec<Plan>> {
        if pattern.format() != Format::Image {
            let plans = Plan::request(pattern.as_str(), rule, api).await?;
            ensure!(
                pattern.package().is_none() || !plans.is_empty(),
                "there is no package `{pattern}`"
            );
            return Ok(plans);
        }

        let mut plans = Vec::new();
        for id in images(pattern, api).await? {
            plans.push(Plan::of_image(&id, rule, api).await?);
        }
        Ok(plans)
    }

    pub(super) async fn read(id: &PackageId, rule: &Rule, api: &Api) -> anyhow::Result<Plan> {
        let mut plans = Plan::request(id.as_str(), rule, api).await?;
        plans.pop().with_context(|| format!("there is no package `{id}`"))
    }

    async fn of_image(id: &PackageId, rule: &Rule, api: &Api) -> anyhow::Result<Plan> {
        // They come first, so that each removal notices a tag or a signature that the plan has missed.
        let mut manifests = listing::manifests(id, api).await?;
        let hidden = listing::hidden_manifests(id, api).await?;
        let mut plan = Plan::read(id, rule, api).await?;

        let live = manifests.len();
        manifests.extend(hidden);
        let graph = ManifestGraph::new(&manifests);
        let restorable = (live..manifests.len()).flat_map(|at| graph.with_belongings(at));
        let names = BTreeSet::from_iter(restorable.map(|it| &it.name));
        for planned in &mut plan.releases {
            if names.contains(&planned.release) {
                planned.stays.get_or_insert("belongs to an image that can be restored".to_owned());
            }
        }
        Ok(Plan { manifests, ..plan })
    }

    async fn request(pattern: &str, rule: &Rule, api: &Api) -> anyhow::Result<Vec<Plan>> {
        let call = rule.add_to(api.get(&["package", "prune-plan"]).query("id", pattern));
        let PrunePlan { packages } =
            call.timeout(PLANNING_TIMEOUT).retry(Retry::FAULTS).json().await?;

        let plan = |PrunedPackage { id, position, releases }| {
            Ok(Plan { id: PackageId::parse(&id)?, position, releases, manifests: Vec::new() })
        };
        packages.into_iter().map(plan).collect()
    }

    pub(super) fn going(&self) -> impl Iterator<Item = &PrunedRelease> {
        self.releases.iter().filter(|it| it.stays.is_none())
    }

    pub(super) fn to_json(&self, planned: &PrunedRelease) -> Value {
        let (id, name, time) = (self.id.as_str(), &planned.release, planned.published_at);
        let mut row = match self.id.format() {
            Format::Image => {
                json!({ "package": id, "digest": name, "tags": planned.tags, "pushed_at": time })
            }
            _ => json!({ "package": id, "version": name, "updated_at": time }),
        };
        row["downloaded_on"] = json!(planned.downloaded_on);
        row["stays"] = json!(planned.stays);
        row
    }
}

/// Returns the IDs of the images that match, in order.
async fn images(pattern: &Pattern, api: &Api) -> anyhow::Result<Vec<PackageId>> {
    if let Some(image) = pattern.package() {
        return Ok(vec![image]);
    }
    let (mut images, mut last) = (Vec::new(), None);
    loop {
        let call = api.at_root(Method::GET, &["v2", "_catalog"]).query("n", 1000);
        let ImageCatalog { repositories } = call.query_if_some("last", last).json().await?;
        if repositories.is_empty() {
            images.retain(|id| pattern.matches(id));
            return Ok(images);
        }

        last = repositories.last().cloned();
        for name in &repositories {
            images.push(ImageName::parse(name)?.id());
        }
    }
}

pub(super) fn show(rows: &[(&Plan, &PrunedRelease)], is_image: bool) {
    let cells = rows.iter().map(|(plan, planned)| {
        let chars = if is_image { DIGEST_SHOWN_CHARS } else { usize::MAX };
        [
            plan.id.to_string(),
            commas(&planned.tags),
            planned.release.chars().take(chars).collect(),
            planned.published_at.to_string(),
            or_dash(planned.downloaded_on),
            planned.stays.as_ref().map_or("goes".to_owned(), |reason| format!("stays: {reason}")),
        ]
    });

    if is_image {
        table(["IMAGE", "TAGS", "DIGEST", "PUSHED", "LAST PULL", "RESULT"], cells);
    } else {
        let head = ["PACKAGE", "VERSION", "PUBLISHED", "LAST DOWNLOAD", "RESULT"];
        table(head, cells.map(|[id, _, name, time, day, result]| [id, name, time, day, result]));
    }
}
