//! A real S3 server inside of a test. Calls reach it without a network, so the clock of a test can be paused. They can fail, hang, or lose
//! their answer.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_s3::config::{BehaviorVersion, Builder, Credentials, Region};
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_runtime_api::http::StatusCode;
use aws_smithy_types::body::SdkBody;
use aws_smithy_types::byte_stream::ByteStream;
use bytes::Bytes;
use futures::StreamExt;
use futures::future::pending;
use futures::stream::{iter, once};
use parking_lot::Mutex;
use s3s::Body;
use s3s::auth::SimpleAuth;
use s3s::dto::StreamingBlob;
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s_fs::FileSystem;
use tempfile::TempDir;
use tokio::sync::Notify;

use crate::bucket::Bucket;
use crate::bucket::client::configured;
use crate::s3::S3;
use crate::{S3Options, Store};

const BUCKET: &str = "crates";
const PREFIX: &str = "shop";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Call {
    Put,
    Begin,
    Part,
    Complete,
    Abort,
    ListUploads,
    Delete,
    Other,
}

/// What happens to a call.
#[derive(Debug, Clone)]
pub(crate) enum Fault {
    /// The server answers this, and does nothing.
    Answers(u16, String),
    /// The server does nothing and never answers.
    Hangs,
    /// The server does what it should, but the connection breaks before the answer.
    LosesAnswer,
    /// The server does what it should, but the answer never arrives.
    LateAnswer,
    /// The body of the answer stops after this many bytes, until the test notifies it.
    PausesAfter(usize, Arc<Notify>),
    /// The connection breaks after this many bytes of the answer's body.
    BreaksAfter(usize),
}

impl Fault {
    pub(crate) fn error(status: u16, code: &str) -> Fault {
        let text = format!("<Error><Code>{code}</Code><Message>a test</Message></Error>");
        Fault::Answers(status, text)
    }
}

#[derive(Debug)]
pub(crate) struct FaultyS3 {
    service: S3Service,
    root: TempDir,
    /// Each affects one call.
    faults: Mutex<Vec<(Call, Fault)>>,
    /// Method and URL of every call.
    seen: Mutex<Vec<String>>,
    /// Size of the largest body that was sent from memory.
    largest: Mutex<usize>,
}

impl FaultyS3 {
    pub(crate) fn start() -> Arc<FaultyS3> {
        let root = TempDir::new().unwrap();
        std::fs::create_dir(root.path().join(BUCKET)).unwrap();
        let mut service = S3ServiceBuilder::new(FileSystem::new(root.path()).unwrap());
        service.set_auth(SimpleAuth::from_single("key", "secret"));
        Arc::new(FaultyS3 {
            service: service.build(),
            root,
            faults: Mutex::default(),
            seen: Mutex::default(),
            largest: Mutex::default(),
        })
    }

    /// Returns a store that another process could also use.
    pub(crate) fn store(self: &Arc<Self>, redirect: Option<Duration>) -> Store {
        let options = S3Options {
            bucket: BUCKET.to_owned(),
            prefix: PREFIX.to_owned(),
            endpoint: Some("http://s3.test".to_owned()),
            path_style: true,
            timeout: Duration::from_secs(4),
            redirect,
            ..S3Options::default()
        };
        let connector = SharedHttpConnector::new(Wire(self.clone()));
        let base = Builder::new()
            .behavior_version(BehaviorVersion::latest())
            .region(Region::new("us-east-1"))
            .credentials_provider(Credentials::new("key", "secret", None, None, "tests"))
            .http_client(http_client_fn(move |_, _| connector.clone()));
        let bucket = Bucket::with(configured(base, &options), &options, Arc::default());
        Store::S3(S3::new(bucket, redirect))
    }

    /// Lets the next call of this kind fail that has not been chosen before.
    pub(crate) fn fail(&self, call: Call, fault: Fault) {
        self.faults.lock().push((call, fault));
    }

    /// Returns the faults that have not occurred, and removes them.
    pub(crate) fn spared(&self) -> Vec<(Call, Fault)> {
        std::mem::take(&mut *self.faults.lock())
    }

    /// Returns the directory that contains the store's files under their keys.
    pub(crate) fn directory(&self) -> PathBuf {
        self.root.path().join(BUCKET).join(PREFIX)
    }

    /// Returns the uploads in parts that were neither completed nor ended.
    pub(crate) fn unfinished(&self) -> Vec<String> {
        let files = std::fs::read_dir(self.root.path()).unwrap();
        let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
        names
            .filter_map(|name| {
                let id = name.strip_prefix(".upload-")?.strip_suffix(".json")?;
                Some(id.to_owned())
            })
            .collect()
    }

    pub(crate) fn seen(&self) -> Vec<String> {
        self.seen.lock().clone()
    }

    pub(crate) fn largest_body_in_memory(&self) -> usize {
        *self.largest.lock()
    }

    async fn answer(&self, request: HttpRequest) -> Result<HttpResponse, ConnectorError> {
        let call = call_of(&request);
        let seen = format!("{} {}", request.method(), request.uri());
        self.seen.lock().push(seen);
        let in_memory = request.body().bytes().map_or(0, <[u8]>::len);
        {
            let mut largest = self.largest.lock();
            *largest = in_memory.max(*largest);
        }
        match self.next_fault(call) {
            None => self.pass(request).await,
            Some(Fault::Answers(status, text)) => {
                let status = StatusCode::try_from(status).unwrap();
                Ok(HttpResponse::new(status, SdkBody::from(text)))
            }
            Some(Fault::Hangs) => pending().await,
            Some(Fault::LosesAnswer) => {
                self.pass(request).await?;
                Err(ConnectorError::io("the answer is lost".into()))
            }
            Some(Fault::LateAnswer) => {
                self.pass(request).await?;
                pending().await
            }
            Some(Fault::PausesAfter(bytes, resume)) => {
                let mut answer = self.pass(request).await?;
                let whole = ByteStream::new(answer.take_body()).collect().await;
                *answer.body_mut() = paused(whole.unwrap().into_bytes(), bytes, resume);
                Ok(answer)
            }
            Some(Fault::BreaksAfter(bytes)) => {
                let mut answer = self.pass(request).await?;
                let whole = ByteStream::new(answer.take_body()).collect().await;
                *answer.body_mut() = broken(whole.unwrap().into_bytes().slice(..bytes));
                Ok(answer)
            }
        }
    }

    fn next_fault(&self, call: Call) -> Option<Fault> {
        let mut faults = self.faults.lock();
        let next = faults.iter().position(|(affected, _)| *affected == call)?;
        Some(faults.remove(next).1)
    }

    async fn pass(&self, request: HttpRequest) -> Result<HttpResponse, ConnectorError> {
        let has_no_body = request.method() == "HEAD";
        let mut request = request.try_into_http1x().unwrap();
        // A client that opens a connection adds this header.
        let host = "s3.test".parse().unwrap();
        request.headers_mut().insert("host", host);
        let answer =
            self.service.call(request.map(Body::http_body_unsync)).await.unwrap().map(|body| {
                if has_no_body { SdkBody::empty() } else { SdkBody::from_body_1_x(body) }
            });
        Ok(HttpResponse::try_from(answer).unwrap())
    }
}

fn paused(mut body: Bytes, bytes: usize, resume: Arc<Notify>) -> SdkBody {
    let beginning = iter([Ok::<_, std::io::Error>(body.split_to(bytes))]);
    let rest = once(async move {
        resume.notified().await;
        Ok(body)
    });
    SdkBody::from_body_1_x(Body::from(StreamingBlob::wrap(beginning.chain(rest))))
}

fn broken(beginning: Bytes) -> SdkBody {
    let chunks = iter([Ok(beginning), Err(std::io::Error::other("the connection is reset"))]);
    SdkBody::from_body_1_x(Body::from(StreamingBlob::wrap(chunks)))
}

fn call_of(request: &HttpRequest) -> Call {
    let (_, query) = request.uri().split_once('?').unwrap_or_default();
    let has = |name: &str| query.split('&').any(|it| it.split('=').next() == Some(name));
    match request.method() {
        "POST" if has("uploads") => Call::Begin,
        "POST" if has("uploadId") => Call::Complete,
        "PUT" if has("partNumber") => Call::Part,
        "PUT" => Call::Put,
        "DELETE" if has("uploadId") => Call::Abort,
        "DELETE" => Call::Delete,
        "GET" if has("uploads") => Call::ListUploads,
        _ => Call::Other,
    }
}

#[derive(Debug)]
struct Wire(Arc<FaultyS3>);

impl HttpConnector for Wire {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let server = self.0.clone();
        HttpConnectorFuture::new(async move { server.answer(request).await })
    }
}
