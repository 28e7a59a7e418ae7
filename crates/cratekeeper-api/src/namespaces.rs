//! Namespaces, which decide who can create packages.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::UsedPublicPackage;

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamespaceList {
    /// If several namespaces contain a name, only the most specific one applies.
    pub namespaces: Vec<Namespace>,
    /// Always true: only administrators can create packages whose names no namespace contains, where clients would prefer them to public ones.
    pub required: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"pattern": "maven:com.acme:*", "owner": "team:shop", "from_policy": false}))]
pub struct Namespace {
    /// Name of a package, or a prefix that ends in `*`.
    pub pattern: String,
    /// A team such as `team:shop`, whose members create packages; `company`, which is everyone who may publish; or `public`, which is no one.
    pub owner: String,
    /// True if this is one of the private names in the policy. It can only be changed there.
    pub from_policy: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"owner": "team:shop"}))]
pub struct NamespaceClaim {
    /// A team such as `team:shop`, `company`, or `public`.
    pub owner: String,
    /// Changes nothing. Only checks the claim, and returns which packages would get another owner, and which public ones builds would no longer get.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ClaimedNamespace {
    /// The claimed patterns. A Maven group needs two: for its artifacts, and for the groups below it.
    pub patterns: Vec<String>,
    /// Packages in the namespace that got the team as an additional owner, or would get it.
    pub new_packages: Vec<String>,
    /// Number of packages that do not have the team yet. To add it to them, repeat the call.
    pub remaining: usize,
    /// Only for a dry run: up to 200 public packages that builds have used, and would no longer get.
    pub public_packages: Vec<UsedPublicPackage>,
    /// Number of such packages that are not listed.
    pub other_public_packages: usize,
    /// Mirrored crates in the namespace, such as `crates-io/acme-log`, that stay available because builds have used them.
    #[serde(default)]
    #[schema(required = true)]
    pub used_public_crates: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReleasedNamespace {
    /// The patterns that are no longer claimed. Empty if there was no such claim.
    pub patterns: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NamespaceRequirement {
    /// Changes nothing, and only returns what is missing.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MissingNamespaces {
    /// Namespaces for the packages that have none. Claim those of your company, so that publishers can still create packages like these.
    pub missing: Vec<MissingNamespace>,
    /// Packages of the last 90 days that only administrators could have created.
    pub recently_created: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(example = json!({"namespace": "pypi:acme-*", "packages": ["pypi:acme-kit"]}))]
pub struct MissingNamespace {
    /// A guess from the beginning of the names. It can contain public packages, too.
    pub namespace: String,
    /// IDs of the packages in it that have no namespace.
    pub packages: Vec<String>,
}
