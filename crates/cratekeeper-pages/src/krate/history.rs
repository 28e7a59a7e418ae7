//! `/crates/{name}/history`: everything that happened to a crate, with its author.

use cratekeeper_domain::{Job, Recorded};
use maud::{Markup, html};

use super::{CrateHead, CrateTab};
use crate::event_sentence::{Names, event_sentence, is_first_publish, is_part_of_publish};
use crate::moment::minute;
use crate::pipelines::run;
use crate::{Frame, Neighbors};

#[derive(Debug)]
pub struct CrateHistoryPage {
    pub head: CrateHead,
    /// Newest first.
    pub events: Vec<EventRow>,
    pub neighbors: Neighbors,
}

/// An event in the history of a package.
#[derive(Debug)]
pub struct EventRow {
    pub recorded: Recorded,
    /// Name of the author's token, if the visitor may see that.
    pub token: Option<String>,
    /// The job that has caused the event, if a pipeline did.
    pub job: Option<Job>,
}

impl CrateHistoryPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let name = &self.head.name;
        let names = Names {
            krate: Some(name),
            ..Names::default()
        };
        let all: Vec<&Recorded> = self.events.iter().map(|it| &it.recorded).collect();
        let shown = self.events.iter();
        let shown = shown.filter(|event| !is_part_of_publish(&event.recorded, &all));
        let content = html! {
            (self.head.render(frame, CrateTab::History))
            ul.cards {
                @for event in shown {
                    li {
                        (event_sentence(&event.recorded, names))
                        @if is_first_publish(&event.recorded, &all) { ", the first version" }
                        (event_details(event))
                    }
                }
            }
            (self.neighbors.render("Newest events", "Earlier events"))
        };
        frame.document(&format!("History of {name}"), &content)
    }
}

/// Says when an event happened, and with which token or job.
pub(crate) fn event_details(event: &EventRow) -> Markup {
    html! {
        div.more {
            (minute(event.recorded.time_ms))
            @if let Some(token) = &event.token { " " span { "with the token “" (token) "”" } }
            @if let Some(run) = event.job.as_ref().and_then(run) { " " span { (run) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Actor, CrateEvent, RequestId};

    use super::super::samples::{head, job, login, version};
    use super::*;

    #[test]
    fn an_event_shows_its_author_with_the_token_or_job() {
        let yanked = CrateEvent::VersionYanked {
            version: version("1.2.0"),
        };
        let (stream, event) = yanked.in_stream(&head().name);
        let recorded = Recorded {
            sequence: 9,
            stream,
            position: 4,
            time_ms: Frame::EXAMPLE.now_ms,
            actor: Actor {
                login: Some(login("alice")),
                ..Actor::default()
            },
            request: RequestId::default(),
            event,
        };
        let shown = |token: Option<&str>| {
            let event = EventRow {
                recorded: recorded.clone(),
                token: token.map(str::to_owned),
                job: token.is_none().then(job),
            };
            let page = CrateHistoryPage {
                head: head(),
                events: vec![event],
                neighbors: Neighbors::default(),
            };
            page.render(&Frame::EXAMPLE)
        };
        let text = shown(Some("<ci>"));
        assert!(text.contains(r#"<a href="/users/alice">alice</a> yanked"#));
        assert!(text.contains("with the token “&lt;ci&gt;”"));
        let by_job = shown(None);
        assert!(by_job.contains("<span>job 4711, commit 1a2b3c</span>"));
        assert!(!by_job.contains("with the token"));
    }
}
