//! The row that all lists of packages, people and teams use. It has one link, so that its name stands out.

use maud::{Markup, Render, html};

/// An item of a `ul.rows`.
#[derive(Debug, Default)]
pub(crate) struct Row {
    /// The tile of a format, or an avatar.
    pub picture: Markup,
    /// Empty for what has no page.
    pub address: String,
    pub name: Markup,
    /// What follows the name, such as a version or a badge.
    pub after: Markup,
    /// The second line, without links. What does not fit is cut.
    pub text: Markup,
    /// What stands at the right edge. Each part has the class `end`.
    pub end: Markup,
}

impl Render for Row {
    fn render(&self) -> Markup {
        html! {
            li {
                (self.picture)
                div.about {
                    @if self.address.is_empty() { strong { (self.name) } } @else { a.name href=(self.address) { (self.name) } }
                    " " (self.after)
                    @if !self.text.0.is_empty() { p { (self.text) } }
                }
                (self.end)
            }
        }
    }
}

/// Returns the first letters of a login or a team, in a circle.
pub(crate) fn avatar(name: &str) -> Markup {
    let letters: String = name.chars().take(2).collect();
    html! { span.avatar aria-hidden="true" { (letters) } }
}
