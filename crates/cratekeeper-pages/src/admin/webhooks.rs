//! `/admin/webhooks`: how far the receivers of events are, and why they get nothing.

use cratekeeper_domain::words::counted;
use maud::{Html, html};

use crate::changes::notice;
use crate::moment::ago;
use crate::refused_form::form_name;
use crate::words::sentence;
use crate::{Frame, RefusedForm};

#[derive(Debug)]
pub struct WebhooksPage<'a> {
    /// In order of their names.
    pub webhooks: &'a [WebhookRow],
    pub refused: &'a RefusedForm,
    /// What the visitor has just done: the name of a button, a space and the name of the webhook.
    pub done: &'a str,
}

#[derive(Debug, Default)]
pub struct WebhookRow {
    pub name: String,
    /// `standard`, `slack` or `teams`.
    pub format: String,
    /// What the receiver gets: types of events, packages and owners. Empty: everything.
    pub filters: Vec<String>,
    /// False until the leader has the webhook in its configuration.
    pub has_begun: bool,
    /// Number of events that the receiver still has to get.
    pub waiting: u64,
    /// Why the last request has failed, and since when they fail.
    pub problem: Option<(String, u64)>,
    /// Number of events that the receiver never got, and why.
    pub skipped: Option<(u64, String)>,
}

impl WebhooksPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            h1 { "Webhooks" }
            p.lead {
                "Chats and programs learn about new versions within seconds. To add a receiver, add " code { "[webhook.NAME]" }
                " to the configuration of all nodes."
            }
            (self.outcome())
            (self.refused.reason("webhook"))
            @if self.webhooks.is_empty() { p.card { "There are no webhooks yet." } }
            @else {
                form.card method="post" {
                    (form_name("webhook"))
                    ul.entries { @for webhook in self.webhooks { li { (webhook.render(frame.now_ms)) } } }
                }
            }
        };
        frame.document("Webhooks", &content)
    }

    fn outcome(&self) -> Html {
        let Some((button, name)) = self.done.split_once(' ') else {
            return Html::default();
        };
        let outcome = match button {
            "test" => " has accepted the test message.",
            _ => " gets its events now. Reload this page to see whether it accepts them.",
        };
        notice(&html! { strong { (name) } (outcome) }, None)
    }
}

impl WebhookRow {
    fn render(&self, now_ms: u64) -> Html {
        html! {
            div {
                strong { (self.name) } " " (self.state())
                @if let Some((problem, since_ms)) = &self.problem { p { (sentence(problem)) " This began " (ago(now_ms, *since_ms)) "." } }
                @if let Some((events, reason)) = &self.skipped { p { (counted(*events, "event")) " skipped: " (reason) } }
                div.more {
                    span { "Format " (self.format) }
                    span { @if self.filters.is_empty() { "All events" } @else { (self.filters.join(", ")) } }
                    @if self.waiting > 0 { span { (counted(self.waiting, "event")) " waiting" } }
                }
            }
            (self.button("test", "Test"))
            @if self.waiting > 0 { (self.button("send", "Send now")) }
            @if self.skipped.is_some() { (self.button("resend", "Send skipped and later events")) }
        }
    }

    fn state(&self) -> Html {
        match &self.problem {
            _ if !self.has_begun => html! { span.badge { "not started" } },
            Some(_) => html! { span.badge.bad { "fails" } },
            None => html! { span.badge.good { "works" } },
        }
    }

    fn button(&self, name: &str, text: &str) -> Html {
        html! { button.small name=(name) value=(self.name) { (text) span.hidden { " (" (self.name) ")" } } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhooks_show_why_a_receiver_gets_nothing() {
        let failing = WebhookRow {
            name: "chat".to_owned(),
            format: "slack".to_owned(),
            filters: vec!["version.refused".to_owned(), "team:forge".to_owned()],
            has_begun: true,
            waiting: 2,
            problem: Some(("the receiver returned 410 Gone".to_owned(), Frame::EXAMPLE.now_ms)),
            skipped: Some((1, "they waited for 3 days".to_owned())),
        };
        let new = WebhookRow { name: "ci".to_owned(), ..WebhookRow::default() };
        let page = WebhooksPage {
            webhooks: &[failing, new],
            refused: &RefusedForm::default(),
            done: "test chat",
        };
        let html = page.render(&Frame::EXAMPLE);
        for part in [
            "<strong>chat</strong> has accepted the test message.",
            "The receiver returned 410 Gone. This began <time",
            "1 event skipped: they waited for 3 days",
            "version.refused, team:forge",
            "2 events waiting",
            r#"name="resend" value="chat""#,
            r#"<strong>ci</strong> <span class="badge">not started</span>"#,
            "All events",
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
        assert!(!html.contains(r#"name="send" value="ci""#));
    }
}
