//! The files of a version, which people can download here. Most of them use a client instead.

use cratekeeper_domain::format_size;
use maud::{Html, html};

use crate::moment::ago;
use crate::{Neighbors, VersionUrl, colors};

#[derive(Debug)]
pub struct FileRow {
    pub name: String,
    /// What can use it, such as `CPython 3.12, Linux x86_64`. Empty if everything can.
    pub built_for: String,
    pub bytes: u64,
    /// SHA-256, in hex.
    pub checksum: String,
    pub published_ms: u64,
    /// True if it is an archive that the page can show instead of the one that it shows.
    pub can_be_opened: bool,
}

pub(super) fn card(url: &VersionUrl, files: &[FileRow], others: &Neighbors, now_ms: u64) -> Html {
    html! {
        section.card.offered {
            h2 { "Download" }
            ul {
                @for file in files {
                    li {
                        a.name href=(url.download(&file.name)) { (colors::plain(&file.name)) }
                        p {
                            @if !file.built_for.is_empty() { span { (file.built_for) } " " }
                            span { (format_size(file.bytes)) } " "
                            (ago(now_ms, file.published_ms))
                        }
                        @if file.can_be_opened { a.inside href=(url.clone().in_archive(&file.name).code("")) { "Look inside" } }
                        details { summary { "SHA-256" } code { (file.checksum) } }
                    }
                }
            }
            @if others.before.is_some() || others.after.is_some() {
                p.onward {
                    @if let Some(address) = &others.before { a href=(address) { "Previous files" } " " }
                    @if let Some(address) = &others.after { a href=(address) { "More files" } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PackageId;

    use super::*;
    use crate::Frame;

    #[test]
    fn a_file_says_what_can_use_it() {
        let id = PackageId::parse("pypi:acme-kit").expect("an ID");
        let file = FileRow {
            name: "acme_kit-1.0+x-cp312-cp312-manylinux2014_x86_64.whl".to_owned(),
            built_for: "CPython 3.12, Linux x86_64".to_owned(),
            bytes: 12_345,
            checksum: "ab".repeat(32),
            published_ms: Frame::EXAMPLE.now_ms - 60_000,
            can_be_opened: true,
        };
        let url = VersionUrl::of_package(&id, "1.0+x");
        let text = card(&url, &[file], &Neighbors::default(), Frame::EXAMPLE.now_ms).into_string();
        for part in [
            r#"href="/packages/pypi:acme-kit?version=1.0%2Bx&amp;download=acme_kit-1.0%2Bx-cp312"#,
            "?tab=files&amp;version=1.0%2Bx&amp;archive=acme_kit-1.0%2Bx-cp312",
            "<span>CPython 3.12, Linux x86_64</span> <span>12 KiB</span>",
            "1 minute ago",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }
}
