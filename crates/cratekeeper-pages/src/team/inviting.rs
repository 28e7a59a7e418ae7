//! How a colleague gets an account: with a link to the sign-in provider, with the form of administrators, or by asking one of them.

use std::sync::Arc;

use cratekeeper_domain::{Access, Login, Team, TeamName, TokenId};
use maud::{Html, html};

use crate::admin::invitation_form;
use crate::setup::copyable;
use crate::words::alternatives;
use crate::{Frame, RefusedForm};

/// Number of teams, and of groups for each purpose, that the card names.
const NAMED_MAX: usize = 3;

#[derive(Debug)]
pub struct InvitationOptions {
    /// Whom the visitor can ask. Empty if the visitor may not know that.
    pub administrators: Vec<Administrator>,
    /// True if people can sign in without a token. Only then, teams can have groups.
    pub with_provider: bool,
    /// Groups of the provider whose members may publish. `None` if everyone may.
    pub publishers: Option<Vec<String>>,
    pub access: Arc<Access>,
    /// ID of the invitation that the form creates.
    pub next: TokenId,
}

#[derive(Debug)]
pub struct Administrator {
    pub login: Login,
    pub name: Option<String>,
}

impl InvitationOptions {
    /// The colleague may want to join one of `teams`. The form of administrators suggests `chosen`.
    pub(super) fn card(
        &self,
        frame: &Frame<'_>,
        teams: &[(&TeamName, &Team)],
        chosen: Option<&TeamName>,
    ) -> Html {
        html! {
            section.card #invite {
                h2 { "Invite a colleague" }
                @if self.with_provider { (self.link(frame, teams)) }
                @if frame.administers() {
                    @if self.with_provider { h3 { "Without a company account" } }
                    (invitation_form(&self.access, chosen, &self.next, &RefusedForm::default()))
                } @else if !self.with_provider {
                    p { "Ask " (self.whom()) " to invite someone." }
                    p.muted { "Say which login and team your colleague needs. The invitation is a link that leads through the setup." }
                }
            }
        }
    }

    fn link(&self, frame: &Frame<'_>, teams: &[(&TeamName, &Team)]) -> Html {
        html! {
            p { "Send this link. The first sign-in with the company account creates the account here." }
            (copyable("Link", &format!("{}/login?next=/setup", frame.public_url)))
            @match self.publishers.as_deref() {
                None => {}
                Some([]) => p { "To publish, your colleague needs a role from " (self.whom()) "." },
                Some(groups) => p { "To publish, your colleague needs the group " (one_of(groups.iter())) "." },
            }
            @for (name, team) in teams.iter().take(NAMED_MAX) {
                p {
                    "To join " strong { (name) } ", "
                    @if team.groups.is_empty() { "your colleague signs in once. Then " (self.whom()) " can add the account." }
                    @else { "your colleague needs the group " (one_of(team.groups.iter())) "." }
                }
            }
        }
    }

    /// Returns `admin or chris (Chris Miller)`.
    fn whom(&self) -> Html {
        let named = self.administrators.iter().map(|it| {
            html! { strong { (it.login) } @if let Some(name) = &it.name { " (" (name) ")" } }
        });
        html! { @if self.administrators.is_empty() { "an administrator" } @else { (alternatives(&named.collect::<Vec<_>>())) } }
    }
}

fn one_of<'a>(groups: impl Iterator<Item = &'a String>) -> Html {
    let named = groups.take(NAMED_MAX).map(|group| html! { code { (group) } });
    alternatives(&named.collect::<Vec<_>>())
}

#[cfg(test)]
impl InvitationOptions {
    pub(super) fn example(with_provider: bool) -> InvitationOptions {
        let administrator = |login, name: Option<&str>| Administrator {
            login: crate::samples::login(login),
            name: name.map(str::to_owned),
        };
        InvitationOptions {
            administrators: vec![
                administrator("admin", None),
                administrator("chris", Some("C <M>")),
            ],
            with_provider,
            publishers: Some(vec!["developers".to_owned()]),
            access: Arc::new(crate::samples::with_team("platform", &[])),
            next: TokenId::from_random([1; 8]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;

    fn card(with_provider: bool, admin: bool) -> String {
        let mut access = samples::with_team("platform", &[]);
        let (name, mut team) = access.teams.pop_first().expect("a team");
        team.groups = ["a", "b", "c", "d"].map(str::to_owned).into();
        let login = &samples::login("alice");
        let frame = Frame::example_for(login, admin);
        InvitationOptions::example(with_provider)
            .card(&frame, &[(&name, &team)], Some(&name))
            .into_string()
    }

    #[test]
    fn everyone_learns_how_a_colleague_gets_an_account() {
        let ask =
            "Ask <strong>admin</strong> or <strong>chris</strong> (C &lt;M&gt;) to invite someone.";
        assert!(card(false, false).contains(ask) && !card(false, false).contains("<form"));
        assert!(card(false, true).contains("<option selected>platform<"));
        let link = card(true, false);
        for part in [
            "https://crates.example.com/login?next=/setup",
            "needs the group <code>developers</code>.",
            "needs the group <code>a</code>, <code>b</code> or <code>c</code>.",
        ] {
            assert!(link.contains(part), "{part}: {link}");
        }
    }
}
