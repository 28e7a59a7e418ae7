//! How people set up their clients, install a package and publish one. All pages get these steps from here.

mod chooser;
mod clients;
mod install;
mod page;
mod step;
mod token;

use std::collections::BTreeSet;

pub(crate) use clients::images::is_runnable;
use cratekeeper_domain::{Format, TokenId};
pub(crate) use install::Install;
use maud::{Html, html};
pub use page::{NewToken, SetupPage};
pub(crate) use step::word;
pub(crate) use token::first_token;

use crate::Frame;

/// What the steps depend on: the formats of the registry, and what the visitor has and may know.
#[derive(Debug, Clone)]
pub struct Setup {
    /// One for each format that the registry serves.
    pub clients: Vec<ClientSetup>,
    /// The format whose steps are open.
    pub chosen: Option<Format>,
    /// Where the visitor's recent downloads come from, as the beginnings of their IDs: `pypi:`, `npm:@acme/`, `go:example.com/acme`, `crates-io/`, or nothing for crates.
    pub sources: BTreeSet<String>,
    /// True if the account is only some weeks old.
    pub is_new_account: bool,
    /// True if the role of the visitor does not allow publishing.
    pub only_reads: bool,
    /// ID of the token that the button creates. `None` if the visitor cannot create one that clients can use.
    pub next_token: Option<TokenId>,
    pub tokens_from: TokenSource,
}

/// Where the visitor gets a token with all rights of the account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenSource {
    /// The visitor has signed in with the company account.
    Button,
    /// The visitor has to do that first, because a token cannot create a stronger one.
    Provider,
    Invitation,
}

#[derive(Debug, Clone)]
pub struct ClientSetup {
    pub format: Format,
    /// The visitor's best token for this format.
    pub token: Option<FittingToken>,
    /// Name and version of a package that the visitor can install.
    pub example: Option<(String, String)>,
    /// How names begin that the visitor can create, such as `@acme/`.
    pub prefix: Option<String>,
    /// A name that the visitor can give to a first package.
    pub first_name: Option<String>,
}

/// A token with which a client can install packages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FittingToken {
    /// `None` for the token that the visitor signed in with, or has just got.
    pub name: Option<String>,
    pub publishes: bool,
}

impl ClientSetup {
    /// Returns the set-up for a visitor about whom nothing is known.
    pub fn new(format: Format) -> ClientSetup {
        ClientSetup { format, token: None, example: None, prefix: None, first_name: None }
    }
}

/// A visitor who is signed out, in a registry that has only crates.
impl Default for Setup {
    fn default() -> Setup {
        Setup {
            clients: vec![ClientSetup::new(Format::Crate)],
            chosen: None,
            sources: BTreeSet::new(),
            is_new_account: false,
            only_reads: false,
            next_token: None,
            tokens_from: TokenSource::Invitation,
        }
    }
}

impl Setup {
    /// Returns whether the account is new, and has downloaded nothing yet.
    pub fn is_newcomer(&self) -> bool {
        self.is_new_account && self.sources.is_empty()
    }

    /// Returns whether the account has recently downloaded a package of this format from here.
    pub fn has_used(&self, format: Format) -> bool {
        let beginning = format!("{}:", format.as_str());
        match format {
            Format::Crate => self.sources.contains(""),
            _ => self.sources.iter().any(|it| it.starts_with(&beginning)),
        }
    }

    fn client(&self, format: Format) -> Option<&ClientSetup> {
        self.clients.iter().find(|it| it.format == format)
    }
}

/// A block of text with a button that copies it. `name` says what it is.
pub(crate) fn copyable(name: &str, text: &str) -> Html {
    html! {
        figure.copy {
            figcaption { (name) }
            pre tabindex="0" { code { (text) } }
        }
    }
}

/// The commands that connect all clients.
fn setup_commands(frame: &Frame<'_>) -> Html {
    let url = word(frame.public_url);
    copyable("On your computer", &format!("cratekeeper login {url} &&\ncratekeeper setup"))
}

/// URL of this registry's index, as cargo writes it.
pub(crate) fn index_url(frame: &Frame<'_>) -> String {
    format!("sparse+{}/index/", frame.public_url)
}

/// Returns the address of the steps for a format.
pub(crate) fn setup_address(format: Format) -> String {
    format!("/setup?format={}", format.word())
}

#[cfg(test)]
mod tests;
