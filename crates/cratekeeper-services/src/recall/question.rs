//! Parses the IDs and versions that a recall is about.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::RecallQuestion;
use cratekeeper_api::mirrored::split_date;
use cratekeeper_domain::limits::VERSIONS_PER_RECALL_MAX;
use cratekeeper_domain::{
    Day, Ecosystem, Format, PackageId, PublicId, Rejection, UpstreamCrateId, shown, split_at_colon,
    split_at_upstream,
};
use time::Date;
use time::macros::format_description;

use super::{RecallScope, today};
use crate::app::App;

/// Maximum length of a version. A digest with SHA-512 is the longest.
const VERSION_BYTES_MAX: usize = 135;
/// Maximum length of a name in a list of contents.
const NAME_BYTES_MAX: usize = 300;
/// How the IDs of advisories begin. A crate with such a name can be written in lower case.
const ADVISORY_PREFIXES: &str = "ALPINE CVE DEBIAN DLA DSA GHSA GO MAL PYSEC RUSTSEC UBUNTU USN";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Package {
    Public(PublicId),
    Crate(UpstreamCrateId),
    Own(PackageId),
    /// A name in an ecosystem without an upstream, such as a distribution. Only lists of contents can have it.
    Unmirrored(Ecosystem, String),
}

/// A version as the question spells it. `None` means all versions.
pub(super) type VersionFilter = Option<String>;

pub(super) struct Question {
    pub(super) packages: BTreeMap<Package, BTreeSet<VersionFilter>>,
    pub(super) advisories: BTreeSet<String>,
    pub(super) malware_since: Option<Day>,
}

impl Question {
    pub(super) fn parse(
        app: &App,
        question: &RecallQuestion,
        asker: &RecallScope,
    ) -> Result<Question, Rejection> {
        let malware_since = question.malware_since.as_deref().map(past_day);
        if question.versions.is_empty() && malware_since.is_none() {
            return Err(Rejection::invalid(
                "nothing to recall: expected a version such as `npm/debug@4.4.2`, or `malware_since`",
            ));
        }
        if question.versions.len() > VERSIONS_PER_RECALL_MAX {
            return Err(Rejection::invalid(format!(
                "too many versions for one recall: maximum {VERSIONS_PER_RECALL_MAX}"
            )));
        }
        let mut packages: BTreeMap<Package, BTreeSet<VersionFilter>> = BTreeMap::new();
        let mut advisories = BTreeSet::new();
        for text in question.versions.iter().map(|text| text.trim()) {
            if is_advisory(text) {
                advisories.insert(text.to_owned());
                continue;
            }
            let (id, version) = if is_path(app, text) { split_date(text) } else { split(text)? };
            let package = package(app, id)?;
            if !asker.may_ask_about(&package) {
                let sentence = format!("this token cannot read `{}`", shown(id));
                return Err(Rejection::forbidden(sentence));
            }
            if let Package::Public(public) = &package
                && let Some(message) = wrong_upstream(app, public)
            {
                return Err(Rejection::invalid(message));
            }
            let asked = version.map(str::to_owned);
            packages.entry(package).or_default().insert(asked);
        }
        Ok(Question { packages, advisories, malware_since: malware_since.transpose()? })
    }
}

fn is_advisory(text: &str) -> bool {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    let has_prefix = |(first, _)| ADVISORY_PREFIXES.split(' ').any(|it| it == first);
    is_plain && text.len() <= VERSION_BYTES_MAX && text.split_once('-').is_some_and(has_prefix)
}

/// An upstream of plain files is often named after its distribution. Then `debian/openssl` remains a package in lists of contents.
pub fn is_path(app: &App, text: &str) -> bool {
    split_at_upstream(text).is_some_and(|(upstream, name)| {
        app.mirrors.has_paths(upstream)
            && (name.contains('/') || unmirrored(app, upstream).is_none())
    })
}

/// Separates the ID from the version. An `@` at the beginning of a name belongs to a scope of npm.
fn split(text: &str) -> Result<(&str, Option<&str>), Rejection> {
    let parts = text.rsplit_once('@');
    let at_sign = parts.filter(|(id, _)| !id.is_empty() && !id.ends_with(['/', ':']));
    let Some((id, version)) = at_sign.or_else(|| split_at_colon(text)) else {
        return Ok((text, None));
    };
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-+_!:~".contains(&byte);
    if version.is_empty() || version.len() > VERSION_BYTES_MAX || !version.bytes().all(is_allowed) {
        return Err(Rejection::invalid(format!(
            "invalid version in `{}`: expected one exact version, such as `4.4.2`. An ID alone means all versions",
            shown(text)
        )));
    }
    Ok((id, Some(version)))
}

fn package(app: &App, id: &str) -> Result<Package, Rejection> {
    let Some((upstream, name)) = split_at_upstream(id) else {
        return PackageId::parse(id).map(Package::Own);
    };
    let is_mirrored = !app.mirrors.has_paths(upstream) || is_path(app, id);
    let found = if let Some(mirror) = app.mirrors.public_named(upstream).filter(|_| is_mirrored) {
        mirror.typed_id(name).map(Package::Public)
    } else if let Some(mirror) = app.mirrors.get(upstream) {
        mirror.krate(&name.to_ascii_lowercase()).map(Package::Crate)
    } else if let Some(ecosystem) = unmirrored(app, upstream) {
        let is_name = (1..=NAME_BYTES_MAX).contains(&name.len())
            && name.bytes().all(|byte| byte.is_ascii_graphic());
        is_name.then(|| Package::Unmirrored(ecosystem, name.to_owned()))
    } else {
        return Err(unknown_upstream(app, upstream, id));
    };
    let expected = if is_path(app, id) {
        "the whole path of one file".to_owned()
    } else {
        format!("something like `{upstream}/NAME@VERSION`")
    };
    found.ok_or_else(|| {
        Rejection::invalid(format!("invalid name in `{}`: expected {expected}", shown(id)))
    })
}

/// Returns the ecosystem with this name if a list has named it. With an upstream for it, an answer without downloads would mislead.
fn unmirrored(app: &App, name: &str) -> Option<Ecosystem> {
    let ecosystem = Ecosystem::named(name)?;
    let of_crates = app.mirrors.all().map(|_| Format::Crate);
    let mut mirrored = of_crates.chain(app.mirrors.all_public().map(|it| it.upstream.format()));
    let is_mirrored = mirrored.any(|format| ecosystem.format() == Some(format));
    (!is_mirrored && app.cluster.is_audited(ecosystem)).then_some(ecosystem)
}

/// Returns an error message if no build can have the package from this upstream. The configuration may have been different before.
fn wrong_upstream(app: &App, id: &PublicId) -> Option<String> {
    let mirror = app.mirrors.public_named(id.upstream().as_str())?;
    let message = app.mirrors.wrong_upstream(mirror, id.name())?;
    let recorded = app.cluster.read().public_package(id).ok()?;
    recorded.package.files.is_empty().then_some(message)
}

fn unknown_upstream(app: &App, upstream: &str, id: &str) -> Rejection {
    let of_crates = app.mirrors.all().map(|it| &it.name);
    let all = of_crates.chain(app.mirrors.all_public().map(|it| &it.name));
    let names: Vec<String> = all.map(|name| format!("`{name}`")).collect();
    let known = if names.is_empty() {
        "this registry has none".to_owned()
    } else {
        format!("expected {}", names.join(" or "))
    };
    Rejection::invalid(format!(
        "unknown upstream `{}` in `{}`: {known}. IDs of own packages look like `image:shop/api` or `npm:@acme/ui`",
        shown(upstream),
        shown(id),
    ))
}

fn past_day(text: &str) -> Result<Day, Rejection> {
    let day = Date::parse(text, format_description!("[year]-[month]-[day]")).ok();
    let past = day.map(Day::from).filter(|day| *day <= today());
    past.ok_or_else(|| {
        Rejection::invalid(format!(
            "invalid day `{}`: expected today or an earlier day in UTC, such as `2026-11-02`",
            shown(text)
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scope_is_no_version() {
        for (text, id, version) in [
            ("npm/debug@4.4.2", "npm/debug", Some("4.4.2")),
            ("npm/@types/node", "npm/@types/node", None),
            ("npm/@types/node@1.0.0", "npm/@types/node", Some("1.0.0")),
            ("npm:@acme/ui", "npm:@acme/ui", None),
            ("image:a/b@sha256:5e", "image:a/b", Some("sha256:5e")),
            ("pypi/kit@1!2.0+cpu", "pypi/kit", Some("1!2.0+cpu")),
        ] {
            assert_eq!(split(text), Ok((id, version)));
        }
        for text in ["npm/debug@", "npm/debug@^4", "npm/debug@4 5", "npm/a@*"] {
            assert!(split(text).is_err(), "{text}");
        }
    }
}
