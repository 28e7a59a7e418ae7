//! Texts to copy into a terminal or a configuration file.

use cratekeeper_domain::Format;
use maud::{Markup, html};

use crate::Frame;
use crate::formats::title_of;
use crate::search::format_address;

/// A block of text with a button that copies it. `name` says what it is.
pub(crate) fn copyable(name: &str, text: &str) -> Markup {
    html! {
        figure.copy {
            figcaption { (name) }
            pre tabindex="0" { code { (text) } }
        }
    }
}

/// URL of this registry's index, as cargo writes it.
pub(crate) fn index_url(frame: &Frame<'_>) -> String {
    format!("sparse+{}/index/", frame.public_url)
}

/// The configuration that tells cargo about this registry. Its own provider for the token keeps the rest of the user's configuration as
/// it is.
pub(crate) fn cargo_configuration(frame: &Frame<'_>) -> Markup {
    let text = format!(
        "[registries.{}]\nindex = \"{}\"\ncredential-provider = \"cargo:token\"",
        frame.registry,
        index_url(frame)
    );
    html! {
        (copyable("~/.cargo/config.toml", &text))
        p.muted {
            "On Windows, the file is " code { "%USERPROFILE%\\.cargo\\config.toml" }
            ". To share the lines with your team, write them to " code { ".cargo/config.toml" }
            " in a repository instead. You need cargo 1.74 or newer."
        }
    }
}

/// The command that asks for a token.
pub(crate) fn cargo_login(frame: &Frame<'_>) -> Markup {
    let text = format!("cargo login --registry {}", frame.registry);
    copyable("Terminal", &text)
}

/// Links to the setup of other clients, if this registry has packages for them.
pub(crate) fn other_clients(formats: &[Format]) -> Markup {
    html! {
        @if !formats.is_empty() {
            p {
                "Set up other clients: "
                @for (place, format) in formats.iter().enumerate() {
                    @if place > 0 { ", " }
                    a href=(format_address("", *format)) { (title_of(*format)) }
                }
                "."
            }
        }
    }
}

/// Where a visitor without a token gets one.
pub(crate) fn first_token(frame: &Frame<'_>) -> Markup {
    html! {
        @if frame.is_local() {
            "If you started this registry with " code { "cratekeeper dev" } ", your terminal shows which file contains the first one."
        } @else { "An administrator can invite you. The link leads to your first one." }
    }
}

/// How to publish a first crate.
pub(crate) fn first_publish(frame: &Frame<'_>) -> Markup {
    let (registry, name) = (frame.registry, example_name(frame));
    let text = format!(
        "cargo new --lib --vcs none {name}\ncd {name}\ncargo publish --registry {registry}"
    );
    copyable("Terminal", &text)
}

/// Returns a name for a crate that is probably free, because every newcomer publishes one.
fn example_name(frame: &Frame<'_>) -> String {
    let Some(visitor) = frame.visitor else {
        return format!("hello-{}", frame.now_ms / 1000 % 1_000_000);
    };
    // The name of a crate has no dots and at most 64 characters.
    let login = visitor.login.as_str().replace('.', "-");
    format!("hello-{login}").chars().take(64).collect()
}
