//! Reads a record: lines of text, compressed with zstd. After the [`Header`], each line has a package, a version, and who has it. `?` means that
//! only an audit has named the version. Lines are sorted.
//!
//! A [part](super::parts) lists its names once, after `=`. Each number is the distance from the previous place in that list:
//!
//! ```text
//! 2026-11-21 1=43200-43260 05:3
//! = gitlab:shop/api alice - gitlab:shop/web
//! npm/react 18.2.0 0 1 2?
//! ```
//!
//! Release 0.4.0 wrote no parts. Its lines follow the header of the day, and repeat the names:
//!
//! ```text
//! 2026-11-21 1=0-86400 2=0-86400
//! npm/react 18.2.0 alice gitlab:shop/api gitlab:shop/web?
//! ```
//!
//! A question reads a record line by line, so its text is never in memory.

use std::io::{self, BufRead, BufReader, Read};
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};

use zstd::zstd_safe::{DCtx, ResetDirective};

use super::downloader::is_name;
use super::header::Header;
use super::parts::{Part, source_of};
use super::space::TABLE_BYTES_MAX;

/// Enough for several long lines.
const BUFFER_BYTES: usize = 32 * 1024;
/// Follows a client if only an audit has named the version.
pub(super) const AUDIT_MARK: &str = "?";
/// Begins the list of names. No ID begins like this.
pub(super) const NAMES_MARK: &str = "=";
/// Follows the source in the lines of [`Part::Sources`], in place of the rest of an ID and a version.
pub(super) const SOURCE_MARK: &str = "* *";

/// How the registry knows that someone has a version. A download is the stronger one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Evidence {
    /// Only an audit has named it. This is not a use.
    Audit,
    Download,
}

/// A line of a record.
#[derive(Clone, Copy)]
pub struct Line<'a> {
    /// Package and version, with a space between them.
    pub subject: &'a str,
    clients: &'a str,
    record: &'a Context<'a>,
}

/// What all lines of a record share.
struct Context<'a> {
    /// Differs each time that a record is read.
    serial: u64,
    part: Option<Part>,
    names: Option<Vec<&'a str>>,
}

/// A client in a line.
struct Mention<'a> {
    name: &'a str,
    /// In the list of names, if the record has one.
    place: Option<usize>,
    evidence: Evidence,
}

/// Finds the caller's number for a name once in each record, instead of once in each line.
#[derive(Default)]
pub struct Numbering {
    serial: u64,
    by_place: Vec<Option<u32>>,
}

impl<'a> Line<'a> {
    fn parse(text: &'a str, record: &'a Context<'a>) -> Option<Line<'a>> {
        let (at, _) = text.match_indices(' ').nth(1)?;
        Some(Line { subject: &text[..at], clients: &text[at + 1..], record })
    }

    pub fn package_and_version(self) -> (&'a str, &'a str) {
        self.subject.split_once(' ').unwrap_or_default()
    }

    /// Returns from where the clients had something, unless the lines of [`Part::Sources`] say that already.
    pub fn source(self) -> Option<&'a str> {
        match self.record.part {
            None => Some(source_of(self.package_and_version().0)),
            Some(Part::Sources) => self.subject.strip_suffix(SOURCE_MARK),
            Some(Part::Packages(_) | Part::Images) => None,
        }
    }

    /// Returns who has the version. `None` stands for clients without a name.
    pub fn clients(self) -> impl Iterator<Item = (Option<&'a str>, Evidence)> {
        let all = self.mentions();
        all.map(|client| (Some(client.name).filter(|word| is_name(word)), client.evidence))
    }

    pub(super) fn has(self, evidence: Evidence) -> bool {
        self.mentions().any(|client| client.evidence == evidence)
    }

    fn mentions(self) -> impl Iterator<Item = Mention<'a>> {
        let mut place: usize = 0;
        self.clients.split_ascii_whitespace().filter_map(move |word| {
            let (word, evidence) = match word.strip_suffix(AUDIT_MARK) {
                Some(word) => (word, Evidence::Audit),
                None => (word, Evidence::Download),
            };
            let (name, place) = match &self.record.names {
                Some(names) => {
                    place = place.checked_add(word.parse().ok()?)?;
                    (*names.get(place)?, Some(place))
                }
                None => (word, None),
            };
            Some(Mention { name, place, evidence })
        })
    }
}

impl Numbering {
    /// Returns who has the version. `number_of` also gets the words for clients without a name.
    pub fn clients<'a>(
        &'a mut self,
        line: Line<'a>,
        mut number_of: impl FnMut(&str) -> u32 + 'a,
    ) -> impl Iterator<Item = (u32, Evidence)> + 'a {
        if self.serial != line.record.serial {
            self.serial = line.record.serial;
            self.by_place.clear();
            let count = line.record.names.as_ref().map_or(0, Vec::len);
            self.by_place.resize(count, None);
        }
        line.mentions().map(move |client| {
            let number = match client.place {
                Some(place) => *self.by_place[place].get_or_insert_with(|| number_of(client.name)),
                None => number_of(client.name),
            };
            (number, client.evidence)
        })
    }
}

pub(super) struct Reader<'a> {
    text: BufReader<io::Take<zstd::Decoder<'a, &'a [u8]>>>,
    part: Option<Part>,
}

impl<'a> Reader<'a> {
    /// `context` has the megabytes that unpacking needs. Without it, each thread that has read a record would keep them.
    pub(super) fn open(
        context: &'a mut DCtx<'static>,
        bytes: &'a [u8],
        part: Option<Part>,
    ) -> io::Result<(Header, Reader<'a>)> {
        let reset = context.reset(ResetDirective::SessionOnly);
        reset.map_err(|_| corrupt())?;
        // A number with its space and its mark can be twice as long as a table counts it.
        let unpacked = zstd::Decoder::with_context(bytes, context).take(3 * TABLE_BYTES_MAX as u64);
        let mut text = BufReader::with_capacity(BUFFER_BYTES, unpacked);

        let mut first = String::new();
        text.read_line(&mut first)?;
        let header = Header::parse(first.trim_end_matches('\n')).ok_or_else(corrupt)?;
        Ok((header, Reader { text, part }))
    }

    /// `visit` can skip the rest.
    pub(super) fn for_each(
        mut self,
        mut visit: impl FnMut(Line<'_>) -> ControlFlow<()>,
    ) -> io::Result<()> {
        static SERIAL: AtomicU64 = AtomicU64::new(1);
        let mut list = String::new();
        if self.text.fill_buf()?.starts_with(NAMES_MARK.as_bytes()) {
            self.text.read_line(&mut list)?;
        }
        let names = list.strip_prefix(NAMES_MARK);
        let record = Context {
            serial: SERIAL.fetch_add(1, Ordering::Relaxed),
            part: self.part,
            names: names.map(|names| names.split_ascii_whitespace().collect()),
        };

        let mut text = String::new();
        while self.text.read_line(&mut text)? > 0 {
            let whole = text.strip_suffix('\n').ok_or_else(corrupt)?;
            if visit(Line::parse(whole, &record).ok_or_else(corrupt)?).is_break() {
                break;
            }
            text.clear();
        }
        Ok(())
    }
}

/// Returns the header of a record without reading its lines, or `None` if it is corrupt.
pub(super) fn read_header(bytes: &[u8]) -> Option<Header> {
    let mut context = DCtx::create();
    let (header, _) = Reader::open(&mut context, bytes, None).ok()?;
    Some(header)
}

fn corrupt() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the record is corrupt")
}
