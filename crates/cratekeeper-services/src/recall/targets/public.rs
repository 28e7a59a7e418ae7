//! What is known about the versions of a public package.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Event, FirstDownload, Format, PublicEvent, PublicFile, PublicId, PublicPackage, StreamId,
};
use cratekeeper_formats::public::PublicVersions;
use cratekeeper_mirror::FailureKind;
use cratekeeper_mirror::public::documents::Reload;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use tokio::time::timeout;

use super::{LAG_MS, Presence, Target, meant_by};
use crate::app::App;
use crate::recall::question::VersionFilter;

/// After this time, a recall reads only the documents of images. Without a document, it does not know since when a version exists.
pub(super) const DOCUMENTS_TIMEOUT: Duration = Duration::from_secs(4);
/// Maximum number of images whose documents are read in any case, because only these have their tags.
pub(in crate::recall) const IMAGES_MAX: usize = 100;
pub(in crate::recall) const DOCUMENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of events of a package that are searched for reports.
const EVENTS_MAX: usize = 500;
/// A file that was stored longer before its first use was not fetched for that download.
const FETCH_MS_MAX: u64 = 60 * 60 * 1000;

/// An event that a new advisory has caused.
pub(in crate::recall) struct Report {
    pub(in crate::recall) version: String,
    pub(in crate::recall) time_ms: u64,
    rule: Option<String>,
}

/// What the store has about a package. A recall asks no upstream.
pub(super) enum Document {
    Recorded(Arc<PublicVersions>),
    /// No client has ever asked for the package.
    Absent,
    Unread,
}

pub(super) async fn document(app: &App, id: &PublicId) -> Document {
    let Some(mirror) = app.mirrors.public_named(id.upstream().as_str()) else {
        return Document::Unread;
    };
    // Another node may have added the version or the tag since this one has read the document.
    let reading = mirror.documents.stored(id, Reload::After(Duration::ZERO));
    match timeout(DOCUMENT_TIMEOUT, reading).await {
        Ok(Ok(Some(stored))) if !stored.versions.versions.is_empty() => {
            Document::Recorded(Arc::clone(&stored.versions))
        }
        Ok(Ok(_)) => Document::Absent,
        Ok(Err(failure)) if failure.kind == FailureKind::Missing => Document::Absent,
        Ok(Err(_)) | Err(_) => Document::Unread,
    }
}

pub(super) fn find(
    app: &App,
    id: &PublicId,
    document: &Document,
    asked: &BTreeSet<VersionFilter>,
) -> Result<Vec<Target>, ReadError> {
    let listed = match document {
        Document::Recorded(versions) => Some(&**versions),
        Document::Absent | Document::Unread => None,
    };
    let verdicts =
        PublicVerdicts::under(app.cluster.read().policy()?, &app.cluster, &app.mirrors.osv, id)?;
    let reports = reports(app, id, &verdicts.recorded)?;
    let mut advisories = verdicts.advisories.iter();
    // Only an advisory about all versions affects a text that is none.
    let everything = advisories.find(|it| it.is_malware() && it.affects(""));
    let used = verdicts.recorded.used_versions();
    let of_version = |asked: &VersionFilter| {
        let typed = asked.as_deref();
        let known = typed.and_then(|typed| verdicts.known_version(listed, typed));
        let mut target = Target::new(id, id.format(), &known.or(typed).map(str::to_owned));
        if everything.is_some() {
            target.versions = None;
        }
        if let Some(typed) = typed {
            add_spellings(&mut target, typed, &used);
            add_indexes(&mut target, typed, listed);
        }
        add_uses(&mut target, &verdicts.recorded);
        let versions = listed.into_iter().flat_map(|it| &it.versions);
        let own = versions.filter(|it| target.includes(&it.version));
        target.published_ms = own.map(|it| it.published_ms).min().flatten();
        if let Some(version) = known.or(typed).or(everything.map(|_| "0.0.0")) {
            let judged = verdicts.at(listed, app.cluster.time_ms()).explain(version);
            (target.about.malware, target.about.advisories) = (judged.malicious, judged.advisories);
            target.note_verdict(judged.verdict);
        }
        let has_package = listed.is_some() || target.first.is_some();
        let is_seen = known.is_some() || target.first.is_some() || (typed.is_none() && has_package);
        target.about.known = is_seen || target.about.malware;
        target.presence = match document {
            Document::Unread => Presence::Unknown,
            _ if is_seen => Presence::Seen,
            _ => Presence::NeverSeen,
        };
        let refusing = reports.iter().find(|it| {
            it.rule.is_some() && it.rule == target.about.rule && target.includes(&it.version)
        });
        target.refused_since_ms = refusing.map(|it| it.time_ms);
        target
    };
    Ok(asked.iter().map(of_version).collect())
}

fn add_spellings(target: &mut Target, typed: &str, used: &BTreeSet<&str>) {
    let (Some(asked), Some(versions)) = (&target.about.version, &mut target.versions) else {
        return;
    };
    let is_meant = meant_by(target.format, typed);
    let others = used.iter().filter(|it| **it != asked.as_str() && is_meant(it));
    versions.extend(others.map(|it| (*it).to_owned()));
    versions.sort();
}

/// Downloads of an image are recorded with the digest of its index, but reports also name that of a platform.
fn add_indexes(target: &mut Target, digest: &str, listed: Option<&PublicVersions>) {
    let (Format::Image, Some(versions)) = (target.format, &mut target.versions) else {
        return;
    };
    let files = listed.into_iter().flat_map(PublicVersions::files);
    let named = files.filter(|(_, file)| file.name == digest);
    versions.extend(named.map(|(index, _)| index.version.clone()));
    versions.sort();
    versions.dedup();
}

fn add_uses(target: &mut Target, recorded: &PublicPackage) {
    let all = recorded.files.values();
    // Images share files, and the history names only one version of each. But the name of a manifest is its version.
    let is_part = |it: &&PublicFile| target.includes(&it.version) || target.includes(&it.name);
    let files: Vec<&PublicFile> = all.filter(is_part).collect();
    target.uses_ms = files.iter().map(|file| file.first_used_ms).collect();
    target.first = files.into_iter().map(first_download).min();
}

/// The object is older than the event. A client can still have got the file earlier, from this node or from one that reported it later.
fn first_download(file: &PublicFile) -> FirstDownload {
    let shortly_before = file.first_used_ms.saturating_sub(FETCH_MS_MAX)..=file.first_used_ms;
    let created_ms = file.object.map(|object| object.created_ms());
    let time_ms = created_ms.filter(|ms| shortly_before.contains(ms)).unwrap_or(file.first_used_ms);
    FirstDownload { time_ms, lag_ms: LAG_MS }
}

/// Returns the last reports about a package, newest first.
pub(in crate::recall) fn reports(
    app: &App,
    id: &PublicId,
    recorded: &PublicPackage,
) -> Result<Vec<Report>, ReadError> {
    if recorded.reported.is_empty() {
        return Ok(Vec::new());
    }
    let stream = StreamId::Public(id.clone());
    let events = app.cluster.stream_events(&stream, None, EVENTS_MAX)?;
    let reports = events.into_iter().filter_map(|it| match it.event {
        Event::Public(PublicEvent::PublicVersionReported { version, rule, .. }) => {
            Some(Report { version, time_ms: it.time_ms, rule })
        }
        _ => None,
    });
    Ok(reports.collect())
}
