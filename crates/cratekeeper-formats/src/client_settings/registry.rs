//! A registry and a token, with only such characters that they stay one word in every settings file.

use std::fmt;

use cratekeeper_api::{SetupNames, SetupUpstream};
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection, is_loopback, shown};
use url::Url;

/// Maximum size of a name or a URL.
const NAME_BYTES_MAX: usize = 512;
/// Maximum size of a token. Identity tokens are the longest.
const TOKEN_BYTES_MAX: usize = 32 * 1024;
/// Clients ask for a user name, although only the token matters.
const ANY_LOGIN: &str = "USER";

/// The URL that the user gave, and the validated names that the registry sent.
#[derive(Debug, Clone)]
pub struct Registry {
    url: Url,
    names: SetupNames,
}

impl Registry {
    pub fn new(url: &str, names: &SetupNames) -> Result<Registry, Rejection> {
        check_name("registry name", &names.registry, "-_")?;
        if let Some(login) = &names.login {
            check_name("login", login, "-_.")?;
        }
        for upstream in &names.upstreams {
            check_name("upstream name", &upstream.name, "-_")?;
            if let Some(index) = &upstream.index {
                check_name("index URL", index, "-_.~:/[]+%@=,")?;
            }
            if let Some(problem) = &upstream.problem {
                check_name("problem", problem, " -_.,")?;
            }
            for host in &upstream.image_hosts {
                check_name("image host", host, "-_.:[]")?;
            }
        }

        Ok(Registry { url: parse_url(url)?, names: names.clone() })
    }

    /// Returns the name of the registry for cargo, which is also its ID for Maven.
    pub fn name(&self) -> &str {
        &self.names.registry
    }

    pub fn login(&self) -> &str {
        self.names.login.as_deref().unwrap_or(ANY_LOGIN)
    }

    /// Returns whether reading needs a token.
    pub fn needs_token(&self) -> bool {
        self.names.needs_token
    }

    pub fn serves(&self, format: Format) -> bool {
        self.names.formats.iter().any(|it| it == format.word())
    }

    /// Returns whether clients get public packages here, too.
    pub fn serves_public(&self, format: Format) -> bool {
        match format {
            Format::Crate => self.upstreams(format).any(|it| it.name == super::CRATES_IO),
            _ => self.names.public_formats.iter().any(|it| it == format.word()),
        }
    }

    pub fn upstreams(&self, format: Format) -> impl Iterator<Item = &SetupUpstream> {
        self.names.upstreams.iter().filter(move |it| it.format == format.word())
    }

    /// Returns the patterns of private names without their format, such as `@acme/*`. Those that a settings file could misread are left out,
    /// so that one unusual claim does not stop all computers.
    pub fn namespaces(&self, format: Format) -> impl Iterator<Item = &str> {
        let all = self.names.namespaces.iter();
        all.filter_map(move |it| it.strip_prefix(format.as_str())?.strip_prefix(':'))
            .filter(|it| is_word(it.strip_suffix('*').unwrap_or(it), "-_.~/:@", NAME_BYTES_MAX))
    }

    /// Returns the URL without a slash at its end.
    pub fn url(&self) -> &str {
        self.url.as_str().trim_end_matches('/')
    }

    /// Returns the URL that clients of this format get.
    pub fn index_url(&self, format: Format) -> String {
        let facts = format.facts();
        format!("{}{}{}", self.url(), facts.root, facts.index_suffix)
    }

    /// Returns the host without its port.
    pub fn host(&self) -> &str {
        self.url.host_str().unwrap_or_default()
    }

    /// Returns the host, with its port unless that is the usual one.
    pub fn address(&self) -> &str {
        self.url.authority()
    }

    pub fn is_plain_http(&self) -> bool {
        self.url.scheme() == "http"
    }

    /// Returns whether clients need an exception: most accept plain HTTP only on their own computer.
    pub fn is_insecure(&self) -> bool {
        self.is_plain_http() && !is_loopback(&self.url)
    }

    /// Returns whether other servers are likely on other ports of its host.
    pub fn shares_host(&self) -> bool {
        self.url.port().is_some() || is_loopback(&self.url)
    }
}

/// The token for the settings, or a variable that stands for it.
#[derive(Clone)]
pub struct Token(TokenForm);

#[derive(Clone)]
enum TokenForm {
    Secret(String),
    Variable(&'static str),
}

impl Token {
    pub fn parse(text: &str) -> Result<Token, Rejection> {
        if !is_word(text, "-_.~+/=", TOKEN_BYTES_MAX) {
            return invalid("invalid token: expected only letters, digits and `-_.~+/=`");
        }
        Ok(Token(TokenForm::Secret(text.to_owned())))
    }

    /// Returns a token for texts that people see. Maven and Gradle read the variable, and all other settings contain `$NAME`.
    pub const fn variable(name: &'static str) -> Token {
        Token(TokenForm::Variable(name))
    }

    pub(super) fn variable_name(&self) -> Option<&'static str> {
        match self.0 {
            TokenForm::Secret(_) => None,
            TokenForm::Variable(name) => Some(name),
        }
    }

    /// Returns the URL with this token as the password of a user.
    pub(super) fn in_url(&self, url: &str, user: &str) -> String {
        url.replacen("://", &format!("://{user}:{}@", self.text().replace('/', "%2F")), 1)
    }

    pub fn text(&self) -> String {
        match &self.0 {
            TokenForm::Secret(text) => text.clone(),
            TokenForm::Variable(name) => format!("${name}"),
        }
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Token")
    }
}

fn parse_url(text: &str) -> Result<Url, Rejection> {
    let is_plain = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && is_word(url.as_str(), "-_.~:/[]", NAME_BYTES_MAX)
    };
    // The message omits the URL, which can contain a password.
    Url::parse(text).ok().filter(is_plain).ok_or_else(|| {
        Rejection::invalid("invalid registry URL: expected something like `https://crates.example.org`, without a password, a query or special characters",
        )
    })
}

fn check_name(what: &str, name: &str, signs: &str) -> Result<(), Rejection> {
    if is_word(name, signs, NAME_BYTES_MAX) && !name.starts_with('-') {
        return Ok(());
    }
    invalid(format!(
        "the registry sent the invalid {what} `{}`: expected only letters, digits and `{signs}`",
        shown(name)
    ))
}

fn is_word(text: &str, signs: &str, bytes_max: usize) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || signs.contains(letter);
    (1..=bytes_max).contains(&text.len()) && text.chars().all(is_allowed)
}
