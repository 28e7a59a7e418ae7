//! The kinds of settings files, and what differs between them.

use std::ops::Range;

use cratekeeper_domain::Rejection;
use cratekeeper_domain::rejection::invalid;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::{json, lines, maven, netrc, toml, yaml};
use crate::client_settings::SettingsFile;

pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Syntax {
    Toml,
    Yaml,
    Json,
    Maven,
    Pip,
    Npmrc,
    GoEnv,
    Netrc,
    /// A file of our own, whose entire text is one value.
    Plain,
}

impl Syntax {
    pub fn of(file: SettingsFile) -> Syntax {
        match file {
            SettingsFile::CargoConfig
            | SettingsFile::CargoCredentials
            | SettingsFile::Bunfig
            | SettingsFile::UvToml => Syntax::Toml,
            SettingsFile::YarnrcYml | SettingsFile::BundleConfig => Syntax::Yaml,
            SettingsFile::DockerConfig | SettingsFile::PodmanAuth => Syntax::Json,
            SettingsFile::MavenSettings => Syntax::Maven,
            SettingsFile::PipConf => Syntax::Pip,
            SettingsFile::Npmrc => Syntax::Npmrc,
            SettingsFile::GoEnv => Syntax::GoEnv,
            SettingsFile::Netrc => Syntax::Netrc,
            SettingsFile::CargoAuthorities
            | SettingsFile::GradleInit
            | SettingsFile::PodmanRegistries => Syntax::Plain,
        }
    }

    pub(super) fn read(self, original: &str) -> Result<Json, Rejection> {
        let is_strict = matches!(self, Syntax::Pip | Syntax::GoEnv | Syntax::Netrc);
        if is_strict && original.starts_with(BYTE_ORDER_MARK) {
            return invalid(
                "it begins with a byte order mark, which its client cannot read. Save it as UTF-8 without BOM",
            );
        }
        if original.contains('\0') {
            return invalid("it is not text. Save it as UTF-8");
        }

        let text = normalize(original);
        let content = match self {
            _ if text.trim().is_empty() => Json::Null,
            Syntax::Toml => toml::read(&text)?,
            Syntax::Yaml => yaml::read(&text)?,
            Syntax::Json => json::read(&text)?,
            Syntax::Maven => maven::read(&text)?,
            Syntax::Pip | Syntax::Npmrc | Syntax::GoEnv => lines::read(self, &text)?,
            Syntax::Netrc => netrc::read(&text)?,
            Syntax::Plain => return Ok(Json::String(text)),
        };
        match content {
            Json::Null if self != Syntax::Plain => Ok(serde_json::json!({})),
            Json::Null | Json::Object(_) => Ok(content),
            _ => invalid("it does not consist of keys and values"),
        }
    }

    /// Sets or removes a key, and returns the text with Unix line ends. The caller must verify the result.
    pub(super) fn write(
        self,
        original: &str,
        key: &[String],
        value: Option<&Json>,
    ) -> Result<String, Rejection> {
        let (text, plain) = (normalize(original), value.and_then(Json::as_str));
        let edited = match self {
            Syntax::Toml => toml::write(&text, key, value),
            Syntax::Yaml => Some(yaml::write(&text, key, value)),
            Syntax::Json => json::write(&text, key, value),
            Syntax::Maven => maven::write(&text, key, plain),
            Syntax::Pip | Syntax::Npmrc | Syntax::GoEnv => lines::write(self, &text, key, plain),
            Syntax::Netrc => netrc::write(&text, key, value),
            Syntax::Plain => Some(plain.unwrap_or_default().to_owned()),
        };
        edited.ok_or_else(|| Rejection::invalid("its layout does not allow a safe change"))
    }

    /// Returns how a comment begins and ends.
    pub(super) fn comment(self) -> Option<(&'static str, &'static str)> {
        match self {
            Syntax::Json | Syntax::Plain => None,
            Syntax::Maven => Some(("<!--", " -->")),
            _ => Some(("#", "")),
        }
    }

    pub fn is_same(self, one: Option<&Json>, other: Option<&Json>) -> bool {
        let dense = |value: Option<&Json>| -> Option<String> {
            Some(value?.as_str()?.split_whitespace().collect())
        };
        one == other || (self == Syntax::Maven && dense(one) == dense(other))
    }

    pub(super) fn true_value(self) -> Json {
        match self {
            Syntax::Toml | Syntax::Yaml | Syntax::Json => Json::Bool(true),
            _ => Json::from("true"),
        }
    }

    pub(super) fn list(self, items: Vec<String>) -> Json {
        match self {
            Syntax::GoEnv => items.join(",").into(),
            Syntax::Pip => items.join(" ").into(),
            _ => items.into(),
        }
    }

    pub(super) fn items(self, list: Option<&Json>) -> Result<Vec<String>, Rejection> {
        match list {
            None => Ok(Vec::new()),
            Some(Json::String(text)) => {
                let items = text.split(|letter: char| letter == ',' || letter.is_whitespace());
                Ok(items.filter(|item| !item.is_empty()).map(str::to_owned).collect())
            }
            Some(other) => Vec::deserialize(other)
                .map_err(|_| Rejection::invalid("one of its lists does not consist of texts")),
        }
    }
}

/// Returns the text without a byte order mark, and with `\n` at the end of every line.
fn normalize(text: &str) -> String {
    let lines = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text).lines();
    lines.flat_map(|line| [line, "\n"]).collect()
}

pub(super) fn invalid_line(number: usize, language: &str) -> Rejection {
    Rejection::invalid(format!("line {number} is not valid {language}"))
}

/// Returns the number of the line that contains this byte, from 1.
pub(super) fn line_at(text: &str, offset: usize) -> usize {
    let before = text.bytes().take(offset);
    before.filter(|byte| *byte == b'\n').count() + 1
}

pub(super) fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

pub(super) fn replace(text: &str, span: Range<usize>, new: &str) -> String {
    [&text[..span.start], new, &text[span.end..]].concat()
}

/// Removes a part of a text, and its lines if nothing else is in them.
pub(super) fn remove(text: &str, span: Range<usize>) -> String {
    let before = text[..span.start].trim_end_matches([' ', '\t']);
    let after = text[span.end..].trim_start_matches([' ', '\t']);
    match after.strip_prefix('\n') {
        Some(rest) if before.is_empty() || before.ends_with('\n') => [before, rest].concat(),
        _ => replace(text, span, ""),
    }
}
