//! Building blocks that several crates need, and that know nothing about registries.

#![forbid(unsafe_code)]

mod blocking;
mod ca_certificates;
mod causes;
mod clock;
mod compute;
mod connection_errors;
mod dns;
mod handles;
mod latest;
pub mod log_queue;
pub mod memory;
mod own_thread;
mod patience;
mod pem_file;
mod proxies;
mod random;
mod request_ids;
pub mod shell;
mod sized_cache;

pub use blocking::{BlockingPool, BlockingTask, TASK_PANICKED, run_in_place, spawn_blocking};
pub use ca_certificates::{CaCertificates, CaFileError};
pub use causes::with_causes;
pub use clock::now_ms;
pub use compute::compute;
pub use connection_errors::{CaSetting, ConnectionHints, is_tls_error};
pub use dns::resolve_host;
pub use handles::Handles;
pub use latest::{Freshness, Latest, Reading};
pub use own_thread::on_own_thread;
pub use patience::{patience, with_patience};
pub use pem_file::{PemError, PemFile};
pub use proxies::{Proxies, proxy_warning};
pub use random::random_bytes;
pub use request_ids::{REQUEST_ID, REQUEST_ID_FOR_CARGO, is_answer_of_a_node};
pub use sized_cache::SizedCache;
