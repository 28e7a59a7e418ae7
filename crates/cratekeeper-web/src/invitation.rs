//! `/invitation`: an invited person gets the first token. In the link, the invitation follows a `#`, and browsers do not send that part. So
//! programs that preview links cannot use it up, and no proxy logs it.

use std::future::ready;

use axum::body::Body;
use axum::response::Response;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::{
    AccountCommand, Checksum, IssueToken, Role, Scope, TokenHash, TokenId, TokenText,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::cookies::{self, TOKEN_SECONDS};
use cratekeeper_pages::{Frame, InvitationPage, NewToken, RefusedForm, SetupPage, Visitor};

use super::form::{Form, unknown_change};
use super::setup;
use super::sign_in::{end_session, pasted};
use super::tokens::all_packages;
use super::visit::{AnyVisit, Visit};

/// Size of the random number in the form.
const FORM_ID_BYTES: usize = 32;

pub(crate) async fn show(AnyVisit(visit): AnyVisit) -> Response {
    let page = InvitationPage {
        message: None,
        invitation: "",
        form_id: &hex::encode(random_bytes::<FORM_ID_BYTES>()),
    };
    visit.answer_with_secret(page.render(&visit.frame()))
}

pub(crate) async fn accept(AnyVisit(visit): AnyVisit, body: Body) -> Response {
    let form = visit.form(body).await;
    let exchange = |form| exchange(&visit, form);
    let page = |refused: RefusedForm| {
        let page = InvitationPage {
            message: Some(&refused.message),
            invitation: refused.text("invitation"),
            // The leader may have accepted the invitation, and only its answer was lost. Then the same form still shows the token.
            form_id: refused.text("form"),
        };
        ready(Ok(page.render(&visit.frame())))
    };
    visit.answer_form(form, exchange, page).await
}

/// Exchanges the invitation for a token with all rights that the account needs.
async fn exchange(visit: &Visit, form: Form) -> Result<Response, ApiError> {
    let invitation = invitation(form.text("invitation"))?;
    let text = first_token(&invitation, form.text("form"))?;
    let invited = Caller::invited(&visit.app, &invitation).await?;
    let role = invited.account.role;
    let scopes = Scope::OF_ADMINISTRATORS.into_iter();
    let token = IssueToken {
        login: invited.account.login.clone(),
        token: id_of(&text.hash()),
        name: "first token".to_owned(),
        hash: text.hash(),
        scopes: scopes.filter(|scope| role.allows(*scope)).collect(),
        // The token of an administrator needs none, and they would limit what that of a reader can read.
        crates: match role {
            Role::Publisher => all_packages(&visit.app)?,
            Role::Admin | Role::Reader => Vec::new(),
        },
        // Without a sign-in provider, this is the only key to the account, so it lasts as long as possible.
        expires_at_ms: visit.app.settings.domain.sign_in.latest_expiry_ms(visit.now_ms()),
    };
    let command = AccountCommand::IssueToken(token.clone());
    invited.execute(command).await?;
    end_session(visit).await;
    welcome(visit, &invited, &token, &text).await
}

/// Reads the invitation from a link, or from the part of it that follows the `#`.
fn invitation(link: &str) -> Result<TokenText, ApiError> {
    let (_, last) = link.rsplit_once('#').unwrap_or_default();
    let text = if last.is_empty() { link } else { last };
    TokenText::parse(pasted(text)).map_err(|_| {
        ApiError::invalid("this link is incomplete; copy it again from the message that you got")
    })
}

/// Returns the token that this form creates. If the browser sends the form twice, both answers show the same token.
fn first_token(invitation: &TokenText, form_id: &str) -> Result<TokenText, ApiError> {
    let random = hex::decode(form_id).unwrap_or_default();
    // Otherwise, everyone who has the link could find out the token.
    if random.len() != FORM_ID_BYTES {
        return Err(unknown_change());
    }
    let both = [invitation.as_str().as_bytes(), &random].concat();
    Ok(TokenText::from_random(Checksum::of(&both).0))
}

fn id_of(TokenHash(hash): &TokenHash) -> TokenId {
    let [a, b, c, d, e, f, g, h, ..] = *hash;
    TokenId::from_random([a, b, c, d, e, f, g, h])
}

/// Shows the token, and signs the visitor in with it if that is allowed.
async fn welcome(
    visit: &Visit,
    invited: &Caller,
    token: &IssueToken,
    text: &TokenText,
) -> Result<Response, ApiError> {
    let (account, settings) = (&invited.account, &visit.app.settings);
    let signs_in = !settings.domain.sign_in.refuses_tokens;
    let page = SetupPage {
        setup: &setup::with_new_token(visit, account, token).await,
        new_token: Some(NewToken {
            text,
            signs_in,
            expires_at_ms: token.expires_at_ms,
            back: None,
        }),
    };
    let visitor = Visitor { login: &account.login, admin: account.role == Role::Admin };
    let frame = Frame { visitor: signs_in.then_some(visitor), ..visit.frame() };

    let mut response = visit.answer_with_secret(page.render(&frame));
    if signs_in {
        cookies::sign_in(response.headers_mut(), settings, text, TOKEN_SECONDS)?;
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_is_found_in_what_people_paste() {
        let text = TokenText::from_random([7; 32]);
        let text = text.as_str();
        for pasted in [
            text.to_owned(),
            format!("#{text}"),
            format!(" https://crates.example.com/invitation#{text} \n"),
        ] {
            let found = invitation(&pasted).expect("an invitation");
            assert_eq!(found.as_str(), text);
        }
        assert!(invitation("https://crates.example.com/invitation").is_err());
    }

    #[test]
    fn only_the_same_form_creates_the_same_token() {
        let invitation = TokenText::from_random([7; 32]);
        let token = |random: u8| first_token(&invitation, &hex::encode([random; FORM_ID_BYTES]));
        assert_eq!(token(1).ok(), token(1).ok());
        assert_ne!(token(1).ok(), token(2).ok());
        assert!(first_token(&invitation, "").is_err());
    }
}
