//! Receives and unpacks the body of an index file or a document, within limits.

use std::io::Read;
use std::time::Duration;

use bytes::Bytes;
use flate2::bufread::MultiGzDecoder;
use reqwest::Response;
use reqwest::header::CONTENT_ENCODING;
use tokio::time::timeout;

use crate::client::{Answer, Upstream};
use crate::fault::Fault;
use crate::health::PROBE_INTERVAL;
use crate::room::{BufferedBody, Room};

/// Limits for the text with which an upstream explains a refusal.
const EXPLANATION_BYTES_MAX: usize = 4 << 10;
const EXPLANATION_CHARS_MAX: usize = 200;
const EXPLANATION_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct BodyLimits {
    /// What errors call the body.
    pub(crate) noun: &'static str,
    pub(crate) bytes_max: usize,
    pub(crate) packed_bytes_max: usize,
    pub(crate) timeout: Duration,
}

/// A body as the upstream has sent it. While it is compressed, it needs only a tenth of the memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentBody {
    pub bytes: Bytes,
    pub is_gzip: bool,
}

impl Upstream {
    /// Receives and unpacks a body that is too small to count for the memory of documents.
    pub(crate) async fn small_body(
        &self,
        answer: Answer,
        limits: &BodyLimits,
    ) -> Result<Bytes, Fault> {
        let body = self.receive_body(answer, limits, None).await?;
        body.unpack_within(limits)
    }

    pub(crate) async fn receive_body(
        &self,
        mut answer: Answer,
        limits: &BodyLimits,
        room: Option<&Room>,
    ) -> Result<DocumentBody, Fault> {
        let encoding = answer
            .response
            .headers()
            .get(CONTENT_ENCODING)
            .map_or("identity", |value| value.to_str().unwrap_or("?"));
        let (is_gzip, bytes_max) = match encoding.to_ascii_lowercase().as_str() {
            "identity" => (false, limits.bytes_max),
            "gzip" | "x-gzip" => (true, limits.packed_bytes_max),
            _ => {
                let problem = "the upstream compresses its index in an unknown way";
                return Err(Fault::Unusable(problem.to_owned()));
            }
        };
        let (url, mut body) = (answer.response.url().clone(), BufferedBody::default());
        let receiving = async {
            let broken = |error: reqwest::Error| self.note_failure_of(&url, error.without_url());
            while let Some(chunk) = answer.response.chunk().await.map_err(broken)? {
                if body.as_ref().len() + chunk.len() > bytes_max {
                    return Err(limits.too_large());
                }
                body.push(&chunk, room).ok_or_else(no_room)?;
            }
            Ok(())
        };
        timeout(limits.timeout, receiving).await.map_err(|_| {
            self.note_failure_of(&url, format!("no complete file within {:?}", limits.timeout))
        })??;
        self.note_answer();
        Ok(DocumentBody { bytes: body.into_bytes(), is_gzip })
    }
}

/// Returns the beginning of a body as one line of printable ASCII, which is safe in logs, terminals and status lines.
pub(crate) async fn read_explanation(response: &mut Response) -> String {
    let mut bytes = Vec::new();
    let receiving = async {
        while bytes.len() < EXPLANATION_BYTES_MAX
            && let Ok(Some(chunk)) = response.chunk().await
        {
            bytes.extend_from_slice(&chunk);
        }
    };
    // What has arrived is enough, here and for the decoder.
    let _in_time = timeout(EXPLANATION_TIMEOUT, receiving).await;

    let mut unpacked = Vec::new();
    let mut decoder = MultiGzDecoder::new(&*bytes).take(EXPLANATION_BYTES_MAX as u64);
    drop(decoder.read_to_end(&mut unpacked));
    let text = String::from_utf8_lossy(if unpacked.is_empty() { &bytes } else { &unpacked });

    let words = text.split(|letter: char| !letter.is_ascii_graphic());
    let mut line = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
    line.truncate(EXPLANATION_CHARS_MAX);
    line
}

/// This says nothing about the health of the upstream.
fn no_room() -> Fault {
    Fault::Unavailable {
        retry_after: PROBE_INTERVAL,
        cause: "other documents occupy all memory for answers".into(),
    }
}

impl DocumentBody {
    pub(crate) fn unpack_within(&self, limits: &BodyLimits) -> Result<Bytes, Fault> {
        if !self.is_gzip {
            return Ok(self.bytes.clone());
        }
        let mut bytes = Vec::new();
        // One byte more than allowed shows that the file is too large.
        let mut unpacked = MultiGzDecoder::new(&*self.bytes).take(limits.bytes_max as u64 + 1);
        let result = unpacked.read_to_end(&mut bytes);
        result.map_err(|error| limits.not_unpacked(&error))?;
        if bytes.len() > limits.bytes_max {
            return Err(limits.too_large());
        }
        Ok(bytes.into())
    }
}

impl BodyLimits {
    /// Returns limits with one size for the packed and the unpacked body.
    pub(crate) const fn new(noun: &'static str, bytes_max: usize, timeout: Duration) -> BodyLimits {
        BodyLimits { noun, bytes_max, packed_bytes_max: bytes_max, timeout }
    }

    pub(crate) fn too_large(&self) -> Fault {
        Fault::Unusable(format!("the upstream's {} is too large", self.noun))
    }

    fn not_unpacked(&self, error: &dyn std::error::Error) -> Fault {
        Fault::Unusable(format!("cannot unpack the upstream's {}: {error}", self.noun))
    }
}
