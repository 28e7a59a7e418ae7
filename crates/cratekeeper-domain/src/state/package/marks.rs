//! How yanks, removals and restores change a version. The fold and the rows share this.

use super::PackageVersion;
use crate::event::PackageEvent;
use crate::name::PackageId;
use crate::package::Mark;
use crate::retention::Retirement;

impl PackageVersion {
    /// Returns whether the version is removed, and no one can restore it. It then names no objects.
    pub fn is_gone(&self) -> bool {
        self.mark == Mark::Removed && self.retirement.is_none()
    }

    /// Returns the error message for clients if a rule has removed this version, also after it has expired.
    pub fn retention_refusal(&self, id: &PackageId, version: &str) -> Option<String> {
        let restorable = self.retirement.as_ref().map(|it| it.refusal(id, version));
        restorable.or_else(|| Some(self.expired.as_ref()?.final_refusal(id, version)))
    }

    /// Returns whether the event deploys a removed snapshot again. What was removed stays so.
    pub fn loses_files(&self, event: &PackageEvent) -> bool {
        self.is_gone()
            && matches!(event, PackageEvent::VersionMarked { mark, .. } if *mark != Mark::Removed)
    }

    /// Applies an event that marks, retires, restores or expires this version. Leaves its files as they are.
    pub fn fold_mark(&mut self, event: &PackageEvent, time_ms: u64) {
        match event {
            PackageEvent::VersionMarked { mark, message, .. } => match &mut self.retirement {
                Some(retirement) if *mark != Mark::Removed => {
                    retirement.mark = *mark;
                    retirement.message.clone_from(message);
                }
                _ => {
                    (self.retirement, self.expired) = (None, None);
                    self.mark = *mark;
                    self.message.clone_from(message);
                }
            },
            PackageEvent::VersionRetired { rule, restorable_until_ms, .. }
                if self.mark != Mark::Removed =>
            {
                let retirement = Retirement {
                    rule: rule.clone(),
                    retired_at_ms: time_ms,
                    restorable_until_ms: *restorable_until_ms,
                    mark: self.mark,
                    message: std::mem::take(&mut self.message),
                };
                (self.mark, self.message) = (Mark::Removed, retirement.version_message());
                self.retirement = Some(Box::new(retirement));
            }
            PackageEvent::VersionRestored { .. } => {
                if let Some(retirement) = self.retirement.take() {
                    (self.mark, self.message) = (retirement.mark, retirement.message);
                }
                self.restored_at_ms = Some(time_ms);
            }
            PackageEvent::VersionExpired { .. } if self.retirement.is_some() => {
                self.expired = self.retirement.take();
            }
            _ => {}
        }
    }
}
