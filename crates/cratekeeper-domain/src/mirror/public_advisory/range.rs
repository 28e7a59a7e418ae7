//! Ranges of versions that an advisory affects, and how they follow from the events in a report.

use std::fmt;

use serde::Deserialize;

use super::version::AdvisoryVersion;
use crate::format::Ecosystem;

/// Versions without a gap. It displays as npm writes ranges, such as `>=1.2.0 <1.2.5`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AffectedRange {
    /// `None` includes all earlier versions.
    pub(super) first: Option<AdvisoryVersion>,
    pub(super) end: End,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum End {
    Open,
    /// The first version with a fix.
    Fixed(AdvisoryVersion),
    /// The first version that is not known to be affected.
    Before(AdvisoryVersion),
    /// The last version that is affected.
    Last(AdvisoryVersion),
}

impl AffectedRange {
    pub(super) fn only(version: AdvisoryVersion) -> AffectedRange {
        AffectedRange { first: Some(version.clone()), end: End::Last(version) }
    }

    /// Parses what [`AffectedRange::stored`] returns.
    pub fn parse_stored(origin: impl Into<Ecosystem>, text: &str) -> Option<AffectedRange> {
        let ecosystem = origin.into();
        let parse = |version| AdvisoryVersion::parse_stored(ecosystem, version);
        let Some(at) = text.find(['*', '!', '<', '=']) else {
            return parse(text).map(AffectedRange::only);
        };
        let (first, sign, last) = (&text[..at], &text[at..=at], &text[at + 1..]);
        let end = match sign {
            "!" => End::Fixed(parse(last)?),
            "<" => End::Before(parse(last)?),
            "=" => End::Last(parse(last)?),
            _ => End::Open,
        };
        let first = parse(first);
        Some(AffectedRange { first, end })
    }

    /// Returns a single version, or the first one and the end: `*` for none, `!` and the fix, `<` and a bound, or `=` and the last version.
    pub(super) fn stored(&self) -> String {
        let start = self.first.as_ref();
        let first = start.map(AdvisoryVersion::stored).unwrap_or_default();
        match &self.end {
            End::Last(_) if self.is_single() => first,
            End::Open => format!("{first}*"),
            End::Fixed(fix) => format!("{first}!{}", fix.stored()),
            End::Before(bound) => format!("{first}<{}", bound.stored()),
            End::Last(last) => format!("{first}={}", last.stored()),
        }
    }

    /// Returns the first version, or an empty text if all earlier ones are affected, too.
    pub fn start(&self) -> String {
        let first = self.first.as_ref();
        first.map(AdvisoryVersion::to_string).unwrap_or_default()
    }

    /// Returns the first version with a fix.
    pub fn fix(&self) -> Option<&AdvisoryVersion> {
        match &self.end {
            End::Fixed(fix) => Some(fix),
            End::Open | End::Before(_) | End::Last(_) => None,
        }
    }

    pub(super) fn contains(&self, version: &AdvisoryVersion) -> bool {
        let has_begun = self.first.as_ref().is_none_or(|first| first <= version);
        has_begun
            && match &self.end {
                End::Open => true,
                End::Fixed(bound) | End::Before(bound) => version < bound,
                End::Last(last) => version <= last,
            }
    }

    pub(super) fn is_everything(&self) -> bool {
        self.first.is_none() && self.end == End::Open
    }

    fn is_single(&self) -> bool {
        matches!(&self.end, End::Last(last) if self.first.as_ref() == Some(last))
    }
}

impl fmt::Display for AffectedRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.first, &self.end) {
            (None, End::Open) => f.write_str("*"),
            (None, End::Fixed(bound) | End::Before(bound)) => write!(f, "<{bound}"),
            (None, End::Last(last)) => write!(f, "<={last}"),
            (Some(first), End::Open) => write!(f, ">={first}"),
            (Some(first), End::Fixed(bound) | End::Before(bound)) => {
                write!(f, ">={first} <{bound}")
            }
            (Some(first), End::Last(_)) if self.is_single() => write!(f, "={first}"),
            (Some(first), End::Last(last)) => write!(f, ">={first} <={last}"),
        }
    }
}

#[derive(Deserialize)]
pub(super) struct ReportedRange {
    #[serde(rename = "type")]
    pub(super) kind: String,
    events: Option<Vec<RangeEvent>>,
}

#[derive(Deserialize)]
struct RangeEvent {
    introduced: Option<String>,
    fixed: Option<String>,
    last_affected: Option<String>,
}

/// What happens at a version. The order matters if it has several events: a range can begin where another was fixed, and end where it begins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Fixed,
    Introduced,
    LastAffected,
}

impl ReportedRange {
    /// Events can have any order, and describe several ranges. An invalid version makes a range larger, never smaller.
    pub(super) fn split(&self, ecosystem: Ecosystem, open_end: &End) -> Vec<AffectedRange> {
        let bound = |text: &str| AdvisoryVersion::bound(ecosystem, text);
        let mut steps: Vec<(Option<AdvisoryVersion>, Step)> = Vec::new();
        for event in self.events.iter().flatten() {
            if let Some(text) = &event.introduced {
                let first = bound(text).filter(|_| text != "0");
                steps.push((first, Step::Introduced));
            }
            let ends = [(&event.fixed, Step::Fixed), (&event.last_affected, Step::LastAffected)];
            for (text, step) in ends {
                if let Some(version) = text.as_deref().and_then(bound) {
                    steps.push((Some(version), step));
                }
            }
        }
        steps.sort();
        if ecosystem == Ecosystem::Alpine {
            extend_to_last_fix(&mut steps);
        }

        let (mut ranges, mut begun) = (Vec::new(), None);
        for (place, step) in steps.iter().enumerate() {
            let end = match step.clone() {
                (Some(fix), Step::Fixed) => End::Fixed(fix),
                (Some(last), Step::LastAffected) => End::Last(last),
                (Some(first), _) if is_empty_range(&steps, place, ranges.last()) => {
                    begun = Some(Some(first.clone()));
                    End::Fixed(first)
                }
                (first, _) => {
                    begun.get_or_insert(first);
                    continue;
                }
            };
            ranges.extend(begun.take().map(|first| AffectedRange { first, end }));
        }
        let end = open_end.clone();
        ranges.extend(begun.map(|first| AffectedRange { first, end }));
        ranges
    }
}

/// Returns whether a beginning belongs to a fix in the same version: that fix has not ended the previous range, and no other end follows.
fn is_empty_range(
    steps: &[(Option<AdvisoryVersion>, Step)],
    place: usize,
    previous: Option<&AffectedRange>,
) -> bool {
    let version = steps[place].0.as_ref();
    steps[..place].last().is_some_and(|it| it.0.as_ref() == version && it.1 == Step::Fixed)
        && previous.and_then(AffectedRange::fix) != version
        && steps.get(place + 1).is_none_or(|it| it.1 == Step::Introduced)
}

/// Alpine can list several fixes of one flaw, and only the last is sure to be complete. OSV adds one beginning from NVD, where it can belong to a
/// later branch than a fix. The steps must be sorted.
fn extend_to_last_fix(steps: &mut Vec<(Option<AdvisoryVersion>, Step)>) {
    let beginnings = steps.iter().filter(|it| it.1 == Step::Introduced).count();
    let last_fix = steps.iter().rposition(|it| it.1 == Step::Fixed);
    let (1, Some(place)) = (beginnings, last_fix) else {
        return;
    };

    let first = match &steps[0] {
        (version, Step::Introduced) => version.clone(),
        _ => None,
    };
    let fix = steps.swap_remove(place);
    *steps = vec![(first, Step::Introduced), fix];
}
