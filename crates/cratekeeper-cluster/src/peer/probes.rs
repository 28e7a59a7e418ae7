//! Calls with which a node compares its condition with those of the others.

use bytes::Bytes;
use cratekeeper_wire::pb::peer as pb;
use tokio::time::Instant;
use tonic::{Code, Status};

use super::client::PeerNetwork;
use super::dial::{Purpose, within};
use super::identity::stamped;
use super::reports::AppliedReport;
use crate::condition::Fault;
use crate::raft_types::Member;

/// Padding that exceeds a jumbo frame.
static PADDING: [u8; 10 * 1024] = [0; _];

impl PeerNetwork {
    /// Asks a node about itself. `None` means that its release cannot answer. `own` is the fault of this node.
    pub(crate) async fn report(
        &self,
        node: u64,
        at: &Member,
        own: Option<Fault>,
        deadline: Instant,
    ) -> Result<Option<AppliedReport>, Status> {
        let test_writes = own == Some(Fault::BlobWrites);
        let request = pb::ProbeRequest { test_writes, padding: Bytes::new() };
        // No large message can block this connection.
        self.probe(node, at, Purpose::Control, request, deadline).await
    }

    /// Sends a large message there and back. With an older release, that succeeds without a test.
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
    ) -> Result<Option<AppliedReport>, Status> {
        let (mut client, stamp) = self.client(node, at, purpose)?;
        match within(deadline, client.probe(stamped(&stamp, request))).await {
            Ok(reply) => Ok(reply.report.map(AppliedReport::from)),
            Err(status) if status.code() == Code::Unimplemented => Ok(None),
            Err(status) => Err(status),
        }
    }
}
