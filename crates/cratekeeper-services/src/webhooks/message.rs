//! What receivers learn from an event: JSON for programs, and lines for people.

mod omissions;
mod package;
mod refusal;

use std::iter;
use std::sync::Arc;

use cratekeeper_base::random_bytes;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{Access, Event, PackageEvent, RecordedEvent, Timestamp};
use omissions::is_part_of_another;
use package::PackageData;
use refusal::RefusedData;
use serde::Serialize;

use super::chat::{Line, Link, joined, slack, teams};
use super::expiring::ExpiringData;
use super::findings::FindingsData;
use super::refused::refused_by;
use super::storage::StorageData;
use super::{EventType, MessageFormat, Webhook};
use crate::app::App;

pub struct Message {
    /// The same in every attempt. Receivers recognize repeated messages by it.
    pub id: String,
    kind: EventType,
    time_ms: u64,
    data: Data,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Data {
    Package(PackageData),
    Expiring(ExpiringData),
    Refused(RefusedData),
    Storage(StorageData),
    Findings(FindingsData),
    Test { registry: String, url: String },
}

#[derive(Serialize)]
struct JsonBody<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    timestamp: Timestamp,
    data: &'a Data,
}

impl Message {
    /// Returns `None` if the receiver needs no message about the event. Blocks for a while if the event changes the policy.
    pub(super) fn about(
        app: &Arc<App>,
        webhook: &Arc<Webhook>,
        kind: EventType,
        recorded: &RecordedEvent,
    ) -> Result<Option<Message>, ReadError> {
        let (cluster, public_url) = (&app.cluster, &app.settings.public_url);
        let data = if kind == EventType::VersionRefused {
            refused_by(app, webhook, recorded)?
                .map(|refused| Data::Refused(RefusedData::new(refused, recorded, public_url)))
        } else if let Event::Storage(event) = &recorded.event {
            StorageData::new(cluster, event, recorded, public_url)?.map(Data::Storage)
        } else if let Event::Findings(event) = &recorded.event {
            FindingsData::new(app, webhook, event, recorded.sequence)?.map(Data::Findings)
        } else if let Event::Package(PackageEvent::DeletionScheduled { releases, deletion }) =
            &recorded.event
        {
            ExpiringData::new(app, releases, deletion, recorded)?.map(Data::Expiring)
        } else if is_part_of_another(cluster, webhook, recorded)? {
            None
        } else {
            let id = cluster.read().published_id(&recorded.stream)?;
            id.map(|id| Data::Package(PackageData::new(&id, kind, recorded, public_url)))
        };
        let history = cluster.history()?.history;
        Ok(data.map(|data| Message {
            id: format!("{history}-{}", recorded.sequence),
            kind,
            time_ms: recorded.time_ms,
            data,
        }))
    }

    /// Removes the packages that the receiver may not learn about any more, apart from that of the event.
    pub(super) fn remove_hidden(&mut self, webhook: &Webhook, access: &Access) {
        match &mut self.data {
            Data::Refused(data) => data.refused.recall.remove_hidden(webhook, access),
            Data::Findings(data) => data.remove_hidden(webhook, access),
            Data::Package(_) | Data::Expiring(_) | Data::Storage(_) | Data::Test { .. } => {}
        }
    }

    pub fn test(app: &App) -> Message {
        Message {
            id: format!("test-{}", hex::encode(random_bytes::<16>())),
            kind: EventType::Test,
            time_ms: app.cluster.time_ms(),
            data: Data::Test {
                registry: app.settings.registry_name.clone(),
                url: app.settings.public_url.clone(),
            },
        }
    }

    /// Returns the body of a request. Programs get the same bytes in every attempt. Chats also get `others`, which are later messages.
    pub fn body<'a>(
        &'a self,
        format: MessageFormat,
        others: impl IntoIterator<Item = &'a Message>,
    ) -> Vec<u8> {
        let messages = iter::once(self).chain(others);
        let lines = || joined(messages.flat_map(Message::lines));
        let text = match format {
            MessageFormat::Standard => {
                let payload = JsonBody {
                    kind: self.kind.as_str(),
                    timestamp: Timestamp(self.time_ms),
                    data: &self.data,
                };
                serde_json::to_string(&payload).expect("plain data can always be serialized")
            }
            MessageFormat::Slack => slack(&lines()).to_string(),
            MessageFormat::Teams => teams(&lines()).to_string(),
        };
        text.into_bytes()
    }

    fn lines(&self) -> Vec<Line> {
        match &self.data {
            Data::Package(data) => vec![data.line(self.kind)],
            Data::Expiring(data) => vec![data.line()],
            Data::Refused(data) => data.lines(),
            Data::Storage(data) => vec![data.line()],
            Data::Findings(data) => data.lines(),
            Data::Test { registry, url } => vec![Line {
                links: vec![Link { text: registry.clone(), url: url.clone() }],
                text: " sent this test message".to_owned(),
            }],
        }
    }
}

fn author(recorded: &RecordedEvent) -> Option<String> {
    recorded.actor.login.as_ref().map(ToString::to_string)
}
