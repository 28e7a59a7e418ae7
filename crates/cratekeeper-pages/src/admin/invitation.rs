//! Invitations: the form for a new account, and the link with which the invited person gets the first token.

use cratekeeper_domain::limits::LOGIN_CHARS_MAX;
use cratekeeper_domain::{Access, Account, Login, Role, TeamName, TokenId, TokenText};
use maud::{Html, html};

use crate::moment::{day, until};
use crate::refused_form::form_name;
use crate::setup::copyable;
use crate::{Frame, RefusedForm};

const TEAM_MENU_BYTES_MAX: usize = 2_000;

/// An invitation that was just created. Only this answer can show its link.
#[derive(Debug)]
pub struct NewInvitation {
    pub login: Login,
    pub text: TokenText,
    pub expires_at_ms: u64,
}

impl NewInvitation {
    pub(super) fn render(&self, frame: &Frame<'_>) -> Html {
        let login = &self.login;
        // Browsers never send what follows the `#`, so neither logs nor previews of links get the secret.
        let link = format!("{}/invitation#{}", frame.public_url, self.text.as_str());
        html! {
            section.notice.good role="status" {
                h2 { "Invite " (login) }
                p { "Send this link to " (login) ". It works once, until " (day(self.expires_at_ms)) ", and leads to a token and the steps to set up a computer." }
                (copyable("Link", &link))
                @if frame.is_local() {
                    p { "Only this computer can open the link. To invite others, set " code { "http.public_url" } " to an address that they can reach." }
                }
                p { "The registry cannot show the link again. If it gets lost, create another one on the page of the account." }
            }
        }
    }
}

/// The form that creates an account and its invitation. Wherever it is, the list of accounts shows the result. `next` is the ID of the invitation.
pub(crate) fn invitation_form(
    access: &Access,
    team: Option<&TeamName>,
    next: &TokenId,
    refused: &RefusedForm,
) -> Html {
    let typed = |field| refused.typed("invite", field);
    let role = typed("role").and_then(|role| Role::parse(role).ok());
    html! {
        (refused.reason("invite"))
        form.stack method="post" action="/admin/accounts" {
            (form_name("invite"))
            input type="hidden" name="id" value=(next);
            label {
                "Login"
                input name="login" value=[typed("login")] required maxlength=(LOGIN_CHARS_MAX) autocomplete="off"
                    autocapitalize="none" spellcheck="false";
                small { "Such as jane-doe. It cannot be changed or deleted later." }
            }
            label { "Role" (role_field(role.unwrap_or(Role::Publisher))) }
            @if !access.teams.is_empty() { label { "Team" (team_field(access, typed("team").or(team.map(TeamName::as_str)))) } }
            button.main { "Create account and link" }
        }
    }
}

/// A menu, or a field for the name if a menu would make the page too large.
fn team_field(access: &Access, chosen: Option<&str>) -> Html {
    let bytes: usize =
        access.teams.keys().map(|team| team.as_str().len() + "<option></option>".len()).sum();
    html! {
        @if bytes > TEAM_MENU_BYTES_MAX {
            input name="team" value=[chosen] autocomplete="off" autocapitalize="none" spellcheck="false";
        } @else {
            select name="team" {
                option value="" { "none" }
                @for team in access.teams.keys() { option selected[chosen == Some(team.as_str())] { (team) } }
            }
        }
    }
}

pub(super) fn role_field(chosen: Role) -> Html {
    html! {
        select name="role" {
            @for role in [Role::Reader, Role::Publisher, Role::Admin] {
                option value=(role) selected[role == chosen] { (role) }
            }
        }
    }
}

/// The part of an account's page that invites the person again, or withdraws the invitation. People who sign in with the provider need none. `next` is
/// the ID of the next invitation.
pub(super) fn invitation_of(
    account: &Account,
    next: &TokenId,
    refused: &RefusedForm,
    now_ms: u64,
) -> Html {
    html! {
        @if account.identity.is_none() && !account.disabled {
            (refused.reason("invite"))
            form method="post" {
                (form_name("invite"))
                input type="hidden" name="id" value=(next);
                button { "Create an invitation link" }
            }
            p.muted { "With the link, this person gets a token: the first one, or another one after losing it." }
            @for open in account.open_invitations(now_ms) {
                (refused.reason("withdraw"))
                form.line method="post" {
                    (form_name("withdraw"))
                    input type="hidden" name="token" value=(open.id);
                    span { "The last link is still unused" @if let Some(end) = open.expires_at_ms { ", and expires " (until(now_ms, end)) } "." }
                    button.quiet.danger { "Withdraw it" }
                }
            }
        }
    }
}
