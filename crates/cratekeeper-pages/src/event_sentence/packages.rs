//! Sentences for events about packages: their owners, their versions, and what images contain.

use cratekeeper_domain::words::{and_more, counted, plural};
use cratekeeper_domain::{
    ContentDigest, Day, ImageEvent, Login, Mark, Owner, OwnershipEvent, PackageEvent, Tag,
};
use maud::{Html, html};

use super::by;
use crate::moment::date;
use crate::owners::owner;
use crate::words::short_release;

pub(super) fn of_ownership(event: &OwnershipEvent, author: Option<&Login>, package: &Html) -> Html {
    let by = by(author);
    let is_author = |owner: &Owner| author.is_some() && owner.login() == author;
    match event {
        OwnershipEvent::OwnerAdded { owner } if is_author(owner) => {
            html! { (by) " became an owner of " (package) }
        }
        OwnershipEvent::OwnerAdded { owner: new } => {
            html! { (by) " made " (owner(new)) " an owner of " (package) }
        }
        OwnershipEvent::OwnerRemoved { owner } if is_author(owner) => {
            html! { (by) " gave up ownership of " (package) }
        }
        OwnershipEvent::OwnerRemoved { owner: old } => {
            html! { (by) " removed " (owner(old)) " from the owners of " (package) }
        }
        OwnershipEvent::OnlyJobsPublish { on: true } => {
            html! { (by) " allowed only pipelines to publish " (package) }
        }
        OwnershipEvent::OnlyJobsPublish { on: false } => {
            html! { (by) " allowed tokens to publish " (package) }
        }
    }
}

pub(super) fn of_package(event: &PackageEvent, author: Option<&Login>, package: &Html) -> Html {
    let by = by(author);
    match event {
        PackageEvent::PackageCreated => html! { (by) " created " (package) },
        PackageEvent::FilesPublished { upload } => {
            let files = upload.files.len() as u64;
            let files = (files > 1).then(|| counted(files, "file"));
            let (done, from) = if upload.is_imported() {
                (" imported ", " from another registry")
            } else {
                (" published ", "")
            };
            html! {
                (by) (done) (package) " " (upload.version) (from)
                @match (files, upload.files.first()) {
                    (Some(files), _) => { " (" (files) ")" }
                    (None, Some(file)) => { " (" (file.name) ")" }
                    (None, None) => {}
                }
            }
        }
        PackageEvent::VersionMarked { version, mark, message } => {
            let verb = match mark {
                Mark::Usable if message.is_empty() => " allowed the use of ",
                Mark::Usable => " added a warning to ",
                Mark::Yanked => " yanked ",
                Mark::Removed => " permanently removed ",
            };
            html! {
                (by) (verb) (package) " " (version)
                @if !message.is_empty() { ": " (message) }
            }
        }
        PackageEvent::DistTagSet { tag, version } => html! {
            @match version {
                Some(version) => { (by) " set the tag " (tag) " of " (package) " to " (version) }
                None => { (by) " removed the tag " (tag) " from " (package) }
            }
        },
        PackageEvent::DeletionScheduled { releases, deletion } => html! {
            "The retention rule “" (deletion.rule) "” marked " (package) " " (first_release(releases))
            " for deletion on " (date(Day(deletion.delete_on)))
        },
        PackageEvent::DeletionCanceled { releases } => {
            html! { "The deletion of " (package) " " (first_release(releases)) " was canceled" }
        }
        PackageEvent::VersionRetired { version, rule, .. } => removal(rule, package, version),
        PackageEvent::VersionRestored { version } => {
            html! { (by) " restored " (package) " " (version) }
        }
        PackageEvent::VersionExpired { version } => {
            html! { "The removal of " (package) " " (version) " became final" }
        }
        PackageEvent::KeepSet { release, reason } => {
            let name = short_release(release);
            html! {
                @match reason {
                    Some(reason) => { (by) " protected " (package) " " (name) " from retention rules: " (reason) }
                    None => { (by) " let retention rules apply to " (package) " " (name) " again" }
                }
            }
        }
    }
}

pub(super) fn of_image(event: &ImageEvent, author: Option<&Login>, image: &Html) -> Html {
    let by = by(author);
    match event {
        ImageEvent::BlobAdded { .. } => html! { (by) " added a layer or file to " (image) },
        ImageEvent::ManifestPushed { manifest } => {
            html! { (by) " pushed " (start(&manifest.digest)) " to " (image) }
        }
        ImageEvent::TagSet { tag, digest } => {
            html! { (by) " set the tag " (tag) " of " (image) " to " (start(digest)) }
        }
        ImageEvent::TagRemoved { tag, .. } => {
            html! { (by) " removed the tag " (tag) " from " (image) }
        }
        ImageEvent::ManifestRemoved { digest } => {
            html! { (by) " removed " (start(digest)) " from " (image) }
        }
        ImageEvent::ManifestBlocked { digest, reason } => {
            html! { (by) " blocked " (start(digest)) " of " (image) ": " (reason) }
        }
        ImageEvent::ManifestUnblocked { digest } => {
            html! { (by) " unblocked " (start(digest)) " of " (image) }
        }
        ImageEvent::BlobsRemoved { digests } => {
            let count = plural(digests.len(), "layer or file", "layers and files");
            html! { (by) " removed " (count) " from " (image) }
        }
        ImageEvent::ManifestRetired { digest, tags, rule, .. } => {
            removal(rule, image, &tag_or_digest(tags, digest))
        }
        ImageEvent::ManifestRestored { digest, tags } => {
            html! { (by) " restored " (image) " " (tag_or_digest(tags, digest)) }
        }
        ImageEvent::ManifestExpired { digest } => {
            html! { "The removal of " (image) " " (start(digest)) " became final" }
        }
    }
}

fn removal(rule: &str, package: &Html, release: &str) -> Html {
    html! { "The retention rule “" (rule) "” removed " (package) " " (release) }
}

/// Returns `1.0.0-rc.1 and 12 more`.
fn first_release(releases: &[String]) -> Html {
    html! {
        @if let [first, others @ ..] = releases { (and_more(short_release(first), others.len())) }
    }
}

fn tag_or_digest(tags: &[Tag], digest: &ContentDigest) -> String {
    tags.first().map_or_else(|| start(digest), Tag::to_string)
}

/// Returns the beginning of a digest, such as `sha256:0123456789ab`.
fn start(digest: &ContentDigest) -> String {
    short_release(&digest.to_string()).to_owned()
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, ImageName, ObjectId, PackageFile, PackageId, Upload};

    use super::super::tests::{record, text};
    use super::super::{Names, event_sentence};
    use super::*;
    use crate::samples::manifest;

    fn image() -> ImageName {
        ImageName::parse("platform/api").expect("a name")
    }

    #[test]
    fn events_of_an_image_name_its_tags_and_manifests() {
        let digest = ContentDigest::Sha256([0xab; 32]);
        let object = ObjectId([1; 16]);
        let tag = || Tag::parse("1.4.0").expect("a tag");
        let manifest = manifest(digest);
        let added = ImageEvent::BlobAdded { digest, bytes: 1, object };
        let owner = Owner::parse("team:platform").expect("a team");
        let package = image().id();
        let mut events = vec![
            PackageEvent::PackageCreated.in_stream(&package),
            OwnershipEvent::OwnerAdded { owner }.in_stream(&package),
        ];
        let of_image = [
            added,
            ImageEvent::ManifestPushed { manifest: Box::new(manifest) },
            ImageEvent::TagSet { tag: tag(), digest },
            ImageEvent::TagRemoved { tag: tag(), digest },
            ImageEvent::ManifestBlocked { digest, reason: "SEC-77".to_owned() },
            ImageEvent::ManifestUnblocked { digest },
            ImageEvent::ManifestRemoved { digest },
            ImageEvent::BlobsRemoved { digests: vec![digest] },
        ];
        events.extend(of_image.map(|event| event.in_stream(&image())));
        let cleaned = ImageEvent::BlobsRemoved { digests: vec![digest, digest] };
        let events = events.into_iter();
        let events = events.map(|event| record(event, Some("alice")));
        let events = events.chain([record(cleaned.in_stream(&image()), None)]);
        let texts: Vec<String> = events.map(|recorded| text(&recorded, None)).collect();
        insta::assert_snapshot!(texts.join("\n"), @r"
        alice created the image platform/api
        alice made team:platform an owner of the image platform/api
        alice added a layer or file to the image platform/api
        alice pushed sha256:abababababab to the image platform/api
        alice set the tag 1.4.0 of the image platform/api to sha256:abababababab
        alice removed the tag 1.4.0 from the image platform/api
        alice blocked sha256:abababababab of the image platform/api: SEC-77
        alice unblocked sha256:abababababab of the image platform/api
        alice removed sha256:abababababab from the image platform/api
        alice removed 1 layer or file from the image platform/api
        The cluster removed 2 layers and files from the image platform/api
        ");
    }

    #[test]
    fn events_of_a_package_name_its_versions() {
        let ui = PackageId::parse("npm:@acme/ui").expect("an ID");
        let file = |name: &str| PackageFile {
            name: name.to_owned(),
            checksum: Checksum([1; 32]),
            bytes: 1,
            hashes: None,
            object: None,
        };
        let published = |names: &[&str]| PackageEvent::FilesPublished {
            upload: Box::new(Upload {
                version: "1.0.0".to_owned(),
                files: names.iter().map(|name| file(name)).collect(),
                description: String::new(),
                facts: Vec::new(),
                build: String::new(),
                imported: [].into(),
            }),
        };
        let marked = |mark, message: &str| PackageEvent::VersionMarked {
            version: "1.0.0".to_owned(),
            mark,
            message: message.to_owned(),
        };
        let tagged = |version: Option<&str>| PackageEvent::DistTagSet {
            tag: "latest".to_owned(),
            version: version.map(str::to_owned),
        };
        let texts = [
            published(&["ui-1.0.0.tgz"]),
            published(&["a", "b"]),
            marked(Mark::Yanked, "leaks <sockets>"),
            marked(Mark::Usable, ""),
            marked(Mark::Usable, "use 2.0"),
            marked(Mark::Removed, "a secret"),
            tagged(Some("1.0.0")),
            tagged(None),
        ]
        .map(|event| text(&record(event.in_stream(&ui), Some("alice")), None));
        insta::assert_snapshot!(texts.join("\n"), @r"
        alice published the npm package @acme/ui 1.0.0 (ui-1.0.0.tgz)
        alice published the npm package @acme/ui 1.0.0 (2 files)
        alice yanked the npm package @acme/ui 1.0.0: leaks &lt;sockets&gt;
        alice allowed the use of the npm package @acme/ui 1.0.0
        alice added a warning to the npm package @acme/ui 1.0.0: use 2.0
        alice permanently removed the npm package @acme/ui 1.0.0: a secret
        alice set the tag latest of the npm package @acme/ui to 1.0.0
        alice removed the tag latest from the npm package @acme/ui
        ");
    }

    #[test]
    fn an_image_links_to_its_page() {
        let created = PackageEvent::PackageCreated.in_stream(&image().id());
        assert_eq!(
            event_sentence(&record(created, None), Names::default()).into_string(),
            r#"The cluster created the image <a href="/packages/image:platform/api">platform/api</a>"#
        );
    }
}
