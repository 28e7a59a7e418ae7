//! Imported packages that a publish would refuse or rewrite. Real clients install them with their old lock files, and later publishes still work.

mod gem;
mod go;
mod maven;
mod npm;
mod python;
mod repeated_files;

use cratekeeper_tests::{Answer, Client, ClientNetwork, Cluster, serving_all_formats, wait_until};
use serde_json::Value;

use crate::imported_versions::Old;

const TABS: [&str; 7] =
    ["overview", "versions", "changes", "dependencies", "dependents", "files", "history"];

struct Registry {
    cluster: Cluster,
    admin: Client,
}

impl Registry {
    async fn start() -> Registry {
        let cluster = serving_all_formats(1).start().await;
        let admin = cluster.admin();
        Registry { cluster, admin }
    }

    fn url(&self) -> &str {
        &self.cluster.public_url
    }

    /// Returns `None` if a program is not installed.
    async fn network(&self, programs: &[&str]) -> Option<ClientNetwork> {
        let network = ClientNetwork::new(&self.cluster.scratch, programs).await?;
        Some(network.with(self.url()))
    }

    async fn try_import(&self, old: &Old) -> Answer {
        old.send(&self.admin).await
    }

    /// Imports a version, which changes nothing the second time, and opens its pages.
    async fn import(&self, old: &Old) {
        self.try_import(old).await.expect_ok(&old.id);
        let again = self.try_import(old).await.expect_ok(&old.id).json();
        assert_eq!(again["new_files"], Value::Array(Vec::new()), "{}", old.id);
        let visitor = self.cluster.visitor();
        let (id, version) = (&old.id, old.version.replace('+', "%2B"));
        for tab in TABS {
            let path = format!("/packages/{id}?tab={tab}&version={version}");
            let page = visitor.get(&path).await;
            // There may be nothing to compare, or no archive to open.
            let can_be_missing = matches!(tab, "changes" | "files");
            if !can_be_missing || page.status != 404 {
                page.expect_ok(&path);
            }
        }
    }

    async fn text(&self, path: &str) -> String {
        self.admin.get(path).await.expect_ok(path).text()
    }

    /// Waits until a page links to a package. Search and dependents are prepared in the background.
    async fn must_link(&self, path: &str, id: &str) {
        let (visitor, link) = (self.cluster.visitor(), format!("href=\"/packages/{id}\""));
        let what = format!("{id} on {path}");
        wait_until(&what, async || visitor.get(path).await.text().contains(&link)).await;
    }
}
