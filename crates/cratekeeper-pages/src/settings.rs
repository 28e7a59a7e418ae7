//! The owners, pipelines and readers of a package, for owners and administrators.

mod job;
mod pipelines;
mod readers;

use cratekeeper_domain::{Format, Owner, ReadingLimit, TrustedJobs};
use maud::{Html, html};

use crate::badge::badge_to_copy;
use crate::changes::notice;
use crate::package::PackageTab;
use crate::refused_form::form_name;
use crate::rows::{Row, avatar};
use crate::words::sentence;
use crate::{CiKind, Frame, Neighbors, PackageHead, RefusedForm};

#[derive(Debug)]
pub struct SettingsPage<'a> {
    pub head: PackageHead,
    pub owners: Vec<OwnerRow>,
    /// The owner that the visitor has just removed.
    pub removed_owner: Option<Owner>,
    /// Name of another form that has just changed something.
    pub done: &'a str,
    /// Number of owners on all pages.
    pub owners_total: usize,
    pub neighbors: Neighbors,
    /// Trusted pipelines that act as an owner of the package and may change it.
    pub pipelines: &'a [&'a TrustedJobs],
    pub ci_systems: &'a [CiSystem<'a>],
    pub only_jobs_publish: bool,
    /// The limits that must all admit a reader of the package.
    pub limits: Vec<&'a ReadingLimit>,
    /// Why the visitor may not change settings, if so.
    pub refusal: Option<String>,
    pub refused: &'a RefusedForm,
}

#[derive(Debug)]
pub struct OwnerRow {
    pub owner: Owner,
    /// Name of the account.
    pub name: Option<String>,
    /// True for a disabled account and a removed team.
    pub disabled: bool,
}

/// An issuer whose pipelines owners can add without an administrator.
#[derive(Debug, Clone, Copy)]
pub struct CiSystem<'a> {
    /// URL of the issuer.
    pub issuer: &'a str,
    pub kind: CiKind,
}

impl SettingsPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            @if let Some(refusal) = &self.refusal { p.notice { (sentence(refusal)) } }
            div.split {
                (self.pipelines(frame))
                div.pile {
                    section.card { h2 { "Owners" } (self.owners()) }
                    section.card { h2 { "Readers" } (self.readers(frame)) }
                    section.card { h2 { "Badge" } (self.badge(frame)) }
                }
            }
        };
        self.head.document(frame, PackageTab::Settings, &content)
    }

    fn badge(&self, frame: &Frame<'_>) -> Html {
        let is_public = !frame.members_only && self.limits.is_empty();
        badge_to_copy(frame, &self.head.id, is_public)
    }

    fn may_change(&self) -> bool {
        self.refusal.is_none()
    }

    /// Returns `crate` or `image`.
    fn noun(&self) -> &'static str {
        self.head.id.format().noun()
    }

    fn owners(&self) -> Html {
        let list = html! {
            ul.rows { @for owner in &self.owners { (self.row(owner)) } }
        };
        let rights = match self.head.id.format() {
            Format::Image => "push and remove tags",
            _ => "publish and yank versions",
        };
        html! {
            p.muted { "Owners " (rights) ", and choose the other owners. So can all members of a team that is an owner." }
            @if let (Some(removed), true) = (&self.removed_owner, self.may_change()) {
                (notice(
                    &html! { strong { (removed) " is no longer an owner." } },
                    Some(&html! { (form_name("add-owner")) button name="owner" value=(removed) { "Undo" } }),
                ))
            }
            (self.refused.reason("remove-owner"))
            @if self.may_change() { form.list method="post" { (form_name("remove-owner")) (list) } }
            @else { (list) }
            (self.neighbors.render("First owners", "More owners"))
            @if self.may_change() { (self.addition()) }
        }
    }

    fn row(&self, row: &OwnerRow) -> Row {
        let (place, name) = match &row.owner {
            Owner::Account(login) => ("users", login.as_str()),
            Owner::Team(team) => ("teams", team.as_str()),
        };
        Row {
            picture: avatar(name),
            address: format!("/{place}/{name}"),
            name: html! { (row.owner) },
            after: html! { @if row.disabled { span.badge.bad { "disabled" } } },
            text: html! { @if let Some(name) = &row.name { (name) } },
            end: html! {
                @if self.may_change() {
                    @if self.owners_total == 1 { span.end { "the last owner" } }
                    @else { button.quiet.danger name="owner" value=(row.owner) aria-label={ "Remove " (row.owner) } { "Remove" } }
                }
            },
        }
    }

    fn addition(&self) -> Html {
        html! {
            (self.refused.reason("add-owner"))
            form.line method="post" {
                (form_name("add-owner"))
                label {
                    "Login of the account, or team:NAME"
                    input name="owner" value=[self.refused.typed("add-owner", "owner")] required autocomplete="off" autocapitalize="none"
                        spellcheck="false";
                }
                button { "Add owner" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::krate::samples::{head, login};
    use crate::samples;

    /// The settings of a crate with these owners.
    fn page<'a>(owners: &[&str], refused: &'a RefusedForm) -> SettingsPage<'a> {
        let rows = owners.iter().map(|owner| OwnerRow {
            owner: Owner::parse(owner).expect("an owner"),
            name: Some("A & B".to_owned()),
            disabled: false,
        });
        SettingsPage {
            head: head(),
            owners: rows.collect(),
            removed_owner: Owner::parse("carol").ok(),
            done: "distrust",
            owners_total: owners.len(),
            neighbors: Neighbors::default(),
            pipelines: &[],
            ci_systems: &[CiSystem { issuer: "https://gitlab.example.com", kind: CiKind::GitLab }],
            only_jobs_publish: false,
            limits: Vec::new(),
            refusal: None,
            refused,
        }
    }

    fn render(page: &SettingsPage<'_>, admin: bool) -> String {
        let login = login("alice");
        page.render(&Frame { members_only: true, ..Frame::example_for(&login, admin) })
    }

    #[test]
    fn the_last_owner_cannot_be_removed() {
        let none = RefusedForm::default();
        let remove = |owner: &str| format!(r#"name="owner" value="{owner}" aria-label="Remove"#);
        let one = render(&page(&["alice"], &none), false);
        assert!(one.contains("the last owner") && !one.contains(&remove("alice")));
        let two = render(&page(&["alice", "team:platform"], &none), false);
        assert!(two.contains(&remove("team:platform")) && two.contains("A &amp; B"));
        assert!(two.contains(r#"href="/teams/platform">team:platform</a>"#));
        assert!(two.contains("carol is no longer an owner."));
        assert!(two.contains("The pipeline is removed."));
        assert!(
            two.contains("/crates/anvils/badge.svg)](") && two.contains("cannot show the badge")
        );
    }

    #[test]
    fn a_refused_form_keeps_its_text_and_says_why() {
        let fields = [("change", "add-owner"), ("owner", "bbo")];
        let refused = RefusedForm::example("there is no account `bbo`", &fields);
        let text = render(&page(&["alice"], &refused), false);
        assert!(text.contains("There is no account <code>bbo</code>."));
        assert!(text.contains(r#"name="owner" value="bbo""#));
    }

    #[test]
    fn a_token_without_the_scope_sees_no_forms() {
        let none = RefusedForm::default();
        let reader = SettingsPage {
            refusal: Some("the token does not have the scope".to_owned()),
            ..page(&["alice", "bob"], &none)
        };
        let text = render(&reader, false);
        assert!(text.contains("The token does not have the scope."));
        assert!(!text.contains(r#"method="post""#));
    }

    #[test]
    fn administrators_choose_readers_and_lift_the_requirement() {
        let mut access = samples::with_team("crypto", &[]);
        samples::limit(&mut access, "anvils", &["team:crypto", "bob"]);
        let none = RefusedForm::default();
        let page = SettingsPage {
            limits: access.limits.values().collect(),
            only_jobs_publish: true,
            ..page(&["alice"], &none)
        };
        let own = render(&page, false);
        for form in ["GitLab (https://gitlab.example.com)</option>", r#"name="on" value="false""#] {
            assert!(!own.contains(form) && render(&page, true).contains(form), "{form}");
        }
        assert!(own.contains("Administrators can change this."));
        let readers = r#"name="readers" value="bob team:crypto""#;
        assert!(!own.contains(readers) && render(&page, true).contains(readers));
    }

    #[test]
    fn images_have_the_same_settings() {
        let none = RefusedForm::default();
        let image = SettingsPage {
            head: PackageHead::example("image:platform/api"),
            ..page(&["alice", "bob"], &none)
        };
        let text = render(&image, true);
        for part in [
            "Owners push and remove tags",
            r#"name="owner" value="bob" aria-label="Remove bob""#,
            "CI can publish this image without a stored token",
            "Everyone who can read this registry can read this image.",
            r#"name="readers""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("this crate"));
    }
}
