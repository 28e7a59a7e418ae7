//! `/feed.atom`: the last changes of versions. Feed readers send a token as the password, and browsers the cookie of a sign-in.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Request, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{
    Account, Checksum, Login, Owner, PackageId, RecordedEvent, Role, Visibility,
};
use cratekeeper_http::error::{ApiError, asks_for_token, not_modified};
use cratekeeper_http::limits::FEED_CHANGES_MAX;
use cratekeeper_http::request::accept::accepts;
use cratekeeper_http::request::caller::{Caller, visibility_for};
use cratekeeper_http::request::extractors::KnownReader;
use cratekeeper_http::request::lookup::no_package;
use cratekeeper_http::request::query::parameter;
use cratekeeper_http::request::read_blocking::{not_prepared, read_blocking};
use cratekeeper_http::response::caching::freshness;
use cratekeeper_http::response::{etag, set_header};
use cratekeeper_pages::{Feed, FeedSubject};
use cratekeeper_services::app::App;
use cratekeeper_services::releases::new_versions;
use http::header::{CONTENT_TYPE, ETAG, VARY, WWW_AUTHENTICATE};
use http::{HeaderMap, HeaderValue, Uri};

use super::PageState;
use super::visit::Visit;

/// What decides which packages a reader can see, in addition to the reading limits: the login, whether it is an administrator, its groups, and the
/// patterns of a credential that can only read some packages.
/// `None` for clients without an account, and for everyone if there are no limits.
pub(super) type Audience = Option<(Login, bool, BTreeSet<String>, Vec<String>)>;

/// The feeds that were read last.
#[derive(Clone)]
pub(crate) struct Feeds(Arc<SizedCache<(Audience, FeedSubject), Rendered>>);

impl Default for Feeds {
    fn default() -> Feeds {
        Feeds(Arc::new(SizedCache::new(memory::FEEDS)))
    }
}

#[derive(Clone)]
struct Rendered {
    /// See [`cratekeeper_cluster::Cluster::package_writes`]. With the same number, the feed is current.
    writes: u64,
    /// With quotes.
    etag: String,
    xml: Bytes,
}

/// Follow new versions.
///
/// Returns the last 50 changes of versions as an Atom feed, newest first: those that were published, yanked, unyanked or removed. Changes of
/// images are only in the feed of the image.
#[utoipa::path(
    get, path = "/feed.atom", operation_id = "get_feed", tag = "history",
    params(
        ("package" = Option<String>, Query, description = "Only return changes of this package, such as `anvils` or `image:platform/api`."),
        ("owner" = Option<String>, Query, description = "Only return changes of packages that this account or team owns, such as `alice` or `team:platform`."),
        ("if-none-match" = Option<String>, Header, description = "ETag of the client's copy."),
    ),
    responses(
        (status = 200, description = "The feed.", body = String, content_type = "application/atom+xml"),
        (status = 304, description = "The client's copy is current."),
        (status = 400, description = "A parameter is invalid."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such package."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn feed(State(pages): State<Arc<PageState>>, request: Request) -> Response {
    let PageState { app, feeds, .. } = &*pages;
    let (mut parts, _body) = request.into_parts();
    // Some feed readers accept pages, too, because people also give them the address of a page.
    let is_browser = accepts(&parts.headers, "text/html") && !accepts(&parts.headers, "atom+xml");
    if is_browser {
        let visit = match Visit::from_request_parts(&mut parts, &pages).await {
            Ok(visit) => visit,
            Err(sign_in) => return sign_in,
        };
        let answer = feeds.answer(app, visit.signed_in(), &parts.uri, &parts.headers);
        return visit.respond(answer.await);
    }
    let answer = async {
        let KnownReader(caller) = KnownReader::from_request_parts(&mut parts, app).await?;
        let answer = feeds.answer(app, caller.as_ref(), &parts.uri, &parts.headers);
        answer.await
    };
    answer.await.unwrap_or_else(ask_for_password)
}

/// Feed readers ask for a password only if the refusal offers `Basic`. Browsers would then send the password with every request, even with
/// those that other sites cause. So they get the page for signing in instead.
fn ask_for_password(error: ApiError) -> Response {
    let mut response = error.into_response();
    if asks_for_token(&response) {
        let basic = HeaderValue::from_static("Basic realm=\"cratekeeper\"");
        response.headers_mut().insert(WWW_AUTHENTICATE, basic);
    }
    response
}

impl Feeds {
    async fn answer(
        &self,
        app: &Arc<App>,
        caller: Option<&Caller>,
        uri: &Uri,
        asked: &HeaderMap,
    ) -> Result<Response, ApiError> {
        let feed = self.find(app, caller, subject(uri)?).await?;
        let mut response = if etag::matches(asked, &feed.etag) {
            not_modified()
        } else {
            let atom = [(CONTENT_TYPE, "application/atom+xml; charset=utf-8")];
            (atom, feed.xml).into_response()
        };
        let headers = response.headers_mut();
        set_header(headers, ETAG, &feed.etag);
        freshness(app, headers);
        headers.append(VARY, HeaderValue::from_static("accept, cookie"));
        Ok(response)
    }

    async fn find(
        &self,
        app: &Arc<App>,
        caller: Option<&Caller>,
        subject: FeedSubject,
    ) -> Result<Rendered, ApiError> {
        // Read first. If something changes from here on, the next request renders the feed again.
        let writes = app.cluster.package_writes();
        let visibility = visibility_for(app, caller);
        let reader = caller.filter(|_| visibility.can_hide());
        let audience = reader.and_then(|reader| audience(&reader.account, &visibility));
        let key = (audience, subject);
        if let Some(known) = self.current(&key, writes) {
            return Ok(known);
        }
        let feeds = self.clone();
        read_blocking(app, move |app| {
            // Another request may have rendered it in the meantime.
            if let Some(known) = feeds.current(&key, writes) {
                return Ok(known);
            }
            let xml = render(app, &visibility, &key.1)?;
            let rendered = Rendered {
                writes,
                etag: format!("\"{}\"", Checksum::of(xml.as_bytes())),
                xml: xml.into(),
            };
            let bytes = rendered.xml.len();
            feeds.0.insert(key, rendered.clone(), bytes);
            Ok(rendered)
        })
        .await
    }

    fn current(&self, key: &(Audience, FeedSubject), writes: u64) -> Option<Rendered> {
        self.0.get(key).filter(|known| known.writes == writes)
    }
}

pub(super) fn audience(account: &Account, visibility: &Visibility) -> Audience {
    let is_admin = account.role == Role::Admin;
    let patterns = visibility.patterns().iter().map(ToString::to_string);
    let login = account.login.clone();
    Some((login, is_admin, account.groups.clone(), patterns.collect()))
}

fn subject(uri: &Uri) -> Result<FeedSubject, ApiError> {
    let of = |key| parameter(uri.query(), key);
    match (of("package"), of("owner")) {
        (None, None) => Ok(FeedSubject::Registry),
        (Some(id), None) => Ok(FeedSubject::Package(PackageId::parse(&id)?)),
        (None, Some(owner)) => Ok(FeedSubject::Owner(Owner::typed(&owner)?)),
        (Some(_), Some(_)) => Err(ApiError::invalid(
            "a feed is about a package or an owner: remove `package` or `owner` from its address",
        )),
    }
}

fn render(app: &App, visibility: &Visibility, subject: &FeedSubject) -> Result<String, ApiError> {
    let mut subject = subject.clone();
    let mut changes = Vec::with_capacity(FEED_CHANGES_MAX);
    for recorded in last_changes(app, visibility, &mut subject)? {
        if let Some(id) = app.cluster.read().published_id(&recorded.stream)? {
            changes.push((id, recorded));
        }
    }
    let feed = Feed {
        public_url: &app.settings.public_url,
        registry: &app.settings.registry_name,
        subject: &subject,
        changes: &changes,
    };
    Ok(feed.render())
}

/// Returns what the feed contains, newest first. Replaces the ID of a package by the published one.
fn last_changes(
    app: &App,
    visibility: &Visibility,
    subject: &mut FeedSubject,
) -> Result<Vec<RecordedEvent>, ApiError> {
    let cluster = &app.cluster;
    let is_news = |recorded: &RecordedEvent| {
        new_versions::is_news(cluster, recorded, new_versions::Audience::People)
    };
    let owner = match subject {
        FeedSubject::Package(id) => {
            let published = if cluster.can_see_package(visibility, id)? {
                cluster.read().published_id(&id.stream())?
            } else {
                None
            };
            *id = published.ok_or_else(|| no_package(id))?;
            return Ok(cluster.read().version_changes(&id.streams(), FEED_CHANGES_MAX, is_news)?);
        }
        FeedSubject::Owner(owner) => Some(&*owner),
        FeedSubject::Registry => {
            // Much faster than a look at every package.
            let recent =
                cluster.read().recent_version_changes(visibility, FEED_CHANGES_MAX, is_news);
            if let Some(recent) = recent? {
                return Ok(recent);
            }
            None
        }
    };
    let streams = cluster.read().package_streams(owner, visibility)?;
    let streams = streams.ok_or_else(not_prepared)?;
    Ok(cluster.read().version_changes(&streams, FEED_CHANGES_MAX, is_news)?)
}
