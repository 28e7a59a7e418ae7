//! Carries the advisories into an air-gapped network.

use cratekeeper_base::now_ms;
use cratekeeper_domain::{Ecosystem, Format, PublicAdvisories};
use cratekeeper_store::RecordStoreError;
use futures::future::BoxFuture;

use super::Osv;

impl Osv {
    pub fn export(&self, format: Format) -> Option<PublicAdvisories> {
        self.of(format)?.list()
    }

    /// Returns the recorded list of any ecosystem, and the time at which it was current.
    pub fn export_recorded(
        &self,
        ecosystem: Ecosystem,
    ) -> BoxFuture<'_, Result<Option<(PublicAdvisories, u64)>, RecordStoreError>> {
        Box::pin(async move {
            let Some(kept) = self.find(ecosystem) else {
                return Ok(None);
            };
            let status = kept.record.status().await?;
            let list = kept.record.list().await?.list;
            let announced = list.filter(|it| status.revision <= it.revision());
            Ok(announced.map(|it| (it, status.current_ms())))
        })
    }

    /// Records the list of another registry, unless a later one is known. With a source, it is ignored, because it could lack reports of that.
    pub async fn import(
        &self,
        ecosystem: Ecosystem,
        list: PublicAdvisories,
        current_ms: Option<u64>,
    ) -> Result<(), RecordStoreError> {
        let Some(kept) = self.find(ecosystem).filter(|it| !it.has_source()) else {
            return Ok(());
        };
        let stored = kept.record.list().await?;
        let recorded = stored.list.as_ref().map_or(0, PublicAdvisories::revision);
        if list.revision() < recorded.max(kept.revision()) {
            return Ok(());
        }
        if recorded < list.revision() {
            kept.record.replace(&list, stored.stamp.as_ref()).await?;
        }

        let mut status = kept.record.status().await?;
        status.revision = list.revision();
        let known_ms = current_ms.unwrap_or(0).min(now_ms());
        status.copied_ms = Some(known_ms.max(status.current_ms()));
        kept.record.announce(&status).await?;
        // Until a list of contents names the ecosystem, it needs no memory.
        if kept.turn.is_none() || kept.known.borrow().has_looked {
            kept.adopt(list).await;
            kept.note_status(&status);
        }
        Ok(())
    }
}
