//! Pages about a package of any format: one head, and a page for each of its tabs.

mod block;
mod cells;
mod contents;
mod dependencies;
mod dependents;
mod head;
mod history;
mod image;
mod overview;
mod retention;
mod storage;
mod tab;
mod tags;
mod used_by;
mod versions;

pub(crate) use cells::{nothing, version_with_state};
pub use contents::{Attachment, ContentsPage, PlatformRow, ShownImage};
pub(crate) use dependencies::details;
pub use dependencies::{DependenciesPage, DependencyRow, DependencySource, need_of_crate};
pub(crate) use dependents::dependents_table;
pub use dependents::{DependentRow, DependentsPage, dependents_address};
pub(crate) use head::consequence;
pub use head::{PackageHead, ShownVersion};
pub use history::{EventRow, PackageHistoryPage};
pub use image::ImageAbout;
pub use overview::{FileAbout, FormatDetails, OverviewPage};
pub(crate) use overview::{essentials, fact, link_fact, onward};
pub use retention::{RuleRemoval, StorageNotices};
pub use storage::{PackageStoragePage, ReleaseList, ReleaseRow, ReleaseStatus};
pub(crate) use tab::PackageTab;
pub use tags::{Referrers, TagRow, TagsPage};
pub use used_by::{Usage, UsedLine};
pub use versions::{VersionRow, VersionsPage};
