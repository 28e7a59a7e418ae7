//! The commands that can take access away. A node that misses one serves what it should refuse.

use super::{
    AccessCommand, AccountCommand, Command, CrateCommand, ImageChange, OwnershipCommand,
    PackageChange, PolicyCommand, ReleaseChange, SessionCommand,
};
use crate::package::Mark;

impl Command {
    /// Returns whether a client may get less after this command. Whether it does can depend on the state, as for a new role.
    pub fn can_restrict_reads(&self) -> bool {
        match self {
            Command::Account(
                AccountCommand::RevokeToken { .. }
                | AccountCommand::DisableAccount { .. }
                | AccountCommand::SetRole { .. }
                | AccountCommand::LinkIdentity { .. }
                | AccountCommand::EndSessions { .. },
            )
            | Command::Session(SessionCommand::End { .. })
            | Command::Access(
                AccessCommand::SetTeam { .. }
                | AccessCommand::RemoveTeam { .. }
                | AccessCommand::RemoveMember { .. }
                | AccessCommand::DistrustJobs { .. }
                | AccessCommand::LimitReading { .. }
                | AccessCommand::ClaimNamespace { .. },
            )
            | Command::Ownership(_, OwnershipCommand::RemoveOwners(_))
            | Command::Policy(
                PolicyCommand::SetRules { .. }
                | PolicyCommand::ChangeDenials { .. }
                | PolicyCommand::Import { .. },
            )
            | Command::Crate(
                CrateCommand::RemoveVersion { .. } | CrateCommand::RemoveDocs { .. },
            ) => true,
            Command::Package(command) => matches!(
                &command.change,
                PackageChange::Mark { marks, .. } if marks.iter().any(|it| it.mark == Mark::Removed)
            ),
            Command::Release(command) => matches!(command.change, ReleaseChange::Delete { .. }),
            Command::Image(command) => matches!(
                command.change,
                ImageChange::Block { .. }
                    | ImageChange::Clean { .. }
                    | ImageChange::RemoveTag { .. }
                    | ImageChange::RemoveManifest { .. }
                    | ImageChange::RemoveBlob { .. }
            ),
            _ => false,
        }
    }
}
