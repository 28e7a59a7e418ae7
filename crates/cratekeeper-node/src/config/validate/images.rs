//! Validates `[images]`: the limits of container images, and how long unused objects of all formats are kept.

use std::time::Duration;

use anyhow::ensure;
use cratekeeper_services::app::ImageSettings;
use cratekeeper_store::OBJECT_BYTES_MAX;
use url::Url;

use super::packages::with_upstreams;
use super::values::{invalid, within};
use crate::config::file::ConfigFile;

const RESTORABLE_DAYS_MAX: u64 = 3650;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Returns `None` if images are not enabled.
pub(super) fn settings(
    config: &ConfigFile,
    public_url: &str,
) -> anyhow::Result<Option<ImageSettings>> {
    let (key, blob_bytes_max) = ("images.blob_bytes_max", config.images.blob_bytes_max);
    within("size", blob_bytes_max, 1..=OBJECT_BYTES_MAX, "bytes", key)?;
    if !with_upstreams(config).formats.iter().any(|it| it == "image") {
        return Ok(None);
    }
    ensure!(
        !has_path(public_url),
        invalid(
            "public URL",
            public_url,
            "a URL without a path, because clients of container images use `/v2/` at the root of the host",
            "http.public_url, or remove \"image\" from packages.formats, and the upstreams of images"
        )
    );
    Ok(Some(ImageSettings { blob_bytes_max }))
}

fn has_path(public_url: &str) -> bool {
    Url::parse(public_url.trim_end_matches('/')).is_ok_and(|url| url.path() != "/")
}

/// Returns a warning if the public URL has a path.
pub(crate) fn path_warning(public_url: &str) -> Option<String> {
    let warning = "http.public_url has a path. Web pages and container images need a URL without one, and other clients need a proxy that removes it";
    has_path(public_url).then(|| warning.to_owned())
}

pub(super) fn restorable(config: &ConfigFile) -> anyhow::Result<Duration> {
    let (key, days) = ("images.restorable_days", config.images.restorable_days);
    within("time", days, 0..=RESTORABLE_DAYS_MAX, "days", key)?;
    Ok(DAY * u32::try_from(days)?)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn judged(
        public_url: &str,
        change: fn(&mut ConfigFile),
    ) -> Result<Option<ImageSettings>, String> {
        let mut config = ConfigFile::default();
        config.packages.formats = vec!["image".to_owned()];
        change(&mut config);
        settings(&config, public_url).map_err(|error| format!("{error:#}"))
    }

    #[test]
    fn images_are_off_unless_a_format_enables_them() {
        let url = "https://crates.example.org";
        let enabled = judged(url, |_| {}).unwrap().unwrap();
        assert_eq!(enabled.blob_bytes_max, 34_359_738_368);
        let disabled = judged(url, |config| config.packages.formats.clear());
        assert_eq!(disabled, Ok(None));
    }

    #[test]
    fn unused_objects_are_kept_for_a_week_even_without_images() {
        let mut config = ConfigFile::default();
        assert_eq!(restorable(&config).unwrap(), 7 * DAY);
        config.images.restorable_days = u64::MAX;
        assert_snapshot!(restorable(&config).unwrap_err(), @"invalid time 18446744073709551615: expected 0 to 3650 days. Correct images.restorable_days.");
    }

    #[test]
    fn images_need_valid_limits_and_the_root_of_the_host() {
        let url = "https://crates.example.org";
        let large = judged(url, |config| config.images.blob_bytes_max = u64::MAX);
        assert_snapshot!(large.unwrap_err(), @"invalid size 18446744073709551615: expected 1 to 167772160000 bytes. Correct images.blob_bytes_max.");
        let below = judged("https://example.org/crates", |_| {});
        assert_snapshot!(below.unwrap_err(), @r#"invalid public URL "https://example.org/crates": expected a URL without a path, because clients of container images use `/v2/` at the root of the host. Correct http.public_url, or remove "image" from packages.formats, and the upstreams of images."#);
        let mirroring = toml::from_str("upstream.hub.format = \"image\"").unwrap();
        assert!(settings(&mirroring, "https://example.org/crates").is_err());
        assert!(
            judged("https://example.org/crates", |config| config.packages.formats.clear()).is_ok()
        );
    }
}
