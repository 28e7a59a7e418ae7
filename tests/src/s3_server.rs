//! A real S3 server on this machine, with one bucket and one key. Tests can kill and restart it.

mod dialect;
mod service;

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use cratekeeper_store::S3Options;

use crate::binary::{tools, workspace};
use crate::client::{Client, NO_TOKEN};
use crate::cluster::Store;
use crate::garage;
use crate::ports::free_port;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::wait::{WAIT_TIMEOUT, wait_until};

pub(crate) const BUCKET: &str = "crates";
const REGION: &str = "garage";
/// Our own server is a second process of the test program, so it needs no build of its own. It runs this test, which calls
/// [`S3Server::serve_if_requested`].
const SERVING_TEST: &str = "buckets::the_server_of_the_tests_requires_a_signature";
/// The variable with the arguments of that process, one per line.
const ARGUMENTS: &str = "S3_SERVER_ARGUMENTS";

#[derive(Debug)]
enum Program {
    /// The server of this package, with these options.
    Own(&'static [&'static str]),
    /// With its configuration file.
    Garage(PathBuf),
    /// A server that `tests/s3/start` knows by this name. It cannot be restarted.
    Other(String),
}

#[derive(Debug)]
pub struct S3Server {
    address: Ipv4Addr,
    port: u16,
    directory: PathBuf,
    log: PathBuf,
    key_id: String,
    secret: String,
    program: Program,
    process: Option<Process>,
}

impl S3Server {
    /// Starts a server in the test's directory and waits until it is ready. It uses the server of this package, or the one that
    /// `CRATEKEEPER_S3` names, as in `scripts/prove`: `garage`, `seaweedfs`, `minio` or `ceph`.
    pub async fn start(scratch: &Scratch) -> S3Server {
        S3Server::start_at(scratch, Ipv4Addr::LOCALHOST).await
    }

    /// Like [`S3Server::start`], on another address of this machine, for clients in their own networks.
    pub async fn start_at(scratch: &Scratch, address: Ipv4Addr) -> S3Server {
        S3Server::start_with(scratch, address, S3Server::product(), &[]).await
    }

    /// Starts Garage, whichever server the other tests use.
    pub async fn garage(scratch: &Scratch) -> S3Server {
        S3Server::start_with(scratch, Ipv4Addr::LOCALHOST, Some("garage".to_owned()), &[]).await
    }

    /// Replaces Garage's bucket with an empty one of the same name.
    pub fn lose_bucket(&self) {
        garage::replace_bucket(self.garage_config());
    }

    /// Adds another bucket to Garage, for the same key.
    pub fn add_bucket(&self, bucket: &str) {
        garage::add_bucket(self.garage_config(), bucket);
    }

    fn garage_config(&self) -> &Path {
        let Program::Garage(config) = &self.program else { panic!("the server is not Garage") };
        config
    }

    /// Returns the name of the server that replaces the one of this package.
    pub fn product() -> Option<String> {
        std::env::var("CRATEKEEPER_S3").ok().filter(|name| !name.is_empty())
    }

    /// Starts the server of this package, which keeps each object as a file in [`S3Server::data`].
    pub async fn with_objects_as_files(scratch: &Scratch) -> S3Server {
        S3Server::in_dialect(scratch, &[]).await
    }

    /// Starts the server of this package, for nodes whose clocks jump by days. It does not check the time of a request.
    pub async fn accepting_any_time(scratch: &Scratch) -> S3Server {
        S3Server::in_dialect(scratch, &["--any-time"]).await
    }

    /// Starts the server of this package with options of `tests/src/s3_server/dialect.rs`.
    pub async fn in_dialect(scratch: &Scratch, options: &'static [&'static str]) -> S3Server {
        S3Server::start_with(scratch, Ipv4Addr::LOCALHOST, None, options).await
    }

    async fn start_with(
        scratch: &Scratch,
        address: Ipv4Addr,
        product: Option<String>,
        options: &'static [&'static str],
    ) -> S3Server {
        let directory = scratch.path().join("s3");
        fs::create_dir_all(directory.join("data").join(BUCKET)).expect("it is writable");
        let port = free_port();
        let mut server = S3Server {
            address,
            port,
            program: match product.as_deref() {
                None => Program::Own(options),
                Some("garage") => {
                    Program::Garage(garage::configure(&directory, REGION, address, port))
                }
                Some(name) => Program::Other(name.to_owned()),
            },
            directory,
            log: scratch.log("s3"),
            key_id: "cratekeeper-tests".to_owned(),
            secret: "ab".repeat(32),
            process: None,
        };
        server.restart().await;
        match &server.program {
            Program::Own(_) => {}
            Program::Garage(config) => {
                (server.key_id, server.secret) = garage::prepare(config).await
            }
            Program::Other(_) => {
                wait_until("the bucket exists", async || server.directory.join("ready").exists())
                    .await
            }
        }
        server
    }

    /// The store settings for nodes that keep their tarballs here.
    pub fn store(&self) -> Store {
        self.store_at(self.endpoint())
    }

    /// Like [`Self::store`], for nodes that reach this server through a proxy.
    pub fn store_at(&self, endpoint: String) -> Store {
        Store::S3 {
            endpoint,
            region: self.region(),
            bucket: self.bucket(),
            key_id: self.key_id(),
            secret: self.secret(),
        }
    }

    /// The settings with which a test opens the bucket itself.
    pub fn options(&self, prefix: &str) -> S3Options {
        S3Options {
            bucket: self.bucket(),
            prefix: prefix.to_owned(),
            region: Some(self.region()),
            endpoint: Some(self.endpoint()),
            path_style: true,
            credentials: Some((self.key_id(), self.secret())),
            timeout: WAIT_TIMEOUT,
            ..S3Options::default()
        }
    }

    pub fn endpoint(&self) -> String {
        format!("http://{}:{}", self.address, self.port)
    }

    pub fn region(&self) -> String {
        REGION.to_owned()
    }

    pub fn bucket(&self) -> String {
        BUCKET.to_owned()
    }

    pub fn key_id(&self) -> String {
        self.key_id.clone()
    }

    pub fn secret(&self) -> String {
        self.secret.clone()
    }

    /// The directory that contains the data of the objects.
    pub fn data(&self) -> PathBuf {
        let data = self.directory.join("data");
        match self.program {
            Program::Own(_) => data.join(BUCKET),
            _ => data,
        }
    }

    /// Returns how many bytes the server has read from files.
    pub fn bytes_read(&self) -> usize {
        self.process.as_ref().expect("the server was not killed").bytes_read()
    }

    /// Kills the server with SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Sends a signal. After `STOP`, the server accepts connections but never answers; `CONT` resumes it.
    pub fn signal(&self, signal: &str) {
        let process = self.process.as_ref().expect("the server was not killed");
        process.signal(signal);
    }

    /// Starts the server again with the same data, and waits until it answers.
    pub async fn restart(&mut self) {
        self.process = Some(match &self.program {
            Program::Garage(config) => {
                let arguments = ["-c".as_ref(), config.as_os_str(), "server".as_ref()];
                Process::start("garage", &garage::binary(), arguments, &self.log)
            }
            Program::Own(options) => self.start_own(options),
            Program::Other(name) => self.start_other(name),
        });
        let client = Client::new(&self.endpoint(), NO_TOKEN);
        wait_until("the S3 server answers", async || {
            // Accept any status, because the server refuses a request without a signature.
            let answer = client.try_send(reqwest::Method::GET, "/", None, &[]).await;
            answer.is_ok()
        })
        .await;
    }

    fn start_other(&self, name: &str) -> Process {
        let places = [tools(), self.directory.clone()].map(|path| path.display().to_string());
        let access = [self.bucket(), self.region(), self.key_id(), self.secret()];
        let ports = [self.port].into_iter().chain((0..7).map(|_| free_port()));
        let arguments = [name.to_owned()]
            .into_iter()
            .chain(places)
            .chain(access)
            .chain(ports.map(|port| port.to_string()));
        Process::start(name, &workspace().join("tests/s3/start"), arguments, &self.log)
    }

    fn start_own(&self, options: &[&str]) -> Process {
        let address = format!("{}:{}", self.address, self.port);
        let data = self.directory.join("data");
        let data = data.to_str().expect("a test's path is UTF-8");
        let mut arguments = vec![&address, data, BUCKET, &self.key_id, &self.secret];
        arguments.extend(options);

        let variable = format!("{ARGUMENTS}={}", arguments.join("\n"));
        // Unlike the program's path, this link survives a rebuild.
        let program = format!("/proc/{}/exe", std::process::id());
        let command = [&variable, &program, "--exact", SERVING_TEST, "--no-capture"];
        Process::start("s3-server", "env".as_ref(), command, &self.log)
    }

    /// If this process was started as the server, serves until it is killed.
    pub async fn serve_if_requested() {
        if let Ok(arguments) = std::env::var(ARGUMENTS) {
            let Err(error) = service::serve(arguments.lines().map(str::to_owned).collect()).await;
            panic!("cannot serve S3: {error}");
        }
    }
}
