//! Adds reports to the list of advisories. Only a state of a report that is at least as new replaces it, and a missing report stays. So an incomplete or
//! older source never makes malware available again.

use std::collections::BTreeMap;

use super::list::{ListWriter, PublicAdvisories, lines_of};
use super::report::{ChangedReport, Report};
use crate::format::Ecosystem;
use crate::rejection::{Rejection, invalid, shown};

/// Reports wait in memory until their lines have this size. Then the list is written again.
const BATCH_BYTES: usize = 3 * 1024 * 1024;

/// A list to which reports are being added.
pub struct AdvisoryUpdate {
    ecosystem: Ecosystem,
    result: UpdatedAdvisories,
    /// By ID.
    batch: BTreeMap<Box<str>, Waiting>,
    batch_bytes: usize,
}

#[derive(Default)]
struct Waiting {
    modified_s: u64,
    lines: Box<str>,
    /// The size of those of these lines that the list already has, with a line break after each.
    known_bytes: usize,
    /// Whether the list has other lines of this report.
    differs: bool,
    is_outdated: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UpdatedAdvisories {
    /// It still has the revision of the list with which the update began.
    pub list: PublicAdvisories,
    /// Numbers of valid reports, and of those that have changed the list.
    pub valid: usize,
    pub changed: usize,
    /// Number of invalid files. What the list has about them stays.
    pub invalid: usize,
    /// The name of the first one, and the reason.
    pub first_invalid: Option<String>,
}

impl AdvisoryUpdate {
    pub fn new(ecosystem: impl Into<Ecosystem>, known: PublicAdvisories) -> AdvisoryUpdate {
        AdvisoryUpdate {
            ecosystem: ecosystem.into(),
            result: UpdatedAdvisories { list: known, ..UpdatedAdvisories::default() },
            batch: BTreeMap::new(),
            batch_bytes: 0,
        }
    }

    /// Adds the file of a report. An invalid one is only counted. Fails if the list becomes too large.
    pub fn add(&mut self, name: &str, file: &[u8]) -> Result<(), Rejection> {
        match self.parse(name, file) {
            Some(report) => self.add_report(&report),
            None => Ok(()),
        }
    }

    /// Adds a file that the list of changes has announced. Returns false if it is older than announced, which a cache can cause.
    pub fn add_changed(&mut self, changed: &ChangedReport, file: &[u8]) -> Result<bool, Rejection> {
        let Some(report) = self.parse(&changed.id, file) else {
            return Ok(true);
        };
        self.add_report(&report)?;
        Ok(report.modified_s >= changed.modified_s)
    }

    pub fn finish(mut self) -> Result<UpdatedAdvisories, Rejection> {
        self.merge()?;
        Ok(self.result)
    }

    fn parse(&mut self, name: &str, file: &[u8]) -> Option<Report> {
        let bytes_max = self.ecosystem.report_bytes_max();
        let parsed = if file.len() as u64 > bytes_max {
            invalid(format!("it has more than {bytes_max} bytes"))
        } else {
            Report::parse(self.ecosystem, file)
        };
        match &parsed {
            Ok(_) => self.result.valid += 1,
            Err(rejection) => {
                self.result.invalid += 1;
                let describe = || format!("{}: {rejection}", shown(name));
                self.result.first_invalid.get_or_insert_with(describe);
            }
        }
        parsed.ok()
    }

    fn add_report(&mut self, report: &Report) -> Result<(), Rejection> {
        let other = self.batch.get(report.id.as_str());
        if other.is_some_and(|other| other.modified_s > report.modified_s) {
            return Ok(());
        }
        let lines = lines_of(report).into();
        let waiting = Waiting { modified_s: report.modified_s, lines, ..Waiting::default() };
        self.batch_bytes += waiting.lines.len();
        self.batch.insert(report.id.as_str().into(), waiting);
        if self.batch_bytes >= BATCH_BYTES {
            self.merge()?;
        }
        Ok(())
    }

    /// Returns the waiting reports that change the list.
    fn take_changes(&mut self) -> BTreeMap<Box<str>, Waiting> {
        let mut batch = std::mem::take(&mut self.batch);
        self.batch_bytes = 0;
        if !batch.is_empty() {
            self.result.list.visit(|line, head| {
                if let Some(waiting) = batch.get_mut(head.id) {
                    waiting.is_outdated |= waiting.modified_s < head.modified_s;
                    waiting.compare(line);
                }
            });
        }
        batch.retain(|_, it| !it.is_outdated && (it.differs || it.known_bytes <= it.lines.len()));
        batch
    }

    fn merge(&mut self) -> Result<(), Rejection> {
        let changes = self.take_changes();
        if changes.is_empty() {
            return Ok(());
        }
        let mut sorted: Vec<&str> = changes.values().flat_map(|it| it.lines.lines()).collect();
        sorted.sort_unstable();
        let mut new_lines = sorted.into_iter().peekable();
        let mut writer = ListWriter::new(self.result.list.as_ref().len() + BATCH_BYTES);
        self.result.list.visit(|line, head| {
            while let Some(earlier) = new_lines.next_if(|new| *new < line) {
                writer.push(earlier);
            }
            if !changes.contains_key(head.id) {
                writer.push(line);
            }
        });
        new_lines.for_each(|line| writer.push(line));
        self.result.list = writer.finish(self.result.list.revision())?;
        self.result.changed += changes.len();
        Ok(())
    }
}

impl Waiting {
    /// Compares the next line that the list has about this report. Both have their lines in the same order.
    fn compare(&mut self, known: &str) {
        let rest = self.lines.get(self.known_bytes..);
        if rest.and_then(|rest| rest.lines().next()) == Some(known) {
            self.known_bytes += known.len() + 1;
        } else {
            self.differs = true;
        }
    }
}
