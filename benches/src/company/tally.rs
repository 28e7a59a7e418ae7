//! Summarizes the outcomes of a load.

use std::collections::BTreeSet;

use super::agent::Outcome;
use super::progress::progress;
use super::request::Kind;
use crate::report::{Demand, Row};

/// Number of failures that are printed for each kind of request, and of slow pages.
const SHOWN_MAX: usize = 3;

/// The fastest comes first.
pub(super) struct Tally(Vec<Outcome>);

impl Tally {
    /// Prints the first failures.
    pub(super) fn new(mut outcomes: Vec<Outcome>) -> Tally {
        outcomes.sort_by_key(|it| it.latency);
        let tally = Tally(outcomes);
        for kind in tally.kinds() {
            let failures = tally.of(|it| it == kind).filter_map(|it| it.failure.as_ref());
            for failure in failures.take(SHOWN_MAX) {
                progress(&format!("one of the {} has failed: {failure}", kind.text()));
            }
        }
        tally
    }

    pub(super) fn count(&self, counts: impl Fn(Kind) -> bool) -> f64 {
        self.of(counts).count() as f64
    }

    pub(super) fn failures(&self, counts: impl Fn(Kind) -> bool) -> f64 {
        self.of(counts).filter(|it| it.failure.is_some()).count() as f64
    }

    pub(super) fn percentile_ms(&self, percent: usize, counts: impl Fn(Kind) -> bool) -> f64 {
        let all = Vec::from_iter(self.of(counts));
        let found = all.get((all.len() * percent).div_ceil(100).saturating_sub(1));
        found.map_or(f64::NAN, |it| 1000.0 * it.latency.as_secs_f64())
    }

    pub(super) fn rows_by_kind(&self, what: &str) -> Vec<Row> {
        let row = |kind: Kind| {
            let is_it = |other| other == kind;
            let (count, failures, median) =
                (self.count(is_it), self.failures(is_it), self.percentile_ms(50, is_it));
            let text = format!(
                "{what}: p99 latency of {} ({count} requests, {failures} failed, median {median:.1} ms)",
                kind.text()
            );
            Row::alone(text, " ms", &[self.percentile_ms(99, is_it)], Demand::Nothing)
        };
        self.kinds().into_iter().map(row).collect()
    }

    /// Also prints the next slowest ones. Searches are pages, too.
    pub(super) fn slowest_page(&self, what: &str) -> Row {
        let is_page = |kind| matches!(kind, Kind::Page | Kind::Search);
        let pages = Vec::from_iter(self.of(is_page));
        for page in pages.iter().rev().take(SHOWN_MAX) {
            progress(&format!("{} took {:.0?}", page.path, page.latency));
        }

        let path = pages.last().map_or("", |page| page.path.as_str());
        let text = format!("{what}: slowest of {} pages, `{path}`", pages.len());
        Row::alone(text, " ms", &[self.percentile_ms(100, is_page)], Demand::Nothing)
    }

    fn kinds(&self) -> BTreeSet<Kind> {
        self.0.iter().map(|it| it.kind).collect()
    }

    fn of(&self, counts: impl Fn(Kind) -> bool) -> impl Iterator<Item = &Outcome> {
        self.0.iter().filter(move |it| counts(it.kind))
    }
}
