//! `/me` for a visitor who has signed in: the way to the set-up, and the tokens and sessions of the account.

mod role;
mod session_list;
mod token_form;
mod token_list;

use std::sync::Arc;

use cratekeeper_domain::{
    Account, Format, Grant, GrantSource, Pattern, Scope, Session, SessionId, TeamName, Token,
    TokenId, TokenText, TokenUses,
};
use maud::{Html, html};
pub(crate) use role::role_in_words;
use session_list::{may_have_sessions, session_list};
pub use token_form::EXPIRY_DAYS;
use token_form::token_form;
pub(crate) use token_list::{SeenBy, token_list};

use crate::addresses::teams;
use crate::changes::notice;
use crate::rows::avatar;
use crate::setup::{Setup, copyable, setup_address};
use crate::{Frame, RefusedForm};

#[derive(Debug)]
pub struct AccountPage<'a> {
    pub account: &'a Account,
    pub teams: &'a [&'a TeamName],
    /// What the visitor's token or session allows. It limits what new tokens may do.
    pub held: Grant<'a>,
    /// The visitor's session. `None` if they signed in with a token.
    pub session: Option<&'a SessionId>,
    /// Sessions of the last day, in order. `None` if this node cannot read them.
    pub sessions: Option<&'a [Arc<Session>]>,
    /// True if people can sign in without a token. Otherwise, only jobs of pipelines begin sessions.
    pub with_provider: bool,
    /// Formats of this registry, except crates.
    pub formats: &'a [Format],
    /// The format for which the visitor wants a token.
    pub wanted: Option<Format>,
    /// The provider did not send all groups of the visitor at the last sign-in.
    pub lacks_groups: bool,
    /// Time from which on the tokens do not work without another sign-in.
    pub tokens_sleep_at_ms: Option<u64>,
    pub token_uses: &'a TokenUses,
    /// Time at which a new token must expire, if the registry limits their lifetime.
    pub latest_expiry_ms: Option<u64>,
    /// ID of the token that a form on this page creates. Sending the form again cannot create another one.
    pub next: &'a TokenId,
    pub outcome: TokenOutcome<'a>,
    /// What the visitor has just ended: the ID of a token, `session` or `sessions`.
    pub ended: &'a str,
    pub setup: &'a Setup,
}

/// What happened to the form for a new token.
#[derive(Debug, Clone, Copy)]
pub enum TokenOutcome<'a> {
    /// The visitor only opened the page.
    None,
    /// The token was created. Only this page shows its text.
    Created {
        name: &'a str,
        text: &'a TokenText,
        /// Patterns of the packages that it may change, as the visitor typed them.
        crates: &'a str,
    },
    Refused(&'a RefusedForm),
}

impl AccountPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            (self.head())
            @if self.lacks_groups && self.session.is_some() {
                p.notice {
                    "The sign-in provider has not sent all of your groups, because you have too many. The missing ones give you no role and no team. Ask an administrator to use app roles, or to filter the groups that the provider sends."
                }
            }
            @if let TokenOutcome::Created { name, text, crates } = self.outcome {
                (new_token_notice(name, text, other_format(crates), frame))
            }
            section.card {
                h2 { "Set up a computer" }
                (self.setup.links())
                (self.token_for_computer())
            }
            div.split {
                div.pile {
                    section.card #tokens {
                        h2 { "Tokens" }
                        @if let Some(token) = self.revoked() { (notice(&html! { "The token “" (token.name) "” is revoked." }, None)) }
                        (token_list(self.account, self.token_uses, SeenBy::Owner(self.held_token()), self.tokens_sleep_at_ms, frame.now_ms))
                    }
                    @if may_have_sessions(self, frame.now_ms) {
                        section.card #sessions {
                            h2 { "Sessions" }
                            @match self.ended {
                                "session" => (notice(&html! { "The session has ended." }, None)),
                                "sessions" => (notice(&html! { "All sessions have ended." }, None)),
                                _ => {}
                            }
                            (session_list(self, frame.now_ms))
                        }
                    }
                }
                section.card #create {
                    h2 { "Create another token " small { "for example for CI" } }
                    (token_form(self, frame))
                }
            }
        };
        frame.document("Your account", &content)
    }

    fn head(&self) -> Html {
        let Account { login, name, .. } = self.account;
        html! {
            div.me {
                (avatar(login.as_str()))
                div {
                    h1 { (login) @if let Some(name) = name { " " small { (name) } } }
                    p.muted {
                        "Role: " (role_in_words(self.account))
                        @if !self.teams.is_empty() { " · Teams: " (teams(self.teams)) }
                    }
                }
                nav aria-label="Your account" {
                    a href={ "/users/" (login) } { "Your " (self.packages()) }
                    a href="/me/problems" { "What needs attention" }
                    a href="/teams#invite" { "Invite a colleague" }
                    form method="post" action="/logout" { button.small { "Sign out" } }
                }
            }
        }
    }

    /// One click creates a token for all clients. cargo sends people here for it.
    fn token_for_computer(&self) -> Html {
        html! {
            div.token {
                (self.setup.token_button())
                p.muted {
                    @if self.setup.next_token.is_some() {
                        "Its clients can then do what you can do here, except administer the registry, for up to 90 days."
                    } @else {
                        "Clients need a token with the scope " code { "read" } ". The token that you signed in with does not have it, "
                        "so it cannot create one for them. Sign in with another token, or ask an administrator."
                    }
                }
            }
        }
    }

    /// Returns what this registry contains.
    fn packages(&self) -> &'static str {
        if self.formats.is_empty() { "crates" } else { "packages" }
    }

    /// Returns the token that the visitor has just revoked.
    fn revoked(&self) -> Option<&Token> {
        let token = TokenId::parse(self.ended).ok()?;
        let token = self.account.tokens.get(&token);
        token.filter(|token| token.revoked)
    }

    /// Returns the token that the visitor signed in with.
    fn held_token(&self) -> Option<&TokenId> {
        match self.held.source {
            GrantSource::Token(token) => Some(token),
            GrantSource::Session | GrantSource::TrustedPipeline(_) => None,
        }
    }

    /// Returns the scopes that the visitor can give to a new token.
    fn scopes(&self) -> impl Iterator<Item = Scope> {
        // The scope `read` includes the other one. A token that has nothing else gets it automatically if it is for some packages.
        let is_included =
            move |scope: &Scope| *scope == Scope::ReadMatching && self.held.has(Scope::Read);
        let allowed =
            move |scope: &Scope| self.account.role.allows(*scope) && self.held.has(*scope);
        let scopes = Scope::ALL.into_iter().filter(allowed);
        scopes.filter(move |scope| !is_included(scope))
    }
}

/// Returns the format of the first package that these patterns name, unless some of them are for crates.
fn other_format(crates: &str) -> Option<Format> {
    let patterns = crates.split([' ', ',']);
    let mut patterns = patterns.filter(|it| !it.is_empty()).peekable();
    let format = Format::named(patterns.peek()?.split_once(':')?.0);
    format.filter(|_| patterns.all(|pattern| pattern.contains(':')))
}

/// `format` is that of the packages for which the token is, if it is not for crates.
fn new_token_notice(
    name: &str,
    text: &TokenText,
    format: Option<Format>,
    frame: &Frame<'_>,
) -> Html {
    let variable = frame.registry.to_uppercase().replace('-', "_");
    html! {
        section.notice.good.new-token {
            div {
                h2 { "Your new token “" (name) "”" }
                p { "Copy it now. The registry does not store it, and cannot show it again." }
                p {
                    "It is the password for your client. "
                    a href=(format.map_or_else(|| "/setup".to_owned(), setup_address)) { "How to set it up" } "."
                    @if format.is_none() { " In CI, cargo reads it from the variable " code { "CARGO_REGISTRIES_" (variable) "_TOKEN" } "." }
                }
            }
            (copyable("Token", text.as_str()))
        }
    }
}

/// Returns crate patterns as the form for a token accepts them.
fn joined(crates: &[Pattern]) -> String {
    let crates: Vec<&str> = crates.iter().map(Pattern::as_str).collect();
    crates.join(" ")
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use cratekeeper_domain::limits::DAY_MS;
    use cratekeeper_domain::{Job, Role, TokenHash, TrustId};

    use super::*;
    use crate::samples;

    static NO_USES: TokenUses = TokenUses::UNKNOWN;
    const FRAME: Frame<'static> = Frame::EXAMPLE;

    fn token(name: &str, scopes: &[Scope]) -> Token {
        let first = name.bytes().next().expect("a name is not empty");
        Token {
            id: TokenId::from_random([first; 8]),
            name: name.to_owned(),
            hash: TokenHash([first; 32]),
            scopes: scopes.to_vec(),
            crates: Vec::new(),
            created_at_ms: FRAME.now_ms - DAY_MS,
            expires_at_ms: None,
            revoked: false,
            for_emergencies: false,
            scopes_after_demotion: None,
        }
    }

    fn grant(token: &Token) -> Grant<'_> {
        Grant {
            source: GrantSource::Token(&token.id),
            scopes: &token.scopes,
            crates: &token.crates,
            expires_at_ms: token.expires_at_ms,
        }
    }

    /// Renders the page of an account with `tokens`, whose visitor signed in with the first one.
    fn page(role: Role, tokens: &[Token], outcome: TokenOutcome<'_>, frame: &Frame<'_>) -> String {
        let account = Account {
            name: Some("Alice <Example>".to_owned()),
            ..samples::account("alice", role, tokens)
        };
        let page = AccountPage { outcome, ..page_of(&account, grant(&tokens[0])) };
        page.render(frame)
    }

    fn page_of<'a>(account: &'a Account, held: Grant<'a>) -> AccountPage<'a> {
        static NEXT: LazyLock<TokenId> = LazyLock::new(|| TokenId::from_random([0xab; 8]));
        static SETUP: LazyLock<Setup> = LazyLock::new(Setup::default);
        AccountPage {
            setup: &SETUP,
            account,
            teams: &[],
            held,
            session: None,
            sessions: Some(&[]),
            with_provider: false,
            formats: &[Format::Image, Format::Npm],
            wanted: None,
            lacks_groups: false,
            tokens_sleep_at_ms: None,
            token_uses: &NO_USES,
            latest_expiry_ms: None,
            next: &NEXT,
            outcome: TokenOutcome::None,
            ended: "",
        }
    }

    #[test]
    fn only_scopes_that_the_visitor_has_are_offered() {
        let held = token("laptop", &[Scope::Read, Scope::Yank]);
        let html = page(Role::Publisher, &[held], TokenOutcome::None, &FRAME);
        let offered =
            |scope| html.contains(&format!(r#"type="checkbox" name="scope" value="{scope}""#));
        let offered: Vec<Scope> = Scope::ALL.into_iter().filter(|it| offered(*it)).collect();
        assert_eq!(offered, [Scope::Yank, Scope::Read]);
    }

    #[test]
    fn a_new_token_is_shown_with_the_commands_that_need_it() {
        let text = TokenText::from_random([7; 32]);
        let outcome = TokenOutcome::Created { name: "<ci>", text: &text, crates: "" };
        let held = token("laptop", &[Scope::Read]);
        let html = page(Role::Reader, &[held], outcome, &FRAME);
        for shown in [
            text.as_str(),
            "How to set it up",
            "CARGO_REGISTRIES_ACME_CRATES_TOKEN",
            "Your new token “&lt;ci&gt;”",
            "Alice &lt;Example&gt;",
        ] {
            assert!(html.contains(shown), "{shown}");
        }
    }

    #[test]
    fn expired_tokens_are_marked_and_revoked_ones_left_out() {
        let mut tokens = ["laptop", "old", "gone"].map(|name| token(name, &[Scope::Read]));
        tokens[1].expires_at_ms = Some(FRAME.now_ms);
        tokens[1].crates = vec![Pattern::parse("zinc-*").expect("a pattern")];
        tokens[2].revoked = true;
        let html = page(Role::Publisher, &tokens, TokenOutcome::None, &FRAME);
        let (_, list) = html.split_once("<h2>Tokens</h2>").expect("a list");
        let (laptop, old) = list.split_once("old").expect("a second token");
        assert!(laptop.contains("this session") && laptop.contains("Revoke and sign out"));
        assert!(laptop.contains("all crates") && laptop.contains("never expires"));
        assert!(old.contains("expired") && old.contains("zinc-*"));
        assert!(!list.contains("gone"));
    }

    #[test]
    fn a_token_is_revoked_after_a_question_and_then_named() {
        let mut tokens = ["laptop", "gone"].map(|name| token(name, &[Scope::Read]));
        tokens[1].revoked = true;
        let account = samples::account("alice", Role::Reader, &tokens);
        let html = |ended: &str| {
            let page = page_of(&account, grant(&tokens[0]));
            AccountPage { ended, ..page }.render(&FRAME)
        };
        let revoked = html(tokens[1].id.as_str());
        assert!(revoked.contains("The token “gone” is revoked."));
        let still_valid = html(tokens[0].id.as_str());
        assert!(!still_valid.contains("is revoked."));
        assert!(still_valid.contains("You cannot undo this."));
        let others =
            token_list(&account, &NO_USES, SeenBy::Administrator, None, FRAME.now_ms).into_string();
        assert!(others.contains(r#"name="change" value="revoke""#) && !others.contains("/me/"));
    }

    #[test]
    fn a_refused_form_keeps_what_was_typed() {
        let fields =
            [("name", "a \"name\""), ("scope", "yank"), ("crates", "a*b"), ("days", "365")];
        let refused = RefusedForm::example("invalid crate pattern `a*b`", &fields);
        let outcome = TokenOutcome::Refused(&refused);
        let held = token("laptop", &[Scope::Read, Scope::Yank]);
        let html = page(Role::Publisher, &[held], outcome, &FRAME);
        for shown in [
            "Invalid crate pattern <code>a*b</code>.",
            r#"value="a &quot;name&quot;""#,
            r#"type="checkbox" name="scope" value="yank" checked>"#,
            r#"type="checkbox" name="scope" value="read">"#,
            r#"name="crates" value="a*b""#,
            r#"<option value="365" selected>"#,
        ] {
            assert!(html.contains(shown), "{shown}");
        }
    }

    #[test]
    fn patterns_of_other_formats_are_explained_to_those_who_can_use_them() {
        let form = |scope, formats: &[Format], wanted| {
            let held = [token("laptop", &[scope])];
            let account = samples::account("alice", Role::Admin, &held);
            let page = AccountPage { formats, wanted, ..page_of(&account, grant(&held[0])) };
            page.render(&FRAME)
        };
        let others = [Format::Image, Format::Npm];
        assert!(form(Scope::Admin, &others, None).contains("add image:*, npm:* or a part of them"));
        assert!(
            form(Scope::Read, &others, None).contains("ask an administrator for an invitation")
        );
        assert!(!form(Scope::Admin, &[], None).contains("image:*"));
        let npm = form(Scope::Admin, &others, Some(Format::Npm));
        for part in [
            r#"name="name" value="npm""#,
            r#"name="crates" value="npm:*""#,
            r#"value="publish-new" checked"#,
        ] {
            assert!(npm.contains(part), "{part} in {npm}");
        }
    }

    #[test]
    fn a_token_for_another_client_does_not_mention_cargo() {
        let text = TokenText::from_random([7; 32]);
        for (crates, format) in
            [("npm:@acme/*, image:*", Some(Format::Npm)), ("npm:* anvils", None), ("", None)]
        {
            assert_eq!(other_format(crates), format, "{crates}");
            let notice = new_token_notice("ci", &text, format, &FRAME).into_string();
            assert_eq!(notice.contains("cargo"), format.is_none());
        }
    }

    #[test]
    fn a_new_token_cannot_outlive_the_one_of_the_session() {
        let mut held = token("laptop", &[Scope::Read]);
        held.expires_at_ms = Some(FRAME.now_ms + 40 * DAY_MS);
        let html = page(Role::Publisher, &[held], TokenOutcome::None, &FRAME);
        assert!(html.contains("in 30 days, on Dec 21, 2026</option>"));
        assert!(!html.contains("in 90 days, on") && !html.contains("never</option>"));
        assert!(html.contains("like the token that you signed in with</option>"));
    }

    #[test]
    fn tokens_show_when_they_are_suspended_without_a_sign_in() {
        let mut tokens = ["laptop", "short", "first"].map(|name| token(name, &[Scope::Read]));
        tokens[1].expires_at_ms = Some(FRAME.now_ms + DAY_MS);
        tokens[2].for_emergencies = true;
        let account = samples::account("alice", Role::Reader, &tokens);
        let page = AccountPage {
            tokens_sleep_at_ms: Some(FRAME.now_ms + 30 * DAY_MS),
            ..page_of(&account, grant(&tokens[0]))
        };
        let html = page.render(&FRAME);
        let suspension = r#"will be suspended <time datetime="2026-12-21T12:00:00Z""#;
        assert_eq!(html.matches(suspension).count(), 1, "{html}");
        let suspended = AccountPage { tokens_sleep_at_ms: Some(FRAME.now_ms), ..page };
        let html = suspended.render(&FRAME);
        assert_eq!(html.matches("suspended: sign in again").count(), 2);
    }

    #[test]
    fn open_sessions_can_be_ended() {
        let session = |number: u8, job: Option<Job>| {
            Arc::new(Session {
                id: SessionId::from_random([number; 8]),
                login: samples::login("alice"),
                sequence: 10 + u64::from(number),
                begun_at_ms: FRAME.now_ms - DAY_MS / 24,
                expires_at_ms: FRAME.now_ms + DAY_MS / 24,
                job,
                ended: number == 3,
            })
        };
        let job = Job {
            trust: TrustId::from_random([9; 8]),
            source: Some("acme/anvils".to_owned()),
            commit: None,
            run: Some("4711".to_owned()),
        };
        let sessions =
            [session(0, None), session(1, None), session(2, Some(job)), session(3, None)];
        let mut account = samples::account("alice", Role::Reader, &[]);
        account.sessions_ended_at = 11;
        let held = Grant {
            source: GrantSource::Session,
            scopes: &Scope::ALL,
            crates: &[],
            expires_at_ms: None,
        };
        let page = AccountPage {
            session: Some(&sessions[1].id),
            sessions: Some(&sessions),
            ..page_of(&account, held)
        };
        let html = page.render(&FRAME);
        let ends = |number: u8| {
            let id = SessionId::from_random([number; 8]);
            html.contains(&format!(r#"name="session" value="{id}""#))
        };
        assert_eq!([0, 1, 2, 3].map(ends), [false, true, true, false]);
        assert!(html.contains("this session") && html.contains("acme/anvils, job 4711"));
        assert!(html.contains("Sign out everywhere"));
    }

    #[test]
    fn without_a_provider_an_empty_list_of_sessions_is_left_out() {
        let tokens = [token("laptop", &[Scope::Read])];
        let account = samples::account("alice", Role::Reader, &tokens);
        let shown = |with_provider, sessions| {
            let page =
                AccountPage { with_provider, sessions, ..page_of(&account, grant(&tokens[0])) };
            page.render(&FRAME).contains("<h2>Sessions</h2>")
        };
        assert!(!shown(false, Some(&[])));
        assert!(shown(true, Some(&[])));
        assert!(shown(false, None), "there may be some");
    }
}
