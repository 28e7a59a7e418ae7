//! Public npm packages: clients get them from the registry that has the company's own, whatever the public registry does. The tests run
//! that one, too.

mod audits;
pub(crate) mod bad_files;
mod bad_input;
mod bad_lists;
pub(crate) mod clients;
mod copied_records;
mod files;
mod format;
pub(crate) mod history;
mod installs;
mod lists;
mod malware;
mod mistakes;
pub(crate) mod names;
pub(crate) mod older_lists;
mod osv;
pub(crate) mod outages;
mod permits;
mod refusals;
mod releases;
mod rules;
mod spellings;
pub(crate) mod usage;
mod wrong_clocks;
