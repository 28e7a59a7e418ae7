//! Owners and readers of packages, as links to their pages.

use cratekeeper_domain::Owner;
use maud::{Markup, html};

use crate::addresses::account;

/// Number of owners that are visible before the visitor opens the list.
const OWNERS_FIRST: usize = 10;

/// Links to the page of an account or a team.
pub(crate) fn owner(owner: &Owner) -> Markup {
    match owner {
        Owner::Account(login) => account(login.as_str()),
        Owner::Team(name) => html! { a href={ "/teams/" (name) } { (owner) } },
    }
}

/// Links to the first owners, and counts the others: `alice, team:platform and 3 more`.
pub(crate) fn first_owners<'a>(
    owners: impl IntoIterator<Item = &'a Owner, IntoIter: ExactSizeIterator>,
    max: usize,
) -> Markup {
    let owners = owners.into_iter();
    let others = owners.len().saturating_sub(max);
    html! {
        @for (place, one) in owners.take(max).enumerate() {
            @if place > 0 { ", " }
            (owner(one))
        }
        @if others > 0 { " and " (others) " more" }
    }
}

/// Links to all owners. The list is closed after the first ones.
pub(crate) fn owner_list(owners: &[Owner]) -> Markup {
    let (first, others) = owners.split_at(owners.len().min(OWNERS_FIRST));
    let list = |owners: &[Owner]| html! { ul.tags { @for one in owners { li { (owner(one)) } } } };
    html! {
        (list(first))
        @if !others.is_empty() { details { summary { (others.len()) " more" } (list(others)) } }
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
}
