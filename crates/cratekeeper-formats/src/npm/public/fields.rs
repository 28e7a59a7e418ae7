//! Splits a JSON object into its fields without parsing their values.

use std::borrow::Cow;
use std::collections::HashSet;
use std::fmt;

use cratekeeper_domain::limits::PUBLIC_FIELDS_MAX;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};
use serde_json::value::RawValue;

/// The names of an object's fields in their order, each with its JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Fields<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Fields<'a> {
    /// Returns no fields if the JSON is not an object. Old packages have all kinds of values where an object belongs.
    pub(super) fn of(json: &'a str) -> Fields<'a> {
        serde_json::from_str(json).unwrap_or_default()
    }

    /// Returns the JSON of a field. As in JavaScript, the last of equal fields counts.
    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        let found = self.0.iter().rfind(|(field, _)| *field == name);
        found.map(|(_, json)| *json)
    }

    pub(super) fn object(&self, name: &str) -> Fields<'a> {
        self.get(name).map(Fields::of).unwrap_or_default()
    }

    /// Returns a field if it is a string that is not empty.
    pub(super) fn text(&self, name: &str) -> Option<Cow<'a, str>> {
        text(self.get(name)?)
    }

    pub(super) fn is_true(&self, name: &str) -> bool {
        self.get(name) == Some("true")
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().copied()
    }

    /// Returns the fields without those that a later one replaces.
    pub(super) fn unique(mut self) -> Vec<(&'a str, &'a str)> {
        let mut later = HashSet::with_capacity(self.0.len());
        self.0.reverse();
        self.0.retain(|(name, _)| later.insert(*name));
        self.0.reverse();
        self.0
    }

    pub(super) fn without(mut self, names: &[&str]) -> Fields<'a> {
        self.0.retain(|(name, _)| !names.contains(name));
        self
    }

    /// Reads the value of the field that [`next_name`] has returned.
    pub(super) fn read_value<A: MapAccess<'a>>(
        &mut self,
        name: &'a str,
        map: &mut A,
    ) -> Result<(), A::Error> {
        if self.0.len() == PUBLIC_FIELDS_MAX {
            return Err(A::Error::custom("an object has too many fields"));
        }
        let value: &RawValue = map.next_value()?;
        // No field that clients know needs an escape. With one, it could hide from the rules.
        if !name.contains('\\') {
            self.0.push((name, value.get()));
        }
        Ok(())
    }
}

/// Returns the name of the next field as it is written. To decode it could fail, and would spoil the whole document.
pub(super) fn next_name<'a, A: MapAccess<'a>>(map: &mut A) -> Result<Option<&'a str>, A::Error> {
    let name: Option<&RawValue> = map.next_key()?;
    Ok(name.and_then(|name| unquoted(name.get())))
}

/// Decodes JSON if it is a string that is not empty.
pub(super) fn text(json: &str) -> Option<Cow<'_, str>> {
    let written = unquoted(json).filter(|text| !text.is_empty())?;
    if written.contains('\\') {
        return serde_json::from_str(json).ok().map(Cow::Owned);
    }
    Some(Cow::Borrowed(written))
}

fn unquoted(json: &str) -> Option<&str> {
    json.strip_prefix('"')?.strip_suffix('"')
}

impl<'de> Deserialize<'de> for Fields<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Fields<'de>, D::Error> {
        struct Splitter;
        impl<'de> Visitor<'de> for Splitter {
            type Value = Fields<'de>;

            fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Fields<'de>, A::Error> {
                let mut fields = Fields::default();
                while let Some(name) = next_name(&mut map)? {
                    fields.read_value(name, &mut map)?;
                }
                Ok(fields)
            }
        }
        deserializer.deserialize_map(Splitter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_mean_what_they_mean_in_javascript() {
        let fields = Fields::of(r#" { "a" : 1, "b": "x\/y", "c": "", "a": [ 2 ] } "#);
        assert_eq!(fields.get("a"), Some("[ 2 ]"));
        assert_eq!(fields.text("b").as_deref(), Some("x/y"));
        assert_eq!((fields.text("a"), fields.text("c")), (None, None));
        let names: Vec<&str> = fields.unique().iter().map(|(name, _)| *name).collect();
        assert_eq!(names, ["b", "c", "a"]);
    }

    #[test]
    fn what_cannot_be_decoded_spoils_no_other_field() {
        let fields = Fields::of(r#"{"\ud800":1,"a":"\ud800","b":1e999,"c":true}"#);
        assert_eq!(fields.text("a"), None);
        assert!(fields.is_true("c"));
    }
}
