//! A certificate chain with its key, and the authorities that other certificates are checked against, parsed from PEM.

use std::path::Path;
use std::sync::Arc;

use cratekeeper_base::{PemError, PemFile};
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::facts::CertificateFacts;

/// A certificate chain with the matching key of its first certificate.
#[derive(Debug, Clone)]
pub struct Pair {
    pub key: Arc<CertifiedKey>,
    /// Facts about the first certificate.
    pub facts: Arc<CertificateFacts>,
}

impl Pair {
    /// Parses the contents of two files. The paths are used only in error messages.
    pub fn parse(certificate: (&Path, &[u8]), key: (&Path, &[u8])) -> Result<Pair, String> {
        let chain = certificates(certificate)?;
        let first = chain
            .first()
            .ok_or_else(|| format!("`{}` contains no PEM certificate", certificate.0.display()))?;
        let facts = CertificateFacts::read(first)
            .map_err(|why| format!("the certificate `{}`: {why}", certificate.0.display()))?;
        let key =
            CertifiedKey::from_der(chain, private_key(key)?, &algorithms()).map_err(|error| {
                format!(
                    "the certificate `{}` and the key `{}` do not match: {error}",
                    certificate.0.display(),
                    key.0.display()
                )
            })?;
        Ok(Pair { key: Arc::new(key), facts: Arc::new(facts) })
    }
}

/// The only implementation of TLS that is built in.
pub(crate) fn algorithms() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

/// Parses all certificates of a bundle as authorities.
pub(crate) fn authorities(bundle: (&Path, &[u8])) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    for authority in certificates(bundle)? {
        roots.add(authority).map_err(|error| {
            format!("`{}` contains an unusable CA certificate: {error}", bundle.0.display())
        })?;
    }
    if roots.is_empty() {
        return Err(format!("`{}` contains no PEM certificate", bundle.0.display()));
    }
    Ok(Arc::new(roots))
}

fn certificates(file: (&Path, &[u8])) -> Result<Vec<CertificateDer<'static>>, String> {
    let blocks = PemFile::parse(file.1)
        .map_err(|error| format!("`{}` is not a valid PEM file: {error}", file.0.display()))?;
    Ok(blocks.objects())
}

fn private_key(file: (&Path, &[u8])) -> Result<PrivateKeyDer<'static>, String> {
    let missing = format!("`{}` contains no usable PEM private key", file.0.display());
    let blocks = PemFile::parse(file.1).map_err(|error| format!("{missing}: {error}"))?;
    match blocks.objects::<PrivateKeyDer<'static>>().into_iter().next() {
        Some(key) => Ok(key),
        None if blocks.has_encrypted_key() => Err(format!("{missing}: {}", PemError::Encrypted)),
        None => Err(format!("{missing}: it has no `PRIVATE KEY` block")),
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertifiedKey, generate_simple_self_signed};

    use super::*;

    #[test]
    fn a_chain_is_read_completely_or_refused() {
        let [leaf, issuer] =
            ["leaf", "issuer"].map(|name| generate_simple_self_signed([name.to_owned()]).unwrap());
        let key = leaf.signing_key.serialize_pem();
        let chain = |text: &str| {
            let certificate = (Path::new("a.crt"), text.as_bytes());
            let pair = Pair::parse(certificate, (Path::new("a.key"), key.as_bytes()));
            pair.map(|it| it.key.cert.clone())
        };
        let joined = format!("{}{}", leaf.cert.pem().trim_end(), issuer.cert.pem());

        assert_eq!(chain(&joined), Ok(vec![leaf.cert.der().clone(), issuer.cert.der().clone()]));
        let error = chain(&joined[..joined.len() - 100]).unwrap_err();
        assert!(error.contains("a block is incomplete"), "{error}");
    }

    #[test]
    fn errors_about_a_private_key_never_contain_it() {
        let names = vec!["localhost".to_owned()];
        let CertifiedKey { cert, signing_key } = generate_simple_self_signed(names).unwrap();
        let (certificate, key) = (cert.pem(), signing_key.serialize_pem());
        let parse = |certificate: &str, key: &str| {
            let certificate = (Path::new("a.crt"), certificate.as_bytes());
            Pair::parse(certificate, (Path::new("a.key"), key.as_bytes())).map(|_| ())
        };
        let indented = format!("\u{feff}{}", key.replace('\n', "\r\n  "));
        assert_eq!(parse(&certificate, &indented), Ok(()));

        let cut = key[..100].to_owned();
        let encrypted = key.replace("PRIVATE", "ENCRYPTED PRIVATE");
        for (certificate, key, expected) in [
            (&certificate, &cut, "a block is incomplete or corrupt. Copy the file again"),
            (&cut, &key, "a block is incomplete or corrupt. Copy the file again"),
            (
                &certificate,
                &encrypted,
                "it is encrypted. Remove its password, for example with `openssl pkey`",
            ),
            (&certificate, &certificate, "it has no `PRIVATE KEY` block"),
        ] {
            let error = parse(certificate, key).unwrap_err();
            let (_, why) = error.split_once(": ").unwrap();
            assert_eq!(why, expected);
        }
    }
}
