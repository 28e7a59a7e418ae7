//! An identity provider for tests: an HTTP server on a free port of 127.0.0.1 that answers as a test wants and records all requests.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::CaCertificates;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, EncodingKey, Header};
use parking_lot::Mutex;
use rcgen::{
    KeyPair, PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_ED25519, PKCS_RSA_SHA256,
};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use crate::issuer::{Issuer, IssuerOptions, now_s};
use crate::sign_in_options::SignInOptions;

pub(crate) const CONFIGURATION: &str = "/.well-known/openid-configuration";

pub(crate) struct TestProvider {
    address: SocketAddr,
    state: Arc<State>,
}

#[derive(Default)]
struct State {
    /// Status and body by path. Without one, a request never gets an answer.
    answers: Mutex<BTreeMap<String, (u16, String)>>,
    requests: Mutex<Vec<String>>,
}

impl TestProvider {
    pub(crate) async fn start(key: &TestKey) -> TestProvider {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let state = Arc::new(State::default());
        let served = Arc::clone(&state);
        tokio::spawn(async move {
            while let Ok((connection, _)) = listener.accept().await {
                tokio::spawn(serve(connection, Arc::clone(&served)));
            }
        });
        let provider = TestProvider { address, state };
        provider.configure(json!({}));
        provider.publish(&[key]);
        provider
    }

    /// Returns the URL without a slash at its end.
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub(crate) fn issuer(&self) -> Issuer {
        Issuer::new(&issuer_options(&self.url())).unwrap()
    }

    /// Returns the claims of a valid token for the audience `crates`, with some changes.
    pub(crate) fn claims(&self, changes: Value) -> Value {
        let now_s = now_s();
        let claims = json!({
            "iss": self.url(),
            "aud": "crates",
            "sub": "1",
            "iat": now_s,
            "exp": now_s + 300,
        });
        changed(claims, changes)
    }

    /// Replaces the answers to all later requests.
    pub(crate) fn answer(&self, path: &str, status: u16, body: &Value) {
        let answer = (status, body.to_string());
        self.state.answers.lock().insert(path.to_owned(), answer);
    }

    /// Answers no more requests for this path.
    pub(crate) fn fall_silent(&self, path: &str) {
        self.state.answers.lock().remove(path);
    }

    /// Publishes a configuration in which some values differ.
    pub(crate) fn configure(&self, changes: Value) {
        let url = self.url();
        let configuration = json!({
            "issuer": url,
            "jwks_uri": format!("{url}/keys"),
            "authorization_endpoint": format!("{url}/authorize"),
            "token_endpoint": format!("{url}/token"),
            "userinfo_endpoint": format!("{url}/userinfo"),
            "end_session_endpoint": format!("{url}/logout"),
        });
        self.answer(CONFIGURATION, 200, &changed(configuration, changes));
    }

    pub(crate) fn publish(&self, keys: &[&TestKey]) {
        let keys: Vec<Value> = keys.iter().map(|key| key.public()).collect();
        self.answer("/keys", 200, &json!({"keys": keys}));
    }

    /// Returns the requests for a path so far: their first lines, headers and bodies.
    pub(crate) fn requests(&self, path: &str) -> Vec<String> {
        let requests = self.state.requests.lock();
        let requests = requests.iter().filter(|request| path_of(request) == path);
        requests.cloned().collect()
    }

    /// Waits until there have been so many requests for a path.
    pub(crate) async fn requested(&self, path: &str, times: usize) {
        while self.requests(path).len() < times {
            sleep(Duration::from_millis(5)).await;
        }
    }
}

pub(crate) fn changed(mut object: Value, changes: Value) -> Value {
    for (name, value) in changes.as_object().unwrap() {
        object[name] = value.clone();
    }
    object
}

pub(crate) fn issuer_options(url: &str) -> IssuerOptions {
    IssuerOptions {
        url: url.to_owned(),
        ca_certificates: CaCertificates::default(),
        token_file: None,
        keys_file: None,
        job_claims: Vec::new(),
    }
}

pub(crate) fn sign_in_options(issuer: &str) -> SignInOptions {
    SignInOptions {
        issuer: issuer_options(issuer),
        client_id: "crates".to_owned(),
        client_secret_file: None,
        redirect_url: "https://crates.test/login/done".to_owned(),
        scopes: vec!["openid".to_owned(), "profile".to_owned()],
        subject_claim: "sub".to_owned(),
        login_claim: "preferred_username".to_owned(),
        groups_claim: "groups".to_owned(),
        required_claims: Vec::new(),
    }
}

async fn serve(mut connection: TcpStream, state: Arc<State>) {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        let Ok(byte) = connection.read_u8().await else {
            return;
        };
        request.push(byte);
    }
    let head = String::from_utf8(request).unwrap();
    let length = header(&head, "content-length").unwrap_or("0");
    let mut body = vec![0; length.parse().unwrap()];
    if connection.read_exact(&mut body).await.is_err() {
        return;
    }
    let request = head + &String::from_utf8(body).unwrap();
    let answer = state.answers.lock().get(path_of(&request)).cloned();
    state.requests.lock().push(request.clone());
    let Some((mut status, body)) = answer else {
        return std::future::pending().await;
    };
    if !is_accepted(&request) {
        status = 406;
    }
    let answer = format!(
        "HTTP/1.1 {status} Reason\r\nconnection: close\r\ncontent-type: application/json\r\nlocation: /keys\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    // The client may have given up.
    connection.write_all(answer.as_bytes()).await.ok();
}

/// Like Kubernetes, the provider serves keys only to clients that accept their own type.
fn is_accepted(request: &str) -> bool {
    let expected = match path_of(request) {
        "/keys" => "application/jwk-set+json",
        _ => "application/json",
    };
    let accepted = header(request, "accept");
    accepted.is_some_and(|accepted| [expected, "*/*"].iter().any(|it| accepted.contains(it)))
}

fn path_of(request: &str) -> &str {
    request.split(' ').nth(1).unwrap_or_default()
}

fn header<'a>(request: &'a str, wanted: &str) -> Option<&'a str> {
    let mut headers = request.lines().filter_map(|line| line.split_once(": "));
    headers.find_map(|(name, value)| name.eq_ignore_ascii_case(wanted).then_some(value))
}

/// A key that signs tokens.
#[derive(Clone)]
pub(crate) struct TestKey {
    id: String,
    algorithm: Algorithm,
    private: EncodingKey,
    public: Value,
}

impl TestKey {
    pub(crate) fn new(id: &str, algorithm: Algorithm) -> TestKey {
        let kind = match algorithm {
            Algorithm::ES256 => &PKCS_ECDSA_P256_SHA256,
            Algorithm::ES384 => &PKCS_ECDSA_P384_SHA384,
            Algorithm::EdDSA => &PKCS_ED25519,
            _ => &PKCS_RSA_SHA256,
        };
        let pair = KeyPair::generate_for(kind).unwrap();
        let (private, public) = (pair.serialized_der(), pair.public_key_raw());
        let (private, public) = match algorithm.family() {
            AlgorithmFamily::Ec => {
                (EncodingKey::from_ec_der(private), DecodingKey::from_ec_der(public))
            }
            AlgorithmFamily::Ed => {
                (EncodingKey::from_ed_der(private), DecodingKey::from_ed_der(public))
            }
            // The library expects PKCS #1, which follows the 26 bytes that PKCS #8 adds.
            AlgorithmFamily::Rsa | AlgorithmFamily::Hmac => {
                (EncodingKey::from_rsa_der(&private[26..]), DecodingKey::from_rsa_der(public))
            }
        };
        let public = Jwk::from_decoding_key(&public, Some(algorithm)).unwrap();
        let key = TestKey {
            id: String::new(),
            algorithm,
            private,
            public: serde_json::to_value(public).unwrap(),
        };
        key.renamed(id)
    }

    /// Returns a key for HS256, which issuers must not use.
    pub(crate) fn shared_secret(id: &str, secret: &[u8]) -> TestKey {
        TestKey {
            id: id.to_owned(),
            algorithm: Algorithm::HS256,
            private: EncodingKey::from_secret(secret).unwrap(),
            public: Value::Null,
        }
    }

    pub(crate) fn renamed(mut self, id: &str) -> TestKey {
        self.id = id.to_owned();
        self.public["kid"] = json!(id);
        self
    }

    pub(crate) fn with_algorithm(mut self, algorithm: Algorithm) -> TestKey {
        self.algorithm = algorithm;
        self
    }

    /// Returns the public key in the format of key sets.
    pub(crate) fn public(&self) -> Value {
        self.public.clone()
    }

    pub(crate) fn sign(&self, claims: &Value) -> String {
        self.sign_with(claims, |_| {})
    }

    pub(crate) fn sign_with(&self, claims: &Value, change: impl FnOnce(&mut Header)) -> String {
        let mut header = Header::new(self.algorithm);
        header.kid = Some(self.id.clone());
        change(&mut header);
        jsonwebtoken::encode(&header, claims, &self.private).unwrap()
    }
}
