//! Validates `required_claims`, which limit a provider or an issuer to the company's people and repositories.

use super::values::invalid;
use crate::config::file::ConfigFile;

/// Providers that let everyone create an account, each with an example of its `required_claims`.
const PUBLIC_PROVIDERS: [(&str, &str); 2] = [
    ("https://accounts.google.com", "hd=example.com"),
    ("https://gitlab.com", "groups_direct=acme|acme/*"),
];
/// The same for issuers that run everyone's jobs.
const PUBLIC_ISSUERS: [(&str, &str); 2] = [
    ("https://gitlab.com", "project_path=acme/*"),
    ("https://token.actions.githubusercontent.com", "repository_owner=acme"),
];

/// Returns the names and values of the claims in the setting `key`.
pub(super) fn required_claims(
    texts: &[String],
    key: &str,
) -> anyhow::Result<Vec<(String, String)>> {
    let claims = texts.iter().map(|claim| {
        let (name, value) = claim.split_once('=').ok_or_else(|| {
            invalid("claim", claim, "a name and a value, such as \"hd=example.com\"", key)
        })?;
        Ok((name.trim().to_owned(), value.trim().to_owned()))
    });
    claims.collect()
}

/// Warns about public providers and issuers without `required_claims`.
pub(crate) fn public_issuer_warnings(config: &ConfigFile) -> Vec<String> {
    let mut warnings = Vec::new();
    let sign_in = &config.sign_in;
    for (url, example) in PUBLIC_PROVIDERS {
        if sign_in.issuer.as_deref() == Some(url) && sign_in.required_claims.is_empty() {
            warnings.push(format!(
                "everyone can create an account at {url}, and sign in here. Set sign_in.required_claims, for example to [\"{example}\"]"
            ));
        }
    }

    for (name, keys) in config.issuer.iter().filter(|(_, keys)| keys.required_claims.is_empty()) {
        let public = PUBLIC_ISSUERS.iter().find(|(url, _)| keys.url.as_deref() == Some(*url));
        warnings.extend(public.map(|(url, example)| {
            format!(
                "publishers can trust their personal repositories at {url}, whose jobs keep reading packages after they leave. Set issuer.{name}.required_claims, for example to [\"{example}\"]"
            )
        }));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(text: &str) -> String {
        public_issuer_warnings(&toml::from_str(text).expect("a configuration")).join("\n")
    }

    #[test]
    fn public_providers_and_issuers_need_required_claims() {
        let open = "sign_in.issuer = 'https://gitlab.com'\nissuer.ci.url = 'https://gitlab.com'\n";
        insta::assert_snapshot!(warnings(open), @r#"
        everyone can create an account at https://gitlab.com, and sign in here. Set sign_in.required_claims, for example to ["groups_direct=acme|acme/*"]
        publishers can trust their personal repositories at https://gitlab.com, whose jobs keep reading packages after they leave. Set issuer.ci.required_claims, for example to ["project_path=acme/*"]
        "#);

        let limits = "sign_in.required_claims = ['a=b']\nissuer.ci.required_claims = ['a=b']";
        assert_eq!(warnings(&format!("{open}{limits}")), "");
        assert_eq!(warnings(&open.replace("gitlab.com", "gitlab.example.com")), "");
    }
}
