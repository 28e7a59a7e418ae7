//! The policy as people read and write it: in `policy.toml`, in the API, and in the history.

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{
    AdvisoryPattern, Condition, Day, Effect, Format, Pattern, Policy, PythonRange, PythonVersion,
    Rejection, Requirement, Rule, Severity, Timestamp, UpstreamName, VersionRange, parse_rfc3339,
};

use crate::{self as api, Conditions};

/// Names of the units of ages, and their milliseconds. Ages are shown in the first one that fits.
const UNITS: [(&[&str], u64); 6] = [
    (&["d", "day", "days"], DAY_MS),
    (&["h"], DAY_MS / 24),
    (&["m"], 60_000),
    (&["s"], 1000),
    (&["w", "week", "weeks"], 7 * DAY_MS),
    (&["y", "year", "years"], 365 * DAY_MS),
];

/// With `keeps_denials`, the result lacks the denials of single packages and versions.
pub fn policy_to_api(policy: &Policy, keeps_denials: bool) -> api::Policy {
    let mut rules = Vec::from_iter(policy.rules.values());
    if !keeps_denials {
        rules.extend(policy.denials.all());
        rules.sort_unstable_by_key(|rule| &rule.name);
    }
    api::Policy {
        contact: policy.contact.clone(),
        private_names: policy.private_names.iter().map(ToString::to_string).collect(),
        rule: rules.into_iter().map(rule_to_api).collect(),
        keeps_denials,
    }
}

pub fn rule_to_api(rule: &Rule) -> api::Rule {
    let conditions = |effect| (rule.effect == effect).then(|| conditions_to_api(rule));
    api::Rule {
        name: rule.name.clone(),
        hide: conditions(Effect::Hide),
        deny: conditions(Effect::Deny),
        allow: conditions(Effect::Allow),
        overrides: rule.overrides.clone(),
        watch: rule.watch,
        reason: rule.reason.clone(),
        until: rule.until_ms.map(|end| Timestamp(end).to_string()),
    }
}

fn conditions_to_api(rule: &Rule) -> Conditions {
    let mut conditions = Conditions::default();
    for condition in &rule.conditions {
        match condition {
            Condition::Upstream(name) => conditions.upstream = Some(name.to_string()),
            Condition::Crate(pattern) => conditions.krate = Some(pattern.to_string()),
            Condition::Version(needed) => conditions.version = Some(needed.to_string()),
            Condition::YoungerThan(age_ms) => conditions.younger_than = Some(age(*age_ms)),
            Condition::RemovedUpstream => conditions.removed_upstream = Some(true),
            Condition::Advisory(pattern) => conditions.advisory = Some(pattern.to_string()),
            Condition::LicenseOutside(allowed) => {
                conditions.license_outside = Some(allowed.clone());
            }
            Condition::Package(pattern) => conditions.package = Some(pattern.to_string()),
            Condition::ExactVersion(text) => conditions.version = Some(format!("={text}")),
            Condition::PythonVersion(range) => conditions.version = Some(range.to_string()),
            Condition::VersionRange(range) => conditions.version = Some(range.to_string()),
            Condition::NewPackage(age_ms) => conditions.new_package = Some(age(*age_ms)),
            Condition::InstallScripts => conditions.install_scripts = Some(true),
            Condition::ProvenanceDropped => conditions.provenance_dropped = Some(true),
            Condition::Severity(least) => conditions.severity = Some(least.as_str().to_owned()),
        }
    }
    conditions
}

pub fn parse_private_names(policy: &api::Policy) -> Result<Vec<Pattern>, Rejection> {
    policy.private_names.iter().map(|name| Pattern::parse(name)).collect()
}

pub fn parse_rules(policy: &api::Policy) -> Result<Vec<Rule>, Rejection> {
    policy.rule.iter().map(parse_rule).collect()
}

pub fn parse_rule(rule: &api::Rule) -> Result<Rule, Rejection> {
    parse_fields(rule).map_err(|mut rejection| {
        rejection.sentence = format!("rule {:?}: {}", rule.name, rejection.sentence);
        rejection
    })
}

fn parse_fields(rule: &api::Rule) -> Result<Rule, Rejection> {
    let (effect, conditions) = match (&rule.hide, &rule.deny, &rule.allow) {
        (Some(conditions), None, None) => (Effect::Hide, conditions),
        (None, Some(conditions), None) => (Effect::Deny, conditions),
        (None, None, Some(conditions)) => (Effect::Allow, conditions),
        _ => {
            return invalid("it needs exactly one of `hide`, `deny` and `allow`");
        }
    };

    // Other rules only refuse too much if they are misread, and files of earlier releases must stay valid.
    if effect == Effect::Allow {
        must_negate_nothing(conditions)?;
        must_have_operator(conditions)?;
    }

    Ok(Rule {
        name: rule.name.clone(),
        effect,
        conditions: parse_conditions(conditions)?,
        overrides: rule.overrides.clone(),
        watch: rule.watch,
        reason: rule.reason.clone(),
        until_ms: rule.until.as_deref().map(parse_end).transpose()?,
    })
}

fn parse_conditions(conditions: &Conditions) -> Result<Vec<Condition>, Rejection> {
    let mut parsed = Vec::new();
    if let Some(name) = &conditions.upstream {
        parsed.push(Condition::Upstream(UpstreamName::parse(name)?));
    }
    if let Some(pattern) = &conditions.krate {
        parsed.push(Condition::Crate(Pattern::parse(pattern)?));
    }
    if let Some(requirement) = &conditions.version {
        parsed.push(parse_version(requirement, conditions.package.as_deref())?);
    }
    if let Some(age) = &conditions.younger_than {
        parsed.push(Condition::YoungerThan(parse_age(age)?));
    }
    if conditions.removed_upstream == Some(true) {
        parsed.push(Condition::RemovedUpstream);
    }
    if let Some(pattern) = &conditions.advisory {
        parsed.push(Condition::Advisory(AdvisoryPattern::parse(pattern)?));
    }
    if let Some(allowed) = &conditions.license_outside {
        parsed.push(Condition::LicenseOutside(allowed.clone()));
    }
    if let Some(pattern) = &conditions.package {
        parsed.push(Condition::Package(Pattern::parse(pattern)?));
    }
    if let Some(age) = &conditions.new_package {
        parsed.push(Condition::NewPackage(parse_age(age)?));
    }
    if conditions.install_scripts == Some(true) {
        parsed.push(Condition::InstallScripts);
    }
    if conditions.provenance_dropped == Some(true) {
        parsed.push(Condition::ProvenanceDropped);
    }
    if let Some(least) = &conditions.severity {
        parsed.push(Condition::Severity(Severity::parse(least)?));
    }
    Ok(parsed)
}

/// `false` is the same as no condition, so a rule would allow more than it seems to. Generated clients send it in each rule, which is harmless for
/// a single version.
fn must_negate_nothing(allowed: &Conditions) -> Result<(), Rejection> {
    let exact = allowed.version.as_deref().and_then(Condition::exact_version);
    let is_about_crates = allowed.krate.is_some();
    for (name, value, matters) in [
        ("removed_upstream", allowed.removed_upstream, true),
        ("install_scripts", allowed.install_scripts, !is_about_crates),
        ("provenance_dropped", allowed.provenance_dropped, !is_about_crates),
    ] {
        if value == Some(false) && matters && exact.is_none() {
            return invalid(format!(
                "`{name}` can only be `true` here. Leave it out to allow all versions, and refuse the unwanted ones in another rule with `{name} = true`"
            ));
        }
    }
    Ok(())
}

/// `1.2.3` is a range for cargo, but one version for npm. Both agree about `1`, `0.2` and `0.0.3`. Stored rules are shown with their operator.
fn must_have_operator(allowed: &Conditions) -> Result<(), Rejection> {
    let is_about_npm = allowed.package.as_ref().is_some_and(|it| it.starts_with("npm:"));
    let Some(requirement) = allowed.version.as_ref().filter(|_| is_about_npm) else {
        return Ok(());
    };

    let is_bare = |comparison: &&str| {
        let numbers = comparison.split(['-', '+']).next().unwrap_or_default();
        let is_wider = numbers.trim_start_matches("0.").contains('.') || comparison.contains('-');
        is_wider && numbers.chars().all(|it| it.is_ascii_digit() || it == '.')
    };
    match requirement.split(',').map(str::trim).find(is_bare) {
        Some(bare) => invalid(format!(
            "ambiguous version `{bare}`: write `={bare}` for only this one, or `^{bare}` to include later compatible versions"
        )),
        None => Ok(()),
    }
}

/// Not all versions of public packages are semantic ones, but an exception must be able to name each of them. Python has its own syntax, and so
/// have Maven, Go and Ruby together.
fn parse_version(text: &str, package: Option<&str>) -> Result<Condition, Rejection> {
    let exact = package.and_then(|_| Condition::exact_version(text));
    let format = package.and_then(|names| Format::named(names.split_once(':')?.0));
    if format.is_some_and(|it| it.facts().has_comparison_ranges) {
        // This also refuses `=2.x` and `=~1.2`, which would never match.
        let range = VersionRange::parse(text)?;
        return Ok(exact.unwrap_or(Condition::VersionRange(range)));
    }
    if format == Some(Format::Pypi) {
        // `=~1.2` and `=latest` would never match.
        let valid = exact.filter(|_| PythonVersion::parse(&text[1..]).is_ok());
        return valid.map_or_else(|| PythonRange::parse(text).map(Condition::PythonVersion), Ok);
    }
    match Requirement::parse(text) {
        Ok(requirement) => Ok(Condition::Version(requirement)),
        Err(_) if package.is_none() && PythonRange::parse(text).is_ok() => invalid(format!(
            "`{text}` is a range of Python versions, so the rule must name Python packages; add `package = \"pypi:*\"`"
        )),
        Err(rejection) => exact.ok_or(rejection),
    }
}

/// Formats an age like `12h`.
fn age(age_ms: u64) -> String {
    let unit = UNITS.iter().find(|(_, unit_ms)| age_ms.is_multiple_of(*unit_ms));
    match unit {
        Some((names, unit_ms)) => format!("{}{}", age_ms / unit_ms, names[0]),
        // Ages are written in seconds or more.
        None => format!("{}s", age_ms / 1000),
    }
}

/// Parses an age in a policy or a retention rule, and returns milliseconds.
pub fn parse_age(text: &str) -> Result<u64, Rejection> {
    // `M` usually means months, so it must not become minutes.
    let lowercase = text.trim().replace('M', "month").to_ascii_lowercase();
    let parsed = UNITS.iter().find_map(|(names, unit_ms)| {
        let digits = names.iter().find_map(|name| lowercase.strip_suffix(name))?;
        let number: u64 = digits.trim_end().parse().ok()?;
        number.checked_mul(*unit_ms).filter(|age_ms| *age_ms > 0)
    });
    parsed.ok_or_else(|| {
        Rejection::invalid(format!("invalid age {text:?}: expected `1d`, `12h` or `2w`"))
    })
}

fn parse_end(text: &str) -> Result<u64, Rejection> {
    if let Ok(day) = text.parse::<Day>() {
        return Ok(day.plus(1).start().ms());
    }
    parse_rfc3339(text).ok_or_else(|| {
        Rejection::invalid(format!(
            "invalid end {text:?}: expected `2027-03-01` or `2027-03-01T12:00:00Z`"
        ))
    })
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::json;

    use super::*;

    fn parsed(file: serde_json::Value) -> Result<Vec<Rule>, Rejection> {
        let policy = serde_json::from_value(file).expect("known fields");
        parse_rules(&policy)
    }

    #[test]
    fn the_initial_policy_is_shown_as_people_write_it() {
        let shown = policy_to_api(&Policy::default(), false);
        let expected = json!({
            "contact": "",
            "private_names": [],
            "rule": [
                { "name": "a day old", "hide": { "younger_than": "1d" } },
                { "name": "malware", "deny": { "advisory": "malicious" } },
                { "name": "removed", "deny": { "removed_upstream": true } },
            ],
        });
        assert_eq!(serde_json::to_value(&shown).expect("plain data"), expected);
        let rules: Vec<Rule> = Policy::default().rules.into_values().collect();
        assert_eq!(parse_rules(&shown), Ok(rules));
    }

    #[test]
    fn every_field_survives_parsing_and_formatting() {
        let rule = json!({
            "name": "ring",
            "allow": {
                "upstream": "crates-io", "crate": "ring", "version": "=0.17.14", "younger_than": "36h",
                "removed_upstream": true, "advisory": "RUSTSEC-2026-0001", "license_outside": ["MIT"],
            },
            "overrides": ["licenses", "RUSTSEC-2026-0002"],
            "reason": "SEC-1234",
            "until": "2027-03-02T00:00:00Z",
        });
        let rules = parsed(json!({ "rule": [rule.clone()] })).expect("a valid rule");
        let shown = serde_json::to_value(rule_to_api(&rules[0])).expect("plain data");
        assert_eq!(shown, rule);
    }

    #[test]
    fn conditions_of_public_packages_survive_parsing_and_formatting() {
        let rule = json!({
            "name": "all",
            "deny": {
                "package": "npm:@types/*", "version": "=1.0.0beta", "new_package": "30d", "install_scripts": true,
                "provenance_dropped": true, "severity": "high",
            },
        });
        let rules = parsed(json!({ "rule": [rule.clone()] })).expect("a valid rule");
        let shown = serde_json::to_value(rule_to_api(&rules[0])).expect("plain data");
        assert_eq!(shown, rule);
        assert!(parse_version("=1.0.0beta", None).is_err());
        assert!(parse_version("=1.0.0 || =2.0.0", Some("npm:a")).is_err());
    }

    #[test]
    fn versions_of_python_packages_have_the_syntax_of_python() {
        for version in ["==1.2.*", "~=1.2", ">=1,<2", "=2.32", "=1!2.0+cpu"] {
            let rule =
                json!({ "name": "a", "deny": { "package": "pypi:Django*", "version": version } });
            let rules = parsed(json!({ "rule": [rule.clone()] })).expect("a valid rule");
            assert_eq!(json!(rule_to_api(&rules[0])), rule);
        }
        assert_snapshot!(parse_version("^1.2", Some("pypi:a")).unwrap_err(), @"invalid range of Python versions `^1.2`: expected something like `==1.2.3`, `==1.2.*`, `~=1.2` or `>=1.2, <2`");
        assert_snapshot!(parse_version("~=1.2", None).unwrap_err(), @r#"`~=1.2` is a range of Python versions, so the rule must name Python packages; add `package = "pypi:*"`"#);
    }

    #[test]
    fn versions_of_maven_go_ruby_and_images_need_not_be_semantic() {
        let digest = format!("=sha256:{}", "0".repeat(64));
        for (package, version) in [
            ("maven:org.example.*", ">=2.0-beta9, <2.9.10.8"),
            ("maven:org.example:Kit", "=1.0"),
            ("go:example.net/Kit", "=v2.0.0+incompatible"),
            ("gem:rails", "<6.1.7.3"),
            ("image:hub/library/*", &digest),
        ] {
            let rule = json!({ "name": "a", "deny": { "package": package, "version": version } });
            let rules = parsed(json!({ "rule": [rule.clone()] })).expect("a valid rule");
            assert_eq!(json!(rule_to_api(&rules[0])), rule);
            assert_eq!(cratekeeper_domain::validate_policy("", &[], &rules), Ok(()));
        }
        assert_snapshot!(parse_version("[1,2)", Some("maven:*")).unwrap_err(), @"invalid range of versions `[1,2)`: expected something like `=1.2.3` or `>=1.2, <2.0.1.4`");
    }

    #[test]
    fn an_empty_policy_is_no_policy_without_rules() {
        let parsed = |text: &str| serde_json::from_str::<api::Policy>(text);
        let refused = parsed("{}").expect_err("the rules are missing");
        assert!(refused.to_string().starts_with("missing field `rule`"));
        assert_eq!(parsed(r#"{"rule": []}"#).expect("no rules").rule, []);
    }

    #[test]
    fn an_end_without_a_time_includes_the_day() {
        assert_eq!(parse_end("2027-03-01").ok(), parse_rfc3339("2027-03-02T00:00:00Z"));
    }

    #[test]
    fn ages_are_shown_in_units_that_all_releases_read() {
        let written = ["2w", " 2 Weeks ", "1y", "1 day", "3days", "36h", "1m", "90m", "61s"];
        let shown = written.map(|text| age(parse_age(text).unwrap()));
        assert_eq!(shown, ["14d", "14d", "365d", "1d", "3d", "36h", "1m", "90m", "61s"]);

        for text in ["1M", "1mo", "2 months", "1ms", "1.5d", "0d", "d", "1"] {
            assert!(parse_age(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_error_for_an_invalid_rule_names_it() {
        let refused = |rule: serde_json::Value| parsed(json!({ "rule": [rule] })).unwrap_err();
        assert_snapshot!(refused(json!({ "name": "a" })), @r#"rule "a": it needs exactly one of `hide`, `deny` and `allow`"#);
        assert_snapshot!(refused(json!({ "name": "a", "hide": { "younger_than": "1 month" } })), @r#"rule "a": invalid age "1 month": expected `1d`, `12h` or `2w`"#);
        assert_snapshot!(refused(json!({ "name": "a", "hide": { "crate": "*" }, "until": "soon" })), @r#"rule "a": invalid end "soon": expected `2027-03-01` or `2027-03-01T12:00:00Z`"#);
    }
}
