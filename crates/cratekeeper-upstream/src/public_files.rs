//! Requests files of public packages, at the URLs that their documents name.

use reqwest::header::HeaderMap;
use url::Url;

use crate::client::Upstream;
use crate::fault::Fault;
use crate::tarball::Transfer;

impl Upstream {
    /// Starts the download of a file.
    pub async fn file(&self, url: &str) -> Result<Transfer, Fault> {
        let slots = &self.shared.tarballs;
        let answer = self
            .get(slots, self.file_url(url)?, HeaderMap::new())
            .await?;
        match answer.response.status().as_u16() {
            200 => self.transfer(answer),
            404 | 410 | 451 => Err(Fault::Missing),
            _ => Err(answer.refused()),
        }
    }

    /// Old versions name their files with `http`. If the index is encrypted, so are they, unless the operator has configured their host without.
    fn file_url(&self, text: &str) -> Result<Url, Fault> {
        let invalid =
            || Fault::Unusable("the upstream names an invalid URL for this file".to_owned());
        let mut url = self.shared.index.join(text).map_err(|_| invalid())?;
        match (url.scheme(), self.shared.index.scheme()) {
            ("http", "https") if !self.shared.hosts.is_configured(&url) => {
                url.set_scheme("https").map_err(|()| invalid())?;
                Ok(url)
            }
            ("http" | "https", _) => Ok(url),
            _ => Err(invalid()),
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use futures::TryStreamExt;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream};

    #[tokio::test]
    async fn only_some_statuses_mean_that_a_file_is_gone() {
        let upstream = TestUpstream::start(|request| {
            let status = request.split(['/', ' ']).nth(2).unwrap();
            Reply::new(status.parse().unwrap(), "tarball")
        })
        .await;
        let client = upstream.npm_client();
        let url = |status: u16| format!("{}/{status}", upstream.url());
        let transfer = client.file(&url(200)).await.unwrap();
        let chunks: Vec<Bytes> = transfer.stream.try_collect().await.unwrap();
        assert_eq!(chunks.concat(), b"tarball");
        assert!(matches!(client.file(&url(404)).await, Err(Fault::Missing)));
        assert!(matches!(
            client.file(&url(403)).await,
            Err(Fault::Unusable(_))
        ));
    }

    #[tokio::test]
    async fn a_file_on_a_private_address_is_never_requested() {
        let private = TestUpstream::start(|_| Reply::new(200, "secret")).await;
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let client = upstream.npm_client();
        assert!(matches!(
            client.file(&private.url()).await,
            Err(Fault::Unusable(_))
        ));
        assert_eq!(private.requests().len(), 0);
    }

    #[tokio::test]
    async fn files_are_as_encrypted_as_the_index() {
        let mut options = TestUpstream::start(|_| Reply::never()).await.npm_options();
        options.index = "https://npm.example.net/all/".to_owned();
        options.hosts = vec!["http://plain.example.net".to_owned()];
        let client = Upstream::new(&options).unwrap();
        for (named, requested) in [
            (
                "http://npm.example.net/a.tgz",
                Some("https://npm.example.net/a.tgz"),
            ),
            (
                "http://npm.example.net:80/a",
                Some("https://npm.example.net/a"),
            ),
            (
                "http://plain.example.net/a",
                Some("http://plain.example.net/a"),
            ),
            ("ui/-/a.tgz", Some("https://npm.example.net/all/ui/-/a.tgz")),
            ("file:///a.tgz", None),
        ] {
            let url = client.file_url(named).ok();
            assert_eq!(url.as_ref().map(Url::as_str), requested);
        }
    }
}
