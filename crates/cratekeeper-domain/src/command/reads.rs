//! The streams that the decision about a command reads. Its events are appended only if none of these streams has changed since then.

use std::collections::BTreeSet;

use super::{
    AccessCommand, AccountCommand, AuditCommand, Command, InstallationCommand, OwnershipCommand,
    PackageChange, PackageCommand, RecordUses, ReleaseCommand, SessionCommand, UpstreamCommand,
};
use crate::event::Actor;
use crate::mirror::UsedVersion;
use crate::name::{CanonicalName, CrateName, Login, Owner, Pattern, SessionId, StreamId};
use crate::state::View;

impl Command {
    /// Returns every stream that the decision about this command for `actor` reads, sorted and without duplicates. Their positions
    /// become the read set of the append.
    pub fn reads(&self, actor: &Actor) -> Vec<StreamId> {
        let mut streams = BTreeSet::new();
        streams.extend(actor.login.clone().map(StreamId::Account));
        if let (Some(login), Some(session)) = (&actor.login, &actor.session) {
            streams.insert(StreamId::Session(login.clone(), session.clone()));
            // The session of a job ends when its pipeline is no longer trusted.
            streams.insert(StreamId::Access);
        }

        match self {
            Command::Crate(command) => {
                streams.insert(StreamId::Crate(command.krate().canonical()));
                streams.insert(StreamId::Access);
            }
            // The loop below adds the streams of each version.
            Command::PublishAll(_) => {}
            Command::Ownership(package, change) => {
                streams.extend([package.stream(), StreamId::Access]);
                if let OwnershipCommand::AddOwners(owners) = change {
                    streams.extend(accounts(owners));
                }
            }
            Command::Image(command) => {
                let image = StreamId::Image(command.image.clone());
                streams.extend([command.image.id().stream(), image]);
                streams.extend([StreamId::Access, StreamId::Policy]);
            }
            Command::Package(command) => streams.extend(command.reads()),
            Command::Release(command) => streams.extend(command.reads()),
            Command::Storage(_) => streams.extend([StreamId::Access, StreamId::Storage]),
            Command::Sbom(command) => {
                streams.extend(command.package.streams());
                streams.extend([StreamId::Sbom(command.package.clone()), StreamId::Access]);
            }
            Command::Audit(AuditCommand::ReportFindings(_)) => streams.extend([StreamId::Findings]),
            Command::Audit(_) => streams.extend([StreamId::Audit]),
            Command::Account(command) => {
                streams.insert(StreamId::Account(command.login().clone()));
                if let AccountCommand::LinkIdentity { identity, .. } = command {
                    streams.insert(StreamId::Identity(*identity));
                }
            }
            Command::Access(command) => {
                streams.insert(StreamId::Access);
                streams.extend(command.reads());
            }
            Command::Session(command) => streams.extend(command.reads()),
            Command::Public(command) => streams.extend(command.reads()),
            Command::Installation(command) => {
                streams.insert(StreamId::Installation);
                if let InstallationCommand::Found(found) = command {
                    streams.extend([StreamId::Account(found.admin.clone()), StreamId::Access]);
                }
            }
            Command::Upstream(command) => streams.extend(command.reads()),
            Command::Policy(_) => streams.extend([StreamId::Policy]),
            Command::Use(RecordUses(versions)) => {
                let uses =
                    |used: &UsedVersion| StreamId::Use(used.krate.clone(), actor.login.clone());
                streams.extend(versions.iter().map(uses));
            }
        }

        for publish in self.published() {
            streams.insert(StreamId::Crate(publish.facts.name.canonical()));
            // The private names of the policy count as namespaces.
            streams.extend([StreamId::Access, StreamId::Policy]);
            let imported = publish.imported.iter();
            streams.extend(imported.flat_map(|it| accounts(&it.owners)));
        }
        streams.into_iter().collect()
    }

    /// Returns the streams that the decision reads in addition to [`Command::reads`]: the account of the person who lets a job create packages. The
    /// view must contain the other ones.
    pub fn further_reads(&self, actor: &Actor, view: &View) -> Option<StreamId> {
        let creates =
            matches!(self, Command::Image(_) | Command::Package(_)) || !self.published().is_empty();
        if !creates {
            return None;
        }

        let job = view.session(actor.login.as_ref()?, actor.session.as_ref()?)?.job.as_ref()?;
        let person = view.access().trusts.get(&job.trust)?.by.clone()?;
        Some(StreamId::Account(person))
    }

    /// Returns the crates of this registry that the command's dependencies name, sorted and without duplicates. The caller of
    /// `decide` looks them up and fills `View::known_crates`. Dev-dependencies are left out, because they may name crates that are
    /// not published yet.
    pub fn dependency_names(&self) -> Vec<CanonicalName> {
        let names: BTreeSet<CanonicalName> = self
            .published()
            .iter()
            .flat_map(|publish| &publish.facts.dependencies)
            .filter(|dependency| dependency.must_exist_here())
            .filter_map(|dependency| CrateName::parse(dependency.crate_name()).ok())
            .map(|name| name.canonical())
            .collect();
        names.into_iter().collect()
    }
}

fn accounts(owners: &[Owner]) -> impl Iterator<Item = StreamId> {
    owners.iter().filter_map(Owner::login).cloned().map(StreamId::Account)
}

impl PackageCommand {
    fn reads(&self) -> Vec<StreamId> {
        let mut streams = vec![self.package.stream(), StreamId::Access, StreamId::Policy];
        if let PackageChange::Import { owners, .. } = &self.change {
            streams.extend(accounts(owners));
        }
        streams
    }
}

impl UpstreamCommand {
    fn reads(&self) -> Vec<StreamId> {
        let krate = self.krate();
        let mut streams = vec![StreamId::Upstream(krate.clone())];
        if let UpstreamCommand::RecordIndex { .. } | UpstreamCommand::Import { .. } = self {
            // No crate of an upstream may get the name of a private one, even if that is published at the same time.
            streams.extend(krate.own_name().map(StreamId::Crate));
            streams.extend([StreamId::Access, StreamId::Policy]);
        }
        streams
    }
}

impl ReleaseCommand {
    fn reads(&self) -> Vec<StreamId> {
        let mut streams = self.package.streams();
        streams.extend([StreamId::Access, StreamId::Policy, StreamId::Storage]);
        streams
    }
}

impl AccessCommand {
    fn reads(&self) -> Vec<StreamId> {
        match self {
            AccessCommand::AddMember { login, .. } => vec![StreamId::Account(login.clone())],
            AccessCommand::TrustJobs { trust } => {
                // An owner can add these packages to the pipeline of someone else.
                let packages = trust.crates.iter().filter_map(Pattern::package);
                let account = StreamId::Account(trust.login.clone());
                packages.map(|package| package.stream()).chain([account]).collect()
            }
            AccessCommand::LimitReading { readers, .. } => accounts(readers).collect(),
            AccessCommand::ClaimNamespace { .. } | AccessCommand::ReleaseNamespace { .. } => {
                vec![StreamId::Policy]
            }
            _ => Vec::new(),
        }
    }
}

impl SessionCommand {
    fn reads(&self) -> Vec<StreamId> {
        let account = |login: &Login| StreamId::Account(login.clone());
        let session = |login: &Login, id: &SessionId| StreamId::Session(login.clone(), id.clone());
        match self {
            SessionCommand::SignIn(sign_in) => {
                let mut streams = vec![
                    account(&sign_in.login),
                    session(&sign_in.login, &sign_in.session),
                    StreamId::Identity(sign_in.identity),
                    StreamId::Access,
                ];
                streams.extend(sign_in.linked.as_ref().map(account));
                streams
            }
            SessionCommand::BeginJob(begin) => {
                vec![account(&begin.login), session(&begin.login, &begin.session), StreamId::Access]
            }
            SessionCommand::End { login, session: id } => vec![account(login), session(login, id)],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DependencyKind;
    use crate::test_registry::{dependency, facts, publish_facts};

    #[test]
    fn dev_and_foreign_dependencies_need_not_exist() {
        let mut facts = facts("foo", "1.0.0");
        let renamed =
            crate::Dependency { package: Some("Right-Pad".to_owned()), ..dependency("pad") };
        let dev = crate::Dependency { kind: DependencyKind::Dev, ..dependency("dev") };
        let elsewhere = crate::Dependency { registry: Some("x".to_owned()), ..dependency("else") };
        facts.dependencies = vec![renamed, dependency("bar"), dev, elsewhere];
        let names = publish_facts(facts, "").dependency_names();
        let names: Vec<&str> = names.iter().map(CanonicalName::as_str).collect();
        assert_eq!(names, ["bar", "right_pad"]);
    }
}
