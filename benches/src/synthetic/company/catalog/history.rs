//! Writes the history of a registry that has all files of the catalog, the people of the company, and the uploads of its jobs.

use std::collections::BTreeSet;
use std::path::Path;

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    Actor, FetchedFile, PackageId, PackedLines, PublicEvent, PublicId, UpstreamCrateId,
    UpstreamEvent, UpstreamName, Version,
};
use fastrand::Rng;
use time::OffsetDateTime;

use super::{Catalog, Checksums, ETAG, Ecosystem, Package};
use crate::synthetic::company::history::{account, release};
use crate::synthetic::company::{Size, is_project};
use crate::synthetic::{History, SEED};

const LICENSE: &str = "MIT";
/// The history begins this long ago, and the full one ends within the last month.
const AGE_MS: u64 = 365 * DAY_MS;
const EVENT_INTERVAL_MS: u64 = 30_000;

impl Catalog {
    /// Returns the number of people and projects.
    pub fn clients(self) -> usize {
        Size::FULL.clients / self.divisor
    }

    /// Writes the backup into `directory`, which must be empty. Returns the number of events.
    pub fn write_history(self, directory: &Path, checksums: &Checksums) -> anyhow::Result<u64> {
        let mut history = History::new(directory)?;
        let mut rng = Rng::with_seed(SEED);
        history.found()?;

        let now_ms = 1000 * u64::try_from(OffsetDateTime::now_utc().unix_timestamp())?;
        let time_ms =
            |history: &History| Some(now_ms - AGE_MS + history.segment.last() * EVENT_INTERVAL_MS);
        history.time_ms = time_ms(&history);
        let (projects, people): (Vec<_>, Vec<_>) =
            (0..self.clients()).partition(|client| is_project(*client));
        for person in people {
            history.append(account(person, &mut rng)?)?;
        }

        let (mut created, mut nth) = (BTreeSet::new(), 0);
        while history.segment.last() < self.own_events {
            history.time_ms = time_ms(&history);
            let project = projects[rng.usize(..projects.len())];
            let (id, version) = release(project, 0, nth);
            let (package, is_first) = (PackageId::parse(&id)?, created.insert(id));
            history.run_job(project, &package, &version, is_first, &mut rng)?;
            nth += 1;
        }

        // These come last, because a node that starts looks for the own files of the last 10,000 events.
        history.actor = Actor::default();
        for package in Ecosystem::ALL.into_iter().flat_map(|it| self.packages(it)) {
            history.time_ms = time_ms(&history);
            history.mirror(package, checksums)?;
        }
        Ok(history.finish(0, 0)?.events)
    }
}

impl History {
    fn mirror(&mut self, package: Package, checksums: &Checksums) -> anyhow::Result<()> {
        let (word, name) = (package.ecosystem.word(), package.name());
        let files = package.used_versions().flat_map(|version| version.files());
        if package.ecosystem == Ecosystem::Crate {
            let lines = zstd::bulk::compress(package.list("", checksums, false).as_bytes(), 1)?;
            let read = UpstreamEvent::IndexRead {
                lines: PackedLines::from_bytes(lines),
                all: true,
                gone: Vec::new(),
                etag: Some(ETAG.to_owned()),
                seen: Vec::new(),
            };
            let id = UpstreamCrateId::new(UpstreamName::parse(word)?, &name)?;
            let mut events = vec![read.in_stream(&id)];
            for file in files {
                let license = UpstreamEvent::LicenseRead {
                    version: Version::parse(&file.version.text())?,
                    checksum: checksums.get(file),
                    license: LICENSE.to_owned(),
                };
                events.push(license.in_stream(&id));
            }
            return self.append(events);
        }

        let id = PublicId::parse_stored(&format!("{word}/{word}:{name}"))?;
        let uses = files.map(|used| {
            let file = FetchedFile {
                name: used.name(),
                version: used.version.text(),
                checksum: checksums.get(used),
                bytes: used.bytes() as u64,
                license: LICENSE.to_owned(),
                object: Some(used.object()),
            };
            PublicEvent::PublicFileUsed { file }.in_stream(&id)
        });
        self.append(uses.collect())
    }
}
