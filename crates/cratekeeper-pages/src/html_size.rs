//! The size of HTML, with which pages stay within their budgets.

use maud::Html;

pub(crate) trait HtmlSize {
    fn bytes(&self) -> usize;

    fn is_empty(&self) -> bool {
        self.bytes() == 0
    }
}

impl HtmlSize for Html {
    /// `Html` shows its text only to an owner, so this needs a copy.
    fn bytes(&self) -> usize {
        self.clone().into_string().len()
    }
}
