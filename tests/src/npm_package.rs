//! Builds small npm packages in memory, and the request that publishes them.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use reqwest::Method;
use serde_json::{Map, Value, json};

use crate::client::{JSON, Publishable, Upload};
use crate::tar_bytes::Tar;

#[derive(Debug, Clone)]
pub struct NpmPackage {
    pub name: String,
    pub version: String,
    /// Fields of its `package.json`.
    fields: Map<String, Value>,
    /// Other files, with their paths in the package.
    files: Vec<(String, Vec<u8>)>,
}

impl NpmPackage {
    pub fn new(name: &str, version: &str) -> NpmPackage {
        let mut fields = Map::new();
        fields.insert("name".to_owned(), name.into());
        fields.insert("version".to_owned(), version.into());
        fields.insert("description".to_owned(), "Made by a test".into());
        NpmPackage { name: name.to_owned(), version: version.to_owned(), fields, files: Vec::new() }
    }

    /// Sets a field of the `package.json`.
    #[must_use]
    pub fn field(mut self, name: &str, value: impl Into<Value>) -> NpmPackage {
        self.fields.insert(name.to_owned(), value.into());
        self
    }

    /// Adds a file to the package.
    #[must_use]
    pub fn file(mut self, path: &str, content: impl Into<Vec<u8>>) -> NpmPackage {
        self.files.push((path.to_owned(), content.into()));
        self
    }

    pub(crate) fn manifest(&self) -> Value {
        Value::Object(self.fields.clone())
    }

    /// Where registries have its tarball, such as `/@types/node/-/node-1.0.0.tgz`.
    pub fn tarball_path(&self) -> String {
        let (name, version) = (&self.name, &self.version);
        let without_scope = name.rsplit('/').next().unwrap_or(name);
        format!("/{name}/-/{without_scope}-{version}.tgz")
    }

    pub fn tarball(&self) -> Vec<u8> {
        let manifest = self.manifest().to_string();
        let mut tar = Tar::new()
            .file("package/package.json", manifest.as_bytes())
            .file("package/index.js", b"module.exports = 42\n");
        for (path, content) in &self.files {
            tar = tar.file(&format!("package/{path}"), content);
        }
        tar.tarball()
    }

    /// The body of a publish. npm sends the same.
    pub fn request(&self) -> Value {
        let (name, version) = (&self.name, &self.version);
        let tarball = self.tarball();
        let file = format!("{name}-{version}.tgz");
        json!({
            "_id": name,
            "name": name,
            "dist-tags": {"latest": version},
            "versions": {version: self.fields},
            "access": null,
            "_attachments": {file: {
                "content_type": "application/octet-stream",
                "data": BASE64_STANDARD.encode(&tarball),
                "length": tarball.len(),
            }},
        })
    }
}

impl Publishable for NpmPackage {
    fn upload(&self) -> Upload {
        let path = format!("/npm/{}", self.name.replace('/', "%2f"));
        Upload::new(Method::PUT, &path, self.request().to_string()).content_type(JSON)
    }
}
