//! The operator's rules for people who sign in.

#[derive(Debug, Clone, Default)]
pub struct SignInRules {
    /// People have accounts at a provider. The first sign-in creates theirs here.
    pub has_provider: bool,
    /// Tokens of a person work for this long after the last sign-in. `None` means forever.
    pub confirm_ms: Option<u64>,
    /// Address of the registry, for error messages.
    pub public_url: String,
}
