//! Edits the text of a settings file, and takes the edits back. The result of each edit is parsed again, and used only if exactly the one
//! key has changed. Errors never quote the file, because it can contain tokens.

mod json;
mod lines;
mod maven;
mod merge;
mod netrc;
mod syntax;
#[cfg(test)]
mod tests;
mod toml;
mod undo;
mod yaml;

use cratekeeper_domain::Rejection;
use cratekeeper_domain::rejection::invalid;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
pub use syntax::Syntax;
pub use undo::NamedUrls;

use self::merge::OldLines;
use crate::client_settings::{Setting, Value};

/// The text of a settings file, and the changes that were made to it.
#[derive(Clone)]
pub struct Editor {
    syntax: Syntax,
    text: String,
    /// What the text means, in the same form for every syntax.
    content: Json,
    changes: Vec<Change>,
}

/// A change of one key, with all that is needed to take it back.
#[derive(Clone, Serialize, Deserialize)]
pub struct Change {
    pub key: Vec<String>,
    pub old: Option<Json>,
    pub new: Option<Json>,
    /// True if it replaces or removes a value that the user has chosen.
    #[serde(skip)]
    pub is_conflict: bool,
    /// What it has added to a list.
    items: Vec<String>,
    /// The lines that it has turned into comments.
    disabled_lines: Vec<String>,
    /// Number of sections around the key that existed before.
    old_depth: usize,
}

impl Editor {
    /// `changes` are those of earlier runs. Their values can be replaced without a conflict.
    pub fn new(syntax: Syntax, text: &str, changes: Vec<Change>) -> Result<Editor, Rejection> {
        Ok(Editor { syntax, text: text.to_owned(), content: syntax.read(text)?, changes })
    }

    pub fn syntax(&self) -> Syntax {
        self.syntax
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn content(&self) -> &Json {
        &self.content
    }

    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    pub fn get(&self, key: &[impl AsRef<str>]) -> Option<&Json> {
        self.find(key).filter(|value| !value.is_null())
    }

    /// Returns what it has changed: nothing if the file already has the setting.
    pub fn apply(&mut self, setting: &Setting) -> Result<Vec<Change>, Rejection> {
        let key = setting.key.as_slice();
        let (new, items) = match &setting.value {
            Value::Absent => (None, Vec::new()),
            Value::Text(text) => (Some(Json::from(text.as_str())), Vec::new()),
            Value::True => (Some(self.syntax.true_value()), Vec::new()),
            Value::Items(wanted) => {
                let present = self.syntax.items(self.get(key))?;
                let mut missing = wanted.clone();
                missing.retain(|item| !present.contains(item));
                if missing.is_empty() {
                    return Ok(Vec::new());
                }
                let list = self.syntax.list([missing.clone(), present].concat());
                (Some(list), missing)
            }
        };
        if self.syntax.is_same(self.get(key), new.as_ref()) {
            return Ok(Vec::new());
        }

        // Some clients accept a text where we need a table.
        let mut sections = (1..key.len()).map(|depth| &key[..depth]);
        let obstacle = sections.find(|it| self.get(it).is_some_and(|value| !value.is_object()));
        let mut made = Vec::new();
        if let Some(section) = obstacle {
            made.push(self.change(section, None, Vec::new(), OldLines::Disable)?);
        }

        // An old token must not stay behind in a comment.
        let old_lines = if setting.has_token { OldLines::Remove } else { OldLines::Disable };
        made.push(self.change(key, new, items, old_lines)?);
        Ok(made)
    }

    fn find(&self, key: &[impl AsRef<str>]) -> Option<&Json> {
        key.iter().try_fold(&self.content, |section, part| section.get(part.as_ref()))
    }

    fn change(
        &mut self,
        key: &[String],
        new: Option<Json>,
        items: Vec<String>,
        old_lines: OldLines,
    ) -> Result<Change, Rejection> {
        let old = self.get(key).cloned();
        let sections = (1..key.len()).take_while(|depth| self.find(&key[..*depth]).is_some());
        let mut change = Change {
            key: key.to_vec(),
            is_conflict: false,
            disabled_lines: Vec::new(),
            old_depth: sections.count(),
            old,
            new,
            items,
        };

        let last = self.changes.iter().rposition(|it| it.key == key);
        let is_unchanged = |index: &usize| {
            let written = self.changes[*index].new.as_ref();
            written.is_some() && self.syntax.is_same(written, change.old.as_ref())
        };
        if let Some(index) = last.filter(is_unchanged) {
            self.put(key, change.new.as_ref(), OldLines::Remove)?;
            let earlier = &mut self.changes[index];
            earlier.new.clone_from(&change.new);
            earlier.items.extend(change.items.iter().cloned());
        } else if change.old.is_none() {
            self.put(key, change.new.as_ref(), OldLines::Remove)?;
            self.changes.push(change.clone());
        } else {
            change.is_conflict = change.items.is_empty();
            change.disabled_lines = self.put(key, change.new.as_ref(), old_lines)?;
            self.changes.push(change.clone());
        }
        Ok(change)
    }

    /// Sets or removes a key. Returns the lines that have become comments.
    fn put(
        &mut self,
        key: &[String],
        value: Option<&Json>,
        old_lines: OldLines,
    ) -> Result<Vec<String>, Rejection> {
        let edited = self.syntax.write(&self.text, key, value)?;
        // Not every line can be in a comment of XML.
        for attempt in [old_lines, OldLines::RemoveWithComments] {
            let (merged, disabled) = merge::merge(self.syntax, &self.text, &edited, attempt);
            if self.accept(merged, key, value) {
                return Ok(disabled);
            }
        }
        invalid(format!(
            "its layout does not allow a safe change of `{}`",
            key.join(".").escape_debug()
        ))
    }

    /// Takes the text if it means the same as the current one, except that the key has this value.
    fn accept(&mut self, text: String, key: &[String], value: Option<&Json>) -> bool {
        let Ok(content) = self.syntax.read(&text) else {
            return false;
        };
        let mut expected = self.content.clone();
        let place = key.iter().fold(&mut expected, |section, part| {
            if !section.is_object() {
                *section = Json::Null;
            }
            &mut section[part]
        });
        *place = value.cloned().unwrap_or_default();

        let found = key.iter().try_fold(&content, |section, part| section.get(part));
        let is_right = found.filter(|it| !it.is_null()) == value
            && without_empty(content.clone()) == without_empty(expected);
        if is_right {
            (self.text, self.content) = (text, content);
        }
        is_right
    }
}

fn is_empty(value: &Json) -> bool {
    value.is_null() || value.as_object().is_some_and(|members| members.is_empty())
}

/// Each syntax has its own idea of a section without keys.
fn without_empty(value: Json) -> Json {
    let Json::Object(members) = value else {
        return value;
    };
    let pruned = members.into_iter().map(|(name, member)| (name, without_empty(member)));
    Json::Object(pruned.filter(|(_, member)| !is_empty(member)).collect())
}
