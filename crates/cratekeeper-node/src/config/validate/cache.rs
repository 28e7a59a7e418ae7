//! Validates `[cache]`: where a node keeps copies of the files in its bucket.

use std::path::{Component, Path, PathBuf};

use anyhow::ensure;
use cratekeeper_backup::BackupSettings;

use super::values::invalid;
use crate::config::file::Cache;
use crate::config::settings::CacheSettings;

pub(super) fn settings(
    cache: &Cache,
    data_dir: &Path,
    backup: Option<&BackupSettings>,
) -> anyhow::Result<CacheSettings> {
    let default = data_dir.join("cache");
    let configured = cache.directory.as_ref().map(PathBuf::from);
    if let Some(directory) = &configured {
        let error = |expected| invalid("cache directory", directory, expected, "cache.directory");
        let goes_up = directory.components().any(|it| it == Component::ParentDir);
        ensure!(directory.is_absolute() && !goes_up, error("an absolute path without `..`"));
        ensure!(
            !data_dir.starts_with(directory),
            error("a directory that does not contain node.data_dir")
        );
        ensure!(
            !directory.starts_with(data_dir) || *directory == default,
            error("a directory outside of node.data_dir, or `cache` in it")
        );
        ensure!(
            !backup.is_some_and(|backup| backup.to.is_below_unless_slow(directory)),
            error("a directory that does not contain backup.to")
        );
    }

    Ok(CacheSettings {
        is_default_directory: configured.is_none(),
        directory: configured.unwrap_or(default),
        bytes_max: cache.bytes_max,
        prefetch_crates: cache.prefetch_crates,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cache_never_overlaps_the_data_of_the_node() {
        for (directory, is_valid) in [
            ("/var/cache/cratekeeper", true),
            ("/srv/node/cache/", true),
            ("/srv/node-cache", true),
            ("cache", false),
            ("/", false),
            ("/srv", false),
            ("/srv/node", false),
            ("/srv/node/state", false),
            ("/srv/other/../node", false),
        ] {
            let cache = Cache { directory: Some(directory.to_owned()), ..Cache::default() };
            let validated = settings(&cache, Path::new("/srv/node"), None);
            assert_eq!(validated.is_ok(), is_valid, "{directory}");
        }
    }
}
