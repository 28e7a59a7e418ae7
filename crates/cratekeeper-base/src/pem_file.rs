//! Reads PEM files with certificates and keys: completely, or not at all.

use cratekeeper_domain::{decode_lossy, is_hidden};
use pem::Pem;
use rustls_pki_types::pem::{PemObject, SectionKind};

const BEGIN: &str = "-----BEGIN";
const END: &str = "-----END";

/// The blocks of a file, except those whose `-----BEGIN` line starts with `#`.
pub struct PemFile(Vec<Pem>);

/// Why a file is refused. The library's own messages are not used, because they can contain a private key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    #[error("it is not PEM text. Convert it with `openssl`, or save it as UTF-8")]
    Binary,
    #[error(
        "it has text before a `-----BEGIN`, or has lost its line breaks. Begin each block on a line of its own, or disable it with `#`"
    )]
    TextBeforeBlock,
    #[error("it is encrypted. Remove its password, for example with `openssl pkey`")]
    Encrypted,
    #[error("a certificate is in a format that only OpenSSL reads. Convert it with `openssl x509`")]
    OtherForm,
    #[error("a block is incomplete or corrupt. Copy the file again")]
    Corrupt,
}

impl PemFile {
    pub fn parse(bytes: &[u8]) -> Result<PemFile, PemError> {
        // Comments can have any encoding, and each of several joined files can have a byte order mark.
        let text = decode_lossy(bytes).replace(is_hidden, "");
        if text.trim_end_matches('\0').contains('\0') {
            return Err(PemError::Binary);
        }
        let lines = text.split(['\r', '\n']).map(str::trim);
        let enabled = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        let content = Vec::from_iter(enabled).join("\n");

        // The library finds a block behind any text, so it would trust a CA that `;` has disabled.
        if !content.lines().all(begins_plainly) {
            return Err(PemError::TextBeforeBlock);
        }

        // Only OpenSSL's old format of encrypted keys has headers, which the library cannot parse here.
        let is_encrypted = content.contains("Proc-Type: 4,ENCRYPTED");
        let failure = if is_encrypted { PemError::Encrypted } else { PemError::Corrupt };
        let blocks = pem::parse_many(&content).map_err(|_| failure)?;
        if blocks.iter().any(|it| ["TRUSTED CERTIFICATE", "X509 CERTIFICATE"].contains(&it.tag())) {
            return Err(PemError::OtherForm);
        }

        // The library skips a block without its first or last line. A disabled block can leave its last line behind.
        let is_complete = blocks.len() == content.matches(BEGIN).count()
            && text.matches(END).count() <= text.matches(BEGIN).count();
        is_complete.then_some(PemFile(blocks)).ok_or(PemError::Corrupt)
    }

    /// Returns the blocks of one type, such as `CertificateDer` or `PrivateKeyDer`.
    pub fn objects<T: PemObject>(&self) -> Vec<T> {
        let object = |block: &Pem| {
            let kind = SectionKind::try_from(block.tag().as_bytes()).ok()?;
            T::from_pem(kind, block.contents().to_vec())
        };
        self.0.iter().filter_map(object).collect()
    }

    pub fn has_encrypted_key(&self) -> bool {
        self.0.iter().any(|block| block.tag() == "ENCRYPTED PRIVATE KEY")
    }
}

/// Returns whether nothing precedes a `-----BEGIN` in this line, except the end of a file that had no final line break.
fn begins_plainly(line: &str) -> bool {
    line.rsplit_once(BEGIN).is_none_or(|(before, _)| {
        let tag = before.trim_end().strip_prefix(END).and_then(|it| it.strip_suffix("-----"));
        before.is_empty() || tag.is_some_and(|it| !it.contains('-'))
    })
}

#[cfg(test)]
mod tests {
    use rustls_pki_types::CertificateDer;

    use super::*;

    const BLOCK: &str = "-----BEGIN CERTIFICATE-----\nAAAA\nAQID\n-----END CERTIFICATE-----\n";

    fn count(bytes: &[u8]) -> Result<usize, PemError> {
        let certificates: Vec<CertificateDer<'static>> = PemFile::parse(bytes)?.objects();
        assert!(certificates.iter().all(|der| **der == [0, 0, 0, 1, 2, 3]));
        Ok(certificates.len())
    }

    #[test]
    fn all_blocks_are_read_however_the_file_was_saved() {
        let (both, key) = (BLOCK.repeat(2), BLOCK.replace("CERTIFICATE", "PRIVATE KEY"));
        let windows = format!("\u{feff}{}", BLOCK.replace('\n', "\r\n")).repeat(2);

        for saved in [
            BLOCK.trim().repeat(2).into_bytes(),
            windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            format!("{windows}\x1a").into_bytes(),
            format!("{both}\0").into_bytes(),
            format!("#{}{both}", key.replacen('\n', "\nProc-Type: 4,ENCRYPTED\n", 1)).into_bytes(),
            format!("# Ours\n{BLOCK}# Theirs\n{BLOCK}").replace('\n', "\r").into_bytes(),
            format!("  {}", both.replace('\n', "\n\n  ")).into_bytes(),
            [&b"subject=Z\xfcrich\n"[..], key.as_bytes(), both.as_bytes()].concat(),
        ] {
            assert_eq!(count(&saved), Ok(2), "{}", String::from_utf8_lossy(&saved));
        }
    }

    #[test]
    fn a_block_behind_other_text_is_never_used() {
        let on_every_line = BLOCK.trim().replace('\n', "\n# ");
        let disabled = format!("#{BLOCK}{BLOCK}\u{feff}  # {on_every_line}");
        assert_eq!(count(disabled.as_bytes()), Ok(1));

        for prefix in ["; ", "// ", "> ", "-", "-----", "<!-- ", "DISABLED ", "❌ "] {
            let saved = format!("{BLOCK}{prefix}{BLOCK}");
            assert_eq!(count(saved.as_bytes()), Err(PemError::TextBeforeBlock), "{prefix}");
        }
        for between in ["#", " # retired ----- "] {
            let joined = format!("{}{between}{BLOCK}", BLOCK.trim());
            assert_eq!(count(joined.as_bytes()), Err(PemError::TextBeforeBlock));
        }
    }

    #[test]
    fn a_file_that_cannot_be_read_completely_is_refused() {
        for cut in BEGIN.len()..BLOCK.trim().len() {
            let (start, rest) = BLOCK.split_at(cut);
            assert_eq!(count(format!("{BLOCK}{start}").as_bytes()), Err(PemError::Corrupt));
            assert!(count(format!("{start}\n{BLOCK}").as_bytes()).is_err(), "{start}");
            if rest.contains(END) {
                assert_eq!(count(format!("{BLOCK}{rest}").as_bytes()), Err(PemError::Corrupt));
            }
        }

        let headless = format!("# {}\n{}", BLOCK.trim().replace('\n', "\n# "), &BLOCK[1..]);
        assert_eq!(count(headless.as_bytes()), Err(PemError::Corrupt));
        let trusted = BLOCK.replace("CERT", "TRUSTED CERT") + BLOCK;
        assert_eq!(count(trusted.as_bytes()), Err(PemError::OtherForm));
        let encrypted = BLOCK.replacen('\n', "\nProc-Type: 4,ENCRYPTED\n\n", 1);
        assert_eq!(count(encrypted.as_bytes()), Err(PemError::Encrypted));

        let utf_16 = Vec::from_iter(BLOCK.encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(count(&[BLOCK.as_bytes(), &utf_16[..]].concat()), Err(PemError::Binary));
    }
}
