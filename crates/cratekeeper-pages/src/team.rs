//! `/teams/{name}`: the packages, members and groups of a team. Administrators change it here.

mod inviting;
mod list;

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Login, Team, TeamName};
pub use inviting::{Administrator, InvitationOptions};
pub use list::TeamsPage;
pub(crate) use list::team_row;
use maud::{Html, html};

use crate::changes::{ask_first, notice};
use crate::diff::fitting;
use crate::package::onward;
use crate::refused_form::form_name;
use crate::rows::{Row, avatar};
use crate::user::{owned_packages, profile};
use crate::{Frame, Neighbors, PackageList, RefusedForm, TeamStorage};

/// Maximum size of the list of groups.
const GROUP_LIST_BYTES_MAX: usize = 600;
/// A form with more would make the page too large.
const GROUPS_BYTES_MAX: usize = 2_000;

#[derive(Debug)]
pub struct TeamPage<'a> {
    pub name: &'a TeamName,
    pub team: &'a Team,
    /// Members that an administrator has added, as far as they are on this page.
    pub members: &'a [Member],
    pub neighbors: Neighbors,
    /// The member that the visitor has just removed.
    pub removed_member: Option<Login>,
    pub packages: &'a PackageList,
    pub storage: &'a TeamStorage,
    /// `None` for visitors who are signed out.
    pub inviting: Option<&'a InvitationOptions>,
    pub refused: &'a RefusedForm,
}

#[derive(Debug)]
pub struct Member {
    pub login: Login,
    pub name: Option<String>,
}

impl TeamPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let name = self.name;
        let none = html! {
            "The team owns no packages yet. An owner of a package can add " code { "team:" (name) } " under " strong { "Settings" } "."
        };
        let content = html! {
            div.heading {
                (profile(name.as_str(), name.as_str(), &html! { "Team" }))
                @if self.inviting.is_some() { a.button.jump href="#invite" { "Invite a colleague" } }
            }
            @if let Some(quota) = &self.storage.quota { (quota.warning(frame, true)) }
            div.split {
                (owned_packages(self.packages, &format!("team:{name}"), &none, frame.now_ms))
                div.pile {
                    (self.members(frame.administers()))
                    @if frame.visitor.is_some() { (self.vulnerabilities()) }
                    (self.storage.card(frame, name, self.team.quota_bytes, self.refused))
                    @if let Some(inviting) = self.inviting {
                        (inviting.card(frame, &[(name, self.team)], Some(name)))
                        @if frame.administers() { (self.changes(inviting.with_provider)) }
                    }
                }
            }
        };
        frame.document(&format!("Team {name}"), &content)
    }

    fn vulnerabilities(&self) -> Html {
        let address = format!("/vulnerabilities?team={}", self.name);
        html! { section.card { h2 { "Problems" } (onward(&address, "Audit the releases that are in use")) } }
    }

    fn members(&self, administers: bool) -> Html {
        let (count, groups) = (self.team.members.len(), &self.team.groups);
        let tags = groups.iter().map(|group| html! { li { span { (group) } } });
        let (tags, others) = fitting(tags.collect(), GROUP_LIST_BYTES_MAX);
        let rows = html! { @if count > 0 { ul.rows { @for member in self.members { (member.row(administers)) } } } };
        html! {
            section.card {
                h2 { "Members " @if count > 0 { small { (grouped(count)) } } }
                @if count == 0 && groups.is_empty() { p { "The team has no members." } }
                @if let (Some(removed), true) = (&self.removed_member, administers) {
                    (notice(
                        &html! { strong { (removed) " is no longer a member." } },
                        Some(&html! { (form_name("add-member")) button name="login" value=(removed) { "Undo" } }),
                    ))
                }
                (self.refused.reason("remove-member"))
                // Without an address, a form is sent to the address of the page.
                @if administers { form.list method="post" { (form_name("remove-member")) (rows) } } @else { (rows) }
                (self.neighbors.render("First members", "More members"))
                @if !groups.is_empty() {
                    p.muted { "Everyone in these groups of the sign-in provider is a member:" }
                    ul.tags { @for tag in tags { (tag) } }
                    @if others > 0 { p.muted { "And " (others) " more." } }
                }
                @if administers { (self.addition()) }
            }
        }
    }

    fn addition(&self) -> Html {
        html! {
            (self.refused.reason("add-member"))
            form.line method="post" {
                (form_name("add-member"))
                label {
                    "Login of the account"
                    input name="login" value=[self.refused.typed("add-member", "login")] required autocomplete="off"
                        autocapitalize="none" spellcheck="false";
                }
                button { "Add member" }
            }
        }
    }

    fn changes(&self, with_provider: bool) -> Html {
        let groups = Vec::from_iter(self.team.groups.iter().map(String::as_str)).join("\n");
        let removal = html! { form method="post" { (form_name("remove")) button.danger { "Remove " (self.name) } } };
        html! {
            section.card.upkeep {
                h2 { "Change the team" }
                (self.refused.reason("groups"))
                @if groups.len() > GROUPS_BYTES_MAX {
                    p { "The team has too many groups for this page. Change them with " code { "cratekeeper team create" } "." }
                } @else if with_provider || !groups.is_empty() {
                    form.stack method="post" {
                        (form_name("groups"))
                        (groups_field(self.refused.typed("groups", "groups").unwrap_or(&groups)))
                        button { "Save groups" }
                    }
                }
                (self.refused.reason("remove"))
                (ask_first("Remove the team", "", "Its members lose their rights to its packages. The name can never be used again.", &removal))
            }
        }
    }
}

impl Member {
    fn row(&self, is_removable: bool) -> Row {
        let login = &self.login;
        Row {
            picture: avatar(login.as_str()),
            address: format!("/users/{login}"),
            name: html! { (login) },
            text: html! { @if let Some(name) = &self.name { (name) } },
            end: html! { @if is_removable { button.quiet.danger name="login" value=(login) aria-label={ "Remove " (login) } { "Remove" } } },
            ..Row::default()
        }
    }
}

/// The field for the groups whose members belong to a team.
fn groups_field(groups: &str) -> Html {
    html! {
        label {
            "Groups"
            textarea name="groups" rows="3" spellcheck="false" { (groups) }
            small {
                "Groups of the sign-in provider, one in each line. Their members join the team when they sign in the next time."
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;

    fn render(admin: bool) -> String {
        let mut access = samples::with_team("platform", &["bob"]);
        let (name, mut team) = access.teams.pop_first().expect("a team");
        team.groups.insert("rust-dev".to_owned());
        let page = TeamPage {
            name: &name,
            team: &team,
            members: &[Member { login: samples::login("bob"), name: Some("Bob <3".to_owned()) }],
            neighbors: Neighbors::default(),
            removed_member: Some(samples::login("carol")),
            packages: &PackageList::example(Vec::new()),
            storage: &TeamStorage::default(),
            inviting: Some(&InvitationOptions::example(true)),
            refused: &RefusedForm::default(),
        };
        let login = &samples::login("alice");
        page.render(&Frame::example_for(login, admin))
    }

    #[test]
    fn everyone_sees_the_members_and_only_administrators_change_them() {
        for admin in [true, false] {
            let html = render(admin);
            assert!(html.contains(r#"href="/users/bob">bob</a>"#) && html.contains("Bob &lt;3"));
            assert!(html.contains("<span>rust-dev</span>"));
            assert!(html.contains("can add <code>team:platform</code>"));
            assert_eq!(html.contains(r#"name="login" value="bob""#), admin);
            assert_eq!(html.contains(">rust-dev</textarea>"), admin);
            assert_eq!(html.contains("carol is no longer a member."), admin);
            assert_eq!(html.contains(r#"value="remove""#), admin);
            assert_eq!(html.contains("Set quota"), admin);
        }
    }
}
