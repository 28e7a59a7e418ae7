//! The plan for a package, as the command shows it.

use cratekeeper_api::{Keep, Manifest, Package};
use cratekeeper_domain::{Day, Format, PackageId, Timestamp};
use cratekeeper_formats::retention::prune::PruneDecision;
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use serde_json::{Value, json};

use super::rule::Rule;
use crate::client::Api;
use crate::package::listing;
use crate::print::{commas, or_dash, table};

/// Length of `sha256:` and 12 digits, with which people can recognize a manifest.
const DIGEST_SHOWN_CHARS: usize = 19;

#[derive(Clone)]
pub(super) struct Plan {
    pub(super) id: PackageId,
    /// The position of the package when it was read.
    pub(super) position: Option<u64>,
    pub(super) releases: Vec<ReleaseFacts>,
    /// The newest comes first. Parts and signatures without a tag have none.
    pub(super) verdicts: Vec<PruneDecision>,
}

impl Plan {
    pub(super) async fn read(id: &PackageId, rule: &Rule, api: &Api) -> anyhow::Result<Plan> {
        let mut plan = Plan::new(&listing::read_all(id, api).await?, rule)?;
        if id.format() == Format::Image {
            plan.releases.extend(listing::hidden_manifests(id, api).await?);
            let graph = ManifestGraph::new(&plan.releases);
            for verdict in plan.verdicts.iter_mut().filter(|it| graph.belongs(it.release)) {
                verdict.stays.get_or_insert("is part of an image that can be restored".to_owned());
            }
        }
        Ok(plan)
    }

    fn new(package: &Package, rule: &Rule) -> anyhow::Result<Plan> {
        let id = PackageId::parse(&package.id)?;
        let releases = listing::releases(package)?;
        let verdicts = rule.with(&package.downloads).plan(&id, &releases);
        Ok(Plan { id, position: package.position, releases, verdicts })
    }

    pub(super) fn going(&self) -> impl Iterator<Item = &PruneDecision> {
        self.verdicts.iter().filter(|verdict| verdict.stays.is_none())
    }

    /// Returns the date of the last download. For an image, that includes its parts.
    pub(super) fn downloaded_on(&self, verdict: &PruneDecision) -> Option<Day> {
        let is_image = self.id.format() == Format::Image;
        let counted = verdict.together.iter().filter(|at| is_image || **at == verdict.release);
        counted.filter_map(|at| self.releases[*at].downloaded_on).max().map(Day)
    }

    /// Returns whether someone has kept, restored or signed an image since this plan. The registry would still remove it.
    pub(super) fn is_overruled(
        &self,
        verdict: &PruneDecision,
        graph: &ManifestGraph<'_>,
        now: &Manifest,
        kept: &[Keep],
    ) -> bool {
        let whole = graph.with_belongings(verdict.release);
        let is_planned = |digest: &String| whole.iter().any(|it| it.name == *digest);
        kept.iter().any(|keep| is_planned(&keep.release))
            || now.restored_at.map(|time| time.day().0) > self.releases[verdict.release].restored_on
            || !now.referrers.iter().all(is_planned)
    }

    pub(super) fn to_json(&self, verdict: &PruneDecision) -> Value {
        let release = &self.releases[verdict.release];
        let (id, name, time) =
            (self.id.as_str(), &release.name, Timestamp(release.published_at_ms));
        let mut row = match self.id.format() {
            Format::Image => {
                json!({ "package": id, "digest": name, "tags": release.tag_names(), "pushed_at": time })
            }
            _ => json!({ "package": id, "version": name, "updated_at": time }),
        };
        row["downloaded_on"] = json!(self.downloaded_on(verdict));
        row["stays"] = json!(verdict.stays);
        row
    }
}

pub(super) fn show(rows: &[(&Plan, &PruneDecision)], is_image: bool) {
    let cells = rows.iter().map(|(plan, verdict)| {
        let release = &plan.releases[verdict.release];
        let chars = if is_image { DIGEST_SHOWN_CHARS } else { usize::MAX };
        [
            plan.id.to_string(),
            commas(&release.tag_names()),
            release.name.chars().take(chars).collect(),
            Timestamp(release.published_at_ms).to_string(),
            or_dash(plan.downloaded_on(verdict)),
            verdict.stays.as_ref().map_or("goes".to_owned(), |reason| format!("stays: {reason}")),
        ]
    });

    if is_image {
        table(["IMAGE", "TAGS", "DIGEST", "PUSHED", "LAST PULL", "RESULT"], cells);
    } else {
        let head = ["PACKAGE", "VERSION", "PUBLISHED", "LAST DOWNLOAD", "RESULT"];
        table(head, cells.map(|[id, _, name, time, day, result]| [id, name, time, day, result]));
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::ImageTag;

    use super::super::tests::parsed;
    use super::*;

    /// A manifest that was pushed in November. `pushed` is the day.
    fn manifest(digest: &str, tags: &[&str], pushed: u8, pulled: Option<&str>) -> Manifest {
        let time: Timestamp = format!("2026-11-{pushed:02}T12:00:00Z").parse().unwrap();
        let tags =
            tags.iter().map(|tag| ImageTag { name: (*tag).to_owned(), set_by: None, set_at: time });
        Manifest {
            digest: digest.to_owned(),
            media_type: String::new(),
            artifact_type: None,
            tags: tags.collect(),
            total_bytes: None,
            platforms: Vec::new(),
            indexes: 0,
            subject: None,
            referrers: Vec::new(),
            pushed_by: None,
            pushed_at: time,
            restored_at: None,
            downloads: 0,
            pipeline_downloads: 0,
            downloaded_on: pulled.map(|day| day.parse().unwrap()),
        }
    }

    fn plan(line: &str, manifests: Vec<Manifest>, complete_since: Option<&str>) -> String {
        described(line, &Vec::from_iter(manifests.iter().map(|it| json!(it))), complete_since)
    }

    #[test]
    fn only_old_tags_that_match_are_removed() {
        let manifests = || {
            vec![
                manifest("one", &["git-1"], 1, None),
                manifest("two", &["git-2", "v2"], 2, None),
                manifest("three", &["git-3"], 3, None),
                manifest("four", &["git-4"], 4, None),
                manifest("five", &[], 5, None),
            ]
        };
        insta::assert_snapshot!(plan("image:a --tags git-* --keep 1", manifests(), None), @"
        five: has no tag (see --untagged)
        four: `git-4` is one of the newest tags
        three: -
        two: `v2` does not match --tags
        one: -
        ");
    }

    #[test]
    fn signatures_of_cosign_stay_with_their_image() {
        let manifests = vec![
            manifest("sha256:aa", &["prod"], 9, None),
            manifest("one", &["sha256-aa.sig"], 1, None),
            manifest("two", &["sha256-bb.sig"], 2, None),
            Manifest {
                subject: Some("sha256:aa".to_owned()),
                ..manifest("report", &["scan-1"], 3, None)
            },
        ];
        insta::assert_snapshot!(plan("image:a --keep 1", manifests, None), @"
        sha256:aa: `prod` is one of the newest tags
        report: belongs to sha256:aa
        two: -
        one: belongs to sha256:aa
        ");
    }

    #[test]
    fn a_later_keep_restore_or_signature_overrules_the_plan() {
        let named = |name: &str| ReleaseFacts { name: name.to_owned(), ..ReleaseFacts::default() };
        let signature = ReleaseFacts { subject: Some("old".to_owned()), ..named("signature") };
        let planned = Plan {
            id: PackageId::parse("image:a").unwrap(),
            position: None,
            releases: vec![named("old"), signature, named("other")],
            verdicts: vec![PruneDecision { release: 0, together: vec![0], stays: None }],
        };
        let graph = ManifestGraph::new(&planned.releases);

        for (kept, referrer, restored_at, stays) in [
            ("other", "signature", None, false),
            ("old", "signature", None, true),
            ("signature", "signature", None, true),
            ("other", "new", None, true),
            ("other", "signature", Some(Timestamp(1)), true),
        ] {
            let referrers = vec![referrer.to_owned()];
            let now = Manifest { referrers, restored_at, ..manifest("old", &[], 1, None) };
            let keep = Keep {
                release: kept.to_owned(),
                reason: String::new(),
                kept_by: None,
                kept_at: Timestamp(1),
            };
            let found = planned.is_overruled(&planned.verdicts[0], &graph, &now, &[keep]);
            assert_eq!(found, stays, "{kept} {referrer}");
        }
    }

    #[test]
    fn what_may_have_been_pulled_lately_stays() {
        let manifests = || {
            let mut index = manifest("index", &["1.0"], 1, None);
            index.platforms = vec!["inner".to_owned()];
            let mut inner = manifest("inner", &[], 1, None);
            inner.platforms = vec!["part".to_owned()];
            inner.indexes = 1;
            let mut part = manifest("part", &[], 1, Some("2026-12-30"));
            part.indexes = 1;
            let mut signature = manifest("signature", &[], 2, None);
            signature.subject = Some("old".to_owned());
            vec![
                index,
                inner,
                part,
                signature,
                manifest("old", &["0.1"], 2, Some("2026-11-30")),
                manifest("left", &[], 3, None),
                manifest("new", &["2.0"], 30, None),
            ]
        };
        let rule = "image:a --unpulled 31d --untagged";
        insta::assert_snapshot!(plan(rule, manifests(), Some("2026-11-30")), @"
        new: was pushed on 2026-11-30
        left: -
        old: was pulled on 2026-11-30
        index: was pulled on 2026-12-30
        ");
        insta::assert_snapshot!(plan("image:a --unpulled 30d", manifests(), Some("2026-12-02")), @"
        new: pulls before 2026-12-02 are not known
        left: has no tag (see --untagged)
        old: pulls before 2026-12-02 are not known
        index: was pulled on 2026-12-30
        ");
        assert!(plan(rule, manifests(), None).contains("left: its last pulls are not known"));
    }

    /// A version that was created in January, and got its last file on this day of November.
    fn version(name: &str, state: &str, updated: u8, downloaded_on: Option<&str>) -> Value {
        json!({
            "version": name, "state": state, "message": "", "published_at": "2026-01-01T12:00:00Z", "files": [], "downloads": 0, "pipeline_downloads": 0,
            "updated_at": format!("2026-11-{updated:02}T12:00:00Z"), "downloaded_on": downloaded_on,
        })
    }

    fn described(line: &str, releases: &[Value], complete_since: Option<&str>) -> String {
        let mut answer = json!({
            "id": line.split(' ').next(), "owners": [], "trustpub_only": false, "created_at": "2026-01-01T12:00:00Z", "manifests": [],
            "dist_tags": { "next": "2.0.0-tagged" },
            "downloads": { "today": "2026-12-31", "complete_since": complete_since, "days": [] },
        });
        answer[if line.starts_with("image:") { "manifests" } else { "versions" }] = json!(releases);
        let package: Package = serde_json::from_value(answer).expect("a package");
        match Plan::new(&package, &parsed(line).expect("valid")) {
            Ok(Plan { releases: all, verdicts, .. }) => {
                let describe = |it: PruneDecision| {
                    format!("{}: {}\n", all[it.release].name, or_dash(it.stays))
                };
                verdicts.into_iter().map(describe).collect()
            }
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn only_usable_prereleases_count_as_the_newest() {
        let versions = [
            version("1.0.0", "usable", 9, None),
            version("2.0.0-removed", "removed", 8, None),
            version("2.0.0-yanked", "yanked", 7, None),
            version("2.0.0-b", "usable", 5, None),
            version("2.0.0-a", "usable", 6, None),
            version("2.0.0-tagged", "usable", 2, None),
            version("0.1.0", "yanked", 1, None),
        ];
        insta::assert_snapshot!(described("npm:@acme/ui --keep 1", &versions, None), @"
        1.0.0: is not a prerelease
        2.0.0-yanked: is one of the newest
        2.0.0-a: is one of the newest
        2.0.0-b: -
        2.0.0-tagged: `next` names it
        0.1.0: is not a prerelease
        ");
    }

    #[test]
    fn a_restore_counts_as_a_use() {
        let mut restored = version("1.0.0-a", "usable", 1, None);
        restored["restored_at"] = json!("2026-12-30T12:00:00Z");
        let rule = "npm:@acme/ui --keep 0 --unpulled 30d";
        let plan = described(rule, &[restored], Some("2026-01-01"));
        assert_eq!(plan, "1.0.0-a: was restored on 2026-12-30\n");
    }

    #[test]
    fn an_import_without_the_last_download_counts_as_one() {
        let imported = |name, imported_at, used_on: Option<&str>| {
            let mut old = version(name, "usable", 1, used_on);
            old["imported_at"] = json!(imported_at);
            old["files"] = json!([{"name": "a", "checksum": "", "bytes": 1, "imported": {"used_on": used_on}}]);
            old
        };
        let versions = [
            imported("1.0.0-a", "2026-12-30T12:00:00Z", None),
            imported("1.0.0-b", "2026-12-30T12:00:00Z", Some("2026-11-02")),
            imported("1.0.0-c", "2026-11-02T12:00:00Z", None),
        ];
        let rule = "npm:@acme/ui --keep 0 --unpulled 30d";
        insta::assert_snapshot!(described(rule, &versions, Some("2026-01-01")), @"
        1.0.0-a: was imported on 2026-12-30 without its last download
        1.0.0-b: -
        1.0.0-c: -
        ");
    }

    #[test]
    fn the_platforms_of_a_gem_stay_together() {
        let versions = [
            version("1.0.rc3-java", "usable", 6, None),
            version("1.0.rc2", "usable", 5, None),
            version("1.0.rc3", "usable", 4, None),
            version("1.0.rc1", "usable", 2, None),
            version("1.0.rc1-java", "usable", 1, Some("2026-12-01")),
        ];
        let rule = "gem:kit --keep 1 --unpulled 30d";
        insta::assert_snapshot!(described(rule, &versions, Some("2026-12-01")), @"
        1.0.rc3-java: is one of the newest
        1.0.rc2: -
        1.0.rc3: is one of the newest
        1.0.rc1: was downloaded on 2026-12-01
        1.0.rc1-java: was downloaded on 2026-12-01
        ");
    }

    #[test]
    fn what_may_have_been_used_lately_stays() {
        let mut versions = [
            version("1-SNAPSHOT", "usable", 30, None),
            version("2-SNAPSHOT", "usable", 29, Some("2026-11-29")),
        ];
        let rule = "maven:com.acme:kit --keep 0 --unpulled 31d";
        for (complete_since, stays) in [
            (Some("2026-11-30"), "-"),
            (Some("2026-12-01"), "downloads before 2026-12-01 are not known"),
            (None, "its last downloads are not known at the moment"),
        ] {
            let expected =
                format!("1-SNAPSHOT: was published on 2026-11-30\n2-SNAPSHOT: {stays}\n");
            assert_eq!(described(rule, &versions, complete_since), expected);
        }
        versions[0]["updated_at"] = Value::Null;
        assert!(described(rule, &versions, Some("2026-11-30")).contains("older than 0.4.0"));
    }
}
