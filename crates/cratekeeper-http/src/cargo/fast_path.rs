//! Decides which requests may skip the router, whose middleware costs more than index files and tarballs from memory do.
//!
//! This fast path waits for no other node and no store, and never refuses. If a function returns `None`, the router gets the request.
//! So until then, it may only record what can be repeated, like the use of a token.

use std::sync::Arc;

use cratekeeper_cluster::ImmediateRead;
use cratekeeper_services::addresses::OldRequest;
use cratekeeper_services::app::App;
use cratekeeper_store::MemoryUse;
use http::header::{AUTHORIZATION, IF_NONE_MATCH, RANGE};
use http::{Method, Request};

use super::documentation::is_for_docs_host;
use crate::request::caller::Caller;
use crate::request::prefetch::memory_for;
use crate::request::probe::end_probe;
use crate::response::envelope;

/// Returns `None` unless the client may read, and no middleware would act on the request.
pub(crate) fn reader<'a, B>(
    app: &'a Arc<App>,
    request: &Request<B>,
) -> Option<(Option<Caller>, ImmediateRead<'a>)> {
    let token = request.headers().get(AUTHORIZATION);
    let needs_router = request.method() != Method::GET
        || app.settings.rate_limit.is_some()
        || envelope::are_traced()
        || is_for_docs_host(app, request)
        || request.extensions().get::<OldRequest>().is_some()
        || end_probe(request.uri(), request.headers()).is_err();
    if needs_router {
        return None;
    }

    let read = app.cluster.immediate_read(token.is_some())?;
    match token {
        Some(header) => Some((Some(Caller::identify_reader_now(app, header)?), read)),
        None => app.is_public().then_some((None, read)),
    }
}

/// Like [`reader`], for a whole tarball.
pub(crate) fn downloader<'a, B>(
    app: &'a Arc<App>,
    request: &Request<B>,
) -> Option<(Option<Caller>, ImmediateRead<'a>)> {
    let headers = request.headers();
    let is_plain = !headers.contains_key(RANGE) && !headers.contains_key(IF_NONE_MATCH);
    if !is_plain || memory_for(headers) == MemoryUse::Bypassed {
        return None;
    }
    reader(app, request)
}

/// Returns the name and the version in `NAME/VERSION/download`. Percent-encoded ones fail to parse, so the router handles them.
pub(crate) fn tarball_at(path: &str) -> Option<(&str, &str)> {
    path.strip_suffix("/download")?.split_once('/')
}
