//! Buckets as companies run them: with a private CA, a proxy, temporary credentials, and a policy that demands encryption.

mod credentials;
mod encryption;
mod online_check;

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_store::{S3Options, Store, new_object_id};
use cratekeeper_tests::{
    Cli, Cluster, Reply, S3Server, Scratch, ScriptedServer, Setup, cratekeeper,
};
use futures::TryStreamExt;

type Variables<'a> = &'a [(&'a str, &'a str)];

/// Keeps the SDK away from the credentials of whoever runs the tests.
const ISOLATION: [(&str, &str); 4] = [
    ("AWS_EC2_METADATA_DISABLED", "true"),
    ("AWS_CONFIG_FILE", "/dev/null"),
    ("AWS_SHARED_CREDENTIALS_FILE", "/dev/null"),
    ("AWS_PROFILE", "default"),
];

/// A command whose only variables for AWS and proxies are the given ones.
fn cli(arguments: &str, variables: Variables<'_>) -> Cli {
    let inherited = std::env::vars_os()
        .filter_map(|(name, _)| name.into_string().ok())
        .filter(|name| name.starts_with("AWS_"));
    Cli::of("env")
        .args(inherited.map(|name| format!("--unset={name}")))
        .args(ISOLATION.map(|(name, value)| format!("{name}={value}")))
        .args(variables.iter().map(|(name, value)| format!("{name}={value}")))
        .arg(cratekeeper())
        .args(arguments.split_whitespace())
}

/// A bucket, and one node that is configured for it, but not started.
struct Site {
    s3: S3Server,
    cluster: Cluster,
    scratch: Scratch,
}

impl Site {
    async fn prepare(dialect: &'static [&'static str]) -> Site {
        let scratch = Scratch::new();
        let s3 = S3Server::in_dialect(&scratch, dialect).await;
        let mut cluster = Setup::nodes(1).store(s3.store()).not_started();
        for (name, value) in ISOLATION {
            cluster.nodes[0].env(name, value);
        }
        cluster.nodes[0].write_config();
        Site { s3, cluster, scratch }
    }

    /// A command with the node's configuration.
    fn cli(&self, arguments: &str, variables: Variables<'_>) -> Cli {
        cli(arguments, variables).arg("--config").arg(self.cluster.nodes[0].config())
    }

    fn check(&self, settings: &[&str], variables: Variables<'_>) -> Cli {
        let overrides = settings.iter().map(|setting| format!("--set={setting}"));
        self.cli("config check --online", variables).args(overrides)
    }

    /// Writes a file, and returns its path.
    fn write(&self, name: &str, content: &str) -> String {
        let file = self.scratch.path().join(name);
        std::fs::write(&file, content).expect("the test's directory is writable");
        file.display().to_string()
    }
}

/// Asserts that the command fails with all these parts, and without the SDK's internals. Returns the error.
async fn assert_fails_with(command: Cli, parts: &[&str]) -> String {
    let error = command.fails().await;
    assert!(parts.iter().all(|part| error.contains(part)), "{parts:?}: {error}");
    for internal in ["panicked", "dispatch failure", "service error", "Error {", "cargo feature"] {
        assert!(!error.contains(internal), "{error}");
    }
    error
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_download_continues_only_with_the_rest_of_the_same_object() {
    let content = Bytes::from(Vec::from_iter(0..=255_u8));
    let broken = |from: usize| Reply::half_of(content.slice(from..));
    let rest = |from: usize| Reply::body(content.slice(from..));

    for is_object in [true, false] {
        for (script, succeeds) in [
            (vec![broken(0), broken(128), rest(192)], true),
            (vec![broken(0), rest(0)], false),
            (vec![broken(0), rest(128).header("etag", "\"replaced\"")], false),
        ] {
            let mut replies = script.into_iter();
            let server = ScriptedServer::start(move |_| replies.next()).await;
            let options = S3Options {
                bucket: "crates".to_owned(),
                endpoint: Some(server.url()),
                path_style: true,
                credentials: Some(("key".to_owned(), "secret".to_owned())),
                ..S3Options::default()
            };
            let store = Store::s3(options).await.unwrap();

            let stream = if is_object {
                store.read_object(&new_object_id(), 0..256, None).await.unwrap()
            } else {
                store.read(&Checksum::of(&content)).await.unwrap().1
            };
            let received = stream.try_collect::<Vec<Bytes>>().await.ok().map(|it| it.concat());
            assert_eq!(received, succeeds.then(|| content.to_vec()));
        }
    }
}
