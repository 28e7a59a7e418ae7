//! Carries records of the checksum database to a registry without internet access. That registry verifies them like answers of an upstream.

use bytes::Bytes;
use cratekeeper_domain::PublicId;
use cratekeeper_formats::go::public::{Excerpt, Head, Record, Tile};

use super::{Checksums, DATABASE, LATEST, Source};
use crate::failure::{FailureKind, MirrorFailure};
use crate::public::work::UNPACKING;

impl Checksums {
    /// Returns the records of these versions with their proofs, and what connects them with earlier bundles of this registry.
    pub async fn export(&self, versions: &[(PublicId, String)]) -> Result<Bytes, MirrorFailure> {
        let (mut excerpt, mut numbers) = (Excerpt::default(), Vec::new());
        for (id, version) in versions {
            match self.lookup(id, version).await {
                Ok(Some((record, _))) => {
                    let answer = record.answer("");
                    excerpt.insert(Record::path(id.name(), version), answer.as_bytes());
                    numbers.push(record.number);
                }
                Err(failure) if failure.kind != FailureKind::Missing => return Err(failure),
                Ok(None) | Err(_) => {}
            }
        }
        if !numbers.is_empty() {
            Box::pin(self.add_proofs(&mut excerpt, numbers)).await?;
        }
        let written = UNPACKING.run(move || serde_json::to_vec(&excerpt).ok()).await;
        let json = written.ok().flatten().map(Bytes::from);
        json.ok_or_else(|| MirrorFailure::here(&"it cannot be written", DATABASE, &self.name))
    }

    async fn add_proofs(
        &self,
        excerpt: &mut Excerpt,
        mut numbers: Vec<u64>,
    ) -> Result<(), MirrorFailure> {
        let (latest, source) = (self.latest().await?, Source::Upstream);
        let noting = self.grow_and_note(latest.signed(), source, Head::note_export);
        let head = noting.await?;
        excerpt.insert(LATEST.to_owned(), head.signed().as_bytes());
        for (tile, content) in head.edge() {
            excerpt.insert(tile.path(tile.width(head.size())), content);
        }
        // The tiles that were not full at a size are those of the next record.
        numbers.extend(head.exported());
        for number in numbers {
            let full: Vec<Tile> = Tile::of_record(number).full_upward(head.size()).collect();
            for tile in full {
                let path = tile.path(Tile::FULL);
                if !excerpt.has(&path) {
                    excerpt.insert(path, &self.tile(&head, tile, source).await?);
                }
            }
        }
        Ok(())
    }

    /// Verifies and stores what [`Checksums::export`] has returned. Bundles of one registry can arrive in any order.
    pub async fn import(&self, json: Bytes) -> Result<(), MirrorFailure> {
        let read = UNPACKING.run(move || serde_json::from_slice::<Excerpt>(&json).ok()).await;
        let parsed = read.ok().flatten();
        let excerpt = parsed.ok_or_else(|| self.wrong(LATEST, "the bundle is corrupt"))?;
        let Some(signed) = excerpt.get(LATEST) else {
            return Ok(());
        };
        let source = Source::Bundle(&excerpt);
        let head = self.grow(&String::from_utf8_lossy(&signed), source).await?;
        for path in excerpt.paths() {
            if let Some((tile, _)) = Tile::parse(path) {
                // An older bundle can still arrive, and need it.
                let content = self.tile(&head, tile, source).await?;
                if tile.width(head.size()) == Tile::FULL {
                    self.storage.repair(&tile.path(Tile::FULL), content).await?;
                }
            } else if path != LATEST {
                if let Ok(Some((record, _))) = self.stored(path).await {
                    self.storage.repair(path, record.answer("").into()).await?;
                } else {
                    Box::pin(self.add(path, source)).await?;
                }
            }
        }
        Ok(())
    }
}

/// The bundle lacks a tile between its size and the one that this registry knows.
pub(super) fn unconnected() -> MirrorFailure {
    let message = format!(
        "cannot import the records of {DATABASE}: the bundle does not prove that they continue those of earlier bundles. Export it from the same registry as those."
    );
    MirrorFailure::new(FailureKind::Unusable, message)
}
