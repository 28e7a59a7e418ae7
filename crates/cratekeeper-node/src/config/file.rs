//! Every key of `cratekeeper.toml` with its default and unit, as written in the file and before validation.

use std::collections::BTreeMap;

use cratekeeper_base::memory::INDEX_CACHE_BYTES;
use serde::{Deserialize, Serialize};

use super::secret::{Secret, list};

const MIB: u64 = 1024 * 1024;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ConfigFile {
    pub(super) node: Node,
    pub(super) http: Http,
    pub(super) peer: Peer,
    pub(super) ops: Ops,
    pub(super) cluster: Cluster,
    pub(super) tarballs: Tarballs,
    pub(super) cache: Cache,
    pub(super) backup: Backup,
    pub(super) registry: Registry,
    pub(super) old_tokens: OldTokens,
    pub(super) docs: Docs,
    pub(super) packages: Packages,
    pub(super) images: Images,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) upstream: BTreeMap<String, Upstream>,
    pub(super) policy: Policy,
    pub(super) sign_in: SignIn,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) issuer: BTreeMap<String, Issuer>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) webhook: BTreeMap<String, Webhook>,
    pub(super) log: Log,
}

/// Settings of this node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Node {
    /// Directory for all data of this node.
    pub(super) data_dir: String,
    /// Name of the node in status and logs. Default: the host name.
    pub(super) name: Option<String>,
    /// `voter`, or `reader`: a replica that serves all requests but never votes. Fixed when the node joins.
    pub(super) role: String,
    /// Maximum time that a stopping node waits until the others have a quorum without it, in seconds.
    pub(super) drain_wait_seconds: u64,
    /// How long a stopping node keeps serving after it reports not ready, in seconds, so that load balancers notice. Applies only
    /// if there are other nodes.
    pub(super) drain_linger_seconds: u64,
    /// Maximum time for which a stopping node then continues uploads and downloads that make progress, in seconds. The only node of
    /// a cluster stops after 20 s at the latest, because no other one can serve clients meanwhile.
    pub(super) drain_finish_seconds: u64,
    /// Free space to keep on the disk of `data_dir`, in bytes. With less, the node rejects new packages, and leaves its
    /// work to nodes with more space. With less than half of it, the node also rejects log entries from the leader, and catches up once there
    /// is free space again. A full disk therefore neither stops the process nor corrupts data.
    pub(super) disk_reserve_bytes: u64,
    /// Maximum number of crates, accounts and sessions that a node keeps in memory, for decisions and token checks. Other packages need no such memory.
    pub(super) folded_crates_max: usize,
    /// Memory that the node may use, in bytes. It sizes the caches and database buffers, and is not a hard limit. Default: the limit of
    /// the container or systemd unit, or else 2 GiB, but at most the memory of the machine.
    pub(super) memory_bytes: Option<usize>,
    /// Maximum memory for the cache of index files, in bytes. What exceeds the default is added to the caches' share of `memory_bytes`.
    pub(super) index_cache_bytes: usize,
    /// PEM file with CA certificates that all outgoing connections trust in addition to those of the system: buckets, upstreams, advisories,
    /// sign-in, issuers, webhooks, the old registry, traces and proxies. They never authenticate peers. The node reads the file when it starts.
    pub(super) ca_file: Option<String>,
}

impl Default for Node {
    fn default() -> Node {
        Node {
            data_dir: "/var/lib/cratekeeper".to_owned(),
            name: None,
            role: "voter".to_owned(),
            drain_wait_seconds: 20,
            drain_linger_seconds: 5,
            drain_finish_seconds: 120,
            disk_reserve_bytes: 256 * MIB,
            folded_crates_max: 1000,
            memory_bytes: None,
            index_cache_bytes: INDEX_CACHE_BYTES,
            ca_file: None,
        }
    }
}

/// The public port, for cargo and browsers.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Http {
    /// Address and port to listen on.
    pub(super) listen: String,
    /// URL at which clients reach the registry (`https://crates.example.org`). It must be the same on every node, because
    /// `Cargo.lock` files and published manifests contain it. Required.
    pub(super) public_url: Option<String>,
    /// Other URLs at which clients reach the registry, such as its name in a container network (`http://registry:8080`). Clients of npm packages,
    /// images and crates then also find files and tokens there, and not at `public_url`. Proxies must forward the header `Host`.
    #[serde(deserialize_with = "list")]
    pub(super) other_urls: Vec<String>,
    /// PEM file with the certificate chain. Together with `tls_key`, it enables TLS (and HTTP/2). Both files are reloaded when
    /// they change.
    pub(super) tls_certificate: Option<String>,
    /// PEM file with the private key.
    pub(super) tls_key: Option<String>,
    /// Maximum size of a tarball, in bytes.
    pub(super) tarball_bytes_max: u32,
    /// Maximum size of a JSON document, in bytes.
    pub(super) json_bytes_max: u32,
    /// Maximum number of publishes that are received, validated or stored at the same time. Others wait.
    pub(super) publish_in_flight_max: usize,
    /// Maximum time from the end of an upload to its answer, in seconds; below cargo's own 30. If the blob storage needs longer,
    /// the node continues to store the tarball, and publishing again succeeds once it is stored.
    pub(super) publish_deadline_seconds: u64,
    /// Maximum time for any other request, in seconds. cargo itself gives up after 30. For a download, it limits the time until
    /// the response begins. A fetch from an upstream continues afterwards.
    pub(super) request_timeout_seconds: u64,
    /// How long a client may pause in the middle of a body, in seconds.
    pub(super) body_idle_timeout_seconds: u64,
    /// How long a connection may wait for the complete head of its first or next request, in seconds. Keep it above the time for
    /// which the load balancer keeps idle connections: Google's load balancers need 620. Clients that stop reading an answer for
    /// this long are disconnected, too.
    pub(super) header_timeout_seconds: u64,
    /// Maximum number of open connections. At the maximum, the connections that have been idle for longest are closed for new
    /// ones. A low limit of open files makes it lower.
    pub(super) connections_max: usize,
    /// Maximum number of requests per second to this node, of any kind, for each token. Requests without a token are counted by
    /// address, and an IPv6 network of 64 bits counts as one address. Further requests are answered with 429. Default: no limit.
    pub(super) rate_limit_per_second: Option<u32>,
    /// Maximum number of requests in a burst after a pause. A build sends two for each dependency that it does not have yet.
    /// Default: ten times `rate_limit_per_second`, but at least 1000.
    pub(super) rate_limit_burst: Option<u32>,
    /// Load balancers and proxies, as addresses or networks (`10.0.0.0/8`), whose `X-Forwarded-For` header is trusted, or `Forwarded`
    /// if that is missing. The client's address in it is used for the rate limit and the log. If the list is empty, the node
    /// uses the address of the connection.
    #[serde(deserialize_with = "list")]
    pub(super) trusted_proxies: Vec<String>,
}

impl Default for Http {
    fn default() -> Http {
        Http {
            listen: "0.0.0.0:8080".to_owned(),
            public_url: None,
            other_urls: Vec::new(),
            tls_certificate: None,
            tls_key: None,
            tarball_bytes_max: 100 * 1024 * 1024,
            json_bytes_max: 1024 * 1024,
            publish_in_flight_max: 32,
            publish_deadline_seconds: 25,
            request_timeout_seconds: 25,
            body_idle_timeout_seconds: 30,
            header_timeout_seconds: 100,
            connections_max: 10_000,
            rate_limit_per_second: None,
            rate_limit_burst: None,
            trusted_proxies: Vec::new(),
        }
    }
}

/// The port for the other nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Peer {
    /// Address and port to listen on.
    pub(super) listen: String,
    /// `host:port` at which the other nodes reach this one. Use a stable name, because it cannot change once other nodes vote. Default: the
    /// host name with the port of `listen`.
    pub(super) advertise: Option<String>,
    /// PEM file with this node's certificate chain. The certificate must allow both directions (serverAuth and clientAuth), and
    /// be for the host of `advertise`. All three PEM files are reloaded when they change.
    pub(super) tls_certificate: Option<String>,
    /// PEM file with the private key.
    pub(super) tls_key: Option<String>,
    /// PEM file with the CA certificate that signed every node's certificate. It may contain several while you replace the CA.
    pub(super) tls_ca: Option<String>,
    /// Whether a node's certificate must name the cluster, as a URI `cratekeeper://<cluster.id>` in its alternative names. Turn
    /// this off only if the CA signs nothing else. A certificate that names any cluster must always name this one.
    pub(super) require_cluster_in_certificate: bool,
    /// Whether nodes may use plain text, for a service mesh that authenticates and encrypts their connections. Whoever reaches the port can
    /// then become an administrator. A single node without this key, certificates or `cluster.peers` opens no peer port.
    pub(super) insecure: bool,
    /// Maximum rate for sending a snapshot to another node, in bytes per second. Default: no limit.
    pub(super) snapshot_bytes_per_second: Option<u64>,
}

impl Default for Peer {
    fn default() -> Peer {
        Peer {
            listen: "0.0.0.0:8081".to_owned(),
            advertise: None,
            tls_certificate: None,
            tls_key: None,
            tls_ca: None,
            require_cluster_in_certificate: true,
            insecure: false,
            snapshot_bytes_per_second: None,
        }
    }
}

/// The port for probes and metrics.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Ops {
    /// Address and port to listen on.
    pub(super) listen: String,
}

impl Default for Ops {
    fn default() -> Ops {
        Ops { listen: "0.0.0.0:9090".to_owned() }
    }
}

/// How nodes form a cluster and elect a leader.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Cluster {
    /// What a node with an empty data directory does: `found` a cluster (one node only, once) or `join` one. With `ordinal`, all
    /// nodes share one configuration: the node whose name ends in `-0` bootstraps the cluster, and the others join it.
    pub(super) start: String,
    /// ID of the cluster, chosen once: 1 to 64 of `a-z 0-9 - _ .`. Required to found and with `ordinal`. A node that joins with
    /// an ID never joins a different cluster.
    pub(super) id: Option<String>,
    /// Peer addresses of the other nodes, as `host:port`.
    #[serde(deserialize_with = "list")]
    pub(super) peers: Vec<String>,
    /// Login of the first administrator.
    pub(super) admin_login: String,
    /// First token of that administrator. `restore_from` also adds it, unless the backup knows it. Default: generated, and written to `<data_dir>/admin-token`.
    pub(super) admin_token: Option<Secret>,
    /// File that contains this token.
    pub(super) admin_token_file: Option<String>,
    /// Backup that an empty node restores when it bootstraps the cluster: a directory, or `s3://bucket/prefix`.
    pub(super) restore_from: Option<String>,
    /// Last event to restore: its sequence number, its chain hash, or a time (RFC 3339). Default: everything, but the restore
    /// stops if the blob storage has saved newer events.
    pub(super) restore_until: Option<String>,
    /// ID of a history from an earlier restore, whose changes this restore may drop. The error of a refused restore names it.
    pub(super) restore_replaces: Option<String>,
    /// Interval between heartbeats of the leader, in milliseconds. Use the same value on all nodes, and several times the round-trip time
    /// between voters. Reads fail if round trips take more than three quarters of it.
    pub(super) heartbeat_ms: u64,
    /// Minimum time without a heartbeat, in addition to `election_max_ms`, after which a node stands for election, in
    /// milliseconds.
    pub(super) election_min_ms: u64,
    /// Maximum of that additional time, in milliseconds. A new leader is elected within twice this time. Default:
    /// `election_min_ms` plus 300, but at least 700.
    pub(super) election_max_ms: Option<u64>,
    /// Number of log entries between snapshots.
    pub(super) snapshot_entries: u64,
    /// Number of log entries to keep that a snapshot already contains, for nodes that were down briefly.
    pub(super) keep_entries: u64,
    /// Highest feature level that the cluster may use, as long as one node has this setting. It keeps out features that the previous
    /// release does not support, so that you can still downgrade. Without this key, the cluster uses the features that all its nodes
    /// support.
    pub(super) feature_level_max: Option<u32>,
}

impl Default for Cluster {
    fn default() -> Cluster {
        Cluster {
            start: "found".to_owned(),
            id: None,
            peers: Vec::new(),
            admin_login: "admin".to_owned(),
            admin_token: None,
            admin_token_file: None,
            restore_from: None,
            restore_until: None,
            restore_replaces: None,
            heartbeat_ms: 150,
            election_min_ms: 400,
            election_max_ms: None,
            snapshot_entries: 20_000,
            keep_entries: 10_000,
            feature_level_max: None,
        }
    }
}

/// Where the packages of all formats are stored. All nodes of a cluster must use the same location.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Tarballs {
    /// `s3`, or `disk` (a directory that all nodes share).
    pub(super) kind: String,
    /// Directory for `disk`, as an absolute path.
    pub(super) directory: Option<String>,
    /// Bucket for `s3`.
    pub(super) bucket: Option<String>,
    /// Prefix for the key of every object, without a slash at either end.
    pub(super) prefix: String,
    /// Region of the bucket. Default: `AWS_REGION` in the environment, then the region of the AWS profile. Without both, it is
    /// `us-east-1` if `endpoint` is set, and else the region of the EC2 instance.
    pub(super) region: Option<String>,
    /// URL of an S3-compatible store. Default: the provider of the region.
    pub(super) endpoint: Option<String>,
    /// Whether the bucket is in the path instead of the host name. Many S3-compatible stores need this.
    pub(super) path_style: bool,
    /// ID of the access key. Default: the S3 client finds credentials itself (environment, web identity, instance role).
    pub(super) access_key_id: Option<String>,
    /// Secret access key for `access_key_id`.
    pub(super) secret_access_key: Option<Secret>,
    /// File that contains the secret access key.
    pub(super) secret_access_key_file: Option<String>,
    /// Server-side encryption that each write requests: `AES256`, `aws:kms` or `aws:kms:dsse`. Set it if a policy denies writes without
    /// that header. Default: the bucket's own encryption.
    pub(super) encryption: Option<String>,
    /// ID or ARN of the key for `aws:kms` and `aws:kms:dsse`, spelled as the policy expects it. Default: the store's default KMS key.
    pub(super) kms_key_id: Option<String>,
    /// Whether uploads to S3 have checksums in their headers, so that the store can verify them. Some S3-compatible stores reject
    /// these headers. Nodes verify every download in any case.
    pub(super) checksums: bool,
    /// Maximum time for a call to S3 with its retries, in seconds. One attempt may take half of it. An upload has one more second
    /// for each MiB, so the connection to the store needs at least 1 MiB/s.
    pub(super) timeout_seconds: u64,
    /// Answer downloads with a signed URL that is valid for this many seconds. The URL contains `endpoint`, so clients must reach the
    /// store there, too. An internal address such as `http://minio:9000` does not work. Without this key, the node streams the bytes.
    /// A URL also expires with temporary credentials, which can be after five minutes.
    pub(super) redirect_seconds: Option<u64>,
}

impl Default for Tarballs {
    fn default() -> Tarballs {
        Tarballs {
            kind: "s3".to_owned(),
            directory: None,
            bucket: None,
            prefix: String::new(),
            region: None,
            endpoint: None,
            path_style: false,
            access_key_id: None,
            secret_access_key: None,
            secret_access_key_file: None,
            encryption: None,
            kms_key_id: None,
            checksums: true,
            timeout_seconds: 10,
            redirect_seconds: None,
        }
    }
}

/// Copies of downloaded files on the disk of this node. Only nodes with a bucket keep them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Cache {
    /// Directory for the copies, as an absolute path. No other node or program may use it. Default: `<data_dir>/cache`.
    pub(super) directory: Option<String>,
    /// Maximum size of the copies, in bytes. 0 turns the cache off. It shrinks if its volume runs short of space. Default: half of
    /// the space that the volume can spare, up to 50 GiB.
    pub(super) bytes_max: Option<u64>,
    /// Whether the node fetches all private and stored mirrored crates into up to half of its cache, so that builds continue while the
    /// bucket is down.
    pub(super) prefetch_crates: bool,
}

impl Default for Cache {
    fn default() -> Cache {
        Cache { directory: None, bytes_max: None, prefetch_crates: true }
    }
}

/// Automatic backups. The leader creates them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Backup {
    /// Location of the backups: a directory outside `node.data_dir` that every node can reach, or `s3://bucket/prefix`. Without it, no backups are created.
    pub(super) to: Option<String>,
    /// Interval between backups: a number and `s`, `m`, `h` or `d`.
    pub(super) every: String,
    /// Whether backups also contain the packages. Turn this off only if something else protects them, such as the replication of their bucket.
    pub(super) packages: bool,
    /// The same, but only if `tarballs.kind` is `s3`. `packages = false` overrides this.
    pub(super) bucket_packages: bool,
    /// Whether the leader saves new events in the blob storage within a minute, so that it alone can restore the registry. Does not need `to`.
    /// Default: true, unless the blob storage is inside `node.data_dir`.
    pub(super) events_in_bucket: Option<bool>,
    /// URL of an S3-compatible store. Default: `tarballs.endpoint`.
    pub(super) endpoint: Option<String>,
    /// Region of the S3 bucket. Default: `tarballs.region`.
    pub(super) region: Option<String>,
    /// Whether the S3 bucket is in the path instead of the host name. Default: `tarballs.path_style`.
    pub(super) path_style: Option<bool>,
    /// ID of the access key for S3. Default: `tarballs.access_key_id`.
    pub(super) access_key_id: Option<String>,
    /// Secret access key for `access_key_id`.
    pub(super) secret_access_key: Option<Secret>,
    /// File that contains the secret access key.
    pub(super) secret_access_key_file: Option<String>,
    /// Server-side encryption that each write requests, or `none`. Default: `tarballs.encryption`.
    pub(super) encryption: Option<String>,
    /// ID or ARN of the KMS key. Default: `tarballs.kms_key_id`.
    pub(super) kms_key_id: Option<String>,
}

impl Default for Backup {
    fn default() -> Backup {
        Backup {
            to: None,
            every: "1h".to_owned(),
            packages: true,
            bucket_packages: true,
            events_in_bucket: None,
            endpoint: None,
            region: None,
            path_style: None,
            access_key_id: None,
            secret_access_key: None,
            secret_access_key_file: None,
            encryption: None,
            kms_key_id: None,
        }
    }
}

/// What may be published, and who may read.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Registry {
    /// Name of the registry in cargo's configuration. Web pages use it as their title, and in commands to copy.
    pub(super) name: String,
    /// `authenticated`: index, packages and pages require a token that may read. With `public`, everyone who reaches a node can read them.
    pub(super) read_access: String,
    /// How long a node without contact with a quorum of the nodes still accepts tokens for reads, in seconds. It may have missed
    /// a revocation. After that time, it answers reads with a token with 503. If `read_access` is `authenticated`, it also
    /// reports not ready. `reads_without_quorum_seconds` can extend that time. Changes are not affected, because they always need a quorum.
    pub(super) token_trust_seconds: u64,
    /// How long a node keeps serving reads and accepting tokens while the cluster has no quorum, in seconds, also after a restart. 0 turns
    /// that off, and the maximum is 604800 (7 days). The node needs its blob storage, and stops if that shows a working quorum.
    /// In the worst case, a revoked token can read for this long.
    pub(super) reads_without_quorum_seconds: u64,
    /// Maximum lifetime of new tokens, in days. A token without an expiry gets this lifetime. 0 means no limit. Existing tokens, the first admin
    /// token and recovered ones are exempt.
    pub(super) token_days_max: u64,
    /// Whether to record which people have downloaded which version, and when tokens were last used. With `false`, only the jobs of trusted
    /// pipelines are recorded with a name. What is already recorded stays, but lists omit the earlier uses of tokens.
    pub(super) record_people: bool,
    /// Other index URLs of this registry, such as that of a registry whose crates you have imported. Published manifests may contain them, and
    /// the nodes also serve the index there.
    #[serde(deserialize_with = "list")]
    pub(super) own_index_aliases: Vec<String>,
    /// URLs at which clients reached the registry from which you have imported file packages, each after `npm+`, `pypi+`, `maven+`, `go+` or
    /// `gem+`: `npm+https://old.example.com/repository/npm/`. The nodes also serve these formats there, and ignore unknown tokens. Load balancers
    /// must keep the `Host` of requests, with its port.
    #[serde(deserialize_with = "list")]
    pub(super) old_addresses: Vec<String>,
    /// Index URLs of the only other registries from which dependencies may come, in addition to crates.io. Default: any.
    #[serde(deserialize_with = "super::secret::optional_list")]
    pub(super) allowed_registries: Option<Vec<String>>,
    /// Maximum size of an unpacked tarball, in bytes. cargo's own limit is 512 MiB.
    pub(super) unpacked_bytes_max: u64,
    /// Maximum number of files and directories in a tarball.
    pub(super) entries_max: u64,
    /// Maximum number of features of a version. Bindings to large interfaces have more than a thousand.
    pub(super) features_max: usize,
    /// Maximum number of dependencies of a version.
    pub(super) dependencies_max: usize,
    /// Whether a new version must have a description.
    pub(super) require_description: bool,
    /// Whether a new version must have a license or a license file.
    pub(super) require_license: bool,
    /// Whether a dependency may have the version requirement `*`.
    pub(super) allow_wildcard_requirements: bool,
    /// Whether a dependency on this registry must already exist.
    pub(super) require_known_dependencies: bool,
    /// Crate names that no one may publish.
    #[serde(deserialize_with = "list")]
    pub(super) reserved_names: Vec<String>,
}

impl Default for Registry {
    fn default() -> Registry {
        Registry {
            name: "crates".to_owned(),
            read_access: "authenticated".to_owned(),
            token_trust_seconds: 5,
            reads_without_quorum_seconds: 0,
            token_days_max: 0,
            record_people: true,
            own_index_aliases: Vec::new(),
            old_addresses: Vec::new(),
            allowed_registries: None,
            unpacked_bytes_max: 512 * MIB,
            entries_max: 100_000,
            features_max: 5000,
            dependencies_max: 500,
            require_description: false,
            require_license: false,
            allow_wildcard_requirements: true,
            require_known_dependencies: true,
            reserved_names: Vec::new(),
        }
    }
}

/// Lets tokens and passwords of the old registry read at `registry.old_addresses`, if `read_access` is `authenticated`. They never change anything, and
/// read no package with restricted read permissions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct OldTokens {
    /// URL that still leads to the old registry, and that only people with the right to read can open. A node requests it with the credential of a
    /// client, and remembers a success for an hour. Default: old tokens cannot read.
    pub(super) check_url: Option<String>,
    /// Last day on which old tokens can read, such as `"2027-03-31"`. It ends at midnight UTC.
    pub(super) last_day: Option<String>,
    /// PEM file with additional CA certificates for `check_url`.
    pub(super) ca_file: Option<String>,
}

/// Documentation of crates.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Docs {
    /// URL for documentation alone, with a subdomain of `http.public_url` that leads to the same nodes: `https://docs.crates.example.org`. If
    /// `read_access` is `authenticated`, there is no documentation without it, because scripts of authors must not run next to the pages on which
    /// people are signed in. With `https://*.docs.crates.example.org`, each crate has its own host name. Crates with restricted read permissions need that.
    /// Default: documentation is part of `http.public_url`.
    pub(super) url: Option<String>,
}

/// Packages other than crates.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Packages {
    /// Formats to serve in addition to crates: `pypi` (Python), `npm`, `maven` (Maven and Gradle), `go`, `gem` (Ruby), `file` (plain files), and `image`
    /// (container images, Helm charts and other OCI artifacts). `image` needs an `http.public_url` without a path, because clients use
    /// `/v2/` at the root of the host.
    #[serde(deserialize_with = "list")]
    pub(super) formats: Vec<String>,
    /// Maximum size of a file, in bytes. Images and plain files have limits of their own.
    pub(super) file_bytes_max: u64,
    /// Maximum size of a plain file that is uploaded or imported, in bytes. Such a file goes to blob storage while it arrives.
    pub(super) plain_file_bytes_max: u64,
    /// URL of the index of public Python packages, such as `https://python.example.net/simple/`. Clients that ask for a package which is not
    /// in this registry are redirected there, so that they need only one index. They do not send their token there. It has no effect if an
    /// upstream has the format `pypi`. Default: no fallback.
    pub(super) pypi_fallback: Option<String>,
    /// URL of the public Maven repository, such as `https://maven.example.net/maven2/`. Clients that ask for an artifact which is not in this
    /// registry are redirected there, so that builds need only one repository, and get private artifacts only from here. They do not send
    /// their token there. Default: no fallback.
    pub(super) maven_fallback: Option<String>,
}

impl Default for Packages {
    fn default() -> Packages {
        Packages {
            formats: Vec::new(),
            file_bytes_max: 512 * MIB,
            plain_file_bytes_max: 20 * 1024 * MIB,
            pypi_fallback: None,
            maven_fallback: None,
        }
    }
}

/// Container images and other OCI artifacts.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Images {
    /// Maximum size of a layer or another file of an image, in bytes.
    pub(super) blob_bytes_max: u64,
    /// How many days the files of removed images, removed versions, old snapshot builds and replaced documentation are kept, so that you can
    /// restore a backup of that age completely. This applies to all formats, also without images. With 0, their space is free within 3 days.
    /// A version that a retention rule has marked also waits this long for its deletion, but at least 7 days.
    pub(super) restorable_days: u64,
    /// Whether tags that are versions, such as `1.4.0` and `v1.4.0-rc.1`, never get other content, even after their removal.
    pub(super) fixed_versions: bool,
    /// Whether an image for several platforms is accepted if only some of these platforms were pushed before. So you can copy a part of a public
    /// image without a change of its digest, which signatures need.
    pub(super) missing_platforms: bool,
}

impl Default for Images {
    fn default() -> Images {
        Images {
            blob_bytes_max: 32 * 1024 * MIB,
            restorable_days: 7,
            fixed_versions: true,
            missing_platforms: false,
        }
    }
}

/// Another registry that this one mirrors. Use one section for each, and replace NAME with a short name of `a-z`, `0-9` and `-`, such as
/// `crates-io`. In environment variables, write `CRATES_IO`. cargo finds a mirror of crates at `<http.public_url>/upstream/NAME/index/`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Upstream {
    /// What the upstream contains: `crate`, `npm`, `pypi`, `maven`, `go`, `gem`, `image` or `file`. It adds its format to `packages.formats`, and
    /// clients get its packages at the same URL as yours. Images are at `NAME/IMAGE`, and plain files at `/upstream/NAME/PATH`. Several
    /// upstreams can have crates, images or plain files, and Maven or Python packages if all but one have `packages`.
    pub(super) format: String,
    /// For crates, `crates.io`, or `sparse+` and the URL of another sparse index. For npm, the URL that `npm config get registry` prints. For
    /// Python, the index URL of pip, such as `https://python.example.net/simple/`. For other formats, the URL of the repository, proxy or
    /// registry. Every mirror needs this key. These presets need no `format`, and have defaults for `hosts`, `packages` and `image_hosts`:
    /// `crates.io`, `rubygems.org`, `docker.io`, `ghcr.io`, `quay.io`, `registry.k8s.io`, `maven.google.com` and `plugins.gradle.org`.
    pub(super) index: Option<String>,
    /// File that contains the token for the upstream. For Maven, Go, Ruby, images and plain files, it can contain `USER:PASSWORD`. It is only sent
    /// to the host of `index` and to `hosts`, and is read again for each request.
    pub(super) token_file: Option<String>,
    /// More hosts from which the upstream may send tarballs. Only hosts in `index` and in this list may have private addresses.
    #[serde(deserialize_with = "list")]
    pub(super) hosts: Vec<String>,
    /// For a further Maven repository or Python index: the packages that come from it, and from no other upstream. A pattern is a name with at
    /// most one `*`, such as `androidx.*`, `org.example:*` or `torch`. If several match, the one with the longest beginning decides.
    #[serde(deserialize_with = "list")]
    pub(super) packages: Vec<String>,
    /// For images: the hosts with which their names begin in your manifests. With them, containerd can use this registry as a mirror of these
    /// hosts. Default: the host of `index`.
    #[serde(deserialize_with = "list")]
    pub(super) image_hosts: Vec<String>,
    /// For images: tags that move faster than your rules about age allow, as `IMAGE:TAG` with at most one `*`, such as `*:nightly`. They resolve to
    /// the newest digest that is old enough, even if the upstream has replaced it since. Other tags skip such a digest.
    #[serde(deserialize_with = "list")]
    pub(super) rolling_tags: Vec<String>,
    /// For plain files: `apt`, `apk`, `rpm` or `rustup`. It decides which paths are fixed, so that the mirror fetches them only once. For all
    /// other paths, each request asks the upstream whether the file has changed.
    pub(super) kind: Option<String>,
    /// For plain files without `kind`: the paths that can get other content. All others are fixed. `*` stands for any text in a name, and `**`
    /// for any folders. A pattern without a slash matches in every folder. Default: only paths with a version, a date or a hash are fixed.
    #[serde(deserialize_with = "list")]
    pub(super) changing: Vec<String>,
    /// How the operators of the upstream can reach you, such as an email address. It is part of every request. Default:
    /// `http.public_url`.
    pub(super) contact: Option<String>,
    /// URL of the proxy for all requests to the upstream. Default: `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` in the environment.
    pub(super) proxy: Option<Secret>,
    /// PEM file with CA certificates to trust in addition to those of the system and `node.ca_file`.
    pub(super) ca_file: Option<String>,
    /// Maximum size of a tarball, in bytes. Default: 512 MiB for crates and npm, `images.blob_bytes_max` for images, otherwise 4 GiB.
    pub(super) tarball_bytes_max: Option<u64>,
    /// Maximum size of all tarballs that the mirror stores, in bytes. When it is reached, clients still get other versions, but the mirror
    /// does not keep them. If the store is a directory, mirrors also stop storing before its disk is full.
    pub(super) stored_bytes_max: u64,
    /// Days without a download after which the mirror deletes its copy of a public file, if the upstream still has it. With a `kind`, it
    /// also deletes those that the upstream has deleted. At most 90. With 0, it keeps all copies, as it always does for crates.
    pub(super) unused_days: u32,
    /// Only for Go, which needs it: the database that verifies all modules, as `go env GOSUMDB` prints it. The mirror reads it through the index, or
    /// directly if the index does not serve it. For another address, add a space and its URL.
    pub(super) checksum_database: Option<String>,
    /// Whether the mirror is offline: it sends no requests. `cratekeeper upstream import` provides its packages, and lists have
    /// only versions whose files it has.
    pub(super) offline: bool,
}

impl Default for Upstream {
    fn default() -> Upstream {
        Upstream {
            format: "crate".to_owned(),
            index: None,
            token_file: None,
            hosts: Vec::new(),
            packages: Vec::new(),
            image_hosts: Vec::new(),
            rolling_tags: Vec::new(),
            kind: None,
            changing: Vec::new(),
            contact: None,
            proxy: None,
            ca_file: None,
            tarball_bytes_max: None,
            stored_bytes_max: 1024 * 1024 * MIB,
            unused_days: 90,
            checksum_database: None,
            offline: false,
        }
    }
}

/// The policy for mirrored packages. Its rules are not part of the configuration: `cratekeeper policy apply` changes them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Policy {
    /// Advisories about malware and vulnerabilities in crates, in the layout of the RustSec database: a directory, a `.tar.gz` archive,
    /// the URL of an archive, or `off`, which lets malware pass. Default: RustSec's archive at `codeload.github.com` if an online upstream
    /// has crates. The leader reads them every hour. Until they were read once, mirrors serve only versions that builds have used here.
    /// Rules and audits use them together with those of `osv`.
    pub(super) advisories: Option<String>,
    /// Advisories about public packages, for rules and audits: the URL of the OSV database, a directory that contains its `all.zip` in
    /// `npm`, `PyPI`, `Maven`, `Go` or `RubyGems`, or `off`, which lets malware pass. Default: `osv-vulnerabilities.storage.googleapis.com`
    /// if an online upstream has one of these formats. The leader reads those of the formats that have an upstream, or of npm if none has
    /// one, and looks for new ones every 5 minutes. Until they were read once, mirrors of that format serve only versions that builds have
    /// used here. Once an SBOM names them, the leader also reads the other formats, `crates.io`, `Debian`, `Ubuntu` and `Alpine`.
    /// A mirror of crates uses `crates.io`, but also works without it. A registry with only crates reads `crates.io` instead of npm.
    pub(super) osv: Option<String>,
    /// PEM file with additional CA certificates for the URLs in `advisories` and `osv`.
    pub(super) ca_file: Option<String>,
}

/// How people sign in with an OpenID Connect provider, such as that of your company. Without `issuer`, they sign in with tokens.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct SignIn {
    /// URL of the provider, exactly as it names itself: `https://login.example.com/realms/staff`. Register the redirect URI
    /// `<http.public_url>/login/done` there.
    pub(super) issuer: Option<String>,
    /// ID that the provider has given to this registry. Needed with `issuer`.
    pub(super) client_id: Option<String>,
    /// File that contains the client secret.
    pub(super) client_secret_file: Option<String>,
    /// Scopes to request. Okta and Dex also need `groups`.
    #[serde(deserialize_with = "list")]
    pub(super) scopes: Vec<String>,
    /// Claim that suggests the login of a new account. It is used up to the first `@`, in lower case.
    pub(super) login_claim: String,
    /// Claim that identifies a person permanently. Entra ID needs `oid`, because `sub` changes with `client_id`.
    pub(super) subject_claim: String,
    /// Claim with the groups of a person. `roles` for the app roles of Entra ID, `groups_direct` for GitLab.
    pub(super) groups_claim: String,
    /// Claims that a person must have to sign in, as `name=value`. A value can have alternatives, and `*` at their ends, as in
    /// `groups_direct=acme|acme/*`. Google and gitlab.com need one that names your company, such as `hd=example.com`.
    #[serde(deserialize_with = "list")]
    pub(super) required_claims: Vec<String>,
    /// Groups whose members are administrators.
    #[serde(deserialize_with = "list")]
    pub(super) admin_groups: Vec<String>,
    /// Groups whose members can publish. `*` means everyone who can sign in. All others can only read.
    #[serde(deserialize_with = "list")]
    pub(super) publisher_groups: Vec<String>,
    /// How long a person stays signed in, in hours.
    pub(super) session_hours: u64,
    /// The tokens of a person are suspended this many days after the last sign-in, until the next one. 0 turns this off, which also
    /// reactivates the tokens of former employees.
    pub(super) confirm_days: u64,
    /// Whether people can also sign in to the web UI with a token, which bypasses the provider's second factor. The first admin token and
    /// recovered ones always can. `false` needs `issuer`.
    pub(super) allow_tokens: bool,
    /// PEM file with CA certificates to trust in addition to those of the system and `node.ca_file`.
    pub(super) ca_file: Option<String>,
}

impl Default for SignIn {
    fn default() -> SignIn {
        SignIn {
            issuer: None,
            client_id: None,
            client_secret_file: None,
            scopes: vec!["openid".to_owned(), "profile".to_owned()],
            login_claim: "preferred_username".to_owned(),
            subject_claim: "sub".to_owned(),
            groups_claim: "groups".to_owned(),
            required_claims: Vec::new(),
            admin_groups: Vec::new(),
            publisher_groups: vec!["*".to_owned()],
            session_hours: 12,
            confirm_days: 30,
            allow_tokens: true,
            ca_file: None,
        }
    }
}

/// A CI system or Kubernetes cluster that identifies its jobs with tokens, so that they need no stored secrets. Use one section for each, and
/// replace NAME with a short name of `a-z`, `0-9` and `-`, such as `gitlab`. The logins of its pipelines begin with this name, and
/// `cratekeeper trust` chooses what they may do.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Issuer {
    /// URL of the issuer, exactly as its tokens name it: `https://gitlab.example.com`, or
    /// `https://token.actions.githubusercontent.com` for GitHub. Every issuer needs this key.
    pub(super) url: Option<String>,
    /// PEM file with CA certificates to trust in addition to those of the system and `node.ca_file`.
    pub(super) ca_file: Option<String>,
    /// File that contains a token for reading the keys of the issuer. Kubernetes often needs one.
    pub(super) token_file: Option<String>,
    /// File that contains the keys of the issuer (JWKS), if this node cannot reach it.
    pub(super) keys_file: Option<String>,
    /// Claims that every job must have, as `name=value`, whichever pipelines are trusted. A value can have alternatives, and `*` at their ends,
    /// as in `project_path=acme/*|tools/*`. gitlab.com, github.com and Google need one that names your company.
    #[serde(deserialize_with = "list")]
    pub(super) required_claims: Vec<String>,
}

/// A receiver of events, such as a chat or a CI system. Use one section for each, up to 20, and replace NAME with a short name of `a-z`, `0-9` and
/// `-`, such as `chat`. All nodes need the same sections, because the leader sends the events.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Webhook {
    /// URL to which the events are sent. Every webhook needs this key or `url_file`.
    pub(super) url: Option<Secret>,
    /// File that contains the URL. Everyone who knows the URL of a chat can write there.
    pub(super) url_file: Option<String>,
    /// `standard` (JSON for programs), `slack` (also for Mattermost and Google Chat) or `teams`.
    pub(super) format: String,
    /// File that contains the secret for signatures: `whsec_` and 24 to 64 random bytes in base64. A second line can contain the previous secret,
    /// until the receiver has the new one.
    pub(super) secret_file: Option<String>,
    /// Types of events to send, such as `version.published`. Default: all, except `docs.stored` for chats, and `version.expiring` without
    /// `packages` or `owners`.
    #[serde(deserialize_with = "list")]
    pub(super) events: Vec<String>,
    /// Packages whose events are sent: IDs such as `anvils` and `image:shop/cart`, or prefixes such as `forge-*` and `npm:*`. A package with
    /// restricted read permissions needs its exact ID. Default: all unrestricted packages.
    #[serde(deserialize_with = "list")]
    pub(super) packages: Vec<String>,
    /// Accounts and teams whose packages the receiver follows, such as `team:platform`. Has no effect on `version.refused`. Default: all.
    #[serde(deserialize_with = "list")]
    pub(super) owners: Vec<String>,
    /// PEM file with CA certificates to trust in addition to those of the system and `node.ca_file`.
    pub(super) ca_file: Option<String>,
}

impl Default for Webhook {
    fn default() -> Webhook {
        Webhook {
            url: None,
            url_file: None,
            format: "standard".to_owned(),
            secret_file: None,
            events: Vec::new(),
            packages: Vec::new(),
            owners: Vec::new(),
            ca_file: None,
        }
    }
}

/// The log, which is written to standard error.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Log {
    /// `text` or `json`.
    pub(super) format: String,
    /// Log level: `error`, `warn`, `info`, `debug`, `trace`, or directives such as `info,cratekeeper_cluster=debug`.
    pub(super) level: String,
}

impl Default for Log {
    fn default() -> Log {
        Log { format: "text".to_owned(), level: "info".to_owned() }
    }
}
