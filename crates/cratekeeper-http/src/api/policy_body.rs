//! Reads a policy from a request.

use std::sync::Arc;

use cratekeeper_api::policy_file::{parse_private_names, parse_rules};
use cratekeeper_api::{self as api, Conditions};
use cratekeeper_domain::limits::{DENIALS_MAX, EXCEPTIONS_MAX, RULES_MAX};
use cratekeeper_domain::{Format, Pattern, Policy, Rule, validate_policy};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_services::app::{App, UNLIMITED};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::error::ApiError;
use crate::limits::{POLICY_BODY_BYTES_MAX, POLICY_BYTES_PER_DENIAL};
use crate::request::body::{IncomingBody, parse_json};

/// A valid policy, compared with the current one.
pub(super) struct NewPolicy {
    pub(super) current: Arc<Policy>,
    pub(super) contact: String,
    pub(super) private_names: Vec<Pattern>,
    /// Without the denials that stay as they are.
    pub(super) rules: Vec<Rule>,
    pub(super) removed_denials: Vec<String>,
}

/// Counts the rules of a policy. A parsed rule needs far more memory than the shortest text of one.
#[derive(Deserialize)]
struct Outline {
    rule: Vec<IgnoredAny>,
}

/// The node must have all acknowledged changes. `seen` is the change of the policy that the client has read.
pub(super) async fn read_policy(
    app: &Arc<App>,
    body: IncomingBody,
    seen: Option<u64>,
) -> Result<NewPolicy, ApiError> {
    let current = app.cluster.read().policy()?;
    let bytes_max = POLICY_BODY_BYTES_MAX + current.denials.count() * POLICY_BYTES_PER_DENIAL;
    let json = body.read_up_to(bytes_max).await?;
    current.check_seen(seen)?;

    app.read(&UNLIMITED, move |app| parse(app, &json, current)).await
}

fn parse(app: &App, json: &[u8], current: Arc<Policy>) -> Result<NewPolicy, ApiError> {
    let count = serde_json::from_slice(json).map_or(0, |it: Outline| it.rule.len());
    let count_max = RULES_MAX + EXCEPTIONS_MAX + DENIALS_MAX;
    if count > count_max {
        let message = format!("too many rules and denials: {count}, maximum {count_max}");
        return Err(ApiError::invalid(message));
    }

    let mut policy: api::Policy = parse_json(json)?;
    for rule in policy.rule.iter_mut().filter(|it| it.name.contains('/')) {
        complete(app, rule);
    }
    let (rules, private_names) = (parse_rules(&policy)?, parse_private_names(&policy)?);
    validate_policy(&policy.contact, &private_names, &rules)?;

    let removed_denials =
        if policy.keeps_denials { Vec::new() } else { current.denials_missing_in(&rules)? };
    Ok(NewPolicy {
        rules: current.without_known_denials(rules)?,
        current,
        contact: policy.contact,
        private_names,
        removed_denials,
    })
}

/// Adds what the author of an exception or a denial cannot know.
pub(super) fn complete(app: &App, rule: &mut api::Rule) {
    let is_denial = rule.deny.is_some();
    if let Some(conditions) = rule.allow.as_mut().or(rule.deny.as_mut())
        && let Some(upstream) = conditions.upstream.as_deref()
        && let Some(mirror) = app.mirrors.public_named(upstream)
    {
        name_package(conditions, mirror, is_denial);
    }
}

/// Turns the `crate` of an exception or a denial into a `package`. `policy allow npm/axios` cannot know the format of the upstream, because a token for the
/// policy may not be allowed to read anything else.
fn name_package(conditions: &mut Conditions, mirror: &PublicMirror, is_denial: bool) {
    if conditions.package.is_some() {
        return;
    }
    let Some(name) = conditions.krate.take() else {
        return;
    };
    let format = mirror.upstream.format();
    conditions.package = Some(match (format, mirror.typed_id(&name)) {
        (Format::Npm | Format::Pypi, _) => {
            format!("{}:{}", format.as_str(), name.to_ascii_lowercase())
        }
        (_, Some(id)) => id.package().to_string(),
        (Format::Image, None) => format!("image:{}/{name}", mirror.name),
        (_, None) if format.facts().mirrors_paths => format!("{}:/{name}", format.as_str()),
        (_, None) => format!("{}:{name}", format.as_str()),
    });
    // pip installs `2.0+cpu` for `==2.0`, so a denial includes such builds. An exception does not.
    if let Some(version) = &mut conditions.version
        && is_denial
        && format == Format::Pypi
        && version.starts_with('=')
        && !version.starts_with("==")
    {
        version.insert(0, '=');
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_largest_policy_fits_into_a_request() {
        use cratekeeper_domain::limits::{
            EXCEPTION_NAME_CHARS_MAX, LICENSES_PER_RULE_MAX, RULE_NAME_CHARS_MAX,
            RULE_REASON_CHARS_MAX,
        };
        let license = "BSD-3-Clause-No-Nuclear-License-2014";
        let rule = json!({
            "name": "ä".repeat(EXCEPTION_NAME_CHARS_MAX),
            "allow": { "crate": "*", "license_outside": vec![license; LICENSES_PER_RULE_MAX] },
            "reason": "ä".repeat(RULE_REASON_CHARS_MAX),
        });
        let exception = json!({
            "name": "ä".repeat(EXCEPTION_NAME_CHARS_MAX),
            "allow": { "upstream": "a".repeat(64), "crate": "a".repeat(64), "version": "1".repeat(150) },
            "overrides": ["ä".repeat(RULE_NAME_CHARS_MAX)],
            "reason": "ä".repeat(RULE_REASON_CHARS_MAX),
        });
        let bytes = [(rule, RULES_MAX), (exception, EXCEPTIONS_MAX)]
            .iter()
            .map(|(rule, count)| rule.to_string().len() * count)
            .sum::<usize>();
        assert!(bytes < POLICY_BODY_BYTES_MAX, "{bytes}");
    }
}
