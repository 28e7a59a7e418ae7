//! Rejections ⇄ protobuf. The leader rejects a command, and the node that forwarded it returns the rejection to the client.

use cratekeeper_domain::{Rejection, RejectionKind};

use crate::pb::peer as pb;
use crate::{DecodeError, Wire};

enumeration! { RejectionKind = pb::RejectionKind {
    Invalid, TooLarge, Unauthenticated, Forbidden, Missing, Conflict, Outdated, NotYet,
} }

pub fn encode_rejection(rejection: &Rejection) -> pb::Rejected {
    pb::Rejected { kind: rejection.kind.to_wire(), sentence: rejection.sentence.clone() }
}

pub fn decode_rejection(rejected: pb::Rejected) -> Result<Rejection, DecodeError> {
    Ok(Rejection::new(RejectionKind::from_wire(rejected.kind, "kind")?, rejected.sentence))
}
