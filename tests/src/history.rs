//! Recorded histories and the two checkers that validate them.
//!
//! On real nodes, while faults are injected:
//!
//! ```ignore
//! let traffic = Traffic::start(TrafficSpec::of(&cluster).seed(7)).await;   // while the cluster is well
//! traffic.progress(20_000).await;                                          // this many further operations were answered
//! traffic.fault("kill leader", "node-1");                                  // noted in the same history; then do it
//! let history = traffic.finish().await;                                    // then heal: every node runs again
//! let last = collect(&cluster, &history).await;                            // waits until the nodes agree
//! assert_sound("kills", &cluster.scratch, &history, &last, Promises::ALWAYS);
//! ```
//!
//! The last line prints figures. If a checker finds a violation, it panics and names the file in which the history is kept.
//!
//! In a simulation, use [`Recorder::new`] with virtual time, [`Plan::new`] and [`prepare`]. Then run [`work`] for each of
//! [`Plan::workers`], with a function that sends one request. At the end, call [`Final::new`] with the events of a node,
//! [`Final::file`] for the index files of each node, and [`judge`].

#[cfg(test)]
mod access_tests;
mod black_box;
#[cfg(test)]
mod black_box_tests;
mod collect;
mod event_content;
mod events;
mod from_api;
mod http;
#[cfg(test)]
mod image_tests;
mod journal;
mod judge;
mod last;
#[cfg(test)]
mod random_tests;
mod record;
mod recorder;
#[cfg(test)]
mod reference;
mod traffic;
mod verdict;
mod witness;
#[cfg(test)]
mod witness_tests;

pub use black_box::black_box;
pub use collect::{assert_sound, collect, collect_from};
pub use events::{digest_of, read_event};
pub use http::{HttpAnswer, HttpRequest};
pub use journal::{read_journal, write_journal};
pub use judge::{assert_sound_in, judge};
pub use last::{Final, LastFile, LastNode};
pub use record::{Actor, Call, Fault, History, Operation, Outcome, Reply, canonical};
pub use recorder::{Pending, Process, Recorder};
pub use traffic::{Plan, PlanSpec, Traffic, TrafficSpec, Worker, prepare, scaled, work};
pub use verdict::HistoryReport;
pub use witness::{Promises, witness};
