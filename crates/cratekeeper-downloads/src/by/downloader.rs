//! Who has downloaded something, and what, as words in a record.

use std::fmt::{self, Write};

use cratekeeper_domain::Login;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

const ENCODED: &AsciiSet = &CONTROLS.add(b' ').add(b'%').add(b'?');
/// Maximum length of the source of a job. Its issuer can choose any text.
const SOURCE_CHARS_MAX: usize = 200;
/// A client without a valid token of this registry, which can be any job. No login begins like this.
pub const UNNAMED: &str = "-";
/// A person or a stored token whose name must not be recorded.
pub const UNRECORDED_PERSON: &str = "-person";

/// A project such as `gitlab:shop/api`, a login, or a client without a name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Downloader(String);

impl Downloader {
    /// `issuer` is a name in the configuration, and `source` the repository, project or service account of a job.
    pub fn project(issuer: &str, source: &str) -> Downloader {
        let cut = source.char_indices().nth(SOURCE_CHARS_MAX);
        let start = cut.map_or(source, |(at, _)| &source[..at]);
        Downloader(format!("{}:{}", Word(issuer), Word(start)))
    }

    pub fn person(login: &Login) -> Downloader {
        Downloader(login.to_string())
    }

    pub fn unnamed() -> Downloader {
        Downloader(UNNAMED.to_owned())
    }

    pub fn unrecorded_person() -> Downloader {
        Downloader(UNRECORDED_PERSON.to_owned())
    }

    /// Answers do not distinguish the clients without a name.
    pub fn recorded(name: Option<&str>) -> Downloader {
        Downloader(name.unwrap_or(UNNAMED).to_owned())
    }

    pub fn has_name(&self) -> bool {
        is_name(&self.0)
    }

    pub fn is_project(&self) -> bool {
        is_project(&self.0)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Returns whether a name in a record is that of a project. No login has a colon.
pub fn is_project(name: &str) -> bool {
    name.contains(':')
}

pub(super) fn is_name(word: &str) -> bool {
    !word.starts_with(UNNAMED)
}

/// Returns how a line of a record begins. Readers compare it with IDs, which are single words already, and can contain escapes.
pub(super) fn subject(id: impl fmt::Display, version: &str) -> String {
    format!("{id} {}", Word(version))
}

/// Displays any text so that it cannot end a word or a line, or look like the mark of an audit. Such bytes are encoded as in URLs.
struct Word<T>(T);

impl<T: fmt::Display> fmt::Display for Word<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Encoding(f), "{}", self.0)
    }
}

struct Encoding<W>(W);

impl<W: Write> Write for Encoding<W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        utf8_percent_encode(text, ENCODED).try_for_each(|part| self.0.write_str(part))
    }
}
