//! Packages of other languages over time. As for crates, the rules are written a second time here.

use std::collections::BTreeMap;

use cratekeeper_domain::{Checksum, Event, Mark, PackageEvent, PackageId, RecordedEvent, Upload};

use super::ownership::{OwnershipLog, Package};
use super::retirements::RetirementLog;

#[derive(Debug, Default)]
pub(super) struct Packages(BTreeMap<PackageId, PackageLog>);

#[derive(Debug, Default)]
struct PackageLog {
    ownership: OwnershipLog,
    versions: BTreeMap<String, VersionLog>,
    tags: BTreeMap<String, String>,
    /// A retired version keeps the mark that a restore brings back.
    retirements: RetirementLog,
}

#[derive(Debug, Default)]
struct VersionLog {
    files: BTreeMap<String, Checksum>,
    mark: Mark,
    message: String,
}

impl Packages {
    /// Returns what is known about a package before this event.
    pub(super) fn package(&mut self, id: &PackageId, recorded: &RecordedEvent) -> Package<'_> {
        let package = self.0.entry(id.clone()).or_default();
        let version = match &recorded.event {
            Event::Package(PackageEvent::FilesPublished { upload }) => Some(&upload.version),
            Event::Package(PackageEvent::DistTagSet { version, .. }) => version.as_ref(),
            _ => None,
        };
        Package {
            id: id.to_string(),
            is_new: package.versions.keys().all(|known| Some(known) == version),
            ownership: &package.ownership,
        }
    }

    /// Applies the next event of a package. The error explains why the event cannot follow those before it.
    pub(super) fn fold(&mut self, id: &PackageId, recorded: &RecordedEvent) -> Result<(), String> {
        let package = self.0.entry(id.clone()).or_default();
        match &recorded.event {
            Event::Package(PackageEvent::PackageCreated) => {
                if package.ownership.is_created() {
                    return Err("the package exists already".to_owned());
                }
                package.ownership.create(recorded);
                Ok(())
            }
            _ if !package.ownership.is_created() => {
                Err("the package does not exist yet".to_owned())
            }
            Event::Ownership(event) => package.ownership.fold(recorded.sequence, event),
            Event::Package(event) => package.fold(id, event, recorded),
            other => Err(format!("{other:?} does not belong to a package")),
        }
    }
}

impl PackageLog {
    fn fold(
        &mut self,
        id: &PackageId,
        event: &PackageEvent,
        recorded: &RecordedEvent,
    ) -> Result<(), String> {
        match event {
            PackageEvent::PackageCreated => Ok(()),
            PackageEvent::FilesPublished { upload } => self.publish(id, upload),
            PackageEvent::VersionMarked { version, mark, message } => {
                let known = self.versions.get_mut(version);
                let known = known.ok_or_else(|| format!("there is no version {version}"))?;
                if known.mark == Mark::Removed {
                    // New builds of a snapshot can follow.
                    if *mark != Mark::Usable || !id.is_snapshot(version) {
                        return Err(format!("version {version} was removed permanently"));
                    }
                    known.files.clear();
                }
                if (known.mark, &known.message) == (*mark, message) {
                    return Err("it changes nothing".to_owned());
                }
                (known.mark, known.message) = (*mark, message.clone());
                if *mark == Mark::Removed && self.retirements.contains(version) {
                    self.retirements.end(version)?;
                }
                Ok(())
            }
            PackageEvent::VersionRetired { version, restorable_until_ms, .. } => {
                if self.versions.get(version).is_none_or(|it| it.mark == Mark::Removed) {
                    return Err(format!("there is no version {version}"));
                }
                self.retirements.retire(version, *restorable_until_ms, recorded)
            }
            PackageEvent::VersionRestored { version } => {
                if self.versions.get(version).is_none_or(|it| it.mark == Mark::Removed) {
                    return Err(format!("there is no version {version}"));
                }
                self.retirements.restore(version);
                Ok(())
            }
            PackageEvent::VersionExpired { version } => {
                self.retirements.expire(version, recorded)?;
                self.versions.entry(version.clone()).or_default().mark = Mark::Removed;
                Ok(())
            }
            PackageEvent::KeepSet { .. }
            | PackageEvent::DeletionScheduled { .. }
            | PackageEvent::DeletionCanceled { .. } => self.retirements.fold(event, recorded),
            PackageEvent::DistTagSet { tag, version } => {
                let before = match version {
                    Some(version) if !self.versions.contains_key(version) => {
                        return Err(format!("there is no version {version}"));
                    }
                    Some(version) => self.tags.insert(tag.clone(), version.clone()),
                    None => self.tags.remove(tag),
                };
                if before == *version {
                    return Err("it changes nothing".to_owned());
                }
                Ok(())
            }
        }
    }

    fn publish(&mut self, id: &PackageId, upload: &Upload) -> Result<(), String> {
        if upload.files.is_empty() {
            return Err("it has no files".to_owned());
        }
        if self.retirements.contains(&upload.version) {
            return Err(format!("version {} is retired", upload.version));
        }
        let version = self.versions.entry(upload.version.clone()).or_default();
        if version.mark == Mark::Removed {
            return Err(format!("version {} was removed permanently", upload.version));
        }
        // Only the names of some files contain a build.
        let can_replace = upload.build.is_empty() && id.is_snapshot(&upload.version);
        for file in &upload.files {
            let before = version.files.insert(file.name.clone(), file.checksum);
            if before.is_some() && !can_replace {
                return Err(format!("the file {} exists already", file.name));
            }
        }
        Ok(())
    }
}
