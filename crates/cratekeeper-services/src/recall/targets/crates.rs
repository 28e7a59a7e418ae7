//! What is known about the versions of a mirrored crate.

use std::collections::BTreeSet;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    CrateVerdicts, FirstDownload, Format, UpstreamCrateId, Version, is_same_version,
};

use super::{LAG_MS, Presence, Target};
use crate::app::App;
use crate::recall::question::VersionFilter;

pub(super) fn find(
    app: &App,
    id: &UpstreamCrateId,
    asked: &BTreeSet<VersionFilter>,
) -> Result<Vec<Target>, ReadError> {
    let (policy, uses) = (app.cluster.read().policy()?, app.cluster.read().uses(id)?);
    let recorded = app.cluster.read().upstream_crate(id)?;
    let now_ms = app.cluster.time_ms();
    let verdicts = recorded.as_ref();
    let listed =
        verdicts.map_or_else(Vec::new, |it| CrateVerdicts::new(id, it, &policy, now_ms).versions);
    let about = policy.about(id);
    let is_all_malware =
        !listed.is_empty() && listed.iter().all(|it| about.is_malicious(&it.recorded.line.version));
    let of_version = |asked: &VersionFilter| {
        let known = listed.iter().find(|it| {
            let version = it.recorded.line.version.to_string();
            asked.as_deref().is_none_or(|typed| is_same_version(Format::Crate, typed, &version))
        });
        let spelled = asked.as_ref().and(known);
        let spelling = spelled.map(|it| it.recorded.line.version.to_string());
        let mut target = Target::new(id, Format::Crate, &spelling.or_else(|| asked.clone()));
        if is_all_malware {
            target.versions = None;
        }
        let includes = |version: &Version| target.includes(&version.to_string());
        let own_uses = uses.iter().filter(|it| includes(&it.version));
        let uses_ms: Vec<u64> = own_uses.map(|it| it.time_ms).collect();
        let own = listed.iter().filter(|it| includes(&it.recorded.line.version));
        target.published_ms = own.map(|it| it.recorded.published_ms).min().flatten();
        target.first =
            uses_ms.iter().min().map(|time_ms| FirstDownload { time_ms: *time_ms, lag_ms: LAG_MS });
        target.uses_ms = uses_ms;
        target.about.known = known.is_some();
        target.presence = known.map_or(Presence::NeverSeen, |_| Presence::Seen);
        if let Some(judged) = known.filter(|_| asked.is_some() || is_all_malware) {
            let version = &judged.recorded.line.version;
            target.about.malware = about.is_malicious(version);
            target.about.advisories = about.advisories(version).map(str::to_owned).collect();
            target.note_verdict(judged.verdict.clone());
        }
        target
    };
    Ok(asked.iter().map(of_version).collect())
}
