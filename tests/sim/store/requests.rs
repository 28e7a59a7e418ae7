//! How the S3 server answers one request: reads, conditional writes, deletions, lists, and uploads in parts. It verifies checksums.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::UNIX_EPOCH;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use cratekeeper_faults::system_time;
use http::request::Parts;
use http::response::Builder;
use hyper::{Method, Response, StatusCode};
use reqwest::Url;
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{Body, full_body};

const CHECKSUM: &str = "x-amz-checksum-sha256";
const LISTED_MAX: usize = 1000;
pub(super) const DELETED: &str = "objects deleted";

/// Everything in all buckets. Keys begin with the bucket.
#[derive(Default)]
pub(super) struct Content {
    pub(super) objects: BTreeMap<String, Object>,
    /// Uploads in parts that were neither completed nor aborted, by ID.
    uploads: BTreeMap<String, Upload>,
    /// Number of uploads so far.
    begun: u64,
    /// Number of requests for the list of these uploads.
    pub(super) upload_lists: u64,
    pub(super) counts: BTreeMap<&'static str, u64>,
}

#[derive(Debug, Clone)]
pub(super) struct Object {
    pub(super) bytes: Bytes,
    /// Uploads in parts have no checksum of the whole.
    checksum: Option<String>,
    etag: String,
}

impl Object {
    pub(super) fn unchecked(bytes: Bytes) -> Object {
        let etag = format!("\"{}\"", BASE64_STANDARD.encode(Sha256::digest(&bytes)));
        Object { bytes, checksum: None, etag }
    }
}

struct Upload {
    key: String,
    initiated: String,
    parts: BTreeMap<u32, Object>,
}

/// A request, with everything that decides what it asks for.
struct Asked<'a> {
    /// Begins with the bucket.
    key: String,
    query: BTreeMap<String, String>,
    head: &'a Parts,
}

impl Asked<'_> {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.headers.get(name)?.to_str().ok()
    }

    fn query(&self, name: &str) -> Option<&str> {
        self.query.get(name).map(String::as_str)
    }
}

/// `place`: a prefix for all keys, if another store is in the place of the usual one.
pub(super) fn handle(
    content: &mut Content,
    place: &str,
    head: &Parts,
    body: Bytes,
) -> Response<Body> {
    let url = Url::parse("http://store").and_then(|store| store.join(&head.uri.to_string()));
    let query = url.iter().flat_map(|url| url.query_pairs().into_owned());
    let asked = Asked { key: format!("{place}{}", head.uri.path()), query: query.collect(), head };
    let upload = asked.query("uploadId");
    match head.method {
        Method::POST if asked.query("uploads").is_some() => content.begin(&asked),
        Method::POST if upload.is_some() => content.complete(&asked, &body),
        Method::PUT if upload.is_some() => content.add_part(&asked, body),
        Method::PUT => content.put(&asked, body),
        Method::DELETE if upload.is_some() => content.abort(&asked),
        Method::DELETE => {
            if content.objects.remove(&asked.key).is_some() {
                content.count(DELETED);
            }
            filled(Response::builder().status(204), Bytes::new())
        }
        Method::GET if asked.query("uploads").is_some() => content.list_uploads(&asked),
        Method::GET if asked.query("list-type").is_some() => content.list(&asked),
        Method::GET | Method::HEAD => content.get(&asked),
        _ => error(405, "MethodNotAllowed"),
    }
}

impl Content {
    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    fn put(&mut self, asked: &Asked<'_>, body: Bytes) -> Response<Body> {
        let known = self.objects.get(&asked.key);
        if asked.header("if-none-match") == Some("*") && known.is_some() {
            return error(412, "PreconditionFailed");
        }
        if let Some(expected) = asked.header("if-match") {
            match known {
                None => return error(404, "NoSuchKey"),
                Some(known) if known.etag != expected => return error(412, "PreconditionFailed"),
                Some(_) => {}
            }
        }
        match received(asked, body) {
            Ok(object) => {
                let response = Response::builder().header("etag", &object.etag);
                self.objects.insert(asked.key.clone(), object);
                filled(response, Bytes::new())
            }
            Err((status, code)) => error(status, code),
        }
    }

    fn get(&self, asked: &Asked<'_>) -> Response<Body> {
        let is_head = asked.head.method == Method::HEAD;
        let Some(object) = self.objects.get(&asked.key) else {
            return error(404, if is_head { "" } else { "NoSuchKey" });
        };
        let bytes = object.bytes.len();
        let mut response = Response::builder().header("etag", &object.etag);
        if let Some(range) = asked.header("range") {
            let Some(range) = parse_range(range, bytes) else {
                return error(416, "InvalidRange");
            };
            let described = format!("bytes {}-{}/{bytes}", range.start, range.end - 1);
            let response = response.status(206).header("content-range", described);
            let part = object.bytes.slice(range);
            return filled(response.header("content-length", part.len()), part);
        }
        if let Some(checksum) = &object.checksum {
            response = response.header(CHECKSUM, checksum);
        }
        let body = if is_head { Bytes::new() } else { object.bytes.clone() };
        filled(response.header("content-length", bytes), body)
    }

    fn list(&self, asked: &Asked<'_>) -> Response<Body> {
        let bucket = format!("{}/", asked.key.trim_end_matches('/'));
        let prefix = format!("{bucket}{}", asked.query("prefix").unwrap_or_default());
        let after = asked.query("start-after");
        let after = after.map(|after| format!("{bucket}{after}"));
        let most = asked.query("max-keys").and_then(|most| most.parse().ok());
        let most = most.unwrap_or(LISTED_MAX).min(LISTED_MAX);
        let keys = self.objects.keys().filter(|key| key.starts_with(&prefix));
        let found = keys.filter(|key| after.as_ref().is_none_or(|after| *key > after));
        let found: Vec<&String> = found.take(most + 1).collect();
        let mut listed = String::new();
        for key in found.iter().take(most) {
            let key = &key[bucket.len()..];
            listed += &format!("<Contents><Key>{key}</Key></Contents>");
        }
        let is_truncated = found.len() > most;
        let list = format!(
            "<ListBucketResult><IsTruncated>{is_truncated}</IsTruncated>{listed}</ListBucketResult>"
        );
        filled(Response::builder(), Bytes::from(list))
    }

    fn begin(&mut self, asked: &Asked<'_>) -> Response<Body> {
        self.begun += 1;
        let id = format!("upload-{}", self.begun);
        let now = system_time().duration_since(UNIX_EPOCH).unwrap_or_default();
        let upload = Upload {
            key: asked.key.clone(),
            initiated: (OffsetDateTime::UNIX_EPOCH + now).format(&Rfc3339).unwrap_or_default(),
            parts: BTreeMap::new(),
        };
        self.uploads.insert(id.clone(), upload);
        let begun = format!(
            "<InitiateMultipartUploadResult><UploadId>{id}</UploadId></InitiateMultipartUploadResult>"
        );
        filled(Response::builder(), Bytes::from(begun))
    }

    fn upload(&mut self, asked: &Asked<'_>) -> Option<&mut Upload> {
        let upload = self.uploads.get_mut(asked.query("uploadId")?);
        upload.filter(|upload| upload.key == asked.key)
    }

    fn add_part(&mut self, asked: &Asked<'_>, body: Bytes) -> Response<Body> {
        let number = asked.query("partNumber").and_then(|it| it.parse().ok());
        let Some(upload) = self.upload(asked) else {
            return error(404, "NoSuchUpload");
        };
        match (number, received(asked, body)) {
            (None, _) => error(400, "InvalidArgument"),
            (_, Err((status, code))) => error(status, code),
            (Some(number), Ok(part)) => {
                let response = Response::builder().header("etag", &part.etag);
                upload.parts.insert(number, part);
                filled(response, Bytes::new())
            }
        }
    }

    fn complete(&mut self, asked: &Asked<'_>, body: &Bytes) -> Response<Body> {
        let Some(upload) = self.upload(asked) else {
            return error(404, "NoSuchUpload");
        };
        let wanted = String::from_utf8_lossy(body).replace("&quot;", "\"");
        let mut whole = Vec::new();
        for part in wanted.split("<Part>").skip(1) {
            let number = element(part, "PartNumber").and_then(|number| number.parse().ok());
            let known = number.and_then(|number: u32| upload.parts.get(&number));
            match known.filter(|known| element(part, "ETag") == Some(&*known.etag)) {
                Some(known) => whole.extend_from_slice(&known.bytes),
                None => return error(400, "InvalidPart"),
            }
        }
        let object = Object { etag: etag(&whole), bytes: Bytes::from(whole), checksum: None };
        self.objects.insert(asked.key.clone(), object);
        self.abort(asked);
        self.count("uploads in parts");
        let done = "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>";
        filled(Response::builder(), Bytes::from_static(done.as_bytes()))
    }

    fn abort(&mut self, asked: &Asked<'_>) -> Response<Body> {
        let id = asked.query("uploadId").unwrap_or_default();
        match self.uploads.remove(id) {
            Some(_) => filled(Response::builder().status(204), Bytes::new()),
            None => error(404, "NoSuchUpload"),
        }
    }

    fn list_uploads(&mut self, asked: &Asked<'_>) -> Response<Body> {
        self.upload_lists += 1;
        let bucket = format!("{}/", asked.key.trim_end_matches('/'));
        let prefix = format!("{bucket}{}", asked.query("prefix").unwrap_or_default());
        let mut listed = String::new();
        for (id, upload) in &self.uploads {
            if upload.key.starts_with(&prefix) {
                let (key, initiated) = (&upload.key[bucket.len()..], &upload.initiated);
                listed += &format!(
                    "<Upload><Key>{key}</Key><UploadId>{id}</UploadId><Initiated>{initiated}</Initiated></Upload>"
                );
            }
        }
        let list = format!(
            "<ListMultipartUploadsResult><IsTruncated>false</IsTruncated>{listed}</ListMultipartUploadsResult>"
        );
        filled(Response::builder(), Bytes::from(list))
    }
}

/// Returns the body of a request as an object, or the error if it is not what the client has sent.
fn received(asked: &Asked<'_>, body: Bytes) -> Result<Object, (u16, &'static str)> {
    let encoding = asked.header("content-encoding").unwrap_or_default();
    if encoding.contains("aws-chunked") {
        return Err((501, "NotImplemented"));
    }
    let checksum = asked.header(CHECKSUM).map(str::to_owned);
    if checksum.as_ref().is_some_and(|it| *it != sha256(&body)) {
        return Err((400, "BadDigest"));
    }
    Ok(Object { etag: etag(&body), bytes: body, checksum })
}

/// Returns the text of the first element with this name.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    Some(rest.split_once("</")?.0)
}

fn parse_range(range: &str, bytes: usize) -> Option<Range<usize>> {
    let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
    let (first, last): (usize, usize) = (first.parse().ok()?, last.parse().ok()?);
    (first < bytes && first <= last).then(|| first..bytes.min(last + 1))
}

fn etag(bytes: &[u8]) -> String {
    format!("\"{}\"", hex::encode(Sha256::digest(bytes)))
}

fn sha256(bytes: &[u8]) -> String {
    BASE64_STANDARD.encode(Sha256::digest(bytes))
}

/// An error in the XML format of S3. Answers to HEAD have no body.
pub(super) fn error(status: u16, code: &str) -> Response<Body> {
    let body = match code {
        "" => String::new(),
        code => format!(
            "<Error><Code>{code}</Code><Message>as the simulation wants it</Message></Error>"
        ),
    };
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    filled(Response::builder().status(status), Bytes::from(body))
}

fn filled(response: Builder, body: Bytes) -> Response<Body> {
    response.body(full_body(body)).expect("the store's headers are well-formed")
}
