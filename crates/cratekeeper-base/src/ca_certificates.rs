//! Reads the CA certificates that outgoing connections trust in addition to the system's.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use pem::{EncodeConfig, LineEnding, Pem};
use rustls_pki_types::CertificateDer;

use crate::pem_file::{PemError, PemFile};

/// Certificates that rustls accepts as trust anchors. The default contains none.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct CaCertificates(Vec<Vec<u8>>);

/// A CA file that cannot be used. No message quotes the file, because it can contain a private key.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    #[error("cannot read the CA certificates in {}: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    #[error("cannot read the CA certificates in {}: {error}", file.display())]
    Malformed { file: PathBuf, error: PemError },
    #[error("{} contains no PEM certificate. Name a file with `-----BEGIN CERTIFICATE-----`. Convert PKCS #7 with `openssl pkcs7 -print_certs`, and base64 with `base64 -d`", file.display())]
    NoCertificate { file: PathBuf },
    #[error("certificate {number} in {} is incomplete or corrupt. Copy it again", file.display())]
    Corrupt { file: PathBuf, number: usize },
}

impl CaCertificates {
    /// Reads a PEM bundle, or one certificate in DER. Ignores comments and keys.
    pub fn read(file: &Path) -> Result<CaCertificates, CaFileError> {
        let bytes = fs::read(file)
            .map_err(|error| CaFileError::Unreadable { file: file.to_owned(), error })?;
        CaCertificates::parse(file, &bytes)
    }

    fn parse(file: &Path, bytes: &[u8]) -> Result<CaCertificates, CaFileError> {
        if is_certificate(bytes) {
            return Ok(CaCertificates(vec![bytes.to_vec()]));
        }

        let blocks = PemFile::parse(bytes)
            .map_err(|error| CaFileError::Malformed { file: file.to_owned(), error })?;
        let certificates: Vec<CertificateDer<'static>> = blocks.objects();
        if certificates.is_empty() {
            return Err(CaFileError::NoCertificate { file: file.to_owned() });
        }
        if let Some(index) = certificates.iter().position(|der| !is_certificate(der)) {
            return Err(CaFileError::Corrupt { file: file.to_owned(), number: index + 1 });
        }
        Ok(CaCertificates(certificates.iter().map(|der| der.to_vec()).collect()))
    }

    /// Returns these certificates, and those in `file` if there is one.
    pub fn with_file(&self, file: Option<&Path>) -> Result<CaCertificates, CaFileError> {
        let mut all = file.map(CaCertificates::read).transpose()?.unwrap_or_default();
        all.0.extend_from_slice(&self.0);
        Ok(all)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns each certificate in DER.
    pub fn der(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().map(Vec::as_slice)
    }

    /// Returns a bundle that every PEM parser accepts.
    pub fn pem(&self) -> String {
        let config = EncodeConfig::new().set_line_ending(LineEnding::LF);
        let block = |der: &[u8]| pem::encode_config(&Pem::new("CERTIFICATE", der), config);
        self.der().map(block).collect()
    }
}

impl fmt::Debug for CaCertificates {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} CA certificates", self.0.len())
    }
}

/// The AWS SDK panics on certificates that fail this check.
fn is_certificate(der: &[u8]) -> bool {
    webpki::anchor_from_trusted_cert(&CertificateDer::from(der)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(bytes: &[u8]) -> Result<CaCertificates, String> {
        CaCertificates::parse(Path::new("ca"), bytes).map_err(|error| error.to_string())
    }

    #[test]
    fn a_file_is_a_bundle_or_one_certificate_in_der() {
        let pair = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
        let (pem, key) = (pair.cert.pem(), pair.signing_key.serialize_pem());

        for (saved, count) in [
            (pair.cert.der().to_vec(), 1),
            (pem.trim().repeat(2).into_bytes(), 2),
            (format!("subject=Zürich\n{key}{pem}#{pem}").into_bytes(), 1),
        ] {
            assert_eq!(parse(&saved).unwrap().pem(), pem.repeat(count));
        }
    }

    #[test]
    fn the_error_names_what_is_wrong_with_a_bundle() {
        let pair = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
        let pem = pair.cert.pem();
        let corrupt = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

        for (saved, cause) in [
            (String::new(), "ca contains no PEM certificate"),
            (pair.signing_key.serialize_pem(), "ca contains no PEM certificate"),
            (format!("Our CA: {pem}"), "ca: it has text before a `-----BEGIN`"),
            (format!("{pem}{}", &pem[..100]), "ca: a block is incomplete"),
            (format!("{pem}{corrupt}"), "certificate 2 in ca is incomplete"),
        ] {
            let error = parse(saved.as_bytes()).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
