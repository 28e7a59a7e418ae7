//! What the planner must know about a release.

use cratekeeper_domain::day_of;

/// A version of a file package, or a manifest of an image. It is neither removed nor retired.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReleaseFacts {
    /// The version, or the digest.
    pub name: String,
    /// When a version got its last file, or when a manifest was pushed.
    pub published_at_ms: u64,
    /// Day of the last download that is known, including one in the registry from which it was imported.
    pub downloaded_on: Option<u32>,
    /// Day of the last `GET` of a manifest. Clients also send `HEAD` and `PUT` for images that nothing runs.
    pub pulled_on: Option<u32>,
    /// The same, but without days on which many manifests of the image were pulled.
    pub pulled_alone_on: Option<u32>,
    /// When an image was built. Only needed where images were pushed in another order, as in a migration.
    pub built_at_ms: Option<u64>,
    /// Day of an import from a registry that did not report the last download. That may have been just before.
    pub imported_on: Option<u32>,
    /// Last day on which it was restored, or lost a tag.
    pub restored_on: Option<u32>,
    /// Why an owner keeps it.
    pub kept: Option<String>,
    /// For plain files, the path of the version that it is a folder of, such as `app/512`.
    pub folder_of: Option<String>,
    /// Neither the highest version nor the tag `latest` protects it.
    pub is_expendable: bool,
    /// It is yanked or blocked, so new builds cannot choose it.
    pub is_withdrawn: bool,
    /// Tags of an image or of npm, or branches of a Go module.
    pub tags: Vec<ReleaseTag>,
    /// Digests of the manifests that an index names.
    pub parts: Vec<String>,
    /// Digest of the manifest that this one describes.
    pub subject: Option<String>,
}

/// A name for a release.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReleaseTag {
    pub name: String,
    /// 0 for file packages.
    pub set_at_ms: u64,
}

impl ReleaseFacts {
    pub fn tag_names(&self) -> Vec<String> {
        self.tags.iter().map(|tag| tag.name.clone()).collect()
    }

    /// Returns when it last got a file or a tag.
    pub(super) fn changed_at_ms(&self) -> u64 {
        self.tags.iter().map(|tag| tag.set_at_ms).fold(self.published_at_ms, u64::max)
    }

    /// Returns the last day on which it was published, tagged, downloaded, imported or restored.
    pub fn used_on(&self) -> u32 {
        let days = [self.downloaded_on, self.imported_on, self.restored_on];
        let changed_on = day_of(self.changed_at_ms());
        days.into_iter().flatten().fold(changed_on, u32::max)
    }
}
