//! Sentences for events about teams, trusted pipelines, reading limits and sessions.

use cratekeeper_domain::{AccessEvent, Login, NameOwner, SessionEvent, format_size};
use maud::{Html, html};

use super::by;
use crate::addresses::{account, team as team_link};
use crate::owners::first_owners;

/// Number of readers that a sentence names.
const READERS_NAMED_MAX: usize = 5;

pub(super) fn of_access(event: &AccessEvent, author: Option<&Login>) -> Html {
    let by = by(author);
    match event {
        AccessEvent::TeamCreated { team } => {
            html! { (by) " created the team " (team_link(team)) }
        }
        AccessEvent::TeamRemoved { team } => html! { (by) " removed the team " (team) },
        AccessEvent::TeamGroupsSet { team, groups } if groups.is_empty() => {
            html! { (by) " removed all groups from the team " (team_link(team)) }
        }
        AccessEvent::TeamGroupsSet { team, .. } => {
            html! { (by) " set the groups of the team " (team_link(team)) }
        }
        AccessEvent::MemberAdded { team, login } => {
            html! { (by) " added " (account(login.as_str())) " to the team " (team_link(team)) }
        }
        AccessEvent::MemberRemoved { team, login } => {
            html! { (by) " removed " (account(login.as_str())) " from the team " (team_link(team)) }
        }
        AccessEvent::JobsTrusted { trust } => {
            html! { (by) " let a pipeline act as " (account(trust.login.as_str())) }
        }
        AccessEvent::JobsDistrusted { trust } => html! { (by) " removed the pipeline " (trust) },
        AccessEvent::IdsPinned { trust, .. } => {
            html! { "The pipeline " (trust) " made its first change" }
        }
        AccessEvent::ReadingLimited { crates, readers } if readers.is_empty() => {
            html! { (by) " hid " (crates) " from everyone except owners" }
        }
        AccessEvent::ReadingLimited { crates, readers } => {
            html! { (by) " limited the readers of " (crates) " to " (first_owners(readers, READERS_NAMED_MAX)) }
        }
        AccessEvent::ReadingOpened { crates } => {
            html! { (by) " reset the read permissions of " (crates) }
        }
        AccessEvent::NamespaceClaimed { pattern, owner } => match owner {
            NameOwner::Team(team) => {
                html! { (by) " gave new packages named " (pattern) " to the team " (team_link(team)) }
            }
            NameOwner::Company => {
                html! { (by) " let everyone who may publish create packages named " (pattern) }
            }
            NameOwner::Public => {
                html! { (by) " left the names " (pattern) " to a public registry" }
            }
        },
        AccessEvent::NamespaceReleased { pattern } => {
            html! { (by) " released the namespace " (pattern) }
        }
        AccessEvent::NamespacesRequired => {
            html! { (by) " required namespaces for new packages" }
        }
        AccessEvent::QuotaSet { team, bytes } => html! {
            @match bytes {
                Some(bytes) => { (by) " set the quota of the team " (team_link(team)) " to " (format_size(*bytes)) }
                None => { (by) " removed the quota of the team " (team_link(team)) }
            }
        },
    }
}

/// `login` is the account of the session.
pub(super) fn of_session(event: &SessionEvent, author: Option<&Login>, login: &str) -> Html {
    let own = author.is_some_and(|author| author.as_str() == login);
    match event {
        SessionEvent::SessionBegun { job: None, .. } => html! { (account(login)) " signed in" },
        SessionEvent::SessionBegun { job: Some(job), .. } => html! {
            "A job "
            @if let Some(source) = &job.source { "of " (source) " " }
            "began to act as " (account(login))
        },
        SessionEvent::SessionEnded => html! {
            (by(author)) " ended a session"
            @if !own { " of " (account(login)) }
        },
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{
        Claims, Job, Owner, Pattern, SessionId, TokenHash, TrustId, TrustedPipeline,
    };

    use super::super::tests::{record, text};
    use super::*;
    use crate::samples;

    #[test]
    fn events_about_access_name_the_team_and_the_account() {
        let (team, login) = (samples::team("platform"), samples::login("bob"));
        let id = || TrustId::from_random([3; 8]);
        let crates = || Pattern::parse("secret-*").expect("a pattern");
        let limited = |readers| AccessEvent::ReadingLimited { crates: crates(), readers };
        let claimed = |owner| AccessEvent::NamespaceClaimed { pattern: crates(), owner };
        let trust = TrustedPipeline {
            id: id(),
            login: samples::login("gitlab.acme.anvils"),
            issuer: String::new(),
            claims: Claims::new(),
            scopes: Vec::new(),
            crates: Vec::new(),
        };
        let groups = |groups| AccessEvent::TeamGroupsSet { team: team.clone(), groups };
        let events = [
            AccessEvent::TeamCreated { team: team.clone() },
            groups(vec!["rust-dev".to_owned()]),
            groups(Vec::new()),
            AccessEvent::MemberAdded { team: team.clone(), login: login.clone() },
            AccessEvent::MemberRemoved { team: team.clone(), login: login.clone() },
            AccessEvent::TeamRemoved { team },
            AccessEvent::JobsTrusted { trust },
            AccessEvent::IdsPinned { trust: id(), ids: Claims::new() },
            AccessEvent::JobsDistrusted { trust: id() },
            limited(vec![Owner::Account(login)]),
            limited(Vec::new()),
            AccessEvent::ReadingOpened { crates: crates() },
            claimed(NameOwner::Team(samples::team("platform"))),
            claimed(NameOwner::Company),
            claimed(NameOwner::Public),
            AccessEvent::NamespaceReleased { pattern: crates() },
            AccessEvent::NamespacesRequired,
        ];
        let texts = events.map(|event| text(&record(event.in_stream(), Some("alice")), None));
        insta::assert_snapshot!(texts.join("\n"), @r"
        alice created the team platform
        alice set the groups of the team platform
        alice removed all groups from the team platform
        alice added bob to the team platform
        alice removed bob from the team platform
        alice removed the team platform
        alice let a pipeline act as gitlab.acme.anvils
        The pipeline 0303030303030303 made its first change
        alice removed the pipeline 0303030303030303
        alice limited the readers of secret-* to bob
        alice hid secret-* from everyone except owners
        alice reset the read permissions of secret-*
        alice gave new packages named secret-* to the team platform
        alice let everyone who may publish create packages named secret-*
        alice left the names secret-* to a public registry
        alice released the namespace secret-*
        alice required namespaces for new packages
        ");
    }

    #[test]
    fn sessions_of_people_and_jobs_differ() {
        let (bob, session) = (samples::login("bob"), SessionId::begun_at(0, [1; 4]));
        let begun =
            |job| SessionEvent::SessionBegun { hash: TokenHash([1; 32]), expires_at_ms: 1, job };
        let job = Job {
            trust: TrustId::from_random([3; 8]),
            source: Some("acme/anvils".to_owned()),
            commit: None,
            run: None,
        };
        let events = [
            (begun(None), "bob"),
            (begun(Some(job)), "bob"),
            (SessionEvent::SessionEnded, "bob"),
            (SessionEvent::SessionEnded, "alice"),
        ];
        let texts = events.map(|(event, author)| {
            let event = event.in_stream(&bob, &session);
            text(&record(event, Some(author)), None)
        });
        insta::assert_snapshot!(texts.join("\n"), @r"
        bob signed in
        A job of acme/anvils began to act as bob
        bob ended a session
        alice ended a session of bob
        ");
    }
}
