//! What clients expect of errors. Each format of packages has its own clients, which use only the paths of their protocol.

use cratekeeper_domain::Format;
use cratekeeper_formats::go;
use cratekeeper_formats::maven::path::is_artifact;
use cratekeeper_formats::npm::document::ABBREVIATED;
use cratekeeper_services::app::App;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, Method, Request, StatusCode};
use serde_json::json;

use crate::error::{ErrorBody, PROBLEM_JSON, with_detail};
use crate::request::accept::accepts;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// Also that of our own API.
    Cargo,
    /// Docker, Kubernetes, Helm and others.
    Images,
    /// npm, pnpm and Yarn.
    Npm,
    /// Jobs that publish Python packages, when they exchange their identity token.
    Exchange,
    /// Clients of the other file packages. They have passwords, and many show only the reason phrase of an error.
    Packages,
}

/// Where the paths of each protocol begin, and whose packages they are about. All others belong to cargo and our own API.
const PATHS: [(&str, Protocol, Format); 11] = [
    ("/v2", Protocol::Images, Format::Image),
    ("/npm", Protocol::Npm, Format::Npm),
    // Without `/npm`: what npm requests at the root of the host, and what it requests if the URL in its settings is incomplete.
    ("/-", Protocol::Npm, Format::Npm),
    ("/pypi", Protocol::Packages, Format::Pypi),
    ("/maven", Protocol::Packages, Format::Maven),
    ("/go", Protocol::Packages, Format::Go),
    ("/gems", Protocol::Packages, Format::Gem),
    // The same calls, if the address of a client lacks `/gems`.
    ("/api/v1/gems", Protocol::Packages, Format::Gem),
    ("/api/v1/api_key", Protocol::Packages, Format::Gem),
    ("/files", Protocol::Packages, Format::File),
    ("/_/oidc", Protocol::Exchange, Format::Pypi),
];

/// Where clients upload Python packages if their URL lacks `/pypi`. The public index has the last two.
const PYTHON_UPLOADS: [&str; 3] = ["/", "/simple", "/legacy"];

/// Returns the format of packages whose clients send this request.
pub fn format_of<B>(request: &Request<B>) -> Option<Format> {
    let format = known(request.uri().path()).map(|(_, format)| format);
    let format = format.or_else(|| is_python_upload(request).then_some(Format::Pypi));
    format.or_else(|| is_from_npm(request.headers()).then_some(Format::Npm))
}

/// Returns whether a client uploads a Python package to the address of the registry. No one else sends a file there.
pub(crate) fn is_python_upload<B>(request: &Request<B>) -> bool {
    let content_type = request.headers().get(CONTENT_TYPE);
    let content_type = content_type.and_then(|value| value.to_str().ok());
    request.method() == Method::POST
        && PYTHON_UPLOADS.contains(&request.uri().path())
        && content_type.is_some_and(|it| it.starts_with("multipart/form-data"))
}

fn known(path: &str) -> Option<(Protocol, Format)> {
    // Spares each download of a crate the guesses below.
    if path.starts_with("/api/v1/crates/") {
        return None;
    }
    if is_scoped(path) {
        return Some((Protocol::Npm, Format::Npm));
    }
    let mut paths = PATHS.into_iter();
    match paths.find(|(start, _, _)| is_below(path, start)) {
        Some((_, protocol, format)) => Some((protocol, format)),
        // Someone has forgotten `/maven`, `/gems` or `/go` in the URL.
        None if is_artifact(path) => Some((Protocol::Packages, Format::Maven)),
        None if is_list_of_gems(path) => Some((Protocol::Packages, Format::Gem)),
        None => {
            let module = go::path::parse(path.trim_start_matches('/'));
            module.map(|_| (Protocol::Packages, Format::Go))
        }
    }
}

impl Protocol {
    /// Below `/upstream/NAME/`, the format of the upstream decides first.
    pub fn of<B>(app: &App, request: &Request<B>) -> Protocol {
        let below = request.uri().path().strip_prefix("/upstream/");
        match below.and_then(|rest| rest.split_once('/')) {
            Some((upstream, _)) if app.mirrors.has_paths(upstream) => Protocol::Packages,
            _ => Protocol::of_client(request),
        }
    }

    fn of_client<B>(request: &Request<B>) -> Protocol {
        match Protocol::at(request.uri().path()) {
            Protocol::Cargo if is_python_upload(request) => Protocol::Packages,
            // The URL in npm's settings is incomplete, and only the name of a package follows.
            Protocol::Cargo if is_from_npm(request.headers()) => Protocol::Npm,
            known => known,
        }
    }

    fn at(path: &str) -> Protocol {
        known(path).map_or(Protocol::Cargo, |(protocol, _)| protocol)
    }

    /// Returns the value of `www-authenticate`, which tells clients without a valid token how to get one. People open `public_url`, and the client itself
    /// reaches the registry at `url_here`.
    pub fn challenge(self, public_url: &str, url_here: &str) -> String {
        match self {
            Protocol::Cargo => format!("Cargo login_url=\"{public_url}/me\""),
            Protocol::Images => format!("Bearer realm=\"{url_here}/v2/token\""),
            // After `Basic`, npm advises to reset a password at the public registry.
            Protocol::Npm => "Bearer realm=\"cratekeeper\"".to_owned(),
            Protocol::Exchange | Protocol::Packages => "Basic realm=\"cratekeeper\"".to_owned(),
        }
    }

    pub(crate) fn error_body(self, request: &HeaderMap) -> ErrorBody {
        match self {
            Protocol::Cargo => ErrorBody::Json(with_detail),
            Protocol::Images => ErrorBody::Json(with_code),
            Protocol::Npm => ErrorBody::JsonAndNotice(with_error),
            Protocol::Exchange => ErrorBody::Json(with_description),
            Protocol::Packages if accepts(request, PROBLEM_JSON) => ErrorBody::Problem,
            Protocol::Packages => ErrorBody::Text,
        }
    }
}

/// Returns whether a path is `start`, or below it.
pub(crate) fn is_below(path: &str, start: &str) -> bool {
    let rest = path.strip_prefix(start);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns whether a client of npm packages has sent this. npm names its command, and all of them ask for documents that no other client knows.
fn is_from_npm(headers: &HeaderMap) -> bool {
    headers.contains_key("npm-command") || accepts(headers, ABBREVIATED)
}

/// Returns whether a path begins with an npm package such as `@acme/ui`. Nothing else does.
fn is_scoped(path: &str) -> bool {
    path.starts_with("/@") || path.starts_with("/%40")
}

/// Returns whether a path is that of a list of all gems. `gem` and Bundler ask for it last, and show why that fails.
pub(crate) fn is_list_of_gems(path: &str) -> bool {
    path.ends_with("specs.4.8.gz")
}

/// Clients of images decide by the code, and print the message. They would also print a detail, so there is none.
fn with_code(status: StatusCode, code: Option<&'static str>, message: &str) -> String {
    let code = code.unwrap_or(match status {
        StatusCode::UNAUTHORIZED => "UNAUTHORIZED",
        StatusCode::FORBIDDEN | StatusCode::CONFLICT => "DENIED",
        StatusCode::NOT_FOUND => "NAME_UNKNOWN",
        StatusCode::PAYLOAD_TOO_LARGE => "SIZE_INVALID",
        StatusCode::RANGE_NOT_SATISFIABLE => "BLOB_UPLOAD_INVALID",
        // Docker never repeats a request after `TOOMANYREQUESTS`. Clients that wait for their turn look at the status.
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => "UNAVAILABLE",
        status if status.is_client_error() => "UNSUPPORTED",
        _ => "UNKNOWN",
    });
    json!({ "errors": [{ "code": code, "message": message }] }).to_string()
}

/// npm shows the value of `error`.
fn with_error(_: StatusCode, _: Option<&'static str>, message: &str) -> String {
    json!({ "error": message }).to_string()
}

/// The official action for uploads prints the code and the description, and fails without them. uv prints everything.
fn with_description(status: StatusCode, _: Option<&'static str>, message: &str) -> String {
    let error = json!({ "code": status.as_str(), "description": message });
    json!({ "message": message, "errors": [error] }).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn only_paths_of_images_have_their_protocol() {
        for path in ["/v2", "/v2/", "/v2/a/manifests/latest"] {
            assert_eq!(Protocol::at(path), Protocol::Images, "{path}");
        }
        for path in ["/npm/@acme/ui", "/@acme%2fui", "/%40acme%2Fui", "/-/whoami"] {
            assert_eq!(Protocol::at(path), Protocol::Npm, "{path}");
        }
        assert_eq!(Protocol::at("/pypi"), Protocol::Packages);
        assert_eq!(Protocol::at("/api/v1/crates/kit/1.0.0/download"), Protocol::Cargo);
        for path in ["/com/acme/kit/1.0/kit-1.0.pom", "/example.com/kit/@v/list", "/specs.4.8.gz"] {
            assert_eq!(Protocol::at(path), Protocol::Packages, "{path}");
        }
        for path in ["/", "/v20", "/api/v2/", "/crates/v2", "/packages/npm:@a/b", "/golang"] {
            assert_eq!(Protocol::at(path), Protocol::Cargo, "{path}");
        }
    }

    #[test]
    fn uploads_to_the_start_page_are_packages() {
        let of = |path: &str, content_type: &str| {
            let request = Request::post(path).header(CONTENT_TYPE, content_type);
            Protocol::of_client(&request.body(()).expect("a request"))
        };
        for path in ["/", "/legacy"] {
            let upload = of(path, "multipart/form-data; boundary=a");
            assert_eq!(upload, Protocol::Packages);
            assert_eq!(of(path, "application/json"), Protocol::Cargo);
        }
    }

    #[test]
    fn npm_is_recognized_without_its_path() {
        for (header, value, format) in [
            ("npm-command", "install", Some(Format::Npm)),
            ("accept", "application/vnd.npm.install-v1+json; q=1.0, */*", Some(Format::Npm)),
            ("accept", "*/*", None),
        ] {
            let request = Request::builder().uri("/left-pad").header(header, value);
            let request = request.body(()).expect("a request");
            assert_eq!(format_of(&request), format, "{value}");
            let is_npm = Protocol::of_client(&request) == Protocol::Npm;
            assert_eq!(is_npm, format.is_some(), "{value}");
        }
    }

    #[test]
    fn errors_of_images_have_a_code() {
        let ErrorBody::Json(body) = Protocol::Images.error_body(&HeaderMap::new()) else {
            panic!("it is JSON");
        };
        let sentence = "a \"word\"";
        let sent: Value =
            serde_json::from_str(&body(StatusCode::FORBIDDEN, None, sentence)).expect("it is JSON");
        let error = json!({"code": "DENIED", "message": sentence});
        assert_eq!(sent, json!({ "errors": [error] }));
        let known = body(StatusCode::NOT_FOUND, Some("BLOB_UNKNOWN"), sentence);
        assert!(known.contains("\"BLOB_UNKNOWN\""));
        let busy = body(StatusCode::TOO_MANY_REQUESTS, None, sentence);
        assert!(busy.contains("\"UNAVAILABLE\""), "{busy}");
    }
}
