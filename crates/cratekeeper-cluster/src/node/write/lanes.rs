//! Commands for the same package take turns, because only one of several concurrent decisions could be stored. Other packages rarely wait.

use std::hash::{DefaultHasher, Hash, Hasher};

use cratekeeper_domain::{PackageId, StreamId};
use cratekeeper_state::State;
use tokio::sync::Mutex;

use crate::api::Request;

/// Number of lanes for commands. Commands in different lanes are decided at the same time.
const COMMAND_LANES: usize = 4096;

pub(crate) struct Lanes(Vec<Mutex<()>>);

impl Default for Lanes {
    fn default() -> Lanes {
        Lanes(std::iter::repeat_with(Mutex::default).take(COMMAND_LANES).collect())
    }
}

impl Lanes {
    /// Returns the lock that the leader holds from the decision until it has applied the events.
    pub(crate) fn of(&self, request: &Request, state: &State) -> &Mutex<()> {
        let mut hasher = DefaultHasher::new();
        match request.command.reads(&request.actor).iter().find(|stream| stream.takes_turns()) {
            Some(StreamId::Package(id)) => lane_key(id, state).hash(&mut hasher),
            // Commands that are not about a package are rare, so all of them share one lane.
            other => other.hash(&mut hasher),
        }
        &self.0[usize::try_from(hasher.finish() % COMMAND_LANES as u64).unwrap_or(0)]
    }
}

/// Returns the same key for new packages that can exclude each other: other spellings, and nested names with the same first part. No stream
/// position shows that such a package was created after a decision, so only the lane keeps them apart.
fn lane_key(id: &PackageId, state: &State) -> String {
    let exists = || state.folded(&id.stream()).is_ok_and(|stream| stream.position > 0);
    let spelling = id.one_spelling();
    match spelling.split_once('/') {
        Some((first, _)) if id.format().facts().has_nested_names && !exists() => first.to_owned(),
        _ => spelling,
    }
}
