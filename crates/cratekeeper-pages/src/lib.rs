//! The web pages. Only this crate writes HTML. Each page is a struct with the data that it shows and a function `render`, without I/O or a
//! clock. `maud` escapes every text.

mod account;
mod addresses;
mod admin;
pub mod assets;
mod audit;
mod badge;
mod changes;
mod code;
mod colors;
mod diff;
mod docs_bar;
mod docs_problem;
mod docs_status;
mod downloads;
mod event_sentence;
mod feed;
mod file_content;
mod formats;
mod frame;
mod home;
mod html_size;
mod invitation;
mod krate;
mod malware;
mod mirrors;
mod moment;
mod neighbors;
mod news;
mod owners;
mod package;
mod package_list;
mod pipelines;
mod problem;
mod public_package;
#[cfg(test)]
mod random_texts;
mod readme;
#[cfg(test)]
mod readme_tests;
mod recall;
mod refused_form;
mod repository_files;
mod rows;
#[cfg(test)]
mod samples;
mod search;
mod settings;
mod setup;
mod sign_in;
mod storage;
mod team;
mod user;
mod words;

pub use account::{AccountPage, EXPIRY_DAYS, TokenOutcome};
pub use addresses::{VersionUrl, changes_page};
pub use admin::{
    AccountRightsPage, AccountsPage, ClusterHealth, ClusterPage, ClusterState, EventGroup,
    HistoryFilter, HistoryPage, LastBackup, LimitsPage, ListedEvent, NewInvitation, NodeRole,
    NodeRow, PackageOwnership, Period, TrustsPage, WebhookRow, WebhooksPage,
};
pub use audit::{AuditPage, Gaps, ProblemFilter, ProblemRow, ProblemsPage};
pub use badge::Badge;
pub use code::{CodePage, FileRow};
pub use diff::{ComparedArchives, ComparedVersion, DiffContent, DiffHead, DiffPage};
pub use docs_bar::DocsBar;
pub use docs_problem::DocsProblemPage;
pub use docs_status::{DocsObstacle, DocsStatusPage};
pub use downloads::{DownloadCount, DownloadsBox, DownloadsChart, DownloadsLayer};
pub use feed::{Feed, FeedSubject};
pub use file_content::image_type;
pub use frame::{Frame, Visitor};
pub use home::{Catalog, EntrancePage, HomePage, OwnPackage, OwnPackages};
pub use invitation::InvitationPage;
pub use krate::{CrateAbout, CrateDownloadsPage, DownloadedVersion, KnownAccounts, LoggedVersion};
pub use malware::Malware;
pub use mirrors::{
    CachedPackages, CachedRow, MirrorUse, MirrorsOverview, MirrorsPage, MirrorsTab, RefusalRemedy,
    RefusalRow, Refusals, RuleAuthor, RuleRow, Rules, UpstreamRow, mirrors_address,
};
pub use neighbors::Neighbors;
pub use news::{News, NewsScope};
pub use owners::{Contact, Contacts};
pub use package::{
    Attachment, ContentsPage, DependenciesPage, DependencyRow, DependencySource, DependentRow,
    DependentsPage, EventRow, FileAbout, FormatDetails, ImageAbout, OverviewPage, PackageHead,
    PackageHistoryPage, PackageStoragePage, PlatformRow, Referrers, ReleaseList, ReleaseRow,
    ReleaseStatus, RuleRemoval, ShownImage, ShownVersion, StorageNotices, TagRow, TagsPage, Usage,
    UsedLine, VersionRow, VersionsPage, dependents_address, need_of_crate,
};
pub use package_list::{CrateTargets, ListedPackage, Matches, PackageList, PackageOrigin};
pub use pipelines::{CiKind, PipelineFields};
pub use problem::ProblemPage;
pub use public_package::{
    MirroredAnswer, MirroredFile, MirroredHead, MirroredId, MirroredOverview, MirroredPackage,
    MirroredPage, MirroredRow, MirroredTab, MirroredUser, MirroredUsers, Obstacle, Usability,
};
pub use readme::Readme;
pub use recall::{
    ConfirmWithdrawalPage, RECALL_OF_MALWARE, REMEDIES, RecallAnswer, RecallPage, RecallPart,
    RecallStartPage, RecalledRow, Release, WithdrawalPage, WithdrawalRow, recall_address,
};
pub use refused_form::{RefusedForm, explains};
pub use repository_files::RepositoryFiles;
pub use search::{
    FoundOwner, SearchPage, UpstreamMatches, limit_query, search_address, split_format,
};
pub use settings::{CiSystem, OwnerRow, SettingsPage};
pub use setup::{ClientSetup, FittingToken, NewToken, Setup, SetupPage, TokenSource};
pub use sign_in::{ChooseLoginPage, ConfirmLoginPage, SignInPage, SignedOutPage};
pub use storage::{
    LeavingPackage, LeavingPackages, QuotaUse, RetentionOverview, StoragePage, StorageProblems,
    TeamStorage, storage_address,
};
pub use team::{Administrator, InvitationOptions, Member, TeamPage, TeamsPage};
pub use user::UserPage;
