//! Measures pushes and pulls of container images, compared with Debian's docker-registry on the same disk.

pub(crate) mod cache;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use cratekeeper_domain::index_path;
use futures::future::try_join_all;
use http::header::LOCATION;
use http::{Method, StatusCode};
use sha2::{Digest, Sha256};

use super::Effort;
use super::client::Connection;
use super::load::{rate, read_paced};
use super::node::{Nodes, Setup};
use super::process::{Process, free_address, listening};
use super::report::{Demand, Row};
use super::transfers::memory_of_transfers;
use cratekeeper_bench::package::frame;
use cratekeeper_bench::public_files::PublicFiles;
use cratekeeper_bench::synthetic::token;

const LAYERS: usize = 10;
const LAYER_BYTES: usize = 20 << 20;
const CLIENTS: usize = 8;
/// Builds that read index files at the same time, and how long each waits between two requests.
const READERS: usize = 32;
const READ_PAUSE: Duration = Duration::from_millis(10);
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let scratch = scratch.path();
    let setup = Setup { nodes: 1, formats: &["image"], ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let baseline = DockerRegistry::start(scratch, "").await?;
    let sides = [nodes.nodes[0].http, baseline.http];
    let mut rows = Vec::new();
    for clients in [1, CLIENTS] {
        rows.extend(transfers(effort, sides, clients).await?);
    }
    rows.push(heads(effort, sides).await?);
    let image = Image::new("measured/memory", 1);
    let mut client = connect(sides[0]).await?;
    image.push(&mut client).await?;
    let path = format!("/v2/{}/blobs/{}", image.name, image.layers[0].digest);
    rows.push(memory_of_transfers(&nodes, &path, "an image").await?);
    rows.push(index_meanwhile(effort, &nodes, &image).await?);
    Ok(rows)
}

/// Debian's package of the registry that Docker publishes.
struct DockerRegistry {
    http: SocketAddr,
    process: Process,
}

impl DockerRegistry {
    /// `more` contains further lines of its configuration.
    async fn start(scratch: &Path, more: &str) -> anyhow::Result<DockerRegistry> {
        let http = free_address()?;
        let config = scratch.join("docker-registry.yml");
        let files = scratch.join("docker-registry");
        let text = format!(
            "version: 0.1\nlog: {{level: error}}\n\
             storage: {{cache: {{blobdescriptor: inmemory}}, filesystem: {{rootdirectory: {}}}}}\n\
             http: {{addr: '{http}', relativeurls: true}}\n{more}",
            files.display()
        );
        std::fs::write(&config, text)?;
        let program = PathBuf::from("/usr/bin/docker-registry");
        let arguments = ["serve", &config.display().to_string()];
        let log = scratch.join("docker-registry.log");
        let process = Process::start(&program, &arguments, None, &log)?;
        listening(http).await?;
        Ok(DockerRegistry { http, process })
    }
}

struct Layer {
    digest: String,
    bytes: Bytes,
}

/// An image whose layers no registry has.
pub(crate) struct Image {
    name: String,
    pub(crate) tag: String,
    layers: Vec<Layer>,
}

impl Image {
    fn new(name: &str, number: usize) -> Image {
        Image::with_layers_of(LAYER_BYTES, name, number)
    }

    /// Its only layer contains its name and tag.
    pub(crate) fn tiny(name: String, tag: String) -> Image {
        let bytes = Bytes::from(format!("{name}:{tag}"));
        let digest = digest(&bytes);
        let layers = vec![Layer { digest, bytes }];
        Image { name, tag, layers }
    }

    pub(crate) fn with_layers_of(layer_bytes: usize, name: &str, number: usize) -> Image {
        let mut random = fastrand::Rng::with_seed(number as u64);
        let layers = (0..LAYERS).map(|_| {
            let mut bytes = vec![0; layer_bytes];
            random.fill(&mut bytes);
            Layer { digest: digest(&bytes), bytes: bytes.into() }
        });
        Image { name: name.to_owned(), tag: "latest".to_owned(), layers: layers.collect() }
    }

    /// Pushes like Docker: each layer with one `PATCH`, then the manifest.
    pub(crate) async fn push(&self, client: &mut Connection) -> anyhow::Result<()> {
        let uploads = format!("/v2/{}/blobs/uploads/", self.name);
        for layer in self.layers.iter().chain([&config()]) {
            let began = client.send(Method::POST, &uploads, Bytes::new()).await?;
            let address = next(&began, StatusCode::ACCEPTED)?;
            let sent = client.send(Method::PATCH, &address, layer.bytes.clone());
            let address = next(&sent.await?, StatusCode::ACCEPTED)?;
            let and = if address.contains('?') { '&' } else { '?' };
            let address = format!("{address}{and}digest={}", layer.digest);
            let finished = client.send(Method::PUT, &address, Bytes::new()).await?;
            next(&finished, StatusCode::CREATED)?;
        }
        let address = self.manifest();
        let body = self.manifest_bytes();
        let pushed = client.send_typed(Method::PUT, &address, MANIFEST, body);
        next(&pushed.await?, StatusCode::CREATED)?;
        Ok(())
    }

    /// Adds it to a public registry, with and without the name of the upstream at the beginning of its own. Returns the paths of its blobs.
    pub(crate) fn lay_out(&self, public: &PublicFiles) -> anyhow::Result<Vec<String>> {
        let (_, at_upstream) = self.name.split_once('/').context("it has an upstream")?;
        let (manifest, config) = (self.manifest_bytes(), config());
        let blobs = || self.layers.iter().chain([&config]);
        for name in [&self.name, at_upstream] {
            for reference in [&self.tag, &digest(&manifest)] {
                public.write(&format!("v2/{name}/manifests/{reference}"), &manifest)?;
            }
            for blob in blobs() {
                public.write(&format!("v2/{name}/blobs/{}", blob.digest), &blob.bytes)?;
            }
        }
        Ok(blobs().map(|blob| format!("/v2/{}/blobs/{}", self.name, blob.digest)).collect())
    }

    fn manifest_bytes(&self) -> Bytes {
        let described = |layer: &Layer, kind: &str| {
            serde_json::json!({
                "mediaType": format!("application/vnd.oci.image.{kind}"),
                "digest": layer.digest,
                "size": layer.bytes.len(),
            })
        };
        let layers = self.layers.iter().map(|it| described(it, "layer.v1.tar"));
        let manifest = serde_json::json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": described(&config(), "config.v1+json"),
            "layers": layers.collect::<Vec<_>>(),
        });
        manifest.to_string().into()
    }

    pub(crate) async fn pull(&self, client: &mut Connection) -> anyhow::Result<()> {
        let accept = self.manifest();
        let (head, _) = client.send_typed(Method::GET, &accept, MANIFEST, Bytes::new()).await?;
        ensure!(head.status == StatusCode::OK, "{accept}: {}", head.status);
        for layer in &self.layers {
            let path = format!("/v2/{}/blobs/{}", self.name, layer.digest);
            let bytes = client.get(&path).await?;
            ensure!(bytes.len() == layer.bytes.len(), "{path} is incomplete");
        }
        Ok(())
    }

    fn manifest(&self) -> String {
        format!("/v2/{}/manifests/{}", self.name, self.tag)
    }
}

fn config() -> Layer {
    Layer { digest: digest(b"{}"), bytes: Bytes::from_static(b"{}") }
}

fn digest(bytes: &[u8]) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(bytes)))
}

/// Returns where an upload continues.
fn next(
    (head, body): &(http::response::Parts, Bytes),
    expected: StatusCode,
) -> anyhow::Result<String> {
    let said = String::from_utf8_lossy(body);
    ensure!(head.status == expected, "{}: {said}", head.status);
    let address = head.headers.get(LOCATION).context("it has an address")?;
    Ok(address.to_str()?.to_owned())
}

async fn connect(address: SocketAddr) -> anyhow::Result<Connection> {
    let token = token();
    Connection::open(address, &format!("Bearer {}", token.as_str())).await
}

/// Measures how long it takes until all clients have pushed an image each, and pulled it.
async fn transfers(
    effort: &Effort,
    sides: [SocketAddr; 2],
    clients: usize,
) -> anyhow::Result<Vec<Row>> {
    let (mut pushes, mut pulls) = (Vec::new(), Vec::new());
    for round in 0..effort.rounds {
        let images: Vec<Image> = (0..clients)
            .map(|client| {
                let name = format!("measured/{clients}-{client}");
                Image::new(&name, (clients * 100 + round) * 100 + client)
            })
            .collect();
        let (mut pushed, mut pulled) = ([0.0; 2], [0.0; 2]);
        // The side that begins changes, because the first one writes to a disk that has had time to rest.
        for side in [round % 2, 1 - round % 2] {
            let began = Instant::now();
            try_join_all(images.iter().map(async |image| {
                let mut client = connect(sides[side]).await?;
                image.push(&mut client).await
            }))
            .await?;
            pushed[side] = began.elapsed().as_secs_f64();
            let began = Instant::now();
            try_join_all(images.iter().map(async |image| {
                let mut client = connect(sides[side]).await?;
                image.pull(&mut client).await
            }))
            .await?;
            pulled[side] = began.elapsed().as_secs_f64();
        }
        pushes.push((pushed[0], pushed[1]));
        pulls.push((pulled[0], pulled[1]));
    }
    let row = |what: &str, rounds: &[(f64, f64)]| {
        let plural = if clients == 1 { "" } else { "s" };
        Row::paired(
            format!("{what} of 10 layers, 200 MiB, {clients} client{plural}"),
            "s",
            "docker-registry",
            rounds,
            Demand::AtMost(1.0),
        )
    };
    Ok(vec![row("push", &pushes), row("pull", &pulls)])
}

/// Measures how many index files builds get while clients pull layers as fast as they can.
async fn index_meanwhile(effort: &Effort, nodes: &Nodes, image: &Image) -> anyhow::Result<Row> {
    let address = nodes.nodes[0].http;
    let mut publisher = nodes.client(0).await?;
    let body = frame("anvils", "1.0.0", 1024)?;
    publisher.ok(Method::PUT, "/api/v1/crates/new", body).await?;
    let paths = Arc::new(vec![format!("/index/{}", index_path("anvils"))]);
    let (rounds, span) = effort.short_rounds();
    let read = async || {
        let readers = try_join_all((0..READERS).map(|_| connect(address))).await?;
        let answers = read_paced(readers, Arc::clone(&paths), READ_PAUSE, span).await?;
        #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
        anyhow::Ok(answers.len() as f64 / span.as_secs_f64())
    };
    let pull = async |mut client: Connection| -> anyhow::Result<()> {
        loop {
            image.pull(&mut client).await?;
        }
    };
    let mut measured = Vec::new();
    for _ in 0..rounds {
        let alone = read().await?;
        let clients = try_join_all((0..CLIENTS).map(|_| connect(address))).await?;
        let meanwhile = tokio::select! {
            meanwhile = read() => meanwhile?,
            ended = try_join_all(clients.into_iter().map(pull)) => bail!("a pull failed: {ended:?}"),
        };
        measured.push((meanwhile, alone));
    }
    Ok(Row::paired(
        format!("index GET, {READERS} builds, while {CLIENTS} clients pull layers"),
        "/s",
        "without pulls",
        &measured,
        Demand::AtLeast(0.9),
    ))
}

/// Measures the request that Kubernetes sends for each pod.
async fn heads(effort: &Effort, sides: [SocketAddr; 2]) -> anyhow::Result<Row> {
    const PATH: &str = "/v2/measured/1-0/manifests/latest";
    let (rounds, span) = effort.short_rounds();
    let mut measured = Vec::new();
    for _ in 0..rounds {
        let mut rates = [0.0; 2];
        for (rate_of_side, address) in rates.iter_mut().zip(sides) {
            let clients = try_join_all((0..CLIENTS).map(|_| connect(address))).await?;
            *rate_of_side = rate(clients, span, async |client: &mut Connection, _| {
                let sent = client.send_typed(Method::HEAD, PATH, MANIFEST, Bytes::new());
                let (head, _) = sent.await?;
                ensure!(head.status == StatusCode::OK, "{PATH}: {}", head.status);
                Ok(())
            })
            .await?;
        }
        measured.push((rates[0], rates[1]));
    }
    Ok(Row::paired(
        format!("HEAD of a manifest by tag, {CLIENTS} clients"),
        "/s",
        "docker-registry",
        &measured,
        Demand::AtLeast(5.0),
    ))
}
