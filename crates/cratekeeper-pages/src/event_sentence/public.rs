//! Sentences about events of public packages.

use cratekeeper_domain::{Login, PublicEvent};
use maud::{Html, html};

use super::by;

pub(super) fn of_public(event: &PublicEvent, author: Option<&Login>, package: &Html) -> Html {
    match event {
        PublicEvent::PublicFileUsed { file } => html! {
            "A client downloaded the public package " (package) " " (file.version) " for the first time"
        },
        PublicEvent::PublicFileStored { file } if file.object.is_some() => html! {
            "The registry stored a new copy of " (package) " " (file.version)
        },
        PublicEvent::PublicFileStored { file } => html! {
            "The registry removed its unused copy of " (package) " " (file.version)
        },
        PublicEvent::PublicFileAccepted { file, .. } => html! {
            (by(author)) " accepted other content for " code { (file) } " of " (package)
        },
        PublicEvent::PublicVersionRemoved { version } => html! {
            "The upstream removed " (package) " " (version)
        },
        PublicEvent::PublicVersionRestored { version } => html! {
            "The upstream lists " (package) " " (version) " again"
        },
        PublicEvent::PublicVersionReported { version, rule, .. } => html! {
            "A new advisory affects " (package) " " (version)
            @if let Some(rule) = rule { ", so the rule “" (rule) "” refuses it" }
        },
    }
}
