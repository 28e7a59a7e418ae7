//! The account and the team whose name was searched.

use cratekeeper_domain::Owner;
use cratekeeper_domain::words::counted;
use maud::{Html, html};

use crate::ListedPackage;
use crate::package_list::{cut, owner_in_words, package_rows};
use crate::rows::{Row, avatar};

const NAME_BYTES_MAX: usize = 80;

#[derive(Debug)]
pub struct FoundOwner {
    pub owner: Owner,
    /// The full name of a person.
    pub name: Option<String>,
    /// Number of packages that it owns, and that the visitor can see.
    pub packages: usize,
    /// The most used of them, if the page has no other results.
    pub most_used: Vec<ListedPackage>,
}

pub(super) fn card(found: &[FoundOwner], now_ms: u64) -> Html {
    html! {
        @if !found.is_empty() {
            div.card.found {
                h2.hidden { "People and teams" }
                ul.rows { @for one in found { (one.row()) } }
            }
        }
        @for one in found.iter().filter(|one| !one.most_used.is_empty()) {
            div.card.found {
                h2 {
                    @if one.most_used.len() < one.packages { "Most used packages of " } @else { "Packages of " }
                    (owner_in_words(&one.owner))
                }
                (package_rows(&one.most_used, now_ms))
            }
        }
    }
}

impl FoundOwner {
    fn row(&self) -> Row {
        let (picture, address) = match &self.owner {
            Owner::Account(login) => (avatar(login.as_str()), format!("/users/{login}")),
            Owner::Team(name) => (avatar(name.as_str()), format!("/teams/{name}")),
        };
        Row {
            picture,
            address,
            name: html! { (owner_in_words(&self.owner)) },
            after: html! { @if let Some(name) = &self.name { span.muted { (cut(name, NAME_BYTES_MAX)) } } },
            text: html! {
                @if self.packages == 0 { "Owns no packages" } @else { "Owns " (counted(self.packages, "package")) }
            },
            end: Html::default(),
        }
    }
}
