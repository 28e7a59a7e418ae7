//! Notes which client does not get a version, because the policy refuses it.

use cratekeeper_mirror::RefusedVersion;
use cratekeeper_services::app::App;
use cratekeeper_services::refusals::{ClientKind, RefusalEntry, RefusalKey};

use super::caller::Caller;
use super::client_address::ClientAddress;
use super::downloader::downloader;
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

    fn refusal(&self, refused: RefusedVersion) -> RefusalEntry {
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
                upstream: refused.upstream.to_string(),
                name: refused.name,
                version: refused.version,
                rule: refused.rule,
                withheld: false,
                kind,
                client: who.has_name().then(|| who.as_str().to_owned()),
            },
            count: 1,
            first_ms: now_ms,
            last_ms: now_ms,
            refused_by: refused.refused_by,
            network: self.address.map(ClientAddress::network),
        }
    }
}
