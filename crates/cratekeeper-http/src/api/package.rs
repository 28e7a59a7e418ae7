//! `/api/v1/package…` and `/api/v1/packages`: calls about packages of all formats.

pub mod attachments;
pub mod file;
pub mod history;
pub(crate) mod import;
pub(crate) mod last_downloads;
pub mod list;
pub mod manifests;
pub(crate) mod overview;
pub mod owners;
pub(crate) mod prune_plan;
pub mod retention;
pub mod sole_owners;
pub mod versions;

use cratekeeper_domain::PackageId;
use http::Uri;
use utoipa::IntoParams;

use crate::error::ApiError;
use crate::request::query::parameter;

/// IDs contain slashes. These would not be safe in a path, because some proxies decode or reject `%2F`.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct PackageParameter {
    /// ID of the package. That of a crate is its name.
    #[param(example = "image:platform/api")]
    id: String,
}

#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct VersionParameter {
    /// Version, as the package lists it.
    #[param(example = "1.0.0")]
    version: String,
}

#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct ReleaseParameter {
    /// Version, or the tag or digest of an image.
    #[param(example = "1.4.0")]
    version: String,
}

impl PackageParameter {
    /// Returns the ID in the query.
    pub(crate) fn read(uri: &Uri) -> Result<PackageId, ApiError> {
        let id = parameter(uri.query(), "id").ok_or_else(|| {
            ApiError::invalid(
                "the parameter `id` is missing: expected a package such as `anvils` or `image:platform/api`",
            )
        })?;
        Ok(PackageId::parse(&id)?)
    }
}

pub(crate) fn texts<T: ToString>(values: impl IntoIterator<Item = T>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}
