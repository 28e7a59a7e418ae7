//! The answer to a recall. Its releases are described part by part, because that needs ten times as much memory as finding them.

use std::sync::Arc;

use cratekeeper_api::Recall;
use cratekeeper_base::compute;
use cratekeeper_cluster::DownloadersOfNodes;
use cratekeeper_domain::Timestamp;

use super::listing::Listing;
use super::{RecallError, pulls, sentences};

pub(super) struct Answer {
    listing: Arc<Listing>,
    nodes: DownloadersOfNodes,
    /// Everything except for the releases and the summary.
    rest: Recall,
    /// Number of findings of the listing that are in the parts so far.
    done: usize,
    /// Number of named and of unknown releases in these parts.
    described: [u64; 2],
}

impl Answer {
    pub(super) fn new(listing: Listing, nodes: DownloadersOfNodes, rest: Recall) -> Answer {
        Answer { listing: Arc::new(listing), nodes, rest, done: 0, described: [0; 2] }
    }

    /// Returns only the next `releases`, or the next `unknown` ones after them.
    pub(super) async fn next_releases(&mut self, count: usize) -> Result<Recall, RecallError> {
        let range = self.done..self.listing.count().min(self.done + count);
        self.done = range.end;
        let (listing, shared) = (&self.listing, Arc::clone(&self.listing));
        let mut part = compute(move || shared.described(range)).await??;
        self.described[0] += part.releases.len() as u64;
        self.described[1] += part.unknown.len() as u64;

        let since_day = Timestamp(listing.since_ms()).day();
        let sees_people = listing.asker.sees_people();
        pulls::add(&listing.app, &self.nodes, since_day, sees_people, &mut part).await?;
        part.warnings.retain(|it| !self.rest.warnings.contains(it));
        self.rest.warnings.append(&mut part.warnings);
        Ok(part)
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.done == self.listing.count()
    }

    /// Returns everything except for the releases. Call it after the last part.
    pub(super) fn rest(mut self) -> Recall {
        let is_owner = self.listing.asker.is_owner();
        self.rest.summary = sentences::summary(&self.rest, self.described, is_owner);
        self.rest
    }

    pub(super) async fn in_one_part(mut self) -> Result<Recall, RecallError> {
        let part = self.next_releases(self.listing.count()).await?;
        Ok(Recall { releases: part.releases, unknown: part.unknown, ..self.rest() })
    }
}
