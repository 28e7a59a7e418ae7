//! `cratekeeper policy explain`: why a mirrored version can be used or not, and how to allow it.

use cratekeeper_api as api;
use cratekeeper_api::exception_command::exception_command;
use cratekeeper_base::shell::quoted;
use cratekeeper_domain::PRIVATE_NAMES;

use crate::print::{commas, or_dash};
use crate::upstreams::MirroredVersion;

/// Explains in sentences what the registry has returned about a version.
pub(super) fn explanation(
    mirrored: &MirroredVersion,
    recorded: &api::MirroredVersion,
) -> Vec<String> {
    let until = match &recorded.until {
        Some(until) => format!(" until {until}"),
        None => String::new(),
    };
    let rule = or_dash(recorded.rule.as_ref());
    let verdict = match recorded.verdict.as_str() {
        "denied" => format!("cannot be downloaded{until}: {}", refusing(&rule)),
        "hidden" => {
            let effect = match recorded.in_use {
                None => "builds use it only if their lock file contains it",
                Some(true) => "builds can still download it, because it is in use here",
                Some(false) => "no one can download it, because no build here has used it before",
            };
            format!("is hidden{until} by the rule \"{rule}\": {effect}")
        }
        "free" => "can be used".to_owned(),
        // A verdict of a later release.
        other => format!("is {other}"),
    };
    let mut sentences = vec![format!("{mirrored} {verdict}")];
    if recorded.version.contains(':') && !mirrored.to_string().ends_with(&recorded.version) {
        sentences.push(format!("digest at the upstream: {}", recorded.version));
    }
    let parts = recorded.refused_parts.iter().map(|part| {
        let rules = commas(&part.refused_by);
        format!("{} {} ({rules})", part.name, part.version)
    });
    let parts: Vec<String> = parts.collect();
    if !parts.is_empty() {
        let parts = parts.join(", ");
        let effect = match recorded.in_use {
            None => "new builds avoid it",
            Some(_) => "builds fail or leave out optional packages",
        };
        sentences.push(format!("{effect}, because rules refuse what it needs: {parts}"));
    }
    if recorded.yanked {
        sentences.push("the upstream has yanked it".to_owned());
    }
    sentences.extend(recorded.files.iter().filter_map(|file| about_file(file, recorded)));
    if recorded.received_checksum.is_some() {
        let changed = recorded.files.iter().filter(|it| it.received_checksum.is_some());
        let names: Vec<String> = changed.map(|it| it.name.clone()).collect();
        let what = if names.is_empty() { "its tarball".to_owned() } else { commas(&names) };
        sentences.push(format!(
            "the upstream has replaced {what}: without a stored copy of the old one, downloads fail until an administrator runs cratekeeper upstream accept {mirrored}"
        ));
    }
    for (heading, value) in [
        ("published", or_dash(recorded.published_at.as_ref())),
        ("license", or_dash(recorded.license.as_ref())),
        ("matching rules", commas(&recorded.matching_rules)),
        ("advisories", commas(&recorded.advisories)),
    ] {
        if value != "-" && !value.is_empty() {
            sentences.push(format!("{heading}: {value}"));
        }
    }
    sentences.extend(advice(mirrored, recorded));
    sentences
}

/// Returns the clause that names the rule or the denial that refuses a version.
pub(super) fn refusing(rule: &str) -> String {
    let article = api::mirrored::denied_target(rule).map_or("the ", |_| "");
    article.to_owned() + &api::mirrored::refusal_clause(rule)
}

/// Explains why a file is refused although its version is not.
fn about_file(file: &api::MirroredFile, version: &api::MirroredVersion) -> Option<String> {
    let is_available =
        version.verdict == "free" || (version.verdict == "hidden" && version.in_use == Some(true));
    let until = file.until.as_ref().map(|time| format!(" until {time}"));
    (file.refused && is_available).then(|| {
        format!(
            "{} was added or deleted later, and cannot be downloaded{}: the rule \"{}\" refuses it",
            file.name,
            until.unwrap_or_default(),
            or_dash(file.rule.as_ref()),
        )
    })
}

/// Returns how to allow exactly what is refused: a version, and those that it needs. `None` if builds can use it, or if it is malware.
pub(super) fn advice(
    mirrored: &MirroredVersion,
    recorded: &api::MirroredVersion,
) -> Option<String> {
    if recorded.malicious {
        return Some(format!(
            "an advisory calls it malware; `cratekeeper upstream users {mirrored}` shows who has it"
        ));
    }
    let text = mirrored.to_string();
    let (upstream, _) = text.split_once('/')?;
    let parts = recorded.refused_parts.iter().filter(|part| !part.malicious);
    let parts = parts.map(|part| {
        let version = format!("{upstream}/{}@{}", part.name, part.version);
        (version, &part.refused_by)
    });
    let mut own = recorded.refused_by.clone();
    for rule in recorded.files.iter().filter(|it| it.refused).flat_map(|it| &it.refused_by) {
        if !own.contains(rule) {
            own.push(rule.clone());
        }
    }
    // A shell would expand the `!` in a Python version such as `1!2.0`.
    let target = if text.contains('!') { quoted(&text) } else { text.clone() };
    let refused: Vec<(String, &Vec<String>)> = std::iter::once((target, &own))
        .chain(parts)
        .filter(|(_, rules)| !rules.is_empty())
        .collect();
    let (first, rules) = refused.first()?;
    let names = rules.iter().map(String::as_str);
    if names.clone().any(|name| name == PRIVATE_NAMES) {
        // A name is private for all versions.
        let krate = first.split('@').next()?;
        let command = exception_command(krate, names);
        return Some(format!("to allow it, run {command}"));
    }
    // An exception must not cover a version that other rules refuse.
    let alike = refused.iter().filter(|(_, others)| others == rules);
    let alike: Vec<&str> = alike.map(|(version, _)| version.as_str()).collect();
    let command = exception_command(&alike.join(" "), names);
    Some(format!("to allow it, run {command}"))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::{Value, json};

    use super::*;

    /// Returns the record of a version with these fields.
    fn recorded(fields: Value) -> api::MirroredVersion {
        let mut record = json!({
            "name": "foo", "version": "1.0.0", "checksum": "cd", "verdict": "free", "yanked": false,
            "matching_rules": [], "advisories": [], "first_uses": [], "malicious": false,
            "refused_by": [], "refused_parts": [],
        });
        let fields = fields.as_object().cloned().unwrap_or_default();
        record.as_object_mut().expect("an object").extend(fields);
        serde_json::from_value(record).expect("a record")
    }

    #[test]
    fn an_explanation_names_the_rule_and_its_end() {
        let mirrored: MirroredVersion = "crates-io/foo@1.0.0".parse().expect("a version");
        let explained = |fields| explanation(&mirrored, &recorded(fields)).join("\n");
        let hidden = json!({
            "verdict": "hidden", "rule": "a day old", "until": "2026-12-22T00:00:00Z",
            "published_at": "2026-12-21T00:00:00Z", "license": "MIT", "matching_rules": ["a day old"],
            "refused_by": ["a day old"],
        });
        assert_snapshot!(explained(hidden), @r#"
        crates-io/foo@1.0.0 is hidden until 2026-12-22T00:00:00Z by the rule "a day old": builds use it only if their lock file contains it
        published: 2026-12-21T00:00:00Z
        license: MIT
        matching rules: a day old
        to allow it, run cratekeeper policy allow crates-io/foo@1.0.0 --rule 'a day old' --reason TICKET
        "#);
        assert_snapshot!(explained(json!({ "received_checksum": "ab" })), @r"
        crates-io/foo@1.0.0 can be used
        the upstream has replaced its tarball: without a stored copy of the old one, downloads fail until an administrator runs cratekeeper upstream accept crates-io/foo@1.0.0
        ");
        let public = |in_use| json!({ "verdict": "hidden", "rule": "young", "in_use": in_use });
        assert!(explained(public(false)).ends_with("no build here has used it before"));
        assert!(explained(public(true)).ends_with("because it is in use here"));
        assert_snapshot!(explained(json!({ "verdict": "quarantined" })), @"crates-io/foo@1.0.0 is quarantined");
        let part = json!({ "name": "foo-core", "version": "1.0.0", "refused_by": ["a day old"], "malicious": false });
        assert_snapshot!(explained(json!({ "refused_parts": [part] })), @r"
        crates-io/foo@1.0.0 can be used
        new builds avoid it, because rules refuse what it needs: foo-core 1.0.0 (a day old)
        to allow it, run cratekeeper policy allow crates-io/foo-core@1.0.0 --rule 'a day old' --reason TICKET
        ");
        let private = recorded(json!({ "refused_by": [PRIVATE_NAMES] }));
        assert_snapshot!(advice(&mirrored, &private).expect("advice"), @"to allow it, run cratekeeper policy allow crates-io/foo --rule private_names --reason TICKET");
    }
}
