//! The rows that find a token or a session by the hash of its secret. Whether it is still valid follows from the events of its stream.

use cratekeeper_domain::{AccountEvent, Login, SessionEvent, SessionId};
use cratekeeper_wire::pb::state::TokenRow;
use prost::Message;

use super::families::Family;
use super::staged::StagedWrites;

pub(super) fn project_account(staged: &mut StagedWrites<'_>, login: &Login, event: &AccountEvent) {
    match event {
        AccountEvent::TokenIssued { token, hash, .. } => {
            let row = TokenRow {
                login: login.as_str().to_owned(),
                token: token.as_str().to_owned(),
                session: String::new(),
            };
            staged.put(Family::Tokens, &hash.0, row.encode_to_vec());
            staged.put(Family::TokenIds, token.as_str().as_bytes(), login.as_str().into());
        }
        AccountEvent::AccountCreated { .. }
        | AccountEvent::AccountDisabled
        | AccountEvent::AccountEnabled
        | AccountEvent::TokenRevoked { .. }
        | AccountEvent::IdentityLinked { .. }
        | AccountEvent::GroupsSeen { .. }
        | AccountEvent::RoleChanged { .. }
        | AccountEvent::SessionsEnded => {}
    }
}

pub(super) fn project_session(
    staged: &mut StagedWrites<'_>,
    login: &Login,
    session: &SessionId,
    event: &SessionEvent,
) {
    match event {
        SessionEvent::SessionBegun { hash, .. } => {
            let row = TokenRow {
                login: login.as_str().to_owned(),
                token: String::new(),
                session: session.as_str().to_owned(),
            };
            staged.put(Family::Tokens, &hash.0, row.encode_to_vec());
        }
        SessionEvent::SessionEnded => {}
    }
}
