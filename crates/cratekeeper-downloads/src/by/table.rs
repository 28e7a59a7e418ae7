//! Who has which version, in memory: what a node has noted, or a record that it is changing. `record.rs` describes the text.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::sync::Arc;

use bytes::Bytes;

use super::header::Header;
use super::parts::{Part, source_of};
use super::record::{AUDIT_MARK, Evidence, NAMES_MARK, Numbering, Reader, SOURCE_MARK};
use super::space::Space;

const COMPRESSION_LEVEL: i32 = 3;
/// Memory for a line or a name, in addition to its text.
const OVERHEAD_BYTES: usize = 64;

/// How the lines of a record name a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Numbers,
    /// For the main record of a day. It has lines only if release 0.4.0 has written them.
    Names,
}

#[derive(Default)]
pub(super) struct Table {
    names: Names,
    /// By package and version. The holders are sorted.
    lines: BTreeMap<Box<str>, Vec<Holder>>,
    pub(super) space: Space,
    /// There was no space for some downloads.
    pub(super) lacks_downloads: bool,
    pub(super) lacks_audits: bool,
}

#[derive(Default)]
struct Names {
    all: Vec<Arc<str>>,
    places: HashMap<Arc<str>, u32>,
}

/// The place of a name, followed by one bit that is set for a download.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Holder(u32);

impl Table {
    /// Keeps everything that the record has, whatever the limits are.
    pub(super) fn read(reader: Reader<'_>) -> io::Result<Table> {
        let (mut table, mut numbering) = (Table::default(), Numbering::default());
        reader.for_each(|line| {
            let (names, space) = (&mut table.names, &mut table.space);
            let clients = numbering.clients(line, |name| names.place(name, space));
            let mut holders = Vec::from_iter(clients.map(|(place, how)| Holder::new(place, how)));
            holders.sort_unstable();

            // A line that only audits have caused belongs to their part of the space.
            let has_download = holders.iter().any(|it| it.evidence() == Evidence::Download);
            if has_download {
                table.space.add(memory_for(line.subject));
            }
            for (nth, holder) in holders.iter().enumerate() {
                table.count(line.subject, *holder, nth == 0 && !has_download);
            }
            table.lines.insert(line.subject.into(), holders);
            ControlFlow::Continue(())
        })?;
        Ok(table)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Adds a client to a line. If there is no space, the table remembers that it lacks something.
    pub(super) fn add(&mut self, subject: &str, name: &str, evidence: Evidence) {
        let known = self.names.places.get(name).copied();
        let line = self.lines.get_mut(subject);
        let is_new_line = line.is_none();
        if let Some((holders, place)) = line.zip(known)
            && let Ok(found) = holders.binary_search_by_key(&place, |holder| holder.place())
        {
            holders[found] = holders[found].max(Holder::new(place, evidence));
            return;
        }

        match evidence {
            Evidence::Download if !self.space.fits_download() => {
                return self.lacks_downloads = true;
            }
            Evidence::Audit if !self.space.fits_audit(known) => return self.lacks_audits = true,
            _ => {}
        }
        let holder = Holder::new(self.names.place(name, &mut self.space), evidence);
        self.count(subject, holder, is_new_line);
        let holders = self.lines.entry(subject.into()).or_default();
        holders.insert(holders.partition_point(|other| *other < holder), holder);
    }

    pub(super) fn add_all(&mut self, other: &Table) {
        for (subject, holders) in &other.lines {
            self.add_line(subject, holders, &other.names);
        }
        self.lacks_downloads |= other.lacks_downloads;
        self.lacks_audits |= other.lacks_audits;
    }

    fn add_line(&mut self, subject: &str, holders: &[Holder], names: &Names) {
        for holder in holders {
            self.add(subject, names.of(*holder), holder.evidence());
        }
    }

    fn count(&mut self, subject: &str, holder: Holder, begins_line: bool) {
        let bytes = usize::from(begins_line) * memory_for(subject) + size_of::<Holder>();
        match holder.evidence() {
            Evidence::Download => self.space.add(bytes),
            Evidence::Audit => self.space.add_audit(bytes, holder.place(), memory_for(subject)),
        }
    }

    /// Returns what this table adds to each part.
    pub(super) fn split(&self) -> BTreeMap<Part, Table> {
        let mut parts: BTreeMap<Part, Table> = BTreeMap::new();
        for (subject, holders) in &self.lines {
            let (id, _version) = subject.split_once(' ').unwrap_or_default();
            let source = format!("{}{SOURCE_MARK}", source_of(id));
            for (part, subject) in [(Part::of(id), &**subject), (Part::Sources, &source)] {
                parts.entry(part).or_default().add_line(subject, holders, &self.names);
            }
        }
        parts
    }

    /// Returns the text of a record.
    pub(super) fn text(&self, mut header: Header, form: Form) -> io::Result<Vec<u8>> {
        header.lacks_downloads |= self.lacks_downloads;
        header.lacks_audits |= self.lacks_audits;
        let mut text = format!("{header}\n").into_bytes();
        if form == Form::Numbers {
            writeln!(text, "{NAMES_MARK} {}", self.names.all.join(" "))?;
        }

        for (subject, holders) in &self.lines {
            text.extend(subject.as_bytes());
            match form {
                Form::Numbers => write_numbers(&mut text, holders)?,
                Form::Names => self.write_names(&mut text, holders)?,
            }
            text.push(b'\n');
        }
        Ok(text)
    }

    fn write_names(&self, text: &mut Vec<u8>, holders: &[Holder]) -> io::Result<()> {
        let mut all = holders.iter();
        all.try_for_each(|it| write!(text, " {}{}", self.names.of(*it), mark(it.evidence())))
    }
}

impl Names {
    fn place(&mut self, name: &str, space: &mut Space) -> u32 {
        if let Some(place) = self.places.get(name) {
            return *place;
        }
        // The limit of a table keeps the number far below this.
        let place = u32::try_from(self.all.len()).unwrap_or(u32::MAX);
        let shared = Arc::<str>::from(name);
        self.all.push(Arc::clone(&shared));
        self.places.insert(shared, place);
        space.add(memory_for(name));
        place
    }

    fn of(&self, holder: Holder) -> &str {
        &self.all[holder.place() as usize]
    }
}

impl Holder {
    fn new(place: u32, evidence: Evidence) -> Holder {
        Holder(place << 1 | u32::from(evidence == Evidence::Download))
    }

    fn place(self) -> u32 {
        self.0 >> 1
    }

    fn evidence(self) -> Evidence {
        match self.0 & 1 {
            0 => Evidence::Audit,
            _ => Evidence::Download,
        }
    }
}

/// Compresses the text of a record. With a known length, zstd needs no megabytes for a few lines.
pub(super) fn pack(text: &[u8]) -> io::Result<Bytes> {
    let mut compressor = zstd::bulk::Compressor::new(COMPRESSION_LEVEL)?;
    compressor.include_checksum(true)?;
    compressor.compress(text).map(Bytes::from)
}

fn write_numbers(text: &mut Vec<u8>, holders: &[Holder]) -> io::Result<()> {
    let mut previous = 0;
    for holder in holders {
        let distance = holder.place() - previous;
        write!(text, " {distance}{}", mark(holder.evidence()))?;
        previous = holder.place();
    }
    Ok(())
}

fn mark(evidence: Evidence) -> &'static str {
    match evidence {
        Evidence::Audit => AUDIT_MARK,
        Evidence::Download => "",
    }
}

fn memory_for(text: &str) -> usize {
    text.len() + OVERHEAD_BYTES
}
