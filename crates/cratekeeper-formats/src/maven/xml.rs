//! Walks through the XML of POMs and version lists, without building a tree.

use xmlparser::{ElementEnd, Token, Tokenizer};

const DEPTH_MAX: usize = 200;
/// `#x10ffff;` is the longest one that is replaced.
const ENTITY_BYTES_MAX: usize = 9;

pub(super) enum Node<'a> {
    /// The path of an element from the root, and its own trimmed text. It comes after its children.
    Element(&'a [&'a str], &'a str),
    Comment(&'a str),
}

/// Passes each element and comment to `visit`. The error is the reason why the document is invalid.
pub(super) fn walk(xml: &str, mut visit: impl FnMut(Node<'_>)) -> Result<(), String> {
    let (mut path, mut content) = (Vec::<&str>::new(), String::new());
    // What the parents contain before the open element.
    let mut parents = Vec::<String>::new();
    for token in Tokenizer::from(xml.trim_start()) {
        match token.map_err(|error| error.to_string())? {
            Token::ElementStart { .. } if path.len() == DEPTH_MAX => {
                return Err("its elements are nested too deeply".to_owned());
            }
            Token::ElementStart { local, .. } => {
                path.push(local.as_str());
                parents.push(std::mem::take(&mut content));
            }
            Token::ElementEnd { end, .. } if end != ElementEnd::Open => {
                visit(Node::Element(&path, content.trim()));
                path.pop();
                content = parents.pop().unwrap_or_default();
            }
            Token::Text { text } => content.push_str(&unescaped(text.as_str())),
            Token::Cdata { text, .. } => content.push_str(text.as_str()),
            Token::Comment { text, .. } => visit(Node::Comment(text.as_str())),
            _ => {}
        }
    }
    if path.is_empty() { Ok(()) } else { Err("it ends too early".to_owned()) }
}

/// Replaces the entities of XML. Others stay, because they only occur in descriptions.
pub(crate) fn unescaped(text: &str) -> String {
    let mut unescaped = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('&') {
        unescaped.push_str(before);
        let end = after.bytes().take(ENTITY_BYTES_MAX).position(|b| b == b';');
        let entity = end.and_then(|end| {
            let c = match &after[..end] {
                "amp" => '&',
                "lt" => '<',
                "gt" => '>',
                "quot" => '"',
                "apos" => '\'',
                entity => char::from_u32(match entity.strip_prefix("#x") {
                    Some(hex) => u32::from_str_radix(hex, 16).ok()?,
                    None => entity.strip_prefix('#')?.parse().ok()?,
                })?,
            };
            Some((c, &after[end + 1..]))
        });
        let (c, after) = entity.unwrap_or(('&', after));
        unescaped.push(c);
        rest = after;
    }
    unescaped + rest
}
