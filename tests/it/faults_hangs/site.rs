//! Three nodes that require tokens, behind HAProxy, with everything that they wait for.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use cratekeeper_tests::lab::{self, FaultyStore, SmallDisk};
use cratekeeper_tests::{
    Cluster, IdentityProvider, Node, Process, S3Server, Scratch, Store, Upstream, WebhookReceiver,
    signing_in,
};
use serde_json::json;
use tokio::task::JoinSet;

use super::dns::NamedBucket;
use super::hang::Hang;

/// The node whose data directory can hang.
pub(super) const DISK_NODE: usize = 1;

pub(super) struct Site {
    /// Before the cluster, because it must be unmounted before the test's directory is deleted.
    pub(super) disk: Option<SmallDisk>,
    pub(super) cluster: Cluster,
    pub(super) s3: S3Server,
    /// One for each node, if the bucket fails for single nodes.
    pub(super) bucket_proxies: Vec<FaultyStore>,
    pub(super) named_bucket: Option<NamedBucket>,
    pub(super) upstream: Upstream,
    pub(super) provider: IdentityProvider,
    pub(super) issuer: IdentityProvider,
    pub(super) webhook: WebhookReceiver,
    pub(super) collector: WebhookReceiver,
    pub(super) log_readers: Vec<Process>,
    _forwarder: Option<JoinSet<()>>,
}

impl Site {
    /// There is one disk, so `hangs` can name only one kind.
    pub(super) async fn start(hangs: &[Hang]) -> Site {
        let scratch = Scratch::new();
        let (s3, upstream) = (S3Server::start(&scratch).await, Upstream::start().await);
        let (webhook, collector) = (WebhookReceiver::start().await, WebhookReceiver::start().await);
        let (provider, issuer) = (IdentityProvider::start().await, IdentityProvider::start().await);
        provider.set_person(&json!({"sub": "1", "preferred_username": "alice"}));
        let named_bucket = hangs.contains(&Hang::Dns).then(|| NamedBucket::start(&scratch, &s3));
        let volume = scratch.path().join("volume");
        let disk =
            hangs.iter().any(|hang| hang.is_of_disk()).then(|| SmallDisk::mount(&volume, 8192));

        let mut bucket_proxies = Vec::new();
        if hangs.iter().any(|hang| matches!(hang, Hang::LeaderBucket | Hang::FollowerBucket)) {
            for _ in 0..3 {
                bucket_proxies
                    .push(FaultyStore::in_front_of(&s3.endpoint(), Ipv4Addr::LOCALHOST).await);
            }
        }

        let mut setup = signing_in(3, &provider)
            .balanced()
            .store(if hangs.contains(&Hang::PackageDisk) { Store::Disk } else { s3.store() })
            // New crates stand for all uncached files.
            .set("cache.prefetch_crates", false)
            .set("upstream.crates-io", upstream.settings())
            .set("issuer.ci", issuer.issuer_settings())
            .set("webhook.ci", webhook.settings());
        if hangs.iter().any(|hang| matches!(hang, Hang::LeaderPackets | Hang::FollowerPackets)) {
            setup = setup.in_networks(lab::bridge().expect("faults can be injected"));
        }

        let (mut log_readers, mut forwarder) = (Vec::new(), None);
        let configure = |cluster: &mut Cluster| {
            if cluster.bridge.is_some() {
                let urls =
                    [s3.endpoint(), upstream.url(), provider.url(), issuer.url(), webhook.url()];
                forwarder = Some(lab::forward_loopback(cluster, &urls));
            }
            for (place, node) in cluster.nodes.iter_mut().enumerate() {
                let on_disk = |name: &str| volume.join(name).display().to_string();
                for hang in hangs {
                    match hang {
                        Hang::FollowerDisk | Hang::LeaderDisk if place == DISK_NODE => {
                            node.live_in(&volume.join("data"))
                        }
                        Hang::CacheDisk => use_cache(node, &on_disk(&node.name)),
                        Hang::PackageDisk => node.set("tarballs.directory", on_disk("packages")),
                        Hang::LeaderBucket | Hang::FollowerBucket => {
                            node.set("tarballs.endpoint", bucket_proxies[place].endpoint())
                        }
                        Hang::Dns => named_bucket.as_ref().expect("a named bucket").configure(node),
                        Hang::Log => log_readers.push(read_log(node, &cluster.scratch)),
                        Hang::Traces => export_traces(node, &collector),
                        _ => {}
                    }
                }
            }
        };

        let cluster = setup.start_in_with(scratch, configure).await;
        Site {
            disk,
            cluster,
            s3,
            bucket_proxies,
            named_bucket,
            upstream,
            provider,
            issuer,
            webhook,
            collector,
            log_readers,
            _forwarder: forwarder,
        }
    }

    pub(super) fn nodes_except(&self, places: &[usize]) -> Vec<&Node> {
        let others = (0..self.cluster.nodes.len()).filter(|place| !places.contains(place));
        others.map(|place| &self.cluster.nodes[place]).collect()
    }
}

/// A cache that is in use has all its folders. Deleting a file in a missing one would not hang.
fn use_cache(node: &mut Node, directory: &str) {
    for folder in 0..=u8::MAX {
        fs::create_dir_all(format!("{directory}/{folder:02x}")).expect("it is writable");
    }
    node.set("cache.directory", directory);
}

/// Sends the output of a node through a pipe, and returns the process that reads it.
fn read_log(node: &mut Node, scratch: &Scratch) -> Process {
    let pipe = format!("{}/{}.pipe", scratch.path().display(), node.name);
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo starts").success());
    node.start_through(&["sh", "-c", r#"exec "$@" >"$0" 2>&1"#, &pipe].map(str::to_owned));
    Process::start("cat", Path::new("cat"), [pipe], &scratch.log(&node.name))
}

fn export_traces(node: &mut Node, collector: &WebhookReceiver) {
    node.env("OTEL_EXPORTER_OTLP_ENDPOINT", &collector.url());
    node.env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
    node.env("OTEL_BSP_SCHEDULE_DELAY", "500");
    node.env("OTEL_BSP_MAX_QUEUE_SIZE", "64");
}
