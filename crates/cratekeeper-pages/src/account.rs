//! `/me` for a visitor who has signed in: the setup of cargo, and the tokens and sessions of the account.

mod role;
mod session_list;
mod token_form;
mod token_list;

use std::sync::Arc;

use cratekeeper_domain::{
    Account, Format, Grant, GrantSource, Pattern, Scope, Session, SessionId, TeamName, Token,
    TokenId, TokenText,
};
use maud::{Markup, html};

use crate::addresses::teams;
use crate::changes::notice;
use crate::moment::{DAY_MS, until};
use crate::search::format_address;
use crate::setup::{cargo_configuration, cargo_login, copyable, other_clients};
use crate::{Frame, RefusedForm};
use session_list::{may_have_sessions, session_list};
use token_form::{TokenForm, hidden_fields, token_form};

pub(crate) use role::role_in_words;
pub(crate) use token_list::{SeenBy, token_list};

pub use token_form::EXPIRY_DAYS;

/// Lifetime of the tokens for `cargo login`, one of [`EXPIRY_DAYS`].
const CARGO_LOGIN_DAYS: u64 = 90;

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
    /// ID of the token that a form on this page creates. Sending the form again cannot create another one.
    pub next: &'a TokenId,
    pub outcome: TokenOutcome<'a>,
    /// What the visitor has just ended: the ID of a token, `session` or `sessions`.
    pub ended: &'a str,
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
                    "The sign-in provider has not sent all of your groups. You keep the role and the teams that you had. If something is missing, ask an administrator."
                }
            }
            @if let TokenOutcome::Created { name, text, crates } = self.outcome {
                (new_token_notice(name, text, other_format(crates), frame))
            }
            ol.steps {
                li {
                    h2 { "Tell cargo about this registry" }
                    (cargo_configuration(frame))
                }
                li {
                    h2 { "Log in" }
                    (self.token_for_cargo(frame))
                }
            }
            (other_clients(self.formats))
            div.columns {
                section #tokens {
                    h2 { "Tokens" }
                    @if let Some(token) = self.revoked() { (notice(&html! { "The token “" (token.name) "” is revoked." }, None)) }
                    (token_list(self.account, SeenBy::Owner(self.held_token()), self.tokens_sleep_at_ms, frame.now_ms))
                }
                section #create {
                    h2 { "Create another token" }
                    (token_form(self, frame))
                }
                @if may_have_sessions(self, frame.now_ms) {
                    section #sessions {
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
        };
        frame.document("Your account", &content)
    }

    fn head(&self) -> Markup {
        let Account { login, name, .. } = self.account;
        html! {
            div.head {
                h1 { (login) @if let Some(name) = name { " " span.version { (name) } } }
                div.me {
                    span.muted { "Role: " (role_in_words(self.account)) }
                    @if !self.teams.is_empty() { span { "Teams: " (teams(self.teams)) } }
                    a href={ "/users/" (login) } { "Your " (self.packages()) }
                    a href="/me/problems" { "Their problems" }
                    form method="post" action="/logout" { button.small { "Sign out" } }
                }
            }
        }
    }

    /// The button that creates a token for `cargo login`. It sends the form for a token with everything filled in.
    fn token_for_cargo(&self, frame: &Frame<'_>) -> Markup {
        let scopes: Vec<Scope> = self
            .scopes()
            .filter(|scope| *scope != Scope::Admin && !scope.is_rare())
            .collect();
        if scopes.is_empty() || (frame.members_only && !self.held.has(Scope::Read)) {
            return html! {
                p {
                    "Here cargo needs a token with the scope " code { "read" } ". The token that you signed in with does not have it, "
                    "so it cannot create one for cargo. Sign in with another token, or ask an administrator."
                }
            };
        }
        let form = TokenForm {
            name: "cargo login".to_owned(),
            crates: if Scope::only_read(&scopes) {
                // With patterns, it could not read the dependencies of these crates.
                String::new()
            } else {
                self.crates_for_cargo()
            },
            scopes: scopes.iter().map(ToString::to_string).collect(),
            days: CARGO_LOGIN_DAYS.to_string(),
        };
        let end = frame.now_ms + CARGO_LOGIN_DAYS * DAY_MS;
        html! {
            p {
                "Create a token for each computer. cargo can then do everything that you can do here, except administer the registry. "
                @match self.held.expires_at_ms {
                    Some(earlier) if earlier < end => {
                        "The token expires " (until(frame.now_ms, earlier)) ", like the one that you signed in with."
                    }
                    _ => { "The token is valid for " (CARGO_LOGIN_DAYS) " days." }
                }
            }
            form method="post" action="/me/tokens" {
                (hidden_fields(&form, self.next))
                button.main { "Create a token for cargo" }
            }
        }
    }

    /// Returns the patterns of the visitor that are for crates, because cargo changes nothing else.
    fn crates_for_cargo(&self) -> String {
        let held = self.held.crates.iter();
        let crates: Vec<Pattern> = held.filter(|it| it.is_for_crates()).cloned().collect();
        joined(if crates.is_empty() {
            self.held.crates
        } else {
            &crates
        })
    }

    /// Returns what this registry contains.
    fn packages(&self) -> &'static str {
        if self.formats.is_empty() {
            "crates"
        } else {
            "packages"
        }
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
) -> Markup {
    let variable = frame.registry.to_uppercase().replace('-', "_");
    html! {
        section.notice.good {
            h2 { "Your new token “" (name) "”" }
            p { "Copy it now. The registry does not store it, and cannot show it again." }
            (copyable("Token", text.as_str()))
            @if let Some(format) = format {
                p { "It is the password for your client. " a href=(format_address("", format)) { "How to set it up" } }
            } @else {
                (cargo_login(frame))
                p {
                    "cargo asks for the token: paste it there. In CI, store the token as a secret, and set the variable "
                    code { "CARGO_REGISTRIES_" (variable) "_TOKEN" } " to it."
                }
            }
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

    use cratekeeper_domain::{Job, Role, TokenHash, TrustId};

    use super::*;
    use crate::samples;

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
        let page = AccountPage {
            outcome,
            ..page_of(&account, grant(&tokens[0]))
        };
        page.render(frame)
    }

    fn page_of<'a>(account: &'a Account, held: Grant<'a>) -> AccountPage<'a> {
        static NEXT: LazyLock<TokenId> = LazyLock::new(|| TokenId::from_random([0xab; 8]));
        AccountPage {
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
            next: &NEXT,
            outcome: TokenOutcome::None,
            ended: "",
        }
    }

    /// Returns the part of the page that sends the token for cargo.
    fn cargo_form(html: &str) -> &str {
        let (before, _) = html
            .split_once("Create a token for cargo")
            .expect("a button");
        let start = before.rfind("<form").expect("a form");
        &before[start..]
    }

    #[test]
    fn the_token_for_cargo_has_only_scopes_that_cargo_needs() {
        let held = token("root", &[Scope::Admin]);
        let html = page(Role::Admin, &[held], TokenOutcome::None, &FRAME);
        let form = cargo_form(&html);
        for scope in Scope::ALL {
            let given = form.contains(&format!(r#"name="scope" value="{scope}""#));
            let is_needed = Scope::OF_PEOPLE.contains(&scope);
            assert_eq!(given, is_needed, "{form}");
        }
        assert!(form.contains(r#"name="id" value="abababababababab""#));
    }

    #[test]
    fn cargo_gets_a_token_that_reads_dependencies() {
        let mut held = token("laptop", &[Scope::Read]);
        held.crates = vec![Pattern::parse("acme-*").unwrap()];
        let form = |held: &Token| {
            let tokens = std::slice::from_ref(held);
            let html = page(Role::Reader, tokens, TokenOutcome::None, &FRAME);
            html.contains("Create a token for cargo")
                .then(|| cargo_form(&html).to_owned())
        };
        let read = form(&held).unwrap();
        assert!(read.contains(r#"name="crates" value="""#), "{read}");
        // This token sees none of them.
        held.scopes = vec![Scope::ReadMatching];
        assert_eq!(form(&held), None);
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
        let outcome = TokenOutcome::Created {
            name: "<ci>",
            text: &text,
            crates: "",
        };
        let held = token("laptop", &[Scope::Read]);
        let html = page(Role::Reader, &[held], outcome, &FRAME);
        for shown in [
            text.as_str(),
            "cargo login --registry acme-crates",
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
        let others = token_list(&account, SeenBy::Administrator, None, FRAME.now_ms).into_string();
        assert!(others.contains(r#"name="change" value="revoke""#) && !others.contains("/me/"));
    }

    #[test]
    fn a_refused_form_keeps_what_was_typed() {
        let fields = [
            ("name", "a \"name\""),
            ("scope", "yank"),
            ("crates", "a*b"),
            ("days", "365"),
        ];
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
            let page = AccountPage {
                formats,
                wanted,
                ..page_of(&account, grant(&held[0]))
            };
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
        for (crates, format) in [
            ("npm:@acme/*, image:*", Some(Format::Npm)),
            ("npm:* anvils", None),
            ("", None),
        ] {
            assert_eq!(other_format(crates), format, "{crates}");
            let notice = new_token_notice("ci", &text, format, &FRAME).into_string();
            assert_eq!(notice.contains("cargo login"), format.is_none());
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
        assert!(html.contains("like the one that you signed in with"));
    }

    #[test]
    fn a_token_that_cannot_read_creates_none_for_cargo_where_that_is_needed() {
        let held = [token("laptop", &[Scope::Yank])];
        let closed = Frame {
            members_only: true,
            ..FRAME
        };
        let button = "Create a token for cargo";
        assert!(page(Role::Publisher, &held, TokenOutcome::None, &FRAME).contains(button));
        let html = page(Role::Publisher, &held, TokenOutcome::None, &closed);
        assert!(!html.contains(button));
        assert!(html.contains("The token that you signed in with does not have it"));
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
        let suspended = AccountPage {
            tokens_sleep_at_ms: Some(FRAME.now_ms),
            ..page
        };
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
        let sessions = [
            session(0, None),
            session(1, None),
            session(2, Some(job)),
            session(3, None),
        ];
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
            let page = AccountPage {
                with_provider,
                sessions,
                ..page_of(&account, grant(&tokens[0]))
            };
            page.render(&FRAME).contains("<h2>Sessions</h2>")
        };
        assert!(!shown(false, Some(&[])));
        assert!(shown(true, Some(&[])));
        assert!(shown(false, None), "there may be some");
    }
}
