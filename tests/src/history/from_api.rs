//! Parses the values in events of the API. It shares no code with `ToApi`, so that the checkers can find its mistakes.

use std::collections::BTreeSet;
use std::error::Error;

use cratekeeper_api as api;
use cratekeeper_domain::{
    Actor, Checksum, Claims, ContentDigest, CrateName, Day, Ecosystem, Effect, FetchedFile,
    IdentityHash, Job, Login, ManifestType, Mark, NameOwner, ObjectId, Owner, PackageFile, Pattern,
    RequestId, Role, Rule, SbomOrigin, Scope, SessionId, StoredArchive, StreamId, Tag, TeamName,
    Timestamp, TokenId, TrustId, Version,
};

pub(super) type ParseResult<T> = Result<T, Box<dyn Error>>;

/// A value of the API that the domain has as `T`.
pub(super) trait ToDomain<T> {
    fn to_domain(self) -> ParseResult<T>;
}

impl<T, J: ToDomain<T>> ToDomain<Vec<T>> for Vec<J> {
    fn to_domain(self) -> ParseResult<Vec<T>> {
        self.into_iter().map(J::to_domain).collect()
    }
}

impl<T: Ord, J: ToDomain<T>> ToDomain<BTreeSet<T>> for Vec<J> {
    fn to_domain(self) -> ParseResult<BTreeSet<T>> {
        self.into_iter().map(J::to_domain).collect()
    }
}

impl<T, J: ToDomain<T>> ToDomain<Option<T>> for Option<J> {
    fn to_domain(self) -> ParseResult<Option<T>> {
        self.map(J::to_domain).transpose()
    }
}

/// Implements [`ToDomain`] with an expression, or for names with their function `parse`.
macro_rules! to_domain {
    (names: $($name:ident),+ $(,)?) => {
        $(to_domain! { String => $name, |text| $name::parse(&text)? })+
    };
    ($($json:ty),+ => $domain:ty, |$value:ident| $convert:expr) => {$(
        impl ToDomain<$domain> for $json {
            fn to_domain(self) -> ParseResult<$domain> {
                let $value = self;
                Ok($convert)
            }
        }
    )+};
}

to_domain! { names:
    Checksum, ContentDigest, CrateName, IdentityHash, Login, ManifestType, Mark, NameOwner,
    ObjectId, Owner, Pattern, Role, Scope, SessionId, StreamId, Tag, TeamName, TokenId, TrustId,
    Version,
}
to_domain! { bool, u32, u64, String, Claims => Self, |value| value }
to_domain! { Timestamp => u64, |time| time.ms() }
to_domain! { Day => u32, |day| day.0 }
to_domain! { String => [u8; 32], |text| hex::FromHex::from_hex(text)? }
to_domain! { String => RequestId, |text| RequestId(hex::FromHex::from_hex(text)?) }
to_domain! { String => Ecosystem, |name| Ecosystem::named(&name).ok_or("an unknown ecosystem")? }
to_domain! { String => SbomOrigin,
    |name| SbomOrigin::ALL.into_iter().find(|it| it.as_str() == name).ok_or("an unknown origin")?
}

to_domain! { api::Actor => Actor, |actor| Actor {
    login: actor.login.to_domain()?,
    token: actor.token.to_domain()?,
    session: actor.session.to_domain()?,
} }

to_domain! { api::Job => Job,
    |it| Job { trust: it.trust.to_domain()?, source: it.source, commit: it.commit, run: it.run }
}
to_domain! { api::DocsArchive => StoredArchive,
    |it| StoredArchive { checksum: it.checksum.to_domain()?, bytes: it.bytes, object: None }
}

to_domain! { api::PackageFile => PackageFile, |file| PackageFile {
    name: file.name,
    checksum: file.checksum.to_domain()?,
    bytes: file.bytes,
    hashes: None,
    object: None,
} }

to_domain! { api::FetchedFile => FetchedFile, |file| FetchedFile {
    name: file.name,
    version: file.version,
    checksum: file.checksum.to_domain()?,
    bytes: file.bytes,
    license: file.license,
    object: file.object.to_domain()?,
} }

// Only the name of a rule counts here.
to_domain! { Box<api::Rule> => Rule, |rule| Rule {
    name: rule.name,
    effect: Effect::Hide,
    conditions: Vec::new(),
    watch: true,
    overrides: Vec::new(),
    reason: None,
    until_ms: None,
} }
