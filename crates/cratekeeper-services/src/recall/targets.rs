//! Finds out what the history, the documents and the advisories know about the versions of a question.

mod crates;
mod own;
pub(super) mod public;

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_api::RecalledVersion;
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    Ecosystem, FirstDownload, Format, MavenOrder, PackageId, PolicyVerdict, names_version,
    split_at_upstream,
};
use cratekeeper_formats::maven::folder_of;
use futures::future::join_all;
use public::Document;
use tokio::time::Instant;

use super::question::{Package, Question, VersionFilter};
use super::{RecallError, RecallScope, oldest_day};
use crate::app::App;

/// Maximum number of documents that a recall holds at the same time.
const DOCUMENTS_MAX: usize = 32;
/// Time within which the history usually has a first download.
const LAG_MS: u64 = 60 * 1000;

/// A version that a recall is about, all versions of a package, or an advisory.
pub(super) struct Target {
    /// Its `id` is spelled as in the records.
    pub(super) about: RecalledVersion,
    pub(super) format: Format,
    pub(super) is_own: bool,
    /// The versions or digests as the records spell them. `None` means all. Empty if no one can have it.
    pub(super) versions: Option<Vec<String>>,
    /// `None` if that is unknown.
    pub(super) published_ms: Option<u64>,
    pub(super) presence: Presence,
    pub(super) first: Option<FirstDownload>,
    pub(super) uses_ms: Vec<u64>,
    pub(super) refused_since_ms: Option<u64>,
    pub(super) subject: Subject,
    /// The components of lists that stand for it, in words.
    pub(super) components: BTreeSet<String>,
}

/// What to look for in lists of contents.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Subject {
    /// With one spelling for all that mean the package.
    Package(Ecosystem, String),
    Advisory(String),
}

impl Subject {
    pub(super) fn package(ecosystem: Ecosystem, name: &str) -> Subject {
        let spelling = match ecosystem.format() {
            Some(Format::Crate) => name.to_ascii_lowercase().replace('_', "-"),
            Some(Format::Go) => name.to_ascii_lowercase(),
            format => {
                let id = format.and_then(|format| PackageId::new(format, name).ok());
                id.as_ref().map_or(name, PackageId::name).to_owned()
            }
        };
        Subject::Package(ecosystem, spelling)
    }
}

/// Whether the mirror has seen a target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// Also for our own packages, which no mirror serves.
    Seen,
    NeverSeen,
    /// Its document could not be read in time.
    Unknown,
}

/// The advisories of the question come first. Those of one package follow each other.
pub(super) struct Targets(pub(super) Vec<Target>);

/// Returns a test for the versions that a text means. As in advisories, `2.0` also means `2.0.0` and `2.0+cpu` for Python, `2.0-java` for a gem,
/// and `2.0.Final` for Maven. A snapshot matches each of its builds, but two builds do not match each other.
pub(super) fn meant_by(format: Format, typed: &str) -> impl Fn(&str) -> bool {
    let with_folder = |text: &str| {
        let folder = folder_of(text);
        (MavenOrder::of(text), (folder != text).then(|| MavenOrder::of(&folder)))
    };
    let orders = (format == Format::Maven).then(|| with_folder(typed));
    move |version| match (&orders, version.split_once('+')) {
        (Some((order, folder)), _) => {
            let (other, other_folder) = with_folder(version);
            *order == other
                || folder.as_ref() == Some(&other)
                || other_folder.as_ref() == Some(order)
        }
        (None, Some((public, _)))
            if format == Format::Pypi && names_version(format, typed, public) =>
        {
            true
        }
        (None, _) => names_version(format, typed, version),
    }
}

impl Target {
    fn new(id: &impl ToString, format: Format, asked: &VersionFilter) -> Target {
        let text = id.to_string();
        let parts = split_at_upstream(&text).or_else(|| text.split_once(':'));
        Target {
            about: RecalledVersion {
                id: text.clone(),
                version: asked.clone(),
                ..RecalledVersion::default()
            },
            format,
            is_own: false,
            versions: asked.clone().map(|version| vec![version]),
            published_ms: None,
            presence: Presence::Seen,
            first: None,
            uses_ms: Vec::new(),
            refused_since_ms: None,
            subject: Subject::package(format.into(), parts.map_or(&text, |it| it.1)),
            components: BTreeSet::new(),
        }
    }

    /// Returns a target that no download can show, so its format does not matter.
    fn only_in_lists(id: &str, subject: Subject, asked: &VersionFilter) -> Target {
        let mut target = Target::new(&id, Format::Image, asked);
        (target.subject, target.versions) = (subject, Some(Vec::new()));
        target.about.only_in_lists = true;
        target
    }

    pub(super) fn of_advisory(id: &str, is_malware: bool) -> Target {
        let mut target = Target::only_in_lists(id, Subject::Advisory(id.to_owned()), &None);
        (target.about.advisories, target.about.malware) = (vec![id.to_owned()], is_malware);
        target
    }

    fn note_verdict(&mut self, verdict: PolicyVerdict) {
        if let PolicyVerdict::Denied { rule, .. } = verdict {
            self.about.rule = Some(rule);
        }
    }

    pub(super) fn includes(&self, version: &str) -> bool {
        let versions = self.versions.as_ref();
        versions.is_none_or(|all| all.iter().any(|it| it == version))
    }

    /// Returns the time before which no release can contain it, as far as records can show.
    pub(super) fn exists_since_ms(&self) -> u64 {
        if self.versions.as_ref().is_some_and(Vec::is_empty) {
            return u64::MAX;
        }
        let recorded_ms = self.published_ms.unwrap_or(0).max(oldest_day().start().ms());
        let first_ms = self.first.map(|it| it.time_ms.saturating_sub(it.lag_ms));
        first_ms.map_or(recorded_ms, |ms| ms.min(recorded_ms))
    }
}

impl Targets {
    /// Returns whether a `Cargo.lock` can name one of them.
    pub(super) fn can_be_crates(&self) -> bool {
        self.0.iter().any(|target| match target.subject {
            Subject::Package(ecosystem, _) => ecosystem == Format::Crate.into(),
            Subject::Advisory(_) => true,
        })
    }

    pub(super) async fn find(
        app: &Arc<App>,
        question: Question,
        asker: &RecallScope,
    ) -> Result<Targets, RecallError> {
        let deadline = Instant::now() + public::DOCUMENTS_TIMEOUT;
        let (mut packages, mut images) = (question.packages.into_iter().peekable(), 0);
        let advisories = question.advisories.iter().map(|id| Target::of_advisory(id, false));
        let mut all = Vec::from_iter(advisories);
        while packages.peek().is_some() {
            let mut reads = Vec::new();
            for (package, asked) in packages.by_ref().take(DOCUMENTS_MAX) {
                let is_image =
                    matches!(&package, Package::Public(id) if id.format() == Format::Image);
                images += usize::from(is_image);
                let may_read =
                    Instant::now() < deadline || (is_image && images <= public::IMAGES_MAX);
                reads.push(async move {
                    let document = match &package {
                        Package::Public(id) if may_read => public::document(app, id).await,
                        _ => Document::Unread,
                    };
                    (package, asked, document)
                });
            }

            let (some, asker) = (join_all(reads).await, asker.clone());
            let finding = app.compute(move |app| {
                let of_each = some.iter().map(|(package, asked, document)| {
                    find_versions(app, &asker, package, asked, document)
                });
                of_each.collect::<Result<Vec<_>, _>>()
            });
            all.extend(finding.await?.into_iter().flatten());
        }

        app.compute(move |app| {
            let mut targets = Targets(all);
            own::complete_images(app, &mut targets)?;
            Ok(targets)
        })
        .await
    }

    pub(super) fn exists_since_ms(&self) -> u64 {
        let all = self.0.iter().map(Target::exists_since_ms);
        all.min().unwrap_or(u64::MAX)
    }
}

fn find_versions(
    app: &App,
    asker: &RecallScope,
    package: &Package,
    asked: &BTreeSet<VersionFilter>,
    document: &Document,
) -> Result<Vec<Target>, ReadError> {
    let mut found = match package {
        Package::Public(id) => public::find(app, id, document, asked)?,
        Package::Crate(id) => crates::find(app, id, asked)?,
        Package::Own(id) => own::find(app, asker, id, asked)?,
        Package::Unmirrored(ecosystem, name) => {
            let id = format!("{}/{name}", ecosystem.as_str());
            let subject = Subject::package(*ecosystem, name);
            Vec::from_iter(asked.iter().map(|it| Target::only_in_lists(&id, subject.clone(), it)))
        }
    };
    // Several texts can mean the same versions.
    let mut seen = BTreeSet::new();
    found.retain(|it| it.versions == Some(Vec::new()) || seen.insert(it.versions.clone()));
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_matches_only_its_own_builds() {
        for (build, other, matches) in [
            ("1.0-20261222.101500-3", "1.0-SNAPSHOT", true),
            ("1.0-20261222.101500-3", "1.0.0-SNAPSHOT", true),
            ("1.0.20261222.101500-3", "1.0.SNAPSHOT", true),
            ("20261222.101500-3", "SNAPSHOT", true),
            ("1.0-20261222.101500-3", "1.1-SNAPSHOT", false),
            ("1.0-20261222.101500-3", "1.0", false),
            ("1.0-20261222.101500-3", "1.0-20261222.101500-4", false),
            ("1.0-20261222.101500-3abc", "1.0-SNAPSHOT", false),
            ("1.0-é0261222.101500-3", "1.0-SNAPSHOT", false),
        ] {
            assert_eq!(meant_by(Format::Maven, build)(other), matches, "{build} {other}");
            assert_eq!(meant_by(Format::Maven, other)(build), matches, "{other} {build}");
        }
    }
}
