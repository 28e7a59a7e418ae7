//! Feature levels: what a cluster may do only once all its nodes support it. The level is stored in the history and only rises.
//! Until it rises, this release and its predecessor can run together, and a node can return to the predecessor.

/// Lowest level at which this release serves, which is the highest one of its predecessor.
pub const OLDEST_LEVEL: u32 = 26;

/// Highest level that this release supports. A cluster founded by it starts at this level.
pub const NEWEST_LEVEL: u32 = 26;
