//! `/setup`: the steps for all clients. The same page shows a new token, for example after an invitation.

use cratekeeper_domain::TokenText;
use maud::{Html, html};

use super::{Setup, copyable, setup_commands, word};
use crate::Frame;
use crate::moment::day;

#[derive(Debug)]
pub struct SetupPage<'a> {
    pub setup: &'a Setup,
    pub new_token: Option<NewToken<'a>>,
}

/// A token that was just created. Only this page shows it.
#[derive(Debug, Clone, Copy)]
pub struct NewToken<'a> {
    pub text: &'a TokenText,
    /// True if the visitor has accepted an invitation, and is now signed in with this token.
    pub signs_in: bool,
    pub expires_at_ms: Option<u64>,
    /// Path and query of the page on which the visitor needed the token.
    pub back: Option<&'a str>,
}

impl SetupPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let signs_in = self.new_token.is_some_and(|token| token.signs_in);
        let title = match frame.visitor.filter(|_| signs_in) {
            Some(visitor) => format!("Welcome, {}", visitor.login),
            None => "Set up a computer".to_owned(),
        };
        let question = match self.setup.clients.len() {
            1 => "Or set up cargo by hand",
            _ => "Or set up one client by hand",
        };
        let content = html! {
            h1 { (title) }
            p.lead { "Connect your clients to this registry, then install a package and publish one." }
            @if let Some(token) = self.new_token { (token.render()) }
            (self.commands(frame))
            (self.setup.chooser(frame, question))
            @if signs_in {
                p { "You are signed in now. " a href="/" { "See what your colleagues have published" } "." }
            }
        };
        frame.document(&title, &content)
    }

    /// Returns the card with the commands that set up all clients.
    fn commands(&self, frame: &Frame<'_>) -> Html {
        let url = word(frame.public_url);
        let in_job = format!("export CRATEKEEPER_SERVER={url}\neval \"$(cratekeeper env)\"");
        html! {
            section.card.install {
                h2 { "Set up all clients" }
                @if self.new_token.is_none() { (self.setup.token_offer(frame)) }
                (setup_commands(frame))
                p {
                    "Paste your token when the first command asks for it. "
                    @if frame.public_url.starts_with("https:") { "With a private CA, add " code { "--ca-file FILE" } " to that command. " }
                    code { "setup" } " finds your clients, shows what it would change, and asks. "
                    code { "cratekeeper setup --undo" } " restores your settings."
                }
                p {
                    "To get the program, ask your administrator, or run this in Cratekeeper's source code: "
                    code { "cargo install --locked --path crates/cratekeeper-server --no-default-features" }
                }
                (copyable("In a CI job", &in_job))
                p { "This changes only the shell of the job. It uses the job's OIDC token, or " code { "CRATEKEEPER_TOKEN" } "." }
            }
        }
    }
}

impl NewToken<'_> {
    fn render(self) -> Html {
        html! {
            section.notice.good.new-token {
                div {
                    h2 { "Your new token" }
                    p {
                        "Copy it now, because the registry cannot show it again. It is the password for your clients. "
                        @if self.signs_in { "Keep it in your password manager: you also sign in here with it. " }
                        @if let Some(end) = self.expires_at_ms { "It expires on " (day(end)) "." }
                    }
                    @if let Some(back) = self.back { p { a href=(back) { "Back to the package" } } }
                }
                (copyable("Token", self.text.as_str()))
            }
        }
    }
}
