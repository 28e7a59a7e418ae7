//! Passes the values of a JSON or XML document to a function, each with its path. It builds no tree, which could need many times the file's size.

use std::fmt;

use cratekeeper_domain::{Rejection, shown};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use xmlparser::{ElementEnd, Token, Tokenizer};

use super::invalid;
use crate::maven::xml::unescaped;

/// Maximum depth of XML. serde_json has the same limit.
const DEPTH_MAX: usize = 128;

/// Gets a path such as `/components/purl` with a text, or with `None` at the end of an object. The items of an array have the path of the array.
pub(super) type Receiver<'a> = dyn FnMut(&str, Option<&str>) -> Result<(), Rejection> + 'a;

pub(super) fn read_json(text: &str, receiver: &mut Receiver<'_>) -> Result<(), Rejection> {
    let mut walk = JsonWalk { path: String::new(), receiver, rejection: None };
    let mut json = serde_json::Deserializer::from_str(text);
    let walked = (&mut walk).deserialize(&mut json).and_then(|()| json.end());
    walked.map_err(|error| {
        let cause = format!("it is not valid JSON: {}", shown(&error.to_string()));
        walk.rejection.unwrap_or_else(|| invalid(cause))
    })
}

struct JsonWalk<'a, 'b> {
    path: String,
    receiver: &'a mut Receiver<'b>,
    /// The error of the receiver, whose kind serde would lose.
    rejection: Option<Rejection>,
}

impl JsonWalk<'_, '_> {
    fn pass<E: de::Error>(&mut self, text: Option<&str>) -> Result<(), E> {
        (self.receiver)(&self.path, text).map_err(|rejection| {
            self.rejection = Some(rejection);
            E::custom("rejected")
        })
    }
}

impl<'de> DeserializeSeed<'de> for &mut JsonWalk<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut JsonWalk<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let length = self.path.len();
        while let Some(key) = map.next_key::<String>()? {
            // A key must not pose as many levels.
            let name = if key.contains('/') { "?" } else { &key };
            self.path.extend(["/", name]);
            map.next_value_seed(&mut *self)?;
            self.path.truncate(length);
        }
        self.pass(None)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.pass(Some(text))
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        Ok(())
    }
}

/// Reads the XML of CycloneDX, with the paths that its JSON has.
pub(super) fn read_xml(text: &str, receiver: &mut Receiver<'_>) -> Result<(), Rejection> {
    let broken = |cause: &str| invalid(format!("it is not valid XML: {}", shown(cause)));
    let mut path = String::new();
    let mut content = String::new();
    // Each open element, with the length of the path before it.
    let mut open = Vec::<(&str, usize)>::new();

    for token in Tokenizer::from(text) {
        match token.map_err(|error| broken(&error.to_string()))? {
            Token::ElementStart { .. } if open.len() == DEPTH_MAX => {
                return Err(broken("its elements are nested too deeply"));
            }
            Token::ElementStart { local, .. } => {
                let name = local.as_str();
                if open.is_empty() && name == "bom" {
                    receiver("/bomFormat", Some("CycloneDX"))?;
                }
                open.push((name, path.len()));
                content.clear();
                match name {
                    "bom" | "components" | "properties" => {}
                    "component" => path.push_str("/components"),
                    "property" => path.push_str("/properties"),
                    _ => path.extend(["/", name]),
                }
            }
            Token::Attribute { local, value, .. } => {
                let length = path.len();
                path.extend(["/", local.as_str()]);
                receiver(&path, Some(&unescaped(&value)))?;
                path.truncate(length);
            }
            Token::Text { text } => content.push_str(&unescaped(&text)),
            Token::Cdata { text, .. } => content.push_str(&text),
            Token::ElementEnd { end, .. } if !matches!(end, ElementEnd::Open) => {
                let (name, length) = open.pop().unwrap_or_default();
                if matches!(end, ElementEnd::Close(_, closed) if closed.as_str() != name) {
                    return Err(broken(&format!("`{name}` is not closed")));
                }
                if length < path.len() {
                    receiver(&path, Some(&content))?;
                    receiver(&path, None)?;
                }
                path.truncate(length);
                content.clear();
            }
            _ => {}
        }
    }

    match open.last() {
        Some((name, _)) => Err(broken(&format!("it ends inside of `{name}`"))),
        None => Ok(()),
    }
}
