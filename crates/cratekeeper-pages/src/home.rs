//! `/`: the most important crates, and how to use the registry.

use cratekeeper_domain::Format;
use maud::{Markup, html};

use crate::crate_list::cards;
use crate::formats::title_of;
use crate::search::format_address;
use crate::setup::{cargo_configuration, cargo_login, first_publish, first_token};
use crate::words::counted;
use crate::{Frame, ListedCrate};

#[derive(Debug)]
pub struct HomePage<'a> {
    /// `None` for visitors who must sign in before they see crates.
    pub catalog: Option<&'a Catalog>,
    /// Other formats that this registry serves.
    pub formats: &'a [Format],
}

/// What the registry contains.
#[derive(Debug)]
pub struct Catalog {
    /// Number of crates that can be used.
    pub crates: usize,
    /// Crates on which others depend, the most used first.
    pub used: Vec<ListedCrate>,
    /// Crates with new versions, newest first.
    pub updated: Vec<ListedCrate>,
}

impl HomePage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            h1 { (frame.registry) }
            (self.other_formats(frame))
            @match self.catalog {
                None => {
                    p.lead { "Sign in to see the crates of this registry." }
                    p { a.button.main href="/login/token?next=/" { "Sign in" } }
                    (steps(frame))
                }
                Some(Catalog { crates: 0, .. }) => {
                    p.lead { "This registry is ready for its first crate." }
                    (steps(frame))
                }
                Some(catalog) => {
                    p.lead { a href=(self.all_crates()) { (counted(catalog.crates as u64, "crate")) } " on " (frame.host()) }
                    @if let Some(visitor) = frame.visitor {
                        p.me { a href={ "/users/" (visitor.login) } { "Your packages" } " " a href="/me/problems" { "Their problems" } }
                    }
                    details.setup { summary { "Set up cargo, or publish a crate" } (steps(frame)) }
                    div.columns {
                        (list("Most used", &catalog.used, frame.now_ms))
                        (list("New and updated", &catalog.updated, frame.now_ms))
                    }
                }
            }
        };
        frame.document("", &content)
    }
}

impl HomePage<'_> {
    /// Returns the address of the list of all crates.
    fn all_crates(&self) -> String {
        match self.formats {
            [] => "/search".to_owned(),
            _ => format_address("", Format::Crate),
        }
    }

    /// Links to the packages of other formats, and to how they are published.
    fn other_formats(&self, frame: &Frame<'_>) -> Markup {
        html! {
            @if !self.formats.is_empty() && frame.may_read() {
                nav.tabs aria-label="Formats" {
                    a href="/" aria-current="page" { "Crates" }
                    @for format in self.formats { a href=(format_address("", *format)) { (title_of(*format)) } }
                }
            }
        }
    }
}

fn steps(frame: &Frame<'_>) -> Markup {
    html! {
        ol.steps {
            li {
                h2 { "Tell cargo about this registry" }
                p { "Append these lines to cargo's configuration. Create the file if it does not exist." }
                (cargo_configuration(frame))
            }
            li {
                h2 { "Log in" }
                p {
                    @if frame.members_only { "You need a token to use and publish crates. " }
                    @else { "You need a token only to publish. " }
                    @if frame.visitor.is_some() { "Create one on " a href="/me" { "your account page" } ". " }
                    @else { (first_token(frame)) " " }
                    "Run this, and paste it:"
                }
                (cargo_login(frame))
            }
            li {
                h2 { "Publish a crate" }
                p {
                    "These commands create and publish a small one. "
                    "To publish a crate that you have, run only the last command in its folder."
                }
                (first_publish(frame))
            }
        }
    }
}

fn list(title: &str, crates: &[ListedCrate], now_ms: u64) -> Markup {
    html! {
        @if !crates.is_empty() {
            section {
                h2 { (title) }
                (cards(crates, now_ms))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Login;

    use super::*;
    use crate::Visitor;

    fn catalog(names: &[&str]) -> Catalog {
        let crates = || names.iter().map(|name| ListedCrate::example(name, &[]));
        Catalog {
            crates: names.len(),
            used: crates().collect(),
            updated: crates().collect(),
        }
    }

    #[test]
    fn newcomers_can_copy_every_step() {
        for catalog in [None, Some(catalog(&[])), Some(catalog(&["anvils"]))] {
            let page = HomePage {
                catalog: catalog.as_ref(),
                formats: &[],
            };
            let html = page.render(&Frame::EXAMPLE);
            for text in [
                "[registries.acme-crates]\nindex = &quot;sparse+https://crates.example.com/index/&quot;",
                "cargo login --registry acme-crates",
                "cargo publish --registry acme-crates",
            ] {
                assert!(html.contains(text), "{text} in {html}");
            }
        }
    }

    #[test]
    fn lists_appear_with_the_first_crate() {
        let shown = |names: &[&str]| {
            let catalog = catalog(names);
            let page = HomePage {
                catalog: Some(&catalog),
                formats: &[Format::Npm],
            };
            page.render(&Frame::EXAMPLE)
        };
        let empty = shown(&[]);
        assert!(empty.contains("ready for its first crate") && !empty.contains("Most used"));
        let full = shown(&["anvils"]);
        assert!(full.contains("<h1>acme-crates</h1>") && full.contains(">1 crate</a>"));
        assert!(full.contains("Most used") && full.contains("New and updated"));
        let npm = r#"<a href="/search?q=format%3Anpm&amp;page=1">npm</a>"#;
        assert!(full.contains(npm), "{full}");
    }

    #[test]
    fn visitors_who_must_sign_in_see_only_the_setup() {
        let frame = Frame {
            members_only: true,
            ..Frame::EXAMPLE
        };
        let page = HomePage {
            catalog: None,
            formats: &[Format::Npm],
        };
        let html = page.render(&frame);
        assert!(
            html.contains(r#"href="/login/token?next=/""#) && !html.contains(r#"href="/search"#)
        );
    }

    #[test]
    fn newcomers_get_different_names_for_their_first_crates() {
        let page = HomePage {
            catalog: None,
            formats: &[],
        };
        let login = Login::parse("j.doe").expect("a login");
        let visitor = Visitor {
            login: &login,
            admin: false,
        };
        let frame = Frame {
            visitor: Some(visitor),
            ..Frame::EXAMPLE
        };
        assert!(page.render(&frame).contains("--vcs none hello-j-doe\n"));
        let later = Frame {
            now_ms: Frame::EXAMPLE.now_ms + 1000,
            ..Frame::EXAMPLE
        };
        assert_ne!(page.render(&Frame::EXAMPLE), page.render(&later));
    }
}
