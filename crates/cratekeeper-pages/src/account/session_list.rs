//! The list of an account's sessions. Each can be ended, for example if a computer was lost.

use std::sync::Arc;

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Account, Session};
use maud::{Html, html};

use super::AccountPage;
use crate::moment::{ago, until};
use crate::pipelines::run;

/// Maximum number of sessions on the page. Each job of a pipeline has one.
const SESSIONS_SHOWN_MAX: usize = 20;

/// Returns whether the page needs the list.
pub(super) fn may_have_sessions(page: &AccountPage<'_>, now_ms: u64) -> bool {
    let has_open = |sessions: &[Arc<Session>]| {
        let mut sessions = sessions.iter();
        sessions.any(|it| is_open(it, page.account, now_ms))
    };
    page.with_provider || page.sessions.is_none_or(has_open)
}

pub(super) fn session_list(page: &AccountPage<'_>, now_ms: u64) -> Html {
    let Some(sessions) = page.sessions else {
        return html! { p { "This node cannot read your sessions at the moment. Reload the page to try again." } };
    };
    let open = sessions.iter().rev().filter(|it| is_open(it, page.account, now_ms));
    let hidden = open.clone().count().saturating_sub(SESSIONS_SHOWN_MAX);
    html! {
        @if open.clone().next().is_none() { p { "No open session has begun in the last day." } }
        @else {
            ul.cards.tokens {
                @for session in open.take(SESSIONS_SHOWN_MAX) { li { (item(session, page, now_ms)) } }
            }
        }
        @if hidden != 0 { p { (counted(hidden, "older session")) " not shown." } }
        form method="post" action="/me/sessions" {
            button.small.danger { "Sign out everywhere" }
        }
        p.muted { "This ends all sessions. Tokens continue to work until you revoke them." }
    }
}

fn is_open(session: &Session, account: &Account, now_ms: u64) -> bool {
    !session.ended
        && now_ms < session.expires_at_ms
        && account.sessions_ended_at <= session.sequence
}

fn item(session: &Session, page: &AccountPage<'_>, now_ms: u64) -> Html {
    let source = session.job.as_ref().map(|job| {
        let source = job.source.as_deref().unwrap_or("A pipeline");
        run(job).map_or(source.to_owned(), |run| format!("{source}, {run}"))
    });
    let begun = ago(now_ms, session.begun_at_ms);
    html! {
        div {
            span.name { (source.as_deref().unwrap_or("Browser")) }
            @if page.session == Some(&session.id) { " " span.badge.good { "this session" } }
            div.more {
                span { "began " (begun) }
                span { "ends " (until(now_ms, session.expires_at_ms)) }
            }
        }
        form method="post" action="/me/sessions" {
            input type="hidden" name="session" value=(session.id);
            button.quiet.danger { "End" span.hidden { " the session that began " (begun) } }
        }
    }
}
