//! Pushes and removals of the parts of images. The stream of an image is not folded, so decisions read its rows.

use std::collections::BTreeSet;

use super::blocks::{block, must_not_be_blocked, unblock};
use super::new_names::{create, must_be_ours};
use super::ownership::existing;
use super::{Caller, Decision};
use crate::access::Scope;
use crate::command::{ImageChange, ImageCommand};
use crate::event::{Event, ImageEvent};
use crate::image::{ArtifactKind, ContentDigest, ImageManifest};
use crate::limits::{TAGS_PER_REMOVAL_MAX, TAGS_PER_REQUEST_MAX};
use crate::name::{ImageName, ObjectId, StreamId, Tag};
use crate::rejection::{Rejection, conflict, forbidden, invalid, missing};
use crate::state::View;

pub(super) fn decide(
    command: &ImageCommand,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<(StreamId, Event)> {
    let image = &command.image;
    let (created, events) = match &command.change {
        ImageChange::AddBlob { digest, bytes, object } => {
            let created = may_push(image, caller, view)?;
            must_be_recent(object, caller.now_ms)?;
            (created, add_blob(digest, *bytes, *object, view))
        }
        ImageChange::MountBlob { digest, .. } => {
            let created = may_push(image, caller, view)?;
            let mounted = view.image.mounted;
            let Some(blob) = mounted.filter(|it| it.is_offered(caller.now_ms)) else {
                return missing(format!("there is no image with the blob {digest} to mount"));
            };
            (created, add_blob(digest, blob.bytes, blob.object, view))
        }
        ImageChange::PushManifest { manifest, tags } => {
            let created = may_push(image, caller, view)?;
            must_not_be_blocked(image, view)?;
            (created, push_manifest(manifest, tags, caller, view)?)
        }
        ImageChange::RemoveTag { tag } => {
            may_remove(image, caller, view)?;
            (Vec::new(), remove_tag(tag, view)?)
        }
        ImageChange::RemoveManifest { digest } => {
            may_remove(image, caller, view)?;
            (Vec::new(), remove_manifest(digest, view)?)
        }
        ImageChange::RemoveBlob { digest } => {
            may_remove(image, caller, view)?;
            (Vec::new(), remove_blob(digest, view)?)
        }
        ImageChange::Block { digest, reason } => {
            (Vec::new(), block(image, digest, reason, caller, view)?)
        }
        ImageChange::Unblock { digest, sequence } => {
            (Vec::new(), unblock(image, digest, *sequence, caller, view)?)
        }
        ImageChange::Clean { .. } => {
            return forbidden("only the cluster itself removes unused blobs of images");
        }
    };
    let events = events.into_iter().map(|event| event.in_stream(image));
    Ok(created.into_iter().chain(events).collect())
}

/// Removes those of these blobs that no manifest has named for long. Their objects are deleted later.
pub(super) fn clean(
    image: &ImageName,
    blobs: &[ContentDigest],
    view: &View,
    now_ms: u64,
) -> Vec<(StreamId, Event)> {
    let is_unused = |digest: &&ContentDigest| {
        let blob = view.image.blobs.get(*digest);
        blob.is_some_and(|blob| blob.is_unused(now_ms))
    };
    let digests: Vec<ContentDigest> = blobs.iter().filter(is_unused).copied().collect();
    if digests.is_empty() {
        return Vec::new();
    }
    vec![ImageEvent::BlobsRemoved { digests }.in_stream(image)]
}

/// Checks whether the caller may push to the image. Returns the events that create it, if it does not exist.
fn may_push(
    image: &ImageName,
    caller: &Caller<'_>,
    view: &View,
) -> Result<Vec<(StreamId, Event)>, Rejection> {
    let package = image.id();
    if let Some(created) = create(&package, &package, caller, view)? {
        let events = created.into_iter();
        return Ok(events.map(|event| (package.stream(), event)).collect());
    }
    let (_, ownership) = existing(&package, caller, view)?;
    let update = caller.may(Scope::PublishUpdate, &package);
    if view.image.has_tags {
        update?;
    } else {
        // The first push has many requests, and a token that may only create images must be able to complete it.
        update.or_else(|_| caller.may(Scope::PublishNew, &package))?;
    }
    caller.must_own(&package, ownership)?;
    caller.must_be_a_job(&package, ownership)?;
    must_be_ours(&package, view)?;
    Ok(Vec::new())
}

fn may_remove(image: &ImageName, caller: &Caller<'_>, view: &View) -> Result<(), Rejection> {
    let package = image.id();
    caller.may(Scope::Yank, &package)?;
    let (_, ownership) = existing(&package, caller, view)?;
    caller.must_own(&package, ownership)
}

/// An object without an event is deleted later. So a node that was frozen in the middle of an upload must not add it then.
fn must_be_recent(object: &ObjectId, now_ms: u64) -> Result<(), Rejection> {
    if object.is_recent(now_ms) {
        return Ok(());
    }
    invalid(
        "the upload began too long ago, or the clock of the node that received it is wrong; push again",
    )
}

fn add_blob(digest: &ContentDigest, bytes: u64, object: ObjectId, view: &View) -> Vec<ImageEvent> {
    let known = view.image.blobs.get(digest);
    if known.is_some_and(|known| known.manifests > 0) {
        return Vec::new();
    }
    // Also if the image has the blob: the client gets the whole time to name it.
    vec![ImageEvent::BlobAdded { digest: *digest, bytes, object }]
}

fn push_manifest(
    manifest: &ImageManifest,
    tags: &[Tag],
    caller: &Caller<'_>,
    view: &View,
) -> Result<Vec<ImageEvent>, Rejection> {
    if tags.len() > TAGS_PER_REQUEST_MAX {
        return invalid(format!(
            "too many tags in one request: {}, maximum {TAGS_PER_REQUEST_MAX}; split the request",
            tags.len(),
        ));
    }
    let image = &view.image;
    let digest = manifest.digest;
    let mut events = Vec::new();
    let retired = image.restorable(&digest);
    if let Some(retired) = retired {
        // As a new manifest, it would lose its old tags for good.
        must_have_parts(manifest, caller, view)?;
        let tags = image.free_tags(retired);
        events.push(ImageEvent::ManifestRestored { digest, tags });
    }
    match image.pushed.as_ref().or(retired.map(|it| &it.stored.manifest)) {
        None => {
            must_be_recent(&manifest.object, caller.now_ms)?;
            must_have_parts(manifest, caller, view)?;
            events.push(manifest_pushed(manifest.clone()));
        }
        Some(known) if manifest.parts.is_subset(&known.parts) => {}
        Some(known) => {
            // A layer that is also available elsewhere was pushed since. Now it must stay as long as the manifest.
            must_have_parts(manifest, caller, view)?;
            let parts = &known.parts | &manifest.parts;
            let known = known.clone();
            events.push(manifest_pushed(ImageManifest { parts, ..known }));
        }
    }
    let each_once: BTreeSet<&Tag> = tags.iter().collect();
    for tag in each_once {
        match image.tags.get(tag) {
            Some(known) if known.digest == digest && !known.removed => continue,
            Some(known)
                if known.digest != digest
                    && caller.settings.fixed_image_versions
                    && tag.is_version() =>
            {
                // The setting would not allow this one.
                must_be_of_same_kind(manifest, tag, view)?;
                return conflict(format!(
                    "the tag `{tag}` already had other content ({}), and versions never change in this registry; push another version, or ask the operator to set `images.fixed_versions = false`",
                    known.digest,
                ));
            }
            Some(_) | None => must_be_of_same_kind(manifest, tag, view)?,
        }
        let tag = tag.clone();
        events.push(ImageEvent::TagSet { tag, digest });
    }
    Ok(events)
}

/// Charts have the names and versions of what they install. So a chart that is pushed to the wrong address would replace the image, and new pods could
/// not start.
fn must_be_of_same_kind(manifest: &ImageManifest, tag: &Tag, view: &View) -> Result<(), Rejection> {
    let Some(before) = view.image.replaced.get(tag) else {
        return Ok(());
    };
    let pushed = manifest.kind();
    if (*before == ArtifactKind::Container) == (pushed == ArtifactKind::Container) {
        return Ok(());
    }
    conflict(format!(
        "the tag `{tag}` names {before}, and this is {pushed}; push it under another name or tag, or remove this tag first"
    ))
}

fn manifest_pushed(manifest: ImageManifest) -> ImageEvent {
    let manifest = Box::new(manifest);
    ImageEvent::ManifestPushed { manifest }
}

fn must_have_parts(
    manifest: &ImageManifest,
    caller: &Caller<'_>,
    view: &View,
) -> Result<(), Rejection> {
    let lacking = |what: &str, part: &ContentDigest| {
        format!("the image has no {what} {part}, which this manifest names; push it first")
    };
    let mut blobs = manifest.blobs().iter();
    if let Some(part) = blobs.find(|part| !view.image.blobs.contains_key(*part)) {
        return missing(lacking("blob", part));
    }
    let exists = |part: &ContentDigest| view.image.manifests.contains_key(part);
    let Some(part) = manifest.manifests().iter().find(|part| !exists(part)) else {
        return Ok(());
    };
    // Without any platform, this is an unfinished push.
    if !manifest.manifests().iter().any(exists) {
        return missing(lacking("manifest", part));
    }
    if caller.settings.missing_platforms {
        return Ok(());
    }
    missing(format!(
        "{}. To copy only some platforms, ask an administrator to set `images.missing_platforms`",
        lacking("manifest", part),
    ))
}

fn remove_tag(tag: &Tag, view: &View) -> Result<Vec<ImageEvent>, Rejection> {
    let can_return = |digest: &ContentDigest| {
        let retired = view.image.restorable(digest);
        retired.is_some_and(|it| it.tags.contains(tag))
    };
    match view.image.tags.get(tag) {
        Some(known) if !known.removed || can_return(&known.digest) => {
            Ok(vec![ImageEvent::TagRemoved { tag: tag.clone(), digest: known.digest }])
        }
        _ => missing(format!("the image has no tag `{tag}`")),
    }
}

fn remove_manifest(digest: &ContentDigest, view: &View) -> Result<Vec<ImageEvent>, Rejection> {
    let image = &view.image;
    if image.restorable(digest).is_some() {
        return Ok(vec![ImageEvent::ManifestRemoved { digest: *digest }]);
    }
    let Some(indexes) = image.manifests.get(digest) else {
        return missing(format!("the image has no manifest {digest}"));
    };
    if *indexes > 0 {
        return invalid(format!(
            "the manifest {digest} belongs to an image for several platforms; remove that first"
        ));
    }
    let tags = image.tags.iter().filter(|(_, known)| known.digest == *digest && !known.removed);
    let mut events: Vec<ImageEvent> =
        tags.map(|(tag, _)| ImageEvent::TagRemoved { tag: tag.clone(), digest: *digest }).collect();
    if events.len() > TAGS_PER_REMOVAL_MAX {
        return invalid(format!(
            "the manifest {digest} has more than {TAGS_PER_REMOVAL_MAX} tags; remove some of them first"
        ));
    }
    events.push(ImageEvent::ManifestRemoved { digest: *digest });
    Ok(events)
}

fn remove_blob(digest: &ContentDigest, view: &View) -> Result<Vec<ImageEvent>, Rejection> {
    match view.image.blobs.get(digest) {
        None => missing(format!("the image has no blob {digest}")),
        Some(known) if known.manifests > 0 => {
            invalid(format!("manifests of this image name the blob {digest}; remove them first"))
        }
        Some(_) => Ok(vec![ImageEvent::BlobsRemoved { digests: vec![*digest] }]),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use insta::assert_snapshot;

    use crate::state::image::OFFERED_MS;
    use crate::test_registry::{NOW_MS, Registry, login, team};
    use crate::{
        AccessCommand, AccountEvent, BeginJob, Claims, ContentDigest, ImageChange, ImageCommand,
        ImageManifest, ImageName, ManifestType, NameOwner, ObjectId, Owner, OwnershipCommand,
        Pattern, Role, Scope, SessionCommand, SessionId, Tag, TokenHash, TrustId, TrustedPipeline,
    };

    const API: &str = "platform/api";

    /// alice and bob have tokens for all images, in addition to those for all crates.
    fn registry() -> Registry {
        let mut registry = Registry::with_three_accounts();
        for login in ["alice", "bob"] {
            let scopes = Scope::ALL.into_iter();
            let scopes = scopes.filter(|scope| Role::Publisher.allows(*scope));
            token(&mut registry, login, &format!("{login}'s images"), scopes.collect());
        }
        registry
    }

    fn token(registry: &mut Registry, login: &str, name: &str, allowed: Vec<Scope>) {
        registry.token(login, name, |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                (*scopes, *crates) = (allowed, vec![Pattern::parse("image:*").unwrap()]);
            }
        });
    }

    fn ask(registry: &mut Registry, login: &str, command: ImageCommand) -> String {
        registry.ask_with(login, &format!("{login}'s images"), command)
    }

    fn digest(number: u8) -> ContentDigest {
        ContentDigest::Sha256([number; 32])
    }

    /// An object whose upload began at this time.
    fn object(time_ms: u64) -> ObjectId {
        let mut id = [0; 16];
        id[..6].copy_from_slice(&time_ms.to_be_bytes()[2..]);
        ObjectId(id)
    }

    fn change(change: ImageChange) -> ImageCommand {
        change.of(ImageName::parse(API).unwrap())
    }

    fn blob_at(number: u8, time_ms: u64) -> ImageCommand {
        change(ImageChange::AddBlob { digest: digest(number), bytes: 1, object: object(time_ms) })
    }

    fn blob(number: u8) -> ImageCommand {
        blob_at(number, NOW_MS)
    }

    fn manifest(number: u8, parts: &[u8]) -> ImageManifest {
        ImageManifest {
            digest: digest(number),
            bytes: 1,
            object: object(NOW_MS),
            media_type: ManifestType::OciManifest,
            artifact_type: None,
            subject: None,
            parts: parts.iter().copied().map(digest).collect(),
            index_blobs: BTreeSet::new(),
        }
    }

    fn index(number: u8, parts: &[u8]) -> ImageManifest {
        ImageManifest { media_type: ManifestType::OciIndex, ..manifest(number, parts) }
    }

    fn tag(text: &str) -> Tag {
        Tag::parse(text).unwrap()
    }

    fn push(manifest: ImageManifest, tags: &[&str]) -> ImageCommand {
        change(ImageChange::PushManifest {
            manifest: Box::new(manifest),
            tags: tags.iter().map(|text| tag(text)).collect(),
        })
    }

    fn remove_tag(text: &str) -> ImageCommand {
        change(ImageChange::RemoveTag { tag: tag(text) })
    }

    fn remove_manifest(number: u8) -> ImageCommand {
        let digest = digest(number);
        change(ImageChange::RemoveManifest { digest })
    }

    fn remove_blob(number: u8) -> ImageCommand {
        let digest = digest(number);
        change(ImageChange::RemoveBlob { digest })
    }

    fn clean(number: u8) -> ImageCommand {
        let blobs = vec![digest(number)];
        change(ImageChange::Clean { blobs })
    }

    /// alice has pushed blob 1 and manifest 2 with the tag `latest`.
    fn pushed() -> Registry {
        let mut registry = registry();
        ask(&mut registry, "alice", blob(1));
        ask(&mut registry, "alice", push(manifest(2, &[1]), &["latest"]));
        registry
    }

    #[test]
    fn the_first_push_creates_the_image() {
        let mut registry = registry();
        assert_snapshot!(ask(&mut registry, "alice", blob(1)), @r#"
        package:image:platform/api PackageCreated
        package:image:platform/api OwnerAdded { owner: Account(Login("alice")) }
        image:platform/api BlobAdded 0101
        "#);
        let first = push(manifest(2, &[1]), &["latest", "1.4.0"]);
        assert_snapshot!(ask(&mut registry, "alice", first), @r"
        image:platform/api ManifestPushed 0202
        image:platform/api TagSet 1.4.0 0202
        image:platform/api TagSet latest 0202
        ");
        assert_snapshot!(ask(&mut registry, "bob", blob(3)), @"Forbidden: the image `platform/api` is owned by alice; ask them or an administrator to run `cratekeeper owner add image:platform/api bob`");
        assert_snapshot!(ask(&mut registry, "bob", remove_tag("latest")), @"Forbidden: the image `platform/api` is owned by alice; ask them or an administrator to run `cratekeeper owner add image:platform/api bob`");
    }

    #[test]
    fn tokens_for_crates_change_no_images() {
        let mut registry = pushed();
        assert_snapshot!(registry.ask("alice", blob(3)), @"Forbidden: the token `4d63559a10572d24` of `alice` is not valid for the image `platform/api`; use one for it, such as a token with the pattern `image:platform/api`");
        assert_snapshot!(registry.ask("alice", remove_tag("latest")), @"Forbidden: the token `4d63559a10572d24` of `alice` is not valid for the image `platform/api`; use one for it, such as a token with the pattern `image:platform/api`");
        // Administrators can create any token.
        assert_snapshot!(registry.ask("root", blob(3)), @"image:platform/api BlobAdded 0303");
    }

    #[test]
    fn a_team_owns_the_images_that_begin_with_its_name() {
        let mut registry = registry();
        let set = AccessCommand::SetTeam { team: team("platform"), groups: Vec::new() };
        registry.ask("root", set);
        assert_snapshot!(ask(&mut registry, "alice", blob(1)), @"Forbidden: only members of the team `platform` can create images whose names begin with `platform/`; ask one of them to push `platform/api` first, or use another name");
        let join = AccessCommand::AddMember { team: team("platform"), login: login("alice") };
        registry.ask("root", join);
        assert_snapshot!(ask(&mut registry, "alice", blob(1)), @r#"
        package:image:platform/api PackageCreated
        package:image:platform/api OwnerAdded { owner: Team(TeamName("platform")) }
        image:platform/api BlobAdded 0101
        "#);
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &[])), @"image:platform/api ManifestPushed 0202");
    }

    #[test]
    fn no_one_pushes_images_whose_names_belong_to_a_public_registry() {
        let mut registry = registry();
        ask(&mut registry, "alice", blob(1));
        let claim = AccessCommand::ClaimNamespace {
            patterns: vec![Pattern::parse("image:platform/*").unwrap()],
            owner: NameOwner::Public,
        };
        registry.ask("root", claim);
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &["latest"])), @"Forbidden: cannot publish `image:platform/api`, because `image:platform/*` belongs to a public registry; use another name, or ask an administrator to run `cratekeeper namespace claim image:platform/api`");
    }

    #[test]
    fn a_token_that_only_creates_images_completes_the_first_push() {
        let mut registry = registry();
        token(&mut registry, "alice", "new", vec![Scope::PublishNew]);
        for command in [blob(1), push(manifest(2, &[1]), &["latest"])] {
            let pushed = registry.ask_with("alice", "new", command);
            assert!(pushed.starts_with("package:") || pushed.starts_with("image:"), "{pushed}");
        }
        let next = push(manifest(3, &[1]), &["latest"]);
        assert_snapshot!(registry.ask_with("alice", "new", next), @"Forbidden: the token `11507a0e2f5e69d5` of `alice` does not have the scope `publish-update`; use one that has it");
        assert_snapshot!(registry.ask_with("alice", "new", remove_tag("latest")), @"Forbidden: the token `11507a0e2f5e69d5` of `alice` does not have the scope `yank`; use one that has it");
    }

    #[test]
    fn hidden_images_seem_to_be_missing() {
        let mut registry = pushed();
        let limit = AccessCommand::LimitReading {
            crates: Pattern::parse("image:platform/*").unwrap(),
            readers: Vec::new(),
        };
        registry.ask("root", limit);
        assert_snapshot!(ask(&mut registry, "bob", blob(3)), @"Conflict: the name `platform/api` is already taken; choose another one");
        assert_snapshot!(ask(&mut registry, "bob", remove_tag("latest")), @"Missing: there is no image `platform/api` in this registry; check the spelling");
        assert_snapshot!(ask(&mut registry, "alice", blob(3)), @"image:platform/api BlobAdded 0303");
        let set = AccessCommand::SetTeam { team: team("platform"), groups: Vec::new() };
        registry.ask("root", set);
        // The same as for an image that does not exist.
        assert_snapshot!(ask(&mut registry, "bob", blob(3)), @"Forbidden: only members of the team `platform` can create images whose names begin with `platform/`; ask one of them to push `platform/api` first, or use another name");
    }

    #[test]
    fn an_image_can_require_jobs() {
        let mut registry = pushed();
        let job = login("gitlab.platform.api");
        let claims = Claims::from([("project_path".to_owned(), "platform/api".to_owned())]);
        let trust = TrustedPipeline {
            id: TrustId::from_random([1; 8]),
            login: job.clone(),
            issuer: "https://gitlab.example.com".to_owned(),
            claims: claims.clone(),
            scopes: vec![Scope::PublishUpdate],
            crates: vec![Pattern::parse("image:platform/api").unwrap()],
        };
        let package = ImageName::parse(API).unwrap().id();
        let owners = vec![Owner::Account(job.clone())];
        let session = SessionId::begun_at(NOW_MS, [1; 4]);
        let begin = SessionCommand::BeginJob(BeginJob {
            session: session.clone(),
            hash: TokenHash([1; 32]),
            expires_at_ms: NOW_MS + 1_000,
            issuer: trust.issuer.clone(),
            claims,
            login: job.clone(),
        });
        registry.ask("root", AccessCommand::TrustJobs { trust });
        registry.ask("root", OwnershipCommand::AddOwners(owners).of(package.clone()));
        assert_snapshot!(registry.ask("root", OwnershipCommand::RequireJobs(true).of(package)), @"package:image:platform/api OnlyJobsPublish { on: true }");
        assert_snapshot!(ask(&mut registry, "alice", blob(3)), @"Forbidden: cannot publish `image:platform/api` with a token: only pipelines can publish it. Start its pipeline, or ask an administrator to allow tokens");
        registry.ask_in_session(job.as_str(), &session, begin);
        assert_snapshot!(registry.ask_in_session(job.as_str(), &session, blob(3)), @"image:platform/api BlobAdded 0303");
        // Owners still manage what is there.
        assert_snapshot!(ask(&mut registry, "alice", remove_tag("latest")), @"image:platform/api TagRemoved latest 0202");
    }

    #[test]
    fn an_image_has_all_parts_of_its_manifests() {
        let mut registry = pushed();
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(3, &[1, 4]), &[])), @"Missing: the image has no blob sha256:0404040404040404040404040404040404040404040404040404040404040404, which this manifest names; push it first");
        // Blobs are not manifests.
        assert_snapshot!(ask(&mut registry, "alice", push(index(3, &[1, 2]), &[])), @"Missing: the image has no manifest sha256:0101010101010101010101010101010101010101010101010101010101010101, which this manifest names; push it first. To copy only some platforms, ask an administrator to set `images.missing_platforms`");
        let signature = ImageManifest { subject: Some(digest(9)), ..manifest(3, &[1]) };
        assert_snapshot!(ask(&mut registry, "alice", push(signature, &[])), @"image:platform/api ManifestPushed 0303");
    }

    #[test]
    fn an_index_can_lack_platforms_if_the_operator_allows_it() {
        let mut registry = pushed();
        registry.settings.missing_platforms = true;
        assert_snapshot!(ask(&mut registry, "alice", push(index(5, &[3, 4]), &[])), @"Missing: the image has no manifest sha256:0303030303030303030303030303030303030303030303030303030303030303, which this manifest names; push it first");
        assert!(
            ask(&mut registry, "alice", push(manifest(3, &[1, 9]), &[])).starts_with("Missing")
        );
        assert_snapshot!(ask(&mut registry, "alice", push(index(5, &[2, 3]), &[])), @"image:platform/api ManifestPushed 0505");
    }

    #[test]
    fn blobs_stay_as_long_as_an_index_names_them() {
        let mut registry = pushed();
        let cache = |number, blobs: &[u8]| ImageManifest {
            index_blobs: blobs.iter().copied().map(digest).collect(),
            ..index(number, &[2])
        };
        assert_snapshot!(ask(&mut registry, "alice", push(cache(5, &[3]), &["cache"])), @"Missing: the image has no blob sha256:0303030303030303030303030303030303030303030303030303030303030303, which this manifest names; push it first");
        ask(&mut registry, "alice", blob(3));
        assert_snapshot!(ask(&mut registry, "alice", push(cache(5, &[3]), &["cache"])), @r"
        image:platform/api ManifestPushed 0505
        image:platform/api TagSet cache 0505
        ");
        assert_snapshot!(ask(&mut registry, "alice", push(cache(5, &[3]), &["cache"])), @"nothing to do");
        registry.now_ms += 2 * OFFERED_MS;
        assert_snapshot!(registry.ask_itself(clean(3)), @"nothing to do");
        assert!(ask(&mut registry, "alice", remove_blob(3)).starts_with("Invalid"));
        assert!(ask(&mut registry, "alice", remove_manifest(2)).starts_with("Invalid"));
        ask(&mut registry, "alice", remove_manifest(5));
        assert_snapshot!(registry.ask_itself(clean(3)), @"nothing to do");
        registry.now_ms += 2 * OFFERED_MS;
        assert_snapshot!(registry.ask_itself(clean(3)), @"image:platform/api BlobsRemoved 0303");
    }

    fn block(number: u8, reason: &str) -> ImageCommand {
        let (digest, reason) = (digest(number), reason.to_owned());
        change(ImageChange::Block { digest, reason })
    }

    #[test]
    fn only_administrators_block_and_only_with_a_reason() {
        let mut registry = pushed();
        assert_snapshot!(ask(&mut registry, "alice", block(2, "mine")), @"Forbidden: the account `alice` has the role publisher, which does not allow `admin`; ask an administrator");
        assert_snapshot!(registry.ask("root", block(2, " ")), @"Invalid: the reason is missing: expected a few words, or the number of a ticket");
        assert_snapshot!(registry.ask("root", block(2, "a\u{1b}[2J")), @"Invalid: invalid reason: expected one line of at most 1000 characters");
        assert!(registry.ask("root", block(3, "SEC-77")).starts_with("Missing"));
        assert_snapshot!(registry.ask("root", block(2, "SEC-77")), @"image:platform/api ManifestBlocked 0202 SEC-77");
        assert_snapshot!(registry.ask("root", block(2, "SEC-78")), @"nothing to do");
        let (digest, sequence) = (digest(2), 1);
        let earlier = change(ImageChange::Unblock { digest, sequence });
        assert_snapshot!(registry.ask("root", earlier), @"nothing to do");
    }

    #[test]
    fn no_push_brings_a_blocked_manifest_back() {
        let mut registry = pushed();
        ask(&mut registry, "alice", push(index(3, &[2]), &["all"]));
        registry.ask("root", block(3, "SEC-77"));
        ask(&mut registry, "alice", remove_manifest(3));
        let other = ImageName::parse("other").unwrap();
        ask(&mut registry, "alice", blob(1).change.of(other.clone()));
        for command in [
            push(index(3, &[2]), &["all"]),
            push(manifest(2, &[1]), &["platform"]),
            push(index(4, &[2]), &[]),
            push(manifest(2, &[1]), &[]).change.of(other),
        ] {
            let refusal = ask(&mut registry, "alice", command);
            let expected = "Forbidden: an administrator has blocked this image: SEC-77";
            assert!(refusal.starts_with(expected), "{refusal}");
        }
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(5, &[1]), &[])), @"image:platform/api ManifestPushed 0505");
    }

    #[test]
    fn a_chart_never_replaces_an_image() {
        let mut registry = pushed();
        let chart = |number| ImageManifest {
            artifact_type: Some("application/vnd.cncf.helm.config.v1+json".to_owned()),
            ..manifest(number, &[1])
        };
        assert_snapshot!(ask(&mut registry, "alice", push(chart(3), &["latest"])), @"Conflict: the tag `latest` names a container image, and this is a Helm chart; push it under another name or tag, or remove this tag first");
        ask(&mut registry, "alice", push(chart(3), &["chart"]));
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(4, &[1]), &["chart"])), @"Conflict: the tag `chart` names a Helm chart, and this is a container image; push it under another name or tag, or remove this tag first");
        assert_snapshot!(ask(&mut registry, "alice", push(chart(5), &["chart"])), @r"
        image:platform/api ManifestPushed 0505
        image:platform/api TagSet chart 0505
        ");
        assert_snapshot!(ask(&mut registry, "alice", push(index(6, &[2]), &["latest"])), @r"
        image:platform/api ManifestPushed 0606
        image:platform/api TagSet latest 0606
        ");
        ask(&mut registry, "alice", remove_tag("latest"));
        assert_snapshot!(ask(&mut registry, "alice", push(chart(3), &["latest"])), @"image:platform/api TagSet latest 0303");
    }

    #[test]
    fn fixed_versions_never_get_other_content() {
        let mut registry = pushed();
        ask(&mut registry, "alice", push(manifest(3, &[1]), &["1.4.0"]));
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(4, &[1]), &["1.4.0"])), @"Conflict: the tag `1.4.0` already had other content (sha256:0303030303030303030303030303030303030303030303030303030303030303), and versions never change in this registry; push another version, or ask the operator to set `images.fixed_versions = false`");
        ask(&mut registry, "alice", remove_tag("1.4.0"));
        assert!(
            ask(&mut registry, "alice", push(manifest(4, &[1]), &["1.4.0"]))
                .starts_with("Conflict")
        );
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(3, &[1]), &["1.4.0"])), @"image:platform/api TagSet 1.4.0 0303");
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(3, &[1]), &["latest"])), @"image:platform/api TagSet latest 0303");
    }

    #[test]
    fn parts_stay_as_long_as_something_names_them() {
        let mut registry = pushed();
        ask(&mut registry, "alice", push(index(3, &[2]), &["all"]));
        assert_snapshot!(ask(&mut registry, "alice", remove_manifest(2)), @"Invalid: the manifest sha256:0202020202020202020202020202020202020202020202020202020202020202 belongs to an image for several platforms; remove that first");
        assert_snapshot!(ask(&mut registry, "alice", remove_blob(1)), @"Invalid: manifests of this image name the blob sha256:0101010101010101010101010101010101010101010101010101010101010101; remove them first");
        assert_snapshot!(ask(&mut registry, "alice", remove_manifest(3)), @r"
        image:platform/api TagRemoved all 0303
        image:platform/api ManifestRemoved 0303
        ");
        assert_snapshot!(ask(&mut registry, "alice", remove_manifest(2)), @r"
        image:platform/api TagRemoved latest 0202
        image:platform/api ManifestRemoved 0202
        ");
        assert_snapshot!(ask(&mut registry, "alice", remove_blob(1)), @"image:platform/api BlobsRemoved 0101");
        for command in [remove_tag("latest"), remove_manifest(2), remove_blob(1)] {
            let missing = ask(&mut registry, "alice", command);
            assert!(missing.starts_with("Missing: the image has no "), "{missing}");
        }
    }

    #[test]
    fn repeated_pushes_change_nothing() {
        let mut registry = pushed();
        assert_snapshot!(ask(&mut registry, "alice", blob(1)), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &["latest"])), @"nothing to do");
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &["latest", "new", "new"])), @"image:platform/api TagSet new 0202");
        let tags: Vec<String> = (0..=100).map(|number| number.to_string()).collect();
        let tags: Vec<&str> = tags.iter().map(String::as_str).collect();
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &tags)), @"Invalid: too many tags in one request: 101, maximum 100; split the request");
    }

    #[test]
    fn a_layer_that_arrives_after_its_manifest_stays() {
        let mut registry = pushed();
        ask(&mut registry, "alice", push(index(3, &[2]), &["all"]));
        registry.now_ms += 2 * OFFERED_MS;
        let now_ms = registry.now_ms;
        ask(&mut registry, "alice", blob_at(4, now_ms));
        // The manifest says that the layer is also available elsewhere, so clients could leave it out before.
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1, 4]), &["latest"])), @"image:platform/api ManifestPushed 0202");
        assert_snapshot!(ask(&mut registry, "alice", push(manifest(2, &[1]), &["latest"])), @"nothing to do");
        registry.now_ms += 2 * OFFERED_MS;
        assert_snapshot!(registry.ask_itself(clean(4)), @"nothing to do");
        assert!(ask(&mut registry, "alice", remove_manifest(2)).starts_with("Invalid"));
        ask(&mut registry, "alice", remove_manifest(3));
        ask(&mut registry, "alice", remove_manifest(2));
        assert_snapshot!(ask(&mut registry, "alice", remove_blob(4)), @"image:platform/api BlobsRemoved 0404");
    }

    #[test]
    fn a_mount_uses_the_object_of_another_image() {
        let mut registry = registry();
        ask(&mut registry, "alice", blob(1));
        let mount = |number| {
            let (digest, from) = (digest(number), ImageName::parse(API).unwrap());
            ImageChange::MountBlob { digest, from }.of(ImageName::parse("base").unwrap())
        };
        assert_snapshot!(ask(&mut registry, "alice", mount(2)), @"Missing: there is no image with the blob sha256:0202020202020202020202020202020202020202020202020202020202020202 to mount");
        registry.now_ms = NOW_MS + OFFERED_MS;
        assert!(ask(&mut registry, "alice", mount(1)).starts_with("Missing"));
        registry.now_ms -= 1;
        assert_snapshot!(ask(&mut registry, "alice", mount(1)), @r#"
        package:image:base PackageCreated
        package:image:base OwnerAdded { owner: Account(Login("alice")) }
        image:base BlobAdded 0101
        "#);
    }

    #[test]
    fn the_cluster_removes_what_no_manifest_has_named_for_a_day() {
        let mut registry = pushed();
        ask(&mut registry, "alice", blob(3));
        assert_snapshot!(ask(&mut registry, "alice", clean(3)), @"Forbidden: only the cluster itself removes unused blobs of images");
        registry.now_ms = NOW_MS + 2 * OFFERED_MS - 1;
        assert_snapshot!(registry.ask_itself(clean(3)), @"nothing to do");
        registry.now_ms += 1;
        assert_snapshot!(registry.ask_itself(clean(1)), @"nothing to do");
        assert_snapshot!(registry.ask_itself(clean(3)), @"image:platform/api BlobsRemoved 0303");

        ask(&mut registry, "alice", remove_manifest(2));
        registry.now_ms += 2 * OFFERED_MS - 1;
        assert_snapshot!(registry.ask_itself(clean(1)), @"nothing to do");
        // Another upload begins the time again.
        let now_ms = registry.now_ms;
        ask(&mut registry, "alice", blob_at(1, now_ms));
        registry.now_ms += 1;
        assert_snapshot!(registry.ask_itself(clean(1)), @"nothing to do");
    }

    #[test]
    fn an_upload_ends_within_12_hours() {
        let mut registry = registry();
        registry.now_ms = NOW_MS + 12 * 60 * 60 * 1000;
        assert!(ask(&mut registry, "alice", blob(1)).ends_with("BlobAdded 0101"));
        registry.now_ms += 1;
        assert_snapshot!(ask(&mut registry, "alice", blob(2)), @"Invalid: the upload began too long ago, or the clock of the node that received it is wrong; push again");
        assert!(
            ask(&mut registry, "alice", push(manifest(3, &[1]), &[]))
                .starts_with("Invalid: the upload")
        );
    }
}
