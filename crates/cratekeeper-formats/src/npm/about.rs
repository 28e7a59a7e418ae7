//! What a `package.json` says about the package to people.

use cratekeeper_domain::decode_unless_binary;
use serde_json::Value;

use super::manifest::INSTALL_SCRIPTS;
use crate::about::{About, license, website};

/// Returns what is known. Values that no one can use are ignored, as by npm.
pub(super) fn about(package_json: &[u8]) -> About {
    let text = decode_unless_binary(package_json).unwrap_or_default();
    let manifest: Value = serde_json::from_str(&text).unwrap_or_default();
    About {
        license: named(&manifest["license"], "type").and_then(license),
        homepage: manifest["homepage"].as_str().and_then(website),
        repository: named(&manifest["repository"], "url").and_then(repository),
        documentation: None,
    }
}

/// Returns the folder of the package in its repository, if the package names it.
pub(super) fn folder(package_json: &[u8]) -> Option<String> {
    let text = decode_unless_binary(package_json)?;
    let manifest: Value = serde_json::from_str(&text).ok()?;
    Some(manifest["repository"]["directory"].as_str()?.to_owned())
}

/// Returns the commands that package managers run when they install the package, such as `postinstall: node setup.js`.
pub(super) fn install_scripts(package_json: &[u8]) -> Option<String> {
    let text = decode_unless_binary(package_json)?;
    let manifest: Value = serde_json::from_str(&text).ok()?;
    let scripts = INSTALL_SCRIPTS.iter().filter_map(|name| {
        let command = manifest["scripts"][name].as_str()?;
        Some(format!("{name}: {command}"))
    });
    let scripts: Vec<String> = scripts.collect();
    (!scripts.is_empty()).then(|| scripts.join("; "))
}

/// Returns a text, or this field of an object.
fn named<'a>(value: &'a Value, field: &str) -> Option<&'a str> {
    value.as_str().or_else(|| value[field].as_str())
}

/// Also accepts the short forms `acme/ui` and `gitlab:acme/ui`.
fn repository(text: &str) -> Option<String> {
    if let Some(website) = website(text) {
        return Some(website);
    }
    let (host, path) = text.split_once(':').unwrap_or(("github", text));
    let host = match host {
        "github" => "github.com",
        "gitlab" => "gitlab.com",
        "bitbucket" => "bitbucket.org",
        _ => return None,
    };
    let is_path = path.split('/').count() == 2 && !path.contains(char::is_whitespace);
    is_path.then(|| format!("https://{host}/{path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_and_long_forms_mean_the_same() {
        let long = r#"{"license":{"type":"MIT"},"homepage":"https://ui.example.com",
            "repository":{"type":"git","url":"git+https://github.com/acme/ui.git"}}"#;
        let short =
            r#"{"license":"MIT","homepage":"https://ui.example.com","repository":"acme/ui"}"#;
        for text in [long, short, &short.replace("acme/ui", "github:acme/ui")] {
            let found = about(text.as_bytes());
            assert_eq!(found.license.as_deref(), Some("MIT"), "{text}");
            assert_eq!(found.homepage.as_deref(), Some("https://ui.example.com"));
            let repository = found.repository.as_deref();
            assert_eq!(repository, Some("https://github.com/acme/ui"), "{text}");
        }
        for nothing in ["", "[]", r#"{"repository":7,"license":[],"homepage":"../ui"}"#] {
            assert_eq!(about(nothing.as_bytes()), About::default(), "{nothing}");
        }
    }
}
