//! What an issuer publishes: its keys, and its configuration with the URLs for sign-ins (OpenID Connect Discovery).

use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;
use url::Url;

use crate::fault::{IdentityFault, misconfigured, shown};
use crate::keys::{KeyDocument, KeySet};
use crate::requests::{ANSWER_BYTES_MAX, Requests, read_secret};
use crate::token::Values;

/// Configuration of an issuer, as it publishes it. Empty if the keys come from a file.
#[derive(Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct Metadata(Values);

/// Where the keys of an issuer come from.
pub(crate) enum Source {
    File(PathBuf),
    Issuer {
        url: String,
        requests: Requests,
        /// Only requests for the configuration and the keys contain this token.
        token_file: Option<PathBuf>,
    },
}

impl Source {
    pub(crate) async fn read(&self) -> Result<(Metadata, KeySet), IdentityFault> {
        match self {
            Source::File(file) => Ok((Metadata::default(), read_file(file).await?)),
            Source::Issuer { url, requests, token_file } => {
                discover(url, requests, token_file.as_deref()).await
            }
        }
    }
}

async fn read_file(file: &Path) -> Result<KeySet, IdentityFault> {
    let file_name = file.display();
    let document = match tokio::fs::read(file).await {
        Ok(document) if document.len() <= ANSWER_BYTES_MAX => document,
        Ok(_) => {
            return misconfigured(format!("{file_name} has more than {ANSWER_BYTES_MAX} bytes"));
        }
        Err(error) => return misconfigured(format!("cannot read {file_name}: {error}")),
    };
    match serde_json::from_slice::<KeyDocument>(&document) {
        Ok(document) => KeySet::new(document),
        Err(error) => misconfigured(format!("{file_name} contains no key set: {error}")),
    }
}

async fn discover(
    issuer: &str,
    requests: &Requests,
    token_file: Option<&Path>,
) -> Result<(Metadata, KeySet), IdentityFault> {
    let token = match token_file {
        Some(file) => Some(read_secret(file).await?),
        None => None,
    };
    let location = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let metadata: Metadata = requests.json(&location, token.as_deref()).await?;
    let named = metadata.text("issuer").unwrap_or_default();
    if named != issuer {
        return misconfigured(format!(
            "{location} names the issuer {}, but {} is configured",
            shown(named),
            shown(issuer)
        ));
    }
    // The keys can be on another host. Kubernetes names an address of its API server, which expects the token, too.
    let location = metadata.endpoint("jwks_uri")?;
    let document: KeyDocument = requests.json(location.as_str(), token.as_deref()).await?;
    Ok((metadata, KeySet::new(document)?))
}

impl Metadata {
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_str()
    }

    /// Returns one of the URLs. An issuer with encryption cannot name a URL without it.
    pub(crate) fn endpoint(&self, name: &str) -> Result<Url, IdentityFault> {
        let issuer = self.text("issuer").unwrap_or_default();
        let url = self.text(name).and_then(|text| Url::parse(text).ok());
        let url = url.filter(|url| match url.scheme() {
            "https" => true,
            "http" => issuer.starts_with("http:"),
            _ => false,
        });
        url.ok_or_else(|| {
            let cause = format!("the configuration of issuer {issuer} has no valid `{name}`");
            IdentityFault::Misconfigured(cause)
        })
    }

    /// Returns whether a list contains a text. `None` if there is no such list.
    pub(crate) fn lists(&self, list: &str, text: &str) -> Option<bool> {
        let list = self.0.get(list).and_then(Value::as_array)?;
        Some(list.iter().any(|entry| entry == text))
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_encrypted_issuer_names_only_encrypted_urls() {
        let endpoint = |issuer: &str, url: &str| {
            let metadata = json!({"issuer": issuer, "jwks_uri": url});
            let metadata: Metadata = serde_json::from_value(metadata).unwrap();
            metadata.endpoint("jwks_uri").map(String::from)
        };
        let (safe, unsafe_url) = ("https://other.test/keys", "http://other.test/keys");
        assert_eq!(endpoint("https://a.test", safe).as_deref(), Ok(safe));
        assert_eq!(endpoint("http://[::1]", unsafe_url).as_deref(), Ok(unsafe_url));
        let refused = endpoint("https://a.test", unsafe_url).unwrap_err();
        assert_snapshot!(refused, @"the configuration of issuer https://a.test has no valid `jwks_uri`");
        assert!(endpoint("http://[::1]", "file:///keys").is_err());
    }
}
