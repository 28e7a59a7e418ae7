//! Messages about the versions, documentation and owners of an own package.

use cratekeeper_domain::page_address::{package_page, version_page};
use cratekeeper_domain::{
    CrateEvent, Event, ImageEvent, OwnershipEvent, PackageEvent, PackageId, RecordedEvent, Tag,
};
use serde::Serialize;

use super::author;
use crate::webhooks::EventType;
use crate::webhooks::chat::{Line, Link, shortened};

#[derive(Serialize)]
pub(super) struct PackageData {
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

impl PackageData {
    pub(super) fn new(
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
    pub(super) fn line(&self, kind: EventType) -> Line {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::webhooks::chat::slack;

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
}
