//! The body of a publish: a JSON document that contains the tarball as base64. The tarball can have 512 MiB, so it is decoded piece by piece, and
//! only the rest of the document is kept in memory.

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use cratekeeper_domain::Rejection;
use cratekeeper_domain::limits::NPM_DOCUMENT_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};

/// `serde_json` allows the same depth.
const DEPTH_MAX: usize = 127;

/// Incremental parser. Pass it the body as it arrives; it returns the bytes of the tarball, for the caller to store.
#[derive(Debug)]
pub struct Body {
    /// The document without the content of the tarball and of readmes: these texts are empty.
    document: Vec<u8>,
    /// Objects and lists that have not ended yet.
    open: Vec<Container>,
    /// What the next value is.
    next: Value,
    /// The text that has not ended yet.
    text: Option<Text>,
    /// Whether the last character was a backslash in a text.
    is_escape: bool,
    base64: Base64,
    has_tarball: bool,
    /// The first key in `versions`.
    version: Option<String>,
}

#[derive(Debug, Clone, Copy)]
struct Container {
    what: Value,
    is_object: bool,
    /// Whether the next text in an object is a key.
    expects_key: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Text {
    /// Begins at this byte of the document.
    Key(usize),
    Kept,
    Omitted,
    Tarball,
}

/// What a value is, depending on the keys that lead to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Value {
    Document,
    Versions,
    Manifest,
    Attachments,
    Attachment {
        is_tarball: bool,
    },
    Tarball,
    /// A readme, or a signature in an attachment of its own.
    Omitted,
    Other,
}

impl Value {
    fn member(self, key: &[u8]) -> Value {
        match (self, key) {
            (Value::Document, b"versions") => Value::Versions,
            (Value::Document, b"_attachments") => Value::Attachments,
            (Value::Document | Value::Manifest, b"readme") => Value::Omitted,
            (Value::Versions, _) => Value::Manifest,
            (Value::Attachments, name) => {
                let is_tarball = name.ends_with(b".tgz");
                Value::Attachment { is_tarball }
            }
            (Value::Attachment { is_tarball: true }, b"data") => Value::Tarball,
            (Value::Attachment { .. }, b"data") => Value::Omitted,
            _ => Value::Other,
        }
    }
}

impl Default for Body {
    fn default() -> Body {
        Body {
            document: Vec::new(),
            open: Vec::new(),
            next: Value::Document,
            text: None,
            is_escape: false,
            base64: Base64::default(),
            has_tarball: false,
            version: None,
        }
    }
}

impl Body {
    pub fn feed(&mut self, mut piece: &[u8]) -> Result<Vec<u8>, Rejection> {
        let mut tarball = Vec::new();
        while !piece.is_empty() {
            piece = match self.text {
                Some(text) => self.read_text(text, piece, &mut tarball)?,
                None => self.read_structure(piece)?,
            };
        }
        Ok(tarball)
    }

    /// Returns the first version that the document has named so far. Clients send that before the tarball.
    pub fn version(&self) -> Option<&str> {
        self.version.as_deref()
    }

    /// Call at the end of the body. Returns the document, which may still be invalid JSON.
    pub fn finish(self) -> Result<Vec<u8>, Rejection> {
        if self.text.is_some() || !self.open.is_empty() || self.document.is_empty() {
            return invalid("the request ended too early; try again");
        }
        Ok(self.document)
    }

    /// Reads until a text begins.
    fn read_structure<'a>(&mut self, piece: &'a [u8]) -> Result<&'a [u8], Rejection> {
        let begins = memchr::memchr(b'"', piece);
        let (structure, rest) = piece.split_at(begins.map_or(piece.len(), |at| at + 1));
        self.keep(structure)?;
        for byte in structure {
            match byte {
                b'{' | b'[' => self.enter(*byte == b'{')?,
                b'}' | b']' if self.open.pop().is_none() => {
                    return invalid("invalid request: the JSON ends more than once");
                }
                b',' => match self.open.last_mut() {
                    Some(object) if object.is_object => object.expects_key = true,
                    _ => self.next = Value::Other,
                },
                b'"' => self.begin_text()?,
                _ => {}
            }
        }
        Ok(rest)
    }

    fn enter(&mut self, is_object: bool) -> Result<(), Rejection> {
        if self.open.len() == DEPTH_MAX {
            return invalid("invalid request: the JSON is nested too deeply");
        }
        self.open.push(Container { what: self.next, is_object, expects_key: is_object });
        self.next = Value::Other;
        Ok(())
    }

    fn begin_text(&mut self) -> Result<(), Rejection> {
        let is_key = self.open.last().is_some_and(|it| it.expects_key);
        self.text = Some(match self.next {
            _ if is_key => Text::Key(self.document.len()),
            Value::Tarball if self.has_tarball => {
                return invalid("the request contains more than one tarball; publish one version");
            }
            Value::Tarball => {
                self.has_tarball = true;
                Text::Tarball
            }
            Value::Omitted => Text::Omitted,
            _ => Text::Kept,
        });
        Ok(())
    }

    fn read_text<'a>(
        &mut self,
        text: Text,
        piece: &'a [u8],
        tarball: &mut Vec<u8>,
    ) -> Result<&'a [u8], Rejection> {
        let stop = if self.is_escape { Some(1) } else { memchr::memchr2(b'"', b'\\', piece) };
        let (content, rest) = piece.split_at(stop.unwrap_or(piece.len()));
        match text {
            Text::Key(_) | Text::Kept => self.keep(content)?,
            Text::Omitted => {}
            Text::Tarball if self.is_escape => match content {
                b"/" => self.base64.decode(content, tarball)?,
                // Some encoders wrap the lines.
                b"n" | b"r" => {}
                _ => return not_base64(),
            },
            Text::Tarball => self.base64.decode(content, tarball)?,
        }
        if std::mem::take(&mut self.is_escape) {
            return Ok(rest);
        }
        let Some((first, rest)) = rest.split_first() else {
            return Ok(rest);
        };
        if *first == b'\\' {
            self.is_escape = true;
            if matches!(text, Text::Key(_) | Text::Kept) {
                self.keep(b"\\")?;
            }
        } else {
            self.end_text(text, tarball)?;
        }
        Ok(rest)
    }

    fn end_text(&mut self, text: Text, tarball: &mut Vec<u8>) -> Result<(), Rejection> {
        self.text = None;
        if text == Text::Tarball {
            self.base64.finish(tarball)?;
        }
        if let (Text::Key(start), Some(object)) = (text, self.open.last_mut()) {
            object.expects_key = false;
            self.next = object.what.member(&self.document[start..]);
            if self.next == Value::Manifest && self.version.is_none() {
                self.version = String::from_utf8(self.document[start..].to_vec()).ok();
            }
        }
        self.keep(b"\"")
    }

    fn keep(&mut self, bytes: &[u8]) -> Result<(), Rejection> {
        if NPM_DOCUMENT_BYTES_MAX < self.document.len() + bytes.len() {
            return too_large(format!(
                "the request is too large: maximum {} MiB without the tarball",
                NPM_DOCUMENT_BYTES_MAX >> 20
            ));
        }
        self.document.extend_from_slice(bytes);
        Ok(())
    }
}

/// Clients may omit the padding.
const DECODER: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Four characters are three bytes, but pieces can end anywhere.
#[derive(Debug, Default)]
struct Base64 {
    /// Characters at the end of the last piece, at most three.
    group: Vec<u8>,
    has_ended: bool,
}

impl Base64 {
    fn decode(&mut self, mut text: &[u8], to: &mut Vec<u8>) -> Result<(), Rejection> {
        if !self.group.is_empty() {
            let missing = text.len().min(4 - self.group.len());
            self.group.extend_from_slice(&text[..missing]);
            text = &text[missing..];
            if self.group.len() < 4 {
                return Ok(());
            }
            let group = std::mem::take(&mut self.group);
            self.decode_groups(&group, to)?;
        }
        let (groups, rest) = text.split_at(text.len() / 4 * 4);
        self.group.extend_from_slice(rest);
        self.decode_groups(groups, to)
    }

    fn finish(&mut self, to: &mut Vec<u8>) -> Result<(), Rejection> {
        let group = std::mem::take(&mut self.group);
        self.decode_groups(&group, to)
    }

    fn decode_groups(&mut self, groups: &[u8], to: &mut Vec<u8>) -> Result<(), Rejection> {
        if groups.is_empty() {
            return Ok(());
        }
        // Only the last group can have padding.
        if self.has_ended || DECODER.decode_vec(groups, to).is_err() {
            return not_base64();
        }
        self.has_ended = groups.ends_with(b"=");
        Ok(())
    }
}

fn not_base64<T>() -> Result<T, Rejection> {
    invalid("the tarball in the request is not valid base64; try again")
}

#[cfg(test)]
mod tests {
    use base64::prelude::BASE64_STANDARD;
    use insta::assert_snapshot;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn read(body: &[u8], piece_bytes: usize) -> Result<(String, Vec<u8>), Rejection> {
        let mut parser = Body::default();
        let mut tarball = Vec::new();
        for piece in body.chunks(piece_bytes) {
            tarball.extend(parser.feed(piece)?);
        }
        let document = String::from_utf8(parser.finish()?).unwrap();
        Ok((document, tarball))
    }

    fn refused(body: &str) -> String {
        read(body.as_bytes(), 5).unwrap_err().to_string()
    }

    /// A publish with this text as its tarball.
    fn with_data(data: &str) -> String {
        format!(r#"{{"_attachments":{{"@a/b-1.0.0.tgz":{{"data":"{data}"}}}}}}"#)
    }

    proptest! {
        #[test]
        fn a_publish_can_arrive_in_pieces_of_any_size(
            tarball in prop::collection::vec(any::<u8>(), 0..100),
            readme in any::<String>(),
            piece_bytes in 1_usize..60,
        ) {
            let publish = |data: &str, readme: &str| json!({
                "_attachments": {
                    "@a/b-1.0.0.sigstore": {"data": if data.is_empty() { "" } else { "{\"a\":1}" }},
                    "@a/b-1.0.0.tgz": {"content_type": "x", "data": data, "length": 3},
                },
                "name": "@a/b",
                "readme": readme,
                "versions": {"1.0.0": {"readme": readme, "scripts": {"readme": "kept \" \\"}, "os": ["readme", {"readme": "x"}]}},
            });
            let body = publish(&BASE64_STANDARD.encode(&tarball), &readme).to_string();
            // Only a publish without a tarball has no signature above.
            let expected = publish("", "").to_string();
            prop_assert_eq!(read(body.as_bytes(), piece_bytes), Ok((expected, tarball)));
        }

        #[test]
        fn reading_a_publish_never_panics(body in "[\\[\\]{},:\"\\\\a_=]{0,60}", piece_bytes in 1_usize..9) {
            let _ = read(body.as_bytes(), piece_bytes);
        }
    }

    #[test]
    fn base64_is_accepted_as_encoders_write_it() {
        for data in ["+/+/AAE=", r"+\/+\/AAE=", "+/+/AAE", r"+/+/\nAAE=\r\n"] {
            let tarball = read(with_data(data).as_bytes(), 3).unwrap().1;
            assert_eq!(tarball, [251, 255, 191, 0, 1], "{data}");
        }
        for data in ["A", "AA==AAAA", "A===", "A*==", r"AA\u003d\u003d", "AA=A"] {
            assert!(refused(&with_data(data)).contains("base64"), "{data}");
        }
        for data in ["A*=="] {
            assert_snapshot!(refused(&with_data(data)), @"the tarball in the request is not valid base64; try again");
        }
    }

    #[test]
    fn incomplete_and_malformed_requests_are_rejected() {
        assert_snapshot!(refused(""), @"the request ended too early; try again");
        assert_snapshot!(refused(r#"{"name":"#), @"the request ended too early; try again");
        assert_snapshot!(refused(r#"{"name"#), @"the request ended too early; try again");
        assert_snapshot!(refused("{}}"), @"invalid request: the JSON ends more than once");
        assert_snapshot!(refused(&"[".repeat(200)), @"invalid request: the JSON is nested too deeply");
        let two = r#"{"_attachments":{"a.tgz":{"data":"AAAA"},"b.tgz":{"data":"AAAA"}}}"#;
        assert_snapshot!(refused(two), @"the request contains more than one tarball; publish one version");
        let huge = format!(r#"{{"name":"{}"}}"#, "a".repeat(NPM_DOCUMENT_BYTES_MAX));
        assert_snapshot!(read(huge.as_bytes(), 100_000).unwrap_err(), @"the request is too large: maximum 16 MiB without the tarball");
        // A readme does not count.
        let readme = huge.replace("name", "readme");
        assert_eq!(read(readme.as_bytes(), 100_000).unwrap().0, r#"{"readme":""}"#);
    }
}
