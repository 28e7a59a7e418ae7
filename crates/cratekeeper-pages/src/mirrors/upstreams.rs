//! Whether each upstream works: its last answer, its last failure, its advisories, and its space.

use cratekeeper_domain::{Format, format_size};
use maud::{Markup, html};

use super::{MirrorsPage, mirrors_address};
use crate::formats::tile;
use crate::moment::{DAY_MS, ago};
use crate::package_list::cut;
use crate::rows::Row;
use crate::words::{sentence, with_code, with_commas};

/// Time for which a failure needs attention although the upstream has answered since. It may answer with lists, but not with files.
const RECENT_MS: u64 = DAY_MS / 24;
/// Length from which on a text about a failure is cut, in a row and on the page of its upstream.
const ROW_BYTES_MAX: usize = 120;
const TEXT_BYTES_MAX: usize = 600;

/// An upstream, as the node that answers sees it.
#[derive(Debug, Clone)]
pub struct UpstreamRow {
    pub name: String,
    pub format: Format,
    pub is_offline: bool,
    /// Time of the last usable answer since the start of the node.
    pub answered_ms: Option<u64>,
    pub failure: Option<MirrorFailure>,
    pub advisories: AdvisoryState,
    /// Why the last attempt to read the advisories has failed.
    pub advisory_failure: Option<MirrorFailure>,
    pub stored_bytes: u64,
    pub stored_bytes_max: Option<u64>,
    /// True if it delivers files without storing them.
    pub is_full: bool,
}

#[derive(Debug, Clone)]
pub struct MirrorFailure {
    pub time_ms: u64,
    /// What was requested.
    pub subject: Option<String>,
    pub reason: String,
    pub remedy: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdvisoryState {
    /// No source has advisories about this format.
    Unsupported,
    /// With the configuration key that is missing.
    Off(String),
    /// Builds get no packages until the node has read them.
    Unread,
    /// With the time of the last read, if it is known.
    Read(Option<u64>),
}

/// Says what needs attention. For all upstreams, this is one line, so that it does not displace the refusals.
pub(super) fn warning(page: &MirrorsPage, now_ms: u64) -> Markup {
    if let Some(upstream) = &page.chosen {
        return upstream.warnings(now_ms);
    }
    let troubled = page.upstreams.iter().filter(|it| it.trouble(now_ms).is_some());
    let links: Vec<Markup> = troubled.map(UpstreamRow::link).collect();
    html! {
        @if !links.is_empty() {
            p.notice.warn { strong { "Needs attention: " } (with_commas(links)) "." }
        }
    }
}

pub(super) fn card(upstreams: &[UpstreamRow], now_ms: u64) -> Markup {
    let (idle, active): (Vec<_>, Vec<_>) = upstreams.iter().partition(|it| it.is_idle(now_ms));
    let links = idle.iter().map(|it| it.link());
    html! {
        section.card #upstreams {
            h2 { "Upstreams " small { "As this node sees them" } }
            ul.rows { @for upstream in active { (upstream.row(now_ms)) } }
            @if !idle.is_empty() { p.footnote { "No request yet: " (with_commas(links)) "." } }
        }
    }
}

impl UpstreamRow {
    fn link(&self) -> Markup {
        html! { a href=(mirrors_address(Some(&self.name))) { (self.name) } }
    }

    /// Returns whether its row would have nothing to report.
    fn is_idle(&self, now_ms: u64) -> bool {
        let is_unused = self.answered_ms.is_none() && self.stored_bytes == 0;
        let is_off = self.is_offline || matches!(self.advisories, AdvisoryState::Off(_));
        is_unused && !is_off && self.trouble(now_ms).is_none()
    }

    /// Returns the last failure, unless answers have followed and it is old.
    fn current_failure(&self, now_ms: u64) -> Option<&MirrorFailure> {
        self.failure.as_ref().filter(|failure| {
            let is_last = self.answered_ms.is_none_or(|time_ms| time_ms < failure.time_ms);
            is_last || now_ms.saturating_sub(failure.time_ms) < RECENT_MS
        })
    }

    /// Names the worst problem in a few words.
    fn trouble(&self, now_ms: u64) -> Option<&'static str> {
        let troubles = [
            (self.advisories == AdvisoryState::Unread, "No advisories yet"),
            (self.current_failure(now_ms).is_some(), "Request failed"),
            (self.advisory_failure.is_some(), "Old advisories"),
            (self.is_full, "Full"),
        ];
        let worst = troubles.into_iter().find(|(applies, _)| *applies);
        worst.map(|(_, words)| words)
    }

    fn state(&self, now_ms: u64) -> Markup {
        html! {
            @if let Some(words) = self.trouble(now_ms) { span.state.warn { (words) } }
            @else if self.is_offline { "Offline" }
            @else if self.answered_ms.is_some() { span.state.good { "Works" } }
            @else { "No request yet" }
        }
    }

    fn row(&self, now_ms: u64) -> Row {
        let failure = self.current_failure(now_ms).or(self.advisory_failure.as_ref());
        Row {
            picture: tile(self.format),
            address: mirrors_address(Some(&self.name)),
            name: html! { (self.name) },
            after: html! { @if self.stored_bytes > 0 { span.version { (format_size(self.stored_bytes)) } } },
            text: match failure {
                Some(failure) => sentence(&cut(failure.headline(), ROW_BYTES_MAX)),
                None if self.format.facts().mirrors_paths => {
                    html! { "No rules about age or malware" }
                }
                None => self.advisories.in_short(now_ms),
            },
            end: html! {
                span.end {
                    (self.state(now_ms))
                    @if let Some(failure) = failure { (ago(now_ms, failure.time_ms)) }
                    @else if let Some(time_ms) = self.answered_ms { span.hidden { ", last answer " } (ago(now_ms, time_ms)) }
                }
            },
        }
    }

    fn warnings(&self, now_ms: u64) -> Markup {
        html! {
            @if self.advisories == AdvisoryState::Unread {
                p.notice.warn { strong { "The advisories are not read yet." } " Until they are, builds get no packages from this upstream." }
            }
            @if let Some(failure) = self.current_failure(now_ms) {
                div.notice.warn { p { strong { "A request failed " (ago(now_ms, failure.time_ms)) "." } } (failure.explanation()) }
            }
            @if let Some(failure) = &self.advisory_failure {
                div.notice.warn { p { strong { "Reading the advisories failed " (ago(now_ms, failure.time_ms)) "." } } (failure.explanation()) }
            }
            @if self.is_full {
                p.notice.warn {
                    strong { "This mirror is full." } " It delivers new files without storing them. Add disk space, or raise "
                    code { "stored_bytes_max" } " of this upstream."
                }
            }
        }
    }

    pub(super) fn card(&self, now_ms: u64) -> Markup {
        html! {
            section.card #upstreams {
                h2 { "Upstream " small { "As this node sees it" } }
                dl.facts {
                    div { dt { "State" } dd { (self.state(now_ms)) } }
                    div {
                        dt { "Last answer" }
                        dd { @if let Some(time_ms) = self.answered_ms { (ago(now_ms, time_ms)) } @else { "None since this node started" } }
                    }
                    div {
                        dt { "Last failure" }
                        dd {
                            @if let Some(failure) = &self.failure {
                                (ago(now_ms, failure.time_ms))
                                @if self.current_failure(now_ms).is_none() { (failure.explanation()) }
                            } @else { "None since this node started" }
                        }
                    }
                    div { dt { "Advisories" } dd { (self.advisories.words(now_ms)) } }
                    div {
                        dt { "Space" }
                        dd {
                            (format_size(self.stored_bytes))
                            @if let Some(bytes_max) = self.stored_bytes_max {
                                " of " (format_size(bytes_max))
                                progress aria-label="Space used" value=(self.stored_bytes) max=(bytes_max) {}
                            } @else { ", without a limit" }
                        }
                    }
                }
            }
        }
    }
}

impl MirrorFailure {
    /// Returns what has failed, without the chain of causes. The page of the upstream has those.
    fn headline(&self) -> &str {
        self.reason.split(": ").next().unwrap_or_default()
    }

    fn explanation(&self) -> Markup {
        html! {
            p {
                @if let Some(subject) = &self.subject { code { (cut(subject, ROW_BYTES_MAX)) } ": " }
                (sentence(&cut(&self.reason, TEXT_BYTES_MAX)))
            }
            p { (with_code(&cut(&self.remedy, TEXT_BYTES_MAX))) }
        }
    }
}

impl AdvisoryState {
    fn in_short(&self, now_ms: u64) -> Markup {
        html! {
            @match self {
                AdvisoryState::Read(Some(time_ms)) => { "Advisories read " (ago(now_ms, *time_ms)) }
                AdvisoryState::Off(_) => "Advisories are off",
                AdvisoryState::Unsupported | AdvisoryState::Unread | AdvisoryState::Read(None) => {}
            }
        }
    }

    fn words(&self, now_ms: u64) -> Markup {
        html! {
            @match self {
                AdvisoryState::Unsupported => "None exist for this format",
                AdvisoryState::Off(key) => { "Off, so no malware is known. Set " code { (key) } "." }
                AdvisoryState::Unread => "Not read yet",
                AdvisoryState::Read(None) => "Available",
                AdvisoryState::Read(Some(time_ms)) => { "Read " (ago(now_ms, *time_ms)) }
            }
        }
    }
}
