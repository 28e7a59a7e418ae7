//! Verifies the tokens of one issuer.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cratekeeper_base::CaCertificates;
use cratekeeper_domain::{excludes_claim, has_claim, is_loopback};
use futures::future::BoxFuture;
use sha2::{Digest, Sha256};
use url::Url;

use crate::fault::{IdentityFault, InvalidOption, invalid, shown};
use crate::latest_keys::{LatestKeys, PublishedKeys};
use crate::published::Source;
use crate::requests::Requests;
use crate::token::{Claims, TokenKind, identity_token_in, must_be_short, unverified_issuer};
use crate::verified::{Fingerprint, VerifiedToken};

/// Configuration of an issuer, as the operator wrote it.
#[derive(Debug, Clone)]
pub struct IssuerOptions {
    /// Exactly as its tokens name it.
    pub url: String,
    /// Trusted in addition to the system's.
    pub ca_certificates: CaCertificates,
    /// File with a token for issuers that show their keys only to known clients. Read for every request, so it can change at any time.
    pub token_file: Option<PathBuf>,
    /// File with the keys (JWKS) of an issuer that nodes cannot reach. It can change at any time.
    pub keys_file: Option<PathBuf>,
    /// Names and values of the claims that every job must have.
    pub job_claims: Vec<(String, String)>,
}

/// An issuer of identity tokens. Its keys are read on first use. Cheap to clone.
#[derive(Clone)]
pub struct Issuer {
    url: Arc<str>,
    keys: Arc<LatestKeys>,
    job_claims: Arc<[(String, String)]>,
    pub(crate) requests: Requests,
}

impl Issuer {
    /// Validates the options. Sends no requests.
    pub fn new(options: &IssuerOptions) -> Result<Issuer, InvalidOption> {
        let url = options.parsed_url()?;
        let requests = Requests::new(&url, &options.ca_certificates)?;
        let source = match &options.keys_file {
            Some(file) => Source::File(file.clone()),
            None => Source::Issuer {
                url: options.url.clone(),
                requests: requests.for_operator(),
                token_file: options.token_file.clone(),
            },
        };
        Ok(Issuer {
            url: options.url.as_str().into(),
            keys: Arc::new(LatestKeys::new(&options.url, source)),
            job_claims: options.job_claims.as_slice().into(),
            requests,
        })
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// Verifies the identity token of a job, which may have exchanged it. It must have one of the audiences, and no other.
    pub fn verify<'a>(
        &'a self,
        token: &'a str,
        audiences: &'a [String],
        now_ms: u64,
    ) -> BoxFuture<'a, Result<Arc<VerifiedToken>, IdentityFault>> {
        Box::pin(async move {
            let verified = self.verify_at(token, audiences, now_ms / 1000).await;
            verified.map_err(|fault| fault.during("verify the OIDC token"))
        })
    }

    /// Returns a token that this node has already verified. Never waits.
    pub fn verified(
        &self,
        fingerprint: &Fingerprint,
        audiences: &[String],
        now_ms: u64,
    ) -> Option<Arc<VerifiedToken>> {
        let now_s = now_ms / 1000;
        let published = self.keys.fresh(now_s)?;
        published.verified.get(fingerprint, audiences, now_s)
    }

    /// Returns when this node has last read the keys.
    pub fn keys_read_at(&self) -> Option<SystemTime> {
        let known = self.keys.known()?;
        Some(UNIX_EPOCH + Duration::from_secs(known.read_at_s))
    }

    /// Reads the keys now, and returns the reason if that fails.
    pub fn check(&self) -> BoxFuture<'_, Result<(), IdentityFault>> {
        Box::pin(async move { self.keys.check(now_s()).await })
    }

    pub(crate) async fn verify_at(
        &self,
        token: &str,
        audiences: &[String],
        now_s: u64,
    ) -> Result<Arc<VerifiedToken>, IdentityFault> {
        must_be_short(token)?;
        let fingerprint = Fingerprint::of(token);
        let published = self.published(now_s).await?;
        if let Some(known) = published.verified.get(&fingerprint, audiences, now_s) {
            return Ok(known);
        }
        let (token, kind) = identity_token_in(token);
        let (claims, published) = self.open(token, kind, now_s).await?;
        let claims = claims.for_job(now_s)?;
        let verified = Arc::new(VerifiedToken {
            hash: Sha256::digest(token).into(),
            issuer: self.url().to_owned(),
            audience: claims.only_audience(audiences)?.to_owned(),
            claims: claims.flattened()?,
            // Another default would have to depend on the clock, and differ between nodes.
            issued_at_s: claims.issued_at_s.unwrap_or(claims.expires_at_s),
            expires_at_s: claims.expires_at_s,
            expires_after_exchange_s: claims.expires_after_exchange(),
            is_exchanged: kind == TokenKind::Exchanged,
        });
        self.must_admit(&verified)?;
        published.verified.keep(fingerprint, &verified);
        Ok(verified)
    }

    /// Returns a required claim that no job of a pipeline with these claims can have.
    pub fn unmet_claim(&self, trusted: &cratekeeper_domain::Claims) -> Option<&(String, String)> {
        self.job_claims.iter().find(|(name, value)| excludes_claim(trusted, name, value))
    }

    /// The error does not contain the expected value, because anyone can have a token of a public issuer.
    fn must_admit(&self, job: &VerifiedToken) -> Result<(), IdentityFault> {
        let mut required = self.job_claims.iter();
        let Some((name, _)) = required.find(|(name, value)| !has_claim(&job.claims, name, value))
        else {
            return Ok(());
        };
        let found = job.claims.get(name).map_or("missing".to_owned(), |it| shown(it));
        invalid(format!(
            "its claim `{name}` is {found}, which the issuer's `required_claims` do not allow. Run the job in a repository of the company, or ask an administrator"
        ))
    }

    /// Returns the claims of a token that is in force, and the keys that have verified it. The caller must check the audience.
    pub(crate) async fn open(
        &self,
        token: &str,
        kind: TokenKind,
        now_s: u64,
    ) -> Result<(Claims, Arc<PublishedKeys>), IdentityFault> {
        let Some(issuer) = unverified_issuer(token) else {
            return invalid("it is not a JWT that names its issuer");
        };
        // Checked first, so that a token of another issuer causes no search for its key.
        if issuer != self.url() {
            return invalid(format!(
                "its issuer is {}, but {} is expected",
                shown(&issuer),
                shown(self.url())
            ));
        }
        let Ok(header) = jsonwebtoken::decode_header(token) else {
            return invalid("its header is invalid, or names an unsupported algorithm");
        };
        let mut published = self.published(now_s).await?;
        let mut values = published.keys.open(token, &header)?;
        if values.is_none() {
            published = self.keys.search(&published, now_s).await?;
            values = published.keys.open(token, &header)?;
        }
        let Some(values) = values else {
            return invalid(format!(
                "issuer {issuer} has no key {} that fits its {:?} signature. If this key is new, try again in a minute",
                shown(header.kid.as_deref().unwrap_or_default()),
                header.alg
            ));
        };
        let claims = Claims::in_force(values, kind, now_s)?;
        claims.must_be(kind, header.typ.as_deref())?;
        Ok((claims, published))
    }

    pub(crate) async fn published(&self, now_s: u64) -> Result<Arc<PublishedKeys>, IdentityFault> {
        self.keys.current(now_s).await
    }
}

impl IssuerOptions {
    /// The URL is compared with that in tokens, so nothing in it is corrected.
    fn parsed_url(&self) -> Result<Url, InvalidOption> {
        let expected = "expected a URL like \"https://login.example.com/realms/staff\"";
        let url = Url::parse(&self.url).ok();
        let has_credentials = |url: &Url| !url.username().is_empty() || url.password().is_some();
        if url.as_ref().is_some_and(has_credentials) {
            let problem = format!("the issuer contains a user name or a password: {expected}");
            return Err(InvalidOption::new("url", problem));
        }
        let url = url.filter(|url| match url.scheme() {
            "https" => true,
            // Without encryption, others could replace the keys on the way.
            "http" => is_loopback(url) || self.keys_file.is_some(),
            _ => false,
        });
        let url = url.filter(|url| url.query().is_none() && url.fragment().is_none());
        url.ok_or_else(|| {
            let problem = format!("invalid issuer {}: {expected}", shown(&self.url));
            InvalidOption::new("url", problem)
        })
    }
}

/// The clock of this machine, only for checking a configuration. For tokens, the caller passes the time of the cluster.
pub(crate) fn now_s() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.map_or(0, |now| now.as_secs())
}

#[cfg(test)]
mod tests {
    use cratekeeper_base::now_ms;
    use insta::assert_snapshot;
    use jsonwebtoken::Algorithm;
    use serde_json::{Value, json};

    use super::*;
    use crate::exchanged;
    use crate::test_provider::{TestKey, TestProvider, issuer_options};

    async fn verify(issuer: &Issuer, token: &str) -> Result<Arc<VerifiedToken>, String> {
        let verified = issuer.verify(token, &["crates".to_owned()], now_ms()).await;
        verified.map_err(|fault| {
            assert!(matches!(fault, IdentityFault::Invalid(_)), "{fault}");
            fault.to_string().replace(issuer.url(), "https://a.test")
        })
    }

    #[tokio::test]
    async fn a_valid_token_identifies_a_job() {
        for algorithm in [Algorithm::RS256, Algorithm::ES256] {
            let key = TestKey::new("a", algorithm);
            let provider = TestProvider::start(&key).await;
            let issuer = provider.issuer();
            assert_eq!(issuer.keys_read_at(), None);
            let claims = provider.claims(json!({"project_id": 7, "workflow_ref": "a"}));
            let token = key.sign(&claims);
            assert_eq!(unverified_issuer(&token), Some(provider.url()));
            let verified = verify(&issuer, &token).await.unwrap();
            assert_eq!(verified.claims["project_id"], "7");
            assert_eq!(Value::from(verified.issued_at_s), claims["iat"]);
            assert_eq!(Value::from(verified.expires_at_s), claims["exp"]);
            let from_cache =
                issuer.verified(&Fingerprint::of(&token), &["crates".to_owned()], now_ms());
            assert_eq!(from_cache.as_ref(), Some(&verified));
            assert_eq!(verify(&issuer, &token).await, Ok(Arc::clone(&verified)));
            let exchanged = verify(&issuer, &exchanged(&token)).await.unwrap();
            assert!(exchanged.is_exchanged && !verified.is_exchanged);
            assert_eq!(exchanged.hash, verified.hash);
            assert!(issuer.keys_read_at().is_some());
        }
    }

    #[tokio::test]
    async fn invalid_tokens_are_rejected() {
        let key = TestKey::new("a", Algorithm::ES256);
        let provider = TestProvider::start(&key).await;
        let issuer = provider.issuer();
        let refused = async |token: &str| verify(&issuer, token).await.unwrap_err();

        let valid = key.sign(&provider.claims(json!({})));
        let slash = provider.claims(json!({"iss": format!("{}/", provider.url())}));
        assert_snapshot!(refused(&key.sign(&slash)).await, @r#"cannot verify the OIDC token: its issuer is "https://a.test/", but "https://a.test" is expected"#);
        let other = provider.claims(json!({"aud": "other"}));
        assert_snapshot!(refused(&key.sign(&other)).await, @r#"cannot verify the OIDC token: its audience is "other", but "crates" is expected"#);
        let expired = provider.claims(json!({"exp": 1}));
        assert!(refused(&key.sign(&expired)).await.contains("it expired"));

        let typed = key.sign_with(&provider.claims(json!({})), |header| {
            header.typ = Some("logout+jwt".to_owned());
        });
        assert_snapshot!(refused(&typed).await, @"cannot verify the OIDC token: it is a logout token");
        let forged = TestKey::new("a", Algorithm::ES256).sign(&provider.claims(json!({})));
        assert_snapshot!(refused(&forged).await, @r#"cannot verify the OIDC token: issuer https://a.test has no key "a" that fits its ES256 signature. If this key is new, try again in a minute"#);
        // {"alg":"none"}
        let (_, signed) = valid.split_once('.').unwrap();
        let (claims, _) = signed.split_once('.').unwrap();
        let unsigned = format!("eyJhbGciOiJub25lIn0.{claims}.");
        assert_snapshot!(refused(&unsigned).await, @"cannot verify the OIDC token: its header is invalid, or names an unsupported algorithm");
        assert_snapshot!(refused("a.b.c").await, @"cannot verify the OIDC token: it is not a JWT that names its issuer");
        assert_snapshot!(refused(&"a".repeat(32_769)).await, @"cannot verify the OIDC token: it has 32769 bytes, maximum 32768");
        assert!(verify(&issuer, &valid).await.is_ok());
    }

    #[tokio::test]
    async fn cached_tokens_disappear_with_their_key() {
        let old = TestKey::new("old", Algorithm::ES256);
        let new = TestKey::new("new", Algorithm::ES256);
        let provider = TestProvider::start(&old).await;
        let issuer = provider.issuer();
        let (old_token, new_token) =
            (old.sign(&provider.claims(json!({}))), new.sign(&provider.claims(json!({}))));
        assert!(verify(&issuer, &old_token).await.is_ok());
        provider.publish(&[&new]);
        assert!(verify(&issuer, &old_token).await.is_ok());
        assert!(verify(&issuer, &new_token).await.is_ok());
        assert!(verify(&issuer, &old_token).await.is_err());
    }

    #[test]
    fn an_issuer_needs_encryption_unless_it_is_local() {
        let url = |url: &str| issuer_options(url).parsed_url();
        assert!(url("https://login.test/realms/staff").is_ok());
        assert!(url("http://127.0.0.1:8080").is_ok());
        assert_snapshot!(url("http://login.test").unwrap_err(), @r#"invalid issuer "http://login.test": expected a URL like "https://login.example.com/realms/staff""#);
        assert_snapshot!(url("https://me:secret@login.test").unwrap_err(), @r#"the issuer contains a user name or a password: expected a URL like "https://login.example.com/realms/staff""#);
        for invalid in ["", "login.test", "https://login.test?a", "ftp://login.test"] {
            assert!(url(invalid).is_err(), "{invalid}");
        }
        let mut with_keys = issuer_options("http://jenkins.test/oidc");
        with_keys.keys_file = Some("/keys.json".into());
        assert!(with_keys.parsed_url().is_ok());
    }
}
