//! Blocks of manifests. Unlike a yank, a block also stops those who have already chosen the image, so only administrators decide it.

use super::ownership::existing;
use super::{Caller, Decision};
use crate::access::Scope;
use crate::event::ImageEvent;
use crate::image::ContentDigest;
use crate::name::ImageName;
use crate::rejection::{Rejection, forbidden, missing};
use crate::state::{ManifestBlock, View};
use crate::withdrawal::validate_reason;

pub(super) fn block(
    image: &ImageName,
    digest: &ContentDigest,
    reason: &str,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<ImageEvent> {
    may_block(image, caller, view)?;
    validate_reason(reason)?;
    if own_block(digest, view).is_some() {
        return Ok(Vec::new());
    }
    if !view.image.manifests.contains_key(digest) && view.image.restorable(digest).is_none() {
        return missing(format!("the image has no manifest {digest}; it may have been removed"));
    }
    let (digest, reason) = (*digest, reason.to_owned());
    Ok(vec![ImageEvent::ManifestBlocked { digest, reason }])
}

pub(super) fn unblock(
    image: &ImageName,
    digest: &ContentDigest,
    sequence: u64,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<ImageEvent> {
    may_block(image, caller, view)?;
    let meant = own_block(digest, view).filter(|block| block.sequence == sequence);
    let lifted = meant.map(|_| ImageEvent::ManifestUnblocked { digest: *digest });
    Ok(Vec::from_iter(lifted))
}

/// Rejects a push that would give blocked content another tag, index or name.
pub(super) fn must_not_be_blocked(image: &ImageName, view: &View) -> Result<(), Rejection> {
    if let Some(block) = view.image.blocks.values().next() {
        return forbidden(block.refusal(image));
    }
    // A copy that is older than the block is a release of its own, which no one has withdrawn.
    match (&view.image.blocked_copy, &view.image.pushed) {
        (Some((other, block)), None) => forbidden(block.refusal(other)),
        _ => Ok(()),
    }
}

fn may_block(image: &ImageName, caller: &Caller<'_>, view: &View) -> Result<(), Rejection> {
    let package = image.id();
    caller.may(Scope::Admin, &package)?;
    existing(&package, caller, view).map(drop)
}

fn own_block<'a>(digest: &ContentDigest, view: &'a View) -> Option<&'a ManifestBlock> {
    let block = view.image.blocks.get(digest);
    block.filter(|block| block.digest == *digest)
}
