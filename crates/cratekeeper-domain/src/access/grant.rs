//! Grants: what a credential allows its caller to do.

use crate::access::role::Role;
use crate::access::token::Scope;
use crate::format::Format;
use crate::name::{PackageId, Pattern, TokenId, TrustId};

/// What a caller may do, as far as the role of its account allows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grant<'a> {
    pub source: GrantSource<'a>,
    pub scopes: &'a [Scope],
    /// Packages that the caller may change; see [`reaches`]. Most callers may read all others, too, because publishing one crate means reading
    /// all its dependencies. See [`Grant::reads_only`].
    pub crates: &'a [Pattern],
    /// The caller cannot issue tokens that expire later.
    pub expires_at_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrantSource<'a> {
    Token(&'a TokenId),
    /// A person has signed in.
    Session,
    /// The trusted pipeline that a job matches.
    TrustedPipeline(&'a TrustId),
}

impl<'a> Grant<'a> {
    /// Returns whether the caller has `scope`, or another one that includes it. `admin` includes every scope.
    pub fn has(&self, scope: Scope) -> bool {
        let includes = |held: &Scope| {
            let reads = *held == Scope::Read && scope == Scope::ReadMatching;
            reads || *held == scope || *held == Scope::Admin
        };
        self.scopes.iter().any(includes)
    }

    /// Returns the patterns of the packages that the caller may read. `None` means all packages.
    pub fn reads_only(&self) -> Option<&'a [Pattern]> {
        let is_limited = self.scopes.contains(&Scope::ReadMatching) && !self.has(Scope::Read);
        is_limited.then_some(self.crates)
    }

    /// Returns whether the caller, whose account has this role, may change this package.
    pub(crate) fn reaches(&self, role: Role, package: &PackageId) -> bool {
        // Who has one of these can create any token. The scope of a former administrator gives nothing any more.
        let is_administrator = role == Role::Admin && self.scopes.contains(&Scope::Admin);
        let all_formats = self.source == GrantSource::Session || is_administrator;
        reaches(self.crates, all_formats, package)
    }

    /// Returns whether a caller who is no administrator may change every package that matches these patterns. None means every crate.
    pub(crate) fn covers(&self, crates: &[Pattern]) -> bool {
        let covered = |new: &Pattern| self.crates.iter().any(|held| held.covers(new));
        if self.crates.is_empty() {
            let all_formats = self.source == GrantSource::Session;
            return all_formats || crates.iter().all(Pattern::is_for_crates);
        }
        !crates.is_empty() && crates.iter().all(covered)
    }

    /// Returns whether the caller's patterns cover those of a credential with these scopes. Whoever can read everything may let others read it, too.
    pub(crate) fn covers_for(&self, scopes: &[Scope], crates: &[Pattern]) -> bool {
        self.covers(crates) || (self.has(Scope::Read) && Scope::only_read(scopes))
    }

    pub fn is_job(&self) -> bool {
        matches!(self.source, GrantSource::TrustedPipeline(_))
    }
}

/// Returns whether a credential with these patterns may change the package. Without patterns, that is every crate. Images and file packages must be
/// named, unless `all_formats` is true: tokens and pipelines without patterns may be older than these formats, and must not gain rights.
pub(crate) fn reaches(patterns: &[Pattern], all_formats: bool, package: &PackageId) -> bool {
    if patterns.is_empty() {
        return all_formats || package.format() == Format::Crate;
    }
    patterns.iter().any(|it| it.matches(package))
}

impl std::fmt::Display for GrantSource<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            GrantSource::Token(token) => write!(f, "token `{token}`"),
            GrantSource::Session => f.write_str("session"),
            GrantSource::TrustedPipeline(trust) => write!(f, "trusted pipeline `{trust}`"),
        }
    }
}
