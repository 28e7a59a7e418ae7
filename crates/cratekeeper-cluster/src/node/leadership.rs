//! Who leads, and what keeps a slow disk or a blocked connection from changing that needlessly.

pub(crate) mod attended_log;
pub(crate) mod elections;
pub(crate) mod leader;
mod stand_in;
