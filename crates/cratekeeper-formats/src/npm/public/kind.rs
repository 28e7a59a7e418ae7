//! Chooses how much of a document a client gets.

use crate::npm::document::ABBREVIATED;

/// The commands of npm that only resolve and install. Others, such as `view` and `audit`, read more fields.
const INSTALLING: [&str; 11] = [
    "install",
    "ci",
    "update",
    "uninstall",
    "dedupe",
    "prune",
    "link",
    "install-test",
    "install-ci-test",
    "exec",
    "init",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    /// Everything that the upstream has sent. Yarn 4 gets this, because its requests do not show what it needs.
    Full,
    /// What npm reads when it installs. It requests the full document, because lock files contain licenses.
    Install,
    /// What public registries return for [`ABBREVIATED`], which pnpm and Yarn 1 request.
    Abbreviated,
}

impl Kind {
    /// Chooses by the headers `accept` and `npm-command`.
    pub fn requested(accept: Option<&str>, npm_command: Option<&str>) -> Kind {
        if npm_command.is_some_and(|command| INSTALLING.contains(&command)) {
            Kind::Install
        } else if accept.is_some_and(|types| types.contains(ABBREVIATED)) {
            Kind::Abbreviated
        } else {
            Kind::Full
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Full => "full",
            Kind::Install => "install",
            Kind::Abbreviated => "abbreviated",
        }
    }

    pub fn content_type(self) -> &'static str {
        match self {
            Kind::Full | Kind::Install => "application/json",
            Kind::Abbreviated => ABBREVIATED,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_less_only_if_they_show_what_they_need() {
        let full = Some("application/json");
        let short = Some("application/vnd.npm.install-v1+json; q=1.0, application/json; q=0.8");
        assert_eq!(Kind::requested(full, Some("install")), Kind::Install);
        assert_eq!(Kind::requested(short, Some("ci")), Kind::Install);
        assert_eq!(Kind::requested(short, None), Kind::Abbreviated);
        assert_eq!(Kind::requested(full, Some("audit")), Kind::Full);
        assert_eq!(Kind::requested(None, None), Kind::Full);
    }
}
