//! Signs people in with an OpenID Connect provider: authorization code flow with PKCE.

use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use futures::future::BoxFuture;
use oauth2::basic::{
    BasicClient, BasicErrorResponse, BasicErrorResponseType, BasicRevocationErrorResponse,
    BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AccessToken, AuthType, AuthUrl, AuthorizationCode, Client, ClientId, ClientSecret, CsrfToken,
    ExtraTokenFields, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope,
    StandardRevocableToken, StandardTokenResponse, TokenResponse, TokenUrl,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use url::Url;

use crate::fault::{IdentityFault, InvalidOption, invalid, shown, unavailable};
use crate::issuer::{Issuer, now_s};
use crate::person::Person;
use crate::published::Metadata;
use crate::requests::read_secret;
use crate::sign_in_options::SignInOptions;
use crate::token::{TokenKind, Values, must_be_short, text_claim};

/// Providers list the claims that they support, but often only those of the standard.
const STANDARD_LOGIN_CLAIMS: [&str; 3] = ["email", "nickname", "preferred_username"];

/// A provider that signs people in. Cheap to clone.
#[derive(Clone)]
pub struct Provider {
    issuer: Issuer,
    redirect_url: RedirectUrl,
    options: Arc<SignInOptions>,
}

/// A sign-in that has begun. Only the browser that began it may know these values.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct PendingSignIn {
    /// The provider returns it together with the code. The caller must compare both.
    pub state: String,
    pub nonce: String,
    pub verifier: String,
}

/// What the provider returns in exchange for a code.
type Tokens = StandardTokenResponse<IdToken, BasicTokenType>;

type CodeClient = Client<
    BasicErrorResponse,
    Tokens,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
>;

#[derive(Debug, Deserialize, Serialize)]
struct IdToken {
    /// This type never appears in a log.
    id_token: Option<AccessToken>,
}

impl ExtraTokenFields for IdToken {}

impl Provider {
    /// Validates the options. Sends no requests.
    pub fn new(options: &SignInOptions) -> Result<Provider, InvalidOption> {
        let redirect_url = RedirectUrl::new(options.redirect_url.clone()).map_err(|error| {
            let problem = format!("invalid URL {}: {error}", shown(&options.redirect_url));
            InvalidOption::new("redirect_url", problem)
        })?;
        if !options.scopes.iter().any(|scope| scope == "openid") {
            let problem = "the scopes must contain \"openid\"";
            return Err(InvalidOption::new("scopes", problem));
        }
        Ok(Provider {
            issuer: Issuer::new(&options.issuer)?,
            redirect_url,
            options: Arc::new(options.clone()),
        })
    }

    /// Returns the URL where the person signs in, and what [`Provider::finish`] needs afterwards.
    pub fn begin(
        &self,
        now_ms: u64,
    ) -> BoxFuture<'_, Result<(String, PendingSignIn), IdentityFault>> {
        Box::pin(async move {
            let endpoint = self.endpoint("authorization_endpoint", now_ms).await;
            let endpoint = endpoint.map_err(|fault| fault.during("sign in"))?;
            let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
            let nonce = CsrfToken::new_random_len(32).into_secret();
            let client = BasicClient::new(ClientId::new(self.options.client_id.clone()))
                .set_auth_uri(AuthUrl::from_url(endpoint))
                .set_redirect_uri(self.redirect_url.clone());
            let (url, state) = client
                .authorize_url(|| CsrfToken::new_random_len(32))
                .add_scopes(self.options.scopes.iter().cloned().map(Scope::new))
                .set_pkce_challenge(challenge)
                .add_extra_param("nonce", hashed(&nonce))
                .url();
            let pending = PendingSignIn {
                state: state.into_secret(),
                nonce,
                verifier: verifier.into_secret(),
            };
            Ok((url.into(), pending))
        })
    }

    /// Exchanges the code that the provider has returned for the identity of the person.
    pub fn finish<'a>(
        &'a self,
        pending: &'a PendingSignIn,
        code: &'a str,
        now_ms: u64,
    ) -> BoxFuture<'a, Result<Person, IdentityFault>> {
        Box::pin(async move {
            let signing_in = |fault: IdentityFault| fault.during("sign in");
            let published = self.issuer.published(now_ms / 1000).await.map_err(signing_in)?;
            let metadata = &published.metadata;
            let tokens = self.exchange(metadata, pending, code).await;
            let tokens = tokens.map_err(signing_in)?;
            let values = self.open(&tokens, &pending.nonce, now_ms / 1000).await;
            let mut values = values.map_err(|fault| fault.during("verify the OIDC token"))?;
            let access_token = tokens.access_token().secret();
            let completed = self.complete(&mut values, metadata, access_token).await;
            let knows_groups = completed.map_err(signing_in)?;
            let person = self.options.person(&values).map_err(signing_in)?;
            Ok(Person { groups: person.groups.filter(|_| knows_groups), ..person })
        })
    }

    /// Verifies a logout token (OpenID Connect Back-Channel Logout). Returns the issuer, and the subject as in [`Person`].
    pub fn signed_out<'a>(
        &'a self,
        logout_token: &'a str,
        now_ms: u64,
    ) -> BoxFuture<'a, Result<(String, String), IdentityFault>> {
        Box::pin(async move {
            let subject = self.signed_out_at(logout_token, now_ms / 1000).await;
            let subject = subject.map_err(|fault| fault.during("verify the logout token"))?;
            Ok((self.issuer.url().to_owned(), subject))
        })
    }

    /// Returns a URL with which people can also sign out at the provider, and what [`Provider::sign_out_url`] needs afterwards. Okta and PingAM
    /// demand an ID token that has not expired, so the browser first gets a code for a new one.
    pub fn begin_sign_out(&self, now_ms: u64) -> BoxFuture<'_, Option<(String, PendingSignIn)>> {
        Box::pin(async move {
            self.endpoint("end_session_endpoint", now_ms).await.ok()?;
            let (url, pending) = self.begin(now_ms).await.ok()?;
            Some((url + "&prompt=none", pending))
        })
    }

    /// Returns where the person signs out at the provider. Without a valid code, most providers ask for a confirmation.
    pub fn sign_out_url<'a>(
        &'a self,
        pending: &'a PendingSignIn,
        code: Option<&'a str>,
        now_ms: u64,
    ) -> BoxFuture<'a, Result<String, IdentityFault>> {
        Box::pin(async move {
            let published = self.issuer.published(now_ms / 1000).await?;
            let metadata = &published.metadata;
            let mut url = metadata.endpoint("end_session_endpoint")?;
            let client_id = &self.options.client_id;
            url.query_pairs_mut().append_pair("client_id", client_id);
            let tokens = match code {
                Some(code) => self.exchange(metadata, pending, code).await.ok(),
                None => None,
            };
            let id_token = tokens.as_ref().and_then(|it| it.extra_fields().id_token.as_ref());
            if let Some(token) = id_token {
                url.query_pairs_mut().append_pair("id_token_hint", token.secret());
            }
            Ok(url.into())
        })
    }

    /// Reads the provider's configuration now, and compares it with ours.
    pub fn check(&self) -> BoxFuture<'_, Result<(), IdentityFault>> {
        Box::pin(async move {
            self.issuer.check().await?;
            let published = self.issuer.published(now_s()).await?;
            self.compare(&published.metadata)
        })
    }

    pub(crate) fn compare(&self, metadata: &Metadata) -> Result<(), IdentityFault> {
        metadata.endpoint("authorization_endpoint")?;
        metadata.endpoint("token_endpoint")?;
        let issuer = self.issuer.url();
        let login_claim = self.options.login_claim.as_str();
        let is_supported = metadata.lists("claims_supported", login_claim);
        if STANDARD_LOGIN_CLAIMS.contains(&login_claim) && is_supported == Some(false) {
            return invalid(format!(
                "issuer {issuer} does not support the claim `{login_claim}`. Choose another `login_claim`"
            ));
        }
        Ok(())
    }

    async fn endpoint(&self, name: &str, now_ms: u64) -> Result<Url, IdentityFault> {
        let published = self.issuer.published(now_ms / 1000).await?;
        published.metadata.endpoint(name)
    }

    async fn exchange(
        &self,
        metadata: &Metadata,
        pending: &PendingSignIn,
        code: &str,
    ) -> Result<Tokens, IdentityFault> {
        // The standard's default is `client_secret_basic`.
        let methods = "token_endpoint_auth_methods_supported";
        let auth_type = match metadata.lists(methods, "client_secret_basic") {
            Some(false) => AuthType::RequestBody,
            _ => AuthType::BasicAuth,
        };
        let mut client = CodeClient::new(ClientId::new(self.options.client_id.clone()))
            .set_token_uri(TokenUrl::from_url(metadata.endpoint("token_endpoint")?))
            .set_redirect_uri(self.redirect_url.clone())
            .set_auth_type(auth_type);
        if let Some(file) = &self.options.client_secret_file {
            client = client.set_client_secret(ClientSecret::new(read_secret(file).await?));
        }
        let tokens = client
            .exchange_code(AuthorizationCode::new(code.to_owned()))
            .set_pkce_verifier(PkceCodeVerifier::new(pending.verifier.clone()))
            .request_async(&self.issuer.requests)
            .await;
        tokens.map_err(not_exchanged)
    }

    /// Returns the claims of the ID token, which must belong to this sign-in.
    async fn open(
        &self,
        tokens: &Tokens,
        nonce: &str,
        now_s: u64,
    ) -> Result<Values, IdentityFault> {
        let Some(token) = &tokens.extra_fields().id_token else {
            return unavailable("the provider has not returned one");
        };
        let token = token.secret();
        let (claims, _) = self.issuer.open(token, TokenKind::Identity, now_s).await?;
        claims.must_be_for(&self.options.client_id)?;
        let found = text_claim(&claims.values, "nonce")?;
        if found.is_none_or(|found| found != hashed(nonce)) {
            return invalid("it belongs to another sign-in. Sign in again");
        }
        Ok(claims.values)
    }

    /// Adds claims that only the provider's userinfo contains. Returns false if that has failed, and only the groups are missing.
    async fn complete(
        &self,
        values: &mut Values,
        metadata: &Metadata,
        access_token: &str,
    ) -> Result<bool, IdentityFault> {
        let names = self.options.claim_names();
        let missing: Vec<&String> = names.filter(|name| !values.contains_key(*name)).collect();
        if missing.is_empty() {
            return Ok(true);
        }
        if metadata.text("userinfo_endpoint").is_none() {
            return Ok(true);
        }
        let userinfo = match metadata.endpoint("userinfo_endpoint") {
            Ok(url) => self.issuer.requests.json(url.as_str(), Some(access_token)).await,
            Err(fault) => Err(fault),
        };
        let userinfo: Values = match userinfo {
            // Google and Entra ID serve it from another host, which a firewall can block. It often contains no groups either.
            Err(fault) if missing == [&self.options.groups_claim] => {
                tracing::warn!(error = %fault, "cannot request the groups of a person");
                return Ok(false);
            }
            userinfo => userinfo?,
        };
        let (subject, other) = (text_claim(values, "sub")?, text_claim(&userinfo, "sub")?);
        if subject.is_none() || subject != other {
            return invalid(format!(
                "the OIDC token is for {}, but the provider's userinfo is for {}",
                shown(subject.unwrap_or_default()),
                shown(other.unwrap_or_default())
            ));
        }
        for (name, value) in userinfo {
            values.entry(name).or_insert(value);
        }
        Ok(true)
    }

    async fn signed_out_at(&self, token: &str, now_s: u64) -> Result<String, IdentityFault> {
        must_be_short(token)?;
        let (claims, _) = self.issuer.open(token, TokenKind::Logout, now_s).await?;
        claims.must_be_for(&self.options.client_id)?;
        let claim = self.options.subject_claim.as_str();
        let subject = text_claim(&claims.values, claim)?.filter(|text| !text.is_empty());
        if let Some(subject) = subject {
            return Ok(subject.to_owned());
        }
        // Another claim would name another person, or no one.
        let issuer = self.issuer.url();
        tracing::warn!(
            issuer,
            claim,
            "a logout token does not name the person who has signed out, so the sessions stay open"
        );
        invalid(format!("it names no person, because the claim `{claim}` is missing"))
    }
}

/// The provider learns only this hash, so a stolen ID token cannot be used for another sign-in.
fn hashed(nonce: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(nonce))
}

/// Descriptions from the provider are left out, because they could repeat the code.
fn not_exchanged(error: RequestTokenError<IdentityFault, BasicErrorResponse>) -> IdentityFault {
    let answer = match error {
        RequestTokenError::Request(fault) => return fault,
        RequestTokenError::ServerResponse(answer) => answer,
        RequestTokenError::Parse(..) | RequestTokenError::Other(_) => {
            let cause = "the provider's answer to the code is invalid";
            return IdentityFault::Unavailable(cause.to_owned());
        }
    };
    match answer.error() {
        BasicErrorResponseType::InvalidGrant => IdentityFault::Invalid(
            "the provider does not accept the code, which works only once. Sign in again"
                .to_owned(),
        ),
        // Keycloak returns the second one for a wrong secret.
        BasicErrorResponseType::InvalidClient | BasicErrorResponseType::UnauthorizedClient => {
            IdentityFault::Misconfigured(
                "the provider does not accept the client. Check `client_id` and `client_secret_file`"
                    .to_owned(),
            )
        }
        error => IdentityFault::Unavailable(format!(
            "the provider returned the error {}",
            shown(error.as_ref())
        )),
    }
}
