//! The addresses at which this registry answers, besides its public URL.

mod aliases;
pub mod docs_url;
mod old_addresses;
pub mod other_urls;

pub(crate) use self::aliases::set_path;
pub use self::aliases::{IndexAliases, host_in, plain_host, requested_host};
pub use self::old_addresses::{OldAddress, OldAddresses, OldRequest, python_names};

/// Marks a request whose path ended with a slash before this node removed it. Relative links in the answer depend on it.
#[derive(Debug, Clone, Copy)]
pub struct TrailingSlash;
