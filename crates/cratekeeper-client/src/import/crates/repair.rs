//! `import --repair`: uploads published versions again, so that the registry stores the tarballs that it has lost.
//! It adds no versions, because cargo's cache and `target/package` also contain foreign and unpublished ones.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use cratekeeper_base::now_ms;
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{Listing, Timestamp, UpstreamLine};
use serde_json::json;

use super::copy::upload;
use super::here::Here;
use super::old::{Catalog, OldRegistry, ReadFailures};
use super::tarball::read_manifest;
use crate::client::Api;
use crate::import::faults::unreadable;
use crate::import::print_some;
use crate::import::progress::bar;
use crate::{Output, print};

pub(super) struct RepairReport {
    uploaded: usize,
    /// Number of versions that are not published here.
    skipped: usize,
    problems: Vec<String>,
}

pub(super) async fn repair(
    old: &OldRegistry,
    catalog: &Catalog,
    unread: &ReadFailures,
    here: &Here,
    api: &Api,
) -> anyhow::Result<RepairReport> {
    let problems = unread.iter().map(|(file, reason)| format!("{file}: {reason}")).collect();
    let mut report = RepairReport { uploaded: 0, skipped: 0, problems };
    let progress = bar("repairing crates", catalog.len())?;

    for (name, krate) in catalog {
        for version in &krate.versions {
            let Some(line) = here.find(name, &version.version) else {
                report.skipped += 1;
                continue;
            };
            let what = format!("{} {}", krate.name, version.version);
            if line.checksum != version.checksum {
                // A folder can have both the published file and another build of its version.
                if krate.versions.iter().all(|it| it.checksum != line.checksum) {
                    report.problems.push(format!(
                        "{what}: this is not the published file, whose checksum is {}",
                        line.checksum
                    ));
                }
                continue;
            }

            let refused = match old.tarball(krate, version).await {
                Ok((tarball, _)) => {
                    // Rules for new versions do not apply to an import. The version keeps its date.
                    let metadata = json!({
                        "name": krate.name,
                        "vers": version.version.to_string(),
                        "import": {
                            "published_at": Timestamp(now_ms()),
                            "index_urls": own_index_urls(&tarball, line),
                        },
                    });
                    let sent = upload(api, &metadata, tarball).await;
                    sent.with_context(|| format!("cannot repair {what}"))?
                }
                Err(fault) => Some(unreadable(fault).to_string()),
            };
            match refused {
                Some(reason) => report.problems.push(format!("{what}: {reason}")),
                None => report.uploaded += 1,
            }
        }
        progress.inc(1);
    }
    progress.finish_and_clear();
    Ok(report)
}

/// Returns the index URLs in the manifest, except those that the index lists as other registries. An imported version still names its old
/// registry, which `registry.allowed_registries` would reject.
fn own_index_urls(tarball: &[u8], line: &UpstreamLine) -> BTreeSet<String> {
    let listed = Listing::read(line, &[]).map(|it| it.dependencies).unwrap_or_default();
    let others = BTreeSet::from_iter(listed.into_iter().filter_map(|it| it.registry));
    let named = read_manifest(tarball).map(|it| it.dependencies).unwrap_or_default();
    named.into_iter().map(|it| it.index_url).filter(|url| !others.contains(url)).collect()
}

impl RepairReport {
    /// Prints the report. Fails if a file was unusable, or none was uploaded.
    pub(super) fn conclude(self, output: Output) -> anyhow::Result<()> {
        let RepairReport { uploaded, skipped, problems } = self;
        match output {
            Output::Json => {
                print::json(
                    &json!({"uploaded": uploaded, "skipped": skipped, "problems": problems}),
                );
            }
            Output::Text => {
                print::line(format!(
                    "{} uploaded again, {} skipped (not published here)",
                    counted(uploaded, "version"),
                    grouped(skipped)
                ));
                print_some(problems.iter().cloned());
            }
        }

        ensure!(
            problems.is_empty(),
            "cannot use {} for the repair",
            counted(problems.len(), "file")
        );
        ensure!(
            uploaded > 0,
            "cannot repair any crate: none of these versions is published here. Check the folder and --server"
        );
        Ok(())
    }
}
