//! Measures pulls of public images, compared with Debian's docker-registry as a cache of the same upstream.

use std::collections::HashMap;
use std::convert::Infallible;
use std::future::ready;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use anyhow::bail;
use bytes::Bytes;
use futures::future::try_join_all;
use http::{Method, Request, Response};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::{JoinSet, block_in_place};

use super::{
    CLIENTS, DockerRegistry, Image, LAYER_BYTES, LAYERS, MANIFEST, config, connect, digest,
};
use crate::Effort;
use crate::node::{Nodes, Setup};
use crate::process::{client_directory, output};
use crate::report::{Demand, Row};

/// Maximum number of pulls until a cache has stored all layers.
const FILLING_PULLS_MAX: usize = 50;

/// A public registry with one image in memory, under any name. It needs no token.
struct Upstream {
    http: SocketAddr,
    /// The number of `GET` requests for layers.
    downloads: Arc<AtomicU32>,
    _tasks: JoinSet<()>,
}

/// Who pulls.
#[derive(Clone, Copy)]
enum Clients {
    /// Like Docker and containerd, it verifies each layer and writes it to a file. With the format `oci`, it requests several at a time, as
    /// they do. With `dir`, version 1.9 requests one after another.
    Skopeo(&'static str),
    /// This many connections. Each requests one layer after another and discards it, so nearly all work is that of the server.
    Bare(usize),
}

/// The values of both sides, for each round.
#[derive(Default)]
struct Rounds {
    first_seconds: Vec<(f64, f64)>,
    requests: Vec<(f64, f64)>,
    later_seconds: Vec<(f64, f64)>,
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let layer_bytes = LAYER_BYTES / if effort.is_quick { 10 } else { 1 };
    let image = Image::with_layers_of(layer_bytes, "hub/library/measured", 1);
    let upstream = Upstream::start(&image).await?;
    let mut rows = Vec::new();
    for clients in
        [Clients::Skopeo("oci"), Clients::Skopeo("dir"), Clients::Bare(1), Clients::Bare(CLIENTS)]
    {
        let mut rounds = Rounds::default();
        for number in 0..4 * effort.rounds {
            // The side that begins changes, because the first one writes to a disk that has had time to rest.
            let order = [number % 2, 1 - number % 2];
            let round = rounds.add(effort, &upstream, &image, clients, order);
            Box::pin(round).await?;
        }
        rows.extend(rounds.rows(clients, (LAYERS * layer_bytes) >> 20));
    }
    Ok(rows)
}

impl Rounds {
    /// Starts both caches empty, and pulls through them.
    async fn add(
        &mut self,
        effort: &Effort,
        upstream: &Upstream,
        image: &Image,
        clients: Clients,
        order: [usize; 2],
    ) -> anyhow::Result<()> {
        let scratch = tempfile::tempdir()?;
        let url = format!("http://{}", upstream.http);
        let settings = format!(
            "hub = {{format = 'image', index = '{url}', contact = 'platform@example.com'}}"
        );
        let setup = Setup {
            nodes: 1,
            formats: &["image"],
            upstreams: Some(toml::from_str(&settings)?),
            is_public: true,
            ..Setup::default()
        };
        let nodes =
            Nodes::start(&effort.cratekeeper, &scratch.path().join("nodes"), &setup).await?;
        let proxy = format!("proxy: {{remoteurl: '{url}'}}\n");
        let baseline = DockerRegistry::start(scratch.path(), &proxy).await?;
        let sides = [nodes.nodes[0].http, baseline.http];
        let processes = [nodes.nodes[0].process()?, &baseline.process];

        let (mut first, mut requests) = ([0.0; 2], [0.0; 2]);
        for side in order {
            upstream.take_downloads();
            first[side] = pull(image, sides[side], clients).await?;
            processes[side].idle().await?;
            requests[side] = f64::from(upstream.take_downloads()) / LAYERS as f64;
            upstream.fill(image, sides[side]).await?;
            processes[side].idle().await?;
        }
        self.first_seconds.push(first.into());
        self.requests.push(requests.into());
        let mut later = [0.0; 2];
        for side in order {
            later[side] = pull(image, sides[side], clients).await?;
        }
        self.later_seconds.push(later.into());
        Ok(())
    }

    fn rows(&self, clients: Clients, mib: usize) -> [Row; 4] {
        let (who, first_demand) = match clients {
            Clients::Skopeo(format) => (format!("skopeo to `{format}:`"), Demand::AtMost(1.0)),
            Clients::Bare(1) => ("1 bare client".to_owned(), Demand::Nothing),
            Clients::Bare(count) => (format!("{count} bare clients"), Demand::Nothing),
        };
        let name = |what: &str| format!("{what}, {who}");
        let baseline = "docker-registry";
        let full = name(&format!("pull of a public image, {mib} MiB, full cache"));
        let (first, later) = (&self.first_seconds, &self.later_seconds);
        let most = self.requests.iter().map(|it| it.0).fold(0.0, f64::max);
        let once = Demand::AtMost(1.0);
        [
            Row::close(&full, baseline, later, once),
            Row::close(&name("the same, empty cache"), baseline, first, first_demand),
            Row::paired(
                name("downloads from the upstream"),
                "per layer",
                baseline,
                &self.requests,
                once,
            ),
            Row::alone(name("the same, in the worst round"), " per layer", &[most], once),
        ]
    }
}

/// Returns the seconds until all clients have the image.
async fn pull(image: &Image, address: SocketAddr, clients: Clients) -> anyhow::Result<f64> {
    // Otherwise, one side would wait for the disk because of what the other has written.
    block_in_place(|| output(&mut Command::new("sync")))?;
    let count = match clients {
        Clients::Bare(count) => count,
        Clients::Skopeo(format) => {
            return block_in_place(|| pull_with_skopeo(image, address, format));
        }
    };
    let began = Instant::now();
    let pulls = (0..count).map(async |_| image.pull(&mut connect(address).await?).await);
    try_join_all(pulls).await?;
    Ok(began.elapsed().as_secs_f64())
}

fn pull_with_skopeo(image: &Image, address: SocketAddr, format: &str) -> anyhow::Result<f64> {
    let directory = client_directory()?;
    let mut skopeo = Command::new("skopeo");
    skopeo
        .args([
            "--insecure-policy",
            "copy",
            "--quiet",
            "--dest-oci-accept-uncompressed-layers",
            "--src-no-creds",
            "--src-tls-verify=false",
        ])
        .arg(format!("docker://{address}/{}:latest", image.name))
        .arg(format!("{format}:{}", directory.path().display()));
    let began = Instant::now();
    output(&mut skopeo)?;
    Ok(began.elapsed().as_secs_f64())
}

impl Upstream {
    async fn start(image: &Image) -> anyhow::Result<Upstream> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (http, downloads) = (listener.local_addr()?, Arc::new(AtomicU32::new(0)));
        let manifest = image.manifest_bytes();
        let layers = image.layers.iter();
        let mut files: Files = layers.map(|it| (it.digest.clone(), it.bytes.clone())).collect();
        files.insert(config().digest, config().bytes);
        files.insert(digest(&manifest), manifest.clone());
        files.insert("latest".to_owned(), manifest);
        let (shared, mut tasks) = (Arc::new((files, Arc::clone(&downloads))), JoinSet::new());
        tasks.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let _ = stream.set_nodelay(true);
                let served = Arc::clone(&shared);
                let service = service_fn(move |request| {
                    ready(Ok::<_, Infallible>(answer(&request, &served.0, &served.1)))
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        Ok(Upstream { http, downloads, _tasks: tasks })
    }

    /// Returns the number of downloads since the last call.
    fn take_downloads(&self) -> u32 {
        self.downloads.swap(0, Ordering::Relaxed)
    }

    /// Pulls until the cache needs no more downloads. Both sides store layers in the background.
    async fn fill(&self, image: &Image, cache: SocketAddr) -> anyhow::Result<()> {
        for _ in 0..FILLING_PULLS_MAX {
            pull(image, cache, Clients::Bare(1)).await?;
            if self.take_downloads() == 0 {
                return Ok(());
            }
        }
        bail!("the cache at {cache} does not keep the layers")
    }
}

/// By digest or tag.
type Files = HashMap<String, Bytes>;

fn answer(
    request: &Request<Incoming>,
    files: &Files,
    downloads: &AtomicU32,
) -> Response<Full<Bytes>> {
    let (folder, name) = request.uri().path().rsplit_once('/').unwrap_or_default();
    let mut head = Response::builder();
    let body = files.get(name).cloned().unwrap_or_default();
    if folder.ends_with("/manifests") {
        head = head.header("content-type", MANIFEST).header("docker-content-digest", digest(&body));
    } else if folder.ends_with("/blobs") {
        head = head
            .header("content-type", "application/octet-stream")
            .header("docker-content-digest", name);
        downloads.fetch_add(
            u32::from(request.method() == Method::GET && name != config().digest),
            Ordering::Relaxed,
        );
    }
    let response = head.header("content-length", body.len()).body(Full::new(body));
    response.unwrap_or_default()
}
