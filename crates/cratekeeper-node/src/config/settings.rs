//! The validated configuration: plain values in the form in which they are used.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_backup::{BackupSettings, PlaceSettings, StorageLayout, Until};
use cratekeeper_base::CaCertificates;
use cratekeeper_base::memory::Budget;
use cratekeeper_cluster::{NodeRole, PeerTls, RaftOptions};
use cratekeeper_domain::{Login, TokenText, UpstreamName};
use cratekeeper_identity::Issuer;
use cratekeeper_services::app::HttpSettings;
use cratekeeper_services::authentication::old_tokens::OldTokens;
use cratekeeper_services::authentication::sign_in::SignInSettings;
use cratekeeper_services::listen::ListenSettings;
use cratekeeper_services::webhooks::Webhook;
use cratekeeper_store::S3Options;
use cratekeeper_upstream::{AdvisorySource, OsvSource, Upstream};

/// Does not implement `Debug`, because it contains secrets.
pub(crate) struct Settings {
    pub(crate) data_dir: PathBuf,
    pub(crate) name: String,
    pub(crate) role: NodeRole,
    /// See `required_hash`.
    pub(crate) required_hash: String,
    pub(crate) drain: DrainSettings,
    /// `None` means the highest level that all nodes support.
    pub(crate) feature_level_max: Option<u32>,
    pub(crate) snapshot_bytes_per_second: Option<u64>,
    pub(crate) disk_reserve_bytes: u64,
    pub(crate) folded_crates_max: usize,
    /// `None` means what the system allows.
    pub(crate) memory_bytes: Option<usize>,
    pub(crate) index_cache_bytes: usize,
    /// From `node.ca_file`. Only for outgoing connections, and never for peers.
    pub(crate) ca_certificates: CaCertificates,
    pub(crate) listen: ListenSettings,
    pub(crate) http: HttpSettings,
    pub(crate) peer_listen: SocketAddr,
    /// Whether the configuration shows that other nodes may connect.
    pub(crate) expects_peers: bool,
    pub(crate) peer_address: String,
    pub(crate) peer_tls: Option<PeerTls>,
    pub(crate) ops_listen: SocketAddr,
    pub(crate) start: StartSettings,
    pub(crate) raft: RaftOptions,
    /// How long a node without contact to a majority accepts tokens for reads.
    pub(crate) token_trust: Duration,
    pub(crate) reads_without_quorum: Duration,
    pub(crate) tarballs: TarballSettings,
    pub(crate) cache: CacheSettings,
    /// Registries that this one mirrors.
    pub(crate) upstreams: BTreeMap<UpstreamName, Upstream>,
    /// Where the leader reads advisories. `None` means that there are none.
    pub(crate) advisories: Option<AdvisorySource>,
    /// The same for advisories about public packages.
    /// One for each format whose reports the node reads. Empty if `policy.osv` has no source.
    pub(crate) osv: Vec<OsvSource>,
    /// `None` means that people sign in only with tokens.
    pub(crate) sign_in: Option<SignInSettings>,
    /// By name: who identifies jobs.
    pub(crate) issuers: BTreeMap<String, Issuer>,
    /// `None` means that no token of an old registry can read.
    pub(crate) old_tokens: Option<Arc<OldTokens>>,
    /// By name: who gets events.
    pub(crate) webhooks: BTreeMap<String, Arc<Webhook>>,
    /// `None` means no automatic backups.
    pub(crate) backup: Option<BackupSettings>,
    /// Whether the leader saves new events in the blob storage.
    pub(crate) events_in_bucket: bool,
    /// Backup with which a founding node starts, if any.
    pub(crate) restore: Option<RestoreSettings>,
    pub(crate) log: LogSettings,
}

impl Settings {
    pub(crate) fn storage_layout(&self) -> StorageLayout {
        let backup = self.backup.as_ref().map(|backup| &backup.to);
        StorageLayout::new(&self.data_dir, &self.tarballs.place(), backup)
    }

    /// Sizes the caches and databases of this process. Call this before the node opens its data.
    pub(crate) fn apply_memory_budget(&self) {
        Budget::configure(self.memory_bytes, self.index_cache_bytes);
        let budget = Budget::current();
        tracing::info!(
            total_bytes = budget.total_bytes,
            cache_bytes = budget.pool_bytes,
            database_bytes = budget.block_cache_bytes + budget.memtable_bytes,
            "memory budget"
        );
    }
}

/// How a node leaves the cluster. See `crate::serve::drain`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DrainSettings {
    /// Maximum wait until the others have a quorum without this node.
    pub(crate) wait: Duration,
    /// Time between reporting not ready and closing the ports.
    pub(crate) linger: Duration,
    /// Maximum time for running uploads and downloads after that.
    pub(crate) finish: Duration,
}

/// A backup, and how much of it to restore.
pub(crate) struct RestoreSettings {
    pub(crate) from: PlaceSettings,
    pub(crate) until: Until,
    /// The history that may lose the blob storage to this restore.
    pub(crate) replaces: Option<String>,
}

/// What to do with an empty data directory.
pub(crate) enum StartSettings {
    Found {
        cluster: String,
        peers: Vec<String>,
        admin: Login,
        /// `None` means that a token is generated.
        admin_token: Option<TokenText>,
    },
    Join {
        /// `None` means the cluster of the peers, whichever it is.
        cluster: Option<String>,
        peers: Vec<String>,
    },
}

pub(crate) enum TarballSettings {
    Disk(PathBuf),
    S3(Box<S3Options>),
}

impl TarballSettings {
    pub(crate) fn place(&self) -> PlaceSettings {
        match self {
            TarballSettings::Disk(directory) => PlaceSettings::Directory(directory.clone()),
            TarballSettings::S3(options) => PlaceSettings::S3(options.clone()),
        }
    }
}

/// The disk cache, which only a store in a bucket has.
pub(crate) struct CacheSettings {
    pub(crate) directory: PathBuf,
    pub(crate) is_default_directory: bool,
    /// `None` means that the size follows from the volume.
    pub(crate) bytes_max: Option<u64>,
    pub(crate) prefetch_crates: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct LogSettings {
    pub(crate) format: LogFormat,
    /// Directives in the syntax of `tracing_subscriber::EnvFilter`.
    pub(crate) level: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogFormat {
    Text,
    Json,
}
