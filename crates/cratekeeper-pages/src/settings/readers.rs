//! Who can read a package.

use maud::{Html, html};

use super::SettingsPage;
use crate::Frame;
use crate::admin::readers_field;
use crate::changes::{ask_first, notice};
use crate::owners::first_owners;
use crate::refused_form::form_name;

/// Number of readers that the page names.
const READERS_NAMED_MAX: usize = 10;
/// A form with more would make the page too large.
const READERS_BYTES_MAX: usize = 2_000;

impl SettingsPage<'_> {
    pub(super) fn readers(&self, frame: &Frame<'_>) -> Html {
        html! {
            @if self.done == "open" { (notice(&html! { "The limit is removed." }, None)) }
            @if self.limits.is_empty() {
                p { "Everyone who can read this registry can read this " (self.noun()) "." }
            }
            @for limit in &self.limits {
                p {
                    "The limit " code { (limit.crates) } " applies. Apart from owners and administrators, it admits "
                    @if limit.readers.is_empty() { "no one." }
                    @else { (first_owners(&limit.readers, READERS_NAMED_MAX)) "." }
                }
            }
            @if self.limits.len() > 1 { p { "All of these limits must admit a reader." } }
            @if !frame.administers() { p.muted { "Administrators can change this." } }
            @else if frame.members_only { (self.new_limit()) }
            @else { p { a href="/admin/limits" { "All read permissions" } } }
        }
    }

    fn new_limit(&self) -> Html {
        // A limit for a prefix, an enclosing package or another spelling is changed on its own page.
        let own = self.limits.iter().find(|limit| limit.is_for(&self.head.id));
        let readers = own.map(|limit| {
            let readers: Vec<String> = limit.readers.iter().map(ToString::to_string).collect();
            readers.join(" ")
        });
        let typed = self.refused.typed("limit", "readers");
        html! {
            (self.refused.reason("limit"))
            @if readers.as_ref().is_some_and(|it| it.len() > READERS_BYTES_MAX) {
                p { "The limit has too many readers for this page. Change them with " code { "cratekeeper limit" } "." }
            } @else {
                form.stack method="post" {
                    (form_name("limit"))
                    (readers_field(typed.or(readers.as_deref()).unwrap_or_default()))
                    button { "Limit the readers" }
                }
            }
            (self.refused.reason("open"))
            @if own.is_some() {
                (ask_first(
                    "Remove this limit",
                    "",
                    &format!("Without another limit, all readers of this registry then see this {}.", self.noun()),
                    &html! { form method="post" { (form_name("open")) button.danger { "Remove the limit" } } },
                ))
            }
            p { a href="/admin/limits" { "All read permissions" } }
        }
    }
}
