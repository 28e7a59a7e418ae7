//! Arguments that people write in several ways.

use clap::builder::{StringValueParser, TypedValueParser};
use cratekeeper_domain::typed_name;

/// Parses the name of an account or a team.
pub(super) fn name() -> impl TypedValueParser<Value = String> {
    StringValueParser::new().map(|text| typed_name(&text))
}

/// A mistake in the arguments that clap cannot find. It has the same exit code as those that it finds.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub(crate) String);
