//! Turns recorded downloads into what pages show: the box on the page of a package, and a chart by version.

use std::cmp::Reverse;

use cratekeeper_domain::{ContentDigest, Day, PackageId, Version};
use cratekeeper_downloads::{Count, PackageDownloads};
use cratekeeper_pages::{DownloadCount, DownloadsBox, DownloadsChart, DownloadsLayer};
use cratekeeper_services::app::App;
use time::Date;

/// Number of bars in the box.
const DAYS_SHOWN: usize = 30;
/// Number of bars in the chart by version. Downloads are recorded for as long.
const DAYS_COMPARED: usize = 90;
/// Number of versions with a color of their own.
const VERSIONS_COMPARED: usize = 5;

/// `version` is the one that the page shows, if there is one.
pub(super) fn downloads_box(
    downloads: &PackageDownloads,
    created_at_ms: u64,
    version: Option<&str>,
) -> DownloadsBox {
    let (recent, total) = (downloads.recent(), downloads.total.all());
    let since_ms = downloads.total.since.map(begin_ms);
    let days = downloads.versions.values().flatten();
    DownloadsBox {
        days: last_days(downloads.today, DAYS_SHOWN, days),
        recent: DownloadCount { known: recent.all, lacks_some: downloads.lacks_some },
        by_pipelines: recent.by_jobs,
        version: version.map(|version| (version.to_owned(), downloads.recent_of(version).all)),
        total: DownloadCount { known: total.all, lacks_some: downloads.total.lacks_some },
        counted_since_ms: since_ms.filter(|since_ms| created_at_ms < *since_ms),
    }
}

/// Returns the downloads of a version in the last 90 days.
pub(super) fn recent_of(downloads: &PackageDownloads, version: &str) -> DownloadCount {
    DownloadCount { known: downloads.recent_of(version).all, lacks_some: downloads.lacks_some }
}

/// Returns the beginning of the last day on which a manifest was pulled.
pub(super) fn pulled_on_ms(downloads: &PackageDownloads, digest: &ContentDigest) -> Option<u64> {
    downloads.used_on.get(&digest.to_string()).map(|day| begin_ms(*day))
}

/// Returns the downloads of a package in the last 90 days, for lists. They are up to a minute old.
pub(super) fn recent_of_package(app: &App, package: &PackageId) -> DownloadCount {
    let recent = app.downloads.recent();
    DownloadCount {
        known: recent.get(package.as_str()).copied().unwrap_or_default().into(),
        lacks_some: app.downloads.recent_lacks_some(),
    }
}

/// Returns a chart of the most used versions of a crate, and all others together.
pub(super) fn chart(downloads: &PackageDownloads) -> DownloadsChart {
    let versions = downloads.versions.iter();
    let mut versions: Vec<_> =
        versions.filter_map(|(text, days)| Some((Version::parse(text).ok()?, days))).collect();
    versions
        .sort_by_cached_key(|(version, _)| Reverse(downloads.recent_of(&version.to_string()).all));
    let others = versions.split_off(versions.len().min(VERSIONS_COMPARED));
    versions.sort_by(|(one, _), (other, _)| other.cmp(one));
    let mut layers = Vec::with_capacity(VERSIONS_COMPARED + 1);
    for (version, days) in versions {
        layers.push(DownloadsLayer {
            name: version.to_string(),
            is_rest: false,
            days: last_days(downloads.today, DAYS_COMPARED, days.iter()),
        });
    }
    if !others.is_empty() {
        let days = others.iter().flat_map(|(_, days)| days.iter());
        layers.push(DownloadsLayer {
            name: format!("{} more", others.len()),
            is_rest: true,
            days: last_days(downloads.today, DAYS_COMPARED, days),
        });
    }
    DownloadsChart { today_ms: begin_ms(downloads.today), layers }
}

/// Returns the downloads of each day, oldest first.
fn last_days<'a>(
    today: Date,
    shown: usize,
    days: impl Iterator<Item = (&'a Date, &'a Count)>,
) -> Vec<u64> {
    let mut counts = vec![0_u64; shown];
    for (day, count) in days {
        let ago = usize::try_from((today - *day).whole_days());
        let place = ago.ok().and_then(|ago| (shown - 1).checked_sub(ago));
        if let Some(sum) = place.and_then(|place| counts.get_mut(place)) {
            *sum = sum.saturating_add(count.all);
        }
    }
    counts
}

/// Returns the time at which a day begins.
pub(super) fn begin_ms(day: Date) -> u64 {
    Day::from(day).start().ms()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use time::macros::date;

    use super::*;

    #[test]
    fn the_last_bar_is_today() {
        let today = date!(2026 - 11 - 21);
        let count = |all| Count { all, by_jobs: 0 };
        let days = [
            (today, count(1)),
            (date!(2026 - 10 - 23), count(2)),
            (date!(2026 - 10 - 22), count(4)),
        ];
        let downloads = PackageDownloads {
            today,
            complete_since: None,
            versions: BTreeMap::from([("1.0.0".to_owned(), days.into())]),
            used_on: BTreeMap::new(),
            lacks_some: false,
            total: Default::default(),
        };
        let shown = downloads_box(&downloads, 0, Some("1.0.0"));
        assert_eq!((shown.days[0], shown.days[29], shown.days.len()), (2, 1, 30));
        assert_eq!((shown.recent.known, shown.version), (7, Some(("1.0.0".to_owned(), 7))));
    }

    #[test]
    fn the_most_used_versions_are_compared_and_the_others_added_up() {
        let today = date!(2026 - 11 - 21);
        let versions = (0..8_u64).map(|minor| {
            // The highest one is hardly used.
            let all = if minor == 7 { 1 } else { 10 + minor };
            let days = BTreeMap::from([(today, Count { all, by_jobs: 0 })]);
            (format!("1.{minor}.0"), days)
        });
        let downloads = PackageDownloads {
            today,
            complete_since: None,
            versions: versions.collect(),
            used_on: BTreeMap::new(),
            lacks_some: false,
            total: Default::default(),
        };
        let layers = chart(&downloads).layers;
        let shown: Vec<_> =
            layers.iter().map(|layer| (layer.name.as_str(), layer.days[89])).collect();
        let expected = [
            ("1.6.0", 16),
            ("1.5.0", 15),
            ("1.4.0", 14),
            ("1.3.0", 13),
            ("1.2.0", 12),
            ("3 more", 22),
        ];
        assert_eq!(shown, expected);
    }
}
