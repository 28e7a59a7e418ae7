//! Retention rules, their last run, and what new ones would remove.

use cratekeeper_domain::{
    self as domain, Day, Login, Pattern, Rejection, Timestamp, VersionSelection,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The rules that remove old releases.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"rule": [{"name": "commits", "packages": ["image:*"], "tags": ["git-*"], "keep": 20, "unused_days": 30}]}))]
pub struct RetentionRules {
    /// Accounts whose downloads are not uses, such as scanners.
    #[serde(default)]
    pub ignore_downloads_by: Vec<String>,
    /// Up to 100 rules. If several match a release, all must agree. Without any, nothing is removed.
    pub rule: Vec<RetentionRule>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RetentionRule {
    pub name: String,
    /// IDs of images and file packages, or prefixes that end in `*`.
    pub packages: Vec<String>,
    /// The rule matches all versions, and not only prereleases. For images, these are tags such as `1.4`.
    #[serde(default)]
    pub all_versions: bool,
    /// The tags of images that the rule matches. `*` stands for any text. No rule matches `latest`.
    #[serde(default)]
    pub tags: Vec<String>,
    /// The rule matches manifests without a tag.
    #[serde(default)]
    pub untagged: bool,
    /// This many of the newest matching releases stay in each package, and as many images that were pulled last.
    pub keep: u32,
    /// A release stays until no one has used it for this many days.
    pub unused_days: u32,
}

/// The rules in force, and what they do.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Retention {
    pub rules: RetentionRules,
    /// `null` if no one has ever applied rules.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub applied_at: Option<Timestamp>,
    pub applied_by: Option<String>,
    pub last_run: Option<RetentionRun>,
    /// Sentences about why rules remove nothing at the moment.
    pub delays: Vec<String>,
}

/// What a daily run has done.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RetentionRun {
    #[schema(value_type = String, format = DateTime)]
    pub completed_at: Timestamp,
    /// Number of releases that rules have deleted.
    pub removed: u64,
    /// Space that their deletion frees.
    pub bytes: u64,
    /// Number of releases that are no longer marked.
    pub restored: u64,
    /// Number of releases that are gone for good. It differs from `removed` only for runs of release 0.5.0.
    pub expired: u64,
    /// Number of releases that were due, and wait for the next run.
    pub postponed: u64,
    /// Number of releases that the run has marked for deletion.
    #[serde(default)]
    pub marked: u64,
}

/// What an administrator must know about new rules.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RetentionNotice {
    /// False if the same rules were in force before.
    pub changed: bool,
    /// Sentences about when the rules can first remove something.
    pub delays: Vec<String>,
    /// Sentences about likely mistakes, and about uses that the registry cannot see.
    pub warnings: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RetentionDryRun {
    /// `null` while the node still computes it. Send the same request again.
    pub plan: Option<RetentionPlan>,
}

/// What rules would remove if no one used or published anything from now on.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RetentionPlan {
    pub notice: RetentionNotice,
    /// One entry for each rule.
    pub rules: Vec<PlannedRemovals>,
    /// Up to 1000 entries for a rule and a package. Those that free the most space come first.
    pub packages: Vec<PlannedRemovals>,
    /// Number of further ones.
    pub other_packages: u64,
    /// Up to 10,000 releases of up to 1000 packages that match the parameter `packages`. Those of a package begin with the newest.
    pub releases: Vec<PlannedRelease>,
    /// There are more of these.
    pub has_other_releases: bool,
}

/// What a rule would remove. If several match a release, it counts for the one that waits longest.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PlannedRemovals {
    pub rule: String,
    /// `null` for the sum over all packages.
    pub package: Option<String>,
    /// An image with its platforms and signatures counts once.
    pub releases: u64,
    /// Space that is really freed: without layers that other manifests still name.
    pub freed_bytes: u64,
    /// Day of the first deletion.
    #[schema(value_type = Option<String>, format = Date)]
    pub first_on: Option<Day>,
}

/// A version or a manifest, and what would happen to it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PlannedRelease {
    pub package: String,
    /// The version, or the digest.
    pub release: String,
    pub tags: Vec<String>,
    /// Last day on which it was published, downloaded or restored.
    #[schema(value_type = String, format = Date)]
    pub used_on: Day,
    /// Day of its deletion. `null` if it stays.
    #[schema(value_type = Option<String>, format = Date)]
    pub goes_on: Option<Day>,
    /// The rule that removes it.
    pub rule: Option<String>,
    /// Why it stays.
    pub stays: Option<String>,
}

impl RetentionRules {
    /// Fails for the first mistake.
    pub fn parse(&self) -> Result<domain::RetentionRules, Rejection> {
        let logins = self.ignore_downloads_by.iter().map(|it| Login::parse(it));
        let rules = self.rule.iter().map(RetentionRule::parse);
        let parsed = domain::RetentionRules {
            ignore_downloads_by: logins.collect::<Result<_, _>>()?,
            rules: rules.collect::<Result<_, _>>()?,
        };
        parsed.check().map_err(|mistake| {
            let place = mistake.rule.map(|index| format!("rule {}: ", index + 1));
            let sentence = place.unwrap_or_default() + &mistake.sentence;
            Rejection::invalid(sentence)
        })?;
        Ok(parsed)
    }
}

impl RetentionRule {
    fn parse(&self) -> Result<domain::RetentionRule, Rejection> {
        let patterns = self.packages.iter().map(|it| Pattern::parse(it));
        Ok(domain::RetentionRule {
            name: self.name.clone(),
            packages: patterns.collect::<Result<_, _>>()?,
            versions: if self.all_versions {
                VersionSelection::All
            } else {
                VersionSelection::Prereleases
            },
            tags: self.tags.clone(),
            untagged: self.untagged,
            keep: self.keep,
            unused_days: self.unused_days,
        })
    }
}

impl From<&domain::RetentionRules> for RetentionRules {
    fn from(rules: &domain::RetentionRules) -> RetentionRules {
        let converted = rules.rules.iter().map(|rule| RetentionRule {
            name: rule.name.clone(),
            packages: rule.packages.iter().map(ToString::to_string).collect(),
            all_versions: rule.versions == VersionSelection::All,
            tags: rule.tags.clone(),
            untagged: rule.untagged,
            keep: rule.keep,
            unused_days: rule.unused_days,
        });
        let logins = rules.ignore_downloads_by.iter();
        RetentionRules {
            ignore_downloads_by: logins.map(ToString::to_string).collect(),
            rule: converted.collect(),
        }
    }
}

impl RetentionRun {
    pub fn new(summary: &domain::RunSummary, completed_at_ms: u64) -> RetentionRun {
        RetentionRun {
            completed_at: Timestamp(completed_at_ms),
            removed: summary.retired(),
            bytes: summary.retired_bytes(),
            restored: summary.restored,
            expired: summary.expired,
            postponed: summary.postponed,
            marked: summary.scheduled,
        }
    }
}

/// What `cratekeeper package prune` would remove now.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PrunePlan {
    pub packages: Vec<PrunedPackage>,
}

/// The plan for one package.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PrunedPackage {
    pub id: String,
    /// The plan for a file package holds while it has this position.
    pub position: u64,
    /// The newest comes first. Parts and signatures of an image have no entry of their own.
    pub releases: Vec<PrunedRelease>,
}

/// A version or a manifest, and whether it can be removed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PrunedRelease {
    /// The version, or the digest.
    pub release: String,
    pub tags: Vec<String>,
    /// Itself, and its platforms and signatures. A use of one keeps all.
    pub together: Vec<String>,
    /// When it was pushed, or got its last file.
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// For an image, this includes its parts.
    #[schema(value_type = Option<String>, format = Date)]
    pub downloaded_on: Option<Day>,
    /// Why it stays. `null` if it can be removed.
    pub stays: Option<String>,
    /// Remove lower numbers first, because they can depend on higher ones.
    pub order: u32,
}
