//! Public Go modules: the real `go` gets them and their checksum database from the registry that has the company's own.

pub(crate) mod ages;
mod builds;
mod bundles;
pub(crate) mod names;
mod outages;
pub(crate) mod removals;
mod short_lists;
mod slow_upstreams;
mod verification;

use cratekeeper_tests::{ClientNetwork, Cluster, GoUpstream, PackageUser};

/// Where clients find the database of [`GoUpstream`].
const DATABASE: &str = "/go/sumdb/sum.example.net";

/// A network in which `go` reaches only the registry.
pub(crate) struct Office {
    network: ClientNetwork,
    database: String,
}

impl Office {
    /// Returns `None` if `go` cannot run here.
    pub(crate) async fn open(cluster: &Cluster, upstream: &GoUpstream) -> Option<Office> {
        let network = ClientNetwork::new(&cluster.scratch, &["go"]).await?;
        Some(Office { network: network.with_login(cluster).await, database: upstream.database() })
    }

    /// Returns a user with empty caches. The folder `app` has a module that imports the package `lib` of these modules, and requires nothing yet.
    pub(crate) fn user(&self, name: &str, modules: &[&str]) -> PackageUser {
        let user = self.network.user(name);
        let imports = modules.iter().map(|it| format!("import _ \"{it}/lib\"\n"));
        let source = format!("package app\n{}", imports.collect::<String>());
        user.write("app/app.go", source);
        user.write("app/go.mod", "module example.com/acme/app\n\ngo 1.21\n");
        user.with("GOSUMDB", &self.database)
            .with("GONOSUMDB", "example.com/acme")
            .with("GOFLAGS", "-mod=mod -modcacherw")
            .with("GOTOOLCHAIN", "local")
            .with("GOVCS", "*:off")
    }
}
