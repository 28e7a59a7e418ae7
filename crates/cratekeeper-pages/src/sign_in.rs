//! The pages for signing in and out. `/me` shows the sign-in page to visitors who are signed out, and cargo sends users without a token there.
//! So it also leads to the steps for each client.

use cratekeeper_domain::Login;
use cratekeeper_domain::limits::LOGIN_CHARS_MAX;
use maud::{Html, html};

use crate::Frame;
use crate::addresses::encode_value;
use crate::moment::until;
use crate::setup::{Setup, copyable, first_token};
use crate::words::sentence;

#[derive(Debug)]
pub struct SignInPage<'a> {
    /// Why the visitor has to sign in, or why that failed.
    pub message: Option<&'a str>,
    /// Path and query of the page to return to.
    pub next: &'a str,
    /// True if visitors can also sign in without a token.
    pub with_provider: bool,
    /// True if only tokens for emergencies can sign in.
    pub refuses_tokens: bool,
    pub setup: &'a Setup,
}

/// Someone chooses the login of a new account, often because the one from the provider is taken or invalid.
#[derive(Debug)]
pub struct ChooseLoginPage<'a> {
    /// A suggestion, or empty.
    pub login: &'a str,
    /// What an administrator needs to link the visitor with an account. Empty before the first sign-in.
    pub identity: &'a str,
    /// Why the visitor has to choose.
    pub message: Option<&'a str>,
    pub next: &'a str,
}

/// The visitor has chosen a login, or has proved that an account is theirs. This counts after a sign-in with the provider.
#[derive(Debug)]
pub struct ConfirmLoginPage<'a> {
    pub login: &'a Login,
    pub provider_url: &'a str,
}

#[derive(Debug)]
pub struct SignedOutPage<'a> {
    /// Where the visitor can sign out of the provider, too.
    pub provider_url: Option<&'a str>,
    /// When the session ends, if the registry could not end it now.
    pub open_until_ms: Option<u64>,
}

impl SignInPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            div.sign-in data-site=(frame.public_url) {
                section.card {
                    h1 { "Sign in" }
                    @if let Some(message) = self.message { p.notice role="status" { (sentence(message)) } }
                    @if let Some(visitor) = frame.visitor {
                        p { "You are signed in as " a href="/me" { (visitor.login) } ". Another sign-in replaces this one." }
                    }
                    @if self.with_provider {
                        p { a.button.main href={ "/login?to=" (encode_value(self.next)) } { "Sign in with your company account" } }
                        (first_sign_in(self.next))
                        @if self.refuses_tokens {
                            details {
                                summary { "Emergency access" }
                                p { "Administrators can sign in with the first admin token, or a recovered one." }
                                (sign_in_form(self.next))
                            }
                        } @else {
                            h2 { "Sign in with a token" }
                            (sign_in_form(self.next))
                        }
                    } @else {
                        (sign_in_form(self.next))
                        (without_token(frame))
                    }
                }
                section.card { (clients(self.setup, frame)) }
            }
        };
        frame.document("Sign in", &content)
    }
}

impl ChooseLoginPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            section.card.entrance {
                h1 { "Choose a login" }
                @if let Some(message) = self.message { p.notice role="alert" { (sentence(message)) } }
                @if self.identity.is_empty() { p { "This is for your first sign-in. If you already have an account, it keeps its login." } }
                form.stack method="post" action="/login/as" {
                    input type="hidden" name="next" value=(self.next);
                    label {
                        "Login"
                        input name="login" value=(self.login) required maxlength=(LOGIN_CHARS_MAX) autocomplete="username"
                            autocapitalize="none" spellcheck="false";
                    }
                    button.main { @if self.identity.is_empty() { "Continue" } @else { "Create the account" } }
                }
                p.muted { "Your login cannot be changed or deleted later. A pseudonym is fine." }
                @if !self.identity.is_empty() { (self.existing_account()) }
            }
        };
        frame.document("Choose a login", &content)
    }

    fn existing_account(&self) -> Html {
        let login = if self.login.is_empty() { "LOGIN" } else { self.login };
        let link = format!("cratekeeper account link {login} {}", self.identity);
        html! {
            h2 { "Do you have an account already?" }
            p { "Prove it with one of its tokens, which must not expire. From then on, you can sign in to it without one." }
            form.stack method="post" action="/login/as" {
                input type="hidden" name="next" value=(self.next);
                (token_field())
                button { "Use this account" }
            }
            p { "Without a token, ask an administrator to run this command with the login of your account:" }
            (copyable("Terminal of an administrator", &link))
        }
    }
}

impl ConfirmLoginPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            section.card.entrance {
                h1 { "Confirm your login" }
                p { "Sign in with your company account to use the login " code { (self.login) } "." }
                p { a.button.main href=(self.provider_url) { "Sign in with your company account" } }
            }
        };
        frame.document("Confirm your login", &content)
    }
}

impl SignedOutPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            section.card.entrance {
                h1 { "You have signed out" }
                @if let Some(end) = self.open_until_ms {
                    p.notice role="alert" {
                        "This browser is signed out. But the registry cannot record that at the moment, so your session only ends "
                        (until(frame.now_ms, end)) ". If someone may have copied your cookies, sign in later, and sign out everywhere."
                    }
                }
                @if let Some(url) = self.provider_url {
                    p { "You may still be signed in to your company account, so anyone at this computer could sign in here again." }
                    p { a.button href=(url) { "Sign out of the company account" } }
                }
                p { a href="/" { "Go to the start page" } }
            }
        };
        frame.document("Signed out", &content)
    }
}

/// The history never forgets a login, so people must know this before they get one.
fn first_sign_in(next: &str) -> Html {
    html! {
        p.muted {
            "The first sign-in creates an account. Its login comes from your company account, and cannot be changed or deleted later. "
            a href={ "/login/as?to=" (encode_value(next)) } { "Choose another login" }
        }
    }
}

/// The form for a token, which returns to `next`.
fn sign_in_form(next: &str) -> Html {
    html! {
        form.stack method="post" action="/login/token" {
            input type="hidden" name="next" value=(next);
            (token_field())
            button.main { "Sign in" }
        }
    }
}

fn token_field() -> Html {
    html! {
        label {
            "Token"
            input type="password" name="token" required autocomplete="current-password" spellcheck="false" aria-describedby="token-help";
            small #token-help { "It starts with ck_. The browser stays signed in for 12 hours." }
        }
    }
}

/// Without a provider, administrators create all accounts.
fn without_token(frame: &Frame<'_>) -> Html {
    html! {
        h2 { "No token yet?" }
        p { (first_token(frame)) }
        p { "Administrators invite people under " strong { "Accounts" } "." }
    }
}

/// cargo sends people without a token here.
fn clients(setup: &Setup, frame: &Frame<'_>) -> Html {
    html! {
        h2 { "Set up a computer" }
        p {
            @if frame.members_only { "Everything in this registry needs a token, even builds." }
            @else { "Builds need no token. Publishing, yanking and changing owners do." }
            " If a client asks for one, paste the one that you have, or sign in to create another one."
        }
        (setup.links())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;

    fn sign_in_page() -> SignInPage<'static> {
        static SETUP: LazyLock<Setup> = LazyLock::new(Setup::default);
        SignInPage {
            message: None,
            next: "/me",
            with_provider: false,
            refuses_tokens: false,
            setup: &SETUP,
        }
    }

    #[test]
    fn the_token_page_escapes_the_url_of_the_registry() {
        let frame = Frame { public_url: "https://a.example/\"><script>", ..Frame::EXAMPLE };
        let html = sign_in_page().render(&frame);
        assert!(html.contains("https://a.example/&quot;&gt;&lt;script&gt;"));
        assert!(html.contains(r#"href="/setup?format=crate""#));
        assert!(!html.contains("<script>"));
    }

    #[test]
    fn the_page_says_whether_builds_need_a_token() {
        let needed = "needs a token, even builds";
        assert!(!sign_in_page().render(&Frame::EXAMPLE).contains(needed));
        let closed = Frame { members_only: true, ..Frame::EXAMPLE };
        assert!(sign_in_page().render(&closed).contains(needed));
    }

    #[test]
    fn a_provider_comes_first_with_a_warning_about_the_login() {
        let page = SignInPage { next: "/search?q=a&page=2", with_provider: true, ..sign_in_page() };
        let html = page.render(&Frame::EXAMPLE);
        let link = r#"href="/login?to=/search%3Fq%3Da%26page%3D2">Sign in with"#;
        let link = html.find(link).expect("a link to the provider");
        let form = html.find(r#"action="/login/token""#).expect("a form");
        assert!(link < form && html.contains("cannot be changed or deleted later"));
        assert!(html.contains(r#"href="/login/as?to=/search%3Fq%3Da%26page%3D2""#));
        let without = sign_in_page().render(&Frame::EXAMPLE);
        assert!(!without.contains("/login?to=") && !without.contains("/login/as"));
    }

    #[test]
    fn a_chosen_login_is_shown_before_it_becomes_permanent() {
        let login = Login::parse("bob").expect("a login");
        let page =
            ConfirmLoginPage { login: &login, provider_url: "https://login.example.com/?a&b" };
        let html = page.render(&Frame::EXAMPLE);
        assert!(html.contains("<code>bob</code>"));
        assert!(html.contains(r#"href="https://login.example.com/?a&amp;b""#));
    }

    #[test]
    fn a_taken_login_can_be_replaced_or_linked() {
        let page = ChooseLoginPage {
            login: "alice",
            identity: "47d1",
            message: Some("the login `alice` is already taken"),
            next: "/me",
        };
        let html = page.render(&Frame::EXAMPLE);
        assert_eq!(html.matches(r#"action="/login/as""#).count(), 2);
        for part in [
            "The login <code>alice</code> is already taken.",
            r#"name="login" value="alice""#,
            r#"name="token""#,
            "cratekeeper account link alice 47d1",
            "pseudonym",
        ] {
            assert!(html.contains(part), "{part}");
        }
        let page = ChooseLoginPage { login: "", ..page };
        let html = page.render(&Frame::EXAMPLE);
        assert!(html.contains("cratekeeper account link LOGIN 47d1"));
        // Before the first sign-in, no one can link an account.
        let page = ChooseLoginPage { identity: "", message: None, ..page };
        let html = page.render(&Frame::EXAMPLE);
        assert_eq!(html.matches(r#"action="/login/as""#).count(), 1);
    }

    #[test]
    fn sign_out_offers_to_leave_the_provider_as_well() {
        let shown = |provider_url| {
            let page = SignedOutPage { provider_url, open_until_ms: None };
            page.render(&Frame::EXAMPLE)
        };
        assert!(
            shown(Some("https://a.example/?b&c")).contains(r#"href="https://a.example/?b&amp;c""#)
        );
        assert!(!shown(None).contains("company account"));
    }
}
