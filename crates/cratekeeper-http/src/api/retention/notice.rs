//! What an administrator must know about rules before they remove something.

use std::sync::Arc;

use cratekeeper_api::RetentionNotice;
use cratekeeper_domain::{Day, RetentionRule, RetentionRules, Storage, VersionSelection};
use cratekeeper_formats::retention::{first_day_unused, overrules};
use cratekeeper_services::app::App;
use cratekeeper_services::storage::retention::{notice_ends, waiting_days};

use crate::error::ApiError;
use crate::request::read_blocking::read_blocking;

const CACHES: &str = "the registry does not see builds that get a version from a cache without asking. Choose an `unused` that is longer than your caches last";
const PODS: &str = "running pods pull nothing, so their images look unused. `keep` also holds the images that were pulled last. To protect all running images, send `HEAD` for them every day, as the CronJob in docs/operate/retention.md does";
const CHARTS: &str = "a Helm chart does not keep the images that it names. Give them a tag that no rule matches, or use `cratekeeper package keep`";
const SCANNERS: &str = "a scanner that pulls all images keeps them all. Name its account in `ignore_downloads_by`: that excludes only its pulls from then on";

/// Describes what happens if these rules replace those in force.
pub(super) async fn about(
    app: &Arc<App>,
    rules: &RetentionRules,
) -> Result<RetentionNotice, ApiError> {
    let storage = app.cluster.storage();
    let (before, now) = (&storage.rules().ignore_downloads_by, &rules.ignore_downloads_by);
    let added = now.iter().filter(|login| !before.contains(login));

    let mut warnings = without_packages(app, rules).await?;
    warnings.extend(rules.rules.iter().flat_map(|rule| surprises(rule, &rules.rules)));
    for login in now {
        if app.cluster.read().account(login)?.is_none() {
            warnings.push(format!(
                "there is no account `{login}`. Correct it in `ignore_downloads_by`"
            ));
        }
    }
    warnings.extend(added.map(|login| {
        format!("downloads by `{login}` are ignored only from now on. Its earlier ones still count as uses")
    }));
    for login in before.iter().filter(|login| !now.contains(login)) {
        if !rules.rules.is_empty() && app.cluster.read().account(login)?.is_some() {
            warnings.push(format!("downloads by `{login}` count again. Its earlier ones were not recorded, so all releases count as used today"));
        }
    }

    if rules.rules.iter().any(|rule| rule.untagged || !rule.tags.is_empty()) {
        warnings.extend([PODS, CHARTS].map(str::to_owned));
        if now.is_empty() {
            warnings.push(SCANNERS.to_owned());
        }
    }
    warnings.extend((!rules.rules.is_empty()).then(|| CACHES.to_owned()));

    Ok(RetentionNotice {
        changed: storage.rules() != rules,
        delays: delays(app, &storage, rules),
        warnings,
    })
}

/// Returns warnings if a rule removes less than it seems to.
fn surprises(rule: &RetentionRule, all: &[RetentionRule]) -> Vec<String> {
    let name = &rule.name;
    let milder = all.iter().filter(|other| overrules(other, rule));
    let overlap = milder.max_by_key(|other| other.unused_days).map(|other| {
        let (keep, days) = (other.keep.max(rule.keep), other.unused_days.max(rule.unused_days));
        format!("the rule `{}` overlaps `{name}`, and both must agree. For what both match, `keep` is {keep}, and `unused` is {days} days", other.name)
    });

    let fits_versions = |tags: &String| {
        tags.trim_start_matches('v').starts_with(|c: char| c == '*' || c.is_ascii_digit())
    };
    let spares_releases =
        rule.versions != VersionSelection::All && rule.tags.iter().any(fits_versions);
    let releases = spares_releases.then(|| {
        format!("the rule `{name}` leaves tags that look like versions, such as `1.4` and `v2`. To remove them, too, add `versions = \"all\"`")
    });
    overlap.into_iter().chain(releases).collect()
}

/// Returns a warning for each rule that matches no package.
async fn without_packages(app: &Arc<App>, rules: &RetentionRules) -> Result<Vec<String>, ApiError> {
    let mut idle = rules.rules.clone();
    read_blocking(app, move |app| {
        // Administrators must be able to change the rules while this node still adds missing rows.
        let Some(ids) = app.cluster.read().package_ids()? else {
            return Ok(Vec::new());
        };
        idle.retain(|rule| !ids.iter().any(|id| rule.covers(id)));
        let names = idle.into_iter().map(|rule| rule.name);
        Ok(names
            .map(|name| format!("the rule `{name}` matches no package yet. Check its `packages`"))
            .collect())
    })
    .await
}

/// Returns sentences about when the first releases can go.
fn delays(app: &App, storage: &Storage, rules: &RetentionRules) -> Vec<String> {
    if rules.rules.is_empty() {
        return vec!["Releases that were marked for deletion stay.".to_owned()];
    }

    let uses = app.downloads.recording(&app.cluster).with_rules(&app.cluster, rules);
    let deletion = |marked_on: u32| Day(marked_on.saturating_add(waiting_days(app)));
    let same = storage.rule_sets.last().filter(|set| set.rules == *rules);
    let first_day = notice_ends(same.map_or(app.cluster.time_ms(), |set| set.applied_at_ms));
    let mut sentences = Vec::from_iter((uses.today < first_day).then(|| {
        format!(
            "New and changed rules mark nothing before {}, and delete nothing before {}. A marked release stays readable, and any use cancels its deletion.",
            Day(first_day),
            deletion(first_day)
        )
    }));

    let waiting = rules.rules.iter().filter_map(|rule| {
        let day = first_day_unused(uses.known_since, rule, &uses.pauses);
        (day > first_day.max(uses.today)).then(|| format!("`{}` on {}", rule.name, deletion(day)))
    });
    let beginnings = waiting.collect::<Vec<_>>().join(", ");
    if !beginnings.is_empty() {
        let (since, gap) = (Day(uses.known_since), uses.gap);
        sentences.push(format!("All releases count as used on {since}, because {gap}. So rules can first delete something: {beginnings}."));
    }
    sentences.extend(
        uses.unknown.map(|why| format!("Nothing is removed at the moment, because {why}.")),
    );
    sentences
}
