//! Finds the administrators whom others can ask for an invitation. This reads the accounts that have ever had the role, at most once a minute.

use std::time::Duration;

use cratekeeper_base::{Freshness, Latest, random_bytes};
use cratekeeper_domain::{Account, Login, Role, Scope, TokenId};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{Administrator, InvitationOptions};
use cratekeeper_services::app::App;

use super::visit::Visit;

const NAMED_MAX: usize = 3;
const KEPT_FOR: Duration = Duration::from_secs(60);

/// The administrators that the last search has found.
pub(crate) struct Administrators(Latest<Vec<Login>>);

impl Default for Administrators {
    fn default() -> Administrators {
        Administrators(Latest::new(Freshness::lasting(KEPT_FOR)))
    }
}

impl Administrators {
    /// Returns how this visitor can get an account for a colleague.
    pub(super) async fn inviting(&self, visit: &Visit, visitor: &Caller) -> InvitationOptions {
        let app = &visit.app;
        let is_job = visitor.authenticate().is_ok_and(|grant| grant.is_job());
        let administrators = if is_job || is_pipeline(app, &visitor.account) {
            Vec::new()
        } else {
            // Without names, the page still says that an administrator can help.
            self.named(visit).await.unwrap_or_default()
        };
        let publishers = app.authentication.sign_in.as_ref().map(|it| it.groups.publishers.clone());
        InvitationOptions {
            administrators,
            with_provider: app.authentication.sign_in.is_some(),
            publishers: publishers.filter(|groups| groups.iter().all(|group| group != "*")),
            access: app.cluster.access(),
            next: TokenId::from_random(random_bytes()),
        }
    }

    async fn named(&self, visit: &Visit) -> Result<Vec<Administrator>, ApiError> {
        let now_ms = visit.now_ms();
        let logins = self.0.current(0, visit.read(move |app, _| search(app, now_ms))).await?;

        let mut named = Vec::new();
        for login in logins.iter() {
            // Someone who has lost the role since the search is not named any more.
            let account = visit.app.cluster.read().account(login)?;
            if let Some(account) = account.filter(|it| can_invite(&visit.app, it, now_ms)) {
                let name = account.name.clone().filter(|name| !name.is_empty());
                named.push(Administrator { login: login.clone(), name });
            }
        }
        Ok(named)
    }
}

fn search(app: &App, now_ms: u64) -> Result<Vec<Login>, ApiError> {
    let logins = app.cluster.read().administrators_ever()?;
    let mut found = Vec::new();
    for login in logins.ok_or_else(not_prepared)? {
        if found.len() == NAMED_MAX {
            break;
        }
        let account = app.cluster.read().account(&login)?;
        if account.is_some_and(|it| can_invite(app, &it, now_ms)) {
            found.push(login);
        }
    }
    Ok(found)
}

/// Returns whether a person can administer the registry with this account now. Someone whose tokens are suspended may have left the company.
fn can_invite(app: &App, account: &Account, now_ms: u64) -> bool {
    if account.role != Role::Admin || account.disabled || is_pipeline(app, account) {
        return false;
    }
    let rules = &app.settings.domain.sign_in;
    if account.identity.is_some() {
        return account.tokens_sleep_at_ms(rules).is_none_or(|end| now_ms < end);
    }
    let mut grants =
        account.tokens.keys().filter_map(|token| account.authenticate(token, rules, now_ms).ok());
    grants.any(|grant| grant.has(Scope::Admin))
}

fn is_pipeline(app: &App, account: &Account) -> bool {
    let issuers = &app.settings.domain.issuers;
    account.identity.is_none() && app.cluster.access().is_pipeline(&account.login, issuers)
}
