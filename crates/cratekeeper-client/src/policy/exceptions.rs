//! `cratekeeper policy allow` and `disallow`: exceptions from the rules for mirrored crates and public packages. Each is a rule of its own,
//! named after what it allows, such as `crates-io/ring@0.17.14: licenses`.

use anyhow::{Context, bail, ensure};
use clap::Args;
use cratekeeper_api::exception_command::exception_command;
use cratekeeper_api::mirrored::{MirroredSelector, split_upstream};
use cratekeeper_api::policy_file::{parse_private_names, parse_rules};
use cratekeeper_api::{Policy, Rule, UpstreamList};
use cratekeeper_domain::{
    AdvisoryPattern, Condition, ContentDigest, Format, PRIVATE_NAMES, Pattern, Requirement,
    Version, is_same_version, names_version,
};

use super::explain::advice;
use super::{PATH, current};
use crate::Output;
use crate::client::as_client::{ANYTHING, send};
use crate::client::{Api, parse};
use crate::expiry::{self, Expiry};
use crate::print::{self, line, note};
use crate::upstreams::MirroredVersion;

#[derive(Debug, Args)]
pub(crate) struct AllowArguments {
    /// A version such as `crates-io/serde@1.0.0`, `npm/axios@1.14.1`, `maven/org.example:kit@1.0` or `hub/library/nginx:1.27`, a crate or package, or with `--rule` also a prefix such as `crates-io/acme-*`; may be repeated.
    #[arg(value_name = "NAME/CRATE[@VERSION]", required = true)]
    mirrored: Vec<MirroredSelector>,
    /// A rule that does not apply, `private_names`, or the ID of an accepted advisory; may be repeated. Default: all rules except those against
    /// malware.
    #[arg(long = "rule", value_name = "RULE")]
    rules: Vec<String>,
    /// Why this is safe, such as the number of a ticket.
    #[arg(long)]
    reason: String,
    /// How long: `90d`, `12h`, `8w`, a date, or a date and time with offset. Default: until `policy disallow`.
    #[arg(long = "for", value_name = "TIME")]
    lasts: Option<Expiry>,
}

#[derive(Debug, Args)]
pub(crate) struct DisallowArguments {
    /// What `policy allow` has allowed; may be repeated. A crate includes its versions.
    #[arg(value_name = "NAME/CRATE[@VERSION]", required = true)]
    mirrored: Vec<String>,
    /// End only the exception from this rule; may be repeated. Default: all exceptions of the crate or version.
    #[arg(long = "rule", value_name = "RULE")]
    rules: Vec<String>,
}

/// Replaces the tag of an image with the digest that the upstream last had for it. A rule about a tag would also cover later content.
/// A path gets its canonical spelling.
pub(super) async fn with_digest(
    mirrored: &MirroredSelector,
    mirrors: Option<&UpstreamList>,
    api: &Api,
) -> anyhow::Result<MirroredSelector> {
    let has_tag = match &mirrored.conditions.version {
        Some(exact) => ContentDigest::parse(&exact[1..]).is_err(),
        None => mirrored.text.contains(':'),
    };
    let format = mirrored.format(mirrors);
    if format != Some(Format::Image) || !has_tag {
        return (mirrored.clone().for_format(format)).map_err(anyhow::Error::msg);
    }
    let with_at_sign = mirrored.text.replacen(':', "@", 1);
    let tagged: MirroredVersion = with_at_sign.parse().map_err(anyhow::Error::msg)?;
    let answer = tagged.get(api).await;
    let found = answer.with_context(|| format!("cannot find the digest of {}", mirrored.text))?;
    let image: cratekeeper_api::MirroredVersion = parse(&found)?;
    let (upstream, _) = split_upstream(&mirrored.text).map_err(anyhow::Error::msg)?;
    let text = format!("{upstream}/{}@{}", image.name, image.version);
    text.parse().map_err(anyhow::Error::msg)
}

/// Rejects an exception that would allow far more than its author can have checked.
fn check_exception(
    mirrored: &MirroredSelector,
    rules: &[String],
    policy: &Policy,
    format: Option<Format>,
) -> anyhow::Result<()> {
    let (text, conditions) = (&mirrored.text, &mirrored.conditions);
    let is_prefix = conditions.krate.as_deref().is_some_and(|name| name.ends_with('*'));
    ensure!(
        !is_prefix || !rules.is_empty(),
        "`{text}` includes many crates, so choose the rule that does not apply to them: {}",
        names_of_rules(policy),
    );
    // `crates-io/ring@1` is about all versions that begin with 1.
    if conditions.version.as_deref().is_some_and(|it| is_one_version(it, format)) {
        return Ok(());
    }
    let against_malware = parse_rules(policy)?
        .into_iter()
        .find(|rule| rule.is_against_malware() && rules.contains(&rule.name));
    if let Some(rule) = against_malware {
        bail!(
            "the rule \"{}\" keeps malware away, and later versions can contain some, too. Choose a version, such as `crates-io/ring@1.2.3`",
            rule.name,
        );
    }
    // OSV has one such report for each package.
    if let Some(report) = rules.iter().find(|name| name.starts_with("MAL-")) {
        bail!(
            "{report} will also name later malware in this package. Choose a version, such as `npm/axios@1.14.0`"
        );
    }
    Ok(())
}

/// Returns whether a condition such as `=1.2.3` names a single version. Public packages also have versions that no requirement can name.
/// Only for crates and npm, `=1.2` means several.
fn is_one_version(condition: &str, format: Option<Format>) -> bool {
    Condition::exact_version(condition).is_some()
        && (format.is_some_and(|it| it != Format::Npm)
            || Version::parse(&condition[1..]).is_ok()
            || Requirement::parse(condition).is_err())
}

/// `policy apply` keeps rules with a slash in their names.
pub(super) fn is_exception(rule: &Rule) -> bool {
    rule.name.contains('/')
}

pub(super) fn has_ended(rule: &Rule) -> bool {
    rule.until.as_deref().is_some_and(expiry::is_past)
}

/// Rejects names that no rule has, because such an exception would change nothing.
pub(super) fn check_overrides(overrides: &[String], policy: &Policy) -> anyhow::Result<()> {
    let is_known = |name: &String| {
        let mut rules = policy.rule.iter();
        let is_advisory = || matches!(AdvisoryPattern::parse(name), Ok(AdvisoryPattern::Id(_)));
        rules.any(|rule| rule.name == *name && rule.allow.is_none())
            || name == PRIVATE_NAMES
            || (name.contains('-') && is_advisory())
    };
    if let Some(name) = overrides.iter().find(|name| !is_known(name)) {
        bail!(
            "there is no rule {name:?}: expected {}, {PRIVATE_NAMES:?}, or the ID of an advisory",
            names_of_rules(policy),
        );
    }
    Ok(())
}

fn names_of_rules(policy: &Policy) -> String {
    let rules = policy.rule.iter().filter(|rule| rule.allow.is_none() && !is_exception(rule));
    let names: Vec<String> = rules.map(|rule| format!("{:?}", rule.name)).collect();
    names.join(", ")
}

pub(super) async fn allow(
    arguments: &AllowArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let names_denial = arguments.rules.iter().any(|name| name.contains('/'));
    let (mut policy, etag) = current(api, !names_denial).await?;
    let until = arguments.lasts.map(Expiry::rfc3339).transpose()?;
    let mirrors = mirrors(api).await;
    let mut allowed = Vec::new();
    for mirrored in &arguments.mirrored {
        allowed.push(with_digest(mirrored, mirrors.as_ref(), api).await?);
    }
    let added = added(arguments, &allowed, until.as_ref(), &policy, mirrors.as_ref())?;
    // Exceptions that have ended would still count toward the maximum number.
    policy.rule.retain(|rule| {
        let has_ended = is_exception(rule) && has_ended(rule);
        !has_ended && added.iter().all(|new| new.name != rule.name)
    });
    policy.rule.extend(added);
    let answer = api.put(&PATH).header("if-match", &etag).body(&policy).await?;
    let until = until.map_or_else(String::new, |until| format!(" until {until}"));
    let rules = if arguments.rules.is_empty() {
        "all rules except those against malware".to_owned()
    } else {
        format!("\"{}\"", arguments.rules.join("\", \""))
    };
    print::answer(output, &answer, || {
        for mirrored in &allowed {
            line(format!("{} is allowed{until} despite {rules}", mirrored.text));
        }
    });
    if let Some(mirrors) = &mirrors {
        report_unknown_mirrors(&allowed, mirrors);
    }
    for mirrored in &allowed {
        if mirrored.format(mirrors.as_ref()) == Some(Format::Npm) {
            request_npm_version(&mirrored.text, api).await;
        }
        report_other_rules(&mirrored.text, api).await;
    }
    if let Some(advice) = about_copies(arguments) {
        note(advice);
    }
    Ok(())
}

/// Returns how to allow all copies of public crates, if the user has allowed one private name.
fn about_copies(arguments: &AllowArguments) -> Option<String> {
    let [mirrored] = &arguments.mirrored[..] else {
        return None;
    };
    let (upstream, name) = mirrored.text.split_once('/')?;
    let is_private = arguments.rules.iter().any(|rule| rule == PRIVATE_NAMES);
    let all = exception_command(&format!("'{upstream}/*'"), [PRIVATE_NAMES]);
    (is_private && !name.ends_with('*')).then(|| {
        format!("if this registry has copies of many public crates, allow all of them with `{all}`")
    })
}

/// `allowed` is what the arguments name, with digests instead of tags.
fn added(
    arguments: &AllowArguments,
    allowed: &[MirroredSelector],
    until: Option<&String>,
    policy: &Policy,
    mirrors: Option<&UpstreamList>,
) -> anyhow::Result<Vec<Rule>> {
    check_overrides(&arguments.rules, policy)?;
    let rules: Vec<Option<&String>> = if arguments.rules.is_empty() {
        vec![None]
    } else {
        arguments.rules.iter().map(Some).collect()
    };
    let mut added = Vec::new();
    for mirrored in allowed {
        check_exception(mirrored, &arguments.rules, policy, mirrored.format(mirrors))?;
        let (text, conditions) = (&mirrored.text, &mirrored.conditions);
        added.extend(rules.iter().copied().map(|rule| Rule {
            name: rule.map_or_else(|| text.clone(), |rule| format!("{text}: {rule}")),
            hide: None,
            deny: None,
            allow: Some(conditions.clone()),
            overrides: rule.cloned().into_iter().collect(),
            watch: false,
            reason: Some(arguments.reason.clone()),
            until: until.cloned(),
        }));
    }
    Ok(added)
}

/// Returns `None` if the call fails, which must not prevent a change of the policy.
pub(super) async fn mirrors(api: &Api) -> Option<UpstreamList> {
    api.get(&["upstreams"]).json().await.ok()
}

/// Only warns, because a rule can precede its mirror.
pub(super) fn report_unknown_mirrors(allowed: &[MirroredSelector], list: &UpstreamList) {
    for (text, conditions) in allowed.iter().map(|it| (&it.text, &it.conditions)) {
        let mut names = list.upstreams.iter().map(|it| &it.name);
        if !names.any(|name| conditions.upstream.as_ref() == Some(name)) {
            note(format!(
                "warning: `{text}` names no mirror of this registry, so its rule has no effect; `cratekeeper upstream list` shows all"
            ));
        }
    }
}

/// Lets the mirror learn what a version needs, in case no build has asked for it yet.
async fn request_npm_version(mirrored: &str, api: &Api) {
    let Ok(version) = mirrored.parse::<MirroredVersion>() else {
        return;
    };
    let path = format!("npm/{}/{}", version.krate, version.version);
    if version.get(api).await.is_err() && send(api, &path, &[], ANYTHING).await.is_err() {
        note(format!("warning: cannot check whether rules refuse what {mirrored} needs"));
    }
}

/// Reports if other rules still refuse a version, or one that it needs.
pub(super) async fn report_other_rules(mirrored: &str, api: &Api) {
    let Ok(version) = mirrored.parse::<MirroredVersion>() else {
        return;
    };
    // The mirror may not know the version yet.
    let Ok(recorded) = version.get(api).json::<cratekeeper_api::MirroredVersion>().await else {
        return;
    };

    if recorded.in_use.is_some()
        && recorded.refused_by.is_empty()
        && !recorded.refused_parts.is_empty()
        && let Some(command) = advice(&version, &recorded)
    {
        note(format!(
            "warning: rules still refuse a part of the release {mirrored}, and clients silently leave out optional packages; {command}"
        ));
    } else if !recorded.refused_by.is_empty() || !recorded.refused_parts.is_empty() {
        note(format!(
            "other rules still refuse {mirrored}, or what it needs; run `cratekeeper policy explain {mirrored}`"
        ));
    }
}

pub(super) async fn disallow(
    arguments: &DisallowArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let (mut policy, etag) = current(api, true).await?;
    let (mirrors, mut removed) = (mirrors(api).await, Vec::<Rule>::new());
    for typed in &arguments.mirrored {
        let mirrored = &match typed.parse::<MirroredSelector>() {
            Ok(parsed) => with_digest(&parsed, mirrors.as_ref(), api).await?.text,
            Err(_) => typed.clone(),
        };
        let before = removed.len();
        policy.rule.retain(|rule| {
            let ends = is_exception(rule)
                && rule.allow.is_some()
                && ends(rule, mirrored, &arguments.rules);
            if ends {
                removed.push(rule.clone());
            }
            !ends
        });
        ensure!(
            removed.len() > before,
            "there is no such exception for `{mirrored}`; `cratekeeper policy show` lists all"
        );
    }
    let answer = api.put(&PATH).header("if-match", &etag).body(&policy).await?;
    print::answer(output, &answer, || {
        for exception in &removed {
            line(format!("removed exception: {}", exception.name));
        }
    });
    for advice in removed.iter().filter_map(|it| protection(it, &policy)) {
        note(advice);
    }
    Ok(())
}

/// Returns how to protect a private name again, if the end of its exception is not enough: builds that use the public crate continue.
fn protection(ended: &Rule, policy: &Policy) -> Option<String> {
    let was_released = ended.overrides.iter().any(|name| name == PRIVATE_NAMES);
    let name = ended.allow.as_ref()?.krate.as_ref();
    let name = name.filter(|_| was_released)?;
    let pattern = Pattern::parse(name).ok()?;
    let private_names = parse_private_names(policy).ok()?;
    let is_protected = private_names.iter().any(|other| other.covers(&pattern));
    (!is_protected).then(|| {
        format!(
            "if a build has already used the public `{name}`, all builds can still do so. To end that, add {name:?} to `private_names` in the policy"
        )
    })
}

/// Returns whether an exception is about `mirrored`, or a version of it, and about one of the rules, if there are any.
fn ends(exception: &Rule, mirrored: &str, rules: &[String]) -> bool {
    // After `npm/`, an `@` begins a scope.
    let rest = exception.name.strip_prefix(mirrored).filter(|_| !mirrored.ends_with('/'));
    let is_about =
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(": ") || rest.starts_with('@'));
    let mut names = exception.overrides.iter();
    (is_about || is_about_spelling(exception, mirrored))
        && (rules.is_empty() || names.any(|name| rules.contains(name)))
}

/// Names of crates, npm and Python, and versions of Python, Go and Ruby have several spellings. An exception must not survive because someone has chosen another one.
fn is_about_spelling(exception: &Rule, mirrored: &str) -> bool {
    let (Some(allowed), Ok(MirroredSelector { conditions: typed, .. })) =
        (exception.allow.as_ref(), mirrored.parse())
    else {
        return false;
    };
    let stored = allowed.package.as_ref().or(allowed.krate.as_ref());
    let Some(names) = stored.and_then(|it| Pattern::parse(it).ok()) else {
        return false;
    };

    let format = names.format();
    let text = typed.krate.map(|name| match format {
        Format::Crate => name,
        Format::Npm => format!("npm:{}", name.to_ascii_lowercase()),
        _ => format!("{}:{name}", format.as_str()),
    });
    let meant = text.and_then(|it| Pattern::parse(&it).ok());
    let is_same_name = !matches!(format, Format::Maven | Format::Image)
        && meant.is_some_and(|other| names.covers(&other) && other.covers(&names));

    let [version, wanted] = [&allowed.version, &typed.version]
        .map(|it| it.as_deref().map(|text| text.trim_start_matches('=')));
    let is_same = |one: &str, other: &str| match format {
        Format::Crate | Format::Npm => one == other,
        Format::Go => names_version(format, one, other),
        _ => is_same_version(format, one, other),
    };
    is_same_name
        && allowed.upstream == typed.upstream
        && wanted.is_none_or(|wanted| version.is_some_and(|it| is_same(wanted, it)))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use insta::assert_snapshot;
    use serde_json::json;

    use super::*;

    #[derive(Parser)]
    struct Typed {
        #[command(flatten)]
        arguments: AllowArguments,
    }

    fn policy() -> Policy {
        let initial = json!({ "rule": [
            { "name": "a day old", "hide": { "younger_than": "1d" } },
            { "name": "malware", "deny": { "advisory": "malicious" } },
            { "name": "removed", "deny": { "removed_upstream": true } },
        ] });
        serde_json::from_value(initial).expect("a policy")
    }

    /// Returns the exceptions that a command adds to the initial policy.
    fn allowed(arguments: &[&str]) -> anyhow::Result<Vec<Rule>> {
        let command = [&["allow", "--reason", "SEC-1"][..], arguments].concat();
        let typed = Typed::try_parse_from(command)?;
        let upstream = |name| json!({ "name": name, "format": name, "index": "", "source": "", "offline": false, "failures": 0, "paused_seconds": 0 });
        let mirrors = serde_json::from_value(
            json!({ "upstreams": (["npm", "pypi", "maven"].map(upstream)) }),
        )?;
        added(&typed.arguments, &typed.arguments.mirrored, None, &policy(), Some(&mirrors))
    }

    #[test]
    fn an_exception_names_its_crate_and_its_rule() {
        let shown = |arguments: &[&str]| {
            let added = allowed(arguments).expect("valid exceptions");
            let shown: Vec<String> = added.iter().map(json_text).collect();
            shown.join("\n")
        };
        assert_snapshot!(shown(&["crates-io/ring"]), @r#"{"name":"crates-io/ring","allow":{"upstream":"crates-io","crate":"ring"},"reason":"SEC-1"}"#);
        assert_snapshot!(shown(&["c/a@1.0.0", "c/b-*", "--rule", "a day old"]), @r#"
        {"name":"c/a@1.0.0: a day old","allow":{"upstream":"c","crate":"a","version":"=1.0.0"},"overrides":["a day old"],"reason":"SEC-1"}
        {"name":"c/b-*: a day old","allow":{"upstream":"c","crate":"b-*"},"overrides":["a day old"],"reason":"SEC-1"}
        "#);
        assert_eq!(
            allowed(&["c/a@1.0.0", "--rule", "malware", "--rule", "A-1"]).expect("two").len(),
            2
        );
    }

    #[test]
    fn the_scope_of_a_package_is_no_version() {
        let conditions = |arguments: &[&str]| {
            let added = allowed(arguments).expect("an exception").remove(0);
            serde_json::to_string(&added.allow).expect("plain data")
        };
        assert_snapshot!(conditions(&["npm/@types/node"]), @r#"{"upstream":"npm","crate":"@types/node"}"#);
        assert_snapshot!(conditions(&["npm/@a/b@1.0.0beta", "--rule", "removed"]), @r#"{"upstream":"npm","crate":"@a/b","version":"=1.0.0beta"}"#);
        assert!(allowed(&["npm/@a/b", "--rule", "removed"]).is_err());
    }

    #[test]
    fn a_report_about_malware_is_accepted_only_for_one_version() {
        assert!(allowed(&["npm/pad", "--rule", "MAL-2026-1"]).is_err());
        assert!(allowed(&["npm/pad@1.0.0", "--rule", "MAL-2026-1"]).is_ok());
    }

    #[test]
    fn a_short_python_version_is_one_version_but_a_range_is_not() {
        let accepts = |target| allowed(&[target, "--rule", "malware"]).is_ok();
        assert!(accepts("pypi/pad@2.32") && accepts("pypi/pad@1!2.post1"));
        assert!(accepts("maven/org.example:kit@2.3") && !accepts("maven/org.example:kit"));
        for target in
            ["pypi/pad", "pypi/pad@=2.*", "pypi/pad@2.*", "pypi/pad@=2.0.0", "npm/pad@2.32"]
        {
            assert!(!accepts(target), "{target}");
        }
    }

    #[test]
    fn an_exception_for_python_ends_in_any_spelling() {
        let conditions =
            json!({ "upstream": "pypi", "package": "pypi:zope.interface", "version": "=7.0" });
        let rule = json!({ "name": "pypi/zope.interface@7.0", "allow": conditions });
        let exception: Rule = serde_json::from_value(rule).expect("a rule");
        for (typed, expected) in [
            ("pypi/Zope_Interface", true),
            ("pypi/zope-interface@7", true),
            ("pypi/zope-interface@7.1", false),
            ("pypi/zope-*", false),
            ("npm/zope-interface", false),
        ] {
            assert_eq!(ends(&exception, typed, &[]), expected, "{typed}");
        }
    }

    fn json_text(rule: &Rule) -> String {
        serde_json::to_string(rule).expect("plain data")
    }

    #[test]
    fn an_exception_for_a_private_name_leads_to_that_for_all_copies() {
        let advice = |arguments: &[&str]| {
            let command = [&["allow", "--reason", "SEC-1"][..], arguments].concat();
            let typed = Typed::try_parse_from(command).expect("arguments");
            about_copies(&typed.arguments)
        };
        assert_snapshot!(advice(&["c/serde", "--rule", PRIVATE_NAMES]).expect("advice"), @"if this registry has copies of many public crates, allow all of them with `cratekeeper policy allow 'c/*' --rule private_names --reason TICKET`");
        assert_eq!(advice(&["c/*", "--rule", PRIVATE_NAMES]), None);
        assert_eq!(advice(&["c/serde"]), None);
    }

    #[test]
    fn an_exception_cannot_allow_too_much_by_accident() {
        let refused = |arguments: &[&str]| allowed(arguments).expect_err("too much").to_string();
        assert_snapshot!(refused(&["crates-io/*"]), @r#"`crates-io/*` includes many crates, so choose the rule that does not apply to them: "a day old", "malware", "removed""#);
        assert_snapshot!(refused(&["crates-io/ring", "--rule", "malware"]), @r#"the rule "malware" keeps malware away, and later versions can contain some, too. Choose a version, such as `crates-io/ring@1.2.3`"#);
        assert!(
            refused(&["crates-io/ring@1", "--rule", "malware"])
                .contains("Choose a version, such as")
        );
        assert!(
            refused(&["crates-io/*@1.0.0"]).contains("a version needs the full name of its crate")
        );
        assert_snapshot!(refused(&["crates-io/ring", "--rule", "license"]), @r#"there is no rule "license": expected "a day old", "malware", "removed", "private_names", or the ID of an advisory"#);
    }

    #[test]
    fn the_end_of_an_exception_explains_how_to_protect_a_private_name() {
        let released = allowed(&["c/serde", "--rule", PRIVATE_NAMES]).expect("an exception");
        let mut policy = policy();
        assert_snapshot!(protection(&released[0], &policy).expect("advice"), @r#"if a build has already used the public `serde`, all builds can still do so. To end that, add "serde" to `private_names` in the policy"#);
        policy.private_names = vec!["ser*".to_owned()];
        assert_eq!(protection(&released[0], &policy), None);
        let other = allowed(&["c/serde", "--rule", "a day old"]).expect("an exception");
        assert_eq!(protection(&other[0], &self::policy()), None);
    }

    #[test]
    fn an_exception_ends_alone_or_with_all_others_of_its_crate() {
        let exceptions = ["c/a", "c/a: b", "c/a: d", "c/a@1.0.0: b", "c/ab: b"].map(|name| Rule {
            name: name.to_owned(),
            overrides: name.split_once(": ").map(|(_, rule)| rule.to_owned()).into_iter().collect(),
            ..allowed(&[name.split_once(": ").map_or(name, |(mirrored, _)| mirrored)])
                .expect("an exception")
                .remove(0)
        });
        let ended = |mirrored: &str, rules: &[&str]| {
            let rules: Vec<String> = rules.iter().map(|rule| (*rule).to_owned()).collect();
            let ended = exceptions.iter().filter(|it| ends(it, mirrored, &rules));
            ended.map(|it| it.name.as_str()).collect::<Vec<_>>()
        };
        assert_eq!(ended("c/a", &[]), ["c/a", "c/a: b", "c/a: d", "c/a@1.0.0: b"]);
        assert_eq!(ended("c/a", &["b"]), ["c/a: b", "c/a@1.0.0: b"]);
        assert_eq!(ended("c/a: d", &[]), ["c/a: d"]);
        assert_eq!(ended("c/a@1.0.0", &[]), ["c/a@1.0.0: b"]);
    }
}
