//! The files of a version: those in its archive, and those that can be downloaded.

mod downloads;
mod syntax;

use std::fmt::Write;

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{
    FileContent, FolderEntry, PackageEntry, decode_unless_binary, format_size, is_hidden,
};
pub use downloads::FileRow;
use maud::{Html, html};
use syntax::Syntax;

use crate::colors;
use crate::file_content::{extension, image_type};
use crate::html_size::HtmlSize;
use crate::package::{PackageHead, PackageTab};
use crate::readme::is_markdown;
use crate::words::sentence;
use crate::{Frame, Neighbors, Readme, VersionUrl};

/// Files with more lines are only offered as a download, because each line is an element.
const LINES_MAX: usize = 20_000;
/// Larger files are not colored.
const COLORED_BYTES_MAX: usize = 256 * 1024;
/// Larger files are shown as they are, and not as their authors see them on GitHub.
const CONVERTED_BYTES_MAX: usize = 256 * 1024;
/// Number of folders above a file that have a link.
const FOLDERS_LINKED_MAX: usize = 8;
/// Maximum size of the HTML of a readme below the list of its folder. A larger one is only on its own page.
const FOLDER_README_BYTES_MAX: usize = 8_000;

#[derive(Debug)]
pub struct CodePage<'a> {
    pub head: PackageHead,
    pub url: VersionUrl,
    /// Name of the archive whose files are shown.
    pub archive: Option<String>,
    /// Path in the archive, without a slash at its ends. Empty for all of it.
    pub path: &'a str,
    /// What is there, or why it cannot be shown.
    pub entry: Result<PackageEntry, &'a str>,
    /// Other parts of a long folder.
    pub neighbors: Neighbors,
    pub downloads: Vec<FileRow>,
    pub other_downloads: Neighbors,
}

impl CodePage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let has_downloads = self.path.is_empty() && !self.downloads.is_empty();
        let has_contents = !has_downloads || !self.head.id.format().facts().is_opaque;
        let has_both = has_downloads && has_contents;
        let body = html! {
            div.split[has_both].pile[!has_both] {
                @if has_contents { (self.contents()) }
                @if has_downloads { (downloads::card(&self.url, &self.downloads, &self.other_downloads, frame.now_ms)) }
                (self.folder_readme())
            }
        };
        if self.path.is_empty() {
            return self.head.document(frame, PackageTab::Files, &body);
        }
        let title = format!("{} in {} {}", self.path, self.head.id.name(), self.url.version());
        frame.document(&title, &html! { (self.head.render(frame, PackageTab::Files)) (body) })
    }

    fn contents(&self) -> Html {
        let (facts, content) = match &self.entry {
            Ok(PackageEntry::Folder { files, .. }) => (Html::default(), self.folder(files)),
            Ok(PackageEntry::File { bytes, content }) => self.file(*bytes, content),
            Err(why) => (Html::default(), html! { p { (sentence(why)) } }),
        };
        html! {
            div.card.browser {
                @if let Some(archive) = &self.archive { div.above { (self.breadcrumb(archive)) (facts) } }
                (content)
            }
        }
    }

    /// Links to the folders around the entry.
    fn breadcrumb(&self, archive: &str) -> Html {
        let slashes = self.path.match_indices('/');
        let folders: Vec<&str> = slashes.map(|(end, _)| &self.path[..end]).collect();
        let skipped = folders.len().saturating_sub(FOLDERS_LINKED_MAX);
        html! {
            nav.path aria-label="Folders" {
                @if self.path.is_empty() {
                    span aria-current="page" { (archive) }
                } @else {
                    a href=(self.url.code("")) { (archive) }
                    @if skipped > 0 { " / …" }
                    @for folder in &folders[skipped..] {
                        " / " a href=(self.url.code(folder)) { (colors::plain(file_name(folder))) }
                    }
                    " / " span aria-current="page" { (colors::plain(file_name(self.path))) }
                }
            }
        }
    }

    /// Returns the path of a file in this folder.
    fn path_of(&self, name: &str) -> String {
        match self.path {
            "" => name.to_owned(),
            folder => format!("{folder}/{name}"),
        }
    }

    fn markdown(&self, path: &str, bytes: &[u8]) -> Html {
        match Readme::new(Some(&self.url), path, bytes) {
            Readme::Html(html) => {
                html! { article.readme { (Html::from_already_escaped(html.to_string())) } }
            }
            Readme::Missing | Readme::Later => Html::default(),
        }
    }

    /// The readme at the top is left out, because the overview shows it.
    fn folder_readme(&self) -> Html {
        let readme = match &self.entry {
            Ok(PackageEntry::Folder { readme, .. }) if !self.path.is_empty() => readme.as_ref(),
            _ => None,
        };
        let shown = readme.map(|(name, bytes)| self.markdown(&self.path_of(name), bytes));
        let small = shown.filter(|it| (1..=FOLDER_README_BYTES_MAX).contains(&it.bytes()));
        html! { @if let Some(readme) = small { div.card.browser { (readme) } } }
    }

    fn folder(&self, files: &[FolderEntry]) -> Html {
        html! {
            @if files.is_empty() { p { "This archive contains no files." } }
            @else {
                ul.tree {
                    @for file in files {
                        li {
                            a.folder[file.is_folder] href=(self.url.code(&self.path_of(&file.name))) {
                                (colors::plain(&file.name)) @if file.is_folder { "/" }
                            }
                            " " small { (format_size(file.bytes)) }
                        }
                    }
                }
            }
            (self.neighbors.render("Previous", "Next"))
        }
    }

    /// Returns what stands next to the path of a file, and its content.
    fn file(&self, bytes: u64, content: &FileContent) -> (Html, Html) {
        let (name, url) = (file_name(self.path), self.url.file(self.path));
        let only_size = html! { p { (format_size(bytes)) } };
        let text = match content {
            FileContent::TooLarge => {
                let package = self.url.download(self.archive.as_deref().unwrap_or_default());
                let advice = html! {
                    p { "This file is too large to be sent alone. " a href=(package) { "Download the package" } " to read it." }
                };
                return (only_size, advice);
            }
            _ if image_type(self.path).is_some() => {
                let image = html! { p.image { a href=(url) { img src=(url) alt=(name); } } };
                return (only_size, image);
            }
            FileContent::Download => None,
            FileContent::Bytes(bytes) => decode_unless_binary(bytes),
        };
        let Some(text) = text.filter(|text| text.lines().count() <= LINES_MAX) else {
            let offer = html! {
                p { "This file is binary, or too large for a page." }
                p { a.button href=(url) { "Download " (name) } }
            };
            return (only_size, offer);
        };
        let facts = html! {
            p { (counted(text.lines().count(), "line")) ", " (format_size(bytes)) " · " a href=(url) { "Plain text" } }
        };
        (facts, self.text(&text))
    }

    fn text(&self, text: &str) -> Html {
        if is_markdown(self.path) && text.len() <= CONVERTED_BYTES_MAX {
            return self.markdown(self.path, text.as_bytes());
        }
        html! {
            @if text.contains(is_hidden) {
                p.notice.bad {
                    "This file contains hidden characters, which can make code look different from what it does. Marks such as "
                    span.c-hidden { "U+202E" } " show them."
                }
            }
            pre.lines tabindex="0" { code { (lines(self.path, text)) } }
        }
    }
}

/// Returns each line with an ID such as `L12`, so that links can lead to it.
fn lines(path: &str, text: &str) -> Html {
    let text = text.strip_suffix('\n').unwrap_or(text);
    let language = (text.len() <= COLORED_BYTES_MAX).then(|| extension(path));
    let pieces: Box<dyn Iterator<Item = (Option<&'static str>, &str)>> =
        if language.as_deref() == Some("rs") {
            Box::new(colors::pieces(text))
        } else if let Some(syntax) = language.as_deref().and_then(Syntax::of) {
            Box::new(syntax.pieces(text))
        } else {
            Box::new(std::iter::once((None, text)))
        };
    let mut html = String::with_capacity(2 * text.len());
    let mut number = 1;
    html.push_str("<span class=\"line\" id=\"L1\">");
    for (class, piece) in pieces {
        // Comments and strings can have several lines.
        for (index, part) in piece.split('\n').enumerate() {
            if index > 0 {
                number += 1;
                let _ = write!(html, "</span><span class=\"line\" id=\"L{number}\">");
            }
            colors::push(&mut html, class, part);
        }
    }
    html.push_str("</span>");
    Html::from_already_escaped(html)
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::krate::samples::{head, krate, version};

    fn page(path: &str, entry: PackageEntry) -> String {
        let page = CodePage {
            head: head(),
            url: VersionUrl::new(&krate("anvils"), &version("1.2.0")),
            archive: Some("anvils-1.2.0.crate".to_owned()),
            path,
            entry: Ok(entry),
            neighbors: Neighbors::default(),
            downloads: Vec::new(),
            other_downloads: Neighbors::default(),
        };
        page.render(&Frame::EXAMPLE)
    }

    fn file(path: &str, content: &[u8]) -> String {
        let entry = PackageEntry::File {
            bytes: content.len() as u64,
            content: FileContent::Bytes(content.to_vec()),
        };
        page(path, entry)
    }

    #[test]
    fn each_line_has_an_id_even_inside_of_a_comment() {
        let shown = file("src/lib.rs", b"/* <a>\r\nb */ fn\n\n");
        let expected = "<span class=\"line\" id=\"L1\"><span class=\"c-comment\">/* &lt;a&gt;</span></span>\
                        <span class=\"line\" id=\"L2\"><span class=\"c-comment\">b */</span> <span class=\"c-keyword\">fn</span></span>\
                        <span class=\"line\" id=\"L3\"></span></code>";
        assert!(shown.contains(expected), "{shown}");
        assert!(shown.contains("3 lines, 17 B"), "{shown}");
    }

    #[test]
    fn characters_that_reverse_text_are_visible() {
        let notice = "hidden characters";
        let shown = file("src/lib.rs", "/* \u{202e}a */ b\u{2066}<".as_bytes());
        assert!(shown.contains(r#"/* <span class="c-hidden">U+202E</span>a */"#));
        assert!(shown.contains(r#"b<span class="c-hidden">U+2066</span>&lt;"#));
        assert!(shown.contains(notice) && !file("a.rs", "// עברית 👩‍🔧".as_bytes()).contains(notice));
    }

    #[test]
    fn folders_and_files_are_linked() {
        let file =
            |name: &str, is_folder, bytes| FolderEntry { name: name.to_owned(), is_folder, bytes };
        let files = vec![file("a b", true, 2_000), file("100%.md", false, 7)];
        let readme = Some(("README.md".to_owned(), b"[a](b.md)".to_vec()));
        let shown = page("docs/en", PackageEntry::Folder { files, readme });
        for part in [
            r#"<a href="/crates/anvils/1.2.0/code">anvils-1.2.0.crate</a>"#,
            r#"<a href="/crates/anvils/1.2.0/code/docs">docs</a>"#,
            r#"<span aria-current="page">en</span>"#,
            r#"<a class="folder" href="/crates/anvils/1.2.0/code/docs/en/a%20b">a b/</a>"#,
            r#"href="/crates/anvils/1.2.0/code/docs/en/100%25.md">100%.md</a>"#,
            "<small>2 KiB</small>",
            r#"<a href="/crates/anvils/1.2.0/code/docs/en/b.md" rel="#,
        ] {
            assert!(shown.contains(part), "{part} is missing in {shown}");
        }
    }

    #[test]
    fn markdown_is_converted() {
        let shown = file("CHANGELOG.md", b"## 1.0\n");
        assert!(shown.contains(r#"<h3 id="readme-10">1.0</h3>"#), "{shown}");
        assert!(shown.contains("Plain text"));
    }

    #[test]
    fn files_without_text_are_offered_as_a_download() {
        let many_lines = "\n".repeat(LINES_MAX + 1);
        for content in [&b"\0"[..], many_lines.as_bytes()] {
            let shown = file("a.bin", content);
            let link =
                r#"<a class="button" href="/crates/anvils/1.2.0/files/a.bin">Download a.bin</a>"#;
            assert!(shown.contains(link), "{shown}");
        }
        let shown = file("logo.svg", b"<svg></svg>");
        let image = r#"<img src="/crates/anvils/1.2.0/files/logo.svg" alt="logo.svg">"#;
        assert!(shown.contains(image), "{shown}");
        let huge = PackageEntry::File { bytes: 1 << 30, content: FileContent::TooLarge };
        let shown = page("a.bin", huge);
        assert!(shown.contains("/crates/anvils/1.2.0/download"), "{shown}");
    }
}
