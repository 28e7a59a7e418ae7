//! Configuration of the sign-in provider.

use std::path::PathBuf;

use crate::issuer::IssuerOptions;

/// Configuration of the provider, as the operator wrote it.
#[derive(Debug, Clone)]
pub struct SignInOptions {
    pub issuer: IssuerOptions,
    pub client_id: String,
    /// Read for every sign-in, so it can change at any time.
    pub client_secret_file: Option<PathBuf>,
    /// URL to which the provider sends people back.
    pub redirect_url: String,
    pub scopes: Vec<String>,
    pub subject_claim: String,
    pub login_claim: String,
    pub groups_claim: String,
    /// Names and values. A claim that is a list must contain the value. `a|b*` accepts `a` and everything that begins with `b`.
    pub required_claims: Vec<(String, String)>,
}
