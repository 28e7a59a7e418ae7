//! Commands: what a client or the cluster requests. `decide` turns a command into events or a rejection.

mod audit;
mod image;
mod neighbor_search;
mod objects;
mod other_readings;
mod package;
mod public;
mod reads;
mod retention;

use std::collections::BTreeSet;

use crate::access::{Claims, NameOwner, Role, Scope, TokenHash, TrustedPipeline};
use crate::audit::Dismissal;
use crate::checksum::Checksum;
use crate::event::{Event, PolicyEvent, UpstreamEvent};
use crate::feature_level::Feature;
use crate::format::Format;
use crate::krate::{ImportedVersion, StoredDocs, Version, VersionFacts};
use crate::macros::from_variants;
use crate::mirror::{Advisory, PackedLines, Rule, UsedVersion};
use crate::name::{
    CrateName, IdentityHash, Login, Owner, PackageId, Pattern, SessionId, StreamId, TeamName,
    TokenId, TrustId, UpstreamCrateId,
};
use crate::rejection::Rejection;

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
                let events = events.collect::<Option<_>>()?;
                Some(UpstreamCommand::Import { krate, events }.into())
            }
            StreamId::Policy => {
                let events = events.map(|event| match event {
                    Event::Policy(event) => Some(event),
                    _ => None,
                });
                let events = events.collect::<Option<_>>()?;
                Some(PolicyCommand::Import { events }.into())
            }
            _ => None,
        }
    }

    /// Rejects the command if the cluster is at a feature level that does not allow its events yet. Check this before the command is
    /// forwarded, because a leader of an older release cannot read it.
    pub fn check_level(&self, level: u32) -> Result<(), Rejection> {
        self.check_scopes(level)?;
        if let Command::Policy(command) = self {
            command.check_level(level)?;
        }
        if self.needs_namespaces() {
            Feature::NAMESPACES.check(level)?;
        }
        if self.has_files_in_objects() {
            Feature::FILE_OBJECTS.check(level)?;
        }
        let mut others = self.patterns();
        others.retain(|it| !it.is_for_crates());
        if !others.is_empty() {
            return others.iter().try_for_each(|it| it.check_level(level));
        }
        match self {
            Command::Image(command) if command.names_blobs_in_index() => {
                Feature::INDEX_BLOBS.check(level)
            }
            Command::Image(command) if command.changes_block() => {
                Feature::BLOCKED_MANIFESTS.check(level)
            }
            Command::Image(_) => Format::Image.check_level(level),
            Command::Package(command) => command.check_level(level),
            Command::Ownership(package, _) if package.format() != Format::Crate => {
                package.check_level(level)
            }
            Command::Ownership(_, change) => change.check_level(level),
            Command::Policy(command) if command.has_rule(|rule| !rule.overrides.is_empty()) => {
                Feature::NAMED_OVERRIDES.check(level)
            }
            Command::Upstream(_) | Command::Policy(_) | Command::Use(_) => {
                Feature::MIRRORS.check(level)
            }
            Command::Release(command) => self.check_with_formats(command.change.feature(), level),
            Command::Storage(_) | Command::Access(AccessCommand::SetQuota { .. }) => {
                self.check_with_formats(Feature::RETENTION, level)
            }
            Command::Access(_)
            | Command::Session(_)
            | Command::Account(
                AccountCommand::SetRole { .. }
                | AccountCommand::LinkIdentity { .. }
                | AccountCommand::EndSessions { .. },
            ) => Feature::ACCESS.check(level),
            Command::Account(AccountCommand::IssueToken(issue))
                if issue.scopes.contains(&Scope::Policy) =>
            {
                Feature::MIRRORS.check(level)
            }
            Command::Account(AccountCommand::IssueToken(issue)) if issue.scopes.is_empty() => {
                Feature::INVITATIONS.check(level)
            }
            Command::Installation(
                InstallationCommand::RemoveNode { .. } | InstallationCommand::Administer,
            ) => Feature::MEMBERS.check(level),
            Command::Crate(CrateCommand::Publish(publish)) if publish.imported.is_some() => {
                Feature::IMPORTS.check(level)
            }
            Command::Sbom(_) | Command::Audit(_) => self.check_with_formats(Feature::SBOMS, level),
            Command::Public(command) => command.check_level(level),
            Command::PublishAll(_) => Feature::JOINT_PUBLISHES.check(level),
            Command::Crate(CrateCommand::StoreDocs { .. } | CrateCommand::RemoveDocs { .. }) => {
                Feature::DOCS.check(level)
            }
            Command::Crate(_) | Command::Account(_) | Command::Installation(_) => Ok(()),
        }
    }

    /// Checks the feature of a command about retention or audits, and the formats in it, which can be newer.
    fn check_with_formats(&self, feature: Feature, level: u32) -> Result<(), Rejection> {
        feature.check(level)?;
        match self {
            Command::Release(ReleaseCommand { package, .. })
            | Command::Sbom(SbomCommand { package, .. }) => package.check_level(level),
            Command::Storage(StorageCommand::ApplyRules { rules }) => {
                let mut patterns = rules.rules.iter().flat_map(|rule| &rule.packages);
                patterns.try_for_each(|pattern| pattern.check_level(level))
            }
            Command::Audit(
                AuditCommand::Dismiss(Dismissal { packages, .. })
                | AuditCommand::EndDismissal { packages, .. },
            ) => packages.check_level(level),
            _ => Ok(()),
        }
    }

    /// Checks the scopes that older releases cannot decode.
    fn check_scopes(&self, level: u32) -> Result<(), Rejection> {
        self.scopes().iter().try_for_each(|scope| match scope {
            Scope::Docs => Feature::DOCS.check(level),
            Scope::Sbom => Feature::SBOMS.check(level),
            Scope::ReadMatching => Feature::READ_MATCHING.check(level),
            _ => Ok(()),
        })
    }

    /// Returns whether the command contains what only a node with namespaces knows.
    fn needs_namespaces(&self) -> bool {
        let is_new = |name: &Pattern| !matches!(name.format(), Format::Crate | Format::Pypi);
        match self {
            Command::Access(
                AccessCommand::ClaimNamespace { .. }
                | AccessCommand::ReleaseNamespace { .. }
                | AccessCommand::RequireNamespaces,
            ) => true,
            Command::Policy(_) => self.patterns().into_iter().any(is_new),
            _ => false,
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

    /// Returns the scopes in events of the command.
    fn scopes(&self) -> &[Scope] {
        match self {
            Command::Account(AccountCommand::IssueToken(issue)) => &issue.scopes,
            Command::Access(AccessCommand::TrustJobs { trust }) => &trust.scopes,
            _ => &[],
        }
    }

    /// Returns the patterns in events of the command. Those of newer formats need a higher level.
    fn patterns(&self) -> Vec<&Pattern> {
        let patterns: &[Pattern] = match self {
            Command::Policy(PolicyCommand::SetRules { private_names, .. }) => private_names,
            Command::Policy(PolicyCommand::Import { events }) => {
                let lists = events.iter().filter_map(|event| match event {
                    PolicyEvent::PrivateNamesSet { patterns } => Some(patterns),
                    _ => None,
                });
                return lists.flatten().collect();
            }
            Command::Account(AccountCommand::IssueToken(issue)) => &issue.crates,
            Command::Access(AccessCommand::TrustJobs { trust }) => &trust.crates,
            Command::Access(
                AccessCommand::LimitReading { crates, .. } | AccessCommand::OpenReading { crates },
            ) => std::slice::from_ref(crates),
            Command::Access(
                AccessCommand::ClaimNamespace { patterns, .. }
                | AccessCommand::ReleaseNamespace { patterns },
            ) => patterns,
            _ => &[],
        };
        patterns.iter().collect()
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

    fn check_level(&self, level: u32) -> Result<(), Rejection> {
        match self {
            OwnershipCommand::AddOwners(owners) | OwnershipCommand::RemoveOwners(owners)
                if owners.iter().all(|owner| owner.login().is_some()) =>
            {
                Ok(())
            }
            OwnershipCommand::AddOwners(_)
            | OwnershipCommand::RemoveOwners(_)
            | OwnershipCommand::RequireJobs(_) => Feature::ACCESS.check(level),
        }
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

impl PolicyCommand {
    pub(crate) fn check_level(&self, level: u32) -> Result<(), Rejection> {
        let has_many_denials = match self {
            PolicyCommand::SetRules { removed_denials, .. } => removed_denials.is_some(),
            PolicyCommand::ChangeDenials { .. } => true,
            PolicyCommand::Import { .. } | PolicyCommand::RecordAdvisories { .. } => false,
        };
        if has_many_denials {
            Feature::MANY_DENIALS.check(level)?;
        }

        let mut features = self.rules().into_iter().filter_map(Rule::public_feature);
        features.try_for_each(|feature| feature.check(level))
    }

    /// Returns whether the command sets such a rule.
    fn has_rule(&self, is_such: impl Fn(&Rule) -> bool) -> bool {
        self.rules().into_iter().any(is_such)
    }

    /// Returns the rules that the command sets.
    fn rules(&self) -> Vec<&Rule> {
        match self {
            PolicyCommand::SetRules { rules, .. }
            | PolicyCommand::ChangeDenials { set: rules, .. } => rules.iter().collect(),
            PolicyCommand::Import { events } => {
                events.iter().filter_map(PolicyEvent::rule).collect()
            }
            PolicyCommand::RecordAdvisories { .. } => Vec::new(),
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

    #[test]
    fn mirrors_wait_for_their_feature_level() {
        let accept = Command::from(accept());
        insta::assert_snapshot!(accept.check_level(2).unwrap_err(), @"mirrors need feature level 3, and the cluster is at level 2; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(accept.check_level(3), Ok(()));
        let issue = |scope| {
            Command::from(AccountCommand::IssueToken(IssueToken {
                login: login("alice"),
                token: crate::test_registry::token("new"),
                name: "new".to_owned(),
                hash: TokenHash([7; 32]),
                scopes: vec![scope],
                crates: Vec::new(),
                expires_at_ms: None,
            }))
        };
        assert!(issue(Scope::Policy).check_level(2).is_err());
        assert_eq!(issue(Scope::Admin).check_level(2), Ok(()));
        let raise = InstallationCommand::RaiseFeatureLevel { level: 3 };
        assert_eq!(Command::from(raise).check_level(1), Ok(()));
    }

    #[test]
    fn imports_wait_for_their_feature_level() {
        let mut publish = crate::test_registry::publish("foo", "1.0.0", "a");
        assert_eq!(publish.check_level(9), Ok(()));
        let Command::Crate(CrateCommand::Publish(imported)) = &mut publish else {
            panic!("not a publish");
        };
        imported.imported = Some(ImportedVersion { published_at_ms: 1, owners: Vec::new() });
        insta::assert_snapshot!(publish.check_level(9).unwrap_err(), @"imports from another registry need feature level 10, and the cluster is at level 9; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(publish.check_level(10), Ok(()));
        let all = Command::PublishAll(publish.published().to_vec());
        insta::assert_snapshot!(all.check_level(10).unwrap_err(), @"publishing several crates in one step needs feature level 11, and the cluster is at level 10; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(all.check_level(11), Ok(()));
    }

    #[test]
    fn documentation_and_its_scope_wait_for_their_feature_level() {
        let remove = Command::from(CrateCommand::RemoveDocs {
            krate: krate("foo"),
            version: crate::test_registry::version("1.0.0"),
        });
        insta::assert_snapshot!(remove.check_level(10).unwrap_err(), @"documentation needs feature level 11, and the cluster is at level 10; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(remove.check_level(11), Ok(()));
        let issue = Command::from(AccountCommand::IssueToken(IssueToken {
            login: login("alice"),
            token: crate::test_registry::token("new"),
            name: "new".to_owned(),
            hash: TokenHash([7; 32]),
            scopes: vec![Scope::Docs],
            // These need only level 8.
            crates: vec![Pattern::parse("image:*").unwrap()],
            expires_at_ms: None,
        }));
        assert!(issue.check_level(10).is_err());
        assert_eq!(issue.check_level(11), Ok(()));
    }

    #[test]
    fn images_and_patterns_for_them_wait_for_their_feature_level() {
        let package = PackageId::parse("image:platform/api").unwrap();
        let require = OwnershipCommand::RequireJobs(true).of(package);
        insta::assert_snapshot!(require.check_level(7).unwrap_err(), @"container images need feature level 8, and the cluster is at level 7; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(require.check_level(8), Ok(()));
        let open = |pattern| {
            let crates = Pattern::parse(pattern).unwrap();
            Command::from(AccessCommand::OpenReading { crates })
        };
        assert_eq!(open("secret-*").check_level(7), Ok(()));
        assert!(open("image:secret/*").check_level(7).is_err());
        assert!(open("npm:@secret/*").check_level(8).is_err());
        assert_eq!(open("npm:@secret/*").check_level(9), Ok(()));
    }

    #[test]
    fn names_that_older_nodes_cannot_read_wait_for_their_feature_level() {
        let set =
            |name| PolicyEvent::PrivateNamesSet { patterns: vec![Pattern::parse(name).unwrap()] };
        let events = vec![set("pypi:acme-*"), set("npm:acme-*")];
        let import = Command::from(PolicyCommand::Import { events });
        insta::assert_snapshot!(import.check_level(11).unwrap_err(), @"namespaces need feature level 12, and the cluster is at level 11; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(import.check_level(12), Ok(()));
        let crates = Pattern::parse("npm:acme-ui").unwrap();
        let open = Command::from(AccessCommand::OpenReading { crates });
        insta::assert_snapshot!(open.check_level(11).unwrap_err(), @"npm packages without a scope need feature level 12, and the cluster is at level 11; upgrade all nodes, and remove `cluster.feature_level_max`");
    }

    #[test]
    fn reading_only_some_packages_waits_for_its_feature_level() {
        let images = vec![Pattern::parse("image:*").unwrap()];
        let issue = |scope| {
            Command::from(AccountCommand::IssueToken(IssueToken {
                login: login("alice"),
                token: crate::test_registry::token("new"),
                name: "new".to_owned(),
                hash: TokenHash([7; 32]),
                scopes: vec![scope],
                crates: images.clone(),
                expires_at_ms: None,
            }))
        };
        let trust = |scope| {
            Command::from(AccessCommand::TrustJobs {
                trust: TrustedPipeline {
                    id: TrustId::from_random([1; 8]),
                    login: login("alice"),
                    issuer: "https://gitlab.example.com".to_owned(),
                    claims: Claims::new(),
                    scopes: vec![Scope::PublishUpdate, scope],
                    crates: images.clone(),
                },
            })
        };
        insta::assert_snapshot!(issue(Scope::ReadMatching).check_level(11).unwrap_err(), @"tokens that can read only some packages need feature level 12, and the cluster is at level 11; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert!(trust(Scope::ReadMatching).check_level(11).is_err());
        for command in [issue(Scope::ReadMatching), trust(Scope::ReadMatching)] {
            assert_eq!(command.check_level(12), Ok(()));
        }
        for command in [issue(Scope::Read), trust(Scope::Read)] {
            assert_eq!(command.check_level(11), Ok(()));
        }
    }

    #[test]
    fn indexes_that_name_layers_wait_for_their_feature_level() {
        let push = |index_blobs: &[crate::ContentDigest]| {
            let manifest = Box::new(crate::ImageManifest {
                digest: crate::ContentDigest::Sha256([1; 32]),
                bytes: 1,
                object: crate::ObjectId([1; 16]),
                media_type: crate::ManifestType::OciIndex,
                artifact_type: None,
                subject: None,
                parts: BTreeSet::new(),
                index_blobs: index_blobs.iter().copied().collect(),
            });
            let tags = Vec::new();
            let image = crate::ImageName::parse("platform/api").unwrap();
            Command::from(ImageChange::PushManifest { manifest, tags }.of(image))
        };
        let cache = push(&[crate::ContentDigest::Sha256([2; 32])]);
        insta::assert_snapshot!(cache.check_level(11).unwrap_err(), @"indexes that name layers, such as old caches of BuildKit, need feature level 12, and the cluster is at level 11; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(cache.check_level(12), Ok(()));
        assert_eq!(push(&[]).check_level(8), Ok(()));
    }

    #[test]
    fn snapshots_without_a_time_wait_for_their_feature_level() {
        let publish = |build: &str| {
            let upload = Box::new(crate::Upload {
                version: "1.0-SNAPSHOT".to_owned(),
                files: Vec::new(),
                description: String::new(),
                facts: Vec::new(),
                build: build.to_owned(),
                imported: [].into(),
            });
            let package = PackageId::parse("maven:com.acme:kit").unwrap();
            Command::from(PackageChange::Publish { upload, tag: None }.of(package))
        };
        assert_eq!(publish("20261222.101500-3").check_level(9), Ok(()));
        insta::assert_snapshot!(publish("SNAPSHOT").check_level(11).unwrap_err(), @"snapshots without a time in their names need feature level 12, and the cluster is at level 11; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(publish("SNAPSHOT").check_level(12), Ok(()));
    }

    #[test]
    fn exceptions_for_single_rules_wait_for_their_feature_level() {
        let conditions = [crate::test_registry::crate_condition("foo")];
        let mut allow =
            crate::test_registry::rule("crates-io/foo", crate::Effect::Allow, &conditions);
        let commands = |rule: &Rule| {
            let set = PolicyCommand::SetRules {
                contact: String::new(),
                private_names: Vec::new(),
                rules: vec![rule.clone()],
                seen: None,
                removed_denials: None,
            };
            let rule = rule.clone();
            let events = vec![PolicyEvent::RuleSet { rule }];
            [set, PolicyCommand::Import { events }].map(Command::from)
        };
        for command in commands(&allow) {
            assert_eq!(command.check_level(3), Ok(()));
        }
        allow.overrides = vec!["malware".to_owned()];
        let [set, import] = commands(&allow);
        insta::assert_snapshot!(set.check_level(4).unwrap_err(), @"exceptions for single rules need feature level 5, and the cluster is at level 4; upgrade all nodes, and remove `cluster.feature_level_max`");
        assert_eq!(import.check_level(4), set.check_level(4));
        assert_eq!(import.check_level(5), Ok(()));
    }

    #[test]
    fn no_command_names_plain_files_before_their_level() {
        let pattern = Pattern::parse("file:*").unwrap();
        let package = PackageId::parse("file:pump").unwrap();
        let rule = crate::RetentionRule {
            name: "old".to_owned(),
            packages: vec![pattern.clone()],
            versions: crate::VersionSelection::All,
            tags: Vec::new(),
            untagged: false,
            keep: 1,
            unused_days: 365,
        };
        let rules = crate::RetentionRules { ignore_downloads_by: Vec::new(), rules: vec![rule] };
        let dismissal = Dismissal {
            advisory: Dismissal::UNCHECKED.to_owned(),
            packages: pattern.clone(),
            reason: String::new(),
            until_ms: 0,
        };
        let import = PackageChange::Import { uploads: Vec::new(), owners: Vec::new() };
        let restore = ReleaseChange::Restore { releases: Vec::new() };
        for command in [
            Command::Storage(StorageCommand::ApplyRules { rules }),
            Command::Audit(AuditCommand::Dismiss(dismissal)),
            Command::Access(AccessCommand::OpenReading { crates: pattern }),
            Command::Package(import.of(package.clone())),
            Command::Release(restore.of(package)),
        ] {
            assert!(command.check_level(20).is_err(), "{command:?}");
            assert_eq!(command.check_level(21), Ok(()));
        }
    }
}
