//! Records the answers of a release, and finds what differs in today's.

use std::fs;

use cratekeeper_formats::wildcard::fits;
use cratekeeper_tests::{Answer, digest_of, workspace};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Longer texts are recorded as a digest.
const TEXT_BYTES_MAX: usize = 2000;

#[derive(Serialize, Deserialize)]
pub(super) struct RecordedAnswer {
    pub(super) caller: String,
    pub(super) path: String,
    pub(super) status: u16,
    /// JSON, the lines of a text, or the digest of a file. It is null for a refusal, whose words may change.
    pub(super) content: Value,
}

impl RecordedAnswer {
    /// `registry` is the public URL, which differs in each run.
    pub(super) fn new(caller: &str, path: &str, answer: &Answer, registry: &str) -> RecordedAnswer {
        let text = str::from_utf8(&answer.body).map(|it| it.replace(registry, "{registry}"));
        let parse = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
        let is_json = answer.header("content-type").is_some_and(|it| it.contains("json"));
        let content = match text {
            _ if answer.status != 200 => Value::Null,
            Ok(text) if path.contains("/index/") => text.lines().map(parse).collect(),
            Ok(text) if is_json && !path.contains("sha256:") => parse(&text),
            Ok(text) if text.len() <= TEXT_BYTES_MAX && !is_json => text.split('\n').collect(),
            _ => digest_of(&answer.body).into(),
        };
        let (caller, path) = (caller.to_owned(), path.to_owned());
        RecordedAnswer { caller, path, status: answer.status, content }
    }

    pub(super) fn differences(&self, today: &RecordedAnswer) -> Vec<String> {
        let place = format!("{} {} ", self.caller, self.path);
        if self.status == today.status {
            differences(&place, &self.content, &today.content)
        } else {
            vec![format!("{place}status: {} -> {}", self.status, today.status)]
        }
    }
}

/// Returns a line for each value that is lost or has changed. Objects may have new fields.
pub(super) fn differences(place: &str, old: &Value, today: &Value) -> Vec<String> {
    match (old, today) {
        (Value::Object(fields), Value::Object(_)) => fields
            .iter()
            .flat_map(|(name, old)| differences(&format!("{place}/{name}"), old, &today[name]))
            .collect(),
        (Value::Array(old), Value::Array(today)) => (0..old.len().max(today.len()))
            .flat_map(|at| {
                let [old, today] = [old, today].map(|list| list.get(at).unwrap_or(&Value::Null));
                differences(&format!("{place}/{at}"), old, today)
            })
            .collect(),
        _ if old == today => Vec::new(),
        _ => vec![format!("{place}: {old} -> {today}")],
    }
}

/// The patterns in tests/frozen/differences.txt.
pub(super) struct IntendedDifferences(Vec<String>);

impl IntendedDifferences {
    pub(super) fn read() -> IntendedDifferences {
        let text = fs::read_to_string(workspace().join("tests/frozen/differences.txt"));
        let text = text.expect("the list of differences");
        let patterns = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        IntendedDifferences(patterns.map(str::to_owned).collect())
    }

    pub(super) fn contains(&self, difference: &str) -> bool {
        self.0.iter().any(|pattern| fits(pattern, difference))
    }
}

#[test]
fn only_new_fields_are_no_difference() {
    let old = serde_json::json!({"kept": 1, "lost": 2, "changed": [3], "longer": []});
    let today = serde_json::json!({"kept": 1, "new": 5, "changed": [4], "longer": [6]});
    let mut found = differences("", &old, &today);
    found.sort();
    assert_eq!(found, ["/changed/0: 3 -> 4", "/longer/0: null -> 6", "/lost: 2 -> null"]);
}
