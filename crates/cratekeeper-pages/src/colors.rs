//! Colors Rust code. The colors of the classes are in `style/code.css`.

use std::fmt::Write;

use cratekeeper_domain::is_hidden;
use maud::{Html, ToHtml};
use ra_ap_rustc_lexer::{FrontmatterAllowed, LiteralKind, TokenKind, tokenize};

/// All classes, so that readmes may have them.
pub(crate) static CLASSES: [&str; 7] =
    ["c-comment", "c-hidden", "c-keyword", "c-lifetime", "c-macro", "c-number", "c-text"];

const KEYWORDS: [&str; 38] = [
    "Self", "as", "async", "await", "break", "const", "continue", "crate", "dyn", "else", "enum",
    "extern", "false", "fn", "for", "if", "impl", "in", "let", "loop", "match", "mod", "move",
    "mut", "pub", "ref", "return", "self", "static", "struct", "super", "trait", "true", "type",
    "unsafe", "use", "where", "while",
];

/// Returns the code with colors.
pub(crate) fn color(code: &str) -> Html {
    let mut html = String::with_capacity(2 * code.len());
    for (class, text) in pieces(code) {
        push(&mut html, class, text);
    }
    Html::from_already_escaped(html)
}

/// Returns code in another language, without colors.
pub(crate) fn plain(code: &str) -> Html {
    let mut html = String::with_capacity(code.len() + code.len() / 8);
    push(&mut html, None, code);
    Html::from_already_escaped(html)
}

/// Splits code into pieces. Each has at most one class.
pub(crate) fn pieces(code: &str) -> impl Iterator<Item = (Option<&'static str>, &str)> {
    let mut rest = code;
    tokenize(code, FrontmatterAllowed::No).map(move |token| {
        let (text, after) = rest.split_at(token.len as usize);
        rest = after;
        (class(token.kind, text, after), text)
    })
}

/// Appends the text, escaped and with its class.
pub(crate) fn push(html: &mut String, class: Option<&str>, text: &str) {
    match class {
        Some(class) if !text.is_empty() => {
            html.push_str("<span class=\"");
            html.push_str(class);
            html.push_str("\">");
            push_visible(html, text);
            html.push_str("</span>");
        }
        _ => push_visible(html, text),
    }
}

/// Appends escaped text. A mark such as `U+202E` replaces each hidden character.
fn push_visible(html: &mut String, text: &str) {
    let mut rest = text;
    while let Some((start, letter)) = rest.char_indices().find(|(_, letter)| is_hidden(*letter)) {
        html.push_str(&rest[..start].to_html().into_string());
        let _ = write!(html, "<span class=\"c-hidden\">U+{:04X}</span>", u32::from(letter));
        rest = &rest[start + letter.len_utf8()..];
    }
    html.push_str(&rest.to_html().into_string());
}

/// Guesses whether a code block without a language is Rust. Many contain commands, the output of a program, or a tree of files.
pub(crate) fn looks_like_rust(code: &str) -> bool {
    let mut statements = false;
    for token in tokenize(code, FrontmatterAllowed::No) {
        match token.kind {
            TokenKind::Semi | TokenKind::OpenBrace => statements = true,
            TokenKind::Unknown
            | TokenKind::InvalidIdent
            | TokenKind::UnknownPrefix
            | TokenKind::Dollar
            | TokenKind::Literal {
                kind:
                    LiteralKind::Str { terminated: false } | LiteralKind::Char { terminated: false },
                ..
            } => return false,
            _ => {}
        }
    }
    statements
}

fn class(kind: TokenKind, text: &str, after: &str) -> Option<&'static str> {
    match kind {
        TokenKind::LineComment { .. } | TokenKind::BlockComment { .. } => Some("c-comment"),
        TokenKind::Literal {
            kind: LiteralKind::Int { .. } | LiteralKind::Float { .. }, ..
        } => Some("c-number"),
        TokenKind::Literal { .. } => Some("c-text"),
        TokenKind::Lifetime { .. } | TokenKind::RawLifetime => Some("c-lifetime"),
        TokenKind::Ident if KEYWORDS.contains(&text) => Some("c-keyword"),
        TokenKind::Ident if after.starts_with('!') && !after.starts_with("!=") => Some("c-macro"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rust_is_colored_and_escaped() {
        let colored = color("let a: &'a str = \"<b>\"; // 1\nassert!(a != x!(2));").into_string();
        assert_eq!(
            colored,
            "<span class=\"c-keyword\">let</span> a: &amp;<span class=\"c-lifetime\">'a</span> str = \
             <span class=\"c-text\">&quot;&lt;b&gt;&quot;</span>; <span class=\"c-comment\">// 1</span>\n\
             <span class=\"c-macro\">assert</span>!(a != <span class=\"c-macro\">x</span>!(<span class=\"c-number\">2</span>));"
        );
    }

    #[test]
    fn code_is_never_lost() {
        for code in ["'", "\"open", "/* open", "r#\"open", "a\u{301} 🦀 №", "\r\n\0"] {
            let again: String = pieces(code).map(|(_, text)| text).collect();
            assert_eq!(again, code);
        }
    }

    #[test]
    fn commands_and_trees_are_not_taken_for_rust() {
        assert!(looks_like_rust("let anvils = Anvils::new();"));
        for other in [
            "$ cargo install anvils; anvils",
            "src/\n├── lib.rs;",
            "cargo add anvils",
            "Don't panic;",
        ] {
            assert!(!looks_like_rust(other), "{other}");
        }
    }
}
