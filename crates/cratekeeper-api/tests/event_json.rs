//! Scripts and auditors read events as JSON, so it must not change by accident.

#[path = "../../cratekeeper-wire/tests/samples/mod.rs"]
mod samples;

use cratekeeper_api::ToApi;
use cratekeeper_domain::{
    AccessEvent, AccountEvent, Actor, Claims, Event, Job, Login, Pattern, RecordedEvent, RequestId,
    Scope, SessionEvent, SessionId, StreamId, TokenHash, TrustId, TrustedPipeline,
};

/// The fixture has one line for each sample. To add a line, copy it from the failure message.
#[test]
fn the_json_of_events_never_changes() {
    let mut frozen = include_str!("fixtures/events.jsonl").lines();
    for (name, event) in samples::events() {
        let json = shown(event);
        assert_eq!(frozen.next().unwrap_or_default(), json, "{name} is shown as\n{json}");
    }
    assert_eq!(frozen.next(), None);
}

#[test]
fn events_are_shown_with_their_position_and_author() {
    let login = Login::parse("alice").expect("a login");
    let recorded = RecordedEvent {
        sequence: 12,
        stream: StreamId::Account(login.clone()),
        position: 3,
        time_ms: 1_795_262_400_000,
        actor: Actor {
            login: Some(login),
            token: None,
            session: Some(SessionId::begun_at(0, [1; 4])),
        },
        request: RequestId([0xab; 16]),
        event: AccountEvent::AccountDisabled.into(),
    };
    assert_eq!(
        serde_json::to_string(&recorded.to_api()).expect("plain data"),
        r#"{"sequence":12,"stream":"account:alice","position":3,"time":"2026-11-21T12:00:00Z","actor":{"login":"alice","token":null,"session":"0000000001010101"},"request":"abababababababababababababababab","type":"account_disabled","content":{}}"#
    );
}

fn shown(event: impl Into<Event>) -> String {
    serde_json::to_string(&Event::to_api(&event.into())).expect("plain data")
}

#[test]
fn a_trust_is_shown_with_its_claims() {
    let claim = ("project_path".to_owned(), "acme/anvils".to_owned());
    let trust = TrustedPipeline {
        id: TrustId::from_random([1; 8]),
        login: Login::parse("gitlab.acme.anvils").expect("a login"),
        issuer: "https://gitlab.example.com".to_owned(),
        claims: Claims::from([claim]),
        scopes: vec![Scope::Read],
        crates: vec![Pattern::parse("anvils-*").expect("a pattern")],
    };
    assert_eq!(
        shown(AccessEvent::JobsTrusted { trust }),
        r#"{"type":"jobs_trusted","content":{"trust":"0101010101010101","login":"gitlab.acme.anvils","issuer":"https://gitlab.example.com","claims":{"project_path":"acme/anvils"},"scopes":["read"],"crates":["anvils-*"]}}"#
    );
}

#[test]
fn a_session_is_shown_without_its_secret() {
    let begun = SessionEvent::SessionBegun {
        hash: TokenHash([0xcd; 32]),
        expires_at_ms: 1_795_262_400_000,
        job: Some(Job {
            trust: TrustId::from_random([1; 8]),
            source: Some("acme/anvils".to_owned()),
            commit: None,
            run: Some("4711".to_owned()),
        }),
    };
    assert_eq!(
        shown(begun),
        r#"{"type":"session_begun","content":{"expires_at":"2026-11-21T12:00:00Z","job":{"trust":"0101010101010101","source":"acme/anvils","commit":null,"run":"4711"}}}"#
    );
}

/// The tests of the stored format check that the samples have the names and the order of `EventKind::ALL`.
#[test]
fn events_have_the_same_names_as_in_the_store() {
    let document =
        serde_json::json!(<cratekeeper_api::EventContent as utoipa::PartialSchema>::schema());
    let schema = &document["oneOf"];
    let schemas = schema.as_array().expect("a schema for each type").iter();
    let types = schemas.map(|one| &one["properties"]["type"]["enum"][0]);
    let kinds = samples::events().into_iter().map(|(name, _)| name);
    assert_eq!(types.collect::<Vec<_>>(), kinds.collect::<Vec<_>>());
}
