//! The form of an upload, as twine and others send it to the public index. The file in it passes through while it arrives, so that it does not fill
//! the memory.

use std::collections::BTreeMap;

use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{Checksum, Rejection, shown};
use memchr::memmem::{self, Finder};

/// The field with the file.
const FILE: &str = "content";
/// Fields that are compared with the file. All others repeat what is in its metadata.
const NEEDED: [&str; 3] = ["name", "version", "sha256_digest"];
/// The field with signed statements about the file (PEP 740).
const ATTESTATIONS: &str = "attestations";
const HEADERS_END: &[u8] = b"\r\n\r\n";
/// More than a part's headers and a needed field have.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// Reads a form of the type `multipart/form-data` (RFC 7578) piece by piece.
#[derive(Debug)]
pub struct Form {
    /// What precedes a part: a line break, two hyphens, and the boundary.
    delimiter: Finder<'static>,
    /// What has arrived and was not read yet.
    unread: Vec<u8>,
    place: Place,
    fields: BTreeMap<&'static str, Vec<u8>>,
    file_name: Option<String>,
    has_attestations: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    BeforeFirstPart,
    AfterDelimiter,
    Headers,
    File,
    Field(&'static str),
    /// A field that is not needed.
    OtherField,
    End,
}

/// What a client says about the file that it uploads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fields {
    pub file_name: String,
    /// Without these fields, only the metadata in the file counts.
    pub name: Option<String>,
    pub version: Option<String>,
    pub checksum: Option<Checksum>,
    pub has_attestations: bool,
}

impl Form {
    pub fn new(content_type: &str) -> Result<Form, Rejection> {
        let (kind, parameters) = content_type.split_once(';').unwrap_or_default();
        let is_form = kind.trim().eq_ignore_ascii_case("multipart/form-data");
        let boundary = parameter(parameters, "boundary");
        let Some(boundary) = boundary.filter(|it| is_form && !it.is_empty() && it.len() <= 200)
        else {
            return invalid(
                "expected a form with one file, as `uv publish`, `twine upload` and `poetry publish` send it",
            );
        };
        Ok(Form {
            delimiter: Finder::new(&format!("\r\n--{boundary}")).into_owned(),
            // No line break precedes the first part.
            unread: b"\r\n".to_vec(),
            place: Place::BeforeFirstPart,
            fields: BTreeMap::new(),
            file_name: None,
            has_attestations: false,
        })
    }

    /// Reads the next piece. Returns the bytes of the file in it.
    pub fn feed(&mut self, piece: &[u8]) -> Result<Vec<u8>, Rejection> {
        self.unread.extend_from_slice(piece);
        let mut file = Vec::new();
        while self.step(&mut file)? {}
        Ok(file)
    }

    /// Returns false if more must arrive first.
    fn step(&mut self, file: &mut Vec<u8>) -> Result<bool, Rejection> {
        match self.place {
            Place::AfterDelimiter => {
                if self.unread.len() < 2 {
                    return Ok(false);
                }
                if self.unread.starts_with(b"--") {
                    self.place = Place::End;
                    return Ok(true);
                }
                self.place = Place::Headers;
                Ok(true)
            }
            Place::Headers => self.read_headers(),
            Place::End => {
                self.unread.clear();
                Ok(false)
            }
            Place::BeforeFirstPart | Place::File | Place::Field(_) | Place::OtherField => {
                self.read_content(file)
            }
        }
    }

    fn read_headers(&mut self) -> Result<bool, Rejection> {
        // They begin with the end of the delimiter's line.
        let end = memmem::find(&self.unread, HEADERS_END);
        if TEXT_BYTES_MAX < end.unwrap_or(self.unread.len().saturating_sub(HEADERS_END.len() - 1)) {
            return too_large("the form contains headers that are too long");
        }
        let Some(end) = end else {
            return Ok(false);
        };
        let headers: Vec<u8> = self.unread.drain(..end + HEADERS_END.len()).collect();
        let headers = String::from_utf8_lossy(&headers);
        let disposition = headers.lines().find_map(|line| {
            let (name, value) = line.split_once(':')?;
            let is_it = name.trim().eq_ignore_ascii_case("content-disposition");
            is_it.then_some(value)
        });
        let disposition = disposition.unwrap_or_default();
        let name = parameter(disposition, "name").unwrap_or_default();
        self.has_attestations |= name == ATTESTATIONS;
        self.place = if name == FILE {
            let sent = parameter(disposition, "filename").unwrap_or_default();
            // Some clients send the path.
            let file_name = sent.rsplit(['/', '\\']).next().unwrap_or_default();
            if self.file_name.replace(file_name.to_owned()).is_some() {
                return invalid("the form contains two files; upload one at a time");
            }
            Place::File
        } else {
            let needed = NEEDED.iter().find(|needed| **needed == name);
            needed.map_or(Place::OtherField, |name| Place::Field(name))
        };
        Ok(true)
    }

    /// Reads the content of a part, up to the next delimiter.
    fn read_content(&mut self, file: &mut Vec<u8>) -> Result<bool, Rejection> {
        let end = self.delimiter.find(&self.unread);
        // The last bytes may be the beginning of a delimiter.
        let delimiter_bytes = self.delimiter.needle().len();
        let kept = delimiter_bytes - 1;
        let complete = end.unwrap_or_else(|| self.unread.len().saturating_sub(kept));
        let content = self.unread.drain(..complete);
        match self.place {
            Place::File => file.extend(content),
            Place::Field(name) => {
                let value = self.fields.entry(name).or_default();
                value.extend(content);
                if TEXT_BYTES_MAX < value.len() {
                    return too_large(format!("the form's field `{name}` is too long"));
                }
            }
            _ => drop(content),
        }
        if end.is_some() {
            self.unread.drain(..delimiter_bytes);
            self.place = Place::AfterDelimiter;
        }
        Ok(end.is_some())
    }

    /// Returns what the client says about the file, after the whole form has arrived.
    pub fn finish(mut self) -> Result<Fields, Rejection> {
        if self.place != Place::End {
            return invalid("the form is incomplete; upload the file again");
        }
        let Some(file_name) = self.file_name.take() else {
            return invalid("the form contains no file in the field `content`");
        };
        let checksum = self.field("sha256_digest");
        Ok(Fields {
            file_name,
            name: self.field("name"),
            version: self.field("version"),
            checksum: checksum.map(|it| Checksum::parse(&it.to_ascii_lowercase())).transpose()?,
            has_attestations: self.has_attestations,
        })
    }

    fn field(&mut self, name: &str) -> Option<String> {
        let value = self.fields.remove(name)?;
        let value = String::from_utf8_lossy(&value).trim().to_owned();
        (!value.is_empty()).then_some(value)
    }
}

impl Fields {
    /// Checks that the file has arrived as the client has sent it.
    pub fn check(&self, received: Checksum) -> Result<(), Rejection> {
        match self.checksum {
            Some(sent) if sent != received => invalid(format!(
                "{} has the SHA-256 {received}, but the form says {sent}; upload it again",
                shown(&self.file_name)
            )),
            _ => Ok(()),
        }
    }
}

/// Returns a parameter of a header, such as `name` in `form-data; name="content"`.
fn parameter(header: &str, wanted: &str) -> Option<String> {
    let mut rest = header;
    loop {
        let (name, value) = rest.split_once('=')?;
        let name = name.rsplit(';').next().unwrap_or_default();
        let is_wanted = name.trim().eq_ignore_ascii_case(wanted);
        let value = value.trim_start();
        let (value, after) = match value.strip_prefix('"') {
            Some(quoted) => unquote(quoted),
            None => {
                let (value, after) = value.split_once(';').unwrap_or((value, ""));
                (value.trim_end().to_owned(), after)
            }
        };
        if is_wanted {
            return Some(value);
        }
        rest = after;
    }
}

/// Returns the text up to the closing quote, and what follows it.
fn unquote(text: &str) -> (String, &str) {
    let mut value = String::new();
    let mut chars = text.char_indices();
    while let Some((place, c)) = chars.next() {
        match c {
            '"' => return (value, &text[place + 1..]),
            '\\' => value.extend(chars.next().map(|(_, c)| c)),
            c => value.push(c),
        }
    }
    (value, "")
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    /// As twine sends it. The file looks like the end of a part.
    const FILE_CONTENT: &str = "PK\r\n--frontier\r\n--front\r\n\r\n";

    fn part(headers: &str, content: &str) -> String {
        format!("--frontier-1\r\n{headers}\r\n\r\n{content}\r\n")
    }

    fn form(parts: &[(&str, &str)]) -> String {
        let parts = parts.iter().map(|(name, content)| {
            let disposition = format!("Content-Disposition: form-data; name=\"{name}\"");
            match *name {
                "content" => part(
                    &format!("{disposition}; filename=\"dist/kit-1.0.tar.gz\"\r\nContent-Type: application/octet-stream"),
                    content,
                ),
                _ => part(&disposition, content),
            }
        });
        parts.collect::<String>() + "--frontier-1--\r\n"
    }

    fn read(body: &str, piece_bytes: usize) -> Result<(Fields, Vec<u8>), Rejection> {
        let mut form = Form::new("multipart/form-data; boundary=\"frontier-1\"")?;
        let mut file = Vec::new();
        for piece in body.as_bytes().chunks(piece_bytes) {
            file.extend(form.feed(piece)?);
        }
        Ok((form.finish()?, file))
    }

    fn refusal(body: &str) -> String {
        let refused = read(body, 1_000_000).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    #[test]
    fn the_file_passes_through_in_pieces_of_any_size() {
        let digest = Checksum::of(FILE_CONTENT.as_bytes());
        let description = "x".repeat(2 * TEXT_BYTES_MAX);
        let body = form(&[
            (":action", "file_upload"),
            ("name", "kit"),
            ("description", &description),
            ("content", FILE_CONTENT),
            ("version", "1.0"),
            ("sha256_digest", &digest.to_string().to_uppercase()),
        ]);
        for piece_bytes in [7, 16, 50, 8_000, 1_000_000] {
            let (fields, file) = read(&body, piece_bytes).unwrap();
            assert_eq!(String::from_utf8(file).unwrap(), FILE_CONTENT);
            let expected = Fields {
                file_name: "kit-1.0.tar.gz".to_owned(),
                name: Some("kit".to_owned()),
                version: Some("1.0".to_owned()),
                checksum: Some(digest),
                has_attestations: false,
            };
            assert_eq!(fields, expected);
            assert_eq!(fields.check(digest), Ok(()));
        }
        // `curl -F content=@FILE` sends nothing else.
        let (fields, file) = read(&form(&[("content", "")]), 10).unwrap();
        assert_eq!((fields.name.as_deref(), file.len()), (None, 0));
    }

    #[test]
    fn incomplete_forms_are_refused() {
        let complete = form(&[("content", "x")]);
        assert_snapshot!(refusal(&complete[..complete.len() - 5]), @"Invalid: the form is incomplete; upload the file again");
        assert_snapshot!(refusal(&form(&[("name", "kit")])), @"Invalid: the form contains no file in the field `content`");
        assert_snapshot!(refusal(&form(&[("content", "x"), ("content", "y")])), @"Invalid: the form contains two files; upload one at a time");
        assert_snapshot!(refusal(&form(&[("sha256_digest", "x")])), @"Invalid: the form contains no file in the field `content`");
        assert_snapshot!(refusal(&form(&[("name", &"x".repeat(TEXT_BYTES_MAX + 1))])), @"TooLarge: the form's field `name` is too long");
        assert_snapshot!(refusal(&part(&"x".repeat(TEXT_BYTES_MAX + 1), "")[..TEXT_BYTES_MAX + 20]), @"TooLarge: the form contains headers that are too long");
        for other in ["", "application/json", "multipart/form-data", "text/plain; boundary=x"] {
            assert!(Form::new(other).is_err(), "{other}");
        }
        let fields = Fields {
            file_name: "kit.whl".to_owned(),
            checksum: Some(Checksum([1; 32])),
            ..Fields::default()
        };
        assert_snapshot!(fields.check(Checksum([2; 32])).unwrap_err(), @"kit.whl has the SHA-256 0202020202020202020202020202020202020202020202020202020202020202, but the form says 0101010101010101010101010101010101010101010101010101010101010101; upload it again");
    }

    #[test]
    fn parameters_can_be_quoted() {
        let header = r#"form-data; filename="a;name=\"b\".whl"; NAME = content ; x=y"#;
        assert_eq!(parameter(header, "name").as_deref(), Some("content"));
        let file_name = parameter(header, "filename");
        assert_eq!(file_name.as_deref(), Some(r#"a;name="b".whl"#));
        assert_eq!(parameter(header, "y"), None);
    }
}
