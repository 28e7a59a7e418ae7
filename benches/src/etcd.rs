//! Three members of Debian's etcd, the baseline for replicated changes, and a client for its `Put` call.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use http::uri::PathAndQuery;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic_prost::ProstCodec;

use super::peer_tls::PeerTls;
use super::process::{Process, free_address, listening};

#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PutReply {}

pub(crate) struct Etcd {
    clients: Vec<SocketAddr>,
    _members: Vec<Process>,
}

impl Etcd {
    /// The members use mutual TLS, like the nodes.
    pub(crate) async fn start(scratch: &Path, tls: &PeerTls) -> anyhow::Result<Etcd> {
        let program = PathBuf::from("/usr/bin/etcd");
        let mut places = Vec::new();
        for number in 1..=3 {
            places.push((format!("m{number}"), free_address()?, free_address()?));
        }
        let cluster: Vec<String> =
            places.iter().map(|(name, _, peer)| format!("{name}=https://{peer}")).collect();
        let mut members = Vec::new();
        for (name, client, peer) in &places {
            let arguments = [
                format!("--name={name}"),
                format!("--data-dir={}", scratch.join(format!("etcd-{name}")).display()),
                format!("--listen-client-urls=http://{client}"),
                format!("--advertise-client-urls=http://{client}"),
                format!("--listen-peer-urls=https://{peer}"),
                format!("--initial-advertise-peer-urls=https://{peer}"),
                format!("--initial-cluster={}", cluster.join(",")),
                format!("--peer-trusted-ca-file={}", tls.ca.display()),
                format!("--peer-cert-file={}", tls.certificate.display()),
                format!("--peer-key-file={}", tls.key.display()),
                "--peer-client-cert-auth".to_owned(),
                "--initial-cluster-state=new".to_owned(),
                "--log-level=error".to_owned(),
            ];
            let log = scratch.join(format!("etcd-{name}.log"));
            members.push(Process::start(&program, &arguments, None, &log)?);
        }
        for (_, client, _) in &places {
            listening(*client).await?;
        }
        let etcd = Etcd {
            clients: places.iter().map(|(_, client, _)| *client).collect(),
            _members: members,
        };
        etcd.wait_for_a_leader().await?;
        Ok(etcd)
    }

    async fn wait_for_a_leader(&self) -> anyhow::Result<()> {
        for _ in 0..200 {
            if let Ok(mut client) = self.client(0).await
                && client.put(Bytes::from_static(b"ready"), Bytes::new()).await.is_ok()
            {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!("etcd has no leader");
    }

    /// Connects a client. Clients are distributed over the members.
    pub(crate) async fn client(&self, number: usize) -> anyhow::Result<EtcdClient> {
        let address = self.clients[number % self.clients.len()];
        let channel = Endpoint::new(format!("http://{address}"))?.connect().await?;
        Ok(EtcdClient { grpc: Grpc::new(channel) })
    }
}

pub(crate) struct EtcdClient {
    grpc: Grpc<Channel>,
}

impl EtcdClient {
    pub(crate) async fn put(&mut self, key: Bytes, value: Bytes) -> anyhow::Result<()> {
        self.grpc.ready().await?;
        let call = tonic::Request::new(PutRequest { key, value });
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Put");
        let _: tonic::Response<PutReply> =
            self.grpc.unary(call, path, ProstCodec::<PutRequest, PutReply>::default()).await?;
        Ok(())
    }
}
