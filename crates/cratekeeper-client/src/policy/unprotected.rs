//! Warns if builds can download known malware from an upstream with public packages, or if a rule does less than it seems to.

use cratekeeper_api::policy_file::parse_rules;
use cratekeeper_api::{Policy, UpstreamList};
use cratekeeper_base::now_ms;
use cratekeeper_domain::{Condition, Effect, Format, Rule};

use super::exceptions::mirrors;
use crate::client::Api;
use crate::print::note;

/// Says nothing if the token may not list the upstreams.
pub(super) async fn warn(policy: &Policy, api: &Api) {
    let (Some(list), Ok(rules)) = (mirrors(api).await, parse_rules(policy)) else {
        return;
    };
    for rule in rules.iter().filter(|it| !it.name.contains('/')) {
        if let Some(problem) =
            without_effect(rule, &list).or_else(|| spared_crates(rule, &rules, &list))
        {
            note(format!("warning: the rule \"{}\" {problem}", rule.name));
        }
    }

    for upstream in &list.upstreams {
        let named = upstream.format.as_deref().and_then(Format::named);
        let Some(format) = named.filter(|it| it.facts().is_in_osv) else {
            continue;
        };
        let name = &upstream.name;
        if !rules.iter().any(|it| it.denies_malware_of(name, format, now_ms())) {
            note(format!(
                "warning: no rule refuses malware from the upstream `{name}`; add {{ name = \"malware from {name}\", deny = {{ upstream = \"{name}\", advisory = \"malicious\" }} }}"
            ));
        }
        if upstream.has_advisories == Some(false) {
            note(format!(
                "warning: the node learns of no malware from the upstream `{name}`; set policy.osv on all nodes"
            ));
        }
    }
}

/// Returns why no package of the rule's upstream can match it.
fn without_effect(rule: &Rule, list: &UpstreamList) -> Option<String> {
    let name = rule.upstream()?.as_str();
    let Some(upstream) = list.upstreams.iter().find(|it| it.name == name) else {
        return Some(format!("has no effect: this registry has no upstream `{name}`"));
    };

    let format = upstream.format.as_deref().map_or(Some(Format::Crate), Format::named)?;
    let names_other_format = rule.conditions.iter().any(|it| matches!(it, Condition::Crate(names) | Condition::Package(names) if names.format() != format));
    let can_match = match format {
        Format::Crate => rule.can_match_crates(),
        _ => !format.facts().mirrors_paths || rule.can_match_paths(),
    };
    (names_other_format || !can_match).then(|| {
        format!("has no effect: nothing from the upstream `{name}` can meet its conditions")
    })
}

/// Returns advice for a rule about `severity` without an upstream, unless each upstream of crates has its own.
fn spared_crates(rule: &Rule, all: &[Rule], list: &UpstreamList) -> Option<String> {
    if !rule.needs_upstream_for_crates() {
        return None;
    }

    let rating = all.iter().filter(|it| it.effect != Effect::Allow && it.severity().is_some());
    let covered = Vec::from_iter(rating.filter_map(Rule::upstream).map(ToString::to_string));
    let spared =
        list.upstreams.iter().find(|it| it.format.is_none() && !covered.contains(&it.name))?;
    Some(format!(
        "matches no crate, because `severity` needs their upstream. For crates, add a rule with `upstream = \"{}\"`",
        spared.name
    ))
}
