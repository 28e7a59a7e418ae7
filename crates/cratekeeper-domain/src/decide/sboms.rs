//! Stores the lists of contents of releases, and records failures of the worker.

use std::collections::BTreeSet;

use super::objects::must_be_new;
use super::ownership::existing;
use super::{Caller, Decision, missing};
use crate::access::Scope;
use crate::audit::SbomOrigin;
use crate::command::{SbomChange, SbomCommand};
use crate::event::{Event, SbomEvent};
use crate::image::ContentDigest;
use crate::krate::Version;
use crate::limits::{REASON_CHARS_MAX, RELEASES_PER_COMMAND_MAX};
use crate::name::{PackageId, StreamId};
use crate::rejection::{Rejection, invalid, shown};
use crate::state::View;

pub(super) fn decide(
    command: &SbomCommand,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    let id = &command.package;
    let origin = match command.change {
        SbomChange::Store { origin, .. } => origin,
        SbomChange::Fail { .. } => SbomOrigin::Worker,
    };
    must_be_allowed(origin, id, caller, view)?;
    if !(1..=RELEASES_PER_COMMAND_MAX).contains(&command.releases.len()) {
        return invalid(format!(
            "invalid number of releases: {}, expected 1 to {RELEASES_PER_COMMAND_MAX}",
            command.releases.len()
        ));
    }

    let mut events = Vec::new();
    for release in BTreeSet::from_iter(command.releases.iter().cloned()) {
        if !is_available(id, &release, view) {
            return missing(format!(
                "{} has no release `{}`; check which ones exist",
                id.in_words(),
                shown(&release)
            ));
        }
        let known = view.sboms.get(&release).and_then(|it| it.of(origin));
        match (&command.change, known) {
            (SbomChange::Store { list, .. }, Some(old)) if old.list.checksum == list.checksum => {}
            (&SbomChange::Store { list, .. }, _) => {
                must_be_new(Some(list.object), caller.now_ms)?;
                events.push(SbomEvent::Stored {
                    release,
                    origin,
                    list,
                });
            }
            (SbomChange::Fail { .. }, Some(_)) => {}
            (SbomChange::Fail { reason }, None) => {
                let reason = one_line(reason);
                events.push(SbomEvent::Failed { release, reason });
            }
        }
    }
    Ok(events.into_iter().map(|it| it.in_stream(id)).collect())
}

fn must_be_allowed(
    origin: SbomOrigin,
    id: &PackageId,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    match origin {
        SbomOrigin::Worker => {
            caller.may(Scope::Sbom, id)?;
            caller.may(Scope::Read, id)?;
            if id.image().is_none() {
                return invalid("the worker lists only images; use `cratekeeper sbom upload`");
            }
            existing(id, caller, view).map(drop)
        }
        SbomOrigin::Publisher => {
            caller.may(Scope::PublishUpdate, id)?;
            let (published, ownership) = existing(id, caller, view)?;
            caller.must_own(&published, ownership)?;
            caller.must_be_a_job(&published, ownership)
        }
    }
}

/// Accepts only the spelling that was published. A list under another one would outlast the removal of its release.
fn is_available(id: &PackageId, release: &str, view: &View) -> bool {
    if let StreamId::Crate(name) = id.stream() {
        let find = |it: Version| view.krate(&name)?.versions.get(&it.without_build());
        let known = Version::parse(release).ok().and_then(find);
        return known.is_some_and(|it| it.removal.is_none() && it.version.to_string() == release);
    }
    if id.image().is_some() {
        let digest = ContentDigest::parse(release);
        return digest
            .is_ok_and(|it| it.to_string() == release && view.image.releases.contains_key(&it));
    }
    let package = view.package(id);
    package.is_some_and(|it| it.available(release).is_some())
}

/// The reason can quote the image. A refusal would leave audits waiting for the worker.
fn one_line(reason: &str) -> String {
    let chars = reason.trim().chars().take(REASON_CHARS_MAX);
    chars
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
