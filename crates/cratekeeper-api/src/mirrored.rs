//! Mirrored packages and versions as people name them in exceptions and denials, such as `npm/debug@4.4.2`.

use std::str::FromStr;

use cratekeeper_domain::format::plain::{UNDATED, date_of_version};
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{
    Condition, ContentDigest, Format, Pattern, Rejection, shown, split_at_colon,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::{Conditions, Rule, UpstreamList};

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_').remove(b':');

/// What an exception or a denial is about: a version, all versions of a crate, or all crates with a prefix. Only the registry knows the format of an
/// upstream, so it turns `crate` into `package` where that is necessary.
#[derive(Debug, Clone)]
pub struct MirroredSelector {
    pub text: String,
    pub conditions: Conditions,
    /// The input, in which a colon is still a colon.
    typed: String,
}

impl FromStr for MirroredSelector {
    type Err = String;

    fn from_str(text: &str) -> Result<MirroredSelector, String> {
        let (upstream, krate) = split_upstream(text)?;
        let tagged = split_at_colon(text).and_then(|_| krate.rsplit_once(':'));
        let parts = split_version(krate).or(tagged);
        let (krate, version) = match parts {
            Some((krate, _)) if krate.ends_with('*') => {
                return Err("a version needs the full name of its crate".to_owned());
            }
            Some((krate, version)) => (krate, Some(format!("={version}"))),
            None => (krate, None),
        };
        Ok(MirroredSelector {
            // Rules are named after this text, so both ways to write a version must find them.
            text: parts.map_or_else(
                || text.to_owned(),
                |(name, version)| format!("{upstream}/{name}@{version}"),
            ),
            conditions: Conditions {
                upstream: Some(upstream.to_owned()),
                krate: Some(krate.to_owned()),
                version,
                ..Conditions::default()
            },
            typed: text.to_owned(),
        })
    }
}

impl MirroredSelector {
    pub fn upstream(&self) -> &str {
        self.conditions.upstream.as_deref().unwrap_or_default()
    }

    /// Returns the format of its upstream, if that has public packages.
    pub fn format(&self, mirrors: Option<&UpstreamList>) -> Option<Format> {
        let mut upstreams = mirrors?.upstreams.iter();
        let upstream = upstreams.find(|it| self.conditions.upstream.as_ref() == Some(&it.name))?;
        Format::named(upstream.format.as_deref()?)
    }

    /// Reads the input again if the upstream has paths, which can contain `:` and `@`. A rule is about every content of a path, so a date is dropped.
    pub fn for_format(self, format: Option<Format>) -> Result<MirroredSelector, String> {
        let Some(of_paths) = format.filter(|it| it.facts().mirrors_paths) else {
            return Ok(self);
        };
        let (upstream, path) = split_upstream(split_date(&self.typed).0)?;
        if !path.contains('/') && split_version(path).is_some() {
            return Err(format!(
                "the files of `{upstream}` have paths, and no names or versions. Expected a path or its beginning, such as `{upstream}/pool/main/x/xz-utils/*`. If `@` is part of the name of a file, write `%40`"
            ));
        }

        let rest = if path.ends_with('/') { "*" } else { "" };
        let prefix = format!("{}:/", of_paths.as_str());
        let pattern = Pattern::parse(&format!("{prefix}{path}{rest}")).map_err(|it| it.sentence)?;
        format!("{upstream}/{}", &pattern.as_str()[prefix.len()..]).parse()
    }

    pub fn denial_name(&self) -> String {
        format!("{} denied", self.text)
    }

    /// `format` is that of the upstream, if it has public packages.
    pub fn denial(&self, format: Option<Format>, reason: Option<&str>) -> Result<Rule, Rejection> {
        let version = self.conditions.version.as_deref();
        if !version.is_none_or(|exact| is_number(exact, format)) {
            return invalid(format!(
                "nothing was denied: expected a version such as `1.2.3` in `{}`, and no tag or range. Without `@` and a version, all versions are denied",
                shown(&self.text)
            ));
        }
        Ok(Rule {
            name: self.denial_name(),
            hide: None,
            deny: Some(self.conditions.clone()),
            allow: None,
            overrides: Vec::new(),
            watch: false,
            reason: reason.map(str::to_owned),
            until: None,
        })
    }
}

/// Returns what the rule with this name denies, such as `npm/debug@4.4.2`, if `policy deny` has added it. People never chose its name.
pub fn denied_target(rule: &str) -> Option<&str> {
    rule.strip_suffix(" denied").filter(|it| it.contains('/'))
}

/// Returns the clause that says which rule refuses a version.
pub fn refusal_clause(rule: &str) -> String {
    match denied_target(rule) {
        Some(target) => format!("the policy denies {target}"),
        None => format!("rule \"{rule}\" refuses it"),
    }
}

/// Returns the path and query of the page of a version. `id` is a valid one, such as `npm/@types/node`. A path has neither a version
/// nor a page, so its result is the page with the rules of its upstream.
pub fn version_page(id: &str, version: &str) -> String {
    if let (Some((upstream, _)), "") = (id.split_once('/'), version) {
        return format!("/mirrors/{upstream}?tab=rules");
    }

    format!("/upstream/{id}?version={}", utf8_percent_encode(version, ENCODED))
}

/// A rule compares `=latest` and `=v1.2.3` as texts, which only versions of some formats are.
fn is_number(exact: &str, format: Option<Format>) -> bool {
    let number = match format {
        Some(Format::Go) => exact[1..].trim_start_matches('v'),
        // Maven has versions such as `Hoxton.RELEASE`.
        Some(Format::Maven) => {
            return !["=latest", "=release", "=all"].contains(&&*exact.to_lowercase())
                && Condition::exact_version(exact).is_some();
        }
        _ => &exact[1..],
    };
    // A rule would read `1.0.1,2.0.0` as two conditions, which no version meets.
    let is_one = !number.contains(',') && !number.ends_with('.');
    (is_one && number.starts_with(|it: char| it.is_ascii_digit()))
        || ContentDigest::parse(number).is_ok()
}

/// Separates the name of a mirror from the rest. In `@types/node` and `npm:@types/node`, the slash ends a scope instead.
pub fn split_upstream(text: &str) -> Result<(&str, &str), &'static str> {
    text.split_once('/')
        .filter(|(upstream, _)| !upstream.contains(['@', ':']))
        .ok_or("expected the name of a mirror and a slash first, as in `crates-io/serde@1.0.0` or `npm/@types/node@20.0.0`")
}

/// Separates a name from its version. The `@` of a scope, as in `@types/node`, belongs to the name.
pub fn split_version(text: &str) -> Option<(&str, &str)> {
    text.rsplit_once('@').filter(|(name, _)| !name.is_empty())
}

/// Like [`split_version`], for the path of a plain file, whose version is its date.
pub fn split_date(text: &str) -> (&str, Option<&str>) {
    let is_date = |version: &str| version == UNDATED || date_of_version(version).is_some();
    match split_version(text) {
        Some((path, version)) if is_date(version) => (path, Some(version)),
        _ => (text, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_path_is_taken_for_a_version() {
        let read = |typed: &str| typed.parse::<MirroredSelector>()?.for_format(Some(Format::File));
        for (typed, text) in [
            ("debian/pool/b_1:2+c.deb", "debian/pool/b_1%3A2+c.deb"),
            ("debian/./icons@2.tar.gz", "debian/icons%402.tar.gz"),
            ("debian/pool/a.deb@20261230.080000", "debian/pool/a.deb"),
            ("debian/pool/a.deb@undated", "debian/pool/a.deb"),
            ("debian/pool/b_1:*", "debian/pool/b_1%3A*"),
            ("debian/*", "debian/*"),
            ("debian/pool/xz/", "debian/pool/xz/*"),
        ] {
            let selector = read(typed).unwrap();
            assert_eq!((&*selector.text, selector.conditions.version), (text, None));
        }
        assert!(read("debian/../a").is_err());
        assert!(read("debian/xz-utils@5.6.0-0.2").is_err());
    }

    #[test]
    fn only_the_generated_name_of_a_denial_is_reworded() {
        let selector: MirroredSelector = "npm/is-odd@3.0.1".parse().unwrap();
        let clauses = [&selector.denial_name(), "GPL denied"].map(refusal_clause);
        insta::assert_snapshot!(clauses.join(", "), @r#"the policy denies npm/is-odd@3.0.1, rule "GPL denied" refuses it"#);
    }

    #[test]
    fn a_version_stays_one_value_in_the_address_of_its_page() {
        insta::assert_snapshot!(version_page("npm/@a/b", "1.0+x &#é"), @"/upstream/npm/@a/b?version=1.0%2Bx%20%26%23%C3%A9");
    }
}
