//! The list of all advisories about the packages of one ecosystem. There are hundreds of thousands, so it stays compressed in memory, and a search unpacks only a block.
//!
//! Each line is about one report and one package, and has these fields, with tabs between them: package, ID, time of the last change, kind,
//! severity, ranges, aliases, weaknesses, summary, and `unimportant` if it is. A package of a distribution follows its release and a space.
//! Lines are sorted. A withdrawn report has a line without a package, so that an older state of it is recognized.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use sha2::{Digest, Sha256};

use super::range::AffectedRange;
use super::report::{ChangedReport, Report, listed_name, listed_source};
use super::{PublicAdvisory, Severity, twins};
use crate::format::{Distribution, Ecosystem, Format};
use crate::limits::{OSV_DISTRIBUTION_REPORT_BYTES_MAX, OSV_LIST_BYTES_MAX};
use crate::mirror::advisory::AdvisoryKind;
use crate::rejection::{Rejection, invalid};

/// Begins a stored list. Each block follows after its size, then the revision, and then the SHA-256 of all that. Numbers have 8 bytes.
const MAGIC: &[u8] = b"cratekeeper advisories 1\n";
const TRAILER_BYTES: usize = 8 + 32;
/// A block ends with the line that reaches this size. Unpacking it takes some microseconds.
const BLOCK_BYTES: usize = 16 * 1024;
/// A list of short versions such as `"1"` grows to twice its size.
const BLOCK_BYTES_MAX: u64 = 4 * OSV_DISTRIBUTION_REPORT_BYTES_MAX;
const COMPRESSION_LEVEL: i32 = 1;

thread_local! {
    /// The block that this thread has unpacked last, and its text. Searches in the order of names need it many times in a row.
    static LAST_BLOCK: RefCell<(Vec<u8>, Rc<str>)> = RefCell::default();
}

/// Cheap to clone. It contains its stored form, so neither reading nor writing that needs a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicAdvisories {
    bytes: Arc<Vec<u8>>,
    index: Arc<Index>,
    revision: u64,
}

/// What follows from the lines.
#[derive(Debug, Default, PartialEq, Eq)]
struct Index {
    blocks: Vec<Block>,
    advisories: usize,
    newest_s: u64,
}

#[derive(Debug, PartialEq, Eq)]
struct Block {
    /// The package of the last line.
    last: String,
    place: Range<usize>,
}

/// The fields with which a line begins.
pub(super) struct Head<'a> {
    package: &'a str,
    pub(super) id: &'a str,
    pub(super) modified_s: u64,
}

impl PublicAdvisories {
    /// Returns the advisories about a package. The format must be that of the list. Capital letters matter, except for Python and Go.
    pub fn about(&self, format: Format, name: &str) -> Vec<PublicAdvisory> {
        twins::join(self.listed_as(format.into(), &listed_name(format, name)))
    }

    /// Returns one advisory for each flaw of a package in a list of contents. Distributions report on source packages, for each release.
    pub fn about_component(
        &self,
        ecosystem: Ecosystem,
        distribution: Option<Distribution>,
        name: &str,
    ) -> Vec<PublicAdvisory> {
        match (ecosystem.format(), distribution) {
            (Some(format), _) => twins::join_all(self.about(format, name)),
            (None, Some(release)) if release.ecosystem() == ecosystem => {
                twins::join_by_cve(self.listed_as(ecosystem, &listed_source(release, name)))
            }
            (None, _) => Vec::new(),
        }
    }

    /// Returns whether the list of a distribution has any advisory about this release.
    pub fn covers(&self, release: Distribution) -> bool {
        let (blocks, prefix) = (&self.index.blocks, listed_source(release, ""));
        let first = blocks.get(blocks.partition_point(|it| it.last < prefix));
        first.is_some_and(|block| self.text(block).lines().any(|it| it.starts_with(&prefix)))
    }

    fn listed_as(&self, ecosystem: Ecosystem, name: &str) -> Vec<PublicAdvisory> {
        let lines = self.with_prefix(ecosystem, &format!("{name}\t"));
        lines.into_iter().map(|(_, advisory)| advisory).collect()
    }

    /// Returns the advisories about all packages with this prefix, each with the name of its package.
    pub fn with_prefix(
        &self,
        origin: impl Into<Ecosystem>,
        prefix: &str,
    ) -> Vec<(String, PublicAdvisory)> {
        let ecosystem = origin.into();
        let parse = |line: &str| {
            let package = Head::parse(line)?.package;
            Some((package.to_owned(), parse_line(ecosystem, line)?))
        };
        let (blocks, lowest) = (&self.index.blocks, prefix.trim_end_matches('\t'));
        let start = blocks.partition_point(|it| it.last.as_str() < lowest);

        let mut found = Vec::new();
        for block in &blocks[start..] {
            let text = self.text(block);
            // Most packages have no advisory, and this is faster than splitting lines.
            if text.contains(prefix) {
                let lines = text.lines().filter(|line| line.starts_with(prefix));
                found.extend(lines.filter_map(parse));
            }
            if block.last != lowest && !block.last.starts_with(prefix) {
                break;
            }
        }
        found
    }

    /// Returns the number of advisories. A report counts once for each of its packages.
    pub fn len(&self) -> usize {
        self.index.advisories
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns when a report was last changed, in seconds since 1970.
    pub fn newest_s(&self) -> u64 {
        self.index.newest_s
    }

    pub fn times(&self) -> AdvisoryTimes {
        let mut times = Vec::with_capacity(self.len());
        self.visit(|_, head| times.push((hash(head.id), head.modified_s)));
        times.sort_unstable();
        AdvisoryTimes(times)
    }

    /// A later list has a higher one.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    #[must_use]
    pub fn with_revision(self, revision: u64) -> PublicAdvisories {
        let mut bytes = Arc::unwrap_or_clone(self.bytes);
        bytes.truncate(bytes.len() - TRAILER_BYTES);
        seal(bytes, self.index, revision)
    }

    /// Parses what `as_ref` returns.
    pub fn decode(bytes: Vec<u8>) -> Result<PublicAdvisories, Rejection> {
        match decode(bytes) {
            Some(list) => Ok(list),
            None => invalid("the list of advisories is corrupt, or a later release has written it"),
        }
    }

    /// Calls a function with each line, in their order.
    pub(super) fn visit(&self, mut each: impl FnMut(&str, Head<'_>)) {
        for block in &self.index.blocks {
            for line in self.text(block).lines() {
                if let Some(head) = Head::parse(line) {
                    each(line, head);
                }
            }
        }
    }

    /// Each block was packed here or unpacked before, so this cannot fail.
    fn text(&self, block: &Block) -> Rc<str> {
        let packed = &self.bytes[block.place.clone()];
        LAST_BLOCK.with_borrow_mut(|last| {
            if last.0 == packed {
                return Rc::clone(&last.1);
            }

            let text = Rc::<str>::from(unpack(packed).unwrap_or_default());
            if text.len().max(packed.len()) <= 2 * BLOCK_BYTES {
                *last = (packed.to_vec(), Rc::clone(&text));
            }
            text
        })
    }
}

impl Default for PublicAdvisories {
    fn default() -> PublicAdvisories {
        seal(MAGIC.to_vec(), Arc::default(), 0)
    }
}

/// Returns the stored form.
impl AsRef<[u8]> for PublicAdvisories {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// When each report of a list was last changed. It has hashes instead of IDs, which would take four times the memory.
pub struct AdvisoryTimes(Vec<(u64, u64)>);

impl AdvisoryTimes {
    /// Returns whether the list has any state of a report, even a withdrawn one.
    pub fn contains(&self, id: &str) -> bool {
        self.0.binary_search_by_key(&hash(id), |it| it.0).is_ok()
    }

    /// Returns whether the list has neither this state of a report nor a later one.
    pub fn lacks(&self, report: &ChangedReport) -> bool {
        let id = hash(&report.id);
        let at = self.0.partition_point(|it| *it < (id, report.modified_s));
        self.0.get(at).is_none_or(|(known, _)| *known != id)
    }

    /// Returns whether the list has an earlier state of a report.
    pub fn has_older(&self, report: &ChangedReport) -> bool {
        self.contains(&report.id) && self.lacks(report)
    }
}

fn hash(id: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    id.hash(&mut hasher);
    hasher.finish()
}

fn unpack(packed: &[u8]) -> Option<String> {
    let mut text = String::with_capacity(2 * BLOCK_BYTES);
    let decoder = zstd::Decoder::with_buffer(packed).ok()?;
    let size = decoder.take(BLOCK_BYTES_MAX).read_to_string(&mut text);
    (size.ok()? < BLOCK_BYTES_MAX as usize).then_some(text)
}

fn seal(mut bytes: Vec<u8>, index: Arc<Index>, revision: u64) -> PublicAdvisories {
    bytes.extend(revision.to_be_bytes());
    let checksum = Sha256::digest(&bytes);
    bytes.extend(checksum);
    PublicAdvisories { bytes: Arc::new(bytes), index, revision }
}

fn decode(bytes: Vec<u8>) -> Option<PublicAdvisories> {
    let (checked, checksum) = bytes.split_last_chunk::<32>()?;
    if Sha256::digest(checked)[..] != checksum[..] {
        return None;
    }
    let (content, revision) = checked.split_last_chunk()?;
    let (mut rest, mut index) = (content.strip_prefix(MAGIC)?, Index::default());
    while let Some((size, after)) = rest.split_first_chunk() {
        let packed;
        (packed, rest) = after.split_at_checked(u64::from_be_bytes(*size).try_into().ok()?)?;
        let end = content.len() - rest.len();
        index.add(&unpack(packed)?, end - packed.len()..end)?;
    }
    Some(PublicAdvisories {
        revision: u64::from_be_bytes(*revision),
        index: Arc::new(index),
        bytes: Arc::new(bytes),
    })
}

impl Index {
    /// Adds a block with this text. Returns `None` if a line is invalid.
    fn add(&mut self, text: &str, place: Range<usize>) -> Option<()> {
        let mut last = "";
        for line in text.lines() {
            let head = Head::parse(line)?;
            self.advisories += usize::from(!head.package.is_empty());
            self.newest_s = self.newest_s.max(head.modified_s);
            last = head.package;
        }
        self.blocks.push(Block { last: last.to_owned(), place });
        Some(())
    }
}

/// Writes a list from sorted lines.
pub(super) struct ListWriter {
    bytes: Vec<u8>,
    index: Index,
    /// Lines that are not in a block yet.
    text: String,
    has_failed: bool,
}

impl ListWriter {
    /// A list that outgrows the expected size is copied.
    pub(super) fn new(expected_bytes: usize) -> ListWriter {
        let mut bytes = Vec::with_capacity(expected_bytes);
        bytes.extend(MAGIC);
        ListWriter { bytes, index: Index::default(), text: String::new(), has_failed: false }
    }

    pub(super) fn push(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
        if self.text.len() >= BLOCK_BYTES {
            self.has_failed |= self.pack().is_none();
        }
    }

    pub(super) fn finish(mut self, revision: u64) -> Result<PublicAdvisories, Rejection> {
        if self.has_failed || !self.text.is_empty() && self.pack().is_none() {
            return invalid("cannot compress the list of advisories");
        }
        if self.bytes.len() > OSV_LIST_BYTES_MAX {
            return invalid(format!(
                "the list of advisories has more than {OSV_LIST_BYTES_MAX} bytes"
            ));
        }
        Ok(seal(self.bytes, Arc::new(self.index), revision))
    }

    fn pack(&mut self) -> Option<()> {
        let text = std::mem::take(&mut self.text);
        let packed = zstd::bulk::compress(text.as_bytes(), COMPRESSION_LEVEL).ok()?;
        self.bytes.extend((packed.len() as u64).to_be_bytes());
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&packed);
        self.index.add(&text, start..self.bytes.len())
    }
}

impl Head<'_> {
    fn parse(line: &str) -> Option<Head<'_>> {
        let mut fields = line.split('\t');
        Some(Head {
            package: fields.next()?,
            id: fields.next()?,
            modified_s: fields.next()?.parse().ok()?,
        })
    }
}

/// Returns the lines of a report, sorted, with line breaks between them.
pub(super) fn lines_of(report: &Report) -> String {
    let (id, modified_s) = (&report.id, report.modified_s);
    if report.advisories.is_empty() {
        return format!("\t{id}\t{modified_s}");
    }
    let lines = report.advisories.iter().map(|(package, advisory)| {
        let ranges: Vec<String> = advisory.ranges.iter().map(AffectedRange::stored).collect();
        format!(
            "{package}\t{id}\t{modified_s}\t{}\t{}\t{}\t{}\t{}\t{}{}",
            advisory.kind.as_str(),
            advisory.severity.map_or("", Severity::as_str),
            ranges.join(" "),
            advisory.aliases.join(" "),
            advisory.weaknesses.join(" "),
            advisory.summary,
            if advisory.is_unimportant { "\tunimportant" } else { "" },
        )
    });
    lines.collect::<Vec<String>>().join("\n")
}

/// Ignores further fields, which a later release may add.
fn parse_line(ecosystem: Ecosystem, line: &str) -> Option<PublicAdvisory> {
    let fields: Vec<&str> = line.split('\t').collect();
    let [_, id, changed_s, kind, severity, ranges, aliases, weaknesses, summary] =
        *fields.first_chunk()?;
    let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
    let stored_ranges = ranges.split(' ');
    Some(PublicAdvisory {
        ecosystem,
        id: id.to_owned(),
        changed_s: changed_s.parse().ok()?,
        aliases: words(aliases),
        kind: AdvisoryKind::ALL.into_iter().find(|it| it.as_str() == kind)?,
        severity: Severity::parse(severity).ok(),
        is_unimportant: fields.get(9) == Some(&"unimportant"),
        summary: summary.to_owned(),
        weaknesses: words(weaknesses),
        ranges: stored_ranges
            .filter_map(|range| AffectedRange::parse_stored(ecosystem, range))
            .collect(),
    })
}
