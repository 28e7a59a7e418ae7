//! Reservation of a backup location. A cluster reserves its location until some time after its next backup. A cluster restored from
//! the backup for a drill therefore leaves it alone. After a disaster the reservation expires, and the restored cluster continues
//! the backup.

use std::time::Duration;

use anyhow::Context;
use cratekeeper_store::{RecordStore, Stamp};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// Object that contains a time (RFC 3339). Backups of releases without reservations do not have it.
const RESERVED_UNTIL: &str = "reserved-until";
/// Maximum extra time, for clock differences and short outages. The extra time is never longer than a backup interval.
const MARGIN_MAX: Duration = Duration::from_secs(60 * 60);

pub(crate) struct Reservation {
    until: Option<OffsetDateTime>,
    stamp: Option<Stamp>,
}

impl Reservation {
    pub(crate) async fn find(record_store: &RecordStore) -> anyhow::Result<Reservation> {
        let object = record_store.get(RESERVED_UNTIL).await;
        let object = object.context("cannot read the reservation of the backup location")?;
        let text = object.as_ref().map(|it| String::from_utf8_lossy(&it.bytes));
        Ok(Reservation {
            until: text.and_then(|text| OffsetDateTime::parse(text.trim(), &Rfc3339).ok()),
            stamp: object.map(|object| object.stamp),
        })
    }

    /// Ends a reservation that no longer counts, for example because its cluster is gone.
    pub(crate) fn expired(self) -> Reservation {
        Reservation { until: None, ..self }
    }

    /// Returns the end of the reservation if it is still in force.
    pub(crate) fn in_force(&self, now: OffsetDateTime) -> Option<OffsetDateTime> {
        self.until.filter(|until| now < *until)
    }

    /// Reserves the location until two backups in a row are missing. The next one is due after `every`. A backup by hand, or of a stopped
    /// node, never shortens the reservation of the cluster's own backups.
    pub(crate) async fn renew(
        &self,
        record_store: &RecordStore,
        every: Duration,
    ) -> anyhow::Result<()> {
        let now = OffsetDateTime::now_utc();
        let until = now + 2 * every + every.min(MARGIN_MAX);
        let until = self.in_force(now).map_or(until, |reserved| reserved.max(until));
        let text = until.format(&Rfc3339)? + "\n";
        let stamp = self.stamp.as_ref();
        let renewed = record_store.replace(RESERVED_UNTIL, text.into(), stamp).await;
        renewed.context("cannot reserve the backup location")?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_reservation_in_force_is_never_shortened() {
        let directory = tempfile::tempdir().expect("a directory");
        let record_store = RecordStore::directory(directory.path().to_owned());
        let until = async |taken_over: bool, every: Duration| {
            let found = Reservation::find(&record_store).await.expect("reads");
            let found = if taken_over { found.expired() } else { found };
            found.renew(&record_store, every).await.expect("writes");
            let renewed = Reservation::find(&record_store).await.expect("reads");
            renewed.until.expect("a time")
        };
        let day = Duration::from_secs(24 * 60 * 60);
        let first = until(false, day).await;
        assert_eq!(until(false, Duration::ZERO).await, first);
        assert!(until(false, day).await > first);
        assert!(until(true, Duration::ZERO).await < first);
    }
}
