//! Parameters that several calls have in common.

use cratekeeper_domain::{CrateName, Rejection, Version};
use serde::Deserialize;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct CratePath {
    /// Name of the crate. Case does not matter, and `-` and `_` are equal.
    #[param(example = "serde_json", max_length = 64)]
    pub name: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct VersionPath {
    /// Name of the crate. Case does not matter, and `-` and `_` are equal.
    #[param(example = "serde_json", max_length = 64)]
    pub name: String,
    /// Version as published, including build metadata.
    #[param(example = "1.0.0", max_length = 150)]
    pub version: String,
}

impl VersionPath {
    pub(crate) fn parse(&self) -> Result<(CrateName, Version), Rejection> {
        Ok((CrateName::parse(&self.name)?, Version::parse(&self.version)?))
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct LoginPath {
    /// Login of the account.
    #[param(example = "alice", max_length = 64)]
    pub login: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct TeamPath {
    /// Name of the team, without `team:`.
    #[param(example = "platform", max_length = 64)]
    pub team: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct MemberPath {
    /// Name of the team, without `team:`.
    #[param(example = "platform", max_length = 64)]
    pub team: String,
    /// Login of the account.
    #[param(example = "alice", max_length = 64)]
    pub login: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct PatternPath {
    /// Name of a crate, ID of another package such as `image:secret/api`, or a prefix that ends in `*`.
    #[param(example = "secret-*", max_length = 207)]
    pub pattern: String,
}

/// A version of a mirrored crate, as a path names it.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct MirroredVersionPath {
    /// Name of the mirrored registry.
    #[param(example = "crates-io")]
    pub upstream: String,
    /// Name of the crate. Case does not matter.
    #[param(example = "serde")]
    pub name: String,
    /// Version as published, including build metadata.
    #[param(example = "1.0.0")]
    pub version: String,
}
