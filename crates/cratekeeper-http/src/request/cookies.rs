//! The cookies with which a browser signs in. Only pages and documentation read them: the API reads the `Authorization` header.

use cratekeeper_domain::TokenText;
use cratekeeper_services::app::{App, HttpSettings};
use http::header::{COOKIE, SET_COOKIE};
use http::{HeaderMap, HeaderValue};
use url::{Host, Url};

use crate::error::ApiError;
use crate::request::docs_cookie::DocsCookie;

/// A cookie for this host.
pub struct Cookie {
    /// Name for HTTPS. The prefix makes browsers reject the cookie from other hosts and over plain HTTP.
    secure: &'static str,
    /// Name for plain HTTP. Other programs on the same host often use common names, and browsers do not separate cookies by port.
    plain: &'static str,
}

/// Contains the token or the session of the visitor.
const SESSION: Cookie = Cookie { secure: "__Host-session", plain: "cratekeeper-session" };

/// Exists while someone signs in with the provider.
pub const SIGNING_IN: Cookie =
    Cookie { secure: "__Host-signing-in", plain: "cratekeeper-signing-in" };

/// Exists if the provider did not send all groups of the visitor at the last sign-in, and groups give roles or teams.
pub const LACKS_GROUPS: Cookie =
    Cookie { secure: "__Host-lacks-groups", plain: "cratekeeper-lacks-groups" };

/// Passes the members that lack a change from a form to the next page.
pub(super) const LACKING_MEMBERS: Cookie =
    Cookie { secure: "__Host-lacking-members", plain: "cratekeeper-lacking-members" };

/// Lets the browser read documentation on its own host. Newer browsers do not let scripts set a cookie with this prefix.
const DOCS: &str = "__Http-docs";

/// How long a browser keeps a token: a working day.
pub const TOKEN_SECONDS: u64 = 12 * 60 * 60;

/// Returns the token or the secret of the session in the cookie, in the form of an `Authorization` header.
pub fn secret(headers: &HeaderMap, public_url: &str) -> Option<HeaderValue> {
    HeaderValue::from_str(SESSION.read(headers, public_url)?).ok()
}

/// Signs the browser in with a token or the secret of a session, for this many seconds.
pub fn sign_in(
    response: &mut HeaderMap,
    settings: &HttpSettings,
    secret: &TokenText,
    seconds: u64,
) -> Result<(), ApiError> {
    SESSION.set(response, &settings.public_url, secret.as_str(), seconds)?;
    // The old one belongs to the account that was signed in before.
    set_docs_reader(response, settings, "", 0)
}

/// Makes the browser forget who was signed in.
pub fn sign_out(response: &mut HeaderMap, settings: &HttpSettings) -> Result<(), ApiError> {
    SESSION.delete(response, &settings.public_url)?;
    set_docs_reader(response, settings, "", 0)
}

/// Lets a browser that is signed in read documentation for this many seconds.
pub async fn admit_to_docs(
    request: &HeaderMap,
    response: &mut HeaderMap,
    app: &App,
    seconds: u64,
) -> Result<(), ApiError> {
    let secret = SESSION.read(request, &app.settings.public_url);
    let hash = TokenText::parse(secret.unwrap_or_default())?.hash();
    let value = DocsCookie::issue(app, &hash).await;
    set_docs_reader(response, &app.settings, &value, seconds)
}

/// Returns the cookies with which the browser reads documentation. In older browsers, scripts in documentation can add cookies for
/// a part of it, and browsers send those first.
pub(super) fn docs_readers(headers: &HeaderMap) -> Vec<DocsCookie> {
    values(headers, DOCS).filter_map(DocsCookie::parse).collect()
}

fn set_docs_reader(
    response: &mut HeaderMap,
    settings: &HttpSettings,
    value: &str,
    seconds: u64,
) -> Result<(), ApiError> {
    let Some(docs) = &settings.docs_url else {
        return Ok(());
    };
    let domain = &docs.registry_host;
    let cookie = format!(
        "{DOCS}={value}; Domain={domain}; Path=/docs; Max-Age={seconds}; HttpOnly; SameSite=Lax; Secure"
    );
    append(response, &cookie)
}

fn append(response: &mut HeaderMap, cookie: &str) -> Result<(), ApiError> {
    let cookie = HeaderValue::from_str(cookie)
        .map_err(|error| ApiError::broken("cannot create the cookie", error))?;
    response.append(SET_COOKIE, cookie);
    Ok(())
}

/// Returns the values of all cookies with this name that are not empty.
fn values<'a>(headers: &'a HeaderMap, name: &str) -> impl Iterator<Item = &'a str> {
    let cookies = headers.get_all(COOKIE).iter();
    // Cookies of other programs can contain any bytes.
    let cookies = cookies
        .flat_map(|header| header.as_bytes().split(|byte| *byte == b';'))
        .filter_map(|cookie| std::str::from_utf8(cookie).ok())
        .filter_map(|cookie| cookie.trim().split_once('='));
    let named = cookies.filter(move |(key, value)| *key == name && !value.is_empty());
    named.map(|(_, value)| value)
}

impl Cookie {
    pub fn read<'a>(&self, headers: &'a HeaderMap, public_url: &str) -> Option<&'a str> {
        values(headers, self.name(public_url)).next()
    }

    /// Adds the cookie to a response. The browser keeps it for this many seconds.
    pub fn set(
        &self,
        response: &mut HeaderMap,
        public_url: &str,
        value: &str,
        seconds: u64,
    ) -> Result<(), ApiError> {
        let name = self.name(public_url);
        let secure = if name == self.secure { "; Secure" } else { "" };
        let cookie =
            format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}");
        append(response, &cookie)
    }

    /// Makes the browser delete the cookie.
    pub fn delete(&self, response: &mut HeaderMap, public_url: &str) -> Result<(), ApiError> {
        self.set(response, public_url, "", 0)
    }

    /// Safari drops secure cookies on plain HTTP, even from this machine.
    fn name(&self, public_url: &str) -> &'static str {
        if public_url.starts_with("https://") { self.secure } else { self.plain }
    }
}

/// Returns whether cookies stay secret on their way between browser and registry.
pub fn is_secure(public_url: &str) -> bool {
    let url = Url::parse(public_url).ok();
    url.is_some_and(|url| {
        url.scheme() == "https"
            || match url.host() {
                Some(Host::Domain(name)) => name == "localhost",
                Some(Host::Ipv4(address)) => address.is_loopback(),
                Some(Host::Ipv6(_)) | None => false,
            }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cookie_is_secure_wherever_browsers_keep_it() {
        for (url, secure) in [
            ("https://crates.example.com", true),
            ("http://127.0.0.1:8080", false),
            ("http://localhost:8080", false),
            ("http://crates.lan:8080", false),
        ] {
            let mut headers = HeaderMap::new();
            let set = SESSION.set(&mut headers, url, "ck_1", TOKEN_SECONDS);
            set.expect("a valid cookie");
            let cookie = headers[SET_COOKIE].to_str().expect("it is text");
            assert_eq!(cookie.starts_with("__Host-session=ck_1"), secure, "{url}");
            assert_eq!(cookie.ends_with("; Secure"), secure, "{url}");
            assert!(cookie.contains("; HttpOnly; SameSite=Lax"), "{cookie}");
        }
    }

    #[test]
    fn scripts_cannot_hide_the_cookie_for_documentation() {
        let mut headers = HeaderMap::new();
        let own = "1".repeat(64);
        let cookies = format!("{DOCS}=; {DOCS}=bad; {DOCS}={}; {DOCS}={own}", "0".repeat(64));
        let cookies = HeaderValue::from_str(&cookies);
        headers.insert(COOKIE, cookies.expect("a valid header"));
        let found: Vec<_> = docs_readers(&headers).iter().map(|cookie| cookie.hash.0).collect();
        assert_eq!(found, [[0; 32], [0x11; 32]]);
    }

    #[test]
    fn the_token_is_found_among_other_cookies() {
        let url = "https://crates.example.com";
        let with = |cookies: &str| {
            let mut headers = HeaderMap::new();
            let cookies = HeaderValue::from_bytes(cookies.as_bytes());
            headers.insert(COOKIE, cookies.expect("a valid header"));
            let secret = secret(&headers, url)?;
            Some(secret.to_str().expect("it is text").to_owned())
        };
        assert_eq!(with("a=b; __Host-session=ck_1; c=d").as_deref(), Some("ck_1"));
        assert_eq!(with("name=Jürgen; __Host-session=ck_1").as_deref(), Some("ck_1"));
        assert_eq!(with("session=ck_1"), None);
        assert_eq!(with("__Host-session="), None);
    }
}
