//! Notes which client does not get a version, because the policy refuses it or a retention rule has removed it.

use cratekeeper_mirror::RefusedVersion;
use cratekeeper_services::app::App;
use cratekeeper_services::refusals::{ClientKind, RefusalEntry, RefusalKey};

use super::caller::Caller;
use super::client_address::ClientAddress;
use super::downloader::{downloader, is_counted, lists_contents};
use super::lookup::removed::RemovedRelease;
use crate::error::ApiError;

/// The client that has asked for a version.
pub(crate) struct Requester<'a> {
    pub(crate) app: &'a App,
    pub(crate) caller: Option<&'a Caller>,
    pub(crate) address: Option<ClientAddress>,
}

impl Requester<'_> {
    /// Takes an error that the client is about to get. If it is a refusal by the policy, notes it, and ends it with the URL of the page.
    pub(crate) fn note_refusal(&self, mut error: ApiError) -> ApiError {
        if let Some(refused) = error.link_refused(&self.app.settings.public_url) {
            self.app.refusals.note(self.refusal(*refused));
        }
        error
    }

    /// Notes that the client has a list without this version.
    pub(crate) fn note_withheld(&self, refused: &RefusedVersion) {
        let mut entry = self.refusal(refused.clone());
        entry.key.withheld = true;
        self.app.refusals.note(entry);
    }

    /// Notes the request, and returns its answer. Scanners ask for everything, so accounts whose downloads are not uses are left out.
    pub(crate) fn note_removed(&self, removed: RemovedRelease) -> ApiError {
        if is_counted(self.app, self.caller) && !lists_contents(self.caller) {
            let name = removed.package.to_string();
            let entry = self.entry(name, removed.release.clone(), removed.rule.clone());
            self.app.removed_requests.note(entry);
        }
        removed.into()
    }

    fn refusal(&self, refused: RefusedVersion) -> RefusalEntry {
        let mut entry = self.entry(refused.name, refused.version, refused.rule);
        (entry.key.upstream, entry.refused_by) = (refused.upstream.to_string(), refused.refused_by);
        entry
    }

    fn entry(&self, name: String, version: String, rule: String) -> RefusalEntry {
        let who = downloader(self.app, self.caller);
        let kind = if who.is_project() {
            ClientKind::Project
        } else if self.caller.is_some_and(|it| it.authenticate().is_ok()) {
            ClientKind::Person
        } else {
            ClientKind::Unnamed
        };

        let now_ms = self.app.cluster.time_ms();
        RefusalEntry {
            key: RefusalKey {
                upstream: String::new(),
                name,
                version,
                rule,
                withheld: false,
                kind,
                client: who.has_name().then(|| who.as_str().to_owned()),
            },
            count: 1,
            first_ms: now_ms,
            last_ms: now_ms,
            refused_by: Vec::new(),
            network: self.address.map(ClientAddress::network),
        }
    }
}
