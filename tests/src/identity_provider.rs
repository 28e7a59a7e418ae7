//! An OpenID Connect provider on this machine. It signs people in without asking them, signs the identity tokens of jobs, counts all
//! requests, and returns wrong data on demand.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{ACCEPT, AUTHORIZATION};
use hyper::{HeaderMap, Request};
use parking_lot::Mutex;
use reqwest::Url;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use toml::Table;

use crate::binary::work_dir;
use crate::http_server::{HttpServer, Reply};
use crate::jwt::{Jwt, JwtKey};
use crate::ports::free_port;

pub const CLIENT_ID: &str = "cratekeeper";
/// In the header of a request, some of these characters need an encoding.
pub(crate) const CLIENT_SECRET: &str = "c2VjcmV0+/A=";
/// Lifetime of tokens, in seconds.
const LIFETIME: i64 = 300;

/// Fields of a form or query.
type Fields = BTreeMap<String, String>;
/// An error code of OAuth, and what is wrong.
type Refusal = (&'static str, &'static str);

/// Dropping it closes all connections.
#[derive(Debug)]
pub struct IdentityProvider {
    _server: HttpServer,
    state: Arc<Mutex<State>>,
    /// File that contains the client's secret.
    secret: PathBuf,
}

#[derive(Debug)]
struct State {
    url: String,
    key: JwtKey,
    /// Claims of the person who signs in next.
    person: Value,
    /// Approved sign-ins, by code. Each code works once.
    codes: BTreeMap<String, Approved>,
    /// Claims of people, by access token.
    people: BTreeMap<String, Value>,
    /// Changes every token before it is signed.
    forge: Option<fn(&mut Jwt)>,
    /// Replies to paths that start with the text. The newest one counts.
    replies: Vec<(String, Reply)>,
    /// Number of requests, by path.
    requests: BTreeMap<String, usize>,
    /// How far the clock of the provider is ahead, in seconds.
    ahead: i64,
}

#[derive(Debug)]
struct Approved {
    person: Value,
    /// The request of the node, as the browser has passed it on.
    asked: Fields,
}

impl IdentityProvider {
    pub async fn start() -> IdentityProvider {
        let port = free_port();
        let state = Arc::new(Mutex::new(State {
            url: format!("http://127.0.0.1:{port}"),
            key: JwtKey::rs256(),
            person: json!({}),
            codes: BTreeMap::new(),
            people: BTreeMap::new(),
            forge: None,
            replies: Vec::new(),
            requests: BTreeMap::new(),
            ahead: 0,
        }));
        let answering = Arc::clone(&state);
        let answer = move |request| answer(Arc::clone(&answering), request);
        let directory = work_dir().join("it");
        fs::create_dir_all(&directory).expect("the build directory is writable");
        let secret = directory.join(format!("client-secret-{port}"));
        fs::write(&secret, CLIENT_SECRET).expect("the build directory is writable");
        IdentityProvider { _server: HttpServer::start(port, answer).await, state, secret }
    }

    /// The URL without a slash at its end.
    pub fn url(&self) -> String {
        self.state.lock().url.clone()
    }

    /// The section `sign_in` of nodes at which people sign in with this provider. All of them are publishers.
    pub fn sign_in_settings(&self) -> Table {
        let secret = self.secret.display().to_string();
        Table::from_iter([
            ("issuer".to_owned(), self.url().into()),
            ("client_id".to_owned(), CLIENT_ID.into()),
            ("client_secret_file".to_owned(), secret.into()),
            ("publisher_groups".to_owned(), vec!["*"].into()),
        ])
    }

    /// The section `issuer.NAME` of nodes that accept the jobs of this provider.
    pub fn issuer_settings(&self) -> Table {
        Table::from_iter([("url".to_owned(), self.url().into())])
    }

    /// Chooses who signs in next. The claims must contain `sub`.
    pub fn set_person(&self, claims: &Value) {
        self.state.lock().person = claims.clone();
    }

    /// Returns a token for a job, or for anything else. It is valid for 5 minutes, unless the claims contain other times.
    pub fn job_token(&self, claims: impl Borrow<Value>, audience: &str) -> String {
        let claims: &Value = claims.borrow();
        self.state.lock().signed(claims, audience)
    }

    /// Returns the token with which the provider tells a registry that a person has signed out.
    pub fn logout_token(&self, subject: &str) -> String {
        let event = "http://schemas.openid.net/event/backchannel-logout";
        let claims = json!({"sub": subject, "events": {event: {}}});
        self.job_token(claims, CLIENT_ID)
    }

    /// Changes every token before it is signed, until the provider recovers.
    pub fn forge(&self, change: fn(&mut Jwt)) {
        self.state.lock().forge = Some(change);
    }

    /// Returns this reply for all paths that start with `path`, until the provider recovers.
    pub fn reply(&self, path: &str, reply: Reply) {
        self.state.lock().replies.push((path.to_owned(), reply));
    }

    /// Returns correct data again.
    pub fn recover(&self) {
        let mut state = self.state.lock();
        state.forge = None;
        state.replies.clear();
    }

    /// Replaces the key. The first one is for RS256, all later ones are for ES256.
    pub fn rotate_key(&self) {
        self.state.lock().key = JwtKey::es256();
    }

    /// Sets the clock off by this many seconds.
    pub fn shift_clock(&self, seconds: i64) {
        self.state.lock().ahead = seconds;
    }

    /// The number of requests for this path: `/keys`, `/authorize`, `/token` or `/userinfo`.
    pub fn requests(&self, path: &str) -> usize {
        let state = self.state.lock();
        state.requests.get(path).copied().unwrap_or_default()
    }
}

impl Drop for IdentityProvider {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.secret);
    }
}

async fn answer(state: Arc<Mutex<State>>, request: Request<Incoming>) -> Reply {
    let (head, body) = request.into_parts();
    let Ok(body) = body.collect().await else {
        return Reply::status(400);
    };
    let form = fields(&String::from_utf8_lossy(&body.to_bytes()));
    let query = fields(head.uri.query().unwrap_or_default());
    let path = head.uri.path();
    let mut state = state.lock();
    *state.requests.entry(path.to_owned()).or_default() += 1;
    let mut replies = state.replies.iter().rev();
    if let Some((_, reply)) = replies.find(|(start, _)| path.starts_with(start)) {
        return reply.clone();
    }
    let answer = match path {
        "/.well-known/openid-configuration" => Ok(state.description()),
        // Like Kubernetes, it serves keys only to clients that accept their own type.
        "/keys" if !accepts(&head.headers, "application/jwk-set+json") => Ok(Reply::status(406)),
        "/keys" => Ok(Reply::json(200, &json!({"keys": [state.key.public()]}))),
        "/authorize" => state.approve(query),
        "/token" => state.exchange(&head.headers, &form),
        "/userinfo" => state.person_with(&head.headers),
        // Like Okta, it signs out only people with an ID token.
        "/end-session" if query.contains_key("id_token_hint") => Ok(Reply::status(200)),
        "/end-session" => Err(("invalid_request", "the ID token is missing")),
        _ => return Reply::status(404),
    };
    answer.unwrap_or_else(|(error, problem)| {
        let status = if error == "unauthorized_client" { 401 } else { 400 };
        Reply::json(status, &json!({"error": error, "error_description": problem}))
    })
}

impl State {
    fn description(&self) -> Reply {
        let at = |path: &str| format!("{}{path}", self.url);
        let description = json!({
            "issuer": self.url,
            "authorization_endpoint": at("/authorize"),
            "token_endpoint": at("/token"),
            "userinfo_endpoint": at("/userinfo"),
            "jwks_uri": at("/keys"),
            "end_session_endpoint": at("/end-session"),
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256", "ES256"],
            "code_challenge_methods_supported": ["S256"],
            "scopes_supported": ["openid", "profile", "groups"],
            "claims_supported": ["sub", "preferred_username", "groups", "hd"],
        });
        Reply::json(200, &description)
    }

    /// Approves a sign-in, and leads the browser back.
    fn approve(&mut self, asked: Fields) -> Result<Reply, Refusal> {
        let wrong = |problem| ("invalid_request", problem);
        let is = |name: &str, value: &str| asked.get(name).is_some_and(|found| found == value);
        if !is("response_type", "code") || !is("client_id", CLIENT_ID) {
            return Err(wrong("unknown client or response type"));
        }
        if !is("code_challenge_method", "S256") {
            return Err(wrong("the sign-in does not use PKCE"));
        }
        let scopes = asked.get("scope").ok_or(wrong("no scope"))?;
        if !scopes.split(' ').any(|scope| scope == "openid") {
            return Err(wrong("the scope `openid` is missing"));
        }
        let code = format!("code-{}", fastrand::u64(..));
        let state = asked.get("state").ok_or(wrong("no state"))?;
        let back = asked.get("redirect_uri").ok_or(wrong("no redirect URI"))?;
        let back = Url::parse_with_params(back, [("code", &code), ("state", state)]);
        let back = back.map_err(|_| wrong("invalid redirect URI"))?;
        let person = self.person.clone();
        self.codes.insert(code, Approved { person, asked });
        Ok(Reply::redirect(back.as_str()))
    }

    /// Exchanges a code for tokens.
    fn exchange(&mut self, headers: &HeaderMap, form: &Fields) -> Result<Reply, Refusal> {
        if !is_client(headers, form) {
            // Keycloak returns this, too.
            return Err(("unauthorized_client", "wrong client ID or secret"));
        }
        let code = form.get("code").and_then(|code| self.codes.remove(code));
        let Approved { person, asked } = code.ok_or(("invalid_grant", "unknown or used code"))?;
        if form.get("redirect_uri") != asked.get("redirect_uri") {
            return Err(("invalid_grant", "another redirect URI"));
        }
        let verifier = form.get("code_verifier").map(Sha256::digest);
        let challenge = verifier.map(|verifier| BASE64_URL_SAFE_NO_PAD.encode(verifier));
        if challenge.is_none() || challenge.as_ref() != asked.get("code_challenge") {
            return Err(("invalid_grant", "wrong code verifier"));
        }
        let mut claims = person.clone();
        if let Some(nonce) = asked.get("nonce") {
            claims["nonce"] = json!(nonce);
        }
        let access_token = format!("access-{}", fastrand::u64(..));
        let tokens = json!({
            "access_token": access_token,
            "token_type": "Bearer",
            "expires_in": LIFETIME,
            "id_token": self.signed(&claims, CLIENT_ID),
        });
        self.people.insert(access_token, person);
        Ok(Reply::json(200, &tokens))
    }

    /// Returns the claims of the person to whom an access token belongs.
    fn person_with(&self, headers: &HeaderMap) -> Result<Reply, Refusal> {
        let token = authorization(headers, "Bearer ");
        let person = token.and_then(|token| self.people.get(token));
        let person = person.ok_or(("invalid_token", "unknown access token"))?;
        Ok(Reply::json(200, person))
    }

    fn signed(&self, claims: &Value, audience: &str) -> String {
        let now = OffsetDateTime::now_utc().unix_timestamp() + self.ahead;
        let mut all = json!({
            "iss": self.url,
            "aud": audience,
            "iat": now,
            "exp": now + LIFETIME,
            "jti": fastrand::u64(..).to_string(),
        });
        for (name, value) in claims.as_object().into_iter().flatten() {
            all[name] = value.clone();
        }
        let mut token = Jwt::new(all, &self.key);
        if let Some(forge) = self.forge {
            forge(&mut token);
        }
        token.signed()
    }
}

/// Clients may send their ID and secret in the header or in the form.
fn is_client(headers: &HeaderMap, form: &Fields) -> bool {
    let basic = authorization(headers, "Basic ").map(|basic| {
        let basic = BASE64_STANDARD.decode(basic).unwrap_or_default();
        let basic = String::from_utf8_lossy(&basic).replacen(':', "&client_secret=", 1);
        fields(&format!("client_id={basic}"))
    });
    let sent = basic.as_ref().unwrap_or(form);
    let is = |name: &str, value: &str| sent.get(name).is_some_and(|found| found == value);
    is("client_id", CLIENT_ID) && is("client_secret", CLIENT_SECRET)
}

fn accepts(headers: &HeaderMap, wanted: &str) -> bool {
    let accepted = headers.get(ACCEPT).and_then(|accepted| accepted.to_str().ok());
    let mut types = accepted.unwrap_or_default().split([',', ';']).map(str::trim);
    types.any(|found| found == wanted || found == "*/*")
}

fn authorization<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let header = headers.get(AUTHORIZATION)?.to_str().ok()?;
    header.strip_prefix(scheme)
}

fn fields(encoded: &str) -> Fields {
    let url = Url::parse(&format!("http://127.0.0.1/?{encoded}"));
    let url = url.expect("every text can be in a query");
    url.query_pairs().into_owned().collect()
}
