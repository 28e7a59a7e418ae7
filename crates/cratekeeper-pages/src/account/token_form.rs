//! The form for a new token. It offers only what the visitor can give.

use cratekeeper_domain::limits::{DAY_MS, TOKEN_NAME_CHARS_MAX};
use cratekeeper_domain::{Format, GrantSource, Scope};
use maud::{Html, html};

use super::{AccountPage, TokenOutcome, joined};
use crate::moment::day;
use crate::words::{crates_in_words, sentence};
use crate::{Frame, RefusedForm};

/// Days after which a new token can expire. An empty field means as late as possible.
pub const EXPIRY_DAYS: [u64; 3] = [30, 90, 365];

/// The fields of the form, as the browser sends them.
struct TokenForm {
    name: String,
    scopes: Vec<String>,
    /// Patterns with spaces or commas between them.
    crates: String,
    /// One of [`EXPIRY_DAYS`], or empty.
    days: String,
}

impl TokenForm {
    /// Returns what most tokens for CI need, or a token for all packages of the format that the visitor wants.
    fn suggested(page: &AccountPage<'_>) -> TokenForm {
        let (name, scopes, crates) = match page.wanted {
            Some(format) => {
                let scopes = [Scope::PublishNew, Scope::PublishUpdate, Scope::Yank, Scope::Read];
                let name = format.as_str();
                (name, scopes.to_vec(), format!("{name}:*"))
            }
            None => {
                let scopes = vec![Scope::PublishUpdate, Scope::Read];
                ("", scopes, joined(page.held.crates))
            }
        };
        TokenForm {
            name: name.to_owned(),
            scopes: scopes.iter().map(|it| it.as_str().to_owned()).collect(),
            crates,
            days: "90".to_owned(),
        }
    }

    /// Returns what the visitor typed.
    fn typed(refused: &RefusedForm) -> TokenForm {
        let scopes = refused.fields.iter().filter(|(name, _)| name == "scope");
        TokenForm {
            name: refused.text("name").trim().to_owned(),
            scopes: scopes.map(|(_, scope)| scope.clone()).collect(),
            crates: refused.text("crates").to_owned(),
            days: refused.text("days").to_owned(),
        }
    }
}

/// The form to fill in. After an error, it shows the message and keeps what the visitor typed.
pub(super) fn token_form(page: &AccountPage<'_>, frame: &Frame<'_>) -> Html {
    let (message, form) = match page.outcome {
        TokenOutcome::Refused(refused) => (Some(&refused.message), TokenForm::typed(refused)),
        TokenOutcome::None | TokenOutcome::Created { .. } => (None, TokenForm::suggested(page)),
    };
    html! {
        @if let Some(message) = message { p.notice.bad role="alert" { (sentence(message)) } }
        form.stack method="post" action="/me/tokens" {
            input type="hidden" name="id" value=(page.next);
            label {
                "Name"
                // The browser scrolls to this field, and so to the message above it.
                input name="name" value=(form.name) required maxlength=(TOKEN_NAME_CHARS_MAX) autocomplete="off" autofocus[message.is_some()];
                small { "The purpose of the token, such as ci or laptop." }
            }
            (scopes(page, &form, frame.members_only))
            label {
                @if page.formats.is_empty() { "Crates" } @else { "Packages" }
                input name="crates" value=(form.crates) autocomplete="off" autocapitalize="none" spellcheck="false";
                small {
                    "What the token may change, such as acme-anvils or acme-*. If it can only read, it reads only these. "
                    (about_other_formats(page))
                    @if page.held.crates.is_empty() { "Empty: all crates." }
                    @else { "The token that you signed in with is valid for " (crates_in_words(page.held.crates)) "." }
                }
            }
            label {
                "Expires"
                (expiry(page, &form.days, frame.now_ms))
            }
            button.main { "Create token" }
        }
    }
}

/// Explains the patterns of other formats. A token that is only valid for crates cannot create one for them.
fn about_other_formats(page: &AccountPage<'_>) -> Html {
    let held = page.held;
    let all: Vec<String> = page.formats.iter().map(all_packages).collect();
    html! {
        @if page.formats.is_empty() || !held.crates.is_empty() {}
        @else if held.source == GrantSource::Session || held.has(Scope::Admin) {
            "For other packages, add " (all.join(", ")) " or a part of them, such as " (page.formats[0].example()) ". "
        }
        @else if page.with_provider { "For other packages, sign in without a token. " }
        @else { "For other packages, ask an administrator for an invitation link. It leads to a token for all formats. " }
    }
}

/// Returns the pattern that matches all packages of a format.
fn all_packages(format: &Format) -> String {
    format!("{}:*", format.as_str())
}

fn scopes(page: &AccountPage<'_>, form: &TokenForm, members_only: bool) -> Html {
    let packages = page.packages();
    html! {
        fieldset {
            legend { "Scopes" }
            @for scope in page.scopes() {
                label {
                    input type="checkbox" name="scope" value=(scope) checked[form.scopes.iter().any(|chosen| chosen == scope.as_str())];
                    " " (scope) " " small { (explanation(scope, packages, members_only)) }
                }
            }
        }
    }
}

/// `packages` is what this registry contains.
fn explanation(scope: Scope, packages: &str, members_only: bool) -> String {
    match scope {
        Scope::PublishNew => format!("publish new {packages}"),
        Scope::PublishUpdate => format!("publish new versions of your {packages}"),
        Scope::Yank => format!("yank versions of your {packages}, or undo it"),
        Scope::ChangeOwners => format!("add and remove owners of your {packages}"),
        Scope::Read if members_only => format!("read {packages}; clients always need this here"),
        Scope::ReadMatching => format!("read only the {packages} below"),
        Scope::Policy => "change the rules for mirrored packages".to_owned(),
        Scope::Docs => "store documentation of all crates".to_owned(),
        Scope::Sbom => "list the contents of images; its pulls are not downloads".to_owned(),
        Scope::Read => {
            format!("read {packages}; only needed if this registry stops being public")
        }
        Scope::Admin => "manage accounts, tokens and nodes, and everything above".to_owned(),
    }
}

/// The choice of an expiry. A new token outlives neither the one that the visitor signed in with, nor the maximum lifetime.
fn expiry(page: &AccountPage<'_>, chosen: &str, now_ms: u64) -> Html {
    let held_until_ms = page.held.expires_at_ms;
    let latest_ms = held_until_ms.into_iter().chain(page.latest_expiry_ms).min();
    let possible = |days: &u64| latest_ms.is_none_or(|end| now_ms + days * DAY_MS <= end);
    html! {
        select name="days" {
            @for days in EXPIRY_DAYS.iter().filter(|days| possible(days)) {
                option value=(days) selected[days.to_string() == chosen] {
                    "in " (days) " days, on " (day(now_ms + days * DAY_MS))
                }
            }
            option value="" selected[chosen.is_empty()] {
                @match latest_ms {
                    Some(end) if latest_ms == held_until_ms => { "on " (day(end)) ", like the token that you signed in with" }
                    Some(end) => { "on " (day(end)) ", the latest day that this registry allows" }
                    None => { "never" }
                }
            }
        }
    }
}
