//! One builder for small packages of all formats except images. It shares no code with the registry's readers of archives.

use std::collections::BTreeMap;

use cratekeeper_domain::{Format, PackageId};
use reqwest::Method;
use serde_json::{Map, Value};

use crate::client::{Publishable, Upload};
use crate::npm_package::NpmPackage;
use crate::package::Package;
use crate::tar_bytes::{Tar, gzip};
use crate::wheel::{Wheel, zip};

/// One version of a package. For details that only one format has, use its own builder, such as [`Wheel`].
#[derive(Debug, Clone)]
pub struct TestPackage {
    format: Format,
    name: String,
    version: String,
    /// By path.
    files: BTreeMap<String, String>,
    manifest: String,
    dependencies: Vec<TestPackage>,
}

impl TestPackage {
    /// Takes an ID such as `npm:@acme/kit`, and a version such as `1.0.0`. Go gets a `v` before it.
    pub fn new(id: &str, version: &str) -> TestPackage {
        let id = PackageId::parse(id).expect("an ID");
        TestPackage::named(id.format(), id.name(), version)
    }

    /// Like [`TestPackage::new`], with a name that may be invalid.
    pub fn named(format: Format, name: &str, version: &str) -> TestPackage {
        TestPackage {
            format,
            name: name.to_owned(),
            version: version.to_owned(),
            files: BTreeMap::new(),
            manifest: String::new(),
            dependencies: Vec::new(),
        }
    }

    /// Adds a file. Wheels and plain files have only one, and a POM has none.
    #[must_use]
    pub fn file(mut self, path: &str, content: &str) -> TestPackage {
        self.files.insert(path.to_owned(), content.to_owned());
        self
    }

    /// Adds text to the `package.json`, POM, `go.mod` or gem specification, in the syntax of that file.
    #[must_use]
    pub fn manifest(mut self, text: &str) -> TestPackage {
        self.manifest += text;
        self
    }

    /// Adds a dependency that this version of the other package satisfies. Crates need [`Package::depends_on`].
    #[must_use]
    pub fn needs(mut self, other: TestPackage) -> TestPackage {
        assert_ne!(self.format, Format::Crate, "a dependency of a crate needs an index");
        self.dependencies.push(other);
        self
    }

    fn list_dependencies(&self, entry: impl Fn(&TestPackage) -> String) -> String {
        self.dependencies.iter().map(entry).collect()
    }

    fn krate(&self) -> Package {
        let empty = Package::new(&self.name, &self.version);
        self.files.iter().fold(empty, |krate, (path, text)| krate.file(path, text.as_bytes()))
    }

    fn npm(&self) -> NpmPackage {
        let mut fields: Map<String, Value> =
            serde_json::from_str(&format!("{{{}}}", self.manifest)).expect("fields in JSON");
        for TestPackage { name, version, .. } in &self.dependencies {
            fields.entry("dependencies").or_insert(Value::Null)[name] =
                format!("^{version}").into();
        }

        let mut package = NpmPackage::new(&self.name, &self.version);
        for (name, value) in fields {
            package = package.field(&name, value);
        }
        self.files.iter().fold(package, |package, (path, text)| package.file(path, text.as_str()))
    }

    pub fn wheel(&self) -> Wheel {
        let mut wheel = Wheel::new(&self.name, &self.version);
        for TestPackage { name, version, .. } in &self.dependencies {
            wheel = wheel.field("Requires-Dist", &format!("{name}>={version}"));
        }
        self.files.values().fold(wheel, |wheel, text| wheel.source(text))
    }

    /// Returns the path of the POM in a repository, and its content.
    pub fn pom(&self) -> (String, String) {
        let mut content = self.coordinates() + &self.manifest;
        if !self.dependencies.is_empty() {
            let all = self
                .list_dependencies(|it| format!("<dependency>{}</dependency>", it.coordinates()));
            content += &format!("<dependencies>{all}</dependencies>");
        }

        let (group, artifact) = self.name.split_once(':').expect("a group and an artifact");
        let path =
            format!("{}/{artifact}/{1}/{artifact}-{1}.pom", group.replace('.', "/"), self.version);
        (path, format!("<project><modelVersion>4.0.0</modelVersion>{content}</project>"))
    }

    fn coordinates(&self) -> String {
        let (group, artifact) = self.name.split_once(':').expect("a group and an artifact");
        format!(
            "<groupId>{group}</groupId><artifactId>{artifact}</artifactId><version>{}</version>",
            self.version
        )
    }

    /// Returns the archive of a Go module whose files are in `folder`.
    pub fn module(&self, folder: &str) -> Vec<u8> {
        let needed = self.list_dependencies(|it| format!("require {} v{}\n", it.name, it.version));
        let go_mod = format!("module {}\n{}{needed}", self.name, self.manifest);
        let mut files = BTreeMap::from([(format!("{folder}go.mod"), &go_mod)]);
        files.extend(self.files.iter().map(|(path, text)| (format!("{folder}{path}"), text)));
        zip(&Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str()))))
    }

    pub fn gem(&self) -> Vec<u8> {
        let TestPackage { name, version, manifest, .. } = self;
        let any = "!ruby/object:Gem::Requirement\n  requirements:\n  - - \">=\"\n    - !ruby/object:Gem::Version\n      version: '0'\n";
        let entries = self.list_dependencies(|it| {
            format!("\n- !ruby/object:Gem::Dependency\n  name: {}\n  type: :runtime", it.name)
        });
        let needed = if entries.is_empty() { " []" } else { &entries };
        let description = format!(
            "--- !ruby/object:Gem::Specification\nname: {name}\nversion: !ruby/object:Gem::Version\n  version: {version}\nplatform: ruby\n\
             dependencies:{needed}\nrequired_ruby_version: {any}required_rubygems_version: {any}summary: Made by a test\n{manifest}"
        );

        let files =
            self.files.iter().fold(Tar::new(), |tar, (path, text)| tar.file(path, text.as_bytes()));
        Tar::new()
            .file("metadata.gz", &gzip(description.as_bytes()))
            .file("data.tar.gz", &files.tarball())
            .finish()
    }
}

impl Publishable for TestPackage {
    fn upload(&self) -> Upload {
        let TestPackage { name, version, .. } = self;
        match self.format {
            Format::Crate => self.krate().upload(),
            Format::Npm => self.npm().upload(),
            Format::Pypi => self.wheel().upload(),
            Format::Maven => {
                let (path, content) = self.pom();
                Upload::new(Method::PUT, &format!("/maven/{path}"), content)
            }
            Format::Go => {
                Upload::new(Method::PUT, &format!("/go/{name}/@v/v{version}.zip"), self.module(""))
            }
            Format::Gem => Upload::new(Method::POST, "/gems/api/v1/gems", self.gem()),
            Format::File => {
                let (file, content) = self.files.first_key_value().expect("the package has a file");
                Upload::new(
                    Method::PUT,
                    &format!("/files/{name}/{version}/{file}"),
                    content.clone(),
                )
            }
            Format::Image => panic!("an image needs several requests: use `Client::image`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TestPackage;

    #[test]
    fn a_dependency_has_the_syntax_of_its_format() {
        let app = |prefix: &str| {
            let kit = TestPackage::new(&format!("{prefix}kit"), "1.2.0");
            TestPackage::new(&format!("{prefix}app"), "2.0.0").needs(kit)
        };
        assert_eq!(app("npm:").npm().manifest()["dependencies"]["kit"], "^1.2.0");
        assert!(app("pypi:").wheel().metadata().ends_with("Requires-Dist: kit>=1.2.0\n"));

        let (path, pom) = app("maven:com.acme:").pom();
        assert_eq!(path, "com/acme/app/2.0.0/app-2.0.0.pom");
        assert!(pom.contains("kit</artifactId><version>1.2.0</version></dependency>"), "{pom}");
    }
}
