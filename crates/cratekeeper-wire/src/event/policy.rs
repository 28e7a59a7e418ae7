//! Events of the policy for mirrored crates ⇄ their payloads. Commands contain the same rules and advisories.

use cratekeeper_domain::{
    Advisory, AdvisoryKind, AdvisoryPattern, CanonicalName, Condition, Effect, Pattern,
    PolicyEvent, PythonRange, Rejection, Requirement, Rule, Severity, UpstreamName, VersionRange,
};
use prost::Message;

use crate::DecodeError;
use crate::pb::event as pb;
use crate::pb::event::condition::Condition as Oneof;
use crate::scalar::{decode_patterns, encode_patterns};

pub(super) fn encode(event: &PolicyEvent) -> Vec<u8> {
    match event {
        PolicyEvent::RuleSet { rule } => {
            let rule = Some(encode_rule(rule));
            pb::RuleSet { rule }.encode_to_vec()
        }
        PolicyEvent::RuleRemoved { name } => {
            let name = name.clone();
            pb::RuleRemoved { name }.encode_to_vec()
        }
        PolicyEvent::ContactSet { contact } => {
            let contact = contact.clone();
            pb::ContactSet { contact }.encode_to_vec()
        }
        PolicyEvent::PrivateNamesSet { patterns } => {
            let patterns = encode_patterns(patterns);
            pb::PrivateNamesSet { patterns }.encode_to_vec()
        }
        PolicyEvent::AdvisoriesRead { changed, gone } => {
            encode_advisories(changed, gone).encode_to_vec()
        }
        PolicyEvent::BundleImported { history, after, until } => {
            pb::BundleImported { history: history.clone(), after: *after, until: *until }
                .encode_to_vec()
        }
    }
}

pub(super) fn rule_set(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let rule = pb::RuleSet::decode(payload)?.rule;
    let rule = decode_rule(rule.ok_or(DecodeError::Field("rule"))?)?;
    Ok(PolicyEvent::RuleSet { rule })
}

pub(super) fn rule_removed(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let name = pb::RuleRemoved::decode(payload)?.name;
    Ok(PolicyEvent::RuleRemoved { name })
}

pub(super) fn contact_set(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let contact = pb::ContactSet::decode(payload)?.contact;
    Ok(PolicyEvent::ContactSet { contact })
}

pub(super) fn private_names_set(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let patterns = decode_patterns(&pb::PrivateNamesSet::decode(payload)?.patterns)?;
    Ok(PolicyEvent::PrivateNamesSet { patterns })
}

pub(super) fn advisories_read(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let (changed, gone) = decode_advisories(pb::AdvisoriesRead::decode(payload)?)?;
    Ok(PolicyEvent::AdvisoriesRead { changed, gone })
}

pub(super) fn bundle_imported(payload: &[u8]) -> Result<PolicyEvent, DecodeError> {
    let payload = pb::BundleImported::decode(payload)?;
    Ok(PolicyEvent::BundleImported {
        history: payload.history,
        after: payload.after,
        until: payload.until,
    })
}

pub(crate) fn encode_rule(rule: &Rule) -> pb::Rule {
    let effect = match rule.effect {
        Effect::Allow if !rule.overrides.is_empty() => pb::Effect::AllowNamed,
        Effect::Allow => pb::Effect::Allow,
        Effect::Deny => pb::Effect::Deny,
        Effect::Hide => pb::Effect::Hide,
    };
    pb::Rule {
        name: rule.name.clone(),
        effect: effect.into(),
        conditions: rule.conditions.iter().map(encode_condition).collect(),
        watch: rule.watch,
        reason: rule.reason.clone(),
        until_ms: rule.until_ms,
        overrides: rule.overrides.clone(),
    }
}

pub(crate) fn decode_rule(rule: pb::Rule) -> Result<Rule, DecodeError> {
    let effect = match pb::Effect::try_from(rule.effect) {
        // An exception must never turn into one that allows everything.
        Ok(pb::Effect::Allow) if rule.overrides.is_empty() => Effect::Allow,
        Ok(pb::Effect::AllowNamed) if !rule.overrides.is_empty() => Effect::Allow,
        Ok(pb::Effect::Deny) => Effect::Deny,
        Ok(pb::Effect::Hide) => Effect::Hide,
        Ok(pb::Effect::Unspecified | pb::Effect::Allow | pb::Effect::AllowNamed) | Err(_) => {
            return Err(DecodeError::Field("effect"));
        }
    };
    let conditions = rule.conditions.into_iter().map(decode_condition);
    Ok(Rule {
        name: rule.name,
        effect,
        conditions: conditions.collect::<Result<_, _>>()?,
        watch: rule.watch,
        overrides: rule.overrides,
        reason: rule.reason,
        until_ms: rule.until_ms,
    })
}

fn encode_condition(condition: &Condition) -> pb::Condition {
    let condition = match condition {
        Condition::Upstream(upstream) => Oneof::Upstream(upstream.to_string()),
        Condition::Crate(pattern) => Oneof::Krate(pattern.to_string()),
        Condition::Version(requirement) => Oneof::Version(requirement.to_string()),
        Condition::YoungerThan(age_ms) => Oneof::YoungerThanMs(*age_ms),
        Condition::RemovedUpstream => Oneof::RemovedUpstream(pb::RemovedUpstream {}),
        Condition::Advisory(pattern) => Oneof::Advisory(pattern.to_string()),
        Condition::LicenseOutside(names) => {
            let names = names.clone();
            Oneof::LicenseOutside(pb::Licenses { names })
        }
        Condition::Package(pattern) => Oneof::Package(pattern.to_string()),
        Condition::ExactVersion(text) => Oneof::ExactVersion(text.clone()),
        Condition::PythonVersion(range) => Oneof::PythonVersion(range.to_string()),
        Condition::VersionRange(range) => Oneof::VersionRange(range.to_string()),
        Condition::NewPackage(age_ms) => Oneof::NewPackageMs(*age_ms),
        Condition::InstallScripts => Oneof::InstallScripts(pb::InstallScripts {}),
        Condition::ProvenanceDropped => Oneof::ProvenanceDropped(pb::ProvenanceDropped {}),
        Condition::Severity(least) => Oneof::Severity(least.as_str().to_owned()),
    };
    pb::Condition { condition: Some(condition) }
}

fn decode_condition(condition: pb::Condition) -> Result<Condition, DecodeError> {
    let condition = condition.condition;
    Ok(match condition.ok_or(DecodeError::Field("condition"))? {
        Oneof::Upstream(name) => Condition::Upstream(UpstreamName::parse(&name)?),
        Oneof::Krate(pattern) => Condition::Crate(Pattern::parse(&pattern)?),
        Oneof::Version(requirement) => Condition::Version(Requirement::parse(&requirement)?),
        Oneof::YoungerThanMs(age_ms) => Condition::YoungerThan(age_ms),
        Oneof::RemovedUpstream(_) => Condition::RemovedUpstream,
        Oneof::Advisory(pattern) => Condition::Advisory(AdvisoryPattern::parse(&pattern)?),
        Oneof::LicenseOutside(licenses) => Condition::LicenseOutside(licenses.names),
        Oneof::Package(pattern) => Condition::Package(Pattern::parse(&pattern)?),
        Oneof::ExactVersion(text) => Condition::ExactVersion(text),
        Oneof::PythonVersion(range) => Condition::PythonVersion(PythonRange::parse(&range)?),
        Oneof::VersionRange(range) => Condition::VersionRange(VersionRange::parse(&range)?),
        Oneof::NewPackageMs(age_ms) => Condition::NewPackage(age_ms),
        Oneof::InstallScripts(_) => Condition::InstallScripts,
        Oneof::ProvenanceDropped(_) => Condition::ProvenanceDropped,
        Oneof::Severity(least) => Condition::Severity(Severity::parse(&least)?),
    })
}

pub(crate) fn encode_advisories(changed: &[Advisory], gone: &[String]) -> pb::AdvisoriesRead {
    pb::AdvisoriesRead {
        changed: changed.iter().map(encode_advisory).collect(),
        gone: gone.to_vec(),
    }
}

pub(crate) fn decode_advisories(
    read: pb::AdvisoriesRead,
) -> Result<(Vec<Advisory>, Vec<String>), DecodeError> {
    let changed = read.changed.iter().map(decode_advisory);
    Ok((changed.collect::<Result<_, _>>()?, read.gone))
}

fn encode_advisory(advisory: &Advisory) -> pb::Advisory {
    let kind = match advisory.kind {
        AdvisoryKind::Malicious => pb::AdvisoryKind::Malicious,
        AdvisoryKind::Vulnerable => pb::AdvisoryKind::Vulnerable,
        AdvisoryKind::Unsound => pb::AdvisoryKind::Unsound,
        AdvisoryKind::Unmaintained => pb::AdvisoryKind::Unmaintained,
        AdvisoryKind::Notice => pb::AdvisoryKind::Notice,
    };
    let texts = |requirements: &[Requirement]| -> Vec<String> {
        requirements.iter().map(Requirement::to_string).collect()
    };
    pb::Advisory {
        id: advisory.id.clone(),
        package: advisory.package.to_string(),
        kind: kind.into(),
        patched: texts(&advisory.patched),
        unaffected: texts(&advisory.unaffected),
        severity: advisory.severity.map_or("", Severity::as_str).to_owned(),
        reported_s: advisory.reported_s,
    }
}

fn decode_advisory(advisory: &pb::Advisory) -> Result<Advisory, DecodeError> {
    let kind = match pb::AdvisoryKind::try_from(advisory.kind) {
        Ok(pb::AdvisoryKind::Malicious) => AdvisoryKind::Malicious,
        Ok(pb::AdvisoryKind::Vulnerable) => AdvisoryKind::Vulnerable,
        Ok(pb::AdvisoryKind::Unsound) => AdvisoryKind::Unsound,
        Ok(pb::AdvisoryKind::Unmaintained) => AdvisoryKind::Unmaintained,
        Ok(pb::AdvisoryKind::Notice) => AdvisoryKind::Notice,
        Ok(pb::AdvisoryKind::Unspecified) | Err(_) => return Err(DecodeError::Field("kind")),
    };
    let parse = |texts: &[String]| -> Result<Vec<Requirement>, Rejection> {
        texts.iter().map(|text| Requirement::parse(text)).collect()
    };
    Ok(Advisory {
        id: advisory.id.clone(),
        package: CanonicalName::parse(&advisory.package)?,
        kind,
        patched: parse(&advisory.patched)?,
        unaffected: parse(&advisory.unaffected)?,
        severity: Severity::parse(&advisory.severity).ok(),
        reported_s: advisory.reported_s,
    })
}
