//! Says whether the visitor has a token for a client, and otherwise how to get one.

use cratekeeper_domain::Format;
use maud::{Html, html};

use super::{ClientSetup, FittingToken, Setup, TokenSource, setup_address};
use crate::Frame;
use crate::addresses::encode_value;

/// ID of the form that creates a token. The buttons of all clients share it, which keeps pages small.
const FORM: &str = "new-token";

impl Setup {
    /// The form of all buttons on a page. Afterward, a link leads `back` to that page.
    pub(super) fn token_form(&self, back: Option<&str>) -> Html {
        html! {
            @if let Some(id) = &self.next_token {
                form id=(FORM) method="post" action="/setup" {
                    input type="hidden" name="id" value=(id);
                    @if let Some(back) = back { input type="hidden" name="back" value=(back); }
                }
            }
        }
    }

    /// The button for those who have not chosen a client yet. Empty if the visitor cannot create a token that clients can use.
    pub(crate) fn token_button(&self) -> Html {
        html! {
            @if self.next_token.is_some() { (main_button()) }
            (self.token_form(None))
        }
    }

    /// The same button for a page that has the form already, or else where to get a token.
    pub(super) fn token_offer(&self, frame: &Frame<'_>) -> Html {
        html! {
            div.token {
                @if self.next_token.is_some() { (main_button()) }
                @else { p { "To log in, you need a token. " (self.advice(frame, "/setup")) } }
            }
        }
    }

    /// Says which token to use. `to_publish` is true if the steps include publishing.
    pub(super) fn about_token(
        &self,
        frame: &Frame<'_>,
        client: &ClientSetup,
        to_publish: bool,
    ) -> Html {
        let format = client.format;
        let must_publish = to_publish && !self.only_reads;
        if !must_publish && !frame.members_only {
            return Html::default();
        }
        let fitting = client.token.as_ref();
        html! {
            div.token {
                @match fitting.filter(|token| token.publishes || !must_publish) {
                    Some(token) => {
                        p.state.good { (your_token(token)) " works here, too." }
                        @if self.next_token.is_some() { (button("quiet", format, "Create another one")) }
                    }
                    None => {
                        p {
                            @match fitting.filter(|_| frame.members_only) {
                                Some(token) => { (your_token(token)) " can install, but not publish " (format.noun()) "s." }
                                None if frame.members_only => { "You need a token for " (format.noun()) "s." }
                                None => { "To publish, you need a token for " (format.noun()) "s." }
                            }
                            " " (self.advice(frame, &setup_address(format)))
                        }
                        @if self.tokens_from == TokenSource::Button { (button("main small", format, "Create a token")) }
                    }
                }
            }
        }
    }

    /// Says where a better token comes from, unless a button creates it.
    fn advice(&self, frame: &Frame<'_>, back: &str) -> Html {
        let next = encode_value(back);
        html! {
            @match self.tokens_from {
                TokenSource::Button => {}
                TokenSource::Provider => { a href={ "/login?to=" (next) } { "Sign in with your company account" } " to create one." }
                TokenSource::Invitation if frame.visitor.is_some() => { a href="/teams#invite" { "Ask an administrator" } " for a new invitation." }
                TokenSource::Invitation => { a href={ "/login/token?next=" (next) } { "Sign in, or get one" } "." }
            }
        }
    }
}

fn your_token(token: &FittingToken) -> Html {
    html! { "Your token" @if let Some(name) = &token.name { " “" (name) "”" } }
}

fn main_button() -> Html {
    html! { button.main form=(FORM) { "Create a token for this computer" } }
}

fn button(class: &str, format: Format, text: &str) -> Html {
    html! { button class=(class) form=(FORM) name="format" value=(format.word()) { (text) } }
}

/// Where a visitor without a token gets one.
pub(crate) fn first_token(frame: &Frame<'_>) -> Html {
    html! {
        @if frame.is_local() {
            "If you started this registry with " code { "cratekeeper dev" } ", your terminal shows which file contains the first one."
        } @else { "An administrator can invite you. The link leads to your first one." }
    }
}
