//! All sentences of an answer. The command line, the page and the messages of webhooks show them as they are.

use std::fmt::Display;

use cratekeeper_api::mirrored::denied_target;
use cratekeeper_api::{Recall, RecallWarning, RecalledVersion};
use cratekeeper_domain::words::{counted, plural};
use cratekeeper_domain::{Finding, Reason, Timestamp};
use cratekeeper_downloads::DownloadLogGap;
use time::Date;

use super::targets::{Subject, Target};
use crate::audit::gaps::Gap;

/// Maximum number of days, versions or advisories in a sentence.
const NAMED_MAX: usize = 5;

/// Something that an answer lacks. Versions are named as in questions, and times are milliseconds.
pub(super) enum Warning {
    NoMajority,
    UnknownVersions(Vec<String>),
    /// With what the tags have named before.
    MovedTags(Vec<String>),
    /// With our packages that have the names of public ones in the question.
    OwnNames(Vec<String>),
    /// With versions in use whose names the question has for another upstream, or for a private package.
    Namesakes(Vec<String>),
    FormerUpstream(String),
    FormerIssuer(String),
    NoStore,
    /// With the versions whose documents could not be read in time.
    UnreadDocuments(Vec<String>),
    NoRecords,
    Gap(DownloadLogGap, Vec<Date>),
    /// With the time up to which the records have its downloads.
    SilentNode(u64, Option<u64>),
    /// With the beginning of the records.
    BeforeRecords(Vec<String>, u64),
    UnrecordedUse(Vec<String>),
    EveryoneReads,
    PeopleNotRecorded,
    ReadingLimits,
    OnlyOwnReleases,
    /// With the time of the oldest release that was looked at.
    TooManyReleases(u64),
    TooManyUsers,
    TooMuchMalware,
    MissingPulls,
    /// With their number.
    UnreadLists(usize),
    UnreadDependencies,
    /// With the packages whose lists have guessed names.
    Guesses(Vec<String>),
    OnlyLists,
    Advisories(Gap),
    NoAliases,
    TooManyVersions,
}

impl From<Warning> for RecallWarning {
    fn from(warning: Warning) -> RecallWarning {
        let (kind, text) = match warning {
            Warning::NoMajority => ("no_majority", "This node has no contact with a quorum, so the newest releases may be missing.".into()),
            Warning::UnknownVersions(names) => ("unknown_version", format!(
                "This registry does not know {}. Check the spelling: public packages look like `npm/debug@4.4.2`, and your own like `npm:@acme/ui@1.0.0`.",
                some_of(&names)
            )),
            Warning::MovedTags(names) => ("other_name", format!(
                "A tag has moved, and this answer is only about its newest content. It has also named {}. Ask about the digest that you mean.",
                some_of(&names)
            )),
            Warning::OwnNames(ids) => ("other_name", format!("Audits count for your own packages with the same names. Also ask about these versions of {}.", some_of(&ids))),
            Warning::Namesakes(names) => ("other_name", format!(
                "This answer is not about {}, which clients have downloaded. If you mean that, ask again with this upstream.",
                some_of(&names)
            )),
            Warning::FormerUpstream(name) => ("other_name", format!(
                "Downloads from the former upstream `{name}` count, because it had a package with the same name. If that was another package, the answer names too many."
            )),
            Warning::FormerIssuer(name) => ("other_name", format!("The issuer `{name}` is no longer configured. Its downloads count for the projects with the same paths at all other issuers.")),
            Warning::NoStore => ("missing_day", "This node cannot read the records of downloads from the store. Ask again when it is available.".into()),
            Warning::UnreadDocuments(names) => ("unknown_version", format!(
                "This node cannot read the metadata of {} in time, so it does not know their tags and dates. Ask again, or about fewer versions.",
                some_of(&names)
            )),
            Warning::NoRecords => ("missing_day", "There is no record of downloads. Only those of the last minute are known.".into()),
            Warning::Gap(lack @ (DownloadLogGap::Node(_) | DownloadLogGap::PartOfNode(_)), days) => ("node", gap_text(lack, &some_of(&days))),
            Warning::Gap(lack, days) => ("missing_day", gap_text(lack, &some_of(&days))),
            Warning::SilentNode(node, Some(until_ms)) => ("node", format!(
                "Node {node} has not answered. Downloads through it are missing since {}.",
                moment(until_ms)
            )),
            Warning::SilentNode(node, None) => ("node", format!("Node {node} has not answered. Downloads through it are missing.")),
            Warning::BeforeRecords(names, since_ms) => ("before_records", format!(
                "The records begin on {}. Others may have downloaded {} before, and still have it in their caches.",
                moment(since_ms),
                some_of(&names)
            )),
            Warning::UnrecordedUse(names) => ("unrecorded_use", format!(
                "The audit log has a download of {} that no record has. It is not known by whom.",
                some_of(&names)
            )),
            Warning::EveryoneReads => ("everyone_reads", "Some clients have downloaded without a name: with an old token, or with none. While everyone may read, cargo, Maven and containerd send none.".into()),
            Warning::PeopleNotRecorded => ("people_not_recorded", "Some downloads of people and stored tokens have no name, because `registry.record_people` was false.".into()),
            Warning::ReadingLimits => ("limited", "Releases of packages that you cannot read are left out. Ask an administrator for the complete answer.".into()),
            Warning::OnlyOwnReleases => ("limited", "This answer has only the releases of your packages, and no people. The complete one needs the scope `policy`.".into()),
            Warning::TooManyReleases(since_ms) => ("too_many", format!(
                "Releases from before {} were not examined, because there are too many since, and no record of downloads is so old. Images built on them may be missing.",
                moment(since_ms)
            )),
            Warning::TooManyUsers => ("too_many", "Too many clients have these versions, so some affected releases are only listed as unknown. Ask about fewer versions.".into()),
            Warning::TooMuchMalware => ("too_many", "There is too much malware for one answer, so some is left out. Choose a later day.".into()),
            Warning::MissingPulls => ("missing_pulls", "Some pulls of these images are missing.".into()),
            Warning::UnreadLists(count) => ("unread_lists", format!("This node has not read {}, so releases may be missing. Ask again in a minute.", counted(count, "SBOM"))),
            Warning::UnreadDependencies => ("unread_lists", "Direct dependencies were examined only for the releases that this node knows to be in use. Older or very new ones can depend on malware, too.".into()),
            Warning::Guesses(ids) => ("only_lists", format!("SBOMs of {} have guessed names, such as the groups of JARs, so a recall can miss these entries. `cratekeeper audit` names them.", some_of(&ids))),
            Warning::OnlyLists => ("only_lists", "Releases without an SBOM can also be affected, and so can everything that `cratekeeper audit` reports as not checked.".into()),
            Warning::Advisories(gap) => ("no_advisories", gap.to_string()),
            Warning::NoAliases => ("no_advisories", "Most recorded advisories about crates have no CVE or GHSA IDs, so ask for the RustSec ID, too. They get these IDs from `policy.advisories`, or from a full bundle.".into()),
            Warning::TooManyVersions => ("too_many", "These advisories affect too many versions for one answer, so some are left out. Ask about fewer advisories.".into()),
        };
        RecallWarning { kind: kind.to_owned(), text }
    }
}

fn gap_text(lack: DownloadLogGap, days: &str) -> String {
    match lack {
        DownloadLogGap::Record => {
            format!("There is no record of {days}. Others may have downloaded it then.")
        }
        DownloadLogGap::Downloads => format!("The records lack some downloads of {days}."),
        DownloadLogGap::Audits => format!("The records lack some audits of {days}."),
        DownloadLogGap::Node(node) => {
            format!("The records lack downloads through node {node} on {days}.")
        }
        DownloadLogGap::PartOfNode(node) => {
            format!("Node {node} has recorded nothing for a part of {days}. It may have crashed.")
        }
    }
}

/// Returns the name of a reason in JSON, and its words. `through` is the publisher, the other image or the component, if the asker may see it.
pub(super) fn reason(
    finding: Finding,
    through: Option<&str>,
    target: &Target,
    is_audited: bool,
) -> (&'static str, String) {
    let had = if is_audited { "named it in an audit" } else { "downloaded it" };
    let who = through.unwrap_or("its publisher");
    let image = || {
        let name = through.map(|name| name.replacen('@', " ", 1));
        match (name, finding.is_unknown) {
            (Some(name), false) => name,
            (Some(name), true) => format!("{name}, which may contain it"),
            (None, false) => "layers that contain it".to_owned(),
            (None, true) => "layers that may contain it".to_owned(),
        }
    };
    let source = match target.about.id.split_once('/').filter(|_| !target.is_own) {
        Some((upstream, _)) => format!("from the upstream `{upstream}`"),
        None => format!("of the format `{}`", target.format.word()),
    };
    match finding.reason {
        Reason::Recalled => ("recalled", "the recall is about this release".into()),
        Reason::Listed => ("listed", format!("its SBOM names {}", through.unwrap_or("it"))),
        Reason::SameDay => ("same_day", format!("{who} {had} on the same day")),
        Reason::Earlier(1) => {
            ("earlier", format!("{who} {had} a day earlier, and no other version since"))
        }
        Reason::Earlier(days) => {
            ("earlier", format!("{who} {had} {days} days earlier, and no other version since"))
        }
        Reason::BuiltOn(_) => ("built_on", format!("built on {}", image())),
        Reason::Index(_) => ("index", format!("one of its platforms is {}", image())),
        Reason::OtherVersion => {
            ("other_version", format!("{who} {had} earlier, but also another version since"))
        }
        Reason::BeforeDownload => (
            "before_download",
            format!("{who} had it on the same day, perhaps before the first recorded download"),
        ),
        Reason::OtherIssuer => (
            "other_issuer",
            format!("a project like {who} had it, under the name of another issuer"),
        ),
        Reason::NoDownloads => {
            ("no_downloads", format!("{who} has no known download {source} before this release"))
        }
        Reason::NoProject => (
            "no_project",
            format!("{who} is not a known project, and has no known download {source}"),
        ),
        Reason::UnnamedDownloads => {
            ("unnamed_downloads", "a client without a name downloaded it before".into())
        }
        Reason::UnrecordedUse => {
            ("unrecorded_use", "someone downloaded it, but no record shows who".into())
        }
        Reason::MissingRecords => {
            ("missing_records", "some downloads from before this release are not recorded".into())
        }
        Reason::BeforeRecords => {
            ("before_records", "it could be downloaded before the records begin".into())
        }
    }
}

pub(super) fn about_version(
    about: &RecalledVersion,
    target: &Target,
    first_ms: Option<u64>,
) -> String {
    let name = match &about.version {
        Some(version) => format!("{} {version}", about.id),
        None => about.id.clone(),
    };
    let components = some_of(&Vec::from_iter(&target.components));
    if matches!(target.subject, Subject::Advisory(_)) {
        return if about.malware {
            format!("{name} reports malware in {components}.")
        } else if about.known {
            format!("{name} affects {components} in SBOMs.")
        } else {
            format!(
                "No SBOM names a version that {name} is known to affect. Check the ID; new advisories can take hours."
            )
        };
    }

    let advisories = some_of(&about.advisories);
    let is_published = target.is_own && target.about.known;
    let mut sentences = vec![if about.malware {
        format!("{name} is malware ({advisories}).")
    } else if !about.advisories.is_empty() {
        format!("{name} is affected by {advisories}.")
    } else if !about.known {
        format!("This registry does not know {name}.")
    } else if is_published {
        format!("{name} was published here.")
    } else if target.is_own {
        format!("{name} was not published here.")
    } else if !target.about.known && !components.is_empty() {
        format!("{name} is in an SBOM.")
    } else if about.version.is_none() {
        format!("{name} is a mirrored package.")
    } else {
        format!("{name} has no known advisory.")
    }];
    if target.versions.is_none() && about.known {
        sentences.push("This answer is about all its versions.".into());
    } else if is_published && about.version.iter().any(|it| target.format.is_snapshot(it)) {
        sentences.push("This answer is about all its builds.".into());
    }
    if let Some(rule) = &about.rule {
        let since = target.refused_since_ms.map(moment);
        let ending = since.map(|it| format!(" since {it}")).unwrap_or_default();
        sentences.push(match denied_target(rule) {
            Some(denied) => format!("The policy denies `{denied}`{ending}."),
            None => format!("The rule `{rule}` refuses it{ending}."),
        });
    } else if about.used && !target.is_own && about.version.is_some() {
        sentences.push("No rule refuses it.".into());
    }
    match first_ms {
        Some(ms) => sentences.push(format!("It was first downloaded on {}.", moment(ms))),
        // The history never has the downloads of changing files.
        None if about.used && !is_published && !target.format.facts().mirrors_paths => {
            sentences.push(
                "The audit log has no download of it, so it may have come from elsewhere.".into(),
            );
        }
        None => {}
    }
    sentences.join(" ")
}

/// `listed` has the numbers of named and of unknown releases in the lists.
pub(super) fn summary(recall: &Recall, listed: [u64; 2], is_owner: bool) -> String {
    let it = if recall.versions.len() == 1 { "it" } else { "them" };
    let named = listed[0] + recall.more_releases;
    let unknown = listed[1] + recall.more_unknown;
    let mut sentences = Vec::from_iter((!is_owner).then(|| users(recall, it)));
    // Without a name, no release can be traced to a download, and the first sentence says what is missing.
    let has_no_trace = !is_owner && is_anonymous(recall);
    if named > 0 {
        let releases = plural(named, "release is", "releases are");
        sentences.push(format!("{releases} affected."));
    } else if is_owner {
        sentences.push("None of your releases is known to be affected.".into());
    } else if !has_no_trace && recall.versions.iter().any(|it| it.used) {
        sentences.push("No release is known to be affected.".into());
    }
    if unknown > 0 {
        let releases = counted(unknown, "release");
        sentences.push(format!("For {releases}, it is not known."));
    }
    if !has_no_trace && !recall.warnings.is_empty() {
        sentences.push("This answer may be incomplete.".into());
    }
    sentences.join(" ")
}

/// Returns whether there are downloads, but none with a name.
fn is_anonymous(recall: &Recall) -> bool {
    let mut users = recall.users.iter();
    !recall.users.is_empty() && users.all(|user| user.name.is_none())
}

fn users(recall: &Recall, it: &str) -> String {
    if is_anonymous(recall) {
        let mut kinds = recall.warnings.iter().map(|warning| warning.kind.as_str());
        let advice = if kinds.any(|kind| kind == "people_not_recorded") {
            "This registry has not recorded by whom."
        } else {
            "Require sign-in to see by whom."
        };
        return format!("Downloaded anonymously. {advice}");
    }

    let (projects, people) = (recall.projects.len() as u64, recall.people.len() as u64);
    let has_unnamed = recall.users.iter().any(|user| user.name.is_none());
    let groups = [
        (projects > 0).then(|| counted(projects, "project")),
        (people > 0).then(|| plural(people, "person", "people")),
        has_unnamed.then(|| "anonymous clients".to_owned()),
    ];
    let who: Vec<String> = groups.into_iter().flatten().collect();
    let since = recall.recorded_since.as_ref();
    let ending = since.map(|day| format!(" since {day}")).unwrap_or_default();
    if !who.is_empty() {
        format!("{} had {it}.", some_of(&who))
    } else if recall.versions.iter().any(|version| version.used) {
        format!("Someone has downloaded {it}.")
    } else if recall.versions.is_empty() {
        "No download or audit of such malware is known.".to_owned()
    } else {
        format!("No download or audit of {it} is known{ending}.")
    }
}

/// Returns `a, b and c`, or the first ones and the number of the others.
fn some_of(all: &[impl Display]) -> String {
    let mut named: Vec<String> = all.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    if all.len() > NAMED_MAX {
        named.push(format!("{} more", all.len() - NAMED_MAX));
    }
    match named.split_last() {
        Some((last, first)) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => named.concat(),
    }
}

/// Formats a time like `2026-11-21 15:14 UTC`.
fn moment(time_ms: u64) -> String {
    format!("{} UTC", Timestamp(time_ms).to_string()[..16].replace('T', " "))
}
