//! Queries about packages of all formats. What is missing here may still be on its way to this node, so only an answer after `Cluster::barrier` is
//! final.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{
    Account, Format, ObjectId, Owner, Package, PackageId, PackagePart, StreamState, Visibility,
};
use cratekeeper_state::{crate_as_package, named_objects, package_search};

use super::ReadView;
use crate::api::{NewestVersion, ReadError};

impl ReadView<'_> {
    /// Returns a package of any format, which takes as long as it has files. A crate has one file for each version.
    pub fn package(&self, id: &PackageId) -> Result<Option<Arc<Package>>, ReadError> {
        self.package_parts(id, &[PackagePart::Everything])
    }

    /// Like [`ReadView::package`], but may leave out all versions and files except these parts.
    pub fn package_parts(
        &self,
        id: &PackageId,
        parts: &[PackagePart<'_>],
    ) -> Result<Option<Arc<Package>>, ReadError> {
        self.find(|state| {
            let folded = state.package(id, parts)?;
            match &*folded.state {
                StreamState::Crate(Some(krate)) => {
                    Ok(crate_as_package(&state.live(), krate, folded.position)?.map(Arc::new))
                }
                StreamState::Package(package) => Ok(package.clone()),
                _ => Ok(None),
            }
        })
    }

    /// Returns the objects of images, of the files of versions that exist or can be restored, of current documentation, and of public files, in order. `None`
    /// while this node still adds missing rows. Looks at all of them, so it blocks for a while.
    pub fn named_objects(&self) -> Result<Option<Vec<ObjectId>>, ReadError> {
        Ok(named_objects(&self.complete_state()?.live())?)
    }

    /// Returns the usable version of a file package that was created last.
    pub fn newest_version(&self, id: &PackageId) -> Result<Option<NewestVersion>, ReadError> {
        self.find(|state| package_search::newest(&state.live(), id))
    }

    /// Returns all packages of a format that the client can see, in order. `None` while this node still prepares search. Looks at all of them,
    /// so it blocks for a while.
    pub fn packages(
        &self,
        format: Format,
        visibility: &Visibility,
    ) -> Result<Option<Vec<PackageId>>, ReadError> {
        if format != Format::Crate {
            return self.packages_below(&format!("{}:", format.as_str()), visibility);
        }
        // Only their IDs do not begin with the format.
        let mut found = self.packages_below("", visibility)?;
        if let Some(found) = &mut found {
            found.retain(|id| id.format() == Format::Crate);
        }
        Ok(found)
    }

    /// Like [`ReadView::packages`], but returns only those whose IDs begin with `prefix`, and looks at no others.
    pub fn packages_below(
        &self,
        prefix: &str,
        visibility: &Visibility,
    ) -> Result<Option<Vec<PackageId>>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let is_visible = |id: &PackageId| state.can_see_package(visibility, id);
        Ok(Some(package_search::packages(&live, prefix, is_visible)?))
    }

    /// Returns whether `is_meant` accepts a package whose ID begins with `prefix`, even a hidden one. Stops at the first.
    pub fn has_package_below(
        &self,
        prefix: &str,
        is_meant: impl Fn(&PackageId) -> Result<bool, ReadError>,
    ) -> Result<bool, ReadError> {
        let (_, live) = self.searchable()?.ok_or(ReadError::NotReady)?;
        package_search::any_package(&live, prefix, is_meant)
    }

    /// Returns the packages of all formats that the account or one of its teams owns, in order. `None` while this node still prepares search. Looks at
    /// all packages, so it blocks for a while.
    pub fn packages_of(&self, account: &Account) -> Result<Option<Vec<PackageId>>, ReadError> {
        let Some((state, live)) = self.searchable()? else {
            return Ok(None);
        };
        let access = state.access();
        let is_own = |owners: &BTreeSet<Owner>| access.includes(owners, account);
        Ok(Some(package_search::owned(&live, is_own)?))
    }
}
