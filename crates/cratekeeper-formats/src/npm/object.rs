//! Writes JSON objects that consist mostly of JSON that exists already. A document about thousands of versions is copied instead of parsed.

use serde_json::value::RawValue;

pub(super) struct Object(String);

impl Object {
    pub(super) fn new() -> Object {
        Object("{".to_owned())
    }

    /// Adds a field whose value is JSON.
    pub(super) fn json(&mut self, field: &str, value: &str) {
        self.begin(field);
        self.0.push_str(value);
    }

    pub(super) fn text(&mut self, field: &str, value: &str) {
        self.begin(field);
        self.quote(value);
    }

    /// Adds a field with an object that `write` fills.
    pub(super) fn object(&mut self, field: &str, write: impl FnOnce(&mut Object)) {
        self.begin(field);
        self.0.push('{');
        write(self);
        self.0.push('}');
    }

    /// Adds fields whose values are JSON.
    pub(super) fn fields<'a>(&mut self, fields: impl IntoIterator<Item = (&'a str, &'a str)>) {
        for (field, value) in fields {
            self.json(field, value);
        }
    }

    /// Adds all fields of another object.
    pub(super) fn all_of(&mut self, object: &RawValue) {
        let fields = object.get().strip_prefix('{');
        let fields = fields.and_then(|text| text.strip_suffix('}'));
        if let Some(fields) = fields.filter(|text| !text.trim().is_empty()) {
            self.separate();
            self.0.push_str(fields);
        }
    }

    pub(super) fn finish(mut self) -> Vec<u8> {
        self.0.push('}');
        self.0.into_bytes()
    }

    fn begin(&mut self, field: &str) {
        self.separate();
        self.quote(field);
        self.0.push(':');
    }

    fn separate(&mut self) {
        // Values end with something else.
        if !self.0.ends_with('{') {
            self.0.push(',');
        }
    }

    fn quote(&mut self, text: &str) {
        let needs_escape = |byte: u8| byte < b' ' || byte == b'"' || byte == b'\\';
        if text.bytes().any(needs_escape) {
            self.0.push_str(&serde_json::Value::from(text).to_string());
        } else {
            self.0.extend(["\"", text, "\""]);
        }
    }
}
