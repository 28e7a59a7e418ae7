//! What an event means, in one sentence. The history of a crate and that of the whole registry use it.

mod access;
mod audit;
mod packages;
mod public;
mod storage;

use access::{of_access, of_session};
use audit::{of_audit, of_findings, of_sbom};
use cratekeeper_domain::{
    AccountEvent, CrateEvent, CrateName, Event, IdentityEvent, ImageEvent, InstallationEvent,
    Login, OwnershipEvent, PackageEvent, Pattern, PolicyEvent, RecordedEvent, StreamId, Token,
    UpstreamEvent, UseEvent, Version,
};
use maud::{Html, html};
use packages::{of_image, of_ownership, of_package};
use public::of_public;
use storage::of_storage;
pub(crate) use storage::run_results;

use crate::addresses::{account, mirrored, package};
use crate::words::named_rule;

/// Names that an event does not contain, as far as they are known.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Names<'a> {
    /// The event's crate as it was published. Without it, the sentence contains the canonical name.
    pub(crate) krate: Option<&'a CrateName>,
    /// The token that the event revokes. Without it, the sentence contains its ID.
    pub(crate) revoked: Option<&'a Token>,
}

/// Returns whether the sentence about another event covers this one. The first publish of a package also creates it, adds its first owner, and can
/// set a tag. A tag of an image says more than the push of its content.
pub(crate) fn is_part_of_publish(event: &RecordedEvent, all: &[&RecordedEvent]) -> bool {
    match &event.event {
        Event::Crate(CrateEvent::CrateCreated { .. })
        | Event::Package(PackageEvent::PackageCreated | PackageEvent::DistTagSet { .. }) => {
            came_with(event, all, is_publish)
        }
        Event::Ownership(OwnershipEvent::OwnerAdded { .. }) => {
            came_with(event, all, |other| is_publish(other) || is_creation(other))
        }
        Event::Image(ImageEvent::ManifestPushed { .. }) => {
            came_with(event, all, |other| matches!(other, Event::Image(ImageEvent::TagSet { .. })))
        }
        _ => false,
    }
}

/// Returns whether the event has also created its package.
pub(crate) fn is_first_publish(event: &RecordedEvent, all: &[&RecordedEvent]) -> bool {
    is_publish(&event.event) && came_with(event, all, is_creation)
}

fn is_publish(event: &Event) -> bool {
    matches!(
        event,
        Event::Crate(CrateEvent::VersionPublished { .. })
            | Event::Package(PackageEvent::FilesPublished { .. })
    )
}

fn is_creation(event: &Event) -> bool {
    matches!(
        event,
        Event::Crate(CrateEvent::CrateCreated { .. })
            | Event::Package(PackageEvent::PackageCreated)
    )
}

/// Returns whether the same request has caused another event of this package for which `is_wanted` is true.
fn came_with(event: &RecordedEvent, all: &[&RecordedEvent], is_wanted: fn(&Event) -> bool) -> bool {
    all.iter().any(|other| {
        let is_same = other.request == event.request && other.stream == event.stream;
        is_same && is_wanted(&other.event)
    })
}

/// Says who did what, such as `alice published anvils 1.2.0`, with links.
pub(crate) fn event_sentence(recorded: &RecordedEvent, names: Names<'_>) -> Html {
    let (name, subject) = match &recorded.stream {
        StreamId::Crate(name) => {
            let id = names.krate.map_or_else(|| name.id(), CrateName::id);
            (id.name().to_owned(), package(&id))
        }
        StreamId::Package(id) | StreamId::Sbom(id) => (id.to_string(), package(id)),
        StreamId::Image(name) => (name.to_string(), package(&name.id())),
        StreamId::Account(login) | StreamId::Session(login, _) => {
            (login.to_string(), account(login.as_str()))
        }
        StreamId::Upstream(krate) | StreamId::Use(krate, _) => (krate.to_string(), mirrored(krate)),
        StreamId::Public(id) if id.package().is_upstream_path() => (id.to_string(), html! { (id) }),
        StreamId::Public(id) => (id.to_string(), html! { a href={ "/upstream/" (id) } { (id) } }),
        StreamId::Installation
        | StreamId::Policy
        | StreamId::Access
        | StreamId::Identity(_)
        | StreamId::Storage
        | StreamId::Audit
        | StreamId::Findings => (String::new(), Html::default()),
    };
    let author = recorded.actor.login.as_ref();
    match &recorded.event {
        Event::Crate(event) => of_crate(event, author, &name, &subject),
        Event::Account(event) => of_account(event, author, &name, names.revoked),
        Event::Installation(event) => of_installation(event, author),
        Event::Upstream(event) => of_upstream(event, author, &subject),
        Event::Policy(event) => of_policy(event, author),
        Event::Use(UseEvent::VersionUsed { version, .. }) => html! {
            @match author {
                Some(login) => (account(login.as_str())),
                None => "A client without a token",
            }
            " downloaded the mirrored crate " (subject) " " (version) " for the first time"
        },
        Event::Access(event) => of_access(event, author),
        Event::Identity(IdentityEvent::AccountLinked { login }) => html! {
            "An identity of the sign-in provider now belongs to " (account(login.as_str()))
        },
        Event::Session(event) => of_session(event, author, &name),
        Event::Ownership(event) => of_ownership(event, author, &subject),
        Event::Package(event) => of_package(event, author, &subject),
        Event::Image(event) => of_image(event, author, &subject),
        Event::Public(event) => of_public(event, author, &subject),
        Event::Storage(event) => of_storage(event, author),
        Event::Sbom(event) => of_sbom(event, author, &subject),
        Event::Audit(event) => of_audit(event, author),
        Event::Findings(event) => of_findings(event),
    }
}

fn of_crate(event: &CrateEvent, author: Option<&Login>, krate: &str, itself: &Html) -> Html {
    let by = by(author);
    let release = |version: &Version| {
        let version = version.to_string();
        html! { a href={ "/crates/" (krate) "/" (version) } { (krate) " " (version) } }
    };
    match event {
        CrateEvent::CrateCreated { name: _ } => html! { (by) " created the crate " (itself) },
        CrateEvent::VersionPublished { facts, published_at_ms, .. } => {
            let (done, from) = match published_at_ms {
                Some(_) => (" imported ", " from another registry"),
                None => (" published ", ""),
            };
            html! { (by) (done) (release(&facts.version)) (from) }
        }
        CrateEvent::VersionYanked { version } => html! { (by) " yanked " (release(version)) },
        CrateEvent::VersionUnyanked { version } => html! { (by) " unyanked " (release(version)) },
        CrateEvent::VersionRemoved { version, reason } => {
            html! { (by) " permanently removed " (release(version)) ": " (reason) }
        }
        CrateEvent::DocsStored { version, .. } => {
            html! { (by) " stored the documentation of " (release(version)) }
        }
        CrateEvent::DocsRemoved { version } => {
            html! { (by) " removed the documentation of " (release(version)) }
        }
    }
}

fn of_account(
    event: &AccountEvent,
    author: Option<&Login>,
    login: &str,
    revoked: Option<&Token>,
) -> Html {
    let by = by(author);
    let whose = account(login);
    let own = author.is_some_and(|author| author.as_str() == login);
    match event {
        AccountEvent::AccountCreated { role, .. } => {
            html! { (by) " created the account " (whose) " with the role " (role.as_str()) }
        }
        AccountEvent::AccountDisabled => html! { (by) " disabled the account " (whose) },
        AccountEvent::AccountEnabled => html! { (by) " enabled the account " (whose) },
        AccountEvent::TokenIssued { scopes, .. } if scopes.is_empty() => {
            html! { (by) " invited " (whose) }
        }
        AccountEvent::TokenIssued { name, .. } => html! {
            (by) " created the token “" (name) "”"
            @if !own { " for " (whose) }
        },
        AccountEvent::TokenRevoked { .. } if revoked.is_some_and(Token::is_invitation) => html! {
            @if own { (by) " accepted an invitation" }
            @else { (by) " withdrew the invitation of " (whose) }
        },
        AccountEvent::TokenRevoked { token } => html! {
            (by) " revoked the token "
            @match revoked { Some(token) => { "“" (token.name) "”" } None => (token.as_str()) }
            @if !own { " of " (whose) }
        },
        AccountEvent::IdentityLinked { .. } => html! {
            (by) " linked an identity of the sign-in provider"
            @if !own { " to " (whose) }
        },
        AccountEvent::GroupsSeen { .. } => {
            html! { "The groups of " (whose) " were recorded at a sign-in" }
        }
        AccountEvent::RoleChanged { role } => {
            html! { (by) " gave " (whose) " the role " (role.as_str()) }
        }
        AccountEvent::SessionsEnded if own => html! { (by) " signed out everywhere" },
        AccountEvent::SessionsEnded => html! { (by) " signed " (whose) " out everywhere" },
    }
}

fn of_installation(event: &InstallationEvent, author: Option<&Login>) -> Html {
    let by = by(author);
    match event {
        InstallationEvent::ClusterFounded { cluster, .. } => {
            html! { "The cluster " (cluster) " was created" }
        }
        InstallationEvent::NodeAdmitted { node, .. } if author.is_some() => {
            html! { (by) " added node " (node) " to the cluster" }
        }
        InstallationEvent::NodeAdmitted { node, .. } => {
            html! { "Node " (node) " joined the cluster" }
        }
        InstallationEvent::NodeRemoved { node } if author.is_some() => {
            html! { (by) " removed node " (node) " from the cluster" }
        }
        InstallationEvent::NodeRemoved { node } => {
            html! { "Another node replaced node " (node) }
        }
        InstallationEvent::FeatureLevelRaised { level } => {
            html! { "The feature level rose to " (level) }
        }
        InstallationEvent::HistoryRestored { from_cluster, cluster, .. } => html! {
            "The cluster " (cluster) " was restored from a backup of " (from_cluster)
        },
    }
}

fn of_upstream(event: &UpstreamEvent, author: Option<&Login>, krate: &Html) -> Html {
    let by = by(author);
    match event {
        UpstreamEvent::IndexRead { gone, .. } if gone.is_empty() => {
            html! { (by) " recorded changes of the mirrored crate " (krate) }
        }
        UpstreamEvent::IndexRead { .. } => {
            html! { (by) " recorded that versions of the mirrored crate " (krate) " were removed" }
        }
        UpstreamEvent::ChecksumChanged { version, .. } => {
            html! { (by) " refused a new checksum of the mirrored crate " (krate) " " (version) }
        }
        UpstreamEvent::ChecksumAccepted { version, .. } => {
            html! { (by) " accepted a new checksum of the mirrored crate " (krate) " " (version) }
        }
        UpstreamEvent::LicenseRead { version, .. } => {
            html! { (by) " recorded the license of the mirrored crate " (krate) " " (version) }
        }
    }
}

fn of_policy(event: &PolicyEvent, author: Option<&Login>) -> Html {
    let by = by(author);
    match event {
        PolicyEvent::RuleSet { rule } => html! { (by) " set the " (named_rule(&rule.name)) },
        PolicyEvent::RuleRemoved { name } => html! { (by) " removed the " (named_rule(name)) },
        PolicyEvent::ContactSet { contact } if contact.is_empty() => {
            html! { (by) " removed the contact for refused crates" }
        }
        PolicyEvent::ContactSet { contact } => {
            html! { (by) " set the contact for refused crates: " (contact) }
        }
        PolicyEvent::PrivateNamesSet { patterns } if patterns.is_empty() => {
            html! { (by) " removed all private names" }
        }
        PolicyEvent::PrivateNamesSet { patterns } => {
            let names: Vec<&str> = patterns.iter().map(Pattern::as_str).collect();
            html! { (by) " set the private names: " (names.join(", ")) }
        }
        PolicyEvent::AdvisoriesRead { .. } => html! { (by) " recorded changed advisories" },
        PolicyEvent::BundleImported { .. } => {
            html! { (by) " imported a bundle of mirrored crates" }
        }
    }
}

fn by(author: Option<&Login>) -> Html {
    match author {
        Some(login) => account(login.as_str()),
        None => html! { "The cluster" },
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{
        Actor, Checksum, IdentityHash, Owner, PackedLines, Policy, RequestId, Role, Scope,
        TokenHash, TokenId, UpstreamCrateId,
    };

    use super::*;
    use crate::samples::login;

    pub(super) fn record(
        (stream, event): (StreamId, Event),
        author: Option<&str>,
    ) -> RecordedEvent {
        RecordedEvent {
            sequence: 1,
            stream,
            position: 1,
            time_ms: 0,
            actor: Actor { login: author.map(login), ..Actor::default() },
            request: RequestId::default(),
            event,
        }
    }

    /// Returns the sentence without its links.
    pub(super) fn text(recorded: &RecordedEvent, krate: Option<&CrateName>) -> String {
        let names = Names { krate, ..Names::default() };
        let markup = event_sentence(recorded, names).into_string();
        let parts = markup.split('<');
        parts.map(|part| part.split_once('>').map_or(part, |(_tag, text)| text)).collect()
    }

    #[test]
    fn events_of_a_crate_use_its_published_name() {
        let anvils = CrateName::parse("Big-Anvils").expect("a name");
        let version = Version::parse("1.2.0").expect("a version");
        let owner = |text| Owner::parse(text).expect("an owner");
        let added = |text| OwnershipEvent::OwnerAdded { owner: owner(text) };
        let removed = |text| OwnershipEvent::OwnerRemoved { owner: owner(text) };
        let created = CrateEvent::CrateCreated { name: anvils.clone() };
        let events: [Event; 9] = [
            created.into(),
            added("alice").into(),
            added("team:platform").into(),
            removed("bob").into(),
            removed("alice").into(),
            OwnershipEvent::OnlyJobsPublish { on: true }.into(),
            CrateEvent::VersionYanked { version: version.clone() }.into(),
            CrateEvent::DocsRemoved { version: version.clone() }.into(),
            CrateEvent::VersionRemoved { version, reason: "it contained a key".to_owned() }.into(),
        ];
        let texts = events.map(|event| {
            let recorded = record((anvils.id().stream(), event), Some("alice"));
            text(&recorded, Some(&anvils))
        });
        insta::assert_snapshot!(texts.join("\n"), @r"
        alice created the crate Big-Anvils
        alice became an owner of Big-Anvils
        alice made team:platform an owner of Big-Anvils
        alice removed bob from the owners of Big-Anvils
        alice gave up ownership of Big-Anvils
        alice allowed only pipelines to publish Big-Anvils
        alice yanked Big-Anvils 1.2.0
        alice removed the documentation of Big-Anvils 1.2.0
        alice permanently removed Big-Anvils 1.2.0: it contained a key
        ");
    }

    #[test]
    fn events_of_an_account_name_its_owner_unless_they_acted() {
        let bob = login("bob");
        let created = || AccountEvent::AccountCreated {
            login: login("bob"),
            name: None,
            role: Role::Publisher,
        };
        let issued = |scopes: &[Scope]| AccountEvent::TokenIssued {
            token: TokenId::from_random([1; 8]),
            name: "laptop".to_owned(),
            hash: TokenHash([0; 32]),
            scopes: scopes.to_vec(),
            crates: Vec::new(),
            expires_at_ms: None,
        };
        let linked = || AccountEvent::IdentityLinked { identity: IdentityHash([1; 32]) };
        let seen = AccountEvent::GroupsSeen { groups: Vec::new(), role: None };
        let promoted = AccountEvent::RoleChanged { role: Role::Admin };
        let all = [
            record(created().in_stream(&bob), None),
            record(issued(&[]).in_stream(&bob), Some("alice")),
            record(issued(&[Scope::Read]).in_stream(&bob), Some("alice")),
            record(issued(&[Scope::Read]).in_stream(&bob), Some("bob")),
            record(AccountEvent::AccountDisabled.in_stream(&bob), Some("alice")),
            record(linked().in_stream(&bob), Some("bob")),
            record(linked().in_stream(&bob), Some("alice")),
            record(seen.in_stream(&bob), Some("bob")),
            record(promoted.in_stream(&bob), Some("alice")),
            record(AccountEvent::SessionsEnded.in_stream(&bob), Some("bob")),
            record(AccountEvent::SessionsEnded.in_stream(&bob), None),
        ];
        let texts = all.map(|recorded| text(&recorded, None));
        insta::assert_snapshot!(texts.join("\n"), @r"
        The cluster created the account bob with the role publisher
        alice invited bob
        alice created the token “laptop” for bob
        bob created the token “laptop”
        alice disabled the account bob
        bob linked an identity of the sign-in provider
        alice linked an identity of the sign-in provider to bob
        The groups of bob were recorded at a sign-in
        alice gave bob the role admin
        bob signed out everywhere
        The cluster signed bob out everywhere
        ");
    }

    #[test]
    fn a_revoked_token_has_its_name_and_an_invitation_is_accepted() {
        let bob = login("bob");
        let revoked = |scopes: &[Scope], by: &str| {
            let token = Token {
                id: TokenId::from_random([1; 8]),
                name: "laptop".to_owned(),
                hash: TokenHash([0; 32]),
                scopes: scopes.to_vec(),
                crates: Vec::new(),
                created_at_ms: 0,
                expires_at_ms: None,
                revoked: true,
                for_emergencies: false,
                scopes_after_demotion: None,
            };
            let event = AccountEvent::TokenRevoked { token: token.id.clone() };
            let names = Names { revoked: Some(&token), ..Names::default() };
            event_sentence(&record(event.in_stream(&bob), Some(by)), names).into_string()
        };
        assert!(revoked(&[Scope::Read], "bob").ends_with("</a> revoked the token “laptop”"));
        assert!(revoked(&[], "bob").ends_with("</a> accepted an invitation"));
        assert!(revoked(&[], "alice").contains("withdrew the invitation of"));
    }

    #[test]
    fn a_first_publish_covers_the_steps_that_came_with_it() {
        let anvils = CrateName::parse("anvils").expect("a name");
        let created = CrateEvent::CrateCreated { name: anvils.clone() };
        let owner = Owner::parse("alice").expect("an owner");
        let added = OwnershipEvent::OwnerAdded { owner };
        let published = CrateEvent::VersionPublished {
            facts: crate::samples::facts("anvils", "1.0.0").into(),
            checksum: Checksum([1; 32]),
            tarball_bytes: 1,
            published_at_ms: None,
        };
        let mut events = [created.into(), added.into(), published.into()]
            .map(|event: Event| record((anvils.id().stream(), event), Some("alice")));
        let covered = |events: &[RecordedEvent]| {
            let all: Vec<&RecordedEvent> = events.iter().collect();
            let covered = events.iter().map(|event| is_part_of_publish(event, &all));
            (covered.collect::<Vec<_>>(), is_first_publish(&events[2], &all))
        };
        assert_eq!(covered(&events), (vec![true, true, false], true));
        // An owner who is added later has an entry.
        events[1].request = RequestId([9; 16]);
        assert_eq!(covered(&events), (vec![true, false, false], true));
    }

    #[test]
    fn events_of_mirrors_name_the_crate_or_the_rule() {
        let krate = UpstreamCrateId::parse("crates-io/serde").expect("a crate");
        let version = || Version::parse("1.0.0").expect("a version");
        let read = |gone: Vec<Version>| UpstreamEvent::IndexRead {
            lines: PackedLines::default(),
            all: false,
            gone,
            etag: None,
            seen: Vec::new(),
        };
        let changed = UpstreamEvent::ChecksumChanged {
            version: version(),
            kept: Checksum([1; 32]),
            received: Checksum([2; 32]),
        };
        let accepted =
            UpstreamEvent::ChecksumAccepted { version: version(), checksum: Checksum([2; 32]) };
        let license = UpstreamEvent::LicenseRead {
            version: version(),
            checksum: Checksum([1; 32]),
            license: "MIT".to_owned(),
        };
        let used = |login: Option<&Login>| {
            let event = UseEvent::VersionUsed { version: version(), checksum: Checksum([1; 32]) };
            event.in_stream(&krate, login)
        };
        let patterns = vec![Pattern::parse("acme-*").expect("a pattern")];
        let private = PolicyEvent::PrivateNamesSet { patterns };
        let mut rules = Policy::default().rules.into_values();
        let rule = rules.next().expect("there are initial rules");
        let name = rule.name.clone();
        let all = [
            record(read(Vec::new()).in_stream(&krate), None),
            record(read(vec![version()]).in_stream(&krate), None),
            record(changed.in_stream(&krate), None),
            record(accepted.in_stream(&krate), Some("alice")),
            record(license.in_stream(&krate), None),
            record(used(Some(&login("alice"))), Some("alice")),
            record(used(None), None),
            record(private.in_stream(), Some("alice")),
            record(PolicyEvent::RuleSet { rule }.in_stream(), Some("alice")),
            record(PolicyEvent::RuleRemoved { name }.in_stream(), Some("alice")),
        ];
        let texts = all.map(|recorded| text(&recorded, None));
        insta::assert_snapshot!(texts.join("\n"), @r"
        The cluster recorded changes of the mirrored crate serde
        The cluster recorded that versions of the mirrored crate serde were removed
        The cluster refused a new checksum of the mirrored crate serde 1.0.0
        alice accepted a new checksum of the mirrored crate serde 1.0.0
        The cluster recorded the license of the mirrored crate serde 1.0.0
        alice downloaded the mirrored crate serde 1.0.0 for the first time
        A client without a token downloaded the mirrored crate serde 1.0.0 for the first time
        alice set the private names: acme-*
        alice set the rule “a day old”
        alice removed the rule “a day old”
        ");
    }

    #[test]
    fn texts_of_users_are_escaped_and_names_are_links() {
        let anvils = CrateName::parse("anvils").expect("a name");
        let removed = CrateEvent::VersionRemoved {
            version: Version::parse("1.0.0").expect("a version"),
            reason: "<script>".to_owned(),
        };
        let recorded = record(removed.in_stream(&anvils), Some("alice"));
        assert_eq!(
            event_sentence(&recorded, Names::default()).into_string(),
            r#"<a href="/users/alice">alice</a> permanently removed <a href="/crates/anvils/1.0.0">anvils 1.0.0</a>: &lt;script&gt;"#
        );
    }
}
