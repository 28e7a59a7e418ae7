//! `/admin/accounts/{login}`: explains what an account may do, and changes it.

use cratekeeper_domain::{Access, Account, Owner, PackageId, TokenId, TokenUses};
use maud::{Html, html};

use super::AccessTab;
use super::invitation::{NewInvitation, invitation_of, role_field};
use super::rights::{PackageOwnership, Rights};
use crate::account::{SeenBy, role_in_words, token_list};
use crate::addresses::{package_page, package_settings, team};
use crate::changes::notice;
use crate::diff::fitting;
use crate::moment::{ago, until};
use crate::refused_form::form_name;
use crate::user::profile;
use crate::words::{with_code, with_commas};
use crate::{Frame, Neighbors, RefusedForm};

/// Maximum size of each list of links to teams or packages.
const LINKS_BYTES_MAX: usize = 1_500;

#[derive(Debug)]
pub struct AccountRightsPage<'a> {
    pub account: &'a Account,
    pub access: &'a Access,
    /// Time from which on the tokens do not work without another sign-in.
    pub tokens_sleep_at_ms: Option<u64>,
    pub token_uses: &'a TokenUses,
    /// True if people can sign in without a token.
    pub with_provider: bool,
    /// The packages listed below belong to this account or team. `None` if the visitor has asked for a single one.
    pub owner: Option<&'a Owner>,
    pub packages: &'a [PackageOwnership],
    /// IDs of packages that no one else can manage, if the account is disabled.
    pub without_owner: &'a [String],
    pub neighbors: Neighbors,
    /// The invitation that the visitor has just created.
    pub invitation: Option<&'a NewInvitation>,
    /// ID of the invitation that the form on this page creates. Sending the form again does not replace it.
    pub next: &'a TokenId,
    pub refused: &'a RefusedForm,
    /// Name of the form that has just changed the account.
    pub done: &'a str,
}

impl AccountRightsPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let login = &self.account.login;
        let content = html! {
            div.heading {
                (profile(login.as_str(), login.as_str(), &html! {
                    (self.account.name.as_deref().unwrap_or("Account"))
                    @if self.account.disabled { " " span.badge.bad { "disabled" } }
                }))
                a.button href={ "/users/" (login) } { "Packages and teams" }
            }
            (AccessTab::Accounts.render())
            @if let Some(invitation) = self.invitation { (invitation.render(frame)) }
            (self.change_notice())
            div.split {
                div.pile {
                    section.card.standing { h2 { "Account" } (self.facts(frame.now_ms)) }
                    section.card {
                        h2 { "Tokens" }
                        (self.refused.reason("revoke"))
                        @if self.account.tokens.values().all(|token| token.revoked) { p { "This account has no tokens." } }
                        @else { (token_list(self.account, self.token_uses, SeenBy::Administrator, None, frame.now_ms)) }
                    }
                }
                section.card { h2 { "Change" } (self.changes(frame.now_ms)) }
            }
            (self.rights())
        };
        frame.document(&format!("Account {login}"), &content)
    }

    /// Says what has changed, as far as that is still so.
    fn change_notice(&self) -> Html {
        let account = self.account;
        let login = &account.login;
        match self.done {
            _ if !self.refused.fields.is_empty() || self.invitation.is_some() => Html::default(),
            "disable" if account.disabled => notice(
                &html! { strong { (login) " is disabled." } " No one can sign in to the account or use its tokens." },
                Some(&html! { (form_name("enable")) button { "Undo" } }),
            ),
            "enable" if !account.disabled => notice(
                &html! { strong { (login) " is enabled." } " Its tokens work again." },
                Some(&html! { (form_name("disable")) button { "Undo" } }),
            ),
            "role" => notice(
                &html! { "The role of " (login) " is now " strong { (role_in_words(account)) } "." },
                None,
            ),
            "sign-out" => notice(
                &html! { (login) " is signed out everywhere. Tokens continue to work." },
                None,
            ),
            "link" => {
                notice(&html! { "The person with this ID can now sign in as " (login) "." }, None)
            }
            "revoke" => notice(&html! { "The token is revoked." }, None),
            "withdraw" => notice(&html! { "The invitation link does not work any more." }, None),
            _ => Html::default(),
        }
    }

    fn facts(&self, now_ms: u64) -> Html {
        let account = self.account;
        let teams: Vec<Html> = self.access.teams_of(account).map(team).collect();
        let ids = self.without_owner.iter().filter_map(|id| PackageId::parse(id).ok());
        let without_owner = ids.map(|id| html! { a href=(package_settings(&id)) { (id) } });
        let trusts = self.access.trusts.values();
        let trusted =
            trusts.filter(|it| it.by.as_ref() == Some(&account.login)).map(|it| &it.trust);
        let pipelines: Vec<Html> = trusted
            .map(|it| html! { a href={ "/admin/trusts?filter=" (it.login) } { (it.login) } })
            .collect();
        html! {
            dl.facts {
                div { dt { "Role" } dd { (role_in_words(account)) } }
                div { dt { "Teams" } dd { @if teams.is_empty() { "none" } @else { (first_links(teams)) } } }
                div {
                    dt { "Last sign-in" }
                    dd {
                        @match account.signed_in_at_ms {
                            Some(time_ms) => (ago(now_ms, time_ms)),
                            None => "Never. Uses tokens only",
                        }
                    }
                }
                @if !self.without_owner.is_empty() {
                    div {
                        dt { "Without another owner" }
                        dd { (first_links(without_owner.collect())) }
                    }
                }
                @if !pipelines.is_empty() {
                    div { dt { "Has trusted pipelines" } dd { (first_links(pipelines)) } }
                }
                @if let Some(end) = self.tokens_sleep_at_ms {
                    div {
                        dt { "Tokens" }
                        dd {
                            @if end <= now_ms { "suspended until the next sign-in" }
                            @else { "will be suspended " (until(now_ms, end)) ", unless there is another sign-in" }
                        }
                    }
                }
            }
        }
    }

    fn changes(&self, now_ms: u64) -> Html {
        let account = self.account;
        let (status, change_status) = if account.disabled {
            ("enable", "Enable the account")
        } else {
            ("disable", "Disable the account")
        };
        html! {
            (self.refused.reason("role"))
            form.line method="post" {
                (form_name("role"))
                label { "Role" (role_field(account.own_role)) }
                button { "Change role" }
            }
            @if self.with_provider { p.muted { "Groups of the sign-in provider can give a higher role than this." } }
            (invitation_of(account, self.next, self.refused, now_ms))
            (self.refused.reason(status))
            form method="post" { (form_name(status)) button.danger[!account.disabled] { (change_status) } }
            (self.refused.reason("sign-out"))
            form method="post" { (form_name("sign-out")) button { "Sign out everywhere" } }
            @if self.with_provider { (self.identity()) }
        }
    }

    /// The form that chooses who signs in to the account.
    fn identity(&self) -> Html {
        html! {
            (self.refused.reason("link"))
            form.stack method="post" {
                (form_name("link"))
                label {
                    "Sign-in ID"
                    input name="identity" value=[self.refused.typed("link", "identity")] required autocomplete="off" spellcheck="false";
                    small { "The person finds it on the page “Choose a login”. No one else can then sign in to the account." }
                }
                button { "Link identity" }
            }
        }
    }

    fn rights(&self) -> Html {
        let rights = Rights::of(self.account, self.access);
        html! {
            section.card #rights {
                h2 { "Rights" }
                ul { @for right in rights.general() { li { (with_code(&right)) } } }
                @if rights.is_shortened() {
                    p.muted {
                        "Only the pipelines with the most rights are named. See "
                        a href={ "/admin/trusts?filter=" (self.account.login) } { "all pipelines of this account" } "."
                    }
                }
                form.line {
                    label {
                        "Rights to a package"
                        input name="crate" required autocomplete="off" autocapitalize="none" spellcheck="false";
                    }
                    button { "Explain" }
                }
                (self.owners())
                @if self.packages.is_empty() { p { "There are no packages with a usable version here." } }
                @else if self.owner.is_some() { (rights.table(self.packages)) }
                @else {
                    @for package in self.packages {
                        h3 { a href=(package_page(&package.id)) { (package.id) } }
                        ul { @for right in rights.to(package) { li { (with_code(&right)) } } }
                    }
                }
                (self.neighbors.render("First packages", "More packages"))
            }
        }
    }

    /// Links to the packages of the account, and to those of each team.
    fn owners(&self) -> Html {
        let own = Owner::Account(self.account.login.clone());
        let teams = self.access.teams_of(self.account);
        let teams = teams.map(|team| Owner::Team(team.clone()));
        let links = [own].into_iter().chain(teams).map(|owner| {
            let current = (self.owner == Some(&owner)).then_some("page");
            html! { a href={ "?owner=" (owner) "#rights" } aria-current=[current] { "Owned by " (owner) } }
        });
        let (links, _) = fitting(links.collect(), LINKS_BYTES_MAX);
        html! { nav.tabs aria-label="Owner" { @for link in links { (link) } } }
    }
}

fn first_links(links: Vec<Html>) -> Html {
    let (first, others) = fitting(links, LINKS_BYTES_MAX);
    html! {
        (with_commas(first))
        @if others > 0 { " and " (others) " more" }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Role;

    use super::*;
    use crate::samples;

    #[test]
    fn an_account_is_explained_and_can_be_changed() {
        let access = samples::with_team("platform", &["bob"]);
        let account = Account { disabled: true, ..samples::account("bob", Role::Publisher, &[]) };
        let owner = Owner::parse("team:platform").expect("a team");
        let refused = RefusedForm::example("you cannot do this", &[("change", "enable")]);
        let page = AccountRightsPage {
            account: &account,
            access: &access,
            tokens_sleep_at_ms: Some(0),
            token_uses: &TokenUses::default(),
            with_provider: true,
            owner: Some(&owner),
            packages: &[],
            without_owner: &["anvils".to_owned(), "npm:@acme/ui".to_owned()],
            neighbors: Neighbors::default(),
            invitation: None,
            next: &TokenId::from_random([1; 8]),
            refused: &refused,
            done: "",
        };
        let html = page.render(&Frame::EXAMPLE);
        for part in [
            r#"<a href="/teams/platform">platform</a>"#,
            "suspended until the next sign-in",
            r##"href="?owner=team:platform#rights" aria-current="page""##,
            r#"<option value="publisher" selected>"#,
            r#"<a href="/crates/anvils/settings">anvils</a>"#,
            r#"<a href="/packages/npm:@acme/ui?tab=settings">npm:@acme/ui</a>"#,
            r#"name="change" value="enable""#,
            "This account has no tokens.",
            "cannot publish new packages: the account <code>bob</code> is disabled",
            "You cannot do this.",
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
        let changed = |done| {
            let page = AccountRightsPage {
                account: &account,
                access: &access,
                tokens_sleep_at_ms: None,
                token_uses: &TokenUses::default(),
                with_provider: false,
                owner: None,
                packages: &[],
                without_owner: &[],
                neighbors: Neighbors::default(),
                invitation: None,
                next: &TokenId::from_random([1; 8]),
                refused: &RefusedForm::default(),
                done,
            };
            page.change_notice().into_string()
        };
        assert!(changed("disable").contains("<strong>bob is disabled.</strong>"));
        assert_eq!(changed("enable"), "", "that is not so");
    }
}
