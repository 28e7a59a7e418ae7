//! A small S3 server inside the simulation, which can inject faults.

mod requests;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::service::service_fn;
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use turmoil::net::{TcpListener, TcpStream};

use crate::dice::Dice;
use requests::{Content, DELETED, Object, error, handle};

pub(crate) const HOST: &str = "store";
/// The bucket of the registry, and the one to which an operator moves it.
pub(crate) const BUCKET: &str = "crates";
pub(crate) const OTHER_BUCKET: &str = "moved";
/// Prefix of the keys that were written while the store was not mounted.
const ELSEWHERE: &str = "/elsewhere";

type Body = BoxBody<Bytes, LostReply>;

/// A fault of the store. Each one affects a request with the same probability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Trouble {
    InternalError,
    SlowDown,
    Forbidden,
    Delay,
    LostReply,
    Truncated,
    Flipped,
}

impl Trouble {
    const ALL: [Trouble; 7] = [
        Trouble::InternalError,
        Trouble::SlowDown,
        Trouble::Forbidden,
        Trouble::Delay,
        Trouble::LostReply,
        Trouble::Truncated,
        Trouble::Flipped,
    ];

    fn name(self) -> &'static str {
        match self {
            Trouble::InternalError => "store answers 500",
            Trouble::SlowDown => "store answers 503",
            Trouble::Forbidden => "store answers 403",
            Trouble::Delay => "store is slow",
            Trouble::LostReply => "store's reply is lost",
            Trouble::Truncated => "object cut short",
            Trouble::Flipped => "object with a flipped bit",
        }
    }
}

/// How all requests of one node fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    Refusal,
    Hang,
}

/// The objects and the current faults of the store. They persist when the store's host restarts.
pub(crate) struct Store {
    content: Mutex<Content>,
    mood: Mutex<Mood>,
}

/// The space that a bucket needs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Used {
    pub(crate) objects: usize,
    pub(crate) object_bytes: usize,
    /// The copy of the event log, which no rule shortens.
    pub(crate) saved_event_bytes: usize,
    /// Of records, and of files by checksum.
    pub(crate) other_bytes: usize,
}

struct Mood {
    dice: Dice,
    probability: f64,
    away: bool,
    outages: BTreeMap<IpAddr, Outage>,
    /// True while another, empty store is in its place.
    unmounted: bool,
    /// Number of injected faults by kind.
    injected: BTreeMap<&'static str, u64>,
}

impl Store {
    pub(crate) fn new(dice: Dice) -> Arc<Store> {
        Arc::new(Store {
            content: Mutex::default(),
            mood: Mutex::new(Mood {
                dice,
                probability: 0.0,
                away: false,
                outages: BTreeMap::new(),
                unmounted: false,
                injected: BTreeMap::new(),
            }),
        })
    }

    /// Sets the probability with which each kind of fault affects a request.
    pub(crate) fn trouble(&self, probability: f64) {
        self.mood.lock().probability = probability;
    }

    /// Makes the store unavailable, or available again.
    pub(crate) fn away(&self, away: bool) {
        self.mood.lock().away = away;
    }

    pub(crate) fn begin_outage(&self, client: IpAddr, outage: Outage) {
        self.mood.lock().outages.insert(client, outage);
    }

    pub(crate) fn end_outage(&self, client: IpAddr) {
        self.mood.lock().outages.remove(&client);
    }

    fn outage(&self, client: IpAddr) -> Option<Outage> {
        self.mood.lock().outages.get(&client).copied()
    }

    /// Replaces the store with an empty one, or restores it.
    pub(crate) fn unmounted(&self, unmounted: bool) {
        self.mood.lock().unmounted = unmounted;
    }

    /// Copies everything that is in the bucket now to the other one.
    pub(crate) fn copy_to_other_bucket(&self) {
        let objects = &mut self.content.lock().objects;
        let copies: Vec<(String, Object)> = objects
            .iter()
            .filter_map(|(key, object)| {
                let rest = key.strip_prefix(&format!("/{BUCKET}/"))?;
                Some((format!("/{OTHER_BUCKET}/{rest}"), object.clone()))
            })
            .collect();
        objects.extend(copies);
    }

    /// Number of injected faults by kind, and of requests that only objects need.
    pub(crate) fn counts(&self) -> BTreeMap<&'static str, u64> {
        let mut counts = self.mood.lock().injected.clone();
        counts.extend(&self.content.lock().counts);
        counts
    }

    /// Number of objects that were deleted so far.
    pub(crate) fn deletions(&self) -> u64 {
        let counts = &self.content.lock().counts;
        counts.get(DELETED).copied().unwrap_or_default()
    }

    /// Number of sweeps that have examined all folders.
    pub(crate) fn sweeps(&self) -> u64 {
        // A sweep ends by looking for unfinished uploads, and nothing else does that.
        self.content.lock().upload_lists
    }

    pub(crate) fn put(&self, bucket: &str, key: &str, bytes: Bytes) {
        self.content.lock().objects.insert(format!("/{bucket}/{key}"), Object::unchecked(bytes));
    }

    pub(crate) fn contains(&self, bucket: &str, key: &str) -> bool {
        let objects = &self.content.lock().objects;
        objects.contains_key(&format!("/{bucket}/{key}"))
    }

    pub(crate) fn used(&self, bucket: &str) -> Used {
        let (bucket, mut used) = (format!("/{bucket}/"), Used::default());
        for (key, stored) in &self.content.lock().objects {
            match key.strip_prefix(&bucket) {
                Some(name) if name.starts_with("images/") => {
                    used.objects += 1;
                    used.object_bytes += stored.bytes.len();
                }
                Some(name) if name.starts_with("events/") => {
                    used.saved_event_bytes += stored.bytes.len();
                }
                Some(_) => used.other_bytes += stored.bytes.len(),
                None => {}
            }
        }
        used
    }

    /// The bytes of the object in this bucket whose key ends like this, as a scrub would read them.
    pub(crate) fn bytes_of(&self, bucket: &str, end_of_key: &str) -> Option<Bytes> {
        let bucket = format!("/{bucket}/");
        let objects = &self.content.lock().objects;
        let found =
            objects.iter().find(|(key, _)| key.starts_with(&bucket) && key.ends_with(end_of_key));
        found.map(|(_, object)| object.bytes.clone())
    }

    fn draw(&self) -> Option<Trouble> {
        let mut mood = self.mood.lock();
        let probability = mood.probability;
        if probability == 0.0 {
            return None;
        }
        let trouble = Trouble::ALL.into_iter().find(|_| mood.dice.chance(probability))?;
        *mood.injected.entry(trouble.name()).or_default() += 1;
        Some(trouble)
    }

    fn pause(&self) -> Duration {
        self.mood.lock().dice.millis(100, 12_000)
    }
}

/// The program that runs on the store's host.
pub(crate) async fn serve(store: Arc<Store>) -> turmoil::Result {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, client) = listener.accept().await?;
        if store.mood.lock().away {
            continue;
        }
        tokio::spawn(connection(store.clone(), client.ip(), stream));
    }
}

async fn connection(store: Arc<Store>, client: IpAddr, stream: TcpStream) {
    let service = service_fn(move |request| {
        let store = store.clone();
        async move { answer(&store, client, request).await }
    });
    // Ignore errors: the client may have disconnected, or the reply was lost on purpose.
    let _ = hyper::server::conn::http1::Builder::new()
        .serve_connection(TokioIo::new(stream), service)
        .await;
}

#[derive(Debug)]
struct LostReply;

impl std::fmt::Display for LostReply {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("this reply is lost")
    }
}

impl std::error::Error for LostReply {}

async fn answer(
    store: &Store,
    client: IpAddr,
    request: Request<Incoming>,
) -> Result<Response<Body>, LostReply> {
    match store.outage(client) {
        Some(Outage::Refusal) => return Ok(error(403, "InvalidAccessKeyId")),
        Some(Outage::Hang) => {
            while store.outage(client) == Some(Outage::Hang) {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            return Err(LostReply);
        }
        None => {}
    }

    let trouble = store.draw();
    let refused = match trouble {
        Some(Trouble::InternalError) => Some((500, "InternalError")),
        Some(Trouble::SlowDown) => Some((503, "SlowDown")),
        Some(Trouble::Forbidden) => Some((403, "AccessDenied")),
        Some(Trouble::Delay) => {
            let pause = store.pause();
            tokio::time::sleep(pause).await;
            None
        }
        Some(Trouble::LostReply | Trouble::Truncated | Trouble::Flipped) | None => None,
    };
    if let Some((status, code)) = refused {
        return Ok(error(status, code));
    }
    let (parts, body) = request.into_parts();
    let Ok(body) = body.collect().await else {
        return Err(LostReply);
    };
    let body = body.to_bytes();
    let place = if store.mood.lock().unmounted { ELSEWHERE } else { "" };
    let mut response = handle(&mut store.content.lock(), place, &parts, body);
    match trouble {
        Some(Trouble::LostReply) => return Err(LostReply),
        Some(Trouble::Truncated) if parts.method == Method::GET => {
            response = changed(response, |body| cut_short(&body));
        }
        Some(Trouble::Flipped) if parts.method == Method::GET => {
            response = changed(response, |body| full_body(flipped(body)));
        }
        _ => {}
    }
    Ok(response)
}

/// Changes the body of a response, but not its headers.
fn changed(response: Response<Body>, change: impl FnOnce(Bytes) -> Body) -> Response<Body> {
    let (parts, body) = response.into_parts();
    // The body is in memory, so it is available immediately and completely.
    let collected = body.collect().now_or_never();
    let bytes = collected.and_then(Result::ok).map_or_else(Bytes::new, |all| all.to_bytes());
    Response::from_parts(parts, change(bytes))
}

fn full_body(bytes: Bytes) -> Body {
    Full::new(bytes).map_err(|never| match never {}).boxed()
}

/// Sends half of the body and then ends the connection.
fn cut_short(body: &Bytes) -> Body {
    let half = Frame::data(body.slice(..body.len() / 2));
    StreamBody::new(futures::stream::iter([Ok(half), Err(LostReply)])).boxed()
}

fn flipped(body: Bytes) -> Bytes {
    let mut bytes = body.to_vec();
    let middle = bytes.len() / 2;
    if let Some(byte) = bytes.get_mut(middle) {
        *byte ^= 0x10;
    }
    Bytes::from(bytes)
}
