//! Whether each upstream works: its last answer, its last failure, its advisories, and its space.

use cratekeeper_api::{AdvisoryStatus, Upstream, UpstreamFailure};
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Format, format_size};
use maud::{Html, html};

use super::{MirrorsPage, mirrors_address};
use crate::formats::tile;
use crate::moment::ago;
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
    pub format: Format,
    pub status: Upstream,
}

/// Says what needs attention. For all upstreams, this is one line, so that it does not displace the refusals.
pub(super) fn warning(page: &MirrorsPage, now_ms: u64) -> Html {
    if let Some(upstream) = &page.chosen {
        return upstream.warnings(now_ms);
    }
    let troubled = page.upstreams.iter().filter(|it| it.trouble(now_ms).is_some());
    let links: Vec<Html> = troubled.map(UpstreamRow::link).collect();
    html! {
        @if !links.is_empty() {
            p.notice.warn { strong { "Needs attention: " } (with_commas(links)) "." }
        }
    }
}

pub(super) fn card(upstreams: &[UpstreamRow], now_ms: u64) -> Html {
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
    fn link(&self) -> Html {
        html! { a href=(mirrors_address(Some(&self.status.name))) { (self.status.name) } }
    }

    /// Returns whether its row would have nothing to report.
    fn is_idle(&self, now_ms: u64) -> bool {
        let is_unused =
            self.status.last_contact.is_none() && self.status.stored_bytes.unwrap_or(0) == 0;
        let is_off =
            self.status.offline || self.status.advisories.as_ref().is_some_and(|it| !it.available);
        is_unused && !is_off && self.trouble(now_ms).is_none()
    }

    /// Returns the last failure, unless answers have followed and it is old.
    fn current_failure(&self, now_ms: u64) -> Option<&UpstreamFailure> {
        self.status.last_failure.as_ref().filter(|failure| {
            let failed_ms = failure.time.ms();
            let is_last = self.status.last_contact.is_none_or(|it| it.ms() < failed_ms);
            is_last || now_ms.saturating_sub(failed_ms) < RECENT_MS
        })
    }

    fn advisory_failure(&self) -> Option<&UpstreamFailure> {
        self.status.advisories.as_ref()?.failure.as_ref()
    }

    /// Builds get no packages until the node has read them.
    fn awaits_advisories(&self) -> bool {
        self.status.advisories.as_ref().is_some_and(|it| it.has_source && !it.available)
    }

    /// Names the worst problem in a few words.
    fn trouble(&self, now_ms: u64) -> Option<&'static str> {
        let troubles = [
            (self.awaits_advisories(), "No advisories yet"),
            (self.current_failure(now_ms).is_some(), "Request failed"),
            (self.advisory_failure().is_some(), "Old advisories"),
            (self.status.full, "Full"),
        ];
        let worst = troubles.into_iter().find(|(applies, _)| *applies);
        worst.map(|(_, words)| words)
    }

    fn state(&self, now_ms: u64) -> Html {
        html! {
            @if let Some(words) = self.trouble(now_ms) { span.state.warn { (words) } }
            @else if self.status.offline { "Offline" }
            @else if self.status.last_contact.is_some() { span.state.good { "Works" } }
            @else { "No request yet" }
        }
    }

    fn row(&self, now_ms: u64) -> Row {
        let failure = self.current_failure(now_ms).or(self.advisory_failure());
        Row {
            picture: tile(self.format),
            address: mirrors_address(Some(&self.status.name)),
            name: html! { (self.status.name) },
            after: html! { @if let Some(bytes) = self.status.stored_bytes.filter(|it| *it > 0) { span.version { (format_size(bytes)) } } },
            text: html! {
                @match (failure, &self.status.advisories) {
                    (Some(failure), _) => (sentence(&cut(headline(failure), ROW_BYTES_MAX))),
                    _ if self.format.facts().mirrors_paths => "No rules about age or malware",
                    (_, Some(AdvisoryStatus { available: true, read_at: Some(time), .. })) => { "Advisories read " (ago(now_ms, time.ms())) }
                    (_, Some(AdvisoryStatus { available: false, has_source: false, .. })) => "Advisories are off",
                    _ => {}
                }
            },
            end: html! {
                span.end {
                    (self.state(now_ms))
                    @if let Some(failure) = failure { (ago(now_ms, failure.time.ms())) }
                    @else if let Some(time) = &self.status.last_contact { span.hidden { ", last answer " } (ago(now_ms, time.ms())) }
                }
            },
        }
    }

    fn warnings(&self, now_ms: u64) -> Html {
        html! {
            @if self.awaits_advisories() {
                p.notice.warn { strong { "The advisories are not read yet." } " Until they are, builds get only versions that they have used here before." }
            }
            @if let Some(failure) = self.current_failure(now_ms) {
                div.notice.warn { p { strong { "A request failed " (ago(now_ms, failure.time.ms())) "." } } (explanation(failure)) }
            }
            @if let Some(failure) = self.advisory_failure() {
                div.notice.warn { p { strong { "Reading the advisories failed " (ago(now_ms, failure.time.ms())) "." } } (explanation(failure)) }
            }
            @if self.status.full {
                p.notice.warn {
                    strong { "This mirror is full." } " It delivers new files without storing them. Add disk space, or raise "
                    code { "stored_bytes_max" } " of this upstream."
                }
            }
        }
    }

    pub(super) fn card(&self, now_ms: u64) -> Html {
        let stored_bytes = self.status.stored_bytes.unwrap_or(0);
        html! {
            section.card #upstreams {
                h2 { "Upstream " small { "As this node sees it" } }
                dl.facts {
                    div { dt { "State" } dd { (self.state(now_ms)) } }
                    div {
                        dt { "Last answer" }
                        dd { @if let Some(time) = &self.status.last_contact { (ago(now_ms, time.ms())) } @else { "None since this node started" } }
                    }
                    div {
                        dt { "Last failure" }
                        dd {
                            @if let Some(failure) = &self.status.last_failure {
                                (ago(now_ms, failure.time.ms()))
                                @if self.current_failure(now_ms).is_none() { (explanation(failure)) }
                            } @else { "None since this node started" }
                        }
                    }
                    div { dt { "Advisories" } dd { (self.about_advisories(now_ms)) } }
                    div {
                        dt { "Space" }
                        dd {
                            (format_size(stored_bytes))
                            @if let Some(bytes_max) = self.status.stored_bytes_limit {
                                " of " (format_size(bytes_max))
                                progress aria-label="Space used" value=(stored_bytes) max=(bytes_max) {}
                            } @else { ", without a limit" }
                        }
                    }
                }
            }
        }
    }

    fn about_advisories(&self, now_ms: u64) -> Html {
        html! {
            @match &self.status.advisories {
                None => "None exist for this format",
                Some(AdvisoryStatus { available: true, read_at: Some(time), .. }) => { "Read " (ago(now_ms, time.ms())) }
                Some(AdvisoryStatus { available: true, .. }) => "Available",
                Some(AdvisoryStatus { has_source: true, .. }) => "Not read yet",
                Some(off) => { "Off, so no malware is known. Set " code { (off.setting) } "." }
            }
        }
    }
}

/// Returns what has failed, without the chain of causes. The page of the upstream has those.
fn headline(failure: &UpstreamFailure) -> &str {
    failure.reason.split(": ").next().unwrap_or_default()
}

fn explanation(failure: &UpstreamFailure) -> Html {
    html! {
        p {
            @if let Some(subject) = &failure.subject { code { (cut(subject, ROW_BYTES_MAX)) } ": " }
            (sentence(&cut(&failure.reason, TEXT_BYTES_MAX)))
        }
        p { (with_code(&cut(&failure.remedy, TEXT_BYTES_MAX))) }
    }
}
