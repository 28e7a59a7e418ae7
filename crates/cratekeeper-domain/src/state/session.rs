//! Sessions: the result of a sign-in, or of a job's first change.

use crate::access::job::job_has_ended;
use crate::access::{Grant, GrantSource, Job, Role, Scope, SignInRules};
use crate::event::{RecordedEvent, SessionEvent};
use crate::name::{Login, SessionId, StreamId};
use crate::rejection::Rejection;
use crate::state::access::Access;
use crate::state::account::Account;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    pub id: SessionId,
    pub login: Login,
    /// Sequence of its first event.
    pub sequence: u64,
    pub begun_at_ms: u64,
    pub expires_at_ms: u64,
    /// `None` if a person has signed in.
    pub job: Option<Job>,
    pub ended: bool,
}

impl Session {
    /// `recorded` is the record of `event`.
    pub(crate) fn fold(
        session: &mut Option<Session>,
        event: &SessionEvent,
        recorded: &RecordedEvent,
    ) {
        match (event, &recorded.stream, session) {
            (
                SessionEvent::SessionBegun { expires_at_ms, job, .. },
                StreamId::Session(login, id),
                session,
            ) => {
                *session = Some(Session {
                    id: id.clone(),
                    login: login.clone(),
                    sequence: recorded.sequence,
                    begun_at_ms: recorded.time_ms,
                    expires_at_ms: *expires_at_ms,
                    job: job.clone(),
                    ended: false,
                });
            }
            (SessionEvent::SessionEnded, _, Some(session)) => session.ended = true,
            _ => {}
        }
    }

    /// Returns what the session allows, or why it is not in force. `account` is the one it belongs to.
    pub fn authenticate<'a>(
        &'a self,
        account: &Account,
        access: &'a Access,
        rules: &SignInRules,
        now_ms: u64,
    ) -> Result<Grant<'a>, Rejection> {
        account.must_be_enabled()?;
        let is_over =
            self.ended || self.expires_at_ms <= now_ms || self.sequence < account.sessions_ended_at;
        if is_over {
            return Err(match self.job {
                None => Rejection::unauthenticated("your session has ended; sign in again"),
                Some(_) => job_has_ended(),
            });
        }
        match &self.job {
            // Tokens that a person issues may last longer than the session.
            None => Ok(Grant {
                source: GrantSource::Session,
                scopes: match account.role {
                    Role::Admin => &Scope::ALL,
                    Role::Publisher | Role::Reader => &Scope::OF_PEOPLE,
                },
                crates: &[],
                expires_at_ms: None,
            }),
            Some(job) => {
                account.must_accept_jobs(rules, now_ms)?;
                access.grant(&job.trust, account, self.expires_at_ms)
            }
        }
    }
}
