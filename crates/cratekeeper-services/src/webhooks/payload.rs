//! The events that a receiver gets in one message. For programs, it is always one. Chats get all that arrive within seconds of each other, so that the
//! release of a workspace is one message.

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::RecordedEvent;

use super::{Message, MessageFormat, Webhook};
use crate::app::App;

/// Maximum number of events in a payload, and of those that are read to fill it.
const EVENTS_MAX: usize = 100;
const EVENTS_READ_MAX: u64 = 1000;

pub(super) struct Payload {
    pub(super) first: Message,
    /// Later messages, each with its event. A package can get a reading limit before they are sent.
    others: Vec<(RecordedEvent, Message)>,
    /// Sequence of the first event.
    begin: u64,
    /// Sequence of the last event that belongs to the payload, or that the receiver does not get.
    pub(super) end: u64,
}

impl Payload {
    pub(super) fn new(sequence: u64, first: Message) -> Payload {
        Payload { first, others: Vec::new(), begin: sequence, end: sequence }
    }

    /// Adds later events, as far as there is space. Blocks for a while.
    pub(super) fn fill(
        mut self,
        app: &Arc<App>,
        webhook: &Arc<Webhook>,
    ) -> Result<Payload, ReadError> {
        while !self.is_full(webhook.format)
            && self.end < self.begin + EVENTS_READ_MAX
            && let Some(recorded) = app.cluster.event(self.end + 1)?
        {
            self.end = recorded.sequence;
            if let Some(kind) = webhook.selects(&app.cluster, &recorded)?
                && let Some(message) = Message::about(app, webhook, kind, &recorded)?
            {
                self.others.push((recorded, message));
            }
        }
        Ok(self)
    }

    pub(super) fn is_full(&self, format: MessageFormat) -> bool {
        EVENTS_MAX <= self.count() || format.full_bytes() <= self.body(format).len()
    }

    /// Removes everything after the first event. Perhaps the receiver only rejects one of them.
    pub(super) fn shrink(&mut self) {
        self.others.clear();
        self.end = self.begin;
    }

    /// Removes what the receiver may not learn any more.
    pub(super) fn remove_hidden(
        &mut self,
        cluster: &Cluster,
        webhook: &Webhook,
    ) -> Result<(), ReadError> {
        let mut selected = Vec::with_capacity(self.others.len());
        for (recorded, message) in self.others.drain(..) {
            if webhook.selects(cluster, &recorded)?.is_some() {
                selected.push((recorded, message));
            }
        }
        self.others = selected;
        let others = self.others.iter_mut().map(|(_, message)| message);
        for message in others.chain([&mut self.first]) {
            message.remove_hidden(webhook, &cluster.access());
        }
        Ok(())
    }

    /// Returns the number of messages.
    pub(super) fn count(&self) -> usize {
        1 + self.others.len()
    }

    pub(super) fn body(&self, format: MessageFormat) -> Vec<u8> {
        let others = self.others.iter().map(|(_, message)| message);
        self.first.body(format, others)
    }
}
