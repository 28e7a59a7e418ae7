//! Owners and readers of packages: links to their pages, and the card that says whom to ask.

use cratekeeper_domain::{Login, Owner};
use maud::{Html, html};

use crate::addresses::account;
use crate::rows::{Row, avatar};
use crate::words::with_commas;

/// Number of further owners that the closed list names.
const OTHERS_MAX: usize = 95;

/// The owners of a package, as people to ask.
#[derive(Debug, Default)]
pub struct Contacts {
    pub first: Vec<Contact>,
    pub others: Vec<Owner>,
}

#[derive(Debug)]
pub struct Contact {
    pub owner: Owner,
    /// Name of the account.
    pub name: Option<String>,
    /// True if it has published the version that the page shows.
    pub has_published: bool,
    /// The first members of a team.
    pub members: Vec<Login>,
    /// True if the team has more of them.
    pub has_more: bool,
}

impl Contacts {
    pub(crate) fn card(&self) -> Html {
        let owners = self.first.len() + self.others.len();
        html! {
            section.card.contacts {
                h2 { "Ask " small { @if owners == 1 { "the owner" } @else { "the owners" } } }
                @if owners == 0 { p.muted { "No one owns it. Ask an administrator." } }
                @else { ul.rows { @for contact in &self.first { (contact.row()) } } }
                @if !self.others.is_empty() {
                    details { summary { (self.others.len()) " more" } p { (first_owners(&self.others, OTHERS_MAX)) } }
                }
            }
        }
    }
}

impl Contact {
    fn row(&self) -> Row {
        let (kind, name) = match &self.owner {
            Owner::Account(login) => ("users", login.to_string()),
            Owner::Team(team) => ("teams", team.to_string()),
        };
        let members: Vec<&str> = self.members.iter().map(Login::as_str).collect();
        Row {
            picture: avatar(&name),
            address: format!("/{kind}/{name}"),
            name: html! { (self.owner) },
            after: html! { @if let Some(name) = &self.name { span.version { (name) } } },
            text: html! {
                @if self.has_published { "Published this version" }
                (members.join(", "))
                @if self.has_more && !members.is_empty() { " and others" }
            },
            ..Row::default()
        }
    }
}

/// Links to the page of an account or a team.
pub(crate) fn owner(owner: &Owner) -> Html {
    match owner {
        Owner::Account(login) => account(login.as_str()),
        Owner::Team(name) => html! { a href={ "/teams/" (name) } { (owner) } },
    }
}

/// Links to the first owners, and counts the others: `alice, team:platform and 3 more`.
pub(crate) fn first_owners<'a>(
    owners: impl IntoIterator<Item = &'a Owner, IntoIter: ExactSizeIterator>,
    max: usize,
) -> Html {
    let owners = owners.into_iter();
    let others = owners.len().saturating_sub(max);
    html! {
        (with_commas(owners.take(max).map(owner)))
        @if others > 0 { " and " (others) " more" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_owners_are_links_and_the_others_a_number() {
        let owners = ["alice", "team:platform", "bob"].map(|text| Owner::parse(text).expect(text));
        assert_eq!(
            first_owners(&owners, 2).into_string(),
            r#"<a href="/users/alice">alice</a>, <a href="/teams/platform">team:platform</a> and 1 more"#
        );
    }

    #[test]
    fn a_team_names_its_first_members() {
        let team = Contact {
            owner: Owner::parse("team:web").expect("an owner"),
            name: None,
            has_published: false,
            members: ["ivan", "julia"].map(crate::samples::login).into(),
            has_more: true,
        };
        let contacts =
            Contacts { first: vec![team], others: vec![crate::samples::login("bob").into(); 1000] };
        let text = contacts.card().into_string();
        assert!(text.contains(r#"href="/teams/web">team:web</a>"#), "{text}");
        assert!(text.contains("<p>ivan, julia and others</p>"), "{text}");
        assert!(text.contains("<summary>1000 more</summary>") && text.len() < 5000);
    }
}
