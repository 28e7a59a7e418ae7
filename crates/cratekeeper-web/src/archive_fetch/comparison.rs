//! Fetches two archives to compare them. Only a few comparisons run at the same time.

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::{COMPARED_FILE_BYTES_MAX, COMPARED_PATHS_MAX};
use cratekeeper_domain::{ChangedFile, FileChange, FileContent, PackageEntry};
use cratekeeper_formats::contents::changelogs::WithChangelogs;
use cratekeeper_formats::contents::comparison::{
    Baseline, ComparisonBuilder, PackageDiff, compare_contents,
};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::limits::COMPARISONS_MAX;
use cratekeeper_pages::{News, NewsScope};
use cratekeeper_services::app::App;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::{Archive, look_up};

static TURNS: Semaphore = Semaphore::const_new(COMPARISONS_MAX);

/// Compares all files of two packages. Of large diffs, only the size is returned.
pub(crate) async fn compare_packages(
    app: &App,
    [before, after]: [Archive; 2],
    scope: NewsScope,
) -> Result<(PackageDiff, Option<News>), ApiError> {
    after.must_be_small()?;

    // The turn moves with the work, so it is held until that is finished, even if the client has disconnected.
    let turn = turn().await?;
    let reading = before.read(app, Baseline::new(before.format), move |baseline| (baseline, turn));
    let (baseline, held_turn) = reading.await?;

    let collector = WithChangelogs::new(ComparisonBuilder::new(baseline));
    let comparing = after.read(app, collector, move |(diff, changelogs)| {
        let _turn = held_turn;
        Some((diff?, News::find(&changelogs, &scope)))
    });
    comparing.await?.ok_or_else(|| {
        ApiError::missing(format!(
            "one of these versions has more than {COMPARED_PATHS_MAX} files, which is too many to compare them"
        ))
    })
}

/// Compares one file of two packages.
pub(crate) async fn compare_files(
    app: &App,
    [before, after]: [Archive; 2],
    path: &str,
) -> Result<ChangedFile, ApiError> {
    before.must_be_small()?;
    after.must_be_small()?;

    let before = content(app, before, path).await?;
    let after = content(app, after, path).await?;
    let change = match (&before, &after) {
        (None, None) => {
            let sentence = format!("there is no file `{path}` in either version");
            return Err(ApiError::missing(sentence));
        }
        (None, Some(_)) => FileChange::Added,
        (Some(_), None) => FileChange::Removed,
        (Some(_), Some(_)) => FileChange::Edited,
    };

    let turn = turn().await?;
    let comparing = spawn_blocking(move || {
        // Held until the work is finished, even if the client has disconnected.
        let _turn = turn;
        compare_contents(before, after)
    });
    Ok(ChangedFile { path: path.to_owned(), change, diff: comparing.await? })
}

async fn turn() -> Result<SemaphorePermit<'static>, ApiError> {
    let turn = TURNS.acquire().await;
    turn.map_err(|error| ApiError::broken("cannot compare versions", error))
}

/// Returns the content of a file, or `None` if there is none at `path`.
async fn content(app: &App, archive: Archive, path: &str) -> Result<Option<FileContent>, ApiError> {
    match look_up(app, archive, path, COMPARED_FILE_BYTES_MAX).await {
        Ok(PackageEntry::File { content, .. }) => Ok(Some(content)),
        Ok(PackageEntry::Folder { .. }) => Ok(None),
        Err(error) if error.is_missing() => Ok(None),
        Err(error) => Err(error),
    }
}
