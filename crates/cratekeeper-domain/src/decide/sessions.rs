//! Begins the sessions of jobs, and ends sessions.

use super::accounts::existing;
use super::{Caller, Decision};
use crate::access::{Job, Scope};
use crate::command::BeginJob;
use crate::event::{AccessEvent, AccountEvent, Event, SessionEvent};
use crate::name::{Login, SessionId, StreamId};
use crate::rejection::Rejection;
use crate::state::View;

/// Begins the session of a job. The first job of a trusted pipeline pins the permanent IDs of its source.
pub(super) fn begin_job(begin: &BeginJob, view: &View) -> Decision<(StreamId, Event)> {
    let BeginJob { login, session, .. } = begin;
    if view.session(login, session).is_some() {
        return Ok(Vec::new());
    }
    let access = view.access();
    let trust = access.trust_for(&begin.issuer, &begin.claims)?;
    if trust.login != *login {
        return Err(Rejection::outdated(
            "the trusted pipeline of this job has just changed; try again",
        ));
    }
    let account = existing(login, view)?;
    account.must_be_enabled()?;
    account.must_be_later_job(session.time_ms())?;
    let begun = SessionEvent::SessionBegun {
        hash: begin.hash,
        expires_at_ms: begin.expires_at_ms,
        job: Some(Job::of(&trust.id, &begin.claims)),
    };
    let mut events = vec![begun.in_stream(login, session)];
    let ids = access.ids_to_pin(trust, &begin.claims);
    if !ids.is_empty() {
        let trust = trust.id.clone();
        events.push(AccessEvent::IdsPinned { trust, ids }.in_stream());
    }
    Ok(events)
}

pub(super) fn end(
    login: &Login,
    session: &SessionId,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    let is_open = view.session(login, session).is_some_and(|it| !it.ended);
    if caller.is_in(login, session) {
        caller.authenticate().map(|_| ())?
    } else if is_open {
        may_end_sessions(login, caller)?
    } else {
        caller.must_be(login)?
    }
    let ended = is_open.then(|| SessionEvent::SessionEnded.in_stream(login, session));
    Ok(ended.into_iter().collect())
}

pub(super) fn may_end_sessions(login: &Login, caller: &Caller<'_>) -> Result<(), Rejection> {
    caller.must_be(login)?;
    caller.may_end("sessions", &Scope::OF_PEOPLE, &[])
}

/// Ends all sessions of an account. The caller was checked.
pub(super) fn end_all(login: &Login, view: &View) -> Decision<AccountEvent> {
    existing(login, view)?;
    Ok(vec![AccountEvent::SessionsEnded])
}
