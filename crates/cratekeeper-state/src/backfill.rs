//! Rows that older releases do not have, although they store the events for them. Such rows are updated in the same batch that stores an event,
//! and catch up in the background with the events that were stored without them.

use cratekeeper_domain::{Event, StreamId};

use super::database::Database;
use super::error::StorageError;
use super::families::Family;
use super::history::records;
use super::origin::Origin;
use super::staged::StagedWrites;
use super::values::recorded;

/// Size of the records that `catch_up` reads for one write. Apply waits for that write, so it must take only some milliseconds.
const BATCH_BYTES: usize = 64 << 10;

type Projection =
    fn(&mut StagedWrites<'_>, &StreamId, &Event, &Origin<'_>) -> Result<(), StorageError>;

/// One kind of such rows.
pub struct BackfilledProjection {
    /// What the rows are about.
    pub name: &'static str,
    /// Key of the sequence of the newest event that the rows include.
    pub(super) cursor: &'static [u8],
    /// Adds one event. It may read earlier events and its own rows. All other rows can be ahead.
    pub(super) project: Projection,
}

impl BackfilledProjection {
    /// Adds one event to the rows. Does nothing while an earlier event is missing, because `catch_up` then adds this one, too.
    pub(super) fn add_event(
        &self,
        staged: &mut StagedWrites<'_>,
        stream: &StreamId,
        event: &Event,
        origin: &Origin<'_>,
    ) -> Result<(), StorageError> {
        if staged.sequence(self.cursor)? + 1 != origin.sequence {
            return Ok(());
        }

        (self.project)(staged, stream, event, origin)?;
        staged.put(Family::Meta, self.cursor, origin.sequence.to_be_bytes().to_vec());
        Ok(())
    }

    /// Adds the next events that were stored without these rows. Returns false if there are none. Nothing else may write at the same time.
    pub fn catch_up(&self, database: &Database) -> Result<bool, StorageError> {
        self.catch_up_by(database, BATCH_BYTES)
    }

    pub(super) fn catch_up_by(
        &self,
        database: &Database,
        bytes: usize,
    ) -> Result<bool, StorageError> {
        let newest = database.head()?.sequence;
        let mut staged = StagedWrites::new(database);
        let after = staged.sequence(self.cursor)?;
        if newest <= after {
            return Ok(false);
        }

        for record in records(database, after, newest, bytes)? {
            let next = recorded(&record)?;
            self.add_event(&mut staged, &next.stream, &next.event, &Origin::from(&next))?;
        }
        staged.write()?;
        Ok(true)
    }

    /// Returns whether the rows include all events.
    pub(super) fn is_complete(&self, database: &Database) -> Result<bool, StorageError> {
        // In this order, an event that arrives in between does not look like a missing one.
        let newest = database.head()?.sequence;
        Ok(newest <= StagedWrites::new(database).sequence(self.cursor)?)
    }
}
