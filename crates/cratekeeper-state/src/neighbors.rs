//! Finds the packages that a decision about a new name, or about a namespace, must know. The rows of search have all of them.

use cratekeeper_domain::{NeighborSearch, Neighbors, PackageId, StreamState};

use super::State;
use super::error::StorageError;
use super::families::{Family, search_row};
use super::search_rows::SearchRow;
use super::values::stored;

/// Reads the rows of a whole format. That takes milliseconds for each 10,000 packages, and only new packages and namespaces need it.
pub fn find(state: &State, search: &NeighborSearch<'_>) -> Result<Neighbors, StorageError> {
    let mut neighbors = Neighbors::default();
    let live = state.live();
    let prefix = search_row(&search.prefix());
    for item in live.scan(Family::Meta, &prefix, &prefix)? {
        let (_, row) = item?;
        let row = SearchRow::decode(&row)?;
        let id = stored(PackageId::parse(row.name))?;
        if search.includes(&id) {
            let is_available = !row.version.is_empty() || has_yanked_versions(state, search, &id)?;
            search.add(&mut neighbors, id, row.owners()?, is_available);
        }
    }
    Ok(neighbors)
}

/// Builds still use yanked versions, which the rows leave out.
fn has_yanked_versions(
    state: &State,
    search: &NeighborSearch<'_>,
    id: &PackageId,
) -> Result<bool, StorageError> {
    if !matches!(search, NeighborSearch::Namespace(_)) {
        return Ok(false);
    }
    let folded = state.folded(&id.stream())?;
    Ok(match &*folded.state {
        StreamState::Package(Some(package)) => package.available_versions() > 0,
        StreamState::Crate(Some(krate)) => {
            let mut versions = krate.versions.values();
            versions.any(|version| version.removal.is_none())
        }
        _ => false,
    })
}
