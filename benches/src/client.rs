//! An HTTP/1.1 client with one persistent connection. It uses as little processor time as possible, because it shares the machine
//! with the server that it measures.

use std::net::SocketAddr;

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::future::try_join_all;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

use cratekeeper_bench::synthetic::token;

/// Number of connections with which a cache is filled.
const FILLING_CONNECTIONS: usize = 16;
/// No type is sent.
const ANY_TYPE: &str = "";

pub(crate) struct Connection {
    sender: SendRequest<Full<Bytes>>,
    token: String,
}

impl Connection {
    pub(crate) async fn open(address: SocketAddr, token: &str) -> anyhow::Result<Connection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        Ok(Connection { sender, token: token.to_owned() })
    }

    pub(crate) async fn send(
        &mut self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> anyhow::Result<(http::response::Parts, Bytes)> {
        self.send_typed(method, path, ANY_TYPE, body).await
    }

    /// Like [`Connection::send`], for a body of this type. Also accepts only this type.
    pub(crate) async fn send_typed(
        &mut self,
        method: Method,
        path: &str,
        media_type: &str,
        body: Bytes,
    ) -> anyhow::Result<(http::response::Parts, Bytes)> {
        let mut request = self.request(method, path);
        if media_type != ANY_TYPE {
            request = request.header("accept", media_type).header("content-type", media_type);
        }
        self.exchange(request, body).await
    }

    fn request(&self, method: Method, path: &str) -> http::request::Builder {
        let request = Request::builder().method(method).uri(path).header("host", "registry");
        // Web pages ignore the header `authorization`.
        if path.starts_with("/search") {
            return request.header("cookie", format!("cratekeeper-session={}", self.token));
        }
        request.header("authorization", &self.token)
    }

    async fn exchange(
        &mut self,
        head: http::request::Builder,
        body: Bytes,
    ) -> anyhow::Result<(http::response::Parts, Bytes)> {
        let request = head.body(Full::new(body))?;
        self.sender.ready().await?;
        let (parts, body) = self.sender.send_request(request).await?.into_parts();
        Ok((parts, body.collect().await?.to_bytes()))
    }

    /// Sends a request and returns the body of the answer. Fails unless the status is 200.
    pub(crate) async fn ok(
        &mut self,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> anyhow::Result<Bytes> {
        let (parts, body) = self.send(method, path, body).await.context(path.to_owned())?;
        ensure!(
            parts.status == StatusCode::OK,
            "{path}: {} {}",
            parts.status,
            String::from_utf8_lossy(&body)
        );
        Ok(body)
    }

    /// Asks for a file that the client has. Fails unless the status is 304.
    pub(crate) async fn revalidate(
        &mut self,
        method: Method,
        path: &str,
        etag: &str,
    ) -> anyhow::Result<()> {
        let request = self.request(method, path).header("if-none-match", etag);
        let status = self.exchange(request, Bytes::new()).await?.0.status;
        ensure!(status == StatusCode::NOT_MODIFIED, "{path}: {status}");
        Ok(())
    }

    pub(crate) async fn get(&mut self, path: &str) -> anyhow::Result<Bytes> {
        self.ok(Method::GET, path, Bytes::new()).await
    }
}

/// Requests each path once, with the administrator's token. Fails unless all answers are 200.
pub(crate) async fn download_all(address: SocketAddr, paths: &[String]) -> anyhow::Result<()> {
    let shares = paths.chunks(paths.len().div_ceil(FILLING_CONNECTIONS).max(1));
    let downloads = shares.map(async |share| {
        let mut client = Connection::open(address, token().as_str()).await?;
        for path in share {
            client.get(path).await?;
        }
        anyhow::Ok(())
    });
    try_join_all(downloads).await.map(drop)
}
