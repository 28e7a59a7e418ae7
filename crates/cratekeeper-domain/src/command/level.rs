//! The feature level that a command needs. During an upgrade, no node may get a command or an event that it cannot read.

use super::{
    AccessCommand, AccountCommand, AuditCommand, Command, CrateCommand, InstallationCommand,
    OwnershipCommand, PolicyCommand, ReleaseCommand, SbomCommand, StorageCommand,
};
use crate::access::Scope;
use crate::audit::Dismissal;
use crate::event::PolicyEvent;
use crate::feature_level::Feature;
use crate::format::Format;
use crate::mirror::Rule;
use crate::name::Pattern;
use crate::rejection::Rejection;

impl Command {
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
            Command::Crate(CrateCommand::StoreDocs { keep_existing: true, .. }) => {
                Feature::KEPT_DOCS.check(level)
            }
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

impl OwnershipCommand {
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::command::tests::accept;
    use crate::test_registry::{krate, login};
    use crate::{
        Claims, ImageChange, ImportedVersion, IssueToken, PackageChange, PackageId, ReleaseChange,
        TokenHash, TrustId, TrustedPipeline,
    };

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
