//! A node next to a stand-in for Nexus or Artifactory, which has a small package of each format.

use cratekeeper_domain::Format;
use cratekeeper_tests::recorded_registries::{Product, RecordedRegistry, Role};
use cratekeeper_tests::{Cluster, Gem, NpmPackage, Outcome, Setup, Wheel, zip};
use serde_json::Value;

pub(crate) const JAR: &str = "com/acme/kit/1.0/kit-1.0.jar";
const POM: &str = "<project><modelVersion>4.0.0</modelVersion><groupId>com.acme</groupId><artifactId>kit</artifactId><version>1.0</version></project>";
pub(crate) const GO_MOD: &str = "module example.com/acme/Kit\n";
pub(crate) const GO_FILES: [(&str, &str); 2] = [
    ("example.com/acme/Kit@v1.0.0/go.mod", GO_MOD),
    ("example.com/acme/Kit@v1.0.0/kit.go", "package kit\n"),
];

pub(crate) struct Stage {
    pub(crate) cluster: Cluster,
    pub(crate) old: RecordedRegistry,
    /// Paths in the repositories `npm` and `pypi`.
    pub(crate) tarball: String,
    pub(crate) wheel: String,
}

/// The result of an import.
pub(crate) struct Report {
    pub(crate) is_success: bool,
    pub(crate) json: Value,
}

pub(crate) fn ui(version: &str) -> NpmPackage {
    NpmPackage::new("@acme/ui", version).field("dependencies", serde_json::json!({"ms": "^2"}))
}

impl Stage {
    /// The node answers at the addresses of the repositories in `answered`.
    pub(crate) async fn start(product: Product, answered: &[&str]) -> Stage {
        let old = RecordedRegistry::start(product).await;
        let formats = [Format::Npm, Format::Pypi, Format::Maven, Format::Go, Format::Gem];
        for format in formats {
            old.add_repository(format.as_str(), format, Role::Hosted);
        }
        let tarball = old.add_npm("npm", &ui("1.0.0"));
        old.change("npm", &tarball, |file| file.tags = vec!["latest"]);
        let wheel = old.add_wheel("pypi", &Wheel::new("acme-kit", "1.0"));
        old.add_file("maven", JAR, zip(&[("Kit.class", "1")]));
        old.add_file("maven", &format!("{JAR}.sha1"), "0");
        old.add_file("maven", &JAR.replace(".jar", ".pom"), POM);
        old.add_file("maven", "com/acme/kit/maven-metadata.xml", "<metadata/>");
        let module = "example.com/acme/!kit/@v/v1.0.0";
        old.add_file("go", &format!("{module}.zip"), zip(&GO_FILES));
        old.add_file("go", &format!("{module}.mod"), GO_MOD);
        old.add_file("go", &format!("{module}.info"), "{}");
        let gem = Gem::new("acme-kit", "1.0-java");
        old.add_file("gem", &gem.path()[1..], gem.bytes());
        old.add_file("gem", "specs.4.8.gz", "");
        let addresses = answered.iter().map(|it| format!("{it}+{}", old.address(it)));
        let setup = Setup::nodes(1)
            .set("packages.formats", formats.map(Format::as_str).to_vec())
            // Only clients are sent there, and these tests follow no redirect.
            .set("packages.pypi_fallback", old.address("go").replace("/go/", "/public/"))
            .set("registry.old_addresses", Vec::from_iter(addresses));
        Stage { tarball, wheel, ..Stage::with(setup, old).await }
    }

    /// Adds no packages.
    pub(crate) async fn with(setup: Setup, old: RecordedRegistry) -> Stage {
        let stage = Stage {
            cluster: setup.start().await,
            old,
            tarball: String::new(),
            wheel: String::new(),
        };
        stage.write("old-token", stage.old.product().credential().0);
        stage
    }

    /// Writes a file in the directory in which imports run.
    pub(crate) fn write(&self, name: &str, content: &str) {
        std::fs::write(self.cluster.scratch.path().join(name), content)
            .expect("the directory exists");
    }

    pub(crate) async fn run(&self, arguments: &[&str]) -> Outcome {
        self.cluster
            .faulty_cli("import")
            .args(arguments)
            .current_dir(self.cluster.scratch.path())
            .run()
            .await
    }

    pub(crate) async fn import(&self, options: &[&str]) -> Report {
        let source = self.old.source();
        let usual = [&source, "--from-token-file", "old-token", "--output", "json"];
        let Outcome { success, stdout, stderr } = self.run(&[&usual, options].concat()).await;
        let json = serde_json::from_str(&stdout).unwrap_or_else(|_| panic!("{stdout}{stderr}"));
        Report { is_success: success, json }
    }

    pub(crate) async fn package(&self, id: &str) -> Value {
        let path = format!("/api/v1/package?id={id}");
        self.cluster.admin().get(&path).await.expect_ok(id).json()
    }
}

impl Report {
    /// Returns each problem as `KIND PACKAGE VERSION: REASON`.
    fn problems(&self) -> Vec<String> {
        let problems = self.json["problems"].as_array().expect("a list").iter();
        let lines = problems.map(|problem| {
            let [kind, package, version, reason] = ["kind", "package", "version", "reason"]
                .map(|key| problem[key].as_str().unwrap_or("-"));
            format!("{kind} {package} {version}: {reason}")
        });
        lines.collect()
    }

    /// Checks the exit code, and that there are only these problems. Each is the beginning of its line, and another part.
    #[track_caller]
    pub(crate) fn expect(&self, is_success: bool, expected: &[(&str, &str)]) {
        let problems = self.problems();
        for (beginning, part) in expected {
            let fits = |line: &String| line.starts_with(beginning) && line.contains(part);
            assert!(problems.iter().any(fits), "no `{beginning}…{part}` in {problems:#?}");
        }
        assert_eq!(
            (self.is_success, problems.len()),
            (is_success, expected.len()),
            "{problems:#?}"
        );
    }
}
