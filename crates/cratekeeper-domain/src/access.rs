//! Who may do what: roles, scopes, tokens, grants, namespaces and trusted pipelines.

mod claim;
pub(crate) mod grant;
pub(crate) mod job;
pub(crate) mod namespace;
pub mod pipeline;
mod pipeline_login;
mod role;
mod sign_in_rules;
mod token;
mod token_uses;
pub(crate) mod trusted_pipeline;

pub use claim::{Claims, excludes_claim, has_claim};
pub use grant::{Grant, GrantSource};
pub use job::Job;
pub use namespace::{NameOwner, Namespace};
pub use role::Role;
pub use sign_in_rules::SignInRules;
pub use token::{EXCHANGED_PREFIX, Scope, TokenHash, TokenText};
pub use token_uses::{LastUse, TokenUses};
pub use trusted_pipeline::TrustedPipeline;
