//! The files that differ between two versions, and their lines.

use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{ChangedFile, FileChange, FileDiff, TextDiff};
use maud::{Html, html};

use super::address::DiffAddress;
use crate::colors;
use crate::html_size::HtmlSize;
use crate::words::sentence;
use crate::{Neighbors, VersionUrl};

/// Shows the files after the first `skipped` ones, or why they are unknown. Their list has about `bytes_max`.
pub(super) fn card(
    here: &DiffAddress,
    files: Result<&[ChangedFile], &str>,
    skipped: usize,
    bytes_max: usize,
) -> Html {
    let (totals, content) = match files {
        Err(why) => (
            None,
            html! { p { (sentence(why)) " The license and scripts that run during a build or an installation were not compared, either." } },
        ),
        Ok([]) => (None, html! { p { "No file has changed." } }),
        Ok(files) => (Some(totals(files)), list(here, files, skipped, bytes_max)),
    };
    html! {
        section.card.browser {
            div.above { h2 { "Files" } @if let Some(totals) = totals { (totals) } }
            (content)
        }
    }
}

/// Lines are counted only if those of all text files are known.
fn totals(files: &[ChangedFile]) -> Html {
    let mut lines = files.iter().map(|file| match &file.diff {
        FileDiff::Text(diff) => Some((diff.added, diff.removed)),
        FileDiff::Binary => Some((0, 0)),
        FileDiff::Unknown => None,
    });
    let sums = lines.try_fold((0, 0), |sums, it| Some((sums.0 + it?.0, sums.1 + it?.1)));
    html! {
        p {
            (counted(files.len(), "changed file"))
            @if let Some((added, removed)) = sums { (line_counts(added, removed)) }
        }
    }
}

fn line_counts(added: usize, removed: usize) -> Html {
    html! {
        @if added + removed > 0 {
            " " small { ins { "+" (grouped(added)) } " " del { "−" (grouped(removed)) } }
        }
    }
}

/// Small diffs are in the list, as far as there is space, and the others have their own pages.
fn list(here: &DiffAddress, files: &[ChangedFile], skipped: usize, bytes_max: usize) -> Html {
    let rest = files.get(skipped..).unwrap_or_default();
    let (mut items, mut left) = (Vec::new(), bytes_max);
    for link in rest.iter().map(|file| list_item(file, here, false)) {
        // Each page has a file, even if its path is very long.
        if left < link.bytes() && !items.is_empty() {
            break;
        }
        left = left.saturating_sub(link.bytes());
        items.push(link);
    }
    for (item, file) in items.iter_mut().zip(rest) {
        let open = list_item(file, here, true);
        let more = open.bytes().saturating_sub(item.bytes());
        if more <= left {
            left -= more;
            *item = open;
        }
    }
    let neighbors = Neighbors {
        before: (skipped > 0).then(|| here.0.clone()),
        after: (items.len() < rest.len()).then(|| here.after(skipped + items.len())),
        position: None,
    };
    html! {
        ul.tree.changed { @for item in &items { (item) } }
        (neighbors.render("First files", "More files"))
    }
}

/// Returns an item of the list, with a link to the diff or with the diff itself.
fn list_item(file: &ChangedFile, here: &DiffAddress, has_diff: bool) -> Html {
    let diff = match &file.diff {
        FileDiff::Text(diff) if has_diff && !diff.lines.is_empty() => Some(diff),
        _ => None,
    };
    let path = colors::plain(&file.path);
    html! {
        li {
            @if let Some(diff) = diff {
                details { summary { span { (path) } (marks(file)) } (text_diff(diff)) }
            } @else if matches!(file.change, FileChange::Renamed { .. }) {
                span { (path) } (marks(file))
            } @else {
                a href=(here.file(&file.path)) { (path) } (marks(file))
            }
        }
    }
}

fn marks(file: &ChangedFile) -> Html {
    html! {
        @match &file.change {
            FileChange::Added => { " " span.badge.good { "new" } }
            FileChange::Removed => { " " span.badge.bad { "removed" } }
            FileChange::Edited => {}
            FileChange::Renamed { from } => { " " small { "renamed from " (colors::plain(from)) } }
        }
        @match &file.diff {
            FileDiff::Text(diff) => {
                @if diff.adds_hidden { " " span.badge.bad { "hidden characters" } }
                (line_counts(diff.added, diff.removed))
            }
            FileDiff::Binary => { " " small { "binary" } }
            FileDiff::Unknown => {}
        }
    }
}

/// Returns the content of the file's own page. `code` leads to both versions of the file.
pub(super) fn page(file: &ChangedFile, path: &Html, code: Option<&[VersionUrl; 2]>) -> Html {
    let paths = match &file.change {
        FileChange::Added => [None, Some(&file.path)],
        FileChange::Removed => [Some(&file.path), None],
        FileChange::Edited => [Some(&file.path); 2],
        FileChange::Renamed { from } => [Some(from), Some(&file.path)],
    };
    let versions = code.into_iter().flatten().zip(paths);
    html! {
        div.card.browser {
            div.above {
                (path)
                p {
                    (marks(file))
                    @for (url, path) in versions {
                        @if let Some(path) = path { " " a href=(url.code(path)) { "File in " (url.version()) } }
                    }
                }
            }
            (file_diff(&file.diff))
        }
    }
}

fn file_diff(diff: &FileDiff) -> Html {
    html! {
        @match diff {
            FileDiff::Text(diff) if diff.added + diff.removed == 0 => {
                p { "All lines are the same. Only line endings or the encoding may differ." }
            }
            FileDiff::Text(diff) => {
                @if diff.adds_hidden {
                    p.notice.bad {
                        "New lines contain hidden characters, which can make code look different from what it does. Marks such as "
                        span.c-hidden { "U+202E" } " show them."
                    }
                }
                (text_diff(diff))
            }
            FileDiff::Binary => { p { "This file is binary." } }
            FileDiff::Unknown => { p { "This file is too large to be compared on a page." } }
        }
    }
}

fn text_diff(diff: &TextDiff) -> Html {
    let mark = |line: &&str| line.bytes().next().unwrap_or_default();
    let lines: Vec<&str> = diff.lines.split_inclusive('\n').collect();
    let mut html = String::with_capacity(2 * diff.lines.len());
    for lines in lines.chunk_by(|one, next| mark(one) == mark(next)) {
        let element = match lines.first().map(mark) {
            Some(b'+') => "ins",
            Some(b'-') => "del",
            Some(b'@') => "b",
            _ => "span",
        };
        html.push_str(&format!("<{element}>"));
        colors::push(&mut html, None, &lines.concat());
        html.push_str(&format!("</{element}>"));
    }
    html! { pre.diff tabindex="0" { code { (Html::from_already_escaped(html)) } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST_BYTES_MAX: usize = 12_000;

    fn shown(files: &[ChangedFile], skipped: usize) -> String {
        let here = DiffAddress("1.0.0...1.1.0".to_owned());
        card(&here, Ok(files), skipped, LIST_BYTES_MAX).into_string()
    }

    fn text(lines: &str) -> FileDiff {
        let count = |mark| lines.lines().filter(|line| line.starts_with(mark)).count();
        FileDiff::Text(TextDiff {
            added: count('+'),
            removed: count('-'),
            adds_hidden: lines.contains(cratekeeper_domain::is_hidden),
            lines: lines.to_owned(),
        })
    }

    fn file(path: &str, change: FileChange, diff: FileDiff) -> ChangedFile {
        ChangedFile { path: path.to_owned(), change, diff }
    }

    #[test]
    fn lines_are_marked_and_escaped() {
        let lines = "@@ -1,3 +1,3 @@\n <a>\n-b\n-c\n+\u{202e}d\n+@e\n";
        let file = file("a.rs", FileChange::Edited, text(lines));
        let shown = page(&file, &Html::default(), None).into_string();
        let expected = "<code><b>@@ -1,3 +1,3 @@\n</b><span> &lt;a&gt;\n</span><del>-b\n-c\n</del>\
                        <ins>+<span class=\"c-hidden\">U+202E</span>d\n+@e\n</ins></code>";
        assert!(shown.contains(expected), "{shown}");
        assert!(shown.contains("<ins>+2</ins> <del>−2</del>"));
        assert!(shown.contains("New lines contain hidden characters"));
    }

    #[test]
    fn small_diffs_are_in_the_list_and_others_are_linked() {
        let large = text(&format!("+{}\n", "a".repeat(LIST_BYTES_MAX)));
        let renamed = FileChange::Renamed { from: "<old>".to_owned() };
        let files = [
            file("a b.rs", FileChange::Added, large),
            file("c.rs", FileChange::Removed, text("-c\n")),
            file("d.png", renamed, FileDiff::Binary),
        ];
        let shown = shown(&files, 0);
        for part in [
            "3 changed files",
            r#"<a href="1.0.0...1.1.0/a%20b.rs">a b.rs</a> <span class="badge good">new</span> <small><ins>+1</ins>"#,
            r#"<details><summary><span>c.rs</span> <span class="badge bad">removed</span>"#,
            "<del>-c\n</del>",
            r#"renamed from &lt;old&gt;</small> <small>binary</small>"#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
        assert!(!shown.contains("button"));
    }

    #[test]
    fn every_file_is_on_one_of_the_pages() {
        let files = (0..500).map(|number| {
            let path = format!("src/{number:03}.rs");
            file(&path, FileChange::Edited, text("-c\n"))
        });
        let files: Vec<ChangedFile> = files.collect();
        let (mut next, mut seen) = (Some(0), 0);
        while let Some(skipped) = next {
            let shown = shown(&files, skipped);
            assert!(shown.len() < LIST_BYTES_MAX + 500);
            assert!(shown.contains(&format!("src/{skipped:03}.rs")));
            seen += shown.matches("<li>").count();
            let link = shown.split("?after=").nth(1);
            next = link.and_then(|link| link.split('"').next()?.parse().ok());
        }
        assert_eq!(seen, files.len());
    }
}
