//! `/admin/history`: everything that happened in the registry, newest first.

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{CrateName, Job, RecordedEvent, Timestamp, Token};
use maud::{Html, html};

use super::event_details::details;
use crate::event_sentence::{Names, event_sentence, is_first_publish, is_part_of_publish};
use crate::moment::{day, exact};
use crate::pipelines::run;
use crate::{Frame, HistoryFilter, Neighbors};

#[derive(Debug)]
pub struct HistoryPage<'a> {
    pub filter: &'a HistoryFilter,
    /// Newest first.
    pub events: &'a [ListedEvent],
    /// Addresses of the newest events, unless this page shows them, and of older events.
    pub neighbors: Neighbors,
    /// Set if the search ended at this time before the page was full, because it had read too many events.
    pub searched_back_to_ms: Option<u64>,
    /// Address of a file with all events that match the filter.
    pub download: &'a str,
}

#[derive(Debug)]
pub struct ListedEvent {
    pub recorded: RecordedEvent,
    /// Name of the event's crate as it was published.
    pub krate: Option<CrateName>,
    /// Name of the author's token.
    pub token: Option<String>,
    /// The job that has caused the event, if a pipeline did.
    pub job: Option<Job>,
    /// The token that the event revokes.
    pub revoked: Option<Token>,
}

impl HistoryPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let older = match self.searched_back_to_ms {
            Some(_) => "Continue the search",
            None => "Older events",
        };
        let all: Vec<&RecordedEvent> = self.events.iter().map(|it| &it.recorded).collect();
        let events = self.events.iter();
        let shown: Vec<&ListedEvent> =
            events.filter(|event| !is_part_of_publish(&event.recorded, &all)).collect();
        let days = shown
            .chunk_by(|one, next| one.recorded.time_ms / DAY_MS == next.recorded.time_ms / DAY_MS);
        let content = html! {
            h1 { "Audit log" }
            (self.filter.periods(frame.now_ms))
            (self.filter.form())
            @if !shown.is_empty() {
                div.card.journal { @for events in days { (of_one_day(events, &all, frame.now_ms)) } }
            } @else if self.searched_back_to_ms.is_none() {
                p.card { "No event matches. " a href="/admin/history" { "Show all events" } }
            }
            @if let Some(time_ms) = self.searched_back_to_ms {
                p.notice { "Searched back to " (exact(time_ms)) ". Older events may match as well." }
            }
            (self.neighbors.render("Newest events", older))
            p.muted { "Days and times are in UTC. " a href=(self.download) { "Download as JSON Lines" } " (all matching events, oldest first)" }
        };
        frame.document("Audit log", &content)
    }
}

/// `all` are the events of the whole page.
fn of_one_day(events: &[&ListedEvent], all: &[&RecordedEvent], now_ms: u64) -> Html {
    let time_ms = events.first().map_or(now_ms, |event| event.recorded.time_ms);
    html! {
        h2 {
            @match (now_ms / DAY_MS).checked_sub(time_ms / DAY_MS) {
                Some(0) => { "Today " small { (day(time_ms)) } }
                Some(1) => { "Yesterday " small { (day(time_ms)) } }
                _ => (day(time_ms)),
            }
        }
        ul { @for event in events { (event.render(is_first_publish(&event.recorded, all))) } }
    }
}

impl ListedEvent {
    fn render(&self, is_first_publish: bool) -> Html {
        let recorded = &self.recorded;
        let names = Names { krate: self.krate.as_ref(), revoked: self.revoked.as_ref() };
        let minutes = recorded.time_ms % DAY_MS / 60_000;
        html! {
            li {
                time datetime=(Timestamp(recorded.time_ms).whole_seconds()) { (format!("{:02}:{:02}", minutes / 60, minutes % 60)) }
                p {
                    (event_sentence(recorded, names))
                    @if is_first_publish { ", the first version" }
                    @if let Some(token) = &self.token { " " small { "with the token “" (token) "”" } }
                    @if let Some(run) = self.job.as_ref().and_then(run) { " " small { (run) } }
                }
                details {
                    summary { "Details" }
                    dl { @for (name, text) in details(recorded) { dt { (name) } dd { (text) } } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{AccountEvent, Actor, Login, RequestId, TokenId};

    use super::*;

    const FRAME: Frame<'static> = Frame::EXAMPLE;

    fn page<'a>(filter: &'a HistoryFilter, events: &'a [ListedEvent]) -> HistoryPage<'a> {
        HistoryPage {
            filter,
            events,
            neighbors: Neighbors::default(),
            searched_back_to_ms: None,
            download: "/admin/history.jsonl",
        }
    }

    #[test]
    fn an_event_is_shown_with_its_author_time_and_token() {
        let bob = Login::parse("bob").expect("a login");
        let (stream, event) = AccountEvent::AccountDisabled.in_stream(&bob);
        let listed = ListedEvent {
            recorded: RecordedEvent {
                sequence: 12,
                stream,
                position: 2,
                time_ms: FRAME.now_ms - 60_000,
                actor: Actor {
                    login: Login::parse("alice").ok(),
                    token: Some(TokenId::from_random([0xab; 8])),
                    session: None,
                },
                request: RequestId([0xcd; 16]),
                event,
            },
            krate: None,
            token: Some("laptop".to_owned()),
            job: None,
            revoked: None,
        };
        let html = page(&HistoryFilter::default(), &[listed]).render(&FRAME);
        for expected in [
            r#"<a href="/users/alice">alice</a> disabled the account <a href="/users/bob">bob</a>"#,
            ">11:59</time>",
            "<h2>Today <small>Nov 21, 2026",
            "with the token “laptop”",
            "<dd>abababababababab</dd>",
            "<dd>cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd</dd>",
        ] {
            assert!(html.contains(expected), "{expected} is missing in {html}");
        }
    }

    #[test]
    fn the_form_keeps_the_filter_and_escapes_it() {
        let filter = HistoryFilter {
            account: "\"><script>".to_owned(),
            kind: "version_published".to_owned(),
            ..HistoryFilter::default()
        };
        let html = page(&filter, &[]).render(&FRAME);
        assert!(html.contains(r#"value="&quot;&gt;&lt;script&gt;""#));
        assert!(html.contains(r#"value="version_published" selected>Only version published<"#));
        assert_eq!(html.matches("<option").count(), 9);
        assert!(html.contains("No event matches."));
        let fields: Vec<_> = filter.fields().map(|(name, _)| name).collect();
        assert_eq!(fields, ["account", "type"]);
    }

    #[test]
    fn a_search_that_ended_early_offers_to_continue() {
        let filter = HistoryFilter::default();
        let neighbors =
            Neighbors { after: Some("/admin/history?before=7".to_owned()), ..Neighbors::default() };
        let page = HistoryPage { neighbors, searched_back_to_ms: Some(0), ..page(&filter, &[]) };
        let html = page.render(&FRAME);
        assert!(html.contains("Searched back to 1970-01-01"));
        assert!(html.contains("Continue the search"));
        assert!(!html.contains("No event matches."));
    }
}
