//! The frame around every page: head, header with the search box, and footer.

mod header;

use cratekeeper_domain::{Format, Login};
use maud::{DOCTYPE, Html, html};

use crate::ClusterState;
use crate::addresses::encode_value;
use crate::assets;
use crate::feed::feed_of_page;

/// What a page needs in addition to its content.
#[derive(Debug, Clone, Copy)]
pub struct Frame<'a> {
    /// URL of the registry, without a trailing slash.
    pub public_url: &'a str,
    /// Name of the registry in cargo's configuration.
    pub registry: &'a str,
    /// Release of this node.
    pub release: &'a str,
    /// The account that is signed in.
    pub visitor: Option<Visitor<'a>>,
    /// True if only accounts may read the registry.
    pub members_only: bool,
    /// Formats whose builds also get public packages through the registry, from a mirror or a fallback.
    pub public_formats: &'a [Format],
    /// True if the registry has an upstream.
    pub has_mirrors: bool,
    /// Path and query of this page. Sign-in returns to it.
    pub here: &'a str,
    /// Text of the search box.
    pub search: &'a str,
    /// Shown above every page, for example while this node has no contact with a majority.
    pub warning: Option<&'a str>,
    /// Only administrators see it. `None` if it is unknown, or too old.
    pub cluster: Option<&'a ClusterState>,
    pub now_ms: u64,
}

#[derive(Debug, Clone, Copy)]
pub struct Visitor<'a> {
    pub login: &'a Login,
    /// True if the visitor may open the pages for administrators.
    pub admin: bool,
}

impl Frame<'_> {
    /// Returns the whole document. `title` names the page, and is empty on the home page.
    pub(crate) fn document(&self, title: &str, content: &Html) -> String {
        let search = html! { @if self.may_read() { (self.search_box("Search")) } };
        self.framed(title, &search, content)
    }

    /// Returns a document that begins with a large search box, instead of the one in the header.
    pub(crate) fn document_with_search(&self, title: &str, hint: &str, content: &Html) -> String {
        let content = html! { (self.search_box(hint)) (content) };
        self.framed(title, &Html::default(), &content)
    }

    fn framed(&self, title: &str, search: &Html, content: &Html) -> String {
        let name = self.registry;
        let document = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { @if title.is_empty() { (name) } @else { (title) " · " (name) } }
                    link rel="icon" href=(assets::ICON.path()) type="image/svg+xml";
                    link rel="stylesheet" href=(assets::STYLE.path());
                    script src=(assets::SCRIPT.path()) defer {}
                    @if self.may_read() {
                        link rel="alternate" type="application/atom+xml" title="New versions" href=(feed_of_page(self.here));
                    }
                }
                body {
                    a.skip href="#content" { "Skip to content" }
                    (self.header(search))
                    @if let Some(warning) = self.warning {
                        p.notice.warning role="status" { (warning) }
                    }
                    main #content { (content) }
                    (self.footer())
                }
            }
        };
        document.into_string()
    }

    /// True if this visitor may see packages.
    pub(crate) fn may_read(&self) -> bool {
        !self.members_only || self.visitor.is_some()
    }

    /// True if clients of this format need no other registry.
    pub(crate) fn serves_public(&self, format: Format) -> bool {
        self.public_formats.contains(&format)
    }

    /// True if only browsers on the machine of the registry can open its address.
    pub(crate) fn is_local(&self) -> bool {
        let host = self.host();
        host.starts_with("127.") || host.starts_with("localhost")
    }

    /// Host of the registry, with its port.
    pub(crate) fn host(&self) -> &str {
        let url = self.public_url;
        url.split_once("://").map_or(url, |(_scheme, host)| host)
    }

    fn search_box(&self, hint: &str) -> Html {
        html! {
            form.find role="search" action="/search" {
                input type="search" name="q" value=(self.search) placeholder=(hint) aria-label="Search packages"
                    autocomplete="off" spellcheck="false";
                button aria-label="Search" {
                    svg width="18" height="18" viewBox="0 0 20 20" aria-hidden="true" { circle cx="8.5" cy="8.5" r="6" {} path d="m13 13 5 5" {} }
                }
            }
        }
    }

    /// Address of the page with all ways to sign in, which returns to this page.
    fn sign_in_address(&self) -> String {
        if self.here.starts_with("/login") {
            return self.here.to_owned();
        }
        format!("/login/token?next={}", encode_value(self.here))
    }

    fn footer(&self) -> Html {
        html! {
            footer.foot {
                span { "Cratekeeper " (self.release) }
                @if self.may_read() {
                    a href="/setup" { "Set up a computer" }
                    @if self.visitor.is_some() { a href="/recall" { "Recall" } }
                    a href="/api/openapi.json" { "API" }
                    a href=(feed_of_page(self.here)) { "Feed" }
                }
            }
        }
    }
}

#[cfg(test)]
impl Frame<'static> {
    /// A page of a public registry, for a visitor who is signed out.
    pub(crate) const EXAMPLE: Frame<'static> = Frame {
        public_url: "https://crates.example.com",
        registry: "acme-crates",
        release: "1.0.0",
        visitor: None,
        members_only: false,
        public_formats: &[],
        has_mirrors: false,
        here: "/me",
        search: "",
        warning: None,
        cluster: None,
        now_ms: 1_795_262_400_000,
    };

    /// The example, for a visitor who is signed in.
    pub(crate) fn example_for(login: &Login, admin: bool) -> Frame<'_> {
        Frame { visitor: Some(Visitor { login, admin }), ..Frame::EXAMPLE }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sign_in_returns_to_the_same_page() {
        let address = |here| {
            let frame = Frame { here, ..Frame::EXAMPLE };
            frame.sign_in_address()
        };
        assert_eq!(address("/crates/a"), "/login/token?next=/crates/a");
        assert_eq!(
            address("/search?q=a%26b+c&page=2"),
            "/login/token?next=/search%3Fq%3Da%2526b%2Bc%26page%3D2"
        );
        assert_eq!(address("/login?next=/me"), "/login?next=/me");
    }
}
