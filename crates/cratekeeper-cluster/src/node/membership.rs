//! How members come and go. The leader answers a node that wants to join in `admit`, and `invite` asks a waiting node to do so. `removal` is the
//! leader's side of a removal; `removal_notice` and `leaving` are that of the removed node.

mod admit;
mod changes;
mod drain;
pub(crate) mod feature_level;
mod invite;
pub(crate) mod leaving;
mod removal;
pub(crate) mod removal_notice;
mod status;
