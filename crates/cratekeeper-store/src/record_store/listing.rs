//! Lists the entries of a record store with all its folders, in pages, and in the order in which S3 lists keys.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use crate::bucket::Bucket;
use crate::entry::ListedEntry;
use crate::error::Cause;
use crate::layout::LISTED_MAX;

/// Adds the files in `folder`, which is empty or ends with a slash, until the page is full.
pub(super) fn add_files(
    root: &Path,
    folder: &str,
    after: &str,
    page: &mut Vec<ListedEntry>,
) -> io::Result<()> {
    for name in names_in(root, folder)? {
        if page.len() == LISTED_MAX {
            break;
        }

        let is_later = after < name.as_str();
        if name.ends_with('/') && (is_later || after.starts_with(&name)) {
            add_files(root, &name, after, page)?;
        } else if is_later {
            let file = fs::metadata(root.join(&name))?;
            page.push(entry(name, file.len(), file.modified()?));
        }
    }
    Ok(())
}

/// Returns sorted paths. Those of folders end with a slash.
fn names_in(root: &Path, folder: &str) -> io::Result<Vec<String>> {
    let children = match fs::read_dir(root.join(folder)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        children => children?,
    };

    let mut names = Vec::new();
    for found in children {
        let child = found?;
        // The names of locks and unfinished writes begin with a dot.
        if let Some(name) = child.file_name().to_str().filter(|it| !it.starts_with('.')) {
            let slash = if child.file_type()?.is_dir() { "/" } else { "" };
            names.push(format!("{folder}{name}{slash}"));
        }
    }
    names.sort_unstable();
    Ok(names)
}

/// Keeps the order of the server. SeaweedFS lists `npm/` before `npm-eu/`, unlike S3.
pub(super) async fn keys(bucket: &Bucket, after: &str) -> Result<Vec<ListedEntry>, Cause> {
    let prefix = bucket.key("");
    let list = bucket.client.list_objects_v2().bucket(&bucket.name);
    let request = list.prefix(&prefix).start_after(bucket.key(after));
    let mut page = request.clone().send().await.map_err(|error| bucket.explain(error))?;
    // A page can be empty before the end, for example after many deletions.
    let mut token = None;
    while page.contents().is_empty()
        && page.next_continuation_token.is_some()
        && page.next_continuation_token != token
    {
        token = page.next_continuation_token;
        page = request
            .clone()
            .set_continuation_token(token.clone())
            .send()
            .await
            .map_err(|error| bucket.explain(error))?;
    }

    // A server that ignores `start-after` must cause neither an endless loop nor an incomplete list.
    let start = bucket.key(after);
    let repeated = page.contents().iter().position(|object| object.key() == Some(&start));
    let new = &page.contents()[repeated.map_or(0, |place| place + 1)..];
    if new.is_empty() && page.is_truncated == Some(true) {
        return Err("the store does not continue a list (upgrade it to a version that supports `start-after`)".into());
    }

    let entries = new.iter().filter_map(|object| {
        let name = object.key()?.strip_prefix(&prefix)?;
        let modified = SystemTime::try_from(*object.last_modified()?).ok()?;
        let bytes = object.size()?.cast_unsigned();
        Some(entry(name.to_owned(), bytes, modified))
    });
    Ok(entries.collect())
}

fn entry(name: String, bytes: u64, modified: SystemTime) -> ListedEntry {
    let elapsed = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
    ListedEntry { name, bytes, modified_ms: u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RecordStore;
    use crate::faulty_s3::{Call, Fault, FaultyS3};

    /// Lists a bucket that answers with these pages, each of which has one name or none.
    async fn listed(pages: &[&str]) -> Option<Vec<String>> {
        let server = FaultyS3::start();
        for name in pages {
            let contents = match *name {
                "" => String::new(),
                _ => format!(
                    "<Contents><Key>shop/public/{name}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
                ),
            };
            let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken>";
            server.fail(
                Call::Other,
                Fault::Answers(
                    200,
                    format!("<ListBucketResult>{more}{contents}</ListBucketResult>"),
                ),
            );
        }
        let all = server.store(None).public_records().list_all().await.ok()?;
        Some(all.into_iter().map(|entry| entry.name).collect())
    }

    #[tokio::test]
    async fn the_list_of_a_bucket_is_complete_or_fails() {
        assert_eq!(listed(&["npm/1", "npm-eu/1"]).await.unwrap(), ["npm/1", "npm-eu/1"]);
        assert_eq!(listed(&["a", "", "b"]).await.unwrap(), ["a", "b"]);
        assert_eq!(listed(&["a", "a"]).await, None);
        assert_eq!(listed(&["a", "", ""]).await, None);
    }

    #[tokio::test]
    async fn pages_have_each_entry_once_and_in_order() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("a/b")).unwrap();
        let mut names = Vec::from_iter((0..LISTED_MAX).map(|it| format!("a/b/{it}")));
        names.extend(["a-b", "a/b.c", "a/c", "ab"].map(str::to_owned));
        names.sort_unstable();
        for name in names.iter().map(String::as_str).chain(["a/.lock"]) {
            fs::write(root.path().join(name), "").unwrap();
        }

        let record_store = RecordStore::directory(root.path().to_owned());
        assert_eq!(record_store.list("").await.unwrap().len(), LISTED_MAX);
        let all = record_store.list_all().await.unwrap();
        assert_eq!(Vec::from_iter(all.into_iter().map(|it| it.name)), names);
    }
}
