//! `/users/{login}`: an account, its packages and its teams.

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{Account, Login, Team, TeamName};
use maud::{Html, html};

use crate::account::role_in_words;
use crate::rows::avatar;
use crate::team::team_row;
use crate::{Frame, PackageList};

/// Number of teams that the page lists.
const TEAMS_SHOWN_MAX: usize = 12;

#[derive(Debug)]
pub struct UserPage<'a> {
    pub login: &'a Login,
    pub name: Option<&'a str>,
    pub teams: &'a [(&'a TeamName, &'a Team)],
    /// Only for administrators.
    pub account: Option<&'a Account>,
    /// Packages that the account itself owns.
    pub packages: &'a PackageList,
}

impl UserPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let login = self.login.as_str();
        let is_own = frame.visitor.is_some_and(|it| it.login == self.login);
        // Only administrators learn whether there is an account without packages and teams.
        if !is_own && self.account.is_none() && self.teams.is_empty() && self.packages.total == 0 {
            let content = html! { h1 { (login) } p { "There is no account " (login) " that owns packages." } };
            return frame.document(login, &content);
        }
        let name = self.name.filter(|name| !name.is_empty());
        let about = html! {
            @if name.is_some() { (login) } @else { "Account" }
            @if let Some(account) = self.account {
                " · Role: " (role_in_words(account))
                @if account.disabled { " " span.badge.bad { "disabled" } }
            }
        };
        let none = html! { (login) " owns no packages" @if !self.teams.is_empty() { ", apart from those of the teams" } "." };
        let content = html! {
            div.heading {
                (profile(login, name.unwrap_or(login), &about))
                @if self.account.is_some() { a.button href={ "/admin/accounts/" (login) } { "Rights and settings" } }
                @else if is_own { a.button href="/teams#invite" { "Invite a colleague" } }
            }
            div.split {
                (owned_packages(self.packages, login, &none, frame.now_ms))
                (self.teams())
            }
        };
        frame.document(login, &content)
    }

    fn teams(&self) -> Html {
        let hidden = self.teams.len().saturating_sub(TEAMS_SHOWN_MAX);
        html! {
            section.card {
                h2 { "Teams" }
                @if self.teams.is_empty() { p.muted { (self.login) " is in no team." } }
                @else { ul.rows { @for (name, team) in self.teams.iter().take(TEAMS_SHOWN_MAX) { (team_row(name, team)) } } }
                @if hidden > 0 { p.muted { "And " (hidden) " more." } }
            }
        }
    }
}

/// The title of the page about an account or a team, whose login or name is `id`.
pub(crate) fn profile(id: &str, title: &str, about: &Html) -> Html {
    html! { div.profile { (avatar(id)) div { h1 { (title) } p { (about) } } } }
}

/// The card with the packages of an account or a team, in all formats. It shows `none` if there are none.
pub(crate) fn owned_packages(
    packages: &PackageList,
    owner: &str,
    none: &Html,
    now_ms: u64,
) -> Html {
    html! {
        section.card.owned {
            h2 { "Packages " @if packages.total > 0 { small { (grouped(packages.total)) } } }
            @if packages.total == 0 { p.muted { (none) } }
            @else { (packages.matches.links(&format!("owner:{owner}"))) (packages.render(now_ms)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Role;

    use super::*;
    use crate::{ListedPackage, samples};

    fn render(for_admin: bool, packages: Vec<ListedPackage>) -> String {
        let account = Account { disabled: true, ..samples::account("alice", Role::Publisher, &[]) };
        let access = samples::with_team("platform", &["alice"]);
        let page = UserPage {
            login: &account.login,
            name: Some("Alice <3"),
            teams: &Vec::from_iter(&access.teams),
            account: for_admin.then_some(&account),
            packages: &PackageList::example(packages),
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn only_administrators_see_the_role() {
        for admin in [true, false] {
            let html = render(admin, Vec::new());
            assert!(html.contains("Alice &lt;3") && html.contains("alice owns no packages"));
            assert_eq!(html.contains("publisher"), admin);
            assert_eq!(html.contains("disabled"), admin);
            assert!(html.contains(r#"href="/teams/platform">platform</a>"#));
        }
    }

    #[test]
    fn an_unknown_account_gets_a_plain_sentence() {
        let page = UserPage {
            login: &samples::login("eve"),
            name: None,
            teams: &[],
            account: None,
            packages: &PackageList::example(Vec::new()),
        };
        let html = page.render(&Frame::EXAMPLE);
        assert!(html.contains("There is no account eve that owns packages."));
    }

    #[test]
    fn packages_of_all_formats_are_in_one_list() {
        let packages = ["anvils", "npm:@acme/ui"].map(|id| ListedPackage::example(id, &["alice"]));
        let html = render(false, packages.into());
        assert!(html.contains("Packages <small>2</small>"));
        assert!(html.contains("/crates/anvils") && html.contains("/packages/npm:@acme/ui"));
    }
}
