//! `PUT /api/v1/package/version`: versions of file packages from another registry keep their bytes and dates.

mod dates;
mod files;
mod names;

use cratekeeper_api::{FileOrigin, ImportedFile, VersionImport};
use cratekeeper_domain::Checksum;
use cratekeeper_tests::{Answer, Client, NpmPackage};
use reqwest::Method;
use serde_json::{Value, json};

pub(crate) use dates::lists_have_the_old_dates;

/// A version in an old registry.
#[derive(Clone)]
pub(crate) struct Old {
    pub(crate) id: String,
    pub(crate) version: String,
    pub(crate) import: VersionImport,
    content: Vec<u8>,
}

impl Old {
    pub(crate) fn new(id: &str, version: &str) -> Old {
        Old {
            id: id.to_owned(),
            version: version.to_owned(),
            import: VersionImport::default(),
            content: Vec::new(),
        }
    }

    pub(crate) fn npm(name: &str, version: &str) -> Old {
        let file = format!("{}-{version}.tgz", name.rsplit('/').next().unwrap_or(name));
        Old::new(&format!("npm:{name}"), version)
            .file(&file, NpmPackage::new(name, version).tarball())
            .document(json!({"name": name, "version": version}))
    }

    pub(crate) fn file(mut self, name: &str, content: impl AsRef<[u8]>) -> Old {
        let content = content.as_ref();
        self.import.files.push(ImportedFile {
            name: name.to_owned(),
            checksum: Checksum::of(content).to_string(),
            bytes: content.len() as u64,
            requires_python: None,
            origin: FileOrigin {
                published_at: Some("2020-02-03T10:15:00Z".to_owned()),
                ..FileOrigin::default()
            },
        });
        self.content.extend(content);
        self
    }

    pub(crate) fn document(mut self, document: Value) -> Old {
        self.import.document = Some(document);
        self
    }

    /// Changes what the old registry knows about the last file.
    fn with(mut self, change: impl FnOnce(&mut FileOrigin)) -> Old {
        change(&mut self.import.files.last_mut().expect("a file").origin);
        self
    }

    fn at(self, time: &str) -> Old {
        self.with(|origin| origin.published_at = Some(time.to_owned()))
    }

    pub(crate) fn path(&self) -> String {
        let version = self.version.replace('+', "%2B");
        format!("/api/v1/package/version?id={}&version={version}", self.id)
    }

    pub(crate) fn body(&self) -> Vec<u8> {
        [&self.import.head().expect("JSON")[..], &self.content].concat()
    }

    pub(crate) async fn send(&self, client: &Client) -> Answer {
        let body = Some(self.body().into());
        client.send(Method::PUT, &self.path(), body).await
    }

    /// Returns the names of the new files.
    pub(crate) async fn import(&self, client: &Client) -> Value {
        self.send(client).await.expect_ok(&self.id).json()["new_files"].take()
    }

    pub(crate) async fn must_be_refused(&self, client: &Client, status: u16, part: &str) {
        must_be_refusal(&self.send(client).await, status, part);
    }
}

#[track_caller]
fn must_be_refusal(answer: &Answer, status: u16, part: &str) {
    let text = answer.text();
    assert!(
        answer.status == status && text.contains(part),
        "expected {status} with `{part}`: {} {text}",
        answer.status
    );
}

fn pom(artifact: &str, version: &str) -> String {
    format!(
        "<project><groupId>com.acme</groupId><artifactId>{artifact}</artifactId><version>{version}</version></project>"
    )
}

async fn text(client: &Client, path: &str) -> String {
    client.get(path).await.expect_ok(path).text()
}

async fn package(client: &Client, id: &str) -> Value {
    let path = format!("/api/v1/package?id={id}");
    client.get(&path).await.expect_ok(&path).json()
}
