//! Writes advisories in the layout of OSV. Nodes consult them for each request, but they affect no version that the load needs.

use std::io::Write;
use std::path::Path;

use cratekeeper_bench::synthetic::company::catalog::{Catalog, Ecosystem};
use rawzip::ZipArchiveWriter;
use serde_json::json;

/// One in this many packages has an advisory.
const PACKAGES_PER_ADVISORY: usize = 10;
const OSV_NAMES: [(Ecosystem, &str); 6] = [
    (Ecosystem::Npm, "npm"),
    (Ecosystem::Pypi, "PyPI"),
    (Ecosystem::Maven, "Maven"),
    (Ecosystem::Go, "Go"),
    (Ecosystem::Gem, "RubyGems"),
    (Ecosystem::Crate, "crates.io"),
];

/// Writes a directory for `policy.osv`.
pub(super) fn write_advisories(directory: &Path, catalog: Catalog) -> anyhow::Result<()> {
    for (ecosystem, osv_name) in OSV_NAMES {
        let mut archive = ZipArchiveWriter::new(Vec::new());
        for (nth, package) in catalog.packages(ecosystem).step_by(PACKAGES_PER_ADVISORY).enumerate()
        {
            let id = format!("GHSA-{}-{nth}", osv_name.replace('.', "-"));
            let range =
                json!({"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": "0.9.0"}]});
            let report = json!({
                "id": id, "published": "2020-01-01T00:00:00Z", "modified": "2020-01-01T00:00:00Z", "summary": "A flaw in old versions",
                "affected": [{"package": {"ecosystem": osv_name, "name": package.name()}, "ranges": [range]}],
            });

            let (mut entry, config) = archive.new_file(format!("{id}.json")).start()?;
            let mut writer = config.wrap(&mut entry);
            writer.write_all(report.to_string().as_bytes())?;
            let (_, descriptor) = writer.finish()?;
            entry.finish(descriptor)?;
        }

        std::fs::create_dir_all(directory.join(osv_name))?;
        std::fs::write(directory.join(osv_name).join("all.zip"), archive.finish()?)?;
    }
    Ok(())
}
