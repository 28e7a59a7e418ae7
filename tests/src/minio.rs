//! Real MinIO under a private CA. Nodes have the policy of the manual, and may not write without an encryption header.
//!
//! Unlike Amazon S3, MinIO then also demands that header for UploadPart and CompleteMultipartUpload.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{installed_tool, workspace};
use crate::certificates::{Authority, CertificateFiles, Leaf};
use crate::cli::Cli;
use crate::cluster::{Setup, Store};
use crate::ports::free_port;
use crate::process::Process;
use crate::s3_server::BUCKET;
use crate::scratch::Scratch;
use crate::wait::wait_until;

const REGION: &str = "eu-central-1";
const ROOT_PASSWORD: &str = "root-of-the-tests";
const KEY_ID: &str = "cratekeeper";
const SECRET: &str = "secret-of-the-nodes";
const KMS_KEY: &str = "crates-key";

/// Has the buckets of the manual: `crates` and `crates-backup`.
#[derive(Debug)]
pub struct Minio {
    pub ca_file: PathBuf,
    address: String,
    directory: PathBuf,
    _process: Process,
}

impl Minio {
    /// Starts the server. The test must first call `require_tools` with `minio` and `mc`.
    pub async fn start(scratch: &Scratch) -> Minio {
        let directory = scratch.path().join("minio");
        let ca_file = issue_certificate(&directory.join("certificates"));
        let address = format!("127.0.0.1:{}", free_port());

        let home = directory.display().to_string();
        let command = [
            "--ignore-environment",
            &format!("--chdir={home}"),
            &format!("HOME={home}"),
            "MINIO_ROOT_USER=root",
            &format!("MINIO_ROOT_PASSWORD={ROOT_PASSWORD}"),
            &format!("MINIO_SITE_REGION={REGION}"),
            // 32 bytes in Base64.
            &format!("MINIO_KMS_SECRET_KEY={KMS_KEY}:{}=", "A".repeat(43)),
            "MINIO_UPDATE=off",
            "MINIO_CALLHOME_ENABLE=off",
            "MINIO_BROWSER=off",
            &installed_tool("minio").expect("MinIO is installed").display().to_string(),
            "server",
            "--quiet",
            "--certs-dir=certificates",
            &format!("--address={address}"),
            "objects",
        ];
        let process = Process::start("minio", Path::new("env"), command, &scratch.log("minio"));

        let minio = Minio { ca_file, address, directory, _process: process };
        minio.create_buckets_and_user().await;
        minio
    }

    /// Adds all settings that nodes need for this server.
    pub fn configure(&self, setup: Setup) -> Setup {
        let store = Store::S3 {
            endpoint: format!("https://{}", self.address),
            region: REGION.to_owned(),
            bucket: BUCKET.to_owned(),
            key_id: KEY_ID.to_owned(),
            secret: SECRET.to_owned(),
        };
        setup
            .store(store)
            .set("node.ca_file", self.ca_file.display().to_string())
            .set("tarballs.encryption", "aws:kms")
            .set("tarballs.kms_key_id", KMS_KEY)
    }

    /// A command of MinIO's administrator, such as `ls local/crates`.
    pub fn mc(&self, arguments: &str) -> Cli {
        Cli::of(installed_tool("mc").expect("MinIO's client is installed"))
            .arg("--config-dir=mc")
            .args(arguments.split(' '))
            .current_dir(&self.directory)
            .env("MC_HOST_local", format!("https://root:{ROOT_PASSWORD}@{}", self.address))
            .env("SSL_CERT_FILE", &self.ca_file)
    }

    async fn create_buckets_and_user(&self) {
        fs::write(self.directory.join("policy.json"), policy().to_string())
            .expect("the test's directory is writable");

        let commands = [
            "mb --ignore-existing local/crates local/crates-backup",
            "admin policy create local nodes policy.json",
            &format!("admin user add local {KEY_ID} {SECRET}"),
            &format!("admin policy attach local nodes --user {KEY_ID}"),
        ];
        // MinIO accepts buckets before it accepts users.
        for command in commands {
            wait_until(command, async || self.mc(command).run().await.success).await;
        }
    }
}

/// Writes the files under the names that MinIO expects. Returns the path of the CA's certificate.
fn issue_certificate(directory: &Path) -> PathBuf {
    let authority = Authority::new("Acme Storage");
    let files = CertificateFiles {
        certificate: directory.join("public.crt"),
        key: directory.join("private.key"),
        ..CertificateFiles::in_directory(directory)
    };
    files.issue(&Leaf::of("127.0.0.1"), &authority);
    files.trust(&[&authority]);
    files.ca
}

fn policy() -> Value {
    let page = fs::read_to_string(workspace().join("docs/install/blob-storage.md"))
        .expect("the page exists");
    let block = page.split("```").find_map(|block| block.strip_prefix("json"));
    let mut policy: Value =
        serde_json::from_str(block.expect("the page has a policy")).expect("it is JSON");

    policy["Statement"].as_array_mut().expect("it has statements").push(json!({
        "Effect": "Deny",
        "Action": "s3:PutObject",
        "Resource": "arn:aws:s3:::*",
        "Condition": {"Null": {"s3:x-amz-server-side-encryption": "true"}},
    }));
    policy
}
