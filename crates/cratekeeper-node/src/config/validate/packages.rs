//! Validates `[packages]`: which formats the registry serves in addition to crates, and what applies to most of them.

use anyhow::ensure;
use cratekeeper_domain::Format;
use cratekeeper_services::app::PackageSettings;
use cratekeeper_store::OBJECT_BYTES_MAX;
use url::Url;

use super::upstream;
use super::values::{invalid, within};
use crate::config::file::{ConfigFile, Packages};

/// Size of the directory in which files are validated.
const FILE_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;

/// Returns the section with the formats of upstreams, whose packages no client could get otherwise.
pub(super) fn with_upstreams(config: &ConfigFile) -> Packages {
    let mut packages = config.packages.clone();
    packages.formats.extend(upstream::public_formats(config));
    packages
}

/// `own_urls` are the addresses of this registry.
pub(super) fn settings(packages: &Packages, own_urls: &[&str]) -> anyhow::Result<PackageSettings> {
    let (key, file_bytes_max) = ("packages.file_bytes_max", packages.file_bytes_max);
    within("size", file_bytes_max, 1..=FILE_BYTES_MAX, "bytes", key)?;
    let (plain_key, plain_file_bytes_max) =
        ("packages.plain_file_bytes_max", packages.plain_file_bytes_max);
    within("size", plain_file_bytes_max, 1..=OBJECT_BYTES_MAX, "bytes", plain_key)?;
    Ok(PackageSettings {
        formats: formats(&packages.formats)?,
        file_bytes_max,
        plain_file_bytes_max,
        pypi_fallback: fallback(
            packages.pypi_fallback.as_deref(),
            "packages.pypi_fallback",
            own_urls,
            "an index without credentials, such as \"https://python.example.net/simple/\"",
        )?,
        maven_fallback: fallback(
            packages.maven_fallback.as_deref(),
            "packages.maven_fallback",
            own_urls,
            "a repository without credentials, such as \"https://maven.example.net/maven2/\"",
        )?,
    })
}

fn formats(names: &[String]) -> anyhow::Result<Vec<Format>> {
    let all = Format::ALL.into_iter().filter(|it| *it != Format::Crate);
    let mut formats = Vec::new();
    for name in names {
        let Some(format) = all.clone().find(|format| format.as_str() == name) else {
            let known: Vec<String> = all.map(|it| format!("\"{}\"", it.as_str())).collect();
            let expected = format!("one of {}", known.join(", "));
            return Err(invalid("package format", name, &expected, "packages.formats"));
        };
        // A second one would add the same routes again.
        if !formats.contains(&format) {
            formats.push(format);
        }
    }
    Ok(formats)
}

/// Returns the URL with a slash at its end, to which names are added.
fn fallback(
    text: Option<&str>,
    key: &str,
    own_urls: &[&str],
    expected: &str,
) -> anyhow::Result<Option<String>> {
    let Some(text) = text else {
        return Ok(None);
    };
    let url = Url::parse(text).ok().filter(|url| {
        matches!(url.scheme(), "http" | "https")
            && url.has_host()
            && url.query().is_none()
            && url.fragment().is_none()
            && url.username().is_empty()
            && url.password().is_none()
    });
    let url = url.ok_or_else(|| {
        let expected = format!("the http or https URL of {expected}");
        invalid("URL", text, &expected, key)
    })?;
    let url = format!("{}/", url.as_str().trim_end_matches('/'));
    // Clients that are configured already name this registry if someone asks them for their index. Other paths of the host can belong to others.
    let is_own = |own: &&str| {
        let path = url.strip_prefix(own.trim_end_matches('/'));
        path.is_some_and(|path| path.starts_with("/pypi/") || path.starts_with("/maven/"))
    };
    ensure!(
        !own_urls.iter().any(is_own),
        invalid("URL", text, "that of another registry than this one", key)
    );
    Ok(Some(url))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn judged(change: fn(&mut Packages)) -> Result<PackageSettings, String> {
        let mut packages = Packages::default();
        change(&mut packages);
        let own_urls = ["https://crates.example.org", "http://localhost:8080/"];
        settings(&packages, &own_urls).map_err(|error| format!("{error:#}"))
    }

    #[test]
    fn packages_are_off_unless_a_format_enables_them() {
        let settings = judged(|_| {}).unwrap();
        assert!(settings.formats.is_empty() && settings.pypi_fallback.is_none());
        assert_eq!(settings.file_bytes_max, 536_870_912);
        assert_eq!(settings.plain_file_bytes_max, 20 << 30);
        assert!(judged(|it| it.plain_file_bytes_max = u64::MAX).is_err());
        let settings = judged(|it| it.formats = ["npm", "image", "npm"].map(str::to_owned).into());
        assert_eq!(settings.unwrap().formats, [Format::Npm, Format::Image]);
    }

    #[test]
    fn an_upstream_enables_its_format() {
        let config = toml::from_str("[upstream.a]\nformat = \"npm\"\n[upstream.b]").unwrap();
        assert_eq!(with_upstreams(&config).formats, ["npm"]);
    }

    #[test]
    fn formats_limits_and_the_fallback_must_be_valid() {
        let unknown = judged(|it| it.formats.push("nuget".to_owned()));
        assert_snapshot!(unknown.unwrap_err(), @r#"invalid package format "nuget": expected one of "image", "npm", "pypi", "maven", "go", "gem", "file". Correct packages.formats."#);
        let large = judged(|it| it.file_bytes_max = u64::MAX);
        assert_snapshot!(large.unwrap_err(), @"invalid size 18446744073709551615: expected 1 to 2147483648 bytes. Correct packages.file_bytes_max.");
        let with_token =
            judged(|it| it.pypi_fallback = Some("https://a:b@example.net/".to_owned()));
        assert_snapshot!(with_token.unwrap_err(), @r#"invalid URL "https://a:b@example.net/": expected the http or https URL of an index without credentials, such as "https://python.example.net/simple/". Correct packages.pypi_fallback."#);
        let fallback =
            judged(|it| it.pypi_fallback = Some("https://example.net/simple".to_owned()));
        let fallback = fallback.unwrap().pypi_fallback;
        assert_eq!(fallback.as_deref(), Some("https://example.net/simple/"));
        let endless =
            judged(|it| it.pypi_fallback = Some("http://localhost:8080/pypi/simple".to_owned()));
        assert_snapshot!(endless.unwrap_err(), @r#"invalid URL "http://localhost:8080/pypi/simple": expected that of another registry than this one. Correct packages.pypi_fallback."#);
        let neighbor = judged(|it| {
            it.pypi_fallback = Some("https://crates.example.org/old/pypi/".to_owned());
        });
        assert!(neighbor.is_ok());
        let without_scheme = judged(|it| it.maven_fallback = Some("example.net".to_owned()));
        assert_snapshot!(without_scheme.unwrap_err(), @r#"invalid URL "example.net": expected the http or https URL of a repository without credentials, such as "https://maven.example.net/maven2/". Correct packages.maven_fallback."#);
    }
}
