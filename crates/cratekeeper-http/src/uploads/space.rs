//! Shares the directory for uploads between accounts. All formats except crates use it. Crates have their own slots.

use std::collections::HashMap;
use std::sync::Arc;

use cratekeeper_domain::Login;
use cratekeeper_services::app::App;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::error::ApiError;
use crate::limits::{
    IMAGE_UPLOAD_MIB, RETRY_AFTER_SECONDS, UPLOAD_SPACE_WAIT_MAX, UPLOADS_MIB_MAX,
};
use crate::request::caller::Caller;

/// The directory, in MiB. An account never gets more than it leaves to the others, so one with slow uploads cannot block them. Alone, it can use
/// half of the directory.
#[derive(Clone, Default)]
pub struct UploadSpace(Arc<Space>);

#[derive(Default)]
struct Space {
    taken: Mutex<HashMap<Login, u32>>,
    freed: Notify,
}

/// Space for an upload. It is free again when this is dropped.
pub struct TakenSpace {
    space: Arc<Space>,
    login: Login,
    mib: u32,
}

impl UploadSpace {
    /// Waits for free space.
    pub async fn take(&self, login: &Login, mib: u32) -> Result<TakenSpace, ApiError> {
        let mib = mib.min(UPLOADS_MIB_MAX);
        let taking = async {
            loop {
                let freed = self.0.freed.notified();
                if let Some(taken) = self.try_take(login, mib) {
                    return taken;
                }
                freed.await;
            }
        };
        if let Ok(taken) = timeout(UPLOAD_SPACE_WAIT_MAX, taking).await {
            return Ok(taken);
        }
        if mib > free(&self.0.taken.lock()) {
            return Err(ApiError::unavailable(
                "this node is busy with other uploads. Nothing was stored; try again in a moment",
            ));
        }
        // Docker and containerd show the message of this status, and try again. With 503, containerd would not.
        let sentence = format!(
            "the account `{login}` has too many uploads in progress on this node. Nothing was stored; wait until some of them have finished"
        );
        Err(ApiError::too_many(sentence, RETRY_AFTER_SECONDS))
    }

    /// Waits until this node has enough resources for another upload that is written to an object while it arrives.
    pub(crate) async fn take_for_object(
        &self,
        app: &App,
        caller: &Caller,
    ) -> Result<TakenSpace, ApiError> {
        if !app.cluster.has_room() {
            return Err(ApiError::disk_full());
        }
        self.take(&caller.account.login, IMAGE_UPLOAD_MIB).await
    }

    fn try_take(&self, login: &Login, mib: u32) -> Option<TakenSpace> {
        let mut taken = self.0.taken.lock();
        let own = taken.get(login).copied().unwrap_or_default();
        if own + mib > free(&taken) {
            return None;
        }
        taken.insert(login.clone(), own + mib);
        Some(TakenSpace { space: Arc::clone(&self.0), login: login.clone(), mib })
    }
}

impl TakenSpace {
    /// Frees what an upload did not need. Clients often send a small file without its size.
    pub fn keep(&mut self, mib: u32) {
        let unused = self.mib.saturating_sub(mib);
        self.mib -= unused;
        self.space.free(&self.login, unused);
    }
}

impl Space {
    fn free(&self, login: &Login, mib: u32) {
        let mut taken = self.taken.lock();
        if let Some(own) = taken.get_mut(login) {
            *own -= mib;
            if *own == 0 {
                taken.remove(login);
            }
        }
        drop(taken);
        self.freed.notify_waiters();
    }
}

fn free(taken: &HashMap<Login, u32>) -> u32 {
    UPLOADS_MIB_MAX.saturating_sub(taken.values().sum())
}

impl Drop for TakenSpace {
    fn drop(&mut self) {
        self.space.free(&self.login, self.mib);
    }
}

#[cfg(test)]
mod tests {
    use axum::response::IntoResponse;
    use http::StatusCode;
    use tokio::time::Instant;

    use super::*;
    use crate::error::{ErrorBody, ErrorKind, render, with_detail};

    fn login(name: &str) -> Login {
        Login::parse(name).expect("valid")
    }

    /// Begins as many uploads as the account can have now.
    fn fill(space: &UploadSpace, login: &Login) -> Vec<TakenSpace> {
        std::iter::from_fn(|| space.try_take(login, IMAGE_UPLOAD_MIB)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn uploads_wait_until_there_is_space() {
        let (space, alice) = (UploadSpace::default(), login("alice"));
        let all = space.take(&alice, UPLOADS_MIB_MAX + 1).await;
        let all = all.expect("the whole directory is free");
        let bob = login("bob");
        let refused = space.take(&bob, 1).await.map(drop).expect_err("there is no more");
        assert_eq!(refused.kind(), ErrorKind::Unavailable);
        let asked = Instant::now();
        let (waited, ()) = tokio::join!(space.take(&bob, 1), async {
            tokio::task::yield_now().await;
            drop(all);
        });
        assert!(waited.is_ok() && asked.elapsed() < UPLOAD_SPACE_WAIT_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn a_small_upload_of_unknown_size_frees_the_rest() {
        let (space, alice) = (UploadSpace::default(), login("alice"));
        let quarter = UPLOADS_MIB_MAX / 4;
        let mut both = [quarter; 2].map(|mib| space.try_take(&alice, mib).expect("free"));
        assert!(space.try_take(&alice, 1).is_none());
        both[0].keep(1);
        assert!(space.take(&alice, 1).await.is_ok());
        drop(both);
        assert!(space.0.taken.lock().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn one_account_cannot_block_the_others() {
        let space = UploadSpace::default();
        let alice = login("alice");
        let of_alice = fill(&space, &alice);
        assert_eq!(of_alice.len(), 32, "half of all slots");
        let refused = space.take(&alice, IMAGE_UPLOAD_MIB).await.map(drop);
        let refused = refused.expect_err("too many").into_response();
        let response = render(refused, "", ErrorBody::Json(with_detail));
        assert_eq!(response.status(), StatusCode::TOO_MANY_REQUESTS);
        assert_eq!(response.headers()["retry-after"], "5");

        // Even together with others.
        let more = ["bob", "carol", "dan"].map(|name| fill(&space, &login(name)));
        assert_eq!(more.each_ref().map(Vec::len), [16, 8, 4]);
        assert!(space.take(&login("erin"), IMAGE_UPLOAD_MIB).await.is_ok());
        drop(of_alice);
        assert_eq!(space.0.taken.lock().len(), 3);
        assert!(space.take(&alice, IMAGE_UPLOAD_MIB).await.is_ok());
    }
}
