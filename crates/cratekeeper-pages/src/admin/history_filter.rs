//! What administrators choose in the history: an author, a package, a group of events, and days.

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{AccountEvent, Event, RecordedEvent, StorageEvent, Timestamp};
use maud::{Html, html};

use crate::addresses::encode_value;

/// The filter as the visitor entered it. Empty texts match every event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HistoryFilter {
    /// Login of the author.
    pub account: String,
    /// ID of a package, such as `anvils` or `image:platform/api`.
    pub krate: String,
    /// Name of an [`EventGroup`] or of a single event type, or [`HistoryFilter::CHANGES`].
    pub kind: String,
    /// First and last day, such as `2026-12-31`.
    pub from: String,
    pub to: String,
}

/// Events that people look for together. Each event is in exactly one group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventGroup {
    Releases,
    Rights,
    Accounts,
    SignIns,
    Public,
    Cluster,
}

impl EventGroup {
    /// Each with its name in addresses, and its title.
    const ALL: [(EventGroup, &str, &str); 6] = [
        (EventGroup::Releases, "releases", "Releases"),
        (EventGroup::Rights, "rights", "Owners, teams, pipelines"),
        (EventGroup::Accounts, "accounts", "Accounts and tokens"),
        (EventGroup::SignIns, "sign-ins", "Sign-ins"),
        (EventGroup::Public, "public", "Public packages"),
        (EventGroup::Cluster, "cluster", "Cluster"),
    ];

    pub fn named(name: &str) -> Option<EventGroup> {
        let mut groups = EventGroup::ALL.into_iter();
        groups.find_map(|(group, known, _)| (known == name).then_some(group))
    }

    pub fn of(event: &Event) -> EventGroup {
        match event {
            Event::Ownership(_)
            | Event::Access(_)
            | Event::Storage(StorageEvent::QuotaLevelChanged { .. }) => EventGroup::Rights,
            Event::Crate(_)
            | Event::Package(_)
            | Event::Image(_)
            | Event::Storage(_)
            | Event::Sbom(_)
            | Event::Audit(_)
            | Event::Findings(_) => EventGroup::Releases,
            Event::Session(_) | Event::Account(AccountEvent::GroupsSeen { .. }) => {
                EventGroup::SignIns
            }
            Event::Account(_) | Event::Identity(_) => EventGroup::Accounts,
            Event::Upstream(_) | Event::Use(_) | Event::Public(_) | Event::Policy(_) => {
                EventGroup::Public
            }
            Event::Installation(_) => EventGroup::Cluster,
        }
    }
}

/// Recent days that have a link of their own.
#[derive(Debug, Clone, Copy)]
pub struct Period {
    /// Value of the parameter `when`.
    name: &'static str,
    title: &'static str,
    /// How many days ago the period begins and ends.
    days_ago: [u64; 2],
}

impl Period {
    const ALL: [Period; 3] = [
        Period::new("today", "Today", [0, 0]),
        Period::new("yesterday", "Yesterday", [1, 1]),
        Period::new("week", "7 days", [6, 0]),
    ];

    const fn new(name: &'static str, title: &'static str, days_ago: [u64; 2]) -> Period {
        Period { name, title, days_ago }
    }

    pub fn named(name: &str) -> Option<Period> {
        Period::ALL.into_iter().find(|period| period.name == name)
    }

    /// Returns the first and the last day in UTC, such as `2026-12-31`.
    pub fn days(self, now_ms: u64) -> [String; 2] {
        self.days_ago.map(|days| Timestamp(now_ms.saturating_sub(days * DAY_MS)).day().to_string())
    }
}

impl HistoryFilter {
    /// Chooses the events for which [`HistoryFilter::is_change`] is true.
    pub const CHANGES: &'static str = "changes";

    /// Returns whether someone has changed something. Sign-ins, downloads and what mirrors record are far more frequent.
    pub fn is_change(recorded: &RecordedEvent) -> bool {
        match EventGroup::of(&recorded.event) {
            EventGroup::SignIns => false,
            EventGroup::Public => {
                recorded.actor.login.is_some() && !matches!(recorded.event, Event::Use(_))
            }
            _ => true,
        }
    }

    /// Returns whether the visitor has chosen a single type of events.
    pub fn has_single_type(&self) -> bool {
        !["", HistoryFilter::CHANGES].contains(&self.kind.as_str())
            && EventGroup::named(&self.kind).is_none()
    }

    /// Returns the fields of the form that are not empty, with their names.
    pub fn fields(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let fields = [
            ("account", self.account.as_str()),
            ("crate", self.krate.as_str()),
            ("type", self.kind.as_str()),
            ("from", self.from.as_str()),
            ("to", self.to.as_str()),
        ];
        fields.into_iter().filter(|(_, text)| !text.is_empty())
    }

    /// Returns links to recent days, which keep the rest of the filter. Without one, they lead to the changes of these days.
    pub(super) fn periods(&self, now_ms: u64) -> Html {
        let chosen = [self.from.as_str(), self.to.as_str()];
        html! {
            nav.tabs aria-label="Period" {
                a href=(self.address(None)) aria-current=[(chosen == ["", ""]).then_some("page")] { "All" }
                @for period in Period::ALL {
                    a href=(self.address(Some(period))) aria-current=[(period.days(now_ms) == chosen).then_some("page")] { (period.title) }
                }
            }
        }
    }

    fn address(&self, period: Option<Period>) -> String {
        let mut fields: Vec<_> = self.fields().collect();
        fields.retain(|(name, _)| !["from", "to"].contains(name));
        if let Some(period) = period {
            if fields.is_empty() {
                fields.push(("type", HistoryFilter::CHANGES));
            }
            fields.push(("when", period.name));
        }
        let query: Vec<String> =
            fields.iter().map(|(name, text)| format!("{name}={}", encode_value(text))).collect();
        match query.join("&").as_str() {
            "" => "/admin/history".to_owned(),
            query => format!("/admin/history?{query}"),
        }
    }

    pub(super) fn form(&self) -> Html {
        html! {
            form.line.filters action="/admin/history" {
                label { "Author" input name="account" value=(self.account) autocapitalize="none" spellcheck="false"; }
                label { "Package" input name="crate" value=(self.krate) autocapitalize="none" spellcheck="false"; }
                label.wide {
                    "Events"
                    select name="type" {
                        option value="" { "Everything" }
                        option value=(HistoryFilter::CHANGES) selected[self.kind == HistoryFilter::CHANGES] { "All changes" }
                        @for (_, name, title) in EventGroup::ALL { option value=(name) selected[name == self.kind] { (title) } }
                        @if self.has_single_type() { option value=(self.kind) selected { "Only " (self.kind.replace('_', " ")) } }
                    }
                }
                label { "From" input type="date" name="from" value=(self.from); }
                label { "To" input type="date" name="to" value=(self.to); }
                button { "Filter" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;

    #[test]
    fn links_to_recent_days_keep_the_rest_of_the_filter() {
        let filter = HistoryFilter {
            krate: "npm:@acme/ui".to_owned(),
            from: "2026-11-20".to_owned(),
            to: "2026-11-20".to_owned(),
            ..HistoryFilter::default()
        };
        let html = filter.periods(Frame::EXAMPLE.now_ms).into_string();
        let current = r#"?crate=npm%3A@acme/ui&amp;when=yesterday" aria-current="page">Yesterday<"#;
        assert!(html.contains(current), "{html}");
        assert_eq!(html.matches("aria-current").count(), 1);
        let week = Period::named("week").expect("a period");
        assert_eq!(week.days(Frame::EXAMPLE.now_ms), ["2026-11-15", "2026-11-21"]);
    }
}
