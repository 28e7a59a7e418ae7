//! How to reach a bucket.

use std::time::Duration;

use cratekeeper_base::CaCertificates;

#[derive(Debug, Clone)]
pub struct S3Options {
    pub bucket: String,
    /// Key prefix without a leading slash. May be empty.
    pub prefix: String,
    pub region: Option<String>,
    pub endpoint: Option<String>,
    pub path_style: bool,
    /// Static credentials. `None` uses the SDK's default chain.
    pub credentials: Option<(String, String)>,
    /// Trusted in addition to the system's, also for credential providers.
    pub ca_certificates: CaCertificates,
    /// `None` leaves encryption to the bucket's default.
    pub encryption: Option<Encryption>,
    /// Whether to send checksum headers with uploads.
    pub checksums: bool,
    /// Timeout for a call with all its retries. An upload gets one more second per MiB.
    pub timeout: Duration,
    /// If set, answer downloads with a presigned URL that is valid for this long, instead of streaming.
    pub redirect: Option<Duration>,
    pub source: SettingSource,
    /// Backups can inherit their credentials, and no flag overrides them.
    pub credentials_source: SettingSource,
}

/// The server-side encryption that each write requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Encryption {
    /// As in the header, such as `aws:kms`.
    pub algorithm: String,
    pub kms_key_id: Option<String>,
}

/// Where the operator changes the settings of a bucket, for the advice in errors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingSource {
    Tarballs,
    Backup,
    CommandLine,
}

impl SettingSource {
    /// Returns the full key or the flag for a key such as `path_style`.
    pub fn name(self, key: &str) -> String {
        match self {
            SettingSource::Tarballs => format!("tarballs.{key}"),
            SettingSource::Backup => format!("backup.{key}"),
            SettingSource::CommandLine => format!("--{}", key.replace('_', "-")),
        }
    }
}

/// The options of a command without a configuration.
impl Default for S3Options {
    fn default() -> S3Options {
        S3Options {
            bucket: String::new(),
            prefix: String::new(),
            region: None,
            endpoint: None,
            path_style: false,
            credentials: None,
            ca_certificates: CaCertificates::default(),
            encryption: None,
            checksums: true,
            timeout: Duration::from_secs(30),
            redirect: None,
            source: SettingSource::CommandLine,
            credentials_source: SettingSource::CommandLine,
        }
    }
}

impl S3Options {
    /// S3 has no use for a user and a password in the endpoint. They would appear in errors and signed URLs.
    pub(crate) fn endpoint_without_userinfo(&self) -> Option<String> {
        let url = self.endpoint.as_deref()?.trim();
        let (scheme, rest) = url.split_at(url.find("://").map_or(0, |at| at + "://".len()));

        // A path can contain an `@`, and a secret key a slash.
        let is_host = |text: &str| {
            let has_valid_port = |(_, port): (&str, &str)| port.parse::<u16>().is_ok();
            !text.contains('@') && text.rsplit_once(':').is_none_or(has_valid_port)
        };
        Some(match rest.rsplit_once('@') {
            Some((_, server)) if !is_host(rest.split('/').next()?) => format!("{scheme}{server}"),
            _ => url.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_userinfo_is_removed_from_an_endpoint() {
        for (url, expected) in [
            ("https://key:secret@s3.test:9000", "https://s3.test:9000"),
            ("https://key:se/cr@et@s3.test/a", "https://s3.test/a"),
            ("key:secret@s3.test", "s3.test"),
            ("http://s3.test:9000/a@b", "http://s3.test:9000/a@b"),
        ] {
            let options = S3Options { endpoint: Some(url.to_owned()), ..S3Options::default() };
            assert_eq!(options.endpoint_without_userinfo().unwrap(), expected);
        }
    }
}
