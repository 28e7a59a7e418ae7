//! Changes without fear: what cannot be undone asks first. After all other changes, the next page says what happened, and offers to undo it.

use cratekeeper_domain::limits::REASON_CHARS_MAX;
use maud::{Html, html};

/// Says what has just changed. `undo` is the content of a form for the opposite.
pub(crate) fn notice(message: &Html, undo: Option<&Html>) -> Html {
    html! {
        // With the focus, it is in view.
        div.notice.good.done role="status" tabindex="-1" autofocus {
            p { (message) }
            @if let Some(undo) = undo { form method="post" { (undo) } }
        }
    }
}

/// An action that cannot be undone. The first click only shows its consequence, and `button`, which does it. `object` completes the name of the
/// action for screen readers.
pub(crate) fn ask_first(action: &str, object: &str, consequence: &str, button: &Html) -> Html {
    html! {
        details.ask {
            summary { (action) span.hidden { " " (object) } }
            p { (consequence) }
            (button)
        }
    }
}

/// The form with which administrators remove a version permanently. It is sent to `address`, the page of the version. A snapshot can be deployed again.
pub(crate) fn removal_form(address: &str, version: &str, is_snapshot: bool, is_kept: bool) -> Html {
    let form = html! {
        @if is_kept { p { strong { "An owner keeps this version, so it is probably still needed." } } }
        form.stack method="post" action=(address) {
            label {
                "Reason"
                input name="reason" maxlength=(REASON_CHARS_MAX) autocomplete="off";
                small { "This page and the audit log show it." }
            }
            // Otherwise, Enter in the field above would remove the version.
            fieldset { label { input type="checkbox" required; " Builds that use " (version) " may break" } }
            button.danger name="remove" value=(version) { "Remove " (version) }
        }
    };
    let consequence = if is_snapshot {
        "No one can download its builds any more. You cannot undo this, but new builds can be deployed."
    } else {
        "No one can download it any more, not even builds that use it now. It can never be published again. You cannot undo this."
    };
    html! { div.manage { (ask_first("Remove permanently", version, consequence, &form)) } }
}
