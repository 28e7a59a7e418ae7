//! Validates `[docs]`: where people read the documentation of crates.

use cratekeeper_services::addresses::docs_url::DocsUrl;
use url::{Host, Url};

use super::values::invalid;
use crate::config::file::Docs;

/// Returns `None` if documentation is below `public_url`.
pub(super) fn url(docs: &Docs, public_url: &str) -> anyhow::Result<Option<DocsUrl>> {
    let Some(text) = &docs.url else {
        return Ok(None);
    };
    let registry = Url::parse(public_url)?;
    let registry_host = match registry.host() {
        // Browsers do not send a cookie for `localhost` to its subdomains, and none for an address.
        Some(Host::Domain(name)) if registry.scheme() == "https" && name.contains('.') => name,
        _ => {
            let expected = "an https URL with a domain, because docs.url is a subdomain of it";
            let key = "http.public_url, or remove docs.url";
            return Err(invalid("public URL", public_url, expected, key));
        }
    };
    let valid = parse(text, registry_host);
    let valid = valid.ok_or_else(|| {
        let expected = format!(
            "a subdomain of the registry, such as \"https://docs.{registry_host}\" or \"https://*.docs.{registry_host}\""
        );
        invalid("URL", text, &expected, "docs.url")
    });
    valid.map(Some)
}

fn parse(text: &str, registry_host: &str) -> Option<DocsUrl> {
    let (by_crate, rest) = match text.strip_prefix("https://*.") {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix("https://")?),
    };
    let url = Url::parse(&format!("https://{rest}")).ok()?;
    let host = url.domain()?;
    let below = host.strip_suffix(registry_host)?.strip_suffix('.')?;
    let is_only_a_host = url.path() == "/"
        && url.query().is_none()
        && url.fragment().is_none()
        && url.username().is_empty()
        && url.password().is_none();
    (is_only_a_host && !below.contains('*')).then(|| DocsUrl {
        host: host.to_owned(),
        port: url.port(),
        by_crate,
        registry_host: registry_host.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const REGISTRY: &str = "https://crates.example.org";

    fn accepted(text: &str, public_url: &str) -> anyhow::Result<DocsUrl> {
        let docs = Docs { url: Some(text.to_owned()) };
        Ok(url(&docs, public_url)?.expect("it is set"))
    }

    #[test]
    fn documentation_has_a_subdomain_or_one_for_each_crate() {
        let one = accepted("https://docs.crates.example.org/", REGISTRY).expect("valid");
        assert_eq!(
            (one.host.as_str(), one.port, one.by_crate),
            ("docs.crates.example.org", None, false)
        );
        let many = accepted("https://*.Docs.crates.example.org:8443", REGISTRY).expect("valid");
        assert_eq!(
            (many.host.as_str(), many.port, many.by_crate),
            ("docs.crates.example.org", Some(8443), true)
        );
        assert_eq!(url(&Docs::default(), REGISTRY).expect("valid"), None);
    }

    #[test]
    fn other_urls_are_refused() {
        for wrong in [
            "docs.crates.example.org",
            "http://docs.crates.example.org",
            "https://docs.example.org",
            "https://crates.example.org",
            "https://*.crates.example.org",
            "https://evilcrates.example.org",
            "https://docs.crates.example.org/docs",
            "https://user@docs.crates.example.org",
            "https://a.*.crates.example.org",
        ] {
            let refused = accepted(wrong, REGISTRY).expect_err(wrong).to_string();
            assert!(refused.ends_with("Correct docs.url."), "{refused}");
        }
        let refused = accepted("https://*.crates.example.org", REGISTRY).expect_err("no subdomain");
        insta::assert_snapshot!(refused, @r#"invalid URL "https://*.crates.example.org": expected a subdomain of the registry, such as "https://docs.crates.example.org" or "https://*.docs.crates.example.org". Correct docs.url."#);
        for registry in ["http://crates.example.org", "https://127.0.0.1:8443", "https://localhost"]
        {
            let refused = accepted("https://docs.localhost", registry).expect_err(registry);
            let refused = refused.to_string();
            assert!(refused.contains("http.public_url"), "{refused}");
        }
    }
}
