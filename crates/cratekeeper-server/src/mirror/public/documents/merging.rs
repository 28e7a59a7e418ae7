//! Merges an answer of the upstream into the record of a package. No version is ever dropped, so an older answer does no harm.

use std::sync::Arc;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::npm::public::{accept, merge};
use cratekeeper_upstream::DocumentBody;

use super::record::{Answers, Document, Record, Unreadable, open};

/// Returns the record after an answer with a document, and the versions for which it newly names another file. Blocks for a while.
pub(super) fn with_document(
    id: &PublicId,
    known: Option<&Record>,
    body: &DocumentBody,
    now_ms: u64,
) -> Result<(Record, Vec<String>), Unreadable> {
    let Some(known) = known else {
        let first = Record {
            document: Arc::new(Document::first(id, body)?),
            answers: Answers::default(),
            stamp: None,
        };
        return Ok((first, Vec::new()));
    };
    known.document.open(id, |listed| {
        open(id, body, |answer| {
            let merged = merge(listed, answer, now_ms);
            let mut record = known.clone();
            if merged.is_new {
                record.document = Arc::new(known.document.next(&merged.document)?);
            }
            record.answers.omitted = merged.missing.into_iter().collect();
            Ok((record, merged.changed))
        })?
    })?
}

/// Returns the record in which the changed file of a version is the current one, or `None` if it has no changed file. Blocks for a while.
pub(super) fn with_accepted(
    id: &PublicId,
    known: &Record,
    version: &str,
) -> Result<Option<Record>, Unreadable> {
    known.document.open(id, |listed| {
        let Some(accepted) = accept(listed, version) else {
            return Ok(None);
        };
        Ok(Some(Record {
            document: Arc::new(known.document.next(&accepted)?),
            ..known.clone()
        }))
    })?
}

/// Returns the record after the answer that the upstream does not have the package.
pub(super) fn without_document(known: &Record) -> Record {
    let mut record = known.clone();
    let versions = known.document.versions.versions.iter();
    record.answers.omitted = versions.map(|it| it.version.clone()).collect();
    record.answers.etag = None;
    record
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Map, json};

    use super::*;

    fn id() -> PublicId {
        PublicId::parse_stored("npm/npm:left").unwrap()
    }

    fn after(known: Option<&Record>, versions: &[&str]) -> Record {
        let entries = versions.iter().map(|version| {
            let tarball = format!("https://example.net/left/-/left-{version}.tgz");
            let entry = json!({ "version": version, "dist": { "tarball": tarball } });
            ((*version).to_owned(), entry)
        });
        let json = json!({ "name": "left", "versions": entries.collect::<Map<_, _>>() });
        let body = DocumentBody {
            bytes: json.to_string().into(),
            is_gzip: false,
        };
        with_document(&id(), known, &body, 7).unwrap().0
    }

    #[test]
    fn only_an_answer_with_news_makes_a_revision() {
        let first = after(None, &["1.0.0"]);
        let second = after(Some(&first), &["1.0.0", "2.0.0"]);
        assert_eq!((first.document.revision, second.document.revision), (1, 2));
        let older = after(Some(&second), &["1.0.0"]);
        assert!(Arc::ptr_eq(&older.document, &second.document));
        assert_eq!(older.answers.omitted, BTreeSet::from(["2.0.0".to_owned()]));
        assert_eq!(without_document(&older).answers.omitted.len(), 2);
    }

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let written = after(Some(&after(None, &["1.0.0"])), &["2.0.0"]);
        let bytes = written.encode().unwrap();
        let read = Record::decode(&id(), &bytes, None).unwrap();
        assert_eq!(read.answers, written.answers);
        assert_eq!(read.document.revision, 2);
        assert_eq!(read.document.versions, written.document.versions);
        for end in [0, 10, bytes.len() - 10] {
            assert!(Record::decode(&id(), &bytes.slice(..end), None).is_err());
        }
    }
}
