//! Reads text files, however their editor has saved them.

use std::io::{self, ErrorKind};
use std::path::Path;

use cratekeeper_domain::{decode_lossy, decode_text};

pub fn read_text(file: &Path) -> io::Result<String> {
    let text = decode_text(&std::fs::read(file)?);
    text.map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

/// Reads the settings of another program, to search them. That program tolerates a comment in Latin-1, so it must not hide a setting here.
pub fn read_text_lossy(file: &Path) -> io::Result<String> {
    Ok(decode_lossy(&std::fs::read(file)?).replace("\r\n", "\n"))
}

/// Returns the line of an error, counted from 0, and its text.
pub fn line_of<'text>(text: &'text str, error: &toml::de::Error) -> (usize, &'text str) {
    let start = error.span().map_or(0, |span| span.start);
    let before = text.get(..start).unwrap_or_default();
    let number = before.matches('\n').count();
    (number, text.lines().nth(number).unwrap_or_default())
}

/// Ends an error about the syntax of a line. Web pages and word processors replace characters, and the difference is hard to see.
pub fn typography(line: &str) -> &'static str {
    if line.contains(['“', '”', '„', '‘', '’']) {
        ". The line contains curly quotes. Replace them with straight ones"
    } else if line.contains('\u{a0}') {
        ". The line contains no-break spaces. Replace them with ordinary ones"
    } else {
        ""
    }
}
