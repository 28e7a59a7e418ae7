//! Records the `info` of gems that other gems need. Bundler requests those of all listed versions, also with a lock file, and fails if one is missing.
//! So a version that becomes old enough during an outage would stop builds that do not even use it.

use std::collections::BTreeSet;

use cratekeeper_base::SizedCache;
use cratekeeper_domain::PublicId;
use cratekeeper_formats::gem::public::needed_gems;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::documents::{Documents, Need, Reload, inventory};
use super::work::UNPACKING;
use crate::failure::{FailureKind, MirrorFailure};

/// Maximum number of gems that wait. Others are noted again with the next request.
const WAITING_MAX: usize = 10_000;
/// Maximum number of gems that are looked up because of one. That is several times what the largest frameworks need.
const FOLLOWED_MAX: usize = 2_000;

#[derive(Default)]
pub struct GemDependencies {
    waiting: Mutex<BTreeSet<PublicId>>,
    noted: Notify,
}

impl GemDependencies {
    /// Call this when a client has read the `info` of a gem. Does not wait.
    pub fn note(&self, id: PublicId) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < WAITING_MAX && waiting.insert(id) {
            self.noted.notify_one();
        }
    }

    /// Sends one request at a time. Never returns.
    pub(super) async fn maintain(&self, documents: &Documents) {
        let complete = SizedCache::<PublicId, u64>::default();
        loop {
            let next = self.waiting.lock().pop_first();
            let Some(id) = next else {
                self.noted.notified().await;
                continue;
            };
            let stored = documents.stored(&id, Reload::IfNeeded).await;
            let revision = stored.ok().flatten().map(|document| document.revision);
            let changed = revision.filter(|it| complete.peek(&id) != Some(*it));
            if let Some(revision) = changed
                && follow(documents, &id).await.is_ok()
            {
                complete.put(id, revision);
            }
        }
    }
}

/// Gets the documents that are missing for this gem, and those that they need in turn.
async fn follow(documents: &Documents, id: &PublicId) -> Result<(), MirrorFailure> {
    let (mut open, mut seen) = (vec![id.clone()], BTreeSet::new());
    while let Some(gem) = open.pop() {
        for name in needed_by(documents, gem).await? {
            let needed = PublicId::new(id.upstream().clone(), id.format(), &name);
            let is_new = seen.len() < FOLLOWED_MAX && seen.insert(name);
            let Some(needed) = needed.ok().filter(|_| is_new) else {
                continue;
            };
            match fetch_if_missing(documents, &needed).await {
                Ok(true) => open.push(needed),
                // Private names fail in this way, too, and reach no upstream.
                Err(failure) if failure.kind != FailureKind::Missing => return Err(failure),
                Ok(false) | Err(_) => {}
            }
        }
    }
    Ok(())
}

/// Returns whether the document is new.
async fn fetch_if_missing(documents: &Documents, id: &PublicId) -> Result<bool, MirrorFailure> {
    if documents.stored_versions(id).await?.is_some() {
        return Ok(false);
    }
    documents.versions(id, Need::Fresh).await.map(|_| true)
}

async fn needed_by(documents: &Documents, id: PublicId) -> Result<BTreeSet<String>, MirrorFailure> {
    let Some(document) = documents.stored(&id, Reload::IfNeeded).await? else {
        return Ok(BTreeSet::new());
    };
    let reading = UNPACKING.run(move || document.open(&id, |it| inventory(it).map(needed_gems)));
    let read = reading.await.ok().and_then(Result::ok);
    let needed = read.ok_or_else(MirrorFailure::interrupted)?;
    Ok(needed.unwrap_or_default())
}
