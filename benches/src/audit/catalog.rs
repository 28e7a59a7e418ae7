//! Generates SBOMs, and an OSV database of about the real one's size.
//!
//! Version `1.N` of a package has the flaws that a later one fixes. So most findings are in old versions, as in real images.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use fastrand::Rng;
use rawzip::ZipArchiveWriter;
use serde_json::json;

/// Numbers of the packages in a list.
const SYSTEM_PACKAGES: usize = 200;
const NPM_PACKAGES: usize = 300;
/// Numbers of the names that exist, and of the versions of each.
const NPM_NAMES: usize = 20_000;
const SOURCE_NAMES: usize = 4_000;
const VERSIONS: usize = 5;
/// Ubuntu repeats each flaw of the kernel for this many flavors.
const KERNELS: usize = 30;
/// They have no end of life soon.
const DEBIAN: [&str; 3] = ["Debian:97", "Debian:98", "Debian:99"];
const UBUNTU: [&str; 3] = ["Ubuntu:94.04:LTS", "Ubuntu:96.04:LTS", "Ubuntu:98.04:LTS"];

/// The advisory that [`Database::write_npm`] can add. It affects [`EVERYWHERE`].
pub(super) const NEW_ADVISORY: &str = "CVE-2099-1";
/// A package that is in all lists.
pub(super) const EVERYWHERE: &str = "pkg:npm/everywhere@1.0.0";

/// Returns the list of a release in CycloneDX. Images with an even number have Debian, and the others Ubuntu and the headers of its kernel.
pub(super) fn list(image: usize, release: usize) -> String {
    let (mut of_image, mut of_release) =
        (Rng::with_seed(image as u64), Rng::with_seed((image * 1_000 + release) as u64));
    let mut urls = BTreeSet::from([EVERYWHERE.to_owned()]);
    let (vendor, distro) = [("debian", "debian-99"), ("ubuntu", "ubuntu-98.04")][image % 2];
    let version = (image / 2 + release) % VERSIONS;
    for number in 0..SYSTEM_PACKAGES {
        let name = match (number, vendor) {
            (0, "ubuntu") => "linux".to_owned(),
            _ => format!("source-{number}"),
        };
        urls.insert(format!(
            "pkg:deb/{vendor}/{name}@1.{version}-1?arch=amd64&distro={distro}&upstream={name}"
        ));
    }

    // A tenth of the packages changes with each release.
    while urls.len() < SYSTEM_PACKAGES + NPM_PACKAGES {
        let is_changed = urls.len().is_multiple_of(10);
        let rng = if is_changed { &mut of_release } else { &mut of_image };
        let names = rng.usize(1..=NPM_NAMES);
        let (number, minor) = (rng.usize(..names), rng.usize(..VERSIONS));
        urls.insert(format!("pkg:npm/package-{number}@1.{minor}.0"));
    }
    cyclonedx(urls.iter().map(String::as_str))
}

pub(super) fn cyclonedx<'a>(urls: impl Iterator<Item = &'a str>) -> String {
    let components = urls.map(|url| {
        let (path, rest) = url.split_once('@').unwrap_or_default();
        let name = path.rsplit('/').next().unwrap_or_default();
        let version = rest.split('?').next().unwrap_or_default();
        format!(r#"{{"type":"library","name":"{name}","version":"{version}","purl":"{url}","licenses":[{{"license":{{"id":"MIT"}}}}]}}"#)
    });
    let all = Vec::from_iter(components).join(",");
    format!(r#"{{"bomFormat":"CycloneDX","specVersion":"1.5","version":1,"components":[{all}]}}"#)
}

/// A directory for `policy.osv`.
pub(super) struct Database {
    pub(super) directory: PathBuf,
    /// It has only one in this many reports.
    pub(super) divisor: usize,
    /// When all reports were changed, in RFC 3339.
    pub(super) modified: String,
}

impl Database {
    /// Writes 50,000 reports for each distribution. A quarter is about the kernel.
    pub(super) fn write_distributions(&self) -> anyhow::Result<()> {
        let versions = &json!(Vec::from_iter((0..30).map(|it| format!("0.1.{it}-1")))).to_string();
        for (folder, releases, kernels) in [("Debian", DEBIAN, 1), ("Ubuntu", UBUNTU, KERNELS)] {
            let reports = (0..50_000 / self.divisor).map(|number| {
                let sources = match number % 4 {
                    0 => Vec::from_iter((0..kernels).map(kernel)),
                    _ => vec![format!("source-{}", number / 4 % SOURCE_NAMES)],
                };
                let affected = releases.iter().flat_map(|release| {
                    let of_release = move |name: &String| of_system(release, name, number, versions);
                    sources.iter().map(of_release)
                });
                let cve = format!("CVE-2026-{number}");
                let id = format!("{}-{cve}", folder.to_uppercase());
                let report = json!({
                    "id": id, "modified": self.modified, "upstream": [cve], "details": "A flaw. ".repeat(60), "affected": ["AFFECTED"],
                    "severity": [{"type": "CVSS_V3", "score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:N/A:N"}],
                });
                // As values, these 500 MB would take a minute.
                (id, report.to_string().replace(r#""AFFECTED""#, &Vec::from_iter(affected).join(",")))
            });
            self.write(folder, reports)?;
        }
        Ok(())
    }

    /// Writes 6,000 reports about flaws, and 200,000 about malware that no list has.
    pub(super) fn write_npm(&self, has_new_advisory: bool) -> anyhow::Result<()> {
        let report = |id: String, name: String, fixed: String, cves: Vec<String>| {
            let events = json!([{"introduced": "0"}, {"fixed": fixed}]);
            let rating = if cves == [NEW_ADVISORY] { "CRITICAL" } else { "HIGH" };
            let content = json!({
                "id": id, "modified": self.modified, "aliases": cves, "summary": format!("A flaw in {name}"),
                "affected": [{"package": {"ecosystem": "npm", "name": name}, "ranges": [{"type": "SEMVER", "events": events}]}],
                "database_specific": {"severity": rating},
            });
            (id, content.to_string())
        };
        let flaws = (0..6_000 / self.divisor).map(|number| {
            let (name, fixed) = (format!("package-{}", 3 * number), format!("1.{}.0", number % 3));
            report(format!("GHSA-{number}"), name, fixed, vec![format!("CVE-2025-{number}")])
        });
        let malware = (0..200_000 / self.divisor).map(|number| {
            let name = format!("malware-{number}");
            report(format!("MAL-2026-{number}"), name, "9.0.0".into(), Vec::new())
        });
        let new = has_new_advisory.then(|| {
            let cves = vec![NEW_ADVISORY.to_owned()];
            report("GHSA-new".into(), "everywhere".into(), "2.0.0".into(), cves)
        });
        self.write("npm", flaws.chain(malware).chain(new))
    }

    /// Replaces an archive at once, because a node can read it at any time.
    fn write(
        &self,
        folder: &str,
        reports: impl Iterator<Item = (String, String)>,
    ) -> anyhow::Result<()> {
        let (place, new) = (self.directory.join(folder), self.directory.join("new"));
        std::fs::create_dir_all(&place)?;
        let mut archive = ZipArchiveWriter::new(BufWriter::new(File::create(&new)?));
        for (id, report) in reports {
            let (mut entry, config) = archive.new_file(format!("{id}.json")).start()?;
            let mut writer = config.wrap(&mut entry);
            writer.write_all(report.as_bytes())?;
            let (_, descriptor) = writer.finish()?;
            entry.finish(descriptor)?;
        }

        archive.finish()?.flush()?;
        Ok(std::fs::rename(new, place.join("all.zip"))?)
    }
}

fn kernel(number: usize) -> String {
    match number {
        0 => "linux".to_owned(),
        _ => format!("linux-flavor-{number}"),
    }
}

/// Of 17 flaws, one has no fix, four have a recent one, and the others are older than all lists.
fn of_system(release: &str, name: &str, number: usize, versions: &str) -> String {
    let fix = match number % 17 {
        0 => String::new(),
        recent @ 1..VERSIONS => format!(r#",{{"fixed":"1.{recent}-1"}}"#),
        _ => r#",{"fixed":"0.9-1"}"#.to_owned(),
    };
    let range = format!(r#"{{"type":"ECOSYSTEM","events":[{{"introduced":"0"}}{fix}]}}"#);
    format!(
        r#"{{"package":{{"ecosystem":"{release}","name":"{name}"}},"ranges":[{range}],"versions":{versions}}}"#
    )
}
