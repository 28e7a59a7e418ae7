//! Reads the final history as the order of everything that happened, and checks that it is valid.

use std::collections::{BTreeMap, HashMap};

use cratekeeper_domain::{ImageName, RecordedEvent, StreamId};

use super::super::events::read_event;
use super::super::last::Final;
use super::super::verdict::HistoryReport;
use super::access::AccessLog;
use super::accounts::Accounts;
use super::images::Images;
use super::krates::KrateLog;
use super::ownership::Package;
use super::packages::Packages;

#[derive(Debug, Default)]
pub(super) struct Log {
    pub(super) events: Vec<RecordedEvent>,
    /// By canonical name.
    pub(super) krates: BTreeMap<String, KrateLog>,
    images: Images,
    packages: Packages,
    pub(super) accounts: Accounts,
    /// Indexes into `events`, by request ID as the API shows it.
    pub(super) by_request: HashMap<String, Vec<usize>>,
}

impl Log {
    /// Reads the history. It must be dense and in order. Each event must be possible after those before it, and its author must
    /// have had permission. Everything else is a violation.
    pub(super) fn read(last: &Final, verdict: &mut HistoryReport) -> Log {
        let mut log = Log::default();
        log.accounts.access = AccessLog::of(&last.events);
        let mut positions: BTreeMap<String, u64> = BTreeMap::new();
        let mut time_ms = 0;
        for (place, event) in last.events.iter().enumerate() {
            let recorded = match read_event(event) {
                Ok(recorded) => recorded,
                Err(why) => {
                    // Stop here: nothing after this event can be checked reliably.
                    verdict.violation(why);
                    return log;
                }
            };
            let sequence = recorded.sequence;
            if sequence != place as u64 + 1 {
                verdict.violation(format!(
                    "event {sequence} stands where event {} belongs",
                    place + 1
                ));
                return log;
            }
            let position = positions.entry(recorded.stream.to_string()).or_default();
            *position += 1;
            if recorded.position != *position {
                verdict.violation(format!(
                    "event {sequence} has position {} in {}, where {position} belongs",
                    recorded.position, recorded.stream
                ));
                *position = recorded.position;
            }
            if recorded.time_ms < time_ms {
                verdict.violation(format!("time goes back at event {sequence}"));
            }
            time_ms = time_ms.max(recorded.time_ms);
            log.fold(&recorded, verdict);
            let request = hex::encode(recorded.request.0);
            log.by_request.entry(request).or_default().push(place);
            log.events.push(recorded);
        }
        log
    }

    fn fold(&mut self, recorded: &RecordedEvent, verdict: &mut HistoryReport) {
        let checks = match &recorded.stream {
            StreamId::Crate(name) => {
                let krate = self.krates.entry(name.as_str().to_owned()).or_default();
                let package =
                    Package { id: name.to_string(), ownership: &krate.ownership, is_new: false };
                let allowed = self.accounts.allow(Some(&package), recorded);
                [allowed, krate.fold(recorded)]
            }
            StreamId::Package(id) => match id.image() {
                Some(image) => self.fold_image(&image, recorded),
                None => {
                    let package = self.packages.package(id, recorded);
                    let allowed = self.accounts.allow(Some(&package), recorded);
                    [allowed, self.packages.fold(id, recorded)]
                }
            },
            StreamId::Image(image) => self.fold_image(image, recorded),
            StreamId::Account(login) => {
                let allowed = self.accounts.allow(None, recorded);
                [allowed, self.accounts.fold(login.as_str(), recorded)]
            }
            StreamId::Access | StreamId::Identity(_) | StreamId::Session(..) => {
                let allowed = self.accounts.allow(None, recorded);
                [allowed, self.accounts.fold_access(recorded)]
            }
            // A use is recorded after it has happened, even if the token was revoked in between.
            StreamId::Installation | StreamId::Use(..) => [Ok(()), Ok(())],
            StreamId::Upstream(_)
            | StreamId::Policy
            | StreamId::Public(_)
            | StreamId::Storage
            | StreamId::Sbom(_)
            | StreamId::Audit
            | StreamId::Findings => [self.accounts.allow(None, recorded), Ok(())],
        };
        let is_new = self.accounts.access.names.fold(recorded);
        let repeated = (!is_new).then(|| "it changes nothing".to_owned());
        for why in checks.into_iter().filter_map(Result::err).chain(repeated) {
            let (sequence, stream) = (recorded.sequence, &recorded.stream);
            verdict.violation(format!("event {sequence} of {stream} cannot be: {why}"));
        }
    }

    /// Returns whether the author was allowed to cause the event, and whether it was possible.
    fn fold_image(
        &mut self,
        image: &ImageName,
        recorded: &RecordedEvent,
    ) -> [Result<(), String>; 2] {
        let package = self.images.package(image, recorded);
        let allowed = self.accounts.allow(Some(&package), recorded);
        [allowed, self.images.fold(image, recorded)]
    }
}
