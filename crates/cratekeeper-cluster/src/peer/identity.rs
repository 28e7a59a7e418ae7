//! The identities that every call between members carries. A call with the wrong identities is refused. This keeps two clusters apart that
//! were given each other's addresses, and keeps a node with a wiped volume from posing as the node it was.

use std::str::FromStr;

use tonic::Status;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

use crate::identity::Identity;

const CLUSTER: &str = "ck-cluster";
const FROM: &str = "ck-from";
const FROM_INCARNATION: &str = "ck-from-incarnation";
const TO: &str = "ck-to";
const TO_INCARNATION: &str = "ck-to-incarnation";
/// Marks a refusal because the caller was removed from the cluster.
const NOT_A_MEMBER: &str = "ck-not-a-member";

/// The caller of an admitted call. Stored in the request's extensions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) node: u64,
    /// This node's membership contains the caller. A node that has just joined does not know any members yet, so Raft's own calls do not
    /// require this.
    pub(crate) member: bool,
}

/// The metadata that a client puts on each call to one target. Created once.
#[derive(Debug, Clone)]
pub(crate) struct Stamp {
    entries: Vec<(&'static str, MetadataValue<Ascii>)>,
}

impl Stamp {
    /// Fails if a name is not printable ASCII, which `validate` rules out when a cluster is founded.
    pub(crate) fn new(from: &Identity, to: u64, to_incarnation: &str) -> Result<Stamp, Status> {
        let entries = vec![
            (CLUSTER, ascii(&from.cluster)?),
            (FROM, MetadataValue::from(from.node)),
            (FROM_INCARNATION, ascii(&from.incarnation)?),
            (TO, MetadataValue::from(to)),
            (TO_INCARNATION, ascii(to_incarnation)?),
        ];
        Ok(Stamp { entries })
    }

    pub(crate) fn put(&self, metadata: &mut MetadataMap) {
        for (key, value) in &self.entries {
            metadata.insert(*key, value.clone());
        }
    }
}

fn ascii(text: &str) -> Result<MetadataValue<Ascii>, Status> {
    MetadataValue::from_str(text)
        .map_err(|_| Status::invalid_argument(format!("cannot send `{text}` as an identity")))
}

impl Identity {
    /// Admits a call, or returns the reason for refusing it. `incarnation_of` looks up a node in the membership known here.
    pub(crate) fn admit(
        &self,
        metadata: &MetadataMap,
        incarnation_of: impl FnOnce(u64) -> Option<String>,
    ) -> Result<Caller, Status> {
        let cluster = text(metadata, CLUSTER)?;
        if cluster != self.cluster {
            return Err(refusal(format!(
                "the call is for cluster `{cluster}`, but this node belongs to cluster `{}`",
                self.cluster
            )));
        }
        let (to, to_incarnation) = (number(metadata, TO)?, text(metadata, TO_INCARNATION)?);
        if to != self.node || to_incarnation != self.incarnation {
            return Err(refusal(format!(
                "the call is for node {to} with volume {to_incarnation}, but this is node {} with volume {}",
                self.node, self.incarnation
            )));
        }
        let (from, from_incarnation) = (number(metadata, FROM)?, text(metadata, FROM_INCARNATION)?);
        match incarnation_of(from) {
            Some(known) if known != from_incarnation => Err(refusal(format!(
                "node {from} calls with volume {from_incarnation}, but the cluster knows it with volume {known}: \
                 a node that lost its volume must join as a new one"
            ))),
            known => Ok(Caller { node: from, member: known.is_some() }),
        }
    }
}

/// Refuses a node that was removed. A member sends this only if it knows of the removal, never because it has not heard of the node yet.
pub(super) fn not_a_member(node: u64) -> Status {
    let mut status = refusal(format!("node {node} is no longer a member of this cluster"));
    status.metadata_mut().insert(NOT_A_MEMBER, MetadataValue::from(node));
    status
}

pub(super) fn is_not_a_member(status: &Status) -> bool {
    status.metadata().contains_key(NOT_A_MEMBER)
}

/// FAILED_PRECONDITION, because the caller should not retry the same call.
fn refusal(sentence: String) -> Status {
    Status::failed_precondition(sentence)
}

fn text<'m>(metadata: &'m MetadataMap, key: &'static str) -> Result<&'m str, Status> {
    metadata
        .get(key)
        .and_then(|value| value.to_str().ok())
        .ok_or_else(|| refusal(format!("the call is missing `{key}`")))
}

fn number(metadata: &MetadataMap, key: &'static str) -> Result<u64, Status> {
    text(metadata, key)?
        .parse()
        .map_err(|_| refusal(format!("`{key}` of the call is not a number")))
}

pub(super) fn stamped<T>(stamp: &Stamp, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    stamp.put(request.metadata_mut());
    request
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(node: u64, incarnation: &str) -> Identity {
        Identity { cluster: "c1".into(), node, incarnation: incarnation.into() }
    }

    fn call(from: &Identity, to: u64, to_incarnation: &str) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        Stamp::new(from, to, to_incarnation).unwrap().put(&mut metadata);
        metadata
    }

    #[test]
    fn callers_are_marked_as_members_or_strangers() {
        let here = identity(2, "b");
        let metadata = call(&identity(1, "a"), 2, "b");
        let caller = here.admit(&metadata, |node| (node == 1).then(|| "a".to_owned()));
        assert_eq!(caller.unwrap(), Caller { node: 1, member: true });
        let caller = here.admit(&metadata, |_| None);
        assert_eq!(caller.unwrap(), Caller { node: 1, member: false });
    }

    #[test]
    fn a_call_with_the_wrong_identity_gets_a_clear_error() {
        let here = identity(2, "b");
        let other_cluster = Identity { cluster: "c2".into(), ..identity(1, "a") };
        let refused = [
            call(&other_cluster, 2, "b"),
            call(&identity(1, "a"), 3, "b"),
            call(&identity(1, "a"), 2, "wiped"),
            call(&identity(1, "wiped"), 2, "b"),
            MetadataMap::new(),
        ]
        .map(|metadata| {
            let status = here.admit(&metadata, |_| Some("a".to_owned())).unwrap_err();
            assert_eq!(status.code(), tonic::Code::FailedPrecondition);
            status.message().to_owned()
        });
        assert_eq!(
            refused,
            [
                "the call is for cluster `c2`, but this node belongs to cluster `c1`",
                "the call is for node 3 with volume b, but this is node 2 with volume b",
                "the call is for node 2 with volume wiped, but this is node 2 with volume b",
                "node 1 calls with volume wiped, but the cluster knows it with volume a: \
                 a node that lost its volume must join as a new one",
                "the call is missing `ck-cluster`",
            ]
        );
    }
}
