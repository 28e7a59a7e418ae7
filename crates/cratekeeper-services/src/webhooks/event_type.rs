//! Types of the events that receivers of webhooks get. Their programs depend on these names.

use cratekeeper_domain::{
    CrateEvent, Event, FindingsEvent, ImageEvent, Mark, OwnershipEvent, PackageEvent, PublicEvent,
    QuotaLevel, RecordedEvent, StorageEvent, day_of,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventType {
    VersionPublished,
    VersionYanked,
    VersionUnyanked,
    VersionDeprecated,
    VersionRemoved,
    /// A retention rule has marked versions of one package.
    VersionExpiring,
    /// A person has canceled a deletion by a retention rule.
    VersionRestored,
    /// The policy refuses mirrored versions that are in use.
    VersionRefused,
    DocsStored,
    OwnerAdded,
    OwnerRemoved,
    /// The daily run of the retention rules has marked or deleted something, or canceled a deletion.
    RetentionCompleted,
    QuotaWarning,
    /// Releases in use have a new high vulnerability with a fix, or malware.
    VulnerabilityFound,
    /// Only sent on request.
    Test,
}

impl EventType {
    /// The types that a configuration can select.
    pub const ALL: [EventType; 14] = [
        EventType::VersionPublished,
        EventType::VersionYanked,
        EventType::VersionUnyanked,
        EventType::VersionDeprecated,
        EventType::VersionRemoved,
        EventType::VersionExpiring,
        EventType::VersionRestored,
        EventType::VersionRefused,
        EventType::DocsStored,
        EventType::OwnerAdded,
        EventType::OwnerRemoved,
        EventType::RetentionCompleted,
        EventType::QuotaWarning,
        EventType::VulnerabilityFound,
    ];

    pub fn as_str(self) -> &'static str {
        match self {
            EventType::VersionPublished => "version.published",
            EventType::VersionYanked => "version.yanked",
            EventType::VersionUnyanked => "version.unyanked",
            EventType::VersionDeprecated => "version.deprecated",
            EventType::VersionRemoved => "version.removed",
            EventType::VersionExpiring => "version.expiring",
            EventType::VersionRestored => "version.restored",
            EventType::VersionRefused => "version.refused",
            EventType::DocsStored => "docs.stored",
            EventType::OwnerAdded => "owner.added",
            EventType::OwnerRemoved => "owner.removed",
            EventType::RetentionCompleted => "retention.completed",
            EventType::QuotaWarning => "quota.warning",
            EventType::VulnerabilityFound => "vulnerability.found",
            EventType::Test => "test",
        }
    }

    /// Returns `None` for events that no receiver gets.
    pub(super) fn of(recorded: &RecordedEvent) -> Option<EventType> {
        let kind = match &recorded.event {
            // An import brings thousands of versions that everyone knows.
            Event::Crate(CrateEvent::VersionPublished { published_at_ms: Some(_), .. }) => {
                return None;
            }
            Event::Package(PackageEvent::FilesPublished { upload }) if upload.is_imported() => {
                return None;
            }
            Event::Crate(CrateEvent::VersionPublished { .. })
            | Event::Package(PackageEvent::FilesPublished { .. })
            | Event::Image(ImageEvent::TagSet { .. }) => EventType::VersionPublished,
            Event::Crate(CrateEvent::VersionYanked { .. }) => EventType::VersionYanked,
            Event::Crate(CrateEvent::VersionUnyanked { .. }) => EventType::VersionUnyanked,
            Event::Crate(CrateEvent::VersionRemoved { .. })
            | Event::Image(ImageEvent::TagRemoved { .. }) => EventType::VersionRemoved,
            Event::Package(PackageEvent::VersionMarked { mark, message, .. }) => match mark {
                Mark::Usable if message.is_empty() => EventType::VersionUnyanked,
                Mark::Usable => EventType::VersionDeprecated,
                Mark::Yanked => EventType::VersionYanked,
                Mark::Removed => EventType::VersionRemoved,
            },
            // What release 0.5.0 has hidden comes back with an earlier mark, which no plan has checked yet.
            Event::Package(PackageEvent::DeletionScheduled { deletion, .. })
                if deletion.scheduled_on == day_of(recorded.time_ms) =>
            {
                EventType::VersionExpiring
            }
            // What else the daily run does to single releases is only in its sums.
            Event::Package(PackageEvent::VersionRestored { .. })
            | Event::Image(ImageEvent::ManifestRestored { .. })
                if recorded.actor.login.is_some() =>
            {
                EventType::VersionRestored
            }
            Event::Storage(StorageEvent::RunCompleted { summary })
                if summary.retired() > 0 || summary.restored > 0 || summary.scheduled > 0 =>
            {
                EventType::RetentionCompleted
            }
            Event::Storage(StorageEvent::QuotaLevelChanged {
                level: QuotaLevel::Warning | QuotaLevel::Full,
                ..
            }) => EventType::QuotaWarning,
            Event::Crate(CrateEvent::DocsStored { .. }) => EventType::DocsStored,
            Event::Ownership(OwnershipEvent::OwnerAdded { .. }) => EventType::OwnerAdded,
            Event::Ownership(OwnershipEvent::OwnerRemoved { .. }) => EventType::OwnerRemoved,
            Event::Policy(_)
            | Event::Public(
                PublicEvent::PublicVersionRemoved { .. }
                | PublicEvent::PublicVersionReported { .. },
            ) => EventType::VersionRefused,
            Event::Findings(FindingsEvent::FindingsReported(report))
                if !report.packages.is_empty() =>
            {
                EventType::VulnerabilityFound
            }
            // See `refused_by_osv`. No ID of an advisory has this character.
            Event::Findings(FindingsEvent::FindingsReported(report))
                if report.advisories.iter().any(|key| key.contains('@')) =>
            {
                EventType::VersionRefused
            }
            _ => return None,
        };
        Some(kind)
    }
}
