//! Which tags of an image name releases, and which of them a rule matches.

use std::collections::BTreeMap;

use cratekeeper_domain::format::plain::is_prerelease;
use cratekeeper_domain::{RetentionRule, VersionSelection};

use super::release::ReleaseFacts;
use crate::wildcard::fits;

/// Length of a short commit ID. Numbers of this length are commits, dates or timestamps.
const BUILD_DIGITS_MIN: usize = 7;

pub(super) fn matches(rule: &RetentionRule, tag: &str) -> bool {
    let is_release = || version_in(tag).is_some_and(|version| !is_prerelease(version));
    rule.tags.iter().any(|pattern| fits(pattern, tag))
        && (rule.versions == VersionSelection::All || !is_release())
}

/// Returns a tag such as `v2` or `1.4-alpine` without its `v`. Builds such as `3f2a9c1`, `20261230.4` and `2026-12-30` are not versions.
fn version_in(tag: &str) -> Option<&str> {
    let version = tag.strip_prefix(['v', 'V']).unwrap_or(tag);
    let first = version.split(['.', '-', '_']).next()?;
    let is_date = first.len() == 4 && first.starts_with("20") && tag.matches('-').count() > 1;
    let is_build = BUILD_DIGITS_MIN <= first.len() || (is_date && tag.find('-') == Some(4));
    (first.parse::<u64>().is_ok() && (version != tag || !is_build)).then_some(version)
}

/// Returns the manifests with the highest version tag, and with the highest that is not blocked. Only tags of the same shape are compared, so that
/// neither the build `512` nor the date `2026.12.30` displaces `1.4.0`.
pub(super) fn highest_version_tags(manifests: &[ReleaseFacts]) -> Vec<usize> {
    let mut highest = BTreeMap::new();
    for (at, manifest) in manifests.iter().enumerate() {
        for tag in &manifest.tags {
            let Some(text) = version_in(&tag.name) else { continue };
            // Helm writes `1.4.0+build` as `1.4.0_build`. Others mean a prerelease by that, so such tags displace no other.
            let version = text.split_once('_').map_or(text, |(before, _)| before);
            let (start, suffix) = version.split_once('-').unwrap_or((version, ""));
            let parsed = start.split('.').map(str::parse::<u64>);
            let Ok(numbers) = parsed.collect::<Result<Vec<_>, _>>() else {
                continue;
            };

            let has_year = numbers[0] >= 2000;
            let shape = (numbers.len(), has_year, text.contains('_'));
            let rank = Some((suffix.is_empty(), numbers, tag.set_at_ms, at));
            for is_usable in [false, !manifest.is_withdrawn] {
                let best = highest.entry((shape, is_usable)).or_insert(None);
                if rank > *best {
                    best.clone_from(&rank);
                }
            }
        }
    }
    let ranks = highest.into_values().flatten();
    ranks.map(|(.., at)| at).collect()
}
