//! A real S3 server over HTTP, which stores objects as files in a directory.

use std::collections::HashMap;
use std::convert::Infallible;
use std::error::Error;
use std::sync::Arc;

use http::header::{IF_MATCH, IF_NONE_MATCH};
use http::{HeaderValue, Method, Request};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use s3s::auth::SimpleAuth;
use s3s::config::{S3Config, StaticConfigProvider};
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::{Body, HttpError, HttpResponse};
use s3s_fs::FileSystem;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, RwLock};

use super::dialect::Dialect;

struct Server {
    service: S3Service,
    has_versions: bool,
    /// One for each path. The file system compares, writes, and stores the ETag in separate steps.
    locks: Mutex<HashMap<String, Arc<RwLock<()>>>>,
}

impl Server {
    /// Makes conditional writes atomic, as they are in S3.
    async fn answer(
        self: Arc<Self>,
        request: Request<Incoming>,
    ) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let lock = self.locks.lock().await.entry(head.uri.path().to_owned()).or_default().clone();
        if !head.headers.contains_key(IF_MATCH) && !head.headers.contains_key(IF_NONE_MATCH) {
            let _reading = if head.method == Method::PUT { None } else { Some(lock.read().await) };
            let mut response =
                self.service.call(Request::from_parts(head, Body::from(body))).await?;
            if self.has_versions {
                response.headers_mut().insert("x-amz-version-id", HeaderValue::from(1));
            }
            return Ok(response);
        }

        // A client that hangs must not hold the lock.
        let content =
            body.collect().await.map_err(|error| HttpError::from_std_error(error.into()))?;
        let _writing = lock.write().await;
        self.service.call(Request::from_parts(head, Body::from(content.to_bytes()))).await
    }
}

/// With the option `--any-time`, it accepts requests of clients whose clock is wrong. [`super::dialect`] has more options.
pub(super) async fn serve(arguments: Vec<String>) -> Result<Infallible, Box<dyn Error>> {
    let [address, directory, bucket, key_id, secret, options @ ..] = &arguments[..] else {
        return Err("expected ADDRESS DIRECTORY BUCKET KEY_ID SECRET [OPTION…]".into());
    };
    let files = FileSystem::new(directory).map_err(|error| format!("{directory}: {error:?}"))?;
    let mut service = S3ServiceBuilder::new(files);
    service.set_auth(SimpleAuth::from_single(key_id, secret.as_str()));
    service.set_access(Dialect::new(directory, bucket, options));
    if options.iter().any(|option| option == "--any-time") {
        let mut config = S3Config::default();
        config.presigned_url_max_skew_time_secs = u32::MAX;
        service.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    }

    let has_versions = options.iter().any(|option| option == "--versions");
    let shared =
        Arc::new(Server { service: service.build(), has_versions, locks: Mutex::default() });
    let listener = TcpListener::bind(address).await?;
    loop {
        let (connection, _) = listener.accept().await?;
        // Otherwise, a body waits 40 ms for the acknowledgment of its headers.
        let _ = connection.set_nodelay(true);
        let shared = shared.clone();
        let service = service_fn(move |request| shared.clone().answer(request));
        tokio::spawn(async move {
            let server = auto::Builder::new(TokioExecutor::new());
            // If a client disconnects, the others are not affected.
            let _ = server.serve_connection(TokioIo::new(connection), service).await;
        });
    }
}
