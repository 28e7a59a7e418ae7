//! What happens after a receiver has refused an event several times. Either the receiver is switched off, and must still get the event when it works
//! again, or it does not understand this event, which must not stop all others. A later event tells the difference.

use cratekeeper_domain::RecordedEvent;
use tokio::task::yield_now;
use tokio::time::sleep;

use super::{Delivery, End, count};
use crate::webhooks::Message;
use crate::webhooks::payload::Payload;

/// Events after one that the receiver has refused.
pub(super) struct LaterEvents {
    /// Sequence of the last event that was tried, or that the receiver does not get.
    after: u64,
    /// Whether the last answer blamed an event. Otherwise, the receiver is down, and its answers to other events would not tell anything.
    pub(super) are_due: bool,
}

impl LaterEvents {
    pub(super) fn new(after: u64) -> LaterEvents {
        LaterEvents { after, are_due: false }
    }
}

impl Delivery<'_> {
    /// Returns the first event that is due, and that the receiver has not seen yet.
    pub(super) async fn untried(
        &self,
        later: &mut LaterEvents,
    ) -> Result<Option<(RecordedEvent, Message)>, End> {
        while later.are_due
            && let Some(recorded) = self.app.cluster.event(later.after + 1)?
        {
            if let Some(kind) = self.webhook.selects(&self.app.cluster, &recorded)?
                && let Some(message) = self.message(kind, &recorded).await?
            {
                return Ok(Some((recorded, message)));
            }
            later.after = recorded.sequence;
            yield_now().await;
        }
        Ok(None)
    }

    /// Sends later events, each of them once, until the receiver accepts one. Then it works, so it gets the refused events a last time.
    pub(super) async fn try_later_events(&mut self, later: &mut LaterEvents) -> Result<(), End> {
        let interval = self.webhook.format.interval();
        while let Some((recorded, message)) = self.untried(later).await? {
            sleep(interval).await;
            self.must_lead()?;
            self.save_or_check().await?;
            self.wait_for_files(&recorded).await?;
            self.show_everywhere().await?;
            // In the meantime, the package may have got a reading limit.
            if self.webhook.selects(&self.app.cluster, &recorded)?.is_none() {
                continue;
            }
            let mut payload = Payload::new(recorded.sequence, message);
            payload.remove_hidden(&self.app.cluster, self.webhook)?;
            let answer = self.attempt(&payload).await;
            if answer.is_accepted() {
                count(self.webhook, "accepted", 1);
                self.note_working(interval);
                self.ahead = Some(recorded.sequence);
                later.are_due = false;
                break;
            }
            count(self.webhook, "failed", 1);
            later.are_due = answer.blames_message();
            if later.are_due {
                later.after = recorded.sequence;
            }
        }
        Ok(())
    }
}
