//! Queries about the releases of all packages, for recalls.

use std::ops::ControlFlow;

use cratekeeper_domain::Release;
use cratekeeper_state::projects;

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Visits the releases since a time, the newest first, including hidden and removed ones. `name_project` gets the URL of an issuer and the
    /// source of a job. Blocks for a while. Fails while this node still adds missing rows, which it does once after an upgrade.
    pub fn visit_releases(
        &self,
        since_ms: u64,
        name_project: &dyn Fn(&str, &str) -> Option<String>,
        visit: &mut dyn FnMut(Release<'_>) -> ControlFlow<()>,
    ) -> Result<(), ReadError> {
        let live = self.complete_state()?.live();
        let has_rows = projects::visit_releases(&live, since_ms, name_project, visit)?;
        has_rows.then_some(()).ok_or(ReadError::NotReady)
    }
}
