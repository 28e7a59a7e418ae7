//! People as a provider knows them, and the claims that describe them.

use serde_json::Value;

use crate::fault::{IdentityFault, invalid, shown};
use crate::sign_in_options::SignInOptions;
use crate::token::{Values, text_claim};

/// A person who has signed in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    pub issuer: String,
    /// Permanent ID at the issuer.
    pub subject: String,
    /// The login claim up to the first `@`, in lower case. It may not be a valid login.
    pub login: Option<String>,
    /// `None` if they are unknown, because the provider has too many to send, or its userinfo has failed.
    pub groups: Option<Vec<String>>,
    /// The person has more groups than the provider has sent.
    pub has_more_groups: bool,
}

impl SignInOptions {
    /// Returns the names of all claims that [`SignInOptions::person`] reads.
    pub(crate) fn claim_names(&self) -> impl Iterator<Item = &String> {
        let names = [&self.subject_claim, &self.login_claim, &self.groups_claim];
        let required = self.required_claims.iter().map(|(name, _)| name);
        names.into_iter().chain(required)
    }

    pub(crate) fn person(&self, values: &Values) -> Result<Person, IdentityFault> {
        for (name, expected) in &self.required_claims {
            if !values.get(name).is_some_and(|value| has(value, expected)) {
                let found = values.get(name).map_or("missing".to_owned(), Value::to_string);
                return invalid(format!(
                    "the claim `{name}` is {found:.200}, but {} is required",
                    shown(expected)
                ));
            }
        }
        // An empty subject would make all such people the same one.
        let subject = text_claim(values, &self.subject_claim)?.filter(|text| !text.is_empty());
        let Some(subject) = subject else {
            return invalid(format!("the claim `{}` is missing", self.subject_claim));
        };
        let login = text_claim(values, &self.login_claim)?;
        let login = login.and_then(|login| login.split('@').next());
        Ok(Person {
            issuer: self.issuer.url.clone(),
            subject: subject.to_owned(),
            login: login.filter(|login| !login.is_empty()).map(str::to_lowercase),
            groups: self.groups(values)?,
            has_more_groups: self.has_groups_elsewhere(values),
        })
    }

    /// Entra ID replaces long lists by one of these claims.
    fn has_groups_elsewhere(&self, values: &Values) -> bool {
        let name = self.groups_claim.as_str();
        let elsewhere = values.get("_claim_names");
        elsewhere.is_some_and(|names| names.get(name).is_some())
            || (name == "groups" && values.contains_key("hasgroups"))
    }

    fn groups(&self, values: &Values) -> Result<Option<Vec<String>>, IdentityFault> {
        let name = self.groups_claim.as_str();
        let groups: Option<Vec<String>> = match values.get(name) {
            // Providers omit the claim when a person leaves the last group.
            None | Some(Value::Null) => {
                return Ok((!self.has_groups_elsewhere(values)).then(Vec::new));
            }
            Some(Value::String(group)) => Some(vec![group.clone()]),
            Some(Value::Array(groups)) => {
                let groups = groups.iter().map(Value::as_str);
                groups.map(|group| group.map(str::to_owned)).collect()
            }
            Some(_) => None,
        };
        match groups {
            Some(groups) => Ok(Some(groups)),
            None => invalid(format!("the claim `{name}` is not a list of texts")),
        }
    }
}

/// Returns whether the claim fits, or is a list with an entry that does.
fn has(value: &Value, expected: &str) -> bool {
    match value {
        Value::String(text) => fits(text, expected),
        Value::Array(values) => {
            values.iter().filter_map(Value::as_str).any(|text| fits(text, expected))
        }
        Value::Bool(_) | Value::Number(_) => fits(&value.to_string(), expected),
        Value::Null | Value::Object(_) => false,
    }
}

/// `expected` can contain alternatives, and each can end with `*`: `acme|acme/*`.
fn fits(text: &str, expected: &str) -> bool {
    let mut alternatives = expected.split('|').map(str::trim);
    text == expected
        || alternatives.any(|alternative| match alternative.strip_suffix('*') {
            Some(start) => text.starts_with(start),
            None => text == alternative,
        })
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use serde_json::json;

    use super::*;
    use crate::test_provider::sign_in_options;

    fn person(options: &SignInOptions, values: Value) -> Result<Person, String> {
        let person = options.person(values.as_object().unwrap());
        person.map_err(|fault| fault.to_string())
    }

    #[test]
    fn the_login_ends_at_the_first_at_sign() {
        let options = sign_in_options("https://login.test");
        let login = |login: Value| {
            let values = json!({"sub": "1", "preferred_username": login});
            person(&options, values).unwrap().login
        };
        assert_eq!(login(json!("Alice@Example.com")).as_deref(), Some("alice"));
        assert_eq!(login(json!("bob")).as_deref(), Some("bob"));
        assert_eq!(login(json!("@example.com")), None);
        assert_eq!(login(json!("")), None);
    }

    #[test]
    fn providers_send_all_groups_or_some_or_none() {
        let options = sign_in_options("https://login.test");
        let groups = |mut values: Value| {
            values["sub"] = json!("1");
            person(&options, values).map(|person| (person.groups, person.has_more_groups))
        };
        let sent = |names: &[&str], has_more: bool| -> Result<_, String> {
            let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
            Ok((Some(names), has_more))
        };
        let all = |names: &[&str]| sent(names, false);
        assert_eq!(groups(json!({"groups": ["a", "b"]})), all(&["a", "b"]));
        assert_eq!(groups(json!({"groups": "a"})), all(&["a"]));
        assert_eq!(groups(json!({"groups": []})), all(&[]));
        let many = vec!["a"; 100];
        assert_eq!(groups(json!({"groups": many})), all(&many));
        let some = json!({"groups": ["a"], "_claim_names": {"groups": "src1"}});
        assert_eq!(groups(some), sent(&["a"], true));
        assert_eq!(groups(json!({"hasgroups": true})), Ok((None, true)));
        assert_eq!(groups(json!({"_claim_names": {"groups": "src1"}})), Ok((None, true)));
        for missing in [json!({}), json!({"groups": null})] {
            assert_eq!(groups(missing), all(&[]));
        }
        let refused = groups(json!({"groups": ["a", 1]})).unwrap_err();
        assert_snapshot!(refused, @"the claim `groups` is not a list of texts");
        assert!(groups(json!({"groups": {"a": 1}})).is_err());
    }

    #[test]
    fn the_subject_can_be_another_claim() {
        let mut options = sign_in_options("https://login.test");
        options.subject_claim = "oid".to_owned();
        let found = person(&options, json!({"sub": "1", "oid": "2"})).unwrap();
        assert_eq!(found.subject, "2");
        assert_eq!(found.issuer, "https://login.test");
        let refused = |values: Value| person(&options, values).unwrap_err();
        assert_snapshot!(refused(json!({"sub": "1"})), @"the claim `oid` is missing");
        assert_snapshot!(refused(json!({"oid": ""})), @"the claim `oid` is missing");
        assert_snapshot!(refused(json!({"oid": 2})), @"the claim `oid` is not text");
    }

    #[test]
    fn required_claims_match_one_alternative() {
        let accepts = |name: &str, expected: &str| {
            let mut options = sign_in_options("https://login.test");
            options.required_claims = vec![(name.to_owned(), expected.to_owned())];
            let values = json!({"sub": "1", "hd": "example.com", "teams": ["a", "b"], "paths": ["acme/dev"], "email_verified": true});
            person(&options, values).map(|_| ())
        };
        assert_eq!(accepts("hd", "example.com"), Ok(()));
        assert_eq!(accepts("teams", "b"), Ok(()));
        assert_eq!(accepts("email_verified", "true"), Ok(()));
        assert_eq!(accepts("hd", "example.org | example.com"), Ok(()));
        assert_eq!(accepts("paths", "acme|acme/*"), Ok(()));
        assert!(accepts("paths", "acme|beta/*").is_err());
        assert_snapshot!(accepts("hd", "example.co").unwrap_err(), @r#"the claim `hd` is "example.com", but "example.co" is required"#);
        assert_snapshot!(accepts("hd", "other.example.com").unwrap_err(), @r#"the claim `hd` is "example.com", but "other.example.com" is required"#);
        assert_snapshot!(accepts("teams", "c").unwrap_err(), @r#"the claim `teams` is ["a","b"], but "c" is required"#);
        assert_snapshot!(accepts("tid", "1").unwrap_err(), @r#"the claim `tid` is missing, but "1" is required"#);
    }
}
