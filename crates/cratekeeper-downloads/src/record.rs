//! The record of one day: lines of text, compressed with zstd. The first one says when each node has last added its numbers. Each other line has a
//! package, its versions, and for each version the number of all downloads and that of pipelines. The same line with an account says which of them
//! this account has made. The number 0 means that a build has needed the version without downloading it.
//!
//! ```text
//! 2026-11-21 1=1795262400000 2=1795262431000
//! anvils 1.0.0=12/3 1.1.0=4/0
//! anvils#alice 1.0.0=2/0
//! image:platform/api sha256:5e…=5/5
//! ```

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;
use std::{fmt, io};

use bytes::Bytes;
use time::Date;
use time::format_description::StaticFormatDescription;
use time::macros::format_description;

use super::large;

/// Maximum size of the numbers of a day before their compression. This is enough for 1.2 million versions, or for 380,000 manifests of images.
const DAY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The same for a total.
pub(super) const RECORD_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the lines with accounts in a record. This is enough for 35,000 of them. If there is no space for another one, its downloads only
/// count for the package.
const ACCOUNTS_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Separates a package from an account. No package contains it.
const BY: char = '#';
/// What the numbers of a version need in the text, unless they have more than 12 digits.
const NUMBERS_BYTES: usize = 16;
/// Size of the text in a block, which ends with the package that reaches it.
const BLOCK_BYTES: usize = 64 * 1024;
const COMPRESSION_LEVEL: i32 = 3;
const DAY_FORMAT: StaticFormatDescription = format_description!("[year]-[month]-[day]");
/// A word in the first line of a record that lacks some downloads.
pub(super) const INCOMPLETE: &str = "incomplete";

/// When each node has last added its numbers, in milliseconds since 1970. Each write of a node has another time.
pub(super) type WriteTimes = BTreeMap<u64, u64>;

/// Number of downloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Count {
    pub all: u64,
    /// Those of pipelines.
    pub by_jobs: u64,
}

impl Count {
    pub(super) fn one(by_job: bool) -> Count {
        Count { all: 1, by_jobs: by_job.into() }
    }

    pub fn add(&mut self, other: Count) {
        self.all = self.all.saturating_add(other.all);
        self.by_jobs = self.by_jobs.saturating_add(other.by_jobs);
    }
}

/// Numbers of downloads by version.
pub(super) type Versions = BTreeMap<String, Count>;

/// Numbers of downloads by package and version.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Counts {
    packages: BTreeMap<String, Versions>,
    /// Size of the text without accounts.
    bytes: usize,
    /// Size of the lines with accounts.
    account_bytes: usize,
    /// Some downloads are missing, for example because there was no space for them.
    pub(super) lacks_some: bool,
}

impl Counts {
    pub(super) fn add(&mut self, package: &str, version: &str, count: Count) {
        self.add_within(DAY_BYTES_MAX, package, version, count);
    }

    pub(super) fn add_within(
        &mut self,
        bytes_max: usize,
        package: &str,
        version: &str,
        count: Count,
    ) {
        let package_bytes = match self.packages.get_mut(package) {
            Some(versions) => {
                if let Some(known) = versions.get_mut(version) {
                    known.add(count);
                    return;
                }
                0
            }
            None => package.len(),
        };
        let names_account = package.contains(BY);
        let (used, max) = if names_account {
            (&mut self.account_bytes, ACCOUNTS_BYTES_MAX)
        } else {
            (&mut self.bytes, bytes_max)
        };
        let bytes = *used + package_bytes + version.len() + NUMBERS_BYTES;
        if bytes > max {
            self.lacks_some |= !names_account;
            return;
        }
        *used = bytes;
        let versions = self.packages.entry(package.to_owned()).or_default();
        versions.insert(version.to_owned(), count);
    }

    /// Adds downloads by an account, which must also be added for the package.
    pub(super) fn add_by(&mut self, login: &str, package: &str, version: &str, count: Count) {
        self.add(&format!("{package}{BY}{login}"), version, count);
    }

    pub(super) fn add_all(&mut self, others: &Counts) {
        for (package, version, count) in others.iter() {
            self.add(package, version, count);
        }
        self.lacks_some |= others.lacks_some;
    }

    /// Adds the versions of others without their numbers and accounts, which may be in a record already. An image keeps one pull, which gives it its rank.
    pub(super) fn add_uses(&mut self, others: &Counts) {
        for (package, version, count) in others.iter() {
            if !package.contains(BY) {
                let all = u64::from(is_image(package) && count.all > 0);
                self.add(package, version, Count { all, by_jobs: 0 });
            }
        }
    }

    /// Marks these versions as used. Adds no numbers, because their nodes may repeat them.
    pub(super) fn mark_used(&mut self, others: &PackedCounts) {
        others.for_each_package("", |package, versions| {
            for (version, _) in counts_in(versions) {
                self.add(package, version, Count::default());
            }
        });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.packages.is_empty() && !self.lacks_some
    }

    /// Size of the text without accounts, or a little more.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn contains(&self, package: &str, version: &str) -> bool {
        let versions = self.packages.get(package);
        versions.is_some_and(|versions| versions.contains_key(version))
    }

    pub(super) fn of(&self, package: &str) -> Versions {
        self.packages.get(package).cloned().unwrap_or_default()
    }

    /// Returns the downloads of a package by each known account.
    pub(super) fn by_account(&self, package: &str) -> Vec<(String, Versions)> {
        let first = format!("{package}{BY}");
        let lines = self.packages.range(first.clone()..);
        let accounts = lines.map_while(|(line, versions)| {
            let login = line.strip_prefix(&first)?;
            Some((login.to_owned(), versions.clone()))
        });
        accounts.collect()
    }

    /// Returns a copy without all other packages.
    pub(super) fn only(&self, package: &str) -> Counts {
        let found = self.packages.get_key_value(package);
        let found = found.map(|(id, versions)| (id.clone(), versions.clone()));
        let accounts = self.by_account(package).into_iter();
        let accounts = accounts.map(|(login, it)| (format!("{package}{BY}{login}"), it));
        Counts { packages: found.into_iter().chain(accounts).collect(), ..*self }
    }

    pub(super) fn starting_with(&self, prefix: &str) -> Counts {
        let found =
            self.packages.range(prefix.to_owned()..).take_while(|(id, _)| id.starts_with(prefix));
        Counts { packages: found.map(|(id, it)| (id.clone(), it.clone())).collect(), ..*self }
    }

    pub(super) fn packages(&self) -> impl Iterator<Item = (&String, &Versions)> {
        self.packages.iter()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &str, Count)> {
        self.packages.iter().flat_map(|(package, versions)| {
            let versions = versions.iter();
            versions.map(move |(version, count)| (package.as_str(), version.as_str(), *count))
        })
    }

    /// Appends one line for each package. The line before must not have ended.
    pub(super) fn write(&self, text: &mut String) -> fmt::Result {
        let mut packages = self.packages.iter();
        packages.try_for_each(|(package, versions)| write_line(text, package, versions))
    }

    /// Adds what these lines contain. Returns `None` if one of them is corrupt.
    pub(super) fn read<'a>(&mut self, lines: impl Iterator<Item = &'a str>) -> Option<()> {
        for line in lines {
            let (package, versions) = line.split_once(' ')?;
            for version in each_version(versions) {
                let (version, count) = version?;
                self.add(package, version, count);
            }
        }
        Some(())
    }
}

pub(super) fn is_image(package: &str) -> bool {
    package.starts_with("image:")
}

fn write_line(text: &mut String, package: &str, versions: &Versions) -> fmt::Result {
    write!(text, "\n{package}")?;
    for (version, Count { all, by_jobs }) in versions {
        write!(text, " {version}={all}/{by_jobs}")?;
    }
    Ok(())
}

/// The numbers of a record in memory, compressed in blocks. To find a package, only one of them is unpacked.
#[derive(Debug, Clone, Default)]
pub(super) struct PackedCounts(Arc<[Block]>);

#[derive(Debug)]
struct Block {
    /// The last package in this block.
    last: String,
    /// Lines after an empty one.
    text: Bytes,
}

impl PackedCounts {
    pub(super) fn new(counts: &Counts) -> io::Result<PackedCounts> {
        let (mut blocks, mut text) = (Vec::new(), String::new());
        let mut packages = counts.packages.iter().peekable();
        while let Some((package, versions)) = packages.next() {
            write_line(&mut text, package, versions).map_err(io::Error::other)?;
            if text.len() >= BLOCK_BYTES || packages.peek().is_none() {
                blocks.push(Block { last: package.clone(), text: pack(&text)? });
                text.clear();
            }
        }
        Ok(PackedCounts(blocks.into()))
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|block| block.text.len()).sum()
    }

    pub(super) fn find(&self, package: &str) -> Versions {
        let block = self.blocks_with(package).first();
        block.map_or_else(Versions::new, |block| find(&block.text, package))
    }

    /// Returns the downloads of a package by each known account.
    pub(super) fn by_account(&self, package: &str) -> Vec<(String, Versions)> {
        let first = format!("{package}{BY}");
        let mut accounts = Vec::new();
        for block in self.blocks_with(&first) {
            let text = text_of(&block.text).unwrap_or_default();
            let lines = text.lines().filter_map(|line| line.strip_prefix(&first));
            let lines = lines.filter_map(|line| line.split_once(' '));
            accounts.extend(lines.filter_map(|(login, it)| Some((login.to_owned(), parse(it)?))));
        }
        accounts
    }

    /// Returns the blocks that can contain lines with this prefix.
    fn blocks_with(&self, prefix: &str) -> &[Block] {
        let later = &self.0[self.0.partition_point(|block| block.last.as_str() < prefix)..];
        let inside = later.partition_point(|block| block.last.starts_with(prefix));
        later.get(..=inside).unwrap_or(later)
    }

    /// Like [`for_each_package`], but unpacks only the blocks with IDs that begin with `prefix`. These can contain other packages, too.
    pub(super) fn for_each_package(&self, prefix: &str, mut add: impl FnMut(&str, &str)) {
        for block in self.blocks_with(prefix) {
            for_each_package(&block.text, &mut add);
        }
    }

    #[cfg(test)]
    pub(super) fn of_size(bytes: usize) -> PackedCounts {
        let block = Block { last: String::new(), text: vec![0; bytes].into() };
        PackedCounts([block].into())
    }
}

/// Everything in a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) day: Date,
    pub(super) shared: WriteTimes,
    pub(super) counts: Counts,
}

impl Content {
    pub(super) fn new(day: Date, lacks_some: bool) -> Content {
        Content {
            day,
            shared: WriteTimes::default(),
            counts: Counts { lacks_some, ..Counts::default() },
        }
    }

    /// Returns the record as it is stored.
    pub(super) fn pack(&self) -> io::Result<Bytes> {
        let mut text = self.day.to_string();
        for (node, at_ms) in &self.shared {
            write!(text, " {node}={at_ms}").map_err(io::Error::other)?;
        }
        if self.counts.lacks_some {
            write!(text, " {INCOMPLETE}").map_err(io::Error::other)?;
        }
        self.counts.write(&mut text).map_err(io::Error::other)?;
        pack(&text)
    }

    /// Returns `None` if the record is corrupt.
    pub(super) fn unpack(record: &[u8]) -> Option<Content> {
        let text = text_of(large::whole(record)?)?;
        let mut lines = text.lines();
        let mut first = lines.next()?.split(' ');
        let day = parse_day(first.next()?)?;
        let mut content = Content::new(day, false);
        for word in first {
            if word == INCOMPLETE {
                content.counts.lacks_some = true;
                continue;
            }
            let (node, at_ms) = word.split_once('=')?;
            let (node, at_ms) = (node.parse().ok()?, at_ms.parse().ok()?);
            content.shared.insert(node, at_ms);
        }
        content.counts.read(lines)?;
        Some(content)
    }
}

/// Returns what an intact record says about a package.
pub(super) fn find(record: &[u8], package: &str) -> Versions {
    let text = text_of(record).unwrap_or_default();
    let mut lines = text.lines().skip(1);
    let versions = lines.find_map(|line| line.strip_prefix(package)?.strip_prefix(' '));
    versions.and_then(parse).unwrap_or_default()
}

pub(super) fn parse_day(text: &str) -> Option<Date> {
    Date::parse(text, DAY_FORMAT).ok()
}

pub(super) fn pack(text: &str) -> io::Result<Bytes> {
    Ok(zstd::bulk::compress(text.as_bytes(), COMPRESSION_LEVEL)?.into())
}

/// Calls `add` with each package in an intact record, and the text for [`counts_in`]. Skips accounts, whose downloads are included.
pub(super) fn for_each_package(record: &[u8], mut add: impl FnMut(&str, &str)) {
    let text = text_of(record).unwrap_or_default();
    let lines = text.lines().skip(1);
    for (package, versions) in lines.filter_map(|line| line.split_once(' ')) {
        if !package.contains(BY) {
            add(package, versions);
        }
    }
}

/// Returns the versions in the line of a package.
pub(super) fn counts_in(versions: &str) -> impl Iterator<Item = (&str, Count)> {
    each_version(versions).flatten()
}

pub(super) fn text_of(record: &[u8]) -> Option<String> {
    // The text is shorter than the limit, apart from its first line.
    let mut capacity = 2 * DAY_BYTES_MAX;
    if let Ok(Some(bytes)) = zstd::zstd_safe::get_frame_content_size(record) {
        capacity = capacity.min(usize::try_from(bytes).ok()?);
    }
    let text = zstd::bulk::decompress(record, capacity).ok()?;
    String::from_utf8(text).ok()
}

fn parse(versions: &str) -> Option<Versions> {
    let versions = each_version(versions);
    versions.map(|version| version.map(|(version, count)| (version.to_owned(), count))).collect()
}

fn each_version(versions: &str) -> impl Iterator<Item = Option<(&str, Count)>> {
    versions.split(' ').map(|text| {
        let (version, count) = text.split_once('=')?;
        let (all, by_jobs) = count.split_once('/')?;
        let count = Count { all: all.parse().ok()?, by_jobs: by_jobs.parse().ok()? };
        Some((version, count))
    })
}

#[cfg(test)]
mod tests {
    use time::macros::date;

    use super::*;

    const DAY: Date = date!(2026 - 11 - 21);

    fn count(all: u64, by_jobs: u64) -> Count {
        Count { all, by_jobs }
    }

    #[test]
    fn a_record_contains_what_was_counted() {
        let mut content = Content::new(DAY, false);
        content.shared.extend([(1, 1_795_262_400_000), (12, 7)]);
        let counts = &mut content.counts;
        counts.add("anvils", "1.0.0+a", count(2, 0));
        counts.add("anvils", "1.0.0+a", count(10, 3));
        counts.add("anvils-core", "1.0.0", count(1, 1));
        counts.add("image:a/b", "sha256:00", count(5, 5));
        let record = content.pack().unwrap();
        assert_eq!(Content::unpack(&record), Some(content.clone()));
        assert_eq!(find(&record, "anvils"), content.counts.of("anvils"));
        assert_eq!(find(&record, "anvils")["1.0.0+a"], count(12, 3));
        assert!(find(&record, "anvil").is_empty());
        let mut counts = Counts::default();
        for_each_package(&record, |package, versions| {
            for (version, count) in counts_in(versions) {
                counts.add(package, version, count);
            }
        });
        assert_eq!(counts, content.counts);
    }

    #[test]
    fn accounts_are_found_and_do_not_count_twice() {
        let mut content = Content::new(DAY, false);
        let counts = &mut content.counts;
        for number in 0..5000 {
            counts.add("anvils", "1.0.0", count(2, 1));
            counts.add_by(&format!("user-{number:04}"), "anvils", "1.0.0", count(2, 1));
        }
        counts.add("anvils-core", "1.0.0", count(1, 0));
        counts.add_by("alice", "anvils-core", "1.0.0", count(1, 0));
        let record = content.pack().unwrap();
        assert_eq!(Content::unpack(&record), Some(content.clone()));
        let packed = PackedCounts::new(&content.counts).unwrap();
        assert!(packed.0.len() > 1);
        let alice = [("alice".to_owned(), content.counts.of("anvils-core"))];
        for (package, accounts) in [("anvils", 5000), ("anvils-core", 1), ("anvil", 0)] {
            let found = packed.by_account(package);
            assert_eq!(found, content.counts.by_account(package), "{package}");
            assert_eq!(found, content.counts.only(package).by_account(package));
            assert_eq!(found.len(), accounts);
        }
        assert_eq!(packed.by_account("anvils-core"), alice);
        let mut sum = 0;
        packed.for_each_package("", |_, versions| {
            sum += counts_in(versions).map(|(_, it)| it.all).sum::<u64>();
        });
        assert_eq!(sum, 10_001);

        // Without space for their names, no download is missing.
        let counts = &mut content.counts;
        for number in 0..100_000 {
            counts.add_by(&format!("other-{number:06}"), "anvils", "1.0.0", count(1, 0));
        }
        assert!(!counts.lacks_some && counts.account_bytes <= ACCOUNTS_BYTES_MAX);
        assert!(Content::unpack(&content.pack().unwrap()).is_some());
    }

    #[test]
    fn a_corrupt_record_is_recognized() {
        let mut content = Content::new(DAY, false);
        content.counts.add("anvils", "1.0.0", count(1, 0));
        let record = content.pack().unwrap();
        assert_eq!(Content::unpack(&record[1..]), None);
        for text in [
            "",
            "2026-11-21 1",
            "2026-11-21\nanvils",
            "2026-11-21\nanvils 1.0.0",
            "2026-11-21\na 1=x/0",
        ] {
            let record = zstd::bulk::compress(text.as_bytes(), 1).unwrap();
            assert_eq!(Content::unpack(&record), None, "{text}");
        }
    }

    #[test]
    fn a_busy_day_is_complete_in_both_stored_forms() {
        let mut content = Content::new(DAY, false);
        content.shared.insert(1, 7);
        for number in 0..120_000 {
            let digest = format!("sha256:{number:064}");
            content.counts.add("image:a/b", &digest, count(1, 0));
        }
        assert!(!content.counts.lacks_some);
        let record = content.pack().unwrap();
        assert_eq!(Content::unpack(&record).as_ref(), Some(&content));
        let packed = PackedCounts::new(&content.counts).unwrap();
        assert_eq!(packed.find("image:a/b").len(), 120_000);
        assert_eq!(Content::unpack(&record[..100]), None);

        // Release 0.7.0 puts the record into a skippable frame.
        let size = u32::try_from(record.len()).unwrap().to_le_bytes();
        let shortened = Content::new(DAY, true).pack().unwrap();
        let parts: [&[u8]; 4] = [b"\x50\x2a\x4d\x18", &size, &record, &shortened];
        assert_eq!(Content::unpack(&parts.concat()), Some(content));
    }

    #[test]
    fn the_size_of_a_record_is_limited() {
        let mut content = Content::new(DAY, false);
        let counts = &mut content.counts;
        let versions = (0..10_000).flat_map(|krate| (0..15).map(move |minor| (krate, minor)));
        for (krate, minor) in versions {
            let package = format!("some-crate-{krate}");
            counts.add(&package, &format!("1.{minor}.0"), count(123_456, 123_456));
        }
        assert!(!counts.lacks_some, "10,000 crates fit");
        for number in 0..30_000 {
            counts.add("image:a/b", &format!("sha256:{number:01024}"), count(1, 0));
        }
        assert!(counts.lacks_some && counts.bytes <= DAY_BYTES_MAX);
        let record = content.pack().unwrap();
        assert_eq!(Content::unpack(&record), Some(content.clone()));

        let packed = PackedCounts::new(&content.counts).unwrap();
        assert!(packed.0.len() > 10);
        let mut packages = 0;
        packed.for_each_package("", |package, versions| {
            packages += 1;
            if packages % 500 == 1 || package.starts_with("image:") {
                let found = packed.find(package);
                assert_eq!(found, content.counts.of(package));
                assert_eq!(found.len(), counts_in(versions).count());
            }
        });
        assert_eq!(packages, content.counts.packages.len());
        for prefix in ["some-crate-1", "some-crate-9999", "z"] {
            let (mut found, mut unpacked) = (0, 0);
            packed.for_each_package(prefix, |package, _| {
                found += usize::from(package.starts_with(prefix));
                unpacked += 1;
            });
            assert_eq!(found, content.counts.starting_with(prefix).packages.len(), "{prefix}");
            assert!(unpacked < packages / 3, "{prefix}");
        }
        for missing in ["a", "some-crate", "some-crate-10000", "z"] {
            assert!(packed.find(missing).is_empty(), "{missing}");
        }
    }
}
