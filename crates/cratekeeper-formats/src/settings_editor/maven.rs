//! Maven's `settings.xml`. A key is a list such as `mirrors`, and the `<id>` of an element in it. The value is the text of that element.

use std::ops::Range;

use cratekeeper_domain::Rejection;
use serde_json::{Value as Json, json};
use xmlparser::{ElementEnd, Token, Tokenizer};

use super::Syntax;
use super::merge::is_comment;
use super::syntax::{indentation, invalid_line, line_at, remove, replace};

const LISTS: [&str; 3] = ["mirrors", "profiles", "servers"];
const DEPTH_MAX: usize = 64;
const STEP: &str = "  ";

struct Element<'a> {
    name: &'a str,
    span: Range<usize>,
    /// Where its content is. `None` for `<name/>`.
    inside: Option<Range<usize>>,
    children: Vec<Element<'a>>,
}

impl Element<'_> {
    fn child(&self, name: &str) -> Option<&Self> {
        self.children.iter().find(|child| child.name == name)
    }

    fn id<'text>(&self, text: &'text str) -> &'text str {
        let inside = self.child("id").and_then(|id| id.inside.clone());
        inside.map_or("default", |span| text[span].trim())
    }

    /// Returns the line break and the indentation of the line in which it begins.
    fn line_break(&self, text: &str) -> String {
        let line = text[..self.span.start].rsplit('\n').next();
        format!("\n{}", indentation(line.unwrap_or_default()))
    }
}

pub(super) fn read(text: &str) -> Result<Json, Rejection> {
    let (root, mut content) = (parse(text)?, json!({}));
    for list in LISTS.iter().filter_map(|name| root.child(name)) {
        content[list.name] = json!({});
        // Maven takes the first element with an ID.
        for element in list.children.iter().rev() {
            let source = text[element.span.clone()].replace(&element.line_break(text), "\n");
            // The comments that replace one element can end up in its neighbor, because both begin with the same line.
            let counts = |line: &&str| !line.trim().is_empty() && !is_comment(Syntax::Maven, line);
            let lines = Vec::from_iter(source.split('\n').filter(counts));
            content[list.name][element.id(text)] = lines.join("\n").into();
        }
    }
    Ok(content)
}

pub(super) fn write(text: &str, key: &[String], value: Option<&str>) -> Option<String> {
    if text.trim().is_empty() {
        return write("<settings>\n</settings>\n", key, value);
    }
    let (root, name) = (parse(text).ok()?, key.first()?);
    let list = root.child(name);
    let existing = match key.get(1) {
        Some(id) => list.and_then(|list| list.children.iter().find(|it| it.id(text) == id)),
        None => list,
    };

    match (existing, value, list) {
        (Some(old), None, _) => Some(remove(text, old.span.clone())),
        (None, None, _) => Some(text.to_owned()),
        (Some(old), Some(new), _) => {
            let indented = new.replace('\n', &old.line_break(text));
            Some(replace(text, old.span.clone(), &indented))
        }
        (None, Some(new), Some(list)) => Some(prepend(text, list, new)),
        (None, Some(new), None) => {
            let indented = new.replace('\n', &format!("\n{STEP}"));
            let element = format!("<{name}>\n{STEP}{indented}\n</{name}>");
            Some(prepend(text, &root, &element))
        }
    }
}

/// The new child comes first, because Maven takes the first mirror that matches.
fn prepend(text: &str, parent: &Element<'_>, child: &str) -> String {
    let outer = parent.line_break(text);
    let inner = format!("{outer}{STEP}");
    let lines = format!("{inner}{}", child.replace('\n', &inner));
    let Some(inside) = &parent.inside else {
        let end = parent.span.end - "/>".len()..parent.span.end;
        return replace(text, end, &format!(">{lines}{outer}</{}>", parent.name));
    };

    let is_line_end = text[inside.start..].starts_with('\n');
    let rest = if is_line_end { "" } else { &outer };
    replace(text, inside.start..inside.start, &format!("{lines}{rest}"))
}

fn parse(text: &str) -> Result<Element<'_>, Rejection> {
    let (mut open, mut root): (Vec<Element<'_>>, _) = (Vec::new(), None);
    for token in Tokenizer::from(text) {
        let (end, tag) = match token {
            Err(error) => return Err(invalid_line(error.pos().row as usize, "XML")),
            Ok(Token::ElementStart { local, span, .. }) => {
                open.push(Element {
                    name: local.as_str(),
                    span: span.range(),
                    inside: None,
                    children: Vec::new(),
                });
                continue;
            }
            Ok(Token::ElementEnd { end, span }) => (end, span.range()),
            Ok(_) => continue,
        };

        let misplaced = || invalid_line(line_at(text, tag.start), "XML");
        let mut element = open.pop().filter(|_| open.len() < DEPTH_MAX).ok_or_else(misplaced)?;
        element.span.end = tag.end;
        match end {
            ElementEnd::Open => {
                element.inside = Some(tag.end..tag.end);
                open.push(element);
                continue;
            }
            ElementEnd::Close(_, name) if name.as_str() != element.name => return Err(misplaced()),
            ElementEnd::Close(..) => element.inside = element.inside.map(|it| it.start..tag.start),
            ElementEnd::Empty => {}
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(element),
            None => root = Some(element),
        }
    }
    root.filter(|element| element.name == "settings")
        .ok_or_else(|| Rejection::invalid("it has no complete element <settings>"))
}
