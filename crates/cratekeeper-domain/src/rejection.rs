//! Rejections: errors that the client can fix, with a message that explains how.

/// Marks the conflict of a file that exists with other bytes. Older nodes cannot decode a new [`RejectionKind`], so these words must not change.
const OTHER_CONTENT: &str = "exists with different content";

/// Kind of mistake. Only the HTTP layer uses it, to choose the status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RejectionKind {
    /// The request, a name, a version, a manifest or a tarball breaks a rule.
    Invalid,
    /// Something is larger than its limit.
    TooLarge,
    /// No token, or one that is unknown, expired or revoked.
    Unauthenticated,
    /// The caller is known but may not do this.
    Forbidden,
    /// The crate, version, account or token named does not exist.
    Missing,
    /// The request conflicts with existing data, such as a version published with other bytes, or a name that is taken.
    Conflict,
    /// The request is about an older state than the current one.
    Outdated,
    /// Some nodes of the cluster do not support this yet.
    NotYet,
}

/// A rejected request. `sentence` names the value, the rule and the solution, and is shown to the user unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{sentence}")]
pub struct Rejection {
    pub kind: RejectionKind,
    pub sentence: String,
}

impl Rejection {
    pub fn new(kind: RejectionKind, sentence: impl Into<String>) -> Rejection {
        Rejection { kind, sentence: sentence.into() }
    }

    pub fn invalid(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Invalid, sentence)
    }

    pub fn too_large(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::TooLarge, sentence)
    }

    pub fn unauthenticated(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Unauthenticated, sentence)
    }

    pub fn forbidden(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Forbidden, sentence)
    }

    pub fn missing(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Missing, sentence)
    }

    pub fn conflict(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Conflict, sentence)
    }

    pub fn outdated(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Outdated, sentence)
    }

    pub fn not_yet(sentence: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::NotYet, sentence)
    }

    /// Returns the conflict of a file that exists with other bytes. `ending` continues the sentence, and starts with its punctuation.
    pub fn other_content(file_name: &str, ending: &str) -> Rejection {
        Rejection::conflict(format!("{file_name} {OTHER_CONTENT}{ending}"))
    }

    /// Returns whether this comes from [`Rejection::other_content`], on this node or on the leader.
    pub fn is_other_content(&self) -> bool {
        self.kind == RejectionKind::Conflict && self.sentence.contains(OTHER_CONTENT)
    }
}

/// Combines the rejections of several versions into one, with a line for each. Succeeds if there are none.
pub fn reject_versions(rejected: &[(String, Rejection)]) -> Result<(), Rejection> {
    let Some((_, first)) = rejected.first() else {
        return Ok(());
    };
    let lines: Vec<String> =
        rejected.iter().map(|(version, rejection)| format!("{version}: {rejection}")).collect();
    Err(Rejection::new(first.kind, lines.join("\n")))
}

// Parsers and decisions reject in hundreds of places. They write `invalid(…)` for `Err(Rejection::invalid(…))`.

pub fn invalid<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::invalid(sentence))
}

pub fn too_large<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::too_large(sentence))
}

pub(crate) fn unauthenticated<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::unauthenticated(sentence))
}

pub(crate) fn forbidden<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::forbidden(sentence))
}

pub(crate) fn missing<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::missing(sentence))
}

pub(crate) fn conflict<T>(sentence: impl Into<String>) -> Result<T, Rejection> {
    Err(Rejection::conflict(sentence))
}

/// Prepares a value from outside for an error message: escapes control characters and truncates long text.
pub fn shown(value: &str) -> String {
    const CHARS_MAX: usize = 100;
    let mut shown: String = value
        .chars()
        .take(CHARS_MAX)
        .flat_map(|c| {
            let escaped = c.is_control().then(|| c.escape_default());
            let plain = (!c.is_control()).then_some(c);
            escaped.into_iter().flatten().chain(plain)
        })
        .collect();
    if value.chars().nth(CHARS_MAX).is_some() {
        shown.push('…');
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_content_is_recognized_in_the_answer_of_an_older_leader() {
        let older = Rejection::conflict("a.jar exists with different content; publish another");
        assert_eq!(Rejection::other_content("a.jar", "; publish another"), older);
        assert!(older.is_other_content());
        assert!(!Rejection::conflict("the version was removed").is_other_content());
        assert!(!Rejection::invalid(older.sentence).is_other_content());
    }
}
