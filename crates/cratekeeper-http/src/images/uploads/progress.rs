//! What an upload has stored so far. Only its address says so, and it can only name blobs that the image has.

use cratekeeper_domain::{ContentDigest, ImageName, StoredBlob};
use cratekeeper_formats::image::hash::ContentHasher;
use cratekeeper_formats::image::upload::{LIST_BYTES_MAX, PartList};
use uuid::Uuid;

use super::{add_another_blob, find};
use crate::error::ApiError;
use crate::images::ImageRequest;
use crate::images::content::{NewContent, read_small};
use crate::request::caller::{Caller, visibility_for};
use crate::request::query::parameter;

/// With this parameter, a client chooses how its blob is hashed.
const ALGORITHM: &str = "digest-algorithm";

pub(super) struct Progress {
    upload: Uuid,
    /// `None` means SHA-256.
    algorithm: Option<String>,
    parts: PartList,
    /// The blob with the list of all parts, if there are several.
    list: Option<ContentDigest>,
}

impl Progress {
    /// Begins an upload with a random address.
    pub(super) fn new(query: Option<&str>) -> Result<Progress, ApiError> {
        let progress = Progress {
            upload: Uuid::new_v4(),
            algorithm: parameter(query, ALGORITHM),
            parts: PartList::default(),
            list: None,
        };
        progress.hasher()?;
        Ok(progress)
    }

    /// Reads the address of an upload. The caller may push to the image.
    pub(super) async fn load(
        request: &ImageRequest,
        caller: &Caller,
        upload: &str,
    ) -> Result<Progress, ApiError> {
        let query = request.head.uri.query();
        let mut progress = Progress {
            upload: Uuid::parse_str(upload).map_err(|_| unknown())?,
            ..Progress::new(query)?
        };
        let named = |key| {
            let digest = parameter(query, key).map(|text| ContentDigest::parse(&text));
            digest.transpose().map_err(|_| unknown())
        };
        if let Some(digest) = named("list")? {
            progress.parts = read_list(request, caller, &digest).await?;
            progress.list = Some(digest);
        } else if let Some(digest) = named("part")? {
            let part = find_part(request, caller, &digest).await?;
            progress.parts = PartList::of(digest, part.bytes);
        }
        Ok(progress)
    }

    /// Returns where to continue. It has no host, so that balancers need no settings for it.
    pub(super) fn address(&self, image: &ImageName) -> String {
        let state = match (self.list, self.parts.parts.as_slice()) {
            (Some(list), _) => Some(format!("list={list}")),
            (None, [part]) => Some(format!("part={part}")),
            (None, _) => None,
        };
        let algorithm = self.algorithm.as_ref();
        let algorithm = algorithm.map(|algorithm| format!("{ALGORITHM}={algorithm}"));
        let query: Vec<String> = state.into_iter().chain(algorithm).collect();
        let separator = if query.is_empty() { "" } else { "?" };
        let (upload, query) = (self.upload, query.join("&"));
        format!("/v2/{image}/blobs/uploads/{upload}{separator}{query}")
    }

    pub(super) fn hasher(&self) -> Result<ContentHasher, ApiError> {
        let algorithm = self.algorithm.as_deref().unwrap_or("sha256");
        let hasher = ContentHasher::named(algorithm);
        hasher.map_err(|error| ApiError::from(error).or_codes("DIGEST_INVALID", ""))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.parts.bytes
    }

    /// Returns whether the upload consists of one part with this digest.
    pub(super) fn is_only(&self, digest: &ContentDigest) -> bool {
        self.parts.count == 1 && self.parts.parts == [*digest]
    }

    /// Adds a part that the image has now. From the second one on, stores a list of them.
    pub(super) async fn add(
        &mut self,
        request: &ImageRequest,
        caller: &Caller,
        part: ContentDigest,
        bytes: u64,
    ) -> Result<(), ApiError> {
        let parts = std::mem::take(&mut self.parts);
        self.parts = parts.add(self.list, part, bytes)?;
        if self.parts.count == 1 {
            return Ok(());
        }
        let (app, images) = (&request.app, &request.images);
        let admitted = images.space.take_for_object(app, caller).await?;
        let hasher = ContentHasher::default();
        let mut list = images.begin_content(app, hasher, admitted).await?;
        list.write(self.parts.encode().into()).await?;
        self.list = Some(list.digest());
        add_another_blob(request, caller, list).await
    }

    /// Copies all parts in order.
    pub(super) async fn copy_to(
        &self,
        content: &mut NewContent,
        request: &ImageRequest,
        caller: &Caller,
    ) -> Result<(), ApiError> {
        let mut lists = vec![self.parts.clone()];
        while let Some(last) = lists.last()
            && let Some(earlier) = &last.earlier
        {
            let list = read_list(request, caller, earlier).await?;
            if !list.precedes(last) {
                return Err(unknown());
            }
            lists.push(list);
        }
        for list in lists.iter().rev() {
            for digest in &list.parts {
                let part = find_part(request, caller, digest).await?;
                content.copy(&request.app, &part).await?;
            }
        }
        Ok(())
    }
}

async fn read_list(
    request: &ImageRequest,
    caller: &Caller,
    digest: &ContentDigest,
) -> Result<PartList, ApiError> {
    let blob = find_part(request, caller, digest).await?;
    if blob.bytes > LIST_BYTES_MAX {
        return Err(unknown());
    }
    let text = read_small(&request.app, blob.object, blob.bytes, digest).await?;
    PartList::decode(&text).ok_or_else(unknown)
}

/// Finds a part in the image, unless it arrived so long ago that it will be removed soon.
async fn find_part(
    request: &ImageRequest,
    caller: &Caller,
    digest: &ContentDigest,
) -> Result<StoredBlob, ApiError> {
    let app = &request.app;
    let visibility = visibility_for(app, Some(caller));
    let found = find(app, &visibility, &request.image, digest).await?;
    let found = found.filter(|blob| blob.is_offered(app.cluster.time_ms()));
    found.ok_or_else(unknown)
}

fn unknown() -> ApiError {
    let sentence = "there is no such upload, or it began too long ago; push again";
    ApiError::missing(sentence).or_codes("", "BLOB_UPLOAD_UNKNOWN")
}
