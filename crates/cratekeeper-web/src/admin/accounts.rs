//! `/admin/accounts`: lists accounts, and invites people.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{Account, Login, TokenId};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{AccountsPage, Neighbors, NewInvitation, RefusedForm};
use cratekeeper_services::app::App;

use super::invitations::invite_newcomer;
use super::{administrator, administrators_form};
use crate::form::Form;
use crate::visit::Visit;

/// The row of an account with a long login has 450 bytes.
const ACCOUNTS_PER_PAGE: usize = 40;

pub(crate) async fn list(visit: Visit) -> Response {
    visit.answer(page(&visit, RefusedForm::default()).await)
}

async fn page(visit: &Visit, refused: RefusedForm) -> Result<String, ApiError> {
    let accounts = ListedAccounts::load(visit).await?;
    Ok(accounts.page(visit, None, &refused))
}

pub(crate) async fn invite(visit: Visit, body: Body) -> Response {
    let form = administrators_form(&visit, body).await;
    let invite = |form| show_invitation(&visit, form);
    visit.answer_form(form, invite, |refused| page(&visit, refused)).await
}

/// Invites a newcomer, and shows the link.
async fn show_invitation(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let invitation = invite_newcomer(visit, &form).await?;
    // The answer must show the link even if this node cannot read the accounts now.
    let accounts = ListedAccounts::load(visit).await.unwrap_or_default();
    let page = accounts.page(visit, Some(&invitation), &RefusedForm::default());
    Ok(visit.answer_with_secret(page))
}

/// A part of the list.
#[derive(Default)]
struct ListedAccounts {
    beginning: String,
    accounts: Vec<Arc<Account>>,
    neighbors: Neighbors,
}

impl ListedAccounts {
    /// Each part of the list begins after the login in the parameter `after`, so a long list costs no more than a short one.
    async fn load(visit: &Visit) -> Result<ListedAccounts, ApiError> {
        administrator(visit)?;
        let text = |key| visit.parameter(key).unwrap_or_default();
        let beginning = text("login").trim().to_lowercase();
        let after = Login::parse(&text("after")).ok();
        let before = after.as_ref().map(|_| format!("/admin/accounts?login={beginning}"));
        let start = beginning.clone();
        let mut accounts = visit.read(move |app, _| read(app, &start, after)).await?;
        let is_last = accounts.len() <= ACCOUNTS_PER_PAGE;
        accounts.truncate(ACCOUNTS_PER_PAGE);
        let last = accounts.last().filter(|_| !is_last);
        let neighbors = Neighbors {
            before,
            after: last
                .map(|last| format!("/admin/accounts?login={beginning}&after={}", last.login)),
            position: None,
        };
        Ok(ListedAccounts { beginning, accounts, neighbors })
    }

    fn page(
        self,
        visit: &Visit,
        invitation: Option<&NewInvitation>,
        refused: &RefusedForm,
    ) -> String {
        let page = AccountsPage {
            beginning: &self.beginning,
            accounts: &self.accounts,
            neighbors: self.neighbors,
            access: &visit.app.cluster.access(),
            with_provider: visit.app.authentication.sign_in.is_some(),
            invitation,
            next: &TokenId::from_random(random_bytes()),
            refused,
        };
        page.render(&visit.frame())
    }
}

/// Returns accounts whose login begins with `beginning`. If there are more than fit on a page, at least one more than that.
fn read(app: &App, beginning: &str, after: Option<Login>) -> Result<Vec<Arc<Account>>, ApiError> {
    let first = Login::parse(beginning).ok();
    if first.is_none() && !beginning.is_empty() {
        return Ok(Vec::new());
    }
    let mut accounts = Vec::new();
    if let (Some(first), None) = (&first, &after) {
        accounts.extend(app.cluster.read().account(first)?);
    }
    let after = after.or(first);
    let later = app.cluster.read().accounts(after.as_ref(), ACCOUNTS_PER_PAGE + 1)?;
    let later = later.into_iter();
    accounts.extend(later.take_while(|it| it.login.as_str().starts_with(beginning)));
    Ok(accounts)
}
