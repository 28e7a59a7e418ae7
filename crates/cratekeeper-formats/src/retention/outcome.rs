//! What the planner returns: releases that go together, and when they go or why they stay.

use std::fmt;

/// Releases that go together: the spellings and platforms of a version, or a manifest with its parts and signatures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unit<'a> {
    /// Positions in the list that the planner got, in the order of removal. Never empty: the first is the one to show.
    pub releases: Vec<usize>,
    /// Last day on which any of them was published, tagged, downloaded, imported or restored. Ignores `known_since`.
    pub used_on: u32,
    pub fate: RetentionOutcome<'a>,
}

/// What happens to a unit if no one uses it, and nothing else is published.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetentionOutcome<'a> {
    /// `day` is the first on which it can be marked, and may be in the past. `rule` is the name of the rule that waits longest.
    Goes {
        day: u32,
        rule: &'a str,
    },
    Stays(StayReason<'a>),
}

/// Why a unit stays, however long no one uses it. Its text continues "stays, because it".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StayReason<'a> {
    NoRule,
    /// With the owner's reason.
    Kept(&'a str),
    Highest,
    /// With the path of the enclosing version.
    FolderOf(&'a str),
    /// A tag that the rule does not match.
    Tag(&'a str),
    /// With the name of the rule.
    Newest(&'a str),
    /// With the name of the rule.
    PulledLast(&'a str),
    /// With the digest of a manifest that stays, and that names this one or is described by it.
    BelongsTo(&'a str),
    /// It is a signature or the like. What it describes can be in another image.
    UnknownSubject,
    /// Manifests belong to each other in a circle, so there is no order in which they could go.
    Circular,
    /// One command cannot remove so many tags.
    TooManyTags,
    InvalidVersion,
}

impl<'a> RetentionOutcome<'a> {
    /// Returns the first day on which the unit can go.
    pub fn day(self) -> Option<u32> {
        match self {
            RetentionOutcome::Goes { day, .. } => Some(day),
            RetentionOutcome::Stays(_) => None,
        }
    }

    /// Returns a key by which what stays comes after everything that goes.
    pub(super) fn lateness(self) -> u64 {
        self.day().map_or(u64::MAX, u64::from)
    }

    /// Returns the other fate if that lets a unit stay longer.
    pub(super) fn or_later(self, other: RetentionOutcome<'a>) -> RetentionOutcome<'a> {
        if other.lateness() > self.lateness() {
            return other;
        }
        self
    }
}

impl fmt::Display for StayReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StayReason::NoRule => f.write_str("matches no rule"),
            StayReason::Kept(reason) => write!(f, "is kept by an owner: {reason}"),
            StayReason::Highest => f.write_str("is the highest version"),
            StayReason::FolderOf(path) => write!(f, "is a folder of the version `{path}`"),
            StayReason::Tag(tag) => write!(f, "has the tag `{tag}`"),
            StayReason::Newest(rule) => write!(f, "is one of the newest for the rule `{rule}`"),
            StayReason::PulledLast(rule) => {
                write!(f, "is one of those pulled last for the rule `{rule}`")
            }
            StayReason::BelongsTo(digest) => write!(f, "belongs to {digest}"),
            StayReason::UnknownSubject => f.write_str("describes a manifest that is elsewhere"),
            StayReason::Circular => f.write_str("has manifests that belong to each other"),
            StayReason::TooManyTags => f.write_str("has too many tags to remove at the same time"),
            StayReason::InvalidVersion => f.write_str("is not a valid version"),
        }
    }
}
