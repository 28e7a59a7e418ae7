//! What the Helm chart promises, tried on a real Kubernetes cluster. `scripts/prove kubernetes` starts one, and runs these tests in it.

#[macro_use]
mod harness;

mod backups;
mod failures;
mod images;
mod install;
mod machines;
mod members;
mod options;
mod outages;
mod recall;
mod stopped_upgrade;
mod updates;
mod upgrades;
