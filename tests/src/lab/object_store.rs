//! Simulates a faulty network and a faulty object store: a reverse proxy in front of a real S3 server. Depending on the fault that
//! a test selects, it refuses, delays or breaks off requests, loses answers, or tampers with downloads.

use std::collections::{BTreeMap, HashMap};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Body as _, Frame, Incoming};
use hyper::header::{
    AUTHORIZATION, CONTENT_LENGTH, HeaderName, IF_MATCH, IF_NONE_MATCH, RETRY_AFTER,
};
use hyper::service::service_fn;
use hyper::{HeaderMap, Method, Request, Response, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::cut::Cut;
use crate::bridge::Namespace;

type Body = http_body_util::combinators::UnsyncBoxBody<Bytes, std::io::Error>;

/// Larger downloads pass without waiting for their end, unless there is a fault.
const COLLECTED_BYTES_MAX: u64 = 1024 * 1024;

/// The fault that affects all requests from now on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFault {
    None,
    /// Resets connections as soon as they are opened.
    Down,
    /// Delays each answer by this time.
    Slow(Duration),
    /// 500.
    Broken,
    /// 503 with the store's own error code for too many requests.
    SlowDown,
    /// 403.
    Forbidden,
    /// 403 for uploads.
    ReadOnly,
    /// Resets the connection in the middle of the body of an upload or a download.
    Reset,
    /// Forwards each request, but loses the answer to a change.
    LostReply,
    /// Ends a download early, with headers that claim it is complete.
    Truncated,
    /// Flips one bit of a download.
    FlippedBit,
    /// Returns another object: the last one that was read without a fault.
    AnotherObject,
    /// Sends half of each tarball, and then nothing more.
    StalledTarballs,
    /// Delays each upload of a tarball by this time.
    SlowUploads(Duration),
    /// This happens to the next call of this kind. After that there is no fault.
    Next(PartsCall, Mishap),
    /// 409 for the next conditional upload, as if another upload were in progress. After that there is no fault.
    Conflict,
    /// 403 for objects that do not exist, like S3 without the permission `s3:ListBucket`.
    HidesMissing,
    /// 400 if a request names a checksum algorithm but has no checksum, like S3.
    StrictChecksums,
    /// 400 for every header about checksums, like some compatible stores.
    RejectsChecksums,
    /// 400 for signatures for another region.
    OnlyRegion(&'static str),
}

/// Calls of an upload in parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartsCall {
    Begin,
    Part,
    Complete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mishap {
    /// 500, without an effect.
    Fails,
    /// The server never gets the call, and there is no answer.
    Hangs,
    /// The call has its effect, but the connection breaks before the answer.
    LosesAnswer,
    /// 200, although the body contains an error. S3 begins its answer before it knows the result.
    FailsLate,
}

#[derive(Debug)]
pub struct FaultyStore {
    address: SocketAddr,
    shared: Arc<Shared>,
    accepting: JoinHandle<()>,
}

#[derive(Debug)]
struct Shared {
    upstream: String,
    client: Client<HttpConnector, Full<Bytes>>,
    fault: watch::Sender<StoreFault>,
    counts: Mutex<HashMap<&'static str, u64>>,
    /// The last complete download, by its path.
    read: Mutex<BTreeMap<String, Bytes>>,
}

impl FaultyStore {
    /// Starts the proxy at `ip`, in front of the server at `upstream` (`http://host:port`).
    pub async fn in_front_of(upstream: &str, ip: Ipv4Addr) -> FaultyStore {
        let listener = TcpListener::bind((ip, 0)).await;
        let listener = listener.expect("the address is this machine's");
        let address = listener.local_addr().expect("it is bound");
        let shared = Arc::new(Shared {
            upstream: upstream.to_owned(),
            client: Client::builder(TokioExecutor::new()).build_http(),
            fault: watch::Sender::new(StoreFault::None),
            counts: Mutex::default(),
            read: Mutex::default(),
        });
        let accepting = tokio::spawn(accept(listener, shared.clone()));
        FaultyStore { address, shared, accepting }
    }

    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    pub fn port(&self) -> u16 {
        self.address.port()
    }

    /// Sets the fault. It affects open connections too.
    pub fn fails(&self, fault: StoreFault) {
        self.shared.fault.send_replace(fault);
    }

    /// Prevents clients in the network `at` from reaching the store.
    pub fn cut_from(&self, at: &Namespace) -> Cut {
        Cut::answers(self.address, at)
    }

    /// The number of requests that a fault has affected since the last call.
    pub fn harmed(&self) -> u64 {
        self.shared.counts.lock().drain().map(|(_, count)| count).sum()
    }
}

impl Drop for FaultyStore {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

async fn accept(listener: TcpListener, shared: Arc<Shared>) {
    while let Ok((stream, _)) = listener.accept().await {
        if *shared.fault.borrow() == StoreFault::Down {
            shared.count("down");
            reset(stream);
            continue;
        }
        let shared = shared.clone();
        tokio::spawn(async move {
            let mut fault = shared.fault.subscribe();
            let service = service_fn(move |request| answer(shared.clone(), request));
            let connection = hyper::server::conn::http1::Builder::new()
                .serve_connection(TokioIo::new(stream), service);
            tokio::select! {
                _ = connection => {}
                _ = fault.wait_for(|fault| *fault == StoreFault::Down) => {}
            }
        });
    }
}

fn reset(stream: TcpStream) {
    // Without lingering, closing the socket sends a reset.
    let _ = stream.set_zero_linger();
}

/// Answers a request. An error breaks the connection.
async fn answer(
    shared: Arc<Shared>,
    request: Request<Incoming>,
) -> Result<Response<Body>, std::io::Error> {
    let fault = *shared.fault.borrow();
    match fault {
        StoreFault::Slow(delay) => {
            shared.count("slow");
            tokio::time::sleep(delay).await;
        }
        StoreFault::Broken => {
            return Ok(shared.refuse(StatusCode::INTERNAL_SERVER_ERROR, "InternalError"));
        }
        StoreFault::SlowDown => {
            return Ok(shared.refuse(StatusCode::SERVICE_UNAVAILABLE, "SlowDown"));
        }
        StoreFault::Forbidden => {
            return Ok(shared.refuse(StatusCode::FORBIDDEN, "AccessDenied"));
        }
        StoreFault::ReadOnly if request.method() == Method::PUT => {
            return Ok(shared.refuse(StatusCode::FORBIDDEN, "AccessDenied"));
        }
        StoreFault::SlowUploads(delay) if is_tarball_upload(&request) => {
            shared.count("slow upload");
            tokio::time::sleep(delay).await;
        }
        StoreFault::Conflict if is_conditional(&request) => {
            shared.fault.send_replace(StoreFault::None);
            return Ok(shared.refuse(StatusCode::CONFLICT, "ConditionalRequestConflict"));
        }
        _ => {}
    }
    if let StoreFault::Next(call, mishap) = fault
        && call_of(&request) == Some(call)
        && !request.uri().path().contains("/self-test/")
    {
        shared.fault.send_replace(StoreFault::None);
        return shared.spoil(mishap, request).await;
    }
    if let Some(code) = unacceptable(fault, request.headers()) {
        return Ok(shared.refuse(StatusCode::BAD_REQUEST, code));
    }
    let changes = request.method() == Method::PUT;
    let reads = request.method() == Method::GET;
    if changes && fault == StoreFault::Reset {
        shared.count("reset");
        // Read a part of the body first, so that some of the upload has arrived.
        let mut body = request.into_body();
        let _ = body.frame().await;
        return Err(broken("reset in the middle of an upload"));
    }
    let path = request.uri().path().to_owned();
    let response = shared.forward(request).await?;
    if fault == StoreFault::None && response.body().size_hint().lower() > COLLECTED_BYTES_MAX {
        return Ok(response.map(|body| body.map_err(std::io::Error::other).boxed_unsync()));
    }
    let (parts, body) = response.into_parts();
    let body = body.collect().await.map_err(std::io::Error::other)?;
    let body = body.to_bytes();
    if changes && fault == StoreFault::LostReply {
        shared.count("lost reply");
        return Err(broken("the answer is lost"));
    }
    if fault == StoreFault::HidesMissing && parts.status == StatusCode::NOT_FOUND {
        return Ok(shared.refuse(StatusCode::FORBIDDEN, "AccessDenied"));
    }
    if !reads || parts.status != StatusCode::OK {
        return Ok(Response::from_parts(parts, full_body(body)));
    }
    Ok(shared.tamper(fault, &path, parts, body))
}

impl Shared {
    fn count(&self, kind: &'static str) {
        *self.counts.lock().entry(kind).or_default() += 1;
    }

    fn refuse(&self, status: StatusCode, code: &'static str) -> Response<Body> {
        self.count(code);
        let text = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?><Error><Code>{code}</Code>\
             <Message>As the test wants it.</Message></Error>"
        );
        let mut response = Response::new(full_body(Bytes::from(text)));
        *response.status_mut() = status;
        if status == StatusCode::SERVICE_UNAVAILABLE {
            response.headers_mut().insert(RETRY_AFTER, 1.into());
        }
        response
    }

    async fn spoil(
        &self,
        mishap: Mishap,
        request: Request<Incoming>,
    ) -> Result<Response<Body>, std::io::Error> {
        match mishap {
            Mishap::Fails => Ok(self.refuse(StatusCode::INTERNAL_SERVER_ERROR, "InternalError")),
            Mishap::Hangs => {
                self.count("hanging");
                std::future::pending().await
            }
            Mishap::LosesAnswer => {
                self.count("lost reply");
                self.forward(request).await?;
                Err(broken("the answer is lost"))
            }
            Mishap::FailsLate => Ok(self.refuse(StatusCode::OK, "InternalError")),
        }
    }

    /// Forwards a request. It holds the body in memory, which has at most the size of a part of a layer.
    async fn forward(
        &self,
        request: Request<Incoming>,
    ) -> Result<Response<Incoming>, std::io::Error> {
        let (mut parts, body) = request.into_parts();
        let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
        parts.uri = format!("{}{path}", self.upstream)
            .parse()
            .expect("a path after an address is an address");
        let body = body.collect().await.map_err(std::io::Error::other)?;
        let request = Request::from_parts(parts, Full::new(body.to_bytes()));
        let response = self.client.request(request).await;
        response.map_err(std::io::Error::other)
    }

    fn tamper(
        &self,
        fault: StoreFault,
        path: &str,
        mut parts: http::response::Parts,
        body: Bytes,
    ) -> Response<Body> {
        let body = match fault {
            StoreFault::Truncated => {
                self.count("truncated");
                body.slice(..body.len() / 2)
            }
            StoreFault::FlippedBit => {
                self.count("flipped bit");
                let mut bytes = body.to_vec();
                let middle = bytes.len() / 2;
                if let Some(byte) = bytes.get_mut(middle) {
                    *byte ^= 1;
                }
                Bytes::from(bytes)
            }
            StoreFault::AnotherObject => {
                let read = self.read.lock();
                let other = read.iter().find(|(other, _)| *other != path);
                self.count("another object");
                other.map_or(body, |(_, bytes)| bytes.clone())
            }
            StoreFault::Reset => {
                self.count("reset");
                let half = body.slice(..body.len() / 2);
                let pieces = [Ok(Frame::data(half)), Err(broken("reset in a download"))];
                let pieces = futures::stream::iter(pieces).boxed();
                return Response::from_parts(parts, StreamBody::new(pieces).boxed_unsync());
            }
            StoreFault::StalledTarballs if path.ends_with(".crate") => {
                self.count("stalled");
                let half = futures::stream::iter([Ok(Frame::data(body.slice(..body.len() / 2)))]);
                let pieces = half.chain(futures::stream::pending()).boxed();
                return Response::from_parts(parts, StreamBody::new(pieces).boxed_unsync());
            }
            _ => {
                let mut read = self.read.lock();
                read.insert(path.to_owned(), body.clone());
                body
            }
        };
        parts.headers.insert(CONTENT_LENGTH, body.len().into());
        Response::from_parts(parts, full_body(body))
    }
}

fn call_of(request: &Request<Incoming>) -> Option<PartsCall> {
    let query = request.uri().query().unwrap_or_default();
    let names = |name: &str| {
        let mut fields = query.split('&');
        fields.any(|field| field.split('=').next() == Some(name))
    };
    match *request.method() {
        Method::POST if names("uploads") => Some(PartsCall::Begin),
        Method::PUT if names("partNumber") => Some(PartsCall::Part),
        Method::POST if names("uploadId") => Some(PartsCall::Complete),
        _ => None,
    }
}

fn is_tarball_upload(request: &Request<Incoming>) -> bool {
    request.method() == Method::PUT && request.uri().path().ends_with(".crate")
}

fn is_conditional(request: &Request<Incoming>) -> bool {
    let headers = request.headers();
    let conditional = headers.contains_key(IF_MATCH) || headers.contains_key(IF_NONE_MATCH);
    request.method() == Method::PUT && conditional
}

/// The error code with which a store rejects the headers of a request.
fn unacceptable(fault: StoreFault, headers: &HeaderMap) -> Option<&'static str> {
    let algorithm = headers.contains_key("x-amz-sdk-checksum-algorithm");
    let mut names = headers.keys().map(HeaderName::as_str);
    let checksum = names.any(|name| name.starts_with("x-amz-checksum-") || name == "x-amz-trailer");
    match fault {
        StoreFault::StrictChecksums if algorithm && !checksum => Some("InvalidRequest"),
        StoreFault::RejectsChecksums if algorithm || checksum => Some("ExcessHeaderValues"),
        StoreFault::OnlyRegion(region) => {
            let signature = headers.get(AUTHORIZATION)?.to_str().ok()?;
            let scope = format!("/{region}/s3/aws4_request");
            (!signature.contains(&scope)).then_some("AuthorizationHeaderMalformed")
        }
        _ => None,
    }
}

fn full_body(bytes: Bytes) -> Body {
    Full::new(bytes).map_err(|never| match never {}).boxed_unsync()
}

fn broken(why: &'static str) -> std::io::Error {
    std::io::Error::new(std::io::ErrorKind::ConnectionReset, why)
}
