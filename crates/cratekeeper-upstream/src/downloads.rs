//! Reads `config.json`, and again when it is old.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{Checksum, Format};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::client::Upstream;
use crate::config_json::{CachedDownloads, Downloads};
use crate::documents::DocumentAnswer;
use crate::fault::Fault;

/// Age at which `config.json` is read again.
const CONFIG_AGE_MAX: Duration = Duration::from_secs(5 * 60);
const NEVER: Duration = Duration::from_secs(100 * 365 * 24 * 60 * 60);

impl Upstream {
    /// Reads `config.json` and checks that the node may send requests to the download host. For operators who check a configuration.
    pub fn check(&self) -> BoxFuture<'_, Result<(), Fault>> {
        Box::pin(async move { self.probe().await?.map_or(Ok(()), |it| Err(Fault::Unusable(it))) })
    }

    /// Like [`Upstream::check`], but only returns a warning if the upstream lacks the test package, as a curated one can.
    pub fn probe(&self) -> BoxFuture<'_, Result<Option<String>, Fault>> {
        Box::pin(async move {
            match self.format() {
                Format::Crate => {}
                Format::Pypi => return self.check_python().await,
                Format::Npm => return self.check_npm().await,
                Format::Maven => {
                    let pom = "junit/junit/4.13.2/junit-4.13.2.pom";
                    return self.check_file(pom, "<artifactId>junit<").await;
                }
                Format::Go => return self.check_file("golang.org/x/text/@v/list", "v0.").await,
                Format::Gem => return self.check_file("info/rake", "checksum:").await,
                Format::Image => return self.check_images().await.map(|()| None),
                Format::File => return self.check_plain().await,
            }
            let downloads = self.read_downloads().await?;
            let url = downloads.url("example", "1.0.0", &Checksum([0; 32]))?;
            match self.shared.hosts.route(&url) {
                Some(_) => Ok(None),
                None => Err(Fault::forbidden(&url, self.shared.advice)),
            }
        })
    }

    /// Sends the request of `npm ping`. Some registries return 404 for it, as a wrong URL does, so these must have a well-known package.
    async fn check_npm(&self) -> Result<Option<String>, Fault> {
        if self.small_json("-/ping").await?.is_none()
            && matches!(self.document("ms", None).await?, DocumentAnswer::Missing)
        {
            let problem = "the upstream returned 404 for `npm ping` and for the package `ms`. Set `index` to what `npm config get registry` prints";
            return Ok(Some(problem.to_owned()));
        }
        Ok(None)
    }

    /// The list of all names would be too large, so this asks for a package in `packages`, or else for a well-known one.
    async fn check_python(&self) -> Result<Option<String>, Fault> {
        let named = self.packages().iter().find(|it| !it.contains('*'));
        let name = named.map_or("pip", String::as_str);
        match self.document(name, None).await {
            Ok(DocumentAnswer::Missing) | Err(Fault::Missing) if self.fit(name).is_some() => {
                Ok(Some(format!(
                    "the upstream returned 404 for the package `{name}`. Set `index` to the index URL of pip, which usually ends with `/simple/`"
                )))
            }
            Ok(_) | Err(Fault::Missing) => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// Asks for a file that every public registry of the format has. Further Maven repositories need not have it.
    pub(crate) async fn check_file(
        &self,
        path: &str,
        content: &str,
    ) -> Result<Option<String>, Fault> {
        let expected = self.format().facts().expected_index;
        let describe = |answer| {
            format!("the upstream returned {answer} for `{path}`. Set `index` to {expected}")
        };
        match self.get_small(path).await? {
            Some(file) if String::from_utf8_lossy(&file.body).contains(content) => Ok(None),
            Some(_) => Err(Fault::Unusable(describe("other content, such as a login page,"))),
            None => Ok(self.packages().is_empty().then(|| describe("404"))),
        }
    }

    /// Reads `config.json` unless it is known, and so opens a connection. Then the first index file and the first tarball arrive sooner.
    pub fn prepare(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if !self.is_offline() && self.format() == Format::Crate {
                // A failure is recorded, and the next download tries again.
                drop(self.downloads().await);
            }
        })
    }

    /// Returns the known `config.json`. If it is old, it is still used while it is read again. Concurrent calls wait for the first request.
    pub(crate) async fn downloads(&self) -> Result<Arc<Downloads>, Fault> {
        if let Some((downloads, read_at)) = self.known_downloads() {
            if read_at.elapsed() >= CONFIG_AGE_MAX {
                let upstream = self.clone();
                tokio::spawn(async move { upstream.read_downloads_again().await });
            }
            return Ok(downloads);
        }
        let _reading = self.shared.downloads.reading.lock().await;
        if let Some((downloads, _)) = self.known_downloads() {
            return Ok(downloads);
        }
        let downloads = Arc::new(self.read_downloads().await?);
        self.know_downloads(Arc::clone(&downloads));
        Ok(downloads)
    }

    /// Reads an old `config.json` again, unless another task does. If that fails, the old file stays valid.
    async fn read_downloads_again(&self) {
        let Ok(_reading) = self.shared.downloads.reading.try_lock() else {
            return;
        };
        let Some((old, _)) =
            self.known_downloads().filter(|(_, read_at)| read_at.elapsed() >= CONFIG_AGE_MAX)
        else {
            return;
        };
        let downloads = self.read_downloads().await.map(Arc::new);
        self.know_downloads(downloads.unwrap_or_else(|fault| {
            tracing::warn!(?fault, index = %self.shared.index, "cannot read config.json again");
            old
        }));
    }

    /// Uses this `config.json`, and never reads another one. For an index that was not read from the upstream.
    pub fn use_config(&self, json: &[u8]) -> Result<(), Fault> {
        let downloads = Arc::new(Downloads::parse(json)?);
        *self.shared.downloads.last.lock() = Some((downloads, Instant::now() + NEVER));
        Ok(())
    }

    fn known_downloads(&self) -> CachedDownloads {
        self.shared.downloads.last.lock().clone()
    }

    fn know_downloads(&self, downloads: Arc<Downloads>) {
        *self.shared.downloads.last.lock() = Some((downloads, Instant::now()));
    }

    async fn read_downloads(&self) -> Result<Downloads, Fault> {
        let answer = self.index_file("config.json", None).await?;
        let problem = "the upstream has no `config.json`. Check whether its `index` is the URL of a sparse index";
        let found = answer.if_found()?;
        let file = found.ok_or_else(|| Fault::Unusable(problem.to_owned()))?;
        let downloads = Downloads::parse(&self.body(file).await?)?;
        if downloads.auth_required && self.shared.token_file.is_none() {
            let advice = self.shared.advice.add_token;
            return Err(Fault::Unusable(format!("the upstream requires a token. {advice}")));
        }
        Ok(downloads)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream, pass_time};

    #[tokio::test]
    async fn config_json_is_read_again_when_it_is_old() {
        let upstream = TestUpstream::start(|_| Reply::new(200, r#"{"dl":"http://a.test"}"#)).await;
        let client = upstream.client();
        let (first, second) = tokio::join!(client.downloads(), client.downloads());
        assert!(Arc::ptr_eq(&first.unwrap(), &second.unwrap()));
        assert_eq!(upstream.requests().len(), 1);

        upstream.wait_for_request().await;
        // The upstream does not answer, but downloads continue.
        upstream.answer(|_| Reply::never());
        pass_time(CONFIG_AGE_MAX).await;
        for _ in 0..2 {
            let old = client.downloads().await.unwrap();
            assert_eq!(old.dl, "http://a.test/{crate}/{version}/download");
        }
        upstream.wait_for_request().await;
        assert_eq!(upstream.requests().len(), 2);
    }

    #[tokio::test]
    async fn an_invalid_config_json_replaces_no_valid_one() {
        let upstream = TestUpstream::start(|_| Reply::new(200, r#"{"dl":"http://a.test"}"#)).await;
        let client = upstream.client();
        client.downloads().await.unwrap();
        for (reply, dl) in [
            ("{}", "http://a.test/{crate}/{version}/download"),
            (r#"{"dl":"http://b.test"}"#, "http://b.test/{crate}/{version}/download"),
        ] {
            upstream.answer(move |_| Reply::new(200, reply));
            pass_time(CONFIG_AGE_MAX).await;
            client.read_downloads_again().await;
            assert_eq!(client.downloads().await.unwrap().dl, dl);
        }
        // Now it is new.
        client.read_downloads_again().await;
        assert_eq!(upstream.requests().len(), 3);
    }

    #[tokio::test]
    async fn a_check_finds_what_an_operator_must_correct() {
        let upstream = TestUpstream::start(|_| Reply::new(404, "")).await;
        let client = upstream.client();
        let refused = async || client.check().await.unwrap_err();
        assert_snapshot!(refused().await, @"the upstream has no `config.json`. Check whether its `index` is the URL of a sparse index");
        upstream.answer(|_| {
            let config = r#"{"dl":"https://example.com/","auth-required":true}"#;
            Reply::new(200, config)
        });
        assert_snapshot!(refused().await, @"the upstream requires a token. Set its `token_file`");
        upstream.answer(|_| Reply::new(200, r#"{"dl":"http://10.0.0.5:8081/"}"#));
        assert_snapshot!(refused().await, @"the upstream uses http://10.0.0.5:8081, which is not allowed. To allow it, add it to the upstream's `hosts`");
        upstream.answer(|_| Reply::new(200, r#"{"dl":"https://example.com/"}"#));
        client.check().await.unwrap();
    }
}
