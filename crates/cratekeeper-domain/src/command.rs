//! Commands: what a client or the cluster requests. `decide` turns a command into events or a rejection.

mod audit;
mod image;
mod neighbor_search;
mod objects;
mod other_readings;
mod package;
mod public;
mod reads;
mod restrictions;
mod retention;

use std::collections::BTreeSet;

use crate::access::{Claims, NameOwner, Role, Scope, TokenHash, TrustedPipeline};
use crate::checksum::Checksum;
use crate::event::{Event, PolicyEvent, UpstreamEvent};
use crate::krate::{ImportedVersion, StoredDocs, Version, VersionFacts};
use crate::macros::from_variants;
use crate::mirror::{Advisory, PackedLines, Rule, UsedVersion};
use crate::name::{
    CrateName, IdentityHash, Login, Owner, PackageId, Pattern, SessionId, StreamId, TeamName,
    TokenId, TrustId, UpstreamCrateId,
};

pub use audit::{AuditCommand, SbomChange, SbomCommand};
pub use image::{ImageChange, ImageCommand};
pub use neighbor_search::NeighborSearch;
pub use package::{PackageChange, PackageCommand, VersionMark};
pub use public::{PublicCommand, ReportedVersion};
pub use retention::{DueRelease, PlanPosition, ReleaseChange, ReleaseCommand, StorageCommand};

/// A version to publish: its validated facts, and the checksum of its tarball, which is already stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Publish {
    pub facts: VersionFacts,
    pub checksum: Checksum,
    pub tarball_bytes: u64,
    /// Set if the version comes from another registry. Only administrators may publish it.
    pub imported: Option<ImportedVersion>,
}

/// A command, grouped by the kind of stream that it changes. Its decision may also read other streams.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    Crate(CrateCommand),
    /// Publishes versions of different crates, all or none. They can depend on each other.
    PublishAll(Vec<Publish>),
    Account(AccountCommand),
    Installation(InstallationCommand),
    Upstream(UpstreamCommand),
    Policy(PolicyCommand),
    Use(RecordUses),
    Access(AccessCommand),
    Session(SessionCommand),
    /// Changes who owns and publishes a package.
    Ownership(PackageId, OwnershipCommand),
    Image(ImageCommand),
    /// Changes a file package.
    Package(PackageCommand),
    Public(PublicCommand),
    /// Retires, restores, expires or keeps releases of a file package or an image.
    Release(ReleaseCommand),
    Storage(StorageCommand),
    Sbom(SbomCommand),
    Audit(AuditCommand),
}

from_variants! { Command {
    Crate(CrateCommand),
    Account(AccountCommand),
    Installation(InstallationCommand),
    Upstream(UpstreamCommand),
    Policy(PolicyCommand),
    Use(RecordUses),
    Access(AccessCommand),
    Session(SessionCommand),
    Image(ImageCommand),
    Package(PackageCommand),
    Public(PublicCommand),
    Release(ReleaseCommand),
    Storage(StorageCommand),
    Sbom(SbomCommand),
    Audit(AuditCommand),
} }

/// Changes one crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CrateCommand {
    Publish(Box<Publish>),
    Yank {
        krate: CrateName,
        version: Version,
    },
    Unyank {
        krate: CrateName,
        version: Version,
    },
    RemoveVersion {
        krate: CrateName,
        version: Version,
        reason: String,
    },
    /// Replaces the documentation of a version.
    StoreDocs {
        krate: CrateName,
        version: Version,
        docs: StoredDocs,
        /// Reject the command if the version has other documentation.
        keep_existing: bool,
    },
    RemoveDocs {
        krate: CrateName,
        version: Version,
    },
}

/// Changes who owns and publishes a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OwnershipCommand {
    AddOwners(Vec<Owner>),
    RemoveOwners(Vec<Owner>),
    /// Chooses whether only jobs can publish new versions.
    RequireJobs(bool),
}

/// Changes one account or its tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccountCommand {
    CreateAccount {
        login: Login,
        name: Option<String>,
        role: Role,
    },
    DisableAccount {
        login: Login,
    },
    EnableAccount {
        login: Login,
    },
    IssueToken(IssueToken),
    RevokeToken {
        login: Login,
        token: TokenId,
    },
    SetRole {
        login: Login,
        role: Role,
    },
    /// Lets the person with this identity sign in to the account. Replaces the identity that the account had before.
    LinkIdentity {
        login: Login,
        identity: IdentityHash,
    },
    /// Ends all sessions of the account.
    EndSessions {
        login: Login,
    },
}

/// A token to issue. The secret itself is known only to the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IssueToken {
    pub login: Login,
    pub token: TokenId,
    pub name: String,
    pub hash: TokenHash,
    pub scopes: Vec<Scope>,
    pub crates: Vec<Pattern>,
    pub expires_at_ms: Option<u64>,
}

/// Changes the installation. Administrators can admit and remove nodes. Only the cluster itself founds it and raises its feature level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InstallationCommand {
    /// First command of every history. Also creates the administrator's account, because no one else could.
    Found(NewCluster),
    /// Assigns the next node ID to the volume with this incarnation.
    AdmitNode {
        incarnation: String,
    },
    RaiseFeatureLevel {
        level: u32,
    },
    RemoveNode {
        node: u64,
    },
    /// Has no events. The decision only checks whether the caller may administer the cluster, for changes that the history does not record.
    Administer,
}

/// A cluster to found, with its administrator and the administrator's token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewCluster {
    pub cluster: String,
    pub history: String,
    pub admin: Login,
    pub token: TokenId,
    pub hash: TokenHash,
    /// Feature level at which the history starts.
    pub feature_level: u32,
}

/// Changes one mirrored crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpstreamCommand {
    /// Records what an upstream returned for the index file of a crate. Issued only by the cluster itself.
    RecordIndex {
        krate: UpstreamCrateId,
        /// The whole file. Empty if the upstream does not have the crate.
        lines: PackedLines,
        etag: Option<String>,
        /// Versions that the upstream omits, or whose removal, yank or changed checksum it takes back, and has for long enough. See
        /// [`crate::Retractions`].
        confirmed: BTreeSet<Version>,
    },
    /// Accepts a checksum that the upstream has changed.
    AcceptChecksum {
        krate: UpstreamCrateId,
        version: Version,
        /// The checksum that the administrator has seen. The upstream may have changed it again.
        checksum: Checksum,
    },
    /// Records the license of a version, which a node has read in its tarball. Issued only by the cluster itself.
    RecordLicense {
        krate: UpstreamCrateId,
        version: Version,
        checksum: Checksum,
        /// Empty if the manifest names none.
        license: String,
    },
    /// Repeats events of the same crate in another registry.
    Import { krate: UpstreamCrateId, events: Vec<UpstreamEvent> },
}

/// Changes the policy for mirrored crates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicyCommand {
    /// Replaces the contact, the private names and all rules.
    SetRules {
        contact: String,
        private_names: Vec<Pattern>,
        rules: Vec<Rule>,
        /// [`Policy::changed`](crate::Policy) of the policy that the caller has seen. `None` replaces any other one, too.
        seen: Option<u64>,
        /// The only [`Denials`](crate::Denials) that end. With `None`, all end that `rules` lacks.
        removed_denials: Option<Vec<String>>,
    },
    /// Adds, replaces and ends denials. The exceptions from all of these end, because they would apply to the next denial with that name.
    ChangeDenials {
        set: Vec<Rule>,
        /// Names of denials.
        removed: Vec<String>,
    },
    /// Records how the source of advisories has changed. Issued only by the cluster itself.
    RecordAdvisories { changed: Vec<Advisory>, gone: Vec<String> },
    /// Repeats events of the policy in another registry. [`PolicyEvent::BundleImported`] completes the import of a bundle.
    Import { events: Vec<PolicyEvent> },
}

/// Changes teams, trusted pipelines, reading limits or namespaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccessCommand {
    /// Creates the team unless it exists, and replaces its groups.
    SetTeam {
        team: TeamName,
        groups: Vec<String>,
    },
    RemoveTeam {
        team: TeamName,
    },
    AddMember {
        team: TeamName,
        login: Login,
    },
    RemoveMember {
        team: TeamName,
        login: Login,
    },
    /// Also creates the account of the pipeline, unless it exists.
    TrustJobs {
        trust: TrustedPipeline,
    },
    DistrustJobs {
        trust: TrustId,
    },
    /// Replaces the readers of crates that match exactly this pattern.
    LimitReading {
        crates: Pattern,
        readers: Vec<Owner>,
    },
    OpenReading {
        crates: Pattern,
    },
    /// Decides who can create packages whose names match the patterns, all of one format.
    ClaimNamespace {
        patterns: Vec<Pattern>,
        owner: NameOwner,
    },
    ReleaseNamespace {
        patterns: Vec<Pattern>,
    },
    /// From now on, clients cannot get a private package instead of a public one unless a namespace contains its name.
    RequireNamespaces,
    /// Limits the space of a team's packages. `None` removes the limit.
    SetQuota {
        team: TeamName,
        bytes: Option<u64>,
    },
}

/// Begins or ends a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SessionCommand {
    /// Issued only by a node that has verified the identity. The actor is the account with the new session.
    SignIn(SignIn),
    /// Issued only by a node that has verified the identity token of the job. The actor is the account with the new session.
    BeginJob(BeginJob),
    End {
        login: Login,
        session: SessionId,
    },
}

/// A person who signs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignIn {
    pub session: SessionId,
    pub hash: TokenHash,
    pub expires_at_ms: u64,
    pub identity: IdentityHash,
    /// The account of this identity. If there is none, the login for a new account.
    pub login: Login,
    /// To which account the identity was linked last, as far as the node knows.
    pub linked: Option<Login>,
    /// All groups of the person. `None` if the provider has not named them. Then neither teams nor roles change.
    pub groups: Option<Vec<String>>,
    /// The role that the groups give, if there are `groups`.
    pub role: Option<Role>,
}

/// A job that wants to change something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BeginJob {
    pub session: SessionId,
    pub hash: TokenHash,
    pub expires_at_ms: u64,
    /// URL of the issuer.
    pub issuer: String,
    pub claims: Claims,
    /// The account of the trusted pipeline that the job matches, as far as the node knows.
    pub login: Login,
}

/// Records which versions of mirrored crates the caller has downloaded. The cluster itself issues this, in the name of the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordUses(pub Vec<UsedVersion>);

impl Command {
    /// Returns the command that repeats these events of a stream in another registry. Returns `None` for streams that cannot be imported.
    pub fn import(stream: StreamId, events: Vec<Event>) -> Option<Command> {
        let events = events.into_iter();
        match stream {
            StreamId::Upstream(krate) => {
                let events = events.map(|event| match event {
                    Event::Upstream(event) => Some(event),
                    _ => None,
                });
                Some(
                    UpstreamCommand::Import { krate, events: events.collect::<Option<_>>()? }
                        .into(),
                )
            }
            StreamId::Policy => {
                let events = events.map(|event| match event {
                    Event::Policy(event) => Some(event),
                    _ => None,
                });
                Some(PolicyCommand::Import { events: events.collect::<Option<_>>()? }.into())
            }
            _ => None,
        }
    }

    /// Returns the versions that the command publishes.
    fn published(&self) -> &[Publish] {
        match self {
            Command::Crate(CrateCommand::Publish(publish)) => std::slice::from_ref(publish),
            Command::PublishAll(versions) => versions,
            _ => &[],
        }
    }
}

impl CrateCommand {
    /// Returns the crate that the command changes.
    pub(crate) fn krate(&self) -> &CrateName {
        match self {
            CrateCommand::Publish(publish) => &publish.facts.name,
            CrateCommand::Yank { krate, .. }
            | CrateCommand::Unyank { krate, .. }
            | CrateCommand::RemoveVersion { krate, .. }
            | CrateCommand::StoreDocs { krate, .. }
            | CrateCommand::RemoveDocs { krate, .. } => krate,
        }
    }
}

impl OwnershipCommand {
    pub fn of(self, package: PackageId) -> Command {
        Command::Ownership(package, self)
    }

    pub fn of_crate(self, krate: &CrateName) -> Command {
        self.of(krate.id())
    }
}

impl AccountCommand {
    /// Returns the account that the command changes.
    pub(crate) fn login(&self) -> &Login {
        match self {
            AccountCommand::CreateAccount { login, .. }
            | AccountCommand::DisableAccount { login }
            | AccountCommand::EnableAccount { login }
            | AccountCommand::RevokeToken { login, .. }
            | AccountCommand::SetRole { login, .. }
            | AccountCommand::LinkIdentity { login, .. }
            | AccountCommand::EndSessions { login } => login,
            AccountCommand::IssueToken(issue) => &issue.login,
        }
    }
}

impl UpstreamCommand {
    /// Returns the crate that the command changes.
    pub(crate) fn krate(&self) -> &UpstreamCrateId {
        match self {
            UpstreamCommand::RecordIndex { krate, .. }
            | UpstreamCommand::AcceptChecksum { krate, .. }
            | UpstreamCommand::RecordLicense { krate, .. }
            | UpstreamCommand::Import { krate, .. } => krate,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Actor;
    use crate::test_registry::{krate, login};

    #[test]
    fn a_decision_reads_the_caller_and_all_named_streams() {
        let actor = Actor { login: Some(login("alice")), ..Actor::default() };
        let reads = |command: Command, actor: &Actor| -> Vec<String> {
            command.reads(actor).iter().map(StreamId::to_string).collect()
        };
        let owners = ["bob", "alice", "team:platform"];
        let owners = owners.map(|owner| Owner::parse(owner).unwrap());
        let add = OwnershipCommand::AddOwners(owners.into()).of_crate(&krate("Foo-Bar"));
        assert_eq!(reads(add, &actor), ["crate:foo_bar", "account:alice", "account:bob", "access"]);
        let admit = InstallationCommand::AdmitNode { incarnation: String::new() };
        assert_eq!(reads(admit.into(), &Actor::default()), ["installation"]);
        assert_eq!(reads(accept().into(), &actor), ["account:alice", "upstream:crates-io/foo-bar"]);
    }

    fn accept() -> UpstreamCommand {
        UpstreamCommand::AcceptChecksum {
            krate: UpstreamCrateId::parse("crates-io/foo-bar").unwrap(),
            version: crate::test_registry::version("1.0.0"),
            checksum: Checksum([1; 32]),
        }
    }
}
