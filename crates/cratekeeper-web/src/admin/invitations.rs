//! Administrators invite people, who then get a token without them.

use cratekeeper_base::random_bytes;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AccessCommand, AccountCommand, IssueToken, Login, Rejection, Role, TeamName, TokenId, TokenText,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::NewInvitation;

use crate::form::Form;
use crate::visit::Visit;

/// Long enough for a vacation of a few days, and short enough for a link in a chat.
const VALID_MS: u64 = 7 * DAY_MS;

/// Creates the account that the form describes, and invites its owner.
pub(super) async fn invite_newcomer(visit: &Visit, form: &Form) -> Result<NewInvitation, ApiError> {
    let administrator = visit.caller()?;
    let login = form.login("login")?;
    let role = Role::parse(form.text("role"))?;
    let team = chosen_team(visit, form)?;

    // Even an account without tokens can own packages, such as that of a pipeline.
    if visit.app.cluster.read().account(&login)?.is_some() {
        unused_id(visit, &login, form)?;
        let message = format!(
            "the account `{login}` already exists; choose another login. If it is meant for this person, check its teams and create a link on the page of the account"
        );
        return Err(Rejection::conflict(message).into());
    }

    let command = AccountCommand::CreateAccount { login: login.clone(), name: None, role };
    administrator.execute(command).await?;
    if let Some(team) = team {
        let login = login.clone();
        let command = AccessCommand::AddMember { team, login };
        administrator.execute_another(command).await?;
    }
    invite(visit, login, form).await
}

/// The name may be typed. A mistake in it must not leave an account without an invitation.
fn chosen_team(visit: &Visit, form: &Form) -> Result<Option<TeamName>, ApiError> {
    let name = form.text("team").trim().to_lowercase();
    if name.is_empty() {
        return Ok(None);
    }
    let team = TeamName::parse(&name)?;
    if !visit.app.cluster.access().teams.contains_key(&team) {
        return Err(ApiError::missing(format!("there is no team `{team}` in this registry")));
    }
    Ok(Some(team))
}

/// Returns the ID of the invitation, which the form contains. If the browser sends the form again, for example because the page is reloaded, the link
/// that the administrator has sent must not stop working.
fn unused_id(visit: &Visit, login: &Login, form: &Form) -> Result<TokenId, ApiError> {
    let token = TokenId::parse(form.text("id"))?;
    let account = visit.app.cluster.read().account(login)?;
    if account.is_some_and(|account| account.tokens.contains_key(&token)) {
        let message = "this form has already created a link, which cannot be shown again. If you did not copy it, create another one on the \
                       page of the account";
        return Err(Rejection::conflict(message).into());
    }
    Ok(token)
}

/// Creates a link for the account. Earlier ones stop working.
pub(super) async fn invite(
    visit: &Visit,
    login: Login,
    form: &Form,
) -> Result<NewInvitation, ApiError> {
    let token = unused_id(visit, &login, form)?;
    let text = TokenText::from_random(random_bytes());
    let expires_at_ms = visit.now_ms() + VALID_MS;
    let command = AccountCommand::IssueToken(IssueToken {
        login: login.clone(),
        token,
        name: "invitation".to_owned(),
        hash: text.hash(),
        scopes: Vec::new(),
        crates: Vec::new(),
        expires_at_ms: Some(expires_at_ms),
    });
    visit.caller()?.execute_another(command).await?;
    Ok(NewInvitation { login, text, expires_at_ms })
}
