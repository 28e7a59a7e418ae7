//! Finds out what a manifest of an image, and the configuration that it names, say to people.

use std::collections::BTreeMap;

use cratekeeper_domain::{ContentDigest, ImageContents, ImageLayer, ManifestType, words};
use serde::Deserialize;
use serde::de::IgnoredAny;

/// Marks a manifest in an index that describes another one, which the second annotation names.
const ATTESTATION: (&str, &str) = ("vnd.docker.reference.type", "attestation-manifest");
const ATTESTS: &str = "vnd.docker.reference.digest";
/// Name of a file that a program such as oras has pushed.
const FILE_NAME: &str = "org.opencontainers.image.title";
/// Docker writes these before the commands that create layers.
const COMMAND_PREFIXES: [&str; 3] = ["/bin/sh -c #(nop) ", "/bin/sh -c ", "RUN /bin/sh -c "];
const COMMAND_ENDING: &str = "# buildkit";

type Texts = BTreeMap<String, String>;

/// Any field of a stored document can be missing.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Manifest {
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<Descriptor>>,
    annotations: Option<Texts>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Descriptor {
    digest: String,
    size: u64,
    media_type: Option<String>,
    annotations: Option<Texts>,
    platform: Option<Platform>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Platform {
    os: Option<String>,
    architecture: Option<String>,
    variant: Option<String>,
}

/// The configuration of an image, or that of a Helm chart.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Configuration {
    #[serde(flatten)]
    platform: Platform,
    created: Option<String>,
    config: Option<Running>,
    history: Option<Vec<Step>>,
    #[serde(rename = "appVersion")]
    app_version: Option<String>,
    #[serde(rename = "kubeVersion")]
    kube_version: Option<String>,
    dependencies: Option<Vec<ChartDependency>>,
}

/// How a container runs.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Running {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    stop_signal: Option<String>,
    env: Option<Vec<String>>,
    labels: Option<Texts>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Step {
    created_by: Option<String>,
    empty_layer: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ChartDependency {
    name: String,
    version: String,
}

impl Manifest {
    pub fn parse(text: &[u8]) -> Manifest {
        serde_json::from_slice(text).unwrap_or_default()
    }

    pub fn configuration_digest(&self) -> Option<ContentDigest> {
        ContentDigest::parse(&self.config.as_ref()?.digest).ok()
    }

    pub fn layer_digests(&self) -> impl Iterator<Item = &str> {
        self.layers.iter().flatten().map(|it| it.digest.as_str())
    }

    /// Returns whether all layers are JSON instead of archives, as in the signatures of cosign and the attestations of Docker.
    pub fn is_attachment(&self) -> bool {
        let layers = self.layers.as_deref().unwrap_or_default();
        let is_json =
            |it: &Descriptor| it.media_type.as_ref().is_some_and(|it| it.ends_with("json"));
        !layers.is_empty() && layers.iter().all(is_json)
    }

    /// Returns when it was built, in RFC 3339. Helm and oras write that into an annotation.
    pub fn created(self, configuration: &[u8]) -> Option<String> {
        let parsed: Configuration = serde_json::from_slice(configuration).unwrap_or_default();
        parsed.created.or_else(|| self.annotations?.remove("org.opencontainers.image.created"))
    }

    /// `configuration` can be empty. That of other artifacts than images and charts can be anything.
    pub fn contents(self, configuration: &[u8]) -> ImageContents {
        contents(self, serde_json::from_slice(configuration).unwrap_or_default())
    }
}

fn contents(manifest: Manifest, configuration: Configuration) -> ImageContents {
    let running = configuration.config.unwrap_or_default();
    let mut labels = running.labels.clone().unwrap_or_default();
    labels.extend(manifest.annotations.unwrap_or_default());

    let (mut platforms, mut attestations) = (Vec::new(), Vec::new());
    let mut layers = manifest.layers.unwrap_or_default();
    for part in manifest.manifests.unwrap_or_default() {
        if part.is_file() {
            layers.push(part);
            continue;
        }
        let Ok(digest) = ContentDigest::parse(&part.digest) else {
            continue;
        };
        let annotations = part.annotations.unwrap_or_default();
        let platform = part.platform.unwrap_or_default().name();
        // Clients run what has their platform, whatever its annotations say. So audits must not skip it.
        let is_attestation = platform == "unknown/unknown"
            && annotations.get(ATTESTATION.0).map(String::as_str) == Some(ATTESTATION.1);
        let about = annotations.get(ATTESTS).filter(|_| is_attestation);
        match about.and_then(|about| ContentDigest::parse(about).ok()) {
            Some(about) => attestations.push((about, digest)),
            None => platforms.push((platform, digest)),
        }
    }

    let settings = [
        ("Platform", configuration.platform.name()),
        ("Created", configuration.created.unwrap_or_default()),
        ("Entrypoint", command(running.entrypoint.as_deref())),
        ("Command", command(running.cmd.as_deref())),
        ("User", running.user.unwrap_or_default()),
        ("Working directory", running.working_dir.unwrap_or_default()),
        ("Ports", names(running.exposed_ports)),
        ("Volumes", names(running.volumes)),
        ("Stop signal", running.stop_signal.unwrap_or_default()),
        ("Version of the application", configuration.app_version.unwrap_or_default()),
        ("Kubernetes", configuration.kube_version.unwrap_or_default()),
        ("Dependencies", charts(configuration.dependencies)),
    ];
    let environment = running.env.unwrap_or_default().into_iter().map(|variable| {
        let (name, value) = variable.split_once('=').unwrap_or((&variable, ""));
        (name.to_owned(), value.to_owned())
    });

    ImageContents {
        platforms,
        attestations,
        layers: with_origins(&layers, configuration.history.unwrap_or_default()),
        settings: settings.into_iter().filter(|(_, it)| !it.is_empty()).collect(),
        environment: environment.collect(),
        labels,
    }
}

impl Descriptor {
    /// Returns whether a part of an index is no manifest. Old caches of BuildKit consist of such parts.
    fn is_file(&self) -> bool {
        let media_type = self.media_type.as_deref().filter(|it| !it.is_empty());
        media_type.is_some_and(|it| ManifestType::parse(it).is_err())
    }
}

impl Platform {
    /// Such as `linux/arm64/v8`. Empty if nothing is known.
    fn name(&self) -> String {
        let fields = [&self.os, &self.architecture, &self.variant];
        let parts = fields.into_iter().flatten().filter(|it| !it.is_empty());
        parts.map(String::as_str).collect::<Vec<_>>().join("/")
    }
}

/// Joins the arguments of a command, with quotes where a shell would need them.
fn command(arguments: Option<&[String]>) -> String {
    let arguments = arguments.unwrap_or_default().iter().map(|argument| {
        if argument.is_empty() || argument.contains(char::is_whitespace) {
            format!("{argument:?}")
        } else {
            argument.clone()
        }
    });
    arguments.collect::<Vec<_>>().join(" ")
}

fn names(map: Option<BTreeMap<String, IgnoredAny>>) -> String {
    words::listed(map.unwrap_or_default().into_keys())
}

fn charts(dependencies: Option<Vec<ChartDependency>>) -> String {
    let listed = dependencies.unwrap_or_default().into_iter();
    words::listed(listed.map(|it| format!("{} {}", it.name, it.version)))
}

/// Names the command that created each layer. Other artifacts have files instead, often with names.
fn with_origins(layers: &[Descriptor], history: Vec<Step>) -> Vec<ImageLayer> {
    let steps = history.into_iter().filter(|step| !step.empty_layer);
    let commands: Vec<String> =
        steps.map(|step| short(&step.created_by.unwrap_or_default())).collect();
    // Some programs leave out a part of the history.
    let is_complete = commands.len() == layers.len();
    let layers = layers.iter().enumerate().map(|(place, layer)| {
        let command = commands.get(place).filter(|it| is_complete && !it.is_empty());
        let annotations = layer.annotations.as_ref();
        let file = annotations.and_then(|annotations| annotations.get(FILE_NAME));
        let origin = file.or(command).or(layer.media_type.as_ref());
        ImageLayer { bytes: layer.size, origin: origin.cloned().unwrap_or_default() }
    });
    layers.collect()
}

fn short(command: &str) -> String {
    let mut prefixes = COMMAND_PREFIXES.iter();
    let found = prefixes.find_map(|prefix| command.strip_prefix(prefix));
    let command = found.unwrap_or(command).trim();
    command.strip_suffix(COMMAND_ENDING).unwrap_or(command).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(manifest: Value, configuration: Value) -> (ImageContents, String) {
        let manifest = serde_json::from_value(manifest).expect("a manifest");
        let configuration = serde_json::from_value(configuration).unwrap_or_default();
        let image = contents(manifest, configuration);
        let settings = image.settings.iter().map(|(name, value)| format!("{name}: {value}"));
        let layers = image.layers.iter().map(|layer| format!("{} {}", layer.bytes, layer.origin));
        let text = settings.chain(layers).collect::<Vec<_>>().join("\n");
        (image, text)
    }

    #[test]
    fn an_image_says_how_it_was_built_and_how_it_runs() {
        let digest = format!("sha256:{}", "ab".repeat(32));
        let manifest = json!({
            "config": {"digest": digest, "size": 2},
            "layers": [{"digest": digest, "size": 10}, {"digest": digest, "size": 20}],
            "annotations": {"org.opencontainers.image.source": "https://git.example.com/api"},
        });
        let configuration = json!({
            "architecture": "arm64", "os": "linux", "variant": "v8", "rootfs": {},
            "config": {"Entrypoint": ["serve", "a b"], "Cmd": null, "User": "", "ExposedPorts": {"80/tcp": {}},
                "Env": ["PATH=/bin:/x=y"], "Labels": {"org.opencontainers.image.licenses": "MIT"}},
            "history": [{"created_by": "/bin/sh -c #(nop) ADD file:1 in / "}, {"created_by": "ENV A=1", "empty_layer": true},
                {"created_by": "RUN /bin/sh -c make # buildkit"}],
        });
        let (contents, text) = read(manifest, configuration);
        assert_eq!(
            text,
            "Platform: linux/arm64/v8\nEntrypoint: serve \"a b\"\nPorts: 80/tcp\n10 ADD file:1 in /\n20 make"
        );
        let about = crate::image::about(&contents.labels);
        assert_eq!(about.license.as_deref(), Some("MIT"));
        assert_eq!(about.repository.as_deref(), Some("https://git.example.com/api"));
        assert_eq!(contents.environment, [("PATH".to_owned(), "/bin:/x=y".to_owned())]);
    }

    #[test]
    fn no_annotation_hides_a_platform_that_clients_run() {
        let digest = format!("sha256:{}", "ab".repeat(32));
        let about = json!({"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": digest});
        let index = json!({"manifests": [
            {"digest": digest, "platform": {"os": "linux", "architecture": "amd64"}, "annotations": about},
        ]});

        let contents = Manifest::parse(index.to_string().as_bytes()).contents(&[]);

        assert_eq!(contents.platforms.len(), 1);
    }

    #[test]
    fn attestations_of_docker_are_no_platforms() {
        let [image, attestation] = ["ab", "cd"].map(|it| format!("sha256:{}", it.repeat(32)));
        let about = json!({"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": image});
        let index = json!({"manifests": [
            {"digest": image, "platform": {"os": "linux", "architecture": "amd64"}},
            {"digest": attestation, "platform": {"os": "unknown", "architecture": "unknown"}, "annotations": about},
        ]});
        let (found, _) = read(index, json!(null));
        let parse = |text: &str| ContentDigest::parse(text).expect("a digest");
        assert_eq!(found.platforms, [("linux/amd64".to_owned(), parse(&image))]);
        assert_eq!(found.attestations, [(parse(&image), parse(&attestation))]);
    }

    #[test]
    fn layers_in_an_index_are_no_platforms() {
        let layer = "application/vnd.oci.image.layer.v1.tar+gzip";
        let digest = format!("sha256:{}", "ab".repeat(32));
        let cache = json!({"manifests": [{"digest": digest, "size": 7, "mediaType": layer}]});
        let (contents, text) = read(cache, json!(null));
        assert_eq!(text, format!("7 {layer}"));
        assert!(contents.platforms.is_empty());
    }

    #[test]
    fn charts_and_files_have_names() {
        let layer = json!({"size": 7, "mediaType": "application/pdf", "annotations": {"org.opencontainers.image.title": "report.pdf"}});
        let chart = json!({"name": "api", "appVersion": "1.2", "dependencies": [{"name": "postgresql", "version": "12"}]});
        let (_, text) = read(json!({"layers": [layer]}), chart);
        assert_eq!(
            text,
            "Version of the application: 1.2\nDependencies: postgresql 12\n7 report.pdf"
        );
    }
}
