//! The ETag and the date of an upstream's file, and the conditions of requests that refer to them. apt knows only the date.

use cratekeeper_domain::Checksum;
use cratekeeper_formats::image::range::RangeRequest;
use http::header::{ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, LAST_MODIFIED};
use http::{HeaderMap, HeaderName};

use crate::response::ranges::wanted_part;
use crate::response::{etag, set_header};
use crate::time::{http_date, parse_http_date};

pub(super) struct Validators {
    /// `None` while the file arrives.
    pub(super) checksum: Option<Checksum>,
    /// The upstream's `Last-Modified`.
    pub(super) modified_ms: Option<u64>,
    pub(super) is_fixed: bool,
}

impl Validators {
    /// Returns whether the client has this content. An upstream can go back to an older changing file, so a later date proves nothing for that.
    pub(super) fn is_current(&self, headers: &HeaderMap) -> bool {
        if headers.contains_key(IF_NONE_MATCH) {
            return self.etag().is_some_and(|tag| etag::matches(headers, &tag));
        }
        let dates = date_in(headers, IF_MODIFIED_SINCE).zip(self.modified_ms);
        dates.is_some_and(|(theirs, ours)| theirs == ours || (self.is_fixed && theirs > ours))
    }

    /// Returns which bytes of a file of this size the client wants.
    pub(super) fn wanted_part(&self, headers: &HeaderMap, bytes: u64) -> RangeRequest {
        let validator = match date_in(headers, IF_RANGE) {
            Some(_) => self.modified_ms.map(http_date),
            None => self.etag(),
        };
        wanted_part(headers, &validator.unwrap_or_default(), bytes)
    }

    pub(super) fn add_to(&self, headers: &mut HeaderMap) {
        if let Some(tag) = self.etag() {
            set_header(headers, ETAG, &tag);
        }
        if let Some(time_ms) = self.modified_ms {
            set_header(headers, LAST_MODIFIED, &http_date(time_ms));
        }
    }

    fn etag(&self) -> Option<String> {
        self.checksum.map(|checksum| format!("\"{checksum}\""))
    }
}

fn date_in(headers: &HeaderMap, name: HeaderName) -> Option<u64> {
    parse_http_date(headers.get(name)?.to_str().ok()?)
}
