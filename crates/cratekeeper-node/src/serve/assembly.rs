//! Builds the parts of a node from its settings: the store, the options of the cluster, and the state that handlers share.

use std::sync::Arc;

use anyhow::Context;
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::{Cluster, NodeOptions, Restore, Start};
use cratekeeper_domain::{TokenId, TokenText};
use cratekeeper_downloads::{DownloadedBy, Downloads};
use cratekeeper_mirror::{DiskSpace, Mirrors, Osv};
use cratekeeper_services::app::{App, ReadAccess};
use cratekeeper_services::audit::AuditState;
use cratekeeper_services::authentication::Authentication;
use cratekeeper_services::authentication::issuers::Issuers;
use cratekeeper_services::authentication::token_uses::TokenUseLog;
use cratekeeper_services::listen::running_requests::RunningRequests;
use cratekeeper_services::listings::Listings;
use cratekeeper_services::refusals::Refusals;
use cratekeeper_services::storage::StorageState;
use cratekeeper_store::{CachedStore, Store};
use cratekeeper_upstream::Upstream;

use super::cache::CacheSpace;
use super::{founding, node_records, store};
use crate::config::{Settings, StartSettings, TarballSettings};

pub(super) fn new_app(
    settings: &Settings,
    cluster: &Cluster,
    store: Store,
    cache: Option<&CacheSpace>,
) -> Arc<App> {
    let http = settings.http.clone();
    let cached_store = CachedStore::new(store.clone(), cache.map(|space| space.cache.clone()));
    let downloads = Arc::new(Downloads::resume(store.download_records(), &settings.data_dir));
    downloads.answer_nodes(cluster);
    let downloaded_by =
        Arc::new(DownloadedBy::resume(store.downloader_records(), &settings.data_dir));
    downloaded_by.answer_nodes(cluster);
    let token_uses =
        TokenUseLog::new(store.token_use_records(), http.record_people, &settings.data_dir);
    Arc::new(App {
        downloads,
        downloaded_by,
        refusals: Refusals::new(store.refusal_records()),
        mirrors: Mirrors::new(
            settings.upstreams.clone(),
            cluster,
            &cached_store,
            &DiskSpace::new(
                &settings.data_dir,
                &http.spool_dir,
                &store,
                settings.disk_reserve_bytes,
                cache.and_then(CacheSpace::on_data_volume),
            ),
            &http.registry_name,
            known_advisories(settings, cluster, &store),
        ),
        listings: Listings::default(),
        storage: StorageState::default(),
        audit: AuditState::default(),
        running_requests: RunningRequests::default(),
        cluster: cluster.clone(),
        store,
        cached_store,
        authentication: Authentication {
            sign_in: settings.sign_in.clone(),
            issuers: Issuers::new(settings.issuers.clone(), &http.public_url),
            old_tokens: settings.old_tokens.clone(),
            token_uses,
        },
        webhooks: settings.webhooks.clone(),
        settings: http,
    })
}

fn known_advisories(settings: &Settings, cluster: &Cluster, store: &Store) -> Osv {
    let formats = settings.upstreams.values().map(Upstream::format);
    let rustsec = settings.advisories.clone();
    Osv::new(&settings.osv, rustsec, formats, cluster, store, &settings.data_dir)
}

pub(crate) async fn open_store(settings: &TarballSettings) -> anyhow::Result<Store> {
    let store = match settings {
        TarballSettings::Disk(directory) => Ok(Store::disk(directory.clone()).await),
        TarballSettings::S3(options) => Store::s3(options.as_ref().clone()).await,
    };
    store.context("open the blob storage")
}

pub(crate) fn node_options(
    settings: &Settings,
    store: &Store,
    restore: Option<Restore>,
) -> anyhow::Result<NodeOptions> {
    Ok(NodeOptions {
        data_dir: settings.data_dir.clone(),
        peer_listen: settings.peer_listen,
        expects_peers: settings.expects_peers,
        peer_address: settings.peer_address.clone(),
        name: settings.name.clone(),
        role: settings.role,
        feature_level_max: settings.feature_level_max,
        snapshot_bytes_per_second: settings.snapshot_bytes_per_second,
        tls: settings.peer_tls.clone(),
        start: start(settings, restore.is_some())?,
        tarball_store: Arc::new(store::TarballStore(store.clone())),
        records: node_records::records(store),
        restore,
        settings: settings.http.domain.clone(),
        config_hash: settings.required_hash.clone(),
        raft: settings.raft.clone(),
        disk_reserve_bytes: settings.disk_reserve_bytes,
        token_trust: settings.token_trust,
        reads_without_quorum: settings.reads_without_quorum,
        request_timeout: settings.http.request_timeout,
        reads_need_tokens: settings.http.read_access == ReadAccess::Authenticated,
        folded_crates_max: settings.folded_crates_max,
        index_cache_bytes: settings.index_cache_bytes,
    })
}

/// Converts the setting for an empty data directory. With `restores`, no token is generated, because the administrators of the old
/// history keep their accounts.
fn start(settings: &Settings, restores: bool) -> anyhow::Result<Start> {
    match &settings.start {
        StartSettings::Join { cluster, peers } => {
            Ok(Start::Join { cluster: cluster.clone(), peers: peers.clone() })
        }
        StartSettings::Found { cluster, peers, admin, admin_token } => {
            let token = match admin_token {
                Some(token) => token.clone(),
                None if restores => TokenText::from_random(random_bytes()),
                None => founding::admin_token(&settings.data_dir)?,
            };
            Ok(Start::Found {
                cluster: cluster.clone(),
                peers: peers.clone(),
                admin: admin.clone(),
                admin_token: TokenId::from_random(random_bytes()),
                admin_token_hash: token.hash(),
            })
        }
    }
}
