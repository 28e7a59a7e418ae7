//! Carries documents into an air-gapped network. Usually, that registry gets an exact copy, with all times, tags and yanks. A document that would take
//! something away, or that is older than the known one, is merged instead.

use std::collections::{BTreeSet, HashMap};

use bytes::Bytes;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Format, PublicId, Rejection};
use cratekeeper_formats::public::{Integrity, PublicDocument, PublicVersions, accept, merge};

use super::Documents;
use super::checking::failed;
use super::record::{Record, Unreadable, open, packed};
use crate::failure::MirrorFailure;
use crate::public::work::UNPACKING;

/// A document in a bundle, and what is needed to import it.
struct Bundled {
    id: PublicId,
    bytes: Bytes,
    exported_ms: u64,
    /// Names of the files whose content is fixed here, because lock files may have their hashes.
    pinned: BTreeSet<String>,
    now_ms: u64,
}

/// How another document differs from one.
struct Difference {
    /// It lacks a version or a file.
    lacks_some: bool,
    /// Files for which it has another hash.
    changed: BTreeSet<String>,
}

impl Documents {
    /// Returns all packages that have a record.
    pub async fn packages(&self) -> Result<Vec<PublicId>, MirrorFailure> {
        let checker = &self.0.checker;
        checker.records.packages(checker.upstream.format()).await
    }

    /// Returns whether the document of a package has changed since this time, unless it only notes that the upstream lacks the package.
    pub async fn has_changed(&self, id: &PublicId, since_ms: u64) -> Result<bool, MirrorFailure> {
        let records = &self.0.checker.records;
        if records.changed_ms(id).await? < Some(since_ms) {
            return Ok(false);
        }

        let record = records.load(id).await?.record;
        Ok(record.is_some_and(|it| !it.document.is_empty()))
    }

    /// Returns the document in the store, compressed with gzip.
    pub async fn export(&self, id: &PublicId) -> Result<Option<Bytes>, MirrorFailure> {
        let loaded = self.0.checker.records.load(id).await?;
        Ok(loaded.record.map(|it| it.document.packed.clone()))
    }

    /// Records what [`Documents::export`] has returned in another registry. The inner error means that this is no valid document.
    pub async fn import(
        &self,
        id: &PublicId,
        bytes: Bytes,
        exported_ms: u64,
    ) -> Result<Result<(), Unreadable>, MirrorFailure> {
        let (checker, package, body) = (&self.0.checker, id.clone(), packed(&bytes));
        let validating = UNPACKING.run(move || open(&package, &body, |_| ()));
        if let Err(reason) = validating.await.map_err(|error| failed(id, &error))? {
            return Ok(Err(reason));
        }
        let history = checker.cluster.read().public_package(id);
        let files = history.map_err(|error| failed(id, &error))?.package.files;
        // A file whose other content was just accepted has no size yet.
        let pinned = files.into_values().filter(|file| 0 < file.bytes);
        let bundled = Bundled {
            id: id.clone(),
            bytes,
            exported_ms,
            pinned: pinned.map(|file| file.name).collect(),
            now_ms: checker.cluster.time_ms(),
        };
        // The copy in memory can be older, and then seem to need no change.
        checker.records.load(id).await?;
        let rewriting =
            checker.rewrite(id, move |known| Ok(bundled.record(known)?.map(|record| (record, ()))));
        rewriting.await.map(|_| Ok(()))
    }
}

impl Bundled {
    /// Returns the record after the import, or `None` if it stays. Blocks for a while.
    fn record(&self, known: Option<&Record>) -> Result<Option<Record>, Unreadable> {
        let mut record = open(&self.id, &packed(&self.bytes), |bundled| match known {
            Some(known) => self.joined(known, bundled),
            None => Record::with_content(None, bundled),
        })??;
        let is_same = known.is_some_and(|it| it.document.revision == record.document.revision);
        if !is_same {
            // An online mirror must ask for the whole document again.
            record.answers.etag = None;
        }
        // A time in the future would make all later bundles look older.
        let is_later = record.answers.imported_ms < self.exported_ms
            && self.exported_ms < self.now_ms + DAY_MS;
        if is_later {
            record.answers.imported_ms = self.exported_ms;
        }
        Ok((is_later || !is_same).then_some(record))
    }

    fn joined(&self, known: &Record, bundled: &PublicDocument<'_>) -> Result<Record, Unreadable> {
        // Versions and files do not show all that another registry can lack: the tags and manifests of an image, and the upstream's list.
        let has_list = !matches!(bundled, PublicDocument::Inventory(_, it) if !it.has_list);
        let is_comparable =
            self.id.format() != Format::Image && has_list == known.document.has_list;
        let (ours, theirs) = (&known.document.versions, bundled.versions());
        let is_older = self.exported_ms < known.answers.imported_ms.max(known.answers.whole_ms);
        if is_older && is_comparable && !Difference::between(&theirs, ours).lacks_some {
            return Ok(known.clone());
        }
        let difference = Difference::between(ours, &theirs);
        let is_complete = !difference.lacks_some && difference.changed.is_disjoint(&self.pinned);
        known.document.open(&self.id, |listed| {
            let joined = if is_comparable && is_complete && !is_older {
                bundled.clone()
            } else {
                let merging = self.merged(listed, bundled, &difference, is_older);
                merging.map_err(Unreadable::of)?
            };
            if joined == *listed {
                return Ok(known.clone());
            }
            Record::with_content(Some(known), &joined)
        })?
    }

    fn merged<'a>(
        &self,
        known: &PublicDocument<'a>,
        bundled: &PublicDocument<'a>,
        difference: &Difference,
        is_older: bool,
    ) -> Result<PublicDocument<'a>, Rejection> {
        let mut document = merge(known, bundled, self.now_ms)?.document;
        if is_older {
            // The known tags come back, as if the upstream had sent them again.
            return Ok(merge(&document, known, self.now_ms)?.document);
        }
        for file in difference.changed.difference(&self.pinned) {
            document = accept(&document, file).unwrap_or(document);
        }
        Ok(document)
    }
}

impl Difference {
    fn between(one: &PublicVersions, other: &PublicVersions) -> Difference {
        let names = |versions: &PublicVersions| {
            BTreeSet::from_iter(versions.versions.iter().map(|it| it.version.clone()))
        };
        let files = other.files().map(|(_, file)| (&file.name, file.integrity));
        let hashes: HashMap<&String, Option<Integrity>> = files.collect();
        let mut difference = Difference {
            lacks_some: !names(one).is_subset(&names(other)),
            changed: BTreeSet::new(),
        };
        for (_, file) in one.files() {
            match hashes.get(&file.name) {
                None => difference.lacks_some = true,
                Some(hash) if file.integrity.is_some() && *hash != file.integrity => {
                    difference.changed.insert(file.name.clone());
                }
                Some(_) => {}
            }
        }
        difference
    }
}

#[cfg(test)]
mod tests {

    use flate2::Compression;
    use serde_json::{Map, json};

    use super::*;
    use crate::public::work::gzip;

    const NOW_MS: u64 = 1_000;

    /// Imports a document with these versions, of which the first is the latest. All have a hash of this digit. `1.0.0` is in use.
    fn import(known: Option<&Record>, versions: &[&str], digit: &str, exported_ms: u64) -> Record {
        let entries = versions.iter().map(|version| {
            let tarball = format!("https://example.net/left/-/left-{version}.tgz");
            let dist = json!({ "tarball": tarball, "shasum": digit.repeat(40) });
            let entry = json!({ "version": version, "dist": dist });
            ((*version).to_owned(), entry)
        });
        let modified = format!("1970-01-01T00:00:00.{:03}Z", exported_ms % 1_000);
        let document = json!({
            "name": "left", "dist-tags": { "latest": versions[0] },
            "versions": entries.collect::<Map<_, _>>(), "time": { "modified": modified },
        });
        let packed = gzip(document.to_string().as_bytes(), Compression::fast());
        let bundled = Bundled {
            id: PublicId::parse_stored("npm/npm:left").unwrap(),
            bytes: packed.unwrap().into(),
            exported_ms,
            pinned: BTreeSet::from(["left-1.0.0.tgz".to_owned()]),
            now_ms: NOW_MS,
        };
        bundled.record(known).unwrap().or(known.cloned()).unwrap()
    }

    fn latest(record: &Record) -> &str {
        &record.document.versions.tags["latest"]
    }

    #[test]
    fn the_bundle_of_another_registry_takes_nothing_away() {
        let first = import(None, &["3.0.0", "2.0.0", "1.0.0"], "a", 10);
        let other = import(Some(&first), &["4.0.0", "2.0.0", "1.0.0"], "b", 20);
        let (before, after) = (&first.document.versions, &other.document.versions);
        let difference = Difference::between(before, after);
        assert!(!difference.lacks_some);
        assert_eq!(Vec::from_iter(difference.changed), ["left-2.0.0.tgz"]);
        assert_eq!(latest(&other), "4.0.0");
    }

    #[test]
    fn an_older_document_adds_versions_and_moves_no_tag() {
        let first = import(None, &["2.0.0", "1.0.0"], "a", 20);
        let same = import(Some(&first), &["1.0.0"], "a", 10);
        assert_eq!(same.document.revision, 1);
        let more = import(Some(&first), &["0.1.0"], "a", 10);
        assert_eq!(more.document.versions.versions.len(), 3);
        assert_eq!(latest(&more), "2.0.0");
    }

    #[test]
    fn a_time_in_the_future_stops_no_later_bundle() {
        let wrong = import(None, &["2.0.0", "1.0.0"], "a", NOW_MS + 2 * DAY_MS);
        let later = import(Some(&wrong), &["1.0.0", "2.0.0"], "a", 10);
        assert_eq!(latest(&later), "1.0.0");
    }
}
