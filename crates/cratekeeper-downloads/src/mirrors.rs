//! Counts the downloads from each mirror, and how many of them needed the upstream. In a record, a mirror looks like a package with two versions:
//!
//! ```text
//! upstream:npm cached=950/0 fetched=50/0
//! ```

use std::collections::BTreeMap;

use cratekeeper_domain::UpstreamName;
use time::Date;

use super::Downloads;
use super::record::{Count, Versions};

const CACHED: &str = "cached";
const FETCHED: &str = "fetched";

/// Downloads from a mirror on one day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MirrorCount {
    pub all: u64,
    /// Those that needed no upstream.
    pub cached: u64,
}

impl Downloads {
    /// Counts the download of a file from a mirror.
    pub fn count_mirrored(&self, upstream: &UpstreamName, is_cached: bool) {
        let (line, origin) = (line_of(upstream), if is_cached { CACHED } else { FETCHED });
        let mut own = self.own.lock();
        own.waiting.add(&line, origin, Count::one(false));
    }

    /// Returns the downloads from some mirrors since `first`. Days without any can be missing. Unpacks a part of each record, which takes a moment.
    pub fn of_mirrors(
        &self,
        upstreams: &[UpstreamName],
        first: Date,
    ) -> BTreeMap<Date, MirrorCount> {
        let today = self.now().date();
        let mut days = BTreeMap::<Date, MirrorCount>::new();
        for line in upstreams.iter().map(line_of) {
            let (known, waiting) = self.all_of(&line);
            for (day, record) in known.records().filter(|(day, _)| first <= *day) {
                days.entry(day).or_default().add(record.counts.find(&line));
            }
            for counts in waiting {
                days.entry(today).or_default().add(counts.of(&line));
            }
        }
        days
    }
}

impl MirrorCount {
    fn add(&mut self, origins: Versions) {
        for (origin, count) in origins {
            self.all = self.all.saturating_add(count.all);
            if origin == CACHED {
                self.cached = self.cached.saturating_add(count.all);
            }
        }
    }
}

/// No format has this prefix, so no package has this ID.
fn line_of(upstream: &UpstreamName) -> String {
    format!("upstream:{upstream}")
}

#[cfg(test)]
mod tests {
    use cratekeeper_store::RecordStore;
    use time::OffsetDateTime;

    use super::*;
    use crate::known::Nodes;

    #[tokio::test]
    async fn a_download_from_a_mirror_counts_once_on_every_node() {
        let directory = tempfile::tempdir().unwrap();
        let node = || Downloads::new(RecordStore::directory(directory.path().to_owned()));
        let share = async |downloads: &Downloads, own| {
            let nodes = Nodes { own, all: vec![1, 2], ..Nodes::default() };
            let sharing = downloads.share_at(OffsetDateTime::now_utc(), nodes);
            sharing.await.unwrap();
        };
        let names = ["npm", "pypi"].map(|name| UpstreamName::parse(name).unwrap());
        let sum = |downloads: &Downloads, names: &[UpstreamName]| {
            let days = downloads.of_mirrors(names, Date::MIN).into_values();
            days.fold((0, 0), |(all, cached), day| (all + day.all, cached + day.cached))
        };

        let (first, second) = (node(), node());
        first.count_mirrored(&names[0], false);
        first.count_mirrored(&names[0], true);
        second.count_mirrored(&names[1], true);
        assert_eq!(sum(&first, &names), (2, 1));

        share(&first, 1).await;
        share(&second, 2).await;
        assert_eq!(sum(&first, &names), (2, 1));
        assert_eq!(sum(&second, &names), (3, 2));
        assert_eq!(sum(&second, &names[1..]), (1, 1));
    }
}
