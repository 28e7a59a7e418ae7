//! The first line of a record, which shows what the record lacks. For each member of the cluster, it has the seconds of the day whose downloads that
//! node has added. Here, node 2 has crashed and returned after two hours, and node 3 has added nothing:
//!
//! ```text
//! 2026-11-21 1=0-86400 2=0-36000,43200-86400 3= 05:412 sources:412
//! ```
//!
//! It also lists the parts of the day, each with the number of batches that were added to it. The header of a part has its own number. If that
//! is lower, the store has lost the part or a write to it. That happens if an S3 server ignores conditions.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use time::{Date, OffsetDateTime};

use super::parts::Part;
use crate::known::CURRENT_FOR;
use crate::record::{INCOMPLETE, parse_day};

/// The shortest time that a span can show.
pub(super) const TICK: Duration = Duration::from_secs(1);
const DAY_SECONDS: u32 = 24 * 60 * 60;
/// Time that a node may need to begin with the records, or to add a download.
const TOLERATED_SECONDS: u32 = CURRENT_FOR.as_secs() as u32;
/// Maximum number of spans of a node. Two are enough to show a gap.
const SPANS_MAX: usize = 16;
/// The word for a record that had no space for some audits.
const LACKS_AUDITS: &str = "audits-incomplete";

/// What the record of a day lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DownloadLogGap {
    /// It does not exist, or cannot be read.
    Record,
    /// It was lost and begun again, or had no space for some downloads.
    Downloads,
    /// This node has added nothing. For today: nothing recently.
    Node(u64),
    /// This node has added nothing for a part of the day. It may have crashed, or was not a member.
    PartOfNode(u64),
    /// There was no space for some audits.
    Audits,
}

/// Seconds since the beginning of a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    from: u32,
    until: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) day: Date,
    /// The spans of a node are sorted, and do not touch. A node that stops without a loss continues its span (`pause.rs`).
    nodes: BTreeMap<u64, Vec<Span>>,
    pub(super) writes: BTreeMap<Part, u32>,
    pub(super) lacks_downloads: bool,
    pub(super) lacks_audits: bool,
}

impl Span {
    /// Returns the part of a period that belongs to a day.
    pub(super) fn within(day: Date, from: OffsetDateTime, until: OffsetDateTime) -> Span {
        Span {
            // The clock may have been set back.
            from: second_of(day, from.min(until)),
            until: second_of(day, until),
        }
    }
}

impl Header {
    pub(super) fn new(day: Date, lacks_downloads: bool) -> Header {
        Header {
            day,
            nodes: BTreeMap::new(),
            writes: BTreeMap::new(),
            lacks_downloads,
            lacks_audits: false,
        }
    }

    pub(super) fn add_members(&mut self, members: &[u64]) {
        for node in members {
            self.nodes.entry(*node).or_default();
        }
    }

    pub(super) fn count_write(&mut self, part: Part) {
        *self.writes.entry(part).or_default() += 1;
    }

    /// Counts a write in the header of a part. The part remembers the last span of each node, so a repeated write counts once.
    pub(super) fn count_write_of(&mut self, part: Part, node: u64, span: Span) {
        if !self.covers(node, span) {
            self.count_write(part);
            self.nodes.insert(node, vec![span]);
        }
    }

    pub(super) fn spans(&self) -> impl Iterator<Item = Span> {
        self.nodes.values().flatten().copied()
    }

    pub(super) fn covers(&self, node: u64, span: Span) -> bool {
        let mut spans = self.nodes.get(&node).into_iter().flatten();
        spans.any(|known| known.from <= span.from && span.until <= known.until)
    }

    /// Notes that a node has added everything of a period.
    pub(super) fn add(&mut self, node: u64, span: Span) {
        let spans = self.nodes.entry(node).or_default();
        spans.push(span);
        spans.sort();
        spans.dedup_by(|next, last| {
            let continues = next.from <= last.until;
            if continues {
                last.until = last.until.max(next.until);
            }
            continues
        });
        if spans.len() > SPANS_MAX {
            spans.remove(1);
        }
    }

    /// Returns the first time for which a node has added something. The first span of a node begins a [`TICK`] after its start.
    pub(super) fn begin(&self) -> OffsetDateTime {
        let first = self.spans().map(|span| span.from).min();
        self.day.midnight().assume_utc() + first.unwrap_or(0).saturating_sub(1) * TICK
    }

    /// Returns the last time for which a node has added everything.
    pub(super) fn written_until(&self, node: u64) -> Option<OffsetDateTime> {
        let until = self.nodes.get(&node)?.last()?.until;
        Some(self.day.midnight().assume_utc() + time::Duration::seconds(until.into()))
    }

    /// Returns what the record lacks about a period.
    pub(super) fn lacks(&self, from: OffsetDateTime, now: OffsetDateTime) -> Vec<DownloadLogGap> {
        let wanted = Span::within(self.day, from, now);
        let is_short = wanted.until - wanted.from <= TOLERATED_SECONDS;
        // Not counted from the ends of the day, because a crash near midnight would then leave no trace.
        let begin = second_of(self.day, from + CURRENT_FOR);
        let end = second_of(self.day, now - CURRENT_FOR);
        let is_today = self.day == now.date();
        let of_node = |(node, spans): (&u64, &Vec<Span>)| match &spans[..] {
            [] => (!is_short).then_some(DownloadLogGap::Node(*node)),
            [only] if only.from <= begin && end <= only.until => None,
            [.., last] if is_today && last.until < end => Some(DownloadLogGap::Node(*node)),
            _ => Some(DownloadLogGap::PartOfNode(*node)),
        };
        let mut lacks: Vec<DownloadLogGap> = self.nodes.iter().filter_map(of_node).collect();
        lacks.extend(self.lacks_downloads.then_some(DownloadLogGap::Downloads));
        lacks.extend(self.lacks_audits.then_some(DownloadLogGap::Audits));
        lacks
    }

    /// Returns `None` if the line is corrupt.
    pub(super) fn parse(line: &str) -> Option<Header> {
        let mut words = line.split(' ');
        let mut header = Header::new(parse_day(words.next()?)?, false);
        for word in words {
            match word {
                INCOMPLETE => header.lacks_downloads = true,
                LACKS_AUDITS => header.lacks_audits = true,
                _ if word.contains(':') => {
                    let (part, count) = word.split_once(':')?;
                    header.writes.insert(Part::parse(part)?, count.parse().ok()?);
                }
                _ => {
                    let (node, text) = word.split_once('=')?;
                    let spans = text.split_terminator(',').map(parse_span);
                    header.nodes.insert(node.parse().ok()?, spans.collect::<Option<_>>()?);
                }
            }
        }
        Some(header)
    }
}

impl fmt::Display for Header {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.day)?;
        for (node, spans) in &self.nodes {
            let texts = spans.iter().map(|it| format!("{}-{}", it.from, it.until));
            write!(f, " {node}={}", texts.collect::<Vec<_>>().join(","))?;
        }
        for (part, count) in &self.writes {
            write!(f, " {part}:{count}")?;
        }
        if self.lacks_downloads {
            write!(f, " {INCOMPLETE}")?;
        }
        if self.lacks_audits {
            write!(f, " {LACKS_AUDITS}")?;
        }
        Ok(())
    }
}

fn parse_span(text: &str) -> Option<Span> {
    let (from, until) = text.split_once('-')?;
    Some(Span { from: from.parse().ok()?, until: until.parse().ok()? })
}

/// Times on other days count as the beginning or end of this one.
fn second_of(day: Date, time: OffsetDateTime) -> u32 {
    let seconds = (time - day.midnight().assume_utc()).whole_seconds();
    u32::try_from(seconds.clamp(0, DAY_SECONDS.into())).unwrap_or_default()
}
