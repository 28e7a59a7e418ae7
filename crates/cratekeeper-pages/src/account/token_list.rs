//! The list of an account's tokens, for its owner and for administrators.

use std::cmp::Reverse;

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Account, LastUse, Token, TokenId, TokenUses};
use maud::{Html, html};

use crate::changes::ask_first;
use crate::diff::fitting;
use crate::moment::{ago, day_of, exact, until};
use crate::refused_form::form_name;
use crate::words::{crates_in_words, scopes_in_words};

/// Who sees the list.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SeenBy<'a> {
    /// Signed in with this token, if any.
    Owner(Option<&'a TokenId>),
    Administrator,
}

/// Lists the tokens that are not revoked. `suspended_at_ms` is the time from which on they do not work without another sign-in.
pub(crate) fn token_list(
    account: &Account,
    uses: &TokenUses,
    seen_by: SeenBy<'_>,
    suspended_at_ms: Option<u64>,
    now_ms: u64,
) -> Html {
    let held = |token: &Token| matches!(seen_by, SeenBy::Owner(Some(held)) if *held == token.id);
    let tokens = account.tokens.values();
    let tokens = tokens.filter(|token| !token.revoked);
    let mut tokens: Vec<&Token> = tokens.collect();
    tokens.sort_by_key(|token| (has_expired(token, now_ms), Reverse(token.created_at_ms)));
    // The page for administrators also needs space for the rights.
    let bytes_max = match seen_by {
        SeenBy::Owner(_) => 16_000,
        SeenBy::Administrator => 10_000,
    };
    let items = tokens.iter().map(|token| {
        let last_use = uses.last_use(&token.id, token.created_at_ms);
        let description =
            description(account, token, held(token), last_use, suspended_at_ms, now_ms);
        html! { li { (description) (revocation(token, held(token), seen_by)) } }
    });
    let (items, hidden) = fitting(items.collect(), bytes_max);
    html! {
        ul.cards.tokens { @for item in items { (item) } }
        @if hidden != 0 {
            p {
                (counted(hidden, "older token")) " not shown. List all with "
                code { "cratekeeper token list " (account.login) } "."
            }
        }
    }
}

fn description(
    account: &Account,
    token: &Token,
    held: bool,
    last_use: LastUse,
    suspended_at_ms: Option<u64>,
    now_ms: u64,
) -> Html {
    // Tokens that expire earlier, and those for emergencies, need no sign-in.
    let suspended_at_ms = suspended_at_ms.filter(|suspended| {
        let ends_later = token.expires_at_ms.is_none_or(|end| *suspended < end);
        ends_later && !token.for_emergencies && !has_expired(token, now_ms)
    });
    html! {
        div {
            span.name { (token.name) }
            @if held { " " span.badge.good { "this session" } }
            @if has_expired(token, now_ms) { " " span.badge.bad { "expired" } }
            div.more {
                @if token.is_invitation() { span { "an unused invitation" } }
                @else { span { (scopes_in_words(token.scopes_with(account.role))) } }
                span { (crates_in_words(&token.crates)) }
                span { "created " (ago(now_ms, token.created_at_ms)) }
                @match last_use {
                    _ if token.is_invitation() => {}
                    LastUse::On(day) => span { "last used " (day_of(now_ms, day.start().ms())) },
                    LastUse::Never => span { "never used" },
                    LastUse::NotSince(time) => span { "not used since " (exact(time.ms())) },
                    LastUse::Unknown => {}
                }
                span {
                    @match token.expires_at_ms {
                        Some(end) if end <= now_ms => { "expired " (ago(now_ms, end)) }
                        Some(end) => { "expires " (until(now_ms, end)) }
                        None => { "never expires" }
                    }
                }
                @match suspended_at_ms {
                    Some(at) if at <= now_ms => span.badge.bad { "suspended: sign in again to use it" },
                    Some(at) => span { "will be suspended " (until(now_ms, at)) " unless you sign in" },
                    None => {}
                }
                span { "ID " (token.id) }
            }
        }
    }
}

fn revocation(token: &Token, held: bool, seen_by: SeenBy<'_>) -> Html {
    let action = if held { "Revoke and sign out" } else { "Revoke" };
    let button = html! { button.danger { "Revoke " (token.name) } };
    let form = match seen_by {
        SeenBy::Owner(_) => html! {
            form method="post" action="/me/tokens/revoke" {
                input type="hidden" name="id" value=(token.id);
                (button)
            }
        },
        SeenBy::Administrator => html! {
            form method="post" {
                (form_name("revoke"))
                input type="hidden" name="token" value=(token.id);
                (button)
            }
        },
    };
    let consequence = "Everything that uses this token stops working. You cannot undo this.";
    ask_first(action, &token.name, consequence, &form)
}

fn has_expired(token: &Token, now_ms: u64) -> bool {
    token.expires_at_ms.is_some_and(|end| end <= now_ms)
}
