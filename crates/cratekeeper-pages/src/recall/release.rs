//! The releases and the people in a recall.

use cratekeeper_api::{RecalledRelease, VersionUser};
use cratekeeper_domain::{Format, PackageId, Rejection};
use maud::{Html, html};

use crate::addresses::{encode_value, package_page, version_page};
use crate::formats::tile;
use crate::moment::{ago, day_of};
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::public_package::user_name;
use crate::words::with_code;

/// Length from which on a sentence or the name of a project is cut.
pub(super) const TEXT_BYTES_MAX: usize = 500;
/// Number of those who have pulled an image that its row names.
const PULLS_MAX: usize = 3;
/// Length of `sha256:` and the digits with which people can recognize a digest.
const DIGEST_BYTES_SHOWN: usize = 19;

/// A version of an own package, or a manifest of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Release {
    pub id: PackageId,
    /// For an image, its digest.
    pub version: String,
    /// A tag of the image. It is only shown, because tags move.
    pub tag: Option<String>,
}

#[derive(Debug, Clone)]
pub struct RecalledRow {
    pub release: Release,
    pub(super) found: RecalledRelease,
}

impl Release {
    /// Reads the value of a field in a form. It is the ID, the version and the tag, with spaces between them.
    pub fn parse(value: &str) -> Option<Release> {
        let mut words = value.split(' ');
        Some(Release {
            id: PackageId::parse(words.next()?).ok()?,
            version: words.next()?.to_owned(),
            tag: words.next().map(str::to_owned),
        })
    }

    pub(super) fn value(&self) -> String {
        let tag = self.tag.as_ref().map(|tag| format!(" {tag}"));
        format!("{} {}{}", self.id, self.version, tag.unwrap_or_default())
    }

    pub(super) fn is_image(&self) -> bool {
        self.id.format() == Format::Image
    }

    fn address(&self) -> String {
        if !self.is_image() {
            return version_page(&self.id, &self.version);
        }
        format!("{}?tab=contents&digest={}", package_page(&self.id), encode_value(&self.version))
    }

    /// Returns its tile, name and version. The name is a link if `is_linked`.
    pub(super) fn render(&self, is_linked: bool) -> Html {
        let name = self.id.name();
        let digest = self.version.get(..DIGEST_BYTES_SHOWN).filter(|_| self.is_image());
        html! {
            (tile(self.id.format()))
            span {
                @if is_linked { a.name href=(self.address()) { (name) } } @else { (name) }
                @if let Some(tag) = &self.tag { " " (tag) }
                " " @if let Some(digest) = digest { small { (digest) } } @else { (self.version) }
            }
        }
    }
}

impl RecalledRow {
    /// Returns a row that says nothing about the release.
    pub fn new(release: Release) -> RecalledRow {
        RecalledRow { release, found: RecalledRelease::default() }
    }

    /// The row names its cause only if the recall has several versions.
    pub(super) fn of(found: &RecalledRelease, has_several: bool) -> Result<RecalledRow, Rejection> {
        let version = found.digest.as_ref().unwrap_or(&found.version).clone();
        let tag = (version != found.version).then(|| found.version.clone());
        let release = Release { id: PackageId::parse(&found.id)?, version, tag };
        let cause = found.cause.clone().filter(|_| has_several);
        Ok(RecalledRow { release, found: RecalledRelease { cause, ..found.clone() } })
    }

    pub(super) fn is_withdrawn(&self) -> bool {
        self.found.yanked || self.found.blocked
    }

    /// What a retention rule has removed can come back, and does not count.
    pub(super) fn is_removed(&self) -> bool {
        self.found.removed && !self.found.restorable
    }

    pub(super) fn render(&self, now_ms: u64) -> Html {
        html! {
            tr {
                th scope="row" { div.release { (self.release.render(!self.is_removed() && !self.found.restorable)) } }
                td { (self.reason(now_ms)) }
                td { (ago(now_ms, self.found.published_at.ms())) }
                td { (self.state()) }
            }
        }
    }

    /// Says why it is listed, and who has pulled it.
    pub(super) fn reason(&self, now_ms: u64) -> Html {
        let more = self.found.pulled_by.len().saturating_sub(PULLS_MAX);
        html! {
            (with_code(&cut(&self.found.why, TEXT_BYTES_MAX)))
            @if let Some(cause) = &self.found.cause { " " small { "(" (cut(cause, NAME_BYTES_MAX)) ")" } }
            @if self.found.library { " " span.badge { "library" } }
            @if !self.found.pulled_by.is_empty() {
                p.pulls {
                    "Pulled by "
                    @for (place, user) in self.found.pulled_by.iter().take(PULLS_MAX).enumerate() {
                        @if place > 0 { ", " }
                        b { (cut(user.name.as_deref().unwrap_or("clients without a name"), NAME_BYTES_MAX)) }
                        " (" (day_of(now_ms, user.last_day.start().ms())) ")"
                    }
                    @if more > 0 { " and " (more) " more" }
                }
            }
        }
    }

    fn state(&self) -> Html {
        html! {
            @if self.is_removed() { span.badge { "removed" } }
            @else if self.is_withdrawn() { span.badge { (if self.release.is_image() { "blocked" } else { "yanked" }) } }
            @else if self.found.restorable { span.badge.bad { "restorable" } }
            @else { span.badge.bad { "available" } }
        }
    }
}

pub(super) fn user_row(user: &VersionUser, now_ms: u64) -> Html {
    html! {
        tr {
            th scope="row" {
                (user_name(user.name.as_deref(), user.kind == "project"))
                @if !user.downloaded { " " small { "named it in an audit" } }
            }
            td data-column="First seen" { (day_of(now_ms, user.first_day.start().ms())) }
            td data-column="last seen" { (day_of(now_ms, user.last_day.start().ms())) }
        }
    }
}
