//! What the HTTP layer uses: the cluster, the tarball store, the mirrors, the ways to sign in, and its settings.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{BlockingPool, compute};
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Format, Rules};
use cratekeeper_downloads::{DownloadedBy, Downloads};
use cratekeeper_formats::client_settings::CRATES_IO;
use cratekeeper_mirror::Mirrors;
use cratekeeper_mirror::public::newly_refused::PublicUses;
use cratekeeper_store::{CachedStore, Store};
use futures::future::BoxFuture;
use http::{HeaderMap, Uri};
use ipnet::IpNet;
use tokio::sync::Semaphore;
use tokio::task::JoinError;

use crate::addresses::OldAddresses;
use crate::addresses::docs_url::DocsUrl;
use crate::addresses::other_urls::OtherUrls;
use crate::audit::AuditState;
use crate::authentication::Authentication;
use crate::listen::running_requests::RunningRequests;
use crate::listings::Listings;
use crate::refusals::Refusals;
use crate::storage::StorageState;
use crate::webhooks::Webhook;

/// The pool for work that is limited in another way, such as that of a background task.
pub static UNLIMITED: BlockingPool = BlockingPool::new(Semaphore::MAX_PERMITS);

/// Shared by all requests.
pub struct App {
    pub cluster: Cluster,
    pub store: Store,
    /// The same store behind the caches of this node, for downloads and pages.
    pub cached_store: CachedStore,
    pub downloads: Arc<Downloads>,
    pub downloaded_by: Arc<DownloadedBy>,
    pub refusals: Refusals,
    pub mirrors: Mirrors,
    pub listings: Listings,
    pub storage: StorageState,
    pub audit: AuditState,
    pub authentication: Authentication,
    pub running_requests: RunningRequests,
    /// By name.
    pub webhooks: BTreeMap<String, Arc<Webhook>>,
    pub settings: HttpSettings,
}

impl App {
    /// Runs work that blocks on another thread, as soon as the pool allows it. It continues even if the caller stops waiting.
    pub fn read<T: Send + 'static, E: From<JoinError> + Send + 'static>(
        self: &Arc<Self>,
        pool: &'static BlockingPool,
        work: impl FnOnce(&App) -> Result<T, E> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, E>> {
        let work = self.bind(work);
        Box::pin(async move { pool.run(work).await? })
    }

    /// Like [`App::read`], for work that allocates much. See [`compute`].
    pub fn compute<T: Send + 'static, E: From<JoinError> + Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&App) -> Result<T, E> + Send + 'static,
    ) -> BoxFuture<'static, Result<T, E>> {
        let work = self.bind(work);
        Box::pin(async move { compute(work).await? })
    }

    /// The box keeps the pools from being compiled again for each closure.
    fn bind<T>(
        self: &Arc<Self>,
        work: impl FnOnce(&App) -> T + Send + 'static,
    ) -> Box<dyn FnOnce() -> T + Send> {
        let app = Arc::clone(self);
        Box::new(move || work(&app))
    }

    /// Returns whether everyone can read packages without a reading limit.
    pub fn is_public(&self) -> bool {
        self.settings.read_access == ReadAccess::Public
    }

    /// Returns crates, and the other formats that are turned on.
    pub fn formats(&self) -> impl Iterator<Item = Format> {
        let others = self.settings.packages.formats.iter().copied();
        [Format::Crate].into_iter().chain(others)
    }

    /// Returns the formats whose clients also get public packages here, from a mirror or a fallback.
    pub fn public_formats(&self) -> Vec<Format> {
        let packages = &self.settings.packages;
        let is_public = |format: &Format| match format {
            Format::Crate => self.mirrors.all().any(|it| it.name.as_str() == CRATES_IO),
            Format::Pypi if packages.pypi_fallback.is_some() => true,
            Format::Maven if packages.maven_fallback.is_some() => true,
            _ => self.mirrors.public(*format).is_some(),
        };
        Format::ALL.into_iter().filter(is_public).collect()
    }

    /// Returns what finds the versions of public packages that are in use, but refused.
    pub fn public_uses(&self) -> PublicUses<'_> {
        PublicUses {
            cluster: &self.cluster,
            mirrors: &self.mirrors,
            downloaded_by: &self.downloaded_by,
            users_wait_max: Duration::MAX,
        }
    }
}

/// Who may read the index, tarballs, search and crate pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadAccess {
    Public,
    /// Only callers with the scope `read`.
    Authenticated,
}

/// Limit for the requests to one node with the same token, or from the same address without one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateLimitSettings {
    /// Requests per second on average.
    pub per_second: NonZeroU32,
    /// Maximum number of requests in a burst after a pause.
    pub burst: NonZeroU32,
}

/// Limits for container images.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImageSettings {
    /// Maximum size of a blob.
    pub blob_bytes_max: u64,
}

/// Settings for packages of all formats except crates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageSettings {
    /// Formats that this registry serves.
    pub formats: Vec<Format>,
    /// Maximum size of a file. Images and plain files have limits of their own.
    pub file_bytes_max: u64,
    /// Maximum size of an own plain file.
    pub plain_file_bytes_max: u64,
    /// Index for Python packages that are not here. Ends with a slash.
    pub pypi_fallback: Option<String>,
    /// Maven repository for artifacts that are not here. Ends with a slash.
    pub maven_fallback: Option<String>,
}

/// Settings of the HTTP layer. All values are explicit and already validated.
#[derive(Debug, Clone)]
pub struct HttpSettings {
    /// URL at which clients reach this registry, without a trailing slash.
    pub public_url: String,
    /// Other URLs at which they reach it.
    pub other_urls: OtherUrls,
    /// Addresses that imported file packages had before.
    pub old_addresses: OldAddresses,
    /// Name of the registry in cargo's configuration, as pages show it.
    pub registry_name: String,
    pub read_access: ReadAccess,
    /// False if only the downloads of jobs are recorded with a name.
    pub record_people: bool,
    pub rules: Rules,
    /// What the cluster needs to decide about commands.
    pub domain: cratekeeper_domain::Settings,
    /// `None` means that documentation is below `public_url`, like everything else.
    pub docs_url: Option<DocsUrl>,
    /// `None` means that this registry has no container images.
    pub images: Option<ImageSettings>,
    pub packages: PackageSettings,
    /// How long unused objects of all formats are kept, so that older backups can be restored.
    pub restorable: Duration,
    /// Whether backups contain the packages, unless a command says otherwise.
    pub packages_in_backups: bool,
    pub json_bytes_max: u32,
    pub tarball_bytes_max: u32,
    /// Maximum number of publishes that this node receives or validates at the same time. Others wait.
    pub publish_in_flight_max: usize,
    /// Maximum time from the end of the upload to the answer. Shorter than cargo's timeout of 30 s.
    pub publish_deadline: Duration,
    /// Directory for tarballs that are being received. Its disk needs space for `publish_in_flight_max` tarballs of the maximum size.
    pub spool_dir: PathBuf,
    /// With less free space on its volume, the node accepts no changes.
    pub disk_reserve_bytes: u64,
    /// `None` means that requests are not limited.
    pub rate_limit: Option<RateLimitSettings>,
    /// Proxies that this node trusts to report the address of the client.
    pub trusted_proxies: Vec<IpNet>,
    /// Timeout for every call except uploads, downloads and open event streams.
    pub request_timeout: Duration,
    /// How long a client may pause in the middle of a body.
    pub body_idle_timeout: Duration,
}

impl HttpSettings {
    /// Returns the URL at which the sender of a request reaches the registry. Clients use it for further requests, such as those for files.
    pub fn url_for(&self, uri: &Uri, headers: &HeaderMap) -> &str {
        self.other_urls.of(uri, headers).unwrap_or(&self.public_url)
    }
}
