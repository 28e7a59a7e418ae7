//! `/admin/accounts/{login}`: explains what an account may do, and changes it.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{
    Access, Account, AccountCommand, Format, IdentityHash, Login, Owner, PackageId, Rejection,
    Role, SearchQuery, TokenId, TokenUses, Visibility,
};
use cratekeeper_http::api::accounts::account;
use cratekeeper_http::api::package::sole_owners::only_managed_by;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::SEARCH_RESULTS_MAX;
use cratekeeper_http::request::lookup::crates::no_crate;
use cratekeeper_http::request::lookup::{as_published, package_parts};
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{AccountRightsPage, NewInvitation, PackageOwnership, RefusedForm};
use cratekeeper_services::app::App;

use super::invitations::invite;
use super::{administrator, administrators_form};
use crate::form::{Form, report_change, unknown_change};
use crate::list_parts::{first_and_next, page_that_fits, skipped_rows};
use crate::visit::Visit;

/// Each package has a row.
const PACKAGES_PER_PAGE: usize = 50;

/// What the page of an account shows.
struct OpenAccount {
    account: Arc<Account>,
    access: Arc<Access>,
    token_uses: TokenUses,
    /// The account or team whose packages are listed. `None` if the visitor has asked for a single one.
    owner: Option<Owner>,
    packages: Vec<PackageOwnership>,
    without_owner: Vec<String>,
    /// Number of packages on all pages.
    total: usize,
    /// Number of packages on earlier pages.
    skip: usize,
}

pub(crate) async fn show(visit: Visit, Path(login): Path<String>) -> Response {
    visit.answer(page(&visit, &login, RefusedForm::default()).await)
}

async fn page(visit: &Visit, login: &str, refused: RefusedForm) -> Result<String, ApiError> {
    let open = OpenAccount::load(visit, login).await?;
    Ok(open.page(visit, None, &refused))
}

impl OpenAccount {
    async fn load(visit: &Visit, login: &str) -> Result<OpenAccount, ApiError> {
        let visitor = administrator(visit)?;
        let account = account(&visit.app, &login_in(login)?)?;
        let without_owner = if account.disabled {
            only_managed_by(&visit.app, visitor, account.login.clone().into()).await?
        } else {
            Vec::new()
        };
        let skip = skipped_rows(&visit.uri).min(SEARCH_RESULTS_MAX);
        let (owner, packages, total) = match visit.parameter("crate") {
            Some(id) => {
                let found =
                    visit.read(move |app, visibility| ownership(app, visibility, id.trim()));
                (None, vec![found.await?], 1)
            }
            None => {
                let owner = match visit.parameter("owner") {
                    Some(owner) => Owner::parse(&owner)?,
                    None => Owner::Account(account.login.clone()),
                };
                let wanted = owner.clone();
                let owned =
                    visit.read(move |app, visibility| owned_by(app, visibility, &wanted, skip));
                let (packages, total) = owned.await?;
                (Some(owner), packages, total)
            }
        };
        Ok(OpenAccount {
            account,
            token_uses: visit.app.authentication.token_uses.all(visit.now_ms()).await,
            access: visit.app.cluster.access(),
            owner,
            packages,
            without_owner,
            total,
            skip,
        })
    }

    fn page(
        &self,
        visit: &Visit,
        invitation: Option<&NewInvitation>,
        refused: &RefusedForm,
    ) -> String {
        let (login, total) = (&self.account.login, self.total.min(SEARCH_RESULTS_MAX));
        let rules = &visit.app.settings.domain.sign_in;
        page_that_fits(self.packages.len(), |count| {
            let neighbors = self.owner.as_ref().map(|owner| {
                let address = format!("/admin/accounts/{login}?owner={owner}&");
                first_and_next(&address, self.skip..self.skip + count, total)
            });
            let page = AccountRightsPage {
                account: &self.account,
                access: &self.access,
                tokens_sleep_at_ms: self.account.tokens_sleep_at_ms(rules),
                token_uses: &self.token_uses,
                with_provider: visit.app.authentication.sign_in.is_some(),
                owner: self.owner.as_ref(),
                packages: &self.packages[..count],
                without_owner: &self.without_owner,
                neighbors: neighbors.unwrap_or_default(),
                invitation,
                next: &TokenId::from_random(random_bytes()),
                refused,
                done: visit.done(),
            };
            page.render(&visit.frame())
        })
    }
}

/// Returns the packages of an owner that belong on this page, and the number of all.
fn owned_by(
    app: &App,
    visibility: &Visibility,
    owner: &Owner,
    skip: usize,
) -> Result<(Vec<PackageOwnership>, usize), ApiError> {
    let mut query = SearchQuery::parse(&format!("owner:{owner}"));
    query.formats = Format::ALL.to_vec();
    let found = app.cluster.read().search(&query, skip, PACKAGES_PER_PAGE, visibility)?;
    let found = found.ok_or_else(not_prepared)?;
    let mut packages = Vec::with_capacity(found.names.len());
    for id in &found.names {
        match ownership(app, visibility, id) {
            Ok(known) => packages.push(known),
            // It was hidden after the search.
            Err(error) if error.is_missing() => {}
            Err(error) => return Err(error),
        }
    }
    Ok((packages, found.total))
}

/// Returns what the rights to a package depend on. The name of a crate can have any spelling.
fn ownership(app: &App, visibility: &Visibility, text: &str) -> Result<PackageOwnership, ApiError> {
    let id = PackageId::parse(text).map_err(|_| no_crate(text))?;
    let ownership = package_parts(app, visibility, &id, &[])?.ownership.clone();
    Ok(PackageOwnership {
        id: as_published(app, id)?,
        owners: ownership.owners,
        only_jobs_publish: ownership.only_jobs_publish,
    })
}

pub(crate) async fn change(visit: Visit, Path(login): Path<String>, body: Body) -> Response {
    let form = administrators_form(&visit, body).await;
    let change = |form| change_account(&visit, &login, form);
    let page = |refused| page(&visit, &login, refused);
    visit.answer_form(form, change, page).await
}

/// Invites the owner of the account, and shows the link.
async fn show_invitation(visit: &Visit, login: &str, form: &Form) -> Result<Response, ApiError> {
    let open = OpenAccount::load(visit, login).await?;
    let invitation = invite(visit, open.account.login.clone(), form).await?;
    // The answer must show the link even if this node cannot read the account now.
    let open = OpenAccount::load(visit, login).await.unwrap_or(open);
    let page = open.page(visit, Some(&invitation), &RefusedForm::default());
    Ok(visit.answer_with_secret(page))
}

async fn change_account(visit: &Visit, login: &str, form: Form) -> Result<Response, ApiError> {
    let change = form.text("change");
    if change == "invite" {
        return show_invitation(visit, login, &form).await;
    }
    let login = login_in(login)?;
    let command = match change {
        "role" => AccountCommand::SetRole { login, role: Role::parse(form.text("role"))? },
        "enable" => AccountCommand::EnableAccount { login },
        "disable" => AccountCommand::DisableAccount { login },
        "sign-out" => AccountCommand::EndSessions { login },
        "link" => AccountCommand::LinkIdentity {
            login,
            identity: IdentityHash::parse(form.text("identity").trim())?,
        },
        "revoke" | "withdraw" => {
            AccountCommand::RevokeToken { login, token: TokenId::parse(form.text("token"))? }
        }
        _ => return Err(unknown_change()),
    };
    visit.caller()?.execute(command).await?;
    report_change(visit, change)
}

/// Returns the login in the address of a page. People type capital letters, too.
fn login_in(address: &str) -> Result<Login, Rejection> {
    Login::parse(&address.to_lowercase())
}
