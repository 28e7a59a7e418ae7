//! The services around the registry: public registries, the advisory database, and a receiver of webhooks.

use cratekeeper_tests::{
    NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Package, Upstream, WebhookReceiver,
    mirrored_crate_path, npm_tarball_path,
};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The name of both the public crate and the public npm package that every build needs.
pub(super) const DEPENDENCY: &str = "colors";

pub(super) struct World {
    pub(super) crates: Upstream,
    pub(super) npm: NpmUpstream,
    pub(super) osv: OsvDatabase,
    pub(super) receiver: WebhookReceiver,
}

impl World {
    pub(super) async fn start() -> World {
        World {
            crates: Upstream::start().await,
            npm: NpmUpstream::like_public().await,
            osv: OsvDatabase::start().await,
            receiver: WebhookReceiver::start().await,
        }
    }

    /// Publishes the dependency for the build of a day.
    pub(super) fn release(&self, day: u8, time: OffsetDateTime) {
        let (version, published) = (version_of(day), time.format(&Rfc3339).expect("a time"));
        self.crates.add_published(&Package::new(DEPENDENCY, &version), &published);
        self.npm.add_published(&NpmPackage::new(DEPENDENCY, &version), &published);

        // Audits distrust a database without news.
        self.osv.advance_to(time);
        self.report_malware(&format!("MAL-2021-{day}"), "never-used", &version);
    }

    /// Adds a report for each ecosystem. Their IDs begin with `prefix`.
    pub(super) fn report_malware(&self, prefix: &str, name: &str, version: &str) {
        for (number, ecosystem) in ["npm", "crates.io"].into_iter().enumerate() {
            let report = OsvReport::malware(&format!("{prefix}{number}"), name, &[version]);
            self.osv.add(report.in_ecosystem(ecosystem));
        }
    }
}

/// Returns the version of the dependency, and of the company's crate, in the build of a day.
pub(super) fn version_of(day: u8) -> String {
    format!("1.{day}.0")
}

/// Returns where the mirrors serve the dependency of a day.
pub(super) fn public_paths(day: u8) -> [String; 2] {
    let package = NpmPackage::new(DEPENDENCY, &version_of(day));
    [npm_tarball_path(&package), mirrored_crate_path(DEPENDENCY, &package.version)]
}
