//! Brings an empty node into a cluster. It founds one if it is configured to and no peer belongs to a cluster. Otherwise it joins. Founding
//! happens only once: all peers must report an empty data directory, and the tarball store is claimed first.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{
    Actor, InstallationCommand, Login, NEWEST_LEVEL, NewCluster, StreamId, StreamState, TokenHash,
    TokenId,
};
use cratekeeper_faults::point;
use cratekeeper_state::FoldedStream;
use cratekeeper_wire::pb::peer as pb;
use tokio::time::{Instant, sleep_until};

use crate::RELEASE;
use crate::api::{ExecuteError, NodeRole, Request, StoreOwner, StoreProblem};
use crate::identity::Identity;
use crate::node::membership::feature_level;
use crate::node::startup::lookup::{HELLO_TIMEOUT, ask_who_is_there};
use crate::node::startup::older_releases::too_old_to_join;
use crate::node::startup::restore::take_over;
use crate::node::startup::volume::Volume;
use crate::node::{JoinedNode, Node, storage};
use crate::raft_types;
use cratekeeper_base::with_causes;

const RETRY_INTERVAL: Duration = Duration::from_millis(200);
const JOIN_TIMEOUT: Duration = Duration::from_secs(20);
const FOUNDING_TIMEOUT: Duration = Duration::from_secs(30);

impl Node {
    /// Founds a cluster, with the history of a backup if `options.restore` is set. Returns `None` if the tarball store does not answer yet.
    async fn found(self: &Arc<Node>, cluster: &str) -> Result<Option<Identity>, String> {
        let Some(restore) = &self.options.restore else {
            let founder = self.file.lock().incarnation.clone();
            let owner =
                StoreOwner { cluster: cluster.to_owned(), history: None, founder: Some(founder) };
            match self.options.tarball_store.claim(owner).await {
                Ok(()) => {}
                Err(StoreProblem::Unavailable(why)) => {
                    self.report_waiting(why);
                    return Ok(None);
                }
                Err(problem) => return Err(problem.to_string()),
            }
            point!("founding-claimed");
            return self.become_member(cluster, 1).map(Some);
        };
        let log = self.log.lock().clone();
        let volume = Volume {
            options: &self.options,
            file: &self.file,
            state: &self.state,
            log: log.ok_or("this node is already a member")?,
        };
        take_over(volume, restore, cluster).await?;
        let identity = self.file.lock().identity();
        identity.map(Some).ok_or_else(|| "the file NODE is incomplete".to_owned())
    }

    pub(crate) async fn found_or_join(
        self: &Arc<Node>,
        cluster: &str,
        peers: &[String],
    ) -> Result<Identity, String> {
        while !self.stopping.is_cancelled() {
            let there = ask_who_is_there(&self.dialer, &self.options, peers).await;
            match there.cluster {
                Some((address, other)) if other != cluster => {
                    return Err(format!(
                        "the peer at {address} belongs to the cluster `{other}`, but this node is configured to found `{cluster}`; correct cluster.peers or cluster.id"
                    ));
                }
                Some(_) => return self.join(peers.to_vec(), Some(cluster)).await,
                None if there.unclear.is_empty() => {
                    if let Some(identity) = self.found(cluster).await? {
                        return Ok(identity);
                    }
                }
                None => self.report_waiting(format!(
                    "a cluster is bootstrapped only when every configured peer reports that it belongs to none; {}",
                    there.unclear.join("; ")
                )),
            }
            sleep_until(Instant::now() + RETRY_INTERVAL).await;
        }
        Err("the node was stopped before it joined a cluster".to_owned())
    }

    /// Asks `peers` until a member admits this node. An invitation replaces `peers`. If a peer names the leader, the leader is asked next.
    pub(crate) async fn join(
        self: &Arc<Node>,
        mut peers: Vec<String>,
        expected: Option<&str>,
    ) -> Result<Identity, String> {
        let mut invitations = self.host.invitations.subscribe();
        while !self.stopping.is_cancelled() {
            if let Some(invitation) = invitations.borrow_and_update().clone() {
                peers = invitation.peers;
            }
            let mut reasons = Vec::new();
            for address in
                peers.clone().into_iter().filter(|address| *address != self.options.peer_address)
            {
                match self.ask_to_join(&address, expected).await? {
                    Asking::Joined(identity) => return Ok(identity),
                    Asking::Elsewhere(leader) => peers.insert(0, leader),
                    Asking::Later(why) => reasons.push(format!("{address}: {why}")),
                }
                peers.dedup();
            }
            if !reasons.is_empty() {
                self.report_waiting(reasons.join("; "));
            }
            tokio::select! {
                () = self.stopping.cancelled() => {}
                _ = invitations.changed() => {}
                () = sleep_until(Instant::now() + RETRY_INTERVAL) => {}
            }
        }
        Err("the node was stopped before it joined a cluster".to_owned())
    }

    async fn ask_to_join(
        self: &Arc<Node>,
        address: &str,
        expected: Option<&str>,
    ) -> Result<Asking, String> {
        let there = match self
            .dialer
            .hello(address, self.options.hello(), Instant::now() + HELLO_TIMEOUT)
            .await
        {
            Ok(there) => there,
            Err(why) => return Ok(Asking::Later(why.to_string())),
        };
        if let Some(why) = too_old_to_join(&there) {
            return Ok(Asking::Later(why));
        }
        let Some(cluster) = there.cluster else {
            return Ok(Asking::Later("it is not in a cluster yet".to_owned()));
        };
        if let Some(expected) = expected.filter(|expected| *expected != cluster) {
            return Err(format!(
                "the peer at {address} belongs to the cluster `{cluster}`, but this node is configured for `{expected}`; correct cluster.peers or cluster.id"
            ));
        }
        // A member that is still starting knows neither the leader nor the history.
        if there.leader.is_none() {
            return Ok(Asking::Later("it knows no leader yet".to_owned()));
        }
        // From now on this node rejects certificates of other clusters, even from the leader of this one.
        self.dialer.belong_to(&cluster)?;
        // Check this before the request to join: a node that cannot reach its tarballs must not become a member.
        let checked = self.options.tarball_store.check(StoreOwner {
            cluster,
            history: there.history,
            founder: None,
        });
        match checked.await {
            Ok(()) => {}
            Err(StoreProblem::Refused(why)) => return Err(why),
            Err(problem) => return Ok(Asking::Later(problem.to_string())),
        }
        let join = pb::JoinRequest {
            incarnation: self.file.lock().incarnation.clone(),
            name: self.options.name.clone(),
            address: self.options.peer_address.clone(),
            release: RELEASE.to_owned(),
            reader: self.options.role == NodeRole::Reader,
            feature_level_max: Some(NEWEST_LEVEL),
        };
        let reply = match self.dialer.join(address, join, Instant::now() + JOIN_TIMEOUT).await {
            Ok(reply) => reply,
            Err(why) => return Ok(Asking::Later(why)),
        };
        match reply.outcome {
            Some(pb::join_reply::Outcome::Joined(joined)) => {
                point!("join-admitted");
                let identity = self.become_member(&joined.cluster, joined.node)?;
                Ok(Asking::Joined(identity))
            }
            Some(pb::join_reply::Outcome::Refused(why)) => Err(why),
            Some(pb::join_reply::Outcome::Later(why)) => Ok(Asking::Later(why)),
            Some(pb::join_reply::Outcome::NotLeader(pb::NotLeader { leader: Some(leader) })) => {
                Ok(Asking::Elsewhere(leader.address))
            }
            Some(pb::join_reply::Outcome::NotLeader(_)) | None => {
                Ok(Asking::Later("it knows no leader".to_owned()))
            }
        }
    }

    /// Permanently assigns this volume to `node`.
    fn become_member(&self, cluster: &str, node: u64) -> Result<Identity, String> {
        let mut file = self.file.lock();
        file.become_node(&self.options.data_dir, cluster, node)
            .map_err(|error| with_causes(&storage("write the file NODE", error)))?;
        file.identity().ok_or_else(|| "the file NODE is incomplete".to_owned())
    }

    /// Completes the founding. Idempotent: after a crash at any point, the next start completes it.
    pub(crate) async fn finish_founding(
        self: &Arc<Node>,
        member: &JoinedNode,
        admin: &Login,
        token: &TokenId,
        hash: &TokenHash,
    ) -> Result<(), String> {
        let initialized = member.raft.is_initialized().await.map_err(|error| error.to_string())?;
        if !initialized {
            let me = self.as_member(&member.identity);
            let members = std::collections::BTreeMap::from([(member.identity.node, me)]);
            member
                .raft
                .initialize(members)
                .await
                .map_err(|error| format!("cannot bootstrap the cluster: {error}"))?;
            point!("founding-initialized");
        }
        let look = || self.state.folded(&StreamId::Installation);
        let is_finished = |seen: &FoldedStream| matches!(&*seen.state, StreamState::Installation(Some(found)) if !found.nodes.is_empty());
        let mut installation = look().map_err(|error| with_causes(&error))?;
        if !is_finished(&installation) {
            // After a power cut, the founding may be in the log but not in the state. Apply the log first, so that the cluster is not
            // founded again with another history id.
            let deadline = Instant::now() + FOUNDING_TIMEOUT;
            let _ = self.barrier(deadline).await;
            installation = look().map_err(|error| with_causes(&error))?;
        }
        if is_finished(&installation) {
            return Ok(());
        }
        let found = InstallationCommand::Found(NewCluster {
            cluster: member.identity.cluster.clone(),
            history: uuid::Uuid::new_v4().to_string(),
            admin: admin.clone(),
            token: token.clone(),
            hash: *hash,
            feature_level: feature_level::highest_supported(&self.options),
        });
        if installation.position == 0 {
            self.execute_for_the_cluster(found).await.map_err(|error| with_causes(&error))?;
            point!("founding-told");
        }
        let admit =
            InstallationCommand::AdmitNode { incarnation: member.identity.incarnation.clone() };
        self.execute_for_the_cluster(admit).await.map_err(|error| with_causes(&error))?;
        tracing::info!(cluster = member.identity.cluster, "cluster founded");
        Ok(())
    }

    pub(crate) async fn execute_for_the_cluster(
        self: &Arc<Node>,
        command: InstallationCommand,
    ) -> Result<(), ExecuteError> {
        let request = Request::new(Actor::default(), command);
        self.execute(request, Instant::now() + FOUNDING_TIMEOUT).await.map(drop)
    }

    fn as_member(&self, identity: &Identity) -> raft_types::Member {
        raft_types::Member {
            address: self.options.peer_address.clone(),
            incarnation: identity.incarnation.clone(),
            name: self.options.name.clone(),
            role: self.options.role,
        }
    }
}

enum Asking {
    Joined(Identity),
    Elsewhere(String),
    Later(String),
}
