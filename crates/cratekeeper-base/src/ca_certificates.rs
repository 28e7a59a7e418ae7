//! Reads the CA certificates that outgoing connections trust in addition to the system's.

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rustls_pki_types::CertificateDer;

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
    #[error("certificate {number} in {} is incomplete or corrupt. Copy it again", file.display())]
    Corrupt { file: PathBuf, number: usize },
}

impl CaCertificates {
    /// Reads a PEM bundle, or one certificate in DER. Ignores everything between the certificates, such as comments and keys.
    pub fn read(file: &Path) -> Result<CaCertificates, CaFileError> {
        let bytes = fs::read(file)
            .map_err(|error| CaFileError::Unreadable { file: file.to_owned(), error })?;
        CaCertificates::parse(file, &bytes)
    }

    fn parse(file: &Path, bytes: &[u8]) -> Result<CaCertificates, CaFileError> {
        if is_certificate(bytes) {
            return Ok(CaCertificates(vec![bytes.to_vec()]));
        }

        // This drops carriage returns, byte order marks and the zeros of UTF-16, even in a bundle that joins files with different encodings.
        let printable = bytes.iter().copied().filter(|byte| matches!(byte, b' '..=b'~' | b'\n'));
        let text = String::from_iter(printable.map(char::from));
        let lines = text.split_inclusive('\n').filter(|line| !is_comment(line.trim()));
        let text = String::from_iter(lines);

        let blocks = text.split(BEGIN).zip(text.split(BEGIN).skip(1));
        let mut certificates = Vec::new();
        for (number, (_, block)) in (1..).zip(blocks.filter(|it| !is_prose(it.0, it.1))) {
            let corrupt = || CaFileError::Corrupt { file: file.to_owned(), number };
            certificates.push(decode(block).ok_or_else(corrupt)?);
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

/// A line of base64 can also start with two slashes.
fn is_comment(line: &str) -> bool {
    line.starts_with(['#', ';']) || (line.starts_with("//") && line.contains(BEGIN))
}

/// Whether a sentence only mentions the [`BEGIN`] between these texts. In base64, every certificate starts with `MI`.
fn is_prose(before: &str, after: &str) -> bool {
    let follows_words = before.trim_end_matches(' ').ends_with(|last| !matches!(last, '\n' | '-'));
    follows_words && !after.trim_start().starts_with("MI")
}

/// Decodes the certificate at the start of `block`.
fn decode(block: &str) -> Option<Vec<u8>> {
    let (encoded, _) = block.split_once(END)?;
    BASE64_STANDARD.decode(encoded.replace([' ', '\n'], "")).ok().filter(|der| is_certificate(der))
}

/// The AWS SDK panics on certificates that fail this check.
fn is_certificate(der: &[u8]) -> bool {
    webpki::anchor_from_trusted_cert(&CertificateDer::from(der)).is_ok()
}

/// Ends the error about a file without certificates.
fn advice(bytes: &[u8], text: &str) -> &'static str {
    if text.contains("BEGIN TRUSTED CERTIFICATE") {
        ". Convert its TRUSTED CERTIFICATE with `openssl x509`"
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
        let disabled = format!("# {}\n", pem.replace('\n', "\n# "));

        for (saved, count) in [
            (pair.cert.der().to_vec(), 1),
            (windows.repeat(2).into_bytes(), 2),
            (windows.encode_utf16().flat_map(u16::to_le_bytes).collect(), 1),
            (windows.encode_utf16().flat_map(u16::to_be_bytes).collect(), 1),
            (pem.trim().repeat(2).into_bytes(), 2),
            (pem.replace('\n', " ").into_bytes(), 1),
            (format!("subject=Zürich\n{key}{disabled}{pem}").into_bytes(), 1),
            (format!("Keep {BEGIN} and {END}.\nStart at {BEGIN}\n{pem}").into_bytes(), 1),
            (format!("Our CA: {pem}").into_bytes(), 1),
            (format!("{pem}; {}", pem.replace('\n', "\n; ")).into_bytes(), 1),
            (format!("{pem}; {pem}// {pem}").into_bytes(), 1),
            (format!("{pem}> {}", pem.replace('\n', "\n> ")).into_bytes(), 1),
            (format!("Copy from {BEGIN} on, for the MITM proxy:\n{pem}").into_bytes(), 1),
        ] {
            assert_eq!(parse(&saved).unwrap().pem(), pem.repeat(count));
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
            (format!("{pem}{}", &pem[..100]), "certificate 2 in ca is incomplete"),
            (format!("{BEGIN}\nAAAA\n{END}"), "certificate 1 in ca is incomplete"),
        ] {
            let error = parse(saved.as_bytes()).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
