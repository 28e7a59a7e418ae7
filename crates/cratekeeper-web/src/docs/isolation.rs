//! Prevents scripts in documentation from acting for its visitors. rustdoc keeps the HTML in comments, so authors can add any script.

use axum::extract::Request;
use axum::response::Response;
use cratekeeper_domain::RequestId;
use cratekeeper_http::cargo::documentation::is_for_docs_host;
use cratekeeper_http::error::unexplained;
use cratekeeper_http::request::accept::accepts;
use cratekeeper_pages::DocsProblemPage;
use cratekeeper_services::app::App;
use http::header::{ALLOW, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY};
use http::{HeaderName, HeaderValue};

/// In a sandbox, a page has no access to cookies, storage and other pages of this host. Everything that rustdoc needs works.
const POLICY: &str = "sandbox allow-scripts allow-popups allow-popups-to-escape-sandbox; default-src 'none'; \
                      script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self'; \
                      connect-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Headers of a host that has only documentation, which needs no sandbox. Other hosts can neither load its files nor control its windows, and do not
/// learn from links which crates it has.
const OWN_HOST: [(HeaderName, &str); 3] = [
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    (REFERRER_POLICY, "same-origin"),
];

/// Extension of an error response: the path of the page with the log of a failed build.
#[derive(Clone)]
pub(super) struct LogPath(pub(super) String);

/// Adds the policy to every response below `/docs/`, also to errors, which browsers get as pages.
pub async fn isolated(
    app: &App,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let path = request.uri().path().strip_prefix("/docs/");
    let has_own_host = is_for_docs_host(app, &request);
    if path.is_none() && !has_own_host {
        return answer(request).await;
    }
    let krate = path.and_then(|path| path.split('/').next());
    let krate = krate.unwrap_or_default().to_owned();
    let is_browser = accepts(request.headers(), "text/html");
    let id = request.extensions().get::<RequestId>().copied();
    let mut response = answer(request).await;
    if is_browser && let Some(error) = unexplained(&mut response) {
        let allowed = response.headers_mut().remove(ALLOW);
        let log = response.extensions_mut().remove::<LogPath>();
        let id = hex::encode(id.unwrap_or_default().0);
        response = error.into_page(&id, |status, message| {
            let status = status.to_string();
            let page = DocsProblemPage {
                status: &status,
                message,
                registry: &app.settings.public_url,
                krate: &krate,
                log: log.as_ref().map(|LogPath(path)| path.as_str()),
            };
            page.render()
        });
        let headers = response.headers_mut();
        let html = HeaderValue::from_static("text/html; charset=utf-8");
        headers.insert(CONTENT_TYPE, html);
        headers.extend(allowed.map(|allowed| (ALLOW, allowed)));
    }
    let headers = response.headers_mut();
    let mut policy = POLICY;
    if has_own_host {
        policy = POLICY.split_once("; ").map_or(POLICY, |(_sandbox, rest)| rest);
        for (name, value) in OWN_HOST {
            headers.insert(name, HeaderValue::from_static(value));
        }
    }
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy));
    response
}
