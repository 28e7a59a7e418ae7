//! Searches for packages, and for the dependents of a crate.

use std::sync::Arc;

use cratekeeper_domain::{CanonicalName, SearchQuery, Visibility};
use cratekeeper_state::{Generation, State, search};

use super::ReadView;
use super::access::limited;
use crate::api::{Dependent, FoundCrates, ReadError};

impl ReadView<'_> {
    /// Returns the state and its database for a query that reads the rows of search. `None` while this node still prepares them.
    pub(super) fn searchable(&self) -> Result<Option<(&State, Arc<Generation>)>, ReadError> {
        let state = self.complete_state()?;
        let live = state.live();
        Ok(search::is_prepared(&live)?.then_some((state, live)))
    }

    /// False while this node still prepares search. Until then, it can miss the newest versions of packages.
    pub fn can_search(&self) -> Result<bool, ReadError> {
        Ok(self.searchable()?.is_some())
    }

    /// Finds packages that the client can see, in the order of the query. Skips the first `skip`. This looks at all packages of the format,
    /// so it blocks for a while. `None` while this node still prepares search, which it does once after an upgrade.
    pub fn search(
        &self,
        query: &SearchQuery,
        skip: usize,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Option<FoundCrates>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let texts = state.search_texts.current(&live)?;
        let found = search::find(&live, &texts, query, skip, limit, limited(visibility))?;
        Ok(Some(found))
    }

    /// Crates that the client can see, and whose newest version depends on `name`, the most used first. With a `limit`, the others are left out.
    /// `None` while this node still prepares search.
    pub fn dependents(
        &self,
        name: &CanonicalName,
        limit: Option<usize>,
        visibility: &Visibility,
    ) -> Result<Option<Vec<Dependent>>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let texts = state.search_texts.current(&live)?;
        let (limit, limited) = (limit.unwrap_or(usize::MAX), limited(visibility));
        let found = search::dependents(&live, &texts, name, limit, limited)?;
        Ok(Some(found))
    }

    /// Number of such crates that depend on `name` not only for development. `None` while this node still prepares search.
    pub fn count_dependents(
        &self,
        name: &CanonicalName,
        visibility: &Visibility,
    ) -> Result<Option<usize>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let texts = state.search_texts.current(&live)?;
        let count = search::count_dependents(&live, &texts, name, limited(visibility))?;
        Ok(Some(count))
    }
}
