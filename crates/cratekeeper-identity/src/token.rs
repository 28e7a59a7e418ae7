//! The claims of tokens, and the rules that apply to all of them. `keys.rs` verifies the signatures.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use cratekeeper_domain::EXCHANGED_PREFIX;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::fault::{IdentityFault, invalid, shown};

/// Maximum size of a token from a client. GitLab's can contain the paths of 200 groups.
const TOKEN_BYTES_MAX: usize = 32 * 1024;
/// Tolerated difference between the clocks of the issuer and this node.
pub(crate) const LEEWAY_S: u64 = 60;
/// How long after its beginning a job can use its token. GitLab's are valid as long as the job may run, which can be weeks.
const JOB_HOURS_MAX: u64 = 24;
/// How long a job can use a token that it has exchanged. Enough for a large workspace.
const EXCHANGED_LASTS_S: u64 = 3600;
/// Only tokens of GitHub, and of systems that imitate it, contain this claim.
const GITHUB_CLAIM: &str = "workflow_ref";
const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
const LOGOUT_TYPE: &str = "logout+jwt";

/// Claims by name, as the token contains them.
pub(crate) type Values = Map<String, Value>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenKind {
    /// Says who someone is.
    Identity,
    /// The same, after an exchange. It lasts longer.
    Exchanged,
    /// Reports that a person has signed out at the provider.
    Logout,
}

/// Claims of a token whose signature is valid and whose time has not passed.
pub(crate) struct Claims {
    pub(crate) values: Values,
    pub(crate) issued_at_s: Option<u64>,
    pub(crate) expires_at_s: u64,
}

#[derive(Deserialize)]
struct IssuerClaim {
    iss: String,
}

/// Returns what a client gets for the identity token of a job.
pub fn exchanged(identity_token: &str) -> String {
    format!("{EXCHANGED_PREFIX}{identity_token}")
}

/// Returns the identity token that a client has sent, and whether the job has exchanged it.
pub(crate) fn identity_token_in(token: &str) -> (&str, TokenKind) {
    match token.strip_prefix(EXCHANGED_PREFIX) {
        Some(token) => (token, TokenKind::Exchanged),
        None => (token, TokenKind::Identity),
    }
}

/// Returns whether a text has the shape of a JWT: three parts with dots between them.
pub fn is_identity_token(text: &str) -> bool {
    text.bytes().filter(|byte| *byte == b'.').count() == 2
}

/// Returns the issuer that a token names, to choose the [`Issuer`](crate::Issuer) that verifies it. Anyone can write such a token.
pub fn unverified_issuer(token: &str) -> Option<String> {
    let (token, _) = identity_token_in(token);
    let claims = jsonwebtoken::dangerous::insecure_decode_claims::<IssuerClaim>(token);
    claims.ok().map(|claims| claims.iss)
}

pub(crate) fn must_be_short(token: &str) -> Result<(), IdentityFault> {
    match token.len() {
        ..=TOKEN_BYTES_MAX => Ok(()),
        bytes => invalid(format!("it has {bytes} bytes, maximum {TOKEN_BYTES_MAX}")),
    }
}

impl Claims {
    pub(crate) fn in_force(
        mut values: Values,
        kind: TokenKind,
        now_s: u64,
    ) -> Result<Claims, IdentityFault> {
        values.retain(|_, value| !value.is_null());
        let Some(expires_at_s) = time_claim(&values, "exp")? else {
            return invalid("it has no claim `exp`, so it would never expire");
        };
        let issued_at_s = time_claim(&values, "iat")?;
        let begins_at_s = time_claim(&values, "nbf")?.max(issued_at_s).unwrap_or(0);
        let mut claims = Claims { values, issued_at_s, expires_at_s };
        if kind == TokenKind::Exchanged {
            let Some(later_s) = claims.expires_after_exchange() else {
                return invalid("it does not come from an exchange");
            };
            claims.expires_at_s = later_s;
        }
        if now_s > claims.expires_at_s.saturating_add(LEEWAY_S) {
            let ago = now_s - claims.expires_at_s;
            return invalid(format!("it expired {ago} seconds ago"));
        }
        if begins_at_s > now_s + LEEWAY_S {
            let ahead = begins_at_s - now_s;
            return invalid(format!(
                "it is not valid for another {ahead} seconds. Check the clocks of the issuer and the registry"
            ));
        }
        Ok(claims)
    }

    /// Limits how long a job can use the token. People use theirs only once, so those need no limit.
    pub(crate) fn for_job(mut self, now_s: u64) -> Result<Claims, IdentityFault> {
        let lasts_s = JOB_HOURS_MAX * 3600;
        let end_s = self.issued_at_s.unwrap_or(now_s).saturating_add(lasts_s);
        if now_s > end_s.saturating_add(LEEWAY_S) {
            return invalid(format!(
                "it was issued more than {JOB_HOURS_MAX} hours ago. Start the job again"
            ));
        }
        if self.issued_at_s.is_none() && self.expires_at_s > end_s {
            return invalid(format!(
                "it has no claim `iat`, and expires only in more than {JOB_HOURS_MAX} hours"
            ));
        }
        self.expires_at_s = self.expires_at_s.min(end_s);
        Ok(self)
    }

    /// Returns until when the job can use the token with the prefix of an exchange. This does not depend on the time of the exchange, which only one
    /// node knows. Anyone can add the prefix, so it works only for GitHub: on other systems, people choose when a token expires.
    pub(crate) fn expires_after_exchange(&self) -> Option<u64> {
        let lasts_until_s = self.issued_at_s?.saturating_add(EXCHANGED_LASTS_S);
        let is_from_github = self.values.contains_key(GITHUB_CLAIM);
        is_from_github.then(|| lasts_until_s.max(self.expires_at_s))
    }

    /// `typ` is the type in the token's header. Not every provider sets it, but the event is always there.
    pub(crate) fn must_be(&self, kind: TokenKind, typ: Option<&str>) -> Result<(), IdentityFault> {
        let events = self.values.get("events");
        let has_event = events.is_some_and(|events| events.get(LOGOUT_EVENT).is_some());
        let has_type = typ.is_some_and(|typ| typ.to_ascii_lowercase().ends_with(LOGOUT_TYPE));
        match kind {
            TokenKind::Identity | TokenKind::Exchanged if has_event || has_type => {
                invalid("it is a logout token")
            }
            TokenKind::Logout if !has_event || self.values.contains_key("nonce") => {
                invalid("it is not a logout token")
            }
            TokenKind::Identity | TokenKind::Exchanged | TokenKind::Logout => Ok(()),
        }
    }

    /// Returns the only audience if it is one of `expected`. Each audience of a token with several could use it at the others.
    pub(crate) fn only_audience(&self, expected: &[String]) -> Result<&str, IdentityFault> {
        let found = self.audiences()?;
        match found[..] {
            [only] if expected.iter().any(|audience| audience == only) => Ok(only),
            _ => invalid(format!(
                "its audience is {}, but {} is expected",
                all_shown(&found, " and "),
                all_shown(expected, " or ")
            )),
        }
    }

    /// Checks that the token was issued for a client of the provider.
    pub(crate) fn must_be_for(&self, client_id: &str) -> Result<(), IdentityFault> {
        let found = self.audiences()?;
        let party = text_claim(&self.values, "azp")?;
        if !found.contains(&client_id) || (found.len() > 1 && party != Some(client_id)) {
            return invalid(format!(
                "its audience is {} and its `azp` is {}, but {} is expected",
                all_shown(&found, " and "),
                party.map_or_else(|| "missing".to_owned(), shown),
                shown(client_id)
            ));
        }
        Ok(())
    }

    fn audiences(&self) -> Result<Vec<&str>, IdentityFault> {
        let found: Option<Vec<&str>> = match self.values.get("aud") {
            Some(Value::String(audience)) => Some(vec![audience.as_str()]),
            Some(Value::Array(audiences)) => audiences.iter().map(Value::as_str).collect(),
            _ => None,
        };
        match found {
            Some(found) if !found.is_empty() => Ok(found),
            _ => invalid("the claim `aud` is missing or not text"),
        }
    }

    /// Returns all claims as text, except for lists. The name of a claim in an object contains the name of that object.
    pub(crate) fn flattened(&self) -> Result<BTreeMap<String, String>, IdentityFault> {
        let mut claims = BTreeMap::new();
        flatten("", &self.values, &mut claims)?;
        Ok(claims)
    }
}

fn flatten(
    prefix: &str,
    values: &Values,
    claims: &mut BTreeMap<String, String>,
) -> Result<(), IdentityFault> {
    for (name, value) in values {
        let name = format!("{prefix}{name}");
        let text = match value {
            Value::Object(values) => {
                flatten(&format!("{name}/"), values, claims)?;
                continue;
            }
            Value::Array(_) | Value::Null => continue,
            Value::String(text) => text.clone(),
            Value::Bool(_) | Value::Number(_) => value.to_string(),
        };
        // `{"a/b": "c"}` looks like `{"a": {"b": "c"}}`.
        match claims.entry(name) {
            Entry::Vacant(entry) => entry.insert(text),
            Entry::Occupied(entry) => {
                return invalid(format!("it has two claims {}", shown(entry.key())));
            }
        };
    }
    Ok(())
}

/// Returns a claim that must be text if it exists.
pub(crate) fn text_claim<'a>(
    values: &'a Values,
    name: &str,
) -> Result<Option<&'a str>, IdentityFault> {
    match values.get(name) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(_) => invalid(format!("the claim `{name}` is not text")),
    }
}

/// Returns a claim with a time in seconds, which may have a fraction.
fn time_claim(values: &Values, name: &str) -> Result<Option<u64>, IdentityFault> {
    let Some(value) = values.get(name) else {
        return Ok(None);
    };
    let time = value.as_f64().filter(|time| *time >= 0.0);
    match time {
        Some(time) => Ok(Some(time as u64)),
        None => invalid(format!("the claim `{name}` is not a time in seconds")),
    }
}

fn all_shown<T: AsRef<str>>(texts: &[T], between: &str) -> String {
    let texts: Vec<String> = texts.iter().map(|text| shown(text.as_ref())).collect();
    texts.join(between)
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::{from_value, json};

    use super::*;

    const NOW_S: u64 = 1_800_000_000;

    fn claims(values: Value) -> Result<Claims, IdentityFault> {
        Claims::in_force(from_value(values).unwrap(), TokenKind::Identity, NOW_S)
    }

    fn with_audience(audience: Value) -> Claims {
        claims(json!({"exp": NOW_S, "aud": audience})).unwrap()
    }

    fn refused<T>(result: Result<T, IdentityFault>) -> String {
        result.err().unwrap().to_string()
    }

    #[test]
    fn times_have_a_leeway_of_a_minute() {
        let hour = 3600;
        for accepted in [
            json!({"exp": NOW_S - 60}),
            json!({"exp": NOW_S as f64 + 0.5}),
            json!({"exp": NOW_S + hour, "nbf": NOW_S + 60, "iat": NOW_S + 60}),
            json!({"exp": NOW_S + 25 * hour, "iat": NOW_S}),
        ] {
            assert!(claims(accepted.clone()).is_ok(), "{accepted}");
        }
        let refused = |values: Value| refused(claims(values));
        assert_snapshot!(refused(json!({"exp": NOW_S - 61})), @"it expired 61 seconds ago");
        assert_snapshot!(refused(json!({"exp": NOW_S + hour, "nbf": NOW_S + 61})), @"it is not valid for another 61 seconds. Check the clocks of the issuer and the registry");
        assert_snapshot!(refused(json!({"exp": NOW_S + hour, "iat": NOW_S + 61})), @"it is not valid for another 61 seconds. Check the clocks of the issuer and the registry");
    }

    #[test]
    fn jobs_can_use_a_token_for_a_day() {
        let (day, week) = (24 * 3600, 7 * 24 * 3600);
        let job = |values: Value| claims(values).unwrap().for_job(NOW_S);
        let expires_at_s = |values: Value| job(values).unwrap().expires_at_s;
        assert_eq!(expires_at_s(json!({"exp": NOW_S + day})), NOW_S + day);
        let long = json!({"exp": NOW_S + week, "iat": NOW_S - 60});
        assert_eq!(expires_at_s(long), NOW_S + day - 60);
        let old = json!({"exp": NOW_S + week, "iat": NOW_S - day - 61});
        assert_snapshot!(refused(job(old)), @"it was issued more than 24 hours ago. Start the job again");
        let without = json!({"exp": NOW_S + week});
        assert_snapshot!(refused(job(without)), @"it has no claim `iat`, and expires only in more than 24 hours");
    }

    #[test]
    fn an_exchange_extends_a_token_to_an_hour_after_its_beginning() {
        let expires_at_s = |values: Value| {
            let claims = Claims::in_force(from_value(values).unwrap(), TokenKind::Exchanged, NOW_S);
            claims.map(|claims| claims.expires_at_s)
        };
        // As GitHub issues them.
        let issued_at_s = NOW_S - 3000;
        let short = json!({"iat": issued_at_s, "exp": issued_at_s + 300, GITHUB_CLAIM: "a"});
        assert!(claims(short.clone()).is_err());
        assert_eq!(expires_at_s(short), Ok(NOW_S + 600));
        let old = json!({"iat": NOW_S - 3661, "exp": NOW_S - 3361, GITHUB_CLAIM: "a"});
        assert_snapshot!(refused(expires_at_s(old)), @"it expired 61 seconds ago");
        let long = json!({"iat": NOW_S, "exp": NOW_S + 7200, GITHUB_CLAIM: "a"});
        assert_eq!(expires_at_s(long), Ok(NOW_S + 7200));
        let without = json!({"exp": NOW_S - 61, GITHUB_CLAIM: "a"});
        assert!(expires_at_s(without).is_err());
        let other = json!({"iat": issued_at_s, "exp": issued_at_s + 600});
        assert_snapshot!(refused(expires_at_s(other)), @"it does not come from an exchange");
    }

    #[test]
    fn times_must_be_numbers() {
        let refused = |values: Value| refused(claims(values));
        assert_snapshot!(refused(json!({})), @"it has no claim `exp`, so it would never expire");
        assert_snapshot!(refused(json!({"exp": "4102444800"})), @"the claim `exp` is not a time in seconds");
        assert_snapshot!(refused(json!({"exp": NOW_S, "nbf": [0]})), @"the claim `nbf` is not a time in seconds");
        assert_snapshot!(refused(json!({"exp": NOW_S, "iat": -1})), @"the claim `iat` is not a time in seconds");
    }

    #[test]
    fn a_job_names_only_one_audience() {
        let expected = ["https://crates.test", "crates.test"].map(str::to_owned);
        for accepted in [json!("crates.test"), json!(["https://crates.test"])] {
            assert!(with_audience(accepted).only_audience(&expected).is_ok());
        }
        let refused = |audience: Value| refused(with_audience(audience).only_audience(&expected));
        assert_snapshot!(refused(json!("https://crates.test/")), @r#"its audience is "https://crates.test/", but "https://crates.test" or "crates.test" is expected"#);
        assert_snapshot!(refused(json!(["crates.test", "other"])), @r#"its audience is "crates.test" and "other", but "https://crates.test" or "crates.test" is expected"#);
        for audience in [json!(null), json!([]), json!(["crates.test", 1])] {
            let expected = "the claim `aud` is missing or not text";
            assert_eq!(refused(audience), expected);
        }
    }

    #[test]
    fn a_client_must_be_the_authorized_party_of_several() {
        let several = |party: &str| {
            let values = json!({"exp": NOW_S, "aud": ["crates", "other"], "azp": party});
            claims(values).unwrap().must_be_for("crates")
        };
        assert_eq!(several("crates"), Ok(()));
        assert_snapshot!(refused(several("other")), @r#"its audience is "crates" and "other" and its `azp` is "other", but "crates" is expected"#);
        assert_eq!(with_audience(json!("crates")).must_be_for("crates"), Ok(()));
        assert_snapshot!(refused(with_audience(json!("other")).must_be_for("crates")), @r#"its audience is "other" and its `azp` is missing, but "crates" is expected"#);
    }

    #[test]
    fn identity_tokens_and_logout_tokens_are_never_confused() {
        let event = json!({"exp": NOW_S, "events": {LOGOUT_EVENT: {}}});
        let mut with_nonce = event.clone();
        with_nonce["nonce"] = json!("x");
        let logout = claims(event).unwrap();
        let identity = claims(json!({"exp": NOW_S})).unwrap();
        assert_eq!(logout.must_be(TokenKind::Logout, Some("JWT")), Ok(()));
        assert!(logout.must_be(TokenKind::Identity, None).is_err());
        assert_eq!(identity.must_be(TokenKind::Identity, Some("JWT")), Ok(()));
        for typ in ["logout+jwt", "application/Logout+JWT"] {
            assert!(identity.must_be(TokenKind::Identity, Some(typ)).is_err());
            assert!(identity.must_be(TokenKind::Logout, Some(typ)).is_err());
        }
        let with_nonce = claims(with_nonce).unwrap();
        assert!(with_nonce.must_be(TokenKind::Logout, None).is_err());
    }

    #[test]
    fn claims_become_text() {
        let values = json!({
            "exp": NOW_S,
            "ref_protected": true,
            "groups": ["a"],
            "none": null,
            "kubernetes.io": {"namespace": "ci", "serviceaccount": {"uid": "1-2"}},
        });
        let found = claims(values).unwrap().flattened().unwrap();
        let expected = [
            ("exp", "1800000000"),
            ("kubernetes.io/namespace", "ci"),
            ("kubernetes.io/serviceaccount/uid", "1-2"),
            ("ref_protected", "true"),
        ];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(found, BTreeMap::from(expected));

        let ambiguous = json!({"exp": NOW_S, "a/b": "c", "a": {"b": "d"}});
        let ambiguous = claims(ambiguous).unwrap().flattened();
        assert_snapshot!(refused(ambiguous), @r#"it has two claims "a/b""#);
    }

    #[test]
    fn tokens_have_three_parts() {
        assert!(is_identity_token("a.b.c"));
        assert!(!is_identity_token("a.b"));
        assert!(!is_identity_token("a.b.c.d"));
        assert!(is_identity_token(&exchanged("a.b.c")));
        assert_eq!(unverified_issuer("a.b.c"), None);
        assert!(must_be_short(&"a".repeat(TOKEN_BYTES_MAX)).is_ok());
        assert_snapshot!(refused(must_be_short(&"a".repeat(TOKEN_BYTES_MAX + 1))), @"it has 32769 bytes, maximum 32768");
    }
}
