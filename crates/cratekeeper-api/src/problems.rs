//! Known problems of the crates in this registry.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// One page of the crates whose newest version has a known problem, sorted by name.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"crates": [{"name": "anvils", "version": "1.2.0", "problems": [{"kind": "vulnerable", "dependency": {"name": "foo", "requirement": "^0.3", "registry": "https://github.com/rust-lang/crates.io-index"}, "advisories": ["RUSTSEC-2026-0001"], "license": null, "rule": null, "fixed_in": "0.4.2"}]}], "next": null, "advisories_changed_at": "2026-11-21T12:00:00Z"}))]
pub struct FaultyCrateList {
    pub crates: Vec<FaultyCrate>,
    /// Value of `after` for the next page, or null on the last page.
    pub next: Option<String>,
    /// Time of the newest advisory. Null if this registry does not know which crates are vulnerable.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub advisories_changed_at: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FaultyCrate {
    pub name: String,
    /// Its newest version.
    pub version: String,
    pub problems: Vec<Problem>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// `vulnerable`, `withdrawn` (yanked or removed), `license`, or `refused` (another rule of the policy refuses it).
    pub kind: String,
    /// The dependency of which all matching versions have the problem. Null if the crate itself has it.
    pub dependency: Option<FaultyDependency>,
    /// IDs of the advisories, if the kind is `vulnerable`.
    pub advisories: Vec<String>,
    /// The license that a rule does not allow.
    pub license: Option<String>,
    /// Name of that rule, or of the one that refuses the dependency.
    pub rule: Option<String>,
    /// First later version without a problem.
    pub fixed_in: Option<String>,
    /// A bound such as `>0.7.19`, if the advisory names no version with the fix. `fixed_in` is then the next number, which may not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, required = false)]
    pub fix_bound: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FaultyDependency {
    pub name: String,
    /// Such as `^0.3`.
    pub requirement: String,
    /// Index URL of another registry, or null for this one.
    pub registry: Option<String>,
}
