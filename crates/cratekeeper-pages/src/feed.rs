//! `/feed.atom`: the last changes of versions, for feed readers. The format is Atom (RFC 4287).

use cratekeeper_domain::limits::DESCRIPTION_CHARS_MAX;
use cratekeeper_domain::{Owner, PackageId, RecordedEvent, Timestamp, is_hidden};
use maud::{Html, html};

use crate::addresses::{encode_value, package_page, version_page};

/// What a feed is about.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum FeedSubject {
    /// All packages except images, whose tags change all day.
    Registry,
    Package(PackageId),
    /// The packages of an account or a team.
    Owner(Owner),
}

#[derive(Debug)]
pub struct Feed<'a> {
    /// URL of the registry, without a trailing slash.
    pub public_url: &'a str,
    /// Name of the registry.
    pub registry: &'a str,
    pub subject: &'a FeedSubject,
    /// Newest first, each with the ID of its package as published.
    pub changes: &'a [(PackageId, RecordedEvent)],
}

impl FeedSubject {
    /// Returns what the page at this address is about.
    fn of_page(here: &str) -> FeedSubject {
        let path = here.split('?').next().unwrap_or_default();
        let subject = if let Some(rest) = path.strip_prefix("/crates/") {
            let name = rest.split('/').next().unwrap_or_default();
            PackageId::parse(name).map(FeedSubject::Package)
        } else if let Some(id) = path.strip_prefix("/packages/") {
            PackageId::parse(id).map(FeedSubject::Package)
        } else if let Some(login) = path.strip_prefix("/users/") {
            Owner::parse(login).map(FeedSubject::Owner)
        } else if let Some(team) = path.strip_prefix("/teams/") {
            Owner::parse(&format!("team:{team}")).map(FeedSubject::Owner)
        } else {
            Ok(FeedSubject::Registry)
        };
        subject.unwrap_or(FeedSubject::Registry)
    }

    /// Returns the address of the feed.
    fn address(&self) -> String {
        match self {
            FeedSubject::Registry => "/feed.atom".to_owned(),
            FeedSubject::Package(id) => format!("/feed.atom?package={}", encode_value(id.as_str())),
            FeedSubject::Owner(owner) => {
                format!("/feed.atom?owner={}", encode_value(&owner.to_string()))
            }
        }
    }

    /// Returns the address of the page about the same.
    fn page(&self) -> String {
        match self {
            FeedSubject::Registry => "/".to_owned(),
            FeedSubject::Package(id) => package_page(id),
            FeedSubject::Owner(Owner::Account(login)) => format!("/users/{login}"),
            FeedSubject::Owner(Owner::Team(team)) => format!("/teams/{team}"),
        }
    }
}

/// Returns the address of the feed that fits the page at this address.
pub(crate) fn feed_of_page(here: &str) -> String {
    FeedSubject::of_page(here).address()
}

impl Feed<'_> {
    /// Returns an XML file. It depends on nothing but the fields, so its hash shows whether something has changed.
    pub fn render(&self) -> String {
        let (url, registry) = (self.public_url, self.registry);
        let address = self.subject.address();
        let newest_ms = self.changes.first().map_or(0, |(_, newest)| newest.time_ms);
        // Unlike in HTML, each element needs an end.
        let feed = html! {
            (Html::from_already_escaped_const("<?xml version=\"1.0\" encoding=\"utf-8\"?>\n"))
            feed xmlns="http://www.w3.org/2005/Atom" {
                title {
                    @match self.subject {
                        FeedSubject::Registry => (registry),
                        FeedSubject::Package(id) => { (id) " in " (registry) }
                        FeedSubject::Owner(owner) => { "Packages of " (owner) " in " (registry) }
                    }
                }
                id { (url) (address) }
                link rel="self" type="application/atom+xml" href={ (url) (address) } {}
                link href={ (url) (self.subject.page()) } {}
                updated { (Timestamp(newest_ms).whole_seconds()) }
                // For changes without an author.
                author { name { (registry) } }
                @for (id, recorded) in self.changes { (self.entry(id, recorded)) }
            }
        };
        // XML allows no other control characters, not even as references.
        let is_forbidden = |letter: char| {
            let is_space = matches!(letter, '\t' | '\n' | '\r');
            (letter.is_control() && !is_space)
                || matches!(letter, '\u{fffe}' | '\u{ffff}')
                || is_hidden(letter)
        };
        feed.into_string().replace(is_forbidden, "\u{fffd}")
    }

    fn entry(&self, id: &PackageId, recorded: &RecordedEvent) -> Html {
        let Some(change) = recorded.event.version_change() else {
            return Html::default();
        };
        let url = self.public_url;
        let (version, time_ms) = (&change.version, recorded.time_ms);
        let text = change.text.chars().take(DESCRIPTION_CHARS_MAX);
        let text: String = text.collect();
        html! {
            entry {
                title { (id) " " (version) " " (change.outcome) }
                // After a restore, other events have the same sequences, but not the same times.
                id { (url) "/feed.atom#" (recorded.sequence) "-" (time_ms) }
                link href={ (url) (version_page(id, version)) } {}
                updated { (Timestamp(time_ms).whole_seconds()) }
                @if let Some(login) = &recorded.actor.login { author { name { (login) } } }
                @if !text.is_empty() { summary { (text) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Actor, CrateEvent, CrateName, RequestId, Version};
    use xmlparser::{ElementEnd, Token, Tokenizer};

    use super::*;
    use crate::samples::login;

    fn removed(reason: &str) -> (PackageId, RecordedEvent) {
        let name = CrateName::parse("Big-Anvils").expect("a name");
        let event = CrateEvent::VersionRemoved {
            version: Version::parse("1.2.0+x").expect("a version"),
            reason: reason.to_owned(),
        };
        let (stream, event) = event.in_stream(&name);
        let recorded = RecordedEvent {
            sequence: 4712,
            stream,
            position: 4,
            time_ms: 1_795_262_400_000,
            actor: Actor { login: Some(login("alice")), ..Actor::default() },
            request: RequestId::default(),
            event,
        };
        (name.id(), recorded)
    }

    fn render(subject: &FeedSubject, changes: &[(PackageId, RecordedEvent)]) -> String {
        let feed = Feed {
            public_url: "https://crates.example.com",
            registry: "acme & sons",
            subject,
            changes,
        };
        feed.render()
    }

    /// Checks that each element ends, and that all characters are allowed.
    fn assert_is_xml(text: &str) {
        let mut open = Vec::new();
        for token in Tokenizer::from(text) {
            match token.unwrap_or_else(|error| panic!("{error} in {text}")) {
                Token::ElementStart { local, .. } => open.push(local.as_str()),
                Token::ElementEnd { end: ElementEnd::Close(_, name), .. } => {
                    assert_eq!(open.pop(), Some(name.as_str()))
                }
                _ => {}
            }
        }
        assert!(open.is_empty(), "{open:?} in {text}");
    }

    #[test]
    fn a_feed_is_complete() {
        let owner = Owner::parse("team:platform").expect("a team");
        let text = render(&FeedSubject::Owner(owner), &[removed("it contained a <key>")]);
        assert_is_xml(&text);
        insta::assert_snapshot!(text.replace("><", ">\n<"), @r#"
        <?xml version="1.0" encoding="utf-8"?>
        <feed xmlns="http://www.w3.org/2005/Atom">
        <title>Packages of team:platform in acme &amp; sons</title>
        <id>https://crates.example.com/feed.atom?owner=team%3Aplatform</id>
        <link rel="self" type="application/atom+xml" href="https://crates.example.com/feed.atom?owner=team%3Aplatform">
        </link>
        <link href="https://crates.example.com/teams/platform">
        </link>
        <updated>2026-11-21T12:00:00Z</updated>
        <author>
        <name>acme &amp; sons</name>
        </author>
        <entry>
        <title>Big-Anvils 1.2.0+x removed</title>
        <id>https://crates.example.com/feed.atom#4712-1795262400000</id>
        <link href="https://crates.example.com/crates/Big-Anvils/1.2.0+x">
        </link>
        <updated>2026-11-21T12:00:00Z</updated>
        <author>
        <name>alice</name>
        </author>
        <summary>it contained a &lt;key&gt;</summary>
        </entry>
        </feed>
        "#);
    }

    #[test]
    fn texts_of_users_cannot_break_a_feed() {
        let hostile = "\0\u{7}\u{1b}[31m\u{202e}\u{fffe}]]></summary><entry>&#0;&amp;\"";
        let text = render(&FeedSubject::Registry, &[removed(hostile)]);
        assert_is_xml(&text);
        assert_eq!(text.matches("<entry>").count(), 1);
        let long = render(&FeedSubject::Registry, &[removed(&"ü".repeat(1_000_000))]);
        assert!(long.len() < 4_000, "{} bytes", long.len());
        assert_is_xml(&render(&FeedSubject::Registry, &[]));
    }

    #[test]
    fn pages_lead_to_the_feed_about_the_same() {
        for (page, feed) in [
            ("/", "/feed.atom"),
            ("/search?q=/crates/anvils", "/feed.atom"),
            ("/crates/anvils/1.0.0/code?x=y", "/feed.atom?package=anvils"),
            ("/packages/npm:@acme/ui?tab=history", "/feed.atom?package=npm%3A@acme/ui"),
            ("/users/alice", "/feed.atom?owner=alice"),
            ("/teams/platform", "/feed.atom?owner=team%3Aplatform"),
            ("/crates/%22%3E", "/feed.atom"),
        ] {
            assert_eq!(feed_of_page(page), feed, "{page}");
        }
    }
}
