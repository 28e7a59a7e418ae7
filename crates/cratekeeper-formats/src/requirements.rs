//! Which versions of other packages a version needs, completely, so that retention keeps them. The facts in [`needs`](crate::needs) are only for people.
//!
//! The files of a version contain [`Statements`], and an [`Extract`] remembers those of a package. A [`Library`] turns them into requirements on the
//! packages of this registry, and an [`Offer`] returns the versions that clients choose for one.

mod extract;
mod library;
mod offer;
mod outline;
mod statements;
#[cfg(test)]
mod tests;

pub(crate) use extract::VersionExtract;
pub use extract::{Extract, ExtractBuilder};
pub use library::{Library, MissingExtract, Need, Needs};
pub use offer::Offer;
pub use outline::Outline;
pub use statements::Statements;
pub(crate) use statements::{Role, UNCLEAR};
