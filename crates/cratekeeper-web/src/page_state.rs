//! The state of the routers of pages. A route that lacks it does not compile.

use std::sync::Arc;

use cratekeeper_backup::BackupStatusCache;
use cratekeeper_domain::Checksum;
use cratekeeper_services::app::App;

use crate::admin::cluster_watch::ClusterWatch;
use crate::administrators::Administrators;
use crate::contents_cache::Inspector;
use crate::docs::Archives;
use crate::feed::Feeds;
use crate::home::StartLists;
use crate::mirrors::RuleAuthors;
use crate::problems::KnownMalware;

/// The node, and everything that pages keep in memory between requests.
pub struct PageState {
    pub app: Arc<App>,
    pub(crate) administrators: Administrators,
    pub(crate) cluster_watch: Arc<ClusterWatch>,
    pub(crate) documentation: Archives,
    pub(crate) feeds: Feeds,
    pub(crate) inspector: Arc<Inspector>,
    pub(crate) malware: KnownMalware,
    pub(crate) rule_authors: RuleAuthors,
    pub(crate) start_lists: StartLists,
}

impl PageState {
    pub fn new(app: Arc<App>, backups: Arc<BackupStatusCache>) -> Arc<PageState> {
        Arc::new(PageState {
            app,
            administrators: Administrators::default(),
            cluster_watch: Arc::new(ClusterWatch::new(backups)),
            documentation: Archives::default(),
            feeds: Feeds::default(),
            inspector: Arc::default(),
            malware: KnownMalware::default(),
            rule_authors: RuleAuthors::default(),
            start_lists: StartLists::default(),
        })
    }

    /// Drops the readme or the documentation that was read from this file.
    pub fn forget_file(&self, checksum: &Checksum) {
        self.inspector.remove(checksum);
        self.documentation.remove(checksum);
    }

    /// Drops all readmes and all documentation.
    pub fn forget_files(&self) {
        self.inspector.clear();
        self.documentation.clear();
    }
}
