//! The time between the announcement that this node will be removed, and its removal. The node reports not ready, but is still a member, so it
//! answers all requests correctly while its clients move to other nodes. The leader repeats the announcement until the server has released them.

use std::time::Duration;

use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::node::Node;
use crate::serving::Observation;

/// The announcement that this node will be removed. The leader waits for a limited time until it is dropped.
#[derive(Debug)]
pub struct RemovalNotice(oneshot::Sender<()>);

impl RemovalNotice {
    /// Resolves if the removal does not happen. The node is then ready again.
    pub async fn withdrawn(&mut self) {
        self.0.closed().await;
    }
}

#[derive(Default)]
pub(crate) struct Notices {
    subscriber: Option<mpsc::UnboundedSender<RemovalNotice>>,
    current: Option<Announced>,
}

struct Announced {
    expires: Instant,
    /// Closed when the subscriber has dropped its notice.
    held: oneshot::Receiver<()>,
}

impl Node {
    /// See `Cluster::removal_notices`.
    pub(crate) fn subscribe_to_removal(&self) -> mpsc::UnboundedReceiver<RemovalNotice> {
        let (subscriber, notices) = mpsc::unbounded_channel();
        self.removal_notices.lock().subscriber = Some(subscriber);
        notices
    }

    /// Called when the leader announces the removal of this node, or repeats that. Returns true while clients may still need the node.
    pub(crate) fn expect_removal(&self, valid_for: Duration) -> bool {
        let expires = Instant::now() + valid_for;
        let mut notices = self.removal_notices.lock();
        if let Some(announced) = &mut notices.current {
            announced.expires = expires;
            return announced.held.try_recv() == Err(TryRecvError::Empty);
        }
        let (notice, held) = oneshot::channel();
        let subscriber = notices.subscriber.as_ref();
        if subscriber.is_none_or(|to| to.send(RemovalNotice(notice)).is_err()) {
            return false;
        }
        notices.current = Some(Announced { expires, held });
        self.observe(Observation::RemovalExpected(true));
        drop(notices);
        tracing::info!("this node will be removed from its cluster, and now reports not ready");
        true
    }

    /// Makes this node ready again if the leader has neither repeated its announcement nor begun the removal.
    pub(crate) fn withdraw_expired_notice(&self) {
        if self.is_leaving() {
            return;
        }
        let mut notices = self.removal_notices.lock();
        let expired = notices.current.take_if(|it| it.expires <= Instant::now());
        if expired.is_none() {
            return;
        }
        self.observe(Observation::RemovalExpected(false));
        drop(notices);
        tracing::info!("this node was not removed, and continues");
    }
}
