//! What receivers learn from an event: JSON for programs, and lines for people.

use std::iter;
use std::sync::Arc;

use cratekeeper_api::mirrored::denied_target;
use cratekeeper_base::random_bytes;
use cratekeeper_base::timestamp::rfc3339;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::OWNERS_PER_REQUEST_MAX;
use cratekeeper_domain::page_address::{package_page, version_page};
use cratekeeper_domain::{
    Access, CrateEvent, Event, ImageEvent, Mark, OwnershipEvent, PackageEvent, PackageId,
    PackagePart, RecordedEvent, StreamId, Tag, Version,
};
use serde::Serialize;

use super::chat::{Line, Link, joined, shortened, slack, teams};
use super::expiring::{ExpiringData, shown_name};
use super::findings::FindingsData;
use super::refused::{RefusedVersion, RefusedVersions, refused_by};
use super::storage::StorageData;
use super::{EventType, MessageFormat, Webhook};
use crate::app::App;
use crate::releases::new_versions::{Audience, is_news};

/// An import yanks a version right after it has published it.
const IMPORT_MS: u64 = 60 * 1000;
/// Number of accounts that a chat names for a refused version.
const LOGINS_NAMED_MAX: usize = 5;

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
struct PackageData {
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// Build of a Maven snapshot.
    #[serde(skip_serializing_if = "Option::is_none")]
    build: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<String>,
    /// `None` if the registry has made the change itself.
    author: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    checksum: Option<String>,
    url: String,
    sequence: u64,
}

#[derive(Serialize)]
struct RefusedData {
    #[serde(flatten)]
    refused: RefusedVersions,
    author: Option<String>,
    sequence: u64,
    #[serde(skip)]
    public_url: String,
}

#[derive(Serialize)]
struct JsonBody<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    timestamp: String,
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
            refused_by(app, webhook, recorded)?.map(|refused| {
                Data::Refused(RefusedData {
                    refused,
                    author: author(recorded),
                    sequence: recorded.sequence,
                    public_url: public_url.clone(),
                })
            })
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
            let id = cluster.published_id(&recorded.stream)?;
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
                    timestamp: rfc3339(self.time_ms),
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

impl PackageData {
    fn new(
        id: &PackageId,
        kind: EventType,
        recorded: &RecordedEvent,
        public_url: &str,
    ) -> PackageData {
        let change = recorded.event.version_change();
        let version = match &recorded.event {
            Event::Crate(CrateEvent::DocsStored { version, .. }) => Some(version.to_string()),
            Event::Package(PackageEvent::VersionRestored { version }) => Some(version.clone()),
            Event::Image(ImageEvent::ManifestRestored { tags, .. }) => {
                tags.first().map(Tag::to_string)
            }
            _ => change.as_ref().map(|change| change.version.clone()),
        };
        let page = match &version {
            Some(version) => version_page(id, version),
            None => package_page(id),
        };
        let owner = match &recorded.event {
            Event::Ownership(
                OwnershipEvent::OwnerAdded { owner } | OwnershipEvent::OwnerRemoved { owner },
            ) => Some(owner.to_string()),
            _ => None,
        };
        let checksum = match &recorded.event {
            Event::Crate(CrateEvent::VersionPublished { checksum, .. }) => {
                Some(checksum.to_string())
            }
            Event::Image(
                ImageEvent::TagSet { digest, .. } | ImageEvent::ManifestRestored { digest, .. },
            ) => Some(digest.to_string()),
            _ => None,
        };
        let build = match &recorded.event {
            Event::Package(PackageEvent::FilesPublished { upload }) => Some(upload.build.clone()),
            _ => None,
        };
        // The text about a new version is its description.
        let reason = change.filter(|_| kind != EventType::VersionPublished);
        let reason = reason.map(|change| change.text.to_owned());
        PackageData {
            name: id.to_string(),
            version,
            build: build.filter(|build| !build.is_empty()),
            owner,
            author: author(recorded),
            reason: reason.filter(|reason| !reason.is_empty()),
            checksum,
            url: format!("{public_url}{page}"),
            sequence: recorded.sequence,
        }
    }

    /// Returns a line such as `anvils 1.2.0 removed by alice: leaks sockets`.
    fn line(&self, kind: EventType) -> Line {
        let mut named = self.name.clone();
        if let Some(version) = &self.version {
            named = format!("{named} {version}");
        }
        let owner = self.owner.as_deref().unwrap_or_default();
        let mut text = match kind {
            EventType::DocsStored => ": new documentation".to_owned(),
            EventType::OwnerAdded => format!(": owner {owner} added"),
            EventType::OwnerRemoved => format!(": owner {owner} removed"),
            _ => {
                let outcome = kind.as_str().rsplit('.').next();
                format!(" {}", outcome.unwrap_or_default())
            }
        };
        if let Some(author) = &self.author {
            text = format!("{text} by {author}");
        }
        if let Some(reason) = &self.reason {
            text = format!("{text}: {}", shortened(reason));
        }
        let link = Link { text: named, url: self.url.clone() };
        Line { links: vec![link], text }
    }
}

impl RefusedData {
    /// Returns a line for each version, one for those that are not listed, and some about projects and releases.
    fn lines(&self) -> Vec<Line> {
        let line = |refused: &RefusedVersion| {
            let version = &refused.version;
            let (upstream, name) = (&version.upstream, &version.name);
            // Capital letters matter only in the names of public packages.
            let page = if refused.is_public {
                format!("/upstream/{upstream}/{name}")
            } else {
                format!("/upstream/{upstream}/{}", name.to_lowercase())
            };
            let link = Link {
                text: format!("{upstream}/{name} {}", version.version),
                url: format!("{}{page}", self.public_url),
            };
            let (rule, users) = (&version.rule, refused.users());
            let verdict = match denied_target(rule) {
                Some(_) => "denied by the policy".to_owned(),
                None => format!("refused by the rule `{rule}`"),
            };
            Line { links: vec![link], text: format!(" {verdict}, but in use by {users}") }
        };
        let mut lines: Vec<Line> = self.refused.refused.iter().map(line).collect();
        let others = self.refused.total - lines.len();
        if others > 0 {
            lines.push(Line { links: Vec::new(), text: format!("and {others} more") });
        }
        lines.extend(self.refused.recall.lines());
        lines
    }
}

impl RefusedVersion {
    /// Names the accounts that have used the version, or some of them: `alice, bob and 3 more`.
    fn users(&self) -> String {
        let named = self.version.logins.iter().take(LOGINS_NAMED_MAX);
        let named: Vec<&str> = named.map(String::as_str).collect();
        match self.logins_total - named.len() {
            // Only the last 90 days have names.
            _ if named.is_empty() && self.is_public => "unknown clients".to_owned(),
            _ if named.is_empty() => "clients without a token".to_owned(),
            0 => named.join(", "),
            others => format!("{} and {others} more", named.join(", ")),
        }
    }
}

fn author(recorded: &RecordedEvent) -> Option<String> {
    recorded.actor.login.as_ref().map(ToString::to_string)
}

/// Returns whether an event is a part of something that the receiver learns from another one, or does not have to know: the first owners of a
/// package, files with which builds cannot choose a version yet or could do so before, yanks of an import, and the platforms and signatures of a restored image.
fn is_part_of_another(
    cluster: &Cluster,
    webhook: &Webhook,
    recorded: &RecordedEvent,
) -> Result<bool, ReadError> {
    match &recorded.event {
        Event::Ownership(_) => {
            let first = cluster.stream_events(&recorded.stream, Some(2), 1)?;
            Ok(first.iter().any(|first| first.request == recorded.request))
        }
        Event::Crate(CrateEvent::VersionYanked { version }) => {
            is_import(cluster, &recorded.stream, recorded, version)
        }
        Event::Image(ImageEvent::ManifestRestored { digest, .. }) => {
            let StreamId::Image(image) = &recorded.stream else {
                return Ok(false);
            };
            Ok(shown_name(cluster, &image.id(), &digest.to_string())?.is_none())
        }
        // An import only yanks and deprecates.
        Event::Package(PackageEvent::VersionMarked { version, mark, message })
            if *mark == Mark::Yanked || (*mark == Mark::Usable && !message.is_empty()) =>
        {
            is_imported_mark(cluster, recorded, version)
        }
        _ => {
            let audience =
                if webhook.format.is_chat() { Audience::People } else { Audience::Programs };
            Ok(!is_news(cluster, recorded, audience)?)
        }
    }
}

/// Returns whether the same person has imported the whole version just before it was marked.
fn is_imported_mark(
    cluster: &Cluster,
    marked: &RecordedEvent,
    version: &str,
) -> Result<bool, ReadError> {
    let StreamId::Package(id) = &marked.stream else {
        return Ok(false);
    };
    let package = cluster.package_parts(id, &[PackagePart::Version(version)])?;
    let known = package.iter().filter_map(|it| it.versions.get(version));
    let files = known.flat_map(|known| known.files.values());
    let earlier = files.filter(|it| it.sequence < marked.sequence);
    // Receivers know a version that was published here.
    let is_imported = earlier.clone().all(|it| it.imported.is_some());
    let last = earlier.map(|file| file.sequence).max();
    let Some(sequence) = last.filter(|_| is_imported) else {
        return Ok(false);
    };
    Ok(cluster.event(sequence)?.is_some_and(|import| {
        import.actor.login == marked.actor.login && marked.time_ms - import.time_ms < IMPORT_MS
    }))
}

/// Returns whether the same person has imported the version just before this event.
fn is_import(
    cluster: &Cluster,
    stream: &StreamId,
    yanked: &RecordedEvent,
    version: &Version,
) -> Result<bool, ReadError> {
    // An import also adds the owners of a new crate.
    let before = Some(yanked.position);
    let earlier = cluster.stream_events(stream, before, OWNERS_PER_REQUEST_MAX + 1)?;
    let mut earlier = earlier.iter();
    let published = earlier.find(|it| !matches!(it.event, Event::Ownership(_)));
    Ok(published.is_some_and(|published| {
        let is_imported = matches!(
            &published.event,
            Event::Crate(CrateEvent::VersionPublished { facts, published_at_ms: Some(_), .. })
                if facts.version == *version
        );
        is_imported
            && published.actor.login == yanked.actor.login
            && yanked.time_ms - published.time_ms < IMPORT_MS
    }))
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::NewlyRefused;

    use super::*;

    #[test]
    fn chats_get_one_line_for_each_event() {
        let data = |version: Option<&str>, reason: Option<&str>| PackageData {
            name: "anvils".to_owned(),
            version: version.map(str::to_owned),
            build: None,
            owner: Some("team:forge".to_owned()),
            author: Some("alice".to_owned()),
            reason: reason.map(str::to_owned),
            checksum: None,
            url: "https://crates.example.com/crates/anvils".to_owned(),
            sequence: 4712,
        };
        let removed = data(Some("1.2.0"), Some("it contained\r\na <key>"));
        let lines = [
            data(Some("1.2.0"), None).line(EventType::VersionPublished),
            removed.line(EventType::VersionRemoved),
            data(Some("1.2.0"), None).line(EventType::DocsStored),
            data(None, None).line(EventType::OwnerAdded),
            data(None, None).line(EventType::OwnerRemoved),
        ];
        let message = slack(&lines);
        let link = "<https://crates.example.com/crates/anvils|";
        let text = message["text"].as_str().expect("a text");
        insta::assert_snapshot!(text.replace(link, "<"), @r"
        <anvils 1.2.0> published by alice
        <anvils 1.2.0> removed by alice: it contained a &lt;key&gt;
        <anvils 1.2.0>: new documentation by alice
        <anvils>: owner team:forge added by alice
        <anvils>: owner team:forge removed by alice
        ");
        assert_eq!(shortened(&"ü".repeat(1000)).chars().count(), 301);
    }

    #[test]
    fn messages_count_the_accounts_that_they_do_not_name() {
        let users = |logins: &[&str], logins_total| {
            let logins = logins.iter().map(ToString::to_string).collect();
            let version = NewlyRefused {
                upstream: "crates-io".to_owned(),
                name: "arrayref".to_owned(),
                version: "0.3.10".to_owned(),
                rule: "malware".to_owned(),
                logins,
            };
            let refused = RefusedVersion { version, logins_total, is_public: false };
            refused.users()
        };
        assert_eq!(users(&[], 0), "clients without a token");
        assert_eq!(users(&["alice", "ci"], 2), "alice, ci");
        let six = ["a", "b", "c", "d", "e", "f"];
        assert_eq!(users(&six, 30), "a, b, c, d, e and 25 more");
    }
}
