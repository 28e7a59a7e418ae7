//! The list of all advisories about npm packages. There are hundreds of thousands, so it stays compressed in memory, and a search unpacks only a block.
//!
//! Each line is about one report and one package, and has these fields, with tabs between them: package, ID, time of the last change, kind,
//! severity, ranges, aliases, weaknesses and summary. Lines are sorted. A withdrawn report has a line without a package, so that an older state of it is recognized.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read;
use std::sync::Arc;

use sha2::{Digest, Sha256};

use super::range::AffectedRange;
use super::report::{ChangedReport, Report};
use super::{PublicAdvisory, Severity};
use crate::limits::{OSV_LIST_BYTES_MAX, OSV_REPORT_BYTES_MAX};
use crate::mirror::advisory::AdvisoryKind;
use crate::rejection::{Rejection, invalid};

/// Begins a stored list. The revision follows, then each block after its size, and then the SHA-256 of all that. Numbers have 8 bytes.
const MAGIC: &[u8] = b"cratekeeper advisories 1\n";
/// A block ends with the line that reaches this size. Unpacking it takes some microseconds.
const BLOCK_BYTES: usize = 16 * 1024;
/// A list of short versions such as `"1"` grows to twice its size.
const BLOCK_BYTES_MAX: u64 = 4 * OSV_REPORT_BYTES_MAX;
const COMPRESSION_LEVEL: i32 = 1;

/// Cheap to clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublicAdvisories {
    /// A later list has a higher one.
    pub revision: u64,
    blocks: Arc<[Block]>,
    advisories: usize,
    newest_s: u64,
}

#[derive(Debug, PartialEq, Eq)]
struct Block {
    /// The package of the last line.
    last: String,
    packed: Box<[u8]>,
}

/// The fields with which a line begins.
pub(super) struct Head<'a> {
    package: &'a str,
    pub(super) id: &'a str,
    pub(super) modified_s: u64,
}

impl PublicAdvisories {
    /// Returns the advisories about a package. Capital letters matter.
    pub fn about(&self, name: &str) -> Vec<PublicAdvisory> {
        let start = self.blocks.partition_point(|it| it.last.as_str() < name);
        let (prefix, mut found) = (format!("{name}\t"), Vec::new());
        for block in &self.blocks[start..] {
            let text = block.text();
            let lines = text.lines().filter(|line| line.starts_with(&prefix));
            found.extend(lines.filter_map(parse_line));
            if block.last != name {
                break;
            }
        }
        found
    }

    /// Returns the number of advisories. A report counts once for each of its packages.
    pub fn len(&self) -> usize {
        self.advisories
    }

    pub fn is_empty(&self) -> bool {
        self.advisories == 0
    }

    /// Returns when a report was last changed, in seconds since 1970.
    pub fn newest_s(&self) -> u64 {
        self.newest_s
    }

    pub fn times(&self) -> AdvisoryTimes {
        let mut times = Vec::with_capacity(self.advisories);
        self.visit(|_, head| times.push((hash(head.id), head.modified_s)));
        times.sort_unstable();
        AdvisoryTimes(times)
    }

    pub fn encode(&self) -> Vec<u8> {
        let size: usize = self.blocks.iter().map(|it| it.packed.len() + 8).sum();
        let mut bytes = Vec::with_capacity(MAGIC.len() + 8 + size + 32);
        bytes.extend(MAGIC);
        bytes.extend(self.revision.to_be_bytes());
        for block in self.blocks.iter() {
            bytes.extend((block.packed.len() as u64).to_be_bytes());
            bytes.extend_from_slice(&block.packed);
        }
        let checksum = Sha256::digest(&bytes);
        bytes.extend(checksum);
        bytes
    }

    pub fn decode(bytes: &[u8]) -> Result<PublicAdvisories, Rejection> {
        match decode(bytes) {
            Some(list) => Ok(list),
            None => invalid("the list of advisories is corrupt, or a later release has written it"),
        }
    }

    /// Calls a function with each line, in their order.
    pub(super) fn visit(&self, mut each: impl FnMut(&str, Head<'_>)) {
        for block in self.blocks.iter() {
            for line in block.text().lines() {
                if let Some(head) = Head::parse(line) {
                    each(line, head);
                }
            }
        }
    }
}

/// When each report of a list was last changed. It has hashes instead of IDs, which would take four times the memory.
pub struct AdvisoryTimes(Vec<(u64, u64)>);

impl AdvisoryTimes {
    /// Returns whether the list has neither this state of a report nor a later one.
    pub fn lacks(&self, report: &ChangedReport) -> bool {
        let id = hash(&report.id);
        let at = self.0.partition_point(|it| *it < (id, report.modified_s));
        self.0.get(at).is_none_or(|(known, _)| *known != id)
    }
}

fn hash(id: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    id.hash(&mut hasher);
    hasher.finish()
}

impl Block {
    /// Each block was packed here or unpacked before, so this cannot fail.
    fn text(&self) -> String {
        unpack(&self.packed).unwrap_or_default()
    }
}

fn unpack(packed: &[u8]) -> Option<String> {
    let mut text = String::with_capacity(2 * BLOCK_BYTES);
    let decoder = zstd::Decoder::with_buffer(packed).ok()?;
    let size = decoder.take(BLOCK_BYTES_MAX).read_to_string(&mut text);
    (size.ok()? < BLOCK_BYTES_MAX as usize).then_some(text)
}

fn decode(bytes: &[u8]) -> Option<PublicAdvisories> {
    let (content, checksum) = bytes.split_last_chunk::<32>()?;
    if Sha256::digest(content)[..] != checksum[..] {
        return None;
    }
    let (revision, mut rest) = content.strip_prefix(MAGIC)?.split_first_chunk()?;
    let mut writer = ListWriter::default();
    while let Some((size, after)) = rest.split_first_chunk() {
        let packed;
        (packed, rest) = after.split_at_checked(u64::from_be_bytes(*size).try_into().ok()?)?;
        for line in unpack(packed)?.lines() {
            writer.count(&Head::parse(line)?);
        }
        writer.add_block(packed.into());
    }
    writer.finish(u64::from_be_bytes(*revision)).ok()
}

/// Writes a list from sorted lines.
#[derive(Default)]
pub(super) struct ListWriter {
    blocks: Vec<Block>,
    packed_bytes: usize,
    /// Lines that are not in a block yet.
    text: String,
    /// The package of the last line.
    last: String,
    advisories: usize,
    newest_s: u64,
    has_failed: bool,
}

impl ListWriter {
    pub(super) fn push(&mut self, line: &str) {
        let Some(head) = Head::parse(line) else {
            return;
        };
        self.count(&head);
        self.text.push_str(line);
        self.text.push('\n');
        if self.text.len() >= BLOCK_BYTES {
            self.pack();
        }
    }

    pub(super) fn finish(mut self, revision: u64) -> Result<PublicAdvisories, Rejection> {
        if !self.text.is_empty() {
            self.pack();
        }
        if self.has_failed {
            return invalid("cannot compress the list of advisories");
        }
        if self.packed_bytes > OSV_LIST_BYTES_MAX {
            return invalid(format!(
                "the list of advisories has more than {OSV_LIST_BYTES_MAX} bytes"
            ));
        }
        Ok(PublicAdvisories {
            revision,
            blocks: self.blocks.into(),
            advisories: self.advisories,
            newest_s: self.newest_s,
        })
    }

    fn count(&mut self, head: &Head<'_>) {
        self.advisories += usize::from(!head.package.is_empty());
        self.newest_s = self.newest_s.max(head.modified_s);
        head.package.clone_into(&mut self.last);
    }

    fn pack(&mut self) {
        match zstd::bulk::compress(self.text.as_bytes(), COMPRESSION_LEVEL) {
            // The buffer has the size of the text, so a copy takes less memory.
            Ok(packed) => self.add_block(packed.as_slice().into()),
            Err(_) => self.has_failed = true,
        }
        self.text.clear();
    }

    fn add_block(&mut self, packed: Box<[u8]>) {
        self.packed_bytes += packed.len();
        let last = self.last.clone();
        self.blocks.push(Block { last, packed });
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
            "{package}\t{id}\t{modified_s}\t{}\t{}\t{}\t{}\t{}\t{}",
            advisory.kind.as_str(),
            advisory.severity.map_or("", Severity::as_str),
            ranges.join(" "),
            advisory.aliases.join(" "),
            advisory.weaknesses.join(" "),
            advisory.summary,
        )
    });
    lines.collect::<Vec<String>>().join("\n")
}

/// Ignores further fields, which a later release may add.
fn parse_line(line: &str) -> Option<PublicAdvisory> {
    let fields: Vec<&str> = line.split('\t').collect();
    let [
        _,
        id,
        _,
        kind,
        severity,
        ranges,
        aliases,
        weaknesses,
        summary,
    ] = *fields.first_chunk()?;
    let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
    let stored_ranges = ranges.split(' ');
    Some(PublicAdvisory {
        id: id.to_owned(),
        aliases: words(aliases),
        kind: AdvisoryKind::ALL
            .into_iter()
            .find(|it| it.as_str() == kind)?,
        severity: Severity::parse(severity).ok(),
        summary: summary.to_owned(),
        weaknesses: words(weaknesses),
        ranges: stored_ranges
            .filter_map(AffectedRange::parse_stored)
            .collect(),
    })
}
