//! `cratekeeper package …`: shows and changes crates, container images and file packages.

mod crates;
mod history;
mod listing;
mod prune;
mod removal;
mod restores;
mod selection;
mod versions;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use clap::Subcommand;
use cratekeeper_api::{Manifest, Package, PackageList, PackageSummary};
use cratekeeper_domain::{SearchQuery, format_size};
use prune::PruneArguments;
use reqwest::Method;
use selection::{OneVersion, Versions};
use serde_json::{Value, json};

use super::Output;
use super::print::{self, commas, line, or_dash, table};
use crate::client::{Api, Call, TryAgain, parse, rows};

/// Number of packages in one answer of the registry, and of such answers for one search.
const PACKAGES_PER_PAGE: usize = 100;
const PAGES_MAX: usize = 100;

#[derive(Debug, Subcommand)]
pub(super) enum PackageCommand {
    /// List crates with `package list format:crate`, or all other packages without that filter.
    List {
        /// Words in the name or description, `owner:LOGIN`, or a format such as `format:crate` or `format:npm`.
        #[arg(value_name = "WORD")]
        words: Vec<String>,
    },
    /// Show the versions of a package, or the tags of an image: by whom and when they were published, and how often they were downloaded.
    ///
    /// For one version, it shows the files.
    Show(OneVersion),
    /// Show who has published, yanked, tagged or removed what, and when. The newest event comes first.
    ///
    /// For one version or tag, it shows only its events.
    History {
        #[command(flatten)]
        target: OneVersion,
        /// Maximum number of events.
        #[arg(long, value_name = "NUMBER", default_value_t = 50)]
        limit: usize,
    },
    /// Yank versions of a package, so that only builds which have already chosen them still get them.
    Yank {
        #[command(flatten)]
        target: Versions,
        /// Why, for people who use the versions. Crates cannot have such a message.
        #[arg(long, value_name = "TEXT", default_value = "")]
        message: String,
    },
    /// Undo a yank.
    Unyank(Versions),
    /// Remove versions of a package permanently, which only administrators can do. Of an image, remove tags or manifests, with everything that only
    /// they need.
    ///
    /// A manifest stays as long as it has another tag.
    Remove {
        #[command(flatten)]
        target: Versions,
        /// Why the versions are removed. The audit log keeps it permanently.
        #[arg(long, value_name = "TEXT", default_value = "")]
        message: String,
        /// Remove versions of the crate, although a package of another format has the same name.
        #[arg(long = "crate")]
        means_crate: bool,
    },
    /// Remove old tags of images, or old prereleases and snapshots of other packages. Try it with `--dry-run` first.
    Prune(PruneArguments),
    /// Keep a version or an image and its dependencies, whatever the retention rules say.
    ///
    /// For a tag, this keeps the image that it names now. Crates need no protection, because no rule removes them.
    Keep {
        #[command(flatten)]
        target: OneVersion,
        /// Why it must stay. Everyone who can read the package sees this.
        #[arg(long, value_name = "TEXT", required_unless_present = "undo")]
        reason: Option<String>,
        /// Let the rules decide about it again.
        #[arg(long)]
        undo: bool,
    },
    /// Cancel the deletion of versions or images by a retention rule, as a download does. Their platforms, signatures and dependencies stay, too.
    Restore(Versions),
}

impl PackageCommand {
    /// Returns the name of the crate that the command is about.
    fn krate(&self) -> Option<String> {
        let package = match self {
            PackageCommand::Show(target) | PackageCommand::History { target, .. } => {
                target.package()
            }
            PackageCommand::Yank { target, .. }
            | PackageCommand::Unyank(target)
            | PackageCommand::Remove { target, .. } => target.package(),
            PackageCommand::List { .. }
            | PackageCommand::Prune(_)
            | PackageCommand::Keep { .. }
            | PackageCommand::Restore(_) => return None,
        };
        is_crate(package).then(|| package.to_owned())
    }
}

pub(super) async fn run(command: PackageCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    let krate = command.krate();
    let done = execute(command, api, output).await;
    done.map_err(|error| match krate {
        Some(name) => crates::explain(error, &name),
        None => error,
    })
}

async fn execute(command: PackageCommand, api: &Api, output: Output) -> anyhow::Result<()> {
    match command {
        PackageCommand::List { words } => list(&words.join(" "), api, output).await,
        PackageCommand::Show(target) => {
            let (package, reference) = (target.package(), target.optional()?);
            let is_one = reference.is_some();
            let only = reference.map(|reference| ("reference", reference));
            let query = only.iter().cloned().chain([("deletions", "true".to_owned())]);
            let found = match read(package, query, api).await {
                // After an upgrade, a node needs a while to find the marks.
                Err(error) if error.is::<TryAgain>() => {
                    let without_marks = read(package, only, api).await?;
                    print::note(
                        "warning: cannot tell yet which versions are marked for deletion; try again in a moment",
                    );
                    without_marks
                }
                answer => answer?,
            };
            print::answer_as(output, &found, |found| show(found, is_one))
        }
        PackageCommand::History { target, limit } => {
            history::run(target.package(), target.optional()?, limit, api, output).await
        }
        PackageCommand::Yank { target, message } => {
            versions::yank(target.package(), &target.required()?, Some(&message), api, output).await
        }
        PackageCommand::Unyank(target) => {
            versions::yank(target.package(), &target.required()?, None, api, output).await
        }
        PackageCommand::Remove { target, message, means_crate } => {
            let (package, references) = (target.package(), target.required()?);
            ensure!(
                !means_crate || is_crate(package),
                "`{package}` is not a crate: leave out --crate"
            );
            if is_crate(package) && !means_crate {
                crates::must_be_unambiguous(package, api).await?;
            }
            if versions::has_versions(package)? {
                versions::remove(package, &references, &message, api, output).await
            } else {
                removal::run(package, &references, api, output).await
            }
        }
        PackageCommand::Prune(arguments) => prune::run(arguments, api, output).await,
        PackageCommand::Keep { target, reason, undo } => {
            let (package, reference) = (target.package(), target.required()?);
            restores::keep(package, &reference, reason.filter(|_| !undo), api, output).await
        }
        PackageCommand::Restore(target) => {
            restores::restore(target.package(), &target.required()?, api, output).await
        }
    }
}

pub(super) fn is_crate(package: &str) -> bool {
    !package.contains(':')
}

/// Begins a call about a package of any format. Crates have the routes of cargo.
pub(super) fn call_about<'a>(
    package: &str,
    method: Method,
    topic: &[&str],
    api: &'a Api,
) -> Call<'a> {
    if is_crate(package) {
        api.call(method, &[&["crates", package], topic].concat())
    } else {
        api.call(method, &[&["package"], topic].concat()).query("id", package)
    }
}

/// Returns the packages of all pages, and their JSON as it was sent.
async fn search(words: &str, api: &Api) -> anyhow::Result<(Vec<PackageSummary>, Vec<Value>)> {
    let (mut packages, mut json) = (Vec::new(), Vec::new());
    for page in 1..=PAGES_MAX {
        let answer = api
            .get(&["packages"])
            .query("q", words)
            .query("per_page", PACKAGES_PER_PAGE)
            .query("page", page)
            .await?;
        let list: PackageList = parse(&answer)?;

        packages.extend(list.packages);
        json.extend(rows(&answer, "packages").cloned());
        if page * PACKAGES_PER_PAGE >= list.meta.total {
            break;
        }
    }
    Ok((packages, json))
}

async fn list(words: &str, api: &Api, output: Output) -> anyhow::Result<()> {
    let (packages, json) = search(words, api).await?;

    print::answer(output, &json!({ "packages": json }), || {
        table(
            ["PACKAGE", "NEWEST", "OWNERS", "CREATED"],
            packages.into_iter().map(|package| {
                [
                    package.id,
                    or_dash(package.newest_version),
                    commas(&package.owners),
                    package.created_at.to_string(),
                ]
            }),
        );
    });

    if SearchQuery::parse(words).filters.formats.is_empty() {
        crates::note_omitted(words, api).await;
    }
    Ok(())
}

/// Returns a package with all its versions or manifests, unless the parameters name a reference.
async fn read(
    package: &str,
    parameters: impl IntoIterator<Item = (&'static str, String)>,
    api: &Api,
) -> anyhow::Result<Value> {
    let field = if versions::has_versions(package)? { "versions" } else { "manifests" };
    let call = api.get(&["package"]).query("id", package).query("limit", 1000);
    call.query_pairs(&Vec::from_iter(parameters)).all(field).await
}

fn show(package: Package, is_one: bool) {
    line(format!("{}, owned by {}", package.id, commas(&package.owners)));
    if package.trustpub_only {
        line("Only pipelines can publish it.");
    }

    let names = shown_names(&package);
    let parts = BTreeSet::from_iter(
        package.manifests.iter().filter(|it| is_part(it)).map(|it| it.digest.clone()),
    );
    if package.versions.is_empty() {
        show_manifests(package.manifests);
    } else {
        versions::show(package.versions, &package.dist_tags, is_one);
    }

    let kept = Vec::from_iter(package.kept.into_iter().filter_map(|keep| {
        Some([
            names.get(&keep.release)?.clone(),
            keep.reason,
            or_dash(keep.kept_by),
            keep.kept_at.to_string(),
        ])
    }));
    if !kept.is_empty() {
        line("\nKept, so that no rule removes them:");
        table(["VERSION", "REASON", "BY", "SINCE"], kept);
    }

    let marks = package.deletions.into_iter().filter(|it| is_one || !parts.contains(&it.release));
    let marked = Vec::from_iter(marks.filter_map(|it| {
        Some([names.get(&it.release)?.clone(), it.rule, it.delete_on.to_string()])
    }));
    if !marked.is_empty() {
        let id = package.id;
        line(format!(
            "\nMarked for deletion. To cancel that, use the version, or run `cratekeeper package restore {id} VERSION`:"
        ));
        table(["VERSION", "RULE", "DELETION"], marked);
    }
}

/// Returns how people name each version and manifest of the answer.
fn shown_names(package: &Package) -> BTreeMap<String, String> {
    let versions = package.versions.iter().map(|it| (it.version.clone(), it.version.clone()));
    let manifests = package.manifests.iter().map(|Manifest { digest, tags, .. }| {
        let name =
            if tags.is_empty() { digest.clone() } else { commas(tags.iter().map(|it| &it.name)) };
        (digest.clone(), name)
    });
    versions.chain(manifests).collect()
}

/// The parts of an image for several platforms belong to it, and signatures to their subject.
fn is_part(manifest: &Manifest) -> bool {
    manifest.tags.is_empty() && (manifest.indexes > 0 || manifest.subject.is_some())
}

fn show_manifests(mut manifests: Vec<Manifest>) {
    if manifests.len() > 1 {
        manifests.retain(|it| !is_part(it));
    }
    manifests.sort_by_key(|manifest| Reverse(manifest.pushed_at));
    table(
        [
            "TAGS",
            "SIZE",
            // One for each platform, and often one that says how it was built.
            "MANIFESTS",
            "PUSHED",
            "BY",
            "PULLS",
            "LAST PULL",
            "DIGEST",
        ],
        manifests.into_iter().map(|it| {
            [
                commas(it.tags.iter().map(|tag| &tag.name)),
                or_dash(it.total_bytes.map(format_size)),
                it.platforms.len().max(1).to_string(),
                it.pushed_at.to_string(),
                or_dash(it.pushed_by),
                it.downloads.to_string(),
                or_dash(it.downloaded_on),
                it.digest,
            ]
        }),
    );
}
