//! Reads a public package for its pages. Like `npm view`, this can ask the upstream for the list of versions.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{AdvisoryKind, PublicAdvisory, PublicId, Verdict, Version};
use cratekeeper_formats::npm::public::{PublicVersion, PublicVersions, Standings};
use cratekeeper_pages::{KnownProblem, MirroredAnswer, MirroredId, MirroredRow, Obstacle};

use super::upstream::listing::{self, Listing, is_malware, is_reported};
use super::visit::Visit;
use crate::http::error::ApiError;
use crate::http::request::look_through::look_through;
use crate::http::request::lookup::public_packages::find_public;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::documents::Need;
use crate::mirror::public::verdicts::PublicVerdicts;

/// `asked` is a version or a tag. With `for_users`, a name that has become private since its use has a listing, too, without versions.
/// Someone who claims the name of malware still has to find those who have it.
pub(super) async fn listing(
    visit: &Visit,
    mirror: &PublicMirror,
    name: &str,
    asked: Option<String>,
    for_users: bool,
) -> Result<Listing, ApiError> {
    let app = &visit.app;
    let visibility = app.visibility(visit.signed_in());
    let found = find_public(app, &visibility, mirror.upstream.format(), name).await?;
    let private = ApiError::missing(format!(
        "builds never get `{name}` from {}, because this name is private here, or invalid",
        mirror.name
    ));
    let is_public = found.is_some();
    let id = mirror.id(name);
    let Some(id) = id.filter(|id| is_public || for_users && visibility.shows_public(id.package()))
    else {
        return Err(private);
    };
    let versions = if is_public {
        mirror.documents.versions(&id, Need::Fresh).await?
    } else {
        Arc::default()
    };
    let (shared, now_ms) = (Arc::clone(app), visit.now_ms());
    let is_offline = mirror.upstream.is_offline();
    look_through(move || {
        let verdicts = PublicVerdicts::read(&shared.cluster, &shared.mirrors.osv, &id)?;
        if !is_public && verdicts.recorded.used_versions().is_empty() {
            return Err(private);
        }
        let reader = Reader {
            verdicts,
            versions: &versions,
            is_offline,
            now_ms,
        };
        Ok(reader.listing(id, asked.as_deref()))
    })
    .await
}

struct Reader<'a> {
    verdicts: PublicVerdicts,
    versions: &'a PublicVersions,
    is_offline: bool,
    now_ms: u64,
}

impl Reader<'_> {
    fn listing(self, id: PublicId, asked: Option<&str>) -> Listing {
        let (verdicts, versions) = (&self.verdicts, self.versions);
        let used = verdicts.recorded.used_versions();
        let row = |(listed, verdict): (&PublicVersion, Verdict)| MirroredRow {
            published_ms: listed.published_ms,
            license: Some(listed.license.clone().unwrap_or_default()),
            ..self.row(&listed.version, verdict, &used)
        };
        let all = versions.versions.iter();
        let judged = all.zip(verdicts.on_all(versions, self.now_ms));
        let rows: Vec<MirroredRow> = judged.rev().map(row).collect();
        let (standings, _) = verdicts.standings(versions, self.now_ms);
        let default = versions.latest(&standings);
        let tagged = versions.tags.get(asked.unwrap_or("latest"));
        let highest = rows.first().map(|row| row.version.as_str());
        let wanted = tagged.map(String::as_str).or(asked).or(default).or(highest);
        let listed = rows.iter().find(|row| Some(row.version.as_str()) == wanted);
        let shown = listed.cloned().or_else(|| self.deleted(wanted?, &used));
        let answer = shown.as_ref().map(|row| self.answer(row, &standings));
        Listing {
            name: id.name().to_owned(),
            id: MirroredId::Public(id),
            shown,
            answer: answer.unwrap_or_default(),
            default: default.map(str::to_owned),
            rows,
            tarballs: Vec::new(),
            uses: Vec::new(),
            advisories: self.verdicts.advisories,
        }
    }

    fn row(&self, version: &str, verdict: Verdict, used: &BTreeSet<&str>) -> MirroredRow {
        let advisories = &self.verdicts.advisories;
        MirroredRow {
            version: version.to_owned(),
            published_ms: None,
            license: None,
            verdict,
            is_malware: is_malware(advisories, version),
            is_vulnerable: is_reported(advisories, AdvisoryKind::Vulnerable, version),
            is_yanked: false,
            in_use: used.contains(version),
            accounts: 0,
            previous: None,
        }
    }

    /// Returns malware that the document lacks. Upstreams delete it within hours, but lock files still name it.
    fn deleted(&self, version: &str, used: &BTreeSet<&str>) -> Option<MirroredRow> {
        Version::parse(version).ok()?;
        let judged = self
            .verdicts
            .judge(Some(self.versions), version, self.now_ms);
        judged
            .malicious
            .then(|| self.row(version, judged.verdict, used))
    }

    fn answer(&self, row: &MirroredRow, standings: &Standings) -> MirroredAnswer {
        let (verdicts, version) = (&self.verdicts, row.version.as_str());
        let judged = verdicts.judge(Some(self.versions), version, self.now_ms);
        let affecting = verdicts.advisories.iter();
        let mut affecting: Vec<_> = affecting.filter(|it| it.affects(version)).collect();
        affecting.sort_by_key(|it| (it.kind == AdvisoryKind::Malicious, it.rating()));
        let listed = self.versions.get(version);
        MirroredAnswer {
            obstacle: listed.and_then(|listed| self.obstacle(listed, row, standings)),
            problems: affecting.into_iter().rev().map(problem).collect(),
            deprecation: listed.and_then(|it| it.deprecated.clone()),
            allow_command: judged.allow_command,
            ..listing::answer(&verdicts.policy, &judged.verdict, judged.refused_by)
        }
    }

    fn obstacle(
        &self,
        listed: &PublicVersion,
        row: &MirroredRow,
        standings: &Standings,
    ) -> Option<Obstacle> {
        let file = self.verdicts.recorded.files.get(&listed.file);
        let is_stored = file.is_some_and(|it| it.object.is_some());
        if !is_stored && self.is_offline {
            Some(Obstacle::Offline)
        } else if !is_stored && listed.changed.is_some() {
            Some(Obstacle::OtherFile)
        } else {
            // Lists warn about a free version for no other reason.
            let has_warning = row.verdict == Verdict::Free && standings.contains_key(&row.version);
            has_warning.then_some(Obstacle::YoungParts)
        }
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
