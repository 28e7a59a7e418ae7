//! How clients see a mirrored crate at one time: the verdict on each version, and the index file for cargo.

use crate::limits::LURE_LEAD_MS;
use crate::mirror::PolicyVerdict;
use crate::name::UpstreamCrateId;
use crate::state::mirror::policy::Policy;
use crate::state::mirror::upstream::{UpstreamCrate, UpstreamVersion};

#[derive(Debug, Clone)]
pub struct CrateVerdicts<'a> {
    /// In the order of the upstream's file.
    pub versions: Vec<VersionVerdict<'a>>,
    /// True if the policy calls the crate private. A crate that was published here afterwards stays available.
    pub is_private: bool,
    /// False if a newly read license cannot change this.
    pub depends_on_licenses: bool,
    /// True if a version is so young that it matters whether it is a part of a security fix. Then this depends on other crates, too.
    pub depends_on_fixes: bool,
    /// The next time at which this can change without an event.
    pub next_change_ms: Option<u64>,
    /// Yanks since this time can be lures: an attacker who publishes a bad version can yank the good ones, to drive builds away from them.
    /// As long as a rule holds back a young version, cargo must still find one of these.
    lured_since_ms: Option<u64>,
}

#[derive(Debug, Clone)]
pub struct VersionVerdict<'a> {
    pub recorded: &'a UpstreamVersion,
    pub verdict: PolicyVerdict,
    /// Name of the rule that would decide if it did not only watch.
    pub watched_by: Option<&'a str>,
    /// True if the license can change the verdict, but no one has read it yet.
    pub needs_license: bool,
}

impl<'a> CrateVerdicts<'a> {
    pub fn new(
        krate: &UpstreamCrateId,
        recorded: &'a UpstreamCrate,
        policy: &'a Policy,
        now_ms: u64,
    ) -> CrateVerdicts<'a> {
        let is_private = policy.keeps_private(krate, false, now_ms);
        let policy = policy.about(krate);
        let mut verdicts = CrateVerdicts {
            is_private,
            depends_on_licenses: policy.depends_on_licenses(),
            depends_on_fixes: false,
            versions: Vec::with_capacity(recorded.versions.len()),
            next_change_ms: None,
            lured_since_ms: None,
        };
        for recorded in recorded.in_order() {
            let facts = recorded.facts();
            let verdict = policy.verdict(&facts, now_ms);
            if verdict != PolicyVerdict::Free && policy.is_young(&facts, now_ms) {
                let since = facts.published_ms.map(|at| at.saturating_sub(LURE_LEAD_MS));
                verdicts.lured_since_ms = earlier(verdicts.lured_since_ms, since);
            }
            verdicts.depends_on_fixes |= policy.may_be_young(&facts, now_ms);
            let next_change = policy.next_change(&facts, now_ms);
            verdicts.next_change_ms = earlier(verdicts.next_change_ms, next_change);
            let watching = policy.watching(&facts, now_ms);
            let is_denied = matches!(verdict, PolicyVerdict::Denied { .. });
            verdicts.versions.push(VersionVerdict {
                recorded,
                verdict,
                watched_by: watching.map(|rule| rule.name.as_str()),
                needs_license: !is_denied && policy.needs_license(&facts, now_ms),
            });
        }
        verdicts
    }

    /// Returns the version that cargo chooses for a new build.
    pub fn newest_usable(&self) -> Option<&VersionVerdict<'a>> {
        let usable = self.versions.iter().filter(|version| version.is_usable());
        usable.max_by_key(|version| version.recorded.line.version.rank())
    }

    /// Renders the index file. It has the upstream's exact lines, except for the value of `yanked`.
    pub fn file(&self) -> Vec<u8> {
        let mut file = Vec::new();
        for version in &self.versions {
            let recorded = version.recorded;
            let yanked = match version.verdict {
                PolicyVerdict::Free => recorded.line.yanked && !self.is_lure(recorded),
                PolicyVerdict::Hidden { .. } | PolicyVerdict::Denied { .. } => true,
            };
            recorded.line.render(yanked, &mut file);
        }
        file
    }

    /// Returns whether the yank of a version stays invisible. If builds can use a compatible one instead, the author may have withdrawn this one.
    pub fn is_lure(&self, version: &UpstreamVersion) -> bool {
        let times = self.lured_since_ms.zip(version.yanked_ms);
        let replaces = |other: &VersionVerdict<'_>| {
            let line = &other.recorded.line;
            other.is_usable()
                && line.version.semver().pre.is_empty()
                && line.version.is_compatible_with(&version.line.version)
        };
        times.is_some_and(|(since, yanked)| since <= yanked) && !self.versions.iter().any(replaces)
    }
}

impl VersionVerdict<'_> {
    /// Returns whether cargo can choose this version for a new build.
    pub fn is_usable(&self) -> bool {
        self.verdict == PolicyVerdict::Free && !self.recorded.line.yanked
    }
}

fn earlier(one: Option<u64>, other: Option<u64>) -> Option<u64> {
    one.into_iter().chain(other).min()
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::test_registry::version;
    use crate::{FirstSeen, PackedLines, UpstreamEvent, parse_upstream_file};

    fn ms(time: &str) -> u64 {
        crate::parse_rfc3339(time).unwrap()
    }

    fn line(version: &str, pubtime: &str, yanked: bool) -> String {
        let cksum = "ab".repeat(32);
        let start = format!(r#"{{"name":"arrayref","vers":"{version}","cksum":"{cksum}""#);
        format!(r#"{start},"yanked":{yanked},"pubtime":"{pubtime}"}}"#) + "\n"
    }

    /// Two versions, of which the first one is yanked at this time.
    fn recorded(lines: &[String], yanked_at: &str) -> UpstreamCrate {
        let file = lines.concat();
        let lines = parse_upstream_file(file.as_bytes(), "arrayref").unwrap();
        let read = UpstreamEvent::IndexRead {
            lines: PackedLines::pack(&lines).unwrap(),
            all: true,
            gone: Vec::new(),
            etag: None,
            seen: vec![FirstSeen {
                version: version("0.3.9"),
                published_ms: None,
                yanked_ms: Some(ms(yanked_at)),
                license: None,
            }],
        };
        let mut krate = None;
        UpstreamCrate::fold(&mut krate, &read);
        krate.unwrap()
    }

    #[test]
    fn a_past_file_has_no_later_versions_and_yanks() {
        let old = |yanked| line("0.3.9", "2024-09-14T20:00:00Z", yanked);
        let new = |yanked| line("0.3.10", "2026-08-20T07:15:00Z", yanked);
        let recorded = recorded(&[old(true), new(false)], "2026-08-20T07:10:00Z");
        let file = |time: &str, denied: &str| {
            let file = recorded.file_at(ms(time), |version| version.to_string() != denied);
            String::from_utf8(file).unwrap()
        };
        assert_eq!(file("2024-09-14T19:59:59Z", ""), "");
        assert_eq!(file("2026-08-20T07:09:59Z", ""), old(false));
        assert_eq!(file("2026-08-20T07:10:00Z", ""), old(true));
        let both = old(true) + &new(false);
        assert_eq!(file("2026-08-20T07:15:00Z", ""), both);
        let denied = old(true) + &new(true);
        assert_eq!(file("2026-08-20T07:15:00Z", "0.3.10"), denied);
    }

    /// The attack of 2026-08-20. The bad version was available from 07:15 to 08:41, while the good ones were yanked.
    #[test]
    fn a_lure_does_not_change_the_resolution() {
        let krate = UpstreamCrateId::parse("crates-io/arrayref").unwrap();
        let policy = Policy::default();
        let good = |yanked| line("0.3.9", "2024-09-14T20:00:00Z", yanked);
        let bad = |yanked| line("0.3.10", "2026-08-20T07:15:00Z", yanked);
        let lines = [good(true), bad(false)];
        let shown = |recorded: &UpstreamCrate, time: &str| {
            let verdicts = CrateVerdicts::new(&krate, recorded, &policy, ms(time));
            let file = String::from_utf8(verdicts.file()).unwrap();
            (file, verdicts.next_change_ms)
        };
        let end = "2026-08-21T07:15:00Z";
        let lured = recorded(&lines, "2026-08-20T07:10:00Z");
        let (file, next_change) = shown(&lured, "2026-08-20T07:20:00Z");
        assert_eq!(file, good(false) + &bad(true));
        assert_eq!(next_change, Some(ms(end)));
        assert_eq!(shown(&lured, end), (lines.concat(), None));

        // The author has withdrawn a broken release, and published its successor.
        let older = line("0.3.8", "2024-01-01T00:00:00Z", false);
        let withdrawn = [older, good(true), bad(false)];
        let recorded_now = recorded(&withdrawn, "2026-08-20T07:10:00Z");
        let (file, _) = shown(&recorded_now, "2026-08-20T07:20:00Z");
        assert_eq!(file, withdrawn[..2].concat() + &bad(true));

        // A yank that has nothing to do with the young version counts.
        let yanked = recorded(&lines, "2026-08-19T07:15:00Z");
        let (file, _) = shown(&yanked, "2026-08-20T07:20:00Z");
        assert_eq!(file, good(true) + &bad(true));
    }
}
