//! Marks of the versions of file packages.

use crate::rejection::{Rejection, invalid, shown};

/// Whether clients can use a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Mark {
    #[default]
    Usable,
    /// Only builds that have already chosen it still get it.
    Yanked,
    /// An administrator removed it permanently.
    Removed,
}

impl Mark {
    pub const ALL: [Mark; 3] = [Mark::Usable, Mark::Yanked, Mark::Removed];

    pub fn as_str(self) -> &'static str {
        match self {
            Mark::Usable => "usable",
            Mark::Yanked => "yanked",
            Mark::Removed => "removed",
        }
    }

    pub fn parse(text: &str) -> Result<Mark, Rejection> {
        let mut all = Mark::ALL.into_iter();
        match all.find(|mark| mark.as_str() == text) {
            Some(mark) => Ok(mark),
            None => invalid(format!(
                "invalid mark `{}`: expected `usable`, `yanked` or `removed`",
                shown(text)
            )),
        }
    }
}
