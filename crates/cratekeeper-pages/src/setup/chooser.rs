//! "What do you use?": a tile for each client, and its three steps. The tiles are radio buttons, and the style sheet shows the steps of the chosen one.

use cratekeeper_domain::Format;
use maud::{Html, html};

use super::clients::{PackageCoordinates, Registry, placeholder};
use super::step::Step;
use super::{ClientSetup, Setup, setup_address};
use crate::Frame;
use crate::formats::silent_tile;

impl Setup {
    /// Returns the card with the steps for all clients. A page can have only one.
    pub(crate) fn chooser(&self, frame: &Frame<'_>, title: &str) -> Html {
        let has_choice = self.clients.len() > 1;
        html! {
            section.card.chooser #setup {
                h2 #setup-title { (title) }
                @if has_choice {
                    div.clients role="radiogroup" aria-labelledby="setup-title" {
                        @for ClientSetup { format, .. } in &self.clients {
                            label {
                                input type="radio" name="client" value=(format.word()) checked[self.chosen == Some(*format)];
                                (silent_tile(*format)) (format.facts().clients)
                            }
                        }
                    }
                }
                @for client in &self.clients {
                    div class=[has_choice.then(|| format!("for for-{}", client.format.word()))] {
                        (self.about_token(frame, client, true))
                        ol.steps {
                            (self.first_steps(frame, client))
                            li { strong.step { "Publish" } (self.last_step(frame, client).render()) }
                        }
                    }
                }
                (self.token_form(None))
            }
        }
    }

    /// Returns tiles that lead to the steps, for pages that have no space for them.
    pub(crate) fn links(&self) -> Html {
        html! {
            nav.clients aria-label="Set up a client" {
                @for ClientSetup { format, .. } in &self.clients {
                    a href=(setup_address(*format)) { (silent_tile(*format)) (format.facts().clients) }
                }
            }
        }
    }

    /// Returns what is above the list of a format: the first steps, or only a link for those who have taken them.
    pub(crate) fn above_list(&self, frame: &Frame<'_>, format: Format) -> Html {
        let (address, name) = (setup_address(format), format.facts().clients);
        html! {
            @match self.client(format).filter(|_| !self.has_used(format)) {
                Some(client) => {
                    // It has no heading, because it comes before that of the page.
                    section.card.short-setup #setup aria-labelledby="setup-title" {
                        header { strong #setup-title { "Set up " (name) } a href=(address) { "How to publish" } }
                        (self.about_token(frame, client, false))
                        ol.steps { (self.first_steps(frame, client)) }
                        (self.token_form(None))
                    }
                }
                None => { p.short-setup { a href=(address) { "Set up " (name) " on another computer, or publish" } } }
            }
        }
    }

    /// Returns the steps up to the first installation.
    fn first_steps(&self, frame: &Frame<'_>, client: &ClientSetup) -> Html {
        let registry = Registry::new(frame);
        let example = client.example.clone();
        let (name, version) = example.unwrap_or_else(|| placeholder(client));
        let wanted = PackageCoordinates { name: &name, version: &version, elements: &[] };
        let connect = registry.connect(client.format, wanted);
        let install = registry.install(client.format, wanted);
        let is_made_up = client.example.is_none();
        let replace = match frame.visitor {
            None if frame.members_only => {
                "Replace the capital letters, or sign in to see real names."
            }
            _ => "Replace the capital letters. The page of each package has its commands.",
        };
        html! {
            li {
                strong.step { (first_title(frame)) }
                @if connect.is_empty() { p { "There is nothing to do: installing needs no token here." } }
                (connect.render())
            }
            li {
                strong.step { "Install" @if !is_made_up { " " small { "for example" } } }
                (install.when(is_made_up, |step| step.note(replace)).render())
            }
        }
    }

    fn last_step(&self, frame: &Frame<'_>, client: &ClientSetup) -> Step {
        if self.only_reads {
            let reason = "Your account can only read. To publish, ask an administrator for the role publisher.";
            return Step::default().note(reason);
        }
        Registry::new(frame).publish(client)
    }
}

pub(super) fn first_title(frame: &Frame<'_>) -> Html {
    html! {
        @if frame.members_only { "Log in" } @else { "Connect" }
        " " small { "once on each computer" }
    }
}
