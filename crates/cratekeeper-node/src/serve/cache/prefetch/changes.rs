//! Finds the crates that the disk cache should add and remove, from the state or from new events.

use std::cmp::Reverse;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Checksum, CrateEvent, Event, PolicyEvent, StreamId, UpstreamEvent, UseEvent, start_of_day,
};
use cratekeeper_downloads::LastUses;
use cratekeeper_services::app::App;
use cratekeeper_store::WantedCrate;

/// Half of the copies that a cache can have.
pub(super) const CRATES_MAX: usize = 500_000;

#[derive(Default)]
pub(super) struct Changes {
    pub(super) wanted: Vec<WantedCrate>,
    pub(super) removed: Vec<Checksum>,
    /// Number of crates beyond [`CRATES_MAX`].
    pub(super) omitted: usize,
    /// Whether a bundle was imported. No event names all of its tarballs.
    pub(super) ends_import: bool,
}

impl Changes {
    /// Lists all crates. Those of `earlier` that are not among them are removed.
    pub(super) fn of_state(
        app: &App,
        uses: &LastUses,
        earlier: Vec<Checksum>,
    ) -> Result<Changes, ReadError> {
        let mut changes = Changes { removed: earlier, ..Changes::default() };
        app.cluster.visit_versions(&mut |name, version| {
            let used = uses.recorded(&name.id(), &version.version.to_string());
            let used_ms = version.published_at_ms.max(used.map_or(0, start_of_day));
            changes.add(WantedCrate { checksum: version.checksum, used_ms, is_mirrored: false });
        })?;
        for tarball in app.cluster.known_mirrored_tarballs()? {
            if app.mirrors.get(tarball.upstream.as_str()).is_some() {
                let used_ms = start_of_day(tarball.day);
                changes.add(WantedCrate { checksum: tarball.checksum, used_ms, is_mirrored: true });
            }
        }

        // A bundle can bring licenses within an index file, and those tarballs are not in that list.
        let has_bundles = app.cluster.has_imported_bundles()?;
        for mirror in app.mirrors.all().filter(|mirror| has_bundles || mirror.is_offline()) {
            app.cluster.visit_licensed_versions(&mirror.name, &mut |_, known| {
                let (checksum, used_ms) = (known.line.checksum, known.published_ms.unwrap_or(0));
                changes.add(WantedCrate { checksum, used_ms, is_mirrored: true });
            })?;
        }
        changes.keep_newest();

        let mut listed: Vec<Checksum> = changes.wanted.iter().map(|it| it.checksum).collect();
        listed.sort_unstable();
        changes.removed.retain(|checksum| listed.binary_search(checksum).is_err());
        Ok(changes)
    }

    pub(super) fn of_events(app: &App, after: u64, until: u64) -> Result<Changes, ReadError> {
        let mut changes = Changes::default();
        for read in app.cluster.events_in(after, until) {
            let recorded = read?;
            match (&recorded.stream, &recorded.event) {
                (
                    _,
                    Event::Crate(CrateEvent::VersionPublished {
                        checksum, published_at_ms, ..
                    }),
                ) => {
                    let used_ms = published_at_ms.unwrap_or(recorded.time_ms);
                    changes.add(WantedCrate { checksum: *checksum, used_ms, is_mirrored: false });
                }
                (
                    StreamId::Crate(name),
                    Event::Crate(CrateEvent::VersionRemoved { version, .. }),
                ) => {
                    if let Some((summary, _)) = app.cluster.read().version(name, version)?
                        && !is_mirrored(app, &summary.checksum)?
                    {
                        changes.removed.push(summary.checksum);
                    }
                }
                (StreamId::Use(krate, _), Event::Use(UseEvent::VersionUsed { checksum, .. }))
                | (
                    StreamId::Upstream(krate),
                    Event::Upstream(UpstreamEvent::LicenseRead { checksum, .. }),
                ) if app.mirrors.get(krate.upstream().as_str()).is_some() => {
                    let used_ms = recorded.time_ms;
                    changes.add(WantedCrate { checksum: *checksum, used_ms, is_mirrored: true });
                }
                (_, Event::Policy(PolicyEvent::BundleImported { .. })) => {
                    changes.ends_import = true
                }
                _ => {}
            }
        }
        Ok(changes)
    }

    fn add(&mut self, krate: WantedCrate) {
        self.wanted.push(krate);
        if self.wanted.len() == 2 * CRATES_MAX {
            self.keep_newest();
        }
    }

    fn keep_newest(&mut self) {
        self.wanted.sort_unstable_by_key(|krate| {
            (krate.checksum, krate.is_mirrored, Reverse(krate.used_ms))
        });
        self.wanted.dedup_by_key(|krate| krate.checksum);
        self.wanted.sort_unstable_by_key(|krate| Reverse((krate.used_ms, krate.checksum)));
        self.omitted += self.wanted.len().saturating_sub(CRATES_MAX);
        self.wanted.truncate(CRATES_MAX);
    }
}

/// A mirror can have the same tarball as a private version.
fn is_mirrored(app: &App, checksum: &Checksum) -> Result<bool, ReadError> {
    for mirror in app.mirrors.all() {
        if app.cluster.read().has_mirrored_tarball(&mirror.name, checksum)? {
            return Ok(true);
        }
    }
    Ok(false)
}
