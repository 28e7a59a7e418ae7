//! A request for a page: who the visitor is, and how the answer is sent.

use std::sync::{Arc, OnceLock};

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::{BuildOutlook, Reason};
use cratekeeper_domain::{Format, RequestId, Scope, Visibility};
use cratekeeper_http::api::cluster::verdict::about_builds;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::{Caller, unconfirmed, visibility_for};
use cratekeeper_http::request::cookies;
use cratekeeper_http::request::lacking_members;
use cratekeeper_http::request::query::parameter;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_pages::{
    ClusterState, Frame, ListedPackage, ProblemPage, RefusedForm, SignInPage, Visitor, explains,
};
use cratekeeper_services::app::{App, ReadAccess};
use futures::future::BoxFuture;
use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ORIGIN, REFERER, REFERRER_POLICY, VARY,
};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use percent_encoding::percent_decode_str;
use url::Url;

use super::PageState;
use super::form::Form;

/// Pages contain no inline scripts or styles and load nothing from other hosts.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const NO_MAJORITY: &str = "This node has no contact with a quorum of the registry's nodes. It shows its last known state, and nothing can \
                           be changed here at the moment.";

/// A visitor who may read crates.
pub(crate) struct Visit {
    pub app: Arc<App>,
    pub pages: Arc<PageState>,
    pub uri: Uri,
    pub headers: HeaderMap,
    caller: Option<Caller>,
    /// False if this node may have missed that the visitor's token was revoked, or the session ended.
    confirmed: bool,
    /// See [`cookies::LACKS_GROUPS`].
    pub(crate) lacks_groups: bool,
    /// Only for administrators.
    cluster: Option<ClusterState>,
    /// The banner of all pages.
    warning: Option<String>,
    public_formats: Vec<Format>,
    here: String,
    search: String,
    done: String,
    request_id: String,
    now_ms: u64,
    /// Packages that the page about a missing one suggests.
    similar: OnceLock<Vec<ListedPackage>>,
    lacking_warning: OnceLock<String>,
}

/// A visitor who may not have signed in, even if only accounts may read the registry.
pub(crate) struct AnyVisit(pub(crate) Visit);

impl Visit {
    pub(super) fn new<'a>(parts: &'a Parts, pages: &'a Arc<PageState>) -> BoxFuture<'a, Visit> {
        Box::pin(async move {
            let app = &pages.app;
            let secret = cookies::secret(&parts.headers, &app.settings.public_url);
            // An expired or revoked token means that the visitor is signed out, and so does a session that has ended.
            let (caller, confirmed) = match secret {
                Some(secret) => Caller::visiting(&secret, parts, app).await,
                None => (None, true),
            };
            let caller = caller.filter(|caller| caller.authenticate().is_ok());
            let path_and_query = parts.uri.path_and_query();
            let id = parts.extensions.get::<RequestId>().copied();
            let is_admin = caller.as_ref().is_some_and(administers);
            Visit {
                app: Arc::clone(app),
                pages: Arc::clone(pages),
                uri: parts.uri.clone(),
                headers: parts.headers.clone(),
                cluster: if is_admin { pages.cluster_watch.state(app) } else { None },
                caller,
                confirmed,
                lacks_groups: cookies::LACKS_GROUPS
                    .read(&parts.headers, &app.settings.public_url)
                    .is_some(),
                warning: warning(app),
                public_formats: app.public_formats(),
                here: path_and_query.map_or_else(|| "/".to_owned(), ToString::to_string),
                search: parameter(parts.uri.query(), "q").unwrap_or_default(),
                done: done(parts, &app.settings.public_url).unwrap_or_default(),
                request_id: hex::encode(id.unwrap_or_default().0),
                now_ms: app.cluster.time_ms(),
                similar: OnceLock::new(),
                lacking_warning: OnceLock::new(),
            }
        })
    }

    /// Lets the page about a missing package suggest these instead.
    pub(crate) fn suggest(&self, similar: Vec<ListedPackage>) {
        self.similar.get_or_init(|| similar);
    }

    /// Returns the visitor, or an error that leads to the sign-in page.
    pub(crate) fn caller(&self) -> Result<&Caller, ApiError> {
        if self.caller.is_some() && !self.confirmed {
            return Err(unconfirmed());
        }
        self.operator()
    }

    /// Returns the visitor even if this node may have missed that the token was revoked. This is enough to inspect the node itself.
    pub(crate) fn operator(&self) -> Result<&Caller, ApiError> {
        let caller = self.caller.as_ref();
        caller.ok_or_else(|| ApiError::signed_out("sign in to open this page"))
    }

    /// Returns the visitor if they are signed in, and if that is certain.
    pub(crate) fn signed_in(&self) -> Option<&Caller> {
        self.caller.as_ref().filter(|_| self.confirmed)
    }

    /// Returns whether the visitor is certainly an administrator.
    pub(crate) fn administers(&self) -> bool {
        self.signed_in().is_some_and(administers)
    }

    /// Returns which packages the visitor can see.
    pub(crate) fn visibility(&self) -> Visibility {
        visibility_for(&self.app, self.signed_in())
    }

    /// Does a read that can block, with the packages that the visitor can see.
    pub(crate) fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&App, &Visibility) -> Result<T, ApiError> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, ApiError>> {
        let visibility = self.visibility();
        read_blocking(&self.app, move |app| work(app, &visibility))
    }

    /// Returns what a form of this page has just changed, as it was given to [`super::form::report_change`].
    pub(crate) fn done(&self) -> &str {
        &self.done
    }

    /// Returns a parameter in the address of the page.
    pub(crate) fn parameter(&self, key: &str) -> Option<String> {
        parameter(self.uri.query(), key)
    }

    /// Reads the form that the visitor has sent.
    pub(crate) async fn form(&self, body: Body) -> Result<Form, ApiError> {
        Form::read(&self.app, &self.headers, body).await
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    pub(crate) fn has_mirrors(&self) -> bool {
        let mirrors = &self.app.mirrors;
        mirrors.all().next().is_some() || mirrors.all_public().next().is_some()
    }

    /// Returns a warning if members lack what the visitor has just revoked, denied or removed.
    fn lacking_warning(&self) -> Option<&str> {
        self.signed_in()?;
        let members = lacking_members::for_page(&self.app, &self.headers)?;
        let warning = || cratekeeper_api::lacking_members::warning(&members);
        Some(self.lacking_warning.get_or_init(warning).as_str())
    }

    pub(crate) fn frame(&self) -> Frame<'_> {
        let settings = &self.app.settings;
        let visitor = self
            .caller
            .as_ref()
            .map(|caller| Visitor { login: &caller.account.login, admin: administers(caller) });
        Frame {
            public_url: &settings.public_url,
            registry: &settings.registry_name,
            release: env!("CARGO_PKG_VERSION"),
            visitor,
            members_only: settings.read_access == ReadAccess::Authenticated,
            public_formats: &self.public_formats,
            has_mirrors: self.has_mirrors(),
            here: &self.here,
            search: &self.search,
            warning: self.warning.as_deref().or_else(|| self.lacking_warning()),
            cluster: self.cluster.as_ref(),
            now_ms: self.now_ms,
        }
    }

    /// Sends a page, or the page that explains the error.
    pub(crate) fn answer(&self, page: Result<String, ApiError>) -> Response {
        self.finish(match page {
            Ok(html) => html.into_response(),
            Err(error) => {
                error.into_page(&self.request_id, |status, message| self.problem(status, message))
            }
        })
    }

    /// Sends a finished response, such as a file or a redirect, or the page that explains the error.
    pub(crate) fn respond(&self, response: Result<Response, ApiError>) -> Response {
        response.unwrap_or_else(|error| self.answer(Err(error)))
    }

    /// Sends a page that contains a secret. The browser must not keep it.
    pub(crate) fn answer_with_secret(&self, page: String) -> Response {
        let mut response = self.finish(page.into_response());
        let headers = response.headers_mut();
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }

    /// Answers a form. `execute` changes something, and returns the response, which often leads to a page. If it fails, `page` renders the page
    /// with the form again, which explains the error. If that page no longer has the form, the answer is a page about the error.
    pub(crate) async fn answer_form<Executed, Page>(
        &self,
        form: Result<Form, ApiError>,
        execute: impl FnOnce(Form) -> Executed,
        page: impl FnOnce(RefusedForm) -> Page,
    ) -> Response
    where
        Executed: Future<Output = Result<Response, ApiError>>,
        Page: Future<Output = Result<String, ApiError>>,
    {
        let form = match form {
            Ok(form) => form,
            Err(error) => return self.answer(Err(error)),
        };
        let mut refused = form.refused();
        let error = match execute(form).await {
            Ok(response) => return response,
            Err(error) => error,
        };
        let message = error.message(&self.request_id);
        refused.message.clone_from(&message);
        match page(refused).await {
            Ok(html) if explains(&html, &message) => self.refuse(error, |_| html),
            Ok(_) | Err(_) => self.answer(Err(error)),
        }
    }

    /// Sends a page that explains the error. `page` gets the message.
    pub(crate) fn refuse(&self, error: ApiError, page: impl FnOnce(&str) -> String) -> Response {
        self.finish(error.into_page(&self.request_id, |_, message| page(message)))
    }

    fn finish(&self, mut response: Response) -> Response {
        let headers = response.headers_mut();
        let fixed = [
            (CONTENT_TYPE, "text/html; charset=utf-8"),
            (CONTENT_SECURITY_POLICY, POLICY),
            // Without a referrer, browsers would also hide the origin of forms.
            (REFERRER_POLICY, "same-origin"),
            (CACHE_CONTROL, "private, no-cache"),
            (VARY, "cookie"),
        ];
        for (name, value) in fixed {
            headers.insert(name, HeaderValue::from_static(value));
        }
        response
    }

    /// Renders the page with all ways to sign in. They return to the page at `next`.
    pub(crate) fn sign_in_page(&self, message: Option<&str>, next: &str) -> String {
        let page = SignInPage {
            message,
            next,
            with_provider: self.app.authentication.sign_in.is_some(),
            refuses_tokens: self.app.settings.domain.sign_in.refuses_tokens,
            setup: &super::setup::of(self),
        };
        page.render(&self.frame_before(next))
    }

    /// Returns the frame of a page that leads to the one at `next`. The link for signing in must not return to such a page.
    pub(crate) fn frame_before<'a>(&'a self, next: &'a str) -> Frame<'a> {
        Frame { here: next, ..self.frame() }
    }

    fn problem(&self, status: StatusCode, message: &str) -> String {
        if status == StatusCode::UNAUTHORIZED {
            return self.sign_in_page(Some(message), &self.here);
        }
        let searched = searched_name(&self.here);
        let is_missing = status == StatusCode::NOT_FOUND && !self.must_sign_in();
        let status = status.to_string();
        let page = ProblemPage {
            status: &status,
            message,
            searched: is_missing.then_some(searched.as_str()),
            similar: self.similar.get().map(Vec::as_slice).unwrap_or_default(),
        };
        page.render(&self.frame())
    }

    /// Checks that a form was sent from a page of this registry. Browsers always say where a form comes from, so forms need no hidden
    /// tokens.
    fn check_origin(&self) -> Result<(), ApiError> {
        let public_url = &self.app.settings.public_url;
        let expected = Url::parse(public_url).map(|url| url.origin().ascii_serialization());
        let origin = self.headers.get(ORIGIN).and_then(|it| it.to_str().ok());
        if origin.is_some() && origin == expected.ok().as_deref() {
            return Ok(());
        }
        let sender = origin.map_or_else(
            || "the browser did not say from which site".to_owned(),
            |origin| format!("it was sent from {origin}"),
        );
        Err(ApiError::forbidden(format!(
            "cannot accept this form: {sender}. Open {public_url}{} and try again",
            self.here
        )))
    }

    /// True for a visitor who is signed out, if only accounts may read the registry.
    pub(crate) fn must_sign_in(&self) -> bool {
        self.caller.is_none() && self.app.settings.read_access == ReadAccess::Authenticated
    }

    /// With `registry.read_access = "authenticated"`, visitors who are signed out get the same answer for every address. So it does not
    /// reveal which crates exist.
    pub(crate) fn check_reading(&self) -> Result<(), ApiError> {
        if self.app.settings.read_access == ReadAccess::Public {
            return Ok(());
        }
        self.caller()?.may_read()
    }
}

fn warning(app: &App) -> Option<String> {
    let outlook = app.cluster.build_outlook();
    match outlook {
        BuildOutlook::Work => None,
        BuildOutlook::Fail(Reason::Partitioned) => Some(about_builds(outlook)),
        BuildOutlook::WorkFor(_) => Some(format!("{NO_MAJORITY} {}", about_builds(outlook))),
        BuildOutlook::WorkWithoutTokens | BuildOutlook::Fail(_) => Some(NO_MAJORITY.to_owned()),
    }
}

fn administers(caller: &Caller) -> bool {
    caller.require(Scope::Admin, None).is_ok()
}

/// Returns what the visitor of a missing page has probably looked for: the crate in `/crates/anvils/code`, or the end of another address.
fn searched_name(here: &str) -> String {
    let path = here.split('?').next().unwrap_or_default();
    let mut parts = path.split('/').filter(|part| !part.is_empty());
    let name = match parts.next() {
        Some("crates") => parts.next(),
        // Names such as `@acme/ui` contain slashes.
        Some("packages") => path.strip_prefix("/packages/"),
        first => parts.next_back().or(first),
    };
    // The name of a package comes after its format, as in `pypi:kit`.
    let name = name.and_then(|name| name.rsplit(':').next());
    let name = percent_decode_str(name.unwrap_or_default());
    name.decode_utf8_lossy().into_owned()
}

/// Returns the parameter `done` if the visitor comes from a form of the same page, or of one below it. A link from elsewhere must not claim that
/// something has changed, because the page would offer to undo it.
fn done(parts: &Parts, public_url: &str) -> Option<String> {
    let before = parts.headers.get(REFERER)?.to_str().ok()?;
    let before = Url::parse(before).ok()?;
    let below = before.path().strip_prefix(parts.uri.path())?;
    let is_here = before.origin() == Url::parse(public_url).ok()?.origin()
        && (below.is_empty() || below.starts_with('/'));
    parameter(parts.uri.query(), "done").filter(|_| is_here)
}

impl FromRequestParts<Arc<PageState>> for AnyVisit {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        pages: &Arc<PageState>,
    ) -> Result<AnyVisit, Response> {
        let visit = Visit::new(parts, pages).await;
        if !parts.method.is_safe() {
            let checked = visit.check_origin();
            checked.map_err(|error| visit.answer(Err(error)))?;
        }
        Ok(AnyVisit(visit))
    }
}

impl FromRequestParts<Arc<PageState>> for Visit {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        pages: &Arc<PageState>,
    ) -> Result<Visit, Response> {
        let AnyVisit(visit) = AnyVisit::from_request_parts(parts, pages).await?;
        match visit.check_reading() {
            Ok(()) => Ok(visit),
            Err(error) => Err(visit.answer(Err(error))),
        }
    }
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    #[test]
    fn a_missing_page_offers_to_search_for_its_name() {
        for (here, name) in [
            ("/crates/anvlis", "anvlis"),
            ("/crates/anvlis/1.0.0/code?x=/a", "anvlis"),
            ("/anvils", "anvils"),
            ("/upstream/crates-io/anv%20ils", "anv ils"),
            ("/packages/pypi:kit?version=9", "kit"),
            ("/packages/npm:@acme/iu", "@acme/iu"),
            ("/crates", ""),
        ] {
            assert_eq!(searched_name(here), name, "{here}");
        }
    }

    #[test]
    fn only_the_page_itself_reports_a_change() {
        let done = |referer: &str| {
            let request = Request::get("/admin/accounts/bob?done=disable");
            let request = request.header(REFERER, referer).body(());
            let (parts, ()) = request.expect("a request").into_parts();
            done(&parts, "https://crates.example.com")
        };
        let here = "https://crates.example.com/admin/accounts/bob?page=2";
        assert_eq!(done(here).as_deref(), Some("disable"));
        for elsewhere in [
            "https://crates.example.com/crates/readme-with-a-link",
            "https://crates.example.com/admin/accounts/bobby",
            "https://evil.example/admin/accounts/bob",
            "",
        ] {
            assert_eq!(done(elsewhere), None, "{elsewhere}");
        }
    }
}
