//! Reads the CA certificates that outgoing connections trust in addition to the system's.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::tidy_pem;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";
/// Number of bytes in a line of 64 characters.
const LINE_BYTES: usize = 48;

/// Certificates that rustls accepts as trust anchors. The default contains none.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct CaCertificates(Vec<Vec<u8>>);

/// A CA file that cannot be used. No message quotes the file, because it can contain a private key.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    #[error("cannot read the CA certificates in {}: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    #[error("{} contains no PEM certificate{advice}", file.display())]
    NoCertificate { file: PathBuf, advice: &'static str },
    #[error("certificate {number} in {} is incomplete or corrupt. Copy it again, with its line breaks and without a private key", file.display())]
    Corrupt { file: PathBuf, number: usize },
}

impl CaCertificates {
    /// Reads a PEM bundle, or one certificate in DER. Ignores comments, keys, and certificates with text before their `BEGIN`.
    pub fn read(file: &Path) -> Result<CaCertificates, CaFileError> {
        let bytes = fs::read(file)
            .map_err(|error| CaFileError::Unreadable { file: file.to_owned(), error })?;
        CaCertificates::parse(file, &bytes)
    }

    fn parse(file: &Path, bytes: &[u8]) -> Result<CaCertificates, CaFileError> {
        if is_certificate(bytes) {
            return Ok(CaCertificates(vec![bytes.to_vec()]));
        }

        // Joining files can leave byte order marks, the zeros of UTF-16, and two markers on one line.
        let text = String::from_utf8_lossy(&tidy_pem(bytes))
            .replace(['\u{feff}', '\0'], "")
            .replace(&format!("\n{END}{BEGIN}"), &format!("\n{END}\n{BEGIN}"));

        let mut certificates = Vec::new();
        for (number, der) in (1..).zip(CertificateDer::pem_slice_iter(text.as_bytes())) {
            let corrupt = || CaFileError::Corrupt { file: file.to_owned(), number };
            let der = der.ok().filter(|der| is_certificate(der)).ok_or_else(corrupt)?;
            certificates.push(der.to_vec());
        }
        if certificates.is_empty() {
            let advice = advice(bytes, &text);
            return Err(CaFileError::NoCertificate { file: file.to_owned(), advice });
        }
        Ok(CaCertificates(certificates))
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
        let block = |der: &[u8]| {
            let lines = der.chunks(LINE_BYTES).map(|line| BASE64_STANDARD.encode(line));
            format!("{BEGIN}\n{}\n{END}\n", Vec::from_iter(lines).join("\n"))
        };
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

/// Ends the error about a file without certificates.
fn advice(bytes: &[u8], text: &str) -> &'static str {
    if text.contains("BEGIN TRUSTED CERTIFICATE") {
        ". Convert its TRUSTED CERTIFICATE with `openssl x509`"
    } else if text.contains(BEGIN) {
        ". A certificate is ignored if its -----BEGIN line starts with other text"
    } else if text.contains("PRIVATE KEY") {
        ", only a private key. Use the CA's certificate instead"
    } else if text.contains("BEGIN PKCS7") || matches!(bytes, [0x30, 0x80..=0x83, ..]) {
        ". Convert a .p7b file with `openssl pkcs7 -print_certs`, or a .pfx file with `openssl pkcs12 -nokeys`"
    } else if text.trim_start().starts_with("LS0tLS1") {
        ". Decode it with `base64 -d`"
    } else {
        ""
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(bytes: &[u8]) -> Result<CaCertificates, String> {
        CaCertificates::parse(Path::new("ca"), bytes).map_err(|error| error.to_string())
    }

    #[test]
    fn a_bundle_is_read_however_it_was_saved() {
        let pair = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
        let (pem, key) = (pair.cert.pem(), pair.signing_key.serialize_pem());
        let windows = format!("\u{feff}{}", pem.replace('\n', "\r\n"));
        let utf_16 = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));

        for (saved, count) in [
            (pair.cert.der().to_vec(), 1),
            (windows.repeat(2).into_bytes(), 2),
            (utf_16.clone(), 1),
            (windows.encode_utf16().flat_map(u16::to_be_bytes).collect(), 1),
            (pem.trim().repeat(2).into_bytes(), 2),
            ([pem.as_bytes(), &utf_16[2..]].concat(), 2),
            (format!("# Ours\n{pem}# Theirs\n{pem}").replace('\n', "\r").into_bytes(), 2),
            (format!("  {}", pem.replace('\n', "\n  ")).into_bytes(), 1),
            (format!("subject=Zürich\n{key}{pem}").into_bytes(), 1),
            (
                format!("Example: {BEGIN} MIIB... {END}\n- {BEGIN} starts one\n{pem}").into_bytes(),
                1,
            ),
        ] {
            assert_eq!(parse(&saved).unwrap().pem(), pem.repeat(count));
        }
    }

    #[test]
    fn text_before_its_first_line_disables_a_certificate() {
        let pem = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap().cert.pem();

        for prefix in ["#", "; ", "// ", "> ", "-", "-- ", "<!-- ", "DISABLED ", "❌ "] {
            let on_every_line = pem.replace('\n', &format!("\n{prefix}"));
            let joined = format!("{}{pem}", pem.trim().replace(END, &format!("{prefix}{END}")));
            let saved = format!("{prefix}{pem}{pem}{prefix}{joined}{prefix}{on_every_line}");

            assert_eq!(parse(saved.as_bytes()).unwrap().pem(), pem, "{prefix}");
        }
    }

    #[test]
    fn the_error_names_what_is_wrong_with_a_bundle() {
        let pair = rcgen::generate_simple_self_signed(["ca".to_owned()]).unwrap();
        let pem = pair.cert.pem();

        for (saved, cause) in [
            (String::new(), "ca contains no PEM certificate"),
            (pair.signing_key.serialize_pem(), "only a private key"),
            (pem.replace("CERTIFICATE", "PKCS7"), "openssl pkcs7"),
            (BASE64_STANDARD.encode(&pem), "base64 -d"),
            (format!("Our CA: {pem}"), "starts with other text"),
            (pem.replace('\n', " "), "with its line breaks"),
            (format!("{pem}{}", &pem[..100]), "certificate 2 in ca is incomplete"),
            (format!("{BEGIN}\nAAAA\n{END}"), "certificate 1 in ca is incomplete"),
        ] {
            let error = parse(saved.as_bytes()).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
