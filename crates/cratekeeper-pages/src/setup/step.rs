//! One step of a set-up: texts to copy, and what people must know about them.

use maud::{Html, html};

use super::copyable;
use crate::words::with_code;

/// Asks for the token, so that it is not in the history of commands. The shell reads all lines before it runs them, because they end with `&&`.
/// Otherwise, it would take the next line for the token.
const ASK_FOR_TOKEN: &str = "printf 'Token: ' && read -rs TOKEN && echo &&\n";

#[derive(Debug, Default)]
pub(super) struct Step {
    blocks: Vec<Block>,
    /// Code is between backticks.
    notes: Vec<String>,
    /// Other ways to do the same, which are folded below their captions.
    alternatives: Vec<(&'static str, Block)>,
}

#[derive(Debug)]
struct Block {
    caption: String,
    text: String,
}

impl Step {
    pub(super) fn new(caption: &str, text: String) -> Step {
        Step::default().and(caption, text)
    }

    /// Adds a text to copy, unless it is empty.
    pub(super) fn and(mut self, caption: &str, text: String) -> Step {
        if !text.is_empty() {
            let caption = caption.to_owned();
            self.blocks.push(Block { caption, text });
        }
        self
    }

    /// Adds commands that need the variable `TOKEN`. They ask for it first.
    pub(super) fn and_with_token(self, caption: &str, commands: &str) -> Step {
        let caption = format!("{caption}, and paste your token");
        self.and(&caption, format!("{ASK_FOR_TOKEN}{commands}"))
    }

    pub(super) fn or(mut self, title: &'static str, caption: &str, text: String) -> Step {
        let caption = caption.to_owned();
        self.alternatives.push((title, Block { caption, text }));
        self
    }

    pub(super) fn note(mut self, note: impl Into<String>) -> Step {
        self.notes.push(note.into());
        self
    }

    pub(super) fn notes(mut self, notes: Vec<String>) -> Step {
        self.notes.extend(notes);
        self
    }

    /// Extends the step if the condition holds.
    pub(super) fn when(self, condition: bool, extend: impl FnOnce(Step) -> Step) -> Step {
        if condition { extend(self) } else { self }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty() && self.notes.is_empty()
    }

    /// Shows only the first text.
    pub(super) fn first(&self) -> Html {
        html! { @if let Some(block) = self.blocks.first() { (block.render()) } }
    }

    pub(super) fn render(&self) -> Html {
        html! {
            @for block in &self.blocks { (block.render()) }
            @if !self.notes.is_empty() { p { (with_code(&self.notes.join(" "))) } }
            @for (title, block) in &self.alternatives {
                details { summary { (title) } (block.render()) }
            }
        }
    }
}

impl Block {
    fn render(&self) -> Html {
        copyable(&self.caption, &self.text)
    }
}

/// Returns a text as one word of a command. Publishers choose names and versions, and shells interpret some of their characters, such as `!`.
pub(crate) fn word(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "@/:=+._-".contains(letter);
    if text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}
