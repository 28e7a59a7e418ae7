//! `/teams`: all teams, those of the visitor first. Administrators create teams here.

use cratekeeper_domain::limits::LOGIN_CHARS_MAX;
use cratekeeper_domain::words::{and_more, counted};
use cratekeeper_domain::{Team, TeamName};
use maud::{Html, html};

use super::{InvitationOptions, groups_field};
use crate::refused_form::form_name;
use crate::rows::{Row, avatar};
use crate::{Frame, Neighbors, RefusedForm};

/// Number of members that a row names.
const MEMBERS_NAMED_MAX: usize = 4;
/// More letters do not fit into a row.
const MEMBERS_CHARS_MAX: usize = 80;

#[derive(Debug)]
pub struct TeamsPage<'a> {
    /// Teams of the visitor, as far as they are on this page.
    pub own: &'a [(&'a TeamName, &'a Team)],
    pub others: &'a [(&'a TeamName, &'a Team)],
    pub neighbors: Neighbors,
    pub inviting: &'a InvitationOptions,
    pub refused: &'a RefusedForm,
}

impl TeamsPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let others = if self.own.is_empty() { "All teams" } else { "Other teams" };
        let content = html! {
            div.heading { h1 { "Teams" } a.button.jump href="#invite" { "Invite a colleague" } }
            p.lead { "A team owns packages together. All its members can publish them." }
            div.split {
                div.pile {
                    @if self.own.is_empty() && self.others.is_empty() {
                        p.card { "There are no teams yet." @if !frame.administers() { " An administrator can create one." } }
                    }
                    (card("Your teams", self.own))
                    (card(others, self.others))
                    (self.neighbors.render("Previous", "Next"))
                }
                div.pile {
                    (self.inviting.card(frame, self.own, None))
                    @if frame.administers() { (self.addition()) }
                }
            }
        };
        frame.document("Teams", &content)
    }

    fn addition(&self) -> Html {
        let typed = |field| self.refused.typed("create", field);
        html! {
            section.card {
                h2 { "Create a team" }
                (self.refused.reason("create"))
                form.stack method="post" {
                    (form_name("create"))
                    label {
                        "Name"
                        input name="name" value=[typed("name")] required maxlength=(LOGIN_CHARS_MAX)
                            autocomplete="off" autocapitalize="none" spellcheck="false";
                        small { "Such as platform. The name can never be used again, even if the team is removed." }
                    }
                    @if self.inviting.with_provider { (groups_field(typed("groups").unwrap_or_default())) }
                    button { "Create team" }
                }
            }
        }
    }
}

fn card(title: &str, teams: &[(&TeamName, &Team)]) -> Html {
    html! {
        @if !teams.is_empty() {
            section.card { h2 { (title) } ul.rows { @for (name, team) in teams { (team_row(name, team)) } } }
        }
    }
}

/// Returns a team with its first members.
pub(crate) fn team_row(name: &TeamName, team: &Team) -> Row {
    let mut named: Vec<&str> =
        team.members.keys().take(MEMBERS_NAMED_MAX).map(|it| it.as_str()).collect();
    while named.join(", ").len() > MEMBERS_CHARS_MAX {
        named.pop();
    }
    let others = team.members.len() - named.len();
    let sizes = [(team.members.len(), "member"), (team.groups.len(), "group")];
    let known = sizes.into_iter().filter(|(count, _)| *count > 0);
    let size: Vec<String> = known.map(|(count, unit)| counted(count, unit)).collect();
    Row {
        picture: avatar(name.as_str()),
        address: format!("/teams/{name}"),
        name: html! { (name) },
        text: html! { (and_more(named.join(", "), others)) },
        end: html! { span.end { @if size.is_empty() { "no members" } @else { (size.join(", ")) } } },
        ..Row::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;

    #[test]
    fn teams_are_listed_and_a_refused_one_keeps_its_text() {
        let access = samples::with_team("platform", &["a", "b", "c", "d", "e"]);
        let teams: Vec<_> = access.teams.iter().collect();
        let fields = [("change", "create"), ("name", "A"), ("groups", "<x>\ny")];
        let refused = RefusedForm::example("invalid team `A`", &fields);
        let render = |with_provider, admin| {
            let page = TeamsPage {
                own: &teams,
                others: &[],
                neighbors: Neighbors::default(),
                inviting: &InvitationOptions::example(with_provider),
                refused: &refused,
            };
            let login = &samples::login("a");
            page.render(&Frame::example_for(login, admin))
        };
        assert!(!render(false, true).contains("textarea"));
        assert!(!render(true, false).contains(r#"method="post""#));
        let html = render(true, true);
        for part in [
            "<h2>Your teams</h2>",
            r#"href="/teams/platform">platform</a>"#,
            "a, b, c, d and 1 more",
            "5 members",
            "Invalid team <code>A</code>.",
            r#"name="name" value="A""#,
            "&lt;x&gt;\ny</textarea>",
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
    }
}
