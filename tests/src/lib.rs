//! The harness of the integration tests. It runs the real binary as separate processes, a load balancer, an S3 server and cargo.
//! Its functions panic with a message if something fails that must work. They return the results that a test checks.

mod balancer;
mod binary;
mod bridge;
mod browser;
mod cargo;
mod cargo_json;
mod certificates;
pub mod chart;
mod ci_jobs;
mod cli;
mod client;
mod cluster;
mod company;
mod compose;
mod container;
mod containers;
mod debian;
mod effort;
mod example_provider;
mod fake_upstream;
mod faults;
mod file_server;
mod file_upstream;
pub mod fuzz;
mod garage;
mod gem_upstream;
mod go_upstream;
mod ground;
pub mod history;
mod http_server;
mod https_proxy;
mod identity_provider;
mod image_upstream;
mod index_lines;
mod isolation;
mod jwt;
pub mod lab;
mod maven_repository;
mod maven_upstream;
mod minio;
mod mirrors;
mod name_server;
mod node;
mod npm_package;
mod npm_upstream;
mod oci;
mod old_registries;
mod osv;
mod otlp;
mod package;
mod package_clients;
mod pages;
mod pod_spec;
mod pods;
mod ports;
mod power;
mod previous;
mod process;
mod promtool;
mod public_registry;
mod pypi_upstream;
mod python_file;
mod raw_http;
pub mod recorded_registries;
mod s3_server;
mod samples;
mod schema;
mod scrape;
mod scratch;
mod scripted_server;
mod setups;
mod skip;
mod stored_files;
mod swept_cluster;
mod tar_bytes;
mod test_package;
mod tinyproxy;
mod tls_front;
mod token_server;
mod upstream;
mod version_lists;
mod visitor;
mod wait;
mod webhook_receiver;
mod wheel;
mod workload;

pub use balancer::{Backend, Balance, Balancer, haproxy};
pub use binary::{
    cratekeeper, foreign_cratekeeper, installed_tool, mutated_cratekeeper, mutated_simulate,
    simulate, small_cratekeeper, tools, workspace,
};
pub use bridge::{Bridge, Namespace};
pub use browser::{Browser, ENTER};
pub use cargo::{Cargo, Outcome};
pub use cargo_json::{CRATES_IO, metadata};
pub use certificates::{Authority, CertificateFiles, Leaf};
pub use ci_jobs::{github_job, gitlab_job};
pub use cli::{Arguments, Cli};
pub use client::{Answer, Client, NO_TOKEN, PUBLISHER_SCOPES, Publishable, Upload};
pub use cluster::{Cluster, NAMED_URL, Setup, Store};
pub use company::Company;
pub use compose::{Compose, Service, interpolate};
pub use container::{Container, ContainerSpec};
pub use containers::{BASE_IMAGE, Containers, IMAGE};
pub use debian::{Debian, debian_archive, small_debian};
pub use effort::{amount, prove_time, seed, within};
pub use example_provider::ExampleProvider;
pub use fake_upstream::{Content, FakeUpstream, UpstreamFault, UpstreamRequest};
pub use file_server::FileServer;
pub use file_upstream::FileUpstream;
pub use gem_upstream::{Gem, GemUpstream};
pub use go_upstream::{GoUpstream, go_sum};
pub use ground::{FAULT_LOG_LEVEL, Ground};
pub use http_server::Reply;
pub use https_proxy::HttpsProxy;
pub use identity_provider::{CLIENT_ID, IdentityProvider};
pub use image_upstream::{ImageUpstream, SampleImage, sample_images};
pub use index_lines::{Difference, compare};
pub use isolation::{Isolation, Voters};
pub use jwt::{Jwt, JwtKey};
pub use maven_repository::{MavenRepository, installed_plugins};
pub use maven_upstream::MavenUpstream;
pub use minio::Minio;
pub use mirrors::{
    ago, local_advisories, mirrored_crate_path, mirrored_index_path, npm_tarball_path,
};
pub use name_server::NameServer;
pub use node::Node;
pub use npm_package::NpmPackage;
pub use npm_upstream::NpmUpstream;
pub use oci::{Image, ImageContent, OCI_INDEX, OCI_MANIFEST, digest_of, next_page};
pub use old_registries::{OldProduct, OldRegistry};
pub use osv::{OsvDatabase, OsvReport};
pub use otlp::{Collector, ReceivedSpan};
pub use package::{Package, frame, frame_claiming};
pub use package_clients::{ClientNetwork, PackageUser, shared_go_cache};
pub use pages::{Block, Page, Stage, pages, released_pages, workspace_files};
pub use pods::{Manifests, Pods, Termination};
pub use ports::free_port;
pub use power::{PoweredDisk, Tear, Torn, UnsyncedTails};
pub use previous::{previous_commit, previous_release, previous_version, shipped_release};
pub use process::Process;
pub use promtool::promtool;
pub use public_registry::{
    LockedCrate, fetch_locked, locked_crates, manifest_of, public_index_line,
};
pub use pypi_upstream::{PypiFeatures, PypiUpstream};
pub use python_file::PythonFile;
pub use raw_http::{RawAnswer, raw_exchange, raw_request};
pub use s3_server::S3Server;
pub use samples::{
    FORMATS, MANAGED_FORMATS, OUR_CODE, cyclonedx, docs_archive, kit_address, prerelease,
    sample_id, sample_paths, small_image, small_index,
};
pub use schema::complaints;
pub use scrape::Scrape;
pub use scratch::{Scratch, figure, say, test_name};
pub use scripted_server::ScriptedServer;
pub use setups::{
    mirroring_crates, mirroring_files, mirroring_gems, mirroring_go, mirroring_images,
    mirroring_maven, mirroring_npm, mirroring_python, serving_all_formats, serving_everything,
    serving_files, serving_images, serving_maven, serving_npm, serving_python, signing_in,
};
pub use skip::{is_root, omit_client, require, require_root, require_tool, require_tools};
pub use stored_files::{bytes_below, files_beginning_with, files_below, objects_in, path_text};
pub use swept_cluster::{LAST_SWEEP, SweptCluster, record_quiet_day};
pub use tar_bytes::{Tar, gzip};
pub use test_package::TestPackage;
pub use tinyproxy::Tinyproxy;
pub use tls_front::TlsFront;
pub use token_server::TokenServer;
pub use upstream::Upstream;
pub use version_lists::{ListUpstream, Lists, checked_list};
pub use visitor::Visitor;
pub use wait::{
    BEFORE_FALLBACK, WAIT_TIMEOUT, avoid_midnight, wait_for, wait_for_within, wait_until,
    wait_until_within,
};
pub use webhook_receiver::{WebhookMessage, WebhookReceiver};
pub use wheel::{Wheel, upload_form, zip};
pub use workload::{Acknowledged, CargoAtWork, Workload, assert_nothing_lost, longest_gap};
