//! Answers questions from the records, and from what this node has not written yet. Also finds out what the records lack.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::iter::successors;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{PublicId, UpstreamName, names_version};
use cratekeeper_store::ShelfError;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use time::{Date, OffsetDateTime};
use tokio::sync::Semaphore;
use zstd::zstd_safe::DCtx;

use super::entries::{Entry, Evidence, subject};
use super::header::{Header, Lack};
use super::record::Reader;
use super::{Downloadable, DownloadedBy, Downloader, RECORDED_DAYS, first_day, name_of};
use crate::causes::with_causes;
use crate::downloads::READS_MAX;
use crate::downloads::known::CURRENT_FOR;

/// Maximum number of questions that a node works on at the same time. More have to wait.
const QUESTIONS_MAX: usize = 2;

static QUESTIONS: Semaphore = Semaphore::const_new(QUESTIONS_MAX);

/// How complete an answer is.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Coverage {
    /// Beginning of the oldest record that was asked for and exists.
    pub(crate) since: Option<OffsetDateTime>,
    /// Includes the days before `since`.
    pub(crate) gaps: BTreeSet<(Date, Lack)>,
    /// True if a question has failed to read a record that may exist.
    pub(super) has_unread: bool,
}

/// On which days a project or person had a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Usage {
    pub(crate) first: Date,
    pub(crate) last: Date,
    /// The strongest one of all these days.
    pub(crate) evidence: Evidence,
}

pub(crate) type Users = BTreeMap<Downloader, Usage>;

/// The versions of an upstream that were downloaded in a period.
pub(crate) struct Downloaded {
    subjects: HashSet<String>,
    coverage: Coverage,
}

impl Downloaded {
    pub(crate) fn contains(&self, id: &PublicId, version: &str) -> bool {
        self.subjects.contains(&subject(id, version))
    }

    pub(crate) fn missing_day(&self) -> Option<Date> {
        self.coverage.missing_day()
    }
}

impl DownloadedBy {
    /// Returns who has a version, as far as all records show.
    pub(crate) async fn users(&self, id: &impl Downloadable, version: &str) -> (Users, Coverage) {
        self.users_at(OffsetDateTime::now_utc(), subject(id, version))
            .await
    }

    /// Like [`DownloadedBy::users`], for all versions that a person means by a text, such as the platforms of a gem.
    pub(crate) async fn users_of_named(&self, id: &PublicId, named: String) -> (Users, Coverage) {
        let (prefix, format) = (subject(id, ""), id.format());
        let is_wanted = move |subject: &str| {
            let version = subject.strip_prefix(&prefix);
            version.is_some_and(|it| names_version(format, &named, it))
        };
        let now = OffsetDateTime::now_utc();
        self.collect(now, RECORDED_DAYS, is_wanted, add_user).await
    }

    pub(super) async fn users_at(&self, now: OffsetDateTime, wanted: String) -> (Users, Coverage) {
        let is_wanted = move |subject: &str| subject == wanted;
        self.collect(now, RECORDED_DAYS, is_wanted, add_user).await
    }

    /// Returns who has a package, by version.
    pub(crate) async fn users_by_version(
        &self,
        id: &impl Downloadable,
    ) -> (BTreeMap<String, Users>, Coverage) {
        let prefix = subject(id, "");
        let is_wanted = move |subject: &str| subject.starts_with(&prefix);
        let add = |found: &mut BTreeMap<String, Users>, day, entry: Entry<'_>| {
            let (_package, version) = entry.subject.split_once(' ').unwrap_or_default();
            add_user(found.entry(version.to_owned()).or_default(), day, entry);
        };
        let now = OffsetDateTime::now_utc();
        self.collect(now, RECORDED_DAYS, is_wanted, add).await
    }

    /// Returns who has downloaded any version of these packages, by package.
    pub(crate) async fn downloaders(&self, packages: &[PublicId]) -> BTreeMap<String, Users> {
        let ids: HashSet<String> = packages.iter().map(ToString::to_string).collect();
        let is_wanted = move |subject: &str| ids.contains(package_in(subject));
        let add = |found: &mut BTreeMap<String, Users>, day, entry: Entry<'_>| {
            if entry.evidence == Evidence::Download {
                let users = found.entry(package_in(entry.subject).to_owned());
                add_user(users.or_default(), day, entry);
            }
        };
        let now = OffsetDateTime::now_utc();
        self.collect(now, RECORDED_DAYS, is_wanted, add).await.0
    }

    /// Returns who has downloaded each of these versions, in their order.
    pub(crate) async fn downloaders_of(&self, versions: &[(&PublicId, &str)]) -> Vec<Users> {
        let subjects = || versions.iter().map(|(id, version)| subject(*id, version));
        let wanted: HashSet<String> = subjects().collect();
        let is_wanted = move |subject: &str| wanted.contains(subject);
        let add = |found: &mut BTreeMap<String, Users>, day, entry: Entry<'_>| {
            if entry.evidence == Evidence::Download {
                add_user(
                    found.entry(entry.subject.to_owned()).or_default(),
                    day,
                    entry,
                );
            }
        };
        let now = OffsetDateTime::now_utc();
        let (mut found, _) = self.collect(now, RECORDED_DAYS, is_wanted, add).await;
        subjects()
            .map(|it| found.remove(&it).unwrap_or_default())
            .collect()
    }

    /// Returns the versions of an upstream that were downloaded today, or on one of so many days before.
    pub(crate) async fn downloaded(&self, upstream: &UpstreamName, days: u32) -> Downloaded {
        self.downloaded_at(OffsetDateTime::now_utc(), upstream, days)
            .await
    }

    pub(super) async fn downloaded_at(
        &self,
        now: OffsetDateTime,
        upstream: &UpstreamName,
        days: u32,
    ) -> Downloaded {
        let prefix = format!("{upstream}/");
        let is_wanted = move |subject: &str| subject.starts_with(&prefix);
        let add = |subjects: &mut HashSet<String>, _day, entry: Entry<'_>| {
            if entry.evidence == Evidence::Download && !subjects.contains(entry.subject) {
                subjects.insert(entry.subject.to_owned());
            }
        };
        let (subjects, coverage) = self.collect(now, days, is_wanted, add).await;
        Downloaded { subjects, coverage }
    }

    /// Calls `add` with all entries about wanted versions, of today and of so many days before. The same entry can come twice.
    pub(super) async fn collect<T: Default + Send + 'static>(
        &self,
        now: OffsetDateTime,
        days_before: u32,
        is_wanted: impl Fn(&str) -> bool + Send + 'static,
        add: fn(&mut T, Date, Entry<'_>),
    ) -> (T, Coverage) {
        let _turn = QUESTIONS.acquire().await;
        // One day more than there are records is enough to show that days are missing.
        let first = first_day(now.date(), days_before.min(RECORDED_DAYS + 1));
        let mut search = Search {
            found: T::default(),
            is_wanted,
            add,
            context: DCtx::create(),
        };
        let mut coverage = Coverage::default();
        // This comes first, because entries move from here to the records.
        self.search_unwritten(first, &mut search, &mut coverage);
        let shared = Arc::new(Mutex::new(search));
        let days = successors(Some(first), |day| day.next_day());
        let wanted: Vec<Date> = days.take_while(|day| *day <= now.date()).collect();
        let mut records = stream::iter(wanted)
            .map(|day| async move { (day, self.stored(day).await) })
            .buffered(READS_MAX);
        while let Some((day, stored)) = records.next().await {
            coverage.has_unread |= stored.is_err();
            let searching = Arc::clone(&shared);
            let read = move || searching.lock().read(day, &stored.ok()??).ok().flatten();
            coverage.add(day, spawn_blocking(read).await.ok().flatten(), now);
        }
        let found = std::mem::take(&mut shared.lock().found);
        (found, coverage)
    }

    fn search_unwritten<T>(
        &self,
        first: Date,
        search: &mut Search<T, impl Fn(&str) -> bool>,
        coverage: &mut Coverage,
    ) {
        let unwritten = self.unwritten.lock();
        for (day, entries) in unwritten.batches().flat_map(|it| it.days.range(first..)) {
            for entry in entries.iter().filter(|it| (search.is_wanted)(it.subject)) {
                (search.add)(&mut search.found, *day, entry);
            }
            let lacks = [
                entries.lacks_downloads.then_some((*day, Lack::Downloads)),
                entries.lacks_audits.then_some((*day, Lack::Audits)),
            ];
            coverage.gaps.extend(lacks.into_iter().flatten());
        }
    }

    async fn stored(&self, day: Date) -> Result<Option<Bytes>, ShelfError> {
        let stored = self.records.content(&name_of(day)).await;
        stored.inspect_err(|failure| {
            let error = with_causes(failure);
            tracing::warn!(%day, error, "cannot read who has downloaded what");
        })
    }
}

struct Search<T, F> {
    found: T,
    is_wanted: F,
    add: fn(&mut T, Date, Entry<'_>),
    context: DCtx<'static>,
}

impl<T, F: Fn(&str) -> bool> Search<T, F> {
    /// Returns `None` if the record is that of another day.
    fn read(&mut self, day: Date, record: &[u8]) -> io::Result<Option<Header>> {
        let (header, reader) = Reader::open_in(&mut self.context, record)?;
        if header.day != day {
            return Ok(None);
        }
        reader.for_each(|line| {
            if (self.is_wanted)(line.subject) {
                for entry in line.entries() {
                    (self.add)(&mut self.found, day, entry);
                }
            }
            Ok(())
        })?;
        Ok(Some(header))
    }
}

impl Coverage {
    /// Returns the last day on which any version may have been downloaded without a trace. Nodes are sometimes down for some hours, so that
    /// does not count.
    pub(crate) fn missing_day(&self) -> Option<Date> {
        let mut gaps = self.gaps.iter();
        let last = gaps.rfind(|(_, lack)| !matches!(lack, Lack::PartOfNode(_) | Lack::Audits));
        last.map(|(day, _)| *day)
    }

    /// The oldest day must come first.
    pub(super) fn add(&mut self, day: Date, header: Option<Header>, now: OffsetDateTime) {
        let lacks = match header {
            Some(header) => header.lacks(*self.since.get_or_insert(header.begin()), now),
            // Nodes create the record of today within a minute after midnight.
            None if day > (now - CURRENT_FOR).date() => Vec::new(),
            None => vec![Lack::Record],
        };
        self.gaps.extend(lacks.into_iter().map(|lack| (day, lack)));
    }
}

fn add_user(users: &mut Users, day: Date, entry: Entry<'_>) {
    let new = Usage {
        first: day,
        last: day,
        evidence: entry.evidence,
    };
    let usage = users.entry(Downloader::recorded(entry.name)).or_insert(new);
    usage.first = usage.first.min(day);
    usage.last = usage.last.max(day);
    usage.evidence = usage.evidence.max(entry.evidence);
}

fn package_in(subject: &str) -> &str {
    subject.split_once(' ').unwrap_or_default().0
}
