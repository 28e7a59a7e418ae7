//! What the loss of the blob storage, or of all volumes, would cost now. Whatever a node cannot confirm does not count as protection.

use std::path::Path;

use cratekeeper_api::DataAtRisk;
use cratekeeper_domain::Timestamp;

use crate::place::PlaceSettings;

/// Which places would be lost together.
#[derive(Debug, Clone, Copy, Default)]
pub struct StorageLayout {
    is_bucket: bool,
    store_on_volumes: Overlap,
    backup_in_store: Overlap,
    backup_on_volumes: Overlap,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Overlap {
    #[default]
    None,
    /// Two directories can share a disk, and two endpoints a server.
    Possible,
    Certain,
}

impl StorageLayout {
    pub fn new(
        data_dir: &Path,
        store: &PlaceSettings,
        backup: Option<&PlaceSettings>,
    ) -> StorageLayout {
        let volumes = PlaceSettings::Directory(data_dir.to_owned());
        let store_on_volumes = overlap(store, &volumes);
        let store = if store_on_volumes == Overlap::Certain { &volumes } else { store };
        StorageLayout {
            is_bucket: matches!(store, PlaceSettings::S3(_)),
            store_on_volumes,
            backup_in_store: backup.map_or(Overlap::None, |it| overlap(it, store)),
            backup_on_volumes: backup.map_or(Overlap::None, |it| overlap(it, &volumes)),
        }
    }

    /// Returns whether the backup would be lost together with the blob storage.
    pub fn is_backup_in_store(&self) -> bool {
        self.backup_in_store == Overlap::Certain
    }
}

/// Returns whether `place` would be lost together with `other`.
fn overlap(place: &PlaceSettings, other: &PlaceSettings) -> Overlap {
    match (place, other) {
        (_, PlaceSettings::Directory(directory)) if place.is_below_unless_slow(directory) => {
            Overlap::Certain
        }
        (PlaceSettings::Directory(_), PlaceSettings::Directory(_)) => Overlap::Possible,
        (PlaceSettings::S3(one), PlaceSettings::S3(other)) if one.bucket == other.bucket => {
            if one.endpoint == other.endpoint { Overlap::Certain } else { Overlap::Possible }
        }
        _ => Overlap::None,
    }
}

/// What a backup contains of this registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coverage {
    Empty,
    Unreadable,
    OtherHistory,
    Until { sequence: u64, time: Option<Timestamp>, packages_until: Option<u64> },
}

/// What a node knows about the copies of its registry.
pub(crate) struct Protection {
    pub(crate) layout: StorageLayout,
    /// Sequence of the cluster's newest event. `None` without contact with the leader.
    pub(crate) newest: Option<u64>,
    /// `None` without `backup.to`.
    pub(crate) backup: Option<Coverage>,
    /// `None` if the nodes save no events in the blob storage.
    pub(crate) saved_events: Option<Coverage>,
}

/// Ordered from the worst to the best. Texts give the reason.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    Everything(&'static str),
    Unknown(&'static str),
    /// What came after the event with this sequence and time.
    After(u64, Option<Timestamp>),
    Nothing,
}

impl Loss {
    fn as_str(self) -> &'static str {
        match self {
            Loss::Everything(_) => "everything",
            Loss::Unknown(_) => "unknown",
            Loss::After(..) => "partial",
            Loss::Nothing => "nothing",
        }
    }

    fn describe(self, things: &str, everything: &str) -> String {
        match self {
            Loss::Everything(reason) => format!("would cost {everything} ({reason})"),
            Loss::Unknown(reason) => format!("could cost {everything} ({reason})"),
            Loss::After(sequence, time) => {
                let time = time.map(|it| format!(" ({})", it.whole_seconds())).unwrap_or_default();
                format!("would cost any {things} after event {sequence}{time}")
            }
            Loss::Nothing => format!("would cost no {things}"),
        }
    }
}

impl Protection {
    pub(crate) fn assess(&self) -> DataAtRisk {
        let StorageLayout { is_bucket, store_on_volumes, backup_in_store, backup_on_volumes } =
            self.layout;
        let (packages, events) = (self.loss_of_packages(), self.loss_of_events());
        let of_packages = packages.describe("packages", "all packages");
        let of_events = events.describe("changes", "the whole registry");

        let (volumes, mut summary) = if store_on_volumes == Overlap::Certain {
            let cost = match events {
                Loss::Nothing if packages < events => of_packages,
                Loss::After(..) if packages < events => format!("{of_packages}, and {of_events}"),
                _ => of_events,
            };
            (
                events.min(packages),
                format!("Losing all volumes, which also hold the packages, {cost}."),
            )
        } else {
            let store = if is_bucket { "bucket" } else { "blob storage" };
            (events, format!("Losing the {store} {of_packages}. Losing all volumes {of_events}."))
        };

        let survives = |loss| matches!(loss, Loss::After(..) | Loss::Nothing);
        let may_share_disk = [store_on_volumes, backup_on_volumes].contains(&Overlap::Possible);
        if (survives(packages) && backup_in_store == Overlap::Possible)
            || (survives(events) && may_share_disk)
        {
            summary.push_str(" This assumes that the other locations use separate storage.");
        }
        if !survives(packages.min(events)) {
            summary.push_str(" Nodes cannot see copies that a CronJob or script makes elsewhere.");
        }
        DataAtRisk {
            blob_storage: packages.as_str().to_owned(),
            volumes: volumes.as_str().to_owned(),
            summary,
        }
    }

    fn loss_of_packages(&self) -> Loss {
        match self.backup {
            Some(_) if self.layout.is_backup_in_store() => {
                Loss::Everything("the backup is stored there, too")
            }
            Some(Coverage::Until { packages_until: None, .. }) => {
                Loss::Everything("the backup has none, see `backup.packages`")
            }
            Some(Coverage::Until { packages_until: Some(0), .. }) => {
                Loss::Unknown("the backup is incomplete")
            }
            Some(Coverage::Until { sequence, packages_until: Some(until), .. })
                if until < sequence =>
            {
                Loss::After(until, None)
            }
            _ => self.loss_despite_backup(),
        }
    }

    fn loss_of_events(&self) -> Loss {
        let despite_backup = match self.layout.backup_on_volumes {
            Overlap::Certain => Loss::Everything("the backup is stored there, too"),
            Overlap::Possible | Overlap::None => self.loss_despite_backup(),
        };
        let despite_saved_events = match self.saved_events {
            None => return despite_backup,
            Some(_) if self.layout.store_on_volumes == Overlap::Certain => return despite_backup,
            Some(Coverage::Empty) => Loss::Everything("no events are saved yet"),
            Some(Coverage::Unreadable) => Loss::Unknown("cannot read the saved events"),
            Some(Coverage::OtherHistory) => {
                Loss::Unknown("the saved events are of another history")
            }
            Some(Coverage::Until { sequence, time, .. }) => self.loss_after(sequence, time),
        };
        match self.backup {
            Some(_) => despite_backup.max(despite_saved_events),
            None => despite_saved_events,
        }
    }

    fn loss_despite_backup(&self) -> Loss {
        match self.backup {
            None => Loss::Everything("`backup.to` is not set"),
            Some(Coverage::Empty) => Loss::Everything("there is no backup yet"),
            Some(Coverage::Unreadable) => Loss::Unknown("cannot read the backup"),
            // The registry may have been restored from it.
            Some(Coverage::OtherHistory) => Loss::Unknown("the backup is of another history"),
            Some(Coverage::Until { sequence, time, .. }) => self.loss_after(sequence, time),
        }
    }

    fn loss_after(&self, sequence: u64, time: Option<Timestamp>) -> Loss {
        if self.newest == Some(sequence) { Loss::Nothing } else { Loss::After(sequence, time) }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_store::S3Options;
    use insta::assert_snapshot;

    use super::*;
    use crate::place::place;

    const BUCKET: &str = "s3://crates/live";
    const OTHER: &str = "s3://backups";

    fn until(sequence: u64, packages_until: Option<u64>) -> Coverage {
        Coverage::Until { sequence, time: Some(Timestamp(1500)), packages_until }
    }

    /// Returns a registry with 9 events.
    fn registry(store: &str, to: &str, backup: Coverage) -> Protection {
        let [store, to] = [store, to].map(|it| place(it, S3Options::default()).expect("a place"));
        let layout = StorageLayout::new(Path::new("/data"), &store, Some(&to));
        Protection { layout, newest: Some(9), backup: Some(backup), saved_events: None }
    }

    #[test]
    fn only_confirmed_copies_in_another_place_protect() {
        let (all, events) = (until(9, Some(9)), until(9, None));
        for (store, to, backup, saved_events, expected) in [
            (BUCKET, OTHER, all, None, "nothing nothing"),
            (BUCKET, OTHER, events, None, "everything nothing"),
            (BUCKET, OTHER, until(9, Some(0)), None, "unknown nothing"),
            (BUCKET, OTHER, until(9, Some(5)), None, "partial nothing"),
            (BUCKET, OTHER, until(5, Some(5)), Some(events), "partial nothing"),
            (BUCKET, OTHER, until(5, Some(5)), Some(Coverage::Unreadable), "partial partial"),
            (BUCKET, OTHER, Coverage::Empty, Some(Coverage::Empty), "everything everything"),
            (BUCKET, OTHER, Coverage::Unreadable, None, "unknown unknown"),
            (BUCKET, OTHER, Coverage::OtherHistory, None, "unknown unknown"),
            (BUCKET, "s3://crates/backup", all, None, "everything nothing"),
            (BUCKET, "/data/backup", all, None, "nothing everything"),
            ("/share", "/share/backup", all, None, "everything nothing"),
            ("/data/tarballs", OTHER, all, None, "nothing nothing"),
            ("/data/tarballs", OTHER, events, None, "everything everything"),
            ("/data/tarballs", "/data/backup", all, Some(events), "everything everything"),
        ] {
            let risk = Protection { saved_events, ..registry(store, to, backup) }.assess();
            let found = format!("{} {}", risk.blob_storage, risk.volumes);
            assert_eq!(found, expected, "{store}, {to}: {}", risk.summary);
        }
    }

    #[test]
    fn the_summary_names_what_a_node_cannot_know() {
        let isolated = Protection { newest: None, ..registry(BUCKET, "/mnt", until(9, Some(5))) };
        assert_snapshot!(isolated.assess().summary, @"Losing the bucket would cost any packages after event 5. Losing all volumes would cost any changes after event 9 (1970-01-01T00:00:01Z). This assumes that the other locations use separate storage.");
        let single = registry("/data/tarballs", OTHER, until(9, None));
        assert_snapshot!(single.assess().summary, @"Losing all volumes, which also hold the packages, would cost all packages (the backup has none, see `backup.packages`). Nodes cannot see copies that a CronJob or script makes elsewhere.");
    }
}
