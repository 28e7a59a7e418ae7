//! The web pages. Only this crate writes HTML. Each page is a struct with the data that it shows and a function `render`, without I/O or a
//! clock. `maud` escapes every text.

mod account;
mod addresses;
mod admin;
pub mod assets;
mod badge;
mod changes;
mod colors;
mod crate_list;
mod diff;
mod docs_bar;
mod docs_problem;
mod downloads;
mod event_sentence;
mod faulty_crates;
mod feed;
mod file_content;
mod formats;
mod frame;
mod home;
mod invitation;
mod krate;
mod mirrored;
mod moment;
mod neighbors;
mod owners;
mod package;
mod pipelines;
mod problem;
mod public_package;
mod readme;
#[cfg(test)]
mod readme_tests;
mod refused_form;
mod repository_files;
mod rows;
#[cfg(test)]
mod samples;
mod search;
mod settings;
mod setup;
mod sign_in;
mod team;
mod user;
mod words;

pub use account::{AccountPage, EXPIRY_DAYS, TokenOutcome};
pub use addresses::{VersionUrl, package_page, version_page};
pub use admin::{
    AccountRightsPage, AccountsPage, ClusterHealth, ClusterPage, HistoryFilter, HistoryPage,
    LastBackup, LimitsPage, ListedEvent, MirrorRow, NewInvitation, NodeRole, NodeRow,
    PackageOwnership, TeamsPage, TrustsPage, WebhookRow, WebhooksPage,
};
pub use badge::Badge;
pub use colors::is_hidden;
pub use crate_list::{CrateList, ListedCrate};
pub use diff::{
    BuildFacts, ChangedFile, ComparedVersion, DiffContent, DiffHead, DiffPage, FileChange,
    FileDiff, TextDiff,
};
pub use docs_bar::DocsBar;
pub use docs_problem::DocsProblemPage;
pub use downloads::{DownloadCount, DownloadsBox, DownloadsChart, DownloadsLayer};
pub use faulty_crates::FaultyCratesPage;
pub use feed::{Feed, FeedSubject};
pub use file_content::image_type;
pub use frame::{Frame, Visitor};
pub use home::{Catalog, HomePage};
pub use invitation::{InvitationPage, WelcomePage};
pub use krate::{
    CodePage, CrateDownloadsPage, CrateHead, CrateHistoryPage, CratePage, DependenciesPage,
    DependencyRow, DependentRow, DependentsPage, DownloadedVersion, EventRow, FileContent,
    KnownAccounts, License, ListedFile, LoggedVersion, PackageEntry, Problems, UsedBy, VersionRow,
    VersionsPage,
};
pub use mirrored::{MirroredCratePage, MirroredPackage, MirroredRow, MirroredTab};
pub use neighbors::Neighbors;
pub use package::{
    Attachment, CleanUpPage, ContentsPage, FileRow, ImageAbout, ImageContents, ImageLayer,
    ImagePage, PackageContent, PackageDependencies, PackageDependentRow, PackageDependents,
    PackageHead, PackageHistoryPage, PackagePage, PackageVersionRow, PlatformRow, Referrers,
    RemovableRow, ShownImage, ShownVersion, TagRow, has_readme,
};
pub use problem::ProblemPage;
pub use public_package::{PublicPackagePage, PublicVersionRow};
pub use readme::Readme;
pub use refused_form::{RefusedForm, explains};
pub use repository_files::RepositoryFiles;
pub use search::{
    ListedPackage, Matches, SearchPage, SearchResult, SearchResults, search_address, split_format,
};
pub use settings::{CiSystem, OwnerRow, SettingsHead, SettingsPage};
pub use sign_in::{ChooseLoginPage, ConfirmLoginPage, SignInPage, SignedOutPage};
pub use team::TeamPage;
pub use user::UserPage;
