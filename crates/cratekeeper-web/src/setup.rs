//! `/setup`, and what other pages need for the steps that set up a client.

mod examples;
mod viewer;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{Account, Format, Grant, GrantSource, IssueToken, Role, Scope, TokenId};
use cratekeeper_pages::{ClientSetup, Setup, SetupPage, TokenSource};
use cratekeeper_services::app::App;
use examples::add_examples;
use viewer::Viewer;

use super::visit::{AnyVisit, Visit};

/// An older account is no newcomer, even without downloads. Some people only read pages, and many downloads are recorded without a name.
const NEW_FOR_MS: u64 = 30 * DAY_MS;

/// Visitors who may not read the registry get the steps without the names of packages.
pub(crate) async fn show(AnyVisit(visit): AnyVisit) -> Response {
    let mut setup = with_examples(&visit).await;
    setup.chosen = visit.parameter("format").and_then(|it| format_named(&it));
    let page = SetupPage { setup: &setup, new_token: None };
    visit.answer(Ok(page.render(&visit.frame())))
}

pub(super) fn format_named(word: &str) -> Option<Format> {
    Format::ALL.into_iter().find(|format| format.word() == word)
}

/// Returns what is needed to explain how a given package is installed. Reads nothing but memory.
pub(super) fn of(visit: &Visit) -> Setup {
    for_viewer(visit, Viewer::of(visit).as_ref())
}

/// Also finds a package of each format that the visitor can install.
pub(super) async fn with_examples(visit: &Visit) -> Setup {
    let mut setup = of(visit);
    if visit.check_reading().is_ok() {
        let visibility = visit.visibility();
        add_examples(&visit.app, visibility, &mut setup).await;
    }
    setup
}

/// The same for someone who has just got this token. This node may not know it yet.
pub(super) async fn with_new_token(
    visit: &Visit,
    account: &Arc<Account>,
    token: &IssueToken,
) -> Setup {
    let held = Grant {
        source: GrantSource::Token(&token.token),
        scopes: &token.scopes,
        crates: &token.crates,
        expires_at_ms: token.expires_at_ms,
    };
    let viewer = Viewer::new(visit, account, held);
    let mut setup = for_viewer(visit, Some(&viewer));
    setup.next_token = None;
    if let Some(visibility) = viewer.visibility() {
        add_examples(&visit.app, visibility, &mut setup).await;
    }
    setup
}

fn for_viewer(visit: &Visit, viewer: Option<&Viewer<'_>>) -> Setup {
    let app = &visit.app;
    let client = |format| viewer.map_or_else(|| ClientSetup::new(format), |it| it.client(format));
    let mut setup = Setup { clients: app.formats().map(client).collect(), ..Setup::default() };
    if app.authentication.sign_in.is_some() {
        setup.tokens_from = TokenSource::Provider;
    }
    let Some(&Viewer { account, held, .. }) = viewer else {
        return setup;
    };
    if held.source == GrantSource::Session {
        setup.tokens_from = TokenSource::Button;
    }
    let can_create = !scopes_for_clients(app, account.role, held).is_empty();
    Setup {
        sources: sources(app, account),
        is_new_account: visit.now_ms() < account.created_at_ms.saturating_add(NEW_FOR_MS),
        only_reads: !account.role.allows(Scope::PublishNew),
        next_token: can_create.then(|| TokenId::from_random(random_bytes())),
        ..setup
    }
}

fn sources(app: &App, account: &Account) -> BTreeSet<String> {
    let mut sources = app.downloaded_by.sources_of(&account.login);
    // Clients get public and own packages with the same settings.
    for mirror in app.mirrors.all_public() {
        if sources.contains(&format!("{}/", mirror.name)) {
            sources.insert(format!("{}:", mirror.upstream.format().as_str()));
        }
    }
    sources
}

/// Returns the scopes that someone can give to a token for clients. There are none for jobs, or if such a token would be useless.
pub(super) fn scopes_for_clients(app: &App, role: Role, held: Grant<'_>) -> Vec<Scope> {
    let is_useful = !held.is_job() && (app.is_public() || held.has(Scope::Read));
    let can_give = |scope: &Scope| is_useful && role.allows(*scope) && held.has(*scope);
    Scope::OF_PEOPLE.into_iter().filter(can_give).collect()
}
