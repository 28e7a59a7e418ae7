//! Carries an edit over to the original text line by line, so that all other lines keep their bytes.

use similar::{Algorithm, DiffTag, capture_diff_slices};

use super::Syntax;
use super::syntax::BYTE_ORDER_MARK;

pub(super) const MARK: &str = "disabled by cratekeeper setup:";

/// What happens to the lines that an edit replaces or removes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OldLines {
    /// They become comments.
    Disable,
    /// Only the comments among them stay.
    Remove,
    RemoveWithComments,
}

/// Returns the new text, and the lines that have become comments.
pub(super) fn merge(
    syntax: Syntax,
    original: &str,
    edited: &str,
    old_lines: OldLines,
) -> (String, Vec<String>) {
    let body = original.strip_prefix(BYTE_ORDER_MARK).unwrap_or(original);
    let with_ends: Vec<&str> = body.split_inclusive('\n').collect();
    let (old, new) = (Vec::from_iter(body.lines()), Vec::from_iter(edited.lines()));
    // For Go, a carriage return would be part of the value.
    let is_windows = with_ends.first().is_some_and(|it| it.ends_with("\r\n"));
    let end = if is_windows && syntax != Syntax::GoEnv { "\r\n" } else { "\n" };

    let mut text = original[..original.len() - body.len()].to_owned();
    let mut push = |line: &str| {
        text.extend([line, if line.ends_with('\n') { "" } else { end }]);
    };
    let mut disabled = Vec::new();
    // Only a minimal diff disables no line that could stay.
    for step in capture_diff_slices(Algorithm::RawMyers, &old, &new) {
        let (tag, old_range, new_range) = step.as_tag_tuple();
        if tag == DiffTag::Equal {
            with_ends[old_range].iter().copied().for_each(&mut push);
            continue;
        }
        for index in old_range {
            let line = old[index];
            if is_comment(syntax, line) {
                if old_lines != OldLines::RemoveWithComments && !has_moved(line, &old, &new) {
                    push(with_ends[index]);
                }
            } else if let (OldLines::Disable, Some(comment)) = (old_lines, disable(syntax, line)) {
                if line.trim().is_empty() {
                    push(with_ends[index]);
                } else {
                    push(&comment);
                    disabled.push(line.to_owned());
                }
            }
        }
        new[new_range].iter().copied().for_each(&mut push);
    }
    (text, disabled)
}

/// Turns the comments that [`merge`] has made of these lines back into them.
pub(super) fn enable(syntax: Syntax, text: &str, lines: &[String]) -> String {
    let mut pending = lines.iter().peekable();
    let mut enabled = String::new();
    for line in text.split_inclusive('\n') {
        let content = line.trim_start_matches(BYTE_ORDER_MARK).lines().next();
        let is_next = |old: &&String| disable(syntax, old).as_deref() == content;
        match (pending.next_if(is_next), content) {
            (Some(old), Some(comment)) => enabled.push_str(&line.replacen(comment, old, 1)),
            _ => enabled.push_str(line),
        }
    }
    enabled
}

fn disable(syntax: Syntax, line: &str) -> Option<String> {
    let (start, end) = syntax.comment()?;
    // A comment of XML cannot contain `--`, as a line with a comment of its own does. The second pass is for `---`.
    let text = match syntax {
        Syntax::Maven => line.replace("--", "- -").replace("--", "- -"),
        _ => line.to_owned(),
    };
    Some(format!("{start} {MARK} {text}{end}"))
}

pub(super) fn is_comment(syntax: Syntax, line: &str) -> bool {
    let text = line.trim();
    let is_ini = matches!(syntax, Syntax::Pip | Syntax::Npmrc);
    let encloses =
        |(start, end): (&str, &str)| text.starts_with(start) && text.ends_with(end.trim());
    syntax.comment().is_some_and(encloses) || (is_ini && text.starts_with(';'))
}

fn has_moved(line: &str, old: &[&str], new: &[&str]) -> bool {
    let count = |lines: &[&str]| lines.iter().filter(|other| **other == line).count();
    count(new) >= count(old)
}
