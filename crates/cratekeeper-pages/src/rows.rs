//! The row that all lists of packages, people and teams use. It has one link, so that its name stands out.

use maud::{Html, Output, ToHtml, html};

use crate::html_size::HtmlSize;

/// An item of a `ul.rows`.
#[derive(Debug, Default)]
pub(crate) struct Row {
    /// The tile of a format, or an avatar.
    pub picture: Html,
    /// Empty for what has no page.
    pub address: String,
    pub name: Html,
    /// What follows the name, such as a version or a badge.
    pub after: Html,
    /// The second line, without links. What does not fit is cut.
    pub text: Html,
    /// What stands at the right edge. Each part has the class `end`.
    pub end: Html,
}

impl ToHtml for Row {
    fn append_html_to(&self, output: &mut Output) {
        output.push(html! {
            li {
                (self.picture)
                div.about {
                    @if self.address.is_empty() { strong { (self.name) } } @else { a.name href=(self.address) { (self.name) } }
                    " " (self.after)
                    @if !self.text.is_empty() { p { (self.text) } }
                }
                (self.end)
            }
        });
    }
}

/// Returns the first letters of a login or a team, in a circle.
pub(crate) fn avatar(name: &str) -> Html {
    let letters: String = name.chars().take(2).collect();
    html! { span.avatar aria-hidden="true" { (letters) } }
}
