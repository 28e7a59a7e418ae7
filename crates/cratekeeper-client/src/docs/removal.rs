//! Keeps the worker from restoring documentation that an owner has removed. The crate's history records each removal.

use cratekeeper_api::{AnyEventList, EventContent, Version};
use serde::Deserialize;
use serde_json::Value;

use super::CrateVersion;
use crate::client::{Api, Retry, if_found};

const EVENTS_PER_PAGE: usize = 1000;

impl CrateVersion {
    /// Like `look_up`, but also returns `None` if documentation of this version was ever removed.
    pub(super) async fn look_up_for_worker(&self, api: &Api) -> anyhow::Result<Option<Version>> {
        // In the other order, a removal between the two requests would look like missing documentation.
        let version = self.look_up(api).await?;
        let was_removed = if_found(self.had_docs_removed(api).await)?;
        Ok(version.filter(|_| was_removed == Some(false)))
    }

    async fn had_docs_removed(&self, api: &Api) -> anyhow::Result<bool> {
        let is_removal = |event: &Value| match EventContent::deserialize(event) {
            Ok(EventContent::DocsRemoved { version }) => version == self.version,
            _ => false,
        };

        let mut before = None;
        loop {
            let page: AnyEventList = api
                .get(&["package", "history"])
                .query("id", &self.krate)
                .query("limit", EVENTS_PER_PAGE)
                .query_if_some("before", before)
                .retry(Retry::FAULTS)
                .json()
                .await?;
            let has_removal = page.events.iter().any(is_removal);
            if has_removal || page.next.is_none() {
                return Ok(has_removal);
            }
            before = page.next;
        }
    }
}
