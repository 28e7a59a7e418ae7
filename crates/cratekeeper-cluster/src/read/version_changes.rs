//! Queries about the last changes of versions.

use cratekeeper_domain::{Owner, PackageId, RecordedEvent, StreamId, Visibility};
use cratekeeper_state::version_changes;

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Returns the last changes of versions that the client can see, except those of images, newest first. `None` if they are not at the end of the
    /// history. Then [`ReadView::version_changes`] finds them. `is_news` returns false for uploads that only add files to a version.
    pub fn recent_version_changes(
        &self,
        visibility: &Visibility,
        limit: usize,
        is_news: impl Fn(&RecordedEvent) -> Result<bool, ReadError>,
    ) -> Result<Option<Vec<RecordedEvent>>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let is_visible = |id: &PackageId| state.can_see_package(visibility, id);
        version_changes::recent(&live, limit, is_visible, is_news)
    }

    /// Returns the last changes of versions in these streams, newest first. Reads the end of each stream, so it blocks for a while if there are
    /// thousands.
    pub fn version_changes(
        &self,
        streams: &[StreamId],
        limit: usize,
        is_news: impl Fn(&RecordedEvent) -> Result<bool, ReadError>,
    ) -> Result<Vec<RecordedEvent>, ReadError> {
        let live = self.complete_state()?.live();
        version_changes::newest(&live, streams, limit, is_news)
    }

    /// Returns the ID of the package with this stream, as published. `None` if there is no such package.
    pub fn published_id(&self, stream: &StreamId) -> Result<Option<PackageId>, ReadError> {
        Ok(match stream {
            StreamId::Crate(name) => self.crate_name(name)?.map(|name| name.id()),
            StreamId::Package(id) => (0 < self.position(stream)?).then(|| id.clone()),
            StreamId::Image(name) => Some(name.id()),
            _ => None,
        })
    }

    /// Returns the streams of all packages that the client can see, except images. With an owner, only of those that it owns. `None` while this
    /// node still prepares search.
    pub fn package_streams(
        &self,
        owner: Option<&Owner>,
        visibility: &Visibility,
    ) -> Result<Option<Vec<StreamId>>, ReadError> {
        let Some((_, live)) = self.searchable()? else {
            return Ok(None);
        };
        Ok(Some(version_changes::streams(&live, owner, visibility)?))
    }
}
