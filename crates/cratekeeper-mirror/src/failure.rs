//! Why a mirror has no answer. All clients that wait for the same answer get a copy.

use std::fmt::Display;
use std::time::Duration;

use cratekeeper_api::exception_command::exception_command;
use cratekeeper_api::mirrored::refusal_clause;
use cratekeeper_domain::{
    Format, PRIVATE_NAMES, Policy, PublicId, UpstreamCrateId, UpstreamName, Version,
};
use cratekeeper_upstream::Fault;

use crate::refused_version::RefusedVersion;

/// Time until a client should try again, if nothing else determines it.
const RETRY_AFTER: Duration = Duration::from_secs(5);
const UNAVAILABLE: FailureKind = FailureKind::Unavailable { retry_after: RETRY_AFTER };
/// cargo shows 512 characters of an answer, which also contains the JSON around the message.
const MESSAGE_BYTES_MAX: usize = 450;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct MirrorFailure {
    pub kind: FailureKind,
    /// cargo prints it.
    pub message: String,
    /// Only if a rule of the policy refuses a version.
    pub refused: Option<Box<RefusedVersion>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The upstream does not have it.
    Missing,
    /// A rule forbids it.
    Denied,
    /// The upstream does not answer.
    Silent { retry_after: Duration },
    /// The upstream's rate limit lasts longer than clients wait.
    Throttled { retry_after: Duration },
    /// A part of this registry does not answer.
    Unavailable { retry_after: Duration },
    /// This node has no space for a temporary file.
    NoSpace,
    /// The upstream's answer cannot be used. The log has the reason.
    Unusable,
    /// The bytes of a tarball do not match its checksum.
    Corrupt,
}

/// `what` is the name of a crate, or a name with a version.
impl MirrorFailure {
    pub fn new(kind: FailureKind, message: String) -> MirrorFailure {
        MirrorFailure { kind, message, refused: None }
    }

    pub(super) fn of_fault(fault: &Fault, what: &str, upstream: &UpstreamName) -> MirrorFailure {
        match fault {
            Fault::Missing => MirrorFailure::missing(what, upstream),
            Fault::TakenDown(reason) => {
                MirrorFailure::denied(what, &format!("{upstream} has taken it down: \"{reason}\""))
            }
            Fault::Unavailable { retry_after, .. } if fault.is_throttled() => {
                MirrorFailure::throttled(*retry_after, what, upstream)
            }
            Fault::Unavailable { retry_after, .. } => {
                MirrorFailure::silent(*retry_after, what, upstream)
            }
            Fault::Unusable(_) => MirrorFailure::unusable(what, upstream),
        }
    }

    fn cannot_get(kind: FailureKind, what: &str, upstream: &UpstreamName, why: &str) -> Self {
        let message = format!("cannot get {what} from {upstream}: {why}");
        MirrorFailure::new(kind, message)
    }

    fn cannot_download(kind: FailureKind, what: &str, why: &str) -> Self {
        let message = format!("cannot download {what}: {why}");
        MirrorFailure::new(kind, message)
    }

    pub fn missing(what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = "the upstream does not have it.";
        MirrorFailure::cannot_get(FailureKind::Missing, what, upstream, why)
    }

    /// The mirror may not ask the upstream.
    pub fn offline(kind: FailureKind, what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = "this mirror is offline and has no copy. Ask its administrator to import a bundle that contains it.";
        MirrorFailure::cannot_get(kind, what, upstream, why)
    }

    /// The same for public packages, which bundles do not contain.
    pub fn offline_public(kind: FailureKind, what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = "this mirror is offline and has no copy.";
        MirrorFailure::cannot_get(kind, what, upstream, why)
    }

    /// Builds have used a public file, but neither the store nor the upstream can deliver it.
    pub(super) fn gone(what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = format!(
            "{upstream} no longer has it, and this mirror cannot read a copy. Use another version."
        );
        MirrorFailure::cannot_download(FailureKind::Unusable, what, &why)
    }

    /// The upstream has sent another file of a public package than the recorded one.
    pub(super) fn other_file(what: &str, id: &PublicId, version: &str) -> MirrorFailure {
        let upstream = id.upstream();
        let why = format!(
            "the tarball in {upstream} is not the recorded one. If the new one can be trusted, an administrator can run cratekeeper upstream accept {id}@{version}"
        );
        MirrorFailure::cannot_download(FailureKind::Corrupt, what, &why)
    }

    /// The same for a plain file, whose path is enough.
    pub(super) fn other_fixed_file(id: &PublicId) -> MirrorFailure {
        let why = format!(
            "the upstream now has other content. If that can be trusted, an administrator can run cratekeeper upstream accept {id}"
        );
        MirrorFailure::cannot_download(FailureKind::Corrupt, id.name(), &why)
    }

    pub(super) fn unused_path(id: &PublicId) -> MirrorFailure {
        let message = format!(
            "cannot accept {id}: no fixed file with this path is in use. Check the spelling."
        );
        MirrorFailure::new(FailureKind::Missing, message)
    }

    /// A Maven file does not match the checksum next to it. Some old ones never do.
    pub(super) fn mislabeled(what: &str, id: &PublicId, version: &str) -> MirrorFailure {
        let mut failure = MirrorFailure::corrupt(what, id.upstream());
        failure.message += &format!(
            " If this lasts and the file can be trusted, an administrator can run cratekeeper upstream accept {id}@{version}"
        );
        failure
    }

    /// No manifest that the mirror has fetched names this blob.
    pub(super) fn unnamed_blob(digest: &str, id: &PublicId) -> MirrorFailure {
        let message = format!(
            "cannot get {digest}: no known manifest of {id} names this blob. Pull its manifest first."
        );
        MirrorFailure::new(FailureKind::Missing, message)
    }

    /// The upstream has it, but this registry cannot read or verify it.
    pub(super) fn unsupported(
        why: &dyn Display,
        what: &str,
        upstream: &UpstreamName,
    ) -> MirrorFailure {
        MirrorFailure::cannot_get(FailureKind::Unusable, what, upstream, &format!("{why}."))
    }

    /// The upstream has not answered within the time that clients wait.
    pub fn late(what: &str, upstream: &UpstreamName) -> MirrorFailure {
        MirrorFailure::silent(RETRY_AFTER, what, upstream)
    }

    pub(super) fn silent(
        retry_after: Duration,
        what: &str,
        upstream: &UpstreamName,
    ) -> MirrorFailure {
        let kind = FailureKind::Silent { retry_after };
        let why =
            "the upstream does not answer, and this mirror has no copy. Try again in a moment.";
        MirrorFailure::cannot_get(kind, what, upstream, why)
    }

    /// Only the log has the upstream's own text, which can name the mirror's account or the request of another client.
    fn throttled(retry_after: Duration, what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let kind = FailureKind::Throttled { retry_after };
        let why =
            "this mirror has reached the upstream's rate limit, and has no copy. Try again later.";
        MirrorFailure::cannot_get(kind, what, upstream, why)
    }

    pub(super) fn no_space(id: &PublicId) -> MirrorFailure {
        let why = "this node has no space for a temporary file";
        MirrorFailure {
            kind: FailureKind::NoSpace,
            ..MirrorFailure::here(&why, id.name(), id.upstream())
        }
    }

    /// A part of this registry has failed.
    pub fn here(why: &dyn Display, what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = format!("{why}. Try again in a moment.");
        MirrorFailure::cannot_get(UNAVAILABLE, what, upstream, &why)
    }

    pub(super) fn corrupt(what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = format!(
            "{upstream} returned bytes with a wrong checksum. Nothing was stored. Try again in a moment."
        );
        MirrorFailure::cannot_download(FailureKind::Corrupt, what, &why)
    }

    /// The upstream now has another tarball of the version. Clients never get it before an administrator accepts it.
    pub(super) fn replaced(
        what: &str,
        krate: &UpstreamCrateId,
        version: &Version,
    ) -> MirrorFailure {
        let upstream = krate.upstream();
        let why = format!(
            "{upstream} has replaced its tarball. If the new one can be trusted, an administrator can run cratekeeper upstream accept {krate}@{version}"
        );
        MirrorFailure::cannot_download(FailureKind::Corrupt, what, &why)
    }

    pub fn denied(what: &str, reason: &dyn Display) -> MirrorFailure {
        MirrorFailure::cannot_download(FailureKind::Denied, what, &format!("{reason}."))
    }

    /// The upstream must not see the name of this crate. `registry` is the name of this registry in cargo's configuration.
    pub fn private(krate: &UpstreamCrateId, registry: &str) -> MirrorFailure {
        let (name, upstream) = (krate.lower_name(), krate.upstream());
        let allow = exception_command(&krate.to_string(), [PRIVATE_NAMES]);
        let message = format!(
            "cannot get {name} from {upstream}: {name} is private here. Add registry = \"{registry}\". To use the crate of {upstream} instead, run {allow}"
        );
        MirrorFailure::new(FailureKind::Denied, message)
    }

    /// A rule of the policy refuses a version of a crate. Unless an advisory calls it malware, the message contains the command that allows it. It
    /// leaves space for the URL of the version's page at `registry_url`. `name` is the upstream's spelling, which cargo needs.
    pub fn refused(
        krate: &UpstreamCrateId,
        name: &str,
        version: &Version,
        (rule, until): (&str, Option<String>),
        policy: &Policy,
        registry_url: &str,
    ) -> MirrorFailure {
        let may_allow = !policy.about(krate).is_malicious(version);
        let refused = RefusedVersion {
            upstream: krate.upstream().clone(),
            name: krate.lower_name().to_owned(),
            version: version.to_string(),
            rule: rule.to_owned(),
            refused_by: Vec::from_iter(may_allow.then(|| rule.to_owned())),
        };

        let ending = until.map_or_else(String::new, |time| format!(" until {time}"));
        let clause = refusal_clause(rule);
        let verdict = format!("cannot download {name} {version}: {clause}{ending}.");
        let update = format!("Run cargo update -p {name}.");
        let command = exception_command(&format!("{krate}@{version}"), [rule]);
        let allow = may_allow.then(|| format!("To allow it, run {command}."));
        let (advice, contact) = (allow.unwrap_or_default(), &policy.contact);

        // Half a command would be worse than none. The page has all that is left out.
        let bytes_max = MESSAGE_BYTES_MAX.saturating_sub(refused.with_page("", registry_url).len());
        let choices: [&[&str]; 3] = [
            &[&verdict, &update, &advice, contact],
            &[&verdict, &update, contact],
            &[&verdict, &update],
        ];
        let join = |sentences: &[&str]| {
            Vec::from_iter(sentences.iter().copied().filter(|it| !it.is_empty())).join(" ")
        };
        let fitting = choices.into_iter().map(join).find(|it| it.len() <= bytes_max);
        let message = fitting.unwrap_or_else(|| verdict.chars().take(bytes_max).collect());
        MirrorFailure::by_policy(message, refused)
    }

    pub(super) fn by_policy(message: String, refused: RefusedVersion) -> MirrorFailure {
        MirrorFailure { kind: FailureKind::Denied, message, refused: Some(Box::new(refused)) }
    }

    /// The node cannot recognize malware in public packages yet.
    pub(super) fn without_advisories(format: Format) -> MirrorFailure {
        let key = if format == Format::Crate { "policy.advisories" } else { "policy.osv" };
        let message = format!(
            "this registry has not read its advisories yet, so it cannot recognize malware, and serves only versions that builds have used here. If this lasts, its operator must allow access to the source in {key}, or name a local copy there. `cratekeeper config check --online` shows the cause."
        );
        MirrorFailure::new(UNAVAILABLE, message)
    }

    /// The node has stopped receiving a tarball.
    pub(super) fn interrupted() -> MirrorFailure {
        let message = "the download was interrupted. Try again in a moment.".to_owned();
        MirrorFailure::new(UNAVAILABLE, message)
    }

    pub(super) fn unusable(what: &str, upstream: &UpstreamName) -> MirrorFailure {
        let why = "the upstream's answer cannot be used. The log of this registry has the reason.";
        MirrorFailure::cannot_get(FailureKind::Unusable, what, upstream, why)
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Advisory, AdvisoryKind, CrateName};

    use super::*;

    /// Returns the refusal of version 0.3.10 by a rule of this policy.
    fn refused(krate: &str, rule: &str, until: Option<&str>, policy: &Policy) -> String {
        let krate = UpstreamCrateId::parse(krate).unwrap();
        let version = Version::parse("0.3.10").unwrap();
        let until = until.map(str::to_owned);
        let name = krate.lower_name();
        let url = "https://registry.example.com";
        let failure = MirrorFailure::refused(&krate, name, &version, (rule, until), policy, url);
        failure.refused.unwrap().with_page(&failure.message, url)
    }

    #[test]
    fn a_refusal_ends_with_the_command_the_contact_and_the_page() {
        let mut policy = Policy::default();
        let until = Some("2026-08-27T07:15:00Z");
        let krate = "crates-io/arrayref";
        insta::assert_snapshot!(refused(krate, "a week old", until, &policy), @r#"cannot download arrayref 0.3.10: rule "a week old" refuses it until 2026-08-27T07:15:00Z. Run cargo update -p arrayref. To allow it, run cratekeeper policy allow crates-io/arrayref@0.3.10 --rule 'a week old' --reason TICKET. See https://registry.example.com/upstream/crates-io/arrayref?version=0.3.10"#);
        policy.contact = "Ask #platform for an exception.".to_owned();
        insta::assert_snapshot!(refused(krate, "removed", None, &policy), @r#"cannot download arrayref 0.3.10: rule "removed" refuses it. Run cargo update -p arrayref. To allow it, run cratekeeper policy allow crates-io/arrayref@0.3.10 --rule removed --reason TICKET. Ask #platform for an exception. See https://registry.example.com/upstream/crates-io/arrayref?version=0.3.10"#);
        let malware = Advisory {
            id: "A-1".to_owned(),
            package: CrateName::parse("arrayref").unwrap().canonical(),
            kind: AdvisoryKind::Malicious,
            patched: Vec::new(),
            unaffected: Vec::new(),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        };
        policy.advisories.record(&[malware], &[]);
        insta::assert_snapshot!(refused(krate, "malware", None, &policy), @r#"cannot download arrayref 0.3.10: rule "malware" refuses it. Run cargo update -p arrayref. Ask #platform for an exception. See https://registry.example.com/upstream/crates-io/arrayref?version=0.3.10"#);
    }

    #[test]
    fn the_refusal_of_a_private_crate_says_how_to_get_it() {
        let krate = UpstreamCrateId::parse("crates-io/serde").unwrap();
        let refused = MirrorFailure::private(&krate, "crates").message;
        insta::assert_snapshot!(refused, @r#"cannot get serde from crates-io: serde is private here. Add registry = "crates". To use the crate of crates-io instead, run cratekeeper policy allow crates-io/serde --rule private_names --reason TICKET"#);
    }

    #[test]
    fn the_longest_refusal_fits_into_what_cargo_shows() {
        use cratekeeper_domain::limits::{CONTACT_CHARS_MAX, RULE_NAME_CHARS_MAX};
        let text = |chars: usize| "x".repeat(chars);
        let mut policy = Policy::default();
        policy.contact = text(CONTACT_CHARS_MAX);
        let krate = format!("crates-io/{}", text(64));
        let denial = format!("crates-io/{} denied", text(400));
        for rule in [text(RULE_NAME_CHARS_MAX), denial] {
            let message = refused(&krate, &rule, Some("2026-08-27T07:15:00Z"), &policy);
            assert!(message.len() <= MESSAGE_BYTES_MAX, "{}", message.len());
            assert!(message.ends_with(&format!("/upstream/{krate}?version=0.3.10")));
        }
    }
}
