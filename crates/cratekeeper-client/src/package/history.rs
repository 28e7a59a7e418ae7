//! `cratekeeper package history`: the events of a package, with one row for each.

use cratekeeper_api::{AnyEvent, AnyEventList, EventContent, PackageEvent};
use cratekeeper_domain::words::and_more;
use cratekeeper_domain::{Format, PackageId, is_same_version};
use serde::Deserialize;
use serde_json::{Value, json};

use super::versions;
use crate::Output;
use crate::client::Api;
use crate::print::{self, commas, harmless, or_dash, table};

const EVENTS_PER_PAGE: usize = 1000;

pub(super) async fn run(
    package: &str,
    reference: Option<String>,
    limit: usize,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    // The registry filters only by the tags of images.
    let format = PackageId::parse(package)?.format();
    let (tag, release) = match reference {
        Some(tag) if format == Format::Image && !tag.contains(':') => (Some(tag), None),
        release => (None, release),
    };
    let per_page =
        if release.is_some() { EVENTS_PER_PAGE } else { limit.clamp(1, EVENTS_PER_PAGE) };
    let is_shown = |event: &Value| match &release {
        Some(release) => is_about(&event["content"], format, release),
        // Each push adds several layers, and people look for what happened to tags.
        None => output == Output::Json || !is_about_blobs(event),
    };

    let (mut events, mut before) = (Vec::new(), None);
    while events.len() < limit {
        let page: AnyEventList = api
            .get(&["package", "history"])
            .query("id", package)
            .query("limit", per_page)
            .query_if_some("tag", tag.as_ref())
            .query_if_some("before", before)
            .json()
            .await?;

        events.extend(page.events.into_iter().filter(is_shown));
        before = page.next;
        if before.is_none() {
            break;
        }
    }
    events.truncate(limit);

    print::answer(output, &json!({ "events": events }), || {
        let head = ["TIME", "EVENT", "ABOUT", "BY", "JOB"];
        let rows = events.iter().map(row);
        table(head, rows.map(|cells| cells.map(|cell| harmless(&cell))));
    });
    Ok(())
}

/// Reads the JSON's fields, so that it also finds the events of later releases.
fn is_about(content: &Value, format: Format, release: &str) -> bool {
    let single = ["version", "digest", "release", "tag"].map(|field| &content[field]);
    let several = content["releases"].as_array().into_iter().flatten();
    let mut names = several.chain(single).filter_map(Value::as_str);
    names.any(|name| is_same_version(format, release, name))
}

fn is_about_blobs(event: &Value) -> bool {
    matches!(
        EventContent::deserialize(event),
        Ok(EventContent::BlobAdded { .. } | EventContent::BlobsRemoved { .. })
    )
}

fn row(answer: &Value) -> [String; 5] {
    let Ok(event) = PackageEvent::deserialize(answer) else {
        // A later release has more types of events.
        let AnyEvent { time, kind, .. } = AnyEvent::deserialize(answer).unwrap_or_default();
        return [time, kind, "-".into(), "-".into(), "-".into()];
    };

    let (what, about) = describe(event.event.content)
        .unwrap_or_else(|| ("other event", event.event.sequence.to_string()));
    let job = event.job.map(|job| {
        let parts = [job.source, job.run, job.commit].into_iter().flatten();
        parts.collect::<Vec<_>>().join(" ")
    });
    let by = event.event.actor.login;

    [event.event.time.to_string(), what.to_owned(), about, or_dash(by), or_dash(job)]
}

/// Returns what has happened, and to what.
fn describe(content: EventContent) -> Option<(&'static str, String)> {
    Some(match content {
        EventContent::CrateCreated { .. } | EventContent::PackageCreated {} => {
            ("created", "-".to_owned())
        }
        EventContent::OwnerAdded { login } => ("owner added", login),
        EventContent::OwnerRemoved { login } => ("owner removed", login),
        EventContent::OnlyJobsPublish { on: true } => ("only pipelines publish", "-".to_owned()),
        EventContent::OnlyJobsPublish { on: false } => ("tokens publish, too", "-".to_owned()),
        EventContent::VersionPublished { version, published_at, .. } => match published_at {
            Some(time) => ("imported", format!("{version}: first published {time}")),
            None => ("published", version),
        },
        EventContent::VersionYanked { version } => ("yanked", version),
        EventContent::VersionUnyanked { version } => ("unyanked", version),
        EventContent::VersionRemoved { version, reason } => {
            ("removed", with_message(version, &reason))
        }
        EventContent::DocsStored { version, .. } => ("documentation published", version),
        EventContent::DocsRemoved { version } => ("documentation removed", version),
        EventContent::TagSet { tag, digest } => ("tag set", format!("{tag} = {digest}")),
        EventContent::TagRemoved { tag, digest } => ("tag removed", format!("{tag} = {digest}")),
        EventContent::ManifestPushed { digest, .. } => ("pushed", digest),
        EventContent::ManifestRemoved { digest } => ("removed", digest),
        EventContent::ManifestBlocked { digest, reason } => {
            ("blocked", with_message(digest, &reason))
        }
        EventContent::ManifestUnblocked { digest } => ("unblocked", digest),
        EventContent::FilesPublished { version, files, .. } => {
            let names = commas(files.iter().map(|file| &file.name));
            let origins = files.iter().filter_map(|file| file.imported.as_ref());
            match origins.filter_map(|it| it.published_at.as_ref()).min() {
                Some(time) => ("imported", format!("{version}: {names}; first published {time}")),
                None => ("published", format!("{version}: {names}")),
            }
        }
        EventContent::VersionMarked { version, mark, message } => {
            (versions::verb(&mark), with_message(version, &message))
        }
        EventContent::DistTagSet { tag, version } => match version {
            Some(version) => ("tag set", format!("{tag} = {version}")),
            None => ("tag removed", tag),
        },
        other => return describe_retention(other),
    })
}

fn describe_retention(content: EventContent) -> Option<(&'static str, String)> {
    let tagged = |digest: String, tags: Vec<String>| {
        if tags.is_empty() { digest } else { format!("{} = {digest}", commas(&tags)) }
    };
    let by_rule = |releases: String, rule: String| format!("{releases}: rule `{rule}`");
    let listed = |releases: Vec<String>| match releases.as_slice() {
        [first, _, _, ..] => and_more(first, releases.len() - 1),
        few => commas(few),
    };

    Some(match content {
        EventContent::DeletionScheduled { releases, rule, delete_on, .. } => {
            ("marked", format!("{}; deletion on {delete_on}", by_rule(listed(releases), rule)))
        }
        EventContent::DeletionCanceled { releases } => ("no longer marked", listed(releases)),
        EventContent::VersionRetired { version, rule, .. } => {
            ("removed by rule", by_rule(version, rule))
        }
        EventContent::ManifestRetired { digest, tags, rule, .. } => {
            ("removed by rule", by_rule(tagged(digest, tags), rule))
        }
        EventContent::VersionRestored { version } => ("restored", version),
        EventContent::ManifestRestored { digest, tags } => ("restored", tagged(digest, tags)),
        EventContent::VersionExpired { version: release }
        | EventContent::ManifestExpired { digest: release } => ("removed for good", release),
        EventContent::KeepSet { release, reason } => match reason {
            Some(reason) => ("kept", with_message(release, &reason)),
            None => ("no longer kept", release),
        },
        _ => return None,
    })
}

fn with_message(version: String, message: &str) -> String {
    if message.is_empty() { version } else { format!("{version}: {message}") }
}
