//! Location of a backup: `s3://bucket/prefix`, or a directory.

use std::path::{Component, Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_store::{RecordStore, S3Options};

/// Time limit for following symbolic links during a start.
const LINKS_TIMEOUT: Duration = Duration::from_secs(1);

/// Does not implement `Debug`, because it contains secrets.
#[derive(Clone)]
pub enum PlaceSettings {
    Directory(PathBuf),
    S3(Box<S3Options>),
}

/// Parses `s3://bucket/prefix` or a directory. `access` provides all options except the location.
pub fn place(text: &str, access: S3Options) -> anyhow::Result<PlaceSettings> {
    let Some(rest) = text.strip_prefix("s3://") else {
        ensure!(
            !text.is_empty() && !text.contains("://"),
            "invalid backup location `{text}`: expected a directory or `s3://bucket/prefix`"
        );
        return Ok(PlaceSettings::Directory(text.into()));
    };
    let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    ensure!(!bucket.is_empty(), "`{text}` is missing the bucket: expected `s3://bucket/prefix`");
    Ok(PlaceSettings::S3(Box::new(S3Options {
        bucket: bucket.to_owned(),
        prefix: prefix.trim_matches('/').to_owned(),
        ..access
    })))
}

impl PlaceSettings {
    /// Location, for messages.
    pub fn describe(&self) -> String {
        match self {
            PlaceSettings::Directory(directory) => directory.display().to_string(),
            PlaceSettings::S3(options) => format!("s3://{}/{}", options.bucket, options.prefix),
        }
    }

    /// Follows symbolic links, so it blocks while a volume hangs.
    pub fn is_below(&self, directory: &Path) -> bool {
        matches!(self, PlaceSettings::Directory(place) if real_path(place).starts_with(real_path(directory)))
    }

    /// Like [`PlaceSettings::is_below`], for a start, which a hung share must not prevent. A slow location counts as another volume.
    pub fn is_below_unless_slow(&self, directory: &Path) -> bool {
        if matches!(self, PlaceSettings::S3(_)) {
            return false;
        }

        let (place, directory) = (self.clone(), directory.to_owned());
        let (sender, receiver) = mpsc::channel();
        drop(thread::Builder::new().spawn(move || sender.send(place.is_below(&directory))));
        receiver.recv_timeout(LINKS_TIMEOUT).unwrap_or(false)
    }

    pub async fn open(&self) -> anyhow::Result<RecordStore> {
        match self {
            PlaceSettings::Directory(directory) => {
                let directory = std::path::absolute(directory)
                    .with_context(|| format!("find {}", directory.display()))?;
                Ok(RecordStore::directory(directory))
            }
            PlaceSettings::S3(options) => Ok(RecordStore::s3(S3Options::clone(options)).await),
        }
    }
}

/// Like `canonicalize`, for a path whose end may not exist yet.
pub fn real_path(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    absolute.components().fold(PathBuf::new(), |mut real, component| {
        match component {
            Component::ParentDir => _ = real.pop(),
            _ => real.push(component),
        }
        real.canonicalize().unwrap_or(real)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_next_to_the_data_are_recognized() {
        let is_below = |text, directory: &str| {
            let place = place(text, S3Options::default()).expect("a location");
            place.is_below(Path::new(directory))
        };
        let data = "/var/lib/cratekeeper";
        assert!(is_below("/var/lib/cratekeeper/backup", data));
        assert!(is_below("/srv/../var/lib/cratekeeper/backup", data));
        assert!(!is_below("/var/lib/cratekeeper/../backup", data));
        assert!(!is_below("/var/lib/cratekeeper-backup", data));
        assert!(!is_below("s3://crates-backup/production", "/"));
    }

    #[test]
    fn a_backup_location_is_a_bucket_or_a_directory() {
        let described = |text| match place(text, S3Options::default()) {
            Ok(PlaceSettings::Directory(path)) => format!("directory {}", path.display()),
            Ok(PlaceSettings::S3(options)) => {
                format!("bucket {}, prefix `{}`", options.bucket, options.prefix)
            }
            Err(error) => error.to_string(),
        };
        let all = ["/backup", "s3://b", "s3://b/a/c/", "s3:///x", "gs://b", ""];
        insta::assert_snapshot!(all.map(described).join("\n"), @r"
        directory /backup
        bucket b, prefix ``
        bucket b, prefix `a/c`
        `s3:///x` is missing the bucket: expected `s3://bucket/prefix`
        invalid backup location `gs://b`: expected a directory or `s3://bucket/prefix`
        invalid backup location ``: expected a directory or `s3://bucket/prefix`
        ");
    }
}
