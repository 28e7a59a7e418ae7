//! The issuers of identity tokens that pages offer for new pipelines.

use cratekeeper_domain::Claims;
use cratekeeper_domain::pipeline::{belongs_to, github, gitlab};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{CiKind, CiSystem, PipelineFields};
use cratekeeper_services::app::App;

/// An issuer in the configuration.
pub(super) struct KnownIssuer<'a> {
    pub(super) name: &'a str,
    pub(super) url: &'a str,
}

pub(super) fn known_issuers(app: &App) -> impl Iterator<Item = KnownIssuer<'_>> {
    let issuers = app.authentication.issuers.all();
    issuers.map(|(name, url)| KnownIssuer { name, url })
}

impl<'a> KnownIssuer<'a> {
    fn belongs_to(&self, system: &str) -> bool {
        belongs_to(system, self.name, self.url)
    }

    /// Returns the CI system of this issuer if owners can add its pipelines without an administrator.
    pub(super) fn ci_system(&self) -> Option<CiSystem<'a>> {
        let kind = match self {
            _ if self.belongs_to("github") => CiKind::GitHub,
            _ if self.belongs_to("gitlab") => CiKind::GitLab,
            _ => return None,
        };
        let issuer = self.url;
        Some(CiSystem { issuer, kind })
    }

    /// Returns what identifies the jobs of the pipeline that an owner has described. Errors name the fields of the form.
    pub(super) fn claims(
        &self,
        kind: CiKind,
        fields: &PipelineFields<'_>,
    ) -> Result<Claims, ApiError> {
        let with_file = |file| match kind {
            CiKind::GitHub => github(fields.repository, file, None),
            CiKind::GitLab => gitlab(self.url, fields.repository, file, fields.only_protected),
        };
        let example = kind.usual_file();
        let mut of_all_files = with_file(example).map_err(|_| {
            ApiError::invalid("“Repository” needs the group and the name of the repository, such as `acme/anvils`")
        })?;
        if fields.file == PipelineFields::ALL_FILES {
            of_all_files.remove(kind.file_claim());
            return Ok(of_all_files);
        }
        with_file(fields.file).map_err(|_| {
            ApiError::invalid(format!(
                "“Workflow or file” needs the name of one file, such as `{example}`"
            ))
        })
    }
}
