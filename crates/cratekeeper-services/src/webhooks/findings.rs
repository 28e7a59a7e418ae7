//! Messages about new vulnerabilities of releases in use. Their numbers include only the packages that the receiver may know.

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::page_address::package_page;
use cratekeeper_domain::words::and_more;
use cratekeeper_domain::{Access, FindingsEvent, PackageId, ReportSubject};
use serde::Serialize;

use super::Webhook;
use super::chat::{Line, Link};
use crate::app::App;

/// Maximum number of packages in a message.
const PACKAGES_MAX: usize = 10;

#[derive(Serialize)]
pub(super) struct FindingsData {
    /// `None` in a summary of many.
    advisory: Option<ReportSubject>,
    packages: Vec<PackageData>,
    /// Number of all affected packages.
    total: usize,
    url: String,
    sequence: u64,
}

#[derive(Serialize)]
struct PackageData {
    #[serde(skip)]
    id: PackageId,
    name: String,
    url: String,
    releases: u32,
    advisories: u32,
}

impl FindingsData {
    /// Returns `None` if the receiver follows none of the packages.
    pub(super) fn new(
        app: &App,
        webhook: &Webhook,
        FindingsEvent::FindingsReported(report): &FindingsEvent,
        sequence: u64,
    ) -> Result<Option<FindingsData>, ReadError> {
        let (access, public_url, mut selected) =
            (app.cluster.access(), &app.settings.public_url, Vec::new());
        for affected in &report.packages {
            if webhook.may_name(&affected.package, &access)
                && webhook.follows(&app.cluster, &affected.package)?
            {
                selected.push(affected);
            }
        }

        let packages = selected.iter().take(PACKAGES_MAX).map(|affected| PackageData {
            id: affected.package.clone(),
            name: affected.package.to_string(),
            url: format!("{public_url}{}", package_page(&affected.package)),
            releases: affected.releases,
            advisories: affected.advisories,
        });
        Ok((!selected.is_empty()).then(|| FindingsData {
            advisory: report.subject.clone(),
            packages: packages.collect(),
            total: selected.len(),
            url: format!("{public_url}/vulnerabilities"),
            sequence,
        }))
    }

    pub(super) fn remove_hidden(&mut self, webhook: &Webhook, access: &Access) {
        let hidden = self.packages.extract_if(.., |it| !webhook.may_name(&it.id, access));
        self.total -= hidden.count();
    }

    /// Returns a line such as `CVE-2021-23337 (high) in npm lodash, fixed in 4.17.21`, and one with the packages.
    pub(super) fn lines(&self) -> Vec<Line> {
        let link = |text: &str, url: &str| Link { text: text.to_owned(), url: url.to_owned() };
        let (title, text) = match &self.advisory {
            Some(ReportSubject { advisory, severity, component, fixed_in }) => {
                let fix = fixed_in.as_ref().map_or(String::new(), |it| format!(", fixed in {it}"));
                (advisory.as_str(), format!(" ({severity}) in {component}{fix}"))
            }
            None => ("New vulnerabilities", " with a high severity found".to_owned()),
        };
        let others = and_more("", self.total - self.packages.len());
        let packages = self.packages.iter().map(|it| link(&it.name, &it.url));
        vec![
            Line { links: vec![link(title, &self.url)], text },
            Line {
                links: packages.collect(),
                text: format!("{others}: releases in use are affected"),
            },
        ]
    }
}
