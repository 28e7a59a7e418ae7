//! The notice on the pages of a blocked image.

use cratekeeper_domain::{ManifestBlock, PackageId};
use maud::{Html, html};

use crate::addresses::account;
use crate::moment::ago;
use crate::package_list::beginning;
use crate::{Frame, recall};

pub(super) fn notice(frame: &Frame<'_>, id: &PackageId, block: &ManifestBlock) -> Html {
    let digest = block.digest.to_string();
    let address = recall::address_of(&id.to_string(), std::iter::once(digest.as_str()));
    html! {
        p.notice.bad {
            strong { "This image is blocked, so no one can pull it." } " "
            @if let Some(login) = &block.blocked_by { (account(login.as_str())) } @else { "An administrator" }
            " blocked it " (ago(frame.now_ms, block.blocked_at_ms)) ". Reason: “" (beginning(&block.reason)) "”"
            @if frame.administers() { " " a href=(address) { "See who has it, or unblock it" } }
        }
    }
}
