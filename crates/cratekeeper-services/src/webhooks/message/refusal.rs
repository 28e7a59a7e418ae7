//! Messages about mirrored versions that are in use, but refused now.

use cratekeeper_api::mirrored::denied_target;
use cratekeeper_domain::RecordedEvent;
use cratekeeper_domain::words::and_more;
use serde::Serialize;

use super::author;
use crate::webhooks::chat::{Line, Link};
use crate::webhooks::refused::{RefusedVersion, RefusedVersions};

/// Number of accounts that a chat names for a refused version.
const LOGINS_NAMED_MAX: usize = 5;

#[derive(Serialize)]
pub(super) struct RefusedData {
    #[serde(flatten)]
    pub(super) refused: RefusedVersions,
    author: Option<String>,
    sequence: u64,
    #[serde(skip)]
    public_url: String,
}

impl RefusedData {
    pub(super) fn new(
        refused: RefusedVersions,
        recorded: &RecordedEvent,
        public_url: &str,
    ) -> RefusedData {
        RefusedData {
            refused,
            author: author(recorded),
            sequence: recorded.sequence,
            public_url: public_url.to_owned(),
        }
    }

    /// Returns a line for each version, one for those that are not listed, and some about projects and releases.
    pub(super) fn lines(&self) -> Vec<Line> {
        let line = |refused: &RefusedVersion| {
            let version = &refused.version;
            let (upstream, name) = (&version.upstream, &version.name);
            // Capital letters matter only in the names of public packages.
            let page = if refused.is_public {
                format!("/upstream/{upstream}/{name}")
            } else {
                format!("/upstream/{upstream}/{}", name.to_lowercase())
            };
            let link = Link {
                text: format!("{upstream}/{name} {}", version.version),
                url: format!("{}{page}", self.public_url),
            };
            let (rule, users) = (&version.rule, refused.users());
            let verdict = match denied_target(rule) {
                Some(_) => "denied by the policy".to_owned(),
                None => format!("refused by the rule `{rule}`"),
            };
            Line { links: vec![link], text: format!(" {verdict}, but in use by {users}") }
        };
        let mut lines: Vec<Line> = self.refused.refused.iter().map(line).collect();
        let others = self.refused.total - lines.len();
        if others > 0 {
            lines.push(Line { links: Vec::new(), text: format!("and {others} more") });
        }
        lines.extend(self.refused.recall.lines());
        lines
    }
}

impl RefusedVersion {
    /// Names the accounts that have used the version, or some of them: `alice, bob and 3 more`.
    fn users(&self) -> String {
        let named = self.version.logins.iter().take(LOGINS_NAMED_MAX);
        let named: Vec<&str> = named.map(String::as_str).collect();
        match self.logins_total - named.len() {
            // Only the last 90 days have names.
            _ if named.is_empty() && self.is_public => "unknown clients".to_owned(),
            _ if named.is_empty() => "clients without a token".to_owned(),
            others => and_more(named.join(", "), others),
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_api::NewlyRefused;

    use super::*;

    #[test]
    fn messages_count_the_accounts_that_they_do_not_name() {
        let users = |logins: &[&str], logins_total| {
            let logins = logins.iter().map(ToString::to_string).collect();
            let version = NewlyRefused {
                upstream: "crates-io".to_owned(),
                name: "arrayref".to_owned(),
                version: "0.3.10".to_owned(),
                rule: "malware".to_owned(),
                logins,
            };
            let refused = RefusedVersion { version, logins_total, is_public: false };
            refused.users()
        };
        assert_eq!(users(&[], 0), "clients without a token");
        assert_eq!(users(&["alice", "ci"], 2), "alice, ci");
        let six = ["a", "b", "c", "d", "e", "f"];
        assert_eq!(users(&six, 30), "a, b, c, d, e and 25 more");
    }
}
