//! Rules for mirrored crates, and what a new policy would refuse.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::policy_past::Past;

/// Rules for mirrored crates and public packages.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"contact": "Ask #platform for an exception.", "rule": [{"name": "a day old", "hide": {"younger_than": "1d"}}, {"name": "malware", "deny": {"advisory": "malicious"}}]}))]
pub struct Policy {
    /// Last sentence of every refusal. Default: none.
    #[serde(default)]
    #[schema(max_length = 120)]
    pub contact: String,
    /// Crates that the mirrors must never request from another registry: names, or prefixes that end in `*`.
    #[serde(default)]
    pub private_names: Vec<String>,
    /// Up to 200 rules, 1000 exceptions and 250,000 denials. The last two have a slash in their names. Their order has no meaning: `allow` overrides `deny`,
    /// and `deny` overrides `hide`. Required, so that an empty policy does not remove all rules: for none, write `[]`.
    pub rule: Vec<Rule>,
    /// If true, `rule` need not contain the denials of single packages and versions: those that it lacks stay in force.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_denials: bool,
}

/// Denials to add or to end.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"versions": ["npm/debug@4.4.2"], "reason": "SEC-77"}))]
pub struct DenialChange {
    /// Up to 1000 versions such as `npm/debug@4.4.2`, whole packages, or prefixes such as `npm/@evil/*`. The version of an image is a digest.
    pub versions: Vec<String>,
    /// Such as the number of a ticket. Required unless `undo` is true. With `undo`, only denials with this reason end.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false, max_length = 200)]
    pub reason: Option<String>,
    /// If true, the denials end, in whatever spelling they were added.
    #[serde(default)]
    pub undo: bool,
    /// If true, a version that already has a permanent denial keeps it, with its reason.
    #[serde(default)]
    pub keeps_existing: bool,
    /// If true, the versions are only checked.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"denials": [{"name": "npm/debug@4.4.2 denied", "deny": {"upstream": "npm", "version": "=4.4.2", "package": "npm:debug"}, "reason": "SEC-77"}], "without_denial": ["npm/debug@4.4.2"], "total_before": 0, "ended_exceptions": []}))]
pub struct ChangedDenials {
    /// The denials of these versions, as the policy shows them. Empty after `undo`.
    pub denials: Vec<Rule>,
    /// The versions that had no denial before. After `undo` with a reason, none with that reason.
    pub without_denial: Vec<String>,
    /// Number of all denials of single packages and versions before the request.
    pub total_before: usize,
    /// Names of the exceptions from these denials, which have ended. Empty after a dry run.
    pub ended_exceptions: Vec<String>,
    /// The denials whose name, path or prefix matches no cached package, so it may be mistyped. Missing if that was not checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<String>, required = false)]
    pub unmatched: Option<Vec<String>>,
}

/// A rule with exactly one of `hide`, `deny` and `allow`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    pub name: String,
    /// The index shows these versions as yanked. Builds with a lock file can still download them, but versions of public packages only if
    /// they are in use.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Conditions, required = false)]
    pub hide: Option<Conditions>,
    /// The index shows these versions as yanked, and no one can download them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Conditions, required = false)]
    pub deny: Option<Conditions>,
    /// These versions can be used, whatever the rules in `overrides` say. Must contain `crate`, `package` or `upstream`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Conditions, required = false)]
    pub allow: Option<Conditions>,
    /// What an `allow` rule overrides: names of rules, IDs of advisories, and `private_names`. Default: everything, except for rules that keep
    /// malware away.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub overrides: Vec<String>,
    /// If true, the rule only counts and logs downloads of these versions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub watch: bool,
    /// Such as the number of a ticket.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false, max_length = 200)]
    pub reason: Option<String>,
    /// End of the rule: a time, or a date, which includes that day in UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub until: Option<String>,
}

/// Which versions a rule is about. All of the given conditions must match, and at least one is required.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Conditions {
    /// Name of the mirrored registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub upstream: Option<String>,
    /// Name of a crate, or a prefix that ends in `*`. If the `upstream` of an exception has public packages, this becomes `package`.
    #[serde(rename = "crate", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub krate: Option<String>,
    /// Version requirement, such as `=1.2.3` or `>=1.2, <2`. If `package` names Python packages, it has the syntax of pip, such as `==1.2.*`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub version: Option<String>,
    /// Maximum age: a number and `s`, `m` (minutes), `h`, `d`, `w` or `y`. Versions that fix a vulnerability count as old.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub younger_than: Option<String>,
    /// If true: versions that the mirrored registry has removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub removed_upstream: Option<bool>,
    /// Versions with an advisory: `malicious`, `vulnerable`, `unsound`, `unmaintained`, `notice`, or the ID of one advisory.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub advisory: Option<String>,
    /// Versions whose license needs others than these SPDX identifiers. The license is known from the first download on.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<String>, required = false)]
    pub license_outside: Option<Vec<String>>,
    /// ID of a public package, or a prefix that ends in `*`, such as `npm:@types/*`, `maven:org.example.*` or `image:hub/library/*`. This condition and the next three match no crate.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub package: Option<String>,
    /// All versions of a package whose first version is younger than this, such as `30d`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub new_package: Option<String>,
    /// If true: versions that run scripts when they are installed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub install_scripts: Option<bool>,
    /// If true: versions without an attestation, if an earlier version has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = bool, required = false)]
    pub provenance_dropped: Option<bool>,
    /// Versions with a vulnerability that is at least this severe: `low`, `moderate`, `high` or `critical`. It matches crates only together with `upstream`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub severity: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"refused": [{"upstream": "crates-io", "name": "arrayref", "version": "0.3.10", "rule": "malware", "logins": ["ci"]}], "total": 1}))]
// Clients may have generated code with this name.
#[schema(as = Replayed)]
pub struct ReplayReport {
    /// Versions in use that the current policy allows and the new one refuses. At most 1000, ordered by crate.
    pub refused: Vec<NewlyRefused>,
    /// Number of all such versions.
    pub total: usize,
    /// Only if the request has `since`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Past, required = false)]
    pub past: Option<Past>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NewlyRefused {
    /// Name of the mirrored registry.
    pub upstream: String,
    pub name: String,
    pub version: String,
    /// Name of the rule that refuses the version. `private_names` if the crate becomes private.
    pub rule: String,
    /// Accounts that have downloaded the version. Clients without a token are missing here. For a public package: the accounts and projects
    /// that have downloaded it in the last 90 days.
    pub logins: Vec<String>,
}
