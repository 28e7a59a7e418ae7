//! `/packages/image:{name}?tab=contents`: what an image, a chart or another artifact consists of, how it runs, and what describes it.

use std::sync::Arc;

use cratekeeper_domain::{ContentDigest, ImageContents, Login, format_size};
use maud::{Html, html};

use super::cells::shorten;
use super::{PackageHead, PackageTab};
use crate::Frame;
use crate::diff::fitting;
use crate::krate::table;
use crate::moment::ago;
use crate::setup::{copyable, is_runnable};

/// Maximum size of each list. The whole page should stay below 30 KB.
const LIST_BYTES_MAX: usize = 4_500;
/// Commands that create layers can be whole scripts.
const TEXT_CHARS_MAX: usize = 300;

#[derive(Debug)]
pub struct ContentsPage {
    pub head: PackageHead,
    pub shown: ShownImage,
    /// Images for single platforms, if the tag has several.
    pub platforms: Vec<PlatformRow>,
    pub attachments: Vec<Attachment>,
    /// True if there are others, which the page does not show.
    pub more_attachments: bool,
}

/// A manifest that is not an index.
#[derive(Debug)]
pub struct ShownImage {
    pub digest: ContentDigest,
    pub artifact_type: Option<String>,
    /// `None` if the store is too slow.
    pub contents: Option<Arc<ImageContents>>,
}

#[derive(Debug)]
pub struct PlatformRow {
    /// Such as `linux/arm64`.
    pub name: String,
    pub digest: ContentDigest,
    pub bytes: Option<u64>,
}

/// A manifest about another one, such as a signature.
#[derive(Debug)]
pub struct Attachment {
    pub kind: String,
    pub digest: ContentDigest,
    pub pushed_at_ms: u64,
    pub pushed_by: Option<Login>,
}

impl ContentsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let body = html! {
            div.pile {
                @if !self.platforms.is_empty() { (self.platforms()) }
                @if self.head.block.is_none() { div.card { (self.pull_command(frame)) } }
                @match self.shown.contents.as_deref() {
                    None => { p.notice { "The blob storage is slow at the moment. Reload the page to see what the image contains." } }
                    Some(contents) => {
                        (settings(contents))
                        (self.layers(contents))
                        (pairs("Environment", contents.environment.iter().map(|(name, value)| (name, value))))
                        (pairs("Labels", contents.labels.iter()))
                    }
                }
                (self.attachments(frame.now_ms))
            }
        };
        self.head.document(frame, PackageTab::Files, &body)
    }

    /// A digest never gets other content, and that of a platform means only this one.
    fn pull_command(&self, frame: &Frame<'_>) -> Html {
        let address = format!("{}/{}@{}", frame.host(), self.head.id.name(), self.shown.digest);
        if is_runnable(self.shown.artifact_type.as_deref()) {
            copyable("Pull exactly this image", &format!("docker pull {address}"))
        } else {
            copyable("Pull exactly these files", &format!("oras pull {address}"))
        }
    }

    /// Lets the visitor choose a platform.
    fn platforms(&self) -> Html {
        let page = self.head.address(PackageTab::Files, self.head.version());
        let rows = self.platforms.iter().map(|row| {
            let is_shown = row.digest == self.shown.digest;
            html! {
                tr {
                    th scope="row" {
                        a.name href={ (page) "&digest=" (row.digest) } aria-current=[is_shown.then_some("true")] { (row.name) }
                        @if is_shown { " " span.badge { "shown below" } }
                    }
                    td { (row.bytes.map(format_size).unwrap_or_default()) }
                    td.path { (row.digest) }
                }
            }
        });
        section("Platforms", &["Platform", "Size", "Digest"], rows.collect())
    }

    fn layers(&self, contents: &ImageContents) -> Html {
        let title =
            if is_runnable(self.shown.artifact_type.as_deref()) { "Layers" } else { "Files" };
        let rows = contents.layers.iter().map(|layer| {
            html! { tr { th.path scope="row" { (shorten(&layer.origin, TEXT_CHARS_MAX)) } td { (format_size(layer.bytes)) } } }
        });
        section(title, &["Content", "Size"], rows.collect())
    }

    fn attachments(&self, now_ms: u64) -> Html {
        let rows = self.attachments.iter().map(|it| {
            html! {
                tr {
                    th scope="row" { a.name href={ "?tab=contents&digest=" (it.digest) } { (it.kind) } }
                    td {
                        (ago(now_ms, it.pushed_at_ms))
                        @if let Some(login) = &it.pushed_by { " by " (login) }
                    }
                    td.path { (it.digest) }
                }
            }
        });
        html! {
            (section("Signatures and attachments", &["Kind", "Pushed", "Digest"], rows.collect()))
            @if self.more_attachments { p { "There are more." } }
        }
    }
}

fn settings(contents: &ImageContents) -> Html {
    html! {
        @if !contents.settings.is_empty() {
            section.card {
                h2 { "How it runs" }
                dl.facts.settings {
                    @for (name, value) in &contents.settings {
                        div { dt { (name) } dd { code { (shorten(value, TEXT_CHARS_MAX)) } } }
                    }
                }
            }
        }
    }
}

fn pairs<'a>(title: &str, pairs: impl Iterator<Item = (&'a String, &'a String)>) -> Html {
    let rows = pairs.map(|(name, value)| {
        let shown = shorten(value, TEXT_CHARS_MAX);
        html! {
            tr {
                th.path scope="row" { (shorten(name, TEXT_CHARS_MAX)) }
                td.path {
                    @if value.starts_with("https://") { a href=(value) rel="nofollow noopener" { (shown) } }
                    @else { (shown) }
                }
            }
        }
    });
    section(title, &["Name", "Value"], rows.collect())
}

/// Shows the first rows, as far as there is space for them.
fn section(title: &str, columns: &[&str], rows: Vec<Html>) -> Html {
    let (rows, others) = fitting(rows, LIST_BYTES_MAX);
    html! {
        @if !rows.is_empty() {
            section.card.sheet {
                h2 { (title) }
                (table(title, columns, &html! { @for row in &rows { (row) } }))
                @if others > 0 { p { (others) " more" } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::ImageLayer;

    use super::*;
    use crate::samples::login;

    fn page(items: usize) -> ContentsPage {
        let digest = ContentDigest::Sha256([0xab; 32]);
        let long = |number: usize| format!("{number}{}", "<x>".repeat(items * 2));
        let texts = || (0..items).map(long);
        let contents = ImageContents {
            layers: texts().map(|origin| ImageLayer { bytes: 12_345, origin }).collect(),
            settings: vec![("Command", "serve --port 80".to_owned())],
            environment: texts().map(|name| (name, "1".to_owned())).collect(),
            labels: texts().map(|name| (name, "1".to_owned())).collect(),
            ..ImageContents::default()
        };
        let platform = |name: String| PlatformRow { name, digest, bytes: Some(12_345_678) };
        ContentsPage {
            head: PackageHead::example("image:platform/api"),
            shown: ShownImage { digest, artifact_type: None, contents: Some(Arc::new(contents)) },
            platforms: texts().map(platform).collect(),
            attachments: texts()
                .map(|kind| Attachment {
                    kind,
                    digest,
                    pushed_at_ms: Frame::EXAMPLE.now_ms,
                    pushed_by: Some(login("alice")),
                })
                .collect(),
            more_attachments: false,
        }
    }

    #[test]
    fn an_image_shows_how_it_runs_and_what_describes_it() {
        let text = page(1).render(&Frame::EXAMPLE);
        let digest = format!("sha256:{}", "ab".repeat(32));
        for part in [
            &*format!("docker pull crates.example.com/platform/api@{digest}"),
            &format!(
                r#"href="/packages/image:platform/api?tab=contents&amp;tag=1.2.0&amp;digest={digest}" aria-current="true">0&lt;x&gt;"#
            ),
            "<td>12 MiB</td>",
            "<dt>Command</dt><dd><code>serve --port 80</code></dd>",
            r#"<th class="path" scope="row">0&lt;x&gt;&lt;x&gt;</th><td>12 KiB</td>"#,
            &format!(r#"<a class="name" href="?tab=contents&amp;digest={digest}">0&lt;x&gt;"#),
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        let mut slow = page(1);
        slow.shown.contents = None;
        slow.shown.artifact_type = Some("application/x.report".to_owned());
        let text = slow.render(&Frame::EXAMPLE);
        assert!(text.contains("Reload the page") && text.contains("oras pull"), "{text}");
    }

    #[test]
    fn a_full_page_stays_small() {
        let text = page(200).render(&Frame::EXAMPLE);
        assert!(text.len() < 30_000, "{} bytes", text.len());
        assert!(text.contains(" more</p>"), "{text}");
    }
}
