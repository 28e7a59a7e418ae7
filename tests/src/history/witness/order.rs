//! Checks real time. Each operation gets the earliest position in the history that fits. No operation may come before another one
//! that was answered before it started. The earliest position is the best choice for all later operations, so one pass is enough.

use std::collections::HashMap;

use super::super::last::Final;
use super::super::record::{Call, History, Operation, Outcome};
use super::super::verdict::HistoryReport;
use super::Promises;
use super::effects::{Fit, Wishes, fulfils, together, wish};
use super::log::Log;
use super::reads::{self, KnownEtags};

pub(super) struct Order<'a> {
    history: &'a History,
    last: &'a Final,
    log: &'a Log,
    promises: Promises,
    verdict: &'a mut HistoryReport,
    wishes: Wishes,
    seen: KnownEtags,
    /// For each operation: the position it got, and the position that it must not precede.
    placed: Vec<Option<u64>>,
    bounds: Vec<u64>,
    /// For each event: whether an operation explains it.
    explained: Vec<bool>,
    /// When the revocation of each token was first acknowledged.
    revoked_ns: HashMap<&'a str, u64>,
}

/// Sequences that an operation must respect, given when it started.
#[derive(Debug, Clone, Copy, Default)]
struct Bounds {
    /// The latest sequence that any earlier answer showed.
    after: u64,
    /// The same for changes only.
    acknowledged: u64,
    /// The latest change that was acknowledged so long before that every node must show it.
    visible: u64,
}

impl<'a> Order<'a> {
    pub(super) fn new(
        history: &'a History,
        last: &'a Final,
        log: &'a Log,
        promises: Promises,
        verdict: &'a mut HistoryReport,
    ) -> Order<'a> {
        let mut revoked_ns: HashMap<&str, u64> = HashMap::new();
        for operation in &history.operations {
            if let (Call::RevokeToken { token }, Outcome::Ok(_), Some(at)) =
                (&operation.call, &operation.outcome, operation.returned_ns)
            {
                let first = revoked_ns.entry(token).or_insert(at);
                *first = at.min(*first);
            }
        }
        Order {
            wishes: Wishes::of(history, log),
            seen: KnownEtags::default(),
            placed: vec![None; history.operations.len()],
            bounds: vec![0; history.operations.len()],
            explained: vec![false; log.events.len()],
            history,
            last,
            log,
            promises,
            verdict,
            revoked_ns,
        }
    }

    /// Checks all operations, in the order in which they started.
    pub(super) fn operations(&mut self) {
        let operations = &self.history.operations;
        let mut asked: Vec<usize> = (0..operations.len()).collect();
        asked.sort_by_key(|place| operations[*place].invoked_ns);
        let returned = |place: &usize| operations[*place].returned_ns;
        let mut answered: Vec<usize> =
            (0..operations.len()).filter(|place| returned(place).is_some()).collect();
        answered.sort_by_key(returned);
        let mut answered = answered.into_iter().peekable();
        let mut visible = answered.clone();
        let grace = self.promises.visible_after_ns.unwrap_or(u64::MAX);
        let mut bounds = Bounds::default();
        for place in asked {
            let invoked = operations[place].invoked_ns;
            while let Some(before) = answered.next_if(|before| returned(before) < Some(invoked)) {
                let reached = self.placed[before].unwrap_or(0);
                bounds.after = bounds.after.max(reached);
                if operations[before].call.mutates() {
                    bounds.acknowledged = bounds.acknowledged.max(reached);
                }
            }
            let long_before = |before: &usize| {
                returned(before).is_some_and(|at| at.saturating_add(grace) < invoked)
            };
            while let Some(before) = visible.next_if(long_before) {
                if operations[before].call.mutates() {
                    bounds.visible = bounds.visible.max(self.placed[before].unwrap_or(0));
                }
            }
            self.bounds[place] = bounds.after;
            self.one(place, bounds);
        }
    }

    fn one(&mut self, place: usize, bounds: Bounds) {
        let after = bounds.after;
        let operation = &self.history.operations[place];
        if operation.is_unknown() {
            self.verdict.unknown += 1;
        }
        let fitted = self.fit(operation, bounds);
        let complaint = match fitted {
            Err(why) => why,
            Ok(Fit::Open) => return self.count(operation),
            Ok(Fit::Saw(sequence)) => {
                self.placed[place] = Some(sequence);
                return self.count(operation);
            }
            Ok(Fit::Own { first, last }) => {
                for event in first..=last {
                    // Sequences are dense from 1.
                    self.explained[usize::try_from(event - 1).unwrap_or(0)] = true;
                }
                self.placed[place] = Some(last);
                if after < first {
                    return self.count(operation);
                }
                format!("its event {first} comes before event {after}, which was answered first")
            }
            Ok(Fit::When(spans)) => match spans.earliest(after) {
                Some(sequence) => {
                    self.placed[place] = Some(sequence);
                    return self.count(operation);
                }
                None => format!("at no moment from event {after} on was that the answer"),
            },
        };
        self.verdict.violation(format!("{}: {complaint}", describe(operation)));
    }

    fn count(&mut self, operation: &Operation) {
        // A call without an answer counts as unknown. Its events are checked nevertheless.
        if operation.is_unknown() {
            return;
        }
        *self.verdict.checked.entry(operation.call.kind()).or_default() += 1;
    }

    fn fit(&mut self, operation: &Operation, bounds: Bounds) -> Result<Fit, String> {
        match &operation.outcome {
            Outcome::Unknown { .. } => {
                let own = self.log.own(operation);
                let (Some(first), Some(last)) = (own.first(), own.last()) else {
                    return Ok(Fit::Open);
                };
                self.log.own_is_what_was_asked(operation, own)?;
                let at = |place: &usize| self.log.events[*place].sequence;
                Ok(Fit::Own { first: at(first), last: at(last) })
            }
            Outcome::Refused { status, .. } => self.refused(operation, *status),
            Outcome::Ok(reply) if operation.call.mutates() => {
                self.log.acknowledged(operation, reply, &self.wishes)
            }
            Outcome::Ok(_) => self.read(operation, bounds),
        }
    }

    fn refused(&mut self, operation: &Operation, status: u16) -> Result<Fit, String> {
        if let Some(place) = self.log.own(operation).first() {
            let sequence = self.log.events[*place].sequence;
            return Err(format!("it was refused, and event {sequence} has its request"));
        }
        match self.log.refusable(operation, status) {
            Some(spans) => Ok(Fit::When(spans)),
            None => {
                self.verdict.refusals_not_judged += 1;
                Ok(Fit::Open)
            }
        }
    }

    fn read(&mut self, operation: &Operation, bounds: Bounds) -> Result<Fit, String> {
        if let Some(actor) = &operation.actor {
            let revoked = self.revoked_ns.get(actor.token.as_str());
            let until = revoked.map(|at| at.saturating_add(self.promises.revoked_reads_ns));
            if until.is_some_and(|until| until < operation.invoked_ns) {
                return Err("the token it used had been revoked for too long".to_owned());
            }
            if !self.log.accounts.tokens.contains_key(&actor.token) {
                return Err("the token it used was never issued".to_owned());
            }
        }
        let read = reads::read(self.log, self.last, &mut self.seen, operation)?;
        if read.superseded <= bounds.acknowledged {
            self.verdict.stale_reads += 1;
        }
        if read.superseded <= bounds.visible {
            return Err(format!(
                "event {} was acknowledged before, and is not shown",
                read.superseded
            ));
        }
        Ok(read.fit)
    }

    /// Clients must have requested every change of a crate to which they wrote, and every revocation of their tokens. Each call
    /// without events of its own explains one such event.
    pub(super) fn unexplained(&mut self) {
        let mut asked: HashMap<String, Vec<usize>> = HashMap::new();
        for (place, operation) in self.history.operations.iter().enumerate() {
            let refused = matches!(operation.outcome, Outcome::Refused { .. });
            if refused || !self.log.own(operation).is_empty() {
                continue;
            }
            if let Some(wish) = wish(operation) {
                asked.entry(wish).or_default().push(place);
            }
        }
        for places in asked.values_mut() {
            places.sort_by_key(|place| std::cmp::Reverse(self.bounds[*place]));
        }
        for place in 0..self.log.events.len() {
            if self.explained[place] || !self.is_about_clients(place) {
                continue;
            }
            let recorded = &self.log.events[place];
            let wish = fulfils(recorded);
            if wish.is_none() || self.comes_with_another(place) {
                continue;
            }
            let asked = wish.and_then(|wish| asked.get_mut(&wish));
            let (first, _) = together(self.log, place);
            // Use the call that started first. Any call that could explain this event could explain a later one as well.
            let by = asked.and_then(|asked| asked.pop_if(|one| self.bounds[*one] < first));
            if by.is_none() {
                self.verdict.violation(format!(
                    "event {} of {} was never requested, or only later: {:?}",
                    recorded.sequence, recorded.stream, recorded.event
                ));
            }
        }
    }

    fn is_about_clients(&self, place: usize) -> bool {
        let recorded = &self.log.events[place];
        match super::super::events::crate_of(&recorded.stream) {
            Some(krate) => self.wishes.krates.contains(krate),
            None => fulfils(recorded).is_some_and(|wish| {
                wish.strip_prefix("revoke ").is_some_and(|token| self.wishes.tokens.contains(token))
            }),
        }
    }

    /// The first owner of a crate is added together with its first version.
    fn comes_with_another(&self, place: usize) -> bool {
        let (first, last) = together(self.log, place);
        let at = |sequence: u64| usize::try_from(sequence - 1).unwrap_or(0);
        let published = |place: usize| {
            fulfils(&self.log.events[place]).is_some_and(|wish| wish.starts_with("publish "))
        };
        !published(place) && (at(first)..=at(last)).any(published)
    }

    /// Once all nodes agree, each must serve the newest file of every crate.
    pub(super) fn last_files(&mut self) {
        for node in &self.last.nodes {
            for (krate, shown) in &node.files {
                let newest = self.log.krates.get(krate);
                let newest = newest.and_then(|known| known.files.last());
                let there = newest.and_then(|file| file.digest.as_ref());
                let wrong = match (shown, there) {
                    (None, None) => None,
                    (None, Some(_)) => Some("it shows no file".to_owned()),
                    (Some(shown), _) => {
                        let digest = super::super::journal::digest(&shown.bytes);
                        let seen = &mut self.seen;
                        match reads::file(self.log, seen, krate, &shown.etag, Some(&digest)) {
                            Err(why) => Some(why),
                            Ok(read) if read.superseded != u64::MAX => {
                                Some(format!("it shows {}, which is not the last", shown.etag))
                            }
                            Ok(_) => None,
                        }
                    }
                };
                if let Some(why) = wrong {
                    self.verdict.violation(format!("at the end, {} of {krate}: {why}", node.name));
                }
            }
        }
    }
}

pub(super) fn describe(operation: &Operation) -> String {
    let seconds = |ns: u64| ns as f64 / 1e9;
    let returned = operation.returned_ns.map_or_else(
        || "never answered".to_owned(),
        |at| format!("answered at {:.6} s", seconds(at)),
    );
    format!(
        "process {} at {}, asked at {:.6} s, {returned}, {:?} -> {:?}",
        operation.process,
        operation.at,
        seconds(operation.invoked_ns),
        operation.call,
        operation.outcome
    )
}
