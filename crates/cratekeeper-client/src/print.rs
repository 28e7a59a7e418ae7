//! Everything that a command prints: lines, tables and JSON.

use std::fmt::Display;

use comfy_table::{Table, presets};
use cratekeeper_domain::is_hidden;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::Output;
use crate::client::parse;
pub use crate::terminal::{line, note};

/// Prints an answer of the registry as JSON if the caller chose that, and otherwise with `text`.
pub fn answer(output: Output, answer: &Value, text: impl FnOnce()) {
    match output {
        Output::Json => json(answer),
        Output::Text => text(),
    }
}

/// Prints an answer of the registry unchanged as JSON if the caller chose that, and otherwise with `text`, as a type of the API.
pub(super) fn answer_as<T: DeserializeOwned>(
    output: Output,
    answer: &Value,
    text: impl FnOnce(T),
) -> anyhow::Result<()> {
    match output {
        Output::Json => json(answer),
        Output::Text => text(parse(answer)?),
    }
    Ok(())
}

pub fn json(value: &Value) {
    line(format!("{value:#}"));
}

/// Prints a table without lines between the cells, for people and for `awk`.
pub fn table<const N: usize>(head: [&str; N], rows: impl IntoIterator<Item = [String; N]>) {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(head);
    for row in rows {
        table.add_row(row);
    }
    for row in table.lines() {
        // Each cell has a space on its left, including the first one.
        line(row.strip_prefix(' ').unwrap_or(&row).trim_end());
    }
}

/// Replaces what could control the terminal, for texts of strangers.
pub(super) fn harmless(text: &str) -> String {
    let is_harmful = |letter: char| letter.is_control() || is_hidden(letter);
    text.replace(is_harmful, "\u{fffd}")
}

/// Prints one line with texts of strangers.
pub(super) fn harmless_line(text: impl AsRef<str>) {
    line(harmless(text.as_ref()));
}

/// Prints a table with texts of strangers, unless it has no rows.
pub(super) fn harmless_table<const N: usize>(
    head: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) {
    let safe = Vec::from_iter(rows.map(|row| row.map(|cell| harmless(&cell))));
    if !safe.is_empty() {
        table(head, safe);
    }
}

/// Formats a value for a cell, and a missing one as `-`.
pub(super) fn or_dash(value: Option<impl Display>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Formats a list for a cell, with commas, and an empty one as `-`.
pub(super) fn commas<'a>(values: impl IntoIterator<Item = &'a String>) -> String {
    let values: Vec<&str> = values.into_iter().map(String::as_str).collect();
    or_dash(Some(values.join(",")).filter(|text| !text.is_empty()))
}
