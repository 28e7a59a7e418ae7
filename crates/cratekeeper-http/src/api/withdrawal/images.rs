//! Blocks and unblocks the manifests of one image.

use cratekeeper_api::{ReleaseOutcome, WithdrawalAction};
use cratekeeper_domain::{ContentDigest, ImageChange, ImageName, ManifestBlock, Tag};
use cratekeeper_services::releases::retired_tags::tagged;

use super::{Finding, Work};
use crate::error::ApiError;

const BLOCKED: &str = "Pulls of a blocked image fail with 403. Running containers continue, and machines that have the image can keep using it.";
const UNBLOCKED: &str =
    "Clients can pull an unblocked image again, unless it was removed or a blocked index names it.";

/// Returns one finding for each reference.
pub(super) async fn change(
    work: &Work<'_>,
    image: &ImageName,
    references: &[&str],
) -> Result<Vec<Finding>, ApiError> {
    let mut findings = Vec::new();
    for reference in references {
        findings.push(change_one(work, image, reference).await?);
    }
    Ok(findings)
}

async fn change_one(
    work: &Work<'_>,
    image: &ImageName,
    reference: &str,
) -> Result<Finding, ApiError> {
    let cluster = &work.app.cluster;
    let digest = match (work.action, ContentDigest::parse(reference)) {
        (WithdrawalAction::Yank, _) => {
            return Ok(Finding::impossible("images have no yank; block them instead"));
        }
        (_, Ok(digest)) => digest,
        (WithdrawalAction::Unblock, Err(_)) => {
            let named = Tag::parse(reference).ok().map(|tag| tagged(cluster, image, &tag));
            match named.transpose()?.flatten() {
                Some(digest) => digest,
                None => return Ok(Finding::impossible("the image has no such tag")),
            }
        }
        (_, Err(_)) => {
            return Ok(Finding::impossible("expected a digest, because tags can move"));
        }
    };
    let known = cluster.image_block(image, &digest)?;
    match (work.action, known) {
        (WithdrawalAction::Block, known) => block(work, image, digest, known).await,
        (_, Some(known)) => unblock(work, image, digest, &known).await,
        (WithdrawalAction::Unblock, None)
            if !cluster.read().has_image_manifest(image, &digest)? =>
        {
            Ok(Finding::impossible("the image has no such manifest"))
        }
        (_, None) => Ok(Finding::unchanged("it is not blocked")),
    }
}

async fn block(
    work: &Work<'_>,
    image: &ImageName,
    digest: ContentDigest,
    known: Option<ManifestBlock>,
) -> Result<Finding, ApiError> {
    // A platform gets a block of its own, which stays if that of its index is lifted.
    Ok(match known.filter(|known| known.digest == digest) {
        Some(own) if work.id.has_made(own.request) => {
            Finding(ReleaseOutcome::ChangedEarlier, BLOCKED.to_owned())
        }
        Some(own) => Finding::by_another("blocked", own.blocked_by.as_ref()),
        None => {
            let reason = work.reason.to_owned();
            let command = ImageChange::Block { digest, reason }.of(image.clone());
            Finding::of(work.execute(command).await?, BLOCKED)
        }
    })
}

async fn unblock(
    work: &Work<'_>,
    image: &ImageName,
    digest: ContentDigest,
    known: &ManifestBlock,
) -> Result<Finding, ApiError> {
    let is_undo = work.action == WithdrawalAction::Undo;
    if known.digest != digest {
        let why = format!("it is blocked as a platform of {}", known.digest);
        return Ok(if is_undo {
            Finding::unchanged(why)
        } else {
            Finding::impossible(format!("{why}; unblock that instead"))
        });
    }
    if is_undo && !work.id.has_made(known.request) {
        return Ok(Finding::by_another("blocked", known.blocked_by.as_ref()));
    }
    let sequence = known.sequence;
    let command = ImageChange::Unblock { digest, sequence }.of(image.clone());
    Ok(Finding::of(work.execute(command).await?, UNBLOCKED))
}
