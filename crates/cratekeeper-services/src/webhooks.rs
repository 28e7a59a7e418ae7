//! Webhooks: the leader sends events about packages to the receivers in the configuration. The history is their queue, and a small object in the
//! tarball store says how far each of them is. So they miss nothing while leaders change, or while they are down.

mod affected;
mod chat;
mod delivery;
mod event_type;
mod expiring;
mod findings;
mod message;
mod payload;
mod position;
mod position_copy;
mod receiver;
mod refused;
mod retries;
mod storage;

use std::collections::BTreeSet;

pub use chat::MessageFormat;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Access, Event, Owner, OwnershipEvent, PackageId, Pattern, RecordedEvent, StorageEvent, StreamId,
};
pub use delivery::keep_delivering;
pub use event_type::EventType;
pub use message::Message;
pub use position::{Position, ResendError, ResendRequest, resend, stored_position};
pub use receiver::{Receiver, Secret};

/// A receiver of events, and which ones it gets.
pub struct Webhook {
    pub name: String,
    pub format: MessageFormat,
    /// Empty: all types, except those that would flood this receiver.
    pub events: Vec<EventType>,
    /// Empty: all packages without a reading limit.
    pub packages: Vec<Pattern>,
    /// Empty: packages of all owners.
    pub owners: BTreeSet<Owner>,
    pub receiver: Receiver,
}

impl Webhook {
    /// Returns the type of an event that the receiver gets. A few of these events are only parts of others, so that [`Message::about`] returns
    /// nothing for them.
    pub fn selects(
        &self,
        cluster: &Cluster,
        recorded: &RecordedEvent,
    ) -> Result<Option<EventType>, ReadError> {
        let kind = EventType::of(recorded);
        let is_default = |kind: &EventType| self.events.is_empty() && !self.is_flooded_by(*kind);
        let is_chosen = |kind: &EventType| is_default(kind) || self.events.contains(kind);
        let Some(kind) = kind.filter(is_chosen) else {
            return Ok(None);
        };
        let id = match &recorded.stream {
            StreamId::Crate(name) => name.id(),
            StreamId::Package(id) => id.clone(),
            StreamId::Image(name) => name.id(),
            StreamId::Storage => return Ok(self.gets_sums(kind, &recorded.event).then_some(kind)),
            // These events are about mirrored crates, and the message about them contains only selected ones.
            _ => return Ok(Some(kind)),
        };
        let is_selected = self.may_name(&id, &cluster.access())
            && self.follows_owner(cluster, &id, &recorded.event)?;
        Ok(is_selected.then_some(kind))
    }

    fn is_flooded_by(&self, kind: EventType) -> bool {
        match kind {
            // A worker can document hundreds of crates in a row.
            EventType::DocsStored => self.format.is_chat(),
            // A run can mark versions of thousands of packages, and this receiver gets their sum.
            EventType::VersionExpiring => self.packages.is_empty() && self.owners.is_empty(),
            _ => false,
        }
    }

    /// Sums are about no single package. So a receiver for some packages gets only the warnings of its teams, and what its `events` name.
    fn gets_sums(&self, kind: EventType, event: &Event) -> bool {
        let is_named = self.events.contains(&kind);
        match event {
            Event::Storage(StorageEvent::QuotaLevelChanged { team, .. })
                if !self.owners.is_empty() =>
            {
                self.owners.contains(&Owner::Team(team.clone()))
                    && (is_named || self.packages.is_empty())
            }
            _ => is_named || (self.packages.is_empty() && self.owners.is_empty()),
        }
    }

    /// Returns whether messages can name the package. Everyone in a chat reads them, so only its exact ID selects a package with a reading limit.
    fn may_name(&self, id: &PackageId, access: &Access) -> bool {
        let is_hidden = access.hides(id, &BTreeSet::new(), None);
        if is_hidden {
            let mut ids = self.packages.iter().filter_map(Pattern::package);
            return ids.any(|selected| selected == *id);
        }
        self.includes(id)
    }

    fn includes(&self, id: &PackageId) -> bool {
        self.packages.is_empty() || self.packages.iter().any(|pattern| pattern.matches(id))
    }

    /// Returns whether the package belongs to one of the chosen owners, or did until this event.
    fn follows_owner(
        &self,
        cluster: &Cluster,
        id: &PackageId,
        event: &Event,
    ) -> Result<bool, ReadError> {
        if let Event::Ownership(OwnershipEvent::OwnerRemoved { owner }) = event
            && self.owners.contains(owner)
        {
            return Ok(true);
        }
        self.follows(cluster, id)
    }

    fn follows(&self, cluster: &Cluster, id: &PackageId) -> Result<bool, ReadError> {
        Ok(self.owners.is_empty() || !self.owners.is_disjoint(&cluster.read().owners(id)?))
    }
}
