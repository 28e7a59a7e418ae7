//! Which objects the events about file packages, documentation and lists of contents may name.

use crate::name::ObjectId;
use crate::rejection::{Rejection, invalid};

/// Checks the object of a file that an event will name. An object without an event is deleted later, so a node that was frozen in the middle of an
/// upload must not add it then. A file by checksum is never deleted.
pub(super) fn must_be_new(object: Option<ObjectId>, now_ms: u64) -> Result<(), Rejection> {
    match object {
        Some(ObjectId::UNSTORED) => {
            Err(Rejection::outdated("the version has changed during the upload; publish again"))
        }
        Some(object) if !object.is_recent(now_ms) => invalid(
            "the upload began too long ago, or the clock of the node that received it is wrong; publish again",
        ),
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use crate::limits::UPLOAD_LASTS_MS;
    use crate::test_registry::{NOW_MS, Registry, krate, publish, version};
    use crate::{
        Checksum, Command, CrateCommand, Mark, ObjectId, PackageChange, PackageFile, PackageId,
        Role, StoredArchive, StoredDocs, Upload, VersionMark,
    };

    const SNAPSHOT: &str = "1-SNAPSHOT";

    fn registry() -> Registry {
        let mut registry = Registry::with(&[("root", Role::Admin)]);
        registry.ask("root", publish("foo", "1.0.0", "a"));
        registry
    }

    fn kit() -> PackageId {
        PackageId::parse("maven:com.acme:kit").unwrap()
    }

    fn object(created_ms: u64) -> Option<ObjectId> {
        let mut bytes = [7; 16];
        bytes[..6].copy_from_slice(&created_ms.to_be_bytes()[2..]);
        Some(ObjectId(bytes))
    }

    fn with_object(mut command: Command, content: &str, object: Option<ObjectId>) -> Command {
        if let Some(object) = object {
            command.put_in_object(Checksum::of(content.as_bytes()), object);
        }
        command
    }

    fn jar(content: &str, object: Option<ObjectId>) -> Command {
        let file = PackageFile {
            name: "kit.jar".to_owned(),
            checksum: Checksum::of(content.as_bytes()),
            bytes: 1,
            hashes: None,
            object: None,
        };
        let upload = Box::new(Upload {
            version: SNAPSHOT.to_owned(),
            files: vec![file],
            description: String::new(),
            facts: Vec::new(),
            build: String::new(),
            imported: [].into(),
        });
        let command = PackageChange::Publish { upload, tag: None }.of(kit());
        with_object(command.into(), content, object)
    }

    fn docs(content: &str, object: Option<ObjectId>) -> Command {
        let pages =
            StoredArchive { checksum: Checksum::of(content.as_bytes()), bytes: 1, object: None };
        let command = CrateCommand::StoreDocs {
            krate: krate("foo"),
            version: version("1.0.0"),
            docs: StoredDocs { library: "foo".to_owned(), pages, static_files: None },
            keep_existing: false,
        };
        with_object(command.into(), content, object)
    }

    const UPLOADS: [fn(&str, Option<ObjectId>) -> Command; 2] = [jar, docs];

    #[test]
    fn only_recent_objects_get_a_name() {
        for upload in UPLOADS {
            let mut registry = registry();
            for created_ms in [NOW_MS - UPLOAD_LASTS_MS - 1, NOW_MS + UPLOAD_LASTS_MS + 1] {
                let refused = registry.ask("root", upload("a", object(created_ms)));
                assert!(refused.starts_with("Invalid: the upload began too long ago"));
            }
            let named = registry.ask("root", upload("a", object(NOW_MS - UPLOAD_LASTS_MS)));
            assert!(named.contains("FilesPublished") || named.contains("DocsStored"));
        }
    }

    #[test]
    fn the_same_content_in_another_place_changes_nothing() {
        let places = [None, object(NOW_MS), object(NOW_MS - 1)];
        for (upload, first) in UPLOADS.into_iter().flat_map(|it| places.map(|at| (it, at))) {
            let mut registry = registry();
            registry.ask("root", upload("a", first));
            for again in places.into_iter().chain([Some(ObjectId::UNSTORED)]) {
                assert_eq!(registry.ask("root", upload("a", again)), "nothing to do");
            }
        }
    }

    #[test]
    fn replaced_content_must_be_stored_again() {
        for upload in UPLOADS {
            let mut registry = registry();
            registry.ask("root", upload("a", object(NOW_MS)));
            registry.ask("root", upload("b", object(NOW_MS + 1)));
            let refused = registry.ask("root", upload("a", Some(ObjectId::UNSTORED)));
            assert!(refused.starts_with("Outdated"), "{refused}");
        }
    }

    #[test]
    fn a_removed_snapshot_must_be_stored_again() {
        let mut registry = registry();
        registry.ask("root", jar("a", object(NOW_MS)));
        let marks = vec![VersionMark {
            version: SNAPSHOT.to_owned(),
            mark: Mark::Removed,
            message: String::new(),
        }];
        registry.ask("root", PackageChange::Mark { marks, seen: None }.of(kit()));
        assert_snapshot!(registry.ask("root", jar("a", Some(ObjectId::UNSTORED))), @"Outdated: the version has changed during the upload; publish again");
    }
}
