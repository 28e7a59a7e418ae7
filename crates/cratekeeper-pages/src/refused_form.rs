//! Forms on pages that have several of them. The field `change` names the form.

use maud::{Html, html};

use crate::words::sentence;

/// A form that failed. The page explains why next to it, and keeps what the visitor typed. Without fields, no form has failed.
#[derive(Debug, Default)]
pub struct RefusedForm {
    pub message: String,
    /// Names and values, as the browser has sent them.
    pub fields: Vec<(String, String)>,
}

/// Returns whether a page explains this error. It does not if the form is gone, for example because someone else has made the same change.
pub fn explains(page: &str, message: &str) -> bool {
    page.contains(&sentence(message).into_string())
}

/// The field that names a form.
pub(crate) fn form_name(change: &str) -> Html {
    html! { input type="hidden" name="change" value=(change); }
}

impl RefusedForm {
    /// Explains why the form `change` failed, if it did.
    pub(crate) fn reason(&self, change: &str) -> Html {
        html! {
            @if self.text("change") == change {
                // With the focus, it is in view.
                p.notice.bad role="alert" tabindex="-1" autofocus { (sentence(&self.message)) }
            }
        }
    }

    /// Returns what the visitor typed into a field of the form `change`, if that one failed.
    pub(crate) fn typed(&self, change: &str, field: &str) -> Option<&str> {
        (self.text("change") == change).then(|| self.text(field))
    }

    /// Returns whether the visitor chose this value of a field, such as a check box.
    pub(crate) fn has(&self, field: &str, value: &str) -> bool {
        let mut fields = self.fields.iter();
        fields.any(|(key, chosen)| key == field && chosen == value)
    }

    /// Returns the value of a field, which is empty if the field is missing.
    pub fn text(&self, name: &str) -> &str {
        let field = self.fields.iter().find(|(key, _)| key == name);
        field.map_or("", |(_, value)| value)
    }
}

#[cfg(test)]
impl RefusedForm {
    pub(crate) fn example(message: &str, fields: &[(&str, &str)]) -> RefusedForm {
        let fields = fields.iter();
        let fields = fields.map(|&(name, value)| (name.to_owned(), value.to_owned()));
        RefusedForm { message: message.to_owned(), fields: fields.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_form_that_failed_shows_the_reason() {
        let fields = [("change", "add-member"), ("login", "bbo")];
        let refused = RefusedForm::example("there is no account `bbo`", &fields);
        let reason = refused.reason("add-member").into_string();
        assert!(reason.contains("There is no account <code>bbo</code>."), "{reason}");
        assert!(explains(&reason, "there is no account `bbo`"));
        assert!(!explains(&reason, "there is no account `bob`"));
        assert_eq!(refused.typed("add-member", "login"), Some("bbo"));
        assert_eq!(refused.reason("groups").into_string(), "");
        assert_eq!(refused.typed("groups", "login"), None);
        let none = RefusedForm::default();
        assert_eq!(none.reason("groups").into_string(), "");
    }
}
