//! `cratekeeper upstream prefetch`: stores the packages that lock files need, before anyone builds with them.

mod gradle;
mod platform;
mod public;
mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use clap::Args;
use cratekeeper_api::UpstreamList;
use cratekeeper_domain::{CRATES_IO, mirror_at};
use cratekeeper_formats::lock_file::LockFile;
use futures::{StreamExt, stream};
use platform::Platform;
use requests::Requests;
use serde_json::json;

use super::MirroredVersion;
use crate::Output;
use crate::client::{Api, Unreachable};
use crate::lock_file::{LockedPackage, read_lock_file};
use crate::print::{self, line, note};

/// Maximum number of tarballs that are requested at the same time.
const REQUESTS_MAX: usize = 16;

#[derive(Debug, Args)]
pub(crate) struct PrefetchArguments {
    /// Mirror that has the packages of crates.io. Default: the one that gets them from there, or that is called `crates-io`.
    #[arg(long, value_name = "NAME")]
    mirror: Option<String>,
    /// Only fetch the wheels and images for this system, such as `linux/amd64`. Can be repeated. Default: all.
    #[arg(long = "platform", value_name = "OS/ARCH", value_delimiter = ',')]
    platforms: Vec<Platform>,
    /// Lock files of cargo, npm, pnpm, Yarn, Bun, Deno, uv, Poetry, PDM, pipenv or Bundler, `pylock.toml`, `requirements.txt`, `go.sum`, Gradle's
    /// `verification-metadata.xml`, Maven's `checksums-central.sha256`, or `images.txt` with an image on each line.
    #[arg(value_name = "LOCK-FILE", required = true)]
    lock_files: Vec<PathBuf>,
}

/// The mirrors of the registry.
struct Mirrors {
    /// By the source that their packages have in a lock file.
    by_source: BTreeMap<String, String>,
}

/// What the lock files contain.
#[derive(Debug, Default, PartialEq, Eq)]
struct Needed {
    mirrored: BTreeSet<MirroredVersion>,
    /// Other sources, such as Git repositories.
    other_sources: BTreeSet<String>,
    public: LockFile,
}

pub(super) async fn prefetch(
    arguments: PrefetchArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let UpstreamList { upstreams } = api.get(&["upstreams"]).json().await?;
    let of_crates = upstreams.iter().filter(|it| it.format.is_none());
    let by_source = of_crates.map(|it| (it.source.clone(), it.name.clone()));
    let mirrors = Mirrors::new(by_source.collect(), arguments.mirror)?;
    let needed = Needed::read(&arguments.lock_files, &mirrors)?;
    let (all, stored) = (needed.mirrored.len(), store(&needed.mirrored, api).await?);
    let platforms = &arguments.platforms;
    let requests = Requests { api, platforms };
    let outcome = public::fetch(&needed.public, &upstreams, &requests).await?;
    let (versions, fetched) = (outcome.versions, outcome.fetched);
    let counts =
        json!({ "tarballs": all, "stored": stored, "versions": versions, "fetched": fetched });
    print::answer(output, &counts, || {
        if all > 0 || versions == 0 {
            line(format!("stored tarballs: {stored} of {all}"));
        }
        if versions > 0 {
            line(format!("fetched versions: {fetched} of {versions}"));
        }
    });
    if stored < all {
        bail!("some tarballs are missing; run the command again to try only these");
    }
    if let Some(name) = outcome.full_mirror {
        bail!(
            "the mirror `{name}` had less free space than these packages need, so it may not have stored them. Raise `upstream.{name}.stored_bytes_max` or enlarge the volume, and run the command again"
        );
    }
    ensure!(
        fetched == versions,
        "some versions are missing. Correct the causes above, and run the command again: the upstream only gets requests for these"
    );
    Ok(())
}

impl Mirrors {
    /// `crates_io` is the name of the mirror that has the packages of crates.io, if the user has chosen one.
    fn new(
        mut by_source: BTreeMap<String, String>,
        crates_io: Option<String>,
    ) -> anyhow::Result<Mirrors> {
        if let Some(name) = crates_io {
            ensure!(
                by_source.values().any(|mirror| *mirror == name),
                "there is no mirror `{name}`; `cratekeeper upstream list` shows all"
            );
            by_source.insert(format!("registry+{CRATES_IO}"), name);
        }
        Ok(Mirrors { by_source })
    }

    /// Ends the error about lock files without mirrored packages.
    fn advice(&self) -> String {
        let names: Vec<&str> = self.by_source.values().map(String::as_str).collect();
        let name = match names[..] {
            [] => return ", because this registry has no mirrors".to_owned(),
            [name] => name,
            _ => "NAME",
        };
        format!(
            "; if a mirror gets the packages of crates.io from elsewhere, add `--mirror {name}`"
        )
    }

    /// Returns the mirror that has the packages of this source. The source can also be the mirror itself, at any address.
    fn of_source(&self, source: &str) -> Option<String> {
        let named = || {
            let name = mirror_at(source)?;
            let mut names = self.by_source.values();
            names.find(|mirror| **mirror == name)
        };
        self.by_source.get(source).or_else(named).cloned()
    }
}

impl Needed {
    fn read(lock_files: &[PathBuf], mirrors: &Mirrors) -> anyhow::Result<Needed> {
        let mut needed = Needed::default();
        for path in lock_files {
            match public::read(path)? {
                Some(file) => {
                    needed.public.packages.extend(file.packages);
                    needed.public.indexes.extend(file.indexes);
                }
                None => needed.add(read_as_cargo(path)?, mirrors),
            }
        }
        for source in &needed.other_sources {
            note(format!("skipped packages that are not mirrored: {source}"));
        }
        ensure!(
            !needed.mirrored.is_empty()
                || !needed.public.packages.is_empty()
                || needed.other_sources.is_empty(),
            "no package in these lock files is mirrored{}",
            mirrors.advice()
        );
        Ok(needed)
    }

    /// Adds the packages of a `Cargo.lock`.
    fn add(&mut self, packages: Vec<LockedPackage>, mirrors: &Mirrors) {
        for package in packages {
            let Some(source) = package.source else {
                continue;
            };
            match mirrors.of_source(&source) {
                Some(upstream) => {
                    self.mirrored.insert(MirroredVersion {
                        upstream,
                        krate: package.name,
                        version: package.version,
                    });
                }
                None => {
                    self.other_sources.insert(source);
                }
            }
        }
    }
}

fn read_as_cargo(path: &Path) -> anyhow::Result<Vec<LockedPackage>> {
    let packages = read_lock_file(path);
    if packages.is_err() && !path.ends_with("Cargo.lock") {
        note(
            "this command recognizes lock files by their names; `cratekeeper upstream prefetch --help` lists them",
        );
    }
    packages
}

/// Has the registry store these tarballs. Returns how many it has afterwards.
async fn store(versions: &BTreeSet<MirroredVersion>, api: &Api) -> anyhow::Result<usize> {
    let requests =
        versions.iter().map(async |version| (version, api.head(&version.download_path()).await));
    let mut requests = stream::iter(requests).buffer_unordered(REQUESTS_MAX);
    let mut stored = 0;
    while let Some((version, answer)) = requests.next().await {
        match answer {
            Ok(Some(_)) => stored += 1,
            Ok(None) => note(format!("{version}: the upstream does not have it")),
            Err(error) if error.is::<Unreachable>() => return Err(error),
            Err(error) => note(format!("{version}: {error:#}")),
        }
    }
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lock_file::packages_in;

    #[test]
    fn packages_belong_to_the_mirror_of_their_source() {
        let lock = "version = 4
[[package]]
name = \"app\"
version = \"0.1.0\"

[[package]]
name = \"serde\"
version = \"1.0.0\"
source = \"registry+https://index.example.com/\"
checksum = \"…\"

[[package]]
name = \"own\"
version = \"0.2.0\"
source = \"git+https://git.example.com/own#0123\"
";
        let mirrors = mirrors(None).expect("a mirror");
        let mut needed = Needed::default();
        needed.add(packages_in(lock).expect("a lock file"), &mirrors);
        let mirrored: Vec<String> = needed.mirrored.iter().map(ToString::to_string).collect();
        assert_eq!(mirrored, ["regional/serde@1.0.0"]);
        assert_eq!(needed.other_sources.len(), 1);
        for other in ["[package]\nname = \"app\"", "[workspace]\nmembers = []", ""] {
            let error = packages_in(other).expect_err("not a lock file");
            assert!(error.to_string().contains("`Cargo.lock`"), "{error}");
        }
        packages_in("version = 4").expect("an empty one");
    }

    /// A mirror that gets its packages from this address.
    fn mirrors(crates_io: Option<&str>) -> anyhow::Result<Mirrors> {
        let source = "registry+https://index.example.com/".to_owned();
        let by_source = BTreeMap::from([(source, "regional".to_owned())]);
        Mirrors::new(by_source, crates_io.map(str::to_owned))
    }

    #[test]
    fn the_address_of_a_mirror_and_the_option_name_it_too() {
        let crates_io = format!("registry+{CRATES_IO}");
        let all = mirrors(None).expect("a mirror");
        assert_eq!(all.of_source(&crates_io), None);
        insta::assert_snapshot!(all.advice(), @"; if a mirror gets the packages of crates.io from elsewhere, add `--mirror regional`");
        for url in [
            "sparse+https://crates.example.com/upstream/regional/index/",
            "sparse+http://localhost:8080/upstream/regional/index/",
        ] {
            assert_eq!(all.of_source(url).as_deref(), Some("regional"), "{url}");
        }
        let other = "sparse+https://crates.example.com/upstream/other/index/";
        assert_eq!(all.of_source(other), None);
        let chosen = mirrors(Some("regional")).expect("a mirror");
        let found = chosen.of_source(&crates_io);
        assert_eq!(found.as_deref(), Some("regional"));
        assert!(mirrors(Some("other")).is_err());
    }
}
