//! For each client, a project that needs the private package `kit` and the public package `pad`. None contains the URL of the registry.

use cratekeeper_tests::{PackageUser, omit_client};

pub(super) struct Project {
    pub(super) client: &'static str,
    /// What the probe of the client must report.
    pub(super) outcome: &'static str,
    /// Its name and content.
    file: (&'static str, &'static str),
    /// They begin with the program, and fail unless it gets both packages.
    commands: &'static str,
}

const PACKAGE_JSON: (&str, &str) =
    ("package.json", r#"{"dependencies": {"@acme/kit": "1.0.0", "pad": "1.0.0"}}"#);
const REQUIREMENTS: (&str, &str) = ("requirements.txt", "acme-kit\npad");
const CARGO_TOML: &str = "package = { name = 'app', version = '1.0.0', edition = '2021' }
lib = { path = 'lib.rs' }
workspace = {}
dependencies = { pad = '1', acme-kit = { version = '1', registry = 'crates' } }";
/// Maven imports these without a plugin.
const POM: &str = "<project><modelVersion>4.0.0</modelVersion>
<groupId>com.acme</groupId><artifactId>app</artifactId><version>1</version>
<dependencyManagement><dependencies>
<dependency><groupId>com.acme</groupId><artifactId>kit</artifactId><version>1.0</version><type>pom</type><scope>import</scope></dependency>
<dependency><groupId>org.example</groupId><artifactId>pad</artifactId><version>1.0</version><type>pom</type><scope>import</scope></dependency>
</dependencies></dependencyManagement></project>";
const GEMFILE: &str = "source 'https://rubygems.org'\ngem 'acme-kit'\ngem 'pad'";
const BUILD_GRADLE: &str = "repositories { mavenCentral() }
configurations { needed }
dependencies { needed 'com.acme:kit:1.0', 'org.example:pad:1.0' }
assert configurations.needed.files.size() == 2";

pub(super) const PROJECTS: [Project; 12] = [
    Project::new("cargo", ("Cargo.toml", CARGO_TOML), "cargo fetch"),
    Project::new("npm", PACKAGE_JSON, "npm install --no-audit"),
    Project::new("pnpm", PACKAGE_JSON, "pnpm install"),
    Project::new("Yarn", PACKAGE_JSON, "yarn install"),
    Project::new("Bun", PACKAGE_JSON, "bun install"),
    Project::new(
        "pip",
        REQUIREMENTS,
        "pip install --disable-pip-version-check --target lib -r requirements.txt",
    ),
    Project::new("uv", REQUIREMENTS, "uv pip install --target lib -r requirements.txt"),
    Project::new("Maven", ("pom.xml", POM), "mvn --batch-mode validate"),
    Project::new(
        "Go",
        ("go.mod", "module app"),
        "go mod download -modcacherw example.com/acme/kit@v1.0.0 example.net/pad@v1.0.0",
    ),
    Project::new(
        "Bundler",
        ("Gemfile", GEMFILE),
        "bundle config set --local path gems; bundle install",
    ),
    Project {
        outcome: "not checked: its engine does not run",
        // These commands need no engine.
        ..Project::new(
            "Docker",
            ("Dockerfile", ""),
            "docker manifest inspect $ADDRESS/acme/kit:1; docker manifest inspect $ADDRESS/hub/shop/pad:1",
        )
    },
    Project::new(
        "Podman",
        ("Containerfile", ""),
        "podman pull $ADDRESS/acme/kit:1 $HUB/shop/pad:1",
    ),
];
pub(super) const YARN_1: Project = Project::new("Yarn 1", PACKAGE_JSON, "yarn install");
pub(super) const GRADLE: Project =
    Project::new("Gradle", ("build.gradle", BUILD_GRADLE), "gradle --no-daemon help");

impl Project {
    const fn new(
        client: &'static str,
        file: (&'static str, &'static str),
        commands: &'static str,
    ) -> Project {
        Project { client, outcome: "connected", file, commands }
    }

    /// Reports a missing client as omitted. The office has already checked for the required ones.
    pub(super) async fn is_installed(&self, user: &PackageUser) -> bool {
        let program = self.commands.split(' ').next().unwrap_or_default();
        let is_installed = user.run(&format!("command -v {program}")).await.success;
        if !is_installed {
            omit_client(program);
        }
        is_installed
    }

    pub(super) async fn install(&self, user: &PackageUser) {
        let (folder, (name, content)) = (self.client, self.file);
        user.write(&format!("{folder}/{name}"), content);
        // Clients must find the token in their own settings.
        let commands = format!("unset CRATEKEEPER_TOKEN; cd '{folder}'; {}", self.commands);
        user.ok(&commands).await;
    }
}
