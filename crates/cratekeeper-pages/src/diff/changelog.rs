//! What the authors say about the changes, in the changelog of the package.

use cratekeeper_domain::{ChangedFile, FileDiff, is_changelog};
use maud::{Html, html};

use crate::{News, VersionUrl};

/// Shows the sections about the new versions. If the changelog has none, shows its new lines. `url` is that of the new version.
pub(super) fn card(news: Option<&News>, files: &[ChangedFile], url: Option<&VersionUrl>) -> Html {
    let mut changelogs = files.iter().filter(|file| is_changelog(&file.path));
    let added = || changelogs.find_map(|it| News::of_added_lines(&it.path, &added_lines(it), url));
    html! {
        @if let Some(news) = news.cloned().or_else(added) {
            section.card.news {
                h2 { "Changelog" }
                (news.text())
                p.onward { (news.link()) }
            }
        }
    }
}

fn added_lines(file: &ChangedFile) -> String {
    let FileDiff::Text(diff) = &file.diff else {
        return String::new();
    };
    let lines = diff.lines.split_inclusive('\n');
    lines.filter_map(|line| line.strip_prefix('+')).collect()
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{FileChange, TextDiff};

    use super::*;

    fn render_file(path: &str, lines: &str) -> String {
        let diff = TextDiff { lines: lines.to_owned(), ..TextDiff::default() };
        let file = ChangedFile {
            path: path.to_owned(),
            change: FileChange::Edited,
            diff: FileDiff::Text(diff),
        };
        card(None, &[file], None).into_string()
    }

    #[test]
    fn without_sections_only_new_lines_are_shown() {
        let lines = "@@ -1,2 +1,4 @@\n # Changes\n+## May\n+- **New:** <b>heavier</b>\n-old\n";
        let text = render_file("CHANGELOG.md", lines);
        assert!(text.contains("<strong>New:</strong> <b>heavier</b>"), "{text}");
        assert!(!text.contains("Changes</") && !text.contains("old"), "{text}");
        for (path, lines) in [("changes.rs", lines), ("CHANGELOG.md", "-old\n+\n")] {
            assert_eq!(render_file(path, lines), "", "{path}");
        }
    }
}
