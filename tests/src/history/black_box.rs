//! The black-box checker: is there an order of the calls on a crate that explains every answer the clients received? Each call must
//! take effect at one moment between its start and its answer. The checker uses neither sequence numbers nor events, so it shares
//! no mistake with the witness checker.
//!
//! It checks the calls that must be linearizable. These are all changes with their answers, including refusals that depend on the
//! state of the crate (the leader confirms its leadership with ReadIndex before it refuses). The index file at the end, when all
//! nodes agree, is checked too. Index reads, downloads and lists of owners may show an older state of one node, so the witness
//! checker handles them. It also handles everything about tokens. A call without an answer may have happened at any later moment,
//! or never.

mod krate;

use std::collections::{BTreeMap, HashMap};

use serde_json::Value;
use todc_utils::linearizability::WGLChecker;
use todc_utils::linearizability::history::{Action, History as Actions};

use self::krate::{Ask, Budget, CallResult, CrateCall, KrateModel, Versions};
use super::last::Final;
use super::record::{Call, History, Operation, Outcome, canonical, unique};
use super::verdict::HistoryReport;

/// Maximum number of operations on a crate. The search is exponential in the worst case; traffic stays far below this.
const OPERATIONS_MAX: usize = 600;

/// A call, with the time at which it was made and the latest time at which it may have taken effect.
struct Checked {
    asked: CrateCall,
    from_ns: u64,
    until_ns: u64,
}

/// Checks each crate separately. A crate whose search takes more than `steps` steps is undecided.
pub fn black_box(history: &History, last: &Final, steps: u64) -> HistoryReport {
    let mut verdict = HistoryReport::default();
    let mut krates: BTreeMap<String, Vec<&Operation>> = BTreeMap::new();
    for operation in history.operations.iter().filter(|one| one.call.mutates()) {
        if let Some(krate) = operation.call.krate() {
            krates.entry(canonical(krate)).or_default().push(operation);
        }
    }
    for (krate, operations) in krates {
        let mut words = Words::default();
        let mut checked: Vec<Checked> =
            operations.iter().filter_map(|operation| words.checked(operation, history)).collect();
        if OPERATIONS_MAX < checked.len() {
            verdict.undecided.push(format!(
                "{krate} has {} changes, and at most {OPERATIONS_MAX} can be searched",
                checked.len()
            ));
            continue;
        }
        let mut shown: Vec<_> =
            last.nodes.iter().filter_map(|node| node.files.get(&krate)).collect();
        shown.dedup();
        for file in shown {
            let bytes = file.as_ref().map_or(&[][..], |file| &file.bytes);
            match words.shown(bytes) {
                Ok(versions) => {
                    settle(&mut checked, &versions);
                    checked.push(at_the_end(versions));
                }
                Err(why) => verdict.violation(format!("the file of {krate} at the end: {why}")),
            }
        }
        let count = checked.len();
        match linearizable(checked, steps) {
            Some(true) => verdict.linearizable_crates += 1,
            Some(false) => verdict.violation(format!(
                "no order of the {count} changes of {krate} explains the responses to clients"
            )),
            None => verdict.undecided.push(format!(
                "whether the {count} changes of {krate} have an order was not found in {steps} steps"
            )),
        }
    }
    verdict
}

/// Returns `None` if the search ran out of steps.
fn linearizable(checked: Vec<Checked>, steps: u64) -> Option<bool> {
    if checked.is_empty() {
        return Some(true);
    }
    // If one call ends at the moment another begins, either order is possible. Therefore calls sort before responses.
    let mut moments: Vec<(u64, bool, usize)> = Vec::with_capacity(2 * checked.len());
    for (place, one) in checked.iter().enumerate() {
        moments.push((one.from_ns, false, place));
        moments.push((one.until_ns, true, place));
    }
    moments.sort_unstable();
    let actions = moments.into_iter().map(|(_, ended, place)| {
        let asked = checked[place].asked.clone();
        let action = if ended { Action::Response(asked) } else { Action::Call(asked) };
        (place, action)
    });
    let actions = Actions::from_actions(actions.collect());
    let budget = Budget::of(steps);
    let found = WGLChecker::<KrateModel>::is_linearizable(actions);
    budget.sufficed().then_some(found)
}

/// Decides publishes without an answer before the search, which makes the search shorter. Published versions are permanent. If the
/// content is missing at the end, the publish never happened. If the content is there and only one call sent it, that call
/// succeeded.
fn settle(checked: &mut Vec<Checked>, versions: &Versions) {
    let mut senders: HashMap<u32, usize> = HashMap::new();
    for one in checked.iter() {
        if let Ask::Publish { content, .. } = one.asked.ask {
            *senders.entry(content).or_default() += 1;
        }
    }
    checked.retain_mut(|one| {
        let Ask::Publish { version, content, .. } = &one.asked.ask else {
            return true;
        };
        if one.asked.result != CallResult::Nothing {
            return true;
        }
        if senders[content] == 1 {
            one.until_ns = THE_END_NS;
            one.asked.result = CallResult::Done;
        }
        versions.get(version).is_some_and(|there| there.0 == *content)
    });
}

const THE_END_NS: u64 = u64::MAX - 2;

/// A read of the final index file, after all calls that were answered.
fn at_the_end(versions: Versions) -> Checked {
    Checked {
        asked: CrateCall {
            by: 0,
            administers: true,
            ask: Ask::Show { versions },
            result: CallResult::Done,
        },
        from_ns: THE_END_NS + 1,
        until_ns: THE_END_NS + 1,
    }
}

/// Maps strings to numbers, because states are copied and compared often.
#[derive(Default)]
struct Words(HashMap<String, u32>);

impl Words {
    fn number(&mut self, word: &str) -> u32 {
        let next = u32::try_from(self.0.len()).unwrap_or(u32::MAX);
        *self.0.entry(word.to_owned()).or_insert(next)
    }

    /// Returns `None` if the operation reveals nothing about a crate.
    fn checked(&mut self, operation: &Operation, history: &History) -> Option<Checked> {
        let login = operation.actor.as_ref().map(|actor| actor.login.as_str());
        let login = login.unwrap_or_default();
        let result = match &operation.outcome {
            Outcome::Ok(_) => CallResult::Done,
            Outcome::Unknown { .. } => CallResult::Nothing,
            Outcome::Refused { status, detail } => match (*status, &operation.call) {
                // Refusals because of a token's scopes do not depend on the crate.
                (403, _) if !detail.contains("own") => return None,
                (403 | 409, _)
                | (404, Call::Yank { .. } | Call::Unyank { .. })
                | (404 | 400, Call::RemoveOwner { .. }) => CallResult::No(*status),
                _ => return None,
            },
        };
        let ask = match &operation.call {
            Call::Publish { krate, version, checksum } => Ask::Publish {
                name: self.number(krate),
                version: self.number(&unique(version)),
                // The build metadata of a published version must not change either.
                content: self.number(&format!("{version} {checksum}")),
            },
            Call::Yank { version, .. } => {
                Ask::Yank { version: self.number(&unique(version)), yanked: true }
            }
            Call::Unyank { version, .. } => {
                Ask::Yank { version: self.number(&unique(version)), yanked: false }
            }
            Call::AddOwner { login, .. } => Ask::AddOwner { login: self.number(login) },
            Call::RemoveOwner { login, .. } => Ask::RemoveOwner { login: self.number(login) },
            _ => return None,
        };
        let answered = operation.returned_ns.unwrap_or(u64::MAX);
        Some(Checked {
            from_ns: operation.invoked_ns,
            until_ns: match result {
                CallResult::Nothing => u64::MAX,
                CallResult::Done | CallResult::No(_) => answered,
            },
            asked: CrateCall {
                by: self.number(login),
                administers: history.administrators.contains(login),
                ask,
                result,
            },
        })
    }

    fn shown(&mut self, bytes: &[u8]) -> Result<Versions, String> {
        let mut versions = BTreeMap::new();
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            let line: Value = serde_json::from_slice(line).map_err(|error| error.to_string())?;
            let text = |field: &str| line[field].as_str().ok_or(format!("no `{field}`"));
            let version = self.number(&unique(text("vers")?));
            let content = self.number(&format!("{} {}", text("vers")?, text("cksum")?));
            let yanked = line["yanked"].as_bool().ok_or("no `yanked`")?;
            versions.insert(version, (content, yanked));
        }
        Ok(versions)
    }
}
