//! npm, pnpm and Yarn, with our registry as the only one that they can reach.

use cratekeeper_tests::{ClientNetwork, Cluster, PackageUser};
use serde_json::{Value, json};

/// How to use a package manager.
pub(crate) struct Program {
    pub(crate) name: &'static str,
    /// Chooses versions for the `package.json`, and writes a lock file.
    pub(crate) resolve: &'static str,
    /// Installs what the lock file names.
    pub(crate) install_locked: &'static str,
}

pub(crate) const NPM: Program =
    Program { name: "npm", resolve: "npm install", install_locked: "npm ci" };
pub(crate) const NPM_11: Program =
    Program { name: "npm11", resolve: "npm11 install", install_locked: "npm11 ci" };
pub(crate) const PNPM: Program = Program {
    name: "pnpm",
    resolve: "pnpm install",
    install_locked: "pnpm install --frozen-lockfile",
};
pub(crate) const YARN_1: Program = Program {
    name: "yarn1",
    resolve: "yarn1 install",
    install_locked: "yarn1 install --frozen-lockfile",
};
pub(crate) const YARN_4: Program = Program {
    name: "yarn4",
    resolve: "touch yarn.lock && yarn4 install",
    install_locked: "yarn4 install --immutable",
};
pub(crate) const PROGRAMS: [Program; 5] = [NPM, NPM_11, PNPM, YARN_1, YARN_4];

/// The computers of a company.
pub(crate) struct Office {
    network: ClientNetwork,
    registry: String,
}

impl Office {
    /// Returns `None` if clients cannot run on this machine.
    pub(crate) async fn open(cluster: &Cluster) -> Option<Office> {
        Office::open_with(cluster, &PROGRAMS.map(|program| program.name)).await
    }

    /// Like `open`, for a test that needs only these programs.
    pub(crate) async fn open_with(cluster: &Cluster, programs: &[&str]) -> Option<Office> {
        let network = ClientNetwork::new(&cluster.scratch, programs).await?;
        Some(Office {
            network: network.with(&cluster.public_url),
            registry: format!("{}/npm/", cluster.public_url),
        })
    }

    /// Adds someone with empty caches, whose clients all use the registry with this token.
    pub(crate) fn user(&self, name: &str, token: &str) -> PackageUser {
        self.user_of(&self.registry, name, token)
    }

    /// Lets clients reach another server, too.
    pub(crate) fn with(mut self, url: &str) -> Office {
        self.network = self.network.with(url);
        self
    }

    /// Like `user`, for any registry that clients can reach. Its URL ends with a slash.
    pub(crate) fn user_of(&self, registry: &str, name: &str, token: &str) -> PackageUser {
        let address = registry.trim_start_matches("http:");
        let user = self.network.user(name);
        let for_npm = format!(
            "registry={registry}\n{address}:_authToken={token}\nalways-auth=true\naudit=false\nfund=false\nfetch-retries=5\nfetch-retry-mintimeout=100\nfetch-retry-maxtimeout=1000\n"
        );
        user.write(".npmrc", for_npm);
        user.write(".yarnrc", format!("registry \"{registry}\"\ndisable-self-update-check true\n"));
        let for_yarn_4 = json!({
            "npmRegistryServer": registry,
            "npmAuthToken": token,
            "npmAlwaysAuth": true,
            // Otherwise, Yarn avoids young versions itself.
            "npmMinimalAgeGate": 0,
            "unsafeHttpWhitelist": ["127.0.0.1"],
            "enableTelemetry": false,
            "nodeLinker": "node-modules",
        });
        user.write(".yarnrc.yml", for_yarn_4.to_string());
        user
    }
}

/// Writes the project `app` with these dependencies.
pub(crate) fn write_app(user: &PackageUser, dependencies: &Value) {
    let manifest = json!({"name": "app", "version": "1.0.0", "dependencies": dependencies});
    user.write("app/package.json", manifest.to_string());
}

/// Copies the project with its lock file, as `git clone` would.
pub(crate) async fn copy_app(from: &PackageUser, to: &PackageUser) {
    let source = from.home().display();
    let command =
        format!("mkdir app && find {source}/app -maxdepth 1 -type f -exec cp {{}} app \\;");
    to.ok(&command).await;
}

/// Returns the version of a direct dependency of `app` that is installed.
pub(crate) fn installed(user: &PackageUser, name: &str) -> String {
    let file = format!("app/node_modules/{name}/package.json");
    let text = std::fs::read(user.home().join(file))
        .unwrap_or_else(|error| panic!("{name} is not installed: {error}"));
    let manifest: Value = serde_json::from_slice(&text).expect("a manifest is JSON");
    manifest["version"].as_str().expect("a version").to_owned()
}
