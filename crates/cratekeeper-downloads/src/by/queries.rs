//! Answers questions about some versions from the records, and from what this node has not written yet.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::ControlFlow;

use bytes::Bytes;
use cratekeeper_domain::{PublicId, UpstreamName, names_version, split_at_upstream};
use time::{Date, OffsetDateTime};
use tokio::sync::Semaphore;

use super::downloader::subject;
use super::header::DownloadLogGap;
use super::parts::{Part, Parts};
use super::record::{Evidence, Line};
use super::scan::{Coverage, Scope, UnwrittenRecord, Visit};
use super::{Downloadable, DownloadedBy, Downloader, RECORDED_DAYS, first_day};

/// Maximum number of questions that a node works on at the same time. More have to wait.
const QUESTIONS_MAX: usize = 2;

static QUESTIONS: Semaphore = Semaphore::const_new(QUESTIONS_MAX);

/// On which days a project or person had a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    pub first: Date,
    pub last: Date,
    /// The strongest one of all these days.
    pub evidence: Evidence,
}

pub type Users = BTreeMap<Downloader, Usage>;

/// The versions of an upstream that were downloaded in a period.
pub struct DownloadedVersions {
    subjects: HashSet<String>,
    coverage: Coverage,
}

impl DownloadedVersions {
    pub fn contains(&self, id: &impl Downloadable, version: &str) -> bool {
        self.subjects.contains(&subject(id, version))
    }

    pub fn missing_day(&self) -> Option<Date> {
        self.coverage.missing_day()
    }

    /// Returns whether versions may be missing because blob storage has failed.
    pub fn has_failed(&self) -> bool {
        self.coverage.store_failed
    }
}

/// The lines that a question is about.
pub(super) struct Selection<F> {
    /// Number of days before today.
    pub(super) days: u32,
    pub(super) parts: Parts,
    /// Gets the package and the version, with a space between them.
    pub(super) is_wanted: F,
}

struct Search<T, F> {
    found: T,
    is_wanted: F,
    add: fn(&mut T, Date, Line<'_>),
}

impl DownloadedBy {
    /// Returns who has a version, as far as all records show.
    pub async fn users(&self, id: &impl Downloadable, version: &str) -> (Users, Coverage) {
        self.users_at(OffsetDateTime::now_utc(), subject(id, version)).await
    }

    /// Like [`DownloadedBy::users`], for all versions that a person means by a text, such as the platforms of a gem.
    pub async fn users_of_named(&self, id: &PublicId, named: String) -> (Users, Coverage) {
        let (prefix, format) = (subject(id, ""), id.format());
        let selection = in_part_of(&prefix.clone(), move |subject: &str| {
            let version = subject.strip_prefix(&prefix);
            version.is_some_and(|it| names_version(format, &named, it))
        });
        self.collect(OffsetDateTime::now_utc(), selection, add_users).await
    }

    pub(super) async fn users_at(&self, now: OffsetDateTime, wanted: String) -> (Users, Coverage) {
        let selection = exactly([wanted], RECORDED_DAYS);
        self.collect(now, selection, add_users).await
    }

    /// Returns who has a package, by version.
    pub async fn users_by_version(
        &self,
        id: &impl Downloadable,
    ) -> (BTreeMap<String, Users>, Coverage) {
        let prefix = subject(id, "");
        let selection = in_part_of(&prefix.clone(), move |it: &str| it.starts_with(&prefix));
        let add = |found: &mut BTreeMap<String, Users>, day, line: Line<'_>| {
            let (_package, version) = line.package_and_version();
            add_users(found.entry(version.to_owned()).or_default(), day, line);
        };
        self.collect(OffsetDateTime::now_utc(), selection, add).await
    }

    /// Returns who has downloaded any version of these packages, by package.
    pub async fn downloaders(&self, packages: &[PublicId]) -> BTreeMap<String, Users> {
        let ids: HashSet<String> = packages.iter().map(ToString::to_string).collect();
        let selection = Selection {
            days: RECORDED_DAYS,
            parts: ids.iter().map(|id| Part::of(id)).collect(),
            is_wanted: move |subject: &str| ids.contains(package_in(subject)),
        };
        let add = |found: &mut BTreeMap<String, Users>, day, line: Line<'_>| {
            let users = found.entry(package_in(line.subject).to_owned());
            add_downloaders(users.or_default(), day, line);
        };
        let (mut found, _) = self.collect(OffsetDateTime::now_utc(), selection, add).await;
        found.retain(|_, users| !users.is_empty());
        found
    }

    /// Returns who has downloaded each of these versions, in their order.
    pub async fn downloaders_of(&self, versions: &[(&PublicId, &str)]) -> Vec<Users> {
        let add = |found: &mut HashMap<String, Users>, day, line: Line<'_>| {
            add_downloaders(found.entry(line.subject.to_owned()).or_default(), day, line);
        };
        let subjects = Vec::from_iter(versions.iter().map(|(id, version)| subject(id, version)));
        let selection = exactly(subjects.clone(), RECORDED_DAYS);
        let (mut found, _) = self.collect(OffsetDateTime::now_utc(), selection, add).await;
        let in_order = subjects.iter().map(|subject| found.remove(subject));
        in_order.map(Option::unwrap_or_default).collect()
    }

    /// Returns the versions of an upstream that were downloaded today, or on one of so many days before.
    pub async fn downloaded(&self, upstream: &UpstreamName, days: u32) -> DownloadedVersions {
        self.downloaded_at(OffsetDateTime::now_utc(), upstream, days).await
    }

    pub(super) async fn downloaded_at(
        &self,
        now: OffsetDateTime,
        upstream: &UpstreamName,
        days: u32,
    ) -> DownloadedVersions {
        let add = |subjects: &mut HashSet<String>, _day, line: Line<'_>| {
            if !subjects.contains(line.subject) && line.has(Evidence::Download) {
                subjects.insert(line.subject.to_owned());
            }
        };
        let (subjects, coverage) = self.collect(now, of_upstream(upstream, days), add).await;
        DownloadedVersions { subjects, coverage }
    }

    /// Returns the last day with a download of each `UPSTREAM/NAME`, from the records of today and so many days before.
    pub async fn last_days(&self, days: u32) -> (HashMap<String, Date>, Coverage) {
        let selection = Selection {
            days,
            parts: Part::all_packages(),
            is_wanted: |subject: &str| split_at_upstream(package_in(subject)).is_some(),
        };
        let add = |found: &mut HashMap<String, Date>, day: Date, line: Line<'_>| {
            let package = package_in(line.subject);
            if found.get(package) < Some(&day) && line.has(Evidence::Download) {
                found.insert(package.to_owned(), day);
            }
        };
        self.collect(OffsetDateTime::now_utc(), selection, add).await
    }

    /// Calls `add` with all selected lines. A client can appear twice for a version and a day.
    pub(super) async fn collect<
        T: Default + Send + 'static,
        F: Fn(&str) -> bool + Send + 'static,
    >(
        &self,
        now: OffsetDateTime,
        selection: Selection<F>,
        add: fn(&mut T, Date, Line<'_>),
    ) -> (T, Coverage) {
        let _turn = QUESTIONS.acquire().await;
        let scope = Scope {
            // One day more than there are records is enough to show that days are missing.
            first: first_day(now.date(), selection.days.min(RECORDED_DAYS + 1)),
            parts: selection.parts,
        };
        let search = Search { found: T::default(), is_wanted: selection.is_wanted, add };

        // This comes first, because downloads move from here to the records. An empty record counts as corrupt.
        let own = self.unwritten_records(now);
        let records = own.unwrap_or_else(|_| vec![Bytes::new()]).into_iter();
        let unwritten = records.map(|bytes| UnwrittenRecord { node: None, bytes });
        let mut coverage = Coverage::default();
        let visitor = (search, Search::visit as Visit<Search<T, F>>);
        match self.scan_at(now, scope, unwritten.collect(), &mut coverage, visitor).await {
            Ok(search) => (search.found, coverage),
            Err(_) => {
                coverage.store_failed = true;
                coverage.gaps.insert((now.date(), DownloadLogGap::Record));
                (T::default(), coverage)
            }
        }
    }
}

impl<T, F: Fn(&str) -> bool> Search<T, F> {
    fn visit(&mut self, day: Date, line: Line<'_>) -> ControlFlow<()> {
        if (self.is_wanted)(line.subject) {
            (self.add)(&mut self.found, day, line);
        }
        ControlFlow::Continue(())
    }
}

pub(super) fn exactly(
    subjects: impl IntoIterator<Item = String>,
    days: u32,
) -> Selection<impl Fn(&str) -> bool + Send + 'static> {
    let wanted: HashSet<String> = HashSet::from_iter(subjects);
    Selection {
        days,
        parts: wanted.iter().map(|it| Part::of(package_in(it))).collect(),
        is_wanted: move |subject: &str| wanted.contains(subject),
    }
}

fn of_upstream(
    upstream: &UpstreamName,
    days: u32,
) -> Selection<impl Fn(&str) -> bool + Send + use<>> {
    let prefix = format!("{upstream}/");
    Selection {
        days,
        parts: Part::all_packages(),
        is_wanted: move |subject: &str| subject.starts_with(&prefix),
    }
}

fn in_part_of<F>(subject: &str, is_wanted: F) -> Selection<F> {
    Selection { days: RECORDED_DAYS, parts: [Part::of(package_in(subject))].into(), is_wanted }
}

fn add_users(users: &mut Users, day: Date, line: Line<'_>) {
    line.clients().for_each(|(name, evidence)| add_user(users, day, name, evidence));
}

fn add_downloaders(users: &mut Users, day: Date, line: Line<'_>) {
    let downloads = line.clients().filter(|(_, how)| *how == Evidence::Download);
    downloads.for_each(|(name, evidence)| add_user(users, day, name, evidence));
}

fn add_user(users: &mut Users, day: Date, name: Option<&str>, evidence: Evidence) {
    let new = Usage { first: day, last: day, evidence };
    let usage = users.entry(Downloader::recorded(name)).or_insert(new);
    usage.first = usage.first.min(day);
    usage.last = usage.last.max(day);
    usage.evidence = usage.evidence.max(evidence);
}

fn package_in(subject: &str) -> &str {
    subject.split_once(' ').unwrap_or_default().0
}
