//! `cratekeeper package …`: shows and changes crates, container images and file packages.

mod crates;
mod history;
mod listing;
mod prune;
mod removal;
mod restores;
mod versions;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use clap::Subcommand;
use cratekeeper_api::{Manifest, Package, PackageList, PackageSummary};
use cratekeeper_domain::format_size;
use prune::PruneArguments;
use reqwest::Method;
use serde_json::{Value, json};

use super::Output;
use super::print::{self, commas, line, or_dash, table};
use crate::client::{Api, Call, TryAgain, parse, rows};

/// Number of packages in one answer of the registry, and of such answers for one search.
const PACKAGES_PER_PAGE: usize = 100;
const PAGES_MAX: usize = 100;

#[derive(Debug, Subcommand)]
pub(super) enum PackageCommand {
    /// Show packages. Crates are shown only with `format:crate`.
    List {
        /// Words in the name or description, `owner:LOGIN`, or a format such as `format:npm`. Default: show all images and packages of other languages.
        #[arg(value_name = "WORD")]
        words: Vec<String>,
    },
    /// Show the versions of a package, or the tags of an image: by whom and when they were published, and how often they were downloaded.
    Show {
        /// Name of a crate, or the ID of another package, such as `npm:@acme/ui` or `image:platform/api`.
        package: String,
        /// Show only this version, tag or digest, with its files.
        reference: Option<String>,
    },
    /// Show who has published, yanked, tagged or removed what, and when. The newest event comes first.
    History {
        /// Name of a crate, or the ID of another package, such as `image:platform/api`.
        package: String,
        /// Show only when this tag was set or removed.
        tag: Option<String>,
        /// Maximum number of events.
        #[arg(long, value_name = "NUMBER", default_value_t = 50)]
        limit: usize,
    },
    /// Yank versions of a package, so that only builds which have already chosen them still get them.
    Yank {
        /// Name of a crate, or the ID of another package, such as `npm:@acme/ui`.
        package: String,
        /// Versions, as `package show` lists them.
        #[arg(required = true, value_name = "VERSION")]
        versions: Vec<String>,
        /// Why, for people who use the versions. Crates cannot have such a message.
        #[arg(long, value_name = "TEXT", default_value = "")]
        message: String,
    },
    /// Undo a yank.
    Unyank {
        /// Name of a crate, or the ID of another package, such as `npm:@acme/ui`.
        package: String,
        /// Versions, as `package show` lists them.
        #[arg(required = true, value_name = "VERSION")]
        versions: Vec<String>,
    },
    /// Remove versions of a package permanently, which only administrators can do. Of an image, remove tags or manifests, with everything that only
    /// they need.
    Remove {
        /// Name of a crate, or the ID of another package, such as `npm:@acme/ui` or `image:platform/api`.
        package: String,
        /// Version, tag, or digest of a manifest. A manifest stays as long as it has another tag.
        #[arg(required = true, value_name = "REFERENCE")]
        references: Vec<String>,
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
    Keep {
        /// ID of the package, such as `npm:@acme/ui` or `image:platform/api`.
        package: String,
        /// Version, tag or digest. For a tag, this keeps the image that it names now.
        reference: String,
        /// Why it must stay. Everyone who can read the package sees this.
        #[arg(long, value_name = "TEXT", required_unless_present = "undo")]
        reason: Option<String>,
        /// Let the rules decide about it again.
        #[arg(long)]
        undo: bool,
    },
    /// Cancel the deletion of versions or images by a retention rule, as a download does. Their platforms, signatures and dependencies stay, too.
    Restore {
        /// ID of the package, such as `npm:@acme/ui` or `image:platform/api`.
        package: String,
        /// Version, tag or digest.
        #[arg(required = true, value_name = "REFERENCE")]
        references: Vec<String>,
    },
}

impl PackageCommand {
    /// Returns the name of the crate that the command is about.
    fn krate(&self) -> Option<String> {
        match self {
            PackageCommand::Show { package, .. }
            | PackageCommand::History { package, .. }
            | PackageCommand::Yank { package, .. }
            | PackageCommand::Unyank { package, .. }
            | PackageCommand::Remove { package, .. } => is_crate(package).then(|| package.clone()),
            PackageCommand::List { .. }
            | PackageCommand::Prune(_)
            | PackageCommand::Keep { .. }
            | PackageCommand::Restore { .. } => None,
        }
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
        PackageCommand::Show { package, reference } => {
            let is_one = reference.is_some();
            let only = reference.map(|reference| ("reference", reference));
            let query = only.iter().cloned().chain([("deletions", "true".to_owned())]);
            let found = match read(&package, query, api).await {
                // After an upgrade, a node needs a while to find the marks.
                Err(error) if error.is::<TryAgain>() => {
                    let without_marks = read(&package, only, api).await?;
                    print::note(
                        "warning: cannot tell yet which versions are marked for deletion; try again in a moment",
                    );
                    without_marks
                }
                answer => answer?,
            };
            print::answer_as(output, &found, |found| show(found, is_one))
        }
        PackageCommand::History { package, tag, limit } => {
            history::run(&package, tag, limit, api, output).await
        }
        PackageCommand::Yank { package, versions, message } => {
            versions::yank(&package, &versions, Some(&message), api, output).await
        }
        PackageCommand::Unyank { package, versions } => {
            versions::yank(&package, &versions, None, api, output).await
        }
        PackageCommand::Remove { package, references, message, means_crate } => {
            ensure!(
                !means_crate || is_crate(&package),
                "`{package}` is not a crate: leave out --crate"
            );
            if is_crate(&package) && !means_crate {
                crates::must_be_unambiguous(&package, api).await?;
            }
            if versions::has_versions(&package)? {
                versions::remove(&package, &references, &message, api, output).await
            } else {
                removal::run(&package, &references, api, output).await
            }
        }
        PackageCommand::Prune(arguments) => prune::run(arguments, api, output).await,
        PackageCommand::Keep { package, reference, reason, undo } => {
            restores::keep(&package, &reference, reason.filter(|_| !undo), api, output).await
        }
        PackageCommand::Restore { package, references } => {
            restores::restore(&package, &references, api, output).await
        }
    }
}

pub(super) fn is_crate(package: &str) -> bool {
    !package.contains(':')
}

/// Begins a call about a package of any format. Releases before 0.3 have only the calls about crates.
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

    let wants_crates = words.split_whitespace().any(|word| word == "format:crate");
    if wants_crates && !packages.iter().any(|package| is_crate(&package.id)) {
        crates::must_be_listed(api).await?;
    }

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
