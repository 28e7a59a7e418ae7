//! Text in files that people save with any editor.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};
use xmlparser::{Token, Tokenizer};

/// An XML declaration with all its attributes needs about 60.
const DECLARATION_BYTES_MAX: usize = 256;

/// Why a file cannot be read as text. No message quotes the file, because it can contain secrets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    #[error("it is not text. Save it as UTF-8")]
    Binary,
    #[error("line {line} is not valid {encoding}. Save the file as UTF-8")]
    Malformed { line: usize, encoding: &'static str },
}

/// Returns true if a file contains control characters that text does not.
pub fn is_binary(bytes: &[u8]) -> bool {
    bytes.iter().any(|byte| matches!(byte, 0..=8 | 14..=26))
}

/// Returns true for characters that are invisible, or that change the direction of text. With them, code can look different from what is
/// compiled.
pub fn is_hidden(letter: char) -> bool {
    matches!(letter,
        '\u{61c}' | '\u{180e}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// Returns the text of a user's file. It is UTF-8, unless a byte order mark or an XML declaration names another encoding. Lines end with `\n`.
pub fn decode_text(bytes: &[u8]) -> Result<String, TextError> {
    let (text, encoding, has_errors) = declared_encoding(bytes).decode(bytes);
    if is_binary(text.as_bytes()) {
        return Err(TextError::Binary);
    }
    if has_errors {
        let before = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        let line = before.split('\n').count();
        return Err(TextError::Malformed { line, encoding: encoding.name() });
    }
    Ok(text.replace("\r\n", "\n"))
}

/// Decodes a file that the user cannot correct, such as one in a package. Invalid bytes become U+FFFD.
///
/// It ignores an XML declaration, with which a script could make its commands look like other letters.
pub fn decode_unless_binary(bytes: &[u8]) -> Option<String> {
    decode_any(bytes, UTF_8)
}

/// Like [`decode_unless_binary`], for a file that clients read as XML.
pub fn decode_xml(bytes: &[u8]) -> Option<String> {
    decode_any(bytes, declared_encoding(bytes))
}

/// Decodes any bytes, and removes a byte order mark. Invalid bytes become U+FFFD. Valid UTF-8 is borrowed.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

fn decode_any(bytes: &[u8], encoding: &'static Encoding) -> Option<String> {
    let is_text = Encoding::for_bom(bytes).is_some() || !is_binary(bytes);
    is_text.then(|| encoding.decode(bytes).0.replace("\r\n", "\n"))
}

fn declared_encoding(bytes: &[u8]) -> &'static Encoding {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(DECLARATION_BYTES_MAX)]);
    let first = Tokenizer::from(start.trim_start()).next();
    let Some(Ok(Token::Declaration { encoding: Some(label), .. })) = first else {
        return UTF_8;
    };
    // .NET declares UTF-16 in text that is then saved as UTF-8. Real UTF-16 has a byte order mark.
    Encoding::for_label(label.as_str().as_bytes()).map_or(UTF_8, Encoding::output_encoding)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        for bytes in [
            "„Ja“\n".as_bytes(),
            "\u{feff}„Ja“\r\n".as_bytes(),
            b"\xff\xfe\x1e\x20J\0a\0\x1c\x20\n\0",
            b"\xfe\xff\x20\x1e\0J\0a\x20\x1c\0\n",
        ] {
            assert_eq!(decode_text(bytes).as_deref(), Ok("„Ja“\n"), "{bytes:?}");
            assert_eq!(decode_unless_binary(bytes).as_deref(), Some("„Ja“\n"), "{bytes:?}");
        }
        assert_eq!(decode_text(b"").as_deref(), Ok(""));
    }

    #[test]
    fn xml_is_read_in_its_declared_encoding() {
        for (label, content, expected) in [
            ("ISO-8859-1", &b"B\xfcro"[..], "Büro"),
            ("windows-1251", &b"\xc4\xe0"[..], "Да"),
            ("utf-16", "Büro".as_bytes(), "Büro"),
            ("unknown", "Büro".as_bytes(), "Büro"),
        ] {
            let start = format!("<?xml version='1.0' encoding='{label}'?><a>");
            let bytes = [start.as_bytes(), content].concat();
            assert_eq!(decode_text(&bytes), Ok(format!("{start}{expected}")));
            assert_eq!(decode_xml(&bytes), Some(format!("{start}{expected}")));
        }
    }

    #[test]
    fn an_xml_declaration_hides_no_command_of_a_script() {
        let script = "<?xml version='1.0' encoding='ISO-2022-JP'?>\n# \x1b$B\nrm it\n#\x1b(B\n";
        assert_eq!(decode_unless_binary(script.as_bytes()).as_deref(), Some(script));
        assert_eq!(decode_lossy(script.as_bytes()), script);
    }

    #[test]
    fn other_bytes_in_a_users_file_are_an_error() {
        let error = |bytes: &[u8]| decode_text(bytes).unwrap_err().to_string();
        assert_snapshot!(error(b"a\r\nB\xfcro"), @"line 2 is not valid UTF-8. Save the file as UTF-8");
        assert_snapshot!(error(b"\xef\xbb\xbfB\xfcro"), @"line 1 is not valid UTF-8. Save the file as UTF-8");
        assert_snapshot!(error(b"\xff\xfea\0b"), @"line 1 is not valid UTF-16LE. Save the file as UTF-8");
        assert_snapshot!(error(b"a\0b\0"), @"it is not text. Save it as UTF-8");
    }

    #[test]
    fn a_file_in_a_package_stays_readable_in_any_encoding() {
        assert_eq!(decode_unless_binary(b"B\xfcro\r\n").as_deref(), Some("B\u{fffd}ro\n"));
        assert_eq!(decode_unless_binary(b"\x89PNG\r\n\x1a\n\0\0"), None);
    }
}
