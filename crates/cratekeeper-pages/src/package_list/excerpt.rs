//! Short forms of names and descriptions, in which the searched words are marked.

use maud::{Html, html};

/// Descriptions can be much longer than a page.
const DESCRIPTION_BYTES_MAX: usize = 250;
/// More marks in one line help no one.
const MARKS_MAX: usize = 3;

/// Returns the beginning of a long text.
pub(crate) fn beginning(text: &str) -> String {
    cut(text, DESCRIPTION_BYTES_MAX)
}

/// Returns as much of a text as fits into so many bytes of HTML, with an ellipsis if there is more.
pub(crate) fn cut(text: &str, bytes_max: usize) -> String {
    let mut bytes = 0;
    for (start, letter) in text.char_indices() {
        bytes += match letter {
            '"' | '&' | '<' | '>' => "&quot;".len(),
            _ => letter.len_utf8(),
        };
        if bytes > bytes_max {
            return format!("{}…", text[..start].trim_end());
        }
    }
    text.to_owned()
}

/// The words to mark, longest first.
#[derive(Debug, Default)]
pub(crate) struct Marks(Vec<String>);

impl Marks {
    pub(crate) fn new(searched: &str) -> Marks {
        let words = searched.split(|letter: char| !letter.is_alphanumeric());
        let mut words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        // Next to other words, those such as "to" are not what was found.
        let shortest = if words.len() == 1 { 2 } else { 3 };
        words.retain(|word| word.len() >= shortest);
        words.sort_by_key(|word| std::cmp::Reverse(word.len()));
        Marks(words.into_iter().map(str::to_ascii_lowercase).collect())
    }

    /// A search finds words in any part of a name.
    pub(super) fn in_name(&self, name: &str) -> Html {
        self.mark(name, |_| true)
    }

    /// In other texts, it only finds the beginnings of words.
    pub(super) fn in_text(&self, text: &str) -> Html {
        self.mark(text, |before| !before.ends_with(char::is_alphanumeric))
    }

    fn mark(&self, text: &str, may_follow: fn(&str) -> bool) -> Html {
        // Unlike `to_lowercase`, this keeps each letter in its place.
        let lower = text.to_ascii_lowercase();
        let (mut parts, mut done) = (Vec::new(), 0);
        for (start, _) in text.char_indices() {
            if start < done || parts.len() == MARKS_MAX || !may_follow(&text[..start]) {
                continue;
            }
            let mut words = self.0.iter();
            if let Some(word) = words.find(|word| lower[start..].starts_with(word.as_str())) {
                let end = start + word.len();
                parts.push((&text[done..start], &text[start..end]));
                done = end;
            }
        }
        html! {
            @for (before, found) in parts { (before) mark { (found) } }
            (&text[done..])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::html_size::HtmlSize;
    use crate::random_texts::random_texts;

    #[test]
    fn marks_and_cuts_keep_any_text() {
        // The lower case of the last four has another length.
        let parts = ["ab", "AB", "k", "ß", " ", "-", "<mark>", "\"&", "ẞ", "\u{212a}", "Ⱥ", "İ"];
        let texts: Vec<String> = random_texts(&parts).take(2000).collect();
        for (place, pair) in texts.windows(2).enumerate() {
            let (text, bytes_max) = (&pair[0], place % 100);
            let escaped = html! { (text) }.into_string();
            for marks in [text, &text.to_lowercase(), &pair[1]].map(|it| Marks::new(it)) {
                for marked in [marks.in_name(text), marks.in_text(text)] {
                    let unmarked =
                        marked.into_string().replace("<mark>", "").replace("</mark>", "");
                    assert_eq!(unmarked, escaped);
                }
            }
            let short = cut(text, bytes_max);
            let kept = short.trim_end_matches('…');
            assert!(text.starts_with(kept), "{text}");
            assert!(html! { (kept) }.bytes() <= bytes_max, "{text}");
            assert!(text.starts_with(crate::limit_query(text)));
        }
    }

    #[test]
    fn texts_are_cut_by_their_size_in_html() {
        assert_eq!(cut("größer", 8), "größer");
        assert_eq!(cut("größer", 5), "grö…");
        assert_eq!(cut("a \"b\"", 7), "a…");
        assert_eq!(cut("", 0), "");
    }

    #[test]
    fn searched_words_are_marked_and_texts_stay_text() {
        let marks = Marks::new("to HTTP <mark> größe");
        assert_eq!(
            marks.in_text("İ <b>Http</b> to xhttp: Größe").into_string(),
            "İ &lt;b&gt;<mark>Http</mark>&lt;/b&gt; to xhttp: <mark>Größe</mark>"
        );
        assert_eq!(marks.in_name("xhttp").into_string(), "x<mark>http</mark>");
        let many = marks.in_text(&"http ".repeat(9)).into_string();
        assert_eq!(many.matches("<mark>").count(), MARKS_MAX);
    }
}
