//! `go` reads retractions only in the newest listed version of a module. While our list omits that one, it also omits what it retracts.

use std::io::Cursor;
use std::sync::Arc;

use cratekeeper_domain::{Format, PolicyVerdict, PublicId};
use cratekeeper_formats::go::public::{RetractionNote, file_path, hash_of, preferred};
use cratekeeper_formats::public::{Availability, AvailabilityMap, Integrity};
use tokio::time::timeout;

use super::PublicMirror;
use super::documents::{Document, Reload, inventory};
use super::go_queries::DATING_TIMEOUT;
use super::verdicts::PublicVerdicts;
use super::work::UNPACKING;

impl PublicMirror {
    /// Records what the newest version retracts, if a rule holds it back. That is no use of it. After a failure, the next list tries again.
    pub async fn note_go_retractions(&self, id: &PublicId, verdicts: PublicVerdicts) {
        if self.upstream.is_offline() || self.upstream.health().is_outage() {
            return;
        }
        let reading = timeout(DATING_TIMEOUT, self.new_retractions(id, verdicts));
        if let Ok(Some(text)) = Box::pin(reading).await {
            self.note(id, RetractionNote::KEY, &text).await;
        }
    }

    /// Returns the note that the record lacks.
    async fn new_retractions(&self, id: &PublicId, verdicts: PublicVerdicts) -> Option<String> {
        let document = self.documents.stored(id, Reload::IfNeeded).await.ok()??;
        let now_ms = self.prober.cluster.time_ms();
        let (version, verdict) = newest(&document, &verdicts, now_ms)?;
        if verdict == PolicyVerdict::Free {
            return None;
        }
        let (shared, package, wanted) = (Arc::clone(&document), id.clone(), version.to_owned());
        let noted = UNPACKING.run(move || read_note(&package, &shared, &wanted)).await;
        if noted.ok()?.is_some() {
            return None;
        }

        let name = format!("{version}.mod");
        let (_, file) = document.versions.by_file(&name)?;
        let path = file_path(id.name(), &name);
        let go_mod = self.prober.get(id, &path).await.ok()??.body;
        let hash = hash_of(&name, Cursor::new(&go_mod), go_mod.len() as u64)?;
        (file.integrity == Some(Integrity::GoSum(hash)))
            .then(|| RetractionNote::write(version, &go_mod))
    }
}

/// Takes the retracted versions out of the list of a Go module. Clients can still download them. Blocks for a while.
pub fn omit_retracted(
    standings: &mut AvailabilityMap,
    id: &PublicId,
    document: &Document,
    verdicts: &PublicVerdicts,
    now_ms: u64,
) {
    if id.format() == Format::Go
        && let Some((version, _)) = newest(document, verdicts, now_ms)
        && *standings.of(version) != Availability::Free
        && let Some(note) = read_note(id, document, version)
    {
        let used = verdicts.recorded.used_versions();
        let free = document.listed().filter(|it| *standings.of(it) == Availability::Free);
        let omitted = note.omitted(free, |it| used.contains(it));
        for retracted in omitted {
            let warning = Availability::Deprecated(format!("{version} retracts it."));
            standings.versions.insert(retracted.to_owned(), warning);
        }
    }
}

/// Returns the version whose retractions count. Those of malware never do.
fn newest<'a>(
    document: &'a Document,
    verdicts: &PublicVerdicts,
    now_ms: u64,
) -> Option<(&'a str, PolicyVerdict)> {
    let present = document.listed().filter(|it| !verdicts.recorded.removed.contains(*it));
    preferred(present).into_iter().find_map(|version| {
        let judged = verdicts.at(Some(&document.versions), now_ms).explain(version);
        (!judged.malicious).then_some((version, judged.verdict))
    })
}

fn read_note(id: &PublicId, document: &Document, version: &str) -> Option<RetractionNote> {
    let note = document.open(id, |it| RetractionNote::read(inventory(it)?, version));
    note.ok().flatten()
}
