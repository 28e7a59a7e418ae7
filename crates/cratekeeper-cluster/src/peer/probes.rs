//! Calls with which a node compares its condition with those of the others.

use bytes::Bytes;
use cratekeeper_wire::pb::peer as pb;
use cratekeeper_wire::pb::peer::peer_client::PeerClient;
use tokio::time::Instant;
use tonic::Status;

use super::client::PeerNetwork;
use super::dial::{Dialer, Purpose, describe, within};
use super::identity::{Stamp, stamped};
use super::reports::AppliedReport;
use crate::condition::Fault;
use crate::identity::Identity;
use crate::raft_types::Member;

/// Padding that exceeds a jumbo frame.
static PADDING: [u8; 10 * 1024] = [0; _];

impl Dialer {
    /// Asks a node of release 0.7.0 for the level in force, which its `hello` lacks. This works before Raft starts here. The error describes what failed.
    pub(crate) async fn feature_level(
        &self,
        me: &Identity,
        address: &str,
        there: &pb::HelloReply,
        deadline: Instant,
    ) -> Result<u32, String> {
        let failed = |status: Status| describe(&status);
        let mut client = PeerClient::new(self.channel(address, Purpose::Control).map_err(failed)?);
        let stamp = Stamp::new(me, there.node, &there.incarnation).map_err(failed)?;
        let status = client.status(stamped(&stamp, pb::StatusRequest::default()));
        within(deadline, status).await.map(|status| status.feature_level).map_err(failed)
    }
}

impl PeerNetwork {
    /// Asks a node about itself. `own` is the fault of this node.
    pub(crate) async fn report(
        &self,
        node: u64,
        at: &Member,
        own: Option<Fault>,
        deadline: Instant,
    ) -> Result<AppliedReport, Status> {
        let test_writes = own == Some(Fault::BlobWrites);
        let request = pb::ProbeRequest { test_writes, padding: Bytes::new() };
        // No large message can block this connection.
        self.probe(node, at, Purpose::Control, request, deadline).await
    }

    /// Sends a large message there and back.
    pub(crate) async fn echo(
        &self,
        node: u64,
        at: &Member,
        deadline: Instant,
    ) -> Result<(), Status> {
        let request =
            pb::ProbeRequest { test_writes: false, padding: Bytes::from_static(&PADDING) };
        self.probe(node, at, Purpose::Echo, request, deadline).await.map(drop)
    }

    async fn probe(
        &self,
        node: u64,
        at: &Member,
        purpose: Purpose,
        request: pb::ProbeRequest,
        deadline: Instant,
    ) -> Result<AppliedReport, Status> {
        let (mut client, stamp) = self.client(node, at, purpose)?;
        let reply = within(deadline, client.probe(stamped(&stamp, request))).await?;
        Ok(reply.report.unwrap_or_default().into())
    }
}
