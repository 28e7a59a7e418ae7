//! Reads a public package for its pages. Like `npm view`, this can ask the upstream for the list of versions.

use std::sync::Arc;

use cratekeeper_domain::{AdvisoryKind, PublicAdvisory, PublicId, Verdict};
use cratekeeper_formats::npm::public::{PublicVersion, PublicVersions};
use cratekeeper_pages::{KnownProblem, MirroredAnswer, MirroredId, MirroredRow};

use super::upstream::listing::{self, Listing, is_malware, is_reported};
use super::visit::Visit;
use crate::app::App;
use crate::http::error::ApiError;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::public_packages::find_public;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::documents::Need;
use crate::mirror::public::verdicts::PublicVerdicts;

/// `asked` is a version or a tag.
pub(super) async fn listing(
    visit: &Visit,
    mirror: &PublicMirror,
    name: &str,
    asked: Option<String>,
) -> Result<Listing, ApiError> {
    let app = &visit.app;
    let visibility = app.visibility(visit.signed_in());
    let found = find_public(app, &visibility, mirror.upstream.format(), name).await?;
    let (_, id) = found.ok_or_else(|| {
        ApiError::missing(format!(
            "builds never get `{name}` from {}, because this name is private here, or invalid",
            mirror.name
        ))
    })?;
    let versions = mirror.documents.versions(&id, Need::Fresh).await?;
    let (shared, now_ms) = (Arc::clone(app), visit.now_ms());
    look_through(move || read(&shared, id, &versions, asked.as_deref(), now_ms)).await
}

fn read(
    app: &App,
    id: PublicId,
    versions: &PublicVersions,
    asked: Option<&str>,
    now_ms: u64,
) -> Result<Listing, ApiError> {
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, &id)?;
    let used = verdicts.recorded.used_versions();
    let row = |(listed, verdict): (&PublicVersion, Verdict)| MirroredRow {
        version: listed.version.clone(),
        published_ms: listed.published_ms,
        license: Some(listed.license.clone().unwrap_or_default()),
        verdict,
        is_malware: is_malware(&verdicts.advisories, &listed.version),
        is_vulnerable: is_reported(
            &verdicts.advisories,
            AdvisoryKind::Vulnerable,
            &listed.version,
        ),
        is_yanked: false,
        in_use: used.contains(listed.version.as_str()),
        accounts: 0,
        previous: None,
    };
    let all = versions.versions.iter();
    let judged = all.zip(verdicts.on_all(versions, now_ms));
    let rows: Vec<MirroredRow> = judged.rev().map(row).collect();
    let (standings, _) = verdicts.standings(versions, now_ms);
    let default = versions.latest(&standings);
    let tagged = versions.tags.get(asked.unwrap_or("latest"));
    let highest = rows.first().map(|row| row.version.as_str());
    let wanted = tagged.map(String::as_str).or(asked).or(default).or(highest);
    let shown = wanted.and_then(|version| versions.get(version));
    let answer = shown.map(|listed| answer(&verdicts, versions, listed, now_ms));
    Ok(Listing {
        name: id.name().to_owned(),
        id: MirroredId::Public(id),
        shown: shown.map(|listed| listed.version.clone()),
        answer: answer.unwrap_or_default(),
        default: default.map(str::to_owned),
        rows,
        tarballs: Vec::new(),
        uses: Vec::new(),
        advisories: verdicts.advisories,
    })
}

fn answer(
    verdicts: &PublicVerdicts,
    versions: &PublicVersions,
    listed: &PublicVersion,
    now_ms: u64,
) -> MirroredAnswer {
    let judged = verdicts.judge(Some(versions), &listed.version, now_ms);
    let affecting = verdicts.advisories.iter();
    let mut affecting: Vec<_> = affecting.filter(|it| it.affects(&listed.version)).collect();
    affecting.sort_by_key(|it| (it.kind == AdvisoryKind::Malicious, it.rating()));
    MirroredAnswer {
        problems: affecting.into_iter().rev().map(problem).collect(),
        deprecation: listed.deprecated.clone(),
        allow_command: judged.allow_command,
        ..listing::answer(&verdicts.policy, &judged.verdict, judged.refused_by)
    }
}

fn problem(advisory: &PublicAdvisory) -> KnownProblem {
    KnownProblem {
        id: advisory.id.clone(),
        kind: advisory.kind,
        severity: advisory.severity,
        summary: advisory.summary.clone(),
        url: Some(advisory.url()),
    }
}
