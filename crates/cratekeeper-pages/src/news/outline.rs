//! Tells the headings of a changelog from its other lines: in Markdown, reStructuredText and RDoc, and underlined in plain text.

/// Characters with which headings are underlined, from the highest level down.
const UNDERLINES: &str = "=-~^+*#\"";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Line<'a> {
    /// The highest level is 1.
    Heading {
        level: usize,
        title: &'a str,
    },
    Text(&'a str),
    /// A line of a fenced block of code, or one of its fences.
    Code(&'a str),
}

/// Returns the lines of a text, without underlines and rules.
pub(super) fn outline(text: &str) -> Vec<Line<'_>> {
    let mut found = Vec::new();
    let mut lines = text.lines().map(str::trim_end).peekable();
    let mut is_in_code = false;
    while let Some(line) = lines.next() {
        let is_fence = is_fence(line);
        if is_in_code || is_fence {
            is_in_code ^= is_fence;
            found.push(Line::Code(line));
        } else if underline_level(line).is_some() {
            found.push(Line::Text(""));
        } else if let Some(heading) = marked_heading(line) {
            found.push(heading);
        } else if let Some(level) = lines.peek().and_then(|next| underline_level(next))
            && !line.is_empty()
            && !line.starts_with("  ")
            && !is_item(line)
        {
            lines.next();
            let title = line.trim();
            found.push(Line::Heading { level, title });
        } else {
            found.push(Line::Text(line));
        }
    }
    found
}

/// Returns whether a line begins an item of a list.
pub(super) fn is_item(line: &str) -> bool {
    let mut letters = line.trim_start().chars();
    matches!(letters.next(), Some('-' | '*' | '+'))
        && letters.next().is_some_and(char::is_whitespace)
}

fn is_fence(line: &str) -> bool {
    let start = line.trim_start();
    start.starts_with("```") && !start.trim_start_matches('`').contains('`')
}

fn underline_level(line: &str) -> Option<usize> {
    let mark = line.chars().next()?;
    let level = UNDERLINES.find(mark)? + 1;
    (line.len() >= 3 && line.chars().all(|letter| letter == mark)).then_some(level)
}

/// Parses `## 1.2.3` and `== 1.2.3`.
fn marked_heading(line: &str) -> Option<Line<'_>> {
    let line = line.strip_prefix(' ').unwrap_or(line);
    let mark = line.chars().next().filter(|it| matches!(it, '#' | '='))?;
    let rest = line.trim_start_matches(mark);
    let level = line.len() - rest.len();
    // `#12` is an issue, but `##1.2.3` lacks only a space.
    let is_heading = rest.starts_with(char::is_whitespace) || (level > 1 && !rest.is_empty());
    let title = rest.trim_end_matches(mark).trim();
    is_heading.then_some(Line::Heading { level, title })
}
