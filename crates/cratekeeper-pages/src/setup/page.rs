//! `/setup`: the steps for all clients. The same page shows a new token, for example after an invitation.

use cratekeeper_domain::TokenText;
use maud::{Markup, html};

use super::{Setup, copyable};
use crate::Frame;

#[derive(Debug)]
pub struct SetupPage<'a> {
    pub setup: &'a Setup,
    pub new_token: Option<NewToken<'a>>,
}

/// A token that was just created. Only this page shows it.
#[derive(Debug, Clone, Copy)]
pub struct NewToken<'a> {
    pub text: &'a TokenText,
    /// True if the visitor has accepted an invitation.
    pub is_first: bool,
    /// Path and query of the page on which the visitor needed the token.
    pub back: Option<&'a str>,
}

impl SetupPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let is_first = self.new_token.is_some_and(|token| token.is_first);
        let title = match frame.visitor.filter(|_| is_first) {
            Some(visitor) => format!("Welcome, {}", visitor.login),
            None => "Set up a computer".to_owned(),
        };
        let question = match self.setup.clients.len() {
            1 => "Set up cargo",
            _ => "What do you use?",
        };
        let content = html! {
            h1 { (title) }
            p.lead { "Three steps lead to your first package from " (frame.registry) ", and to the first one that you publish." }
            @if let Some(token) = self.new_token { (token.render()) }
            (self.setup.chooser(frame, question))
            @if is_first {
                p { "You are signed in now. " a href="/" { "See what your colleagues have published" } "." }
            }
        };
        frame.document(&title, &content)
    }
}

impl NewToken<'_> {
    fn render(self) -> Markup {
        html! {
            section.notice.good.new-token {
                div {
                    h2 { "Your new token" }
                    p {
                        "Copy it now, because the registry cannot show it again. It is the password for your clients. "
                        @if self.is_first { "Keep it in your password manager: you also sign in here with it." }
                        @else { "It is valid for up to 90 days." }
                    }
                    @if let Some(back) = self.back { p { a href=(back) { "Back to the package" } } }
                }
                (copyable("Token", self.text.as_str()))
            }
        }
    }
}
