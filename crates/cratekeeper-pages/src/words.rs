//! Lists, messages and permissions as people read them.

use cratekeeper_domain::words::{listed, some_of};
use cratekeeper_domain::{ContentDigest, Format, Pattern, Scope};
use maud::{Html, html};

/// Maximum number of crate patterns in the description of a token or a trusted pipeline.
const PATTERNS_SHOWN_MAX: usize = 5;

/// Shortens a digest to what people can still recognize. Versions and tags stay as they are.
pub(crate) fn short_release(release: &str) -> &str {
    const DIGEST_CHARS: usize = "sha256:".len() + 12;
    match ContentDigest::parse(release) {
        Ok(_) => release.get(..DIGEST_CHARS).unwrap_or(release),
        Err(_) => release,
    }
}

/// Returns `a, b, c`.
pub(crate) fn with_commas(items: impl IntoIterator<Item = Html>) -> Html {
    html! { @for (place, item) in items.into_iter().enumerate() { @if place > 0 { ", " } (item) } }
}

/// Returns `a, b or c`.
pub(crate) fn alternatives(items: &[Html]) -> Html {
    html! {
        @for (place, item) in items.iter().enumerate() {
            @if place > 0 { @if place + 1 == items.len() { " or " } @else { ", " } }
            (item)
        }
    }
}

/// Turns an error message into a sentence: messages start in lower case and end without a period.
pub(crate) fn sentence(message: &str) -> Html {
    let end = if message.ends_with(['.', '?', '!']) { "" } else { "." };
    html! { (with_code(&capitalized(message))) (end) }
}

/// Shows a text of the rules. What it has between backticks is code.
pub(crate) fn with_code(text: &str) -> Html {
    let parts: Vec<&str> = text.split('`').collect();
    let is_code = |place: usize| place % 2 == 1 && place + 1 < parts.len();
    html! {
        @for (place, part) in parts.iter().enumerate() {
            @if is_code(place) { code { (part) } } @else { (part) }
        }
    }
}

fn pattern_in_words(pattern: &Pattern) -> String {
    let text = pattern.as_str();
    let format = match text.strip_suffix('*') {
        Some("") => Some(Format::Crate),
        Some(prefix) => prefix.strip_suffix(':').and_then(Format::named),
        None => None,
    };
    match format {
        Some(format) => format!("all {}s", format.noun()),
        None => text.to_owned(),
    }
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_uppercase().to_string());
    first.unwrap_or_default() + letters.as_str()
}

pub(crate) fn scopes_in_words(scopes: &[Scope]) -> String {
    listed(scopes.iter().map(|scope| scope.as_str()))
}

/// Returns which packages a token or a trusted pipeline may change, such as `acme-*, all images`.
pub(crate) fn crates_in_words(crates: &[Pattern]) -> String {
    if crates.is_empty() {
        return "all crates".to_owned();
    }
    some_of(crates.iter().map(pattern_in_words), PATTERNS_SHOWN_MAX)
}

/// Names a rule, without an article. People never chose the name of a denial, so this says what it denies.
pub(crate) fn named_rule(name: &str) -> String {
    match cratekeeper_api::mirrored::denied_target(name) {
        Some(target) => format!("denial of {target}"),
        None => format!("rule “{name}”"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_for_whole_formats_have_names() {
        let words = |patterns: &[&str]| {
            let patterns = patterns.iter().map(|it| Pattern::parse(it));
            crates_in_words(&patterns.collect::<Result<Vec<_>, _>>().expect("patterns"))
        };
        assert_eq!(words(&[]), "all crates");
        let some = ["*", "npm*", "npm:*", "npm:@acme/*", "image:a"];
        let expected = "all crates, npm*, all npm packages, npm:@acme/*, image:a";
        assert_eq!(words(&some), expected);
    }

    #[test]
    fn a_message_becomes_a_sentence() {
        let shown = |message| sentence(message).into_string();
        assert_eq!(shown("try again; or not"), "Try again; or not.");
        assert_eq!(shown("Done."), "Done.");
        assert_eq!(shown(""), ".");
        assert_eq!(shown("run `a <b>`"), "Run <code>a &lt;b&gt;</code>.");
        assert_eq!(shown("`a` is taken"), "<code>a</code> is taken.");
    }
}
