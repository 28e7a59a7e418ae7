//! Turns readmes into safe HTML.

mod finished;
mod headings;
mod limited;
mod links;
mod markdown;
mod plain_urls;
mod prepared;

use std::sync::Arc;

use ammonia::Builder;
use cratekeeper_domain::decode_unless_binary;
use finished::finish;
use links::{ID_PREFIX, Links};
use markdown::{Markdown, TASK};
use maud::{Html, html};
use prepared::{DIVIDER, FORMATTING, prepare};

use crate::VersionUrl;
use crate::colors;
use crate::file_content::extension;

/// Attribute of every link in a readme.
const LINK_REL: &str = "nofollow noopener";

/// The readme of a version, as far as it is known.
#[derive(Debug, Clone)]
pub enum Readme {
    /// Safe HTML.
    Html(Arc<str>),
    Missing,
    /// The tarball could not be read in time.
    Later,
}

impl Readme {
    /// Converts the file at `path` of a version. Markdown becomes HTML, and other text stays as it is. Without `version`, the files have no pages, so
    /// relative links become text.
    pub fn new(version: Option<&VersionUrl>, path: &str, bytes: &[u8]) -> Readme {
        let text = decode_unless_binary(bytes).unwrap_or_default();
        if text.trim().is_empty() {
            return Readme::Missing;
        }
        let html = if is_markdown(path) {
            from_markdown(version, path, &text)
        } else {
            let markup = html! {
                @if let Some(language) = other_markup(path) {
                    p.muted { "This readme is written in " (language) ", and shown as plain text." }
                }
                pre.text tabindex="0" { (text) }
            };
            markup.into_string()
        };
        Readme::Html(html.into())
    }

    /// Leads to the source code instead of a readme that is too large.
    pub fn too_large(version: Option<&VersionUrl>, path: &str) -> Readme {
        let html = html! {
            p {
                "This readme is too large for this page. "
                @if let Some(version) = version { a href=(version.code(path)) { "Open the file" } }
            }
        };
        Readme::Html(html.into_string().into())
    }

    /// Returns the readme, or why there is none.
    pub(crate) fn shown(&self) -> Html {
        match self {
            Readme::Html(html) => Html::from_already_escaped(html.to_string()),
            Readme::Missing => html! { p.muted { "This version has no readme." } },
            Readme::Later => {
                html! { p.muted { "The readme is not ready yet. Reload this page in a moment." } }
            }
        }
    }
}

pub(crate) fn is_markdown(path: &str) -> bool {
    matches!(
        extension(path).as_str(),
        "md" | "markdown" | "mdown" | "mdwn" | "mkd" | "mkdn" | "mkdown"
    )
}

/// Names the language of a readme that is neither Markdown nor plain text.
fn other_markup(path: &str) -> Option<&'static str> {
    match extension(path).as_str() {
        "rst" => Some("reStructuredText"),
        "rdoc" => Some("RDoc"),
        "adoc" | "asciidoc" => Some("AsciiDoc"),
        "org" => Some("Org"),
        _ => None,
    }
}

pub(crate) fn from_markdown(version: Option<&VersionUrl>, path: &str, text: &str) -> String {
    let mut markdown = Markdown::new(without_front_matter(text));
    let mut html = String::with_capacity(2 * text.len());
    pulldown_cmark::html::push_html(&mut html, &mut markdown);
    let clean = sanitizer(Links::new(version, path)).clean(&prepare(&html));
    let mut html = finish(&String::from(clean));
    if markdown.is_cut() {
        let rest = html! {
            p {
                "This readme is shown in part. "
                @if let Some(version) = version { a href=(version.file(path)) { "Open the whole file" } }
            }
        };
        html.push_str(&rest.into_string());
    }
    html
}

/// Leaves out the block of settings at the top, which is for generators of websites.
fn without_front_matter(text: &str) -> &str {
    let Some(block) = text.strip_prefix("---\n") else {
        return text;
    };
    let mut lines = block.split_inclusive('\n');
    let has_settings = lines.clone().next().is_some_and(|line| line.contains(':'));
    if has_settings && lines.any(|line| matches!(line.trim_end(), "---" | "...")) {
        let rest: usize = lines.map(str::len).sum();
        return &text[text.len() - rest..];
    }
    text
}

/// Removes everything that is not allowed in a readme.
fn sanitizer(links: Links) -> Builder<'static> {
    let mut sanitizer = Builder::default();
    sanitizer
        .add_tags(&FORMATTING)
        .add_tags([DIVIDER])
        .add_generic_attributes(&["align", "dir", "id"])
        .add_tag_attributes("a", &["name"])
        .add_allowed_classes("div", &["footnote-definition"])
        .add_allowed_classes("span", &colors::CLASSES)
        .add_allowed_classes("span", &[TASK])
        // Images below the visible part of the page are loaded when they are needed.
        .set_tag_attribute_value("img", "loading", "lazy")
        // Wide code and tables can be scrolled with the keyboard.
        .set_tag_attribute_value("pre", "tabindex", "0")
        .set_tag_attribute_value("table", "tabindex", "0")
        // In a language that is written from right to left, bullets and columns begin on the right, too.
        .set_tag_attribute_value("blockquote", "dir", "auto")
        .set_tag_attribute_value("ol", "dir", "auto")
        .set_tag_attribute_value("table", "dir", "auto")
        .set_tag_attribute_value("ul", "dir", "auto")
        .link_rel(Some(LINK_REL))
        .id_prefix(Some(ID_PREFIX))
        .attribute_filter(move |element, attribute, value| {
            links.rewrite(element, attribute, value)
        });
    sanitizer
}
