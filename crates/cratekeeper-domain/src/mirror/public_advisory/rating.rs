//! Ratings in reports: CVSS vectors, and the words of distributions.

use cvss::Cvss;
use serde_json::Value;

use super::Severity;

/// The words of Debian and Ubuntu for a flaw that they do not plan to fix.
const UNIMPORTANT: [&str; 2] = ["unimportant", "negligible"];

/// Returns the texts in a field `severity`: CVSS vectors, and Ubuntu's priority.
pub(super) fn scores(field: &Value) -> impl Iterator<Item = &str> {
    let entries = field.as_array().into_iter().flatten();
    entries.filter_map(|entry| entry["score"].as_str())
}

/// Returns the severity, and whether the flaw is unimportant. The distribution knows how it builds a package, so its word for that package
/// comes first, then its word for the flaw, and then CVSS.
pub(super) fn rate(of_package: Option<&str>, scores: &[&str]) -> (Option<Severity>, bool) {
    // Debian marks a preliminary urgency with stars. Most of its flaws are `not yet assigned`.
    let specific = of_package.map(|word| word.trim_end_matches('*'));
    let known = specific.filter(|word| UNIMPORTANT.contains(word) || Severity::parse(word).is_ok());
    let words = known.as_ref().map_or(scores, std::slice::from_ref);

    let named = words.iter().filter_map(|it| Severity::parse(it).ok()).max();
    let is_unimportant = named.is_none() && words.iter().any(|it| UNIMPORTANT.contains(it));
    let computed = || scores.iter().copied().filter_map(of_vector).max();
    (named.or_else(computed), is_unimportant)
}

pub(crate) fn of_vector(text: &str) -> Option<Severity> {
    let severity = text.parse::<Cvss>().ok()?.severity();
    // The only other word is `none`, for a score of 0.
    Some(Severity::parse(severity.as_str()).unwrap_or(Severity::Low))
}
