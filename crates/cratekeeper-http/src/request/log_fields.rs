//! Passes what handlers learn about a request to its log line.

use std::sync::{Arc, OnceLock};

use cratekeeper_domain::TokenId;

/// The first value of each field stays. Further extractors of a request would set the same one.
#[derive(Clone, Default)]
pub(crate) struct LogFields(Arc<Fields>);

#[derive(Default)]
struct Fields {
    caller: OnceLock<(String, Option<TokenId>)>,
    package: OnceLock<String>,
}

impl LogFields {
    pub(crate) fn set_caller(&self, login: &str, token: Option<TokenId>) {
        self.0.caller.get_or_init(|| (login.to_owned(), token));
    }

    pub(crate) fn set_package(&self, id: &dyn std::fmt::Display, version: &str) {
        self.0.package.get_or_init(|| format!("{id}@{version}"));
    }

    pub(crate) fn login(&self) -> Option<&str> {
        self.0.caller.get().map(|(login, _)| login.as_str())
    }

    pub(crate) fn token(&self) -> Option<&str> {
        self.0.caller.get()?.1.as_ref().map(TokenId::as_str)
    }

    pub(crate) fn package(&self) -> Option<&str> {
        self.0.package.get().map(String::as_str)
    }
}
