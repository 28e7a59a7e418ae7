//! Runs syft on a downloaded image. It gets no token and no network, and its time, memory and disk space have limits.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;

use anyhow::{Context, ensure};
use cratekeeper_formats::sbom::{self, Component, SBOM_BYTES_MAX, Sbom, UncheckedReason};
use serde_json::Value;
use tokio::process::Command;

use super::layers::GIB_MAX;
use super::programs::usual_path;
use crate::Global;
use crate::worker::confinement::Confinement;
use crate::worker::must_have_free_space;
use crate::worker::unattended::{self, Limits};

const LIMITS: Limits = Limits {
    program: "syft",
    output: "the list",
    output_bytes_max: SBOM_BYTES_MAX as u64,
    // The layers, both packed and unpacked, and archives that they contain.
    disk_gib_max: 2 * GIB_MAX + 4,
    memory_gib_max: Some(3),
};
const VARIABLES: [(&str, &str); 7] = [
    ("SYFT_CHECK_FOR_APP_UPDATE", "false"),
    // Otherwise, the list names each file of each package.
    ("SYFT_RELATIONSHIPS_PACKAGE_FILE_OWNERSHIP", "false"),
    ("SYFT_FILE_METADATA_SELECTION", "none"),
    // Otherwise, one readable archive inside of a JAR hides the errors about all others.
    ("SYFT_UNKNOWNS_REMOVE_WHEN_PACKAGES_DEFINED", "false"),
    // The default is four files for each processor, but the limit for memory is the same on all machines.
    ("SYFT_PARALLELISM", "4"),
    // Go then collects garbage before it reaches the limit.
    ("GOMEMLIMIT", "2GiB"),
    // The end of the log must contain the cause of a crash.
    ("GOTRACEBACK", "none"),
];
/// A template for what syft's SPDX lacks. The first line is the distribution as CycloneDX. The second one has the maintainers of its packages,
/// and the JARs whose group is not a guess. The third one has the files in `$names` that a package explains. Each other line is a file with an error.
const DETAILS: &str = r#"{"bomFormat": "CycloneDX", "components": [{{with .distro.id -}}
{"type": "operating-system", "name": {{toJson .}}, "version": {{toJson (default "" $.distro.versionID)}}}
{{- end}}]}
{ {{- range .artifacts}}{{$url := .purl}}{{with .metadata}}{{if or .maintainer .pomProperties .pomProject -}}
{{toJson $url}}: {{toJson (toString .maintainer)}}, {{end}}{{end}}{{end}}"-": ""}
[ {{- range .artifacts}}{{range .locations}}{{if hasKey $names (base .path)}}{{toJson (list "" .path)}}, {{end}}{{end -}}
{{with .metadata}}{{$root := default "" .sitePackagesRootPath}}{{range .files}}{{if kindIs "map" .}}{{if hasKey $names (base (toString .path)) -}}
{{toJson (list $root .path)}}, {{end}}{{end}}{{end}}{{end}}{{end}}["", ""]]
{{range .files}}{{$path := .location.path}}{{range .unknowns}}{{toJson (list $path .)}}
{{end}}{{end}}"#;
/// How errors begin that mean a package of which syft knows nothing. A file such as `._app.jar` is only metadata from macOS.
const UNREADABLE: [&str; 2] =
    ["java-archive-cataloger: unable to", "javascript-package-cataloger: failed to"];

pub(super) struct Syft {
    /// Its folder is new for each image, and its toolchain is the program.
    place: Confinement,
    is_confined: bool,
}

impl Syft {
    /// Fails if syft is not installed, or cannot be confined.
    pub(super) fn find(
        folder: PathBuf,
        is_confined: bool,
        global: &Global,
    ) -> anyhow::Result<Syft> {
        let place = Confinement {
            folder,
            toolchain: crate::sbom::syft_program()
                .context("cannot find `syft` on the PATH. Install version 1.44 or later")?,
            subject: "scans",
            risk: "a hostile image that exploits syft use your token",
        };
        if is_confined {
            place.must_protect(global, None)?;
        }
        Ok(Syft { place, is_confined })
    }

    /// Returns the folder in which syft expects the image.
    pub(super) fn layout(&self) -> PathBuf {
        self.place.folder.join("layout")
    }

    /// Fails if this machine cannot list anything, whatever the next image is.
    pub(super) fn prepare(&self) -> anyhow::Result<()> {
        self.clean()?;
        let folder = self.layout();
        fs::create_dir_all(&folder)
            .with_context(|| format!("cannot create {}", folder.display()))?;
        must_have_free_space(&folder)
    }

    pub(super) fn clean(&self) -> anyhow::Result<()> {
        let folder = &self.place.folder;
        if !folder.exists() {
            return Ok(());
        }
        fs::remove_dir_all(folder).with_context(|| format!("cannot delete {}", folder.display()))
    }

    /// `programs` are the paths of the Rust programs in the image.
    pub(super) async fn run(&self, programs: Vec<String>) -> anyhow::Result<Sbom> {
        let folder = &self.place.folder;
        fs::write(folder.join("template"), template(&programs))?;
        // Opened now, because syft could replace it with a link to the token.
        let file = File::create_new(folder.join("details"))?;

        let mut command = Command::new(&self.place.toolchain);
        command
            .args(["scan", "oci-dir:layout", "--select-catalogers=-file"])
            // Only this format shows which packages belong to one of the distribution.
            .arg("--output=spdx-json")
            .args(["--output=template=details", "--template=template"])
            .current_dir(folder)
            .env_clear()
            .envs(VARIABLES)
            .envs([("HOME", folder), ("TMPDIR", folder)]);
        let confinement = self.is_confined.then_some(&self.place);
        let output = unattended::run(command, folder, confinement, &LIMITS).await?;

        let details = io::read_to_string(file.take(LIMITS.output_bytes_max))?;
        complete(&output, &details, programs)
    }
}

/// A string of JSON is one of Go, too, so no name can change the template.
fn template(programs: &[String]) -> String {
    let names = programs.iter().filter_map(|path| path.rsplit('/').next());
    let pairs = String::from_iter(names.map(|name| format!(" {} 1", Value::from(name))));
    ["{{$names := dict", &pairs, "}}", DETAILS].concat()
}

/// Adds what syft has not checked, although it has succeeded.
fn complete(spdx: &[u8], details: &str, mut programs: Vec<String>) -> anyhow::Result<Sbom> {
    let (system, rest) = details.split_once('\n').unwrap_or_default();
    let (maintainers, rest) = rest.split_once('\n').unwrap_or_default();
    let (files, errors) = rest.split_once('\n').unwrap_or_default();
    // syft copies each JAR, and skips it if that fails.
    let causes = ["no space left on device", "disk quota exceeded"];
    let is_full = causes.iter().any(|cause| errors.contains(cause));
    ensure!(!is_full, "the disk of the worker is full");

    let mut list = sbom::read_scan(spdx, &serde_json::from_str(maintainers)?)?;
    // Audits report a distribution without packages, as in Ubuntu's chiseled images.
    if list.systems().is_empty() {
        list.merge(sbom::read(system.as_bytes())?);
    }

    let files: Vec<(String, String)> = serde_json::from_str(files)?;
    let explained =
        HashSet::<String>::from_iter(files.iter().map(|(root, file)| usual_path(root, file)));
    programs.retain(|path| !explained.contains(&usual_path("", path)));
    list.add_programs(programs.iter().map(String::as_str));

    for line in errors.lines() {
        let (path, error): (String, String) = serde_json::from_str(line)?;
        if UNREADABLE.iter().any(|start| error.starts_with(start)) && !path.contains("/._") {
            // Read permissions can hide the name of a package, but not a path that contains it.
            let place = path.trim_end_matches("/package.json");
            let parts = place.rsplit_once("node_modules/").or(place.rsplit_once('/'));
            let name = parts.map_or(place, |it| it.1);
            list.add(Component::without_url(name, "", UncheckedReason::Unreadable), []);
        }
    }
    Ok(list)
}
