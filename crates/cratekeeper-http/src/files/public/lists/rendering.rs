//! Renders the lists about public packages. Most changes of the policy, the advisories and the uses change no verdict, and then the bytes stay.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use cratekeeper_api::mirrored::denied_target;
use cratekeeper_domain::{Checksum, Format, shown};
use cratekeeper_formats::npm::public::{render, render_tags, render_version};
use cratekeeper_formats::public::{
    Algorithm, Availability, AvailabilityMap, Inventory, PublicDocument,
};
use cratekeeper_formats::{gem, pypi};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::Document;
use cratekeeper_mirror::public::go_retractions::omit_retracted;
use cratekeeper_mirror::public::offline;
use cratekeeper_mirror::public::verdicts::{PublicVerdicts, Relations, Releases};
use cratekeeper_mirror::public::work::UNPACKING;
use cratekeeper_mirror::{MirrorFailure, RefusedVersion};
use cratekeeper_services::app::App;

use super::basis::Basis;
use super::{Key, Lists, Subject};
use crate::error::ApiError;
use crate::limits::WITHHELD_VERSIONS_MAX;
use crate::response::compressed::{Encoding, compress};

const FAILED: &str = "cannot render the list of a public package";
/// Verdicts that depend on the documents of other packages are computed again after this time.
const VOLATILE_MS: u64 = 5_000;

pub(super) struct List {
    /// The failure is about a version that is missing or refused.
    pub(super) content: Result<CompressedList, MirrorFailure>,
    /// Denied versions that the list leaves out.
    pub(super) withheld: Vec<RefusedVersion>,
    pub(super) basis: Basis,
    /// Its revision is not enough, because a restored record repeats it.
    document: Weak<Document>,
    standings_hash: u64,
    /// It ends when a version is old enough, or with a rule. Its start matters after the correction of a clock that was ahead.
    period_ms: Range<u64>,
}

#[derive(Clone)]
pub(super) struct CompressedList {
    pub(super) gzip: Bytes,
    /// Size without compression.
    pub(super) bytes: usize,
    /// It comes from the content, because another release may render the same package differently.
    pub(super) hash: String,
    /// For the list of a gem. Bundler requires it as the ETag.
    pub(super) md5: Option<String>,
    /// For a list of Maven, which could change before the client requests its checksum.
    pub(super) sha1: Option<String>,
}

impl CompressedList {
    pub(super) fn new(json: &[u8]) -> Option<CompressedList> {
        let gzip = compress(json, Encoding::Gzip)?;
        Some(CompressedList {
            bytes: json.len(),
            // This is several times faster than a hash of the JSON.
            hash: hex::encode(&Checksum::of(&gzip).0[..8]),
            md5: None,
            sha1: None,
            gzip,
        })
    }
}

impl List {
    fn is_about(&self, document: &Arc<Document>) -> bool {
        std::ptr::eq(self.document.as_ptr(), Arc::as_ptr(document))
    }

    fn is_current(&self, document: &Arc<Document>, basis: Basis, now_ms: u64) -> bool {
        self.is_about(document) && self.basis.is_same(basis) && self.period_ms.contains(&now_ms)
    }
}

impl Lists {
    /// Returns the list for this document and the current verdicts.
    pub(super) async fn current(
        &self,
        app: &Arc<App>,
        mirror: &PublicMirror,
        key: &Key,
        document: &Arc<Document>,
    ) -> Result<Arc<List>, ApiError> {
        let (basis, now_ms) = (Basis::read(app, &key.id)?, app.cluster.time_ms());
        let known = self.0.get(key);
        if let Some(list) = known.filter(|list| list.is_current(document, basis, now_ms)) {
            return Ok(list);
        }

        let releases = Releases::new(mirror, &app.mirrors.osv);
        let relations = releases.relations(&key.id, &document.versions).await;

        let lists = self.clone();
        let (key, document) = (key.clone(), Arc::clone(document));
        app.read(&UNPACKING, move |app| lists.renew(app, key, &document, basis, relations)).await
    }

    /// Blocks for a while.
    fn renew(
        &self,
        app: &App,
        key: Key,
        document: &Arc<Document>,
        basis: Basis,
        relations: Relations,
    ) -> Result<Arc<List>, ApiError> {
        let now_ms = app.cluster.time_ms();
        let known = self.0.get(&key);
        // Another request may have rendered it in the meantime.
        if let Some(list) = known.as_ref().filter(|it| it.is_current(document, basis, now_ms)) {
            return Ok(Arc::clone(list));
        }

        let expiry_ms = relations.is_volatile.then_some(now_ms + VOLATILE_MS);
        let mut verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, &key.id)?;
        verdicts.relations = relations;
        // npm prints the reasons in its list, and never requests a version that is left out.
        let is_for_npm = matches!(key.subject, Subject::Versions(_));
        verdicts.registry_url = is_for_npm.then(|| app.settings.public_url.clone());
        let (mut standings, change_ms) = verdicts.standings(&document.versions, now_ms);
        let mirror = app.mirrors.public_named(key.id.upstream().as_str());
        let is_offline = mirror.is_some_and(|it| it.upstream.is_offline());
        if is_offline {
            let (format, recorded) = (key.id.format(), &verdicts.recorded);
            offline::restrict(&mut standings, format, &document.versions, recorded);
        } else if key.is_cut_off {
            offline::restrict_unused(&mut standings, &document.versions, &verdicts.recorded);
        }

        omit_retracted(&mut standings, &key.id, document, &verdicts, now_ms);
        let mut hasher = DefaultHasher::new();
        standings.hash(&mut hasher);
        let standings_hash = hasher.finish();
        let is_same = |it: &Arc<List>| it.is_about(document) && it.standings_hash == standings_hash;
        let mut content = match known.filter(is_same) {
            Some(same) => same.content.clone(),
            None => content(&key, document, &standings, is_offline)?,
        };
        if let Err(failure) = &mut content {
            let named = key.version_in(document).into_iter();
            let mut refused = verdicts.refused_among(&document.versions, named, now_ms);
            failure.refused = refused.next().map(Box::new);
        }
        let withheld = is_for_npm.then(|| withheld(&verdicts, document, &standings, now_ms));

        let content_bytes = content.as_ref().map_or_else(|it| it.message.len(), |it| it.gzip.len());
        let bytes = content_bytes + key.bytes();
        let until_ms = change_ms.into_iter().chain(expiry_ms).min();
        let list = Arc::new(List {
            content,
            withheld: withheld.unwrap_or_default(),
            basis,
            document: Arc::downgrade(document),
            standings_hash,
            period_ms: now_ms..until_ms.unwrap_or(u64::MAX),
        });
        self.0.insert(key, Arc::clone(&list), bytes);
        Ok(list)
    }
}

/// Returns the last versions in the document that `policy deny` has named. Other rules leave something out of most lists.
fn withheld(
    verdicts: &PublicVerdicts,
    document: &Document,
    standings: &AvailabilityMap,
    now_ms: u64,
) -> Vec<RefusedVersion> {
    let all = document.versions.versions.iter().rev();
    let restricted = all.map(|it| it.version.as_str()).filter(|it| standings.is_restricted(it));
    let refused = verdicts.refused_among(&document.versions, restricted, now_ms);
    let denied = refused.filter(|it| denied_target(&it.rule).is_some());
    denied.take(WITHHELD_VERSIONS_MAX).collect()
}

impl Key {
    /// Returns the one version that the client wants, if the document has it.
    fn version_in<'a>(&'a self, document: &'a Document) -> Option<&'a str> {
        let (text, versions) = (self.subject.text()?, &document.versions);
        let wanted = versions.tags.get(text).map_or(text, String::as_str);
        Some(&versions.find(self.id.format(), wanted)?.version)
    }

    /// Returns its size in memory. It can contain a text of the client.
    fn bytes(&self) -> usize {
        let text = self.subject.text().unwrap_or_default();
        2 * self.id.name().len() + self.url.len() + text.len()
    }
}

fn content(
    key: &Key,
    document: &Document,
    standings: &AvailabilityMap,
    is_offline: bool,
) -> Result<Result<CompressedList, MirrorFailure>, ApiError> {
    let list = |inventory: &Inventory| {
        let all = is_offline.then(|| offline::listing_all(key.id.format(), inventory));
        all.as_ref().unwrap_or(inventory).render(&key.id, standings)
    };
    let rendering = |listed: &PublicDocument<'_>| match (listed, &key.subject) {
        (PublicDocument::Npm(npm), Subject::Versions(kind)) => {
            Ok(render(npm, standings, *kind, &key.url))
        }
        (PublicDocument::Npm(npm), Subject::Tags) => Ok(render_tags(npm, standings)),
        (PublicDocument::Npm(npm), Subject::Version(text) | Subject::Tagged(text)) => {
            let json = render_version(npm, standings, text, &key.url);
            json.ok_or_else(|| no_version(key, document, standings, text))
        }
        (PublicDocument::Pypi(project), &Subject::Files(form, links)) => {
            Ok(pypi::public::render(project, standings, form, links, &key.url))
        }
        (PublicDocument::Inventory(_, all), Subject::Inventory) => Ok(list(all)),
        (PublicDocument::Inventory(_, all), Subject::Checksum(algorithm)) => {
            Ok(algorithm.hex(&list(all)).into_bytes())
        }
        (PublicDocument::Inventory(_, all), Subject::Releases) => {
            Ok(gem::public::render_releases(all, standings))
        }
        (PublicDocument::Inventory(_, all), Subject::Gemspec(version)) => {
            let gemspec = gem::public::render_specification(key.id.name(), all, standings, version);
            gemspec.ok_or_else(|| no_version(key, document, standings, version))
        }
        _ => Err(MirrorFailure::missing(key.id.name(), key.id.upstream())),
    };
    let rendered = document.open(&key.id, rendering);
    match rendered.map_err(|reason| ApiError::broken(FAILED, reason))? {
        Ok(bytes) => {
            let packed =
                CompressedList::new(&bytes).ok_or_else(|| ApiError::unavailable(FAILED))?;
            let md5 = key.id.format().facts().has_md5_etags.then(|| Algorithm::Md5.hex(&bytes));
            let sha1 = (key.id.format() == Format::Maven).then(|| Algorithm::Sha1.hex(&bytes));
            Ok(Ok(CompressedList { md5, sha1, ..packed }))
        }
        Err(failure) => Ok(Err(failure)),
    }
}

/// Explains why a client cannot get a version, or the one that a tag names.
fn no_version(
    key: &Key,
    document: &Document,
    standings: &AvailabilityMap,
    text: &str,
) -> MirrorFailure {
    let tagged = document.versions.tags.get(text);
    let version = tagged.map_or(text, String::as_str);
    let what = format!("{} {}", key.id.name(), shown(version));
    match standings.of(version) {
        Availability::Restricted(reason) => {
            MirrorFailure::denied(&what, &reason.trim_end_matches('.'))
        }
        _ => MirrorFailure::missing(&what, key.id.upstream()),
    }
}
