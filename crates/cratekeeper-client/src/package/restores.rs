//! `cratekeeper package keep` and `restore`: protect a release from the retention rules, or cancel its deletion.

use anyhow::Context;
use cratekeeper_api::{Keep, KeepRequest, KeptRelease, Package, Restoration};
use cratekeeper_domain::PackageId;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use serde_json::json;

use super::is_crate;
use crate::Output;
use crate::client::{Api, parse};
use crate::print::{self, commas, harmless, line, note};

/// Keeps a release. Without a reason, ends that.
pub(super) async fn keep(
    package: &str,
    reference: &str,
    reason: Option<String>,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let query = query(package, reference);
    let before = if reason.is_none() { keeps(package, api).await } else { None };
    let answer = match reason {
        Some(reason) => {
            api.put(&["package", "keep"]).query_pairs(&query).body(&KeepRequest { reason }).await?
        }
        None => api.delete(&["package", "keep"]).query_pairs(&query).await?,
    };

    let KeptRelease { release, kept, .. } = parse(&answer)?;
    let name = name(package, reference, &release);
    let others = before.filter(|all| all.iter().all(|it| it.release != release));
    print::answer(output, &answer, || {
        line(match (kept, &others) {
            (true, _) => format!("keeping {name}, whatever the retention rules say"),
            (false, Some(_)) => format!("{name} was not kept"),
            (false, None) => format!("the retention rules decide about {name} again"),
        });
    });

    if kept && PackageId::parse(package)?.is_snapshot(&release) {
        note(format!(
            "warning: this keeps only the newest {SNAPSHOT_BUILDS_MAX} builds of {release}. To keep one build, deploy it as a release"
        ));
    }
    // The tag may have moved since someone kept its image.
    for other in others.into_iter().flatten().filter(|_| reference != release) {
        let (digest, why) = (harmless(&other.release), harmless(&other.reason));
        note(format!(
            "Another version is still kept: {why}. To end that, run `cratekeeper package keep {package} {digest} --undo`"
        ));
    }
    Ok(())
}

/// Returns what owners keep, for a warning. `None` if that is unknown: a token may change a package that it cannot read.
pub(super) async fn keeps(package: &str, api: &Api) -> Option<Vec<Keep>> {
    if is_crate(package) {
        return None;
    }
    let found: Package =
        api.get(&["package"]).query("id", package).query("limit", 1).json().await.ok()?;
    Some(found.kept)
}

pub(super) async fn restore(
    package: &str,
    references: &[String],
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let mut answers = Vec::new();
    for reference in references {
        let query = query(package, reference);
        let sent = api.post(&["package", "restore"]).query_pairs(&query).await;
        let answer = sent.with_context(|| format!("cannot restore {package} {reference}"))?;
        // A later one may fail.
        if output != Output::Json {
            show(reference, &parse(&answer)?);
        }
        answers.push(answer);
    }
    print::answer(output, &json!({ "restorations": answers }), || {});
    Ok(())
}

fn show(reference: &str, done: &Restoration) {
    let package = &done.package;
    let name = name(package, reference, &done.release);
    let others = done.restored.iter().filter(|it| **it != done.release);
    line(match (done.restored.is_empty(), others.count()) {
        (true, _) => format!("{name} is not removed"),
        (false, 0) => format!("restored {name}"),
        (false, count) => format!("restored {name} with its platforms and signatures ({count})"),
    });

    if !done.tags.is_empty() {
        line(format!("restored tags: {}", commas(&done.tags)));
    }
    if !done.skipped_tags.is_empty() {
        note(format!(
            "These tags were not set again, because someone has used them since: {}. Pull the image by its digest",
            commas(&done.skipped_tags)
        ));
    }
}

fn query(package: &str, reference: &str) -> [(&'static str, String); 2] {
    [("id", package), ("version", reference)].map(|(key, value)| (key, value.to_owned()))
}

/// Names a release as the user did, and as the registry does.
fn name(package: &str, reference: &str, release: &str) -> String {
    if reference == release {
        format!("{package} {release}")
    } else {
        format!("{package} {reference} ({release})")
    }
}
