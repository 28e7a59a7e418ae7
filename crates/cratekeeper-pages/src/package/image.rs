//! What only the overview of an image, a chart or another artifact has: its newest tags, its platforms, and how it runs.

use cratekeeper_domain::ContentDigest;
use maud::{Html, html};

use super::overview::{fact, onward};
use super::tags::tag_table;
use super::{PackageHead, PackageTab, TagRow};
use crate::changes::ask_first;
use crate::package_list::beginning;
use crate::setup::{Install, is_runnable};
use crate::{Frame, Setup};

/// Of an image for more platforms, only these are named.
const PLATFORMS_MAX: usize = 8;

#[derive(Debug, Default)]
pub struct ImageAbout {
    /// The tag that the visitor has chosen, or the newest one. `None` if the image has no tags.
    pub shown: Option<TagRow>,
    /// The first tags, newest first.
    pub newest: Vec<TagRow>,
    /// Such as `linux/arm64`. Empty if the image is not an index.
    pub platforms: Vec<(String, ContentDigest)>,
    /// How a container runs, such as `Command` and `serve --port 80`.
    pub settings: Vec<(&'static str, String)>,
    /// True if the visitor may remove tags.
    pub may_remove: bool,
    /// True if the visitor may also restore them.
    pub may_restore: bool,
}

impl ImageAbout {
    pub(super) fn install(&self, frame: &Frame<'_>, setup: &Setup, head: &PackageHead) -> Html {
        let Some(shown) = self.shown.as_ref().filter(|it| !it.is_blocked) else {
            return Html::default();
        };
        let install = Install::Image {
            name: head.id.name(),
            tag: shown.tag.as_str(),
            digest: Some(&shown.digest.to_string()),
            artifact_type: shown.artifact_type.as_deref(),
        };
        setup.install(frame, &install)
    }

    /// Returns what takes the place of news and readme.
    pub(super) fn story(&self, frame: &Frame<'_>, head: &PackageHead) -> Html {
        html! {
            section.card {
                h2 { "Newest tags" }
                (tag_table(frame, head, &self.newest))
                @if self.shown.is_some() { (onward(&head.address_of(PackageTab::Versions), "All tags")) }
            }
            @if let Some(shown) = &self.shown { (self.inside(shown)) }
        }
    }

    fn inside(&self, shown: &TagRow) -> Html {
        let contents = format!("?tab=contents&tag={}", shown.tag);
        let others = self.platforms.len().saturating_sub(PLATFORMS_MAX);
        // The list of platforms contains that one.
        let settings = self.settings.iter();
        let settings =
            settings.filter(|(name, _)| *name != "Platform" || self.platforms.is_empty());
        html! {
            section.card {
                h2 { "Inside " small { (shown.tag) } }
                dl.facts.pairs.left {
                    @if !self.platforms.is_empty() {
                        div {
                            dt { "Platforms" }
                            dd {
                                ul.tags {
                                    @for (name, digest) in self.platforms.iter().take(PLATFORMS_MAX) {
                                        li { a href={ (contents) "&digest=" (digest) } { (beginning(name)) } }
                                    }
                                    @if others > 0 { li { span { "and " (others) " more" } } }
                                }
                            }
                        }
                    }
                    @for (name, value) in settings { div { dt { (name) } dd { code { (beginning(value)) } } } }
                    // The commands for containers contain it.
                    @if !is_runnable(shown.artifact_type.as_deref()) { div { dt { "Digest" } dd { code { (shown.digest) } } } }
                }
                (onward(&contents, "Layers, labels and attachments"))
                (onward(&format!("?tab=history&tag={}", shown.tag), "History of this tag"))
            }
        }
    }

    pub(super) fn facts(&self, now_ms: u64) -> Html {
        html! {
            @if let Some(shown) = &self.shown {
                (fact("Size", Some(&shown.size())))
                (fact("Last pull", Some(&shown.last_pull(now_ms))))
                (fact("Attached", Some(&shown.referrers.in_words())))
            }
        }
    }

    /// Returns the form that removes the shown tag, if the visitor may do that.
    pub(super) fn removal(&self, head: &PackageHead) -> Html {
        let Some(shown) = self.shown.as_ref().filter(|_| self.may_remove) else {
            return Html::default();
        };
        let action = format!("Remove the tag {}", shown.tag);
        let button = html! { button.small.danger name="remove" value=(shown.tag) { (action) } };
        let consequence = "You cannot undo this. Only another push sets the tag again.";
        html! {
            // The address of this page can name the tag, which is then missing.
            form.manage method="post" action=(head.address(PackageTab::Versions, None)) {
                @if self.may_restore { (button) } @else { (ask_first(&action, "", consequence, &button)) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tags::tests::row;
    use super::*;
    use crate::{FormatDetails, OverviewPage};

    fn render(may_remove: bool, may_restore: bool) -> String {
        let platform = |number| (format!("linux/{number}"), ContentDigest::Sha256([1; 32]));
        let about = ImageAbout {
            shown: Some(row("1.2.0", None)),
            newest: vec![row("1.2.0", None)],
            platforms: (0..9).map(platform).collect(),
            settings: vec![("Command", "serve <80>".to_owned())],
            may_remove,
            may_restore,
        };
        let head = PackageHead::example("image:platform/api");
        OverviewPage::example(head, FormatDetails::Image(Box::new(about))).render(&Frame::EXAMPLE)
    }

    #[test]
    fn an_image_shows_its_command_tags_platforms_and_size() {
        let text = render(false, false);
        for part in [
            "docker pull crates.example.com/platform/api:1.2.0",
            r#"href="?tag=1.2.0">1.2.0</a>"#,
            "linux/7</a></li><li><span>and 1 more</span>",
            "<dt>Command</dt><dd><code>serve &lt;80&gt;</code>",
            "<dt>Size</dt><dd>12 MiB</dd>",
            r#"href="?tab=history&amp;tag=1.2.0">"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert_eq!(text.matches(r#"aria-label="Tags""#).count(), 1);
        assert!(!text.contains("Remove the tag"));
    }

    #[test]
    fn a_removal_asks_first_if_it_cannot_be_undone() {
        let button = r#"name="remove" value="1.2.0">Remove the tag 1.2.0</button>"#;
        let (undoable, permanent) = (render(true, true), render(true, false));
        assert!(undoable.contains(button) && !undoable.contains("You cannot undo this."));
        assert!(permanent.contains(button) && permanent.contains("You cannot undo this."));
    }
}
