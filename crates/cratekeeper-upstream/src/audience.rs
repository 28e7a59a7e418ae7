//! Advice in error messages, for the person who can follow it.

use cratekeeper_base::CaSetting;

/// Who reads the errors of an [`Upstream`](crate::Upstream).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// Configures a mirror with the keys of `[upstream.NAME]`.
    Operator,
    /// Passes flags to `cratekeeper import`.
    Importer,
}

/// The parts of messages that name a setting.
pub(crate) struct Advice {
    pub(crate) index: &'static str,
    pub(crate) host: &'static str,
    pub(crate) token_file: &'static str,
    pub(crate) allow_host: &'static str,
    pub(crate) add_token: &'static str,
    pub(crate) try_token: &'static str,
    pub(crate) check_token: &'static str,
    pub(crate) ca_setting: CaSetting,
}

impl Audience {
    pub(crate) fn advice(self) -> &'static Advice {
        match self {
            Audience::Operator => &Advice {
                index: "upstream index",
                host: "upstream host",
                token_file: "`token_file`",
                allow_host: "add it to the upstream's `hosts`",
                add_token: "Set its `token_file`",
                try_token: "If it needs a token, set its `token_file`",
                check_token: "Check its `token_file`",
                ca_setting: CaSetting::Node,
            },
            Audience::Importer => &Advice {
                index: "index URL",
                host: "host",
                token_file: "`--from-token-file`",
                allow_host: "name it in `--host`",
                add_token: "Add `--from-token-file`",
                try_token: "If it needs a token, add `--from-token-file`",
                check_token: "Check `--from-token-file`",
                ca_setting: CaSetting::CommandLine,
            },
        }
    }
}
