//! What the output of a probe means, and what the user can do about it.

use std::fmt;

use cratekeeper_api::{PROBE_ANSWER, PROBE_NAME};
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{Client, Registry};
use url::Url;

use super::run::ProgramOutput;
use crate::passwords::without_passwords;

/// Maximum length of a line that is quoted from the output of a client.
const QUOTE_CHARS_MAX: usize = 240;

// Parts of what clients print, in lower case, separated by `|`.
const NO_ENGINE: &str = "connect to the docker daemon|connect to the docker api|docker daemon socket|error during connect|cannot connect to podman|unable to connect to podman";
const NO_PYTHON: &str = "no interpreter found";
const CERTIFICATE: &str =
    "certificate|pkix path|unable_to_verify|self_signed|_cert_|cert_has_expired";
const CONNECTION: &str = "connection refused|connectionrefused|econnrefused|connection reset|econnreset|timed out|etimedout|i/o timeout|no route to host|\
    network is unreachable|failed to connect|could not connect|failed to establish|could not reach host|resolve host|no such host|unknownhost|enotfound|eai_again|dns error";
/// Yarn 1 prints only the message of the registry.
const TOKEN: &str = "unauthorized|authentication|a token|this token|the token|invalid token|unknown token|no token|auth token";

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Connected,
    /// There was no probe, for this reason.
    Skipped(&'static str),
    /// The client has asked this host.
    Elsewhere(String),
    TokenRefused,
    CertificateNotTrusted,
    Unreachable,
    /// Anything else, with the client's own words.
    Failed(String),
}

impl Outcome {
    /// `stopped_host` is the one that the fence has kept the client from.
    pub(super) fn of(
        output: &ProgramOutput,
        stopped_host: Option<String>,
        client: Client,
        registry: &Registry,
    ) -> Outcome {
        let text = output.text.to_lowercase();
        let mentions = |parts: &str| parts.split('|').any(|part| text.contains(part));
        let is_answered = mentions(PROBE_ANSWER) || has_status(&text, "418");

        // Without an upstream, a client may also ask its public source. So may a tool that starts it, and looks for updates.
        let is_only_source = registry.serves_public(client.format());
        let has_asked_here = mentions(&format!("{}/", registry.address()));
        let other_host = other_source(&text, registry).or(stopped_host.filter(|_| !is_answered));
        if let Some(host) = other_host.filter(|_| is_only_source || !has_asked_here) {
            return Outcome::Elsewhere(host);
        }

        if is_answered {
            Outcome::Connected
        } else if client.format() == Format::Image && mentions(NO_ENGINE) {
            Outcome::Skipped("its engine does not run, or you may not use it")
        } else if client == Client::Uv && mentions(NO_PYTHON) {
            Outcome::Skipped("it has no Python yet")
        } else if mentions(CERTIFICATE) {
            Outcome::CertificateNotTrusted
        } else if has_status(&text, "401") || has_status(&text, "403") || mentions(TOKEN) {
            Outcome::TokenRefused
        } else if output.has_timed_out || mentions(CONNECTION) {
            Outcome::Unreachable
        } else {
            Outcome::Failed(quote(&output.text))
        }
    }

    /// Returns `None` if nothing is wrong.
    pub(super) fn remedy(&self, client: Client, registry: &Registry) -> Option<String> {
        let (name, url) = (client.name(), registry.url());
        Some(match self {
            Outcome::Connected | Outcome::Skipped(_) => return None,
            Outcome::Elsewhere(_) => {
                format!("Another setting wins over ours. Look for it in {}.", overrides(client))
            }
            Outcome::TokenRefused => format!(
                "Run `cratekeeper login {url}` with a token that can read all packages. If that does not help, look for an older token in the variables and settings of {name}."
            ),
            Outcome::CertificateNotTrusted => format!(
                "Get the CA certificate of the registry from an administrator, and {}.",
                trust(client, registry.address())
            ),
            Outcome::Unreachable => format!(
                "Check that {url} answers, and that no proxy in the settings of {name} and no firewall is in the way."
            ),
            Outcome::Failed(_) => {
                format!("Check that {name} works in a new project, and is not set to be offline.")
            }
        })
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Connected => write!(formatter, "connected"),
            Outcome::Skipped(reason) => write!(formatter, "not checked: {reason}"),
            Outcome::Elsewhere(host) => write!(formatter, "goes somewhere else: {host}"),
            Outcome::TokenRefused => write!(formatter, "token refused"),
            Outcome::CertificateNotTrusted => write!(formatter, "certificate not trusted"),
            Outcome::Unreachable => write!(formatter, "unreachable"),
            Outcome::Failed(words) => write!(formatter, "failed: {words}"),
        }
    }
}

/// Looks for the status as a word, or in a code such as `E401`. pip also prints line numbers and sizes.
fn has_status(text: &str, status: &str) -> bool {
    let has_other_numbers = |line: &&str| line.contains("\", line ") || line.contains("http/1.1\"");
    let lines = text.lines().filter(|line| !has_other_numbers(line));
    lines.flat_map(str::split_whitespace).any(|word| {
        let bare = word.trim_matches(['(', ')', ',', ':', '.']);
        matches!(bare.strip_suffix(status), Some("" | "e" | "err_pnpm_fetch_"))
    })
}

/// Returns the address of another server at which the client has looked for the package.
fn other_source(text: &str, registry: &Registry) -> Option<String> {
    // cargo and Bundler begin with these files.
    let is_request = |url: &Url| {
        let parts = [PROBE_NAME, "/config.json", "/versions"];
        url.scheme().starts_with("http") && parts.iter().any(|it| url.path().contains(it))
    };
    let words = text.split(|sign: char| sign.is_whitespace() || "\"'`()".contains(sign));
    let urls = words.filter_map(|word| Url::parse(word).ok());
    urls.filter(is_request)
        .filter_map(|url| url.authority().rsplit('@').next().map(str::to_owned))
        .find(|address| address != registry.address())
}

/// Returns the first error in the output, or else its last line, without secrets.
fn quote(output: &str) -> String {
    let mut lines = output.lines().filter(|line| !line.trim().is_empty());
    // Gradle marks the cause with `>`.
    let is_error = |line: &&str| line.starts_with("> ") || line.to_lowercase().contains("error");
    let line = lines.clone().find(is_error).or_else(|| lines.next_back());

    let shown = without_passwords(line.unwrap_or("it printed nothing"));
    let words = shown.split_whitespace();
    let safe = words.map(|word| if word.contains("ck_") { "(hidden)" } else { word });
    let text = Vec::from_iter(safe).join(" ");
    let visible = text.chars().filter(|sign| !sign.is_control());
    visible.take(QUOTE_CHARS_MAX).collect()
}

/// Returns the places whose settings win over those that `setup` writes.
fn overrides(client: Client) -> &'static str {
    match client {
        Client::Cargo => "the variables `CARGO_REGISTRIES_*`, and the file `.cargo/config`",
        Client::Npm => "the output of `npm config list`",
        Client::Pnpm => "the output of `pnpm config list`",
        Client::Yarn1 => "`~/.yarnrc`, and the variables `YARN_REGISTRY` and `npm_config_registry`",
        Client::Yarn => "the output of `yarn config`",
        Client::Bun => "the variables `BUN_CONFIG_REGISTRY` and `npm_config_registry`",
        Client::Pip => "the output of `pip config debug`",
        Client::Uv => "the variables `UV_*INDEX*`, and `uv.toml`",
        Client::Maven => "the mirrors in `settings.xml`, and the variable `MAVEN_ARGS`",
        Client::Gradle => "the other init scripts of Gradle",
        Client::Go => "the output of `go env GOPROXY GONOPROXY GOPRIVATE`",
        Client::Bundler => "the output of `bundle config list`",
        Client::Docker => "`daemon.json`",
        Client::Podman => "`registries.conf`",
    }
}

/// Returns how a client learns to trust a private CA.
fn trust(client: Client, address: &str) -> String {
    let variable = match client {
        Client::Cargo if cfg!(windows) => {
            return "run `certutil -user -addstore Root FILE`. If that CA has no revocation list, also set cargo's `http.check-revoke = false`".to_owned();
        }
        Client::Cargo => "CARGO_HTTP_CAINFO",
        // They ignore Node's variable if any of their settings names a `cafile`.
        Client::Npm | Client::Pnpm | Client::Yarn1 => "npm_config_cafile",
        Client::Yarn | Client::Bun => "NODE_EXTRA_CA_CERTS",
        Client::Pip => "PIP_CERT",
        Client::Uv => "SSL_CERT_FILE",
        Client::Bundler => "BUNDLE_SSL_CA_CERT",
        Client::Go => return "add it to the certificates of your system".to_owned(),
        Client::Maven | Client::Gradle => {
            return "run `keytool -importcert -cacerts -alias cratekeeper -file FILE`".to_owned();
        }
        Client::Docker => return format!("save it as `/etc/docker/certs.d/{address}/ca.crt`"),
        Client::Podman => {
            return format!("save it as `~/.config/containers/certs.d/{address}/ca.crt`");
        }
    };
    format!("name its file in the variable `{variable}`")
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::SetupNames;

    use super::*;

    fn outcome(client: Client, text: &str, stopped_host: Option<&str>) -> String {
        let names = SetupNames {
            registry: "crates".to_owned(),
            public_formats: vec!["npm".to_owned()],
            ..SetupNames::default()
        };
        let registry = Registry::new("https://here.example:4180", &names).unwrap();
        let output = ProgramOutput {
            text: text.replace("URL", &format!("{}/{PROBE_NAME}", registry.url())),
            has_timed_out: text.is_empty(),
        };
        Outcome::of(&output, stopped_host.map(str::to_owned), client, &registry).to_string()
    }

    #[test]
    fn the_words_of_clients_have_their_meaning() {
        for (text, meaning) in [
            ("npm error code E418", "connected"),
            ("error: GET URL - 418", "connected"),
            ("Response Code: 418 (I'm a teapot)", "connected"),
            ("URL: the probe has reached the registry", "connected"),
            ("ERR_PNPM_FETCH_401 GET URL", "token refused"),
            ("URL: the token `1` of `a` was revoked", "token refused"),
            ("GET URL - 403", "token refused"),
            ("UNABLE_TO_VERIFY_LEAF_SIGNATURE", "certificate not trusted"),
            ("PKIX path building failed", "certificate not trusted"),
            ("Connection refused (os error 111)", "unreachable"),
            ("  File \"a.py\", line 418, in b\nECONNRESET", "unreachable"),
            ("", "unreachable"),
            ("a\nerror: GET after 418ms\nb", "failed: error: GET after 418ms"),
        ] {
            assert_eq!(outcome(Client::Npm, text, None), meaning, "{text}");
        }
    }

    #[test]
    fn the_answer_of_another_registry_proves_nothing() {
        let text = format!("GET https://me:secret@here.example/{PROBE_NAME} - 418");
        for client in [Client::Npm, Client::Pip] {
            let shown = outcome(client, &text, None);
            assert_eq!(shown, "goes somewhere else: here.example");
        }
    }

    #[test]
    fn a_second_source_is_wrong_only_with_an_upstream() {
        let text = format!("URL: 418\nhttps://other.example/{PROBE_NAME}");
        let with_upstream = outcome(Client::Npm, &text, None);
        assert_eq!(with_upstream, "goes somewhere else: other.example");
        assert_eq!(outcome(Client::Pip, &text, None), "connected");
    }

    #[test]
    fn the_fence_counts_only_without_an_answer() {
        let host = Some("other.example");
        let stopped = outcome(Client::Bun, "ProxyConnectFailed (404)", host);
        assert_eq!(stopped, "goes somewhere else: other.example");
        assert_eq!(outcome(Client::Bun, "GET URL - 418", host), "connected");
    }

    #[test]
    fn quotes_contain_no_secrets() {
        let quoted = quote("error:\u{7} token='ck_1' at https://me:secret@a.example/");
        assert_eq!(quoted, "error: (hidden) at https://(hidden)@a.example/");
    }
}
