//! The details of an event. They are derived from its JSON, so they contain no secret that the API leaves out.

use cratekeeper_api::ToApi;
use cratekeeper_domain::words::some_of;
use cratekeeper_domain::{RecordedEvent, format_size, parse_rfc3339};
use serde_json::Value;

use crate::moment::exact;

/// A list in an event can have hundreds of items.
const ITEMS_MAX: usize = 10;

/// A page has many events, and publishers choose some of their texts.
const VALUE_CHARS_MAX: usize = 1000;

/// Returns labels and values. Fields without a value are left out.
pub(super) fn details(recorded: &RecordedEvent) -> Vec<(String, String)> {
    let event = recorded.to_api();
    let mut fields = vec![
        ("event".to_owned(), event.sequence.to_string()),
        ("time".to_owned(), exact(recorded.time_ms)),
        ("request".to_owned(), event.request),
        ("token of the author".to_owned(), event.actor.token.unwrap_or_default()),
        ("session of the author".to_owned(), event.actor.session.unwrap_or_default()),
        ("stream".to_owned(), event.stream),
    ];
    fields.extend(fields_of(&serde_json::to_value(event.content).unwrap_or_default()["content"]));

    fields.retain(|(_, value)| !value.is_empty());
    fields.into_iter().map(|(name, value)| (label(&name), shortened(value))).collect()
}

/// Each field of a nested object gets its own row, also if the object is the only item of a list.
fn fields_of(content: &Value) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    for (name, value) in content.as_object().into_iter().flatten() {
        let nested = match value.as_array().map(Vec::as_slice) {
            Some([only]) => only.as_object(),
            _ => value.as_object(),
        };
        match nested {
            Some(object) => fields.extend(
                object
                    .iter()
                    .map(|(inner, value)| (format!("{name}: {inner}"), in_words(inner, value))),
            ),
            None => {
                let words = unlimited(name, value).map(str::to_owned);
                fields.push((name.clone(), words.unwrap_or_else(|| in_words(name, value))));
            }
        }
    }
    fields
}

/// An empty limit of a credential gives the most rights, so its row must not be left out.
fn unlimited(name: &str, value: &Value) -> Option<&'static str> {
    match (name, value) {
        ("expires_at", Value::Null) => Some("never"),
        ("crates", Value::Array(patterns)) if patterns.is_empty() => Some("all"),
        _ => None,
    }
}

fn in_words(name: &str, value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        Value::Number(number) => match number.as_u64() {
            Some(bytes) if name.ends_with("bytes") => format_size(bytes),
            _ => number.to_string(),
        },
        Value::String(text) => parse_rfc3339(text).map_or_else(|| text.clone(), exact),
        Value::Array(items) => {
            let names = items.iter().map(|item| in_words(name, item.get("name").unwrap_or(item)));
            some_of(names, ITEMS_MAX)
        }
        Value::Object(fields) => {
            let present = fields.iter().filter(|(_, value)| !value.is_null());
            let pairs = present.map(|(name, value)| match in_words(name, value).as_str() {
                "" => name.clone(),
                words => format!("{name} ({words})"),
            });
            some_of(pairs, ITEMS_MAX)
        }
    }
}

/// Turns `tarball_bytes` into `Tarball size`.
fn label(name: &str) -> String {
    let mut label = name.replace('_', " ").replace("bytes", "size");
    if let Some(first) = label.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    label
}

fn shortened(text: String) -> String {
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rows(content: &Value) -> Vec<String> {
        fields_of(content)
            .iter()
            .map(|(name, value)| format!("{} = {value}", label(name)))
            .collect()
    }

    #[test]
    fn sizes_and_times_are_formatted() {
        assert_eq!(
            rows(&json!({"expires_at": "2026-11-21T12:00:00Z", "files": [{"bytes": 2048}]})),
            [
                "Expires at = 2026-11-21 12:00:00 UTC",
                &format!("Files: size = {}", format_size(2048))
            ]
        );
    }

    #[test]
    fn a_token_without_limits_is_shown_as_such() {
        let token = json!({"crates": [], "expires_at": null});
        assert_eq!(rows(&token), ["Crates = all", "Expires at = never"]);
    }

    #[test]
    fn long_lists_and_texts_are_cut() {
        let files = Vec::from_iter((1..=12).map(|name| json!({"name": name, "bytes": 1})));
        assert_eq!(
            rows(&json!({"files": files})),
            ["Files = 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 2 more"]
        );
        assert_eq!(shortened("ä".repeat(2000)), "ä".repeat(VALUE_CHARS_MAX) + "…");
    }
}
