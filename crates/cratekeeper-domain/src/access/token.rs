//! Tokens: their text, hash and scopes.

use sha2::{Digest, Sha256};

use crate::name::{Pattern, SessionId};
use crate::rejection::{Rejection, invalid, shown, unauthenticated};

/// SHA-256 of a token's text. Only this hash is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TokenHash(pub [u8; 32]);

/// The secret text of a token: `ck_`, 256 bits in base 62, and a checksum that lets secret scanners recognize real tokens. `Debug`
/// never shows it.
#[derive(Clone, PartialEq, Eq)]
pub struct TokenText(String);

/// Begins a token that a job has exchanged. The identity token follows, so nodes need to store nothing.
pub const EXCHANGED_PREFIX: &str = "ck_job_";

const PREFIX: &str = "ck_";
/// Base 62 digits of 256 bits.
const SECRET_CHARS: usize = 43;
/// Base 62 digits of 32 bits.
const CHECK_CHARS: usize = 6;
const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

impl TokenText {
    /// The beginning of every token.
    pub const PREFIX: &str = PREFIX;

    pub fn from_random(bytes: [u8; 32]) -> TokenText {
        let mut text = String::from(PREFIX);
        text.push_str(&base62(&bytes, SECRET_CHARS));
        let check = check_suffix(&text);
        text.push_str(&check);
        TokenText(text)
    }
    /// Checks the prefix, alphabet, length and checksum, so that a mistyped token needs no lookup.
    pub fn parse(text: &str) -> Result<TokenText, Rejection> {
        let well_formed = text.len() == PREFIX.len() + SECRET_CHARS + CHECK_CHARS
            && text.starts_with(PREFIX)
            && text[PREFIX.len()..].bytes().all(|b| b.is_ascii_alphanumeric());
        if well_formed {
            let (secret, check) = text.split_at(PREFIX.len() + SECRET_CHARS);
            if check == check_suffix(secret) {
                return Ok(TokenText(text.to_owned()));
            }
        }
        unauthenticated(format!(
            "invalid token: tokens of this registry start with `{PREFIX}` and have {} characters; copy it again or ask an administrator for a new one",
            PREFIX.len() + SECRET_CHARS + CHECK_CHARS,
        ))
    }
    /// Returns whether `text` contains a token anywhere, so that callers can avoid showing it.
    pub fn occurs_in(text: &str) -> bool {
        let chars = PREFIX.len() + SECRET_CHARS + CHECK_CHARS;
        text.match_indices(PREFIX)
            .filter_map(|(at, _)| text.get(at..at + chars))
            .any(|part| TokenText::parse(part).is_ok())
    }
    pub fn as_str(&self) -> &str {
        &self.0
    }
    pub fn hash(&self) -> TokenHash {
        TokenHash(Sha256::digest(self.0.as_bytes()).into())
    }
}

impl std::fmt::Debug for TokenText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TokenText(…)")
    }
}

fn check_suffix(text: &str) -> String {
    let digest = Sha256::digest(text.as_bytes());
    base62(&digest[..4], CHECK_CHARS)
}

/// Converts `number` (big-endian) to base 62, padded with `0` to `chars` digits.
fn base62(number: &[u8], chars: usize) -> String {
    let mut number = number.to_vec();
    let mut digits = vec![DIGITS[0]; chars];
    for digit in digits.iter_mut().rev() {
        let mut remainder = 0u32;
        for byte in &mut number {
            let value = remainder * 256 + u32::from(*byte);
            // The remainder is below 62, so the quotient fits in a byte.
            *byte = (value / 62) as u8;
            remainder = value % 62;
        }
        *digit = DIGITS[remainder as usize];
    }
    digits.into_iter().map(char::from).collect()
}

/// What a token may do. `Admin` includes all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scope {
    PublishNew,
    PublishUpdate,
    Yank,
    ChangeOwners,
    Read,
    /// Reads only the packages that match the patterns. `Read` includes it.
    ReadMatching,
    /// Changes the policy for mirrored crates.
    Policy,
    /// Stores documentation of any crate.
    Docs,
    /// Stores the lists of contents of any image, and pulls without leaving a download.
    Sbom,
    Admin,
}

impl Scope {
    /// Returns whether this scope is for a certain task, so that hardly any token needs it.
    pub fn is_rare(self) -> bool {
        matches!(self, Scope::Policy | Scope::Docs | Scope::Sbom | Scope::ReadMatching)
    }

    /// Returns whether people can grant this scope without being administrators.
    pub(crate) fn is_for_people(self) -> bool {
        Scope::OF_PEOPLE.contains(&self) || self == Scope::ReadMatching
    }

    /// Returns the scopes of a new token. If it can only read, its patterns would be useless unless they limited that. Other tokens read
    /// everything, because publishers of a package need its dependencies.
    pub fn of_new_token(mut scopes: Vec<Scope>, patterns: &[Pattern]) -> Vec<Scope> {
        if !patterns.is_empty() && scopes.iter().all(|scope| *scope == Scope::Read) {
            scopes.fill(Scope::ReadMatching);
        }
        scopes
    }

    /// Returns whether these scopes change nothing.
    pub fn only_read(scopes: &[Scope]) -> bool {
        scopes.iter().all(|scope| matches!(scope, Scope::Read | Scope::ReadMatching))
    }

    /// Returns whether these scopes are those of `sbom worker`, which refuses a token with any other.
    pub fn are_of_worker(scopes: &[Scope]) -> bool {
        let is_allowed = |it: &Scope| matches!(it, Scope::Read | Scope::ReadMatching | Scope::Sbom);
        scopes.contains(&Scope::Sbom) && scopes.iter().all(is_allowed)
    }

    pub const ALL: [Scope; 10] = [
        Scope::PublishNew,
        Scope::PublishUpdate,
        Scope::Yank,
        Scope::ChangeOwners,
        Scope::Read,
        Scope::ReadMatching,
        Scope::Policy,
        Scope::Docs,
        Scope::Sbom,
        Scope::Admin,
    ];

    /// Scopes of the tokens that a node issues to administrators. Every release must know them. `Admin` includes all others anyway.
    pub const OF_ADMINISTRATORS: [Scope; 6] = [
        Scope::PublishNew,
        Scope::PublishUpdate,
        Scope::Yank,
        Scope::ChangeOwners,
        Scope::Read,
        Scope::Admin,
    ];

    /// Scopes of people who have signed in and are no administrators. Only an administrator can give someone the others.
    pub const OF_PEOPLE: [Scope; 5] =
        [Scope::PublishNew, Scope::PublishUpdate, Scope::Yank, Scope::ChangeOwners, Scope::Read];

    /// `publish-new`, `publish-update`, `yank`, `change-owners`, `read`, `read-matching`, `policy`, `docs`, `sbom`, `admin`.
    pub fn parse(text: &str) -> Result<Scope, Rejection> {
        match Scope::ALL.into_iter().find(|scope| scope.as_str() == text) {
            Some(scope) => Ok(scope),
            None => invalid(format!(
                "invalid scope `{}`: expected one of publish-new, publish-update, yank, change-owners, read, read-matching, policy, docs, sbom, admin",
                shown(text),
            )),
        }
    }
    /// Parses the scopes of a token, which needs at least one.
    pub fn parse_all<'a>(
        texts: impl IntoIterator<Item = &'a str>,
    ) -> Result<Vec<Scope>, Rejection> {
        let scopes: Vec<Scope> = texts.into_iter().map(Scope::parse).collect::<Result<_, _>>()?;
        Scope::must_be_given(&scopes)?;
        Ok(scopes)
    }
    pub(crate) fn must_be_given(scopes: &[Scope]) -> Result<(), Rejection> {
        match scopes {
            [] => invalid(
                "a token needs at least one scope: publish-new, publish-update, yank, change-owners, read, policy, docs, sbom or admin",
            ),
            _ => Ok(()),
        }
    }
    pub fn as_str(self) -> &'static str {
        match self {
            Scope::PublishNew => "publish-new",
            Scope::PublishUpdate => "publish-update",
            Scope::Yank => "yank",
            Scope::ChangeOwners => "change-owners",
            Scope::Read => "read",
            Scope::ReadMatching => "read-matching",
            Scope::Policy => "policy",
            Scope::Docs => "docs",
            Scope::Sbom => "sbom",
            Scope::Admin => "admin",
        }
    }
}

impl std::fmt::Display for Scope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

impl SessionId {
    /// Returns the ID of the session that belongs to a secret. All nodes choose the same one.
    pub fn of(begun_at_ms: u64, TokenHash(hash): &TokenHash) -> SessionId {
        let [first, second, third, fourth, ..] = *hash;
        SessionId::begun_at(begun_at_ms, [first, second, third, fourth])
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::TokenId;

    #[test]
    fn a_token_has_one_length_and_a_check_suffix() {
        assert_snapshot!(TokenText::from_random([0; 32]).as_str(), @"ck_00000000000000000000000000000000000000000000kUfeQ");
        assert_snapshot!(TokenText::from_random([255; 32]).as_str(), @"ck_yhjskwdA6OZ1AL1YmHWZWm8LLG7HjnuCA2j5rOw8Xp11urkgQ");
        let text = TokenText::from_random([7; 32]);
        assert_eq!(TokenText::parse(text.as_str()), Ok(text.clone()));
        assert_eq!(text.hash().0, crate::Checksum::of(text.as_str().as_bytes()).0);
        assert!(!format!("{text:?}").contains(text.as_str()));
    }

    #[test]
    fn a_token_is_found_in_other_text() {
        let text = TokenText::from_random([7; 32]);
        let text = text.as_str();
        for with in [text.to_owned(), format!("ck_build/{text}."), format!("a{text}")] {
            assert!(TokenText::occurs_in(&with), "{with}");
        }
        for without in ["", "ck_", "check_17", &text[1..], &text[..51]] {
            assert!(!TokenText::occurs_in(without), "{without}");
        }
    }

    #[test]
    fn a_mistyped_token_is_refused_and_not_repeated() {
        let text = TokenText::from_random([7; 32]);
        for at in 0..text.as_str().len() {
            let mut mistyped = text.as_str().as_bytes().to_vec();
            mistyped[at] = if mistyped[at] == b'x' { b'y' } else { b'x' };
            let mistyped = String::from_utf8(mistyped).unwrap();
            let refused = TokenText::parse(&mistyped).unwrap_err();
            assert!(!refused.sentence.contains(&mistyped));
        }
        assert_snapshot!(TokenText::parse("ck_é").unwrap_err(), @"invalid token: tokens of this registry start with `ck_` and have 52 characters; copy it again or ask an administrator for a new one");
        assert_snapshot!(TokenId::parse(text.as_str()).unwrap_err(), @"invalid token ID: expected 16 lowercase hex digits; list the account's tokens to see their IDs");
    }

    #[test]
    fn scopes_are_parsed_from_their_names() {
        for scope in Scope::ALL {
            assert_eq!(Scope::parse(scope.as_str()), Ok(scope));
        }
        assert_snapshot!(Scope::parse("write").unwrap_err(), @"invalid scope `write`: expected one of publish-new, publish-update, yank, change-owners, read, read-matching, policy, docs, sbom, admin");
    }

    #[test]
    fn patterns_limit_what_a_new_token_reads_if_it_does_nothing_else() {
        let images = [Pattern::parse("image:platform/*").unwrap()];
        let of =
            |scopes: &[Scope], patterns: &[Pattern]| Scope::of_new_token(scopes.to_vec(), patterns);
        assert_eq!(of(&[Scope::Read], &images), [Scope::ReadMatching]);
        assert_eq!(of(&[Scope::Read], &[]), [Scope::Read]);
        let publishes = [Scope::Read, Scope::PublishUpdate];
        assert_eq!(of(&publishes, &images), publishes);
        // This is an invitation.
        assert!(of(&[], &images).is_empty());
    }
}
