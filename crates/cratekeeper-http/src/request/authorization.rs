//! Parses the token in an `Authorization` header, which has several forms. Has no other dependencies, so that fuzzing can compile
//! this file alone.

use std::borrow::Cow;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::{Rejection, TokenText};

/// Maximum length of the name of a variable that an error repeats.
const VARIABLE_CHARS_MAX: usize = 100;

/// Beginnings of the tokens of public registries. Clients such as `gem` send theirs if they have no other one.
const PUBLIC_TOKENS: [&str; 4] = ["rubygems_", "npm_", "pypi-", "cio"];

/// Start of the second part of an OIDC token: `{"` in base64. Dots alone also occur in user names.
const JWT_CLAIMS_START: &str = ".eyJ";

/// Returns the token.
pub(crate) fn token_in(header: &str) -> Result<TokenText, Rejection> {
    let secret = secret_in(header)?;
    if let Some(variable) = variable_in(&secret) {
        return Err(Rejection::unauthenticated(format!(
            "the variable `{variable}` is not set, so the client has sent its name instead of a token; set it, or remove the line that names it"
        )));
    }
    if PUBLIC_TOKENS.iter().any(|start| secret.starts_with(start)) {
        return Err(Rejection::unauthenticated(
            "this is a token of a public registry, which the client sends because it has no other one; give it a token of this registry",
        ));
    }
    let token = TokenText::parse(&secret);
    token.map_err(|rejection| Rejection::unauthenticated(rejection.sentence))
}

/// Returns what a client has sent as its token. cargo sends it as it is, scripts use `Bearer`, and some bots use `Token`. Tools that only
/// support passwords use `Basic` with any user name.
pub(crate) fn secret_in(header: &str) -> Result<Cow<'_, str>, Rejection> {
    let header = header.trim();
    match header.split_once(' ') {
        None => Ok(header.into()),
        Some((scheme, rest))
            if scheme.eq_ignore_ascii_case("bearer") || scheme.eq_ignore_ascii_case("token") =>
        {
            Ok(rest.trim().into())
        }
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("basic") => {
            let password = password_in(rest.trim()).ok_or_else(|| {
                Rejection::unauthenticated("invalid `authorization` header: expected the base64 of `user:token` after `Basic`")
            })?;
            Ok(password.into())
        }
        Some(_) => Err(Rejection::unauthenticated(
            "invalid `authorization` header: send only the token, or the token after `Bearer`",
        )),
    }
}

/// Returns the text if it names a variable, such as `${env.TOKEN}`. Maven and npm send this if the variable is not set.
fn variable_in(secret: &str) -> Option<&str> {
    let name = secret.strip_prefix("${")?.strip_suffix('}')?;
    let is_name = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let is_short = (1..=VARIABLE_CHARS_MAX).contains(&name.len());
    (is_short && name.chars().all(is_name)).then_some(secret)
}

/// Returns the password, or else a token in the place of the user name. Any other user without a password is anonymous.
fn password_in(credentials: &str) -> Option<String> {
    let decoded = String::from_utf8(BASE64_STANDARD.decode(credentials).ok()?).ok()?;
    let (user, password) = decoded.split_once(':')?;
    let is_in_user =
        password.is_empty() && (TokenText::parse(user).is_ok() || user.contains(JWT_CLAIMS_START));
    Some(if is_in_user { user } else { password }.to_owned())
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::RejectionKind;

    use super::*;

    #[test]
    fn tokens_are_accepted_in_every_authorization_scheme() {
        let token = TokenText::from_random([7; 32]);
        let basic = BASE64_STANDARD.encode(format!("alice:{}", token.as_str()));
        for header in [
            token.as_str().to_owned(),
            format!("Bearer {}", token.as_str()),
            format!("bearer  {} ", token.as_str()),
            format!("Token {}", token.as_str()),
            format!("token {}", token.as_str()),
            format!("Basic {basic}"),
        ] {
            let found = token_in(&header).expect("a token");
            assert_eq!(found.as_str(), token.as_str());
        }
    }

    #[test]
    fn identity_tokens_are_found_in_the_same_places() {
        let basic = format!("Basic {}", BASE64_STANDARD.encode("job:a.b:c.d"));
        for (header, secret) in
            [("a.b.c", "a.b.c"), ("Bearer a.b.c", "a.b.c"), (basic.as_str(), "a.b:c.d")]
        {
            assert_eq!(secret_in(header).expect("a secret"), secret);
        }
    }

    #[test]
    fn a_user_name_counts_only_if_it_is_a_token_without_a_password() {
        let token = TokenText::from_random([7; 32]);
        for (user, password, secret) in [
            (token.as_str(), "", token.as_str()),
            (token.as_str(), "other", "other"),
            ("eyJh.eyJp.c2ln", "", "eyJh.eyJp.c2ln"),
            ("j.r.smith", "", ""),
            ("ck_builder", "", ""),
        ] {
            let header = format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}")));
            assert_eq!(secret_in(&header).expect("a valid header"), secret);
        }
    }

    #[test]
    fn a_variable_that_is_not_set_is_named() {
        let refused = |header: &str| token_in(header).expect_err("no token").sentence;
        assert!(refused("Bearer ${CI_TOKEN}").starts_with("the variable `${CI_TOKEN}` is not set"));
        let basic = format!("Basic {}", BASE64_STANDARD.encode("ci:${env.TOKEN}"));
        assert!(refused(&basic).contains("`${env.TOKEN}`"));
        for other in ["Bearer ${}", "Bearer ${a b}", "Bearer $TOKEN"] {
            assert!(refused(other).starts_with("invalid token"), "{other}");
        }
    }

    #[test]
    fn tokens_of_public_registries_are_recognized() {
        for token in ["rubygems_0a", "npm_0a", "pypi-0a", "cio0a"] {
            let refused = token_in(token).expect_err("no token").sentence;
            assert!(refused.contains("a public registry"), "{refused}");
            assert!(!refused.contains(token), "{refused}");
        }
    }

    #[test]
    fn the_error_for_an_invalid_token_does_not_repeat_it() {
        for header in ["", "secret", "Bearer", "Bearer x", "Token x", "Basic !!", "Digest a=b"] {
            let refused = token_in(header).expect_err("no token");
            assert_eq!(refused.kind, RejectionKind::Unauthenticated, "{header}");
            assert!(!refused.sentence.contains("secret"), "{}", refused.sentence);
        }
    }
}
